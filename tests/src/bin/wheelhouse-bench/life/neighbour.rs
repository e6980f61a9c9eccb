//! Other tenants on the hosts of the large cluster: a quiet one throughout, and on request a noisy one.
//!
//! At its usual pace the quiet neighbour costs the servers more than a tenth of a core, which would count as the pods' cost. During the phases it
//! therefore works at a tenth of that pace. Nothing is subtracted, and figure `empty_cpu` is an upper bound on what it adds.

use std::time::Duration;

use anyhow::{Context, Result};
use futures::FutureExt;
use tokio::runtime::Runtime;
use wheelhouse_tests::Service;

use crate::account::Account;
use crate::elections::workload::Outcomes;
use crate::figure::{Figure, percentile};
use crate::neighbours::loads::{LOADS, Load};
use crate::neighbours::quiet::{self, PAUSE, Quiet};
use crate::neighbours::{DURATION, Row};

/// Names loads of part `neighbours`, separated by commas, or `all`.
const LOADS_VARIABLE: &str = "WHEELHOUSE_LIFE_NEIGHBOURS";
/// The length of a row and of its baseline.
const SECONDS_VARIABLE: &str = "WHEELHOUSE_LIFE_NEIGHBOURS_SECONDS";

/// Between two operations of a client during a phase: twelve requests a second in all.
const PHASE_PAUSE: Duration = Duration::from_millis(500);

/// The rows of part `neighbours` that run beside the large cluster.
pub struct Rows {
    loads: Vec<(&'static str, Load)>,
    duration: Duration,
}

impl Rows {
    /// `None` unless loads are named.
    pub fn from_environment() -> Result<Option<Self>> {
        let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        variable(LOADS_VARIABLE).map(|names| Self::parse(&names, variable(SECONDS_VARIABLE).as_deref())).transpose()
    }

    fn parse(names: &str, seconds: Option<&str>) -> Result<Self> {
        let unknown = |name| format!("unknown load {name:?} in {LOADS_VARIABLE}; write all, or some of {}", LOADS.map(|(name, _)| name).join(", "));
        let find = |name| LOADS.into_iter().find(|(known, _)| *known == name).with_context(|| unknown(name));
        let loads = if names == "all" { LOADS.to_vec() } else { names.split(',').map(str::trim).map(find).collect::<Result<_>>()? };
        let seconds = seconds.map(str::parse::<std::num::NonZeroU16>).transpose();
        let seconds = seconds.with_context(|| format!("{SECONDS_VARIABLE} must be a whole number from 1 to 65535"))?;
        Ok(Self { loads, duration: seconds.map_or(DURATION, |seconds| Duration::from_secs(seconds.get().into())) })
    }
}

pub struct Neighbours<'a> {
    runtime: &'a Runtime,
    service: &'a Service,
    quiet: Quiet,
    noisy: Option<(Account, &'a Rows)>,
}

impl<'a> Neighbours<'a> {
    pub fn create(runtime: &'a Runtime, service: &'a Service, rows: Option<&'a Rows>) -> Result<Self> {
        let noisy = rows.map(|rows| Account::sign_up(service, "noisy").map(|account| (account, rows))).transpose()?;
        Ok(Self { runtime, service, quiet: runtime.block_on(Quiet::create(service))?, noisy })
    }

    /// Lets the quiet neighbour work while `phase` runs.
    pub fn during<T>(&self, phase: impl FnOnce() -> T) -> (T, Outcomes) {
        let (runtime, quiet) = (self.runtime, &self.quiet);
        // Opens the connections, also those that a killed host took with it.
        runtime.block_on(quiet.work(PAUSE, async {}));
        std::thread::scope(|scope| {
            let (running, ended) = tokio::sync::oneshot::channel::<()>();
            let working = scope.spawn(move || runtime.block_on(quiet.work(PHASE_PAUSE, ended.map(drop))));
            let result = phase();
            drop(running);
            (result, working.join().expect("the neighbour's clients do not panic"))
        })
    }

    pub fn has_rows(&self) -> bool {
        self.noisy.is_some()
    }

    /// Measures the quiet neighbour at its usual pace, alone and then beside each load. Returns the flaws; a failed row does not stop the others.
    pub fn run_rows(&self, prefix: &str) -> Vec<String> {
        let Some((noisy, rows)) = &self.noisy else { return Vec::new() };
        let alone = self.runtime.block_on(async { self.quiet.work(PAUSE, tokio::time::sleep(rows.duration)).await });
        let mut flaws = Vec::from_iter(print(&format!("{prefix}_neighbours_none_p99"), &alone));
        let row = Row { service: self.service, noisy, quiet: &self.quiet, duration: rows.duration };
        for (name, load) in &rows.loads {
            if let Err(error) = self.runtime.block_on(row.measure(&format!("{prefix}_neighbours_{name}"), *load)) {
                eprintln!("load {name} failed: {error:#}");
                flaws.push(format!("load {name}: {error:#}"));
            }
        }
        flaws
    }
}

/// Prints the p99 of the quiet neighbour's requests, and returns their flaw.
pub fn print(name: &str, outcomes: &Outcomes) -> Option<String> {
    let flaw = quiet::flaw(outcomes);
    let note = flaw.clone().unwrap_or_else(|| format!("{} requests", outcomes.times.len()));
    Figure::time(name, percentile(&outcomes.times, 99)).target("< 50").note(Some(note)).print();
    flaw.map(|flaw| format!("{name}: {flaw}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_all_or_named_and_bad_settings_are_refused() {
        let parsed = |names, seconds| Rows::parse(names, seconds).ok().map(|rows| (rows.loads.len(), rows.duration.as_secs()));
        assert_eq!(parsed("all", None), Some((LOADS.len(), 30)));
        assert_eq!(parsed("cel, bodies", Some("10")), Some((2, 10)));
        assert_eq!([parsed("cel,other", None), parsed("all", Some("0")), parsed("all", Some("soon"))], [None; 3]);
    }
}

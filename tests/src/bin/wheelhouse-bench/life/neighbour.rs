//! Other tenants on the hosts of the large cluster, on request: a quiet one and a noisy one.
//!
//! A neighbour that works during the phases adds its CPU time to the pods' cost, and makes the hosts hold the large cluster back.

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

/// Names loads of part `neighbours`, separated by commas, or `all`. With `phases`, the quiet neighbour works during the phases instead.
const LOADS_VARIABLE: &str = "WHEELHOUSE_LIFE_NEIGHBOURS";
/// The length of a row and of its baseline.
const SECONDS_VARIABLE: &str = "WHEELHOUSE_LIFE_NEIGHBOURS_SECONDS";

/// The rows of part `neighbours` that run beside the large cluster.
pub struct Rows {
    loads: Vec<(&'static str, Load)>,
    duration: Duration,
    in_phases: bool,
}

impl Rows {
    /// `None` unless loads are named.
    pub fn from_environment() -> Result<Option<Self>> {
        let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        variable(LOADS_VARIABLE).map(|names| Self::parse(&names, variable(SECONDS_VARIABLE).as_deref())).transpose()
    }

    fn parse(names: &str, seconds: Option<&str>) -> Result<Self> {
        let unknown =
            |name| format!("unknown load {name:?} in {LOADS_VARIABLE}; write all, phases, or some of {}", LOADS.map(|(name, _)| name).join(", "));
        let find = |name| LOADS.into_iter().find(|(known, _)| *known == name).with_context(|| unknown(name));
        let loads = match names {
            "all" => LOADS.to_vec(),
            "phases" => Vec::new(),
            _ => names.split(',').map(str::trim).map(find).collect::<Result<_>>()?,
        };
        let seconds = seconds.map(str::parse::<std::num::NonZeroU16>).transpose();
        let seconds = seconds.with_context(|| format!("{SECONDS_VARIABLE} must be a whole number from 1 to 65535"))?;
        Ok(Self { loads, in_phases: names == "phases", duration: seconds.map_or(DURATION, |seconds| Duration::from_secs(seconds.get().into())) })
    }
}

pub struct Neighbours<'a> {
    runtime: &'a Runtime,
    service: &'a Service,
    quiet: Quiet,
    noisy: Account,
    rows: &'a Rows,
}

impl<'a> Neighbours<'a> {
    pub fn create(runtime: &'a Runtime, service: &'a Service, rows: &'a Rows) -> Result<Self> {
        Ok(Self { runtime, service, quiet: runtime.block_on(Quiet::create(service))?, noisy: Account::sign_up(service, "noisy")?, rows })
    }

    /// Runs `phase`, and lets the quiet neighbour work meanwhile if that was asked for.
    pub fn during<T>(&self, phase: impl FnOnce() -> T) -> (T, Option<Outcomes>) {
        if !self.rows.in_phases {
            return (phase(), None);
        }
        let (runtime, quiet) = (self.runtime, &self.quiet);
        // Opens the connections, also those that a killed host took with it.
        runtime.block_on(quiet.work(PAUSE, async {}));
        std::thread::scope(|scope| {
            let (running, ended) = tokio::sync::oneshot::channel::<()>();
            let working = scope.spawn(move || runtime.block_on(quiet.work(PAUSE, ended.map(drop))));
            let result = phase();
            drop(running);
            (result, Some(working.join().expect("the neighbour's clients do not panic")))
        })
    }

    /// Measures the quiet neighbour at its usual pace, alone and then beside each load. Returns the flaws; a failed row does not stop the others.
    pub fn run_rows(&self, prefix: &str, mut before_each: impl FnMut()) -> Vec<String> {
        let (noisy, rows) = (&self.noisy, self.rows);
        before_each();
        let alone = self.runtime.block_on(async { self.quiet.work(PAUSE, tokio::time::sleep(rows.duration)).await });
        let mut flaws = Vec::from_iter(print(&format!("{prefix}_neighbours_none_p99"), &alone));
        let row = Row { service: self.service, noisy, quiet: &self.quiet, duration: rows.duration };
        for (name, load) in &rows.loads {
            before_each();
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
        assert_eq!(parsed("phases", None), Some((0, 30)));
        assert_eq!(parsed("cel, bodies", Some("10")), Some((2, 10)));
        assert_eq!([parsed("cel,other", None), parsed("all", Some("0")), parsed("all", Some("soon"))], [None; 3]);
    }
}

//! What the hosts did under the load. Leaderships come from their logs, which survive a restart of the process.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Process, Service};

/// Reading a process's memory walks its page tables, so it is done rarely.
const MEMORY_INTERVAL: Duration = Duration::from_secs(5);

/// `<cluster> term=<term>` for each time that a host started a cluster's controllers.
pub fn leadership_starts(data: &Path) -> Result<Vec<String>> {
    let mut starts = Vec::new();
    for host in HOSTS {
        let path = data.join(format!("logs/{host}.log"));
        let log = std::fs::read_to_string(&path).with_context(|| format!("reading {}", path.display()))?;
        starts.extend(log.lines().filter_map(|line| Some(line.split_once(" leading cluster=")?.1.to_owned())));
    }
    Ok(starts)
}

/// Counts elections, as opposed to restarts within one term.
pub fn new_terms(before: &[String], after: &[String]) -> usize {
    after.iter().collect::<BTreeSet<_>>().difference(&before.iter().collect()).count()
}

/// The largest growth of any host's resident memory from now until `end`, in bytes. Fails if a host exits.
pub async fn peak_memory_growth(data: &Path, end: Instant) -> Result<u64> {
    let hosts = Process::hosts(data)?;
    let initial = resident(&hosts)?;
    let mut peak = 0;
    while Instant::now() < end {
        tokio::time::sleep_until(end.min(Instant::now() + MEMORY_INTERVAL).into()).await;
        let hosts = hosts.clone();
        let current = tokio::task::spawn_blocking(move || resident(&hosts)).await?.context("a host exited under the load")?;
        peak = current.iter().zip(&initial).map(|(current, initial)| current.saturating_sub(*initial)).fold(peak, u64::max);
    }
    Ok(peak)
}

fn resident(hosts: &[Process]) -> Result<Vec<u64>> {
    hosts.iter().map(|host| host.resident()).collect()
}

/// Prints the metrics that explain a bad figure to standard error. They include the set-up.
pub fn print_diagnostics(service: &Service) {
    let is_wanted = |line: &&str| {
        let is_delay = line.starts_with("wheelhouse_runtime_delay") && ["\"0.05\"", "\"0.25\"", "+Inf"].iter().any(|bound| line.contains(bound));
        is_delay || line.starts_with("wheelhouse_consensus_verdicts")
    };
    for host in HOSTS {
        service.metrics(host).lines().filter(is_wanted).for_each(|line| eprintln!("{host}: {line}"));
    }
}

//! Transparent huge pages, for as long as the host has a large cluster and memory to spare.
//!
//! A large cluster's objects lie scattered over gigabytes, so with small pages most lookups miss the TLB. For small clusters, huge pages only
//! waste memory. jemalloc asks for them either always or never, so it always asks, and the host tells the kernel when to comply.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use rustix::thread::disable_transparent_huge_pages;
use wheelhouse_runtime::Stop;

use super::measure;
use crate::host::Host;

const SETTINGS_VARIABLE: &str = "_RJEM_MALLOC_CONF";
const SETTINGS: &str = "thp:always,metadata_thp:always";

const LARGE_CLUSTER_NODES: u64 = 500;

const INTERVAL: Duration = Duration::from_secs(5);

/// Replaces the process with one whose allocator asks for huge pages. Call it before any thread starts. It returns in that new process, if the
/// operator has settings of their own, or after a failure, which leaves the host with small pages.
///
/// jemalloc reads its settings before `main`. Settings at build time would hold for every program that links it.
pub fn prepare() {
    // The new process inherits this.
    if disable_transparent_huge_pages(true).is_err() || std::env::var_os(SETTINGS_VARIABLE).is_some() {
        return;
    }
    let mut arguments = std::env::args_os();
    let error = match std::env::current_exe() {
        Ok(program) => Command::new(program).arg0(arguments.next().unwrap_or_default()).args(arguments).env(SETTINGS_VARIABLE, SETTINGS).exec(),
        Err(error) => error,
    };
    eprintln!("warning: failed to restart with huge pages; large clusters take more CPU time: {error}");
}

/// Turns huge pages on and off, until stopped. Those that the process has stay until they are freed.
pub(crate) async fn follow(host: Arc<Host>, mut stop: Stop) {
    let mut is_on = false;
    while stop.or(tokio::time::sleep(INTERVAL)).await.is_some() {
        let nodes = host.running().values().map(|replica| replica.meters.nodes()).max().unwrap_or(0);
        if is_on == are_worthwhile(nodes, measure::resident(), host.memory.limit) {
            continue;
        }
        is_on = !is_on;
        match disable_transparent_huge_pages(!is_on) {
            Ok(()) => tracing::info!(is_on, nodes, "switched huge pages"),
            Err(error) => tracing::warn!(%error, "failed to switch huge pages"),
        }
    }
}

/// They end well before memory pressure begins, so that their waste never stops a cluster from growing.
fn are_worthwhile(nodes: u64, used: u64, limit: u64) -> bool {
    nodes >= LARGE_CLUSTER_NODES && used < limit / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_cluster_on_a_half_empty_host_gets_huge_pages() {
        assert!(are_worthwhile(500, 3 << 30, 8 << 30));
        assert!(!are_worthwhile(499, 3 << 30, 8 << 30));
        assert!(!are_worthwhile(5000, 4 << 30, 8 << 30));
    }
}

//! Transparent huge pages, for as long as the host has a large cluster and memory to spare.
//!
//! A large cluster's objects lie scattered over gigabytes, so with small pages most lookups miss the TLB. For small clusters, huge pages only
//! waste memory. jemalloc asks for them either always or never, so it always asks, and the host tells the kernel when to comply.
//!
//! Returning a single free page to the kernel splits its huge page for good. So jemalloc keeps its free pages while huge pages are on.

use std::sync::Arc;
use std::time::Duration;

use rustix::thread::disable_transparent_huge_pages;
use tikv_jemalloc_ctl::{Access, AsName};
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::ticks::tick;

use super::allocators::{JEMALLOC_SETTINGS, JEMALLOC_VARIABLE, decay_times};
use super::measure;
use crate::host::Host;

/// Has the kernel's mode in brackets.
const KERNEL_MODE: &str = "/sys/kernel/mm/transparent_hugepage/enabled";

/// The decay time with which jemalloc never returns free pages.
const NO_DECAY: isize = -1;

const LARGE_CLUSTER_NODES: u64 = 500;

const INTERVAL: Duration = Duration::from_secs(5);

/// Turns huge pages on and off, until stopped. Those that the process has stay until they are freed.
pub(crate) async fn follow(host: Arc<Host>, mut stop: Stop) {
    // An operator's own settings decide when memory is returned.
    let may_keep = std::env::var_os(JEMALLOC_VARIABLE).is_some_and(|settings| settings == JEMALLOC_SETTINGS)
        && std::fs::read_to_string(KERNEL_MODE).is_ok_and(|mode| !mode.contains("[never]"));
    let mut is_on = false;
    while stop.or(tick(INTERVAL)).await.is_some() {
        let nodes = host.running().values().map(|replica| replica.meters.nodes()).max().unwrap_or(0);
        let was_on = is_on;
        is_on = are_worthwhile(nodes, measure::resident(), host.memory.limit, was_on);
        if is_on != was_on {
            match disable_transparent_huge_pages(!is_on) {
                Ok(()) => tracing::info!(is_on, nodes, "switched huge pages"),
                Err(error) => tracing::warn!(%error, "failed to switch huge pages"),
            }
        }
        // Repeated while they are on, because a new thread may have started another arena.
        if may_keep
            && (is_on || was_on)
            && let Ok(Err(error)) = tokio::task::spawn_blocking(move || keep_free_pages(is_on)).await
        {
            tracing::warn!(%error, "failed to set when the allocator returns memory");
        }
    }
}

/// Stops or resumes the return of free pages in the arenas that threads use. Resuming returns what has gathered, which may take a second.
fn keep_free_pages(should_keep: bool) -> tikv_jemalloc_ctl::Result<()> {
    let wanted = if should_keep { NO_DECAY } else { "opt.dirty_decay_ms\0".name().read()? };
    for (key, _) in decay_times()?.filter(|(_, decay)| *decay != wanted) {
        key.name().write(wanted)?;
    }
    // A background thread with nothing to return sleeps without a deadline, and jemalloc then wakes it for each freed extent.
    tikv_jemalloc_ctl::background_thread::write(!should_keep)
}

/// They end well before memory pressure begins, so that their waste never stops a cluster from growing.
/// They begin a tenth lower still, because ending them returns the kept pages.
fn are_worthwhile(nodes: u64, used: u64, limit: u64, are_on: bool) -> bool {
    let ceiling = limit / 2;
    nodes >= LARGE_CLUSTER_NODES && used < if are_on { ceiling } else { ceiling - ceiling / 10 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_allocator_keeps_free_pages_and_then_returns_them_as_before() {
        let decay = || Access::<isize>::read("arena.0.dirty_decay_ms\0".name()).unwrap();
        let usual = decay();
        assert!(usual > 0);
        for (should_keep, expected) in [(true, NO_DECAY), (true, NO_DECAY), (false, usual)] {
            keep_free_pages(should_keep).unwrap();
            assert_eq!((decay(), tikv_jemalloc_ctl::background_thread::read().unwrap()), (expected, !should_keep));
        }
    }

    #[test]
    fn only_a_large_cluster_on_a_half_empty_host_gets_huge_pages() {
        assert!(are_worthwhile(500, 3 << 30, 8 << 30, false));
        assert!(!are_worthwhile(499, 3 << 30, 8 << 30, true));
        assert!(!are_worthwhile(5000, 4 << 30, 8 << 30, true));
    }

    #[test]
    fn a_host_just_below_half_of_its_limit_does_not_switch() {
        assert_eq!([false, true].map(|are_on| are_worthwhile(5000, 3900 << 20, 8 << 30, are_on)), [false, true]);
    }
}

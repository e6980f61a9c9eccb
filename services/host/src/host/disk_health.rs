//! Takes a host whose disk hangs or crawls out of service, and brings it back.
//!
//! ```text
//!            slow for a moment                  hung, or slow for long
//! Serving ─────────────────────▶ Avoided ───────────────────────────────▶ Stalled
//!    ▲                           no new clients,                          also not Ready; its clients
//!    └──── fast again ────────── no accounts' audit events                and leaderships move away
//! ```
//!
//! Giving way helps only if others are faster, so a host does it only while most hosts that it reaches report a healthy disk. If all disks are
//! slow, all hosts serve slowly and no replica is rebuilt. The reports come from the witness, which needs neither a disk nor the system cluster.
//! Replicas keep voting, and the fleet replaces them like those of a dead host.

mod eviction;
mod verdict;

use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Signal, getpid, kill_process};
use tokio::time::{Instant, sleep_until};
use wheelhouse_rocks::HostDisk;
use wheelhouse_runtime::{Stop, ticks};

pub use self::verdict::DiskState;
pub(crate) use self::verdict::{Peers, Thresholds};
use self::verdict::{Slowness, TICK};
use crate::host::Host;
use crate::membership_checks::witness::Witness;

/// The reason of a Host that is not ready because of this.
pub(crate) const DISK_STALLED: &str = "DiskStalled";

/// An idle disk is synced this often, so that its hang is known before a client meets it.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Runs until stopped.
pub(crate) async fn watch(host: Arc<Host>, witness: Arc<Witness>, thresholds: Thresholds, mut stop: Stop) {
    stop.or(async { tokio::join!(judge(&host, &witness, thresholds), eviction::evict(&host, &witness)) }).await;
}

/// Kills the process once a write has hung for the stall time. For a host that is stopping, and would otherwise wait for ever.
pub(crate) async fn kill_if_hung(disk: &HostDisk, thresholds: Thresholds) {
    let mut slowness = Slowness::new(thresholds);
    while !slowness.is_hung() {
        until_next_sample().await;
        sample(disk, &mut slowness);
    }
    tracing::error!("disk hangs; exiting without closing the database, which the next start recovers");
    // An ordinary exit waits for the threads that wait for the disk.
    if kill_process(getpid(), Signal::KILL).is_err() {
        std::process::abort();
    }
}

/// Neither touches the disk nor waits for anything that does.
async fn judge(host: &Host, witness: &Witness, thresholds: Thresholds) {
    let gauge = host.metrics.gauge("wheelhouse_host_disk_stalled", "1 while the disk hangs, or has been slow for long.", &[]);
    let (disk, mut slowness) = (host.groups.disk(), Slowness::new(thresholds));
    loop {
        let was_stalled = slowness.is_stalled();
        sample(disk, &mut slowness);
        match (was_stalled, slowness.is_stalled()) {
            (false, true) => {
                let (folder, latency) = (host.directory.path("db"), disk.latency());
                tracing::error!(folder = %folder.display(), outstanding = ?latency.outstanding, last_sync = ?latency.last_sync, "disk is stalled");
            }
            (true, false) => tracing::info!("disk is no longer stalled"),
            _ => {}
        }
        gauge.set(f64::from(slowness.is_stalled()));
        witness.set_disk_slow(slowness.is_slow());
        let state = slowness.state(witness.other_disks());
        let system_gives_way = state != DiskState::Serving && eviction::system_can_give_way(host, witness);
        host.serving.set_avoided(system_gives_way);
        host.audit.set_disk_slow(system_gives_way);
        publish(host, state);
        until_next_sample().await;
    }
}

/// Skips a tick that closely follows a late sample, because each sample counts as a whole [`TICK`].
async fn until_next_sample() {
    let next = ticks::next(TICK);
    sleep_until(if next < Instant::now() + TICK / 2 { next + TICK } else { next }).await;
}

fn sample(disk: &HostDisk, slowness: &mut Slowness) {
    let latency = disk.latency();
    slowness.observe(latency);
    // One slow sync is checked again at once, or it would count until the next.
    if latency.outstanding.is_zero() && (slowness.is_slow() || latency.since_sync.is_none_or(|idle| idle >= PROBE_INTERVAL)) {
        disk.probe();
    }
}

fn publish(host: &Host, state: DiskState) {
    if !host.vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.disk, state) != state) {
        return;
    }
    if state == DiskState::Stalled {
        tracing::warn!("host is not ready until its disk recovers; moving its clients and leaderships to other hosts");
    }
    host.replica_changed();
}

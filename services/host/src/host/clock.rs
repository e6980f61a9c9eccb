//! Keeps a host with a wrong clock away from clients, and its certificates valid.
//!
//! ```text
//! skew ─▶ too large ─▶ not Ready, no new clients, no leaderships, no renewals
//!      └▶ otherwise ─▶ renew what is due or not valid now ─▶ Ready
//! ```
//!
//! Its replicas keep voting, because Raft does not read the clock. If the clock is so wrong that
//! TLS fails between hosts, the skew is unknown, but then no replica becomes ready either.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_runtime::Stop;
use wheelhouse_runtime::ticks::tick;

use super::renewal::Renewal;
use crate::host::Host;
use crate::identity;
use crate::membership_checks::witness::Witness;

/// The witness measures the skew this often.
const INTERVAL: Duration = Duration::from_secs(1);

/// Certificates are backdated by five minutes, so clients refuse those of a host that is further
/// ahead.
const MAX_SKEW_SECONDS: f64 = 240.0;

/// Runs until stopped. The first check is at once.
pub(crate) async fn watch(host: Arc<Host>, witness: Arc<Witness>, renewal: Renewal, mut stop: Stop) {
    let help = "How far this host's clock is ahead of the median of the hosts that it reaches.";
    let gauge = host.metrics.gauge("wheelhouse_host_clock_skew_seconds", help, &[]);
    let (mut renew_at, mut failures) = (Instant::now(), Vec::new());
    let mut last = SystemClock.now();
    loop {
        let before = std::mem::replace(&mut last, SystemClock.now());
        // The times that a replica notes for its backups only rise, so they would stay in the future.
        if before.since(last).as_secs_f64() > MAX_SKEW_SECONDS {
            tracing::warn!(seconds = before.since(last).as_secs(), "clock was set back; restarting all replicas");
            host.clock_went_back.store(true, Ordering::Relaxed);
            host.reconcile_now();
        }
        let skew = witness.clock_skew();
        gauge.set(skew);
        let wrong_by = (skew.abs() > MAX_SKEW_SECONDS).then(|| (skew / 60.0).round() as i64);
        if wrong_by.is_some() {
            renew_at = Instant::now();
        } else if Instant::now() >= renew_at {
            renew(&host, &renewal, &mut failures).await;
            renew_at = Instant::now() + identity::look_every(host.certificate_life);
        }
        publish(&host, wrong_by);
        let pause = async {
            // A leader dates objects and backups, issues CAs, and deletes what has expired.
            if wrong_by.is_some() {
                host.groups.hand_over().await;
            }
            tick(INTERVAL).await;
        };
        if stop.or(pause).await.is_none() {
            return;
        }
    }
}

/// Logs only the failures that differ from the `known` ones of the last check.
async fn renew(host: &Arc<Host>, renewal: &Renewal, known: &mut Vec<String>) {
    let (host, renewal) = (Arc::clone(host), renewal.clone());
    let failures = tokio::task::spawn_blocking(move || renewal.run(&host)).await.unwrap_or_default();
    for error in failures.iter().filter(|error| !known.contains(error)) {
        tracing::error!(%error, "failed to renew certificates; retrying");
    }
    *known = failures;
}

fn publish(host: &Host, wrong_by: Option<i64>) {
    if !host.vitals.send_if_modified(|vitals| std::mem::replace(&mut vitals.clock_ahead_minutes, wrong_by) != wrong_by) {
        return;
    }
    match wrong_by {
        Some(minutes_ahead) => tracing::error!(minutes_ahead, "clock differs from the other hosts'; taking no clients until it is corrected"),
        None => tracing::info!("clock no longer differs from the other hosts'"),
    }
    host.replica_changed();
}

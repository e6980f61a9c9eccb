//! Lanes: tokio runtimes at a lower priority, for clusters that are over their CPU budget ([`crate::cpu_time`]).
//!
//! tokio runs tasks in order and cannot preempt one, so a cluster with 10,000 ready tasks delays every other cluster on the same runtime. In a lane
//! it has its own run queue and its own threads. The kernel then does the scheduling: it prefers the shared runtime, divides the rest equally
//! between lanes, and leaves no core idle, unless lanes pause to leave `headroom` for a neighbour.
//!
//! A lane's threads run until every cluster that has used it is gone. They cannot stop sooner: a task that has left may still have a timer there.

use std::cell::Cell;
use std::num::NonZero;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use rustix::process::{getpriority_process, setpriority_process};
use tokio::runtime::{Builder, Handle, Runtime};

use super::headroom::Headroom;
use super::overrun;
use super::watchdog::Watchdog;

/// Further busy clusters share lanes. Each lane starts at its first use and has one worker per core.
pub(crate) const LANES: usize = 8;

/// Added to the process's nice value: a third of the scheduler weight. A higher value would starve busy clusters beside other processes.
const NICE_OFFSET: i32 = 5;

/// A lane pauses once it is this far ahead of its allowance. Shorter pauses cost more in wake-ups than they spread the load.
const MIN_PAUSE: u64 = nanos(Duration::from_millis(2));

/// More is forgiven, so that one long poll does not stop a cluster for seconds.
const MAX_PAUSE: u64 = nanos(Duration::from_secs(1));

/// How long closing the lanes waits for a poll that has begun. It may be blocked by a failed disk.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Where a task is polled: 0 is the shared runtime, and lanes count from 1.
pub(crate) type Place = usize;

pub(crate) const SHARED: Place = 0;

thread_local! {
    static PLACE: Cell<Place> = const { Cell::new(SHARED) };
}

/// The place that this thread belongs to.
pub(crate) fn current() -> Place {
    PLACE.get()
}

/// The shared runtime and the lanes of a process.
pub struct Lanes {
    shared: Handle,
    lanes: [Lane; LANES],
    next_to_share: AtomicUsize,
    /// Of a lane's threads.
    pub(crate) nice: i32,
    pub(crate) may_raise_priority: bool,
    pub(crate) headroom: Headroom,
    pub watchdog: Watchdog,
    epoch: Instant,
    closed: AtomicBool,
    /// Each poll of a cluster's task holds this for reading.
    polls: RwLock<()>,
}

/// Closes the lanes when dropped: their clusters' tasks are never polled again.
///
/// A task keeps its timers on the runtime that it came from, and tokio panics if one is polled after that runtime has ended. So drop this before
/// the shared runtime, which does not even wait for its own polls that are in `block_in_place`.
#[must_use = "dropping it closes the lanes"]
pub struct CloseOnDrop(Arc<Lanes>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.closed.store(true, Ordering::Relaxed);
        if self.0.polls.try_write_for(CLOSE_TIMEOUT).is_none() {
            tracing::warn!("a cluster's task does not yield; not waiting for it");
        }
    }
}

#[derive(Default)]
struct Lane {
    threads: Mutex<Weak<LaneThreads>>,
    /// Nanoseconds since the epoch.
    occupied_until: AtomicU64,
    /// When the allowance will have paid for the lane's polls.
    paused_until: AtomicU64,
}

impl Lanes {
    /// The caller's runtime becomes the shared one.
    pub fn beside_current_runtime() -> Self {
        Self {
            shared: Handle::current(),
            lanes: Default::default(),
            next_to_share: AtomicUsize::new(0),
            nice: getpriority_process(None).unwrap_or(0) + NICE_OFFSET,
            may_raise_priority: overrun::may_raise_priority(),
            headroom: Headroom::new(cores()),
            watchdog: Watchdog::default(),
            epoch: Instant::now(),
            closed: AtomicBool::new(false),
            polls: RwLock::new(()),
        }
    }

    /// Keeps the lanes open for as long as the result lives.
    pub fn close_on_drop(self: &Arc<Self>) -> CloseOnDrop {
        CloseOnDrop(Arc::clone(self))
    }

    /// Permits one poll, unless the lanes are closed.
    pub(crate) fn admit(&self) -> Option<RwLockReadGuard<'_, ()>> {
        // Polls nest, so one must not queue behind a writer that waits for the outer one. The lock also orders the flag.
        let polling = self.polls.read_recursive();
        (!self.closed.load(Ordering::Relaxed)).then_some(polling)
    }

    /// Nanoseconds on the clock that budgets and lanes share.
    pub(crate) fn now(&self) -> u64 {
        nanos(self.epoch.elapsed())
    }

    /// Picks a free lane, or else one to share, and starts it if it does not run. `None` if it cannot start.
    pub(crate) fn assign(&self, now: u64, until: u64) -> Option<(Place, Arc<LaneThreads>)> {
        let claim = |lane: &Lane| lane.occupied_until.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |end| (end <= now).then_some(until)).is_ok();
        let index = self.lanes.iter().position(claim).unwrap_or_else(|| self.next_to_share.fetch_add(1, Ordering::Relaxed) % LANES);
        let (place, mut running) = (index + 1, self.lanes[index].threads.lock());
        let threads = running.upgrade().or_else(|| start(place, self.nice).map(Arc::new))?;
        *running = Arc::downgrade(&threads);
        Some((place, threads))
    }

    /// Keeps other clusters out of a lane for longer.
    pub(crate) fn occupy(&self, place: Place, until: u64) {
        if let Some(lane) = self.lane(place) {
            lane.occupied_until.fetch_max(until, Ordering::Relaxed);
        }
    }

    /// Charges a poll in a lane to its [allowance](super::headroom), or to the cluster's own `millicores` if those are more.
    pub(crate) fn charge(&self, place: Place, now: u64, time: u64, millicores: u64) {
        let Some(lane) = self.lane(place) else { return };
        let price = time.saturating_mul(1000) / self.headroom.allowance(now).max(millicores).max(1);
        if price > 0 {
            // The poll's own time counts towards its price.
            let later = |before: u64| Some(before.max(now.saturating_sub(time)).saturating_add(price).min(now + MAX_PAUSE));
            let _ = lane.paused_until.fetch_update(Ordering::Relaxed, Ordering::Relaxed, later);
        }
    }

    /// Blocks this thread of a lane while the lane is ahead of its allowance. To its tasks that is a slower processor: they keep their order, and
    /// 10,000 of them need no timer each.
    pub(crate) fn pause(&self, place: Place) {
        let Some(lane) = self.lane(place) else { return };
        let ahead = lane.paused_until.load(Ordering::Relaxed).saturating_sub(self.now());
        if ahead >= MIN_PAUSE {
            #[expect(clippy::disallowed_methods, reason = "the thread serves only clusters that have to wait")]
            std::thread::sleep(Duration::from_nanos(ahead));
        }
    }

    pub(crate) fn is_paused(&self, place: Place, now: u64) -> bool {
        self.lane(place).is_some_and(|lane| lane.paused_until.load(Ordering::Relaxed) > now)
    }

    /// The usual nice value of the threads at `place`.
    pub(crate) fn nice_at(&self, place: Place) -> i32 {
        if place == SHARED { self.nice - NICE_OFFSET } else { self.nice }
    }

    pub(crate) fn shared(&self) -> &Handle {
        &self.shared
    }

    /// Tasks that are alive in all lanes.
    pub fn tasks(&self) -> usize {
        self.lanes.iter().filter_map(|lane| lane.threads.lock().upgrade()).map(|threads| threads.handle.metrics().num_alive_tasks()).sum()
    }

    fn lane(&self, place: Place) -> Option<&Lane> {
        self.lanes.get(place.checked_sub(1)?)
    }
}

/// The runtime of a lane. Dropping it stops the threads.
pub(crate) struct LaneThreads {
    pub handle: Handle,
    runtime: Option<Runtime>,
}

impl Drop for LaneThreads {
    fn drop(&mut self) {
        // A plain drop would wait for the threads, which tokio refuses inside a runtime.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

fn start(place: Place, nice: i32) -> Option<LaneThreads> {
    let built = Builder::new_multi_thread()
        .worker_threads(cores())
        .thread_name(format!("lane-{place}"))
        .on_thread_start(move || {
            PLACE.set(place);
            // On Linux this affects only the calling thread. Lowering a priority needs no privilege.
            if let Err(error) = setpriority_process(None, nice) {
                tracing::debug!(%error, "lane thread keeps its priority");
            }
        })
        .enable_all()
        .build();
    let runtime = built.inspect_err(|error| tracing::error!(%error, "failed to start a lane; the cluster stays on the shared runtime")).ok()?;
    Some(LaneThreads { handle: runtime.handle().clone(), runtime: Some(runtime) })
}

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

pub(crate) const fn nanos(duration: Duration) -> u64 {
    duration.as_secs().saturating_mul(1_000_000_000).saturating_add(duration.subsec_nanos() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fairness::headroom::UNLIMITED;

    #[tokio::test]
    async fn clusters_get_a_lane_each_until_all_are_occupied() {
        let lanes = Lanes::beside_current_runtime();
        let assigned: Vec<Place> = (0..LANES + 2).map(|_| lanes.assign(0, 10).unwrap().0).collect();
        assert_eq!(assigned, [1, 2, 3, 4, 5, 6, 7, 8, 1, 2]);
        lanes.occupy(1, 20);
        assert_eq!(lanes.assign(10, 30).unwrap().0, 2);
    }

    #[tokio::test]
    async fn a_lane_stops_with_its_last_user() {
        let lanes = Lanes::beside_current_runtime();
        let [first, second] = [0, 1].map(|now| lanes.assign(now, now + 1).unwrap().1);
        let waiting = first.handle.spawn(std::future::pending::<()>());
        drop(first);
        assert_eq!(second.handle.spawn(async { current() }).await.unwrap(), 1);
        drop(second);
        assert!(waiting.await.is_err_and(|error| error.is_cancelled()));
    }

    #[tokio::test]
    async fn a_lane_pauses_until_its_allowance_or_its_clusters_own_rate_has_paid() {
        let millis = |count| nanos(Duration::from_millis(count));
        for (allowance, own, poll, paused) in [(100, 10, 10, 90), (100, 500, 10, 10), (100, 10, 900, 1000), (UNLIMITED, 10, 900, 0)] {
            let (lanes, now) = (Lanes::beside_current_runtime(), millis(5000));
            lanes.headroom.fix_allowance(allowance);
            lanes.charge(1, now, millis(poll), own);
            assert_eq!(lanes.lanes[0].paused_until.load(Ordering::Relaxed).saturating_sub(now), millis(paused));
            assert_eq!([1, 2].map(|place| lanes.is_paused(place, now)), [paused > 0, false]);
        }
    }

    #[tokio::test]
    async fn pause_blocks_only_the_lane_that_is_ahead_and_until_it_has_paid() {
        let lanes = Lanes::beside_current_runtime();
        lanes.headroom.fix_allowance(100);
        // An hour ahead: a pause in the wrong place would not end.
        lanes.charge(2, nanos(Duration::from_secs(3600)), MIN_PAUSE, 10);
        lanes.pause(SHARED);
        lanes.pause(1);

        let began = lanes.now();
        lanes.charge(1, began, 2 * MIN_PAUSE, 10);
        lanes.pause(1);
        assert!(lanes.now() > began + 16 * MIN_PAUSE, "a poll costs ten times its length at 100 millicores");
    }

    #[tokio::test]
    async fn a_lane_runs_at_a_lower_priority() {
        let lanes = Lanes::beside_current_runtime();
        let (place, threads) = lanes.assign(0, 1).unwrap();
        let seen = threads.handle.spawn(async { (current(), getpriority_process(None).unwrap()) }).await.unwrap();
        assert_eq!(seen, (place, (getpriority_process(None).unwrap() + NICE_OFFSET).min(19)));
    }
}

//! CPU budgets: a cluster that computes more than its budget moves off the threads that clusters share.
//!
//! ```text
//! each poll of a cluster's task:  is the cluster in debt? --no--> poll on the shared runtime --.
//!                                           '--yes--> move to the cluster's lane, poll there ---+--> charge the poll's time
//! ```
//!
//! The budget is a rate, and the debt is how far ahead of that rate the cluster is. Nothing is refused. A [lane](crate::lanes) has a lower priority,
//! and pauses only to leave headroom for a neighbour that works. A cluster's tasks return once it has been quiet for a moment.
//!
//! A task moves by handing its future to a new task on the other runtime. Its sockets and timers stay where they were registered.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use wheelhouse_base::ClusterId;
use wheelhouse_heap::{Account, Charged};

use super::headroom::RecentWork;
use crate::boxed::BoxFuture;
use crate::lanes::{self, LANES, LaneThreads, Lanes, Place, SHARED, nanos};

/// A cluster moves to a lane when its rate needs this long to pay off what it used: after a burst of 50 ms at 100 millicores.
const ENTER_DEBT: u64 = nanos(Duration::from_millis(500));

/// The gap to [`ENTER_DEBT`] keeps tasks from moving back and forth.
const LEAVE_DEBT: u64 = nanos(Duration::from_millis(100));

/// More is forgiven, so that a cluster returns within a second after a long load.
const MAX_DEBT: u64 = nanos(Duration::from_secs(1));

/// A longer poll may have been preempted, so it is worth a system call to read the thread's CPU time.
const LONG_POLL: u64 = nanos(Duration::from_micros(500));

thread_local! {
    /// The budget of the task that this thread polls.
    static CURRENT: RefCell<Option<CpuBudget>> = const { RefCell::new(None) };
    /// The thread's CPU time after its last long poll.
    static THREAD_TIME: Cell<u64> = const { Cell::new(0) };
}

/// A task's future, which takes its memory account along when it moves.
type Work<T> = Charged<BoxFuture<'static, T>>;

/// One cluster's CPU time on this host. Clones share it.
#[derive(Clone)]
pub struct CpuBudget(Arc<Ledger>);

/// Times are nanoseconds on the clock of [`Lanes`].
struct Ledger {
    lanes: Arc<Lanes>,
    millicores: AtomicU64,
    /// When the rate will have paid for everything used so far.
    paid_at: AtomicU64,
    used: AtomicU64,
    cluster: Arc<Cluster>,
    place: AtomicUsize,
    /// Polls that run or pause in a lane. They are not charged yet, so the debt alone would let the cluster leave in the middle of its load.
    polls_in_lane: AtomicUsize,
    /// By place: the lanes that this cluster has used, and so keeps running.
    visited: [OnceLock<Arc<LaneThreads>>; LANES + 1],
}

/// What the budgets of one cluster share, so that its quiet work does not hold back its own lanes.
#[derive(Default)]
struct Cluster {
    id: OnceLock<ClusterId>,
    /// What it has used on the shared runtime, where it counts as the busy clusters' neighbour.
    as_neighbour: RecentWork,
    /// Until then one of its budgets is in a lane, and the cluster is not a neighbour.
    busy_until: AtomicU64,
    /// Polls that begin before then do not make their lane pause.
    excused_until: AtomicU64,
}

impl CpuBudget {
    pub fn new(lanes: Arc<Lanes>, millicores: u64) -> Self {
        Self::of_cluster(lanes, millicores, Arc::default())
    }

    /// A further budget of the same cluster, for work that must not wait behind the first one's. It gets a lane of its own when it is exceeded.
    #[must_use]
    pub fn second(&self) -> Self {
        Self::of_cluster(Arc::clone(&self.0.lanes), self.millicores(), Arc::clone(&self.0.cluster))
    }

    fn of_cluster(lanes: Arc<Lanes>, millicores: u64, cluster: Arc<Cluster>) -> Self {
        let (paid_at, used, polls_in_lane, visited) = Default::default();
        let (millicores, place) = (AtomicU64::new(millicores), AtomicUsize::new(SHARED));
        Self(Arc::new(Ledger { lanes, millicores, paid_at, used, cluster, place, polls_in_lane, visited }))
    }

    pub fn set_millicores(&self, millicores: u64) {
        self.0.millicores.store(millicores, Ordering::Relaxed);
    }

    pub fn millicores(&self) -> u64 {
        self.0.millicores.load(Ordering::Relaxed)
    }

    /// Charges for work outside the cluster's tasks, which is not timed.
    pub fn charge_estimate(&self, time: Duration) {
        self.charge(self.0.lanes.now(), nanos(time));
    }

    /// For `time`, the polls of all the cluster's budgets do not make their lane pause. They are still charged, and keep the lane's priority.
    ///
    /// It is for work that the cluster's clients have not caused, and that they would wait for many times over.
    pub fn excuse_from_pauses(&self, time: Duration) {
        self.0.cluster.excused_until.fetch_max(self.0.lanes.now().saturating_add(nanos(time)), Ordering::Relaxed);
    }

    /// Everything that was charged so far.
    pub fn used(&self) -> Duration {
        Duration::from_nanos(self.0.used.load(Ordering::Relaxed))
    }

    /// Names the cluster for the [watchdog](crate::watchdog), which ignores a budget without an owner.
    #[must_use]
    pub fn owned_by(self, cluster: ClusterId) -> Self {
        self.0.cluster.id.get_or_init(|| cluster);
        self
    }

    pub(crate) fn owner(&self) -> Option<&ClusterId> {
        self.0.cluster.id.get()
    }

    pub(crate) fn lanes(&self) -> &Arc<Lanes> {
        &self.0.lanes
    }

    async fn follow<T: Send + 'static>(self, mut work: Work<T>) -> T {
        loop {
            let (budget, place) = (self.clone(), self.place(self.0.lanes.now()));
            let stay = budget.stay(place, work);
            let outcome = if place == lanes::current() { stay.await } else { Moved(self.runtime(place).spawn(stay)).await };
            match outcome {
                Stay::Finished(output) => return output,
                Stay::MustMove(unfinished) => work = unfinished,
            }
        }
    }

    /// Polls `work` until it finishes or the cluster no longer belongs at `place`.
    async fn stay<T>(self, place: Place, mut work: Work<T>) -> Stay<T> {
        let output = poll_fn(|cx| {
            let mut began = self.0.lanes.now();
            if self.place(began) != place {
                return Poll::Ready(None);
            }
            let _in_lane = (place != SHARED).then(|| InLane::enter(&self.0.polls_in_lane));
            if place != SHARED {
                self.0.lanes.pause(place);
                began = self.0.lanes.now();
            }
            let Some(_admitted) = self.0.lanes.admit() else { return Poll::Pending };
            let polled = {
                let _outer = Outer(CURRENT.replace(Some(self.clone())));
                Pin::new(&mut work).poll(cx)
            };
            let now = self.0.lanes.now();
            self.charge(now, cpu_time_of_poll(now - began));
            polled.map(Some)
        });
        output.await.map_or(Stay::MustMove(work), Stay::Finished)
    }

    fn charge(&self, now: u64, time: u64) {
        let Ledger { lanes, millicores, paid_at, used, cluster, place, .. } = &*self.0;
        used.fetch_add(time, Ordering::Relaxed);
        let (millicores, place) = (millicores.load(Ordering::Relaxed), place.load(Ordering::Relaxed));
        let price = time.saturating_mul(1000) / millicores.max(1);
        let later = |before: u64| before.max(now).saturating_add(price).min(now + MAX_DEBT).max(before);
        let (Ok(before) | Err(before)) = paid_at.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |before| Some(later(before)));
        if place == SHARED {
            if now >= cluster.busy_until.load(Ordering::Relaxed) {
                lanes.headroom.record_neighbour(&cluster.as_neighbour, now, time);
            }
            return;
        }
        // A lane that pauses runs up no debt. Without this, the cluster's other budgets would count as a neighbour and keep it pausing.
        if now >= cluster.busy_until.fetch_max(later(before).saturating_sub(LEAVE_DEBT), Ordering::Relaxed) {
            lanes.headroom.forget_neighbour(&cluster.as_neighbour);
        }
        lanes.occupy(place, later(before));
        if now.saturating_sub(time) >= cluster.excused_until.load(Ordering::Relaxed) {
            lanes.charge(place, now, time, millicores);
        }
    }

    /// Where the cluster's tasks belong at `now`.
    fn place(&self, now: u64) -> Place {
        let Ledger { lanes, paid_at, place, polls_in_lane, .. } = &*self.0;
        // Acquire and Release: a thread that sees a lane's place also sees the lane in `visited`.
        let (current, paid_at) = (place.load(Ordering::Acquire), paid_at.load(Ordering::Relaxed));
        let debt = paid_at.saturating_sub(now);
        let next = match current {
            SHARED if debt > ENTER_DEBT => self.enter_lane(now, paid_at),
            SHARED => return SHARED,
            _ if debt < LEAVE_DEBT && polls_in_lane.load(Ordering::Relaxed) == 0 && !lanes.is_paused(current, now) => SHARED,
            _ => return current,
        };
        place.compare_exchange(current, next, Ordering::Release, Ordering::Acquire).map_or_else(|decided| decided, |_| next)
    }

    fn enter_lane(&self, now: u64, until: u64) -> Place {
        let Some((place, threads)) = self.0.lanes.assign(now, until) else {
            // Forgiving the debt spaces out the attempts to start a lane.
            self.0.paid_at.store(now, Ordering::Relaxed);
            return SHARED;
        };
        self.0.visited[place].get_or_init(|| threads);
        self.0.cluster.busy_until.fetch_max(until.saturating_sub(LEAVE_DEBT), Ordering::Relaxed);
        self.0.lanes.headroom.forget_neighbour(&self.0.cluster.as_neighbour);
        place
    }

    fn runtime(&self, place: Place) -> &Handle {
        self.0.visited[place].get().map_or(self.0.lanes.shared(), |threads| &threads.handle)
    }
}

/// Charges `work` to the budget and the memory account of the calling task. Wrap every future that a cluster's task spawns in this: a plain spawn is
/// not charged and never leaves the runtime that it started on.
pub fn inherit<F>(work: F) -> impl Future<Output = F::Output> + Send
where
    F: Future<Output: Send + 'static> + Send + 'static,
{
    meter_with(current(), work)
}

/// Runs `work` wherever the budget says, and charges its polls; without a budget, runs it as it is. Dropping the result cancels `work`, also in a lane.
/// Its memory goes to the caller's account.
pub fn meter_with<F>(budget: Option<CpuBudget>, work: F) -> impl Future<Output = F::Output> + Send
where
    F: Future<Output: Send + 'static> + Send + 'static,
{
    meter_boxed(budget, Charged::new(Account::current(), Box::pin(work)))
}

/// The result's type depends only on `T`, so that tokio's task code is compiled once for each output.
pub(crate) async fn meter_boxed<T: Send + 'static>(budget: Option<CpuBudget>, work: Work<T>) -> T {
    match budget {
        Some(budget) => budget.follow(work).await,
        None => work.await,
    }
}

/// The budget of the calling task, if it has one.
pub(crate) fn current() -> Option<CpuBudget> {
    CURRENT.with_borrow(Clone::clone)
}

/// Counts a poll in [`Ledger::polls_in_lane`].
struct InLane<'a>(&'a AtomicUsize);

impl<'a> InLane<'a> {
    fn enter(polls: &'a AtomicUsize) -> Self {
        polls.fetch_add(1, Ordering::Relaxed);
        Self(polls)
    }
}

impl Drop for InLane<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

enum Stay<T> {
    Finished(T),
    MustMove(Work<T>),
}

/// Restores [`CURRENT`], also after a panic.
struct Outer(Option<CpuBudget>);

impl Drop for Outer {
    fn drop(&mut self) {
        CURRENT.set(self.0.take());
    }
}

/// A task on another runtime that behaves like part of this one: dropping cancels it, and its panic continues here.
struct Moved<T>(JoinHandle<T>);

impl<T> Future for Moved<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<T> {
        match std::task::ready!(Pin::new(&mut self.0).poll(cx)) {
            Ok(output) => Poll::Ready(output),
            // Only a runtime that shuts down cancels the task.
            Err(error) => std::panic::resume_unwind(error.try_into_panic().unwrap_or_else(|cancelled| Box::new(cancelled.to_string()))),
        }
    }
}

impl<T> Drop for Moved<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// An upper bound that leaves out most of the time in which the thread was preempted or blocked.
fn cpu_time_of_poll(elapsed: u64) -> u64 {
    if elapsed < LONG_POLL {
        return elapsed;
    }
    let total = Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).map_or(0, nanos);
    elapsed.min(total.saturating_sub(THREAD_TIME.replace(total)))
}

#[cfg(test)]
mod tests {
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    const MILLISECOND: u64 = 1_000_000;

    fn budgets<const N: usize>() -> [CpuBudget; N] {
        let lanes = Arc::new(Lanes::beside_current_runtime());
        std::array::from_fn(|_| CpuBudget::new(Arc::clone(&lanes), 100))
    }

    /// Charges on a clock that is an hour ahead, so that the debt outlasts the test.
    fn overdraw(budget: &CpuBudget) {
        budget.charge(nanos(Duration::from_secs(3600)), MAX_DEBT);
    }

    /// Clears the debt, and makes further polls free.
    fn forgive(budget: &CpuBudget) {
        budget.set_millicores(u64::MAX);
        budget.0.paid_at.store(0, Ordering::Relaxed);
    }

    #[test]
    fn a_closed_lane_does_not_poll_the_timer_of_a_runtime_that_has_ended() {
        let shared = tokio::runtime::Runtime::new().unwrap();
        let ([budget], timer) = shared.block_on(async { (budgets(), tokio::time::sleep(Duration::from_secs(3600))) });
        overdraw(&budget);
        let lane = budget.runtime(budget.place(0)).clone();
        drop(budget.0.lanes.close_on_drop());
        drop(shared);

        let mut waiting = Box::pin(meter_with(Some(budget.clone()), timer));
        let polled = lane.spawn(poll_fn(move |cx| Poll::Ready(waiting.as_mut().poll(cx))));
        assert_eq!(lane.block_on(polled).unwrap(), Poll::Pending);
    }

    #[tokio::test]
    async fn closing_the_lanes_waits_for_a_poll_that_has_begun() {
        let [budget] = budgets();
        overdraw(&budget);
        let (lanes, open) = (Arc::clone(&budget.0.lanes), budget.0.lanes.close_on_drop());
        let ((begin, begun), (end, mut ended)) = (oneshot::channel(), oneshot::channel());
        tokio::spawn(meter_with(Some(budget), async move {
            begin.send(lanes::current()).unwrap();
            while lanes.admit().is_some() {
                std::thread::yield_now();
            }
            end.send(()).unwrap();
        }));
        assert_eq!(begun.await, Ok(1));
        drop(open);
        assert_eq!(ended.try_recv(), Ok(()));
    }

    #[tokio::test]
    async fn a_burst_moves_a_cluster_until_its_rate_has_paid_for_it() {
        let [budget, neighbour] = budgets();
        for step in 0..1000 {
            neighbour.charge(step * 10 * MILLISECOND, MILLISECOND);
            assert_eq!(neighbour.place(step * 10 * MILLISECOND), SHARED, "exactly its rate");
        }
        budget.charge(0, 50 * MILLISECOND);
        assert_eq!(budget.place(0), SHARED);
        budget.charge(0, 5000 * MILLISECOND);
        assert_eq!([0, 900, 901].map(|millis| budget.place(millis * MILLISECOND)), [1, 1, SHARED]);
        assert_eq!(budget.used(), Duration::from_millis(5050));
    }

    #[tokio::test]
    async fn an_excused_cluster_does_not_pause_for_a_long_poll_until_its_time_is_up() {
        let [first, neighbour] = budgets();
        let (lanes, second) = (Arc::clone(&first.0.lanes), first.second());
        lanes.headroom.fix_allowance(100);
        first.excuse_from_pauses(Duration::from_secs(3600));
        let pauses_after_a_poll_at = |budget: &CpuBudget, seconds| {
            let now = nanos(Duration::from_secs(seconds));
            budget.charge(now, 100 * MILLISECOND);
            let place = budget.place(now);
            budget.charge(now, 50 * MILLISECOND);
            lanes.is_paused(place, now + 400 * MILLISECOND)
        };
        assert_eq!([&first, &second, &neighbour].map(|budget| pauses_after_a_poll_at(budget, 1000)), [false, false, true]);
        assert!(pauses_after_a_poll_at(&first, 7200));
        assert_eq!(first.used(), Duration::from_millis(300));
    }

    #[tokio::test]
    async fn a_cluster_that_enters_a_lane_does_not_lift_the_limit_that_protects_a_neighbour() {
        let [first, second, neighbour] = budgets();
        let neighbours_work = || neighbour.0.lanes.headroom.neighbours_work(0);
        first.charge(0, 100 * MILLISECOND);
        assert_eq!((first.place(0), neighbours_work()), (1, false), "it is not its own neighbour");
        neighbour.charge(0, MILLISECOND);
        second.charge(0, 100 * MILLISECOND);
        assert_eq!((second.place(0), neighbours_work()), (2, true));
    }

    #[tokio::test]
    async fn the_quiet_budget_of_a_busy_cluster_does_not_hold_back_its_lane() {
        for busy in 0..2 {
            let [first] = budgets();
            let both = [first.second(), first];
            let (busy, quiet) = (&both[busy], &both[1 - busy]);
            let neighbours_work = |now| quiet.0.lanes.headroom.neighbours_work(now);
            quiet.charge(0, MILLISECOND);
            assert!(neighbours_work(0));
            busy.charge(0, 100 * MILLISECOND);
            assert_eq!((busy.place(0), quiet.place(0)), (1, SHARED));
            quiet.charge(0, MILLISECOND);
            assert!(!neighbours_work(0));
            quiet.charge(900 * MILLISECOND, MILLISECOND);
            assert!(neighbours_work(900 * MILLISECOND), "the load has ended");
        }
    }

    #[tokio::test]
    async fn a_lane_with_little_debt_is_held_back_only_by_other_clusters() {
        let [busy, neighbour] = budgets();
        let (quiet, now) = (busy.second(), 950 * MILLISECOND);
        busy.charge(0, 100 * MILLISECOND);
        assert_eq!(busy.place(0), 1);
        for (worker, is_held_back) in [(&quiet, false), (&neighbour, true)] {
            worker.charge(now, MILLISECOND);
            busy.charge(now, MILLISECOND);
            assert_eq!(busy.0.lanes.headroom.neighbours_work(now), is_held_back);
        }
    }

    #[tokio::test]
    async fn tasks_and_their_children_move_to_the_lane_and_back() {
        let [budget] = budgets();
        let (ask, mut asked) = mpsc::channel::<oneshot::Sender<Place>>(1);
        let report = async move {
            while let Some(reply) = asked.recv().await {
                let _ = reply.send(lanes::current());
            }
        };
        overdraw(&budget);
        let parent = tokio::spawn(meter_with(Some(budget.clone()), async { tokio::spawn(inherit(report)).await }));
        let place = || async {
            let (reply, replied) = oneshot::channel();
            ask.send(reply).await.unwrap();
            replied.await.unwrap()
        };
        assert_eq!(place().await, 1);
        // The poll that replied may still be running, and may take one more question or charge once more.
        while place().await != SHARED {
            forgive(&budget);
        }
        while place().await == SHARED {
            overdraw(&budget);
        }
        drop(ask);
        parent.await.unwrap().unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_busy_cluster_that_never_yields_does_not_stop_its_neighbour() {
        let [busy, neighbour] = budgets();
        overdraw(&busy);
        let (release, released) = std::sync::mpsc::channel();
        let (started, has_started) = oneshot::channel();
        let blocking = tokio::spawn(meter_with(Some(busy.clone()), async move {
            let _ = started.send(());
            released.recv_timeout(Duration::from_secs(60))
        }));
        has_started.await.unwrap();
        tokio::spawn(meter_with(Some(neighbour.clone()), async move { release.send(7) }));
        assert_eq!(blocking.await.unwrap(), Ok(7));
    }

    #[tokio::test]
    async fn a_cluster_stays_in_its_lane_while_a_poll_runs_there() {
        let [budget] = budgets();
        budget.charge(0, 5000 * MILLISECOND);
        assert_eq!(budget.place(0), 1);
        let running = InLane::enter(&budget.0.polls_in_lane);
        assert_eq!(budget.place(9000 * MILLISECOND), 1);
        drop(running);
        assert_eq!(budget.place(9000 * MILLISECOND), SHARED);
    }

    #[tokio::test]
    async fn cancellation_and_panics_cross_the_lane() {
        let [budget] = budgets();
        overdraw(&budget);
        let (started, has_started) = oneshot::channel();
        let (alive, ended) = oneshot::channel::<()>();
        let task = tokio::spawn(meter_with(Some(budget.clone()), async move {
            let _alive = alive;
            let _ = started.send(());
            std::future::pending::<()>().await;
        }));
        has_started.await.unwrap();
        task.abort();
        assert!(ended.await.is_err());

        overdraw(&budget);
        assert!(tokio::spawn(meter_with(Some(budget.clone()), async { panic!("expected by this test") })).await.is_err_and(|error| error.is_panic()));
    }
}

//! Finds a cluster's controller that runs away: it panics, takes the host's memory, or never returns.
//!
//! A reconcile is a plain call, so nothing can cancel it. [`watch`] notes what the call works on, and another thread asks for the
//! [`Watchdog::runaways`]. A call that outgrows its room is halted before the kernel kills the process. Only a restart gets that thread back,
//! or one that loops.
//!
//! Many calls that each fit could still fill the host between two passes of the memory guard. So what they keep counts against an allowance,
//! and controllers [wait](until_allowed) for the next pass once it is used up.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::process::Pid;
use tokio::sync::Notify;
use wheelhouse_base::{ClusterId, Revision};
use wheelhouse_heap::Account;

use crate::cpu_time::{self, CpuBudget};

/// Panics that wait to be collected. A controller that panics on every key would otherwise fill the list.
const MAX_PANICS_PER_CLUSTER: usize = 2;

thread_local! {
    static THREAD: (Pid, Arc<AtomicBool>) = (rustix::thread::gettid(), Arc::default());
}

/// What a watched call works on.
#[derive(Clone, Debug, Default)]
pub struct Subject {
    pub controller: &'static str,
    /// The store's key prefixes of the kinds that the object may have, the likeliest first. Empty if the call has no object.
    pub prefixes: Arc<[String]>,
    pub namespace: Arc<str>,
    pub name: Arc<str>,
    /// Of the state that the call reads, if that is known.
    pub revision: Option<Revision>,
}

/// How a call has run away.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// With the panic's message.
    Panicked(String),
    /// It would have taken more than these bytes.
    Halted(u64),
    /// It has used this much CPU time, and continues.
    Looping(Duration),
}

/// The message of a panic that [`watch`] has reported. As the payload of a further panic, it tells a caller not to report it again.
#[derive(Debug, PartialEq, Eq)]
pub struct Reported(pub String);

/// A call that has run away.
pub struct Runaway {
    pub cluster: ClusterId,
    pub subject: Subject,
    pub failure: Failure,
}

/// The watched calls of all clusters.
pub struct Watchdog {
    room: AtomicU64,
    /// The bytes that all calls together may still keep.
    allowance: AtomicI64,
    renewed: Notify,
    calls: Mutex<Vec<Call>>,
    panics: Mutex<Vec<Runaway>>,
}

/// A call that has not returned and has not been reported.
struct Call {
    budget: CpuBudget,
    subject: Subject,
    thread: Pid,
    room: u64,
    is_halted: Arc<AtomicBool>,
    /// The thread's CPU time when the call was first found.
    first_seen: Option<Duration>,
}

impl Default for Watchdog {
    fn default() -> Self {
        let (renewed, calls, panics) = Default::default();
        Self { room: AtomicU64::new(u64::MAX), allowance: AtomicI64::new(i64::MAX), renewed, calls, panics }
    }
}

impl Watchdog {
    /// Sets the memory that each call may add from now on.
    pub fn set_room(&self, bytes: u64) {
        self.room.store(bytes, Ordering::Relaxed);
    }

    /// Sets the memory that all calls together may keep until this is called again.
    pub fn allow(&self, bytes: u64) {
        self.allowance.store(i64::try_from(bytes).unwrap_or(i64::MAX), Ordering::Relaxed);
        self.renewed.notify_waiters();
    }

    /// Returns each runaway once. A call loops if it has used `patience` of CPU time since this first found it.
    pub fn runaways(&self, patience: Duration) -> Vec<Runaway> {
        let mut found = std::mem::take(&mut *self.panics.lock());
        self.calls.lock().retain_mut(|call| {
            let Some(failure) = call.failure(patience) else { return true };
            found.extend(call.runaway(failure));
            false
        });
        found
    }

    fn record_panic(&self, runaway: Runaway) {
        let mut panics = self.panics.lock();
        if panics.iter().filter(|earlier| earlier.cluster == runaway.cluster).count() < MAX_PANICS_PER_CLUSTER {
            panics.push(runaway);
        }
    }
}

impl Call {
    fn runaway(&self, failure: Failure) -> Option<Runaway> {
        Some(Runaway { cluster: self.budget.owner()?.clone(), subject: self.subject.clone(), failure })
    }

    fn failure(&mut self, patience: Duration) -> Option<Failure> {
        if self.is_halted.load(Ordering::Relaxed) {
            return Some(Failure::Halted(self.room));
        }
        // Not the clock's time: a thread of a lane may wait for long on a busy machine.
        let total = thread_time(self.thread)?;
        let used = total.saturating_sub(*self.first_seen.get_or_insert(total));
        (used >= patience).then_some(Failure::Looping(used))
    }
}

/// Calls `work`, a pure computation for the calling task's cluster. Calls must not nest.
///
/// The system cluster has no budget, so it is never halted or reported.
pub fn watch<T>(subject: impl FnOnce() -> Subject, work: impl FnOnce() -> T) -> Result<T, Reported> {
    let work = || catch_unwind(AssertUnwindSafe(work)).map_err(|panic| Reported(panic_message(&*panic).to_owned()));
    let Some(budget) = cpu_time::current().filter(|budget| budget.owner().is_some()) else { return work() };
    let (watchdog, (thread, is_halted)) = (&budget.lanes().watchdog, THREAD.with(Clone::clone));
    let room = watchdog.room.load(Ordering::Relaxed);
    let call = Call { budget: budget.clone(), subject: subject(), thread, room, is_halted: Arc::clone(&is_halted), first_seen: None };
    watchdog.calls.lock().push(call);
    let account = Account::current();
    let held = || account.as_ref().map_or(0, Account::bytes);
    let before = held();
    let result = wheelhouse_heap::halt_beyond(room, is_halted, work);
    watchdog.allowance.fetch_sub(held().saturating_sub(before).cast_signed(), Ordering::Relaxed);
    let call = watchdog.calls.lock().extract_if(.., |call| call.thread == thread).next();
    if let Err(Reported(message)) = &result
        && let Some(runaway) = call.and_then(|call| call.runaway(Failure::Panicked(message.clone())))
    {
        watchdog.record_panic(runaway);
    }
    result
}

/// Returns once the calling task may [`watch`] another call. The system cluster never waits.
pub async fn until_allowed() {
    let Some(budget) = cpu_time::current().filter(|budget| budget.owner().is_some()) else { return };
    let watchdog = &budget.lanes().watchdog;
    let is_used_up = || watchdog.allowance.load(Ordering::Relaxed) <= 0;
    while is_used_up() {
        let renewed = watchdog.renewed.notified();
        if is_used_up() {
            renewed.await;
        }
    }
}

/// The message that a panic was raised with.
pub fn panic_message(panic: &(dyn Any + Send)) -> &str {
    panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message")
}

/// The CPU time of one of this process's threads: the fields `utime` and `stime` of proc_pid_stat(5).
fn thread_time(thread: Pid) -> Option<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/self/task/{}/stat", thread.as_raw_nonzero())).ok()?;
    let ticks: Option<u64> = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2).map(|ticks| ticks.parse::<u64>().ok()).sum();
    Some(Duration::from_millis(ticks? * 1000 / rustix::param::clock_ticks_per_second()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cpu_time::meter_with;
    use crate::lanes::Lanes;

    fn budgets() -> (Arc<Lanes>, [CpuBudget; 2]) {
        let lanes = Arc::new(Lanes::beside_current_runtime());
        (Arc::clone(&lanes), ["c-aaaaaaaaaa", "c-bbbbbbbbbb"].map(|id| CpuBudget::new(Arc::clone(&lanes), u64::MAX).owned_by(id.parse().unwrap())))
    }

    fn named(name: &'static str) -> impl FnOnce() -> Subject {
        move || Subject { name: name.into(), ..Subject::default() }
    }

    /// Runs `work` as a cluster's task on a thread of its own, until the watchdog finds it.
    fn found(lanes: &Lanes, budget: &CpuBudget, patience: Duration, work: impl FnOnce() + Send + 'static) -> Runaway {
        let mut task = Box::pin(meter_with(Some(budget.clone()), async { watch(named("stuck"), work) }));
        let thread = std::thread::spawn(move || task.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop())));
        loop {
            assert!(!thread.is_finished());
            match lanes.watchdog.runaways(patience).pop() {
                Some(runaway) => return runaway,
                None => std::thread::yield_now(),
            }
        }
    }

    #[tokio::test]
    async fn panics_are_returned_and_reported_for_their_cluster_but_not_for_the_system_cluster() {
        let (lanes, [budget, neighbour]) = budgets();
        let panics = || async { watch::<()>(named("web"), || panic!("expected by this test")) };
        for owner in [None, Some(&budget), Some(&budget), Some(&budget)] {
            assert_eq!(meter_with(owner.cloned(), panics()).await, Err(Reported("expected by this test".to_owned())));
        }
        assert_eq!(meter_with(Some(neighbour.clone()), async { watch(named("fine"), || 7) }).await, Ok(7));

        let runaways = lanes.watchdog.runaways(Duration::ZERO);
        assert_eq!(runaways.len(), MAX_PANICS_PER_CLUSTER);
        let Runaway { cluster, subject, failure } = &runaways[0];
        assert_eq!(Some(cluster), budget.owner());
        assert_eq!((&*subject.name, failure), ("web", &Failure::Panicked("expected by this test".to_owned())));
        assert!(lanes.watchdog.runaways(Duration::ZERO).is_empty());
    }

    #[tokio::test]
    async fn a_call_that_keeps_computing_is_reported_once() {
        let (lanes, [budget, _]) = budgets();
        let (release, released) = std::sync::mpsc::channel::<()>();
        let spin = move || while released.try_recv() == Err(std::sync::mpsc::TryRecvError::Empty) {};
        let patience = Duration::from_millis(30);
        let runaway = found(&lanes, &budget, patience, spin);
        assert!(matches!(runaway.failure, Failure::Looping(used) if used >= patience) && &*runaway.subject.name == "stuck");
        assert!(lanes.watchdog.runaways(Duration::ZERO).is_empty());
        drop(release);
    }

    #[tokio::test]
    async fn calls_that_together_keep_more_than_the_allowance_wait_for_the_next() {
        let (lanes, [budget, _]) = budgets();
        let account = Account::default();
        let own = account.clone();
        let reconcile = async move {
            loop {
                until_allowed().await;
                own.charge(|| watch(named("job"), || own.add(400))).unwrap();
            }
        };
        let mut task = std::pin::pin!(meter_with(Some(budget), reconcile));
        let held = [1000, 1].map(|allowance| {
            lanes.watchdog.allow(allowance);
            assert!(task.as_mut().poll(&mut std::task::Context::from_waker(std::task::Waker::noop())).is_pending());
            account.bytes()
        });
        assert_eq!(held, [1200, 1600]);
    }

    #[tokio::test]
    async fn a_call_that_outgrows_its_room_is_halted() {
        let (lanes, [budget, _]) = budgets();
        lanes.watchdog.set_room(1000);
        let runaway = found(&lanes, &budget, Duration::MAX, || Account::default().add(1001));
        assert_eq!(runaway.failure, Failure::Halted(1000));
    }
}

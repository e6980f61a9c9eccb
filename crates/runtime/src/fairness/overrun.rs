//! Lowers the priority of a thread while one poll computes for long.
//!
//! A cluster is charged when a poll ends, so its [budget](crate::cpu_time) can neither move nor pause a policy that evaluates for a second. A timer
//! on another thread can still change that thread's nice value. Undoing that needs `CAP_SYS_NICE` or `RLIMIT_NICE`; without them nothing changes.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::process::{Pid, getpriority_process, setpriority_process};
use tokio::task::JoinHandle;

use super::headroom::UNLIMITED;
use crate::cpu_time;
use crate::lanes::{self, Lanes};

/// A poll that takes longer gets the priority of a lane.
const LONG: Duration = Duration::from_millis(10);

/// How often a long poll's priority follows the [headroom](super::headroom).
const RECHECK: Duration = Duration::from_millis(50);

/// Added to a lane's nice value while the lanes are held back: a ninth of the weight, in place of the pauses that a running poll cannot make.
const HELD_BACK_OFFSET: i32 = 10;

/// Calls `work`, which must have left the runtime's worker so that timers run meanwhile.
pub(crate) fn demote_if_long<T>(work: impl FnOnce() -> T) -> T {
    let Some(lanes) = cpu_time::current().map(|budget| Arc::clone(budget.lanes())).filter(|lanes| lanes.may_raise_priority) else { return work() };
    let poll = Arc::new(Mutex::new(Poll::Short));
    let usual = lanes.nice_at(lanes::current());
    let timer = lanes.shared().clone().spawn(demote(lanes, rustix::thread::gettid(), Arc::clone(&poll)));
    let _restore = Restore { poll, timer, usual };
    work()
}

/// Whether this process may lower a thread's priority and raise it again.
pub(crate) fn may_raise_priority() -> bool {
    // On a thread that ends, because otherwise it keeps the lower priority.
    let probe = std::thread::Builder::new().spawn(|| {
        let usual = getpriority_process(None)?;
        setpriority_process(None, usual + 1)?;
        setpriority_process(None, usual)
    });
    probe.is_ok_and(|probe| matches!(probe.join(), Ok(Ok(()))))
}

#[derive(PartialEq, Eq)]
enum Poll {
    Short,
    Demoted,
    /// The thread may run another cluster's task by now.
    Ended,
}

async fn demote(lanes: Arc<Lanes>, thread: Pid, poll: Arc<Mutex<Poll>>) {
    tokio::time::sleep(LONG).await;
    loop {
        let is_held_back = lanes.headroom.allowance(lanes.now()) != UNLIMITED;
        {
            let mut poll = poll.lock();
            if *poll == Poll::Ended {
                return;
            }
            *poll = Poll::Demoted;
            set_nice(Some(thread), lanes.nice + if is_held_back { HELD_BACK_OFFSET } else { 0 });
        }
        tokio::time::sleep(RECHECK).await;
    }
}

/// Restores the thread's priority, also after a panic.
struct Restore {
    poll: Arc<Mutex<Poll>>,
    timer: JoinHandle<()>,
    usual: i32,
}

impl Drop for Restore {
    fn drop(&mut self) {
        self.timer.abort();
        if std::mem::replace(&mut *self.poll.lock(), Poll::Ended) == Poll::Demoted {
            set_nice(None, self.usual);
        }
    }
}

fn set_nice(thread: Option<Pid>, nice: i32) {
    if let Err(error) = setpriority_process(thread, nice) {
        tracing::warn!(%error, nice, "failed to change the priority of a thread");
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::cpu_time::{CpuBudget, meter_with};

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn a_long_poll_runs_at_a_lower_priority_until_it_ends() {
        let (lanes, nice) = (Arc::new(Lanes::beside_current_runtime()), || getpriority_process(None).unwrap());
        let usual = nice();
        if !lanes.may_raise_priority || usual == 19 {
            return wheelhouse_test_support::skip("this process may not change its priority both ways");
        }
        let compute = move || {
            let give_up = Instant::now() + Duration::from_secs(60);
            while nice() == usual && Instant::now() < give_up {
                std::thread::yield_now();
            }
            nice()
        };
        let poll = async move { tokio::task::block_in_place(|| (demote_if_long(compute), nice())) };
        let (during, after) = tokio::spawn(meter_with(Some(CpuBudget::new(lanes, 100)), poll)).await.unwrap();
        assert!(during > usual);
        assert_eq!(after, usual);
    }
}

//! Supervised tasks: each has a name, an owner and a stop.
//!
//! A [`Tasks`] belongs to whoever spawned into it (the process, one cluster's replica, one connection listener). Stopping it asks every task to
//! end, waits a while, then aborts what is left; dropping it aborts at once. So a deleted cluster leaves no task behind.
//! A task that panics is logged with its name and does not take others with it.
//! The tasks' memory is charged to the account that was current when the group was made, whoever spawns them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tracing::Instrument;
use wheelhouse_heap::{Account, Charged};

use crate::boxed::BoxFuture;
use crate::cpu_time::{CpuBudget, meter_boxed};
use crate::shutdown::{Stop, StopHandle, stop_pair};

/// Finished tasks are forgotten once this many handles are held, so that a listener may spawn for ever.
const SWEEP_AT: usize = 256;

/// A group of tasks with one owner. Clones share it.
#[derive(Clone)]
pub struct Tasks(Arc<Inner>, Option<Handle>);

struct Inner {
    owner: String,
    budget: Option<CpuBudget>,
    memory: Option<Account>,
    handle: StopHandle,
    stop: Stop,
    running: Arc<AtomicUsize>,
    tasks: Mutex<Vec<(Arc<str>, JoinHandle<()>)>>,
}

impl Tasks {
    /// `owner` appears in every log line of its tasks.
    pub fn new(owner: impl Into<String>) -> Self {
        Self::with_budget(owner, None)
    }

    /// A group whose tasks are charged to `budget`, except those that are spawned through [`on`](Self::on).
    pub fn with_budget(owner: impl Into<String>, budget: Option<CpuBudget>) -> Self {
        let (handle, stop) = stop_pair();
        let memory = Account::current();
        Self(Arc::new(Inner { owner: owner.into(), budget, memory, handle, stop, running: Arc::default(), tasks: Mutex::default() }), None)
    }

    /// The same group, but spawning on `runtime` instead of the caller's runtime.
    #[must_use]
    pub fn on(&self, runtime: &Handle) -> Self {
        Self(Arc::clone(&self.0), Some(runtime.clone()))
    }

    pub fn budget(&self) -> Option<CpuBudget> {
        self.0.budget.clone()
    }

    pub fn memory(&self) -> Option<Account> {
        self.0.memory.clone()
    }

    /// What the tasks watch.
    pub fn stop_signal(&self) -> Stop {
        self.0.stop.clone()
    }

    /// Tasks that have not ended.
    pub fn running(&self) -> usize {
        self.0.running.load(Ordering::Relaxed)
    }

    /// Starts a task. It should end soon after [`Tasks::stop_signal`] resolves.
    pub fn spawn(&self, name: &str, work: impl Future<Output = ()> + Send + 'static) {
        self.spawn_charged_to(self.budget().filter(|_| self.1.is_none()), name, work);
    }

    /// Starts a task that is dropped when the group stops.
    pub fn spawn_until_stopped(&self, name: &str, work: impl Future<Output = ()> + Send + 'static) {
        let mut stop = self.stop_signal();
        self.spawn(name, async move {
            stop.or(work).await;
        });
    }

    /// Like [`Tasks::spawn`], with another budget than the group's.
    pub fn spawn_charged_to(&self, budget: Option<CpuBudget>, name: &str, work: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(budget, name, Box::pin(work));
    }

    /// Not generic, so that all callers share one copy of tokio's task code.
    fn spawn_boxed(&self, budget: Option<CpuBudget>, name: &str, work: BoxFuture<'static, ()>) {
        let span = tracing::info_span!(parent: None, "task", owner = %self.0.owner, name);
        let running = Counted::new(Arc::clone(&self.0.running));
        let _entered = self.1.as_ref().map(Handle::enter);
        let work = meter_boxed(budget, Charged::new(self.memory(), Box::pin(work.instrument(span))));
        let task = tokio::spawn(async move {
            let _running = running;
            work.await;
        });
        let mut tasks = self.0.tasks.lock();
        if tasks.len() >= SWEEP_AT && tasks.len() >= 2 * self.running() {
            tasks.retain(|(_, task)| !task.is_finished());
        }
        tasks.push((Arc::from(name), task));
    }

    /// Asks every task to end and waits up to `grace` for all of them; what is left is aborted and named in the log.
    pub async fn stop(&self, grace: Duration) {
        self.0.handle.stop();
        let deadline = tokio::time::Instant::now() + grace;
        // Tasks may spawn others while they end.
        loop {
            let Some((name, mut task)) = self.0.tasks.lock().pop() else { return };
            match tokio::time::timeout_at(deadline, &mut task).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) if error.is_panic() => tracing::error!(owner = %self.0.owner, task = %name, "a task panicked"),
                Ok(Err(_)) => {}
                Err(_) => {
                    tracing::warn!(owner = %self.0.owner, task = %name, "aborting a task that did not stop");
                    task.abort();
                    let _ = task.await;
                }
            }
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        for (_, task) in self.tasks.get_mut() {
            task.abort();
        }
    }
}

/// Counts while it lives, also through a panic or an abort.
struct Counted(Arc<AtomicUsize>);

impl Counted {
    fn new(count: Arc<AtomicUsize>) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        Self(count)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn stopping_ends_the_willing_and_aborts_the_rest() {
        let tasks = Tasks::new("test");
        let mut stop = tasks.stop_signal();
        tasks.spawn("willing", async move { stop.stopped().await });
        tasks.spawn("stuck", std::future::pending());
        tasks.spawn("panics", async { panic!("expected by this test") });
        assert!(tasks.running() >= 2);
        tasks.stop(Duration::from_millis(20)).await;
        assert_eq!(tasks.running(), 0);
    }

    #[tokio::test]
    async fn finished_tasks_are_forgotten() {
        let tasks = Tasks::new("test");
        for _ in 0..10 * SWEEP_AT {
            tasks.spawn("short", async {});
            tokio::task::yield_now().await;
        }
        assert!(tasks.0.tasks.lock().len() <= 2 * SWEEP_AT);
    }
}

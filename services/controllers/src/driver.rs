//! Runs one reconciler: keys in, plans out, one executor.
//!
//! ```text
//! Feed --changed--> queue --pop--> wait until the view holds this key's last write --> reconcile (pure) --> execute --> done
//!                     ^                                                                                 |
//!                     +---------------- back-off on failure, requeue_at, effect outcomes ---------------+
//! ```

mod pace;
mod room;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::sync::{Notify, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::{debug, warn};
use wheelhouse_base::{Clock, Revision};
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::executor::Executor;
use wheelhouse_kinds::framework::dependency::Dependency;
use wheelhouse_kinds::plan::{EffectKind, MAX_OPERATIONS, Plan};
use wheelhouse_kinds::reconciler::{ANY, AnyReconciler, Context, Failure, Trigger};
use wheelhouse_kinds::view::{Key, ObjectChange, ResourceName, View};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_runtime::watchdog::{self, Reported, Subject};
use wheelhouse_store::Store;

use crate::effects::EffectHandler;
use crate::feed::{Consumer, DEFINITIONS, REGISTRY_PREFIX, key_prefix};
use crate::queue_metrics::MeteredQueue;
pub(crate) use pace::Pace;
pub(crate) use room::Account;
use room::{Charge, Room};

/// Keys of one controller in flight at once: upstream's five workers, and some more since ours do not block on reads.
const MAX_IN_FLIGHT: usize = 32;

/// Keys reconciled in one turn, before other tasks get the thread.
const MAX_TURN: usize = 16;

/// With more keys than this queued, a controller is busy. It takes four turns for them.
const BUSY_KEYS: usize = 4 * MAX_TURN;

/// A long plan starts no write after this long, so that a slow webhook cannot keep other keys from their turn.
const MAX_PLAN_TIME: Duration = Duration::from_secs(10);

/// Before a key whose reconcile has panicked is tried again. The controller serves its other keys meanwhile.
const AFTER_PANIC: Duration = Duration::from_secs(5);

type EffectOutcomes = BTreeMap<(EffectKind, String), Result<Value, String>>;

/// One controller's queue and what it remembers per key.
pub struct Driver {
    reconciler: Arc<dyn AnyReconciler>,
    triggers: Vec<Trigger>,
    /// The key prefixes of the triggers' kinds.
    prefixes: Arc<[String]>,
    clock: Arc<dyn Clock>,
    queue: Mutex<MeteredQueue>,
    wake: Notify,
    pace: Arc<Pace>,
    /// The revision that this controller had reconciled when it stopped for lack of work, or 0.
    stopped_at: Revision,
    /// Queued keys that nothing has triggered since `stopped_at`. Their events have been recorded.
    unchanged: Mutex<HashSet<Key>>,
    /// Keys that earlier parts of the first list have queued. Empty after its last part.
    listed: Mutex<HashSet<Key>>,
}

/// What a driver needs to act.
pub struct Hands {
    pub store: Arc<dyn Store>,
    pub executor: Executor,
    pub recorder: EventRecorder,
    pub effects: Arc<dyn EffectHandler>,
}

/// State that only the running loop touches.
struct Running {
    memory: Box<dyn Any + Send>,
    /// The view must be at least this new before the key is looked at again.
    seen: HashMap<Key, Revision>,
    failures: HashMap<Key, Failure>,
    outcomes: HashMap<Key, EffectOutcomes>,
    /// Keys that the queue treats as being worked on until their rest ends.
    resting: BTreeSet<(Instant, Key)>,
}

/// What became of one plan.
struct Done {
    key: Key,
    revision: Revision,
    result: Result<(), Failure>,
    outcomes: EffectOutcomes,
    requeue_at: Option<wheelhouse_base::Timestamp>,
    rest: Duration,
    is_cut: bool,
}

/// A plan that may run.
struct Work {
    key: Key,
    plan: Plan,
    rest: Duration,
    /// Of a long plan.
    premise: Option<Premise>,
    charge: Charge,
}

/// The spec that a plan was made for.
struct Premise {
    views: watch::Receiver<Arc<View>>,
    resource: ResourceName,
    spec: Option<(String, Option<i64>, bool)>,
}

impl Premise {
    fn new(views: watch::Receiver<Arc<View>>, resource: ResourceName, key: &Key, view: &View) -> Self {
        Self { spec: Self::spec(view, &resource, key), views, resource }
    }

    fn holds(&self, key: &Key) -> bool {
        Self::spec(&self.views.borrow(), &self.resource, key) == self.spec
    }

    fn spec(view: &View, resource: &ResourceName, key: &Key) -> Option<(String, Option<i64>, bool)> {
        view.record(resource, key).map(|record| (record.uid().to_owned(), record.meta.generation, record.deleting()))
    }
}

impl Consumer for Driver {
    fn changed(&self, view: &View, changes: &[ObjectChange]) {
        self.enqueue(view, self.triggered(view, changes));
    }

    fn may_lag(&self) -> bool {
        true
    }

    /// Queues a key once for the whole list: its reconcile sees the objects of later parts too.
    fn listed(&self, view: &View, part: &[ObjectChange], is_last: bool) {
        let mut keys = self.triggered(view, part);
        let mut listed = self.listed.lock();
        keys.retain(|key| listed.insert(key.clone()));
        if is_last {
            *listed = HashSet::new();
        }
        drop(listed);
        self.enqueue(view, keys);
    }

    fn is_busy(&self) -> bool {
        self.queue.lock().len() > BUSY_KEYS
    }
}

impl Driver {
    pub fn new(reconciler: Arc<dyn AnyReconciler>, clock: Arc<dyn Clock>) -> Arc<Self> {
        Self::resumed(reconciler, clock, 0, Arc::default())
    }

    /// Continues after a driver that had reconciled everything up to `stopped_at`, and does not repeat its events.
    pub(crate) fn resumed(reconciler: Arc<dyn AnyReconciler>, clock: Arc<dyn Clock>, stopped_at: Revision, pace: Arc<Pace>) -> Arc<Self> {
        let triggers = reconciler.triggers();
        let (queue, unchanged, listed) = Default::default();
        let prefixes = triggers.iter().map(|trigger| key_prefix(&trigger.resource)).collect();
        Arc::new(Self { reconciler, triggers, prefixes, clock, queue, wake: Notify::new(), pace, stopped_at, unchanged, listed })
    }

    fn triggered(&self, view: &View, changes: &[ObjectChange]) -> Vec<Key> {
        let mut keys = Vec::new();
        for change in changes {
            for trigger in &self.triggers {
                if trigger.resource == ANY || trigger.resource == change.reference.resource {
                    keys.extend((trigger.keys)(view, change));
                }
            }
        }
        keys
    }

    fn enqueue(&self, view: &View, keys: Vec<Key>) {
        if keys.is_empty() {
            return;
        }
        self.note_unchanged(view, &keys);
        let mut queue = self.queue.lock();
        for key in keys {
            queue.add(key);
        }
        drop(queue);
        self.wake.notify_one();
    }

    fn note_unchanged(&self, view: &View, keys: &[Key]) {
        let mut unchanged = self.unchanged.lock();
        if view.revision() <= self.stopped_at {
            unchanged.extend(keys.iter().cloned());
        } else if !unchanged.is_empty() {
            for key in keys {
                unchanged.remove(key);
            }
        }
    }

    pub fn name(&self) -> &'static str {
        self.reconciler.name()
    }

    pub(crate) fn count_into(&self, metrics: &Metrics) {
        self.queue.lock().count_into(metrics, self.name());
    }

    /// Whether it has nothing to do until the next change.
    pub(crate) fn is_idle(&self) -> bool {
        self.queue.lock().is_idle()
    }

    /// Runs until it is dropped, and sleeps through every change that is none of its own: most are, to most controllers. Plans under way when it is
    /// dropped stay fenced to the leadership they were made under.
    ///
    /// It reconciles CustomResourceDefinitions in the slots of `cpu`: they are far larger than other objects.
    pub(crate) async fn run(self: Arc<Self>, hands: Arc<Hands>, mut views: watch::Receiver<Arc<View>>, cpu: Option<CpuShare>, long_plans: Account) {
        if views.wait_for(|view| view.revision() > 0).await.is_err() {
            return;
        }
        let mut running = Running::new(&*self.reconciler);
        let mut room = Room::new(long_plans);
        let mut plans: JoinSet<Done> = JoinSet::new();
        loop {
            self.end_rests(&mut running, Instant::now());
            let mut reconciled = 0;
            while plans.len() < MAX_IN_FLIGHT && room.is_open() {
                if reconciled == MAX_TURN {
                    tokio::task::yield_now().await;
                    self.wake.notify_one();
                    break;
                }
                watchdog::until_allowed().await;
                let waited = room.next_turn();
                let has_turn = waited.is_some();
                let Some(key) = waited.or_else(|| self.queue.lock().pop(self.clock.now())) else { break };
                reconciled += 1;
                if let Some(revision) = running.seen.remove(&key)
                    && views.wait_for(|view| view.revision() >= revision).await.is_err()
                {
                    return;
                }
                let view = views.borrow().clone();
                let cpu = cpu.as_ref().filter(|_| view.record(&DEFINITIONS, &key).is_some()).cloned();
                let began = Instant::now();
                let plan = match &cpu {
                    Some(cpu) => cpu.compute("controller", || self.decide(&key, &view, &mut running)).await,
                    None => self.decide(&key, &view, &mut running),
                };
                let took = began.elapsed();
                let rest = |plan: &Plan| if cpu.is_some() { Duration::ZERO } else { self.rest_after(plan, took) };
                if plan.operations.is_empty() && plan.events.is_empty() && plan.effects.is_empty() {
                    // Most plans have nothing to execute, and need no task.
                    self.finish(Done::of(key, &plan, rest(&plan)), &mut running);
                    continue;
                }
                let Some(charge) = room.admit(&key, &plan, has_turn) else { continue };
                // A controller's first trigger is that of its own kind.
                let own_kind = self.triggers.first().filter(|_| room::is_long(&plan));
                let premise = own_kind.map(|trigger| Premise::new(views.clone(), trigger.resource.clone(), &key, &view));
                let work = Work { key, rest: rest(&plan), plan, premise, charge };
                let cpu = cpu.filter(|_| !work.plan.operations.is_empty());
                let work = execute_or_fail(hands.clone(), work, self.reconciler.dependency());
                match cpu {
                    Some(cpu) => {
                        let work = Box::pin(work);
                        plans.spawn(inherit(async move { cpu.run("controller", work).await }))
                    }
                    None => plans.spawn(inherit(work)),
                };
            }
            // Keys of deleted objects never come back, so entries are dropped as soon as the view has caught up with them.
            let current = views.borrow().revision();
            running.seen.retain(|_, revision| *revision > current);
            let due = self.queue.lock().next_due().map(|at| at.since(self.clock.now()));
            let rested = running.resting.first().map(|(until, _)| until.duration_since(Instant::now()));
            let timer = async {
                match due.into_iter().chain(rested).min() {
                    Some(wait) => tokio::time::sleep(wait.max(Duration::from_millis(1))).await,
                    None => std::future::pending().await,
                }
            };
            // Only the end of a plan opens the room, and that wakes this loop.
            let is_open = plans.len() < MAX_IN_FLIGHT && room.is_open();
            tokio::select! {
                biased;
                Some(done) = plans.join_next() => match done {
                    Ok(done) => self.finish(done, &mut running),
                    Err(error) => return crate::pass_panic_on(error),
                },
                () = self.wake.notified() => {}
                () = timer, if is_open => {}
            }
        }
    }

    fn rest_after(&self, plan: &Plan, took: Duration) -> Duration {
        let now = Instant::now();
        let for_writing = self.pace.after_writing(&plan.operations, now);
        let for_writing = if self.reconciler.coalesces() { for_writing } else { Duration::ZERO };
        // A plan that asks to continue at once has a backlog, and gains nothing from waiting.
        let continues = plan.requeue_at.is_some_and(|at| at <= self.clock.now());
        if continues { Duration::ZERO } else { for_writing.max(pace::after_computing(took)) }
    }

    fn end_rests(&self, running: &mut Running, now: Instant) {
        while running.resting.first().is_some_and(|(until, _)| *until <= now)
            && let Some((_, key)) = running.resting.pop_first()
        {
            self.queue.lock().done(&key);
        }
    }

    fn decide(&self, key: &Key, view: &View, running: &mut Running) -> Plan {
        let none = EffectOutcomes::new();
        let cx = Context { now: self.clock.now(), failure: running.failures.get(key), effects: running.outcomes.get(key).unwrap_or(&none) };
        let subject = || {
            let Key { namespace, name } = key.clone();
            Subject { controller: self.name(), prefixes: Arc::clone(&self.prefixes), namespace, name, revision: Some(view.revision()) }
        };
        let reconciled = watchdog::watch(subject, || self.reconciler.reconcile(key, view, &cx, running.memory.as_mut()));
        let mut plan = reconciled.unwrap_or_else(|Reported(panic)| {
            warn!(controller = self.name(), %key, panic, "reconcile panicked; retrying");
            running.memory = self.reconciler.new_memory();
            Plan { requeue_at: Some(cx.now.plus(AFTER_PANIC)), ..Plan::default() }
        });
        if self.unchanged.lock().remove(key) && plan.operations.is_empty() {
            plan.events.clear();
        }
        if plan.operations.len() > MAX_OPERATIONS {
            plan.operations.truncate(MAX_OPERATIONS);
            plan.is_cut = true;
        }
        plan
    }

    fn finish(&self, done: Done, running: &mut Running) {
        let Done { key, revision, result, outcomes, requeue_at, rest, is_cut } = done;
        let continues = is_cut && result.is_ok();
        let answered = !outcomes.is_empty();
        if answered {
            running.outcomes.insert(key.clone(), outcomes);
        } else {
            running.outcomes.remove(&key);
        }
        let now = self.clock.now();
        let mut queue = self.queue.lock();
        if rest.is_zero() || continues {
            queue.done(&key);
        } else {
            running.resting.insert((Instant::now() + rest, key.clone()));
        }
        if revision > 0 {
            running.seen.insert(key.clone(), revision);
        }
        match result {
            Ok(()) => {
                queue.forget(&key);
                // A timer keeps an idle cluster in memory, and a deleted object's may be months away.
                if requeue_at.is_none() {
                    queue.cancel_timer(&key);
                }
                running.failures.remove(&key);
                if answered || continues {
                    queue.add(key.clone());
                }
            }
            Err(failure) => {
                debug!(controller = self.name(), %key, code = failure.code, message = failure.message, "reconcile failed; retrying");
                running.failures.insert(key.clone(), failure);
                queue.add_rate_limited(key.clone(), now);
            }
        }
        if let Some(at) = requeue_at {
            queue.add_at(key, at);
        }
    }
}

impl Running {
    fn new(reconciler: &dyn AnyReconciler) -> Self {
        let memory = reconciler.new_memory();
        Self { memory, seen: HashMap::new(), failures: HashMap::new(), outcomes: HashMap::new(), resting: BTreeSet::new() }
    }
}

impl Done {
    /// For a plan that succeeded and wrote nothing.
    fn of(key: Key, plan: &Plan, rest: Duration) -> Self {
        Self { key, revision: 0, result: Ok(()), outcomes: EffectOutcomes::new(), requeue_at: plan.requeue_at, rest, is_cut: plan.is_cut }
    }
}

/// A panic in a request or an effect fails only this key.
async fn execute_or_fail(hands: Arc<Hands>, work: Work, depends: Dependency) -> Done {
    let key = work.key.clone();
    AssertUnwindSafe(execute(hands, work, depends)).catch_unwind().await.unwrap_or_else(|panic| {
        let message = watchdog::panic_message(&*panic).to_owned();
        warn!(%key, panic = message, "a plan panicked; retrying");
        let result = Err(Failure { code: 500, reason: "InternalError".into(), message, resource: ANY });
        Done { result, ..Done::of(key, &Plan::default(), Duration::ZERO) }
    })
}

async fn execute(hands: Arc<Hands>, work: Work, depends: Dependency) -> Done {
    let Work { key, plan, rest, premise, charge: _charge } = work;
    let wrote = !plan.operations.is_empty();
    let began = Instant::now();
    let may_continue = || premise.as_ref().is_none_or(|premise| began.elapsed() < MAX_PLAN_TIME && premise.holds(&key));
    let (result, events) = hands.executor.run_plan(&plan, depends, &may_continue).await;
    for note in events {
        if let Err(error) = hands.recorder.record(note).await {
            debug!(%key, reason = note.reason, error = &error as &dyn std::error::Error, "failed to record an event");
        }
    }
    let mut outcomes = EffectOutcomes::new();
    if result.is_ok() {
        for effect in &plan.effects {
            let outcome = hands.effects.run(effect).await;
            outcomes.insert((effect.kind, effect.id.clone()), outcome);
        }
    }
    // The leader answers a write after applying it here, so this replica's snapshot holds all that the plan wrote.
    let revision = if wrote { last_object_change(&hands.store.snapshot()) } else { 0 };
    Done { revision, result, outcomes, ..Done::of(key, &plan, rest) }
}

/// The last revision that changed an API object, or 0 if the history has none. Only such revisions advance a view.
fn last_object_change(state: &Snapshot) -> Revision {
    let mut newest_first = (0..state.revision()).rev().map_while(|after| state.history_since(after).ok()?.next());
    let found = newest_first.find(|batch| batch.events.iter().any(|event| event.kv.key.starts_with(REGISTRY_PREFIX.as_bytes())));
    found.map_or(0, |batch| batch.revision)
}

#[cfg(test)]
mod tests;

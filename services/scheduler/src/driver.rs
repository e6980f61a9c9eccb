//! The loop around the engine: changes in, requests out, many pods per turn.
//!
//! ```text
//! Feed --changed--> inbox --turn--> Engine::apply ... Engine::step --Bind--> binding under way (64) --failed--> Engine::bind_failed
//!                                                          |
//!                                                          +--Report--> status, evictions under way (32)   events: a short queue of their own
//! ```
//!
//! A binding is not waited for: the next pods are decided while it is written. Requests under way when the scheduler is dropped stay fenced to the
//! leadership that they were made under.

use std::collections::HashMap;
use std::error::Error;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::future::OptionFuture;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::{Id, JoinError, JoinSet};
use tracing::{debug, warn};
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_client::events::{EventRecorder, Reporter};
use wheelhouse_client::{Client, ClientError, Identity};
use wheelhouse_controllers::feed::{Consumer, key_prefix};
use wheelhouse_kinds::fleet::cluster::settings::Scoring;
use wheelhouse_kinds::plan::EventNote;
use wheelhouse_kinds::view::{ObjectChange, ResourceName, View};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_runtime::watchdog::{self, Subject};

use crate::binder;
use crate::claims::{self, Written};
use crate::engine::{Engine, Report, Step};
use crate::metrics::{Attempt, SchedulerMetrics};
use crate::plugins::dynamic_resources::{ClaimStep, Release};
use crate::plugins::volume_binding::VolumeStep;
use crate::pod::{DEFAULT_SCHEDULER, PodInfo};
use crate::volumes::{self, VolumeError};

/// Bindings under way at once: enough to fill a Raft batch.
const MAX_BINDINGS: usize = 64;
/// Reports about unschedulable pods under way at once.
const MAX_REPORTS: usize = 32;
/// Pods whose volumes are being bound at once. A provisioner may take minutes, and its pods must not hold up all others.
const MAX_STORING: usize = 1_000;
/// Pods whose ResourceClaims are being written at once. Devices with binding conditions may take minutes too.
const MAX_CLAIMING: usize = 1_000;
/// A turn that searches for devices ends after this long, and gives its CPU slot back.
const MAX_DEVICE_TURN: Duration = Duration::from_millis(20);
/// Pods decided in one turn before changes are taken in again, so that decisions rest on what is known.
const MAX_DECISIONS: usize = 64;
/// More changes at once, as in a new leader's first list, are applied in a CPU slot.
const MAX_CHANGES_ON_WORKER: usize = 1_024;
/// Events that wait to be recorded; beyond it they are lost, as upstream's are. Nothing depends on them.
const MAX_EVENTS: usize = 1_000;
/// Events being recorded at once: as many as bindings, so that they keep up and share Raft entries with them.
const MAX_EVENTS_UNDER_WAY: usize = MAX_BINDINGS;

/// Resources that the engine reads.
const RESOURCES: [(&str, &str); 19] = [
    ("", "pods"),
    ("", "nodes"),
    ("", "namespaces"),
    ("", "services"),
    ("", "replicationcontrollers"),
    ("apps", "replicasets"),
    ("apps", "statefulsets"),
    ("policy", "poddisruptionbudgets"),
    ("", "persistentvolumeclaims"),
    ("", "persistentvolumes"),
    ("storage.k8s.io", "storageclasses"),
    ("storage.k8s.io", "csinodes"),
    ("storage.k8s.io", "csidrivers"),
    ("storage.k8s.io", "csistoragecapacities"),
    ("storage.k8s.io", "volumeattachments"),
    ("resource.k8s.io", "deviceclasses"),
    ("resource.k8s.io", "resourceslices"),
    ("resource.k8s.io", "resourceclaims"),
    ("resource.k8s.io", "devicetaintrules"),
];

/// The default scheduler of one cluster for the length of one leadership.
pub struct Scheduler {
    client: Client,
    clock: Arc<dyn Clock>,
    metrics: SchedulerMetrics,
    /// The `reportingInstance` of its events.
    instance: String,
    /// Changes since the last turn. Not bounded: a turn takes all of it, and the records are the view's own.
    inbox: Mutex<Vec<ObjectChange>>,
    /// The changes in `inbox`, and those that a turn is applying.
    unapplied: AtomicUsize,
    /// The first list has reached `inbox`.
    has_listed: AtomicBool,
    /// The engine to start with, until the scheduler runs.
    standby: Mutex<Option<Box<Engine>>>,
    continues_standby: bool,
    scoring: Mutex<Scoring>,
    wake: Notify,
}

impl Consumer for Scheduler {
    fn changed(&self, _view: &View, changes: &[ObjectChange]) {
        let ours = |change: &&ObjectChange| {
            let resource = &change.reference.resource;
            RESOURCES.iter().any(|(group, plural)| *resource == ResourceName::new(group, plural))
        };
        let mut inbox = self.inbox.lock();
        let before = inbox.len();
        inbox.extend(changes.iter().filter(ours).cloned());
        let added = inbox.len() - before;
        self.unapplied.fetch_add(added, Ordering::Relaxed);
        drop(inbox);
        let is_first = !self.has_listed.swap(true, Ordering::AcqRel);
        if added > 0 || is_first {
            self.wake.notify_one();
        }
    }

    fn is_busy(&self) -> bool {
        self.unapplied.load(Ordering::Relaxed) > MAX_CHANGES_ON_WORKER
    }

    fn continues_standby(&self) -> bool {
        self.continues_standby
    }
}

/// A pod on its way to a node.
struct Binding {
    pod: Arc<PodInfo>,
    node: Arc<str>,
    /// When it was taken up.
    since: Instant,
    attempts: u32,
    /// From its first attempt to this one.
    waited: Duration,
}

/// What came of a pod's volumes.
struct Stored {
    binding: Binding,
    volumes: Vec<VolumeStep>,
    result: Result<(), VolumeError>,
}

/// What came of a pod's ResourceClaims.
struct Claimed {
    written: Written,
    /// `None` after a release.
    next: Option<(Binding, Vec<VolumeStep>, Result<(), claims::ClaimError>)>,
}

/// What is under way while the scheduler runs.
struct Running {
    engine: Engine,
    bindings: JoinSet<Result<(), ClientError>>,
    /// Which pod a binding is for and where, also if its task panics.
    bound: HashMap<Id, Binding>,
    /// Pods whose ResourceClaims are being allocated, reserved or released.
    claiming: JoinSet<Claimed>,
    /// Pods whose volumes come first; they are bound afterwards.
    storing: JoinSet<Stored>,
    /// By node: closes when the node is deleted, which ends the waits in `storing`.
    awaited_nodes: HashMap<Arc<str>, watch::Sender<()>>,
    /// Answers the pod if its victims could not all be evicted.
    reports: JoinSet<Option<Arc<PodInfo>>>,
    /// By pod uid: closes when the pod's last report is written. Its next report or its binding
    /// waits for that, or a bound pod could be left with the condition `Unschedulable`.
    reporting: HashMap<String, oneshot::Receiver<()>>,
    events: mpsc::Sender<EventNote>,
}

impl Scheduler {
    /// `client` is fenced to the leadership; the scheduler acts as `system:kube-scheduler`.
    /// `engine` must have applied every change of the feed's standby, and have decided nothing.
    pub fn new(client: Client, clock: Arc<dyn Clock>, metrics: SchedulerMetrics, host: &str, engine: Option<Engine>) -> Arc<Self> {
        let client = client.identity(Identity::component("system:kube-scheduler")).user_agent("kube-scheduler");
        let instance = format!("{DEFAULT_SCHEDULER}-{host}");
        let (inbox, unapplied, has_listed, scoring, wake) = Default::default();
        let continues_standby = engine.is_some();
        let standby = Mutex::new(engine.map(Box::new));
        Arc::new(Self { client, clock, metrics, instance, inbox, unapplied, has_listed, standby, continues_standby, scoring, wake })
    }

    /// Sets how nodes are scored by their resources. Call it before the scheduler runs.
    pub fn set_scoring(&self, scoring: Scoring) {
        *self.scoring.lock() = scoring;
    }

    /// Runs until it is dropped. Register the scheduler as a consumer of the view's feed before that starts.
    /// It searches for devices in the slots of `cpu`.
    pub fn run(self: Arc<Self>, mut views: watch::Receiver<Arc<View>>, cpu: Option<CpuShare>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            if views.wait_for(|view| view.revision() > 0).await.is_err() {
                return;
            }
            let minor = views.borrow().minor();
            drop(views);
            // The view is published first, and a standby's engine is out of date until then.
            while !self.has_listed.load(Ordering::Acquire) {
                self.wake.notified().await;
            }
            let (events, waiting) = mpsc::channel(MAX_EVENTS);
            let mut recorders = JoinSet::new();
            let reporter = Reporter { instance: self.instance.clone(), action: binder::event_action };
            let recorder = EventRecorder::new(self.client.clone(), DEFAULT_SCHEDULER, self.clock.clone()).reporting_as(reporter);
            recorders.spawn(inherit(record_events(recorder, waiting)));
            let seed = u64::try_from(self.clock.now().as_micros()).unwrap_or(1);
            let (bindings, claiming, storing, reports) = (JoinSet::new(), JoinSet::new(), JoinSet::new(), JoinSet::new());
            let engine =
                self.standby.lock().take().map_or_else(|| Engine::new(seed), |engine| *engine).in_minor(minor).with_scoring(*self.scoring.lock());
            let (bound, awaited_nodes, reporting) = Default::default();
            let mut running = Running { engine, bindings, bound, claiming, storing, awaited_nodes, reports, reporting, events };
            let mut reported_queues = None;
            loop {
                while let Some(done) = running.bindings.try_join_next_with_id() {
                    self.bound(&mut running, done);
                }
                let changes = std::mem::take(&mut *self.inbox.lock());
                let now = self.clock.now();
                for deleted in changes.iter().filter(|change| change.new.is_none() && change.reference.resource.plural == "nodes") {
                    running.awaited_nodes.remove(&*deleted.reference.key.name);
                }
                let count = changes.len();
                let is_heavy = count > MAX_CHANGES_ON_WORKER;
                let apply = || changes.into_iter().for_each(|change| running.engine.apply(&change, now));
                match cpu.as_ref().filter(|_| is_heavy) {
                    Some(cpu) => cpu.compute("scheduler", apply).await,
                    None => apply(),
                }
                self.unapplied.fetch_sub(count, Ordering::Relaxed);
                let with_devices = !running.is_full() && running.engine.next_needs_devices(now);
                let stopped_early = match cpu.as_ref().filter(|_| with_devices) {
                    Some(cpu) => cpu.compute("scheduler", || self.decide(&mut running, now, with_devices)).await,
                    None => self.decide(&mut running, now, with_devices),
                };
                if stopped_early {
                    // More may be due: let the feed and the requests have their turn, and look again.
                    tokio::task::yield_now().await;
                    while let Some(done) = running.claiming.try_join_next() {
                        self.claimed(&mut running, done);
                    }
                    continue;
                }
                let queues = running.engine.queues();
                if reported_queues.replace(queues) != Some(queues) {
                    self.metrics.waiting(queues);
                }
                let timer = self.timer(&running);
                tokio::select! {
                    Some(done) = running.bindings.join_next_with_id() => self.bound(&mut running, done),
                    Some(done) = running.claiming.join_next() => self.claimed(&mut running, done),
                    Some(done) = running.storing.join_next() => self.stored(&mut running, done),
                    Some(done) = running.reports.join_next() => self.reported(&mut running, done),
                    () = self.wake.notified() => {}
                    () = timer => {}
                }
            }
        })
    }

    /// Decides about pods that are due, as many as may be under way; whether it stopped for having decided enough.
    /// Only a turn `with_devices` takes pods that need devices.
    fn decide(&self, running: &mut Running, now: Timestamp, with_devices: bool) -> bool {
        let began = Instant::now();
        for decided in 0..MAX_DECISIONS {
            if running.is_full() {
                return false;
            }
            let since = Instant::now();
            let is_over = if with_devices { decided > 0 && since - began > MAX_DEVICE_TURN } else { running.engine.next_needs_devices(now) };
            if is_over {
                return true;
            }
            let step = watched_step(&mut running.engine, now);
            if step.is_some() {
                self.metrics.decided(since.elapsed());
            }
            match step {
                None => return false,
                Some(Step::Bind { pod, node, volumes, claims }) => {
                    let (attempts, first) = running.engine.attempts(&pod).unwrap_or((1, now));
                    self.claim(running, Binding { pod, node, since, attempts, waited: now.since(first) }, claims, volumes);
                }
                Some(Step::Report { pod, mut report }) => {
                    self.release(running, &pod, std::mem::take(&mut report.releases));
                    self.metrics.attempted(Attempt::Unschedulable, since.elapsed());
                    if !report.victims.is_empty() {
                        self.metrics.preempted(report.victims.len());
                    }
                    if !report.is_repeat {
                        running.note(binder::failed_event(&pod, &report.message));
                    }
                    if report.condition_changes || report.nomination.is_some() || !report.victims.is_empty() {
                        self.report(running, pod, report, now);
                    }
                }
            }
        }
        true
    }

    fn report(&self, running: &mut Running, pod: Arc<PodInfo>, report: Report, now: Timestamp) {
        let (writing, written) = oneshot::channel();
        let earlier = running.reporting.insert(pod.uid.clone(), written);
        let (client, events) = (self.client.clone(), running.events.clone());
        running.reports.spawn(inherit(async move {
            OptionFuture::from(earlier).await;
            let failed = carry_out(client, events, pod, report, now).await;
            drop(writing);
            failed
        }));
    }

    fn claim(&self, running: &mut Running, binding: Binding, steps: Vec<ClaimStep>, volumes: Vec<VolumeStep>) {
        if steps.is_empty() {
            return self.store(running, binding, volumes);
        }
        if steps.iter().any(|step| claims::has_binding_conditions(&step.allocation)) {
            running.note(binder::binding_pending_event(&binding.pod, &binding.node));
        }
        let (client, clock) = (self.client.clone(), self.clock.clone());
        running.claiming.spawn(inherit(async move {
            binder::nominate(&client, &binding.pod, Some(&*binding.node)).await;
            let (written, result) = claims::bind(&client, &*clock, &binding.pod, &steps).await;
            if result.is_err() {
                binder::nominate(&client, &binding.pod, None).await;
            }
            Claimed { written, next: Some((binding, volumes, result)) }
        }));
    }

    fn release(&self, running: &mut Running, pod: &Arc<PodInfo>, releases: Vec<Release>) {
        if !releases.is_empty() {
            let (client, pod) = (self.client.clone(), pod.clone());
            running.claiming.spawn(inherit(async move { Claimed { written: claims::release(&client, &pod, &releases).await, next: None } }));
        }
    }

    /// The pod's volumes follow its claims; or it is tried again.
    fn claimed(&self, running: &mut Running, done: Result<Claimed, JoinError>) {
        let Claimed { written, next } = match done {
            Ok(claimed) => claimed,
            Err(error) => return warn!(%error, "resourceclaim task panicked"),
        };
        running.engine.claims_written(written, self.clock.now());
        match next {
            Some((binding, volumes, Ok(()))) => self.store(running, binding, volumes),
            Some((binding, volumes, Err(error))) => self.prebind_failed(running, &binding, &volumes, "DynamicResources", &error),
            None => {}
        }
    }

    fn store(&self, running: &mut Running, binding: Binding, volumes: Vec<VolumeStep>) {
        if volumes.is_empty() {
            return self.bind(running, binding);
        }
        let client = self.client.clone();
        let mut node = running.awaited_nodes.entry(binding.node.clone()).or_default().subscribe();
        running.storing.spawn(inherit(async move {
            binder::nominate(&client, &binding.pod, Some(&*binding.node)).await;
            let result = tokio::select! {
                result = volumes::bind(&client, &volumes, &binding.node) => result,
                _ = node.changed() => Err(VolumeError::NodeGone(binding.node.to_string())),
            };
            if result.is_err() {
                binder::nominate(&client, &binding.pod, None).await;
            }
            Stored { binding, volumes, result }
        }));
    }

    fn bind(&self, running: &mut Running, binding: Binding) {
        let (client, target, place) = (self.client.clone(), binding.pod.clone(), binding.node.clone());
        let report = running.reporting.remove(&target.uid);
        let task = running.bindings.spawn(inherit(async move {
            OptionFuture::from(report).await;
            binder::bind(&client, &target, &place).await
        }));
        running.bound.insert(task.id(), binding);
    }

    /// The pod follows its volumes; or it is decided about anew.
    fn stored(&self, running: &mut Running, done: Result<Stored, JoinError>) {
        let Stored { binding, volumes, result } = match done {
            Ok(stored) => stored,
            Err(error) => return warn!(%error, "volume binding task panicked"),
        };
        match result {
            Ok(()) => self.bind(running, binding),
            Err(error) => self.prebind_failed(running, &binding, &volumes, "VolumeBinding", &error),
        }
    }

    fn prebind_failed(&self, running: &mut Running, binding: &Binding, volumes: &[VolumeStep], plugin: &str, error: &(dyn Error + 'static)) {
        debug!(pod = %binding.pod.key, node = %binding.node, plugin, error, "failed to prepare a pod's binding");
        self.metrics.attempted(Attempt::Error, binding.since.elapsed());
        running.note(binder::failed_event(&binding.pod, &format!("running PreBind plugin {plugin:?}: {error}")));
        running.engine.volumes_failed(volumes);
        running.engine.bind_failed(&binding.pod, self.clock.now());
    }

    fn timer(&self, running: &Running) -> impl Future<Output = ()> + use<> {
        let due = running.engine.next_due().filter(|_| !running.is_full());
        let wait = due.map(|at| at.since(self.clock.now()).max(Duration::from_millis(1)));
        async move {
            match wait {
                Some(wait) => tokio::time::sleep(wait).await,
                None => std::future::pending().await,
            }
        }
    }

    fn bound(&self, running: &mut Running, done: Result<(Id, Result<(), ClientError>), JoinError>) {
        let is_refused = matches!(&done, Ok((_, Err(error))) if !(error.is_not_found() || error.is_conflict() || error.is_unavailable()));
        let (id, result) = match done {
            Ok((id, result)) => (id, result.map_err(|error| error.to_string())),
            Err(error) => (error.id(), Err(error.to_string())),
        };
        let Some(Binding { pod, node, since, attempts, waited }) = running.bound.remove(&id) else { return };
        self.metrics.attempted(if result.is_ok() { Attempt::Scheduled } else { Attempt::Error }, since.elapsed());
        match result {
            Ok(()) => {
                self.metrics.scheduled(attempts, waited + since.elapsed());
                running.note(binder::scheduled_event(&pod, &node));
            }
            // Gone, bound by another, or no answer: the feed tells which, and until then the pod is tried again after a back-off.
            Err(error) => {
                debug!(pod = %pod.key, node = %node, error, "failed to bind a pod");
                running.engine.bind_failed(&pod, self.clock.now());
                if is_refused {
                    self.report_refusal(running, pod, &error);
                }
            }
        }
    }

    fn report_refusal(&self, running: &mut Running, pod: Arc<PodInfo>, error: &str) {
        let message = format!("running Bind plugin \"DefaultBinder\": {error}");
        running.note(binder::failed_event(&pod, &message));
        let (client, now) = (self.client.clone(), self.clock.now());
        running.reports.spawn(inherit(async move {
            binder::report_refusal(&client, &pod, message, now).await;
            None
        }));
    }

    fn reported(&self, running: &mut Running, done: Result<Option<Arc<PodInfo>>, JoinError>) {
        running.reporting.retain(|_, written| written.try_recv() == Err(oneshot::error::TryRecvError::Empty));
        match done {
            Ok(None) => {}
            Ok(Some(pod)) => running.engine.eviction_failed(&pod, self.clock.now()),
            Err(error) => warn!(%error, "status update task of an unschedulable pod panicked"),
        }
    }
}

impl Running {
    fn is_full(&self) -> bool {
        self.bindings.len() >= MAX_BINDINGS
            || self.claiming.len() >= MAX_CLAIMING
            || self.storing.len() >= MAX_STORING
            || self.reports.len() >= MAX_REPORTS
    }

    fn note(&self, event: EventNote) {
        let _ = self.events.try_send(event);
    }
}

/// Says why the pod waits, then makes room for it. Answers the pod if not all of the room could be made.
async fn carry_out(client: Client, events: mpsc::Sender<EventNote>, pod: Arc<PodInfo>, report: Report, now: Timestamp) -> Option<Arc<PodInfo>> {
    if let Err(error) = binder::report(&client, &pod, &report, now).await {
        debug!(pod = %pod.key, error = &error as &dyn std::error::Error, "failed to update the status of an unschedulable pod");
    }
    let node = report.nomination.as_deref().filter(|node| !node.is_empty()).unwrap_or(pod.nominated_node());
    for victim in &report.victims {
        if let Err(error) = binder::evict(&client, victim, now).await {
            warn!(pod = %pod.key, victim = %victim.key, error = &error as &dyn std::error::Error, "failed to preempt a pod");
            let withdrawn = Report { nomination: Some(String::new()), condition_changes: false, ..report.clone() };
            if let Err(error) = binder::report(&client, &pod, &withdrawn, now).await {
                debug!(pod = %pod.key, error = &error as &dyn std::error::Error, "failed to clear a pod's nominated node");
            }
            return Some(pod);
        }
        let _ = events.try_send(binder::preempted_event(victim, &pod, node));
    }
    None
}

async fn record_events(recorder: EventRecorder, waiting: mpsc::Receiver<EventNote>) {
    let notes = futures::stream::unfold(waiting, |mut waiting| async { waiting.recv().await.map(|note| (note, waiting)) });
    let recorder = &recorder;
    let record = |note: EventNote| async move {
        if let Err(error) = recorder.record(&note).await {
            debug!(pod = %note.key, reason = note.reason, error = &error as &dyn std::error::Error, "failed to record an event");
        }
    };
    notes.for_each_concurrent(MAX_EVENTS_UNDER_WAY, record).await;
}

/// A panic leaves the engine unusable, so it ends the scheduler.
fn watched_step(engine: &mut Engine, now: Timestamp) -> Option<Step> {
    static PODS: LazyLock<Arc<[String]>> = LazyLock::new(|| [key_prefix(&ResourceName::new("", "pods"))].into());
    let (namespace, name) = engine.next_pod(now).map(|pod| (pod.key.namespace.clone(), pod.key.name.clone())).unwrap_or_default();
    let subject = || Subject { controller: "the scheduler", prefixes: PODS.clone(), namespace, name, revision: None };
    watchdog::watch(subject, || engine.step(now)).unwrap_or_else(|reported| std::panic::resume_unwind(Box::new(reported)))
}

#[cfg(test)]
mod tests;

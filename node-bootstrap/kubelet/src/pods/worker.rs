//! One pod's worker: looks, steps, carries out, reports.
//!
//! ```text
//! desired pod, runtime changed, probe's verdict, timer --wake--> look at the runtime -> step -> actions (each its own task) -> status
//! ```
//!
//! Everything that wakes it is a level, not an edge: missing one is made up for by the next. It ends when its pod is gone from the API and from the node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Container, ContainerStatus, Pod, PodCondition, PodStatus};
use serde_json::{Value, json};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::{AbortHandle, JoinSet};
use tracing::Instrument;
use wheelhouse_base::Timestamp;
use wheelhouse_client::{ClientError, PatchKind};
use wheelhouse_kinds::plan::{DeleteOptions, EventType};
use wheelhouse_schema::Gate;

use super::back_off;
use super::executor::{Executor, pod_ip};
use super::manager::Shared;
use super::pauses;
use super::remembered::Freshness;
use crate::lifecycle::resize::{self, Allocated};
use crate::lifecycle::{self, Action, Decision, Ending, Memory, Outcome, ProbeFacts, Stage, Why, conditions, status};
use crate::node::{admit, features};
use crate::observed::{PodRuntime, State};
use crate::probes::{self, Count, Kind, ProbeError, Target};
use crate::spec::meta;
use crate::spec::resources::pod_limits;
use crate::traces;

/// Between looks at a runtime that does not answer, and between writes that fail.
const RETRY: Duration = Duration::from_secs(1);
/// A pod whose containers run within this time is told of once, when they do: each word costs the control plane a write, and every watcher of pods an event.
const USUAL_START: Duration = Duration::from_secs(1);
/// How often files of ConfigMaps, Secrets and tokens are brought up to date; upstream's sync period.
const REFRESH: Duration = Duration::from_secs(60);
/// Between looks whether the node has room by now for resources that it refused.
const RESIZE_RETRY: Duration = Duration::from_secs(10);
/// Verdicts that wait for the worker.
const VERDICTS: usize = 16;
/// The conditions that this node sets; others are left to those who set them.
const OWN_CONDITIONS: &[&str] = &[
    "PodReadyToStartContainers",
    "Initialized",
    "Ready",
    "ContainersReady",
    "PodScheduled",
    conditions::RESTARTING,
    conditions::RESIZE[0],
    conditions::RESIZE[1],
];

/// What the manager wants of a worker.
#[derive(Clone, Debug)]
pub(super) struct Desired {
    pub(super) pod: Arc<Pod>,
    /// Its object is gone.
    pub(super) removed: bool,
    /// End it, for another reason than a deletion.
    pub(super) end: Option<(Why, Option<Duration>)>,
}

/// What wakes a worker.
pub(super) struct Signals {
    pub(super) desired: watch::Receiver<Desired>,
    /// The runtime has something new about the pod.
    pub(super) changed: Arc<Notify>,
}

struct Verdict {
    container_id: String,
    kind: Kind,
    good: bool,
}

/// A write to the API that ended.
enum Written {
    /// What was written, and the object that came of it.
    Status(Result<Box<(PodStatus, Pod)>, ClientError>),
    Deleted(Result<(), ClientError>),
}

/// What the API held of this node's word after it was written last.
struct Stored {
    version: u64,
    word: PodStatus,
}

pub(super) struct Worker {
    uid: String,
    pod: Pod,
    desired: Desired,
    memory: Memory,
    runtime: PodRuntime,
    /// What the node gave the pod's containers; the pod here asks for just that.
    allocated: Option<Allocated>,
    /// Why the spec's newer wishes are not given, and when that is looked at again.
    refused: Option<((String, String), Timestamp)>,
    /// The runtime was not looked at since something happened.
    stale: bool,
    executor: Arc<Executor>,
    shared: Arc<Shared>,
    operations: JoinSet<(Action, Outcome)>,
    writes: JoinSet<Written>,
    written: Option<PodStatus>,
    stored: Option<Stored>,
    /// No write before this.
    write_after: Timestamp,
    prober_tasks: JoinSet<()>,
    probing: BTreeMap<(String, Kind), AbortHandle>,
    verdicts: (mpsc::Sender<Verdict>, mpsc::Receiver<Verdict>),
    /// Files being brought up to date: one at a time, so that the newest state is the last.
    refreshing: JoinSet<()>,
    refresh_again: bool,
}

impl Worker {
    pub(super) fn new(desired: Desired, executor: Arc<Executor>, shared: Arc<Shared>) -> Self {
        let pod = Pod::clone(&desired.pod);
        let now = executor.clock.now();
        let mut memory = Memory::new(now);
        memory.max_restart_delay = executor.config.containers.max_container_restart_period;
        // What ended before this process began stays ended.
        if matches!(wheelhouse_kinds::core::pod::state::phase(&pod), "Succeeded" | "Failed") {
            memory.ending = Some(Ending { since: now, why: Why::Completed, grace: None });
        }
        Self {
            uid: meta(&pod.metadata.uid).to_owned(),
            written: pod.status.clone(),
            stored: None,
            pod,
            desired,
            memory,
            runtime: PodRuntime::default(),
            allocated: None,
            refused: None,
            stale: true,
            executor,
            shared,
            operations: JoinSet::new(),
            writes: JoinSet::new(),
            write_after: now,
            prober_tasks: JoinSet::new(),
            probing: BTreeMap::new(),
            verdicts: mpsc::channel(VERDICTS),
            refreshing: JoinSet::new(),
            refresh_again: false,
        }
    }

    pub(super) async fn run(mut self, mut signals: Signals) {
        let mut refresh = tokio::time::interval_at(self.executor.started, REFRESH);
        refresh.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
        refresh.tick().await;
        self.adopt();
        if let Some(why) = super::affinity::rejection(&self.desired.pod, &self.shared, &self.executor).await {
            let since = self.now();
            self.memory.ending.get_or_insert(Ending { since, why, grace: Some(Duration::ZERO) });
        }
        let issued = Arc::new(Notify::new());
        if self.memory.ending.is_none() {
            self.executor.certificates.track(&self.desired.pod, &self.executor.config.pod_folder(&self.uid), &issued);
        }
        loop {
            let mut wake = None;
            if self.stale && !self.look().await {
                wake = Some(self.now().plus(RETRY));
            } else {
                if self.refused.as_ref().is_some_and(|(_, again)| *again <= self.now()) {
                    self.adopt();
                }
                let decision = self.step();
                self.probe();
                self.report(decision.stage);
                if decision.stage == Stage::Ended && self.desired.removed && self.operations.is_empty() {
                    break;
                }
                wake = decision.wake_at.or(wake);
                if let Some((_, again)) = &self.refused {
                    wake = Some(wake.map_or(*again, |at| at.min(*again)));
                }
                let untold = self.memory.first_seen.plus(USUAL_START);
                for later in [self.write_after, untold].into_iter().filter(|later| *later > self.now()) {
                    wake = Some(wake.map_or(later, |at| at.min(later)));
                }
            }
            let now = self.now();
            let timer = async {
                match wake {
                    Some(at) => tokio::time::sleep(at.since(now).max(Duration::from_millis(1))).await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                changed = signals.desired.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    self.desired = signals.desired.borrow_and_update().clone();
                    self.adopt();
                }
                () = signals.changed.notified() => self.stale = true,
                Some(done) = self.operations.join_next() => {
                    // A task that panicked has logged; the runtime tells what it left.
                    if let Ok((action, outcome)) = done {
                        let now = self.now();
                        self.memory.note(&action, outcome, now);
                    }
                    self.stale = true;
                }
                Some(written) = self.writes.join_next() => self.note_write(written.ok()),
                Some(verdict) = self.verdicts.1.recv() => self.judge(&verdict),
                _ = refresh.tick() => self.refresh(Freshness::Shared),
                () = issued.notified() => self.refresh(Freshness::Shared),
                Some(_) = self.refreshing.join_next() => {
                    if std::mem::take(&mut self.refresh_again) {
                        self.refresh(Freshness::Current);
                    }
                }
                () = timer => {}
            }
        }
        self.prober_tasks.abort_all();
        self.executor.erase(&self.pod, &self.runtime).await;
        self.shared.forget(&self.uid);
    }

    fn now(&self) -> Timestamp {
        self.executor.clock.now()
    }

    /// Takes in what the manager wants. Own conditions are this node's word; the rest of the status that others may write is the API's.
    fn adopt(&mut self) {
        let mut pod = Pod::clone(&self.desired.pod);
        let now = self.now();
        // Whoever ended the pod in the API means it: a pod never begins again.
        let ended = matches!(wheelhouse_kinds::core::pod::state::phase(&pod), "Succeeded" | "Failed");
        if ended {
            self.memory.ending.get_or_insert(Ending { since: now, why: Why::Completed, grace: None });
        }
        if let Some(own) = self.pod.status.take() {
            let theirs = pod.status.take().unwrap_or_default();
            let is_own = |condition: &PodCondition| OWN_CONDITIONS.contains(&condition.type_.as_str());
            let ours = own.conditions.iter().flatten().filter(|condition| is_own(condition));
            let others = theirs.conditions.iter().flatten().filter(|condition| !is_own(condition));
            pod.status = Some(PodStatus {
                conditions: Some(ours.chain(others).cloned().collect()),
                phase: if ended { theirs.phase } else { own.phase },
                reason: own.reason.or(theirs.reason),
                message: own.message.or(theirs.message),
                ..own
            });
        }
        let before = std::mem::replace(&mut self.pod, pod);
        self.allocate();
        self.memory.reset_backoffs(&before, &self.pod);
        if crate::spec::fields::have_changed(&before, &self.pod) {
            self.refresh(Freshness::Current);
        }
        if let Some((why, grace)) = self.desired.end.clone() {
            self.memory.ending.get_or_insert(Ending { since: now, why, grace });
        }
        if self.desired.removed || self.pod.metadata.deletion_timestamp.is_some() {
            self.memory.ending.get_or_insert(Ending { since: now, why: Why::Deleted, grace: None });
        }
    }

    /// Gives the containers what the spec asks for, or what they had if the node does not have it. Resources first seen are those that the pod came with.
    fn allocate(&mut self) {
        let now = self.now();
        self.refused = None;
        let Some(wanted) = self.pod.spec.as_ref().map(resize::allocated) else { return };
        let had = match &self.allocated {
            Some(had) => had.clone(),
            // After a restart of the kubelet: the status says what was given.
            None => {
                let had = given(&self.pod, &wanted);
                let mut before = self.pod.clone();
                before.spec.iter_mut().for_each(|spec| resize::give(spec, &had));
                self.memory.pod_limits = Some(pod_limits(&before));
                had
            }
        };
        if had == wanted {
            self.shared.withdraw_resize(&self.uid);
        } else {
            let pinned = self.executor.managers.admit_resize(&self.pod).map_err(|refused| (refused.reason, refused.message));
            if let Err(why) = pinned.and_then(|()| self.shared.admit_resize(&self.pod, &self.executor.facts.load(), now)) {
                self.refused = Some((why, now.plus(RESIZE_RETRY)));
                if let Some(spec) = &mut self.pod.spec {
                    resize::give(spec, &had);
                }
                self.allocated = Some(had);
                return;
            }
        }
        self.allocated = Some(wanted);
    }

    async fn look(&mut self) -> bool {
        let observed = async {
            self.executor.update_profile().await?;
            self.executor.runtime.pod(&self.uid).await
        };
        match observed.await {
            Ok(runtime) => {
                self.runtime = runtime;
                self.stale = false;
                self.memory.forget_gone(&self.runtime);
                self.memory.mark_restarts(&self.pod, &mut self.runtime);
                if self.runtime.is_empty()
                    && let Err(admit::Refused { reason, message }) = admit::check_runtime(&self.pod, &self.executor.facts.load().runtime)
                {
                    let since = self.now();
                    self.memory.ending.get_or_insert(Ending { since, why: Why::Failed { reason, message }, grace: Some(Duration::ZERO) });
                }
                true
            }
            Err(error) => {
                tracing::debug!(
                    pod = crate::spec::full_name(&self.pod),
                    error = &error as &dyn std::error::Error,
                    "failed to get the pod's runtime status; retrying"
                );
                false
            }
        }
    }

    fn step(&mut self) -> Decision {
        let now = self.now();
        let decision = lifecycle::step(&self.pod, &self.runtime, &self.memory, now);
        if decision.stage == Stage::Ending {
            self.executor.cancel_pulls(&self.uid);
        }
        for action in &decision.actions {
            let failed_at = match action {
                Action::StartContainer { name, .. } => self.runtime.latest(name).and_then(|c| c.exit()).map(|exit| exit.finished_at),
                _ => None,
            };
            self.memory.begin(action, failed_at, now);
            if *action == Action::Prepare && self.runtime.ready_sandbox().is_none() {
                self.memory.pod_limits = Some(pod_limits(&self.pod));
            }
            let (executor, pod, runtime, action) = (Arc::clone(&self.executor), self.pod.clone(), self.runtime.clone(), action.clone());
            self.operations.spawn(async move {
                let _timer = executor.runtime.instruments.pod_action(&action);
                let outcome = executor.carry_out(&pod, &runtime, &action).instrument(traces::of_action(&pod, &action)).await;
                (action, outcome)
            });
        }
        decision
    }

    /// Keeps exactly the probes running that should.
    fn probe(&mut self) {
        let mut wanted: BTreeMap<(String, Kind), Container> = BTreeMap::new();
        let ending = self.memory.ending.is_some();
        let Some(spec) = self.pod.spec.clone() else { return };
        for (container, role) in lifecycle::all_containers(&spec) {
            let probed = (role == lifecycle::Role::Main || lifecycle::is_sidecar(&container)) && !self.memory.is_in_hook(&container);
            let Some(latest) = self.runtime.latest(&container.name).filter(|latest| probed && latest.is_running()) else { continue };
            let known = self.known(&latest.id.clone());
            let facts = self.memory.probes.entry(latest.id.clone()).or_insert(known);
            let started = container.startup_probe.is_none() || facts.started;
            for kind in Kind::ALL {
                // While a pod ends, only its readiness still matters.
                if kind.of(&container).is_some() && kind.runs(started) && (!ending || kind == Kind::Readiness) {
                    wanted.insert((latest.id.clone(), kind), container.clone());
                }
            }
        }
        self.probing.retain(|key, task| {
            let keep = wanted.contains_key(key);
            if !keep {
                task.abort();
            }
            keep
        });
        for ((id, kind), container) in wanted {
            if !self.probing.contains_key(&(id.clone(), kind)) {
                let task = self.prober_tasks.spawn(self.prober(id.clone(), kind, container));
                self.probing.insert((id, kind), task);
            }
        }
        while self.prober_tasks.try_join_next().is_some() {}
    }

    /// What the API last said of this very container: a restarted kubelet goes on from there.
    fn known(&self, id: &str) -> ProbeFacts {
        let full = status::container_id(&self.executor.facts.load().runtime, id);
        let status = self.pod.status.as_ref();
        let all = status.iter().flat_map(|s| s.container_statuses.iter().flatten().chain(s.init_container_statuses.iter().flatten()));
        let found = all.into_iter().find(|status| status.container_id.as_deref() == Some(full.as_str()));
        found.map(|status| ProbeFacts { ready: status.ready, started: status.started == Some(true), failed: None }).unwrap_or_default()
    }

    fn prober(&self, id: String, kind: Kind, container: Container) -> impl Future<Output = ()> + Send + 'static {
        let started = match self.runtime.latest(&container.name).map(|latest| latest.state.clone()) {
            Some(State::Running { started_at }) => started_at,
            _ => self.now(),
        };
        let (executor, shared, pod) = (Arc::clone(&self.executor), Arc::clone(&self.shared), self.pod.clone());
        let pod_ip = pod_ip(&self.runtime, &executor.facts.load(), &pod);
        let verdicts = self.verdicts.0.clone();
        async move {
            let Some(probe) = kind.of(&container).cloned() else { return };
            let target = Target { container, container_id: id.clone(), pod_ip };
            let first = started.plus(probes::initial_delay(&probe));
            tokio::time::sleep(first.since(executor.clock.now())).await;
            let mut count = Count::default();
            let warn = |reason, message| executor.container_event(&pod, &target.container.name, EventType::Warning, reason, message);
            loop {
                let answer = pauses::thawed(meta(&pod.metadata.uid)).await.run(pauses::COMMAND, executor.prober.probe(&target, &probe)).await;
                if let Err(ProbeError::Unknown(why)) = &answer {
                    warn("Unhealthy", format!("{} probe errored and resulted in unknown state: {why}", kind.name()));
                    tokio::time::sleep(probes::period(&probe)).await;
                    continue;
                }
                if let Ok(Some(warning)) = &answer {
                    warn("ProbeWarning", format!("{} probe warning: {warning}", kind.name()));
                }
                let good = answer.is_ok();
                shared.note_probe(meta(&pod.metadata.uid), &target.container.name, kind, good);
                if let Err(ProbeError::Failed(why)) = answer {
                    warn("Unhealthy", format!("{} probe failed: {why}", kind.name()));
                }
                if let Some(good) = count.observe(&probe, good)
                    && verdicts.send(Verdict { container_id: id.clone(), kind, good }).await.is_err()
                {
                    return;
                }
                tokio::time::sleep(probes::period(&probe)).await;
            }
        }
    }

    fn judge(&mut self, verdict: &Verdict) {
        let container = self.runtime.containers.iter().find(|container| container.id == verdict.container_id);
        let Some(container) = container.and_then(|found| lifecycle::find(self.pod.spec.as_ref()?, &found.name)).map(|(container, _)| container)
        else {
            return;
        };
        let grace = verdict.kind.of(&container).and_then(|probe| probe.termination_grace_period_seconds);
        let facts = self.memory.probes.entry(verdict.container_id.clone()).or_default();
        match (verdict.kind, verdict.good) {
            (Kind::Readiness, good) => facts.ready = good,
            (Kind::Startup, true) => facts.started = true,
            (Kind::Liveness, true) => {}
            (kind, false) => facts.failed = Some((kind.name(), grace)),
        }
    }

    /// Writes changed ConfigMaps, Secrets, labels and tokens into the pod's files.
    fn refresh(&mut self, freshness: Freshness) {
        // After an agent restart, a running pod needs new tokens even while one of its claims fails `Prepare`.
        let has_volumes = self.memory.prepared || self.runtime.ready_sandbox().is_some();
        if self.memory.ending.is_some() || !has_volumes {
            return;
        }
        if !self.refreshing.is_empty() {
            self.refresh_again = true;
            return;
        }
        let (executor, pod) = (Arc::clone(&self.executor), self.pod.clone());
        let ips = self.runtime.sandboxes.first().map(|sandbox| sandbox.ips.clone()).unwrap_or_default();
        self.refreshing.spawn(async move {
            if let Err(message) = executor.refresh(&pod, &ips, freshness).await {
                executor.note(&pod, EventType::Warning, "FailedMount", message);
            }
        });
    }

    /// Brings the API's status up to date, and takes the object away once nothing is left of a deleted pod.
    fn report(&mut self, stage: Stage) {
        let facts = self.executor.facts.load();
        let now = self.now();
        let resize_pending = self.refused.as_ref().map(|(why, _)| why);
        let around = status::Surroundings { host_ips: &facts.ips, profile: &facts.runtime, now, stage, resize_pending };
        let mut computed = status::of(&self.pod, &self.runtime, &self.memory, &around);
        self.executor.managers.report_pod(&self.pod, &mut computed);
        features::drop_disabled(&mut computed, facts.minor);
        let name = format!("{}_{}({})", meta(&self.pod.metadata.name), meta(&self.pod.metadata.namespace), self.uid);
        for (container, kind, message) in back_off::begun(self.pod.status.as_ref(), &computed, &name) {
            self.executor.container_event(&self.pod, &container, kind, "BackOff", message);
        }
        for (kind, reason, message) in super::resize_events::between(self.pod.status.as_ref(), &computed, &self.desired.pod) {
            self.executor.note(&self.pod, kind, &reason, message);
        }
        // A rejection, an eviction or a deadline.
        if let Some(reason) = computed.reason.as_ref().filter(|_| self.pod.status.as_ref().is_none_or(|old| old.reason != computed.reason)) {
            let kind = if matches!(reason.as_str(), "DeadlineExceeded" | "Terminated") { EventType::Normal } else { EventType::Warning };
            self.executor.note(&self.pod, kind, reason, meta(&computed.message).trim_start_matches("Pod was rejected: ").to_owned());
        }
        self.executor.runtime.instruments.pod_status(self.pod.status.as_ref(), &computed, now.since(self.memory.first_seen));
        self.executor.runtime.instruments.count_terminations(self.pod.status.as_ref(), &computed);
        self.pod.status = Some(computed.clone());
        // Until the API server has the final status, only the containers prove that the pod ran. An eviction cannot wait for that.
        let is_recorded = self.written.as_ref() == Some(&computed) || computed.reason.as_deref() == Some("Evicted");
        self.shared.update(&self.uid, &self.pod, &self.runtime, stage == Stage::Ended && is_recorded);
        let starting = stage == Stage::Alive && self.memory.first_seen.plus(USUAL_START) > now && is_starting(&computed);
        if self.desired.removed || !self.writes.is_empty() || self.write_after > now || starting {
            return;
        }
        let seen = &self.desired.pod;
        let overwritten = self.stored.as_ref().is_some_and(|stored| version(seen) > stored.version && word(seen.status.as_ref()) != stored.word);
        if overwritten || self.written.as_ref() != Some(&computed) {
            let (executor, pod) = (Arc::clone(&self.executor), self.pod.clone());
            let gone = no_longer(&[self.written.as_ref(), self.desired.pod.status.as_ref()], &computed);
            self.writes.spawn(async move { Written::Status(write_status(&executor, &pod, computed, &gone).await) });
        } else if stage == Stage::Ended && self.pod.metadata.deletion_timestamp.is_some() {
            let (executor, pod) = (Arc::clone(&self.executor), self.pod.clone());
            self.writes.spawn(async move { Written::Deleted(delete(&executor, &pod).await) });
        }
    }

    fn note_write(&mut self, written: Option<Written>) {
        match written {
            Some(Written::Status(Ok(written))) => {
                let (status, pod) = *written;
                self.written = Some(status);
                self.stored = Some(Stored { version: version(&pod), word: word(pod.status.as_ref()) });
            }
            Some(Written::Status(Err(error)) | Written::Deleted(Err(error))) if error.is_not_found() => {
                // The watch tells the rest; until then nothing can be written.
                self.write_after = self.now().plus(RETRY);
            }
            Some(Written::Status(Err(error)) | Written::Deleted(Err(error))) => {
                tracing::debug!(
                    pod = crate::spec::full_name(&self.pod),
                    error = &error as &dyn std::error::Error,
                    "failed to update the pod; retrying"
                );
                self.write_after = self.now().plus(RETRY);
            }
            // The watch tells that the object is gone.
            Some(Written::Deleted(Ok(()))) => self.write_after = self.now().plus(RETRY),
            None => {}
        }
    }
}

/// Whether nothing has run yet, and nothing went wrong.
fn is_starting(status: &PodStatus) -> bool {
    let all = status.init_container_statuses.iter().flatten().chain(status.container_statuses.iter().flatten());
    let waits = |status: &ContainerStatus| {
        let reason = status.state.as_ref().and_then(|state| state.waiting.as_ref()).and_then(|waiting| waiting.reason.as_deref());
        status.container_id.is_none() && matches!(reason, Some("ContainerCreating" | "PodInitializing"))
    };
    status.phase.as_deref() == Some("Pending") && all.into_iter().all(waits)
}

/// What the status says that containers were given; where it says nothing, what the spec asks for.
fn given(pod: &Pod, wanted: &Allocated) -> Allocated {
    let status = pod.status.as_ref();
    let known = |name: &str| {
        if name == resize::POD {
            return Some(crate::spec::totals::pod_level(status?.resources.clone()?, wanted.get(name)?));
        }
        let all = status.iter().flat_map(|s| s.container_statuses.iter().flatten().chain(s.init_container_statuses.iter().flatten()));
        all.into_iter().find(|status| status.name == name && status.allocated_resources.is_some()).and_then(|status| status.resources.clone())
    };
    wanted.iter().map(|(name, wanted)| (name.clone(), known(name).unwrap_or_else(|| wanted.clone()))).collect()
}

/// Conditions of this node that one of these statuses shows and that do not hold any more.
fn no_longer(shown: &[Option<&PodStatus>], now: &PodStatus) -> Vec<&'static str> {
    let has = |status: &PodStatus, kind: &str| status.conditions.iter().flatten().any(|condition| condition.type_ == kind);
    conditions::RESIZE.into_iter().filter(|kind| shown.iter().flatten().any(|shown| has(shown, kind)) && !has(now, kind)).collect()
}

/// The version of an object, which rises with each change.
fn version(pod: &Pod) -> u64 {
    pod.metadata.resource_version.as_deref().and_then(|version| version.parse().ok()).unwrap_or(0)
}

/// The part of a status that is this node's word alone.
fn word(status: Option<&PodStatus>) -> PodStatus {
    let Some(status) = status else { return PodStatus::default() };
    let own = status.conditions.iter().flatten().filter(|condition| OWN_CONDITIONS.contains(&condition.type_.as_str()));
    let mut conditions: Vec<PodCondition> = own.cloned().collect();
    conditions.sort_by(|a, b| a.type_.cmp(&b.type_));
    PodStatus {
        conditions: Some(conditions),
        container_statuses: status.container_statuses.clone(),
        init_container_statuses: status.init_container_statuses.clone(),
        ephemeral_container_statuses: status.ephemeral_container_statuses.clone(),
        phase: status.phase.clone(),
        pod_ip: status.pod_ip.clone(),
        host_ip: status.host_ip.clone(),
        observed_generation: status.observed_generation,
        ..PodStatus::default()
    }
}

async fn write_status(executor: &Executor, pod: &Pod, status: PodStatus, gone: &[&'static str]) -> Result<Box<(PodStatus, Pod)>, ClientError> {
    let stored = patch_status(executor, pod, &status, gone).await?;
    Ok(Box::new((status, stored)))
}

async fn patch_status(executor: &Executor, pod: &Pod, status: &PodStatus, gone: &[&'static str]) -> Result<Pod, ClientError> {
    let mut own = serde_json::to_value(status).unwrap_or_default();
    // A merge keeps what is not named, of the status as of its lists.
    for field in ["reason", "message"] {
        if own[field].is_null() {
            own[field] = Value::Null;
        }
    }
    if !executor.facts.load().minor.has(Gate::InPlacePodLevelResourcesVerticalScaling) {
        // Left over from before a rollback.
        own["resources"] = Value::Null;
        own["allocatedResources"] = Value::Null;
    }
    for list in ["podIPs", "hostIPs"] {
        if let Some(list) = own[list].as_array_mut() {
            list.push(json!({"$patch": "replace"}));
        }
    }
    if let Some(conditions) = own["conditions"].as_array_mut() {
        conditions.retain(|condition| {
            condition["reason"] == conditions::BY_KUBELET || condition["type"].as_str().is_some_and(|kind| OWN_CONDITIONS.contains(&kind))
        });
        for condition in conditions {
            for field in ["reason", "message"] {
                // A merge by key keeps what is not named.
                if condition[field].is_null() {
                    condition[field] = Value::Null;
                }
            }
        }
    }
    if let Some(conditions) = own["conditions"].as_array_mut() {
        conditions.extend(gone.iter().map(|kind| json!({"$patch": "delete", "type": kind})));
    }
    let mirror = super::manager::is_static(pod);
    let metadata = if mirror { json!({}) } else { json!({"uid": pod.metadata.uid}) };
    let patch = json!({"metadata": metadata, "status": own});
    let pods = executor.client.api("", "v1", "pods", meta(&pod.metadata.namespace));
    pods.patch::<Pod>(meta(&pod.metadata.name), "status", PatchKind::Strategic, "", &patch).await
}

async fn delete(executor: &Executor, pod: &Pod) -> Result<(), ClientError> {
    let options = DeleteOptions { uid: pod.metadata.uid.clone(), grace_period_seconds: Some(0), ..DeleteOptions::default() };
    let pods = executor.client.api("", "v1", "pods", meta(&pod.metadata.namespace));
    pods.delete(meta(&pod.metadata.name), &options).await.map(drop)
}

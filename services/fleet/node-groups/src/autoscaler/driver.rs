//! Runs one autoscaler for each cluster that has an autoscaled group, and shares the process fairly between tenants.
//!
//! An autoscaler watches only the cluster's unbound pods. It lists the rest when a pod is unschedulable or a group is above its minimum. Neither
//! wakes a hibernated control plane. A tenant makes one decision at a time, each decision has a time limit, and a slow one is followed by a pause.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::sync::{Mutex, Notify, Semaphore};
use tokio::time::{sleep, timeout};
use wheelhouse_base::Clock;
use wheelhouse_client::events::EventRecorder;
use wheelhouse_client::informer::Change;
use wheelhouse_client::{Api, Client, ClientError, ListOptions, PatchKind, WatchEvent};
use wheelhouse_kinds::fleet::annotations::REMOVE_INSTANCES;
use wheelhouse_kinds::fleet::{self, NodeGroup};
use wheelhouse_kinds::view::Key;
use wheelhouse_runtime::Tasks;
use wheelhouse_tenant_types::scaling;

use super::snapshot::{ListError, Listed, UNBOUND_PODS, is_unschedulable};
use super::{Decision, Inputs, Memory, Resize, decide};
use crate::cluster::FleetClusters;
use crate::provider::{Owner, Provider, Shape};

/// Decisions at once, over all tenants. Each holds a snapshot in memory.
const CONCURRENT_DECISIONS: usize = 6;
/// A decision waits until no pod has become unschedulable for this long, so that it covers a whole rollout.
const QUIET: Duration = Duration::from_secs(1);
/// It stops waiting after this long, which leaves most of the 10 s in which a group must grow.
const MAX_BATCH: Duration = Duration::from_secs(3);
/// For listing a cluster and asking the provider, and again for the writes.
const IO_LIMIT: Duration = Duration::from_secs(20);
/// For the simulation.
const CPU_LIMIT: Duration = Duration::from_secs(3);
/// After a decision, a cluster pauses for this multiple of the time that it took, up to [`PERIOD`].
const PAUSE_FACTOR: u32 = 2;
/// Between decisions when nothing triggers one. A shorter scale-down delay shortens it, down to [`RETRY`].
const PERIOD: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(3);
/// A watch is reopened after this long, with the current credential, in case its connection died silently.
const WATCH_LIMIT: Duration = Duration::from_secs(300);
/// The group's controller writes its status every few seconds while it grows.
const WRITE_ATTEMPTS: usize = 4;

/// The autoscalers of one provider. Dropping it ends them.
pub struct Autoscalers {
    shared: Arc<Shared>,
    /// By the cluster's namespace and name.
    running: BTreeMap<Key, Running>,
    /// By namespace. Held during a decision.
    tenant_turns: BTreeMap<String, Weak<Mutex<()>>>,
}

struct Shared {
    clusters: FleetClusters,
    provider: Arc<dyn Provider>,
    clock: Arc<dyn Clock>,
    slots: Semaphore,
}

struct Running {
    /// The names of the cluster's autoscaled groups.
    groups: BTreeSet<String>,
    autoscaler: Arc<Autoscaler>,
    _tasks: Tasks,
}

struct Autoscaler {
    shared: Arc<Shared>,
    cluster: Key,
    tenant_turn: Arc<Mutex<()>>,
    triggered: Notify,
}

/// What an autoscaler keeps between decisions.
#[derive(Default)]
struct State {
    memory: Memory,
    /// By the fingerprint of a group's spec.
    shapes: BTreeMap<String, Shape>,
}

#[derive(Debug, thiserror::Error)]
enum DecisionError {
    #[error("failed to list the cluster's node groups")]
    Groups(#[source] ClientError),
    #[error("the cluster is not available")]
    Unavailable,
    #[error("failed to read the cluster")]
    List(#[source] ListError),
    #[error("failed to watch unbound pods")]
    Watch(#[source] ClientError),
    #[error("timed out after {} s", IO_LIMIT.as_secs())]
    Timeout,
    #[error("the simulation panicked")]
    Simulation(#[source] tokio::task::JoinError),
    #[error("failed to resize node group {0}")]
    Resize(String, #[source] ClientError),
}

impl Autoscalers {
    pub fn new(system: Client, provider: Arc<dyn Provider>, clock: Arc<dyn Clock>) -> Self {
        let shared = Shared { clusters: FleetClusters { system }, provider, clock, slots: Semaphore::new(CONCURRENT_DECISIONS) };
        Self { shared: Arc::new(shared), running: BTreeMap::new(), tenant_turns: BTreeMap::new() }
    }

    /// Starts, triggers and ends autoscalers as node groups change.
    pub fn apply(&mut self, change: &Change<NodeGroup>) {
        match change {
            Change::Listed(groups) => {
                self.running.values_mut().for_each(|running| running.groups.clear());
                groups.iter().for_each(|group| self.set(group, is_autoscaled(group)));
            }
            Change::Stored(group) => self.set(group, is_autoscaled(group)),
            Change::Deleted(group) => self.set(group, false),
        }
        self.running.retain(|_, running| !running.groups.is_empty());
    }

    fn set(&mut self, group: &NodeGroup, autoscaled: bool) {
        let cluster = Key::new(group.namespace(), group.spec.cluster_ref.as_str());
        if autoscaled && !self.running.contains_key(&cluster) {
            let running = self.start(cluster.clone());
            self.running.insert(cluster.clone(), running);
        }
        let Some(running) = self.running.get_mut(&cluster) else { return };
        if autoscaled {
            running.groups.insert(group.name().to_owned());
        } else {
            running.groups.remove(group.name());
        }
        running.autoscaler.triggered.notify_one();
    }

    fn start(&mut self, cluster: Key) -> Running {
        self.tenant_turns.retain(|_, turn| turn.strong_count() > 0);
        let tenant_turn = self.tenant_turns.get(&*cluster.namespace).and_then(Weak::upgrade).unwrap_or_default();
        self.tenant_turns.insert(cluster.namespace.to_string(), Arc::downgrade(&tenant_turn));
        let tasks = Tasks::new(format!("autoscaler {cluster}"));
        let autoscaler = Arc::new(Autoscaler { shared: Arc::clone(&self.shared), cluster, tenant_turn, triggered: Notify::new() });
        tasks.spawn("watch", Arc::clone(&autoscaler).watch());
        tasks.spawn("decide", Arc::clone(&autoscaler).run());
        Running { groups: BTreeSet::new(), autoscaler, _tasks: tasks }
    }
}

fn is_autoscaled(group: &NodeGroup) -> bool {
    scaling::is_enabled(group) && !group.is_deleting()
}

impl Autoscaler {
    async fn watch(self: Arc<Self>) {
        loop {
            if let Ok(Err(error)) = timeout(WATCH_LIMIT, self.watch_once()).await {
                tracing::debug!(error = &error as &dyn std::error::Error, "failed to watch for unschedulable pods; retrying");
            }
            sleep(RETRY).await;
        }
    }

    async fn watch_once(&self) -> Result<(), DecisionError> {
        let (_, client) = self.connect().await?;
        let pods = client.api("", "v1", "pods", "");
        let options = ListOptions { field_selector: UNBOUND_PODS.to_owned(), ..ListOptions::default() };
        let first: Value = pods.list(&ListOptions { limit: 1, ..options.clone() }).await.map_err(DecisionError::Watch)?;
        if !first["items"][0].is_null() {
            self.triggered.notify_one();
        }
        let resource_version = first["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned();
        let mut watcher = pods.watch(&ListOptions { resource_version, ..options }).await.map_err(DecisionError::Watch)?;
        while let Some(event) = watcher.next().await {
            if let WatchEvent::Added(pod) | WatchEvent::Modified(pod) = event.map_err(DecisionError::Watch)?
                && is_unschedulable(&pod)
            {
                self.triggered.notify_one();
            }
        }
        Ok(())
    }

    async fn run(self: Arc<Self>) {
        let (mut state, mut wait) = (State::default(), PERIOD);
        loop {
            if timeout(wait, self.triggered.notified()).await.is_ok() {
                let quiet = async { while timeout(QUIET, self.triggered.notified()).await.is_ok() {} };
                let _ = timeout(MAX_BATCH, quiet).await;
            }
            let turn = (self.tenant_turn.lock().await, self.shared.slots.acquire().await);
            let started = Instant::now();
            let result = self.reconcile(&mut state).await;
            drop(turn);
            wait = result.unwrap_or_else(|error| {
                // Nodes may have been busy while the cluster could not be read.
                state.memory.unneeded_since.clear();
                if matches!(error, DecisionError::Unavailable) {
                    return PERIOD;
                }
                tracing::warn!(error = &error as &dyn std::error::Error, "autoscaling failed; retrying");
                if matches!(error, DecisionError::List(ListError::TooLarge)) { PERIOD } else { RETRY }
            });
            sleep((started.elapsed() * PAUSE_FACTOR).min(PERIOD)).await;
        }
    }

    /// Makes one decision and writes it. Returns the time until the next one.
    async fn reconcile(&self, state: &mut State) -> Result<Duration, DecisionError> {
        let read = async {
            // The groups are read first, so that their sizes include every earlier decision.
            let (groups, client) = self.connect().await?;
            let listed = Listed::pending(&client).await.map_err(DecisionError::List)?;
            if !listed.has_pending && !groups.iter().any(|group| is_autoscaled(group) && group.spec.wanted() > group.spec.min) {
                return Ok(None);
            }
            let listed = listed.complete(&client).await.map_err(DecisionError::List)?;
            let shapes = if listed.has_pending { self.shapes(&groups, &mut state.shapes).await } else { BTreeMap::new() };
            Ok::<_, DecisionError>(Some((groups, client, listed, shapes)))
        };
        let Some((groups, client, listed, shapes)) = timeout(IO_LIMIT, read).await.map_err(|_| DecisionError::Timeout)?? else {
            state.memory = Memory::default();
            return Ok(PERIOD);
        };
        let (mut memory, now) = (std::mem::take(&mut state.memory), self.shared.clock.now());
        let deciding = tokio::task::spawn_blocking(move || {
            let (cluster, started) = (listed.decode(), Instant::now());
            let inputs = Inputs { groups: &groups, shapes: &shapes, cluster: &cluster, now, is_out_of_time: &|| started.elapsed() > CPU_LIMIT };
            let decision = decide(&inputs, &mut memory);
            (decision, groups, memory)
        });
        let (decision, groups, memory) = deciding.await.map_err(DecisionError::Simulation)?;
        state.memory = memory;
        timeout(IO_LIMIT, self.write(&decision, &groups, client)).await.map_err(|_| DecisionError::Timeout)??;
        let delays = groups.iter().filter(|group| is_autoscaled(group)).map(|group| scaling::scale_down_delay(group).max(RETRY));
        Ok(delays.chain(decision.again_at.map(|at| at.since(now))).fold(PERIOD, Duration::min))
    }

    /// The cluster's groups, and a client of the cluster.
    async fn connect(&self) -> Result<(Vec<NodeGroup>, Client), DecisionError> {
        let field_selector = format!("spec.clusterRef={},spec.provider={}", self.cluster.name, self.shared.provider.registration().offer.name);
        let options = ListOptions { field_selector, ..ListOptions::default() };
        let groups: Vec<NodeGroup> = self.groups().items(&options).await.map_err(DecisionError::Groups)?;
        let group = groups.iter().find(|group| is_autoscaled(group)).ok_or(DecisionError::Unavailable)?;
        let client = self.shared.clusters.client(group).await.map_err(|_| DecisionError::Unavailable)?;
        Ok((groups, client))
    }

    async fn shapes(&self, groups: &[NodeGroup], cache: &mut BTreeMap<String, Shape>) -> BTreeMap<String, Result<Shape, String>> {
        cache.retain(|fingerprint, _| groups.iter().any(|group| group.spec.fingerprint() == *fingerprint));
        let mut shapes = BTreeMap::new();
        for group in groups.iter().filter(|group| group.spec.ceiling() > 0) {
            let fingerprint = group.spec.fingerprint();
            let shape = match cache.get(&fingerprint) {
                Some(shape) => Ok(shape.clone()),
                None => self.shared.provider.shape(&Owner::of(group), &group.spec).await.map_err(|error| error.to_string()),
            };
            cache.extend(shape.iter().map(|shape| (fingerprint.clone(), shape.clone())));
            shapes.insert(group.name().to_owned(), shape);
        }
        shapes
    }

    async fn write(&self, decision: &Decision, groups: &[NodeGroup], client: Client) -> Result<(), DecisionError> {
        let mut events = Vec::new();
        for resize in &decision.resizes {
            let Some(group) = groups.iter().find(|group| group.name() == resize.group) else { continue };
            if self.resize(group, resize).await.map_err(|error| DecisionError::Resize(resize.group.clone(), error))? {
                tracing::info!(group = resize.group, from = group.spec.wanted(), to = resize.desired, remove = ?resize.remove, "resized a node group");
                events.extend(&resize.events);
            }
        }
        let recorder = EventRecorder::new(client, "node-group-autoscaler", Arc::clone(&self.shared.clock));
        for event in events.into_iter().chain(&decision.events) {
            if let Err(error) = recorder.record(event).await {
                tracing::debug!(object = %event.key, %error, "failed to record an event");
            }
        }
        Ok(())
    }

    /// Returns false if the group's spec or settings have changed since the decision. That change triggers the next one.
    async fn resize(&self, decided: &NodeGroup, resize: &Resize) -> Result<bool, ClientError> {
        for _ in 0..WRITE_ATTEMPTS {
            let current: Option<NodeGroup> = self.groups().find(decided.name()).await?;
            let is_unchanged = |group: &NodeGroup| group.uid() == decided.uid() && group.generation() == decided.generation() && is_autoscaled(group);
            let Some(group) = current.filter(is_unchanged) else { break };
            let annotations = json!({REMOVE_INSTANCES.key: scaling::removals_with(&group, &resize.remove)});
            let metadata = json!({"resourceVersion": group.metadata.resource_version, "annotations": annotations});
            let patch = json!({"metadata": metadata, "spec": {"desired": resize.desired}});
            match self.groups().patch::<Value>(group.name(), "", PatchKind::Merge, "", &patch).await {
                Err(error) if error.is_conflict() => {}
                result => return result.map(|_| true),
            }
        }
        Ok(false)
    }

    fn groups(&self) -> Api<'_> {
        self.shared.clusters.system.api(fleet::GROUP, fleet::VERSION, "nodegroups", &self.cluster.namespace)
    }
}

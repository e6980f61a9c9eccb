//! Orders the copies that are due, wakes their nodes, and says whether all volumes have theirs.
//!
//! It also deletes the pods on lost nodes that hold up a restore. A cluster that has never had a copy costs one watch. Nothing here wakes it.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::time::{Instant, sleep, sleep_until};
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_kinds::core::persistentvolume::copies::protocol::ORDER_PREFIX;
use wheelhouse_kinds::core::persistentvolume::copies::{Mode, STATE_ANNOTATION, Volume};
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::fleet::conditions::{Reading, VOLUMES_COPIED, reason};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_maintenance::volume_copies::{self as volumes, Copies, NODES_PREFIX, VOLUMES_PREFIX, waiting};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot, Txn};
use wheelhouse_runtime::metrics::Gauge;

use super::{client, store_copies};
use crate::load::Loader;
use crate::{Hooks, NO_ARCHIVE, ReplicaBackup};

/// Exists while the bucket may have repositories of the cluster, so that other clusters need no listing.
pub(crate) const MARKER: &str = "/wheelhouse/volume-copies";
/// Between passes while there are volumes to copy. Changes of claims and nodes are noticed that late.
const TICK: Duration = Duration::from_secs(10);
/// Changes of many PersistentVolumes share a pass.
const GATHER: Duration = Duration::from_millis(200);

/// What a leader reports while the cluster has the setting `volumeBackups`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    Copied,
    /// No volume has a problem, and this many wait for their first copy.
    Starting(usize),
    /// With the first problem.
    Behind(String),
}

/// The writes of one pass, and what it has found.
#[derive(Default)]
pub(super) struct Pass {
    /// With their new orders.
    pub due: Vec<Volume>,
    /// By node, the annotations to set or remove.
    pub nodes: BTreeMap<String, Map<String, Value>>,
    /// Pods on lost nodes that hold up a restore.
    pub stranded: Vec<Value>,
    /// One for each volume that has a problem.
    pub problems: Vec<String>,
    pub without_copy: usize,
    pub oldest_copy: Option<Timestamp>,
    /// Something may become due or late without a change of a PersistentVolume.
    pub ticks: bool,
    pub has_orders: bool,
}

pub(crate) struct Leader<'a> {
    pub backup: &'a ReplicaBackup,
    pub hooks: &'a dyn Hooks,
    pub loader: &'a Loader<'a>,
}

/// Return to 0 when the leadership ends.
struct Gauges {
    behind: Gauge,
    oldest: Gauge,
}

impl Health {
    /// The condition for the replica's status.
    pub fn reading(&self) -> Reading<'static> {
        let (status, reason, message) = match self {
            Self::Copied => (Some(true), reason::COPIED, String::new()),
            Self::Starting(count) => (None, reason::AWAITING_COPY, format!("volumes that wait for their first copy: {count}")),
            Self::Behind(problem) => (Some(false), reason::BEHIND, problem.clone()),
        };
        Reading { kind: VOLUMES_COPIED, status, reason, message }
    }
}

impl Leader<'_> {
    /// Runs until it is dropped.
    pub async fn run(&self) {
        let (store, volumes) = (&self.backup.replica.store, &self.backup.volumes);
        let mut settings = volumes.settings.clone();
        let range = KeyRange::prefix(format!("{VOLUMES_PREFIX}{}", node_disk::volume_name("")));
        // Either loop starts at the first sign of a copy.
        loop {
            let state = store.snapshot();
            let is_ordered = state.records(&range).any(|record| mentions(&record.value, STATE_ANNOTATION));
            if is_ordered || state.get(MARKER.as_bytes()).is_some() || volumes.interval().is_some() {
                break;
            }
            let revision = state.revision();
            drop(state);
            self.wait(&range, revision, &mut settings, None).await;
        }
        tokio::join!(Box::pin(self.schedule(&range)), Box::pin(self.expire()));
    }

    async fn schedule(&self, range: &KeyRange) {
        let ReplicaBackup { replica, volumes, service, .. } = self.backup;
        let (mut settings, gauges) = (volumes.settings.clone(), Gauges::new(self.backup));
        loop {
            let (state, interval, now) = (replica.store.snapshot(), volumes.interval(), service.clock.now());
            let mut pass = replica.server.cpu().compute("archive", || Pass::plan(&state, interval.filter(|_| volumes.archive.is_some()), now)).await;
            let (revision, needs_marker) = (state.revision(), pass.has_orders && state.get(MARKER.as_bytes()).is_none());
            drop(state);
            if needs_marker && let Err(error) = self.loader.commit(Txn::default().put(MARKER, "")).await {
                tracing::debug!(cluster = %replica.id.cluster, %error, "failed to note that the cluster has copies of volumes; retrying");
            }
            pass.write(&self.client()).await;
            gauges.behind.set(pass.problems.len() as f64);
            gauges.oldest.set(pass.oldest_copy.map_or(0.0, |time| time.as_secs() as f64));
            let health = interval.map(|_| if volumes.archive.is_some() { pass.health() } else { Health::Behind(NO_ARCHIVE.to_owned()) });
            if std::mem::replace(&mut *self.backup.volume_health.lock(), health.clone()) != health {
                self.hooks.report_changed();
            }
            self.wait(range, revision, &mut settings, pass.ticks.then(|| Instant::now() + TICK)).await;
        }
    }

    /// Returns after a change of the settings, a change in `range` after `revision`, or `deadline`.
    async fn wait<T>(&self, range: &KeyRange, revision: u64, settings: &mut tokio::sync::watch::Receiver<T>, deadline: Option<Instant>) {
        let change = async { self.backup.replica.store.watch(range.clone(), revision)?.next().await.map(drop) };
        tokio::select! {
            _ = change => {}
            Ok(()) = settings.changed() => {}
            Some(()) = futures::future::OptionFuture::from(deadline.map(sleep_until)) => {}
        }
        sleep(GATHER).await;
    }

    pub(super) fn client(&self) -> Client {
        client(&self.backup.replica.server).extension(self.loader.fence)
    }
}

impl Pass {
    /// `interval` is `None` if only users order copies.
    pub fn plan(state: &Snapshot, interval: Option<Duration>, now: Timestamp) -> Self {
        let all = KeyRange::prefix(format!("{VOLUMES_PREFIX}{}", node_disk::volume_name("")));
        let mut pass = Self { ticks: interval.is_some() && state.records(&all).next().is_some(), ..Self::default() };
        let mut wanted: BTreeMap<String, Map<String, Value>> = BTreeMap::new();
        for mut volume in volumes::all(state) {
            pass.has_orders |= volume.copies.ordered > 0;
            if volume.mode == Mode::Off || (interval.is_none() && !volume.copies.is_open()) {
                continue;
            }
            pass.ticks = true;
            let problem = volumes::problem(state, &volume, interval, now);
            pass.problems.extend(problem.map(|problem| format!("claim {}/{}: {problem}", volume.namespace, volume.claim)));
            let copied_at = volume.copies.last.as_ref().map(|copy| wheelhouse_kinds::time::timestamp(&copy.time));
            pass.without_copy += usize::from(copied_at.is_none());
            pass.oldest_copy = pass.oldest_copy.into_iter().chain(copied_at).min();
            // A node is woken only for an order that is stored, so a new one reaches it in the next pass.
            wanted.entry(volume.node.clone()).or_default().insert(format!("{ORDER_PREFIX}{}", volume.name), volume.copies.ordered.to_string().into());
            if interval.is_some_and(|interval| volume.copies.is_due(interval, now)) {
                volume.copies.order(now);
                pass.due.push(volume);
            }
        }
        for record in state.records(&KeyRange::prefix(NODES_PREFIX)) {
            let name = String::from_utf8_lossy(&record.key[NODES_PREFIX.len()..]).into_owned();
            let mut changes = wanted.remove(&name).unwrap_or_default();
            if changes.is_empty() && !mentions(&record.value, ORDER_PREFIX) {
                continue;
            }
            for (key, present) in volumes::decode(record).annotations().into_iter().flatten().filter(|(key, _)| key.starts_with(ORDER_PREFIX)) {
                if changes.entry(key.clone()).or_insert(Value::Null) == present {
                    changes.remove(key);
                }
            }
            pass.ticks |= !changes.is_empty();
            pass.nodes.extend((!changes.is_empty()).then_some((name, changes)));
        }
        for claim in waiting::all(state) {
            // Neither the deletion of a pod nor the loss of a node changes a PersistentVolume.
            pass.ticks = true;
            pass.stranded.extend(claim.stranded_pods(state).cloned());
        }
        pass
    }

    /// A write that is refused becomes a problem. One that has met another write is repeated in the next pass.
    async fn write(&mut self, client: &Client) {
        let is_refusal = |error: &wheelhouse_client::ClientError| !error.is_conflict() && !error.is_not_found();
        for volume in &self.due {
            if let Some(error) = store_copies(client, volume).await.err().filter(is_refusal) {
                self.problems.push(format!("claim {}/{}: failed to order a copy on its PersistentVolume: {error}", volume.namespace, volume.claim));
            }
        }
        for pod in &self.stranded {
            let options = DeleteOptions { uid: Some(pod.uid().to_owned()), grace_period_seconds: Some(0), ..DeleteOptions::default() };
            if let Some(error) = client.api("", "v1", "pods", pod.namespace()).delete(pod.name(), &options).await.err().filter(is_refusal) {
                self.problems.push(format!("failed to delete pod {}/{}, which holds up a restore: {error}", pod.namespace(), pod.name()));
            }
        }
        for (node, annotations) in &self.nodes {
            let patch = json!({"metadata": {"annotations": annotations}});
            if let Some(error) =
                client.api("", "v1", "nodes", "").patch::<Value>(node, "", PatchKind::Merge, "", &patch).await.err().filter(is_refusal)
            {
                self.problems.push(format!("failed to pass orders to node {node}: {error}"));
            }
        }
    }

    pub fn health(&self) -> Health {
        match &self.problems[..] {
            [] if self.without_copy > 0 => Health::Starting(self.without_copy),
            [] => Health::Copied,
            [only] => Health::Behind(only.clone()),
            [first, others @ ..] => Health::Behind(format!("{first} (and {} more)", others.len())),
        }
    }
}

impl Gauges {
    fn new(backup: &ReplicaBackup) -> Self {
        let metrics = backup.replica.server.metrics_without_store();
        Self {
            behind: metrics.gauge("wheelhouse_volume_copies_behind", "Volumes whose copy is late or has failed. The leader counts them.", &[]),
            oldest: metrics.gauge("wheelhouse_volume_oldest_copy_timestamp_seconds", "Time of the oldest of the volumes' last copies, or 0.", &[]),
        }
    }
}

impl Drop for Gauges {
    fn drop(&mut self) {
        self.behind.set(0.0);
        self.oldest.set(0.0);
    }
}

/// Saves decoding the records that cannot have an annotation.
fn mentions(value: &[u8], annotation: &str) -> bool {
    memchr::memmem::find(value, annotation.as_bytes()).is_some()
}

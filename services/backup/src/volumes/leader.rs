//! Orders the copies that are due, wakes their nodes, and says whether all volumes have theirs.
//!
//! It also deletes the pods on lost nodes that hold up a restore. A cluster without node-disk volumes costs one watch. Nothing here wakes it.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep, sleep_until};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::core::persistentvolume::copies::departure::REQUEST_ANNOTATION;
use wheelhouse_kinds::core::persistentvolume::node_disk;
use wheelhouse_kinds::fleet::conditions::{Reading, VOLUMES_COPIED, reason};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::volume_copies::{Copies, NODES_PREFIX, VOLUMES_PREFIX, waiting};
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, KeyValue, Txn};
use wheelhouse_runtime::metrics::Gauge;

use super::departure::Handover;
use super::pass::Pass;
use super::{client, mentions, store_copies};
use crate::load::Loader;
use crate::{Hooks, ReplicaBackup};

/// Exists while the bucket may have repositories of the cluster, so that other clusters need no listing.
pub(crate) const MARKER: &str = "/wheelhouse/volume-copies";
/// Between passes while there are volumes to copy. Changes of claims and nodes are noticed that late.
const TICK: Duration = Duration::from_secs(10);
/// Between passes while a node's last copies wait for pods to stop.
const DEPARTURE_TICK: Duration = Duration::from_secs(1);
/// Changes of many PersistentVolumes share a pass.
const GATHER: Duration = Duration::from_millis(200);

/// What a leader reports while the cluster has volumes to copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    Copied,
    /// No volume has a problem, and this many wait for their first copy.
    Starting(usize),
    /// With the first problem.
    Behind(String),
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
        // Either loop starts at the first sign of a volume or a copy.
        loop {
            let state = store.snapshot();
            if state.records(&range).next().is_some() || state.get(MARKER.as_bytes()).is_some() || !waiting::all(&state).is_empty() {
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
            let mut pass = replica.server.cpu().compute("archive", || Pass::plan(&state, interval, volumes.archive.is_some(), now)).await;
            let (revision, needs_marker) = (state.revision(), pass.has_orders && state.get(MARKER.as_bytes()).is_none());
            drop(state);
            if needs_marker && let Err(error) = self.loader.commit(Txn::default().put(MARKER, "")).await {
                tracing::debug!(cluster = %replica.id.cluster, %error, "failed to note that the cluster has copies of volumes; retrying");
            }
            self.write(&mut pass).await;
            gauges.behind.set(pass.problems.len() as f64);
            gauges.oldest.set(pass.oldest_copy.map_or(0.0, |time| time.as_secs() as f64));
            let health = interval.filter(|_| pass.has_volumes).map(|_| pass.health());
            if std::mem::replace(&mut *self.backup.volume_health.lock(), health.clone()) != health {
                self.hooks.report_changed();
            }
            let tick = if pass.departures.is_waiting { Some(DEPARTURE_TICK) } else { (pass.ticks || pass.departures.has_failed).then_some(TICK) };
            tokio::select! {
                () = self.wait(range, revision, &mut settings, tick.map(|tick| Instant::now() + tick)) => {}
                () = self.await_request(revision) => {}
            }
        }
    }

    /// A write that is refused becomes a problem. One that has met another write is repeated in the next pass.
    async fn write(&self, pass: &mut Pass) {
        let (client, problems) = (self.client(), &mut pass.problems);
        let mut note = |what: String, result: Result<(), ClientError>| {
            problems.extend(result.err().filter(|error| !error.is_conflict() && !error.is_not_found()).map(|error| format!("{what}: {error}")));
        };
        for volume in pass.due.iter().chain(&pass.departures.changed) {
            let what = format!("claim {}/{}: failed to order a copy on its PersistentVolume", volume.namespace, volume.claim);
            note(what, store_copies(&client, volume).await);
        }
        for handover in &pass.departures.handovers {
            self.hand_over(handover).await;
        }
        let stopped = pass.departures.stopped.iter().map(|pod| (pod, None, "a last copy"));
        for (pod, grace_period_seconds, held) in pass.stranded.iter().map(|pod| (pod, Some(0), "a restore")).chain(stopped) {
            let options = DeleteOptions { uid: Some(pod.uid().to_owned()), grace_period_seconds, ..DeleteOptions::default() };
            let deleted = client.api("", "v1", "pods", pod.namespace()).delete(pod.name(), &options).await;
            note(format!("failed to delete pod {}/{}, which holds up {held}", pod.namespace(), pod.name()), deleted.map(drop));
        }
        // Replies first, because they are conditional.
        let orders = pass.nodes.iter().map(|(node, annotations)| (node.clone(), json!({"metadata": {"annotations": annotations}})));
        for (node, patch) in pass.departures.replies.iter().cloned().chain(orders) {
            let patched = client.api("", "v1", "nodes", "").patch::<Value>(&node, "", PatchKind::Merge, "", &patch).await;
            note(format!("failed to pass orders to node {node}"), patched.map(drop));
        }
    }

    /// The old files are erased afterwards, and the copy may have waited for those of other volumes. So it is checked once more.
    async fn hand_over(&self, Handover { volume, copy, txn }: &Handover) {
        let handed = match self.backup.volumes.find(copy).await {
            Ok(_) => self.loader.commit(txn.clone()).await.map_err(|error| error.to_string()),
            Err(RecallError::Unreachable(cause)) => {
                let mut volume = volume.clone();
                (volume.copies.last, volume.copies.failure) = (None, Some(cause));
                store_copies(&self.client(), &volume).await.map_err(|error| error.to_string())
            }
            Err(error) => Err(error.to_string()),
        };
        if let Err(error) = handed {
            tracing::warn!(cluster = %self.backup.replica.id.cluster, volume = volume.name, error, "failed to give a claim its last copy; retrying");
        }
    }

    /// Returns once a node is asked for its last copies after `revision`, or that request is withdrawn.
    async fn await_request(&self, revision: u64) {
        let is_asked = |record: &Arc<KeyValue>| mentions(&record.value, REQUEST_ANNOTATION);
        if let Ok(mut nodes) = self.backup.replica.store.watch(KeyRange::prefix(NODES_PREFIX), revision) {
            while nodes.next().await.is_ok_and(|changes| !changes.events.iter().any(|event| is_asked(&event.kv) || event.prev.iter().any(is_asked))) {
            }
        }
        sleep(GATHER).await;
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

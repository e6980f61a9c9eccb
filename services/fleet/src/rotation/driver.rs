//! The I/O of key rotation: follows the Secrets that have work, and advances each by one step at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use futures::future::BoxFuture;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::{AbortHandle, JoinSet};
use wheelhouse_base::{Clock, ClusterId, Timestamp};
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::control_plane_replica::Role;
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, Host, SYSTEM_NAMESPACE, VERSION, annotations};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_pki::{KeyKind, SharedKey, Stage};

use super::inspect::Inspector;
use super::progress::{Obstacles, Progress};
use super::published::Published;
use super::{KeyStatus, PENDING_LABEL, Phase, Request, Revisions, STATUS, Status, operator, rollout};
use crate::cluster::Settings;
use crate::effects::{unwrap_bundle, wrap_bundle};
use crate::names::{BUNDLE_KEY, CLUSTER_LABEL, NODE_GROUP_ACCESS_NAMESPACE, bundle_name};

/// Bounds of the pause between steps. It is a tenth of the time since the last change: a restart takes a second, but a node can be down for days.
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(5);

pub(super) const MANAGER: &str = "wheelhouse-key-rotation";

pub struct Driver {
    /// The system cluster, with writes fenced by the leader's term.
    pub system: Client,
    pub operator_key: SharedKey,
    pub settings: Settings,
    pub clock: Arc<dyn Clock>,
}

/// What a Secret's rotation is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Target {
    Cluster(ClusterId),
    OperatorKey,
}

impl Target {
    fn of(secret: &Value) -> Option<Self> {
        if secret["metadata"]["name"] == operator::SECRET {
            return Some(Self::OperatorKey);
        }
        secret["metadata"]["labels"][CLUSTER_LABEL].as_str()?.parse().ok().map(Self::Cluster)
    }
}

impl Driver {
    /// Runs until it is dropped.
    pub fn run(self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let driver = Arc::new(self);
            let mut tasks = JoinSet::new();
            let mut running: BTreeMap<Target, AbortHandle> = BTreeMap::new();
            let changed = |secrets: &Objects<Value>| {
                let pending: BTreeSet<Target> = secrets.values().filter_map(|secret| Target::of(secret)).collect();
                running.extract_if(.., |target, _| !pending.contains(target)).for_each(|(_, task)| task.abort());
                while tasks.try_join_next().is_some() {}
                for target in pending {
                    running.entry(target.clone()).or_insert_with(|| tasks.spawn(Arc::clone(&driver).drive(target)));
                }
            };
            let narrow = ListOptions { label_selector: PENDING_LABEL.to_owned(), ..ListOptions::default() };
            keep(driver.system.clone(), Resource { group: "", version: "v1", plural: "secrets" }, narrow, MAX_PAUSE, changed).await;
        })
    }

    /// Runs until the Secret loses its label.
    async fn drive(self: Arc<Self>, target: Target) {
        let mut last_change = Instant::now();
        loop {
            let stepped = match &target {
                Target::Cluster(cluster) => self.step(cluster).await,
                Target::OperatorKey => self.step_operator_key().await,
            };
            let changed = stepped.unwrap_or_else(|error| {
                tracing::warn!(?target, error = format!("{error:#}"), "key rotation step failed; retrying");
                false
            });
            if changed {
                last_change = Instant::now();
            }
            tokio::time::sleep((last_change.elapsed() / 10).clamp(MIN_PAUSE, MAX_PAUSE)).await;
        }
    }

    /// Returns whether it changed the Secret.
    async fn step(&self, cluster: &ClusterId) -> anyhow::Result<bool> {
        let secret: Value = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).get(&bundle_name(cluster)).await?;
        let bundle = unwrap_bundle(&secret, cluster, &self.operator_key.get()).map_err(anyhow::Error::msg)?;
        let before = Progress { bundle, status: Status::of(&secret) };
        let mut progress = with_every_rotation(before.clone());
        let mut request = Request::pending(&secret);

        let (replicas, suspended) = self.replicas(cluster).await?;
        let rollout = rollout::next(&replicas, before.bundle.revision());
        self.order(&rollout.order, before.bundle.revision()).await?;
        let rolled_out = rollout.waiting_for.is_empty();
        progress.status.waiting_for = rollout.waiting_for;

        let published = Published::of(&secret).map(|published| published.following(&before.bundle, self.clock.now())).transpose()?;
        let inspector = Inspector { bundle: &before.bundle, settings: &self.settings, suspended, now: self.clock.now() };
        if let Some(request) = request.take_if(|request| rolled_out || !progress.must_wait_for_replicas(request)) {
            progress = handle(progress, request, &inspector, published.is_some()).await?;
        } else if rolled_out {
            let ca_phase = |progress: &Progress| progress.status.keys.get(&KeyKind::Ca).map(|ca| ca.phase);
            let (left, obstacles) = (ca_phase(&progress), obstacles(&progress.status, &inspector, published.as_ref()).await);
            progress.rolled_out(obstacles, self.clock.now());
            if matches!(left, Some(Phase::Activating | Phase::Retiring)) && ca_phase(&progress) != left {
                self.renew_node_group_access(cluster).await?;
            }
        }
        let done = request.is_none() && progress.status.is_settled();
        if progress == before && !done && !Published::is_outdated(&secret) {
            return Ok(false);
        }
        if done {
            progress.status.waiting_for.clear();
        }
        self.save(&secret, &before, &progress, done).await?;
        Ok(true)
    }

    /// Also returns whether the cluster is suspended. Replicas that are being destroyed have left the Raft group and do not count.
    async fn replicas(&self, cluster: &ClusterId) -> anyhow::Result<(Vec<rollout::Replica>, bool)> {
        let narrow = ListOptions { field_selector: format!("spec.clusterID={cluster}"), ..ListOptions::default() };
        let objects: Vec<Value> = self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).items(&narrow).await?;
        let (mut replicas, mut suspended) = (Vec::new(), false);
        for object in objects {
            let replica = ControlPlaneReplica::deserialize(&object).context("failed to decode a ControlPlaneReplica")?;
            if replica.is_deleting() {
                continue;
            }
            let host: Option<Host> = self.system.api(GROUP, VERSION, "hosts", "").find(replica.spec.host.as_str()).await?;
            suspended |= replica.spec.suspended;
            replicas.push(rollout::Replica {
                name: replica.name().to_owned(),
                host: replica.spec.host.to_string(),
                revisions: Revisions::of(&object),
                ready: replica.is_ready() && host.is_some_and(|host| host.is_ready()),
                leader: replica.status.as_ref().is_some_and(|status| status.role == Role::Leader),
                stopped: replica.spec.suspended && !replica.spec.moving,
            });
        }
        Ok((replicas, suspended))
    }

    async fn order(&self, replicas: &[String], revision: u64) -> anyhow::Result<()> {
        let patch = annotations::KEYS_ORDERED.patch(&revision);
        for name in replicas {
            let api = self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
            api.patch::<Value>(name, "", PatchKind::Merge, MANAGER, &patch).await?;
        }
        Ok(())
    }

    /// Deletes the node group controller's kubeconfig, which the fleet then issues again from the current bundle.
    async fn renew_node_group_access(&self, cluster: &ClusterId) -> anyhow::Result<()> {
        match self.system.api("", "v1", "secrets", NODE_GROUP_ACCESS_NAMESPACE).delete(cluster.as_str(), &DeleteOptions::default()).await {
            Err(error) if !error.is_not_found() => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Writes bundle and status together, unless the Secret has changed since it was read.
    async fn save(&self, secret: &Value, before: &Progress, after: &Progress, done: bool) -> anyhow::Result<()> {
        let mut patch = status_patch(secret, &after.status, done);
        let (cluster, rotated) = (&after.bundle.cluster, after.bundle != before.bundle);
        if rotated {
            patch["data"] = json!({BUNDLE_KEY: wrap_bundle(&after.bundle, &self.operator_key.get()).map_err(anyhow::Error::msg)?});
        }
        if let Some(published) = Published::of(secret) {
            published.following(&after.bundle, self.clock.now())?.add_to(&mut patch, secret);
        }
        self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).patch::<Value>(&bundle_name(cluster), "", PatchKind::Merge, MANAGER, &patch).await?;
        if rotated {
            let phases: Vec<_> = after.status.keys.iter().map(|(kind, key)| (kind.name(), key.phase)).collect();
            tracing::info!(%cluster, revision = after.bundle.revision(), ?phases, "changed the cluster's keys");
        }
        Ok(())
    }
}

/// A merge patch that fails if the Secret has changed. `done` takes the Secret off the driver's list.
pub(super) fn status_patch(secret: &Value, status: &Status, done: bool) -> Value {
    let metadata = json!({"resourceVersion": secret["metadata"]["resourceVersion"], "labels": {PENDING_LABEL: (!done).then_some("true")}});
    STATUS.set_in(json!({"metadata": metadata}), status)
}

/// What keeps each key in its phase, once every replica has applied the bundle.
async fn obstacles(status: &Status, inspector: &Inspector<'_>, published: Option<&Published>) -> Obstacles {
    let mut obstacles = Obstacles::new();
    for (kind, key) in status.keys.iter().filter(|(_, key)| !key.forced) {
        let found = match (key.phase, kind) {
            (Phase::Staging, KeyKind::ServiceAccount) => Vec::from_iter(published.and_then(|published| published.unaware_verifiers(inspector.now))),
            (Phase::Staging, _) => inspector.distrust(*kind).await,
            // Otherwise a forced retirement right after the activation would lock out healthy nodes.
            (Phase::Activating, KeyKind::Ca) => inspector.outdated_nodes().await,
            _ => continue,
        };
        obstacles.insert(*kind, found);
    }
    obstacles
}

async fn handle(mut progress: Progress, request: Request, inspector: &Inspector<'_>, is_public: bool) -> anyhow::Result<Progress> {
    let mut dependents = Obstacles::new();
    for (kind, key) in progress.status.keys.iter().filter(|(_, key)| key.phase == Phase::Active) {
        let mut found = inspector.dependents(*kind, Timestamp::from_secs(key.active_since)).await;
        if is_public && *kind == KeyKind::ServiceAccount {
            found.extend(Published::outside_tokens(key, inspector.now));
        }
        dependents.insert(*kind, found);
    }
    let now = inspector.now;
    // It may generate an RSA key.
    Ok(tokio::task::spawn_blocking(move || progress.handle(&request, dependents, now).map(|()| progress)).await??)
}

/// Restores what the status lacks of the bundle's rotations, in case its annotation was removed.
fn with_every_rotation(mut progress: Progress) -> Progress {
    for kind in KeyKind::ALL {
        let Some(stage) = progress.bundle.stage_of(kind) else { continue };
        let phase = if stage == Stage::Staged { Phase::Staging } else { Phase::Activating };
        progress.status.keys.entry(kind).or_insert(KeyStatus { phase, ..KeyStatus::default() });
    }
    progress
}

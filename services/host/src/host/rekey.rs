//! Applies a rotated key bundle to this host's replicas, when the fleet orders it (`wheelhouse_fleet::rotation`).
//!
//! A replica reads its keys once, so a new bundle restarts it. That also closes every connection and TLS session that a retired key authenticated.
//! The data is re-encrypted before the replica's file is replaced. Either file can open the data in between, because both hold both data keys.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::{StreamExt, stream};
use serde_json::Value;
use wheelhouse_client::PatchKind;
use wheelhouse_fleet::rotation::Revisions;
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, VERSION, annotations};
use wheelhouse_pki::ClusterBundle;
use wheelhouse_rocks::GroupId;
use wheelhouse_store::Store;

use super::{AT_ONCE, Entry, Host};
use crate::directory::ReplicaFile;
use crate::plan::Assigned;
use crate::replica::{Replica, data_key};

/// For endpoints to learn that a replica takes no more connections.
const ROUTE_DELAY: Duration = Duration::from_millis(200);

impl Host {
    /// Applies and reports the ordered bundle revisions. Returns `false` while any is outstanding.
    pub(super) async fn sync_keys(self: &Arc<Self>, orders: Option<&BTreeMap<String, Assigned>>, files: &BTreeMap<String, ReplicaFile>) -> bool {
        let mut syncs = Vec::new();
        for (name, order) in orders.into_iter().flatten().filter(|(_, order)| order.keys.ordered > 0 && !order.deleting) {
            let Some(file) = files.get(name) else { continue };
            syncs.push(async move {
                self.sync_replica_keys(name, order.keys, file).await.unwrap_or_else(|error| {
                    tracing::warn!(replica = name, error = format!("{error:#}"), "failed to apply rotated keys; retrying");
                    false
                })
            });
        }
        !stream::iter(syncs).buffer_unordered(AT_ONCE).collect::<Vec<_>>().await.contains(&false)
    }

    async fn sync_replica_keys(self: &Arc<Self>, name: &str, revisions: Revisions, file: &ReplicaFile) -> anyhow::Result<bool> {
        let ready = match self.replicas.lock().get(name) {
            Some(Entry::Running(replica)) => replica.state.borrow().ready,
            // Its restart or its replacement starts another round.
            Some(Entry::Faulted { .. } | Entry::Lost(_) | Entry::NewerFormat(_)) => return Ok(true),
            None => file.spec.suspended,
        };
        let stored = file.bundle(&self.keys).map_err(anyhow::Error::msg)?;
        if stored.revision() < revisions.ordered {
            let bundle = self.fetch_bundle(&file.spec.cluster_id).await?;
            ensure!(bundle.revision() >= revisions.ordered, "the system cluster returned the outdated bundle revision {}", bundle.revision());
            ensure!(bundle.data_key() == stored.data_key() || !self.groups.disk().is_low_on_space(), "not enough disk space to re-encrypt the data");
            self.rekey(name, file, &bundle).await?;
            return Ok(false);
        }
        if revisions.applied == stored.revision() {
            return Ok(true);
        }
        if ready {
            let patch = annotations::KEYS_APPLIED.patch(&stored.revision());
            let replicas = self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
            replicas.patch::<Value>(name, "", PatchKind::Merge, "wheelhouse-host", &patch).await?;
        }
        Ok(ready)
    }

    async fn rekey(self: &Arc<Self>, name: &str, file: &ReplicaFile, bundle: &ClusterBundle) -> anyhow::Result<()> {
        let file = file.with_bundle(bundle, &self.keys)?;
        let entry = self.replicas.lock().remove(name);
        if let Some(Entry::Running(replica)) = &entry {
            self.stop_gracefully(replica).await;
        }
        if let Err(error) = self.store_replica(name, &file, bundle).await {
            // The pause before the restart grows, so that a lasting failure does not restart the replica twice a second.
            let faulted = self.schedule_restart(name, format!("{error:#}"));
            self.replicas.lock().insert(name.to_owned(), faulted);
            return Err(error);
        }
        tracing::info!(replica = name, revision = bundle.revision(), "applied rotated keys");
        if entry.is_some() {
            self.start(name, &file).await?;
            self.replica_changed();
        }
        Ok(())
    }

    /// Writes the file of a stopped replica, once its data has the bundle's data key.
    pub(super) async fn store_replica(&self, name: &str, file: &ReplicaFile, bundle: &ClusterBundle) -> anyhow::Result<()> {
        if bundle.revision() > 0 {
            let id = GroupId::new(file.spec.cluster_id.clone(), file.spec.replica_id);
            self.groups.reseal(&id, data_key(bundle)).await.context("failed to re-encrypt the replica's data")?;
        }
        Ok(self.directory.write_replica(name, file)?)
    }

    /// Stops a replica that is already out of `self.replicas`, after moving clients and the leadership to the others.
    async fn stop_gracefully(&self, replica: &Replica) {
        self.replica_changed();
        tokio::time::sleep(ROUTE_DELAY).await;
        let leads = replica.store.leadership().borrow().here;
        if leads && let Err(error) = replica.store.transfer_leadership(None).await {
            tracing::info!(replica = %replica.id, %error, "failed to transfer leadership before a restart");
        }
        replica.stop(self).await;
    }
}

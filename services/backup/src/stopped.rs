//! Checks the archives of suspended and deleted clusters, which have no leader to do it. Runs at the system cluster's leader.
//!
//! | Finding | Remedy |
//! |---|---|
//! | The keys are missing, or sealed for an earlier recovery key | They are sealed again, from the system cluster's copy |
//! | A suspended cluster's state is missing | The fleet starts its stores for another upload |
//! | A suspended cluster has not loaded its state since a recovery | The same; its leader then loads it |
//! | A deleted cluster's state is missing | It is not offered for an undelete until the state is back |
//!
//! Clusters take [turns](crate::rota), except after the bucket was emptied or the recovery key was replaced.

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use wheelhouse_archive::{Archive, shortened};
use wheelhouse_base::{ClusterId, Revision};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_fleet::cluster::archiving;
use wheelhouse_fleet::cluster::custody::Owner;
use wheelhouse_fleet::effects::unwrap_bundle;
use wheelhouse_fleet::names::CLUSTER_LABEL;
use wheelhouse_kinds::fleet::cluster::ClusterSpec;
use wheelhouse_kinds::fleet::cluster::backup::{DELETED_LABEL, DeletedCluster, OriginKind, UNDELETE_WINDOW};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ClusterRef;
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION, annotations};
use wheelhouse_mvcc::{KeyRange, Snapshot};

use crate::escrow::Escrowed;
use crate::recover::decode_cluster;
use crate::rota::Rota;
use crate::{Backups, Service, keys, purge};

/// Lets the elections after a start pass first.
const FIRST_PASS: Duration = Duration::from_secs(3);
const INTERVAL: Duration = Duration::from_secs(3600);

/// After a pass that failed, or that ran while the bucket was perhaps still being emptied.
const RETRY: Duration = Duration::from_secs(30);

/// Between two clusters whose stores are started, so that a lost bucket does not load all of them at once.
const WAKE_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Checker<'a> {
    pub service: &'a Service,
    pub backups: &'a Backups,
    pub system: &'a Client,
}

/// The number of clusters whose condition `Archived` is false because of the service's archive.
pub(super) fn count_unarchived(system: &Snapshot) -> usize {
    let records = system.records(&KeyRange::prefix(format!("/registry/{GROUP}/clusters/")));
    // Most clusters need no decoding.
    let suspects =
        records.filter(|record| std::str::from_utf8(&record.value).is_ok_and(|json| archiving::FAILURES.iter().any(|reason| json.contains(reason))));
    suspects.filter_map(|record| decode_cluster(&record.value).ok()).filter(|cluster| archiving::failure(cluster).is_some()).count()
}

impl Checker<'_> {
    /// Runs until it is dropped.
    pub async fn run(&self) {
        let (mut watch, mut pause) = (self.backups.bucket.watch(), FIRST_PASS);
        let mut recipient = self.backups.recipient.subscribe();
        let mut rota = Rota::default();
        loop {
            let is_emptied = tokio::select! {
                emptied = timeout(pause, watch.emptied()) => emptied.is_ok(),
                _ = recipient.changed() => {
                    rota = Rota::default();
                    false
                }
            };
            // What a pass finds while the bucket is perhaps still being emptied does not count as a turn.
            let passed = if is_emptied {
                rota = Rota::default();
                Box::pin(self.pass(&mut Rota::default())).await
            } else {
                Box::pin(self.pass(&mut rota)).await
            };
            if let Err(error) = &passed {
                tracing::warn!(error = format!("{error:#}"), "failed to check the archives of stopped clusters; retrying");
            }
            pause = if is_emptied || passed.is_err() { RETRY } else { INTERVAL };
        }
    }

    /// One cluster's failure does not keep the others from their check.
    async fn pass(&self, rota: &mut Rota) -> anyhow::Result<()> {
        let options = ListOptions { label_selector: CLUSTER_LABEL.to_owned(), ..ListOptions::default() };
        let secrets: Value = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).list(&options).await?;
        purge::check_ownership(self.backups, &secrets).await?;
        let mut result = Ok(());
        rota.begin_pass();
        for secret in secrets["items"].as_array().into_iter().flatten() {
            let Some((id, owner)) = purge::owner(secret).filter(|(id, _)| !id.is_system()) else { continue };
            let checked = if owner.deleted_at.is_some() {
                self.check_deleted(&id, owner, secret, rota).await
            } else {
                self.check_suspended(&id, owner, secret, rota).await
            };
            result = result.and(checked.map_err(|error| error.context(format!("cluster {id}"))));
        }
        result
    }

    async fn check_suspended(&self, id: &ClusterId, owner: Owner, secret: &Value, rota: &mut Rota) -> anyhow::Result<()> {
        let clusters = self.system.api(GROUP, VERSION, "clusters", &owner.namespace);
        let Some(cluster) = clusters.find::<Cluster>(&owner.name).await?.filter(|cluster| !cluster.is_ready() && !cluster.is_deleting()) else {
            return Ok(());
        };
        let options = ListOptions { field_selector: format!("spec.clusterID={id}"), ..ListOptions::default() };
        let replicas: Vec<ControlPlaneReplica> = self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).items(&options).await?;
        if replicas.is_empty() || replicas.iter().any(|replica| !replica.spec.suspended || replica.spec.moving) {
            return Ok(());
        }
        let reported = replicas.iter().filter_map(|replica| Some(replica.status.as_ref()?.revision)).max().unwrap_or(0);
        // A cluster that is reported as not archived is checked in every pass.
        if archiving::failure(&cluster).is_none() && !rota.is_due(id, Some(reported)) {
            return Ok(());
        }
        let end = self.inspect(id, &owner, &cluster.spec, cluster.settings(), secret).await?;
        let is_whole = end.is_some_and(|end| end >= reported);
        // Release 0.3.0 left the load to the resume.
        let is_unloaded = end.is_some_and(|end| end > reported)
            && cluster.spec.origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Recovery)
            && cluster.status.as_ref().is_none_or(|status| status.restore.is_none());
        if is_unloaded || archiving::needs_upload(&cluster, is_whole) {
            tracing::info!(cluster = %id, is_whole, "starting the stores of a suspended cluster to archive it");
            clusters.patch::<Value>(&owner.name, "", PatchKind::Merge, "", &annotations::ARCHIVE_AGAIN.patch("true")).await?;
            sleep(WAKE_PAUSE).await;
        } else if is_whole {
            rota.checked(id, Some(reported));
        }
        Ok(())
    }

    /// The label makes the tenant API list the offer. Without it, the ConfigMap stays for the day that the bucket is put back.
    async fn check_deleted(&self, id: &ClusterId, owner: Owner, secret: &Value, rota: &mut Rota) -> anyhow::Result<()> {
        // The purge may be at work, and keys that were sealed again meanwhile would stay for good.
        let has_expired = owner.deleted_at.is_some_and(|at| self.service.clock.now().since(at) >= shortened(UNDELETE_WINDOW));
        if has_expired || !rota.is_due(id, None) {
            return Ok(());
        }
        let (config_maps, name) = (self.system.api("", "v1", "configmaps", &owner.namespace), DeletedCluster::config_map_name(id));
        let offer = config_maps.find::<ConfigMap>(&name).await?;
        let spec = offer.as_ref().and_then(DeletedCluster::read).map(|deleted| deleted.spec).unwrap_or_default();
        let settings = offer.as_ref().map(|offer| ClusterSettings::annotated(&offer.metadata)).unwrap_or_default();
        let is_whole = self.inspect(id, &owner, &spec, settings, secret).await?.is_some();
        if offer.is_some_and(|offer| offer.metadata.labels.unwrap_or_default().contains_key(DELETED_LABEL) != is_whole) {
            tracing::warn!(cluster = %id, can_be_undeleted = is_whole, "the archive of a deleted cluster has changed");
            let patch = json!({"metadata": {"labels": {DELETED_LABEL: is_whole.then_some(id)}}});
            config_maps.patch::<Value>(&name, "", PatchKind::Merge, "", &patch).await?;
        }
        rota.checked(id, None);
        Ok(())
    }

    /// Seals the cluster's keys for the present recovery key. Returns the last revision, if the bucket has all its pieces.
    async fn inspect(
        &self,
        id: &ClusterId,
        owner: &Owner,
        spec: &ClusterSpec,
        settings: ClusterSettings,
        secret: &Value,
    ) -> anyhow::Result<Option<Revision>> {
        let bucket = &self.backups.bucket;
        let recipient = &self.backups.recipient();
        let bundle = unwrap_bundle(secret, id, &self.service.operator_key.get()).map_err(anyhow::Error::msg)?;
        let archive = Archive::new(bucket.clone(), id.clone(), &bundle.archive_keys());
        let (catalog, files) = (archive.catalog().await?, bucket.key_files(id, recipient).await?);
        if files.for_others > 0 || (files.for_recipient == 0 && catalog.end().is_some()) {
            let cluster_ref = ClusterRef { namespace: owner.namespace.clone(), name: owner.name.clone() };
            let spec = ClusterSpec { members: Vec::new(), origin: None, restore: None, upgrade: None, ..spec.clone() };
            let escrowed = Escrowed { bundle, cluster_ref, spec, settings, service: None, founded: catalog.founding() };
            bucket.escrow(id, recipient, &keys::encode(&escrowed), self.service.clock.now()).await?;
        }
        let Some(end) = catalog.end() else { return Ok(None) };
        Ok(archive.holds(&catalog, end.revision).await?.then_some(end.revision))
    }
}

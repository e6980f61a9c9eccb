//! A leader's archivers: the one for the service's bucket, and the one for the tenant's.

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use futures::future::BoxFuture;
use wheelhouse_archive::{Archiver, Escrow};
use wheelhouse_base::{ClusterId, Point};
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_mvcc::{Fence, Txn};

use crate::escrow::Escrowed;
use crate::keys::{self, FOUNDED, Founded};
use crate::load::Loader;
use crate::past::for_tenant;
use crate::{Backups, ReplicaBackup, own_bucket};

/// How long a stopping leader tries to upload its last changes.
const LAST_UPLOAD: Duration = Duration::from_secs(3);

/// How long a rollback that archives the present state waits for a bucket that does not answer.
const PRESENT_UPLOAD: Duration = Duration::from_secs(10);

/// Before each attempt to take an archive back. A service that was just recovered has archived its system cluster by then.
const RECLAIM_PAUSE: Duration = Duration::from_secs(5);

impl ReplicaBackup {
    /// The archiver of this leadership. It must not be asked for before the group has its first state.
    pub(super) fn ensure_archiver(&self) -> Option<Arc<Archiver>> {
        let (backups, archive) = (self.service.backups.as_ref()?, self.archive.clone()?);
        let start = || {
            let founded = keys::read::<Founded>(&self.replica.store.snapshot(), FOUNDED).map_or(0, |founded| founded.revision);
            let (bundle, orders, location) = (Arc::clone(&self.replica.bundle), self.replica.orders(), backups.location.clone());
            let service = Arc::clone(&self.service);
            let settings = self.replica.settings.clone();
            let secrets = move || {
                let settings = settings.borrow().clone();
                let escrowed = Escrowed::new(&bundle, &orders.borrow(), settings, &service, &service.operator_key.get(), &location, founded);
                keys::encode(&escrowed).to_vec().into()
            };
            let escrow = Escrow { service: backups.service.clone(), recipient: backups.recipient(), secrets: Box::new(secrets) };
            Arc::new(backups.archiver(self, archive, escrow))
        };
        Some(Arc::clone(self.archiver.lock().get_or_insert_with(start)))
    }

    /// Archives until it is dropped.
    pub(super) async fn archive(&self) {
        while let Some((archiver, backups)) = self.ensure_archiver().zip(self.service.backups.as_ref()) {
            tokio::select! {
                _ = async { tokio::join!(archiver.run(), own_bucket::run(backups, self)) } => break,
                () = self.follow_upload_wait() => {}
                () = self.reclaim(backups, &archiver) => {}
                () = backups.recipient_replaced(archiver.recipient()) => {}
            }
            *self.archiver.lock() = None;
        }
        std::future::pending().await
    }

    /// Never returns.
    async fn follow_upload_wait(&self) {
        let mut settings = self.replica.settings.clone();
        loop {
            self.archiver().into_iter().chain(self.copy_archiver()).for_each(|archiver| archiver.set_cut_after(self.upload_wait()));
            if settings.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Uploads what is still waiting, before a leader stops. There may be no next leader to do it.
    pub fn archive_last_changes(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let leads = self.replica.store.leadership().borrow().leader == Some(self.replica.id.replica);
            let has_state = || self.replica.group.load().is_ok() && !wheelhouse_objects::frozen::is_frozen(&self.replica.store.snapshot());
            let Some(archiver) = self.archiver().filter(|_| leads && has_state()) else { return };
            let uploads = async { tokio::join!(self.try_flush(Some(archiver), LAST_UPLOAD), self.try_flush(self.copy_archiver(), LAST_UPLOAD)) };
            // The process is ending, so even an upload that advances is cut off. The replicas keep the changes.
            if tokio::time::timeout(LAST_UPLOAD, uploads).await.is_err() {
                tracing::warn!(replica = %self.replica.id, "timed out archiving the last changes");
            }
        })
    }

    /// Returns once the archive, if there is one, has the present state. The error is for the tenant.
    pub fn archive_present(&self, service_has_archive: bool) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let Some(archiver) = self.ensure_archiver() else {
                // The service may have an archive that this host was started without.
                return if service_has_archive { Err("the leader's host cannot archive them first".to_owned()) } else { Ok(()) };
            };
            let uploaded = archiver.flush_unless_stalled(PRESENT_UPLOAD).await.ok_or("timed out archiving them first")?;
            uploaded.map_err(|error| format!("failed to archive them first: {}", for_tenant(error)))
        })
    }

    /// Gives up if the bucket does not answer within `limit`.
    pub(super) async fn try_flush(&self, archiver: Option<Arc<Archiver>>, limit: Duration) {
        let Some(archiver) = archiver else { return };
        match archiver.flush_unless_stalled(limit).await {
            Some(Ok(())) => {}
            Some(Err(error)) => tracing::warn!(replica = %self.replica.id, error = error.detailed(), "failed to archive the last changes"),
            None => tracing::warn!(replica = %self.replica.id, "timed out archiving the last changes"),
        }
    }

    /// Returns once this group was superseded and has been founded again. That happens when all hosts return to a copy of their data, and the
    /// cluster was undeleted or rebuilt after the copy was made.
    async fn reclaim(&self, backups: &Backups, archiver: &Archiver) {
        if self.replica.id.cluster.is_system() {
            return std::future::pending().await;
        }
        loop {
            archiver.superseded().await;
            tokio::time::sleep(RECLAIM_PAUSE).await;
            match Box::pin(self.found_again(backups)).await {
                Ok(()) => return tracing::warn!(cluster = %self.replica.id.cluster, "took the archive back from a group that no longer exists"),
                Err(error) => {
                    tracing::debug!(cluster = %self.replica.id.cluster, error = format!("{error:#}"), "left the archive to the later group")
                }
            }
        }
    }

    /// Only the group that the system cluster names may do this, and only if that system cluster is not superseded itself.
    async fn found_again(&self, backups: &Backups) -> anyhow::Result<()> {
        let (theirs, of_service) = (backups.bucket.founding(&self.replica.id.cluster).await?, backups.bucket.founding(&ClusterId::system()).await?);
        let replicas = self.service.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
        let own: ControlPlaneReplica = replicas.get(&ControlPlaneReplica::object_name(&self.replica.id.cluster, self.replica.id.replica)).await?;
        ensure!(!own.is_deleting() && (!own.spec.suspended || own.spec.moving), "this group was given up");
        // A recovered system cluster starts above its founding, which an earlier one never reaches.
        ensure!(own.metadata.resource_version.unwrap_or_default().parse::<u64>()? >= of_service, "the service was recovered on other hosts");

        let from = keys::read::<Founded>(&self.replica.store.snapshot(), FOUNDED).map_or(Point::default(), |founded| founded.from);
        let founded = Founded { from, revision: u64::try_from(self.service.clock.now().as_micros())?.max(theirs + 1), time: None, oldest_copy: None };
        let term = self.replica.store.leadership().borrow().term;
        Ok(Loader { store: &*self.replica.store, fence: Fence { term } }.commit(Txn::default().put(FOUNDED, keys::encode(&founded))).await?)
    }
}

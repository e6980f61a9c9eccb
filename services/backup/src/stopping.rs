//! The last upload of a cluster that is being suspended or deleted.
//!
//! Its replicas run without clients and controllers. The leader uploads what is left, and reports the result. The fleet stops the replicas
//! only then; `wheelhouse_fleet::cluster::archiving` has that side.
//!
//! A recovered cluster first loads its state, or the bucket would be its only copy until a resume.

use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_archive::{Archive, ArchiveError};
use wheelhouse_base::Revision;
use wheelhouse_fleet::cluster::NO_ARCHIVE;
use wheelhouse_fleet::cluster::archiving::ReplicaReport;
use wheelhouse_kinds::fleet::cluster::backup::{OriginKind, RestorePhase};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::frozen::is_frozen;
use wheelhouse_store::ReadError;

use crate::keys::{self, FOUNDED, FROZEN, Marker};
use crate::{Hooks, Replica, ReplicaBackup, Restorer};

const RETRY: Duration = Duration::from_secs(1);

/// The tenant's own bucket gets one attempt: its settings may be wrong for good. It ends when the bucket is silent for this long.
const COPY_TIMEOUT: Duration = Duration::from_secs(10);

/// A result is checked again this often while other replicas keep the cluster from stopping.
const REFRESH: Duration = Duration::from_secs(60);

/// How long a recovered cluster waits to begin a load that it has read. A deletion does not prepare
/// the members for the state's minor.
const PREPARE_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs for the length of one leadership.
pub fn upload_last_changes<'a>(backup: &'a ReplicaBackup, hooks: &'a dyn Hooks) -> BoxFuture<'a, ()> {
    Box::pin(upload_and_report(backup, hooks))
}

async fn upload_and_report(backup: &ReplicaBackup, hooks: &dyn Hooks) {
    let replica = &backup.replica;
    *backup.archiver.lock() = None;
    *backup.last_upload.lock() = None;
    let unloaded = Box::pin(load_recovered(backup, hooks)).await.err();
    let is_whole = is_whole(replica, &replica.store.snapshot());
    let archiving = async {
        if is_whole {
            Box::pin(backup.archive()).await;
        }
    };
    let reporting = async {
        loop {
            let revision = replica.group.revision();
            let result = Box::pin(upload(backup, hooks, is_whole)).await.map(|report| match (report, &unloaded) {
                (ReplicaReport::Complete, Some(cause)) => ReplicaReport::Incomplete(format!("the replicas could not load the archive: {cause}")),
                (report, _) => report,
            });
            let has_failed = result.is_err();
            report(backup, hooks, revision, result.unwrap_or_else(|error| ReplicaReport::Failing(error.to_string())));
            if has_failed {
                sleep(RETRY).await;
            } else if let Err(ReadError::Stopped) = replica.store.wait_for(revision + 1, REFRESH).await {
                return;
            }
        }
    };
    tokio::join!(archiving, reporting);
}

/// Waits while the bucket is away. Fails with the cause if the state cannot be loaded.
async fn load_recovered(backup: &ReplicaBackup, hooks: &dyn Hooks) -> Result<(), String> {
    let replica = &backup.replica;
    let is_recovered = replica.orders().borrow().origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Recovery);
    if !is_recovered || replica.store.snapshot().get(FOUNDED.as_bytes()).is_some() {
        return Ok(());
    }
    let term = replica.store.leadership().borrow().term;
    let restorer = Restorer::new(backup, hooks, term);
    let mut loading = restorer.settle();
    let mut read_at = None;
    while timeout(RETRY, &mut loading).await.is_err() {
        let Some(status) = backup.restore.lock().clone().filter(|status| !status.message.is_empty()) else { continue };
        let is_stuck = status.restored.is_some() && read_at.get_or_insert_with(Instant::now).elapsed() >= PREPARE_TIMEOUT;
        if status.phase == RestorePhase::Failed || is_stuck {
            return Err(status.message);
        }
        report(backup, hooks, replica.group.revision(), ReplicaReport::Failing(status.message));
    }
    Ok(())
}

fn report(backup: &ReplicaBackup, hooks: &dyn Hooks, revision: Revision, report: ReplicaReport) {
    *backup.last_upload.lock() = Some((revision, report));
    hooks.report_changed();
}

/// False for a group that has not loaded its origin, or whose records are being replaced. It has acknowledged no write that the archive lacks.
pub(crate) fn is_whole(replica: &Replica, state: &Snapshot) -> bool {
    let is_loaded =
        replica.orders().borrow().origin.as_ref().is_none_or(|origin| origin.kind == OriginKind::Import) || state.get(FOUNDED.as_bytes()).is_some();
    is_loaded && (!is_frozen(state) || matches!(keys::read(state, FROZEN), Some(Marker::Archiving)))
}

async fn upload(backup: &ReplicaBackup, hooks: &dyn Hooks, is_whole: bool) -> Result<ReplicaReport, ArchiveError> {
    let Some(archive) = &backup.archive else { return Ok(ReplicaReport::Missing(NO_ARCHIVE.to_owned())) };
    let Some(archiver) = is_whole.then(|| backup.ensure_archiver()).flatten() else { return inspect(archive).await };
    archiver.flush().await?;
    tokio::join!(backup.try_flush(backup.copy_archiver(), COPY_TIMEOUT), hooks.finish_audit());
    Ok(ReplicaReport::Complete)
}

async fn inspect(archive: &Archive) -> Result<ReplicaReport, ArchiveError> {
    let catalog = archive.catalog().await?;
    Ok(match catalog.end() {
        None => ReplicaReport::Missing("nothing is archived".to_owned()),
        Some(end) if archive.holds(&catalog, end.revision).await? => ReplicaReport::Complete,
        Some(_) => ReplicaReport::Incomplete("a piece of the latest state is missing from the bucket".to_owned()),
    })
}

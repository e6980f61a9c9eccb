//! Asks a cluster for the upload of its last changes, and waits for it. A clone does that with its source.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_archive::{Archive, CUT_AFTER};
use wheelhouse_base::{ClusterId, Moment, Point, Revision};
use wheelhouse_client::ListOptions;
use wheelhouse_fleet::effects::write_proof;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_pki::ClusterBundle;

use crate::past::for_tenant;
use crate::{Replica, Service};

/// Between listings while a clone waits for its source's upload. The pauses grow with the wait.
const UPLOAD_PAUSE: Duration = Duration::from_millis(100);
const MAX_UPLOAD_PAUSE: Duration = Duration::from_secs(5);

/// How long a source whose archive has advanced may take for its next segment.
const SEGMENT_TIMEOUT: Duration = Duration::from_secs(300);

/// A replica's own cluster as the source. After a restart, a replica finds a time only in the archive.
pub(crate) struct Own {
    /// Its client may hold the API server, which holds this.
    service: Weak<Service>,
    bundle: Arc<ClusterBundle>,
    settings: watch::Receiver<ClusterSettings>,
}

impl Own {
    pub fn new(service: &Arc<Service>, replica: &Replica) -> Self {
        Self { service: Arc::downgrade(service), bundle: Arc::clone(&replica.bundle), settings: replica.settings.clone() }
    }

    /// Returns whether the archive now has `moment`. It asks only if changes wait longer than by default.
    pub async fn upload(&self, archive: &Archive, moment: Moment) -> bool {
        let waits_long =
            |service: &Arc<Service>| service.timers().of_cluster(&self.bundle.cluster, &self.settings.borrow()).archive_upload() > CUT_AFTER;
        let Some(service) = self.service.upgrade().filter(waits_long) else { return false };
        Box::pin(await_upload(&service, archive, &self.bundle, moment)).await.is_ok()
    }
}

/// Waits until the source has archived every write that it acknowledged before now, as far as `moment` needs them.
pub async fn await_upload(service: &Service, archive: &Archive, source: &ClusterBundle, moment: Moment) -> Result<(), RecallError> {
    let end = || async { archive.catalog().await.map(|catalog| catalog.end().unwrap_or_default()).map_err(for_tenant) };
    let is_archived = |end: Point| match moment {
        Moment::Latest => false,
        Moment::Time(time) => time <= end.time,
        Moment::Revision(revision) => revision <= end.revision,
    };
    let archived = end().await?;
    if is_archived(archived) || has_stopped(service, &source.cluster).await? {
        return Ok(());
    }
    let deadline = Instant::now() + 2 * CUT_AFTER;
    let proof = write_proof(source, &service.endpoint, format!("{}.{}", source.cluster, service.base_domain), service.clock.now());
    let Ok(Ok(written)) = timeout(CUT_AFTER, proof).await else {
        let advice = format!("moments up to {archived} can be cloned without it");
        return Err(RecallError::Unavailable(format!("waiting for the source, which may have changes that are not archived; {advice}")));
    };
    await_revision(|| async { Ok(end().await?.revision) }, archived.revision, written, deadline).await
}

/// Waits beyond `deadline` while the archive's end advances. Another attempt would wait for a later write, which a source that lags never reaches.
async fn await_revision<F: Future<Output = Result<Revision, RecallError>>>(
    end: impl Fn() -> F,
    mut archived: Revision,
    wanted: Revision,
    mut deadline: Instant,
) -> Result<(), RecallError> {
    let began = Instant::now();
    loop {
        let reached = end().await?;
        if reached >= wanted {
            return Ok(());
        }
        if reached > archived {
            archived = reached;
            deadline = Instant::now() + SEGMENT_TIMEOUT;
        }
        if Instant::now() >= deadline {
            return Err(RecallError::Unavailable("waiting for the source's latest changes to be archived".to_owned()));
        }
        sleep((began.elapsed() / 50).clamp(UPLOAD_PAUSE, MAX_UPLOAD_PAUSE)).await;
    }
}

/// The fleet stops a cluster's replicas only after their last upload.
async fn has_stopped(service: &Service, cluster: &ClusterId) -> Result<bool, RecallError> {
    let options = ListOptions { field_selector: format!("spec.clusterID={cluster}"), ..ListOptions::default() };
    let listed = service.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE).items::<ControlPlaneReplica>(&options).await;
    let replicas = listed.map_err(|error| RecallError::Unavailable(format!("failed to list the source's replicas: {error}")))?;
    Ok(replicas.iter().all(|replica| replica.is_deleting() || (replica.spec.suspended && !replica.spec.moving)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clone_waits_for_a_source_whose_uploads_advance_but_not_for_one_that_is_stuck() {
        let began = Instant::now();
        let each_minute = || async { Ok((began.elapsed().as_secs() + 55) / 60) };
        assert!(await_revision(each_minute, 0, 20, began + 2 * CUT_AFTER).await.is_ok());

        let began = Instant::now();
        assert!(await_revision(|| async { Ok(0) }, 0, 20, began + 2 * CUT_AFTER).await.is_err());
        assert_eq!(began.elapsed().as_secs(), 10);
    }
}

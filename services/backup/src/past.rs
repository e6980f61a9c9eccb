//! A cluster's past states: from the store's own history where that reaches, and else from the archive.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use wheelhouse_archive::{Archive, ArchiveError, Archiver, Committed, Selection, Timeline};
use wheelhouse_base::{Clock, ClusterId, Moment, Point, Revision, Timestamp, rfc3339};
use wheelhouse_fleet::names::CLUSTER_ADMINS_GROUP;
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE};
use wheelhouse_maintenance::backup::{BackupStatus, Past, RecallError, Recalled, Visit};
use wheelhouse_maintenance::volume_copies::Copies;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::frozen::is_frozen;
use wheelhouse_runtime::budget::Account;
use wheelhouse_store::Store;

use crate::volumes::VolumeBackups;
use crate::{NO_ARCHIVE, source, urgency};

/// A client's clock may be ahead by this much, and "now" still means the present.
const CLOCK_TOLERANCE: std::time::Duration = std::time::Duration::from_secs(5);

/// Shorter than the timeouts of clients, which would blame the API server.
const LISTING_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(15);

pub struct ClusterPast {
    pub cluster: ClusterId,
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub timeline: Timeline,
    pub archive: Option<Archive>,
    /// Pays for records that the store no longer has.
    pub transit: Account,
    pub(crate) volumes: Arc<VolumeBackups>,
    pub(crate) source: source::Own,
}

#[async_trait]
impl Past for ClusterPast {
    async fn status(&self) -> Result<BackupStatus, RecallError> {
        let Some(archive) = &self.archive else { return Ok(BackupStatus::default()) };
        let catalog = in_time(archive.catalog()).await?;
        let (state, now, mut spans) = (self.store.snapshot(), self.clock.now(), catalog.spans());
        let archived = spans.last().map_or(0, |span| span.to.revision);
        let waiting_since = self.first_change_after(archived, &state).map(|change| change.latest);
        // While only heartbeats wait, the last archived state is the present one.
        if let Some(last) = spans.last_mut().filter(|_| waiting_since.is_none()) {
            last.to.time = last.to.time.max(now);
        }
        Ok(BackupStatus { enabled: true, spans, lag_seconds: waiting_since.map_or(0.0, |since| now.since(since).as_secs_f64()) })
    }

    async fn recall(&self, moment: Moment, prefixes: &[Bytes]) -> Result<Recalled, RecallError> {
        self.recall_charging(moment, prefixes, Some(&self.transit)).await
    }

    async fn replay(&self, after: Revision, until: Revision, visit: &mut Visit<'_>) -> Result<(), RecallError> {
        let Some(archive) = &self.archive else { return Ok(()) };
        archive.changes(after, until, visit).await.map_err(for_tenant)
    }

    fn copies(&self) -> Option<&dyn Copies> {
        self.archive.as_ref().map(|_| &*self.volumes as &dyn Copies)
    }
}

impl ClusterPast {
    pub async fn recall_charging(&self, moment: Moment, prefixes: &[Bytes], account: Option<&Account>) -> Result<Recalled, RecallError> {
        check_not_future(moment, self.clock.now())?;
        let present = self.store.barrier().await.map_err(|error| RecallError::Unavailable(error.to_string()))?;
        match self.in_history(moment, &present) {
            // After a restart, only the archive knows when a revision was committed.
            Some(recalled) if self.lacks_time(moment, &present) => {
                let archived = tokio::time::timeout(LISTING_TIMEOUT, self.in_archive(moment, prefixes, account, &present)).await;
                Ok(archived.ok().and_then(Result::ok).unwrap_or(recalled))
            }
            Some(recalled) => Ok(recalled),
            None => self.in_archive(moment, prefixes, account, &present).await,
        }
    }

    fn lacks_time(&self, moment: Moment, present: &Snapshot) -> bool {
        matches!(moment, Moment::Revision(revision) if revision < present.revision() && !self.timeline.committed(revision).is_exact())
    }

    async fn in_archive(&self, moment: Moment, prefixes: &[Bytes], account: Option<&Account>, present: &Snapshot) -> Result<Recalled, RecallError> {
        let archive = self.archive.as_ref().ok_or_else(|| RecallError::Unreachable(format!("cannot restore {moment}: {NO_ARCHIVE}")))?;
        let mut has_asked = false;
        loop {
            let recalled = archive.recall(moment, &Selection { prefixes, present: Some(present), account }).await.map_err(for_tenant)?;
            let point = recalled.point;
            // The archive answers every later time with its last state, but the cluster may have changed before that time.
            let has_changed_before =
                |time| time > point.time && self.first_change_after(point.revision, present).is_some_and(|change| !change.is_after(time));
            if !matches!(moment, Moment::Time(time) if recalled.is_last && has_changed_before(time)) {
                return Ok(Recalled { point, state: recalled.state, charge: recalled.charge });
            }
            drop(recalled);
            if std::mem::replace(&mut has_asked, true) || !self.source.upload(archive, moment).await {
                return Err(RecallError::Unavailable(format!("cannot restore {moment} yet: changes after {point} are not archived")));
            }
        }
    }

    fn first_change_after(&self, archived: Revision, state: &Snapshot) -> Option<Committed> {
        Archiver::first_change_after(archived, state, &self.timeline, urgency::of)
    }

    fn in_history(&self, moment: Moment, present: &Snapshot) -> Option<Recalled> {
        // Marks the newest revision, so that a time after it finds it.
        let latest = Point { revision: present.revision(), time: self.timeline.time_of(present.revision()) };
        let point = match moment {
            Moment::Latest => latest,
            Moment::Time(time) => self.timeline.point_at(time).map(|point| if point.revision > latest.revision { latest } else { point })?,
            Moment::Revision(revision) if revision > latest.revision => return None,
            Moment::Revision(revision) => Point { revision, time: self.timeline.time_of(revision) },
        };
        // A frozen state may be half restored, and one from the first moments lacks what every cluster has.
        let is_whole = |state: &Snapshot| !is_frozen(state) && (point.revision == latest.revision || has_first_objects(state, &self.cluster));
        let state = present.at(point.revision).ok().filter(is_whole)?;
        Some(Recalled { point, state: state.without_history(), charge: None })
    }
}

/// Whether a cluster has been through its first leader's bootstrap, as of a state: the last object of each part is there.
pub fn has_first_objects(snapshot: &Snapshot, cluster: &ClusterId) -> bool {
    let last = if cluster.is_system() {
        format!("/registry/{GROUP}/clusters/{SYSTEM_NAMESPACE}/{}", ClusterId::SYSTEM)
    } else {
        format!("/registry/rbac.authorization.k8s.io/clusterrolebindings/{CLUSTER_ADMINS_GROUP}")
    };
    wheelhouse_apiserver::bootstrap::is_done(snapshot) && snapshot.get(last.as_bytes()).is_some()
}

async fn in_time<T>(listing: impl Future<Output = Result<T, ArchiveError>>) -> Result<T, RecallError> {
    let listed = tokio::time::timeout(LISTING_TIMEOUT, listing).await;
    listed.map_err(|_| RecallError::Unavailable("the backup bucket does not answer".to_owned()))?.map_err(for_tenant)
}

pub fn check_not_future(moment: Moment, now: Timestamp) -> Result<(), RecallError> {
    match moment {
        Moment::Time(time) if time > now.plus(CLOCK_TOLERANCE) => {
            Err(RecallError::Unreachable(format!("cannot restore {moment}: it is in the future; the time is {}", rfc3339(now))))
        }
        _ => Ok(()),
    }
}

pub fn for_tenant(error: ArchiveError) -> RecallError {
    match error {
        ArchiveError::Unreachable { .. } | ArchiveError::Damaged { .. } => RecallError::Unreachable(error.to_string()),
        ArchiveError::TooLarge { .. } => RecallError::TooLarge(error.to_string()),
        _ => {
            tracing::warn!(error = error.detailed(), "failed to read an archive");
            RecallError::Unavailable(error.to_string())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn hanging_listing_blames_the_bucket() {
        assert_eq!(in_time::<()>(std::future::pending()).await.unwrap_err().to_string(), "the backup bucket does not answer");
    }
}

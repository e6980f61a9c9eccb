//! Loads the first state of a new Raft group: a clone, an undeleted cluster, or one whose replicas were lost.

use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::{Archive, Bucket, Recalled, Selection};
use wheelhouse_base::{Moment, Point, Revision, Timestamp};
use wheelhouse_kinds::fleet::annotations::UNDELETED;
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind, RestoreStatus};
use wheelhouse_kinds::fleet::cluster::settings::table::FILL_VOLUMES;
use wheelhouse_kinds::time::api_time;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_schema::Minor;

use super::minors::may_load;
use super::step::{Ending, running};
use super::{Delay, Restorer};
use crate::keys::{self, FOUNDED, FROZEN, Founded, Marker};
use crate::past::{check_not_future, for_tenant};
use crate::rules::{self, Records};
use crate::volumes::{self, Sources};
use crate::{NO_ARCHIVE, recover, source};

/// An operator may put a missing piece back, or raise the quota.
const RETRY_FAILED: Duration = Duration::from_secs(60);

/// More revisions than a group can have made since its last upload.
const UNARCHIVED_REVISIONS: Revision = 1 << 32;

impl Restorer<'_> {
    /// Returns whether it loaded the origin. It does not return while that fails: an empty cluster must never pass for the old one.
    pub(super) async fn found(&self) -> bool {
        let origin = self.replica.orders().borrow().origin.clone();
        if origin.as_ref().is_none_or(|origin| origin.kind == OriginKind::Import) {
            self.found_minor().await;
        }
        let Some(origin) = origin else { return false };
        if origin.kind == OriginKind::Import {
            self.persist("open the import", None, || wheelhouse_maintenance::import::open(&*self.replica.store)).await;
            return false;
        }
        let id = origin.id();
        let done = keys::read::<Founded>(&self.state(), FOUNDED);
        let founded = match done {
            Some(founded) => founded,
            None => Box::pin(self.load_origin(&origin, &id)).await,
        };
        if self.replica.id.cluster.is_system() {
            recover::remove_seed(&self.backup.service.data_dir);
        }
        let status = Ending::Restored { target: founded.from, message: String::new() }.status(&id);
        self.report(RestoreStatus { oldest_copy: founded.oldest_copy.map(api_time), ..status });
        done.is_none()
    }

    async fn load_origin(&self, origin: &Origin, id: &str) -> Founded {
        self.report(running(id, None, String::new()));
        let begun = if let Some(Marker::Founding { founded }) = keys::read(&self.state(), FROZEN) { Some(founded) } else { None };
        let moment = begun.map_or(origin.at, |founded| Moment::Revision(founded.from.revision));
        let mut delay = Delay::new();
        let (from, minor, wanted, oldest_copy) = loop {
            let error = match self.read_origin(origin, moment).await {
                Ok(read) => break read,
                Err(error) => error,
            };
            if delay.note(&error) {
                tracing::warn!(cluster = %self.replica.id.cluster, kind = ?origin.kind, %error, "failed to read the cluster's origin; retrying");
            }
            if let RecallError::Unavailable(reason) = error {
                self.report(running(id, None, reason));
                delay.pause().await;
            } else {
                self.report(Ending::Failed { reason: error.to_string() }.status(id));
                sleep(RETRY_FAILED).await;
            }
        };
        if !may_load(&self.replica.orders().borrow(), minor) {
            self.report(running(id, Some(from), format!("waiting for all replicas to prepare for Kubernetes {minor}")));
            self.hooks.announce_minor(minor);
            // The replica holds a sender, so the wait cannot fail.
            let _ = self.replica.orders().wait_for(|orders| may_load(orders, minor)).await;
        }
        let sources = if origin.kind == OriginKind::Clone { Sources::of(&wanted) } else { Sources::default() };
        if !sources.is_empty() {
            self.report(running(id, Some(from), "duplicating the copies of the source's volumes".to_owned()));
            self.persist("duplicate the copies of volumes", Some(id), || Box::pin(self.backup.volumes.adopt(&sources, from.revision))).await;
        }
        self.report(running(id, Some(from), String::new()));
        // No audit log is written before the system cluster has its accounts and clusters.
        if let Some(backups) = self.backup.service.backups.as_ref().filter(|_| self.replica.id.cluster.is_system()) {
            backups.note_move(self.backup.service.clock.now());
            self.persist("raise the audit logs' sequences", Some(id), || backups.claim()).await;
        }
        let _unlimited = self.lift_quota();
        let founded = begun.unwrap_or(if origin.kind == OriginKind::Clone {
            Founded { from, revision: 0, time: None, oldest_copy }
        } else {
            rebuilt(from, self.backup.service.clock.now())
        });
        let mut begin = Txn::default().put(FROZEN, keys::encode(&Marker::Founding { founded }));
        // Before any object, because a replica reports its minor as soon as it has the objects that every cluster has.
        if let Some(record) = wanted.get(wheelhouse_objects::version::KEY.as_bytes()) {
            begin = begin.put(wheelhouse_objects::version::KEY, record.value.clone());
        }
        self.persist("freeze the API", Some(id), || self.loader.commit(begin.clone())).await;
        if self.state().revision() < founded.revision {
            self.persist("raise the revision", Some(id), || self.replica.store.commit(Command::Rebase { revision: founded.revision })).await;
        }
        self.persist("load the records", Some(id), || self.load(&wanted)).await;
        self.persist("compact the history", Some(id), || self.loader.compact()).await;
        let mut finish = self.record_rebuild(origin, from).await.put(FOUNDED, keys::encode(&founded)).delete(FROZEN);
        if !sources.is_empty() {
            finish = finish.put(volumes::MARKER, "");
        }
        self.persist("unfreeze the API", Some(id), || self.loader.commit(finish.clone())).await;
        tracing::info!(cluster = %self.replica.id.cluster, kind = ?origin.kind, %from, "loaded the cluster from an archive");
        founded
    }

    async fn read_origin(&self, origin: &Origin, moment: Moment) -> Result<(Point, Minor, Records, Option<Timestamp>), RecallError> {
        check_not_future(moment, self.backup.service.clock.now())?;
        let archive = match origin.source.as_ref().filter(|source| **source != self.replica.id.cluster) {
            None => self.own_archive()?,
            Some(original) => {
                let bundle = self.hooks.bundle_of(original).await.map_err(RecallError::Unavailable)?;
                let archive = self.backup.service.backups.as_ref().ok_or_else(no_archive)?.archive(&bundle, &self.replica.server);
                source::await_upload(&self.backup.service, &archive, &bundle, moment).await?;
                archive
            }
        };
        let Recalled { point, state, .. } = archive.recall(moment, &Selection::default()).await.map_err(for_tenant)?;
        let select = if origin.kind == OriginKind::Clone { rules::clone } else { rules::recovery };
        let mut wanted = self.replica.server.cpu().compute("archive", || select(&state)).await;
        if origin.kind == OriginKind::Clone && self.replica.settings.borrow().read(&FILL_VOLUMES) {
            self.replica.server.cpu().compute("archive", || rules::fill_claims(&mut wanted, &state)).await;
        }
        let of_groups = self.replica.server.cpu().compute("archive", || rules::nodes_of_groups(&wanted)).await;
        if !of_groups.is_empty() && self.own_annotation(UNDELETED).await == Some(origin.id()) {
            // Their machines ended with the cluster. The garbage collector removes their Leases.
            self.replica.server.cpu().compute("archive", || rules::drop_those_on(&mut wanted, &of_groups)).await;
            wanted.retain(|key, _| !of_groups.contains(key));
        }
        let minor = self.choose_minor(origin, point, &state, &mut wanted).await?;
        if origin.kind == OriginKind::Clone {
            self.check_quota(&wanted).map_err(|error| RecallError::TooLarge(error.to_string()))?;
        }
        let oldest_copy = self.replica.server.cpu().compute("archive", || rules::oldest_copy(&wanted, &state)).await;
        Ok((point, minor, wanted, oldest_copy))
    }

    /// The system cluster starts from the state that `init --recover` prepared.
    fn own_archive(&self) -> Result<Archive, RecallError> {
        if !self.replica.id.cluster.is_system() {
            return self.backup.archive.clone().ok_or_else(no_archive);
        }
        let seed = Bucket::open(&recover::seed_folder(&self.backup.service.data_dir)).map_err(|error| RecallError::Unavailable(error.to_string()))?;
        Ok(Archive::new(seed, self.replica.id.cluster.clone(), &self.replica.bundle.archive_keys()))
    }
}

/// Starts above every revision that an earlier group of the cluster has answered, without knowing how far it came: no group makes one per
/// microsecond.
fn rebuilt(from: Point, now: Timestamp) -> Founded {
    let revision = u64::try_from(now.as_micros()).unwrap_or(0).max(from.revision + UNARCHIVED_REVISIONS);
    Founded { from, revision, time: Some(now), oldest_copy: None }
}

fn no_archive() -> RecallError {
    RecallError::Unreachable(NO_ARCHIVE.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn group_that_is_rebuilt_twice_in_an_hour_vouches_for_no_future_time() {
        let at = |seconds: i64| Timestamp::from_secs(1_800_000_000 + seconds);
        let first = rebuilt(Point { revision: 7, time: at(0) }, at(1));
        let second = rebuilt(Point { revision: first.revision, time: at(2) }, at(3));
        assert_eq!(second.revision, first.revision + UNARCHIVED_REVISIONS);
        assert_eq!(second.rebuilt_from(), Some(Point { revision: first.revision, time: at(3) }));
    }

    #[test]
    fn founding_of_an_earlier_release_has_no_time() {
        let stored = serde_json::json!({"from": Point::default(), "revision": 1_800_000_000_000_000_u64});
        assert_eq!(serde_json::from_value::<Founded>(stored).unwrap().rebuilt_from(), None);
    }
}

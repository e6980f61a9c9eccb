//! A cluster's Kubernetes minor on its host.
//!
//! ```text
//! every replica:  order ─▶ its file gets the newer format ─▶ status.prepared        record applied ─▶ status.version
//! the leader:     allPrepared ─▶ driver.rs performs the steps of step.rs ─▶ the controllers restart under the new minor
//! ```
//!
//! A replica watches the record only while its orders name another minor than the one it has. Otherwise nothing here reads an unloaded store,
//! and no write wakes anything here.

mod driver;
mod step;

use parking_lot::Mutex;
use tokio::sync::Notify;
use wheelhouse_backup::keys;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_kinds::fleet::cluster::upgrade::{AppliedVersion, UpgradeStatus};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_kinds::time::api_time;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_objects::version::{KEY, Record};
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use crate::host::Host;
use crate::replica::Replica;

pub(crate) use driver::Upgrader;

/// What one replica knows about its cluster's minor.
#[derive(Default)]
pub(crate) struct Versions {
    /// `None` until the replica has caught up.
    applied: Mutex<Option<Applied>>,
    /// Of this replica's latest leadership.
    order: Mutex<Option<Box<UpgradeStatus>>>,
    /// Wakes the leader's controllers.
    changed: Notify,
}

/// The version record as a replica has applied it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Applied {
    minor: Minor,
    revision: Revision,
    rollback_until: Option<Timestamp>,
}

impl Applied {
    /// `None` if a newer build wrote the record.
    fn of(state: &Snapshot) -> Option<Self> {
        let record = Record::of(state).ok()?;
        let revision = state.get(KEY.as_bytes()).map_or(0, |stored| stored.mod_revision);
        Some(Self { minor: record.minor, revision, rollback_until: record.rollback_until() })
    }

    /// The minor other than 1.36 that a build must offer to run this store. A rollback does not wait for members that are down, so its minor
    /// counts for as long as it is possible.
    pub fn other_minor(self, now: Timestamp) -> Option<Minor> {
        let rollback = self.minor.previous().filter(|_| self.rollback_until.is_some_and(|until| now <= until));
        [Some(self.minor), rollback].into_iter().flatten().find(|minor| *minor != Minor::UNRECORDED)
    }

    pub fn status(self) -> AppliedVersion {
        AppliedVersion { minor: self.minor.name().to_owned(), revision: self.revision, rollback_until: self.rollback_until.map(api_time) }
    }
}

impl Versions {
    pub fn applied(&self) -> Option<Applied> {
        *self.applied.lock()
    }

    pub fn order(&self) -> Option<UpgradeStatus> {
        self.order.lock().as_deref().cloned()
    }
}

impl Replica {
    /// Notes the minor of a replica that has caught up. If `orders` name another, returns the revision after which the record may change.
    pub(crate) fn follow_version(&self, host: &Host, orders: &ReplicaSpec) -> Option<Revision> {
        let target = orders.target().parse::<Minor>().unwrap_or_default();
        let is_settled = || self.versions.applied().is_some_and(|applied| applied.minor == target);
        let state = self.store.snapshot_if_loaded().or_else(|| (!is_settled() && self.store.load().is_ok()).then(|| self.store.snapshot()))?;
        self.note_version(host, Applied::of(&state)?);
        (!is_settled()).then(|| state.revision())
    }

    /// Returns when the record may have changed after `revision`, and never without one.
    pub(crate) async fn version_written_after(&self, revision: Option<Revision>) {
        match revision {
            Some(revision) => Box::pin(keys::changed(&self.store, KEY, revision)).await,
            None => std::future::pending().await,
        }
    }

    /// Returns when the API server no longer serves `minor`. Only the leader's controllers may wait here.
    pub(crate) async fn until_minor_differs(&self, minor: Minor) {
        while self.server.minor() == Ok(minor) {
            self.versions.changed.notified().await;
        }
    }

    /// Reports the minor of an origin that is about to be loaded.
    pub(crate) fn announce_first_minor(&self, host: &Host, minor: Minor) {
        self.note_version(host, Applied { minor, revision: 0, rollback_until: None });
    }

    fn note_version(&self, host: &Host, new: Applied) {
        let mut applied = self.versions.applied.lock();
        // Two tasks of a leader read the store, and the slower one may have the older state.
        if applied.is_some_and(|old| old == new || old.revision > new.revision) {
            return;
        }
        *applied = Some(new);
        drop(applied);
        self.versions.changed.notify_one();
        host.report_now();
        if new.revision > 0 {
            // The replica's file may need another format.
            host.reconcile_now();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minor(name: &str) -> Minor {
        name.parse().unwrap()
    }

    #[test]
    fn store_needs_another_minor_while_it_has_one_or_can_be_rolled_back_to_one() {
        let needs = |name: &str, until: Option<i64>| {
            let applied = Applied { minor: minor(name), revision: 7, rollback_until: until.map(Timestamp::from_secs) };
            applied.other_minor(Timestamp::from_secs(100)).map(Minor::name)
        };
        assert_eq!([needs("v1.36", None), needs("v1.36", Some(99))], [None, None]);
        assert_eq!([needs("v1.35", None), needs("v1.36", Some(100)), needs("v1.37", Some(100))], [Some("v1.35"), Some("v1.35"), Some("v1.37")]);
    }
}

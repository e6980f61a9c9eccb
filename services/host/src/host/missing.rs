//! Notices that a suspended cluster's replica has lost its data.
//!
//! Such a replica does not start, so no attempt to open it fails. Without this check, replacing one disk after the other would destroy every copy.

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_rocks::GroupId;

use super::Host;
use crate::directory::ReplicaFile;

pub(super) const CAUSE: &str = "it is not in this host's database";

impl Host {
    /// Updates the set of stopped replicas whose data should be in the database and is not.
    pub(super) async fn find_missing_data(&self, files: &BTreeMap<String, ReplicaFile>) {
        let stopped: Vec<_> = files.iter().filter(|(_, file)| file.opened && file.spec.suspended && !file.spec.moving).collect();
        let mut missing = BTreeSet::new();
        if !stopped.is_empty() {
            self.groups.disk().drain().await;
            // A failed read is not a loss. The next round reads again.
            let Ok(present) = self.groups.disk().groups().map(BTreeSet::from_iter) else { return };
            let is_absent = |file: &ReplicaFile| !present.contains(&GroupId::new(file.spec.cluster_id.clone(), file.spec.replica_id));
            missing.extend(stopped.into_iter().filter(|(_, file)| is_absent(file)).map(|(name, _)| name.clone()));
        }
        let before = std::mem::replace(&mut *self.missing.lock(), missing.clone());
        for replica in missing.difference(&before) {
            tracing::error!(replica, why = CAUSE, "replica lost its data and must be replaced");
            self.reported.notify_one();
        }
    }
}

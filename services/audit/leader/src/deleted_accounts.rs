//! Removes what a system replica keeps for deleted accounts: their spools once those are empty, their heads, and their sequencers.
//!
//! It compares them with the store, and so also finds those of accounts that were deleted while the replica was down.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use tokio::time::sleep;
use wheelhouse_archive::shortened;
use wheelhouse_audit_log::LogId;
use wheelhouse_base::ClusterId;
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::Stop;

use crate::{Owner, ReplicaAudit};

/// Longer than a request may run. One that found its account just before the deletion has ended by the next sweep.
pub(super) const INTERVAL: Duration = Duration::from_secs(120);

/// Runs until it is stopped.
pub(super) async fn sweep(audit: Weak<ReplicaAudit>, mut stop: Stop) {
    let sweeping = async {
        let mut deleted = BTreeSet::new();
        loop {
            sleep(shortened(INTERVAL)).await;
            let Some(audit) = audit.upgrade() else { return };
            match audit.sweep(&deleted).await {
                Ok(found) => deleted = found,
                Err(error) => tracing::info!(error = format!("{error:#}"), "failed to remove the audit spools of deleted accounts; retrying"),
            }
        }
    };
    stop.or(sweeping).await;
}

impl ReplicaAudit {
    /// Removes the files of the logs that the last sweep found `deleted`. Returns those that this one finds.
    async fn sweep(&self, deleted: &BTreeSet<LogId>) -> anyhow::Result<BTreeSet<LogId>> {
        let Some(spools) = &self.spools else { return Ok(BTreeSet::new()) };
        if let Some(leading) = self.leading() {
            leading.drop_deleted_sequencers();
        }
        let (owners, heads) = (spools.owners(), self.host.logs_with_heads(&self.replica.id).await?);
        let mut found: BTreeSet<LogId> = owners.iter().map(log_of).chain(heads).collect();
        remove_existing(&mut found, &self.replica.store.snapshot());
        if found.is_empty() {
            return Ok(found);
        }
        // A replica that is behind has not applied every signup.
        let state = self.replica.store.barrier().await?;
        remove_existing(&mut found, &state);
        drop(state);
        let due: BTreeSet<&LogId> = found.intersection(deleted).collect();
        for owner in &owners {
            if due.contains(&log_of(owner)) {
                spools.remove_if_idle(owner).await?;
            }
        }
        for log in due {
            self.host.remove_head(&self.replica.id, log).await?;
        }
        Ok(found)
    }
}

fn remove_existing(logs: &mut BTreeSet<LogId>, system: &Snapshot) {
    for account in Owner::accounts(system) {
        logs.remove(&log_of(&account));
    }
}

fn log_of(owner: &Owner) -> LogId {
    owner.log(&ClusterId::system())
}

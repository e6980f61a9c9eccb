//! Keeps the logs small. A log's own leader merges it, and the system cluster's leader cuts all logs, so idle and suspended clusters stay asleep.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use wheelhouse_audit_log::{Log, LogId};
use wheelhouse_backup::{purge, recover};
use wheelhouse_base::ClusterId;
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::fleet::cluster::backup::UNDELETE_WINDOW;
use wheelhouse_kinds::fleet::limits::Limits;
use wheelhouse_kinds::fleet::{Cluster, GROUP, VERSION, annotations};

use crate::{Leading, Owner};

/// Lets the work of a new leader pass first.
const FIRST_PASS: Duration = Duration::from_secs(10 * 60);
const INTERVAL: Duration = Duration::from_secs(3600);

/// Finding the logs of deleted accounts lists every object of all logs.
const PASSES_PER_PURGE: u64 = 24;

impl Leading {
    /// Merges each log an hour after it has grown, until it is dropped.
    pub(super) async fn merge_logs(&self) {
        loop {
            self.unmerged.wait().await;
            sleep(INTERVAL).await;
            for owner in self.unmerged.take() {
                let log = self.log_of(&owner);
                if let Err(error) = Box::pin(log.merge()).await {
                    tracing::warn!(log = %log.id(), error = error.detailed(), "failed to merge an audit log");
                }
            }
        }
    }

    /// What the system cluster's leader does for the logs of others, until it is dropped.
    pub(super) async fn keep_all_logs(self: &Arc<Self>) {
        tokio::join!(self.expire_logs(), self.close_deleted_logs(), self.log_account_changes());
    }

    /// Applies retention to all logs and measures those of clusters, until it is dropped.
    async fn expire_logs(&self) {
        sleep(FIRST_PASS).await;
        for pass in 0..u64::MAX {
            if let Err(error) = self.expire(pass % PASSES_PER_PURGE == 0).await {
                tracing::warn!(error = format!("{error:#}"), "failed to apply retention to the audit logs; retrying");
            }
            sleep(INTERVAL).await;
        }
    }

    /// One log's failure does not keep the others from being cut.
    async fn expire(&self, purges: bool) -> anyhow::Result<()> {
        let Some(backups) = &self.host.service.backups else { return Ok(()) };
        // Before the accounts, so that a new account's log is not taken for a deleted one's.
        let logs = if purges { Log::accounts(&self.bucket).await? } else { Vec::new() };
        let state = self.replica.store.barrier().await?;
        let (revision, clusters, accounts) = (state.revision(), recover::clusters(&state)?, Owner::accounts(&state));
        drop(state);
        purge::check_ownership_at(backups, revision).await?;
        if !self.bucket.confirms(self.host.now()).await? {
            return Ok(());
        }
        let mut result = Ok(());
        for cluster in clusters.iter().filter(|cluster| !cluster.is_system() && !cluster.is_deleting()) {
            result = result.and(self.expire_cluster(cluster).await);
        }
        let accounts: BTreeSet<LogId> = accounts.iter().map(|account| account.log(&ClusterId::system())).collect();
        for log in &accounts {
            let expired = Log::expire(&self.bucket, log, Limits::default().audit_bytes(), self.host.now()).await;
            result = result.and(expired.map(drop).map_err(anyhow::Error::from));
        }
        // A deleted account's log stays as long as those of its clusters.
        let unused = logs.iter().filter(|(_, written)| self.host.now().since(*written) >= UNDELETE_WINDOW);
        for log in unused.map(|(uid, _)| LogId::account(uid)).filter(|log| !accounts.contains(log)).collect::<Vec<_>>() {
            Log::purge(&self.bucket, &log).await?;
            tracing::info!(%log, "destroyed the audit log of a deleted account");
        }
        result
    }

    /// Also notes the sizes of the log and of the backups on the Cluster, for its account's meter.
    async fn expire_cluster(&self, cluster: &Cluster) -> anyhow::Result<()> {
        let log = LogId::cluster(&cluster.cluster_id());
        let audit = Log::expire(&self.bucket, &log, cluster.spec.limits.audit_bytes(), self.host.now()).await?;
        let archived = self.bucket.archived_bytes(&cluster.cluster_id()).await?;
        let [audit, archived] = [audit >> 30, archived >> 30].map(|gib| (gib > 0).then_some(gib));
        if annotations::AUDIT_GIB.get(&cluster.metadata) != audit || annotations::ARCHIVED_GIB.get(&cluster.metadata) != archived {
            let mut patch = json!({"metadata": {"uid": cluster.uid()}});
            annotations::AUDIT_GIB.set(&mut patch, audit.as_ref());
            annotations::ARCHIVED_GIB.set(&mut patch, archived.as_ref());
            let system = self.loopback();
            system.api(GROUP, VERSION, "clusters", cluster.namespace()).patch::<Value>(cluster.name(), "", PatchKind::Merge, "", &patch).await?;
        }
        Ok(())
    }
}

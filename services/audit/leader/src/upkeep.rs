//! Keeps the logs small. A log's own leader merges it, and the system cluster's leader cuts all logs, so idle and suspended clusters stay asleep.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use wheelhouse_archive::shortened;
use wheelhouse_audit_log::{Log, LogId};
use wheelhouse_backup::{purge, recover};
use wheelhouse_base::ClusterId;
use wheelhouse_client::PatchKind;
use wheelhouse_kinds::fleet::cluster::backup::UNDELETE_WINDOW;
use wheelhouse_kinds::fleet::limits::Limits;
use wheelhouse_kinds::fleet::{Cluster, GROUP, VERSION, annotations};

use crate::visits::Visits;
use crate::{Leading, Owner};

/// Lets the work of a new leader pass first.
const FIRST_PASS: Duration = Duration::from_secs(10 * 60);
const INTERVAL: Duration = Duration::from_secs(3600);

/// Finding the logs of deleted accounts lists every object of all logs.
const PASSES_PER_PURGE: u64 = 24;

/// By a log and its byte limit, so that a changed limit applies at the next pass.
type Schedule = BTreeMap<(LogId, u64), Visits>;

impl Leading {
    /// Merges each log an hour after it has grown, until it is dropped.
    pub(super) async fn merge_logs(&self) {
        loop {
            self.unmerged.wait().await;
            sleep(shortened(INTERVAL)).await;
            for owner in self.unmerged.take() {
                let log = self.log_of(&owner);
                if let Err(error) = Box::pin(log.merge()).await {
                    tracing::warn!(log = %log.id(), error = error.detailed(), "failed to merge an audit log");
                }
                // The system cluster's leader may take a day to notice that the log grows, and readers list the merged segments until they go.
                if let Err(error) = Log::expire(&self.bucket, log.id(), u64::MAX, self.host.now()).await {
                    tracing::debug!(log = %log.id(), error = error.detailed(), "failed to delete the merged segments of an audit log");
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
        sleep(shortened(FIRST_PASS)).await;
        let mut schedule = Schedule::new();
        for pass in 0..u64::MAX {
            if let Err(error) = self.expire(&mut schedule, pass % PASSES_PER_PURGE == 0 || shortened(INTERVAL) < INTERVAL).await {
                tracing::warn!(error = format!("{error:#}"), "failed to apply retention to the audit logs; retrying");
            }
            sleep(shortened(INTERVAL)).await;
        }
    }

    /// One log's failure does not keep the others from being cut.
    async fn expire(&self, schedule: &mut Schedule, purges: bool) -> anyhow::Result<()> {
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
        let accounts: BTreeSet<LogId> = accounts.iter().map(|account| account.log(&ClusterId::system())).collect();
        let clusters = clusters.iter().filter(|cluster| !cluster.is_system() && !cluster.is_deleting());
        let mut all: Vec<_> =
            clusters.map(|cluster| (LogId::cluster(&cluster.cluster_id()), cluster.spec.limits.audit_bytes(), Some(cluster))).collect();
        all.extend(accounts.iter().map(|log| (log.clone(), Limits::default().audit_bytes(), None)));
        let (mut result, mut before) = (Ok(()), std::mem::take(schedule));
        for (log, max_bytes, cluster) in all {
            let key = (log, max_bytes);
            let mut visits = before.remove(&key).unwrap_or_else(|| Visits::at_once(Instant::now()));
            if visits.expiry <= Instant::now() {
                result = result.and(self.visit(&key.0, max_bytes, cluster, &mut visits).await);
            }
            schedule.insert(key, visits);
        }
        // A deleted account's log stays as long as those of its clusters.
        let unused = logs.iter().filter(|(_, written)| self.host.now().since(*written) >= shortened(UNDELETE_WINDOW));
        for log in unused.map(|(uid, _)| LogId::account(uid)).filter(|log| !accounts.contains(log)).collect::<Vec<_>>() {
            Log::purge(&self.bucket, &log).await?;
            tracing::info!(%log, "destroyed the audit log of a deleted account");
        }
        result
    }

    /// After a failure, the log is due again at the next pass.
    async fn visit(&self, log: &LogId, max_bytes: u64, cluster: Option<&Cluster>, visits: &mut Visits) -> anyhow::Result<()> {
        let (mut next, kept) = (*visits, Log::apply_retention(&self.bucket, log, max_bytes, self.host.now()).await?);
        let measures = next.visited(&kept, Instant::now(), self.host.now());
        if let Some(cluster) = cluster {
            self.note_sizes(cluster, kept.bytes, measures).await?;
        }
        *visits = next;
        kept.failure.map_or(Ok(()), |error| Err(anyhow::Error::from(error).context("expired events stay until the bucket permits their deletion")))
    }

    /// Notes the size of the log on the Cluster, for its account's meter, and with `measures` that of the backups.
    async fn note_sizes(&self, cluster: &Cluster, log_bytes: u64, measures: bool) -> anyhow::Result<()> {
        let whole_gib = |bytes: u64| Some(bytes >> 30).filter(|gib| *gib > 0);
        let (audit, mut archived) = (whole_gib(log_bytes), annotations::ARCHIVED_GIB.get(&cluster.metadata));
        if measures {
            archived = whole_gib(self.bucket.archived_bytes(&cluster.cluster_id()).await?);
        }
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

//! The audit logs on a host: one for each tenant's cluster, and one for each account, which the system cluster keeps.
//!
//! ```text
//! API server ─▶ recorder.rs ─┐
//! tenant API ─▶ routes.rs ───┴▶ spools.rs ─ peers.rs ─▶ leading.rs ─▶ bucket ─▶ reading.rs, destinations
//!                                   │                     ├─ repair.rs   writes without an event get one, from their receipts
//!                              hand_over.rs               ├─ roster.rs   which replicas may hold events
//!                           before a replica goes         ├─ deleted.rs  the last Gaps and deliveries of deleted clusters
//!                                                         ├─ terms.rs    the operator's changes of quota and suspension
//!                                                         └─ upkeep.rs   merging, retention, purge
//! ```
//!
//! `wheelhouse_audit_log` has the formats and moves the events. This module connects it to replicas, leaderships and the store.
//! Without an archive, nothing here runs. With a bucket that has no conditional writes, support.rs turns it off.

mod checklist;
mod deleted;
mod hand_over;
mod leading;
mod ledger;
mod peers;
mod query;
mod reading;
mod recorder;
mod repair;
mod reserve;
mod roster;
mod routes;
mod spools;
mod support;
mod terms;
mod upkeep;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::Value;
use wheelhouse_apiserver::stored;
use wheelhouse_audit_log::LogId;
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_kinds::fleet::GROUP;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_pki::ClusterBundle;
use wheelhouse_replication::ReplicatedStore;
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_runtime::{Metrics, Tasks};

pub(crate) use self::hand_over::Departure;
pub(crate) use self::leading::{Leading, Subject};
pub(crate) use self::peers::serve;
pub(crate) use self::routes::append_to_account;
use self::spools::Spools;
pub(crate) use self::support::check_bucket;
use crate::directory::DirectoryError;
use crate::host::Host;
use crate::replica::Replica;

/// How long a host that shuts down waits for its events to reach the bucket. The rest stays on disk for its next start.
const LAST_SEND: Duration = Duration::from_millis(500);

/// The host's part.
#[derive(Default)]
pub(crate) struct HostAudit {
    /// The replicas that no longer run and whose spools are being handed over.
    leaving: Mutex<BTreeMap<String, Tasks>>,
    spare: OnceLock<Arc<reserve::Spare>>,
    /// Set once the bucket is known to be this service's.
    claimed: tokio::sync::OnceCell<()>,
    /// True once the bucket is known to have no conditional writes.
    off: tokio::sync::watch::Sender<bool>,
}

/// One replica's part.
pub(crate) struct ReplicaAudit {
    /// `None` without an archive.
    spools: Option<Arc<Spools>>,
    leading: Mutex<Weak<Leading>>,
    gates: reading::Gates,
}

/// Which of a replica's logs is meant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Cluster,
    /// The log is named by the Tenant's uid, so a new account with the same id cannot read the old one's.
    Account {
        id: String,
        uid: String,
    },
}

impl Owner {
    /// The account `id`, if the system cluster has it.
    fn account(system: &Snapshot, id: &str) -> Option<Self> {
        Self::of_tenant(system.get(format!("/registry/{GROUP}/tenants/{id}").as_bytes())?)
    }

    fn accounts(system: &Snapshot) -> Vec<Self> {
        system.records(&KeyRange::prefix(format!("/registry/{GROUP}/tenants/"))).filter_map(|record| Self::of_tenant(record)).collect()
    }

    fn of_tenant(record: &KeyValue) -> Option<Self> {
        let metadata: Value = serde_json::from_slice(&stored::metadata_json(&record.value, 0)).ok()?;
        Some(Self::Account { id: metadata["name"].as_str()?.to_owned(), uid: metadata["uid"].as_str()?.to_owned() })
    }

    /// Names the spool's folder, and the log in a batch.
    fn name(&self) -> String {
        match self {
            Self::Cluster => "cluster".to_owned(),
            Self::Account { id, uid } => format!("{id}.{uid}"),
        }
    }

    fn parse(name: &str) -> Option<Self> {
        match name.rsplit_once('.') {
            Some((id, uid)) => Some(Self::Account { id: id.to_owned(), uid: uid.to_owned() }),
            None => (name == "cluster").then_some(Self::Cluster),
        }
    }

    fn log(&self, cluster: &ClusterId) -> LogId {
        match self {
            Self::Cluster => LogId::cluster(cluster),
            Self::Account { uid, .. } => LogId::account(uid),
        }
    }
}

impl ReplicaAudit {
    /// Opens the spools, which send what an earlier run has left.
    pub async fn open(
        host: &Host,
        spec: &ReplicaSpec,
        bundle: &ClusterBundle,
        store: &ReplicatedStore,
        budget: Option<CpuBudget>,
    ) -> Result<Self, DirectoryError> {
        let mut spools = None;
        if host.backups.is_some() {
            let route = peers::Route::to_leader_of(host, store.clone());
            spools = Some(Spools::open(host, spec, bundle, route, budget).await?);
        }
        Ok(Self { spools, leading: Mutex::default(), gates: reading::Gates::default() })
    }

    /// `None` unless this replica leads and the host has an archive.
    pub fn leading(&self) -> Option<Arc<Leading>> {
        let leading = self.leading.lock().upgrade();
        leading.filter(|leading| leading.is_current())
    }
}

impl Replica {
    /// Gives the API server its recorder, its policy and the routes of the logs. Must be called before it serves.
    pub(crate) fn start_audit(self: &Arc<Self>, host: &Arc<Host>) {
        routes::install(host, self);
        if !self.id.cluster.is_system() {
            recorder::install(host, self);
        }
    }

    /// Ends the streams without a gap. Must be called after the last connection has closed.
    pub(crate) async fn stop_audit(&self) {
        if let Some(spools) = &self.audit.spools {
            self.server.flush_audit();
            spools.close().await;
        }
    }

    /// Called before each scrape. The system cluster reports the accounts' logs.
    pub(crate) fn update_audit_metrics(&self, metrics: &Metrics) {
        let Some(spools) = &self.audit.spools else { return };
        let statuses: Vec<_> = spools.all().iter().map(|spool| spool.status()).collect();
        let oldest = statuses.iter().filter_map(|status| status.waiting_since).min();
        let labels = [("cluster", self.id.cluster.as_str())];
        let lag = oldest.map_or(0.0, |since| SystemClock.now().since(since).as_secs_f64());
        metrics.gauge("wheelhouse_audit_lag_seconds", "Age of this replica's oldest audit event that is not in the bucket.", &labels).set(lag);
        let bytes: u64 = statuses.iter().map(|status| status.bytes).sum();
        metrics.gauge("wheelhouse_audit_spool_bytes", "Audit events that wait on this replica's disk.", &labels).set(bytes as f64);
        let lost = metrics.counter("wheelhouse_audit_events_lost_total", "Audit events that found the spool full or its disk failing.", &labels);
        lost.add(statuses.iter().map(|status| status.dropped).sum::<u64>().saturating_sub(lost.value()));
    }
}

/// Sends what the spools hold, before the host shuts down. It may not return, or return as an older build.
pub(crate) async fn send_last_events(host: &Host) {
    if host.audit.is_off() {
        return;
    }
    let spools: Vec<Arc<Spools>> = host.running().values().filter_map(|replica| replica.audit.spools.clone()).collect();
    let _ = tokio::time::timeout(LAST_SEND, futures::future::join_all(spools.iter().map(|spools| spools.drained()))).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_that_is_created_again_has_another_log() {
        let [old, new] = ["1111", "2222"].map(|uid| Owner::Account { id: "a.b".to_owned(), uid: uid.to_owned() });
        assert_ne!(old.log(&ClusterId::system()), new.log(&ClusterId::system()));
        for owner in [old, new, Owner::Cluster] {
            assert_eq!(Owner::parse(&owner.name()), Some(owner));
        }
        assert_eq!(Owner::parse("lost+found"), None);
    }
}

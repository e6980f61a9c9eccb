//! What a host gives to backups and audit logs, in place of itself.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::watch;
use tokio::time::Instant;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_base::{Clock, ClusterId, HostName, ReplicaId, Revision, Term};
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_pki::{ClusterBundle, SharedKey};
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use crate::Backups;
use crate::flags::Timers;

/// What all replicas of a host share.
pub struct Service {
    /// `None` without an archive.
    pub backups: Option<Backups>,
    pub clock: Arc<dyn Clock>,
    /// A client of the system cluster.
    pub system: Client,
    pub operator_key: SharedKey,
    pub data_dir: PathBuf,
    pub base_domain: String,
    pub endpoint: String,
}

/// One running replica of a cluster.
pub struct Replica {
    pub id: Id,
    pub store: Arc<dyn Store>,
    pub group: Arc<dyn Group>,
    pub server: Arc<ApiServer>,
    pub bundle: Arc<ClusterBundle>,
    /// False for a suspended cluster, whose store runs without clients.
    pub serves: bool,
    /// Only the host sends. Holding a sender keeps waits for orders from failing.
    orders: watch::Sender<ReplicaSpec>,
    /// The cluster's settings that the orders have no field for.
    pub(crate) settings: watch::Receiver<ClusterSettings>,
}

/// Names a replica.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{cluster}/r{replica}")]
pub struct Id {
    pub cluster: ClusterId,
    pub replica: ReplicaId,
}

/// What a replicated store offers beyond [`Store`]. Only `load` loads an unloaded state.
#[async_trait]
pub trait Group: Send + Sync {
    /// The newest applied revision.
    fn revision(&self) -> Revision;

    /// Voters and learners, as this replica knows them.
    fn members(&self) -> BTreeMap<ReplicaId, HostName>;

    /// Whether this replica still leads `term`, as a quorum confirms.
    async fn confirm_leadership(&self, term: Term) -> bool;

    /// When the leader's entries were last held up on their way here. `None` on the leader.
    fn last_interruption(&self) -> Option<Instant>;

    /// Reads an unloaded state back. It blocks.
    fn load(&self) -> io::Result<()>;
}

/// What a leader's restores and its last upload ask of the host.
#[async_trait]
pub trait Hooks: Send + Sync {
    /// [`ReplicaBackup::report`](crate::ReplicaBackup::report) has changed.
    fn report_changed(&self);

    /// [`ReplicaBackup::is_loading`](crate::ReplicaBackup::is_loading) has changed.
    fn apply_quota(&self);

    /// Reports the minor of the cluster's origin, so that the fleet prepares the members for it.
    fn announce_minor(&self, minor: Minor);

    /// The keys of a clone's source. The error is for the tenant.
    async fn bundle_of(&self, cluster: &ClusterId) -> Result<ClusterBundle, String>;

    /// Stores and delivers the last audit events of a cluster that is about to stop.
    async fn finish_audit(&self);
}

impl Service {
    pub(crate) fn timers(&self) -> Timers {
        self.backups.as_ref().map(Backups::timers).unwrap_or_default()
    }
}

impl Replica {
    /// The present `orders` decide whether it serves: a suspension or a resume restarts a replica.
    pub fn new(
        store: Arc<dyn Store>,
        group: Arc<dyn Group>,
        server: Arc<ApiServer>,
        bundle: Arc<ClusterBundle>,
        orders: watch::Sender<ReplicaSpec>,
        settings: watch::Receiver<ClusterSettings>,
    ) -> Arc<Self> {
        let id = Id::of(&orders.borrow());
        let serves = !orders.borrow().suspended;
        Arc::new(Self { id, store, group, server, bundle, serves, orders, settings })
    }

    /// The host's timers, as the cluster's settings change them.
    pub fn timers(&self, service: &Service) -> Timers {
        service.timers().of_cluster(&self.id.cluster, &self.settings.borrow())
    }

    /// The fleet's orders.
    pub fn orders(&self) -> watch::Receiver<ReplicaSpec> {
        self.orders.subscribe()
    }
}

impl Id {
    pub fn of(spec: &ReplicaSpec) -> Self {
        Self { cluster: spec.cluster_id.clone(), replica: spec.replica_id }
    }
}

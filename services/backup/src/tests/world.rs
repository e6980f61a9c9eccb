//! A service in memory, on tokio's paused clock. The tests of the audit log's leader use it too.

#[path = "../../../store/archive/tests/simulation/bucket.rs"]
#[expect(dead_code, reason = "the archive's own tests use the rest")]
mod bucket;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, Credentials, InProcess, Security, Shared};
use wheelhouse_archive::{Bucket, RecoveryKey};
use wheelhouse_base::{Clock, ClusterId, HostName, ReplicaId, Revision, Term};
use wheelhouse_client::{Client, Identity};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::{ClusterRef, ReplicaSpec};
use wheelhouse_kinds::fleet::system_registry;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_mvcc::{Command, Txn};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::stored;
use wheelhouse_pki::{ClusterBundle, RsaKey, SealingKey, certificates_from_pem};
use wheelhouse_store::{MemoryStore, Store};

use self::bucket::{FaultyBucket, PausedClock};
use super::{ArchiveFlags, Backups, Group, Replica, Service, Timers};

static SIGNING_KEY: LazyLock<RsaKey> = LazyLock::new(|| RsaKey::generate().unwrap());

pub struct World {
    pub clock: Arc<dyn Clock>,
    pub system: Arc<MemoryGroup>,
    pub timers: Timers,
    operator_key: SealingKey,
    objects: Arc<FaultyBucket>,
}

/// A cluster whose replicas share one store. Replica 1 leads.
pub struct MemoryGroup {
    pub store: Arc<MemoryStore>,
    pub bundle: Arc<ClusterBundle>,
    pub members: Mutex<BTreeMap<ReplicaId, HostName>>,
    settings: watch::Sender<ClusterSettings>,
    clock: Arc<dyn Clock>,
}

impl World {
    pub fn new() -> Self {
        let clock = PausedClock { began: Instant::now(), ahead: Duration::ZERO };
        let system = MemoryGroup::new(ClusterId::system(), Arc::new(clock));
        let objects = Arc::new(FaultyBucket::new(0, clock));
        Self { clock: Arc::new(clock), system, timers: Timers::default(), operator_key: SealingKey::generate().unwrap(), objects }
    }

    /// One host's view of the service.
    pub fn service(&self, data_dir: &Path, has_archive: bool) -> Arc<Service> {
        self.service_with(data_dir, has_archive.then(|| self.bucket()))
    }

    pub fn service_with(&self, data_dir: &Path, bucket: Option<Bucket>) -> Arc<Service> {
        let flags = ArchiveFlags {
            archive: None,
            recovery_public_key: None,
            archive_days: 7,
            archive_daily_days: 30,
            tenant_bucket_endpoints: Vec::new(),
            timers: self.timers,
        };
        let open = |bucket| Backups::new(bucket, "memory".into(), RecoveryKey::generate().public().clone(), &flags, "service".into());
        let system = Client::new(Arc::new(InProcess(self.system.server()))).identity(Identity::loopback());
        Arc::new(Service {
            backups: bucket.map(open),
            clock: Arc::clone(&self.clock),
            system,
            operator_key: self.operator_key.clone().into(),
            data_dir: data_dir.into(),
            base_domain: String::new(),
            endpoint: String::new(),
        })
    }

    pub fn bucket(&self) -> Bucket {
        Bucket::new(self.objects.clone())
    }

    pub fn set_bucket_away(&self, is_away: bool) {
        self.objects.faults.lock().failures = f64::from(is_away);
    }

    pub fn lock_bucket(&self) {
        self.objects.is_locked.store(true, std::sync::atomic::Ordering::Relaxed);
    }
}

impl MemoryGroup {
    pub fn new(cluster: ClusterId, clock: Arc<dyn Clock>) -> Arc<Self> {
        let bundle = Arc::new(ClusterBundle::create(cluster, &SIGNING_KEY, clock.now()).unwrap());
        Self::with_keys(bundle, clock)
    }

    pub fn with_keys(bundle: Arc<ClusterBundle>, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { store: Arc::default(), bundle, members: Mutex::default(), settings: watch::Sender::default(), clock })
    }

    /// The orders of the replica `id`, on the host of the same number.
    pub fn spec(&self, id: u64) -> ReplicaSpec {
        let cluster_ref = ClusterRef { namespace: "tenant-a".into(), name: "shop".into() };
        let host = format!("host-{id}").parse().unwrap();
        ReplicaSpec { cluster_ref, cluster_id: self.bundle.cluster.clone(), replica_id: ReplicaId(id), host, ..ReplicaSpec::default() }
    }

    /// Adds a member with its own API server.
    pub fn join(self: &Arc<Self>, orders: watch::Sender<ReplicaSpec>) -> Arc<Replica> {
        let spec = orders.borrow().clone();
        self.members.lock().insert(spec.replica_id, spec.host);
        Replica::new(self.store.clone(), self.clone(), self.server(), Arc::clone(&self.bundle), orders, self.settings.subscribe())
    }

    pub fn set_upload_wait(&self, wait: &str) {
        self.set("uploadWait", wait);
    }

    /// Changes one of the cluster's settings.
    pub fn set(&self, name: &str, value: &str) {
        let mut settings = serde_json::json!(*self.settings.borrow());
        settings[name] = value.into();
        self.settings.send_replace(serde_json::from_value(settings).unwrap());
    }

    /// Holds an election, and returns the new term.
    pub fn elect(&self) -> Term {
        self.store.next_term();
        self.store.leadership().borrow().term
    }

    /// Stores an object below `/registry/`, and returns its revision.
    pub async fn put(&self, path: &str, object: &serde_json::Value) -> Revision {
        self.commit(Txn::default().put(format!("/registry/{path}"), stored::encode(object))).await
    }

    pub async fn commit(&self, txn: Txn) -> Revision {
        self.store.commit(Command::Txn { txn, fence: None }).await.unwrap();
        self.revision()
    }

    fn server(&self) -> Arc<ApiServer> {
        let signing = SigningKey::from_pem(self.bundle.service_account_key.as_bytes()).unwrap();
        let issuer = Issuer { url: "https://kubernetes.default.svc".into(), audiences: Vec::new(), signing, retired: Vec::new() };
        let credentials = Credentials::new(certificates_from_pem(&self.bundle.trusted_client_cas()), issuer);
        let security = Security::new(self.store.clone(), Arc::clone(&self.clock), credentials);
        let registry = if self.bundle.cluster.is_system() { system_registry() } else { Registry::of(Profile::Tenant, Default::default()) };
        ApiServer::new(Config::default(), self.store.clone(), Shared::new(Catalogue::new(registry)), security)
    }
}

#[async_trait]
impl Group for MemoryGroup {
    fn revision(&self) -> Revision {
        self.store.snapshot().revision()
    }

    fn members(&self) -> BTreeMap<ReplicaId, HostName> {
        self.members.lock().clone()
    }

    async fn confirm_leadership(&self, term: Term) -> bool {
        self.store.leadership().borrow().term == term
    }

    fn last_interruption(&self) -> Option<Instant> {
        None
    }

    fn load(&self) -> std::io::Result<()> {
        Ok(())
    }
}

//! A cluster's real API server, controllers, scheduler and backups, over a store and a bucket in memory.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use base64::Engine;
use bytes::Bytes;
use http::{Method, Request, Response};
use http_body_util::Full;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use wheelhouse_apiserver::{ApiServer, Config, ConnectionInfo, Credentials, InProcess, Security};
use wheelhouse_archive::{Bucket, RecoveryKey};
use wheelhouse_backup::flags::{ArchiveFlags, Timers};
use wheelhouse_backup::{Backups, Group, Hooks, Replica, ReplicaBackup, Restorer, Service};
use wheelhouse_base::{Clock, ClusterId, HostName, Moment, ReplicaId, Revision, Term};
use wheelhouse_client::{Client, ClientError, Identity, ResponseBody, Transport, TransportError, full_body};
use wheelhouse_controllers::Controllers;
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_fleet::names::{BUNDLE_KEY, bundle_name};
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::annotations::UNDELETED;
use wheelhouse_kinds::fleet::cluster::backup::{Origin, OriginKind, Restore, RestorePhase, RestoreStatus};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_maintenance::volume_copies::{decode, object};
use wheelhouse_meta::Status;
use wheelhouse_mvcc::{KeyRange, Snapshot};
use wheelhouse_pki::{ClusterBundle, RsaKey, SealingKey};
use wheelhouse_scheduler::{Scheduler, SchedulerMetrics};
use wheelhouse_store::{MemoryStore, Store};

use super::super::control_plane::{Audited, COMMON, Shortcut, reconcilers, settle};
use super::bucket::{FaultyBucket, PausedClock};

static SIGNING_KEY: LazyLock<RsaKey> = LazyLock::new(|| RsaKey::generate().unwrap());

/// What all clusters share.
pub struct Host {
    pub clock: Arc<dyn Clock>,
    pub bucket: Arc<FaultyBucket>,
    service: Arc<Service>,
    system: Arc<System>,
    replicas: u64,
}

/// The objects that backups read from the system cluster, by name.
#[derive(Default)]
struct System(Mutex<BTreeMap<String, Value>>);

pub struct Plane {
    pub client: Client,
    pub bundle: Arc<ClusterBundle>,
    leader: Arc<Leader>,
    orders: watch::Sender<ReplicaSpec>,
    settings: watch::Sender<ClusterSettings>,
    leading: JoinSet<()>,
    _timeline: JoinSet<()>,
}

struct Leader {
    store: Arc<MemoryStore>,
    server: Arc<ApiServer>,
    backup: ReplicaBackup,
    client: Client,
    clock: Arc<dyn Clock>,
    source: Option<Arc<ClusterBundle>>,
}

/// A Raft group of one.
struct Alone(Arc<MemoryStore>);

impl Host {
    pub fn new() -> Self {
        let clock = PausedClock { began: Instant::now(), ahead: Duration::ZERO };
        let (bucket, system) = (Arc::new(FaultyBucket::new(0, clock)), Arc::new(System::default()));
        let flags = ArchiveFlags {
            archive: None,
            recovery_public_key: None,
            archive_days: 7,
            archive_daily_days: 30,
            tenant_bucket_endpoints: Vec::new(),
            timers: Timers::default(),
        };
        let backups = Backups::new(Bucket::new(bucket.clone()), "memory".into(), RecoveryKey::generate().public().clone(), &flags, "service".into());
        let service = Arc::new(Service {
            backups: Some(backups),
            clock: Arc::new(clock),
            system: Client::new(system.clone()),
            operator_key: SealingKey::generate().unwrap().into(),
            data_dir: "unused".into(),
            base_domain: String::new(),
            endpoint: String::new(),
        });
        Self { clock: Arc::new(clock), bucket, service, system, replicas: 0 }
    }

    /// A new cluster, or a clone of the archive of `source`.
    pub async fn create(&mut self, source: Option<Arc<ClusterBundle>>) -> Plane {
        let bundle = ClusterBundle::create(ClusterId::from_random(self.replicas + 1), &SIGNING_KEY, self.clock.now()).unwrap();
        let wrapped = base64::engine::general_purpose::STANDARD.encode(bundle.wrap(&self.service.operator_key.get()).unwrap());
        self.system.0.lock().insert(bundle_name(&bundle.cluster), json!({"metadata": {}, "data": {BUNDLE_KEY: wrapped}}));
        let origin = source.as_ref().map(|source| Origin::clone_of(source.cluster.clone(), Moment::Latest));
        self.start(Arc::new(bundle), origin, source).await
    }

    pub async fn undelete(&mut self, bundle: Arc<ClusterBundle>) -> Plane {
        let origin = Origin::recovery_of(bundle.cluster.clone(), Moment::Latest, self.replicas);
        self.start(bundle, Some(origin), None).await
    }

    /// Nothing can read the cluster's archive afterwards.
    pub fn purge(&self, cluster: &ClusterId) {
        self.system.0.lock().remove(&bundle_name(cluster));
    }

    async fn start(&mut self, bundle: Arc<ClusterBundle>, origin: Option<Origin>, source: Option<Arc<ClusterBundle>>) -> Plane {
        self.replicas += 1;
        let spec = ReplicaSpec { cluster_id: bundle.cluster.clone(), replica_id: ReplicaId(self.replicas), origin, ..ReplicaSpec::default() };
        if let Some(origin) = spec.origin.as_ref().filter(|origin| origin.kind == OriginKind::Recovery) {
            let replica = json!({"metadata": {"annotations": {UNDELETED.key: origin.id()}}, "spec": spec});
            self.system.0.lock().insert(ControlPlaneReplica::object_name(&spec.cluster_id, spec.replica_id), replica);
        }
        let (store, clock) = (Arc::new(MemoryStore::default()), Arc::clone(&self.clock));
        let security = Security::new(store.clone(), clock.clone(), Credentials::new(vec![COMMON.authority.clone()], COMMON.issuer.clone()));
        let server = ApiServer::with_clock(Config::default(), store.clone(), Arc::clone(&COMMON.shared), security, clock.clone());
        let (has_origin, orders, settings) = (spec.origin.is_some(), watch::Sender::new(spec), watch::Sender::default());
        let group = Arc::new(Alone(Arc::clone(&store)));
        let replica = Replica::new(store.clone(), group, Arc::clone(&server), Arc::clone(&bundle), orders.clone(), settings.subscribe());
        let backup = ReplicaBackup::new(Arc::clone(&self.service), replica);
        let (mut timeline, followed, applied) = (JoinSet::new(), backup.timeline().clone(), Arc::clone(&store));
        timeline.spawn(async move { followed.follow(&*applied).await });
        let client = Client::new(Arc::new(Shortcut(InProcess(Arc::clone(&server)))));
        let leader = Arc::new(Leader { store, server, backup, client: client.clone(), clock, source });
        let mut plane = Plane { client, bundle, leader, orders, settings, leading: JoinSet::new(), _timeline: timeline };
        plane.elect().await;
        if has_origin {
            let loaded = plane.await_restore(None).await;
            assert_eq!(loaded.phase, RestorePhase::Succeeded, "{}", loaded.message);
        }
        plane
    }
}

impl Plane {
    /// A new leader continues from the store.
    pub async fn elect(&mut self) {
        self.leading.shutdown().await;
        self.leader.store.next_term();
        self.leading.spawn(Arc::clone(&self.leader).run());
        settle().await;
    }

    pub fn state(&self) -> Snapshot {
        self.leader.store.snapshot()
    }

    /// `path` is as below `/registry/`.
    pub fn get(&self, path: &str) -> Option<Value> {
        object(&self.state(), "/registry/", path)
    }

    pub fn list(&self, folder: &str) -> Vec<Value> {
        self.state().records(&KeyRange::prefix(format!("/registry/{folder}/"))).map(|record| decode(record)).collect()
    }

    pub async fn try_send(&self, method: Method, path: &str, body: &Value) -> Result<Value, ClientError> {
        let content_type = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
        self.client.request(method, path, Some(content_type), body.to_string().into()).await
    }

    /// A controller may have deleted or created the object just before.
    pub async fn send(&self, method: Method, path: &str, body: &Value) {
        if let Err(error) = self.try_send(method.clone(), path, body).await {
            assert!(error.is_not_found() || error.is_already_exists(), "{method} {path}: {error}");
        }
    }

    /// Only a request from the network can be undone.
    pub async fn delete_as_user(&self, path: &str) -> Audited {
        let (before, user) = (self.state().revision(), ConnectionInfo::new(([127, 0, 0, 1], 1).into(), vec![COMMON.user.clone()]));
        let request = Request::delete(path).body(Full::new(Bytes::new())).unwrap();
        let response = Box::pin(self.leader.server.handle(wheelhouse_apiserver::Origin::Network(Arc::new(user)), request)).await;
        assert_eq!(response.status(), 200, "DELETE {path}");
        Audited { before, id: response.headers()["audit-id"].to_str().unwrap().to_owned() }
    }

    /// A client that may also make the node's other requests.
    pub fn client_of(&self, node: &str) -> Client {
        let identity = Identity { user: format!("system:node:{node}"), groups: ["system:nodes", "system:masters"].map(String::from).into() };
        Client::new(Arc::new(InProcess(Arc::clone(&self.leader.server)))).identity(identity)
    }

    pub fn set_quota(&self, quota: Option<&str>) {
        self.settings.send_replace(quota.map(|quota| serde_json::from_value(json!({"volumeBackupQuota": quota})).unwrap()).unwrap_or_default());
    }

    pub async fn restore_whole(&self, revision: Revision) -> RestoreStatus {
        let id = format!("restore-{}", self.orders.borrow().generation);
        self.orders.send_modify(|orders| {
            orders.generation += 1;
            orders.restore = Some(Restore { id: id.clone(), at: Moment::Revision(revision), lost: false });
        });
        self.await_restore(Some(&id)).await
    }

    /// Archives the last changes, and stops.
    pub async fn stop(&mut self) {
        self.leading.shutdown().await;
        self.leader.backup.archive_present(true).await.unwrap();
    }

    async fn await_restore(&self, id: Option<&str>) -> RestoreStatus {
        let status = || self.leader.backup.report(true, 0).restore.filter(|status| id.is_none_or(|id| status.id == id));
        for _ in 0..120 {
            if let Some(ended) = status().filter(|status| status.phase != RestorePhase::Running) {
                settle().await;
                return ended;
            }
            sleep(Duration::from_secs(1)).await;
        }
        panic!("the restore does not end: {:?}", status());
    }
}

impl Leader {
    /// As the host does.
    async fn run(self: Arc<Self>) {
        let term = self.store.leadership().borrow().term;
        let restorer = Restorer::new(&self.backup, &*self, term);
        loop {
            restorer.settle().await;
            let restore = tokio::select! {
                biased;
                () = Box::pin(self.control()) => return,
                () = restorer.archive() => return,
                () = restorer.copy_volumes() => return,
                restore = restorer.next() => restore,
            };
            restorer.restore(restore).await;
        }
    }

    async fn control(&self) {
        let scheduler = Scheduler::new(self.client.clone(), Arc::clone(&self.clock), SchedulerMetrics::new(self.server.metrics()), "host", None);
        let controllers = Controllers {
            store: self.store.clone(),
            registry: Arc::clone(&COMMON.registry),
            client: self.client.clone(),
            clock: Arc::clone(&self.clock),
            effects: Arc::new(NoEffects),
            reconcilers: reconcilers(),
            consumers: vec![scheduler.clone()],
        };
        let (views, running) = controllers.prepare();
        tokio::join!(Box::pin(running), Box::pin(scheduler.run(views, None)));
    }
}

#[async_trait]
impl Hooks for Leader {
    fn report_changed(&self) {}

    fn apply_quota(&self) {}

    fn announce_minor(&self, _: wheelhouse_schema::Minor) {}

    async fn bundle_of(&self, _: &ClusterId) -> Result<ClusterBundle, String> {
        Ok(self.source.as_deref().unwrap().clone())
    }

    async fn finish_audit(&self) {}
}

#[async_trait]
impl Group for Alone {
    fn revision(&self) -> Revision {
        self.0.snapshot().revision()
    }

    fn members(&self) -> BTreeMap<ReplicaId, HostName> {
        BTreeMap::new()
    }

    async fn confirm_leadership(&self, _: Term) -> bool {
        true
    }

    fn last_interruption(&self) -> Option<Instant> {
        None
    }

    fn load(&self) -> std::io::Result<()> {
        Ok(())
    }
}

#[async_trait]
impl Transport for System {
    /// No replica is listed, so a clone waits for no upload of its source.
    async fn send(&self, request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        let (status, body) = match request.uri().path().rsplit('/').next().unwrap() {
            "controlplanereplicas" => (200, json!({"metadata": {}, "items": []})),
            name => self.0.lock().get(name).map_or_else(|| (404, json!(Status::path_not_found())), |object| (200, object.clone())),
        };
        Ok(Response::builder().status(status).body(full_body(body.to_string())).unwrap())
    }
}

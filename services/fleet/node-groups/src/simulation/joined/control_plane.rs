//! A tenant's real API server over a store in memory, with the controllers that concern volumes.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Method, Request, Response};
use http_body_util::Full;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::Instant;
use wheelhouse_access::token::{Issuer, SigningKey};
use wheelhouse_apiserver::{ApiServer, Config, ConnectionInfo, Credentials, InProcess, Origin, Security, Shared};
use wheelhouse_base::{Clock, Moment, Point, Revision, Timestamp};
use wheelhouse_client::{Client, Identity, ResponseBody, Transport, TransportError, full_body};
use wheelhouse_controllers::Controllers;
use wheelhouse_controllers::effects::NoEffects;
use wheelhouse_controllers::garbage_collector::GarbageCollector;
use wheelhouse_controllers::storage::NodeDiskProvisioner;
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, VolumeCopy};
use wheelhouse_kinds::core::persistentvolume::node_disk::PROVISIONER;
use wheelhouse_kinds::reconciler::AnyReconciler;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_kinds::view::View;
use wheelhouse_kinds::{apps, core};
use wheelhouse_maintenance::backup::{BackupStatus, Past, RecallError, Recalled};
use wheelhouse_maintenance::volume_copies::Copies;
use wheelhouse_mvcc::{Command, KeyRange, Txn};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::stored;
use wheelhouse_pki::{Authority, EcKey, Leaf, Subject, Usage, Validity};
use wheelhouse_store::{MemoryStore, Store};

pub const START: i64 = 1_800_000_000;
pub const CLASS: &str = "node-disk";
const CLAIMS: &str = "core/persistentvolumeclaims";
/// What a clone gets of these clusters. Nodes, pods and PersistentVolumes stay with the original.
const CLONED: [&str; 5] = ["core/namespaces", "core/serviceaccounts", "storage.k8s.io/storageclasses", "apps/statefulsets", CLAIMS];

/// Follows tokio's paused clock, and jumps over long waits.
pub struct Time {
    began: Instant,
    skipped: AtomicI64,
}

impl Time {
    pub fn start() -> Arc<Self> {
        Arc::new(Self { began: Instant::now(), skipped: AtomicI64::new(0) })
    }

    pub fn skip(&self, seconds: i64) {
        self.skipped.fetch_add(seconds, Ordering::Relaxed);
    }
}

impl Clock for Time {
    fn now(&self) -> Timestamp {
        Timestamp::from_secs(START + self.skipped.load(Ordering::Relaxed)).plus(self.began.elapsed())
    }
}

/// Returns when the controllers are idle, because paused time advances only then.
pub async fn settle() {
    tokio::time::sleep(Duration::from_secs(1)).await;
}

/// What is too slow to create for each seed.
pub struct Common {
    pub shared: Arc<Shared>,
    pub registry: Arc<Registry>,
    pub issuer: Issuer,
    pub authority: Vec<u8>,
    pub user: Vec<u8>,
}

pub static COMMON: LazyLock<Common> = LazyLock::new(|| {
    let validity = Validity::lasting(Timestamp::from_secs(START), Duration::from_secs(3650 * 24 * 3600));
    let (authority, key) = (Authority::create("ca", validity).unwrap(), EcKey::generate().unwrap());
    let leaf = Leaf { subject: Subject::new("jane", &["system:masters"]), alt_names: Vec::new(), usage: Usage::Client, validity };
    let signing = SigningKey::from_pem(key.to_pem().as_bytes()).unwrap();
    Common {
        shared: Shared::new(Catalogue::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED))),
        registry: Arc::new(Registry::of(Profile::Tenant, wheelhouse_schema::Minor::UNRECORDED)),
        issuer: Issuer { url: "https://kubernetes.default.svc".into(), audiences: Vec::new(), signing, retired: Vec::new() },
        user: authority.issue(&leaf, &key.public_key_der()).unwrap(),
        authority: authority.certificate_der().to_vec(),
    }
});

/// A deletion as the audit log shows it.
#[derive(Clone)]
pub struct Audited {
    pub before: Revision,
    pub id: String,
}

pub struct ControlPlane {
    pub id: &'static str,
    pub client: Client,
    pub time: Arc<Time>,
    server: Arc<ApiServer>,
    user: Arc<ConnectionInfo>,
    views: watch::Receiver<Arc<View>>,
    _controllers: JoinSet<()>,
}

impl ControlPlane {
    /// A new cluster with the class of node-disk volumes.
    pub async fn new(time: Arc<Time>) -> Self {
        let plane = Self::over(MemoryStore::default(), "c-original", time);
        let class = json!({"metadata": {"name": CLASS}, "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer"});
        plane.post("/apis/storage.k8s.io/v1/storageclasses", &class).await;
        plane
    }

    /// A clone of the present. Its claims are unbound, and have the original's uids.
    pub async fn cloned(&self) -> Self {
        let (snapshot, mut txn) = (self.server.store().snapshot(), Txn::default());
        for folder in CLONED {
            for record in snapshot.records(&KeyRange::prefix(format!("/registry/{folder}/"))) {
                let mut value = record.value.clone();
                if folder == CLAIMS {
                    let mut claim = stored::decode(&value, "v1", "PersistentVolumeClaim", record.mod_revision).unwrap();
                    core::persistentvolumeclaim::backup::unbind(&mut claim);
                    value = stored::encode(&claim);
                }
                txn = txn.put(record.key.clone(), value);
            }
        }
        let store = MemoryStore::default();
        store.commit(Command::Txn { txn, fence: None }).await.unwrap();
        Self::over(store, "c-clone", Arc::clone(&self.time))
    }

    fn over(store: MemoryStore, id: &'static str, time: Arc<Time>) -> Self {
        let store: Arc<dyn Store> = Arc::new(store);
        let security = Security::new(Arc::clone(&store), time.clone(), Credentials::new(vec![COMMON.authority.clone()], COMMON.issuer.clone()));
        let server = ApiServer::with_clock(Config::default(), Arc::clone(&store), Arc::clone(&COMMON.shared), security, time.clone());
        server.set_past(Arc::new(History(Arc::clone(&store))));
        let client = Client::new(Arc::new(Shortcut(InProcess(Arc::clone(&server)))));
        let controllers = Controllers {
            store,
            registry: Arc::clone(&COMMON.registry),
            client: client.clone(),
            clock: time.clone(),
            effects: Arc::new(NoEffects),
            reconcilers: reconcilers(),
            consumers: Vec::new(),
        };
        let (views, running) = controllers.prepare();
        let mut tasks = JoinSet::new();
        tasks.spawn(running);
        let user = Arc::new(ConnectionInfo::new(([127, 0, 0, 1], 1).into(), vec![COMMON.user.clone()]));
        Self { id, client, time, server, user, views, _controllers: tasks }
    }

    /// All objects, as of the last [`settle`].
    pub fn view(&self) -> Arc<View> {
        Arc::clone(&self.views.borrow())
    }

    pub async fn post(&self, path: &str, body: &Value) -> Bytes {
        self.call(Method::POST, path, "application/json", body).await
    }

    pub async fn patch(&self, path: &str, patch: &Value) {
        self.call(Method::PATCH, path, "application/merge-patch+json", patch).await;
    }

    /// Without `grace`, a pod has its own period.
    pub async fn delete(&self, path: &str, grace: Option<i64>) {
        self.call(Method::DELETE, path, "application/json", &json!({"gracePeriodSeconds": grace})).await;
    }

    /// Deletes over the network's path, because only such a request has an author and can be undone.
    pub async fn delete_as_user(&self, path: &str) -> Audited {
        let before = self.server.store().snapshot().revision();
        let request = Request::delete(path).body(Full::new(Bytes::new())).unwrap();
        let response = Box::pin(self.server.handle(Origin::Network(Arc::clone(&self.user)), request)).await;
        assert_eq!(response.status(), 200, "DELETE {path}");
        Audited { before, id: response.headers()["audit-id"].to_str().unwrap().to_owned() }
    }

    /// Leaves the response undecoded, which saves much of a request's time.
    async fn call(&self, method: Method, path: &str, content_type: &str, body: &Value) -> Bytes {
        let (head, body) = self.client.send(method.clone(), path, Some(content_type), body.to_string().into()).await.unwrap().into_parts();
        let body = http_body_util::BodyExt::collect(body).await.unwrap().to_bytes();
        assert!(head.status.is_success(), "{method} {path}: {body:?}");
        body
    }
}

/// The controllers that concern volumes.
pub fn reconcilers() -> Vec<Arc<dyn AnyReconciler>> {
    vec![
        Arc::new(apps::statefulset::reconcile::StatefulSetController),
        Arc::new(core::namespace::reconcile::NamespaceController),
        Arc::new(core::serviceaccount::reconcile::ServiceAccountController),
        Arc::new(core::persistentvolume::reconcile::PvBinderController),
        Arc::new(core::persistentvolume::reconcile::PvProtectionController),
        Arc::new(core::persistentvolumeclaim::reconcile::PvcProtectionController),
        Arc::new(NodeDiskProvisioner),
        Arc::new(GarbageCollector),
    ]
}

/// Saves each seed the writes of the default roles, and of events.
pub struct Shortcut(pub InProcess);

#[async_trait]
impl Transport for Shortcut {
    async fn send(&self, mut request: Request<Bytes>) -> Result<Response<ResponseBody>, TransportError> {
        if request.uri().path().contains("/events") {
            return Ok(Response::new(full_body(request.into_body())));
        }
        request.extensions_mut().insert(Identity::loopback());
        self.0.send(request).await
    }
}

/// An archive that is the store's own history, and so outlasts any volume.
struct History(Arc<dyn Store>);

#[async_trait]
impl Past for History {
    async fn status(&self) -> Result<BackupStatus, RecallError> {
        Ok(BackupStatus::default())
    }

    async fn recall(&self, moment: Moment, _: &[Bytes]) -> Result<Recalled, RecallError> {
        let Moment::Revision(revision) = moment else { unreachable!("the user names revisions") };
        let state = self.0.snapshot().at(revision).unwrap().without_history();
        Ok(Recalled { point: Point { revision, time: Timestamp::from_secs(START) }, state, charge: None })
    }

    fn copies(&self) -> Option<&dyn Copies> {
        Some(self)
    }
}

#[async_trait]
impl Copies for History {
    fn interval(&self) -> Option<std::time::Duration> {
        None
    }

    async fn find(&self, id: &CopyId) -> Result<(VolumeCopy, String), RecallError> {
        Ok((VolumeCopy::new(id.clone(), &Default::default(), Timestamp::from_secs(START)), String::new()))
    }

    async fn of_claim(&self, _: &str, _: &str) -> Result<Vec<VolumeCopy>, RecallError> {
        Ok(Vec::new())
    }
}

//! The read-only etcd API of a hosted cluster, under the server name `etcd.<cluster>.<base>`.

use std::convert::Infallible;
use std::sync::Arc;

use http::Response;
use hyper::server::conn::http2;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tonic::service::Routes;
use wheelhouse_access::audit::Receipt;
use wheelhouse_access::authn::credential;
use wheelhouse_apiserver::security::{Closable, SnapshotLookups, ledger};
use wheelhouse_apiserver::{ApiServer, ClusterExecutor, ConnectionInfo};
use wheelhouse_etcd::Identity;
use wheelhouse_fleet::names::{CLUSTER_ADMINS_GROUP, OPERATORS_GROUP};
use wheelhouse_pki::CertificateInfo;
use wheelhouse_replication::{Member, ReplicatedStore, Role};
use wheelhouse_rocks::GroupId;
use wheelhouse_runtime::boxed::BoxStream;
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::tls::{self, CertificateSlot, TlsError};
use wheelhouse_store::Store;

use crate::connections::etcd_budget;
use crate::connections::etcd_snapshot::{self, HostedSnapshots};

/// A handful of etcdctl calls and watches share a connection.
const MAX_STREAMS: u32 = 250;

/// What the etcd API of one replica is made of. The rest is made for each connection: most clusters never see one, and a thousand idle
/// services would cost memory.
#[derive(Clone)]
pub struct EtcdAccess {
    pub store: ReplicatedStore,
    pub certificate: CertificateSlot,
    /// The cluster's authority, PEM.
    pub authority: Arc<str>,
    running_snapshots: Account,
}

impl EtcdAccess {
    pub fn new(store: ReplicatedStore, certificate: CertificateSlot, authority: Arc<str>) -> Self {
        Self { store, certificate, authority, running_snapshots: Account::exact(etcd_snapshot::MAX_RUNNING) }
    }

    /// Demands a certificate of the cluster's authority.
    pub fn tls(&self) -> Result<Arc<ServerConfig>, TlsError> {
        tls::peer_server_config(self.certificate.clone(), &self.authority, &[etcd_snapshot::PROTOCOL, b"h2"])
    }

    /// Serves a connection whose client [may read](Self::may_read).
    pub(crate) fn serve(
        &self,
        server: &Arc<ApiServer>,
        connection: ConnectionInfo,
        wants_snapshots: bool,
        stream: Closable<BoxStream>,
    ) -> impl Future<Output = ()> + use<> {
        let running = self.running_snapshots.clone();
        let snapshots = HostedSnapshots { server: Arc::clone(server), connection, requested: wants_snapshots, running };
        serve_connection(self.routes(snapshots), server.transit().clone(), stream)
    }

    /// Ranges and watches are not authorized by RBAC, so they seal the values of Secrets, and the receipts that name the authors of writes.
    fn routes(&self, snapshots: HostedSnapshots) -> Routes {
        let member = |m: Member| wheelhouse_etcd::Member {
            id: m.replica.0,
            name: format!("r{}@{}", m.replica, m.host),
            learner: m.role == Role::Learner,
            ..wheelhouse_etcd::Member::default()
        };
        let members = self.store.members().into_iter().map(member).collect();
        let is_sealed = |key: &[u8]| wheelhouse_etcd::secrets(key) || key == Receipt::KEY.as_bytes();
        let identity = Identity { members, ..identity(self.store.id()) };
        wheelhouse_etcd::hosted(Arc::new(self.store.clone()), identity, is_sealed, Arc::new(snapshots))
    }

    /// Whether a certificate of the cluster's authority is an administrator's and still counts. Nodes and users have certificates too, and no
    /// authorizer stands between this API and everything that is stored. Asked once per connection, so the leader may be asked too.
    pub async fn may_read(&self, server: &ApiServer, certificate: &[u8]) -> bool {
        let Ok(info) = CertificateInfo::parse(certificate) else { return false };
        let groups = &info.subject.organizations;
        if !groups.iter().any(|group| group == CLUSTER_ADMINS_GROUP || group == OPERATORS_GROUP) {
            return false;
        }
        let user = &info.subject.common_name;
        let entries = [Some(ledger::key_of_certificate(&info)), ledger::key_of_kubeconfig(user)];
        let alive =
            |snapshot| credential::is_alive(user, &SnapshotLookups(snapshot)) && !entries.iter().flatten().any(|entry| server.has_ended(entry));
        self.store.barrier().await.is_ok_and(alive)
    }
}

/// The cluster's number in etcd's answers: its id's bytes, folded.
pub fn identity(id: &GroupId) -> Identity {
    let cluster_id = id.cluster.as_str().bytes().fold(0_u64, |hash, b| hash.rotate_left(5) ^ u64::from(b));
    let member = wheelhouse_etcd::Member { id: id.replica.0, name: format!("r{}", id.replica), ..wheelhouse_etcd::Member::default() };
    Identity { cluster_id, members: vec![member] }
}

/// Serves gRPC on one connection until it ends. Responses are charged to the cluster's `account` until the client has read them.
pub async fn serve_connection(routes: Routes, account: Account, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
    let routes = TowerToHyperService::new(routes.into_axum_router());
    let service = service_fn(move |request| {
        let (response, account) = (routes.call(request), account.clone());
        async move {
            let (head, body) = response.await?.into_parts();
            Ok::<_, Infallible>(Response::from_parts(head, etcd_budget::charged(body, account)))
        }
    });
    let mut builder = http2::Builder::new(ClusterExecutor);
    builder.timer(TokioTimer::new()).max_concurrent_streams(MAX_STREAMS);
    if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).await {
        tracing::debug!(%error, "etcd client connection failed");
    }
}

//! Bounded reads from a tenant's cluster.
//!
//! The tenant controls what its cluster returns, and this process serves all tenants. So reads are limited in size, time and number.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::http::header::{ACCEPT, RETRY_AFTER, USER_AGENT};
use axum::http::{Request, StatusCode};
use http_body_util::{BodyExt, LengthLimitError, Limited};
use serde::de::DeserializeOwned;
use tokio::sync::Semaphore;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_pki::ClusterBundle;

use crate::auth::Caller;
use crate::cluster_access::{Connection, bundle};
use crate::host_routes;
use crate::problem::Problem;
use crate::state::App;

/// Enough for a page of 250 objects with 32 KiB of metadata each.
const MAX_BYTES: usize = 8 << 20;
/// A user is waiting for the page.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Concurrent reads of one account; further ones wait. One overview page needs up to 13.
const MAX_READS: usize = 16;

/// One connection to a cluster.
pub struct ClusterReader {
    connection: Connection,
    permits: Arc<Semaphore>,
}

impl ClusterReader {
    /// Connects to any ready replica as the caller. Fails at once if the cluster is not ready.
    pub async fn open(app: &App, caller: &Caller, cluster: &Cluster) -> Result<Self, Problem> {
        require_ready(cluster)?;
        Ok(Self::new(app, cluster, Connection::as_caller(app, caller, cluster, &bundle(app, cluster).await?)?))
    }

    /// Connects as this service, to any replica. It is for the service's own routes, which RBAC does not open to viewers.
    pub fn as_service(app: &App, caller: &Caller, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Self, Problem> {
        caller.check_address(cluster)?;
        Ok(Self::new(app, cluster, Connection::as_service(app, cluster, bundle, "")?))
    }

    /// Connects as this service to each ready replica. Without a `caller`, no address is checked.
    pub fn of_replicas(app: &App, caller: Option<&Caller>, cluster: &Cluster, bundle: &ClusterBundle) -> Result<Vec<Self>, Problem> {
        let mut readers = Vec::new();
        for member in cluster.status.iter().flat_map(|status| &status.members).filter(|member| member.ready) {
            caller.map_or(Ok(()), |caller| caller.check_address(cluster))?;
            readers.push(Self::new(app, cluster, Connection::as_service(app, cluster, bundle, &format!("r{}.", member.replica_id))?));
        }
        Ok(readers)
    }

    fn new(app: &App, cluster: &Cluster, connection: Connection) -> Self {
        Self { connection, permits: app.read_permits.limited_to(cluster.namespace(), MAX_READS) }
    }

    /// GETs and decodes a JSON document.
    pub async fn json<T: DeserializeOwned>(&self, path: &str, accept: &str) -> Result<T, Problem> {
        wheelhouse_schema::untrusted::from_slice(&self.bytes(path, accept).await?)
            .map_err(|error| Problem::cluster_error(format!("cannot decode the cluster's response: {error}")))
    }

    /// GETs a body. An error carries the cluster's own message.
    pub async fn bytes(&self, path: &str, accept: &str) -> Result<Bytes, Problem> {
        let request = Request::get(path).header(ACCEPT, accept).header(USER_AGENT, "wheelhouse-api").body(Bytes::new());
        let request = request.map_err(|_| Problem::bad_request("the URL is malformed"))?;
        tokio::time::timeout(TIMEOUT, self.send(request)).await.unwrap_or_else(|_| Err(unreachable()))
    }

    async fn send(&self, request: Request<Bytes>) -> Result<Bytes, Problem> {
        let _permit = self.permits.acquire().await;
        let (head, body) = self.connection.send(request).await.map_err(|_| unreachable())?.into_parts();
        let body = match Limited::new(axum::body::Body::new(body), MAX_BYTES).collect().await {
            Ok(body) => body.to_bytes(),
            Err(error) if error.is::<LengthLimitError>() => {
                return Err(Problem::cluster_error("the response is too large to show here; use kubectl"));
            }
            Err(_) => return Err(unreachable()),
        };
        if head.status.is_success() {
            return Ok(body);
        }
        let message = host_routes::message(&body).unwrap_or_else(|| format!("the cluster returned {}", head.status));
        // A restore freezes the cluster before its status says so.
        let is_passing = head.status == StatusCode::SERVICE_UNAVAILABLE && head.headers.contains_key(RETRY_AFTER);
        Err(if is_passing { Problem::unavailable(message) } else { Problem::cluster_error(message) })
    }
}

/// Fails with 409 unless the cluster serves requests.
pub fn require_ready(cluster: &Cluster) -> Result<(), Problem> {
    if cluster.is_ready() && !cluster.spec.suspended && !cluster.is_deleting() {
        return Ok(());
    }
    super::availability::refuse_lasting_state(cluster)?;
    let detail = format!("cluster {0:?} is not ready; check its state with `wheelhouse cluster get {0}`", cluster.name());
    Err(Problem::conflict(detail))
}

/// The error for a cluster that does not respond.
pub fn unreachable() -> Problem {
    Problem::unavailable("the cluster's API server did not respond; try again")
}

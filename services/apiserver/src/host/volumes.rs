//! Passes nodes' uploads and downloads of volume copies to the host, which has the bucket.
//!
//! RBAC has no say: the host decides by the volume's node. A transfer has no timeout while its bytes arrive, so that slow links work.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Method, request};
use http_body_util::BodyExt;
use tokio::sync::Semaphore;
use wheelhouse_access::User;
use wheelhouse_client::Client;
use wheelhouse_kinds::core::persistentvolume::copies::protocol::MAX_FILE_BYTES;
use wheelhouse_meta::{Reason, Status};
use wheelhouse_runtime::budget::Account;

use crate::body::ProxyBody;
use crate::request::Answer;
use crate::request::query::Query;
use crate::respond::{Reply, page_not_found};
use crate::transit;

/// Requests of one cluster at one replica. A node sends four at once, each of about 8 MiB.
const MAX_TRANSFERS: usize = 8;
/// An upload ends once no byte has arrived for this long.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Authorizes and answers the requests of [`wheelhouse_kinds::core::persistentvolume::copies::protocol`].
#[async_trait]
pub trait VolumeRoutes: Send + Sync + 'static {
    /// Returns the body of a 200.
    async fn serve(&self, request: VolumeRequest<'_>) -> Answer<Bytes>;
}

/// A request of an authenticated node.
pub struct VolumeRequest<'a> {
    /// Writes to this cluster with every right.
    pub loopback: Client,
    pub node: &'a str,
    pub method: &'a Method,
    /// Without the protocol's prefix.
    pub path: &'a str,
    pub query: &'a Query,
    pub body: Bytes,
}

pub(crate) struct Volumes {
    routes: Arc<dyn VolumeRoutes>,
    transfers: Semaphore,
}

/// What a request needs of its server.
pub(crate) struct Serving<'a> {
    pub volumes: Option<&'a Volumes>,
    pub transit: &'a Account,
    pub loopback: Client,
}

impl Volumes {
    pub fn new(routes: Arc<dyn VolumeRoutes>) -> Self {
        Self { routes, transfers: Semaphore::new(MAX_TRANSFERS) }
    }
}

pub(crate) async fn serve(
    Serving { volumes, transit, loopback }: Serving<'_>,
    user: &User,
    parts: &request::Parts,
    path: &str,
    query: &Query,
    body: &mut Option<ProxyBody>,
) -> Answer<Reply> {
    let Some(node) = user.name.strip_prefix("system:node:").filter(|_| user.in_group("system:nodes")) else {
        return Err(Status::failure(403, Reason::Forbidden, "only nodes may transfer copies of volumes", None).into());
    };
    let Some(volumes) = volumes else { return Ok(page_not_found()) };
    // A request that waited would keep its part of the connection's HTTP/2 window from those that run.
    let _transfer = volumes.transfers.try_acquire().map_err(|_| Status::too_many_requests("too many transfers of volume copies", 1))?;
    let body = if parts.method == Method::POST { read(parts, body, transit).await? } else { Bytes::new() };
    let response = volumes.routes.serve(VolumeRequest { loopback, node, method: &parts.method, path, query, body }).await?;
    Ok(Reply::ok("application/octet-stream", response))
}

/// The bytes hold their charge.
async fn read(parts: &request::Parts, body: &mut Option<ProxyBody>, account: &Account) -> Answer<Bytes> {
    let announced = transit::content_length(&parts.headers).map_or(0, |length| usize::try_from(length).unwrap_or(usize::MAX));
    let too_large = || Box::new(Status::request_entity_too_large(format!("limit is {MAX_FILE_BYTES}")));
    if announced > MAX_FILE_BYTES {
        return Err(too_large());
    }
    let mut charge = account.try_charge(announced).map_err(transit::too_many_requests)?;
    let Some(mut body) = body.take() else { return Ok(Bytes::new()) };
    let mut bytes = Vec::with_capacity(announced);
    while let Some(frame) = tokio::time::timeout(STALL_TIMEOUT, body.frame()).await.map_err(|_| Status::timeout("the upload has stalled", 0))? {
        let data = frame.map_err(|error| Status::bad_request(format!("the body could not be read: {error}")))?.into_data().unwrap_or_default();
        let length = bytes.len() + data.len();
        if length > MAX_FILE_BYTES {
            return Err(too_large());
        }
        charge.try_grow(length.saturating_sub(announced.max(bytes.len()))).map_err(transit::too_many_requests)?;
        bytes.extend_from_slice(&data);
    }
    Ok(charge.hold(bytes))
}

//! Routes that the host serves through a cluster's API, such as reading its audit log.
//!
//! A cluster's admins control its RBAC, so RBAC has no say here. Only a certificate with one of the service's own names passes, and the
//! cluster's signer refuses to issue those. The routes do not read the cluster's objects, so they also work while it is frozen.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use http::header::AUTHORIZATION;
use http::{Method, Response, request};
use wheelhouse_access::audit::is_service;
use wheelhouse_access::rbac::forbidden;
use wheelhouse_access::{Decision, User, authn};
use wheelhouse_meta::Status;

use crate::nodes::reach::ProxyBody;
use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::respond::{Reply, page_not_found};
use crate::security::{AuditTrail, ledger};
use crate::server::ApiServer;
use crate::transit;

/// The start of every path of [`HostRoutes`].
pub const HOST_PREFIX: &str = "/wheelhouse/host/";

/// Answers the requests of the tenant API, of hosts and of the operator.
#[async_trait]
pub trait HostRoutes: Send + Sync + 'static {
    /// The future is dropped if the client leaves, or after the cluster's request timeout.
    async fn serve(&self, request: HostRequest) -> Result<Response<Bytes>, Box<Status>>;
}

pub struct HostRequest {
    pub method: Method,
    /// Percent-decoded, with [`HOST_PREFIX`].
    pub path: String,
    /// As sent.
    pub query: String,
    pub user: User,
    pub body: Bytes,
}

impl ApiServer {
    /// Sets who serves [`HOST_PREFIX`], once.
    pub fn set_host_routes(&self, routes: Arc<dyn HostRoutes>) {
        self.host_routes.get_or_init(|| routes);
    }
}

pub fn is_host_route(path: &str) -> bool {
    path.starts_with(HOST_PREFIX)
}

pub async fn serve_host_route(
    server: &ApiServer,
    parts: &request::Parts,
    info: &RequestInfo,
    user: User,
    trail: &AuditTrail,
    body: &mut Option<ProxyBody>,
) -> Answer<Reply> {
    let headers = &parts.headers;
    let has_token = headers.contains_key(AUTHORIZATION) || authn::bearer_token(headers).is_some();
    if !is_service(&user.name) || has_token || headers.keys().any(|name| name.as_str().starts_with("impersonate-")) {
        let reason = "only the service itself may use this path";
        trail.decided(&Decision::NoOpinion { reason: reason.to_owned() });
        return Err(forbidden(&info.attributes(&user), reason).into());
    }
    // Following a log would otherwise feed it.
    trail.seen().is_quiet = true;
    let routes: &dyn HostRoutes = match (server.security.ledger.get(), server.host_routes.get()) {
        (Some(routes), _) if info.path == ledger::ROUTE => &**routes,
        (_, Some(routes)) => &**routes,
        (_, None) => return Ok(page_not_found()),
    };
    let (body, _charge) = transit::read_body(parts, body, server.transit()).await?;
    let query = parts.uri.query().unwrap_or_default().to_owned();
    let (head, body) = routes.serve(HostRequest { method: parts.method.clone(), path: info.path.clone(), query, user, body }).await?.into_parts();
    Ok(Reply::new(head.status, "", body).relaying(head.headers))
}

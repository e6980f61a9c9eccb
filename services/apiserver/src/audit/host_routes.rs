//! Routes that the host serves through a cluster's API, such as reading its audit log.
//!
//! A cluster's admins control its RBAC, so RBAC has no say here. Only a certificate with one of the service's own names passes, and the
//! cluster's signer refuses to issue those. The routes do not read the cluster's objects, so they also work while it is frozen.

use http::header::AUTHORIZATION;
use http::request;
use wheelhouse_access::audit::is_service;
use wheelhouse_access::rbac::forbidden;
use wheelhouse_access::{Decision, User, authn};

use crate::body::ProxyBody;
use crate::host::{HOST_PREFIX, HostRequest, HostRoutes};
use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::respond::{Reply, page_not_found};
use crate::security::{AuditTrail, ledger};
use crate::server::ApiServer;
use crate::transit;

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
    let routes: &dyn HostRoutes = match (server.security.ledger.get(), server.host.routes.get()) {
        (Some(routes), _) if info.path == ledger::ROUTE => &**routes,
        (_, Some(routes)) => &**routes,
        (_, None) => return Ok(page_not_found()),
    };
    let (body, _charge) = transit::read_body(parts, body, server.transit()).await?;
    let query = parts.uri.query().unwrap_or_default().to_owned();
    let (head, body) = routes.serve(HostRequest { method: parts.method.clone(), path: info.path.clone(), query, user, body }).await?.into_parts();
    Ok(Reply::new(head.status, "", body).relaying(head.headers))
}

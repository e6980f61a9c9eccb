//! Authorizes and audits an export, which arrives outside the Kubernetes API, as a request to list every resource. Also audits the
//! ranges and watches of the etcd API. No policy hides either.

use http::{HeaderMap, Method};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};
use wheelhouse_access::Decision;
use wheelhouse_access::rbac::forbidden;
use wheelhouse_base::{Revision, Timestamp};
use wheelhouse_meta::Status;

use crate::request::Answer;
use crate::request::path::RequestInfo;
use crate::request::query::Query;
use crate::security::{AuditTrail, ConnectionInfo, Exchange};
use crate::server::ApiServer;

/// The audit annotation that names the exported revision.
const REVISION: &str = "wheelhouse.dev/snapshot-revision";

/// Longer than the key of any object.
const MAX_KEY_BYTES: usize = 1024;

/// Leaves the keys of objects readable.
const QUERY_VALUE: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b':');

/// A client's request for all objects of a cluster, Secrets included.
pub struct ExportRequest<'a> {
    server: &'a ApiServer,
    connection: &'a ConnectionInfo,
    info: RequestInfo,
    trail: AuditTrail,
    received: Timestamp,
}

impl<'a> ExportRequest<'a> {
    pub fn new(server: &'a ApiServer, connection: &'a ConnectionInfo) -> Self {
        // Only an RBAC rule with wildcards for both the group and the resource matches this.
        let info = RequestInfo::parse(&Method::GET, "/apis/*/*/*", &Query::parse(""));
        Self { server, connection, info, trail: mandatory_trail(connection), received: server.clock.now() }
    }

    /// Checks that the user of the connection's certificate may list everything in every namespace. Tokens and impersonation do not apply.
    pub async fn authorize(&self) -> Answer<()> {
        let security = &self.server.security;
        let user = security.authenticate(self.connection, &HeaderMap::new(), &self.trail).await?;
        self.trail.authenticated(&user);
        let attributes = self.info.attributes(&user);
        let decision = security.authorize(&attributes);
        self.trail.decided(&decision);
        match decision {
            Decision::Allow { .. } => {
                security.auditor.begin(&self.trail, Exchange::new(&self.info, &self.info.path, &HeaderMap::new(), self.received)).await
            }
            Decision::NoOpinion { reason } => Err(forbidden(&attributes, &reason).into()),
        }
    }

    /// Writes the audit event, with the revision that the client is about to get or the reason why it gets none.
    pub fn record(self, uri: &str, headers: &HeaderMap, outcome: Result<Revision, &Status>) {
        if let Ok(revision) = outcome {
            self.trail.annotated([(REVISION.to_owned(), revision.to_string())].into());
        }
        let code = outcome.map_or_else(|status| status.code, |_| 200);
        let exchange = Exchange { code, failure: outcome.err(), ..Exchange::new(&self.info, uri, headers, self.received) };
        self.server.security.record(&self.trail, &exchange);
    }
}

/// Writes the event of a range or a watch of the etcd API, before it runs. `path` is the gRPC method, and the event's query has the keys.
///
/// Fails if the certificate no longer counts, or if the audit log is full and the policy strict.
pub async fn audit_read(server: &ApiServer, connection: &ConnectionInfo, verb: &str, path: &str, key: &[u8], range_end: &[u8]) -> Answer<()> {
    let shown = |key: &[u8]| percent_encode(&key[..key.len().min(MAX_KEY_BYTES)], QUERY_VALUE).to_string();
    let mut uri = format!("{path}?key={}", shown(key));
    if !range_end.is_empty() {
        uri = format!("{uri}&range_end={}", shown(range_end));
    }
    let info = RequestInfo { path: path.to_owned(), verb: verb.to_owned(), ..RequestInfo::default() };
    let (security, trail, headers) = (&server.security, mandatory_trail(connection), HeaderMap::new());
    let exchange = Exchange::new(&info, &uri, &headers, server.clock.now());
    let admitted = match security.authenticate(connection, &headers, &trail).await {
        Ok(user) => {
            trail.authenticated(&user);
            security.auditor.begin(&trail, exchange).await
        }
        Err(status) => Err(status),
    };
    let failure = admitted.as_ref().err().map(Box::as_ref);
    security.record(&trail, &Exchange { code: failure.map_or(200, |status| status.code), failure, ..exchange });
    admitted
}

fn mandatory_trail(connection: &ConnectionInfo) -> AuditTrail {
    let trail = AuditTrail::new(Some(connection.peer));
    trail.seen().is_mandatory = true;
    trail
}

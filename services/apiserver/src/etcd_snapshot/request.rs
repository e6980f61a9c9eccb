//! Authorizes and audits an export, which arrives outside the Kubernetes API, as a request to list every resource.

use http::{HeaderMap, Method};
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
        Self { server, connection, info, trail: AuditTrail::default(), received: server.clock.now() }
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
            Decision::Allow { .. } => Ok(()),
            Decision::NoOpinion { reason } => Err(forbidden(&attributes, &reason).into()),
        }
    }

    /// Writes the audit event, with the revision that the client is about to get or the reason why it gets none.
    pub fn record(self, uri: &str, headers: &HeaderMap, outcome: Result<Revision, &Status>) {
        if let Ok(revision) = outcome {
            self.trail.annotated([(REVISION.to_owned(), revision.to_string())].into());
        }
        let exchange = Exchange {
            id: &uuid::Uuid::new_v4().to_string(),
            info: &self.info,
            uri,
            headers,
            peer: Some(self.connection.peer),
            code: outcome.map_or_else(|status| status.code, |_| 200),
            failure: outcome.err(),
            received: self.received,
        };
        self.server.security.record(&self.trail, &exchange);
    }
}

//! Audit events: who asked for what, when, and what came of it.
//!
//! An [`Event`] is a line of the operator's file, and never holds a body. A tenant's log follows a [`Policy`], which may ask for bodies
//! ([`Detail`]). In both, credentials that a client put into the query are masked.

pub mod annotation;
mod entry;
mod line;
mod policy;
mod receipt;

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use wheelhouse_base::Timestamp;
use wheelhouse_meta::Status;

use crate::attributes::{Attributes, Decision, Target};
use crate::user::User;

pub use entry::{Entry, EntryStatus, ObjectRef};
pub use policy::{EventStage, Level, Policy, PolicyError, Verdict};
pub use receipt::Receipt;

/// The user of the operator's credentials, whom no policy hides.
pub const OPERATOR: &str = "wheelhouse:operator";

/// The user of the events that the service writes itself: gaps and notifications.
pub const SERVICE_USER: &str = "wheelhouse:service";

const API_VERSION: &str = "audit.k8s.io/v1";

/// Whether a certificate with this name is the operator's, the tenant API's or a host's.
pub fn is_service(user: &str) -> bool {
    matches!(user, OPERATOR | "wheelhouse:tenant-api") || user.starts_with("wheelhouse:host:")
}

/// The longest beginning of `text` that has at most `bytes` bytes.
pub fn cut(text: &str, bytes: usize) -> &str {
    (0..=bytes.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default()
}

/// Paths that clients and load balancers read all the time and that say nothing about who did what.
const QUIET_PATHS: [&str; 6] = ["/healthz", "/livez", "/readyz", "/version", "/openapi", "/api"];

/// Whether a request gets an event. All do but two kinds: reads of health and discovery, and reads by the control plane itself, which would
/// outnumber everything else.
pub fn is_recorded(attributes: &Attributes<'_>, in_process: bool) -> bool {
    let reads = matches!(attributes.verb, "get" | "list" | "watch" | "head");
    match attributes.target {
        Target::Resource { .. } => !(in_process && reads),
        Target::Path(path) => !(reads && QUIET_PATHS.iter().any(|quiet| path.starts_with(quiet))),
    }
}

/// When in the life of a request an event is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Stage {
    /// The headers of a long-running answer (a watch) were sent.
    ResponseStarted,
    /// The answer is complete.
    ResponseComplete,
    /// The handler panicked.
    Panic,
}

/// What is known of a request when its event is written.
#[derive(Clone, Debug)]
pub struct Record<'a> {
    /// The request's audit id, also sent in the `Audit-ID` header.
    pub id: &'a str,
    pub stage: Stage,
    /// Path and query, as sent.
    pub uri: &'a str,
    /// Verb and target as authorized; their user is the authenticated one, before impersonation.
    pub attributes: &'a Attributes<'a>,
    pub impersonated: Option<&'a User>,
    /// Empty if the impersonation was not constrained.
    pub impersonation_constraint: &'a str,
    /// Client first, then the proxies it came through.
    pub source_ips: &'a [String],
    pub user_agent: &'a str,
    pub code: u16,
    /// The answer, if it was a failure.
    pub failure: Option<&'a Status>,
    /// `None` before authorization (401).
    pub decision: Option<&'a Decision>,
    pub received: Timestamp,
    pub now: Timestamp,
    /// Further notes, e.g. of admission.
    pub annotations: BTreeMap<String, String>,
}

/// What a policy adds to a [`Record`]. The default is level `Metadata` at `ResponseComplete`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Detail<'a> {
    pub level: Level,
    /// Replaces the record's stage.
    pub stage: EventStage,
    pub request_object: Option<&'a Value>,
    pub response_object: Option<&'a Value>,
}

/// An `audit.k8s.io/v1 Event`.
#[derive(Clone, Debug, Serialize)]
#[serde(transparent)]
pub struct Event(Box<RawValue>);

impl PartialEq for Event {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl Event {
    pub fn new(record: Record<'_>) -> Self {
        let detail = Detail { stage: record.stage.into(), ..Detail::default() };
        Self(serde_json::from_slice(&record.to_line(detail)).expect("a line is JSON"))
    }

    /// One line of the log, with its line feed.
    pub fn to_line(&self) -> Vec<u8> {
        [self.0.get().as_bytes(), b"\n"].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_noise_is_left_out() {
        let user = User::default();
        let pods = || Target::Resource { group: "", version: "v1", resource: "pods", subresource: "", namespace: "", name: "" };
        let rows = [
            ("list", pods(), false, true),
            ("list", pods(), true, false),
            ("create", pods(), true, true),
            ("get", Target::Path("/readyz/etcd"), false, false),
            ("get", Target::Path("/apis"), false, false),
            ("get", Target::Path("/metrics"), false, true),
            ("post", Target::Path("/healthz"), false, true),
        ];
        for (verb, target, in_process, expected) in rows {
            assert_eq!(is_recorded(&Attributes::new(&user, verb, target.clone()), in_process), expected, "{verb} {target:?}");
        }
    }

    #[test]
    fn events_have_upstreams_shape() {
        let user = User { name: "jane".into(), groups: vec!["dev".into()], ..User::default() };
        let target = Target::Resource { group: "apps", version: "v1", resource: "deployments", subresource: "scale", namespace: "ns", name: "web" };
        let attributes = Attributes::new(&user, "update", target);
        let status = Status::forbidden(&wheelhouse_meta::GroupResource::new("apps", "deployments"), "web", "no");
        let event = Event::new(Record {
            id: "11111111-1111-1111-1111-111111111111",
            stage: Stage::ResponseComplete,
            uri: "/apis/apps/v1/namespaces/ns/deployments/web/scale?token=abc&x=1",
            attributes: &attributes,
            impersonated: None,
            impersonation_constraint: "",
            source_ips: &["10.0.0.1".to_owned()],
            user_agent: "kubectl",
            code: 403,
            failure: Some(&status),
            decision: Some(&Decision::NoOpinion { reason: String::new() }),
            received: Timestamp::from_secs(1_767_225_600),
            now: Timestamp::from_micros(1_767_225_600_000_250),
            annotations: BTreeMap::new(),
        });
        let line = event.to_line();
        assert_eq!(line.last(), Some(&b'\n'));
        let found: Value = serde_json::from_slice(&line).unwrap();
        assert_eq!(
            found,
            json!({
                "kind": "Event", "apiVersion": "audit.k8s.io/v1", "level": "Metadata", "auditID": "11111111-1111-1111-1111-111111111111",
                "stage": "ResponseComplete", "requestURI": "/apis/apps/v1/namespaces/ns/deployments/web/scale?token=[elided]&x=1",
                "verb": "update", "user": {"username": "jane", "groups": ["dev"]}, "sourceIPs": ["10.0.0.1"], "userAgent": "kubectl",
                "objectRef": {"resource": "deployments", "namespace": "ns", "name": "web", "apiGroup": "apps", "apiVersion": "v1", "subresource": "scale"},
                "responseStatus": {"metadata": {}, "status": "Failure", "message": "deployments.apps \"web\" is forbidden: no", "reason": "Forbidden", "code": 403},
                "requestReceivedTimestamp": "2026-01-01T00:00:00.000000Z", "stageTimestamp": "2026-01-01T00:00:00.000250Z",
                "annotations": {"authorization.k8s.io/decision": "forbid", "authorization.k8s.io/reason": ""},
            })
        );
    }
}

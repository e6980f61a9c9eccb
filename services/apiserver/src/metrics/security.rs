//! The metrics of impersonation, Pod Security and certificate requests.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde_json::Value;
use wheelhouse_access::admission::Operation;
use wheelhouse_objects::resource::Resource;
use wheelhouse_pki::{CertificateInfo, certificates_from_pem};
use wheelhouse_runtime::Metrics;
use wheelhouse_schema::Minor;

use super::ServerMetrics;
use crate::encode::{Item, read};
use crate::request::path::RequestInfo;

/// Every second bucket of Kubernetes.
const SECONDS: &[f64] = &[0.001, 0.004, 0.016, 0.064, 0.256, 1.024, 4.096, 16.384];

/// Signers start a certificate's life this much in the past.
const BACKDATING_SECONDS: u64 = 300;

/// What one mode of Pod Security said of a request.
pub struct PodVerdict {
    pub mode: &'static str,
    pub level: &'static str,
    /// `None` for the latest standard.
    pub minor: Option<u32>,
    pub is_allowed: bool,
}

impl ServerMetrics {
    /// `constraint` is the verb that allowed it, and `None` for a refusal.
    pub fn impersonated(&self, constraint: Option<&str>, took: Duration) {
        let labels = [("decision", decision(constraint.is_some())), ("mode", constraint.map_or("", mode))];
        self.tenant_only.counter("apiserver_impersonation_attempts_total", "Attempts to impersonate, by decision and mode.", &labels).increment();
        let help = "Time to decide an attempt to impersonate, in seconds.";
        self.tenant_only.histogram("apiserver_impersonation_attempts_duration_seconds", help, SECONDS, &labels).observe(took.as_secs_f64());
    }

    pub fn impersonation_checked(&self, verb: &str, is_allowed: bool, took: Duration) {
        let labels = [("decision", decision(is_allowed)), ("mode", mode(verb))];
        let help = "Authorization checks for impersonation, by decision and mode.";
        self.tenant_only.counter("apiserver_impersonation_authorization_attempts_total", help, &labels).increment();
        let help = "Time of an authorization check for impersonation, in seconds.";
        let times = self.tenant_only.histogram("apiserver_impersonation_authorization_attempts_duration_seconds", help, SECONDS, &labels);
        times.observe(took.as_secs_f64());
    }

    pub fn pod_security_evaluated(&self, verdict: &PodVerdict, latest: Minor, operation: Operation, info: &RequestInfo) {
        let pinned = verdict.minor.map(|minor| if minor > latest.number() { "future".to_owned() } else { format!("v1.{minor}") });
        let labels = [
            ("decision", if verdict.is_allowed { "allow" } else { "deny" }),
            ("mode", verdict.mode),
            ("policy_level", verdict.level),
            ("policy_version", pinned.as_deref().unwrap_or("latest")),
            ("request_operation", if operation == Operation::Create { "create" } else { "update" }),
            ("resource", if info.resource == "pods" { "pod" } else { "controller" }),
            ("subresource", info.subresource.as_str()),
        ];
        let help = "Verdicts of Pod Security. The modes audit and warn count only violations.";
        self.tenant_only.counter("pod_security_evaluations_total", help, &labels).increment();
    }

    /// Counts a committed update, if it issues a certificate. The values are the stored ones.
    pub fn updated(&self, resource: &Resource, new: &Bytes, old: &Bytes) {
        if resource.info().plural == "certificatesigningrequests"
            && !resource.is_custom()
            && let [Ok(new), Ok(old)] = [new, old].map(|value| read(resource, Item { revision: 0, value }))
        {
            self.signing_request_updated(&new, &old);
        }
    }

    fn signing_request_updated(&self, new: &Value, old: &Value) {
        let issued = |request: &Value| STANDARD.decode(request["status"]["certificate"].as_str()?).ok().filter(|pem| !pem.is_empty());
        let (None, Some(pem), Some(asked)) = (issued(old), issued(new), old["spec"]["expirationSeconds"].as_u64()) else { return };
        let labels = [("signerName", old["spec"]["signerName"].as_str().filter(|name| name.starts_with("kubernetes.io/")).unwrap_or("other"))];
        let help = "Issued certificates whose request named a duration, by signer.";
        self.tenant_only.counter("apiserver_certificates_registry_csr_requested_duration_total", help, &labels).increment();
        let chain = certificates_from_pem(&String::from_utf8_lossy(&pem));
        let Some(leaf) = chain.first().and_then(|der| CertificateInfo::parse(der).ok()) else { return };
        if leaf.validity.not_after.since(leaf.validity.not_before).as_secs().abs_diff(asked) < BACKDATING_SECONDS + asked / 20 {
            let help = "Issued certificates that have the requested duration, by signer.";
            self.tenant_only.counter("apiserver_certificates_registry_csr_honored_duration_total", help, &labels).increment();
        }
    }
}

/// Creates the series that kube-apiserver has at zero when no exemptions are configured.
pub(super) fn declare(metrics: &Metrics) {
    for (operation, resource) in [("create", "pod"), ("update", "pod"), ("create", "controller"), ("update", "controller")] {
        let labels = [("request_operation", operation), ("resource", resource), ("subresource", "")];
        metrics.counter("pod_security_exemptions_total", "Requests that are exempt from Pod Security. Always 0: none is.", &labels);
    }
}

fn decision(is_allowed: bool) -> &'static str {
    if is_allowed { "allowed" } else { "denied" }
}

/// The mode in a verb such as `impersonate:user-info` or `impersonate-on:user-info:list`.
fn mode(verb: &str) -> &str {
    verb.split(':').nth(1).unwrap_or("legacy")
}

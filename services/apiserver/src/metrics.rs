//! The cluster's metrics, under upstream's names. One set per API server, gone with it.
//!
//! Labels are verbs, resources, scopes and codes that this server knows, never what a client sent, so the series are bounded.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use wheelhouse_base::Timestamp;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::metrics::{Counter, Gauge};

use crate::request::path::RequestInfo;

/// Upstream's buckets, fewer of them.
const SECONDS: &[f64] = &[0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1.0, 2.0, 5.0, 15.0, 60.0];

/// Availability rules read the buckets 1, 5 and 30.
const SLI_SECONDS: &[f64] = &[0.05, 0.1, 0.2, 0.4, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0];

const WAIT_SECONDS: &[f64] = &[0.0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 10.0, 15.0];

/// A tenant may name any number of flow schemas; so many of them are labels, the rest are `other`.
const MAX_FLOW_NAMES: usize = 100;

#[derive(Clone, Default)]
pub struct ServerMetrics {
    metrics: Metrics,
    /// Series that the host does not export for each of its clusters.
    tenant_only: Metrics,
    health: Metrics,
    flow_names: Arc<FlowNames>,
}

/// Names of flow schemas and priority levels that are labels.
#[derive(Default)]
struct FlowNames(Mutex<BTreeSet<String>>);

impl FlowNames {
    fn label<'n>(&self, name: &'n str) -> &'n str {
        let mut names = self.0.lock();
        if !names.contains(name) {
            if names.len() >= MAX_FLOW_NAMES {
                return "other";
            }
            names.insert(name.to_owned());
        }
        name
    }
}

/// A request in flight.
pub struct InFlight(Gauge);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.add(-1.0);
    }
}

impl ServerMetrics {
    pub fn all(&self) -> Metrics {
        self.metrics.clone()
    }

    /// The text of `/metrics`.
    pub fn render(&self) -> String {
        [self.metrics.render(), self.tenant_only.render()].concat()
    }

    /// The text of `/metrics/slis`.
    pub fn render_slis(&self, started: Timestamp) -> String {
        self.health.gauge("process_start_time_seconds", "Start of this replica, in seconds since 1970.", &[]).set(started.as_secs() as f64);
        self.health.render()
    }

    /// Records one check of `livez`, `readyz` or `healthz`.
    pub fn health_checked(&self, endpoint: &str, check: &str, passed: bool) {
        let labels = [("name", check), ("type", endpoint), ("status", if passed { "success" } else { "error" })];
        self.health.gauge("kubernetes_healthcheck", "Whether a health check last passed.", &labels[..2]).set(f64::from(u8::from(passed)));
        self.health.counter("kubernetes_healthchecks_total", "Health checks, by result.", &labels).increment();
    }

    /// Counts an answered request. `known`: the resource exists, so that its name may be a label.
    /// `waited` is the part of `took` that was spent in queues and admission webhooks.
    pub fn answered(&self, info: &RequestInfo, known: bool, code: u16, took: Duration, waited: Duration) {
        let scope = scope_label(info);
        let verb = verb_label(info);
        let (group, version, resource, subresource) = if known && info.is_resource {
            (info.group.as_str(), info.version.as_str(), info.resource.as_str(), info.subresource.as_str())
        } else {
            ("", "", "", "")
        };
        let mut digits = itoa::Buffer::new();
        let labels = [
            ("verb", verb),
            ("group", group),
            ("version", version),
            ("resource", resource),
            ("subresource", subresource),
            ("scope", scope),
            ("code", digits.format(code)),
        ];
        self.metrics.counter("apiserver_request_total", "Requests by verb, resource and HTTP code.", &labels).increment();
        if !info.is_long_running() {
            let labels = [("verb", verb), ("group", group), ("resource", resource)];
            let help = "Time from a request's headers to its response, in seconds.";
            self.metrics.histogram("apiserver_request_duration_seconds", help, SECONDS, &labels).observe(took.as_secs_f64());
            let labels = [("verb", verb), ("resource", resource), ("scope", scope)];
            let help = "Time of a request without queueing and admission webhooks, in seconds.";
            let own_time = took.saturating_sub(waited).as_secs_f64();
            self.tenant_only.histogram("apiserver_request_sli_duration_seconds", help, SLI_SECONDS, &labels).observe(own_time);
        }
    }

    /// Counts a request as in flight until the answer is dropped.
    pub fn count_in_flight(&self, mutating: bool) -> InFlight {
        let kind = if mutating { "mutating" } else { "readOnly" };
        let gauge = self.metrics.gauge("apiserver_current_inflight_requests", "Requests in flight.", &[("request_kind", kind)]);
        gauge.add(1.0);
        InFlight(gauge)
    }

    /// Counts what flow control made of a request. `refused` says why, as upstream calls it.
    pub fn flow_decided(&self, schema: &str, level: &str, refused: Option<&'static str>, waited: Duration) {
        let (schema, level) = (self.flow_names.label(schema), self.flow_names.label(level));
        let labels = [("flow_schema", schema), ("priority_level", level)];
        let execute = if refused.is_none() { "true" } else { "false" };
        let help = "Time that requests waited for a seat, in seconds.";
        let waits = [("priority_level", level), ("execute", execute)];
        self.metrics.histogram("apiserver_flowcontrol_request_wait_duration_seconds", help, WAIT_SECONDS, &waits).observe(waited.as_secs_f64());
        match refused {
            None => {
                let help = "Requests that got a seat, by flow schema and priority level.";
                self.metrics.counter("apiserver_flowcontrol_dispatched_requests_total", help, &labels).increment();
            }
            Some(reason) => {
                let help = "Requests that got no seat, by flow schema, priority level and reason.";
                let labels = [labels[0], labels[1], ("reason", reason)];
                self.metrics.counter("apiserver_flowcontrol_rejected_requests_total", help, &labels).increment();
            }
        }
    }

    /// How a priority level stands.
    pub fn flow_level(&self, level: &str, nominal: u64, seats: u64, executing: u64, waiting: u64) {
        let level = self.flow_names.label(level);
        for (name, help, value) in [
            ("apiserver_flowcontrol_nominal_limit_seats", "Seats of each priority level.", nominal),
            ("apiserver_flowcontrol_current_executing_seats", "Seats in use, by priority level.", seats),
            ("apiserver_flowcontrol_current_executing_requests", "Requests that run, by priority level.", executing),
            ("apiserver_flowcontrol_current_inqueue_requests", "Requests that wait, by priority level.", waiting),
        ] {
            self.metrics.gauge(name, help, &[("priority_level", level)]).set(value as f64);
        }
    }

    /// Counts who came and whether they were known. Names are not labels: a tenant has any number of users.
    pub fn authenticated(&self, known: bool) {
        let result = if known { "success" } else { "failure" };
        self.metrics.counter("authentication_attempts", "Attempts to authenticate, by result.", &[("result", result)]).increment();
    }

    pub fn authorized(&self, allowed: bool) {
        let result = if allowed { "allowed" } else { "denied" };
        self.metrics.counter("apiserver_authorization_decisions_total", "Decisions about requests, by result.", &[("result", result)]).increment();
    }

    /// Objects of one stored resource.
    pub fn storage_objects(&self, resource: &str, objects: usize) {
        self.metrics.gauge("apiserver_storage_objects", "Stored objects, by resource.", &[("resource", resource)]).set(objects as f64);
    }

    pub fn watch_events(&self, group: &str, version: &str, resource: &str) -> Counter {
        let labels = [("group", group), ("version", version), ("resource", resource)];
        self.metrics.counter("apiserver_watch_events_total", "Events sent to watches, by resource.", &labels)
    }

    pub fn refused(&self, mutating: bool) {
        let kind = if mutating { "mutating" } else { "readOnly" };
        let help = "Requests refused with 429 because too many were in flight.";
        self.metrics.counter("apiserver_dropped_requests_total", help, &[("request_kind", kind)]).increment();
    }

    pub fn long_running(&self, count: usize) {
        self.metrics.gauge("apiserver_longrunning_requests", "Watches and other streams that are open.", &[("verb", "WATCH")]).set(count as f64);
    }

    /// Publishes the state of a memory account.
    pub fn budget(&self, name: &str, account: &Account) {
        let labels = [("account", name)];
        self.metrics
            .gauge("wheelhouse_budget_used_bytes", "Memory that is charged to an account of the cluster.", &labels)
            .set(account.used() as f64);
        self.metrics.gauge("wheelhouse_budget_limit_bytes", "Limit of an account of the cluster.", &labels).set(account.limit() as f64);
        let refused = self.metrics.counter("wheelhouse_budget_refused_total", "Charges that did not fit an account of the cluster.", &labels);
        refused.add(account.refused().saturating_sub(refused.value()));
    }

    pub fn connections_refused(&self, total: u64) {
        let refused = self.metrics.counter("wheelhouse_connections_refused_total", "Connections beyond the cluster's limit.", &[]);
        refused.add(total.saturating_sub(refused.value()));
    }

    pub fn store_revision(&self, revision: u64) {
        self.metrics.gauge("etcd_debugging_mvcc_current_revision", "The store's newest revision on this replica.", &[]).set(revision as f64);
    }
}

fn verb_label(info: &RequestInfo) -> &'static str {
    match info.verb.as_str() {
        "get" => "GET",
        "list" => "LIST",
        "watch" => "WATCH",
        "create" | "post" => "POST",
        "update" | "put" => "PUT",
        "patch" => "PATCH",
        "delete" => "DELETE",
        "deletecollection" => "DELETECOLLECTION",
        "proxy" => "CONNECT",
        _ => "other",
    }
}

fn scope_label(info: &RequestInfo) -> &'static str {
    if !info.is_resource {
        ""
    } else if !info.name.is_empty() || info.verb == "create" {
        "resource"
    } else if info.namespace.is_empty() {
        "cluster"
    } else {
        "namespace"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::query::Query;

    #[test]
    fn the_sli_has_a_scope_and_leaves_out_waiting() {
        let metrics = ServerMetrics::default();
        let info = RequestInfo::parse(&http::Method::GET, "/api/v1/namespaces/a/pods", &Query::parse(""));
        metrics.answered(&info, true, 200, Duration::from_secs(7), Duration::from_secs(4));
        let page = metrics.render();
        assert!(page.contains(r#"apiserver_request_sli_duration_seconds_sum{verb="LIST",resource="pods",scope="namespace"} 3"#), "{page}");
        assert!(page.contains(r#"scope="namespace",code="200"} 1"#), "{page}");
        assert!(!metrics.all().render().contains("_sli_"));
    }
}

//! The kubelet's OpenTelemetry spans (KEP-2831), under the names that Kubernetes' kubelet uses.
//!
//! They are at debug level, so they exist only if `wheelhouse_runtime::telemetry` has an exporter.

use http::{HeaderMap, HeaderValue};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use tracing::{Span, debug_span};
use wheelhouse_runtime::trace_context::{self, TRACEPARENT};

use crate::lifecycle::{Action, Memory};
use crate::spec::meta;

/// The share of traces that `wheelhouse_runtime::telemetry` keeps.
const SAMPLED_PER_MILLION: u32 = 10_000;

/// The span of one action of a pod's worker.
pub(crate) fn of_action(pod: &Pod, action: &Action) -> Span {
    let name = match action {
        Action::StopContainer { .. } | Action::StopSandbox { .. } => "syncTerminatingPod",
        Action::CleanUp => "syncTerminatedPod",
        _ => "syncPod",
    };
    debug_span!(
        "pod",
        otel.name = name,
        k8s.namespace.name = meta(&pod.metadata.namespace),
        k8s.pod.name = meta(&pod.metadata.name),
        k8s.pod.uid = meta(&pod.metadata.uid),
        operation = ?Memory::operation(action)
    )
}

/// The span of a request to the kubelet's server. It continues the caller's trace.
pub(crate) fn of_request<B>(request: &http::Request<B>) -> Span {
    let span = debug_span!("request", otel.kind = "server", method = %request.method(), path = request.uri().path());
    if let Some(parent) = request.headers().get(TRACEPARENT).and_then(|value| value.to_str().ok()) {
        trace_context::adopt(&span, parent);
    }
    span
}

/// The span of a call of the container runtime, which can continue the trace.
pub(crate) fn of_call<B>(request: &mut http::Request<B>) -> Span {
    let span = debug_span!("call", otel.name = request.uri().path().trim_start_matches('/'), otel.kind = "client");
    span.in_scope(|| propagate(request.headers_mut()));
    span
}

/// Names the current span, if there is one, in the headers of an outgoing request.
pub fn propagate(headers: &mut HeaderMap) {
    if let Some(value) = trace_context::current().and_then(|parent| HeaderValue::try_from(parent).ok()) {
        headers.insert(TRACEPARENT, value);
    }
}

/// The field `tracing` of a `KubeletConfiguration`, if traces are exported.
pub(crate) fn kubelet_configuration() -> Value {
    match std::env::var("OTEL_EXPORTER_OTLP_ENDPOINT") {
        Ok(endpoint) => json!({"tracing": {"endpoint": endpoint, "samplingRatePerMillion": SAMPLED_PER_MILLION}}),
        Err(_) => json!({}),
    }
}

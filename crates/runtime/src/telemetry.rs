//! Logs and traces.
//!
//! Logs go to standard error, for people or as JSON lines; spans carry the cluster, so every line of a request or task names it. Traces are
//! exported over OTLP when `OTEL_EXPORTER_OTLP_ENDPOINT` is set, and cost next to nothing when it is not.

use std::sync::OnceLock;

use opentelemetry::trace::TracerProvider as _;
use opentelemetry::{Key, KeyValue};
use opentelemetry_otlp::{ExporterBuildError, SpanExporter, WithTonicConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer};

/// How log lines look.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum LogFormat {
    #[default]
    Human,
    Json,
}

impl std::str::FromStr for LogFormat {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "human" => Ok(Self::Human),
            "json" => Ok(Self::Json),
            _ => Err("must be \"human\" or \"json\""),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    #[error("invalid OTEL_EXPORTER_OTLP_ENDPOINT")]
    Exporter(#[source] opentelemetry_otlp::ExporterBuildError),
    #[error("a log subscriber is already set")]
    Subscriber(#[source] tracing_subscriber::util::TryInitError),
}

/// Exports what is still buffered when it is dropped; keep it until the process ends.
#[must_use]
pub struct TelemetryGuard(Option<SdkTracerProvider>);

/// The part of traces that is kept unless a caller's `traceparent` says otherwise: at most one request in a hundred costs an export.
const SAMPLED: f64 = 0.01;

/// What is logged without `RUST_LOG`. The libraries' own chatter is of no use to an operator.
///
/// Three modules of openraft log an error for each call that meets a stopped group. If a failure
/// has stopped the group, its core logs that.
const DEFAULT_FILTER: &str = "info,openraft=error,h2=warn,hyper=warn,rustls=warn,tonic=warn,\
    openraft::raft::raft_inner=off,openraft::raft::stream_append=off,openraft::core::heartbeat::worker=off";

static VERSION: OnceLock<&'static str> = OnceLock::new();

/// Names the running build. Only programs know their commit, so that a commit does not rebuild every library.
pub fn set_version(version: &'static str) {
    VERSION.get_or_init(|| version);
}

/// The version of the running build, as `--version` prints it.
pub fn version() -> &'static str {
    VERSION.get().copied().unwrap_or(env!("CARGO_PKG_VERSION"))
}

/// Sets up logs and traces for the process; call it once, inside the runtime.
pub fn init(service: &'static str, format: LogFormat) -> Result<TelemetryGuard, TelemetryError> {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(DEFAULT_FILTER));
    let lines = tracing_subscriber::fmt::layer().with_writer(std::io::stderr);
    let lines = match format {
        LogFormat::Human => lines.with_target(false).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).with_current_span(true).boxed(),
    };
    let provider = match std::env::var_os("OTEL_EXPORTER_OTLP_ENDPOINT") {
        None => None,
        Some(_) => Some(provider(service)?),
    };
    // Requests' own spans are at debug level: without an exporter they are never made, and they never reach the log unless it is asked for them.
    let of_requests = Targets::new().with_target("wheelhouse", LevelFilter::DEBUG);
    let registry = tracing_subscriber::registry();
    let installed = match &provider {
        Some(provider) => {
            let traces = tracing_opentelemetry::layer().with_tracer(provider.tracer(service)).with_filter(of_requests);
            registry.with(lines.with_filter(filter)).with(traces).try_init()
        }
        // A layer's own filter looks up the task's span twice in every poll. A filter for all layers does not.
        None => registry.with(lines).with(filter).try_init(),
    };
    installed.map_err(TelemetryError::Subscriber)?;
    if provider.is_some() && sampled_ratio().is_none() {
        tracing::warn!("OTEL_TRACES_SAMPLER_ARG is not a number from 0 to 1; sampling {SAMPLED} of the traces");
    }
    Ok(TelemetryGuard(provider))
}

fn provider(service: &'static str) -> Result<SdkTracerProvider, TelemetryError> {
    let mut exporter = SpanExporter::builder().with_tonic();
    let channel = crate::trace_collector::tls_channel(|name| std::env::var(name).ok());
    if let Some(channel) = channel.map_err(|error| TelemetryError::Exporter(ExporterBuildError::InvalidConfiguration(error)))? {
        exporter = exporter.with_channel(channel);
    }
    let exporter = exporter.build().map_err(TelemetryError::Exporter)?;
    Ok(SdkTracerProvider::builder()
        .with_batch_exporter(exporter)
        .with_sampler(Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(sampled_ratio().unwrap_or(SAMPLED)))))
        .with_resource(resource(service))
        .build())
}

/// `None` if the variable is invalid.
fn sampled_ratio() -> Option<f64> {
    match std::env::var("OTEL_TRACES_SAMPLER_ARG").unwrap_or_default().trim() {
        "" => Some(SAMPLED),
        text => text.parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio)),
    }
}

/// Names the program, its build and its machine. `OTEL_RESOURCE_ATTRIBUTES` can name the machine differently.
fn resource(service: &'static str) -> Resource {
    let machine = Key::from_static_str("host.name");
    let is_named = Resource::builder().build().get(&machine).is_some();
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().filter(|_| !is_named);
    let process = [KeyValue::new("service.version", version()), KeyValue::new("process.pid", i64::from(std::process::id()))];
    let attributes = process.into_iter().chain(name.map(|name| KeyValue::new(machine, name.trim().to_owned())));
    Resource::builder().with_service_name(service).with_attributes(attributes).build()
}

impl Drop for TelemetryGuard {
    fn drop(&mut self) {
        if let Some(provider) = self.0.take() {
            // The collector may be gone; there is nobody left to tell.
            let _ = provider.shutdown();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_of_raft_is_logged_but_not_a_call_to_a_stopped_group() {
        let filter: Targets = DEFAULT_FILTER.parse().unwrap();
        let logs = |module| filter.would_enable(module, &tracing::Level::ERROR);
        assert_eq!(["openraft::core::raft_core", "openraft::raft::raft_inner", "openraft::raft::stream_append"].map(logs), [true, false, false]);
    }
}

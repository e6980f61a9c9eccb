//! Counters and histograms that the kubelet's parts update as they work. Names and labels are those of Kubernetes' kubelet, so that its dashboards
//! and alerts work unchanged.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use k8s_openapi::api::core::v1::{ContainerStateTerminated, PodStatus};
use parking_lot::Mutex;
use tonic::body::Body;
use tonic::transport::Channel;
use tower::Service;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::metrics::{Counter, Histogram};

use crate::lifecycle::Action;

/// Bucket bounds in seconds. They reach past the alerts' thresholds of 10 s and 60 s, which a quantile could otherwise never exceed.
const SECONDS: &[f64] = &[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0, 600.0];

/// CRI methods and their `operation_type`.
const OPERATIONS: &[(&str, &str)] = &[
    ("ListPodSandbox", "list_podsandbox"),
    ("ListContainers", "list_containers"),
    ("PodSandboxStatus", "podsandbox_status"),
    ("ContainerStatus", "container_status"),
    ("Version", "version"),
    ("Status", "status"),
    ("RunPodSandbox", "run_podsandbox"),
    ("StopPodSandbox", "stop_podsandbox"),
    ("RemovePodSandbox", "remove_podsandbox"),
    ("CreateContainer", "create_container"),
    ("StartContainer", "start_container"),
    ("StopContainer", "stop_container"),
    ("RemoveContainer", "remove_container"),
    ("UpdateContainerResources", "update_container"),
    ("ReopenContainerLog", "reopen_container_log"),
    ("CheckpointContainer", "checkpoint_container"),
    ("ListContainerStats", "list_container_stats"),
    ("ExecSync", "exec_sync"),
    ("Exec", "exec"),
    ("Attach", "attach"),
    ("PortForward", "port_forward"),
    ("ListImages", "list_images"),
    ("ImageStatus", "image_status"),
    ("PullImage", "pull_image"),
    ("RemoveImage", "remove_image"),
    ("ImageFsInfo", "image_fs_info"),
];

/// The kubelet's metrics. Clones share them.
#[derive(Clone, Default)]
pub struct Instruments {
    metrics: Metrics,
    last_relist: Arc<Mutex<Option<Instant>>>,
}

/// Observes its own lifetime.
#[must_use]
pub struct Timer {
    histogram: Histogram,
    started: Instant,
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.histogram.observe(self.started.elapsed().as_secs_f64());
    }
}

impl Instruments {
    /// Times one listing of the runtime's pods.
    pub fn relist(&self) -> Timer {
        let now = Instant::now();
        if let Some(previous) = self.last_relist.lock().replace(now) {
            let interval = self.metrics.histogram("kubelet_pleg_relist_interval_seconds", "Time between relists.", SECONDS, &[]);
            interval.observe(now.duration_since(previous).as_secs_f64());
        }
        self.timer("kubelet_pleg_relist_duration_seconds", "Time to list the runtime's pods.", &[])
    }

    /// Times one action of a pod's worker.
    pub fn pod_action(&self, action: &Action) -> Timer {
        let operation = match action {
            Action::Prepare | Action::CreateSandbox { .. } | Action::StartContainer { .. } => "create",
            Action::StopContainer { .. } | Action::StopSandbox { .. } => "kill",
            Action::Resize { .. } => "update",
            _ => "sync",
        };
        self.timer("kubelet_pod_worker_duration_seconds", "Time of one action on a pod.", &[("operation_type", operation)])
    }

    /// Records a pod's start if the new status is the first in which it has run. `age` counts from when the kubelet first saw the pod.
    pub fn pod_status(&self, old: Option<&PodStatus>, new: &PodStatus, age: Duration) {
        let was_pending = old.and_then(|status| status.phase.as_deref()) == Some("Pending");
        if was_pending && matches!(new.phase.as_deref(), Some("Running" | "Succeeded")) {
            let help = "Time from first seeing a pod until it runs.";
            self.metrics.histogram("kubelet_pod_start_duration_seconds", help, SECONDS, &[]).observe(age.as_secs_f64());
        }
    }

    /// Counts the terminated containers that only the new status shows.
    pub fn count_terminations(&self, old: Option<&PodStatus>, new: &PodStatus) {
        let known = old.map(terminations).unwrap_or_default();
        for (_, (kind, state)) in terminations(new).into_iter().filter(|(key, _)| !known.contains_key(key)) {
            let code = state.exit_code.to_string();
            let labels = [("container_type", kind), ("exit_code", code.as_str()), ("reason", state.reason.as_deref().unwrap_or_default())];
            self.metrics.counter("kubelet_terminated_containers_total", "Containers that have terminated.", &labels).increment();
        }
    }

    /// Times a change of a pod's cgroup: `create`, `update` or `destroy`.
    pub fn cgroup(&self, operation: &str) -> Timer {
        self.timer("kubelet_cgroup_manager_duration_seconds", "Time of a cgroup operation.", &[("operation_type", operation)])
    }

    pub fn storage_operation(&self, plugin: &str, operation: &str, took: Duration, succeeded: bool) {
        let status = if succeeded { "success" } else { "fail-unknown" };
        let labels = [("operation_name", operation), ("volume_plugin", plugin), ("status", status), ("migrated", "false")];
        self.metrics.histogram("storage_operation_duration_seconds", "Time of a volume operation.", SECONDS, &labels).observe(took.as_secs_f64());
        self.metrics.counter("storage_operation_errors_total", "Failed volume operations.", &labels[..2]).add(u64::from(!succeeded));
    }

    /// Asking creates the series at zero, which `rate` needs to see the first eviction.
    pub fn evictions(&self, signal: &str) -> Counter {
        self.metrics.counter("kubelet_evictions", "Evicted pods by signal.", &[("eviction_signal", signal)])
    }

    pub fn render(&self) -> String {
        self.metrics.render()
    }

    fn timer(&self, name: &'static str, help: &'static str, labels: &[(&'static str, &str)]) -> Timer {
        Timer { histogram: self.metrics.histogram(name, help, SECONDS, labels), started: Instant::now() }
    }
}

/// The type and state of terminated containers, by name and id. A container that restarts at once shows its exit only in `lastState`.
fn terminations(status: &PodStatus) -> BTreeMap<(&str, &str), (&str, &ContainerStateTerminated)> {
    let lists = [
        ("init_container", &status.init_container_statuses),
        ("container", &status.container_statuses),
        ("ephemeral_container", &status.ephemeral_container_statuses),
    ];
    let mut found = BTreeMap::new();
    for (kind, list) in lists {
        for container in list.iter().flatten() {
            for state in container.last_state.iter().chain(&container.state).filter_map(|state| state.terminated.as_ref()) {
                found.insert((container.name.as_str(), state.container_id.as_deref().unwrap_or_default()), (kind, state));
            }
        }
    }
    found
}

/// A channel to the container runtime that counts and times every call.
#[derive(Clone)]
pub struct MeasuredChannel {
    channel: Channel,
    instruments: Instruments,
}

impl MeasuredChannel {
    pub fn new(channel: Channel, instruments: Instruments) -> Self {
        Self { channel, instruments }
    }
}

impl Service<http::Request<Body>> for MeasuredChannel {
    type Response = http::Response<Body>;
    type Error = tonic::transport::Error;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.channel.poll_ready(context)
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let labels = [("operation_type", operation(request.uri().path()))];
        let metrics = &self.instruments.metrics;
        metrics.counter("kubelet_runtime_operations_total", "Calls of the container runtime.", &labels).increment();
        let errors = metrics.counter("kubelet_runtime_operations_errors_total", "Failed calls of the container runtime.", &labels);
        let timer = self.instruments.timer("kubelet_runtime_operations_duration_seconds", "Time of a call of the container runtime.", &labels);
        let span = crate::traces::of_call(&mut request);
        let call = tracing::Instrument::instrument(self.channel.call(request), span);
        Box::pin(async move {
            let response = call.await;
            drop(timer);
            // A failed unary call has no body, so its status is among the headers.
            let failed = response.as_ref().map_or(true, |response| response.headers().get("grpc-status").is_some_and(|code| code != "0"));
            errors.add(u64::from(failed));
            response
        })
    }
}

fn operation(path: &str) -> &'static str {
    let method = path.rsplit('/').next().unwrap_or_default();
    OPERATIONS.iter().find(|(known, _)| *known == method).map_or("other", |(_, operation)| operation)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cri::api::VersionRequest;
    use crate::cri::api::runtime_service_client::RuntimeServiceClient;

    #[tokio::test]
    async fn call_of_a_dead_runtime_counts_as_an_error() {
        let (folder, instruments) = (tempfile::tempdir().unwrap(), Instruments::default());
        let channel = MeasuredChannel::new(crate::socket::channel(&folder.path().join("absent.sock")), instruments.clone());
        RuntimeServiceClient::new(channel).version(VersionRequest::default()).await.unwrap_err();
        let page = instruments.render();
        for series in ["total", "errors_total", "duration_seconds_count"] {
            assert!(page.contains(&format!("kubelet_runtime_operations_{series}{{operation_type=\"version\"}} 1\n")), "{page}");
        }
    }

    #[test]
    fn pod_start_is_recorded_once_and_not_for_adopted_pods() {
        let status = |phase: &str| PodStatus { phase: Some(phase.to_owned()), ..PodStatus::default() };
        let instruments = Instruments::default();
        for (old, new) in [("Pending", "Pending"), ("Pending", "Running"), ("Running", "Running"), ("Pending", "Failed")] {
            instruments.pod_status(Some(&status(old)), &status(new), Duration::from_secs(2));
        }
        instruments.pod_status(None, &status("Running"), Duration::ZERO);
        assert!(instruments.render().contains("kubelet_pod_start_duration_seconds_count 1\n"));
    }

    #[test]
    fn each_termination_is_counted_once() {
        let instruments = Instruments::default();
        let mut old = None;
        for (field, id) in [("state", "a"), ("state", "a"), ("lastState", "a"), ("lastState", "b")] {
            let container = serde_json::json!({"name": "c", field: {"terminated": {"containerID": id, "exitCode": 139, "reason": "Error"}}});
            let new: PodStatus = serde_json::from_value(serde_json::json!({"containerStatuses": [container]})).unwrap();
            instruments.count_terminations(old.as_ref(), &new);
            old = Some(new);
        }
        let page = instruments.render();
        assert!(page.contains(r#"kubelet_terminated_containers_total{container_type="container",exit_code="139",reason="Error"} 2"#), "{page}");
    }
}

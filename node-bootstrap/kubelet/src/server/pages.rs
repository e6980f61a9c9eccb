//! Pages of metrics in the Prometheus text format, under upstream's names.

use std::collections::BTreeMap;

use wheelhouse_runtime::metrics::Exposition as Page;

use super::State;
use super::stats::{self, Reading};
use super::volume_stats::Volume;
use crate::node::machine;
use crate::probes::Kind;
use crate::spec::meta;

pub(super) fn seconds(nanos: u64) -> f64 {
    nanos as f64 / 1e9
}

/// `/metrics`: the kubelet about itself.
pub(super) fn kubelet(state: &State) -> String {
    let mut page = Page::default();
    page.family("kubelet_node_name", "gauge", "[ALPHA] The node's name. The count is always 1.");
    page.sample("kubelet_node_name", &[("node", &state.config.node_name)], 1, None);
    let views = state.shared.pods();
    let mut states = [("created", 0), ("exited", 0), ("running", 0), ("unknown", 0)];
    let mut pods = 0;
    for view in views.values() {
        pods += usize::from(view.runtime.ready_sandbox().is_some());
        for container in &view.runtime.containers {
            let at = match container.state {
                crate::observed::State::Created => 0,
                crate::observed::State::Exited(_) => 1,
                crate::observed::State::Running { .. } => 2,
                crate::observed::State::Unknown => 3,
            };
            states[at].1 += 1;
        }
    }
    page.family("kubelet_running_pods", "gauge", "[ALPHA] Number of pods that have a running pod sandbox");
    page.sample("kubelet_running_pods", &[], pods, None);
    page.family("kubelet_running_containers", "gauge", "[ALPHA] Number of containers currently running");
    for (name, count) in states {
        page.sample("kubelet_running_containers", &[("container_state", name)], count, None);
    }
    page.family("kubelet_desired_pods", "gauge", "[ALPHA] The number of pods the kubelet is being instructed to run.");
    let fixed = views.values().filter(|view| crate::pods::is_static(&view.pod)).count();
    for (is_static, count) in [("true", fixed), ("", views.len() - fixed)] {
        page.sample("kubelet_desired_pods", &[("static", is_static)], count, None);
    }
    page.family("kubelet_active_pods", "gauge", "Pods that are admitted and have not finished.");
    for (label, is_static) in [("true", true), ("", false)] {
        let active = views.values().filter(|view| !view.finished && crate::pods::is_static(&view.pod) == is_static);
        page.sample("kubelet_active_pods", &[("static", label)], active.count(), None);
    }
    page.family("kubelet_cgroup_version", "gauge", "The version of the machine's cgroups.");
    page.sample("kubelet_cgroup_version", &[], if state.facts.load().cgroup_v2 { 2 } else { 1 }, None);
    page.family("kubelet_container_log_filesystem_used_bytes", "gauge", "Size of a container's logs.");
    for view in views.values() {
        let m = &view.pod.metadata;
        for container in view.runtime.all_latest().into_keys() {
            let labels = [("container", container), ("namespace", meta(&m.namespace)), ("pod", meta(&m.name)), ("uid", meta(&m.uid))];
            page.sample("kubelet_container_log_filesystem_used_bytes", &labels, stats::log_bytes(state, &view.pod, container), None);
        }
    }
    machine::process().write(&mut page);
    page.family("process_max_fds", "gauge", "Limit of open file descriptors.");
    page.sample("process_max_fds", &[], rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX), None);
    page.family("process_start_time_seconds", "gauge", "[STABLE] Start time of the process since unix epoch in seconds.");
    page.sample("process_start_time_seconds", &[], state.started.as_secs(), None);
    page.family("kubernetes_build_info", "gauge", "The Kubernetes version. The value is always 1.");
    let git_version = state.facts.load().minor.git_version();
    let mut version = git_version.trim_start_matches('v').split('.');
    let labels = [("git_version", git_version), ("major", version.next().unwrap_or_default()), ("minor", version.next().unwrap_or_default())];
    page.sample("kubernetes_build_info", &labels, 1, None);
    volume_counts(&mut page, state);
    claims(&mut page, state);
    page.0 + &state.metrics.render() + &state.instruments.render() + &state.included.get().map(|page| page()).unwrap_or_default()
}

/// A pod's volumes count as mounted while it has a sandbox.
fn volume_counts(page: &mut Page, state: &State) {
    let (mut desired, mut actual) = (0, 0);
    for view in state.shared.pods().values().filter(|view| !view.finished) {
        let count = view.pod.spec.as_ref().and_then(|spec| spec.volumes.as_ref()).map_or(0, Vec::len);
        desired += count;
        actual += view.runtime.ready_sandbox().map_or(0, |_| count);
    }
    page.family("volume_manager_total_volumes", "gauge", "Volumes that pods need, and volumes that are mounted.");
    page.sample("volume_manager_total_volumes", &[("state", "desired_state_of_world")], desired, None);
    page.sample("volume_manager_total_volumes", &[("state", "actual_state_of_world")], actual, None);
}

/// One series per claim, however many pods mount it.
fn claims(page: &mut Page, state: &State) {
    let mut claims = BTreeMap::new();
    for view in state.shared.pods().values() {
        let namespace = meta(&view.pod.metadata.namespace);
        claims.extend(state.volumes.of(&view.pod).into_iter().filter_map(|volume| Some(((namespace.to_owned(), volume.claim.clone()?), volume))));
    }
    type Of = fn(&Volume) -> u64;
    let families: [(&str, &str, Of); 6] = [
        ("kubelet_volume_stats_capacity_bytes", "Size of the volume.", |volume| volume.space.size),
        ("kubelet_volume_stats_available_bytes", "Free bytes in the volume.", |volume| volume.space.available),
        ("kubelet_volume_stats_used_bytes", "Used bytes in the volume.", |volume| volume.used.bytes),
        ("kubelet_volume_stats_inodes", "Inodes of the volume.", |volume| volume.space.inodes),
        ("kubelet_volume_stats_inodes_free", "Free inodes in the volume.", |volume| volume.space.inodes_free),
        ("kubelet_volume_stats_inodes_used", "Used inodes in the volume.", |volume| volume.used.inodes),
    ];
    for (name, help, of) in families {
        page.family(name, "gauge", help);
        for ((namespace, claim), volume) in &claims {
            page.sample(name, &[("namespace", namespace), ("persistentvolumeclaim", claim)], of(volume), None);
        }
    }
}

/// `/metrics/resource`: what metrics-server reads.
pub(super) fn resource(reading: &Reading) -> String {
    let mut page = Page::default();
    let millis = Some(reading.at.as_micros() / 1000);
    let names = |pod: &stats::PodReading| (meta(&pod.view.pod.metadata.namespace).to_owned(), meta(&pod.view.pod.metadata.name).to_owned());
    type Sample = (String, Option<i64>);
    let each = |page: &mut Page, name: &str, value: &dyn Fn(&stats::ContainerReading) -> Option<Sample>| {
        for pod in &reading.pods {
            let (namespace, pod_name) = names(pod);
            for container in &pod.containers {
                if let Some((value, millis)) = value(container) {
                    let labels = [("container", container.usage.name.as_str()), ("namespace", &namespace), ("pod", &pod_name)];
                    page.sample(name, &labels, value, millis);
                }
            }
        }
    };
    let name = "container_cpu_usage_seconds_total";
    page.family(name, "counter", "[STABLE] Cumulative cpu time consumed by the container in core-seconds");
    each(&mut page, name, &|container| Some((seconds(container.usage.cpu_nanos).to_string(), Some(container.usage.at / 1_000_000))));
    let name = "container_memory_working_set_bytes";
    page.family(name, "gauge", "[STABLE] Current working set of the container in bytes");
    each(&mut page, name, &|container| Some((container.usage.memory_working_set.to_string(), Some(container.usage.at / 1_000_000))));
    let name = "container_start_time_seconds";
    page.family(name, "gauge", "[STABLE] Start time of the container since unix epoch in seconds");
    each(&mut page, name, &|container| container.started.map(|at| ((at.as_micros() as f64 / 1e6).to_string(), None)));
    let name = "container_swap_usage_bytes";
    page.family(name, "gauge", "Swap that the container uses.");
    each(&mut page, name, &|container| Some((container.cgroup.swap.to_string(), millis)));
    page.family("node_swap_usage_bytes", "gauge", "Swap in use on the node.");
    page.sample("node_swap_usage_bytes", &[], reading.node.swap.total.saturating_sub(reading.node.swap.available), millis);
    page.family("node_cpu_usage_seconds_total", "counter", "[STABLE] Cumulative cpu time consumed by the node in core-seconds");
    page.sample("node_cpu_usage_seconds_total", &[], seconds(reading.node.cpu_nanos), millis);
    let memory = reading.node.memory;
    page.family("node_memory_working_set_bytes", "gauge", "[STABLE] Current working set of the node in bytes");
    page.sample("node_memory_working_set_bytes", &[], memory.total.saturating_sub(memory.available), millis);
    let of_pods = |page: &mut Page, name: &str, value: &dyn Fn(&crate::pods::usage::CgroupUsage) -> String| {
        for pod in &reading.pods {
            let (namespace, pod_name) = names(pod);
            if let Some(usage) = &pod.usage {
                page.sample(name, &[("namespace", &namespace), ("pod", &pod_name)], value(usage), millis);
            }
        }
    };
    page.family("pod_cpu_usage_seconds_total", "counter", "[STABLE] Cumulative cpu time consumed by the pod in core-seconds");
    of_pods(&mut page, "pod_cpu_usage_seconds_total", &|usage| seconds(usage.cpu_nanos).to_string());
    page.family("pod_memory_working_set_bytes", "gauge", "[STABLE] Current working set of the pod in bytes");
    of_pods(&mut page, "pod_memory_working_set_bytes", &|usage| usage.working_set.to_string());
    page.family("pod_swap_usage_bytes", "gauge", "Swap that the pod uses.");
    of_pods(&mut page, "pod_swap_usage_bytes", &|usage| usage.swap.to_string());
    page.family("resource_scrape_error", "gauge", "[STABLE] 1 if there was an error while getting container metrics, 0 otherwise");
    page.sample("resource_scrape_error", &[], 0, None);
    page.0
}

/// `/metrics/slis`.
pub(super) fn slis(state: &State, is_healthy: bool) -> String {
    let mut page = Page::default();
    page.family("kubernetes_healthcheck", "gauge", "Whether a health check passes.");
    page.sample("kubernetes_healthcheck", &[("name", "syncloop"), ("type", "healthz")], u8::from(is_healthy), None);
    page.family("process_start_time_seconds", "gauge", "[STABLE] Start time of the process since unix epoch in seconds.");
    page.sample("process_start_time_seconds", &[], state.started.as_secs(), None);
    page.0
}

/// `/metrics/probes`.
pub(super) fn probes(state: &State) -> String {
    let mut page = Page::default();
    let help = "[BETA] Cumulative number of a liveness, readiness or startup probe for a container by result.";
    page.family("prober_probe_total", "counter", help);
    for (probed, counts) in state.shared.probes() {
        let Some(view) = state.shared.pod(&probed.uid) else { continue };
        let m = &view.pod.metadata;
        for (result, count) in [("successful", counts.successful), ("failed", counts.failed)] {
            if count == 0 {
                continue;
            }
            let labels = [
                ("container", probed.container.as_str()),
                ("namespace", meta(&m.namespace)),
                ("pod", meta(&m.name)),
                ("pod_uid", &probed.uid),
                ("probe_type", kind(probed.kind)),
                ("result", result),
            ];
            page.sample("prober_probe_total", &labels, count, None);
        }
    }
    page.0
}

fn kind(kind: Kind) -> &'static str {
    kind.name()
}

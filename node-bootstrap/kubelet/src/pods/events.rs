//! Events about one container of a pod.

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_kinds::plan::{EventNote, EventType};

use super::Executor;
use crate::lifecycle::{self, Role};

impl Executor {
    /// kubectl prints the container before the message, and events of different containers are not merged.
    pub(super) fn container_event(&self, pod: &Pod, container: &str, kind: EventType, reason: &str, message: String) {
        self.events.push_about_field(EventNote::about::<Pod>(&pod.metadata, kind, reason, message), field_path(pod, container));
    }
}

/// The kubelet's message when it stops a container whose `Liveness` or `Startup` probe has failed.
pub(super) fn probe_failed(pod: &Pod, name: &str, probe: &str) -> String {
    let (probe, of_pod) = (probe.to_lowercase(), pod.spec.as_ref().and_then(|spec| spec.restart_policy.as_deref()));
    match pod.spec.as_ref().and_then(|spec| lifecycle::find(spec, name)) {
        Some((_, Role::Init)) => format!("Init container {name} failed {probe} probe"),
        Some((container, _)) if container.restart_policy.as_deref().or(of_pod) == Some("Never") => format!("Container {name} failed {probe} probe"),
        _ => format!("Container {name} failed {probe} probe, will be restarted"),
    }
}

/// Empty, which means the whole pod, if no container has this name.
fn field_path(pod: &Pod, container: &str) -> String {
    let Some(spec) = &pod.spec else { return String::new() };
    let main = spec.containers.iter().map(|one| ("containers", &one.name));
    let init = spec.init_containers.iter().flatten().map(|one| ("initContainers", &one.name));
    let ephemeral = spec.ephemeral_containers.iter().flatten().map(|one| ("ephemeralContainers", &one.name));
    let found = main.chain(init).chain(ephemeral).find(|(_, name)| *name == container);
    found.map(|(list, name)| format!("spec.{list}{{{name}}}")).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_failed_probe_promises_a_restart_only_if_the_policy_allows_one() {
        let containers = json!([{"name": "once"}, {"name": "again", "restartPolicy": "Always"}]);
        let spec = json!({"restartPolicy": "Never", "containers": containers, "initContainers": [{"name": "sidecar", "restartPolicy": "Always"}]});
        let pod: Pod = serde_json::from_value(json!({"spec": spec})).unwrap();
        let expected = [
            "Container once failed liveness probe",
            "Container again failed liveness probe, will be restarted",
            "Init container sidecar failed liveness probe",
        ];
        assert_eq!(["once", "again", "sidecar"].map(|name| probe_failed(&pod, name, "Liveness")), expected);
    }

    #[test]
    fn field_path_names_the_list_that_has_the_container() {
        let spec = json!({"containers": [{"name": "web"}], "initContainers": [{"name": "init"}], "ephemeralContainers": [{"name": "debug"}]});
        let pod: Pod = serde_json::from_value(json!({"spec": spec})).unwrap();
        let paths = ["web", "init", "debug", ""].map(|name| field_path(&pod, name));
        assert_eq!(paths, ["spec.containers{web}", "spec.initContainers{init}", "spec.ephemeralContainers{debug}", ""]);
    }
}

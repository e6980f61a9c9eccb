//! Changing the resources of containers that run.
//!
//! ```text
//! spec --admit: does the node have it?--> allocated --compare with what the container has--> Resize | stop and start again (resizePolicy)
//! ```
//!
//! What a container has is written on it when it is made and remembered when it is changed. After a restart of the kubelet the remembered part is gone, and a
//! container that was changed is changed once more to the same.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, Pod, PodSpec, ResourceRequirements};

use super::containers::{Role, all_containers};
use super::memory::{Memory, Operation};
use crate::observed::PodRuntime;
use crate::spec::resources::{Applied, pod_limits};

/// A running container whose resources are not what they should be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resized {
    pub id: String,
    pub name: String,
    pub to: Applied,
}

/// What is to be changed in place, and which containers (by id) have to start again for it.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Changes {
    pub(super) in_place: Vec<Resized>,
    pub(super) restarts: Vec<String>,
    /// Whether the pod's own cgroup has other limits than it should.
    pub(super) pod: bool,
}

pub(super) fn changes(pod: &Pod, spec: &PodSpec, runtime: &PodRuntime, memory: &Memory) -> Changes {
    // A resize that failed may have changed the cgroup, also if the spec has been reverted since.
    let is_outdated = memory.pod_limits.is_some_and(|has| has != pod_limits(pod)) || memory.failure(&Operation::Resize).is_some();
    let mut changes = Changes { pod: is_outdated && runtime.ready_sandbox().is_some(), ..Changes::default() };
    for (container, role) in all_containers(spec) {
        let resizable = role != Role::Ephemeral;
        let Some(running) = runtime.latest(&container.name).filter(|running| resizable && running.is_running()) else { continue };
        // One that was made before this was written on containers has what its spec says.
        let Some(has) = memory.applied(&running.id).or_else(|| running.applied.clone()) else { continue };
        let to = Applied::in_pod(Some(spec), &container);
        let has = Applied { memory_request: has.memory_request.or(to.memory_request), ..has };
        if has == to {
            continue;
        }
        // Older agents did not pass the pod's limits on to containers, and an upgrade must not restart them.
        if has != Applied::of(&container) && needs_restart(&container, &has, &to) {
            changes.restarts.push(running.id.clone());
        } else {
            changes.in_place.push(Resized { id: running.id.clone(), name: container.name.clone(), to });
        }
    }
    changes
}

fn needs_restart(container: &Container, has: &Applied, to: &Applied) -> bool {
    let changed = |resource: &str| match resource {
        // Older agents gave a limit of zero a quota, and an upgrade must not restart the container.
        "cpu" => has.shares != to.shares || (has.quota != to.quota && to.quota != 0),
        "memory" => has.memory != to.memory || has.memory_request != to.memory_request,
        _ => false,
    };
    container.resize_policy.iter().flatten().any(|policy| policy.restart_policy == "RestartContainer" && changed(&policy.resource_name))
}

/// The resources of a pod's containers, by name: what the node gave them.
pub type Allocated = BTreeMap<String, ResourceRequirements>;

/// The key of `spec.resources` in [`Allocated`]. No container has this name.
pub const POD: &str = "";

pub fn allocated(spec: &PodSpec) -> Allocated {
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    let own = spec.resources.clone().map(|resources| (POD.to_owned(), resources));
    containers.map(|container| (container.name.clone(), container.resources.clone().unwrap_or_default())).chain(own).collect()
}

/// Puts what the node gave into a spec that asks for something else.
pub fn give(spec: &mut PodSpec, allocated: &Allocated) {
    spec.resources = allocated.get(POD).cloned();
    for container in spec.containers.iter_mut().chain(spec.init_containers.iter_mut().flatten()) {
        if let Some(given) = allocated.get(&container.name) {
            container.resources = Some(given.clone());
        }
    }
}

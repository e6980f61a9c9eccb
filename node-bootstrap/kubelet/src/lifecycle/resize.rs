//! Changing the resources of containers that run.
//!
//! ```text
//! spec --admit: does the node have it?--> allocated --compare with what the container has--> Resize | stop and start again (resizePolicy)
//! ```
//!
//! What a container has is written on it when it is made and remembered when it is changed. After a restart of the kubelet the remembered part is gone, and a
//! container that was changed is changed once more to the same.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Container, PodSpec, ResourceRequirements};

use super::containers::{Role, all_containers};
use super::memory::Memory;
use crate::observed::PodRuntime;
use crate::spec::resources::Applied;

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
}

pub(super) fn changes(spec: &PodSpec, runtime: &PodRuntime, memory: &Memory) -> Changes {
    let mut changes = Changes::default();
    for (container, role) in all_containers(spec) {
        let resizable = role != Role::Ephemeral;
        let Some(running) = runtime.latest(&container.name).filter(|running| resizable && running.is_running()) else { continue };
        // One that was made before this was written on containers has what its spec says.
        let Some(has) = memory.applied(&running.id).or_else(|| running.applied.clone()) else { continue };
        let to = Applied::of(&container);
        if has == to {
            continue;
        }
        if needs_restart(&container, &has, &to) {
            changes.restarts.push(running.id.clone());
        } else {
            changes.in_place.push(Resized { id: running.id.clone(), name: container.name.clone(), to });
        }
    }
    changes
}

fn needs_restart(container: &Container, has: &Applied, to: &Applied) -> bool {
    let changed = |resource: &str| match resource {
        "cpu" => (has.shares, has.quota) != (to.shares, to.quota),
        "memory" => has.memory != to.memory,
        _ => false,
    };
    container.resize_policy.iter().flatten().any(|policy| policy.restart_policy == "RestartContainer" && changed(&policy.resource_name))
}

/// The resources of a pod's containers, by name: what the node gave them.
pub type Allocated = BTreeMap<String, ResourceRequirements>;

pub fn allocated(spec: &PodSpec) -> Allocated {
    let containers = spec.containers.iter().chain(spec.init_containers.iter().flatten());
    containers.map(|container| (container.name.clone(), container.resources.clone().unwrap_or_default())).collect()
}

/// Puts what the node gave into a spec that asks for something else.
pub fn give(spec: &mut PodSpec, allocated: &Allocated) {
    for container in spec.containers.iter_mut().chain(spec.init_containers.iter_mut().flatten()) {
        if let Some(given) = allocated.get(&container.name) {
            container.resources = Some(given.clone());
        }
    }
}

//! Compares a driver's list with the group's status and its cluster. Pure.
//!
//! | The list | Evidence against it | Result |
//! |---|---|---|
//! | Lacks a machine, or shows it stopped or retained | Its Node is ready | The list is rejected |
//! | Lacks a machine | It holds volumes, and the group has not terminated it | The machine keeps its place, as `unlisted` |
//! | Shows a machine as incomplete | It holds volumes | It can still be retained |

use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{Blocker, InstanceStatus, reason};
use wheelhouse_tenant_types::consent::Inventory;
use wheelhouse_tenant_types::group_volumes;

use super::protocol::name_prefix;
use crate::data;
use crate::provider::ProviderError;
use crate::world::{ClusterSeen, Instance, Phase};

/// Completes a list, or rejects it. `can_stop` tells whether the driver has the verb `stop`.
pub(crate) fn verify(group: &NodeGroup, cluster: &ClusterSeen, mut listed: Vec<Instance>, can_stop: bool) -> Result<Vec<Instance>, ProviderError> {
    let (known, conditions) = group.status.as_ref().map_or((&[][..], &[][..]), |status| (&status.instances[..], &status.conditions[..]));
    let holds_volumes = |node: &str| cluster.holds_volumes(node).unwrap_or_else(|| data::was_holder(conditions, node));
    // A driver forgets a deleted machine at once, but the planner has yet to delete its Node.
    for known in known.iter().filter(|known| known.state == "Terminating") {
        if listed.iter().all(|instance| instance.id != known.id) {
            listed.push(Instance { id: known.id.clone(), node: known.node.clone(), phase: Phase::Gone, ..Instance::default() });
        }
    }
    let prefix = name_prefix(group.uid());
    let nodes: Vec<_> = match cluster {
        ClusterSeen::Seen { nodes, .. } => nodes.iter().filter(|node| node.name.starts_with(&prefix)).collect(),
        _ => Vec::new(),
    };
    for node in nodes.iter().filter(|node| node.ready) {
        let instance = listed.iter().find(|instance| instance.node == node.name).ok_or_else(|| lacks(&node.name, "whose node is ready"))?;
        if let Some(state) = unexpected_state(instance, known.iter().find(|known| known.id == instance.id)) {
            return Err(ProviderError::Unavailable(format!("the driver's `list` shows {} as {state}, but its node is ready", node.name)));
        }
    }
    for instance in listed.iter_mut().filter(|instance| instance.failure.is_some() && holds_volumes(&instance.node)) {
        instance.can_retain = can_stop;
    }
    // A machine may have got its first volume after a list had dropped it from the status.
    let is_retained = |node: &str| group_volumes::retentions(conditions).any(|(id, _)| id == node);
    let last_ordinal = group.status.as_ref().map_or(0, |status| status.last_ordinal);
    let of_nodes = nodes.iter().filter(|node| !is_retained(&node.name)).filter_map(|node| {
        // A tenant can create a Node of any name.
        let ordinal = (node.name[prefix.len()..].parse().ok()).filter(|ordinal| (1..=last_ordinal).contains(ordinal))?;
        Some(InstanceStatus { id: format!("{prefix}{ordinal}"), node: node.name.clone(), ordinal, ..InstanceStatus::default() })
    });
    // PersistentVolumes outlast their machine, and a stale list can put that back into the status.
    let terminated = Inventory::of(group).unwrap_or_default().terminated;
    for known in known.iter().cloned().chain(of_nodes).filter(|known| holds_volumes(&known.node) && !terminated.contains(&known.node)) {
        if listed.iter().all(|instance| instance.id != known.id) {
            listed.push(unlisted(group, &known, can_stop));
        }
    }
    Ok(listed)
}

pub(super) fn lacks(name: &str, evidence: &str) -> ProviderError {
    ProviderError::Unavailable(format!("the driver's `list` lacks {name}, {evidence}"))
}

/// A Node stays ready for up to a minute after the controller itself has stopped its machine.
fn unexpected_state(instance: &Instance, known: Option<&InstanceStatus>) -> Option<&'static str> {
    let known = known?;
    if instance.retained_until.is_some() {
        return (known.state == "Ready").then_some("retained");
    }
    (instance.stopped && !["Stopped", "Terminating"].contains(&known.state.as_str())).then_some("stopped")
}

fn unlisted(group: &NodeGroup, known: &InstanceStatus, can_stop: bool) -> Instance {
    let discard = format!("wheelhouse node-group discard {} {} {}", group.spec.cluster_ref, group.group_name(), known.id);
    let message = lacks(&known.id, &format!("which holds volumes; if it is gone for good, run `{discard}`")).to_string();
    Instance {
        id: known.id.clone(),
        node: known.node.clone(),
        ordinal: known.ordinal,
        fingerprint: if known.updated { group.spec.fingerprint() } else { String::new() },
        phase: Phase::Running,
        instance_type: known.instance_type.clone(),
        zone: known.zone.clone(),
        can_retain: can_stop,
        always_on: !can_stop,
        unlisted: true,
        problem: Some(Blocker { reason: reason::PROVIDER_UNAVAILABLE.to_owned(), message }),
        ..Instance::default()
    }
}

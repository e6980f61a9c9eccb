//! The restart rule `RestartAllContainers` (KEP-5532): the pod starts over from its first init container, in the same sandbox.
//!
//! Each container records the round in which it started. An exit that matches the rule opens the next round and supersedes all containers of earlier
//! ones. The runtime holds this state, so a restart of the agent in the middle loses nothing.

use k8s_openapi::api::core::v1::{Container, PodSpec};

use super::containers::{Role, is_sidecar, restarts, rule_action};
use crate::observed::{self, Exit, PodRuntime};
use crate::spec::containers;

const ACTION: &str = "RestartAllContainers";

pub(super) fn is_used(spec: &PodSpec) -> bool {
    containers(spec).flat_map(|container| container.restart_policy_rules.iter().flatten()).any(|rule| rule.action == ACTION)
}

/// The round that a container belongs to if it starts now.
pub fn round(spec: &PodSpec, runtime: &PodRuntime) -> u32 {
    let rounds = containers(spec).filter_map(|container| {
        let latest = runtime.latest(&container.name)?;
        let matching = latest.exit().filter(|exit| rule_action(container, exit) == Some(ACTION));
        let opens_next = matching.is_some_and(|exit| !(is_sidecar(container) && ended_before(spec, runtime, latest.round, exit)));
        Some(latest.round.saturating_add(opens_next.into()))
    });
    rounds.max().unwrap_or(0)
}

/// Whether the pod had completed or failed before this exit. The kubelet then stops the sidecars, which must not restart the pod.
fn ended_before(spec: &PodSpec, runtime: &PodRuntime, round: u32, sidecar: &Exit) -> bool {
    let final_code = |container: &Container, role| {
        let exit = runtime.latest(&container.name).filter(|latest| latest.round == round)?.exit()?;
        (exit.finished_at <= sidecar.finished_at && !restarts(spec, container, role, exit)).then_some(exit.exit_code)
    };
    spec.containers.iter().all(|container| final_code(container, Role::Main).is_some())
        || spec.init_containers.iter().flatten().any(|container| final_code(container, Role::Init).is_some_and(|code| code != 0))
}

/// Superseded containers that must stop before the next round starts.
pub(super) fn survivors<'a>(spec: &'a PodSpec, runtime: &'a PodRuntime) -> impl Iterator<Item = &'a observed::Container> {
    let round = round(spec, runtime);
    containers(spec).filter_map(|container| runtime.latest(&container.name)).filter(move |latest| latest.round < round && latest.is_running())
}

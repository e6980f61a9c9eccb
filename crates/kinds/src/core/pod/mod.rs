//! Pod: containers that run together on one node.
//!
//! Its spec barely changes once it is made: images, the deadline, more tolerations, fewer scheduling gates. Some parts have subresources of
//! their own: `binding` picks the node, `ephemeralcontainers` adds containers for debugging, `resize` changes resources, `status` is the
//! kubelet's. The defaults and the validation of the spec are shared by every kind with a pod template ([`template`]).

pub(crate) mod annotations;
pub mod backup;
pub mod binding;
mod columns;
mod container_status;
pub mod defaults;
pub mod eviction;
pub(crate) mod gated;
mod label_keys;
pub(crate) mod node_affinity;
mod pod_resources;
pub mod qos;
pub mod reconcile;
mod resize;
pub mod restart;
pub mod state;
mod status;
mod strategy;
pub mod template;
#[cfg(test)]
mod tests;
mod update;
pub mod validate;

use k8s_openapi::api::core::v1::Pod;

use crate::framework::deletion::Deletion;
use crate::framework::strategy::STATUS;
use crate::kind::Verb;
use crate::prelude::*;
use crate::warnings;

pub use columns::is_terminal;

pub struct PodKind;

const fn connect(name: &'static str, kind: Option<(&'static str, &'static str, &'static str)>, verbs: &'static [Verb]) -> Subresource {
    Subresource { name, body: kind, verbs, action: Action::Connect }
}

impl TypedKind for PodKind {
    type Object = Pod;

    const INFO: KindInfo = KindInfo {
        short_names: &["po"],
        categories: &["all"],
        subresources: &[
            connect("attach", Some(("", "v1", "PodAttachOptions")), &[Verb::Create, Verb::Get]),
            Subresource { name: "binding", body: Some(("", "v1", "Binding")), verbs: &[Verb::Create], action: Action::Bind },
            subresource::part("ephemeralcontainers"),
            Subresource { name: "eviction", body: Some(("policy", "v1", "Eviction")), verbs: &[Verb::Create], action: Action::Evict },
            connect("exec", Some(("", "v1", "PodExecOptions")), &[Verb::Create, Verb::Get]),
            connect("log", None, &[Verb::Get]),
            connect("portforward", Some(("", "v1", "PodPortForwardOptions")), &[Verb::Create, Verb::Get]),
            connect("proxy", Some(("", "v1", "PodProxyOptions")), &[Verb::Create, Verb::Delete, Verb::Get, Verb::Patch, Verb::Update]),
            subresource::part("resize"),
            subresource::STATUS,
        ],
        generation: true,
        ..KindInfo::namespaced("", "v1", "Pod", "pods", "pod")
    };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[
            ("ephemeralcontainers", STATUS),
            ("resize", STATUS),
            ("status", &[&["spec"], &["metadata", "deletionTimestamp"], &["metadata", "ownerReferences"]]),
        ],
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::workload::pod),
        status_warnings: Some(warnings::network::pod_status),
        deletion: Deletion::Graceful,
        selector_inputs: Some(columns::SELECTABLE),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn gated_defaults(object: &mut Pod, minor: Minor) {
        defaults::pod(object, minor);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        gated::pod(object, minor)
    }

    fn prepare_create(object: &mut Pod, cx: &RequestContext<'_>) -> Verdict {
        strategy::create(object, cx);
        let warnings = annotations::copy_app_armor_to_fields(object);
        let mut errors = ErrorList::new();
        validate::pod_create(object, &mut errors);
        Verdict { errors, warnings }
    }

    fn prepare_update(new: &mut Pod, old: &Pod, cx: &RequestContext<'_>) -> Verdict {
        strategy::update(new, old, cx.subresource, cx.minor);
        match cx.subresource {
            "status" => status::validate(new, old, cx.minor),
            "ephemeralcontainers" => update::ephemeral_containers(new, old),
            "resize" => resize::validate(new, old, cx.minor),
            _ => update::pod(new, old),
        }
        .into()
    }

    const SPEC_CHANGED_BY_VALUE: bool = true;

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Pod, now: Timestamp) -> Vec<Value> {
        columns::cells(object, now)
    }

    const SELECTABLE: &'static [&'static str] = columns::SELECTABLE;

    fn selectable_from_value(object: &Value) -> Option<Vec<(&'static str, String)>> {
        Some(columns::selectable_fields(object))
    }

    /// A pod that never reached a node, or is done, goes at once whatever is asked.
    fn grace_period(object: &Pod) -> Option<i64> {
        let spec = object.spec.as_ref()?;
        if text(&spec.node_name).is_empty() || is_terminal(object) {
            return None;
        }
        // Upstream takes a negative period for the shortest one.
        spec.termination_grace_period_seconds.map(|seconds| if seconds < 0 { 1 } else { seconds })
    }
}

//! Node: a machine that runs pods. Its kubelet registers it and keeps its status.

pub mod affinity;
mod columns;
pub mod declared_features;
pub mod reconcile;
pub(crate) mod validate;

use k8s_openapi::api::core::v1::Node;

use crate::kind::Verb;
use crate::prelude::*;
use crate::warnings;

/// Set by a node that was taken off its machine: a node may not delete itself, so the control plane does.
pub const LEAVING: &str = "node.wheelhouse.dev/leaving";

/// Written by a node's agent: the newest minor that it knows, such as `v1.37`. An agent without it knows only the one that it reports.
/// Node groups read it to tell an old agent from one that has yet to follow.
pub const NEWEST_ANNOTATION: &str = "wheelhouse.dev/newest-version";

pub struct NodeKind;

impl TypedKind for NodeKind {
    type Object = Node;

    const INFO: KindInfo = KindInfo {
        short_names: &["no"],
        subresources: &[
            Subresource {
                name: "proxy",
                body: Some(("", "v1", "NodeProxyOptions")),
                verbs: &[Verb::Create, Verb::Delete, Verb::Get, Verb::Patch, Verb::Update],
                action: Action::Connect,
            },
            subresource::STATUS,
        ],
        ..KindInfo::cluster("", "v1", "Node", "nodes", "node")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::node),
        etcd_folder: Some("minions"),
        backup: Some(Backup::OBSERVATION),
        ..Strategy::DEFAULT
    };

    const DROPPING: Dropping = Dropping::UnlessStatusWrite;
    const LATER_FIELDS: &'static [crate::kind::LaterField] = &[(Gate::KubeletInUserNamespace, "/status/nodeInfo", "runningInUserNamespace")];

    fn default(object: &mut Node) {
        if let Some(status) = object.status.as_mut()
            && status.allocatable.as_ref().is_none_or(|allocatable| allocatable.is_empty())
        {
            status.allocatable.clone_from(&status.capacity);
        }
        // The single range and the list are one field in two shapes; the single one wins.
        if let Some(spec) = object.spec.as_mut() {
            let single = text(&spec.pod_cidr).to_owned();
            match items(&spec.pod_cidrs).first() {
                Some(first) if single.is_empty() => spec.pod_cidr = Some(first.clone()),
                Some(first) if *first == single => {}
                _ if !single.is_empty() => spec.pod_cidrs = Some(vec![single]),
                _ => {}
            }
        }
    }

    fn prepare_create(object: &mut Node, _: &RequestContext<'_>) -> Verdict {
        drop_dynamic_config(object);
        validate::create(object).into()
    }

    fn prepare_update(new: &mut Node, old: &Node, cx: &RequestContext<'_>) -> Verdict {
        drop_dynamic_config(new);
        let part = restore_other_part!(new, old, cx);
        validate::update(new, old, part).into()
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &Node, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }

    const SELECTABLE: &'static [&'static str] = &["spec.unschedulable"];

    fn selectable_fields(object: &Node) -> Vec<(&'static str, String)> {
        let unschedulable = object.spec.as_ref().and_then(|s| s.unschedulable).unwrap_or_default();
        vec![("spec.unschedulable", unschedulable.to_string())]
    }
}

/// Dynamic kubelet configuration was removed in Kubernetes 1.24; its fields are ignored.
fn drop_dynamic_config(node: &mut Node) {
    if let Some(spec) = node.spec.as_mut() {
        spec.config_source = None;
    }
    if let Some(status) = node.status.as_mut() {
        status.config = None;
    }
}

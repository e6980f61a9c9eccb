//! Pods in a backup: they stand for running processes, so a restore in place leaves them alone.

use serde_json::Value;

use super::annotations::MIRROR;
use crate::core::node::NodeKind;
use crate::core::serviceaccount::ServiceAccountKind;
use crate::framework::backup::{Backup, Meaning, Rank, observed_if_controlled, remove};
use crate::framework::cluster_state::ApiResult;
use crate::framework::import::Import;
use crate::framework::restore::{Present, Restore, keep, pod_mounts};
use crate::kind::TypedKind;
use crate::node::runtimeclass::RuntimeClassKind;
use crate::scheduling::priorityclass::PriorityClassKind;

pub(super) const RULES: Backup = Backup::new(Meaning::External, Rank::Workload)
    .except(observed_if_controlled)
    .portable_by(as_submitted)
    .restored_as(&RESTORE)
    .imported_as(&IMPORT);

const RESTORE: Restore = Restore {
    has_ended: Some(|pod| matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))),
    prerequisites: &[
        (&ServiceAccountKind::INFO, "serviceAccountName"),
        (&PriorityClassKind::INFO, "priorityClassName"),
        (&RuntimeClassKind::INFO, "runtimeClassName"),
    ],
    adapt: place,
    mounts: pod_mounts,
    ..Restore::DEFAULT
};

const IMPORT: Import = Import { skip: of_control_plane, as_created, ..Import::DEFAULT };

/// Removes what a pod has gained since it was submitted, and what a creation refuses.
pub fn as_submitted(pod: &mut Value) {
    remove(pod, "/spec", &["ephemeralContainers"]);
    if let Some(spec) = pod.get_mut("spec") {
        unmerge_label_keys(spec);
    }
}

/// Removes the selector requirements that a pod's creation derived from `matchLabelKeys` and `mismatchLabelKeys`. Creation adds them again,
/// and refuses duplicates.
fn unmerge_label_keys(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(unmerge_label_keys),
        Value::Object(fields) => {
            let lists = ["matchLabelKeys", "mismatchLabelKeys"].into_iter().filter_map(|name| fields.get(name)?.as_array());
            let keys: Vec<Value> = lists.flatten().cloned().collect();
            let requirements = fields.get_mut("labelSelector").and_then(|selector| selector.get_mut("matchExpressions")?.as_array_mut());
            if let Some(requirements) = requirements {
                for key in keys {
                    if let Some(last) = requirements.iter().rposition(|requirement| requirement["key"] == key) {
                        requirements.remove(last);
                    }
                }
            }
            fields.values_mut().for_each(unmerge_label_keys);
        }
        _ => {}
    }
}

/// An existing pod stays where it runs. A new one returns to its node if that still exists.
fn place(pod: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    if let Some(live) = live {
        keep(&mut pod["spec"], &live["spec"], "nodeName");
        keep(&mut pod["spec"], &live["spec"], "ephemeralContainers");
    } else {
        as_submitted(pod);
        if pod["spec"]["nodeName"].as_str().is_some_and(|node| now.uid_of(&NodeKind::INFO, "", node).is_none()) {
            remove(pod, "/spec", &["nodeName"]);
        }
    }
    Ok(None)
}

fn of_control_plane(pod: &Value) -> Option<&'static str> {
    let metadata = &pod["metadata"];
    let is_system_mirror = metadata["namespace"] == "kube-system" && metadata["annotations"][MIRROR].is_string();
    (is_system_mirror && metadata["labels"]["tier"] == "control-plane").then_some("mirror pods of the old control plane")
}

/// Unlike [`as_submitted`], it keeps the selectors, which an import stores and so must validate.
fn as_created(pod: &mut Value) {
    remove(pod, "/spec", &["ephemeralContainers"]);
    for pointer in ["/spec/affinity", "/spec/topologySpreadConstraints"] {
        pod.pointer_mut(pointer).into_iter().for_each(remove_label_keys);
    }
}

/// A pod's creation has merged these keys into its selectors.
fn remove_label_keys(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| name != "matchLabelKeys" && name != "mismatchLabelKeys");
            fields.values_mut().for_each(remove_label_keys);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_label_keys),
        _ => {}
    }
}

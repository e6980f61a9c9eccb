//! Pods in a backup: they stand for running processes, so a restore in place leaves them alone.

use serde_json::Value;
use wheelhouse_meta::object::Object;

use super::annotations::MIRROR;
use crate::core::node::NodeKind;
use crate::core::persistentvolume::PersistentVolumeKind;
use crate::core::persistentvolume::trash::NODE_ANNOTATION;
use crate::core::persistentvolumeclaim::PersistentVolumeClaimKind;
use crate::core::persistentvolumeclaim::backup::volume_name;
use crate::core::persistentvolumeclaim::mark::Mark;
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
    has_ended: Some(has_ended),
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

fn has_ended(pod: &Value) -> bool {
    matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))
}

/// Whether a pod has a node and has not ended, so that it may have mounted its volumes.
pub fn is_on_node(pod: &Value) -> bool {
    pod["spec"]["nodeName"].is_string() && !has_ended(pod)
}

/// The names of the claims among the volumes of a pod or of a template.
pub fn claim_names(pod: &Value) -> impl Iterator<Item = &str> {
    pod["spec"]["volumes"].as_array().into_iter().flatten().filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str())
}

/// Makes a pod a new one of the same name, which waits for the scheduler. It has no uid yet.
pub fn unschedule(pod: &mut Value) {
    remove(pod, "/metadata", &["uid", "resourceVersion"]);
    remove(pod, "/spec", &["nodeName", "ephemeralContainers"]);
    pod["status"]["phase"] = "Pending".into();
    if let Some(status) = pod["status"].as_object_mut() {
        status.retain(|field, _| field == "phase" || field == "qosClass");
    }
}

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

/// An existing pod stays where it runs. A new one returns to its node if that still exists, and has its volumes.
fn place(pod: &mut Value, live: Option<&Value>, now: &dyn Present) -> ApiResult<Option<String>> {
    if let Some(live) = live {
        keep(&mut pod["spec"], &live["spec"], "nodeName");
        keep(&mut pod["spec"], &live["spec"], "ephemeralContainers");
    } else {
        as_submitted(pod);
        let claims: Vec<Value> = claim_names(pod).filter_map(|name| now.get(&PersistentVolumeClaimKind::INFO, pod.namespace(), name)).collect();
        let has_left = |node: &str| now.uid_of(&NodeKind::INFO, "", node).is_none() || claims.iter().any(|claim| is_elsewhere(claim, node, now));
        if pod["spec"]["nodeName"].as_str().is_some_and(has_left) {
            remove(pod, "/spec", &["nodeName"]);
        }
        // With that uid, it would count as a pod that still has the claim's previous volume.
        if claims.iter().any(|claim| Mark::of(claim).names(pod)) {
            remove(pod, "/metadata", &["uid"]);
        }
    }
    Ok(None)
}

/// Whether a claim is unbound, or its volume is on another node. The scheduler must then place its pod.
fn is_elsewhere(claim: &Value, node: &str, now: &dyn Present) -> bool {
    let Some(name) = volume_name(claim) else { return true };
    now.get(&PersistentVolumeKind::INFO, "", name).is_some_and(|volume| volume.annotation(NODE_ANNOTATION).is_some_and(|home| home != node))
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

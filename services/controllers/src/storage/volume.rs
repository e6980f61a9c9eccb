//! The PersistentVolume for a claim, and the claims that a directory cannot satisfy.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use k8s_openapi::api::storage::v1::StorageClass;
use serde_json::{Value, json};
use wheelhouse_kinds::core::persistentvolume::copies::departure::POLICY_ANNOTATION;
use wheelhouse_kinds::core::persistentvolume::copies::filling::names_copy;
use wheelhouse_kinds::core::persistentvolume::matching::class_of;
use wheelhouse_kinds::core::persistentvolume::node_disk::{DIRECTORY_ANNOTATION, PROVISIONER, volume_name};
use wheelhouse_kinds::core::persistentvolume::trash::{KEEP_ANNOTATION, NODE_ANNOTATION};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::Record;

use super::annotation;

/// Keeps the PersistentVolume until its directory is reclaimed, even if a user deletes it before its claim.
pub(super) const FINALIZER: &str = "storage.wheelhouse.dev/reclaim";
/// The StorageClass parameter that sets [`KEEP_ANNOTATION`].
const KEEP_PARAMETER: &str = "keepDeleted";
const HOSTNAME: &str = "kubernetes.io/hostname";

/// The first feature of the claim or its class that node-disk volumes lack.
pub(super) fn unsupported(claim: &PersistentVolumeClaim, class: &StorageClass) -> Option<&'static str> {
    let spec = claim.spec.as_ref()?;
    let is_shared = spec.access_modes.iter().flatten().any(|mode| mode.ends_with("Many"));
    let has_known_parameters = class.parameters.iter().flatten().all(|(name, value)| name == KEEP_PARAMETER && value.parse::<bool>().is_ok());
    // A claim gets the files of its copy whatever has become of its class.
    let is_new = !names_copy(claim);
    let features = [
        (is_new && text(&class.volume_binding_mode) != "WaitForFirstConsumer", "volumeBindingMode Immediate; use WaitForFirstConsumer"),
        (is_new && !has_known_parameters, r#"StorageClass parameters other than keepDeleted: "true" or "false""#),
        (is_new && class.mount_options.as_ref().is_some_and(|all| !all.is_empty()), "mountOptions"),
        (is_shared, "access from several nodes; use ReadWriteOnce or ReadWriteOncePod"),
        (text(&spec.volume_mode) == "Block", "volumeMode Block"),
        (is_new && (spec.data_source.is_some() || spec.data_source_ref.is_some()), "a dataSource"),
        (spec.selector.is_some(), "a selector"),
        (!text(&spec.volume_attributes_class_name).is_empty(), "a volumeAttributesClassName"),
    ];
    features.into_iter().find_map(|(is_used, feature)| is_used.then_some(feature))
}

/// A volume that is pre-bound to the claim. `None` until the node has published its directory.
pub(super) fn manifest(claim: &PersistentVolumeClaim, class: &StorageClass, node: &Record) -> Option<Value> {
    let directory = annotation(&node.meta, DIRECTORY_ANNOTATION)?;
    let spec = claim.spec.as_ref()?;
    let size = spec.resources.as_ref()?.requests.as_ref()?.get("storage")?;
    let name = volume_name(text(&claim.metadata.uid));
    // The name pins the volume, because a node can change its hostname label. kube-scheduler and the kubelet evaluate only labels here.
    let mut term = json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": [&*node.key.name]}]});
    if let Some(hostname) = node.label(HOSTNAME) {
        term["matchExpressions"] = json!([{"key": HOSTNAME, "operator": "In", "values": [hostname]}]);
    }
    let mut annotations = json!({"pv.kubernetes.io/provisioned-by": PROVISIONER, NODE_ANNOTATION: &*node.key.name});
    // No restore brings back the claim of a generic ephemeral volume.
    let is_ephemeral = claim.metadata.owner_references.iter().flatten().any(|owner| owner.kind == "Pod" && owner.controller == Some(true));
    if is_ephemeral || class.parameters.iter().flatten().any(|(name, value)| name == KEEP_PARAMETER && value == "false") {
        annotations[KEEP_ANNOTATION] = "false".into();
    }
    let policy = annotation(&claim.metadata, POLICY_ANNOTATION).filter(|policy| *policy == "Retain").or(class.reclaim_policy.as_deref());
    Some(json!({
        "apiVersion": "v1", "kind": "PersistentVolume",
        "metadata": {"name": name, "finalizers": [FINALIZER], "annotations": annotations},
        "spec": {
            "capacity": {"storage": size}, "accessModes": spec.access_modes, "volumeMode": "Filesystem",
            "storageClassName": class_of(claim), "persistentVolumeReclaimPolicy": policy.unwrap_or("Delete"),
            "local": {"path": format!("{directory}/{name}")}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
            "claimRef": {
                "apiVersion": "v1", "kind": "PersistentVolumeClaim",
                "namespace": claim.metadata.namespace, "name": claim.metadata.name, "uid": claim.metadata.uid,
            },
        },
    }))
}

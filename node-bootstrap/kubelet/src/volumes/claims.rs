//! Rules for a pod's claims and the PersistentVolumes behind them. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, PersistentVolume, PersistentVolumeClaim, Pod, Volume};
use wheelhouse_kinds::core::persistentvolume::copies::departure::LEAVING_ANNOTATION;

use crate::lifecycle::{Role, all_containers};
use crate::spec::meta;

/// What a pod's claims are bound to, by the name of the pod's volume.
pub type Claimed = BTreeMap<String, PersistentVolume>;

/// The claim that a volume refers to, or the one that is generated for a generic ephemeral volume.
pub fn name(pod: &Pod, volume: &Volume) -> Option<String> {
    let generated = || volume.ephemeral.as_ref().map(|_| format!("{}-{}", meta(&pod.metadata.name), volume.name));
    volume.persistent_volume_claim.as_ref().map(|source| source.claim_name.clone()).or_else(generated)
}

/// The volumes that a container uses. The node ignores the others.
pub(crate) fn used_names(pod: &Pod) -> BTreeSet<String> {
    pod.spec.iter().flat_map(all_containers).flat_map(|(container, _)| used_by(container)).collect()
}

/// Whether no container needs the volume at the pod's start. An ephemeral container may later.
pub(crate) fn is_late(pod: &Pod, volume: &str) -> bool {
    let regular = pod.spec.iter().flat_map(all_containers).filter(|(_, role)| !matches!(role, Role::Ephemeral));
    regular.flat_map(|(container, _)| used_by(container)).all(|name| name != volume)
}

/// The volumes that the container mounts, has as devices, or reads variables from.
pub(crate) fn used_by(container: Container) -> impl Iterator<Item = String> {
    let mounts = container.volume_mounts.into_iter().flatten().map(|mount| mount.name);
    let devices = container.volume_devices.into_iter().flatten().map(|device| device.name);
    let files = container.env.into_iter().flatten().filter_map(|variable| Some(variable.value_from?.file_key_ref?.volume_name));
    mounts.chain(devices).chain(files)
}

/// The supplemental groups that the PersistentVolumes give to all containers of the pod.
pub(crate) fn groups(claimed: &Claimed) -> BTreeSet<i64> {
    let annotated = claimed.values().filter_map(|volume| volume.metadata.annotations.as_ref()?.get("pv.beta.kubernetes.io/gid"));
    annotated.filter_map(|id| id.parse::<u32>().ok()).map(i64::from).collect()
}

pub fn is_read_only(volume: &Volume) -> bool {
    volume.persistent_volume_claim.as_ref().is_some_and(|claim| claim.read_only == Some(true))
}

/// Whether the pod has `place` only through read-only claims of `local` volumes. The node's own
/// mount of those is writable. `places` has the path of each volume, by its name.
pub(crate) fn is_read_only_local(pod: &Pod, claimed: &Claimed, places: &BTreeMap<String, PathBuf>, place: &Path) -> bool {
    let is_local = |name: &str| claimed.get(name).and_then(|bound| bound.spec.as_ref()).is_some_and(|spec| spec.local.is_some());
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    let mut here = volumes.filter(|volume| places.get(&volume.name).is_some_and(|path| path == place));
    here.all(|volume| is_read_only(volume) && is_local(&volume.name))
}

pub fn is_block(volume: &PersistentVolume) -> bool {
    volume.spec.as_ref().is_some_and(|spec| spec.volume_mode.as_deref() == Some("Block"))
}

/// The name of the claim's PersistentVolume. A generic ephemeral volume never uses another owner's claim that happens to have its name.
pub fn bound_volume<'a>(pod: &Pod, volume: &Volume, claim: &'a PersistentVolumeClaim) -> Result<&'a str, String> {
    let (namespace, name) = (meta(&pod.metadata.namespace), meta(&claim.metadata.name));
    let is_owned = claim.metadata.owner_references.iter().flatten().any(|owner| owner.uid == meta(&pod.metadata.uid));
    if volume.ephemeral.is_some() && !is_owned {
        return Err(format!("PVC {namespace}/{name} was not created for pod {namespace}/{} (pod is not owner)", meta(&pod.metadata.name)));
    }
    let bound = claim.spec.as_ref().and_then(|spec| spec.volume_name.as_deref());
    bound.filter(|name| !name.is_empty()).ok_or_else(|| format!("PVC {namespace}/{name} is not bound"))
}

/// Checks that the PersistentVolume is bound to this claim and is not leaving, and that containers use it as its volume mode requires.
pub fn check(pod: &Pod, volume: &Volume, claim: &PersistentVolumeClaim, bound: &PersistentVolume) -> Result<(), String> {
    let holder = bound.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref()).and_then(|holder| holder.uid.as_ref());
    if holder != claim.metadata.uid.as_ref() {
        return Err(format!(
            "PV {} is not bound to PVC {}/{}",
            meta(&bound.metadata.name),
            meta(&pod.metadata.namespace),
            meta(&claim.metadata.name)
        ));
    }
    if bound.metadata.annotations.as_ref().is_some_and(|all| all.contains_key(LEAVING_ANNOTATION)) {
        return Err(format!("PV {} gets its last copy before its machine is removed, and no pod may mount it", meta(&bound.metadata.name)));
    }
    for (container, _) in pod.spec.iter().flat_map(all_containers) {
        if is_block(bound) && container.volume_mounts.iter().flatten().any(|mount| mount.name == volume.name) {
            return Err(format!("volume {} has volumeMode Block, but is specified in volumeMounts", volume.name));
        }
        if !is_block(bound) && container.volume_devices.iter().flatten().any(|device| device.name == volume.name) {
            return Err(format!("volume {} has volumeMode Filesystem, but is specified in volumeDevices", volume.name));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn verdict(volume: Value, owner: &str, holder: &str, mode: &str) -> String {
        let pod: Pod = from_value(json!({"metadata": {"name": "p", "namespace": "n", "uid": "pod"},
            "spec": {"containers": [{"name": "c", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}]}}))
        .unwrap();
        let owners = json!([{"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": owner}]);
        let claim =
            from_value(json!({"metadata": {"name": "p-v", "uid": "claim", "ownerReferences": owners}, "spec": {"volumeName": "pv"}})).unwrap();
        let bound = from_value(json!({"metadata": {"name": "pv"}, "spec": {"claimRef": {"uid": holder}, "volumeMode": mode}})).unwrap();
        let volume = from_value(volume).unwrap();
        bound_volume(&pod, &volume, &claim).and_then(|_| check(&pod, &volume, &claim, &bound)).err().unwrap_or_default()
    }

    #[test]
    fn only_a_local_volume_without_a_writable_claim_is_read_only_on_the_node() {
        let volumes = [("reader", true), ("writer", false), ("host", true)];
        let places = volumes.iter().map(|(name, _)| ((*name).to_owned(), PathBuf::from(name))).collect();
        let sources = volumes.map(|(name, read_only)| json!({"name": name, "persistentVolumeClaim": {"claimName": name, "readOnly": read_only}}));
        let pod = from_value(json!({"metadata": {}, "spec": {"containers": [], "volumes": sources}})).unwrap();
        let bound = |kind: &str| json!({"metadata": {}, "spec": {kind: {"path": "/disk"}}});
        let claimed = from_value(json!({"reader": bound("local"), "writer": bound("local"), "host": bound("hostPath")})).unwrap();
        assert_eq!(volumes.map(|(name, _)| is_read_only_local(&pod, &claimed, &places, Path::new(name))), [true, false, false]);
    }

    #[test]
    fn no_pod_gets_a_volume_that_is_leaving() {
        let bound = from_value(json!({"metadata": {"name": "pv", "annotations": {LEAVING_ANNOTATION: "0"}}})).unwrap();
        let refusal = check(&Pod::default(), &Volume::default(), &PersistentVolumeClaim::default(), &bound).unwrap_err();
        assert_eq!(refusal, "PV pv gets its last copy before its machine is removed, and no pod may mount it");
    }

    #[test]
    fn a_pod_gets_only_its_own_claims_in_their_volume_mode() {
        let (named, generated) = (json!({"name": "v", "persistentVolumeClaim": {"claimName": "p-v"}}), json!({"name": "v", "ephemeral": {}}));
        assert_eq!(verdict(named.clone(), "other", "claim", "Filesystem"), "");
        assert_eq!(verdict(generated.clone(), "pod", "claim", "Filesystem"), "");
        assert_eq!(verdict(generated, "other", "claim", "Filesystem"), "PVC n/p-v was not created for pod n/p (pod is not owner)");
        assert_eq!(verdict(named.clone(), "pod", "older", "Filesystem"), "PV pv is not bound to PVC n/p-v");
        assert_eq!(verdict(named, "pod", "claim", "Block"), "volume v has volumeMode Block, but is specified in volumeMounts");
    }
}

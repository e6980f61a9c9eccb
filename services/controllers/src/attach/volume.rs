//! CSI volumes: their names, and which pods need them attached.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeClaim, Pod, Volume};
use k8s_openapi::api::storage::v1::{CSIDriver, VolumeAttachment};
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::{Record, View};
use wheelhouse_pki::sha256_hex;

const UNIQUE_NAME_PREFIX: &str = "kubernetes.io/csi/";

/// Identifies a volume. Several PersistentVolumes may refer to the same one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct VolumeId {
    pub driver: String,
    pub handle: String,
}

impl VolumeId {
    pub fn of(volume: &PersistentVolume) -> Option<Self> {
        let source = volume.spec.as_ref()?.csi.as_ref()?;
        Some(Self { driver: source.driver.clone(), handle: source.volume_handle.clone() })
    }

    /// `None` if the attachment's PersistentVolume does not exist.
    pub fn of_attachment(attachment: &VolumeAttachment, view: &View) -> Option<Self> {
        let volume = view.get::<PersistentVolume>("", attachment.spec.source.persistent_volume_name.as_deref()?)?;
        Self::of(&volume)
    }

    /// Parses a [`unique_name`](Self::unique_name).
    pub fn parse(name: &str) -> Option<Self> {
        let (driver, handle) = name.strip_prefix(UNIQUE_NAME_PREFIX)?.split_once('^')?;
        Some(Self { driver: driver.to_owned(), handle: handle.to_owned() })
    }

    /// The name in a Node's `volumesAttached` and `volumesInUse`.
    pub fn unique_name(&self) -> String {
        format!("{UNIQUE_NAME_PREFIX}{}^{}", self.driver, self.handle)
    }

    /// The name of the VolumeAttachment. Kubelets compute the same.
    pub fn attachment_name(&self, node: &str) -> String {
        format!("csi-{}", sha256_hex([&self.handle, &self.driver, node].concat().as_bytes()))
    }
}

/// A volume that pods on one node need.
pub struct Demand {
    pub volume: Arc<PersistentVolume>,
    pub pods: Vec<Arc<Pod>>,
}

impl Demand {
    pub fn volume_name(&self) -> &str {
        text(&self.volume.metadata.name)
    }

    pub fn allows_multi_attach(&self) -> bool {
        let modes = self.volume.spec.as_ref().map_or(&[][..], |spec| items(&spec.access_modes));
        modes.iter().any(|mode| matches!(mode.as_str(), "ReadWriteMany" | "ReadOnlyMany"))
    }
}

/// The volumes that must be attached to a node.
pub fn demands(view: &View, node: &str) -> BTreeMap<VolumeId, Demand> {
    let mut demands = BTreeMap::new();
    for pod in view.pod_records_on_node(node).filter_map(|record| claim_user(record)) {
        for volume in volumes(&pod).iter().filter_map(|source| bound_volume(view, &pod, source)) {
            if let Some(id) = VolumeId::of(&volume).filter(|id| requires_attach(view, &id.driver)) {
                let pods = &mut demands.entry(id).or_insert(Demand { volume, pods: Vec::new() }).pods;
                // Several volumes of a pod may name one claim.
                if pods.last().is_none_or(|last| !Arc::ptr_eq(last, &pod)) {
                    pods.push(pod.clone());
                }
            }
        }
    }
    demands
}

/// The pod, if it has claims and a node, and its containers run or may yet run. A pod without claims is not decoded.
pub fn claim_user(record: &Record) -> Option<Arc<Pod>> {
    if record.pod().claims.is_empty() {
        return None;
    }
    record.typed::<Pod>().filter(|pod| !state::node(pod).is_empty() && !is_terminated(pod))
}

/// The name of the PersistentVolume, once the claim is Bound.
pub fn bound_to(claim: &PersistentVolumeClaim) -> Option<&str> {
    let is_bound = text(&claim.status.as_ref()?.phase) == "Bound";
    claim.spec.as_ref()?.volume_name.as_deref().filter(|_| is_bound)
}

fn is_terminated(pod: &Pod) -> bool {
    let lists =
        pod.status.iter().flat_map(|status| [&status.init_container_statuses, &status.container_statuses, &status.ephemeral_container_statuses]);
    let mut containers = lists.flatten().flatten();
    matches!(state::phase(pod), "Succeeded" | "Failed")
        || (pod.metadata.deletion_timestamp.is_some()
            && containers.all(|container| container.state.as_ref().is_some_and(|state| state.terminated.is_some() || state.waiting.is_some())))
}

fn volumes(pod: &Pod) -> &[Volume] {
    pod.spec.as_ref().map_or(&[], |spec| items(&spec.volumes))
}

fn claim_name(pod: &Pod, volume: &Volume) -> Option<String> {
    match &volume.persistent_volume_claim {
        Some(source) => Some(source.claim_name.clone()),
        None => volume.ephemeral.as_ref().map(|_| format!("{}-{}", text(&pod.metadata.name), volume.name)),
    }
}

fn bound_volume(view: &View, pod: &Pod, source: &Volume) -> Option<Arc<PersistentVolume>> {
    let claim = view.get::<PersistentVolumeClaim>(text(&pod.metadata.namespace), &claim_name(pod, source)?)?;
    let is_owned = items(&claim.metadata.owner_references).iter().any(|owner| owner.controller == Some(true) && owner.uid == text(&pod.metadata.uid));
    if source.ephemeral.is_some() && !is_owned {
        return None;
    }
    let volume = view.get::<PersistentVolume>("", bound_to(&claim)?)?;
    let is_mutual = volume.spec.as_ref()?.claim_ref.as_ref()?.uid == claim.metadata.uid;
    is_mutual.then_some(volume)
}

/// A driver without a CSIDriver object requires it.
fn requires_attach(view: &View, driver: &str) -> bool {
    view.get::<CSIDriver>("", driver).is_none_or(|driver| driver.spec.attach_required != Some(false))
}

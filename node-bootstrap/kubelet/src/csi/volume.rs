//! A pod's CSI volumes, and the parameters that their drivers receive. Pure.

use std::collections::{BTreeMap, HashMap};

use k8s_openapi::api::core::v1::{self as core, CSIVolumeSource, PersistentVolume, Pod, SecretReference};
use k8s_openapi::api::storage::v1::CSIDriverSpec;

use super::api::VolumeCapability;
use super::api::volume_capability::access_mode::Mode;
use super::api::volume_capability::{AccessMode, AccessType, BlockVolume, MountVolume};
use crate::spec::meta;
use crate::volumes::claims::{self, Claimed};

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Volume {
    /// The name of the PersistentVolume, or of the pod's volume if it is inline.
    pub(super) name: String,
    pub(super) name_in_pod: String,
    /// `None` for an inline volume.
    pub(super) claim: Option<String>,
    pub(super) driver: String,
    pub(super) handle: String,
    pub(super) is_block: bool,
    pub(super) read_only: bool,
    pub(super) fs_type: String,
    pub(super) mount_options: Vec<String>,
    pub(super) access_modes: Vec<String>,
    pub(super) attributes: HashMap<String, String>,
    pub(super) stage_secret: Option<SecretReference>,
    pub(super) publish_secret: Option<SecretReference>,
    pub(super) expand_secret: Option<SecretReference>,
}

/// Each CSI volume of the pod once. A claim that the pod lists twice is read-only if both entries are.
pub(super) fn of_pod(pod: &Pod, claimed: &Claimed) -> Result<Vec<Volume>, String> {
    let mut volumes = BTreeMap::<String, Volume>::new();
    for entry in pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()) {
        let inline = entry.csi.as_ref().map(|source| Volume::inline(pod, entry, source));
        let Some(volume) = inline.or_else(|| Volume::persistent(pod, entry, claimed.get(&entry.name)?)) else { continue };
        match volumes.get_mut(&volume.name) {
            Some(known) if known.claim == volume.claim => known.read_only &= volume.read_only,
            Some(_) => return Err(format!("inline volume {:?} has the name of one of the pod's PersistentVolumes; rename it", volume.name)),
            None => drop(volumes.insert(volume.name.clone(), volume)),
        }
    }
    Ok(volumes.into_values().collect())
}

impl Volume {
    fn inline(pod: &Pod, entry: &core::Volume, source: &CSIVolumeSource) -> Self {
        let secret = source.node_publish_secret_ref.as_ref();
        Self {
            name: entry.name.clone(),
            name_in_pod: entry.name.clone(),
            driver: source.driver.clone(),
            handle: format!("csi-{}", sha256(&[meta(&pod.metadata.uid), &entry.name])),
            read_only: source.read_only == Some(true),
            fs_type: source.fs_type.clone().unwrap_or_default(),
            attributes: source.volume_attributes.clone().into_iter().flatten().collect(),
            publish_secret: secret.map(|secret| SecretReference { name: Some(secret.name.clone()), namespace: pod.metadata.namespace.clone() }),
            ..Self::default()
        }
    }

    fn persistent(pod: &Pod, entry: &core::Volume, bound: &PersistentVolume) -> Option<Self> {
        let spec = bound.spec.as_ref()?;
        let source = spec.csi.as_ref()?;
        Some(Self {
            name: bound.metadata.name.clone()?,
            name_in_pod: entry.name.clone(),
            claim: claims::name(pod, entry),
            driver: source.driver.clone(),
            handle: source.volume_handle.clone(),
            is_block: claims::is_block(bound),
            read_only: claims::is_read_only(entry),
            fs_type: source.fs_type.clone().unwrap_or_default(),
            mount_options: spec.mount_options.clone().unwrap_or_default(),
            access_modes: spec.access_modes.clone().unwrap_or_default(),
            attributes: source.volume_attributes.clone().into_iter().flatten().collect(),
            stage_secret: source.node_stage_secret_ref.clone(),
            publish_secret: source.node_publish_secret_ref.clone(),
            expand_secret: source.node_expand_secret_ref.clone(),
        })
    }

    pub(super) fn is_inline(&self) -> bool {
        self.claim.is_none()
    }

    /// `counts_writers`: the driver has the capability `SINGLE_NODE_MULTI_WRITER`. `group` is for a driver that applies `fsGroup` itself.
    pub(super) fn capability(&self, counts_writers: bool, group: Option<u32>) -> VolumeCapability {
        let mode = match (self.access_modes.first().map(String::as_str), counts_writers) {
            (Some("ReadOnlyMany"), _) => Mode::MultiNodeReaderOnly,
            (Some("ReadWriteMany"), _) => Mode::MultiNodeMultiWriter,
            (_, false) => Mode::SingleNodeWriter,
            (Some("ReadWriteOncePod"), true) => Mode::SingleNodeSingleWriter,
            (_, true) => Mode::SingleNodeMultiWriter,
        };
        let access_type = if self.is_block {
            AccessType::Block(BlockVolume {})
        } else {
            let volume_mount_group = group.map(|group| group.to_string()).unwrap_or_default();
            AccessType::Mount(MountVolume { fs_type: self.fs_type.clone(), mount_flags: self.mount_options.clone(), volume_mount_group })
        };
        VolumeCapability { access_type: Some(access_type), access_mode: Some(AccessMode { mode: mode.into() }) }
    }

    /// A driver without a CSIDriver object has the default `settings`, and serves only PersistentVolumes.
    pub(super) fn check_lifecycle(&self, settings: &CSIDriverSpec) -> Result<(), String> {
        let modes = settings.volume_lifecycle_modes.clone().filter(|modes| !modes.is_empty()).unwrap_or_else(|| vec!["Persistent".to_owned()]);
        let mode = if self.is_inline() { "Ephemeral" } else { "Persistent" };
        if modes.iter().any(|known| known == mode) {
            return Ok(());
        }
        Err(format!("volume mode {mode:?} not supported by driver {} (only supports {modes:?})", self.driver))
    }

    /// The name of the volume's VolumeAttachment on a node, if it needs one.
    pub(super) fn attachment(&self, settings: &CSIDriverSpec, node: &str) -> Option<String> {
        (!self.is_inline() && settings.attach_required != Some(false)).then(|| format!("csi-{}", sha256(&[&self.handle, &self.driver, node])))
    }

    /// Whether the driver's `fsGroupPolicy` lets the kubelet change the group of the volume's files.
    pub(super) fn takes_fs_group(&self, settings: &CSIDriverSpec) -> bool {
        let has_one_node = self.is_inline() || self.access_modes.iter().any(|mode| mode.starts_with("ReadWriteOnce"));
        match settings.fs_group_policy.as_deref() {
            _ if self.read_only || self.is_block => false,
            Some("None") => false,
            Some("File") => true,
            _ => has_one_node && !self.fs_type.is_empty(),
        }
    }

    /// The volume context of `NodePublishVolume`. The pod's identity overrides attributes, which a pod's author can write.
    pub(super) fn context_for(&self, pod: &Pod, settings: &CSIDriverSpec) -> HashMap<String, String> {
        let mut context = self.attributes.clone();
        if settings.pod_info_on_mount == Some(true) {
            let info = [
                ("pod.name", meta(&pod.metadata.name)),
                ("pod.namespace", meta(&pod.metadata.namespace)),
                ("pod.uid", meta(&pod.metadata.uid)),
                ("serviceAccount.name", pod.spec.as_ref().map_or("", |spec| meta(&spec.service_account_name))),
                ("ephemeral", if self.is_inline() { "true" } else { "false" }),
            ];
            context.extend(info.map(|(key, value)| (format!("csi.storage.k8s.io/{key}"), value.to_owned())));
        }
        context
    }
}

/// Of the concatenated parts, in hexadecimal.
pub(super) fn sha256(parts: &[&str]) -> String {
    wheelhouse_pki::sha256_hex(parts.concat().as_bytes())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn pod(volumes: Value) -> Pod {
        from_value(json!({"metadata": {"name": "p", "namespace": "n", "uid": "a"}, "spec": {"containers": [], "volumes": volumes}})).unwrap()
    }

    fn persistent(mode: &str, fs_type: &str) -> Volume {
        Volume { claim: Some("c".into()), access_modes: vec![mode.into()], fs_type: fs_type.into(), ..Volume::default() }
    }

    #[test]
    fn names_are_hashed_as_in_kubernetes() {
        // The SHA-256 of "abc".
        let expected = "csi-ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        let inline = of_pod(&pod(json!([{"name": "bc", "csi": {"driver": "d"}}])), &Claimed::new()).unwrap().remove(0);
        assert_eq!((inline.handle.as_str(), inline.attachment(&CSIDriverSpec::default(), "node")), (expected, None));
        let volume = Volume { handle: "a".into(), driver: "b".into(), ..persistent("ReadWriteOnce", "") };
        assert_eq!(volume.attachment(&CSIDriverSpec::default(), "c").unwrap(), expected);
        assert_eq!(volume.attachment(&from_value(json!({"attachRequired": false})).unwrap(), "c"), None);
    }

    #[test]
    fn a_claim_listed_twice_is_published_once() {
        let bound: PersistentVolume = from_value(json!({"metadata": {"name": "pv"}, "spec": {"csi": {"driver": "d", "volumeHandle": "h"}}})).unwrap();
        let claimed = Claimed::from([("a".to_owned(), bound.clone()), ("b".to_owned(), bound)]);
        let entry = |name: &str, read_only: bool| json!({"name": name, "persistentVolumeClaim": {"claimName": "c", "readOnly": read_only}});
        let volumes = of_pod(&pod(json!([entry("a", true), entry("b", false), {"name": "e", "emptyDir": {}}])), &claimed).unwrap();
        assert_eq!(volumes.iter().map(|volume| (volume.name.as_str(), volume.read_only)).collect::<Vec<_>>(), [("pv", false)]);
        assert!(of_pod(&pod(json!([entry("a", true), {"name": "pv", "csi": {"driver": "d"}}])), &claimed).unwrap_err().contains("rename"));
    }

    #[test]
    fn access_modes_depend_on_the_drivers_capability() {
        for (mode, plain, counting) in [
            ("ReadWriteOnce", Mode::SingleNodeWriter, Mode::SingleNodeMultiWriter),
            ("ReadWriteOncePod", Mode::SingleNodeWriter, Mode::SingleNodeSingleWriter),
            ("ReadOnlyMany", Mode::MultiNodeReaderOnly, Mode::MultiNodeReaderOnly),
            ("ReadWriteMany", Mode::MultiNodeMultiWriter, Mode::MultiNodeMultiWriter),
        ] {
            assert_eq!([false, true].map(|counts| persistent(mode, "").capability(counts, None).access_mode.unwrap().mode()), [plain, counting]);
        }
    }

    #[test]
    fn fs_group_follows_the_drivers_policy() {
        let verdicts = |volume: Volume| {
            [Value::Null, json!("File"), json!("None")].map(|policy| volume.takes_fs_group(&from_value(json!({"fsGroupPolicy": policy})).unwrap()))
        };
        assert_eq!(verdicts(persistent("ReadWriteOncePod", "ext4")), [true, true, false]);
        assert_eq!(verdicts(persistent("ReadWriteOnce", "")), [false, true, false]);
        assert_eq!(verdicts(persistent("ReadWriteMany", "nfs")), [false, true, false]);
        assert_eq!(verdicts(Volume { read_only: true, ..persistent("ReadWriteOnce", "ext4") }), [false; 3]);
    }

    #[test]
    fn an_inline_volume_needs_the_drivers_consent_and_cannot_choose_its_pod_info() {
        let pod = pod(json!([{"name": "v", "csi": {"driver": "d", "volumeAttributes": {"csi.storage.k8s.io/pod.namespace": "other"}}}]));
        let volume = of_pod(&pod, &Claimed::new()).unwrap().remove(0);
        assert!(volume.check_lifecycle(&CSIDriverSpec::default()).unwrap_err().contains("\"Ephemeral\" not supported by driver d"));
        let settings = from_value(json!({"podInfoOnMount": true, "volumeLifecycleModes": ["Ephemeral"]})).unwrap();
        assert_eq!(volume.check_lifecycle(&settings), Ok(()));
        assert_eq!(volume.context_for(&pod, &settings)["csi.storage.k8s.io/pod.namespace"], "n");
    }
}

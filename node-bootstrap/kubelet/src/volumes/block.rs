//! Raw block volumes: the devices behind a container's `volumeDevices`.

use std::collections::BTreeMap;
use std::path::PathBuf;

use k8s_openapi::api::core::v1::{Container, Pod};

use super::claims::{self, Claimed};
use crate::cri::api::Device;
use crate::spec::meta;

/// By the name of the pod's volume: the device on the node, and whether it is read-only.
#[derive(Debug, Default)]
pub struct BlockDevices(BTreeMap<String, (PathBuf, bool)>);

impl BlockDevices {
    /// `None` if the pod has no block volume. `published` gives the device of a CSI volume by its PersistentVolume's name.
    pub fn of(pod: &Pod, claimed: &Claimed, published: impl Fn(&str) -> PathBuf) -> Option<Self> {
        let devices = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).filter_map(|volume| {
            let bound = claimed.get(&volume.name).filter(|bound| claims::is_block(bound))?;
            let local = bound.spec.as_ref()?.local.as_ref();
            let path = local.map_or_else(|| published(meta(&bound.metadata.name)), |local| local.path.clone().into());
            Some((volume.name.clone(), (path, claims::is_read_only(volume))))
        });
        Some(Self(devices.collect())).filter(|devices| !devices.0.is_empty())
    }

    pub fn of_container(&self, container: &Container) -> Result<Vec<Device>, String> {
        let devices = container.volume_devices.iter().flatten().map(|wanted| {
            let missing = || format!("cannot find block volume {:?} to pass into container {:?}", wanted.name, container.name);
            let (path, read_only) = self.0.get(&wanted.name).ok_or_else(missing)?;
            if !wanted.device_path.starts_with('/') {
                return Err(format!("devicePath {:?} must be an absolute path", wanted.device_path));
            }
            let permissions = if *read_only { "r" } else { "mrw" }.to_owned();
            Ok(Device { container_path: wanted.device_path.clone(), host_path: path.display().to_string(), permissions })
        });
        devices.collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn containers_get_local_and_csi_devices_with_the_claims_permissions() {
        let pod: Pod = from_value(json!({"metadata": {}, "spec": {
            "volumes": [{"name": "a", "persistentVolumeClaim": {"claimName": "a", "readOnly": true}}, {"name": "b", "ephemeral": {}}],
            "containers": [{"name": "c", "volumeDevices": [{"name": "a", "devicePath": "/dev/a"}, {"name": "b", "devicePath": "/dev/b"}]}]}}))
        .unwrap();
        let claimed = from_value(json!({
            "a": {"metadata": {}, "spec": {"volumeMode": "Block", "local": {"path": "/dev/sdb"}}},
            "b": {"metadata": {"name": "pv"}, "spec": {"volumeMode": "Block", "csi": {"driver": "d", "volumeHandle": "h"}}}}))
        .unwrap();
        let container = &pod.spec.as_ref().unwrap().containers[0];
        let devices = BlockDevices::of(&pod, &claimed, |name| format!("/csi/{name}").into()).unwrap().of_container(container).unwrap();
        let shown: Vec<_> = devices.iter().map(|device| format!("{} {} {}", device.host_path, device.container_path, device.permissions)).collect();
        assert_eq!(shown, ["/dev/sdb /dev/a r", "/csi/pv /dev/b mrw"]);
        assert!(BlockDevices::default().of_container(container).is_err());
    }
}

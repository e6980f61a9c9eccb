//! The usage of `local` PersistentVolumes, which include those of the class `node-disk`.

use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::Pod;

use super::claims::{self, Claimed};
use super::local_device::LocalDevice;
use crate::managers::VolumeUsage;
use crate::node::machine;

#[derive(Clone, Debug)]
pub struct LocalVolume {
    name_in_pod: String,
    claim: Option<String>,
    path: PathBuf,
}

impl LocalVolume {
    pub fn of(pod: &Pod, claimed: &Claimed, pod_folder: &Path) -> Vec<Self> {
        let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).filter_map(|volume| {
            let bound = claimed.get(&volume.name).filter(|bound| !claims::is_block(bound))?;
            let local = bound.spec.as_ref()?.local.as_ref()?;
            let path = LocalDevice::of(bound, pod_folder).map_or_else(|| local.path.clone().into(), |device| device.place);
            Some(Self { name_in_pod: volume.name.clone(), claim: claims::name(pod, volume), path })
        });
        volumes.collect()
    }

    /// Reports the filesystem that holds the directory, since that is all that limits it.
    pub async fn usage(self) -> Option<VolumeUsage> {
        let space = tokio::task::spawn_blocking(move || machine::space(&self.path)).await.ok().filter(|space| space.size > 0)?;
        Some(VolumeUsage { name: self.name_in_pod, claim: self.claim, space })
    }
}

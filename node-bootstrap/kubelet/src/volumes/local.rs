//! The usage of `nfs` volumes and of `local` ones, which include those of the class `node-disk`.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use tokio::sync::Mutex;

use super::claims::{self, Claimed};
use super::local_device::LocalDevice;
use super::mounts;
use super::nfs::Export;
use crate::managers::VolumeUsage;
use crate::node::machine;

/// A volume that takes longer is left out, so that the pod's other volumes are still reported.
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug)]
pub struct LocalVolume {
    name_in_pod: String,
    claim: Option<String>,
    path: PathBuf,
    /// Held by the thread that measures, so that a dead server blocks only one.
    measuring: Arc<Mutex<()>>,
}

impl LocalVolume {
    pub fn of(pod: &Pod, claimed: &Claimed, pod_folder: &Path) -> Vec<Self> {
        let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).filter_map(|volume| {
            let at = |path: PathBuf| Self { name_in_pod: volume.name.clone(), claim: claims::name(pod, volume), path, measuring: Arc::default() };
            if let Some(export) = Export::of(pod, volume, claimed, pod_folder) {
                return Some(at(export.place));
            }
            let bound = claimed.get(&volume.name).filter(|bound| !claims::is_block(bound))?;
            let local = bound.spec.as_ref()?.local.as_ref()?;
            let path = LocalDevice::of(bound, pod_folder).map_or_else(|| local.path.clone().into(), |device| device.place);
            Some(at(path))
        });
        volumes.collect()
    }

    /// Reports the filesystem that holds the directory, since that is all that limits it.
    pub async fn usage(self) -> Option<VolumeUsage> {
        let turn = self.measuring.try_lock_owned().ok()?;
        let measured = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            (machine::space(&self.path), Some(self.path).filter(|path| !mounts::is_mount_point(path)))
        });
        let (space, directory) = tokio::time::timeout(TIMEOUT, measured).await.ok()?.ok().filter(|(space, _)| space.size > 0)?;
        Some(VolumeUsage { name: self.name_in_pod, claim: self.claim, space, directory })
    }
}

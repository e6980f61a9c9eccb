//! The persistent and CSI volumes of all pods.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use k8s_openapi::api::core::v1::{Container, NodeStatus, Pod};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::Instant;
use wheelhouse_base::Backoff;

use super::mounted::Mounted;
use super::mounter::{Mounter, StepError};
use super::records::{Key, NO_POD};
use super::selinux;
use super::volume::{self, Volume};
use crate::cri::api::ContainerConfig;
use crate::managers::{ResourceManager, Retry, VolumeUsage};
use crate::spec::meta;
use crate::volumes::block::BlockDevices;
use crate::volumes::claims::{self, Claimed};
use crate::volumes::local::LocalVolume;

/// Quick retries bridge a driver's restart. After `QUICK_RETRIES` the failure becomes an event, and the pod's worker retries at its own pace.
const RETRY: Backoff = Backoff { first: Duration::from_millis(200), max: Duration::from_secs(1) };
const QUICK_RETRIES: Duration = Duration::from_secs(3);
/// Between checks for due syncs and for orphans, while the node has CSI volumes.
const CHECK: Duration = Duration::from_secs(5);

pub(super) struct Manager {
    mounter: Arc<Mounter>,
    mounted: Mutex<BTreeMap<Key, Arc<Mounted>>>,
    /// By pod uid.
    devices: Mutex<BTreeMap<String, BlockDevices>>,
    /// By pod uid.
    local: Mutex<BTreeMap<String, Vec<LocalVolume>>>,
    /// By pod uid: the volumes that the runtime may relabel. Empty without SELinux.
    relabelled: Mutex<BTreeMap<String, Vec<String>>>,
    /// Wakes `run` when a pod has CSI volumes.
    used: Notify,
}

impl Manager {
    pub(super) fn new(mounter: Mounter) -> Self {
        let (mounted, devices, local, relabelled, used) = Default::default();
        Self { mounter: Arc::new(mounter), mounted, devices, local, relabelled, used }
    }

    /// Syncs mounted volumes, and releases those of pods that were deleted while the agent or the driver was down.
    /// The volumes of `NO_POD` count as such.
    pub(super) async fn run(self: Arc<Self>) {
        let shared = &self.mounter.context.shared;
        let mut pods_changed = shared.changes();
        let (mut syncs, mut releases, mut orphans) = (JoinSet::new(), JoinSet::new(), BTreeSet::new());
        loop {
            let keys = self.mounter.records.keys();
            for key in &keys {
                let mounted = self.mounted.lock().get(key).cloned();
                match shared.pod(&key.pod_uid) {
                    Some(view) => drop(mounted.and_then(|mounted| mounted.sync(&self.mounter, &view.pod)).map(|sync| syncs.spawn(sync))),
                    None if shared.is_complete() && orphans.insert(key.pod_uid.clone()) => {
                        releases.spawn(Arc::clone(&self).release_orphan(key.pod_uid.clone()));
                    }
                    None => {}
                }
            }
            tokio::select! {
                () = self.used.notified() => {}
                Some(_) = syncs.join_next() => {}
                Some(Ok(uid)) = releases.join_next() => drop(orphans.remove(&uid)),
                Ok(()) = pods_changed.changed(), if !keys.is_empty() => {}
                () = tokio::time::sleep(CHECK), if !keys.is_empty() => {}
            }
        }
    }

    async fn release_orphan(self: Arc<Self>, uid: String) -> String {
        if let Err(error) = self.release_volumes(&uid).await {
            tracing::info!(uid, error, "failed to release the CSI volumes of an orphaned pod; retrying");
            tokio::time::sleep(CHECK).await;
        }
        uid
    }

    async fn mount_volume(&self, pod: Arc<Pod>, volume: Volume) -> Result<(), StepError> {
        let key = Key { pod_uid: meta(&pod.metadata.uid).to_owned(), volume: volume.name.clone() };
        if self.mounted.lock().contains_key(&key) {
            return Ok(());
        }
        // An adopted volume is published again at its first sync, which lets the driver repair it.
        let is_adopted = self.mounter.is_intact(&key);
        let set_up = || self.mounter.set_up(&key, &pod, &volume);
        let must_republish = is_adopted || self.retry("volume_mount", &volume.driver, set_up).await?.requires_republish == Some(true);
        let mounted = Arc::new(Mounted::new(key.clone(), pod, volume, must_republish));
        if !is_adopted {
            mounted.expand_now(&self.mounter).await;
        }
        self.mounted.lock().insert(key, mounted);
        Ok(())
    }

    async fn release_volumes(&self, uid: &str) -> Result<(), String> {
        self.devices.lock().remove(uid);
        self.local.lock().remove(uid);
        self.relabelled.lock().remove(uid);
        self.mounted.lock().retain(|key, _| key.pod_uid != uid);
        self.mounter.credentials.forget(uid);
        let keys: Vec<Key> = self.mounter.records.keys().into_iter().filter(|key| key.pod_uid == uid).collect();
        if keys.is_empty() {
            return Ok(());
        }
        // A subPath would keep the filesystem mounted after its disk is detached.
        if uid != NO_POD {
            crate::volumes::unmount_sub_paths(&self.mounter.context.config.pod_folder(uid)).await.map_err(|error| error.to_string())?;
        }
        all(join_all(keys.iter().map(|key| self.unmount_volume(key))).await)
    }

    async fn unmount_volume(&self, key: &Key) -> Result<(), StepError> {
        let Some(record) = self.mounter.records.get(key) else { return Ok(()) };
        let Err(error) = self.retry("volume_unmount", &record.driver_name, || self.mounter.tear_down(key)).await else { return Ok(()) };
        // As with the kubelet, only a published volume keeps its pod.
        if !self.mounter.disown(key).await? {
            return Err(error);
        }
        tracing::warn!(%error, "failed to unstage a CSI volume; retrying without its pod");
        self.used.notify_one();
        Ok(())
    }

    /// Retries an operation briefly, and records its duration and outcome.
    async fn retry<T, F>(&self, operation: &str, driver: &str, attempt: impl Fn() -> F) -> Result<T, StepError>
    where
        F: Future<Output = Result<T, StepError>>,
    {
        let (started, mut delay) = (Instant::now(), Duration::ZERO);
        let result = loop {
            match attempt().await {
                Err(_) if started.elapsed() < QUICK_RETRIES => delay = RETRY.after(delay),
                result => break result,
            }
            tokio::time::sleep(delay).await;
        };
        self.mounter.context.instruments.storage_operation(&format!("kubernetes.io/csi:{driver}"), operation, started.elapsed(), result.is_ok());
        result
    }
}

#[async_trait]
impl ResourceManager for Manager {
    async fn mount(&self, pod: &Pod, claimed: &Claimed) -> Result<(), Retry> {
        let uid = meta(&pod.metadata.uid);
        let used = claims::used_names(pod);
        let mut volumes = volume::of_pod(pod, claimed)?;
        volumes.retain(|volume| volume.claim.is_some() || used.contains(&volume.name_in_pod));
        if !volumes.is_empty() {
            let pod = Arc::new(pod.clone());
            let results = join_all(volumes.into_iter().map(|volume| self.mount_volume(Arc::clone(&pod), volume))).await;
            self.used.notify_one();
            all(results)?;
        }
        let published = |name: &str| self.mounter.records.device_link(&Key { pod_uid: uid.to_owned(), volume: name.to_owned() });
        if let Some(devices) = BlockDevices::of(pod, claimed, published) {
            self.devices.lock().insert(uid.to_owned(), devices);
        }
        self.local.lock().insert(uid.to_owned(), LocalVolume::of(pod, claimed, &self.mounter.context.config.pod_folder(uid)));
        if self.mounter.context.facts.load().selinux {
            self.relabelled.lock().insert(uid.to_owned(), selinux::relabelled(pod, claimed));
        }
        Ok(())
    }

    async fn configure(&self, pod: &Pod, container: &Container, config: &mut ContainerConfig) -> Result<(), Retry> {
        let none = BlockDevices::default();
        config.devices.extend(self.devices.lock().get(meta(&pod.metadata.uid)).unwrap_or(&none).of_container(container)?);
        let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        // Not every driver makes its mount read-only.
        for volume in volumes.filter(|volume| volume.csi.as_ref().is_some_and(|source| source.read_only == Some(true))) {
            for wanted in container.volume_mounts.iter().flatten().filter(|mount| mount.name == volume.name) {
                let path = wanted.mount_path.trim_start_matches('/');
                config.mounts.iter_mut().filter(|mount| mount.container_path.trim_start_matches('/') == path).for_each(|mount| mount.readonly = true);
            }
        }
        let relabelled = self.relabelled.lock().get(meta(&pod.metadata.uid)).cloned().unwrap_or_default();
        if !relabelled.is_empty() {
            let mountinfo = std::fs::read_to_string("/proc/self/mountinfo").map_err(|error| format!("failed to read the mounts: {error}"))?;
            // The container's own mounts come first, in the order of its spec.
            for (wanted, mount) in container.volume_mounts.iter().flatten().zip(&mut config.mounts) {
                mount.selinux_relabel |= relabelled.contains(&wanted.name) && selinux::stores_labels(&mountinfo, mount.host_path.as_ref());
            }
        }
        Ok(())
    }

    async fn release(&self, pod: &Pod) -> Result<(), Retry> {
        Ok(self.release_volumes(meta(&pod.metadata.uid)).await?)
    }

    fn report(&self, status: &mut NodeStatus) {
        // An empty list clears the field; a missing one would leave it as it is.
        status.volumes_in_use = Some(self.mounter.records.in_use());
    }

    async fn volume_usage(&self, pod: &Pod) -> Vec<VolumeUsage> {
        let mounted: Vec<_> = self.mounted.lock().values().filter(|mounted| mounted.key.pod_uid == meta(&pod.metadata.uid)).cloned().collect();
        let local = self.local.lock().get(meta(&pod.metadata.uid)).cloned().unwrap_or_default();
        let csi = join_all(mounted.iter().map(|mounted| mounted.usage(&self.mounter))).await;
        csi.into_iter().chain(join_all(local.into_iter().map(LocalVolume::usage)).await).flatten().collect()
    }
}

fn all(results: Vec<Result<(), StepError>>) -> Result<(), String> {
    let failures: Vec<String> = results.into_iter().filter_map(Result::err).map(|error| error.to_string()).collect();
    if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
}

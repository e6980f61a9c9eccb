//! Takes one volume of one pod through the driver's steps, and back.

use std::collections::{BTreeSet, HashMap};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::storage::v1::{CSIDriver, CSIDriverSpec};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::OwnedMutexGuard;
use tonic::{Code, Status};

use super::api::{NodePublishVolumeRequest, NodeStageVolumeRequest, NodeUnpublishVolumeRequest, NodeUnstageVolumeRequest, VolumeCapability};
use super::attachment::AttachError;
use super::credentials::{Credentials, TOKENS};
use super::driver::{CALL_TIMEOUT, CallError, Capability, Driver};
use super::records::{Key, NO_POD, Progress, Record, Records};
use super::registry::{Registry, limit_period};
use super::volume::Volume;
use super::{attachment, layout, selinux};
use crate::lifecycle::Why;
use crate::locks::KeyedLocks;
use crate::managers::Context;
use crate::pods::Command;
use crate::socket::within;
use crate::volumes::mounts::is_mount_point;
use crate::volumes::ownership::FsGroup;

/// The step that failed, with the kubelet's name for it.
#[derive(Debug, thiserror::Error)]
#[error("{step} failed for volume \"{volume}\" : {cause}")]
pub(super) struct StepError {
    step: &'static str,
    volume: String,
    cause: String,
}

fn failed<E: ToString>(step: &'static str, key: &Key) -> impl Fn(E) -> StepError {
    let volume = key.volume.clone();
    move |cause| StepError { step, volume: volume.clone(), cause: cause.to_string() }
}

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

pub(super) struct Mounter {
    pub(super) context: Context,
    pub(super) registry: Arc<Registry>,
    pub(super) records: Records,
    pub(super) credentials: Credentials,
    /// By unique name. CSI allows one call at a time for a volume.
    locks: KeyedLocks,
    /// The staging paths that a driver has confirmed to this process.
    staged: Mutex<BTreeSet<PathBuf>>,
}

/// The inputs that the steps of one attempt share.
struct Attempt<'a> {
    key: &'a Key,
    pod: &'a Pod,
    volume: &'a Volume,
    driver: &'a Driver,
    settings: &'a CSIDriverSpec,
    publish_context: HashMap<String, String>,
}

impl Attempt<'_> {
    /// The SELinux label comes from the record, because a driver may refuse other options for a volume that it has mounted.
    fn capability(&self, record: &Record) -> VolumeCapability {
        let mut volume = self.volume.clone();
        volume.mount_options.extend(record.selinux_label.as_deref().map(selinux::mount_option));
        self.driver.usage_of(&volume, FsGroup::of(self.pod).map(|group| group.id))
    }
}

impl Mounter {
    pub(super) fn new(context: Context, registry: Arc<Registry>) -> Self {
        let (records, credentials) = (Records::load(&context.config.root), Credentials::new(context.client.clone()));
        Self { context, registry, records, credentials, locks: KeyedLocks::default(), staged: Mutex::default() }
    }

    /// Whether an earlier agent published the volume and it is still mounted. Then the pod needs neither the driver nor the API to continue.
    pub(super) fn is_intact(&self, key: &Key) -> bool {
        self.records.get(key).is_some_and(|record| record.progress == Progress::Ready && is_mount_point(&self.records.target(key, &record)))
    }

    /// Attaches, stages and publishes the volume. Returns the driver's settings.
    pub(super) async fn set_up(&self, key: &Key, pod: &Pod, volume: &Volume) -> Result<CSIDriverSpec, StepError> {
        let (driver, settings) = self.driver_for(volume).await.map_err(failed("MountVolume.SetUp", key))?;
        let node = &self.context.config.node_name;
        let mut wanted = Record::wanted(volume, node, volume.attachment(&settings, node));
        if self.context.facts.load().selinux {
            wanted.selinux_label =
                selinux::mount_label(pod, volume, &settings, &selinux::default_label()).map_err(failed("MountVolume.SetUp", key))?;
        }
        let record = self.records.want(key, wanted);
        self.context.status_changed.notify_one();
        let publish_context = self.wait_for_attachment(key, &record, &settings).await?;
        let attempt = Attempt { key, pod, volume, driver: &driver, settings: &settings, publish_context };
        let (_turn, mut record) = self.lock(key).await.ok_or("the pod has ended").map_err(failed("MountVolume.SetUp", key))?;
        // A pod that names its node has not passed the scheduler's check.
        let is_exclusive = volume.access_modes == ["ReadWriteOncePod"];
        if is_exclusive && record.progress < Progress::Published && self.records.is_published_for_other_pod(key, &record) {
            return Err(failed("MountVolume.SetUp", key)("volume uses the ReadWriteOncePod access mode and is already in use by another pod"));
        }
        self.stage(&attempt, &mut record).await.map_err(failed("MountVolume.MountDevice", key))?;
        self.publish(&attempt, &mut record).await.map_err(failed("MountVolume.SetUp", key))?;
        self.finish(&attempt, &mut record).await.map_err(failed("MountVolume.SetUp", key))?;
        Ok(settings)
    }

    /// Publishes a volume again below its running pod, with fresh secrets and tokens. Does nothing once `tear_down` has begun.
    pub(super) async fn republish(&self, key: &Key, pod: &Pod, volume: &Volume) -> Result<CSIDriverSpec, StepError> {
        let (driver, settings) = self.driver_for(volume).await.map_err(failed("MountVolume.SetUp", key))?;
        let Some(record) = self.records.get(key) else { return Ok(settings) };
        let publish_context = self.wait_for_attachment(key, &record, &settings).await?;
        let attempt = Attempt { key, pod, volume, driver: &driver, settings: &settings, publish_context };
        if let Some((_turn, mut record)) = self.lock(key).await.filter(|(_, record)| record.progress == Progress::Ready) {
            self.stage(&attempt, &mut record).await.map_err(failed("MountVolume.MountDevice", key))?;
            self.publish(&attempt, &mut record).await.map_err(failed("MountVolume.SetUp", key))?;
        }
        Ok(settings)
    }

    /// Undoes whatever the record says may have happened. The last pod that uses a volume unstages it.
    pub(super) async fn tear_down(&self, key: &Key) -> Result<(), StepError> {
        let Some((_turn, mut record)) = self.lock(key).await else { return Ok(()) };
        if record.progress >= Progress::Published {
            self.unpublish(key, &mut record).await.map_err(failed("UnmountVolume.TearDown", key))?;
        }
        if record.progress == Progress::Staged {
            let named = Key { volume: record.name.clone(), ..key.clone() };
            self.unstage(key, &mut record).await.map_err(failed("UnmountVolume.UnmountDevice", &named))?;
        }
        self.records.forget(key);
        self.context.status_changed.notify_one();
        Ok(())
    }

    /// Frees the pod of a volume that only remains to be unstaged, and returns whether it did.
    pub(super) async fn disown(&self, key: &Key) -> Result<bool, StepError> {
        let staged = self.lock(key).await.filter(|(_, record)| record.progress == Progress::Staged && key.pod_uid != NO_POD);
        let Some((_turn, record)) = staged else { return Ok(false) };
        self.records.disown(key, record).await.map_err(failed("UnmountVolume.UnmountDevice", key))?;
        Ok(true)
    }

    /// Waits for the volume's turn, and returns the record as it is then.
    pub(super) async fn lock(&self, key: &Key) -> Option<(OwnedMutexGuard<()>, Record)> {
        let name = self.records.get(key)?.unique_name();
        let turn = self.locks.lock(&name).await;
        Some((turn, self.records.get(key)?))
    }

    /// The staging path to send to the driver; empty if the volume is not staged.
    pub(super) fn staging_argument(&self, driver: &Driver, record: &Record) -> String {
        if is_stageable(driver, record) { self.records.staging(record).display().to_string() } else { String::new() }
    }

    fn driver(&self, name: &str) -> Result<Arc<Driver>, String> {
        self.registry.driver(name).ok_or_else(|| format!("driver name {name} not found in the list of registered CSI drivers"))
    }

    async fn driver_for(&self, volume: &Volume) -> Result<(Arc<Driver>, CSIDriverSpec), String> {
        let driver = self.driver(&volume.driver)?;
        let object = self.context.client.api("storage.k8s.io", "v1", "csidrivers", "").find::<CSIDriver>(&volume.driver).await;
        let object = object.map_err(|error| format!("failed to fetch CSIDriver {}: {error}", volume.driver))?;
        let settings = object.map(|object| object.spec).unwrap_or_default();
        volume.check_lifecycle(&settings)?;
        Ok((driver, settings))
    }

    /// Gives up when the pod is deleted, because a pod cannot end while it is being set up.
    async fn wait_for_attachment(&self, key: &Key, record: &Record, settings: &CSIDriverSpec) -> Result<HashMap<String, String>, StepError> {
        let shared = &self.context.shared;
        let mut changes = shared.changes();
        let deleted = async {
            let is_wanted = || shared.pod(&key.pod_uid).is_some_and(|view| view.pod.metadata.deletion_timestamp.is_none());
            while is_wanted() && changes.changed().await.is_ok() {}
        };
        let attached = tokio::select! {
            attached = attachment::wait(&self.context.client, self.registry.node(), record) => attached,
            // A pod that is shutting down keeps getting fresh tokens.
            () = deleted, if record.progress < Progress::Ready => Err(AttachError::Pending("the pod is being deleted".to_owned())),
        };
        if let Err(AttachError::Exhausted(cause)) = &attached
            && limit_period(settings).is_some()
            && record.progress < Progress::Ready
        {
            self.reject_over_limit(key, record, cause).await;
        }
        attached.map_err(failed("MountVolume.WaitForAttach", key))
    }

    /// Corrects the node's volume limit and fails the pod, so that its controller creates one that is scheduled elsewhere (KEP-4876).
    async fn reject_over_limit(&self, key: &Key, record: &Record, cause: &str) {
        self.registry.refresh_limit(&record.driver_name).await;
        let message = format!("Pod was rejected: Node has reached its volume attachment limit; failed to attach volume {:?}: {cause}", key.volume);
        let why = Why::Failed { reason: "VolumeAttachmentLimitExceeded".to_owned(), message };
        // This fails only while the agent stops.
        let _ = self.context.commands.send(Command::Evict { uid: key.pod_uid.clone(), why, grace: Some(Duration::ZERO) }).await;
    }

    async fn stage(&self, attempt: &Attempt<'_>, record: &mut Record) -> Outcome {
        let Attempt { key, volume, driver, .. } = *attempt;
        let (staging, before) = (self.records.staging(record), record.progress);
        if !is_stageable(driver, record) {
            return Ok(());
        }
        if self.records.is_staged_with_other_label(record) {
            return Err("the volume is still mounted with the SELinux label of another pod".into());
        }
        if self.staged.lock().contains(&staging) {
            return Ok(self.records.set(key, record, before.max(Progress::Staged)).await?);
        }
        let request = NodeStageVolumeRequest {
            volume_id: volume.handle.clone(),
            publish_context: attempt.publish_context.clone(),
            staging_target_path: staging.display().to_string(),
            volume_capability: Some(attempt.capability(record)),
            secrets: self.credentials.secret(volume.stage_secret.as_ref()).await?,
            volume_context: volume.attributes.clone(),
        };
        self.records.set(key, record, before.max(Progress::Staged)).await?;
        // Examining an existing mount could hang or fail, and the driver may be able to repair it.
        if !is_mount_point(&staging) {
            layout::create(&staging)?;
        }
        if !record.is_block() {
            // Some drivers read this file to find their volumes after a restart.
            std::fs::write(staging.with_file_name(layout::RECORD), json!({"driverName": volume.driver, "volumeHandle": volume.handle}).to_string())?;
        }
        if let Err(error) = driver.client().node_stage_volume(within(request, CALL_TIMEOUT)).await.map_err(CallError::from) {
            // A driver that refuses a volume may refuse to unstage it too, and the pod could never be deleted.
            if error.is_final() && before == Progress::Wanted && (self.records.is_staged_by_other(key, record) || self.remove_staging(record).is_ok())
            {
                self.records.set(key, record, before).await?;
            }
            return Err(error.into());
        }
        self.staged.lock().insert(staging);
        Ok(())
    }

    async fn publish(&self, attempt: &Attempt<'_>, record: &mut Record) -> Outcome {
        let Attempt { key, pod, volume, driver, settings, .. } = *attempt;
        let (target, before) = (self.records.target(key, record), record.progress);
        let mut request = NodePublishVolumeRequest {
            volume_id: volume.handle.clone(),
            publish_context: attempt.publish_context.clone(),
            staging_target_path: self.staging_argument(driver, record),
            target_path: target.display().to_string(),
            volume_capability: Some(attempt.capability(record)),
            readonly: volume.read_only,
            secrets: self.credentials.secret(volume.publish_secret.as_ref()).await?,
            volume_context: volume.context_for(pod, settings),
        };
        if let Some(requests) = settings.token_requests.as_ref().filter(|requests| !requests.is_empty()) {
            let tokens = self.credentials.tokens(pod, requests, self.context.clock.now()).await?;
            let field = if settings.service_account_token_in_secrets == Some(true) { &mut request.secrets } else { &mut request.volume_context };
            field.insert(TOKENS.to_owned(), tokens);
        }
        self.records.set(key, record, before.max(Progress::Published)).await?;
        target.parent().map_or(Ok(()), layout::create)?;
        if let Err(error) = driver.client().node_publish_volume(within(request, CALL_TIMEOUT)).await.map_err(CallError::from) {
            if error.is_final() && before < Progress::Published && self.remove_target(key, record).is_ok() {
                self.records.set(key, record, before).await?;
            }
            // The staged mount may be what is broken.
            self.staged.lock().remove(&self.records.staging(record));
            return Err(error.into());
        }
        Ok(())
    }

    /// Links a device into the pod's directory, or applies `fsGroup` to a filesystem.
    async fn finish(&self, attempt: &Attempt<'_>, record: &mut Record) -> Outcome {
        let Attempt { key, pod, volume, driver, settings, .. } = *attempt;
        let target = self.records.target(key, record);
        if record.is_block() {
            let link = self.records.device_link(key);
            link.parent().map_or(Ok(()), layout::create)?;
            layout::remove(&link)?;
            std::os::unix::fs::symlink(&target, link)?;
        }
        if let Some(group) = FsGroup::of(pod).filter(|_| volume.takes_fs_group(settings) && !driver.has(Capability::VolumeMountGroup)) {
            // A running pod may have made files private since.
            let is_running = record.progress == Progress::Ready && self.context.runtime.pod(&key.pod_uid).await?.ready_sandbox().is_some();
            if !is_running {
                group.apply(target).await.map_err(|error| format!("failed to apply fsGroup: {error}"))?;
            }
        }
        Ok(self.records.set(key, record, Progress::Ready).await?)
    }

    async fn unpublish(&self, key: &Key, record: &mut Record) -> Outcome {
        let driver = self.driver(&record.driver_name)?;
        self.records.set(key, record, Progress::Published).await?;
        let target_path = self.records.target(key, record).display().to_string();
        let request = NodeUnpublishVolumeRequest { volume_id: record.volume_handle.clone(), target_path };
        undone(driver.client().node_unpublish_volume(within(request, CALL_TIMEOUT)).await)?;
        self.remove_target(key, record)?;
        Ok(self.records.set(key, record, if is_stageable(&driver, record) { Progress::Staged } else { Progress::Wanted }).await?)
    }

    async fn unstage(&self, key: &Key, record: &mut Record) -> Outcome {
        if !self.records.is_staged_by_other(key, record) {
            let (driver, staging) = (self.driver(&record.driver_name)?, self.records.staging(record));
            self.staged.lock().remove(&staging);
            let request = NodeUnstageVolumeRequest { volume_id: record.volume_handle.clone(), staging_target_path: staging.display().to_string() };
            undone(driver.client().node_unstage_volume(within(request, CALL_TIMEOUT)).await)?;
            self.remove_staging(record)?;
        }
        Ok(self.records.set(key, record, Progress::Wanted).await?)
    }

    /// Fails if the driver has left a mount or files behind.
    fn remove_target(&self, key: &Key, record: &Record) -> io::Result<()> {
        let target = self.records.target(key, record);
        remove_unmounted(&target)?;
        if let Some(folder) = target.parent().filter(|_| record.is_block()) {
            layout::remove(&self.records.device_link(key))?;
            // Other pods may still have the device.
            let _ = layout::remove(folder);
        }
        Ok(())
    }

    fn remove_staging(&self, record: &Record) -> io::Result<()> {
        let staging = self.records.staging(record);
        remove_unmounted(&staging)?;
        if let Some(folder) = staging.parent().filter(|_| !record.is_block()) {
            layout::remove(&folder.join(layout::RECORD))?;
            // Drivers may keep files of their own here.
            let _ = layout::remove(folder);
        }
        Ok(())
    }
}

fn is_stageable(driver: &Driver, record: &Record) -> bool {
    driver.has(Capability::StageUnstageVolume) && !record.is_inline()
}

/// A volume that the driver does not know has nothing left to undo. The caller checks that its mount is gone.
fn undone<T>(response: Result<T, Status>) -> Result<(), CallError> {
    match response {
        Err(status) if status.code() != Code::NotFound => Err(status.into()),
        _ => Ok(()),
    }
}

fn remove_unmounted(path: &Path) -> io::Result<()> {
    if is_mount_point(path) {
        return Err(io::Error::other(format!("the driver has left {} mounted", path.display())));
    }
    layout::remove(path)
}

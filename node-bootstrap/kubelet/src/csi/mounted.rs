//! A volume while its pod runs: republishing, expansion and statistics.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use tokio::time::Instant;
use wheelhouse_kinds::plan::{EventNote, EventType};

use super::api::volume_usage::Unit;
use super::api::{NodeGetVolumeStatsRequest, NodeGetVolumeStatsResponse};
use super::driver::Capability;
use super::expansion;
use super::mounter::Mounter;
use super::records::Key;
use super::volume::Volume;
use crate::managers::VolumeUsage;
use crate::node::machine::Space;
use crate::socket::within;

/// Between syncs. A node may get its pods' claims but not watch them, so it polls for expansions.
const SYNC: Duration = Duration::from_secs(30);
/// A hung driver must not fail the scrape of a whole node.
const STATS_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Mounted {
    pub(super) key: Key,
    pub(super) volume: Volume,
    pod: Arc<Pod>,
    /// Locked during a sync.
    state: Arc<tokio::sync::Mutex<State>>,
}

struct State {
    must_republish: bool,
    /// In bytes, once the claim has been read.
    size: Option<i64>,
    synced_at: Instant,
    /// The pod's at the last sync. As with the kubelet, changing one triggers a sync.
    annotations: Option<BTreeMap<String, String>>,
}

impl Mounted {
    pub(super) fn new(key: Key, pod: Arc<Pod>, volume: Volume, must_republish: bool) -> Self {
        let state = State { must_republish, size: None, synced_at: Instant::now(), annotations: pod.metadata.annotations.clone() };
        Self { key, volume, pod, state: Arc::new(state.into()) }
    }

    /// Finishes an expansion that was requested while no pod had the volume. The pod starts even if that fails, and the next sync retries.
    pub(super) async fn expand_now(&self, mounter: &Mounter) {
        self.expand(mounter, &mut *self.state.lock().await).await;
    }

    /// The sync, if one is due and none is running. `pod` is the pod's latest version.
    pub(super) fn sync(self: Arc<Self>, mounter: &Arc<Mounter>, pod: &Pod) -> Option<impl Future<Output = ()> + use<>> {
        let mut state = Arc::clone(&self.state).try_lock_owned().ok()?;
        let is_due = state.synced_at.elapsed() >= SYNC || state.annotations != pod.metadata.annotations;
        if !is_due || mounter.registry.driver(&self.volume.driver).is_none() {
            return None;
        }
        (state.synced_at, state.annotations) = (Instant::now(), pod.metadata.annotations.clone());
        let mounter = Arc::clone(mounter);
        Some(async move {
            if state.must_republish {
                match mounter.republish(&self.key, &self.pod, &self.volume).await {
                    Ok(settings) => state.must_republish = settings.requires_republish == Some(true),
                    Err(error) => self.event(&mounter, EventType::Warning, "FailedMount", error.to_string()),
                }
            }
            self.expand(&mounter, &mut state).await;
        })
    }

    /// `None` if the driver has no statistics or does not respond.
    pub(super) async fn usage(&self, mounter: &Mounter) -> Option<VolumeUsage> {
        let driver = mounter.registry.driver(&self.volume.driver).filter(|driver| driver.has(Capability::GetVolumeStats))?;
        let record = mounter.records.get(&self.key)?;
        let request = NodeGetVolumeStatsRequest {
            volume_id: self.volume.handle.clone(),
            volume_path: mounter.records.target(&self.key, &record).display().to_string(),
            staging_target_path: mounter.staging_argument(&driver, &record),
        };
        let response = driver.client().node_get_volume_stats(within(request, STATS_TIMEOUT)).await;
        let stats =
            response.inspect_err(|status| tracing::debug!(volume = self.volume.name, %status, "failed to get volume statistics")).ok()?.into_inner();
        if let Some(condition) = stats.volume_condition.as_ref().filter(|condition| condition.abnormal) {
            // No event: volume health is alpha in Kubernetes, and drivers report false alarms.
            tracing::debug!(volume = self.volume.name, condition = condition.message, "driver reports an abnormal volume");
        }
        Some(VolumeUsage { name: self.volume.name_in_pod.clone(), claim: self.volume.claim.clone(), space: space(&stats)?, directory: None })
    }

    async fn expand(&self, mounter: &Mounter, state: &mut State) {
        let name = &self.volume.name;
        match expansion::reconcile(mounter, &self.key, &self.pod, &self.volume, &mut state.size).await {
            Ok(false) => {}
            Ok(true) => {
                let message = format!("MountVolume.NodeExpandVolume succeeded for volume \"{name}\" {}", mounter.context.config.node_name);
                self.event(mounter, EventType::Normal, "FileSystemResizeSuccessful", message);
            }
            Err(cause) => {
                let message = format!("MountVolume.NodeExpandVolume failed for volume \"{name}\" : {cause}");
                self.event(mounter, EventType::Warning, "FileSystemResizeFailed", message);
            }
        }
    }

    fn event(&self, mounter: &Mounter, kind_of_event: EventType, reason: &str, message: String) {
        mounter.context.events.push(EventNote::about::<Pod>(&self.pod.metadata, kind_of_event, reason, message));
    }
}

fn space(stats: &NodeGetVolumeStatsResponse) -> Option<Space> {
    let count = |value: i64| u64::try_from(value).unwrap_or(0);
    let of = |unit: Unit| stats.usage.iter().find(|usage| usage.unit() == unit).map(|usage| (count(usage.total), count(usage.available)));
    let (size, available) = of(Unit::Bytes)?;
    let (inodes, inodes_free) = of(Unit::Inodes).unwrap_or_default();
    Some(Space { size, available, inodes, inodes_free })
}

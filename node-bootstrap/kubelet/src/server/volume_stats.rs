//! The usage of pods' claims and emptyDirs.
//!
//! Measuring calls CSI drivers and walks directories, so it happens only for a scrape, at most once a minute per pod, and in a task of its own: a scrape
//! that would wait too long gets the previous values.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Pod;
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use wheelhouse_kinds::core::pod::state::phase;

use super::State;
use crate::managers::VolumeUsage;
use crate::node::local_storage::{self, Footprint};
use crate::node::machine::{self, Space};
use crate::spec::meta;

/// The kubelet's `volumeStatsAggPeriod`.
const MAX_AGE: Duration = Duration::from_secs(60);
/// Well below Prometheus' default timeout of 10 s.
const SCRAPE_WAIT: Duration = Duration::from_secs(2);
/// For the volumes of one pod.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Pods that are measured at the same time.
const CONCURRENCY: usize = 4;

#[derive(Clone, Debug)]
pub(super) struct Volume {
    /// The volume's name in the pod.
    pub(super) name: String,
    pub(super) claim: Option<String>,
    /// Of the filesystem that holds the volume.
    pub(super) space: Space,
    pub(super) used: Footprint,
}

impl Volume {
    async fn of(VolumeUsage { name, claim, space, directory }: VolumeUsage) -> Option<Self> {
        let used = match directory {
            Some(directory) => spawn_blocking(move || local_storage::measure(&directory)).await.ok()?,
            None => Footprint { bytes: space.size.saturating_sub(space.available), inodes: space.inodes.saturating_sub(space.inodes_free) },
        };
        Some(Self { name, claim, space, used })
    }
}

struct Measurement {
    at: Instant,
    /// Init containers often fill volumes, so a new phase is measured at once.
    phase: String,
    volumes: Vec<Volume>,
}

pub(super) struct VolumeStats {
    by_pod: Mutex<BTreeMap<String, Measurement>>,
    /// Held by the task that measures.
    measuring: Arc<Semaphore>,
}

impl VolumeStats {
    pub(super) fn new() -> Self {
        Self { by_pod: Mutex::default(), measuring: Arc::new(Semaphore::new(1)) }
    }

    pub(super) fn of(&self, pod: &Pod) -> Vec<Volume> {
        self.by_pod.lock().get(meta(&pod.metadata.uid)).map(|known| known.volumes.clone()).unwrap_or_default()
    }
}

/// Measures the pods whose values are old, and waits a short time for the result.
pub(super) async fn refresh(state: &Arc<State>) {
    if let Ok(permit) = Arc::clone(&state.volumes.measuring).try_acquire_owned() {
        let (owned, mut stop) = (Arc::clone(state), state.tasks.stop_signal());
        state.tasks.spawn("volume statistics", async move {
            stop.or(measure_stale(owned)).await;
            drop(permit);
        });
    }
    let _ = timeout(SCRAPE_WAIT, state.volumes.measuring.acquire()).await;
}

async fn measure_stale(state: Arc<State>) {
    let mut pods = state.shared.pods();
    // A pod's volumes are mounted before its sandbox is created.
    pods.retain(|_, view| view.runtime.ready_sandbox().is_some());
    {
        let mut known = state.volumes.by_pod.lock();
        known.retain(|uid, _| pods.contains_key(uid));
        pods.retain(|uid, view| known.get(uid).is_none_or(|known| known.at.elapsed() >= MAX_AGE || known.phase != phase(&view.pod)));
    }
    let measurements = stream::iter(pods).for_each_concurrent(CONCURRENCY, |(uid, view)| {
        let state = Arc::clone(&state);
        async move {
            let volumes = measure(&state, &view.pod).await;
            let measurement = Measurement { at: Instant::now(), phase: phase(&view.pod).to_owned(), volumes };
            state.volumes.by_pod.lock().insert(uid, measurement);
        }
    });
    measurements.await;
}

async fn measure(state: &State, pod: &Pod) -> Vec<Volume> {
    let managed = timeout(CALL_TIMEOUT, state.managers.volume_usage(pod)).await.unwrap_or_default();
    let mut volumes: Vec<Volume> = stream::iter(managed).filter_map(Volume::of).collect().await;
    let directory = local_storage::empty_dir_root(&state.config, pod);
    let names: Vec<String> = local_storage::empty_dirs(pod).map(|volume| volume.name.clone()).collect();
    for name in names {
        let path = directory.join(&name);
        let walk = move || Volume { name, claim: None, space: machine::space(&path), used: local_storage::measure(&path) };
        volumes.extend(spawn_blocking(walk).await.ok());
    }
    volumes
}

//! Measures the machine, says what it is short of, evicts, and removes images that nobody uses.

mod ballast;

use std::collections::BTreeSet;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use k8s_openapi::api::core::v1::Pod;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::Instant;
use wheelhouse_base::Clock;
use wheelhouse_client::events::EventQueue;
use wheelhouse_runtime::Stop;

use super::eviction::{self, Candidate, Measured, Resource, Seen};
use super::garbage::Known;
use super::local_storage::{self, Used};
use super::object::Pressure;
use super::{events, machine};
use crate::config::KubeletConfig;
use crate::cri::{Folders, Runtime, Usage};
use crate::images::Images;
use crate::lifecycle::Why;
use crate::logs::rotate;
use crate::pods::{Command, PodView, Shared, usage};
use crate::server::instruments::Instruments;
use crate::spec::resources::pod_cgroup;
use crate::spec::{NodeFacts, meta};
use crate::volumes::mounts;
use crate::volumes::trash::Trash;
use ballast::Ballast;

/// Upstream's monitoring interval.
const LOOK: Duration = Duration::from_secs(10);
/// Images are looked at less often; upstream's five minutes.
const IMAGES_EVERY: u32 = 30;

/// For a pod that took too much of the disk: upstream's least.
const LOCAL_GRACE: Duration = Duration::from_secs(1);
/// The eviction signal of a pod that exceeds its own storage limits.
const LIMIT_SIGNAL: &str = "ephemeralpodfs.limit";
/// How long an evicted pod may take to free its resources before the next one is evicted.
const EVICTION: Duration = Duration::from_secs(30);
/// containerd frees the space of removed containers and images in the background.
const RECLAIM: Duration = Duration::from_secs(2);

pub struct Housekeeping {
    pub facts: Arc<ArcSwap<NodeFacts>>,
    pub config: Arc<KubeletConfig>,
    pub runtime: Runtime,
    pub images: Arc<Images>,
    pub trash: Option<Arc<Trash>>,
    pub instruments: Instruments,
    pub clock: Arc<dyn Clock>,
    pub pressure: Arc<Mutex<Pressure>>,
    pub shared: Arc<Shared>,
    pub commands: mpsc::Sender<Command>,
    pub events: EventQueue,
}

impl Housekeeping {
    pub async fn run(self, mut stop: Stop) {
        let mut look = tokio::time::interval(LOOK);
        look.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let (mut seen, mut known, mut round) = (Seen::default(), Known::default(), 0_u32);
        for signal in Resource::ALL.map(Resource::signal).into_iter().chain([LIMIT_SIGNAL]) {
            self.instruments.evictions(signal);
        }
        let mut ballast = Ballast::new(self.config.root.join("ballast"));
        let mut victim: Option<(String, Instant)> = None;
        while stop.or(look.tick()).await.is_some() {
            let is_evicting =
                victim.as_ref().is_some_and(|(uid, at)| at.elapsed() < EVICTION && self.shared.pod(uid).is_some_and(|view| !view.finished));
            let (mut measured, mut short) = self.measure().await;
            *self.pressure.lock() = seen.note(&short, self.clock.now());
            if let Some(resource) = short.first() {
                self.events.push(events::threshold_met(&self.config.node_name, *resource));
            }
            self.images.uploads.sweep(short.contains(&Resource::Disk));
            if short.iter().any(|resource| *resource != Resource::Memory) {
                ballast.release_if_exhausted(measured.disk);
                self.remove_finished_containers().await;
                let images_help = measured.images.is_none() || short.iter().any(|resource| resource.is_of_image_disk());
                // Before the first list of pods, an image that looks unused may be about to be used.
                self.remove_images(&mut known, &measured, images_help && self.shared.is_complete()).await;
                stop.or(tokio::time::sleep(RECLAIM)).await;
                (measured, short) = self.measure().await;
                if short.is_empty() {
                    tracing::info!("reclaimed enough disk space");
                }
            } else if round.is_multiple_of(IMAGES_EVERY) {
                self.remove_images(&mut known, &measured, false).await;
            }
            let with_ballast = Measured { disk: Ballast::subtract_from(measured.disk), ..measured };
            if eviction::short(&with_ballast, self.config.disk_reserve).is_empty()
                && let Err(error) = ballast.fill()
            {
                tracing::warn!(%error, "failed to reserve disk space; evictions may stall on a completely full disk");
            }
            self.rotate_logs().await;
            let over_limit = self.hold_to_limits().await;
            self.remove_orphans().await;
            round = round.wrapping_add(1);
            let evicted = match short.first() {
                Some(resource) if !is_evicting && over_limit.is_none() => self.evict(*resource, &measured).await,
                _ => over_limit,
            };
            if evicted.is_some() {
                // By then the pod has stopped writing, and the runtime needs room to record that.
                stop.or(tokio::time::sleep(RECLAIM)).await;
                ballast.release_if_exhausted(machine::space(&self.config.root));
            }
            victim = evicted.map(|uid| (uid, Instant::now())).or(victim);
        }
    }

    /// Also returns what is short. A disk is not while deleted volumes on it can be erased.
    async fn measure(&self) -> (Measured, Vec<Resource>) {
        let device = |path: &Path| path.metadata().ok().map(|metadata| metadata.dev());
        let Folders { images, layers } = self.runtime.folders().await.unwrap_or_default();
        let is_separate = |folder: &PathBuf| device(folder).is_some_and(|own| Some(own) != device(&self.config.root));
        let is_split = layers.is_some_and(|folder| device(&folder).is_some() && !is_separate(&folder));
        // Before the measurement, which would be outdated if the last erasure ended in between.
        let can_free = |path: &Path| self.trash.as_ref().is_some_and(|trash| trash.can_free(path));
        let frees_disk = can_free(&self.config.root);
        let frees_images = images.as_deref().is_some_and(can_free);
        let images = images.filter(is_separate).map(|folder| machine::space(&folder));
        let measured = Measured { memory: machine::memory(), disk: machine::space(&self.config.root), images, is_split };
        let mut short = eviction::short(&measured, self.config.disk_reserve);
        short.retain(|resource| match resource {
            Resource::Memory => true,
            Resource::Disk | Resource::Inodes => !frees_disk,
            Resource::ImageDisk | Resource::ImageInodes => !frees_images,
        });
        (measured, short)
    }

    /// Frees the writable layers and logs of finished pods, among them the pod that was evicted last.
    async fn remove_finished_containers(&self) {
        for view in self.shared.pods().into_values().filter(|view| view.finished) {
            // Oldest first, so that the pod's status never falls back to an earlier attempt.
            for container in view.runtime.containers.iter().rev() {
                let _ = rotate::remove(&self.config.container_log(&view.pod, container));
                if let Err(error) = self.runtime.remove_container(&container.id).await {
                    tracing::warn!(container = container.id, %error, "failed to remove a dead container");
                }
            }
        }
    }

    async fn rotate_logs(&self) {
        for view in self.shared.pods().into_values() {
            for container in view.runtime.containers.iter().filter(|container| container.is_running()) {
                let log = self.config.container_log(&view.pod, container);
                let stamp = self.clock.now().as_micros().to_string();
                if rotate::set_aside(&log, &stamp).unwrap_or(false)
                    && let Err(error) = self.runtime.reopen_log(&container.id).await
                {
                    let restored = rotate::restore(&log).is_ok();
                    tracing::warn!(log = %log.display(), %error, restored, "failed to rotate a container log");
                }
            }
        }
    }

    #[tracing::instrument(name = "Images/GarbageCollect", level = "debug", skip_all)]
    async fn remove_images(&self, known: &mut Known, measured: &Measured, pressed: bool) {
        let listed = self.clock.now();
        let Ok(images) = self.runtime.images().await else { return };
        self.images.records.prune(&images, listed);
        let Ok(containers) = self.runtime.containers(None).await else { return };
        let mut used: BTreeSet<String> =
            containers.into_iter().flat_map(|container| [container.image_ref, container.image.unwrap_or_default().image]).collect();
        let references: BTreeSet<String> = self.shared.pods().values().filter(|view| !view.finished).flat_map(|view| images_of(&view.pod)).collect();
        for reference in references {
            match self.runtime.image(&reference).await {
                Ok(image) => used.extend(image.map(|image| image.id)),
                // One pod's invalid image name must not stop the collection.
                Err(_) if self.runtime.version().await.is_ok() => {}
                Err(_) => return,
            }
        }
        used.extend(images.iter().filter(|image| !self.images.loaded.names_of(image).is_empty()).map(|image| image.id.clone()));
        let now = self.clock.now();
        known.note(&images, &used, now);
        let max_age = self.config.containers.image_maximum_gc_age.filter(|_| self.shared.is_complete());
        let expired = max_age.map(|age| known.expired(&images, &used, age, now)).unwrap_or_default();
        let mut surplus = known.surplus(&images, &used, measured.images.unwrap_or(measured.disk), pressed, now);
        // On a disk this full, a volume has a mirror only during its copy, which must cost no image.
        let folder = self.runtime.folders().await.unwrap_or_default().images.unwrap_or_else(|| self.config.root.clone());
        if !pressed && self.trash.as_ref().is_some_and(|trash| trash.has_mirrors_on(&folder)) {
            surplus.clear();
        }
        for id in expired.iter().chain(surplus.iter().filter(|id| !expired.contains(id))) {
            match self.runtime.remove_image(id).await {
                Ok(()) => tracing::info!(image = id, "removed an unused image"),
                Err(error) => tracing::info!(image = id, error = &error as &dyn std::error::Error, "failed to remove an unused image"),
            }
        }
    }

    /// Evicts pods that exceed their own storage limits, and returns the uid of the last one.
    async fn hold_to_limits(&self) -> Option<String> {
        let limited: Vec<PodView> = self.shared.pods().into_values().filter(|view| local_storage::is_limited(&view.pod) && is_active(view)).collect();
        if limited.is_empty() {
            return None;
        }
        let usage = self.runtime.usage().await.unwrap_or_default();
        let mut evicted = None;
        for view in limited {
            if let Some(message) = local_storage::exceeded(&view.pod, &self.disk_usage(&view, &usage).await) {
                tracing::warn!(pod = crate::spec::full_name(&view.pod), cause = message, "evicting a pod");
                self.instruments.evictions(LIMIT_SIGNAL).increment();
                evicted = self.send_eviction(&view.pod, Why::Failed { reason: "Evicted".to_owned(), message }, LOCAL_GRACE);
            }
        }
        evicted
    }

    /// A pod's disk-backed emptyDirs and logs, plus the writable layers in `usage` of its newest containers.
    async fn disk_usage(&self, view: &PodView, usage: &[Usage]) -> Used {
        let m = &view.pod.metadata;
        let volumes = local_storage::empty_dir_root(&self.config, &view.pod);
        let logs = self.config.pod_logs(meta(&m.namespace), meta(&m.name), meta(&m.uid));
        let layer = |id: &str| usage.iter().find(|usage| usage.container_id == id).map_or(0, |usage| usage.disk_used);
        let mut used = Used {
            empty_dirs: local_storage::empty_dirs(&view.pod).map(|volume| (volume.name.clone(), 0)).collect(),
            containers: view.runtime.all_latest().into_iter().map(|(name, container)| (name.to_owned(), layer(&container.id))).collect(),
            inodes: 0,
        };
        let measuring = tokio::task::spawn_blocking(move || {
            for (parent, entries) in [(volumes, &mut used.empty_dirs), (logs, &mut used.containers)] {
                for (name, bytes) in entries {
                    let footprint = local_storage::measure(&parent.join(name));
                    *bytes += footprint.bytes;
                    used.inodes += footprint.inodes;
                }
            }
            used
        });
        measuring.await.unwrap_or_default()
    }

    /// Folders of pods that nobody knows any more, as those that ended while this process did not run. Only once the API has told which pods there are.
    async fn remove_orphans(&self) {
        if !self.shared.is_complete() {
            return;
        }
        for entry in std::fs::read_dir(self.config.root.join("pods")).into_iter().flatten().flatten() {
            let uid = entry.file_name().to_string_lossy().into_owned();
            // Asked after the folder was seen: a pod is known before it has a folder.
            if self.shared.pod(&uid).is_none()
                && let Err(error) = self.remove_orphan(&uid, &entry.path()).await
            {
                tracing::info!(folder = %entry.path().display(), %error, "failed to remove an orphaned pod directory");
            }
        }
    }

    /// Removes an orphaned pod's directory and logs. Only its driver may unmount a CSI volume, so the directory stays until then.
    async fn remove_orphan(&self, uid: &str, folder: &Path) -> io::Result<()> {
        if let Some(mount) = mounts::below(folder)?.into_iter().find(|mount| is_of_driver(folder, mount)) {
            return Err(io::Error::other(format!("CSI volume {} is still mounted", mount.display())));
        }
        crate::logs::remove_of_pod(&self.config.logs, uid)?;
        crate::volumes::remove_orphan(folder).await
    }

    /// Evicts one pod and returns its uid.
    async fn evict(&self, resource: Resource, measured: &Measured) -> Option<String> {
        let layers = if measured.holds_layers(resource) { self.runtime.usage().await.unwrap_or_default() } else { Vec::new() };
        let facts = self.facts.load_full();
        let mut candidates = Vec::new();
        for view in self.shared.pods().into_values().filter(is_active) {
            let own = layers.iter().filter(|usage| usage.pod_uid == meta(&view.pod.metadata.uid));
            let mut disk: u64 = own.map(|usage| if resource.is_inodes() { usage.inodes_used } else { usage.disk_used }).sum();
            if matches!(resource, Resource::Disk | Resource::Inodes) {
                let files = self.disk_usage(&view, &[]).await;
                disk += if resource.is_inodes() { files.inodes } else { files.empty_dirs.values().chain(files.containers.values()).sum() };
            }
            let memory = usage::read(&pod_cgroup(&view.pod, &facts), facts.cgroup_v2).map_or(0, |cgroup| cgroup.working_set);
            candidates.push(Candidate { pod: view.pod, memory, disk });
        }
        let chosen = eviction::choose(resource, &candidates)?;
        let used = if resource == Resource::Memory { chosen.memory } else { chosen.disk };
        let message = eviction::message(resource, &chosen.pod, used);
        tracing::warn!(pod = crate::spec::full_name(&chosen.pod), cause = message, "evicting a pod");
        self.instruments.evictions(resource.signal()).increment();
        self.send_eviction(&chosen.pod, Why::NodePressure(message), Duration::ZERO)
    }

    fn send_eviction(&self, pod: &Pod, why: Why, grace: Duration) -> Option<String> {
        let uid = pod.metadata.uid.clone()?;
        // A full queue means that evictions are under way.
        self.commands.try_send(Command::Evict { uid: uid.clone(), why, grace: Some(grace) }).ok().map(|()| uid)
    }
}

fn is_of_driver(folder: &Path, mount: &Path) -> bool {
    ["volumes/kubernetes.io~csi", "volumeDevices"].iter().any(|part| mount.starts_with(folder.join(part)))
}

/// The images of a pod's containers and volumes, including those that it does not use yet.
fn images_of(pod: &Pod) -> Vec<String> {
    let containers = pod.spec.iter().flat_map(crate::lifecycle::all_containers).filter_map(|(container, _)| container.image);
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    containers.chain(volumes.filter_map(|volume| volume.image.as_ref()?.reference.clone())).collect()
}

/// Includes pods in a crash loop, which still hold disk space.
fn is_active(view: &PodView) -> bool {
    !view.runtime.containers.is_empty() && !matches!(wheelhouse_kinds::core::pod::state::phase(&view.pod), "Succeeded" | "Failed")
}

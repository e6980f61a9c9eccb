//! Volumes on disk: `<root>/pods/<uid>/volumes/<plugin>/<name>`, under the names that upstream uses.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::{FileTypeExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{EmptyDirVolumeSource, HostPathVolumeSource, PersistentVolume, Volume};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::Quantity;
use wheelhouse_runtime::removal::{self, Loss};

use super::local_device::{self, LocalDevice};
use super::local_mount::{self, LocalMount};
use super::nfs::{self, Export};
use super::ownership::FsGroup;
use super::payload::{self, Inputs};
use super::{atomic, claims, huge_pages, mounts, unsupported};
use crate::csi::layout;
use crate::spec::resources::pod_limits;
use crate::spec::{ConfigError, meta};

#[derive(Debug, thiserror::Error)]
pub enum VolumeError {
    #[error("MountVolume.SetUp failed for volume \"{volume}\" : {source}")]
    Content {
        volume: String,
        #[source]
        source: ConfigError,
    },
    #[error("MountVolume.SetUp failed for volume \"{volume}\" : {source}")]
    Disk {
        volume: String,
        #[source]
        source: io::Error,
    },
    #[error("MountVolume.SetUp failed for volume \"{volume}\" : {message}")]
    Unusable { volume: String, message: String },
}

/// The volumes of one pod.
pub struct Volumes<'a> {
    /// `<root>/pods/<uid>`
    pub folder: PathBuf,
    pub inputs: Inputs<'a>,
    /// What the pod's claims are bound to, by the volume's name.
    pub claimed: &'a BTreeMap<String, PersistentVolume>,
    /// Whether the pod starts. Later its volumes are as it made them.
    pub first: bool,
    pub now: Timestamp,
}

impl Volumes<'_> {
    /// Makes every volume in use and answers where each lies. Doing it again changes only files whose sources changed.
    ///
    /// `measured` gets each volume's plugin, the time that it took and whether it succeeded. CSI volumes are measured where they are published.
    pub(crate) async fn prepare(&self, measured: impl Fn(&str, Duration, bool)) -> Result<BTreeMap<String, PathBuf>, VolumeError> {
        let mounted = mounts::below(&self.folder).unwrap_or_default();
        let mut places = BTreeMap::new();
        let used = claims::used_names(self.inputs.pod);
        for volume in self.volumes().filter(|volume| used.contains(&volume.name)) {
            // The ephemeral container that needs it mounts it. Until then it must not block others.
            let is_unpublished = volume.csi.is_some() && layout::published(&self.folder, &volume.name).is_err();
            let is_unresolved = claims::name(self.inputs.pod, volume).is_some() && !self.claimed.contains_key(&volume.name);
            if (is_unpublished || is_unresolved) && claims::is_late(self.inputs.pod, &volume.name) {
                continue;
            }
            let started = Instant::now();
            let place = self.one(volume, &mounted).await;
            if let Some(plugin) = self.plugin(volume) {
                measured(&plugin.replace('~', "/"), started.elapsed(), place.is_ok());
            }
            places.insert(volume.name.clone(), place?);
        }
        Ok(places)
    }

    /// The name of Kubernetes' plugin for a volume, as in a directory's name. `None` for CSI.
    fn plugin(&self, volume: &Volume) -> Option<&'static str> {
        let bound = self.claimed.get(&volume.name).and_then(|bound| bound.spec.as_ref());
        let kinds = [
            ("kubernetes.io~configmap", volume.config_map.is_some()),
            ("kubernetes.io~secret", volume.secret.is_some()),
            ("kubernetes.io~downward-api", volume.downward_api.is_some()),
            ("kubernetes.io~projected", volume.projected.is_some()),
            ("kubernetes.io~empty-dir", volume.empty_dir.is_some()),
            ("kubernetes.io~image", volume.image.is_some()),
            ("kubernetes.io~host-path", volume.host_path.is_some() || bound.is_some_and(|spec| spec.host_path.is_some())),
            ("kubernetes.io~nfs", volume.nfs.is_some() || bound.is_some_and(|spec| spec.nfs.is_some())),
            ("kubernetes.io~local-volume", bound.is_some_and(|spec| spec.local.is_some())),
        ];
        kinds.into_iter().find_map(|(plugin, is)| is.then_some(plugin))
    }

    /// Warnings about local volumes that keep the group of another pod.
    pub(crate) fn group_conflicts(&self) -> impl Iterator<Item = String> {
        self.claimed.iter().filter_map(|(name, bound)| local_mount::group_conflict(&self.folder, meta(&bound.metadata.name), self.due_group(name)))
    }

    /// The `fsGroup` that a claim should get now: at the pod's start, or for an ephemeral container.
    fn due_group(&self, volume: &str) -> Option<FsGroup> {
        FsGroup::of(self.inputs.pod).filter(|_| self.first || claims::is_late(self.inputs.pod, volume))
    }

    fn volumes(&self) -> impl Iterator<Item = &Volume> {
        self.inputs.pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten())
    }

    /// Writes the files of the volumes that have some; for a running pod.
    /// A volume that fails does not stop the others. Returns the first failure.
    pub fn refresh(&self) -> Result<(), VolumeError> {
        let mut result = Ok(());
        // An unused volume has no directory, and so no tmpfs to keep a Secret off the disk.
        for volume in self.volumes().filter(|volume| payload::is_payload(volume) && self.place(volume).exists()) {
            let written = self.write(volume, &self.place(volume));
            result = result.and(written);
        }
        result
    }

    fn place(&self, volume: &Volume) -> PathBuf {
        let plugin = if volume.config_map.is_some() {
            "kubernetes.io~configmap"
        } else if volume.secret.is_some() {
            "kubernetes.io~secret"
        } else if volume.downward_api.is_some() {
            "kubernetes.io~downward-api"
        } else if volume.projected.is_some() {
            return projected_place(&self.folder, &volume.name);
        } else {
            "kubernetes.io~empty-dir"
        };
        self.folder.join("volumes").join(plugin).join(&volume.name)
    }

    fn group(&self) -> Option<u32> {
        FsGroup::of(self.inputs.pod).map(|group| group.id)
    }

    async fn one(&self, volume: &Volume, mounted: &[PathBuf]) -> Result<PathBuf, VolumeError> {
        let disk = |source| VolumeError::Disk { volume: volume.name.clone(), source };
        let unusable = |message: String| VolumeError::Unusable { volume: volume.name.clone(), message };
        let place = self.place(volume);
        if payload::is_payload(volume) {
            if volume.config_map.is_some() {
                empty_directory(&place, self.group()).map_err(disk)?;
            } else {
                self.in_memory(&place, mounted, None).await.map_err(disk)?;
            }
            return match self.write(volume, &place) {
                // A running pod keeps the last files of a deleted source. `refresh` reports the failure.
                Err(VolumeError::Content { .. }) if !self.first && atomic::is_written(&place) => Ok(place),
                written => written.map(|()| place),
            };
        }
        if volume.image.is_some() {
            // Mounted when the first container needs it: the image has to be pulled.
            return Ok(image_place(&self.folder, &volume.name));
        }
        if let Some(source) = &volume.host_path {
            return host_path(source).map_err(unusable);
        }
        if let Some(export) = Export::of(self.inputs.pod, volume, self.claimed, &self.folder) {
            return export.mount().await.map_err(disk);
        }
        if let Some(persistent) = self.claimed.get(&volume.name) {
            if persistent.spec.as_ref().is_some_and(|spec| spec.csi.is_some()) {
                return layout::published(&self.folder, meta(&persistent.metadata.name)).map_err(unusable);
            }
            if let Some(source) = persistent.spec.as_ref().and_then(|spec| spec.host_path.as_ref()).filter(|_| !claims::is_block(persistent)) {
                return host_path(source).map_err(unusable);
            }
            let path = local_path(persistent).ok_or_else(|| unusable(unsupported::message(&persistent.spec)))?;
            let device = LocalDevice::of(persistent, &self.folder);
            if device.is_none() {
                check_local(&path, claims::is_block(persistent)).map_err(unusable)?;
            }
            if claims::is_block(persistent) {
                return Ok(path);
            }
            let read_only = claims::is_read_only(volume);
            let name = meta(&persistent.metadata.name);
            let is_late = claims::is_late(self.inputs.pod, &volume.name) && !mounted.contains(&local_mount::place(&self.folder, name));
            let group = FsGroup::of(self.inputs.pod).filter(|_| (self.first || is_late) && !read_only);
            let options = persistent.spec.as_ref().and_then(|spec| spec.mount_options.as_deref()).unwrap_or_default();
            return LocalMount { pod_folder: &self.folder, name, path, options, device, read_only, group }.set_up().await.map_err(disk);
        }
        if volume.csi.is_some() {
            return layout::published(&self.folder, &volume.name).map_err(unusable);
        }
        if volume.persistent_volume_claim.is_some() || volume.ephemeral.is_some() {
            return Err(unusable("the claim is not bound".to_owned()));
        }
        // A volume without a source is an empty directory, by the API's default.
        let empty = volume.empty_dir.clone().unwrap_or_default();
        if volume.empty_dir.is_none() && has_source(volume) {
            return Err(unusable(unsupported::message(volume)));
        }
        match empty.medium.as_deref().unwrap_or_default() {
            "" => empty_directory(&place, self.group()).map_err(disk)?,
            "Memory" => self.in_memory(&place, mounted, Some(&empty)).await.map_err(disk)?,
            medium if medium.starts_with(huge_pages::MEDIUM) => {
                let page_size = huge_pages::page_size(self.inputs.pod, medium).map_err(unusable)?;
                if !mounted.contains(&place) {
                    fs::create_dir_all(&place).map_err(disk)?;
                    mounts::huge_pages(&place, page_size, self.group()).await.map_err(disk)?;
                }
            }
            medium => return Err(unusable(format!("this node does not support the emptyDir medium {medium:?}"))),
        }
        Ok(place)
    }

    async fn in_memory(&self, place: &Path, mounted: &[PathBuf], empty: Option<&EmptyDirVolumeSource>) -> io::Result<()> {
        if mounted.iter().any(|known| known == place) {
            return Ok(());
        }
        fs::create_dir_all(place)?;
        mounts::memory(place, self.most_memory(empty), self.group()).await
    }

    /// A volume in memory counts as the pod's memory, so it can never hold more than the pod may use.
    fn most_memory(&self, empty: Option<&EmptyDirVolumeSource>) -> i64 {
        let own = empty.and_then(|empty| empty.size_limit.as_ref()).and_then(|limit| Quantity::parse(&limit.0).ok()).map(|limit| limit.value());
        let limits = [own, pod_limits(self.inputs.pod).memory, Some(self.inputs.node.allocatable_memory)];
        limits.into_iter().flatten().filter(|limit| *limit > 0).min().unwrap_or(0)
    }

    fn write(&self, volume: &Volume, place: &Path) -> Result<(), VolumeError> {
        let files = payload::files(volume, &self.inputs).map_err(|source| VolumeError::Content { volume: volume.name.clone(), source })?;
        // A refresh may overlap with the pod's tear-down, or follow an unmount by someone else.
        if payload::has_key(volume) && !mounts::is_mount_point(place) {
            let message = "the volume's tmpfs is not mounted, and a private key is never written to disk".to_owned();
            return Err(VolumeError::Unusable { volume: volume.name.clone(), message });
        }
        let stamp = self.now.as_micros().to_string();
        atomic::write(place, &files, self.group(), &stamp).map(drop).map_err(|source| VolumeError::Disk { volume: volume.name.clone(), source })
    }
}

/// Where a projected volume is mounted.
pub fn projected_place(folder: &Path, volume: &str) -> PathBuf {
    folder.join("volumes/kubernetes.io~projected").join(volume)
}

/// Where an image is mounted that is a volume.
pub fn image_place(folder: &Path, volume: &str) -> PathBuf {
    folder.join("volumes/kubernetes.io~image").join(volume)
}

/// Made once, whole: what containers change of it later, as its mode, is theirs.
fn empty_directory(place: &Path, group: Option<u32>) -> io::Result<()> {
    if place.is_dir() {
        return Ok(());
    }
    let mut fresh = place.as_os_str().to_owned();
    fresh.push(".new");
    fs::create_dir_all(&fresh)?;
    chown(&fresh, None, group)?;
    let mode = if group.is_some() { 0o2777 } else { 0o777 };
    fs::set_permissions(&fresh, fs::Permissions::from_mode(mode))?;
    fs::rename(&fresh, place)
}

fn has_source(volume: &Volume) -> bool {
    serde_json::to_value(volume).ok().and_then(|value| value.as_object().map(|fields| fields.len() > 1)).unwrap_or(false)
}

/// A directory of this machine that a persistent volume stands for.
fn local_path(volume: &PersistentVolume) -> Option<PathBuf> {
    let spec = volume.spec.as_ref()?;
    let path = spec.local.as_ref().map(|local| &local.path).or_else(|| spec.host_path.as_ref().map(|host| &host.path))?;
    Some(PathBuf::from(path))
}

/// Checks that the path of a local PersistentVolume fits its volume mode.
fn check_local(path: &Path, is_block: bool) -> Result<(), String> {
    let Ok(metadata) = fs::metadata(path) else { return Err(format!("path {path:?} does not exist")) };
    match is_block {
        true if !metadata.file_type().is_block_device() => Err(format!("path {path:?} is not a block device")),
        false if !metadata.is_dir() => Err(format!("path {path:?} is not a directory")),
        _ => Ok(()),
    }
}

fn host_path(source: &HostPathVolumeSource) -> Result<PathBuf, String> {
    let path = PathBuf::from(&source.path);
    let kind = source.type_.as_deref().unwrap_or_default();
    match kind {
        "DirectoryOrCreate" if !path.exists() => {
            fs::create_dir_all(&path).map_err(|error| error.to_string())?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).map_err(|error| error.to_string())?;
        }
        "FileOrCreate" if !path.exists() => {
            fs::File::create(&path).map_err(|error| error.to_string())?;
            fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).map_err(|error| error.to_string())?;
        }
        _ => {}
    }
    let found = fs::metadata(&path).ok().map(|metadata| metadata.file_type());
    let fits = |test: fn(&fs::FileType) -> bool| found.as_ref().is_some_and(test);
    let (good, noun) = match kind {
        "Directory" | "DirectoryOrCreate" => (fits(fs::FileType::is_dir), "directory"),
        "File" | "FileOrCreate" => (fits(fs::FileType::is_file), "file"),
        "Socket" => (fits(|kind| kind.is_socket()), "socket file"),
        "CharDevice" => (fits(|kind| kind.is_char_device()), "character device"),
        "BlockDevice" => (fits(|kind| kind.is_block_device()), "block device"),
        _ => return Ok(path),
    };
    if good { Ok(path) } else { Err(format!("hostPath type check failed: {} is not a {noun}", source.path)) }
}

/// Takes everything of a pod's volumes away. What lies on the host itself stays. Fails, and changes nothing, until its CSI volumes are unpublished.
pub async fn tear_down(folder: &Path) -> io::Result<()> {
    layout::remove_unpublished(folder)?;
    unmount_below(folder).await?;
    remove_mount_points(folder)?;
    let (volumes, devices) = (folder.join("volumes"), folder.join(local_device::MOUNT_POINTS));
    remove_all_but(&volumes, &devices)?;
    removal::permit(folder, &folder.join("volumeDevices"), Loss::Requested)?.run()?;
    // A local volume's mount cannot be cancelled and may complete at any moment, so nothing here is removed recursively.
    entries(&devices).chain([devices.clone(), volumes]).try_for_each(|path| layout::remove(&path))
}

/// Removes the mount points of a pod's `nfs` volumes and subPaths. Fails if one is mounted or is a
/// directory with files.
///
/// Call it before removing the pod's folder recursively. A mount that waits for its server can
/// outlive the agent and complete at any moment, but not once its mount point is gone.
pub fn remove_mount_points(folder: &Path) -> io::Result<()> {
    remove_levels(&folder.join(nfs::MOUNT_POINTS), 1)?;
    remove_levels(&folder.join(PARTS), 3)
}

/// Removes a tree without entering the directories that are `depth` levels below `path`.
fn remove_levels(path: &Path, depth: usize) -> io::Result<()> {
    if depth > 0 && !path.is_symlink() {
        entries(path).try_for_each(|entry| remove_levels(&entry, depth - 1))?;
    }
    layout::remove(path)
}

/// Unmounts the subPaths of a pod whose containers have ended.
pub async fn unmount_sub_paths(folder: &Path) -> io::Result<()> {
    unmount_below(&folder.join(PARTS)).await
}

async fn unmount_below(folder: &Path) -> io::Result<()> {
    let points = mounts::below(folder)?;
    mounts::stop_propagation(&points).await?;
    // The last first: one may lie in another.
    for place in points.iter().rev() {
        mounts::unmount(place).await?;
    }
    if let Some(place) = mounts::below(folder)?.first() {
        return Err(io::Error::other(format!("{} is still mounted", place.display())));
    }
    Ok(())
}

/// Removes what a pod that nobody knows left.
pub async fn remove_orphan(folder: &Path) -> io::Result<()> {
    tear_down(folder).await?;
    remove_all_but(folder, &folder.join("volumes"))?;
    fs::remove_dir(folder)
}

/// Removes what `folder` holds, except `kept`.
fn remove_all_but(folder: &Path, kept: &Path) -> io::Result<()> {
    for path in entries(folder).filter(|path| path != kept) {
        removal::permit(folder, &path, Loss::Requested)?.run()?;
    }
    Ok(())
}

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Below a pod's folder: the parts of volumes that its containers mount.
const PARTS: &str = "volume-subpaths";

/// Where the part of a volume is put that is a container's mount of this index.
pub fn part_place(folder: &Path, volume: &str, container: &str, index: usize) -> PathBuf {
    folder.join(PARTS).join(volume).join(container).join(index.to_string())
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Pod;
    use serde_json::{from_value, json};
    use wheelhouse_base::{Clock, SystemClock};

    use super::*;
    use crate::spec::{NodeFacts, References, SourceFiles};

    #[tokio::test]
    async fn files_at_the_mount_point_of_a_local_device_survive_a_tear_down() {
        let folder = tempfile::tempdir().unwrap();
        let (device, scratch) = (folder.path().join(local_device::MOUNT_POINTS).join("pv"), folder.path().join("volumes/kubernetes.io~empty-dir/v"));
        for volume in [&device, &scratch] {
            fs::create_dir_all(volume).unwrap();
            fs::write(volume.join("rows"), "").unwrap();
        }
        remove_orphan(folder.path()).await.unwrap_err();
        assert!(device.join("rows").exists() && !scratch.exists());
        fs::remove_file(device.join("rows")).unwrap();
        tear_down(folder.path()).await.unwrap();
        assert!(!folder.path().join("volumes").exists());
    }

    #[tokio::test]
    async fn files_at_the_mount_point_of_an_export_or_a_sub_path_survive_a_tear_down() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("pod");
        for point in [folder.join(nfs::MOUNT_POINTS).join("v"), part_place(&folder, "v", "c", 0)] {
            fs::create_dir_all(&point).unwrap();
            fs::write(point.join("rows"), "").unwrap();
            remove_orphan(&folder).await.unwrap_err();
            fs::remove_file(point.join("rows")).expect("the file is kept");
        }
        fs::write(part_place(&folder, "v", "c", 1), "").unwrap();
        remove_orphan(&folder).await.unwrap();
        assert!(!folder.exists());
    }

    #[test]
    fn a_running_pod_checks_the_group_only_of_a_claim_that_an_ephemeral_container_adds() {
        let using = |name: &str| json!([{"name": name, "volumeMounts": [{"name": name, "mountPath": "/data"}]}]);
        let spec = json!({"securityContext": {"fsGroup": 2000}, "containers": using("early"), "ephemeralContainers": using("late")});
        let pod: Pod = from_value(json!({"metadata": {}, "spec": spec})).unwrap();
        let (node, references, tokens, claimed) = (NodeFacts::default(), References::default(), BTreeMap::new(), BTreeMap::new());
        let inputs = Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens };
        let volumes = Volumes { folder: PathBuf::new(), inputs, claimed: &claimed, first: false, now: SystemClock.now() };
        assert_eq!(["early", "late"].map(|name| volumes.due_group(name).map(|group| group.id)), [None, Some(2000)]);
    }

    #[test]
    fn a_private_key_is_not_written_without_its_tmpfs() {
        let folder = tempfile::tempdir().unwrap();
        let sources = json!([{"podCertificate": {"signerName": "a.example/s", "keyType": "ED25519", "keyPath": "key"}}]);
        let pod: Pod =
            from_value(json!({"metadata": {}, "spec": {"containers": [], "volumes": [{"name": "v", "projected": {"sources": sources}}]}})).unwrap();
        let files = SourceFiles(vec![("key".to_owned(), "secret".to_owned())]);
        let references = References { certificates: [(("v".to_owned(), 0), Ok(files))].into(), ..References::default() };
        let (node, tokens, claimed) = (NodeFacts::default(), BTreeMap::new(), BTreeMap::new());
        let inputs = Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens };
        let volumes = Volumes { folder: folder.path().to_owned(), inputs, claimed: &claimed, first: false, now: SystemClock.now() };
        let place = projected_place(folder.path(), "v");
        fs::create_dir_all(&place).unwrap();
        assert!(volumes.refresh().unwrap_err().to_string().ends_with("never written to disk"));
        assert_eq!(fs::read_dir(place).unwrap().count(), 0);
    }

    #[test]
    fn an_empty_directory_is_made_once() {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().join("v");
        let mode = || fs::metadata(&place).unwrap().permissions().mode() & 0o7777;
        empty_directory(&place, None).unwrap();
        assert_eq!(mode(), 0o777);
        fs::set_permissions(&place, fs::Permissions::from_mode(0o700)).unwrap();
        empty_directory(&place, None).unwrap();
        assert_eq!(mode(), 0o700, "a container may close it to others");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[tokio::test]
    async fn an_orphan_keeps_its_files_while_a_csi_volume_has_a_record_or_content() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("pod");
        let volume = folder.join("volumes/kubernetes.io~csi/pv");
        fs::create_dir_all(volume.join("mount")).unwrap();
        for file in ["vol_data.json", "mount/rows"].map(|name| volume.join(name)) {
            fs::write(&file, "").unwrap();
            assert!(remove_orphan(&folder).await.is_err());
            fs::remove_file(file).expect("the file is kept");
        }
        remove_orphan(&folder).await.unwrap();
        assert!(!folder.exists());
    }

    #[tokio::test]
    async fn a_volume_with_a_deleted_source_keeps_its_files_and_the_others_are_updated() {
        let folder = tempfile::tempdir().unwrap();
        let container = json!({"name": "c", "volumeMounts": [{"name": "map", "mountPath": "/map"}]});
        let pod: Pod = from_value(json!({"metadata": {}, "spec": {"containers": [container], "volumes": [
            {"name": "map", "configMap": {"name": "old"}},
            {"name": "secret", "secret": {"secretName": "old"}},
            {"name": "refused", "projected": {"sources": [{"serviceAccountToken": {"path": "key", "audience": "other"}}]}},
            {"name": "live", "projected": {"sources": [{"serviceAccountToken": {"path": "key"}}]}}]}}))
        .unwrap();
        let tokens: payload::Tokens = payload::token_wishes(&pod).into_iter().zip([Err("forbidden".to_owned()), Ok("new".to_owned())]).collect();
        let node = NodeFacts::default();
        let references = References::default();
        let claimed = BTreeMap::new();
        let inputs = Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens };
        let mut volumes = Volumes { folder: folder.path().to_owned(), inputs, claimed: &claimed, first: false, now: SystemClock.now() };
        assert!(volumes.prepare(|_, _, _| {}).await.is_err(), "the volume has no files to keep");

        let places: Vec<PathBuf> = volumes.volumes().map(|volume| volumes.place(volume)).collect();
        let old = payload::Payload::from([("key".to_owned(), payload::File { bytes: b"old".to_vec(), mode: 0o644, owner: None })]);
        for place in &places {
            atomic::write(place, &old, None, "1").unwrap();
        }
        assert_eq!(volumes.refresh().unwrap_err().to_string(), r#"MountVolume.SetUp failed for volume "map" : configmap "old" not found"#);
        let contents: Vec<String> = places.iter().map(|place| fs::read_to_string(place.join("key")).unwrap()).collect();
        assert_eq!(contents, ["old", "old", "old", "new"]);

        // A container restarts. All places count as mounted, so the test needs no tmpfs.
        for volume in volumes.volumes() {
            assert_eq!(volumes.one(volume, &places).await.unwrap(), volumes.place(volume));
        }
        volumes.first = true;
        assert!(volumes.prepare(|_, _, _| {}).await.is_err(), "a pod that starts needs every source");
    }

    /// Prepares and refreshes the volumes of a pod that starts, and returns their names.
    async fn prepared(spec: serde_json::Value, claimed: &claims::Claimed) -> Result<Vec<String>, VolumeError> {
        let folder = tempfile::tempdir().unwrap();
        let pod: Pod = from_value(json!({"metadata": {}, "spec": spec})).unwrap();
        let (node, references, tokens) = (NodeFacts::default(), References::default(), BTreeMap::new());
        let inputs = Inputs { pod: &pod, node: &node, ips: &[], references: &references, tokens: &tokens };
        let volumes = Volumes { folder: folder.path().to_owned(), inputs, claimed, first: true, now: SystemClock.now() };
        let places = volumes.prepare(|_, _, _| {}).await?;
        volumes.refresh().map(|()| places.into_keys().collect())
    }

    #[tokio::test]
    async fn a_volume_that_no_container_uses_is_skipped() {
        let spec = json!({
            "containers": [{"name": "c", "env": [{"name": "A", "valueFrom": {"fileKeyRef": {"volumeName": "env", "path": "p", "key": "A"}}}]}],
            "ephemeralContainers": [{"name": "e", "volumeMounts": [{"name": "debug", "mountPath": "/debug"}]}],
            "volumes": [{"name": "env"}, {"name": "debug"}, {"name": "unused", "secret": {"secretName": "absent"}}],
        });
        assert_eq!(prepared(spec, &BTreeMap::new()).await.unwrap(), ["debug", "env"]);
    }

    #[tokio::test]
    async fn a_host_path_persistent_volume_follows_its_type() {
        let host = tempfile::tempdir().unwrap();
        let spec = json!({"containers": [{"name": "c", "volumeMounts": [{"name": "v", "mountPath": "/v"}]}],
            "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]});
        // Without a type, the runtime creates the directory.
        for (kind, starts, exists) in
            [("DirectoryOrCreate", true, true), ("FileOrCreate", true, true), ("Directory", false, false), ("", true, false)]
        {
            let path = host.path().join(format!("new{kind}"));
            let bound = from_value(json!({"metadata": {}, "spec": {"hostPath": {"path": path, "type": kind}}})).unwrap();
            let result = prepared(spec.clone(), &[("v".to_owned(), bound)].into()).await;
            assert_eq!((result.is_ok(), path.exists()), (starts, exists), "{kind}");
        }
    }
}

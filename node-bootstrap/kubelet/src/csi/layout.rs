//! Where CSI volumes are on disk. Drivers and backup tools rely on these being the kubelet's paths.
//!
//! ```text
//! pods/<uid>/volumes/kubernetes.io~csi/<name>/{vol_data.json, mount}         the record; a published filesystem
//! pods/<uid>/volumeDevices/kubernetes.io~csi/<name>                          a link to a published device
//! plugins/kubernetes.io/csi/<driver>/<hash of the handle>/globalmount        a staged filesystem
//! plugins/kubernetes.io/csi/volumeDevices/{staging/<name>, publish/<name>/<uid>}
//! plugins/kubernetes.io/csi/_unstaging/<hash>/vol_data.json                  the record of a staged volume without a pod
//! ```
//!
//! Nothing here is ever removed recursively: any of these directories may hold a user's data.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use wheelhouse_runtime::{files, ignore_not_found};

pub(super) const RECORD: &str = "vol_data.json";
/// The draft of a record, up to 0.5.0.
const NEW_RECORD: &str = "vol_data.json.new";
pub(super) const POD_VOLUMES: &str = "volumes/kubernetes.io~csi";
pub(super) const POD_DEVICES: &str = "volumeDevices/kubernetes.io~csi";
pub(super) const PLUGIN: &str = "plugins/kubernetes.io/csi";
/// The underscore keeps it apart from the names of drivers.
pub(super) const UNSTAGING: &str = "plugins/kubernetes.io/csi/_unstaging";
pub(super) const TARGET: &str = "mount";

/// Where a filesystem volume is published for a pod. Fails if it is not, so that a container never writes to the node's disk instead.
pub fn published(pod_folder: &Path, name: &str) -> Result<PathBuf, String> {
    let folder = pod_folder.join(POD_VOLUMES).join(name);
    if folder.join(RECORD).exists() { Ok(folder.join(TARGET)) } else { Err("the CSI volume is not published".to_owned()) }
}

/// Removes the empty directories that an interrupted agent left. Fails while a volume of the pod has a record, a mount or content.
pub fn remove_unpublished(pod_folder: &Path) -> io::Result<()> {
    let volumes = pod_folder.join(POD_VOLUMES);
    for folder in fs::read_dir(&volumes).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if folder.join(RECORD).exists() {
            return Err(io::Error::other(format!("the CSI volume in {} is not unpublished yet", folder.display())));
        }
        remove(&folder.join(TARGET))?;
        remove_folder(&folder)?;
    }
    remove(&volumes)
}

/// Removes a volume's folder, and the drafts of its record that a crash has left there.
pub(super) fn remove_folder(folder: &Path) -> io::Result<()> {
    files::leftovers(folder, RECORD).into_iter().chain([folder.join(NEW_RECORD), folder.to_owned()]).try_for_each(|path| remove(&path))
}

/// Fails if a pod's volume still has files after it was unmounted: its driver keeps the data in the kubelet's directory `root` itself.
pub fn ensure_no_content(root: &Path) -> io::Result<()> {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut targets = entries(root.join("pods")).flat_map(|pod| entries(pod.join(POD_VOLUMES))).map(|volume| volume.join(TARGET));
    match targets.find(|target| !target.is_symlink() && entries(target.clone()).next().is_some()) {
        Some(target) => Err(io::Error::other(format!("{} holds the files of a CSI volume; move or delete them first", target.display()))),
        None => Ok(()),
    }
}

pub(super) fn create(folder: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o750).create(folder)
}

/// Removes a file, a link or an empty directory, if it exists. The kernel refuses a mount point.
pub fn remove(path: &Path) -> io::Result<()> {
    let removed = fs::remove_dir(path).or_else(|error| if error.kind() == ErrorKind::NotADirectory { fs::remove_file(path) } else { Err(error) });
    ignore_not_found(removed).map_err(|error| io::Error::new(error.kind(), format!("failed to remove {}: {error}", path.display())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_in_an_unmounted_target_are_reported() {
        let root = tempfile::tempdir().unwrap();
        let target = root.path().join("pods/uid/volumes/kubernetes.io~csi/pv/mount");
        create(&target).unwrap();
        ensure_no_content(root.path()).unwrap();
        fs::write(target.join("rows"), "").unwrap();
        assert!(ensure_no_content(root.path()).unwrap_err().to_string().contains("pv/mount holds the files"));
    }
}

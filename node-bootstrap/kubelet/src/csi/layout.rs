//! Where CSI volumes are on disk. Drivers and backup tools rely on these being the kubelet's paths.
//!
//! ```text
//! pods/<uid>/volumes/kubernetes.io~csi/<name>/{vol_data.json, mount}         the record; a published filesystem
//! pods/<uid>/volumeDevices/kubernetes.io~csi/<name>                          a link to a published device
//! plugins/kubernetes.io/csi/<driver>/<hash of the handle>/globalmount        a staged filesystem
//! plugins/kubernetes.io/csi/volumeDevices/{staging/<name>, publish/<name>/<uid>}
//! ```
//!
//! Nothing here is ever removed recursively: any of these directories may hold a user's data.

use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

pub(super) const RECORD: &str = "vol_data.json";
/// A record that is being written.
pub(super) const NEW_RECORD: &str = "vol_data.json.new";
pub(super) const POD_VOLUMES: &str = "volumes/kubernetes.io~csi";
pub(super) const POD_DEVICES: &str = "volumeDevices/kubernetes.io~csi";
pub(super) const PLUGIN: &str = "plugins/kubernetes.io/csi";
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
        for path in [folder.join(NEW_RECORD), folder.join(TARGET), folder] {
            remove(&path)?;
        }
    }
    remove(&volumes)
}

pub(super) fn create(folder: &Path) -> io::Result<()> {
    match fs::DirBuilder::new().recursive(true).mode(0o750).create(folder) {
        // A broken mount cannot be examined. Its driver may repair it.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        result => result,
    }
}

/// Removes a file, a link or an empty directory, if it exists. The kernel refuses a mount point.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    let removed = fs::remove_dir(path).or_else(|error| if error.kind() == ErrorKind::NotADirectory { fs::remove_file(path) } else { Err(error) });
    match removed {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(io::Error::new(error.kind(), format!("failed to remove {}: {error}", path.display())))
        }
        _ => Ok(()),
    }
}

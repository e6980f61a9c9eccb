//! Records the cluster of each node-disk volume. A clone's claims have the original's uids, and so
//! its volumes have the same names, and a machine may move between the two.
//!
//! ```text
//! volumes/pvc-<uid>                  a volume of the first cluster
//! volumes/pvc-<uid>.cluster          a symbolic link, whose target is that cluster's id
//! volumes/cluster.<id>/pvc-<uid>     a volume of a cluster that joined while those were there
//! ```
//!
//! A live volume never moves, because its PersistentVolume has the path. The record is next to the
//! volume, where pods cannot see it. A deleted volume has its cluster in
//! its name instead.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};

use wheelhouse_kinds::core::persistentvolume::node_disk::is_volume_name;

use crate::own_files::{names, remove_if_present};

const RECORD_SUFFIX: &str = ".cluster";
const DIRECTORY_PREFIX: &str = "cluster.";
/// The owner of a volume that an older agent has left before this machine joined again.
const UNKNOWN: &str = "unknown";

/// The directory of one cluster's volumes. All methods block.
#[derive(Clone)]
pub struct Owners {
    pub directory: PathBuf,
    pub cluster: String,
}

impl Owners {
    /// `root` holds the volumes of all clusters, and need not exist.
    pub fn of(root: &Path, server_name: &str) -> Self {
        let cluster = server_name.split('.').next().unwrap_or_default().to_owned();
        let own = root.join(format!("{DIRECTORY_PREFIX}{cluster}"));
        Self { directory: if own.is_dir() { own } else { root.to_owned() }, cluster }
    }

    /// When the machine joins: gives the cluster a directory if only others have volumes in `root`.
    pub fn join(root: &Path, server_name: &str) -> io::Result<()> {
        let shared = Self { directory: root.to_owned(), ..Self::of(root, server_name) };
        shared.record_missing(UNKNOWN)?;
        let owner = |name: &String| match name.split('.').collect::<Vec<_>>()[..] {
            ["deleted", _, cluster, _] => Some(cluster.to_owned()),
            _ => shared.owner(name),
        };
        let owners: Vec<String> = names(root)?.iter().filter_map(owner).collect();
        if owners.is_empty() || owners.iter().any(|owner| *owner == shared.cluster || owner == UNKNOWN) {
            return Ok(());
        }
        DirBuilder::new().recursive(true).mode(0o700).create(root.join(format!("{DIRECTORY_PREFIX}{}", shared.cluster)))?;
        fs::File::open(root)?.sync_all()
    }

    /// When the agent starts: records the volumes that an older agent has created in this cluster.
    pub fn adopt(&self) -> io::Result<()> {
        self.record_missing(&self.cluster)
    }

    /// Before a volume is created or recovered. Fails if its directory may hold another's files.
    pub fn claim(&self, volume: &str) -> io::Result<()> {
        let path = self.directory.join(volume);
        match self.owner(volume) {
            Some(owner) if owner == self.cluster => return Ok(()),
            Some(owner) if owner != UNKNOWN || fs::read_dir(&path)?.next().is_some() => {
                return Err(io::Error::other(format!("the directory belongs to another cluster ({owner}); move it away, or use another node")));
            }
            _ => {}
        }
        DirBuilder::new().recursive(true).mode(0o700).create(&self.directory)?;
        self.forget(volume)?;
        symlink(&self.cluster, self.record(volume))
    }

    /// A volume of an unknown cluster is this one's if it has a PersistentVolume to delete, because
    /// [`claim`](Self::claim) has let no other cluster create one.
    pub fn may_delete(&self, volume: &str) -> bool {
        self.owner(volume).is_none_or(|owner| owner == self.cluster || owner == UNKNOWN)
    }

    /// Removes the record of a volume whose directory is gone.
    pub fn release(&self, volume: &str) -> io::Result<()> {
        if self.directory.join(volume).try_exists()? { Ok(()) } else { self.forget(volume) }
    }

    /// The directories of the other clusters, whose deleted volumes must expire too.
    pub fn other_directories(&self, root: &Path) -> Vec<PathBuf> {
        let nested = names(root).unwrap_or_default().into_iter().filter(|name| name.starts_with(DIRECTORY_PREFIX)).map(|name| root.join(name));
        nested.chain([root.to_owned()]).filter(|directory| *directory != self.directory).collect()
    }

    fn record_missing(&self, owner: &str) -> io::Result<()> {
        for name in names(&self.directory)? {
            if let Some(volume) = name.strip_suffix(RECORD_SUFFIX).filter(|volume| is_volume_name(volume)) {
                self.release(volume)?;
            } else if is_volume_name(&name) && self.owner(&name).is_none() {
                symlink(owner, self.record(&name))?;
            }
        }
        Ok(())
    }

    /// `None` unless both the volume and its record exist.
    fn owner(&self, volume: &str) -> Option<String> {
        let target = fs::read_link(self.record(volume)).ok().filter(|_| self.directory.join(volume).exists())?;
        Some(target.display().to_string())
    }

    fn forget(&self, volume: &str) -> io::Result<()> {
        remove_if_present(&self.record(volume))
    }

    fn record(&self, volume: &str) -> PathBuf {
        self.directory.join(format!("{volume}{RECORD_SUFFIX}"))
    }
}

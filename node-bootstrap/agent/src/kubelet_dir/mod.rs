//! The kubelet's directory: pods' volumes and the sockets of CSI drivers and device plugins.
//!
//! ```text
//! /var/lib/wheelhouse-node/kubelet -> /var/lib/kubelet     drivers' manifests mount the target
//! ```
//!
//! The symbolic link is the only record of the choice, so paths below `<state>/kubelet` are valid on every node. A node without the link uses
//! `<state>/kubelet` itself.
//!
//! The directory may exist before the node does. `join` therefore writes a `Claim` into it, and `leave` deletes only what the claim covers.

mod propagation;

use std::collections::BTreeSet;
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use wheelhouse_runtime::files;

pub use propagation::{share, unshare};

use crate::args::DEFAULT_STATE_DIR;
use crate::layout::Layout;

/// Where Kubernetes' kubelet has its directory.
pub const STANDARD: &str = "/var/lib/kubelet";

const CLAIM_FILE: &str = ".wheelhouse-node.json";

/// What a kubelet, its plugins or its administrator create, besides the managers' `*_state` files.
const KUBELET_ENTRIES: [&str; 10] = [
    "pods",
    "plugins",
    "plugins_registry",
    "device-plugins",
    "pod-resources",
    "checkpoints",
    "image_manager",
    "image-pulls.json",
    "ballast",
    "config.json",
];

#[derive(Debug, thiserror::Error)]
pub enum KubeletDirError {
    #[error("cannot access {0}")]
    Access(PathBuf, #[source] io::Error),
    #[error("{0} contains the pods of another kubelet; remove them with `kubeadm reset`, or pass another --kubelet-dir")]
    ForeignPods(PathBuf),
    #[error("{directory} belongs to the node in {state}; pass another --kubelet-dir")]
    Claimed { directory: PathBuf, state: PathBuf },
    #[error("this node already uses the kubelet directory {0}; run `wheelhouse-node leave` before you change --kubelet-dir")]
    Changed(PathBuf),
    #[error("cannot move {from} to {to}; move or delete it")]
    Move {
        from: PathBuf,
        to: PathBuf,
        #[source]
        source: io::Error,
    },
}

/// Which node uses a directory, and what the directory contained before.
#[derive(Debug, Serialize, Deserialize)]
struct Claim {
    state: PathBuf,
    foreign: BTreeSet<String>,
}

impl Claim {
    fn read(directory: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(directory.join(CLAIM_FILE)).ok()?).ok()
    }

    fn is_of(&self, layout: &Layout) -> bool {
        layout.state().canonicalize().is_ok_and(|state| state == self.state)
    }

    /// In a directory that was in use before, a new entry with an unknown name may be another program's.
    fn covers(&self, name: &str) -> bool {
        let was_empty = self.foreign.iter().all(|name| name == "lost+found");
        !self.foreign.contains(name) && (was_empty || KUBELET_ENTRIES.contains(&name) || name.ends_with("_state"))
    }
}

/// Chooses the directory that `join` must claim. `None` leaves the node with the directory that it has.
pub fn choose(layout: &Layout, flag: Option<&Path>) -> Result<Option<PathBuf>, KubeletDirError> {
    let is_same = |one: &Path, other: &Path| std::path::absolute(one).ok() == std::path::absolute(other).ok();
    if layout.node_file().exists() {
        let current = layout.kubelet_root();
        return match flag {
            Some(wanted) if !is_same(wanted, &current) => Err(KubeletDirError::Changed(current)),
            _ => Ok(None),
        };
    }
    match flag {
        Some(wanted) if is_same(wanted, &layout.kubelet_link()) => Ok(None),
        Some(wanted) => check_unused(layout, wanted).map(|()| Some(wanted.to_owned())),
        // An administrator's own link stays.
        None if layout.state() != Path::new(DEFAULT_STATE_DIR) || layout.kubelet_link().is_symlink() => Ok(None),
        None => match check_unused(layout, Path::new(STANDARD)) {
            Ok(()) => Ok(Some(STANDARD.into())),
            Err(error) => {
                eprintln!("warning: {error}");
                eprintln!("warning: using {}; CSI drivers need this path in their manifests", layout.kubelet_link().display());
                Ok(None)
            }
        },
    }
}

/// The kubelet deletes the directories of pods that it does not know, so it must never get another kubelet's.
fn check_unused(layout: &Layout, directory: &Path) -> Result<(), KubeletDirError> {
    match Claim::read(directory) {
        Some(claim) if claim.is_of(layout) => Ok(()),
        Some(claim) if claim.state.join("node.json").exists() => {
            Err(KubeletDirError::Claimed { directory: directory.to_owned(), state: claim.state })
        }
        _ if !names(&directory.join("pods"))?.is_empty() => Err(KubeletDirError::ForeignPods(directory.to_owned())),
        _ => Ok(()),
    }
}

/// Creates and claims the directory, and links `<state>/kubelet` to it. Safe to repeat.
pub fn claim(layout: &Layout, directory: &Path) -> Result<(), KubeletDirError> {
    fs::DirBuilder::new().recursive(true).mode(0o750).create(directory).map_err(access(directory))?;
    if !Claim::read(directory).is_some_and(|claim| claim.is_of(layout)) {
        let mut foreign = names(directory)?;
        foreign.retain(|name| name != CLAIM_FILE && !(KUBELET_ENTRIES.contains(&name.as_str()) && is_empty_directory(&directory.join(name))));
        let claim = Claim { state: layout.state().canonicalize().map_err(access(layout.state()))?, foreign };
        let file = directory.join(CLAIM_FILE);
        serde_json::to_vec(&claim).map_err(io::Error::from).and_then(|json| files::replace(&file, json, files::PUBLIC)).map_err(access(&file))?;
    }
    let link = layout.kubelet_link();
    if link.is_symlink() {
        fs::remove_file(&link).map_err(access(&link))?;
    } else if link.exists() {
        // Provisioning scripts put config.json and seccomp profiles there before they join.
        for name in names(&link)? {
            let (from, to) = (link.join(&name), directory.join(&name));
            move_entry(&from, &to).map_err(|source| KubeletDirError::Move { from, to, source })?;
        }
        fs::remove_dir(&link).map_err(access(&link))?;
    }
    symlink(directory, &link).map_err(access(&link))
}

/// The entries of a linked directory that `leave` deletes, with the claim last. Empty unless this node has claimed the directory.
pub fn own_entries(layout: &Layout) -> Result<Vec<PathBuf>, KubeletDirError> {
    let Ok(directory) = layout.kubelet_root().canonicalize() else { return Ok(Vec::new()) };
    let Some(claim) = Claim::read(&directory).filter(|claim| claim.is_of(layout)) else { return Ok(Vec::new()) };
    let own = names(&directory)?.into_iter().filter(|name| name != CLAIM_FILE && claim.covers(name));
    Ok(own.chain([CLAIM_FILE.to_owned()]).map(|name| directory.join(name)).collect())
}

/// Moves a file or directory, also to another filesystem. Merges directories and never overwrites a file.
fn move_entry(from: &Path, to: &Path) -> io::Result<()> {
    if from.symlink_metadata()?.is_dir() {
        fs::create_dir_all(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            move_entry(&from.join(&name), &to.join(&name))?;
        }
        return fs::remove_dir(from);
    }
    if to.symlink_metadata().is_ok() {
        let is_copy = fs::read(from)? == fs::read(to)?;
        return if is_copy { fs::remove_file(from) } else { Err(io::ErrorKind::AlreadyExists.into()) };
    }
    fs::rename(from, to).or_else(|_| fs::copy(from, to).and_then(|_| fs::remove_file(from)))
}

fn names(directory: &Path) -> Result<BTreeSet<String>, KubeletDirError> {
    crate::own_files::names(directory).map_err(access(directory))
}

fn is_empty_directory(path: &Path) -> bool {
    !path.is_symlink() && fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none())
}

fn access(path: &Path) -> impl FnOnce(io::Error) -> KubeletDirError {
    let path = path.to_owned();
    move |source| KubeletDirError::Access(path, source)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::Place;

    fn node(root: &Path, name: &str) -> Layout {
        fs::create_dir_all(root.join(name)).unwrap();
        Layout::new(&Place { state_dir: root.join(name), run_dir: root.join("run") })
    }

    fn write(path: &Path) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "content").unwrap();
    }

    fn own_names(layout: &Layout) -> Vec<String> {
        own_entries(layout).unwrap().iter().map(|path| path.file_name().unwrap().to_string_lossy().into_owned()).collect()
    }

    #[test]
    fn files_written_before_join_keep_their_path() {
        let root = tempfile::tempdir().unwrap();
        let (layout, directory) = (node(root.path(), "state"), root.path().join("kubelet"));
        let files = ["config.json", "seccomp/audit.json"];
        files.iter().for_each(|file| write(&layout.kubelet_link().join(file)));
        for _ in 0..2 {
            assert_eq!(choose(&layout, Some(&directory)).unwrap(), Some(directory.clone()));
            claim(&layout, &directory).unwrap();
        }
        assert_eq!(layout.kubelet_root(), directory);
        assert!(files.iter().all(|file| directory.join(file).is_file() && layout.kubelet_link().join(file).is_file()));
        assert_eq!(own_names(&layout), ["config.json", "seccomp", CLAIM_FILE]);
    }

    #[test]
    fn a_joined_node_keeps_its_directory() {
        let root = tempfile::tempdir().unwrap();
        let layout = node(root.path(), "state");
        write(&layout.node_file());
        assert_eq!(choose(&layout, None).unwrap(), None);
        assert_eq!(layout.kubelet_root(), root.path().join("state/kubelet"));
        assert_eq!(choose(&layout, Some(&layout.kubelet_link())).unwrap(), None);
        assert!(matches!(choose(&layout, Some(&root.path().join("other"))), Err(KubeletDirError::Changed(_))));
    }

    #[test]
    fn the_directory_of_another_kubelet_is_refused() {
        let root = tempfile::tempdir().unwrap();
        let (first, second) = (node(root.path(), "first"), node(root.path(), "second"));
        let [claimed, kubeadm] = ["claimed", "kubeadm"].map(|name| root.path().join(name));
        claim(&first, &claimed).unwrap();
        write(&first.node_file());
        write(&kubeadm.join("pods/uid/etc-hosts"));
        assert!(matches!(choose(&second, Some(&claimed)), Err(KubeletDirError::Claimed { .. })));
        assert!(matches!(choose(&second, Some(&kubeadm)), Err(KubeletDirError::ForeignPods(_))));
        symlink(&claimed, second.kubelet_link()).unwrap();
        assert!(own_names(&second).is_empty());
    }

    #[test]
    fn leave_spares_what_is_not_the_nodes() {
        let root = tempfile::tempdir().unwrap();
        let (layout, directory) = (node(root.path(), "state"), root.path().join("data"));
        write(&directory.join("config.json"));
        fs::create_dir(directory.join("pods")).unwrap();
        claim(&layout, &directory).unwrap();
        ["pods/uid/etc-hosts", "cpu_manager_state", "database/table"].iter().for_each(|file| write(&directory.join(file)));
        assert_eq!(own_names(&layout), ["cpu_manager_state", "pods", CLAIM_FILE]);
    }
}

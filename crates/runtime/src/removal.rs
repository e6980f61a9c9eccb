//! The one way to remove a directory tree: [`permit`] checks it, and returns a [`Removal`].
//!
//! | Question | Refused |
//! |---|---|
//! | Is it ours? | A path outside the caller's directory, or one that leads through a link |
//! | Does it hold claimed data? | A tree with a mount in it, which may be a user's volume |
//! | Did the user ask? | A node's volumes, unless the loss is [`Loss::Requested`] |
//!
//! A question that cannot be answered refuses too. `tests/tests/layers.rs` fails if another file
//! of the product removes a tree by itself.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

/// What is lost with a tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// Only what the program wrote for itself.
    OwnFiles,
    /// The files of something that was deleted through the API, such as a pod or a claim.
    Requested,
}

/// Permission to remove one tree. Use it at once, because its checks age.
#[derive(Debug)]
#[must_use]
pub struct Removal(Option<PathBuf>);

impl Removal {
    /// Removes the directory, file or link, and follows no links. Missing is fine.
    pub fn run(self) -> io::Result<()> {
        let Some(path) = self.0 else { return Ok(()) };
        let removed = path.symlink_metadata().and_then(|found| if found.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) });
        if_present(removed).map(drop)
    }
}

/// Checks that `path` may be removed. `owned` is a directory above it that the caller manages.
pub fn permit(owned: &Path, path: &Path, loss: Loss) -> io::Result<Removal> {
    let refuse = |why: String| Err(io::Error::other(format!("refusing to remove {}: {why}", path.display())));
    let is_plain = |rest: &&Path| rest.file_name().is_some() && rest.components().all(|part| matches!(part, Component::Normal(_)));
    let Some(relative) = path.strip_prefix(owned).ok().filter(is_plain) else { return refuse(format!("it is not inside {}", owned.display())) };
    let Some(found) = if_present(path.symlink_metadata())? else { return Ok(Removal(None)) };
    if relative.ancestors().skip(1).any(|above| above.file_name().is_some() && owned.join(above).is_symlink()) {
        return refuse("the path leads through a symbolic link".to_owned());
    }
    // Without a final slash, which would follow a link.
    let tree: PathBuf = path.components().collect();
    if found.is_dir() {
        // A path through `/proc/PID/root` has no name in this process's mount table.
        let is_same = |real: &PathBuf| real.metadata().is_ok_and(|other| (other.dev(), other.ino()) == (found.dev(), found.ino()));
        let mount = match if_present(tree.canonicalize())?.filter(is_same) {
            Some(real) => mount_within(&mount_table()?, &real),
            None => on_other_device(&tree, owned.metadata()?.dev())?,
        };
        if let Some(mount) = mount {
            return refuse(format!("{} is still mounted", mount.display()));
        }
        if loss != Loss::Requested && holds_volumes(&tree)? {
            return refuse("it holds persistent volumes".to_owned());
        }
    }
    Ok(Removal(Some(tree)))
}

/// A directory of the tree that is not on `device`.
fn on_other_device(tree: &Path, device: u64) -> io::Result<Option<PathBuf>> {
    let mut left = vec![tree.to_owned()];
    while let Some(path) = left.pop() {
        let Some(found) = if_present(path.symlink_metadata())?.filter(fs::Metadata::is_dir) else { continue };
        if found.dev() != device {
            return Ok(Some(path));
        }
        for entry in fs::read_dir(path)? {
            left.push(entry?.path());
        }
    }
    Ok(None)
}

/// Only the CLI runs on other systems, where it removes its cache.
fn mount_table() -> io::Result<String> {
    let table = if cfg!(target_os = "linux") { fs::read("/proc/self/mountinfo")? } else { Vec::new() };
    Ok(String::from_utf8_lossy(&table).into_owned())
}

/// Comparing device numbers would miss a bind mount from the same filesystem.
fn mount_within(table: &str, tree: &Path) -> Option<PathBuf> {
    let unescape = |point: &str| point.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\");
    table.lines().filter_map(|line| line.split(' ').nth(4)).map(|point| PathBuf::from(unescape(point))).find(|point| point.starts_with(tree))
}

/// Whether the tree is a node's state directory with volumes, its `volumes`, or one of them.
fn holds_volumes(tree: &Path) -> io::Result<bool> {
    let is_volume = |path: &Path| {
        path.parent().is_some_and(|parent| parent.ends_with("volumes"))
            && path.file_name().and_then(OsStr::to_str).is_some_and(|name| name.contains("pvc-"))
    };
    for directory in [tree.to_owned(), tree.join("volumes")] {
        for entry in if_present(fs::read_dir(directory))?.into_iter().flatten() {
            if is_volume(&entry?.path()) {
                return Ok(true);
            }
        }
    }
    Ok(is_volume(tree))
}

fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_outside_the_owned_directory_is_removed() {
        let root = tempfile::tempdir().unwrap();
        let [owned, foreign] = ["owned", "foreign/rows"].map(|name| root.path().join(name));
        fs::create_dir_all(owned.join("tree/leaf")).unwrap();
        fs::create_dir_all(&foreign).unwrap();
        std::os::unix::fs::symlink("../foreign", owned.join("link")).unwrap();
        for path in ["", ".", "../foreign", "link/rows", foreign.to_str().unwrap()] {
            assert!(permit(&owned, &owned.join(path), Loss::Requested).is_err(), "{path}");
        }
        for name in ["link", "tree", "missing"] {
            permit(&owned, &owned.join(name), Loss::OwnFiles).unwrap().run().unwrap();
        }
        assert!(foreign.exists() && fs::read_dir(owned).unwrap().count() == 0);
    }

    #[test]
    fn volumes_are_removed_only_on_request() {
        let root = tempfile::tempdir().unwrap();
        let volume = root.path().join("state/volumes/pvc-a");
        fs::create_dir_all(&volume).unwrap();
        for tree in volume.ancestors().take(3) {
            assert_eq!([Loss::OwnFiles, Loss::Requested].map(|loss| permit(root.path(), tree, loss).is_ok()), [false, true]);
        }
    }

    #[test]
    fn a_mount_at_or_below_a_tree_is_found() {
        let table = "1 0 8:1 / / rw - ext4 /dev/a rw\n2 1 8:1 /data /a\\040b/pod/volume rw - ext4 /dev/a rw\n";
        let found = ["/a b", "/a b/pod/volume", "/a b/po", "/a b/pod/volume/inner"].map(|tree| mount_within(table, Path::new(tree)).is_some());
        assert_eq!(found, [true, true, false, false]);
    }
}

//! Which entries of the state and run directories are the node's, so that `leave` deletes no other.
//!
//! An entry is the node's if it has a name that the node uses. In a directory that others use too,
//! such as `/var/lib`, a name proves too little, so `join` records what was there before.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use wheelhouse_runtime::files;
use wheelhouse_runtime::ignore_not_found;

/// A JSON list of names. It exists only in a directory that had foreign entries at the join.
const RECORD: &str = ".wheelhouse-foreign.json";

/// What the node creates in its two directories, except for `volumes`.
const NAMES: &[&str] = &[
    "agent-builds",
    "agent.pid",
    "ca.crt",
    "client.pem",
    "cni",
    "containerd",
    "containerd.log",
    "containerd.log.1",
    "containerd.sock",
    "containerd.sock.ttrpc",
    "containerd.toml",
    "generation.json",
    "held-tables",
    "images",
    "kubelet",
    "kubelet-dir.bound",
    "last-copy",
    "machine.json",
    "mesh.key",
    "network.json",
    "node.json",
    "restart.request",
    "serving.pem",
    "stand-in.log",
    "stand-in.request",
    "stock",
    "sysctls.json",
];

/// Records the entries of a directory that others use. Call it before the node writes there.
pub fn record_foreign(directory: &Path) -> io::Result<()> {
    let present = names(directory)?;
    let is_expected =
        |name: &String| is_known(directory, name) || ["volumes", "lost+found", crate::runtime_handlers::FOLDER].contains(&name.as_str());
    if present.contains(RECORD) || present.iter().all(is_expected) {
        return Ok(());
    }
    files::replace(&directory.join(RECORD), serde_json::to_vec(&present)?, files::PUBLIC)
}

/// The node's entries. Its file and the record come last, so a failed `leave` can be repeated.
pub fn list(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let present = names(directory)?;
    let foreign: BTreeSet<String> =
        if present.contains(RECORD) { serde_json::from_slice(&fs::read(directory.join(RECORD))?)? } else { BTreeSet::new() };
    let mut own: Vec<&str> = present.difference(&foreign).map(String::as_str).filter(|name| *name == RECORD || is_known(directory, name)).collect();
    own.sort_by_key(|name| (*name == RECORD, *name == "node.json"));
    Ok(own.into_iter().map(|name| directory.join(name)).collect())
}

fn is_known(directory: &Path, name: &str) -> bool {
    if name == "images" {
        // Users fill this directory, and the node reads only archives.
        return names(&directory.join(name)).is_ok_and(|files| files.iter().all(|file| file.ends_with(".tar")));
    }
    // An interrupted write leaves a draft, which was a `.next` file up to 0.5.0.
    let name = files::target_of_draft(name).unwrap_or(name);
    NAMES.iter().any(|known| *known == name || Path::new(known).with_extension("next") == Path::new(name))
}

/// A missing directory has no entries.
pub fn names(directory: &Path) -> io::Result<BTreeSet<String>> {
    match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(BTreeSet::new()),
        listed => listed?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect(),
    }
}

pub fn remove_if_present(file: &Path) -> io::Result<()> {
    ignore_not_found(fs::remove_file(file))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own(before: &[&str], after: &[&str]) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        let create = |paths: &[&str]| paths.iter().for_each(|path| fs::create_dir_all(directory.path().join(path)).unwrap());
        create(before);
        record_foreign(directory.path()).unwrap();
        create(after);
        list(directory.path()).unwrap().iter().map(|path| path.file_name().unwrap().display().to_string()).collect()
    }

    #[test]
    fn unknown_names_and_volumes_are_never_the_nodes() {
        assert_eq!(own(&["images/a.tar"], &["node.json", "serving.next", "postgres", "volumes"]), ["images", "serving.next", "node.json"]);
        assert_eq!(own(&[], &[".client.pem.x7Kq2Z", ".notes.backup"]), [".client.pem.x7Kq2Z"]);
        assert!(own(&[], &["images/holiday.jpg"]).is_empty());
    }

    #[test]
    fn a_shared_directory_keeps_earlier_entries_with_known_names() {
        assert_eq!(own(&["postgres", "containerd"], &["cni"]), ["cni", RECORD]);
    }
}

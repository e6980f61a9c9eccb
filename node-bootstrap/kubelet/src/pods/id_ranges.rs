//! Records which pod has which range of ids, in the file `userns` of the pod's directory.
//!
//! The files are the only state, so a restarted agent cannot give a running pod's ids to another pod.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_runtime::files;
use wheelhouse_runtime::ignore_not_found;

use crate::spec::user_namespace::{IDS_PER_POD, IdRange};

const FILE: &str = "userns";
const SUBORDINATE_IDS: [&str; 2] = ["/etc/subuid", "/etc/subgid"];

#[derive(Debug, thiserror::Error)]
pub(super) enum AssignError {
    #[error("no ids are left for a user namespace; extend the entry of the user kubelet in /etc/subuid and /etc/subgid")]
    Exhausted,
    #[error("failed to record the ids of the user namespace")]
    Record(#[from] io::Error),
}

pub(super) struct IdRanges {
    /// The parent of all pod directories.
    pods: PathBuf,
    assigning: Mutex<()>,
}

impl IdRanges {
    pub(super) fn new(pods: PathBuf) -> Self {
        Self { pods, assigning: Mutex::default() }
    }

    /// Returns the pod's range, and assigns one first if necessary.
    pub(super) fn assign(&self, uid: &str) -> Result<IdRange, AssignError> {
        let _assigning = self.assigning.lock();
        let folder = self.pods.join(uid);
        if let Some(range) = read(&folder)? {
            return Ok(range);
        }
        let mut taken = BTreeSet::new();
        for entry in fs::read_dir(&self.pods)? {
            taken.extend(read(&entry?.path())?);
        }
        let subordinate = SUBORDINATE_IDS.map(|path| fs::read_to_string(path).unwrap_or_default()).join("\n");
        let range = IdRange::first_free(&taken, &subordinate).ok_or(AssignError::Exhausted)?;
        write(&folder, range)?;
        Ok(range)
    }

    pub(super) fn release(&self, uid: &str) -> io::Result<()> {
        ignore_not_found(fs::remove_file(self.pods.join(uid).join(FILE)))
    }
}

/// A damaged file is an error, because its ids may be in use.
fn read(folder: &Path) -> io::Result<Option<IdRange>> {
    let path = folder.join(FILE);
    let content = match fs::read(&path) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => return Ok(None),
        content => content?,
    };
    let record: Value = serde_json::from_slice(&content).unwrap_or_default();
    let first = record["uidMappings"][0]["hostId"].as_u64().and_then(|first| u32::try_from(first).ok());
    let first = first.ok_or_else(|| io::Error::other(format!("{} is damaged; delete its pod", path.display())))?;
    Ok(Some(IdRange { first }))
}

/// Writes the kubelet's format.
fn write(folder: &Path, range: IdRange) -> io::Result<()> {
    let mappings = json!([{"hostId": range.first, "containerId": 0, "length": IDS_PER_POD}]);
    files::replace(&folder.join(FILE), json!({"uidMappings": mappings, "gidMappings": mappings}).to_string(), files::PUBLIC)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_survive_a_restart_until_they_are_released() {
        let pods = tempfile::tempdir().unwrap();
        let restarted = || IdRanges::new(pods.path().to_owned());
        for uid in ["a", "b", "c", "d"] {
            fs::create_dir(pods.path().join(uid)).unwrap();
        }
        let first = restarted().assign("a").unwrap();
        assert_ne!(restarted().assign("b").unwrap(), first);
        assert_eq!(restarted().assign("a").unwrap(), first);
        restarted().release("a").unwrap();
        assert_eq!(restarted().assign("c").unwrap(), first);

        fs::write(pods.path().join("b/userns"), "{").unwrap();
        assert!(matches!(restarted().assign("d"), Err(AssignError::Record(_))));
        assert_eq!(restarted().assign("c").unwrap(), first);
    }
}

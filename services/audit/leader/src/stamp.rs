//! Notices that the data directory is a copy, by the file `audit-stamp`.
//!
//! When all disks and the bucket go back together, their content is that of an ordinary restart, yet receivers have seen later sequences.
//! Skipping sequences at every restart would keep receivers from finding holes. So each start creates a file that names its own inode and
//! birth time, which no copy of files preserves. A snapshot of the volume does preserve them, and the operator then empties the file.

use std::fs::{self, Metadata};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::SystemTime;

use futures::future::join_all;
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;
use wheelhouse_runtime::files;

use crate::Leading;

const FILE: &str = "audit-stamp";

/// How long a host's disk has been in use without going back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Continuity {
    since: Timestamp,
    /// It began as a copy, and not as a new host.
    is_copy: bool,
}

#[derive(Serialize, Deserialize)]
struct Stamp {
    continuity: Continuity,
    file: Identity,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    inode: u64,
    /// Some file systems do not record it.
    created: Option<SystemTime>,
}

impl Continuity {
    /// Reads the stamp and replaces it. An unchanged file would survive a tool that copies only differences.
    pub fn renew(data_dir: &Path, now: Timestamp) -> Self {
        let path = data_dir.join(FILE);
        let continuity = match read(&path) {
            Ok(Some(continuity)) => continuity,
            Err(error) if error.kind() == ErrorKind::NotFound => Self { since: now, is_copy: false },
            Ok(None) | Err(_) => {
                tracing::warn!("the data directory is a copy; an audit log skips sequences if all its replicas are on copies");
                Self { since: now, is_copy: true }
            }
        };
        if let Err(error) = write(&path, continuity) {
            tracing::warn!(path = %path.display(), %error, "failed to write the data directory's stamp");
        }
        continuity
    }
}

impl Leading {
    /// When the members started from copies. One whose disk is older than those, and is not a copy, shows that the group did not go back.
    pub(super) async fn members_copied_at(&self) -> Option<Timestamp> {
        let members = self.members();
        let calls: Vec<_> = members.values().map(|at| self.continuity_at(at)).collect();
        let oldest = join_all(calls).await.into_iter().chain([self.host.continuity]).flatten().min_by_key(|disk| disk.since)?;
        oldest.is_copy.then_some(oldest.since)
    }
}

impl Identity {
    fn of(metadata: &Metadata) -> Self {
        Self { inode: metadata.ino(), created: metadata.created().ok() }
    }
}

/// `None` if the file is not the one that a host wrote.
fn read(path: &Path) -> io::Result<Option<Continuity>> {
    let (stamp, file) = (serde_json::from_slice::<Stamp>(&fs::read(path)?).ok(), Identity::of(&path.metadata()?));
    Ok(stamp.filter(|stamp| stamp.file == file).map(|stamp| stamp.continuity))
}

fn write(path: &Path, continuity: Continuity) -> io::Result<()> {
    let mut file = files::draft(path, files::PUBLIC)?;
    let stamp = Stamp { continuity, file: Identity::of(&file.metadata()?) };
    file.write_all(&serde_json::to_vec(&stamp)?)?;
    file.commit()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restart_keeps_the_continuity_and_every_kind_of_copy_ends_it() {
        let (data, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let start = |folder: &tempfile::TempDir, second| {
            let Continuity { since, is_copy } = Continuity::renew(folder.path(), Timestamp::from_secs(second));
            (since.as_secs(), is_copy)
        };
        assert_eq!([start(&data, 1), start(&data, 2)], [(1, false); 2]);
        let saved = fs::read(data.path().join(FILE)).unwrap();

        fs::write(copy.path().join(FILE), &saved).unwrap();
        assert_eq!([start(&copy, 3), start(&copy, 4)], [(3, true); 2]);

        assert_eq!(start(&data, 5), (1, false));
        fs::write(data.path().join(FILE), &saved).unwrap();
        assert_eq!(start(&data, 6), (6, true), "copied over the original");
        fs::write(data.path().join(FILE), "").unwrap();
        assert_eq!(start(&data, 7), (7, true), "emptied by the operator");
    }
}

//! Remembers that an archive's folder is on a mount, so that a host never takes the bare mount point for the archive.
//!
//! A mount point is a folder on another device than its parent. The list of mounts would not do: systemd mounts each of a unit's
//! `ReadWritePaths=` onto itself, also a bare one.

use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// In a host's data directory: the archive's folder, and on the next line its mount point.
const FILE: &str = "archive-mount";

pub(crate) struct Mount {
    folder: PathBuf,
    data_dir: PathBuf,
}

#[derive(Debug, thiserror::Error)]
#[error("nothing is mounted at {}; mount it, or delete {} if the archive is no longer on a mount", point.display(), record.display())]
pub(crate) struct NotMounted {
    point: PathBuf,
    record: PathBuf,
}

impl Mount {
    pub(crate) fn new(folder: &Path, data_dir: &Path) -> Self {
        Self { folder: folder.components().collect(), data_dir: data_dir.to_owned() }
    }

    /// Fails if the folder has been on a mount that is missing now. It blocks.
    pub(crate) fn check(&self) -> Result<(), NotMounted> {
        let record = self.data_dir.join(FILE);
        let known = std::fs::read_to_string(&record).unwrap_or_default();
        if let Some((_, point)) = known.trim_end_matches('\n').split_once('\n').filter(|(folder, _)| *folder == self.folder.to_string_lossy()) {
            return match is_mount_point(Path::new(point)) {
                Ok(false) => Err(NotMounted { point: point.into(), record }),
                Err(error) if error.kind() == ErrorKind::NotFound => Err(NotMounted { point: point.into(), record }),
                // The request itself reports any other failure.
                _ => Ok(()),
            };
        }
        if let Some(point) = self.point()
            && let Err(error) = wheelhouse_runtime::files::replace(&record, format!("{}\n{}\n", self.folder.display(), point.display()), 0o600)
        {
            tracing::debug!(%error, "failed to note the archive's mount point; retrying");
        }
        Ok(())
    }

    /// `None` on the root's file system, and on the data directory's, without which the host cannot start.
    fn point(&self) -> Option<PathBuf> {
        if device(&self.folder).ok()? == device(&self.data_dir).ok()? {
            return None;
        }
        self.folder.canonicalize().ok()?.ancestors().find(|path| is_mount_point(path).unwrap_or(false)).map(Path::to_owned)
    }
}

fn is_mount_point(path: &Path) -> io::Result<bool> {
    // The last dot makes an automounter mount it.
    path.parent().map_or(Ok(false), |parent| Ok(device(&path.join("."))? != device(parent)?))
}

fn device(path: &Path) -> io::Result<u64> {
    Ok(std::fs::metadata(path)?.dev())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Bucket;

    #[test]
    fn mount_point_above_the_folder_is_remembered() {
        let data_dir = tempfile::tempdir().unwrap();
        let remembered = |folder: &Path| {
            Mount::new(folder, data_dir.path()).check().unwrap();
            std::fs::read_to_string(data_dir.path().join(FILE)).ok()
        };
        assert_eq!(remembered(data_dir.path()), None);
        assert_eq!(remembered("/proc/self/".as_ref()).unwrap(), "/proc/self\n/proc\n");
    }

    #[tokio::test]
    async fn missing_mount_is_an_outage_and_leaves_the_mount_point_empty() {
        let (data_dir, point) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (record, folder) = (data_dir.path().join(FILE), point.path().join("archive"));
        std::fs::write(&record, format!("{}\n{}\n", folder.display(), point.path().display())).unwrap();
        let bucket = Bucket::open_on_host(folder.to_str().unwrap(), data_dir.path(), true).unwrap();
        assert!(!folder.exists());
        std::fs::create_dir(&folder).unwrap();
        let error = bucket.claim("service").await.unwrap_err();
        assert_eq!(error.to_string(), "a request to the backup bucket failed: its folder is not mounted");
        assert!(error.detailed().contains("archive-mount") && folder.read_dir().unwrap().next().is_none());

        std::fs::remove_file(record).unwrap();
        bucket.claim("service").await.unwrap();
    }
}

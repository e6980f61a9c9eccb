//! Image archives on their way to this node. An upload is one file, written in parts, so any request can be repeated.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt};
use std::path::PathBuf;
use std::time::Duration;

use crate::node::machine::Space;

/// An upload that gets no part for this long has lost its client.
const ABANDONED: Duration = Duration::from_secs(15 * 60);
/// During its import, an image is on the disk as the archive, as the runtime's copy, and unpacked.
const COPIES: u64 = 3;
const MAX_ID: usize = 64;

#[derive(Debug, thiserror::Error)]
pub(crate) enum UploadError {
    #[error("an upload's ID must have 1 to {MAX_ID} letters and digits")]
    Id,
    #[error("the node has {has} bytes of this upload, not {expected}; load the image again")]
    Incomplete { has: u64, expected: u64 },
    #[error("the import needs {} MiB, and the node has {} MiB left before it evicts pods", needed.div_ceil(1 << 20), left >> 20)]
    NoRoom { needed: u64, left: u64 },
    #[error("failed to store the archive on the node: {0}")]
    Disk(#[from] io::Error),
}

#[derive(Clone)]
pub(crate) struct Uploads {
    folder: PathBuf,
}

impl Uploads {
    pub(crate) fn new(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// Writes a part. It may overlap earlier ones, but not leave a hole.
    pub(crate) fn write(&self, id: &str, offset: u64, part: &[u8]) -> Result<(), UploadError> {
        let path = self.path(id)?;
        let has = fs::metadata(&path).map_or(0, |file| file.len());
        if offset > has {
            return Err(UploadError::Incomplete { has, expected: offset });
        }
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder)?;
        let written = OpenOptions::new().write(true).create(true).truncate(false).open(&path).and_then(|file| file.write_all_at(part, offset));
        Ok(written.inspect_err(|_| drop(fs::remove_file(&path)))?)
    }

    /// Ends an upload. Its space is free once the returned file is closed.
    pub(crate) fn take(&self, id: &str, size: u64) -> Result<File, UploadError> {
        let path = self.path(id)?;
        let file = File::open(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => UploadError::Incomplete { has: 0, expected: size },
            _ => error.into(),
        })?;
        fs::remove_file(path)?;
        let has = file.metadata()?.len();
        if has == size { Ok(file) } else { Err(UploadError::Incomplete { has, expected: size }) }
    }

    /// Removes abandoned uploads, or all if the disk is short.
    pub(crate) fn sweep(&self, all: bool) {
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            let age = entry.metadata().and_then(|file| file.modified()).ok().and_then(|at| at.elapsed().ok());
            if (all || age.is_some_and(|age| age > ABANDONED))
                && let Err(error) = fs::remove_file(entry.path())
            {
                tracing::warn!(file = %entry.path().display(), %error, "failed to remove an unfinished image upload");
            }
        }
    }

    fn path(&self, id: &str) -> Result<PathBuf, UploadError> {
        let is_valid = (1..=MAX_ID).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
        is_valid.then(|| self.folder.join(id)).ok_or(UploadError::Id)
    }
}

/// Refuses an archive whose import would take `disk` below `reserve` per cent.
pub(crate) fn check_room(size: u64, disk: Space, reserve: u64) -> Result<(), UploadError> {
    let (needed, left) = (size.saturating_mul(COPIES), disk.available.saturating_sub(disk.size / 100 * reserve));
    if disk.size > 0 && needed > left { Err(UploadError::NoRoom { needed, left }) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn parts_may_be_repeated_but_not_skipped() {
        let directory = tempfile::tempdir().unwrap();
        let uploads = Uploads::new(directory.path().join("uploads"));
        for (offset, part) in [(0, "ab"), (2, "cd"), (2, "cd"), (0, "ab")] {
            uploads.write("a1", offset, part.as_bytes()).unwrap();
        }
        assert!(matches!(uploads.write("a1", 5, b"f"), Err(UploadError::Incomplete { has: 4, expected: 5 })));
        assert_eq!(io::read_to_string(uploads.take("a1", 4).unwrap()).unwrap(), "abcd");
        assert!(matches!(uploads.take("a1", 4), Err(UploadError::Incomplete { has: 0, .. })));
        for id in ["", "..", "a/b", "a%2Fb"] {
            assert!(matches!(uploads.write(id, 0, b"a"), Err(UploadError::Id)), "{id}");
        }
    }

    #[test]
    fn abandoned_uploads_are_removed_and_all_when_the_disk_is_short() {
        let directory = tempfile::tempdir().unwrap();
        let uploads = Uploads::new(directory.path().to_owned());
        let exist = || ["old", "new"].map(|id| directory.path().join(id).exists());
        uploads.write("old", 0, b"a").and(uploads.write("new", 0, b"a")).unwrap();
        File::open(directory.path().join("old")).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        uploads.sweep(false);
        assert_eq!(exist(), [false, true]);
        uploads.sweep(true);
        assert_eq!(exist(), [false, false]);
    }

    #[test]
    fn an_archive_that_would_cause_evictions_is_refused() {
        let disk = Space { size: 1000 << 20, available: 400 << 20, ..Space::default() };
        assert!(check_room(100 << 20, disk, 10).is_ok());
        let refusal = check_room(101 << 20, disk, 10).unwrap_err().to_string();
        assert_eq!(refusal, "the import needs 303 MiB, and the node has 300 MiB left before it evicts pods");
    }
}

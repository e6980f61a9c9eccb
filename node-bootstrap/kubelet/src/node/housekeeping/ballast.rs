//! Disk space that the kubelet holds back for the moment when the disk is completely full.
//!
//! The runtime must write to record a container's exit, and until it has, the pod's files cannot be removed. Without spare room, the eviction of the pod
//! that filled the disk never finishes, and one bystander after another is evicted. The ballast is released in portions, because a pod that is still
//! writing takes the first one.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use rustix::fs::{FallocateFlags, fallocate};

use crate::node::machine::Space;

/// Many small files, so that the ballast also holds inodes.
const FILES: u64 = 64;
const FILE_BYTES: u64 = 256 << 10;
const FILES_PER_PORTION: u64 = 16;

pub(super) struct Ballast {
    directory: PathBuf,
    is_complete: bool,
}

impl Ballast {
    pub(super) fn new(directory: PathBuf) -> Self {
        Self { directory, is_complete: false }
    }

    /// The disk as it would be with one more ballast on it.
    pub(super) fn subtract_from(disk: Space) -> Space {
        Space { available: disk.available.saturating_sub(FILES * FILE_BYTES), inodes_free: disk.inodes_free.saturating_sub(FILES), ..disk }
    }

    /// Allocates what is missing. After a failure it does not try again until something was released.
    pub(super) fn fill(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.is_complete, true) {
            return Ok(());
        }
        fs::create_dir_all(&self.directory)?;
        (0..FILES).try_for_each(|number| {
            let file = File::options().write(true).create(true).truncate(false).open(self.directory.join(number.to_string()))?;
            Ok(fallocate(&file, FallocateFlags::empty(), 0, FILE_BYTES)?)
        })
    }

    /// Frees one portion if less than that is left on `disk`.
    pub(super) fn release_if_exhausted(&mut self, disk: Space) {
        let has_inodes = disk.inodes == 0 || disk.inodes_free >= FILES_PER_PORTION;
        if has_inodes && disk.available >= FILES_PER_PORTION * FILE_BYTES {
            return;
        }
        self.is_complete = false;
        for (_, file) in (0..FILES_PER_PORTION).zip(fs::read_dir(&self.directory).into_iter().flatten().flatten()) {
            // A file that stays is tried again with the next portion.
            let _ = fs::remove_file(file.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::local_storage::measure;

    #[test]
    fn ballast_is_released_in_portions_and_only_on_a_full_disk() {
        let directory = tempfile::tempdir().unwrap();
        let mut ballast = Ballast::new(directory.path().to_owned());
        ballast.fill().unwrap();
        let roomy = Space { size: 1 << 30, available: 1 << 29, inodes: 1000, inodes_free: 500 };
        for (disk, files) in [(roomy, 64), (Space { available: 0, ..roomy }, 48), (Space { inodes_free: 0, ..roomy }, 32)] {
            ballast.release_if_exhausted(disk);
            assert_eq!(measure(directory.path()).inodes, files);
        }
        ballast.fill().unwrap();
        assert!(measure(directory.path()).bytes >= FILES * FILE_BYTES);
    }
}

//! Gives restored files their holes back. restic does that itself from 0.15, and Debian 12 has 0.14.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;

/// Shorter runs of zeros stay. Databases pad their pages with them.
const HOLE: usize = 256 << 10;

/// Nothing else may use the tree. It blocks.
pub fn dig_holes(tree: &Path) -> io::Result<()> {
    let (zeros, mut buffer) = (vec![0; HOLE], vec![0; HOLE]);
    let mut left = vec![tree.to_owned()];
    while let Some(directory) = left.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let found = entry.metadata()?;
            if found.is_dir() {
                left.push(entry.path());
            } else if found.is_file() && found.len() >= HOLE as u64 && !has_privileges(&entry.path(), &found) {
                dig(&entry.path(), &found, &zeros, &mut buffer)?;
            }
        }
    }
    Ok(())
}

/// A write would take them away.
fn has_privileges(path: &Path, found: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::mode(found) & 0o6000 != 0 || rustix::fs::getxattr(path, "security.capability", &mut [0_u8; 64]).is_ok()
}

fn dig(path: &Path, found: &fs::Metadata, zeros: &[u8], buffer: &mut [u8]) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    for offset in (0..=found.len() - HOLE as u64).step_by(HOLE) {
        file.read_exact_at(buffer, offset)?;
        if buffer == zeros {
            match fallocate(&file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, offset, HOLE as u64) {
                Err(Errno::NOTSUP) => break,
                punched => punched?,
            }
        }
    }
    file.set_modified(found.modified()?)
}

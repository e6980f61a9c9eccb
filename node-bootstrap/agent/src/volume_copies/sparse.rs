//! Gives restored files their holes back. restic 0.14 writes all zeros, and later ones those that share a chunk with data.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;

use super::mirror::next_data;

/// Shorter runs of zeros stay. Databases pad their pages with them.
const HOLE: u64 = 64 << 10;
/// Holes begin and end at multiples of this.
const BLOCK: usize = 4096;
/// Read at once.
const CHUNK: usize = 256 << 10;

/// Nothing else may use the tree. It blocks.
pub fn dig_holes(tree: &Path) -> io::Result<()> {
    let mut buffer = vec![0; CHUNK];
    let mut left = vec![tree.to_owned()];
    while let Some(directory) = left.pop() {
        for entry in fs::read_dir(directory)? {
            let entry = entry?;
            let found = entry.metadata()?;
            if found.is_dir() {
                left.push(entry.path());
            } else if found.is_file() && found.len() >= HOLE && !has_privileges(&entry.path(), &found) {
                dig(&entry.path(), &found, &mut buffer)?;
            }
        }
    }
    Ok(())
}

/// A write would take them away.
fn has_privileges(path: &Path, found: &fs::Metadata) -> bool {
    std::os::unix::fs::MetadataExt::mode(found) & 0o6000 != 0 || rustix::fs::getxattr(path, "security.capability", &mut [0_u8; 64]).is_ok()
}

fn dig(path: &Path, found: &fs::Metadata, buffer: &mut [u8]) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    let punch = |from: u64, to: u64| match to - from {
        ..HOLE => Ok(()),
        length => fallocate(&file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, from, length)
            .or_else(|error| if error == Errno::NOTSUP { Ok(()) } else { Err(error) }),
    };
    // Only zeros are between `zeros_from` and `offset`.
    let (mut zeros_from, mut offset) = (0, 0);
    while let Some(start) = next_data(&file, offset)?.filter(|start| *start < found.len()) {
        let chunk = &mut buffer[..usize::try_from(found.len() - start).map_or(CHUNK, |left| left.min(CHUNK))];
        file.read_exact_at(chunk, start)?;
        offset = start;
        for block in chunk.chunks(BLOCK) {
            if *block != [0; BLOCK][..block.len()] {
                punch(zeros_from, offset)?;
                zeros_from = offset + block.len() as u64;
            }
            offset += block.len() as u64;
        }
    }
    punch(zeros_from, offset)?;
    file.set_modified(found.modified()?)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn file_with_scattered_blocks_takes_only_their_space() {
        let tree = tempfile::tempdir().unwrap();
        let (path, mut content) = (tree.path().join("sparse"), vec![0; 6_100_000]);
        content.iter_mut().step_by(600_000).for_each(|byte| *byte = 1);
        fs::write(&path, &content).unwrap();
        let modified = path.metadata().unwrap().modified().unwrap();
        dig_holes(tree.path()).unwrap();
        let dug = path.metadata().unwrap();
        assert!(dug.blocks() * 512 <= 16 * 4096, "{} sectors", dug.blocks());
        assert!(fs::read(&path).unwrap() == content && dug.modified().unwrap() == modified);
    }
}

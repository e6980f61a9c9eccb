//! Makes one file's content equal to another's.
//!
//! XFS and Btrfs share the blocks. Elsewhere both files are read, and only the blocks that differ are written: a database changes few
//! of them between two passes, and writing a whole file would have to wait for the disk.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use rustix::fs::{IFlags, Mode, OFlags, SeekFrom, copy_file_range, ioctl_ficlone, ioctl_getflags, open, seek};
use rustix::io::Errno;

use super::Check;

/// Read at once. Both buffers fit the processor's cache.
const CHUNK: usize = 256 << 10;
/// The unit of comparison, and so of holes.
const BLOCK: usize = 4096;
/// Cloned at once. The file's writers wait meanwhile: about 70 ms if each block is an extent of its own, as in a database.
const RANGE: u64 = 16 << 20;

pub struct Buffers {
    source: Vec<u8>,
    target: Vec<u8>,
    shares_blocks: bool,
}

impl Buffers {
    pub fn new(shares_blocks: bool) -> Self {
        Self { source: vec![0; CHUNK], target: vec![0; CHUNK], shares_blocks }
    }
}

/// Whether the filesystem of `directory` can clone files.
pub fn shares_blocks(directory: &Path) -> bool {
    open(directory, OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC, Mode::RUSR).is_ok_and(|empty| ioctl_ficlone(&empty, &empty).is_ok())
}

/// `size` is the source's. Without shared blocks, an equal target is not written to.
pub fn copy(source: &File, target: &File, size: u64, buffers: &mut Buffers, check: Check<'_>) -> io::Result<()> {
    if target.metadata()?.len() != size {
        target.set_len(size)?;
    }
    // Btrfs clones no file that has copy-on-write turned off.
    if buffers.shares_blocks && !ioctl_getflags(source).is_ok_and(|flags| flags.contains(IFlags::NOCOW)) {
        return clone(source, target, size, check);
    }
    let mut offset = 0;
    while let Some(start) = next_in_either(source, target, offset, size)? {
        let length = usize::try_from(size - start).map_or(CHUNK, |left| left.min(CHUNK));
        let (wanted, present) = (&mut buffers.source[..length], &mut buffers.target[..length]);
        match source.read_exact_at(wanted, start) {
            // It has shrunk, so its stamp has changed.
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => break,
            read => read?,
        }
        target.read_exact_at(present, start)?;
        if wanted != present {
            write_differences(target, start, wanted, present)?;
        }
        offset = start + length as u64;
        check()?;
    }
    Ok(())
}

/// Where the filesystem can, `copy_file_range` shares the blocks of the range, and keeps its holes.
fn clone(source: &File, target: &File, size: u64, check: Check<'_>) -> io::Result<()> {
    let mut offset = 0;
    while let Some(start) = next_in_either(source, target, offset, size)? {
        offset = offset.max(start - start % RANGE);
        let (mut written, length) = (offset, RANGE.min(size - offset) as usize);
        // If it has shrunk, its stamp has changed.
        if copy_file_range(source, Some(&mut offset), target, Some(&mut written), length)? == 0 {
            break;
        }
        check()?;
    }
    Ok(())
}

fn next_in_either(source: &File, target: &File, offset: u64, size: u64) -> io::Result<Option<u64>> {
    Ok(next_data(source, offset)?.into_iter().chain(next_data(target, offset)?).min().filter(|start| *start < size))
}

/// One write for each run of blocks that differ.
fn write_differences(target: &File, start: u64, wanted: &[u8], present: &[u8]) -> io::Result<()> {
    let mut run = None;
    for offset in (0..wanted.len()).step_by(BLOCK).chain([wanted.len()]) {
        let block = offset..wanted.len().min(offset + BLOCK);
        if wanted[block.clone()] != present[block] {
            run.get_or_insert(offset);
        } else if let Some(from) = run.take() {
            target.write_all_at(&wanted[from..offset], start + from as u64)?;
        }
    }
    Ok(())
}

/// `None` if only a hole follows.
pub fn next_data(file: &File, offset: u64) -> io::Result<Option<u64>> {
    match seek(file, SeekFrom::Data(offset)) {
        Err(Errno::NXIO) => Ok(None),
        found => Ok(Some(found?)),
    }
}

//! Makes one file's content equal to another's.
//!
//! XFS and Btrfs share the blocks. Elsewhere both files are read, and only the blocks that differ are written: a database changes few
//! of them between two passes, and writing a whole file would have to wait for the disk.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use rustix::fs::{SeekFrom, ioctl_ficlone, seek};
use rustix::io::Errno;

use super::Check;

/// Read at once. Both buffers fit the processor's cache.
const CHUNK: usize = 256 << 10;
/// The unit of comparison, and so of holes.
const BLOCK: usize = 4096;

pub struct Buffers {
    source: Vec<u8>,
    target: Vec<u8>,
}

impl Default for Buffers {
    fn default() -> Self {
        Self { source: vec![0; CHUNK], target: vec![0; CHUNK] }
    }
}

/// `size` is the source's. Without shared blocks, an equal target is not written to.
pub fn copy(source: &File, target: &File, size: u64, buffers: &mut Buffers, check: Check<'_>) -> io::Result<()> {
    if target.metadata()?.len() != size {
        target.set_len(size)?;
    }
    if size == 0 || ioctl_ficlone(target, source).is_ok() {
        return Ok(());
    }
    let mut offset = 0;
    while let Some(start) = next_data(source, offset)?.into_iter().chain(next_data(target, offset)?).min().filter(|start| *start < size) {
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

//! Gives an entry of the mirror its original's owner, extended attributes, mode and time.
//!
//! Only what differs is set. Any write changes the entry's ctime, and restic would then read it again.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::Path;

use rustix::fs::{AtFlags, CWD, FileType, Stat, Timespec, Timestamps, UTIME_OMIT, XattrFlags, getxattr, listxattr, removexattr, setxattr, utimensat};
use rustix::io::Errno;

/// `source` leads to the entry that `stat` describes.
pub fn copy(source: &Path, stat: &Stat, target: &Path) -> io::Result<()> {
    let mut found = target.symlink_metadata()?;
    // First, because it clears the set-user-ID bit and the file's capabilities.
    if (found.uid(), found.gid()) != (stat.st_uid, stat.st_gid) {
        lchown(target, Some(stat.st_uid), Some(stat.st_gid))?;
    }
    if FileType::from_raw_mode(stat.st_mode) != FileType::Symlink {
        copy_extended(source, target)?;
        // An access control list sets a part of the mode.
        found = target.symlink_metadata()?;
        if found.mode() != stat.st_mode {
            fs::set_permissions(target, Permissions::from_mode(stat.st_mode & 0o7777))?;
        }
    }
    let modified = Timespec { tv_sec: stat.st_mtime, tv_nsec: stat.st_mtime_nsec.cast_signed() };
    if (found.mtime(), found.mtime_nsec()) != (modified.tv_sec, modified.tv_nsec) {
        let times = Timestamps { last_access: Timespec { tv_sec: 0, tv_nsec: UTIME_OMIT }, last_modification: modified };
        utimensat(CWD, target, &times, AtFlags::SYMLINK_NOFOLLOW)?;
    }
    Ok(())
}

fn copy_extended(source: &Path, target: &Path) -> io::Result<()> {
    let (wanted, present) = (extended(source)?, extended(target)?);
    for name in present.keys().filter(|name| !wanted.contains_key(*name)) {
        removexattr(target, name.as_slice())?;
    }
    for (name, value) in wanted.iter().filter(|(name, value)| present.get(*name) != Some(*value)) {
        setxattr(target, name.as_slice(), value, XattrFlags::empty())?;
    }
    Ok(())
}

fn extended(path: &Path) -> io::Result<BTreeMap<Vec<u8>, Vec<u8>>> {
    let names = read(|buffer| listxattr(path, buffer))?.unwrap_or_default();
    let mut all = BTreeMap::new();
    for name in names.split(|byte| *byte == 0).filter(|name| !name.is_empty()) {
        all.extend(read(|buffer| getxattr(path, name, buffer))?.map(|value| (name.to_vec(), value)));
    }
    Ok(all)
}

/// Enlarges the buffer until the value fits. `None` for what does not exist.
fn read(call: impl Fn(&mut [u8]) -> Result<usize, Errno>) -> io::Result<Option<Vec<u8>>> {
    let mut buffer = vec![0; 128];
    loop {
        match call(&mut buffer) {
            Ok(length) => {
                buffer.truncate(length);
                return Ok(Some(buffer));
            }
            Err(Errno::RANGE) => buffer.resize(buffer.len() * 8, 0),
            Err(Errno::NODATA | Errno::NOTSUP) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
    }
}

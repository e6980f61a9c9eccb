//! Makes a directory equal to a volume, and remembers which files need no second look.
//!
//! A pass walks the volume, and skips each entry whose stamp it trusts. A write through `mmap` to a page that is already dirty changes no
//! time of its file. So a stamp is trusted only if it is older than a flush of the filesystem, after which every write changes it.
//!
//! Pods own the volume, and can swap any name for a link or a device. The walk opens one name at a time below a handle, and follows no links.

mod attributes;
mod content;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, HashSet};
use std::ffi::{CStr, CString, OsStr};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, Stat, fstat, fstatfs, mknodat, open, openat, readlinkat, statat, syncfs};
use wheelhouse_runtime::removal::{self, Loss};

pub use self::content::{next_data, shares_blocks};

pub const OTHER_FILESYSTEM: &str = "another filesystem is mounted there";
pub const GARBLED_LINK: &str = "the link's target is not UTF-8, which restic would store wrongly";

/// Some filesystems keep whole seconds, and all take times from a clock that lags by a tick.
const TIME_GRAIN: Duration = Duration::from_millis(1100);
/// ext4, XFS and Btrfs, which change a file's times at the first write to a clean page. tmpfs does not.
const RELIABLE_FILESYSTEMS: [u32; 3] = [0xEF53, 0x5846_5342, 0x9123_683E];
/// Each level takes two file descriptors and some stack.
const MAX_DEPTH: usize = 200;
/// Skipped entries between two calls of a pass's check.
const CHECK_EVERY: u64 = 512;

/// All methods block.
pub struct Mirror {
    volume: PathBuf,
    target: PathBuf,
    /// Keyed hashes of path and stamp, for the entries that the mirror has as they are. Names would take ten times the memory.
    trusted: HashSet<u64>,
    hasher: RandomState,
    /// When the last flush began.
    flushed: Option<SystemTime>,
    is_still: bool,
}

/// A file changed while the volume's pods were paused.
#[derive(Debug, thiserror::Error)]
#[error("it changed while the claim's pods were paused, so another process writes to the volume")]
pub struct Disturbed;

/// Ends a pass with its error.
pub type Check<'a> = &'a dyn Fn() -> io::Result<()>;

struct Pass<'a> {
    mirror: &'a Mirror,
    check: Check<'a>,
    /// Since when nothing may write.
    frozen: Option<SystemTime>,
    device: u64,
    trusted: HashSet<u64>,
    /// By inode, the mirror's first name of each file that has several.
    linked: HashMap<u64, PathBuf>,
    buffers: content::Buffers,
    entries: u64,
    bytes: u64,
    /// An entry had a stamp that was not trusted, or vanished.
    has_changes: bool,
}

/// Where an entry is in the volume and in the mirror.
#[derive(Clone, Copy)]
struct Parent<'a> {
    source: BorrowedFd<'a>,
    target: &'a Path,
    hash: u64,
    depth: usize,
}

/// An error with the path that it is about.
#[derive(Debug, thiserror::Error)]
#[error("{path:?}: {cause}")]
struct At {
    path: PathBuf,
    cause: io::Error,
}

impl Mirror {
    /// `target` may have any content. Its parent must exist.
    pub fn new(volume: &Path, target: &Path) -> Self {
        let (volume, target) = (volume.to_owned(), target.to_owned());
        Self { volume, target, trusted: HashSet::new(), hasher: RandomState::new(), flushed: None, is_still: false }
    }

    /// Catches up with a volume that is in use, and returns the size of its files. Each file is from another moment afterwards.
    pub fn approach(&mut self, check: Check<'_>) -> io::Result<u64> {
        let (root, began) = (File::open(&self.volume)?, SystemTime::now());
        // A new volume has nothing to flush, and its first pod is unpacking an image on the same disk.
        if RELIABLE_FILESYSTEMS.contains(&(fstatfs(&root)?.f_type as u32)) && fs::read_dir(&self.volume)?.next().is_some() {
            syncfs(&root)?;
            self.flushed = Some(began);
        }
        self.pass(None, check)
    }

    /// Makes the mirror what the volume was at `since`, and returns the size of its files. Fails with [`Disturbed`] if that is lost.
    pub fn capture(&mut self, since: SystemTime, check: Check<'_>) -> io::Result<u64> {
        self.pass(Some(since), check)
    }

    /// Whether the last pass found the volume empty, or unchanged since the pass before. The mirror then is what the volume was at one moment.
    pub fn is_still(&self) -> bool {
        self.is_still
    }

    fn pass(&mut self, frozen: Option<SystemTime>, check: Check<'_>) -> io::Result<u64> {
        let root = open(&self.volume, OFlags::PATH | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
        let trusted = HashSet::with_capacity(self.trusted.len());
        let (device, buffers) = (fstat(&root)?.st_dev, content::Buffers::new(self.target.parent().is_some_and(shares_blocks)));
        let linked = HashMap::new();
        let mut pass = Pass { mirror: self, check, frozen, device, trusted, linked, buffers, entries: 0, bytes: 0, has_changes: false };
        let walked = pass.directory(&root, &self.target, 0, 0);
        let Pass { trusted, bytes, entries, has_changes, .. } = pass;
        self.is_still = walked.is_ok() && (entries == 0 || !has_changes);
        // A pass that failed may have removed entries that it never reached.
        self.trusted = trusted;
        walked.and_then(|_| check()).map(|()| bytes)
    }
}

impl Disturbed {
    pub fn is(error: &io::Error) -> bool {
        let inner = error.get_ref();
        inner.is_some_and(|inner| inner.is::<Self>() || inner.downcast_ref::<At>().is_some_and(|at| Self::is(&at.cause)))
    }
}

impl Pass<'_> {
    /// Returns whether the mirror's entry may have been replaced, which changes its directory's times.
    fn entry(&mut self, parent: Parent<'_>, name: &CStr) -> io::Result<bool> {
        self.entries += 1;
        if self.entries.is_multiple_of(CHECK_EVERY) {
            (self.check)()?;
        }
        let hash = self.mirror.hasher.hash_one((parent.hash, name));
        let stat = statat(parent.source, name, AtFlags::SYMLINK_NOFOLLOW)?;
        let stamp = self.stamp(hash, &stat);
        let is_single = kind(&stat) != FileType::Directory && stat.st_nlink == 1;
        if is_single && self.mirror.trusted.contains(&stamp) {
            self.count(&stat);
            self.trusted.insert(stamp);
            return Ok(false);
        }
        (self.check)()?;
        let target = parent.target.join(OsStr::from_bytes(name.to_bytes()));
        // This handle only names the entry. Opening a device for reading can have effects.
        let handle = openat(parent.source, name, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?;
        let stat = fstat(&handle)?;
        if stat.st_dev != self.device {
            return Err(io::Error::other(OTHER_FILESYSTEM));
        }
        match kind(&stat) {
            FileType::Directory if parent.depth >= MAX_DEPTH => Err(io::Error::other(format!("it is more than {MAX_DEPTH} directories deep"))),
            FileType::Directory => self.directory(&handle, &target, hash, parent.depth + 1),
            // restic stores no sockets. Their owners create them again.
            FileType::Socket => self.remove(&target).map(|()| true),
            _ => self.leaf(&handle, &stat, &target, hash),
        }
    }

    fn directory(&mut self, handle: &OwnedFd, target: &Path, hash: u64, depth: usize) -> io::Result<bool> {
        let stat = fstat(handle)?;
        let stamp = self.stamp(hash, &stat);
        let is_known = self.mirror.trusted.contains(&stamp);
        self.has_changes |= !is_known;
        let names = list(handle)?;
        self.check_undisturbed(handle)?;
        if !is_known {
            if !target.symlink_metadata().is_ok_and(|found| found.is_dir()) {
                self.remove(target)?;
                fs::create_dir(target)?;
            }
            let present: HashSet<&[u8]> = names.iter().map(|name| name.to_bytes()).collect();
            for found in fs::read_dir(target)? {
                let name = found?.file_name();
                if !present.contains(name.as_bytes()) {
                    self.remove(&target.join(name))?;
                    (self.check)()?;
                }
            }
        }
        let mut is_touched = !is_known;
        for name in &names {
            is_touched |= match self.entry(Parent { source: handle.as_fd(), target, hash, depth }, name) {
                Ok(is_replaced) => is_replaced,
                // The directory has changed, so the next pass reads it again.
                Err(error) if error.kind() == ErrorKind::NotFound && self.frozen.is_none() && has_changed(handle, &stat) => {
                    self.has_changes = true;
                    true
                }
                Err(error) if error.kind() == ErrorKind::NotFound && has_changed(handle, &stat) => {
                    return Err(self.at(target, io::Error::other(Disturbed)));
                }
                Err(error) => return Err(self.at(&target.join(OsStr::from_bytes(name.to_bytes())), error)),
            };
        }
        if is_touched {
            attributes::copy(&by_handle(handle), &stat, target)?;
        }
        self.trust(stamp, &stat);
        Ok(!is_known)
    }

    fn leaf(&mut self, handle: &OwnedFd, stat: &Stat, target: &Path, hash: u64) -> io::Result<bool> {
        let found = target.symlink_metadata().ok();
        let is_linked = kind(stat) == FileType::RegularFile && stat.st_nlink > 1;
        if let Some(first) = self.linked.get(&stat.st_ino).filter(|_| is_linked) {
            let inode = first.symlink_metadata()?.ino();
            if found.is_some_and(|found| found.ino() == inode) {
                return Ok(false);
            }
            self.has_changes = true;
            self.remove(target)?;
            return fs::hard_link(first, target).map(|()| true);
        }
        let stamp = self.stamp(hash, stat);
        let is_known = self.mirror.trusted.contains(&stamp);
        if !is_known {
            self.has_changes = true;
            // A file is updated in place, unless that would change another name too.
            if found.is_some_and(|found| !(kind(stat) == FileType::RegularFile && found.is_file() && found.nlink() == 1)) {
                self.remove(target)?;
            }
            self.write(handle, stat, target)?;
            attributes::copy(&by_handle(handle), stat, target)?;
            self.check_undisturbed(handle)?;
        }
        self.linked.extend(is_linked.then(|| (stat.st_ino, target.to_owned())));
        self.count(stat);
        self.trust(stamp, stat);
        Ok(!is_known)
    }

    fn write(&mut self, handle: &OwnedFd, stat: &Stat, target: &Path) -> io::Result<()> {
        match kind(stat) {
            FileType::RegularFile => {
                // Without blocking, because a paused process cannot give up its lease on the file.
                let source = open(by_handle(handle), OFlags::RDONLY | OFlags::NOATIME | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty())?;
                let target = File::options().read(true).write(true).create(true).truncate(false).mode(0o600).open(target)?;
                content::copy(&source.into(), &target, stat.st_size.cast_unsigned(), &mut self.buffers, self.check)
            }
            FileType::Symlink => match readlinkat(handle, "", Vec::new())?.into_string() {
                Ok(text) => symlink(text, target),
                Err(_) => Err(io::Error::other(GARBLED_LINK)),
            },
            other => Ok(mknodat(CWD, target, other, Mode::RUSR, stat.st_rdev)?),
        }
    }

    /// A change after the entry was read does no harm.
    fn check_undisturbed(&self, handle: &OwnedFd) -> io::Result<()> {
        let Some(since) = self.frozen else { return Ok(()) };
        let changed = changed_at(&fstat(handle)?);
        // A time in the future is from before the clock was set back.
        if since < changed && changed <= SystemTime::now() { Err(io::Error::other(Disturbed)) } else { Ok(()) }
    }

    fn stamp(&self, path: u64, stat: &Stat) -> u64 {
        self.mirror.hasher.hash_one([path, stat.st_ino, stat.st_size.cast_unsigned(), stat.st_ctime.cast_unsigned(), stat.st_ctime_nsec])
    }

    fn trust(&mut self, stamp: u64, stat: &Stat) {
        if self.mirror.flushed.is_some_and(|flushed| changed_at(stat) + TIME_GRAIN < flushed) {
            self.trusted.insert(stamp);
        }
    }

    fn count(&mut self, stat: &Stat) {
        if kind(stat) == FileType::RegularFile {
            self.bytes = self.bytes.saturating_add(stat.st_size.cast_unsigned());
        }
    }

    fn remove(&self, target: &Path) -> io::Result<()> {
        removal::permit(self.mirror.target.parent().unwrap_or(target), target, Loss::Requested)?.run()
    }

    /// Names the entry as the volume's users know it, unless the error is about the whole pass.
    fn at(&self, target: &Path, cause: io::Error) -> io::Error {
        let is_general = matches!(cause.kind(), ErrorKind::TimedOut | ErrorKind::StorageFull | ErrorKind::Interrupted);
        if is_general || cause.get_ref().is_some_and(|inner| inner.is::<At>()) {
            return cause;
        }
        io::Error::other(At { path: Path::new("/").join(target.strip_prefix(&self.mirror.target).unwrap_or(target)), cause })
    }
}

fn kind(stat: &Stat) -> FileType {
    FileType::from_raw_mode(stat.st_mode)
}

fn changed_at(stat: &Stat) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_secs(stat.st_ctime.max(0).cast_unsigned()) + Duration::from_nanos(stat.st_ctime_nsec)
}

/// Whether a directory may have other entries than it had at `stat`.
fn has_changed(handle: &OwnedFd, stat: &Stat) -> bool {
    let is_recent = |stat: &Stat| changed_at(stat) + TIME_GRAIN > SystemTime::now();
    fstat(handle).is_ok_and(|now| changed_at(&now) != changed_at(stat) || is_recent(&now))
}

/// A path that leads to what was opened, whatever its name is by now.
fn by_handle(handle: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", handle.as_raw_fd()).into()
}

/// Empty for a directory that was removed.
fn list(handle: &OwnedFd) -> io::Result<Vec<CString>> {
    let opened = open(by_handle(handle), OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOATIME | OFlags::CLOEXEC, Mode::empty())?;
    let names = Dir::new(opened)?.map(|entry| Ok(entry?.file_name().to_owned()));
    names.filter(|name: &io::Result<CString>| !name.as_ref().is_ok_and(|name| matches!(name.to_bytes(), b"." | b".."))).collect()
}

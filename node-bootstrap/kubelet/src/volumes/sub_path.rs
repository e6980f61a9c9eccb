//! Parts of volumes, for containers that mount a `subPath`.
//!
//! ```text
//! volume, path --opened below the volume--> handle --bound--> <pod>/volume-subpaths/<volume>/<container>/<index> --> the runtime
//! ```
//!
//! Containers write into their volumes, and may plant a link there that leads to the node's own files. So the kernel opens the part without ever leaving
//! the volume (`openat2`, Linux 5.6), and what it opened is what is mounted: a link that is planted a moment later changes nothing.

use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::path::{Component, Path, PathBuf};

use rustix::fs::{Mode, OFlags, ResolveFlags, fchmod, mkdirat, open, openat2};

use super::mounts;

/// A part of a volume that a container mounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubPath {
    pub volume: PathBuf,
    pub path: String,
    /// Where it is put for the container.
    pub at: PathBuf,
}

impl SubPath {
    /// Makes the part if it is not there, as a directory, and puts it where the container is told to find it.
    pub async fn mount(&self) -> io::Result<()> {
        self.mount_with(open_below).await
    }

    /// Whether the part is the volume itself, as with `subPath: .`.
    pub(crate) fn is_whole(&self) -> bool {
        Path::new(&self.path).components().all(|part| part == Component::CurDir)
    }

    /// Like `mount`, but fails instead of creating a missing part.
    pub(crate) async fn mount_existing(&self) -> io::Result<()> {
        self.mount_with(|volume, path| match open_existing(&open_root(volume)?, volume, path)? {
            Some(part) => Ok(part),
            None => Err(io::Error::other("it does not exist, and the claim is read-only")),
        })
        .await
    }

    async fn mount_with(&self, open_part: fn(&Path, &str) -> io::Result<OwnedFd>) -> io::Result<()> {
        let (volume, path) = (self.volume.clone(), self.path.clone());
        // A network filesystem can block for as long as its server is down.
        let opening = tokio::task::spawn_blocking(move || {
            let part = open_part(&volume, &path)?;
            io::Result::Ok((File::from(part.try_clone()?).metadata()?.is_dir(), part))
        });
        let (is_dir, part) = opening.await??;
        // What the container before this one had: the volume may hold another file of this name by now.
        if mounts::is_mount_point(&self.at) {
            mounts::unmount(&self.at).await?;
        }
        if self.at.exists() {
            if self.at.is_dir() { fs::remove_dir(&self.at)? } else { fs::remove_file(&self.at)? }
        }
        if is_dir {
            fs::create_dir_all(&self.at)?;
        } else {
            fs::create_dir_all(self.at.parent().unwrap_or(&self.at))?;
            File::create(&self.at)?;
        }
        mounts::bind(&part, &self.at).await
    }
}

/// The text of a file in a volume, which a container wrote.
pub fn read(volume: &Path, path: &str, most: u64) -> io::Result<String> {
    let root = open_root(volume)?;
    let file = File::from(openat2(&root, path, OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC, Mode::empty(), INSIDE)?);
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    let mut text = String::new();
    io::Read::read_to_string(&mut io::Read::take(file, most), &mut text)?;
    Ok(text)
}

const INSIDE: ResolveFlags = ResolveFlags::BENEATH.union(ResolveFlags::NO_MAGICLINKS);

fn open_root(volume: &Path) -> io::Result<OwnedFd> {
    Ok(open(volume, OFlags::PATH | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty())?)
}

/// `None` if the part is missing. `root` is the opened `volume`.
fn open_existing(root: &OwnedFd, volume: &Path, path: &str) -> io::Result<Option<OwnedFd>> {
    let handle = OFlags::PATH | OFlags::CLOEXEC;
    match openat2(root, path, handle, Mode::empty(), INSIDE) {
        Err(rustix::io::Errno::NOENT) => Ok(None),
        // An absolute link may lead back into the volume, as those in a host's /var/log do.
        Err(rustix::io::Errno::XDEV) => {
            let target = fs::canonicalize(volume.join(path))?;
            let inside = target.strip_prefix(fs::canonicalize(volume)?).map_err(|_| rustix::io::Errno::XDEV)?;
            Ok(Some(openat2(root, Path::new(".").join(inside), handle, Mode::empty(), INSIDE)?))
        }
        opened => Ok(Some(opened?)),
    }
}

/// Directories that are missing on the way get the mode of the volume itself, so that whoever may write there may write here.
fn open_below(volume: &Path, path: &str) -> io::Result<OwnedFd> {
    let handle = OFlags::PATH | OFlags::CLOEXEC;
    let root = open_root(volume)?;
    if let Some(part) = open_existing(&root, volume, path)? {
        return Ok(part);
    }
    let mode = Mode::from_raw_mode(std::os::unix::fs::MetadataExt::mode(&fs::metadata(volume)?) & 0o7777);
    let (mut at, mut so_far) = (root.try_clone()?, PathBuf::new());
    for part in Path::new(path).components() {
        so_far.push(part);
        at = match openat2(&root, &so_far, handle, Mode::empty(), INSIDE) {
            Err(rustix::io::Errno::NOENT) => {
                let made = mkdirat(&at, part.as_os_str(), mode);
                let opened = openat2(&root, &so_far, OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC, Mode::empty(), INSIDE)?;
                match made {
                    // The process's mask took bits away.
                    Ok(()) => fchmod(&opened, mode)?,
                    // Another container of the pod was first.
                    Err(rustix::io::Errno::EXIST) => {}
                    Err(error) => return Err(error.into()),
                }
                opened
            }
            opened => opened?,
        };
    }
    Ok(at)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::{PermissionsExt, symlink};

    #[test]
    fn a_part_is_made_for_whoever_may_write_into_the_volume() {
        let volume = tempfile::tempdir().unwrap();
        fs::set_permissions(volume.path(), fs::Permissions::from_mode(0o2777)).unwrap();
        open_below(volume.path(), "a/b").unwrap();
        for part in ["a", "a/b"] {
            assert_eq!(fs::metadata(volume.path().join(part)).unwrap().permissions().mode() & 0o7777, 0o2777, "{part}");
        }
        fs::write(volume.path().join("a/f"), "text").unwrap();
        symlink("a/f", volume.path().join("link")).unwrap();
        assert_eq!(read(volume.path(), "link", 2).unwrap(), "te");
    }

    #[tokio::test]
    async fn a_missing_part_of_a_read_only_claim_is_refused() {
        let volume = tempfile::tempdir().unwrap();
        let part = SubPath { volume: volume.path().into(), path: "a/b".into(), at: volume.path().join("at") };
        assert_eq!(part.mount_existing().await.unwrap_err().to_string(), "it does not exist, and the claim is read-only");
        assert_eq!(fs::read_dir(volume.path()).unwrap().count(), 0);
    }

    #[test]
    fn no_link_leads_out_of_the_volume() {
        let (volume, outside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        fs::write(outside.path().join("secret"), "s").unwrap();
        symlink(outside.path(), volume.path().join("out")).unwrap();
        symlink("..", volume.path().join("up")).unwrap();
        for path in ["out", "out/secret", "out/new", "up", "up/new", "..", "/etc"] {
            assert!(open_below(volume.path(), path).is_err(), "{path}");
            assert!(read(volume.path(), path, 1).is_err(), "{path}");
        }
        assert!(!outside.path().join("new").exists());
    }

    #[test]
    fn an_absolute_link_is_followed_only_into_the_volume() {
        let outer = tempfile::tempdir().unwrap();
        let volume = outer.path().join("volume");
        fs::create_dir_all(volume.join("logs")).unwrap();
        std::os::unix::fs::symlink(volume.join("logs"), volume.join("inside")).unwrap();
        std::os::unix::fs::symlink(outer.path(), volume.join("outside")).unwrap();
        assert_eq!(["inside", "outside"].map(|path| open_below(&volume, path).is_ok()), [true, false]);
    }
}

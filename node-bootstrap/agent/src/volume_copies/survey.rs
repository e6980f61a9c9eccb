//! Proves that a volume did not change while restic read it in place, for the last copy before its machine goes.

use std::collections::HashSet;
use std::fs::{self, File, Metadata};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::mirror::{GARBLED_LINK, OTHER_FILESYSTEM};

/// Two surveys of a volume are equal if nothing in it has changed between them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// The size of its files.
    pub bytes: u64,
    stamps: u64,
}

impl Survey {
    /// Fails for what a mirror would refuse too. No pod may use the volume. It blocks.
    pub fn of(volume: &Path) -> io::Result<Self> {
        // After a flush, a write through `mmap` changes its file's times too.
        rustix::fs::syncfs(File::open(volume)?)?;
        let device = volume.metadata()?.dev();
        let (mut survey, mut linked, mut left) = (Self::default(), HashSet::new(), vec![volume.to_owned()]);
        while let Some(path) = left.pop() {
            let named =
                |error: io::Error| io::Error::other(format!("{:?}: {error}", Path::new("/").join(path.strip_prefix(volume).unwrap_or(&path))));
            let found = inspect(&path, device).map_err(named)?;
            if found.is_dir() {
                for entry in fs::read_dir(&path).map_err(named)? {
                    left.push(entry.map_err(named)?.path());
                }
            } else if found.is_file() && (found.nlink() == 1 || linked.insert(found.ino())) {
                survey.bytes = survey.bytes.saturating_add(found.len());
            }
            let stamp = (&path, found.ino(), found.len(), found.ctime(), found.ctime_nsec());
            survey.stamps = survey.stamps.wrapping_add(BuildHasherDefault::<DefaultHasher>::default().hash_one(stamp));
        }
        Ok(survey)
    }
}

fn inspect(path: &Path, device: u64) -> io::Result<Metadata> {
    let found = path.symlink_metadata()?;
    if found.dev() != device {
        Err(io::Error::other(OTHER_FILESYSTEM))
    } else if found.is_symlink() && fs::read_link(path)?.to_str().is_none() {
        Err(io::Error::other(GARBLED_LINK))
    } else {
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    use super::*;

    #[test]
    fn survey_notices_a_change_at_any_depth_and_names_a_garbled_link() {
        let volume = tempfile::tempdir().unwrap();
        let (survey, at) = (|| Survey::of(volume.path()), |name| volume.path().join(name));
        fs::create_dir(at("a")).unwrap();
        fs::write(at("a/rows"), "one").unwrap();
        fs::hard_link(at("a/rows"), at("again")).unwrap();
        let before = survey().unwrap();
        assert_eq!((before.bytes, &before), (3, &survey().unwrap()));
        fs::rename(at("a/rows"), at("a/other")).unwrap();
        assert_ne!(survey().unwrap(), before);
        std::os::unix::fs::symlink(OsStr::from_bytes(b"\xff"), at("a/link")).unwrap();
        assert_eq!(survey().unwrap_err().to_string(), format!(r#""/a/link": {GARBLED_LINK}"#));
    }
}

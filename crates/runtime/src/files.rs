//! Reads the files that people save, and replaces the files that programs keep.

use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use atomic_write_file::AtomicWriteFile;
use atomic_write_file::unix::OpenOptionsExt as _;
use wheelhouse_base::text;

/// The mode of a file that only its owner may read.
pub const PRIVATE: u32 = 0o600;
/// The mode of a file that all may read.
pub const PUBLIC: u32 = 0o644;

/// The length of the random suffix that `atomic-write-file` gives a draft.
const DRAFT_SUFFIX: usize = 6;

/// The content of a file in any encoding of [`text::decode`].
pub fn read_text(path: impl AsRef<Path>) -> io::Result<String> {
    Ok(text::decode(&std::fs::read(path)?).map_err(invalid_data)?.into_owned())
}

/// The certificates of a CA file, as plain PEM. Fails if the file has no certificate, or if one is damaged.
pub fn read_certificates(path: impl AsRef<Path>) -> io::Result<String> {
    wheelhouse_pki::saved_certificates(&std::fs::read(path)?).map_err(invalid_data)
}

fn invalid_data(error: impl std::error::Error + Send + Sync + 'static) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

/// Replaces or creates a file. A crash leaves the old content or the new one, and the new one is durable when this returns.
pub fn replace(path: &Path, content: impl AsRef<[u8]>, mode: u32) -> io::Result<()> {
    let mut file = draft(path, mode)?;
    file.write_all(content.as_ref())?;
    file.commit()
}

/// An empty file that has `mode` from its first byte, and replaces `path` when it is committed.
pub fn draft(path: &Path, mode: u32) -> io::Result<AtomicWriteFile> {
    AtomicWriteFile::options().mode(mode).preserve_mode(false).preserve_owner(false).open(path)
}

/// The name of the file that the draft `name` was to replace. `None` if it is not a draft.
///
/// A draft has a name just before it is committed, or from its start on a file system without `O_TMPFILE`. A crash can leave it behind then.
pub fn target_of_draft(name: &str) -> Option<&str> {
    let (target, suffix) = name.strip_prefix('.')?.rsplit_once('.')?;
    (suffix.len() == DRAFT_SUFFIX && suffix.bytes().all(|byte| byte.is_ascii_alphanumeric())).then_some(target)
}

/// The drafts of `folder/name` that crashes have left.
pub fn leftovers(folder: &Path, name: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_name().to_str().and_then(target_of_draft) == Some(name)).map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn a_file_is_unchanged_until_the_commit_and_never_keeps_a_wider_mode() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("key");
        replace(&path, "old", PUBLIC).unwrap();

        let mut abandoned = draft(&path, PRIVATE).unwrap();
        assert_eq!(abandoned.metadata().unwrap().permissions().mode() & 0o777, PRIVATE);
        abandoned.write_all(b"half").unwrap();
        drop(abandoned);
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");

        replace(&path, "new", PRIVATE).unwrap();
        assert_eq!((fs::read_to_string(&path).unwrap().as_str(), path.metadata().unwrap().permissions().mode() & 0o777), ("new", PRIVATE));
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }

    #[test]
    fn only_drafts_of_the_named_file_are_leftovers() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["a.json", ".a.json", ".a.json.x7Kq2Z", ".a.json.swp", ".b.json.x7Kq2Z"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        assert_eq!(leftovers(folder.path(), "a.json"), [folder.path().join(".a.json.x7Kq2Z")]);
    }
}

//! Writes files that contain credentials.

use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use wheelhouse_runtime::files;

use crate::error::CliError;

/// Replaces the file atomically with one of mode 0600. Follows a symbolic link, and keeps the owner when run under sudo.
pub fn write_private(path: &Path, content: &str) -> Result<(), CliError> {
    let write = || -> io::Result<()> {
        let target = path.canonicalize().or_else(|_| std::path::absolute(path))?;
        let previous = target.metadata().ok();
        if previous.as_ref().is_some_and(|previous| !previous.is_file()) {
            return Err(io::Error::other("not a regular file"));
        }
        let mut file = files::draft(&target, files::PRIVATE)?;
        if let Some(previous) = previous.filter(|_| rustix::process::geteuid().is_root()) {
            fchown(file.as_file(), Some(previous.uid()), Some(previous.gid()))?;
        }
        file.write_all(content.as_bytes())?;
        file.commit()
    };
    write().map_err(|error| CliError::file(path, error))
}

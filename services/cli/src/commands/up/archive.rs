//! Where a local service keeps its backups, and the key that opens them.

use std::path::{Path, PathBuf};

use super::Up;
use crate::error::CliError;

const PUBLIC_KEY_PREFIX: &str = "wheelhouse-recovery-public-";

pub struct Archive {
    /// A URL or a folder.
    pub location: String,
    pub key_file: PathBuf,
    /// Lets the hosts start after the operator has moved the key file away, as they should.
    public_key_file: PathBuf,
}

impl Archive {
    /// `None` with `--no-archive`.
    pub fn new(up: &Up, root: &Path) -> Option<Self> {
        let location = up.archive.clone().filter(|location| !location.is_empty()).unwrap_or_else(|| root.join("archive").display().to_string());
        let key_file = up.recovery_key.clone().unwrap_or_else(|| root.join("recovery.key"));
        (!up.no_archive).then(|| Self { location, key_file, public_key_file: root.join("recovery.pub") })
    }

    /// Whether a folder holds a service's backups. A bucket is not asked.
    pub fn is_in_use(&self) -> bool {
        Path::new(&self.location).join("wheelhouse/1/service").exists()
    }

    /// `None` until a key has been created.
    pub fn public_key(&self) -> Result<Option<String>, CliError> {
        for path in [&self.key_file, &self.public_key_file] {
            let text = match std::fs::read_to_string(path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
                read => read.map_err(|error| CliError::file(path, error))?,
            };
            let key = text.find(PUBLIC_KEY_PREFIX).and_then(|at| text[at..].split_whitespace().next());
            let key = key.ok_or_else(|| CliError::Failed(format!("{} is not a recovery key", path.display())))?;
            crate::files::write_private(&self.public_key_file, &format!("{key}\n"))?;
            return Ok(Some(key.to_owned()));
        }
        Ok(None)
    }
}

//! Where a local service keeps its backups, and the key that opens them.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wheelhouse_fleet::service_settings::{self, Saved, Settings};

use super::Up;
use crate::error::CliError;

const PUBLIC_KEY_PREFIX: &str = "wheelhouse-recovery-public-";

/// In the data directory.
const REMEMBERED: &str = "archive.json";

pub struct Archive {
    /// A URL or a folder.
    pub location: String,
    pub key_file: PathBuf,
    /// Lets the hosts start after the operator has moved the key file away, as they should.
    public_key_file: PathBuf,
    /// The first host's copy of the service's settings.
    settings_file: PathBuf,
}

/// The flags that a later start may omit. The defaults would move the backups to the hosts' own disk, or bring a replaced key back.
#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Remembered {
    archive: Option<String>,
    recovery_key: Option<PathBuf>,
}

/// Fills in the flags from the last start, and makes their paths absolute.
pub fn recall(up: &mut Up) -> Result<(), CliError> {
    let path = up.data_dir.join(REMEMBERED);
    let last: Remembered = match std::fs::read(&path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Remembered::default(),
        read => read.and_then(|json| Ok(serde_json::from_slice(&json)?)).map_err(|error| CliError::file(&path, error))?,
    };
    let absolute = |path: &Path| std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    // A mistyped URL stays as it is, so that the host refuses it.
    let has_scheme = |location: &str| location.split('/').next().is_some_and(|first| first.contains(':'));
    let given = up.archive.take().filter(|location| !location.is_empty());
    up.archive =
        given.map(|location| if has_scheme(&location) { location } else { absolute(location.as_ref()).display().to_string() }).or(last.archive);
    up.recovery_key = up.recovery_key.as_deref().map(absolute).or(last.recovery_key);
    Ok(())
}

pub fn remember(up: &Up) -> Result<(), CliError> {
    let flags = Remembered { archive: up.archive.clone(), recovery_key: up.recovery_key.clone() };
    let (path, json) = (up.data_dir.join(REMEMBERED), serde_json::to_string_pretty(&flags).map_err(|error| CliError::Failed(error.to_string()))?);
    // An unchanged file is not written, so that the service starts on a full disk.
    let is_known = std::fs::read_to_string(&path).map_or(flags.archive.is_none() && flags.recovery_key.is_none(), |stored| stored == json);
    if is_known { Ok(()) } else { crate::files::write_private(&path, &json) }
}

impl Archive {
    /// `None` with `--no-archive`.
    pub fn new(up: &Up, root: &Path) -> Option<Self> {
        let location = up.archive.clone().unwrap_or_else(|| root.join("archive").display().to_string());
        let key_file = up.recovery_key.clone().unwrap_or_else(|| root.join("recovery.key"));
        (!up.no_archive).then(|| Self {
            location,
            key_file,
            public_key_file: root.join("recovery.pub"),
            settings_file: root.join("host-a").join(service_settings::FILE),
        })
    }

    /// Whether a folder holds a service's backups. A bucket is not asked.
    pub fn is_in_use(&self) -> bool {
        Path::new(&self.location).join("wheelhouse/1/service").exists()
    }

    /// Tells the operator which key opens the backups.
    pub fn key_advice(&self) -> String {
        let file = self.key_file.display();
        match self.replacement_key() {
            None => format!("to recover from them, keep a copy of {file} elsewhere"),
            Some(key) => format!("warning: {file} does not open them; pass --recovery-key with the file of the service's key, {key}"),
        }
    }

    /// The service's public key, if a host outside `up` has replaced ours.
    fn replacement_key(&self) -> Option<String> {
        let saved: Saved = serde_json::from_slice(&std::fs::read(&self.settings_file).ok()?).ok()?;
        let own_key = std::fs::read_to_string(&self.public_key_file).ok()?.trim().to_owned();
        let archive = service_settings::Archive { location: self.location.clone(), recovery_public_key: own_key.clone(), ..Default::default() };
        let own = Settings { archive: Some(archive) };
        service_settings::recovery_key(&own, saved.prevailing(&own)?).filter(|key| *key != own_key).map(str::to_owned)
    }

    /// `None` until a key has been created.
    pub fn public_key(&self) -> Result<Option<String>, CliError> {
        for path in [&self.key_file, &self.public_key_file] {
            let text = match wheelhouse_runtime::files::read_text(path) {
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

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::args::{Args, Command};

    #[test]
    fn location_and_key_are_kept_until_other_ones_are_given() {
        let folder = tempfile::tempdir().unwrap();
        let start = |flags: &[&str]| {
            let words = [&["wheelhouse", "up", "--data-dir", folder.path().to_str().unwrap()], flags].concat();
            let Command::Up(mut up) = Args::parse_from(words).command else { panic!("not up") };
            recall(&mut up).unwrap();
            remember(&up).unwrap();
            Archive::new(&up, folder.path()).map(|archive| format!("{} {}", archive.location, archive.key_file.display()))
        };
        assert_eq!(start(&["--archive", "s3://far/a", "--recovery-key", "/keys/a"]).unwrap(), "s3://far/a /keys/a");
        assert_eq!(start(&["--no-archive"]), None);
        assert_eq!(start(&[]).unwrap(), "s3://far/a /keys/a");
        assert_eq!(start(&["--archive", "s3:/typo"]).unwrap(), "s3:/typo /keys/a");
    }

    #[test]
    fn key_that_another_host_has_replaced_gets_a_warning() {
        let folder = tempfile::tempdir().unwrap();
        let [key_file, public_key_file, settings_file] = ["key", "pub", "settings"].map(|name| folder.path().join(name));
        let archive = Archive { location: "s3://far/a".into(), key_file, public_key_file, settings_file };
        let settings = |key: &str| json!({"archive": {"location": "s3://far/a", "recoveryPublicKey": key}});
        for (own, service, warns) in [("old", "old", false), ("old", "new", true), ("new", "new", false), ("new", "old", false)] {
            std::fs::write(&archive.public_key_file, format!("{own}\n")).unwrap();
            std::fs::write(&archive.settings_file, json!({"service": settings(service), "agreed": settings("old")}).to_string()).unwrap();
            assert_eq!(archive.key_advice().starts_with("warning"), warns, "{own} in a service with {service}");
        }
    }
}

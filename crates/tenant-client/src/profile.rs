//! `~/.config/wheelhouse/config.json`: named profiles, each an endpoint with its CA and API key. Readable by its owner alone.

use std::collections::BTreeMap;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use wheelhouse_base::text::trim;
use wheelhouse_runtime::files;

#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    #[error("neither XDG_CONFIG_HOME nor HOME is set")]
    NoHome,
    #[error("{path} is damaged: {source}")]
    Damaged {
        path: String,
        #[source]
        source: serde_json::Error,
    },
    #[error("{path}: {source}")]
    File {
        path: String,
        #[source]
        source: std::io::Error,
    },
    #[error("profile {name:?} not found; available profiles: {known}")]
    Unknown { name: String, known: String },
}

impl ProfileError {
    fn file(path: &Path, source: std::io::Error) -> Self {
        ProfileError::File { path: path.display().to_string(), source }
    }
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The selected profile.
    #[serde(default)]
    pub current: String,
    #[serde(default)]
    pub profiles: BTreeMap<String, Profile>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Profile {
    pub endpoint: String,
    /// CA certificate of the tenant API, PEM.
    #[serde(default)]
    pub ca: String,
    #[serde(default)]
    pub api_key: String,
}

/// What counts instead of the profile's own.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Overrides {
    pub endpoint: Option<String>,
    pub api_key: Option<String>,
    /// A file with the CA certificate.
    pub ca: Option<PathBuf>,
    /// Profile to use instead of the selected one.
    pub profile: Option<String>,
}

/// Where the configuration lies.
fn path() -> Result<PathBuf, ProfileError> {
    let base = std::env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let base = base.or_else(|| std::env::home_dir().map(|home| home.join(".config")));
    Ok(base.ok_or(ProfileError::NoHome)?.join("wheelhouse/config.json"))
}

impl Config {
    /// An absent file is an empty configuration.
    pub fn load() -> Result<Self, ProfileError> {
        let path = path()?;
        match files::read_text(&path) {
            Ok(text) => serde_json::from_str(&text).map_err(|source| ProfileError::Damaged { path: path.display().to_string(), source }),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Self::default()),
            Err(error) => Err(ProfileError::file(&path, error)),
        }
    }

    /// Loads the configuration and locks it until the returned file is dropped, so that concurrent commands keep each other's changes.
    pub fn load_locked() -> Result<(Self, std::fs::File), ProfileError> {
        let path = path()?.with_extension("lock");
        let failed = |error| ProfileError::file(&path, error);
        std::fs::create_dir_all(path.parent().expect("the path has a file name below a folder")).map_err(failed)?;
        let lock = std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(&path).map_err(failed)?;
        lock.lock().map_err(failed)?;
        Ok((Self::load()?, lock))
    }

    /// Replaces the file as a whole, so that a crash leaves the old or the new one.
    pub fn save(&self) -> Result<PathBuf, ProfileError> {
        let path = path()?;
        let failed = |error| ProfileError::file(&path, error);
        let folder = path.parent().expect("the path has a file name below a folder");
        std::fs::create_dir_all(folder).map_err(failed)?;
        let text = serde_json::to_vec_pretty(self).expect("profiles are plain data");
        files::replace(&path, text, files::PRIVATE).map_err(failed)?;
        Ok(path)
    }

    /// The profile that counts, with `overrides` over it. Its endpoint may be empty: nobody said which tenant API is meant.
    pub fn profile(&self, overrides: &Overrides) -> Result<Profile, ProfileError> {
        let name = overrides.profile.as_ref().unwrap_or(&self.current);
        let mut profile = match self.profiles.get(name) {
            Some(profile) => profile.clone(),
            // A mistyped `current` matters only if the endpoint has to come from it.
            None if overrides.profile.is_some() || (!name.is_empty() && overrides.endpoint.is_none()) => {
                let known: Vec<&str> = self.profiles.keys().map(String::as_str).collect();
                return Err(ProfileError::Unknown { name: name.clone(), known: known.join(", ") });
            }
            None => Profile::default(),
        };
        if let Some(endpoint) = &overrides.endpoint {
            trim(endpoint).clone_into(&mut profile.endpoint);
        }
        if let Some(key) = &overrides.api_key {
            trim(key).clone_into(&mut profile.api_key);
        }
        if let Some(file) = &overrides.ca {
            profile.ca = files::read_certificates(file).map_err(|error| ProfileError::file(file, error))?;
        }
        Ok(profile)
    }
}

/// The saved configuration's profile, with `overrides` over it.
pub fn resolve(overrides: &Overrides) -> Result<Profile, ProfileError> {
    Config::load()?.profile(overrides)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let profile = |endpoint: &str| Profile { endpoint: endpoint.into(), ca: "CA".into(), api_key: "saved".into() };
        let profiles = [("a".to_owned(), profile("https://a")), ("b".to_owned(), profile("https://b"))];
        Config { current: "a".into(), profiles: profiles.into() }
    }

    #[test]
    fn what_is_given_counts_instead_of_what_is_saved() {
        let given = Overrides { api_key: Some("\u{feff}given \r\n".into()), ..Overrides::default() };
        let profile = config().profile(&given).unwrap();
        assert_eq!(profile, Profile { endpoint: "https://a".into(), ca: "CA".into(), api_key: "given".into() });
        let named = Overrides { profile: Some("b".into()), ..Overrides::default() };
        assert_eq!(config().profile(&named).unwrap().endpoint, "https://b");
    }

    #[test]
    fn a_profile_that_is_asked_for_must_be_there() {
        let named = Overrides { profile: Some("c".into()), ..Overrides::default() };
        assert_eq!(config().profile(&named).unwrap_err().to_string(), "profile \"c\" not found; available profiles: a, b");
        assert_eq!(Config::default().profile(&Overrides::default()).unwrap(), Profile::default());
    }

    #[test]
    fn a_mistyped_current_profile_is_named_unless_an_endpoint_is_given() {
        let config = Config { current: "c".into(), ..config() };
        assert_eq!(config.profile(&Overrides::default()).unwrap_err().to_string(), "profile \"c\" not found; available profiles: a, b");
        assert_eq!(config.profile(&Overrides { endpoint: Some("https://c".into()), ..Overrides::default() }).unwrap().endpoint, "https://c");
    }

    #[test]
    fn a_missing_or_empty_ca_file_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let ca = Overrides { ca: Some(folder.path().join("ca.crt")), ..Overrides::default() };
        assert!(config().profile(&ca).unwrap_err().to_string().contains("ca.crt: "));
        std::fs::write(folder.path().join("ca.crt"), "").unwrap();
        assert!(config().profile(&ca).unwrap_err().to_string().ends_with("ca.crt: the file is empty"));
    }
}

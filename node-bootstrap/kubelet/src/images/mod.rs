//! Access to private images: which credentials a pull uses, and which pods may use an image that is already on the node.
//!
//! ```text
//! pod's pull secrets -> node's config.json -> credential providers -> anonymous      the first that the registry accepts
//!        '-> the image is restricted to pods with that secret         '-> every pod on the node may use the image
//! ```
//!
//! A provider with `tokenAttributes` acts for the pod's service account, and its images are restricted to that account.
//! Images from `wheelhouse image load` arrive through `uploads` and `import`, and are open to every pod.

mod accounts;
pub(crate) mod import;
mod keyring;
mod loaded;
mod providers;
mod records;
pub(crate) mod uploads;

use std::num::NonZeroU16;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, OwnedMutexGuard, Semaphore};

use crate::locks::KeyedLocks;
use loaded::Loaded;
use uploads::Uploads;

pub use accounts::Puller;
pub use keyring::{Credential, from_secret};
pub use providers::{ProviderConfigError, Providers};
pub use records::Records;

/// Pulls share the node's network link, so more at once finish no sooner.
pub const DEFAULT_PARALLEL_PULLS: NonZeroU16 = NonZeroU16::new(3).expect("3 is not zero");

/// Stored in `node.json`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ImageSettings {
    pub max_parallel_pulls: NonZeroU16,
    /// A `CredentialProviderConfig` file.
    pub provider_config: Option<PathBuf>,
    pub provider_bin_dir: Option<PathBuf>,
}

impl ImageSettings {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Default for ImageSettings {
    fn default() -> Self {
        Self { max_parallel_pulls: DEFAULT_PARALLEL_PULLS, provider_config: None, provider_bin_dir: None }
    }
}

/// The state that all pulls of a node share.
pub struct Images {
    pub records: Records,
    pub slots: Semaphore,
    pub(crate) loaded: Loaded,
    pub(crate) uploads: Uploads,
    /// Held while a loaded image is imported or removed.
    importing: Mutex<()>,
    /// An error here fails only the pulls that need a provider, so that a bad file does not take the node down.
    providers: Result<Providers, ProviderConfigError>,
    docker_config: PathBuf,
    locks: KeyedLocks,
}

impl Images {
    /// `root` is the kubelet's directory.
    pub fn new(root: &Path, settings: &ImageSettings) -> Self {
        Self {
            records: Records::open(root.join("image-pulls.json")),
            slots: Semaphore::new(settings.max_parallel_pulls.get().into()),
            loaded: Loaded::open(root.join("loaded-images.json")),
            uploads: Uploads::new(root.join("image-uploads")),
            importing: Mutex::default(),
            providers: Providers::load(settings).inspect_err(|error| tracing::error!(%error, "image credential providers are disabled")),
            docker_config: root.join("config.json"),
            locks: KeyedLocks::default(),
        }
    }

    /// Serializes the pulls of one image, so that its replicas download it once and occupy one slot.
    pub async fn lock(&self, image: &str) -> OwnedMutexGuard<()> {
        self.locks.lock(image).await
    }

    /// What the pod's service account proves about a cached image, without running a provider.
    pub async fn account_proofs(&self, image: &str, puller: &dyn Puller) -> Credential {
        let Ok(providers) = &self.providers else { return Credential::default() };
        Credential { auth: None, proofs: providers.proofs(image, puller).await }
    }

    /// The credentials of the node's file and providers for an image. Sources that fail are added to `problems`.
    pub async fn node_credentials(&self, image: &str, puller: &dyn Puller, problems: &mut Vec<String>) -> Vec<Credential> {
        let from_file = match std::fs::read(&self.docker_config) {
            Ok(bytes) => keyring::from_docker_config(&bytes, image),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
            Err(error) => Err(error.to_string()),
        };
        let mut results = vec![from_file.map_err(|error| format!("failed to read {}: {error}", self.docker_config.display()))];
        match &self.providers {
            Ok(providers) => results.extend(providers.credentials(image, puller).await),
            Err(error) => problems.push(error.to_string()),
        }
        results.into_iter().filter_map(|result| result.map_err(|problem| problems.push(problem)).ok()).flatten().collect()
    }
}

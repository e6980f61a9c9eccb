//! The flags of `join` that configure image pulls.

use std::num::NonZeroU16;
use std::path::PathBuf;

use clap::Args;
use wheelhouse_kubelet::images::{DEFAULT_PARALLEL_PULLS, ImageSettings, ProviderConfigError, Providers};

use crate::args::absolute;

#[derive(Clone, Debug, Args)]
pub struct ImageFlags {
    /// Maximum number of images to pull at the same time.
    #[arg(long, value_name = "COUNT", default_value_t = DEFAULT_PARALLEL_PULLS)]
    pub max_parallel_image_pulls: NonZeroU16,
    /// CredentialProviderConfig file, in the kubelet's format.
    #[arg(long, value_name = "FILE", requires = "image_credential_provider_bin_dir", value_parser = absolute)]
    pub image_credential_provider_config: Option<PathBuf>,
    /// Directory of the credential provider programs.
    #[arg(long, value_name = "DIR", requires = "image_credential_provider_config", value_parser = absolute)]
    pub image_credential_provider_bin_dir: Option<PathBuf>,
}

impl ImageFlags {
    /// Validates the provider configuration, so that a mistake fails `join` and not a later pull.
    pub fn settings(&self) -> Result<ImageSettings, ProviderConfigError> {
        let settings = ImageSettings {
            max_parallel_pulls: self.max_parallel_image_pulls,
            provider_config: self.image_credential_provider_config.clone(),
            provider_bin_dir: self.image_credential_provider_bin_dir.clone(),
        };
        Providers::load(&settings).map(|_| settings)
    }
}

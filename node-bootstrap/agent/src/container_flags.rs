//! The flags of `join` for containers.

use clap::Args;
use wheelhouse_kubelet::spec::settings::ContainerSettings;

#[derive(Clone, Debug, Args)]
pub struct ContainerFlags {}

impl ContainerFlags {
    pub fn settings(&self) -> Result<ContainerSettings, String> {
        Ok(ContainerSettings::default())
    }
}

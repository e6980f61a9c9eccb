//! The flags of `join` for shutdown.

use clap::Args;
use wheelhouse_kubelet::shutdown::ShutdownSettings;

#[derive(Clone, Debug, Args)]
pub struct ShutdownFlags {}

impl ShutdownFlags {
    pub fn settings(&self) -> Result<ShutdownSettings, String> {
        Ok(ShutdownSettings::default())
    }
}

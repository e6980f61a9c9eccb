//! The flags of `join` for pinning.

use clap::Args;
use wheelhouse_kubelet::pinning::PinningSettings;

#[derive(Clone, Debug, Args)]
pub struct PinningFlags {}

impl PinningFlags {
    pub fn settings(&self) -> Result<PinningSettings, String> {
        Ok(PinningSettings::default())
    }
}

//! CSI volumes.

/// Compiled from `proto/` by `make generate`, and checked in.
#[allow(clippy::all, clippy::unwrap_used)]
pub mod api {
    include!("../generated/csi.v1.rs");
}

use std::sync::Arc;

use crate::managers::{Context, ResourceManager};

pub fn start(_context: &Context) -> Vec<Arc<dyn ResourceManager>> {
    Vec::new()
}

//! Graceful node shutdown.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::managers::{Context, ResourceManager};

/// Stored in `node.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ShutdownSettings {}

pub fn start(_context: &Context) -> Vec<Arc<dyn ResourceManager>> {
    Vec::new()
}

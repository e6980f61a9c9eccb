//! Exclusive CPUs and memory.

use serde::{Deserialize, Serialize};

/// Stored in `node.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PinningSettings {}

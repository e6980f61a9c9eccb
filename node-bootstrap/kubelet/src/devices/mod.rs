//! Device plugins and dynamic resources.

use std::sync::Arc;

use crate::managers::{Context, ResourceManager};

pub fn start(_context: &Context) -> Vec<Arc<dyn ResourceManager>> {
    Vec::new()
}

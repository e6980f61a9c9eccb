//! What the clusters of a process share of their definitions.
//!
//! Many clusters install the same operators. Entries are keyed by the SHA-256 of their content and held weakly: the clusters own them, and
//! an entry is freed with its last user. Validating a definition never uses this cache, so its duration does not reveal other clusters' schemas.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value;
use wheelhouse_kinds::apiextensions::customresource::{CompiledSchema, CompiledSchemas, VersionSchema};
use wheelhouse_runtime::WeakTable;

use super::openapi::Description;
use crate::discovery::digest;

/// Where indexes of custom resources begin, far behind those of built-in ones.
const FIRST_INDEX: usize = 1 << 32;

#[derive(Default)]
pub struct Cache {
    pub(super) schemas: WeakTable<String, VersionSchema>,
    pub(super) descriptions: WeakTable<String, Description>,
    compiled: Arc<Compiled>,
    indexes: AtomicUsize,
}

#[derive(Default)]
struct Compiled(WeakTable<String, CompiledSchema>);

impl CompiledSchemas for Compiled {
    fn share(&self, props: &Value) -> Arc<CompiledSchema> {
        self.0.share(&digest(props.to_string().as_bytes()), CompiledSchema::default())
    }
}

impl Cache {
    /// The schema with this text, and the text's digest.
    pub(super) fn schema(&self, json: &str) -> (Arc<VersionSchema>, String) {
        let digest = digest(json.as_bytes());
        let schema = self.schemas.get(&digest).unwrap_or_else(|| self.schemas.share(&digest, VersionSchema::shared(json, self.compiled.clone())));
        (schema, digest)
    }

    /// The first of `count` unused resource indexes. A changed definition gets new ones, so nothing cached under the old ones is found.
    pub(super) fn reserve_indexes(&self, count: usize) -> usize {
        FIRST_INDEX + self.indexes.fetch_add(count, Ordering::Relaxed)
    }
}

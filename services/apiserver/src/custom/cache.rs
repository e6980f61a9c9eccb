//! What the clusters of a process share of their definitions.
//!
//! Many clusters install the same operators. Entries are keyed by the SHA-256 of their content and held weakly: the clusters own them, and
//! an entry is freed with its last user. Validating a definition never uses this cache, so its duration does not reveal other clusters' schemas.

use std::sync::atomic::{AtomicUsize, Ordering};

use wheelhouse_kinds::apiextensions::customresource::VersionSchema;
use wheelhouse_runtime::WeakTable;

use super::openapi::Description;

/// Where indexes of custom resources begin, far behind those of built-in ones.
const FIRST_INDEX: usize = 1 << 32;

#[derive(Default)]
pub struct Cache {
    pub(super) schemas: WeakTable<String, VersionSchema>,
    pub(super) descriptions: WeakTable<String, Description>,
    indexes: AtomicUsize,
}

impl Cache {
    /// The first of `count` unused resource indexes. A changed definition gets new ones, so nothing cached under the old ones is found.
    pub(super) fn reserve_indexes(&self, count: usize) -> usize {
        FIRST_INDEX + self.indexes.fetch_add(count, Ordering::Relaxed)
    }
}

//! Bounds what a cluster makes its hosts compile: schemas, patterns and CEL programs.
//!
//! The limit counts the stored size of the objects that contain them. Unlike the compiled size, that is the same on every replica and in every
//! build, and does not depend on what neighbours have compiled already.

use std::sync::atomic::{AtomicUsize, Ordering};

use wheelhouse_access::Answer;
use wheelhouse_kinds::fleet::limits::Limit;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_mvcc::command::prefix_end;
use wheelhouse_mvcc::{Entry, Snapshot};

use crate::resource::Resource;

/// Definitions; admission policies, their bindings, and webhook configurations.
const PREFIXES: [&[u8]; 2] = [b"/registry/apiextensions.k8s.io/", b"/registry/admissionregistration.k8s.io/"];

pub struct DefinitionLimit(AtomicUsize);

impl Default for DefinitionLimit {
    fn default() -> Self {
        Self::new(usize::try_from(Limit::Definitions.default_value()).unwrap_or(usize::MAX))
    }
}

impl DefinitionLimit {
    pub fn new(bytes: usize) -> Self {
        Self(AtomicUsize::new(bytes))
    }

    pub fn get(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    pub fn set(&self, bytes: usize) {
        self.0.store(bytes, Ordering::Relaxed);
    }

    /// The bytes that count against the limit.
    pub fn used(snapshot: &Snapshot) -> usize {
        PREFIXES.iter().map(|prefix| snapshot.entries(prefix, Some(&prefix_end(prefix))).map(Entry::value_len).sum::<usize>()).sum()
    }

    /// Refuses to store `bytes` under `key` if the object grows and the total would exceed the limit.
    pub fn check(&self, resource: &Resource, key: &[u8], bytes: usize, snapshot: &Snapshot) -> Answer<()> {
        if !PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
            return Ok(());
        }
        let growth = bytes.saturating_sub(snapshot.entry(key).map_or(0, Entry::value_len));
        if growth == 0 {
            return Ok(());
        }
        let (total, limit) = (Self::used(snapshot) + growth, self.get());
        if total <= limit {
            return Ok(());
        }
        let detail = format!(
            "the cluster's definitions, admission policies and webhook configurations would take {total} bytes, and its limit definitionBytes is \
             {limit}; delete some or ask the operator to raise it"
        );
        let mut errors = ErrorList::default();
        errors.push(FieldError::forbidden(&Path::new("spec"), detail));
        let name = resource.names(key).map_or("", |(_, name)| name);
        Err(Status::invalid(&resource.group_kind, name, &errors).into())
    }
}

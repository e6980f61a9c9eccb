//! Keeps a sum over many records current by visiting only those that changed.

use std::sync::Arc;

use crate::view::Record;

/// The records that a sum includes. Comparing them with a view costs a pointer comparison each.
#[derive(Default)]
pub struct Follower(Vec<Arc<Record>>);

/// What to subtract from a sum, and what to add.
#[derive(Default)]
pub struct Difference {
    pub removed: Vec<Arc<Record>>,
    pub added: Vec<Arc<Record>>,
}

impl Follower {
    /// How `records`, in the order of their keys, differ from those of the last call.
    pub fn advance<'a>(&mut self, records: impl Iterator<Item = &'a Arc<Record>>) -> Difference {
        let mut difference = Difference::default();
        let next = Vec::with_capacity(self.0.len());
        let mut known = std::mem::replace(&mut self.0, next).into_iter().peekable();
        for record in records {
            while let Some(old) = known.next_if(|old| !Arc::ptr_eq(old, record) && old.key <= record.key) {
                difference.removed.push(old);
            }
            self.0.push(known.next_if(|old| Arc::ptr_eq(old, record)).unwrap_or_else(|| {
                difference.added.push(record.clone());
                record.clone()
            }));
        }
        difference.removed.extend(known);
        difference
    }
}

//! A bulk writer of bbolt databases (format version 2), for buckets whose keys arrive in order.
//!
//! ```text
//! page   0      1      2          3 …                                      last
//!      meta | meta | freelist | each bucket's B+tree, children first | tree of the buckets' names
//! ```
//!
//! Give a [`Planner`] the keys and the sizes of the values, then give a [`Writer`] the same keys with the values. Both pack pages with the same code.
//! [`Database`] reads a file, also one that bbolt itself wrote.

mod page;
mod read;
mod tree;

use bytes::Bytes;

use page::{Element, PageId, Payload};
use tree::Packer;

pub use page::PAGE_BYTES;
pub use read::{Database, DatabaseError};

/// bbolt's `MaxKeySize`.
const MAX_KEY_BYTES: usize = 32_768;
/// bbolt's `MaxValueSize`.
const MAX_VALUE_BYTES: usize = (1 << 31) - 2;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum BoltError {
    #[error("a key has {0} bytes, but must have 1 to {MAX_KEY_BYTES}")]
    KeySize(usize),
    #[error("a value has {0} bytes, but may have at most {MAX_VALUE_BYTES}")]
    ValueSize(usize),
    #[error("key {0:?} is not greater than the key before it")]
    KeyOrder(Bytes),
    #[error("bucket {0:?} was closed twice")]
    DuplicateBucket(Bytes),
    #[error("the last bucket was not closed")]
    OpenBucket,
    #[error("the written pages differ from the planned ones")]
    Unplanned,
}

/// What the meta pages must state before the rest is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    root: PageId,
    pages: u64,
}

impl Layout {
    /// The size of the database.
    pub fn bytes(self) -> u64 {
        self.pages * PAGE_BYTES as u64
    }
}

/// The first pass, which counts pages.
pub struct Planner(Packer);

impl Default for Planner {
    fn default() -> Self {
        Self(Packer::new(None))
    }
}

impl Planner {
    /// Adds a key to the open bucket.
    pub fn put(&mut self, key: Bytes, value_bytes: usize) -> Result<(), BoltError> {
        self.0.put(Element { key, payload: Payload::Planned(value_bytes) })
    }

    /// Makes the keys since the last call a bucket. Buckets may come in any order, and may be empty.
    pub fn close_bucket(&mut self, name: Bytes) -> Result<(), BoltError> {
        self.0.close_bucket(name)
    }

    pub fn finish(mut self) -> Result<Layout, BoltError> {
        self.0.finish()
    }
}

/// The second pass, which encodes pages.
pub struct Writer {
    packer: Packer,
    planned: Layout,
}

impl Writer {
    pub fn new(planned: Layout) -> Self {
        Self { packer: Packer::new(Some(page::preamble(planned.root, planned.pages))), planned }
    }

    /// Adds a key to the open bucket.
    pub fn put(&mut self, key: Bytes, value: Bytes) -> Result<(), BoltError> {
        self.packer.put(Element { key, payload: Payload::Value(value) })
    }

    /// See [`Planner::close_bucket`].
    pub fn close_bucket(&mut self, name: Bytes) -> Result<(), BoltError> {
        self.packer.close_bucket(name)
    }

    /// Removes and returns the pages that are complete.
    pub fn take(&mut self) -> Vec<u8> {
        self.packer.take()
    }

    /// Returns the remaining pages. Fails if the meta pages that were already returned do not describe the database.
    pub fn finish(mut self) -> Result<Vec<u8>, BoltError> {
        if self.packer.finish()? == self.planned { Ok(self.take()) } else { Err(BoltError::Unplanned) }
    }
}

//! Writes a store's state as an etcd snapshot file: a bbolt database with etcd's buckets, followed by its SHA-256.
//!
//! ```text
//! mvcc Snapshot --Translation--> records by revision --schema--> buckets --bolt--> pages --> SnapshotFile's steps
//! ```
//!
//! The file is streamed, but its first page states its size and the position of its root. So the records are translated twice: once to measure them,
//! and once to write them. Memory holds an index of the records and one leaf, however large the file is.
//!
//! [`Contents`] reads such a file, for imports.

pub mod bolt;

mod file;
mod read;
mod schema;

pub use file::{FileError, SnapshotFile, Step, Translated, Translation};
pub use read::{Contents, ReadError};

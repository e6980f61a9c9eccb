//! What is done to a cluster besides serving its requests: backups, copies of volumes, imports, upgrades, usage history, scrapes and etcd snapshots.
//!
//! The API server authorizes a request, and calls this crate with the [parts](Cluster) that the work needs.
//!
//! A checkout does not optimise this crate. So its entry points return a `BoxFuture`, which keeps their code here, and what decodes or
//! encodes a whole object is in `wheelhouse-objects`. The few functions that run for each request or write are `#[inline]` or generic, so
//! the API server compiles them.

pub mod backup;
pub mod etcd_snapshot;
pub mod import;
mod parts;
pub mod scrape;
pub mod usage_history;
pub mod version;
pub mod volume_copies;

pub use parts::{Catalogues, Cluster, Reply};

//! Measures how much of the heap each cluster holds.
//!
//! ```text
//! allocate:  sampled? --no--> jemalloc
//!               '--yes--> jemalloc, with the thread's current account in a header --> the account grows
//! free:      has a header? --yes--> that account shrinks, whichever thread frees it
//! ```
//!
//! jemalloc's own figures do not serve. Its counters per thread drift without bound, because memory changes hands: a request allocates a proposal,
//! and the disk's writer frees it. An arena per cluster would keep partly filled pages of every size class, more than a small cluster holds.
//!
//! Accounts stay at 0 in a program whose global allocator is not that of `wheelhouse-allocator`.

mod account;
mod room;

pub use account::{Account, Charged, uncharged};
pub use room::halt_beyond;

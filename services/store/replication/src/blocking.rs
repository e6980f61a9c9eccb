//! Work that takes long and does not wait: reading a state from disk, building one from its records.

use tokio::runtime::{Handle, RuntimeFlavor};

/// Sealing or opening this many bytes takes longer than moving the other tasks to another thread.
const LARGE_BYTES: usize = 256 << 10;

/// Does `work` on `bytes` bytes, as [`blocking`] work if they are many.
pub fn blocking_if_large<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes >= LARGE_BYTES { blocking(work) } else { work() }
}

/// Does `work` here, and lets this thread's other tasks run elsewhere meanwhile where there is an elsewhere. A simulation has one thread.
pub fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread => tokio::task::block_in_place(work),
        _ => work(),
    }
}

//! Work that takes long and does not wait: reading a state from disk, building one from its records.

use std::cell::Cell;

use tokio::runtime::{Handle, RuntimeFlavor};

thread_local! {
    /// This thread has [entered](enter) a runtime that it does not belong to.
    static IS_GUEST: Cell<bool> = const { Cell::new(false) };
}

/// Sealing or opening this many bytes takes longer than moving the other tasks to another thread.
const LARGE_BYTES: usize = 256 << 10;

/// Does `work` on `bytes` bytes, as [`blocking`] work if they are many.
pub fn blocking_if_large<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes >= LARGE_BYTES { blocking(work) } else { work() }
}

/// Does `work` here, and lets this thread's other tasks run elsewhere meanwhile where there is an elsewhere. A simulation has one thread.
pub fn blocking<T>(work: impl FnOnce() -> T) -> T {
    match Handle::current().runtime_flavor() {
        RuntimeFlavor::MultiThread if !IS_GUEST.get() => tokio::task::block_in_place(work),
        _ => work(),
    }
}

/// Does `work` with `runtime` as the current one. [`blocking`] work inside it stays on this thread: tokio would move the thread's own worker into
/// the thread pool of `runtime`, or panic if the thread runs a single-threaded runtime.
pub fn enter<T>(runtime: &Handle, work: impl FnOnce() -> T) -> T {
    struct Restore(bool);
    impl Drop for Restore {
        fn drop(&mut self) {
            IS_GUEST.set(self.0);
        }
    }
    let _restore = Restore(IS_GUEST.replace(true));
    let _entered = runtime.enter();
    work()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn blocking_work_runs_in_place_inside_another_runtime() {
        let other = tokio::runtime::Builder::new_multi_thread().worker_threads(1).build().unwrap();
        assert_eq!(enter(other.handle(), || blocking(|| 7)), 7);
        assert!(!IS_GUEST.get());
        other.shutdown_background();
    }
}

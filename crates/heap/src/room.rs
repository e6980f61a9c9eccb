//! Halts a computation that would take more memory than there is.
//!
//! An allocator may not unwind, and a failed allocation ends the process at once. So the thread stops for good, and the rest of the process has the
//! time to record the cause and to hand its work over.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

thread_local! {
    /// The bytes that this thread may still take.
    static ROOM: Cell<usize> = const { Cell::new(usize::MAX) };
    /// `None` outside [`halt_beyond`].
    static HALTED: ManuallyDrop<Cell<Option<Arc<AtomicBool>>>> = const { ManuallyDrop::new(Cell::new(None)) };
}

/// Calls `work`. If its charged allocations would exceed what it has freed by more than `bytes`, this sets `halted` and never returns.
///
/// The thread keeps its locks, so `work` should be a pure computation.
pub fn halt_beyond<T>(bytes: u64, halted: Arc<AtomicBool>, work: impl FnOnce() -> T) -> T {
    /// Lifts the limit, also after a panic.
    struct Outer(usize, Option<Arc<AtomicBool>>);

    impl Drop for Outer {
        fn drop(&mut self) {
            ROOM.set(self.0);
            HALTED.with(|flag| flag.replace(self.1.take()));
        }
    }

    let _outer = Outer(ROOM.replace(usize::try_from(bytes).unwrap_or(usize::MAX)), HALTED.with(|flag| flag.replace(Some(halted))));
    work()
}

pub(crate) fn take(bytes: usize) {
    match ROOM.get().checked_sub(bytes) {
        Some(left) => ROOM.set(left),
        None => halt(),
    }
}

pub(crate) fn give_back(bytes: usize) {
    ROOM.set(ROOM.get().saturating_add(bytes));
}

#[cold]
fn halt() {
    let Some(halted) = HALTED.with(|flag| flag.take()) else { return };
    halted.store(true, Ordering::Relaxed);
    loop {
        #[expect(clippy::disallowed_methods, reason = "it blocks on purpose, and parking may allocate")]
        std::thread::sleep(Duration::from_secs(3600));
    }
}

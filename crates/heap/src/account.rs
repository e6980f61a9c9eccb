//! Accounts, and the one that a thread's allocations are charged to.

use std::cell::Cell;
use std::mem::ManuallyDrop;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use crate::room;

thread_local! {
    /// Without a destructor, because registering one allocates.
    static CURRENT: ManuallyDrop<Cell<Option<Account>>> = const { ManuallyDrop::new(Cell::new(None)) };
}

/// The live bytes of everything that was allocated while this account was current. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Account(Arc<AtomicUsize>);

impl Account {
    /// The account that this thread's allocations are charged to.
    pub fn current() -> Option<Self> {
        let current = replace(None);
        replace(current.clone());
        current
    }

    /// Includes the allocator's rounding. Small allocations are sampled: the standard error is at most 4 % at 10 MiB, and 1.3 % at 100 MiB.
    pub fn bytes(&self) -> u64 {
        self.0.load(Ordering::Relaxed) as u64
    }

    /// Calls `work` with this account as the current one.
    pub fn charge<T>(&self, work: impl FnOnce() -> T) -> T {
        swapped(&mut Some(self.clone()), work)
    }

    /// Makes this account the current one for the rest of the thread's life.
    pub fn charge_thread(&self) {
        replace(Some(self.clone()));
    }

    /// For the allocator, before it allocates. This is where a thread [halts](crate::halt_beyond).
    pub fn add(&self, bytes: usize) {
        room::take(bytes);
        self.0.fetch_add(bytes, Ordering::Relaxed);
    }

    /// For the allocator, when it frees.
    pub fn subtract(&self, bytes: usize) {
        room::give_back(bytes);
        self.0.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// Calls `work` without an account. It is for what all clusters share, and the first one to need it builds.
pub fn uncharged<T>(work: impl FnOnce() -> T) -> T {
    swapped(&mut None, work)
}

/// A future whose polls are charged to an account, or to none.
pub struct Charged<F> {
    account: Option<Account>,
    work: F,
}

impl<F: Future + Unpin> Charged<F> {
    pub fn new(account: Option<Account>, work: F) -> Self {
        Self { account, work }
    }
}

impl<F: Future + Unpin> Future for Charged<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Self { account, work } = &mut *self;
        swapped(account, || Pin::new(work).poll(cx))
    }
}

/// Lends `account` to the thread, so that a poll changes no reference count.
fn swapped<T>(account: &mut Option<Account>, work: impl FnOnce() -> T) -> T {
    /// Swaps back, also after a panic.
    struct Lent<'a>(&'a mut Option<Account>);

    impl Drop for Lent<'_> {
        fn drop(&mut self) {
            *self.0 = replace(self.0.take());
        }
    }

    *account = replace(account.take());
    let _lent = Lent(account);
    work()
}

fn replace(account: Option<Account>) -> Option<Account> {
    CURRENT.with(|current| current.replace(account))
}

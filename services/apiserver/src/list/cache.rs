//! Keeps the work of lists that are asked for again and again: compressed [runs](super::runs) for those that are sent with gzip, and for the others
//! the protobuf of each object, so that such a list only copies bytes, as a JSON list does.
//!
//! An object enters the cache the second time that it is listed, so a single list leaves nothing behind. Entries are per record and not per list:
//! a write costs the next list one miss, and lists with different selectors, pages or revisions share entries. Nothing is invalidated. A replaced
//! record is not asked for any more, and expires like any unused entry.
//!
//! The cache is charged to the cluster's memory budget and yields to requests: it takes at most an eighth, and empties itself when half is used.

use std::collections::HashMap;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::RwLock;
use wheelhouse_objects::repair::{ById, RecordId};
use wheelhouse_runtime::budget::{Account, Charge};
use wheelhouse_runtime::cpu_time::inherit;

use super::repeats::Repeats;
use super::runs::Run;

/// An entry is dropped when it was not used for a whole interval.
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);

/// The cache takes at most one part in this many of the budget.
const BUDGET_PARTS: usize = 8;

/// Charged for each entry besides its item: its place in a table that may be half empty, and the allocator's rounding.
const ENTRY_BYTES: usize = 256;

/// The items and runs of one replica.
#[derive(Default)]
pub struct ListCache {
    /// `None` while no task sweeps it.
    contents: RwLock<Option<Contents>>,
    hasher: RandomState,
    pub(super) repeats: Repeats,
}

#[derive(Default)]
struct Contents {
    entries: HashMap<RecordId, Entry, ById>,
    bytes: usize,
}

struct Entry {
    value: Cached,
    /// Since the last sweep.
    was_used: AtomicBool,
    _charge: Charge,
}

enum Cached {
    Item(Box<[u8]>),
    Run(Arc<Run>),
}

impl Cached {
    fn bytes(&self) -> usize {
        match self {
            Self::Item(item) => ENTRY_BYTES + item.len(),
            Self::Run(run) => ENTRY_BYTES + run.bytes(),
        }
    }
}

impl Contents {
    fn get(&self, id: RecordId) -> Option<&Cached> {
        let entry = self.entries.get(&id)?;
        entry.was_used.store(true, Ordering::Relaxed);
        Some(&entry.value)
    }
}

impl ListCache {
    /// Appends a record's item. Returns false if it is not cached.
    pub fn copy_to(&self, id: RecordId, out: &mut Vec<u8>) -> bool {
        let contents = self.contents.read();
        let Some(Cached::Item(item)) = contents.as_ref().and_then(|contents| contents.get(id)) else { return false };
        out.extend_from_slice(item);
        true
    }

    /// Keeps an item if it fits.
    pub fn offer(self: &Arc<Self>, id: RecordId, item: &[u8], account: &Account) {
        if self.has_room(item.len(), account) {
            self.insert(id, Cached::Item(item.into()), account);
        }
    }

    /// The place of a run. Different runs may share one, so the caller must compare what it finds there.
    pub(super) fn slot(&self, run: impl Hash) -> RecordId {
        self.hasher.hash_one(run).into()
    }

    pub(super) fn run(&self, slot: RecordId) -> Option<Arc<Run>> {
        match self.contents.read().as_ref()?.get(slot)? {
            Cached::Run(run) => Some(Arc::clone(run)),
            Cached::Item(_) => None,
        }
    }

    /// Drops the run in a slot, and keeps this one there if it fits.
    pub(super) fn offer_run(self: &Arc<Self>, slot: RecordId, run: &Arc<Run>, account: &Account) {
        self.insert(slot, Cached::Run(Arc::clone(run)), account);
    }

    /// Whether a new entry of this size would be kept.
    pub(super) fn has_room(&self, bytes: usize, account: &Account) -> bool {
        fits(self.bytes(), ENTRY_BYTES + bytes, account)
    }

    fn bytes(&self) -> usize {
        self.contents.read().as_ref().map_or(0, |contents| contents.bytes)
    }

    /// A full cache evicts nothing else: a list that is larger than the cache would evict each entry before its next use.
    fn insert(self: &Arc<Self>, id: RecordId, value: Cached, account: &Account) {
        let mut contents = self.contents.write();
        let contents = contents.get_or_insert_with(|| {
            tokio::spawn(inherit(sweep_until_empty(Arc::downgrade(self), account.clone())));
            Contents::default()
        });
        if let Some(replaced) = contents.entries.remove(&id) {
            contents.bytes -= replaced.value.bytes();
        }
        let bytes = value.bytes();
        if fits(contents.bytes, bytes, account) {
            contents.bytes += bytes;
            contents.entries.insert(id, Entry { value, was_used: AtomicBool::new(true), _charge: account.charge(bytes) });
        }
    }

    /// Frees everything, and forgets which lists were asked for.
    pub fn clear(&self) {
        self.repeats.clear();
        self.drop_entries();
    }

    fn drop_entries(&self) {
        // Freeing takes long, so it happens after the lock is gone.
        let _contents = self.contents.write().as_mut().map(std::mem::take);
    }

    /// Empties the cache if the budget is half used, or if its limit was lowered too far.
    pub fn yield_to(&self, account: &Account) {
        let bytes = self.bytes();
        if bytes > 0 && (account.used() > account.limit() / 2 || bytes > account.limit() / BUDGET_PARTS) {
            self.drop_entries();
        }
    }

    /// Drops the entries that were not used since the last sweep. Returns whether any are left.
    fn sweep(&self) -> bool {
        let mut guard = self.contents.write();
        let Some(contents) = guard.as_mut() else { return false };
        contents.entries.retain(|_, entry| std::mem::take(entry.was_used.get_mut()));
        contents.entries.shrink_to_fit();
        contents.bytes = contents.entries.values().map(|entry| entry.value.bytes()).sum();
        guard.take_if(|contents| contents.entries.is_empty()).is_none()
    }
}

/// Whether a cache of `cached` bytes may take `more`.
fn fits(cached: usize, more: usize, account: &Account) -> bool {
    account.used() + more <= account.limit() / 2 && cached + more <= account.limit() / BUDGET_PARTS
}

/// Runs until the cache is empty or the server is gone.
async fn sweep_until_empty(cache: Weak<ListCache>, account: Account) {
    loop {
        tokio::time::sleep(SWEEP_INTERVAL).await;
        let Some(cache) = cache.upgrade() else { return };
        cache.yield_to(&account);
        if !cache.sweep() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ITEM: [u8; 1000 - ENTRY_BYTES] = [7; _];

    /// A cache that was offered 20 items, with a budget that lets it keep 10.
    fn full_cache() -> (Arc<ListCache>, Account) {
        let (cache, account) = (Arc::new(ListCache::default()), Account::new(10_000 * BUDGET_PARTS));
        (0..20).for_each(|number| cache.offer(RecordId::from(number), &ITEM, &account));
        (cache, account)
    }

    fn has(cache: &ListCache, number: u64) -> bool {
        let mut out = Vec::new();
        cache.copy_to(RecordId::from(number), &mut out) && out == ITEM
    }

    #[tokio::test]
    async fn a_full_cache_keeps_its_first_entries() {
        let (cache, account) = full_cache();
        assert_eq!((account.used(), has(&cache, 0), has(&cache, 9), has(&cache, 10)), (10_000, true, true, false));
    }

    #[tokio::test]
    async fn a_half_used_or_lowered_budget_empties_the_cache() {
        let (cache, account) = full_cache();
        cache.yield_to(&account);
        assert!(has(&cache, 0));
        let requests = account.charge(account.limit() / 2);
        cache.yield_to(&account);
        cache.offer(RecordId::from(0), &ITEM, &account);
        drop(requests);
        assert_eq!(account.used(), 0);

        let (cache, account) = full_cache();
        account.set_limit(account.limit() - BUDGET_PARTS);
        cache.yield_to(&account);
        assert_eq!(account.used(), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn unused_entries_expire_and_the_task_ends() {
        let (cache, account) = full_cache();
        let next_sweep = async || {
            tokio::task::yield_now().await;
            tokio::time::advance(SWEEP_INTERVAL).await;
            tokio::task::yield_now().await;
        };
        next_sweep().await;
        assert!(has(&cache, 3));
        next_sweep().await;
        assert_eq!(account.used(), 1000);
        next_sweep().await;
        assert_eq!((account.used(), Arc::weak_count(&cache)), (0, 0));
    }
}

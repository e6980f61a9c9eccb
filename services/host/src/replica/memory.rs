//! What one replica holds of its host's memory, as the [allocator](wheelhouse_heap) measures it.

use std::fmt;

use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_heap::Account;

/// One replica's accounts.
pub(crate) struct ReplicaMemory {
    store: Account,
    pub requests: Account,
    pub controllers: Account,
    /// The leader's other work.
    pub backups: Account,
    /// The least working memory in the previous period and in this one.
    lows: Mutex<[u64; 2]>,
    /// While its controllers and requests wait for memory: what it held when they began to.
    pub waiting: watch::Sender<Option<Measured>>,
}

/// Bytes, by what takes them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Measured {
    /// Objects, their history, and the Raft log.
    pub store: u64,
    /// Connections, requests, watches, caches, and compiled definitions.
    pub requests: u64,
    /// The informer, plans, and the scheduler.
    pub controllers: u64,
    /// Backups, restores, upgrades, and the audit log.
    pub backups: u64,
}

impl ReplicaMemory {
    pub fn new(store: Account) -> Self {
        let (requests, controllers, backups, lows, waiting) = Default::default();
        Self { store, requests, controllers, backups, lows, waiting }
    }

    pub fn measure(&self) -> Measured {
        Measured { store: self.store.bytes(), requests: self.requests.bytes(), controllers: self.controllers.bytes(), backups: self.backups.bytes() }
    }

    /// How far the working memory is above the least that was seen since the previous period began.
    pub fn surge(&self) -> u64 {
        let (working, mut lows) = (self.measure().working(), self.lows.lock());
        lows[1] = lows[1].min(working);
        working.saturating_sub(lows[0].min(lows[1]))
    }

    pub fn begin_period(&self) {
        let (working, mut lows) = (self.measure().working(), self.lows.lock());
        *lows = [lows[1].min(working), working];
    }
}

impl Measured {
    pub fn total(self) -> u64 {
        self.store + self.working()
    }

    /// What is not stored, and so may shrink without anybody deleting an object.
    pub fn working(self) -> u64 {
        self.requests + self.controllers + self.backups
    }

    pub fn parts(self) -> [(&'static str, u64); 4] {
        [("store", self.store), ("requests", self.requests), ("controllers", self.controllers), ("backups", self.backups)]
    }
}

/// The total, and the largest parts first.
impl fmt::Display for Measured {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut parts = self.parts();
        parts.sort_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
        write!(f, "{} MiB ({})", self.total() >> 20, parts.map(|(name, bytes)| format!("{name} {}", bytes >> 20)).join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_is_a_surge_until_it_has_lasted_a_whole_period() {
        let memory = ReplicaMemory::new(Account::default());
        memory.store.add(1000);
        memory.controllers.add(70);
        let after_a_period = || {
            memory.begin_period();
            memory.surge()
        };
        assert_eq!([memory.surge(), after_a_period(), after_a_period()], [70, 70, 0]);
        memory.controllers.subtract(60);
        assert_eq!(memory.surge(), 0);
        memory.requests.add(90);
        assert_eq!([memory.surge(), after_a_period(), after_a_period()], [90, 90, 0]);
    }

    #[test]
    fn what_took_most_is_named_first() {
        let measured = Measured { store: 5 << 20, requests: 1 << 20, controllers: 200 << 20, backups: 9 };
        assert_eq!(measured.to_string(), "206 MiB (controllers 200, store 5, requests 1, backups 0)");
    }
}

//! The store as the API server uses it: reads of the three consistencies, and commits.
//!
//! ```text
//! resourceVersion unset   barrier        everything acknowledged before the read
//! "0"                     snapshot       whatever this replica has
//! N, not older than       wait_for       at most 3 s, then 504
//! N, exactly              remembered snapshot, else this replica's history, in a CPU slot
//! ```
//!
//! Pages of a limited list read one revision. The snapshot of a list that was cut is remembered for a while, so that its later pages cost
//! nothing; another replica, or this one after it forgot, reads history instead. [`pins`] bounds what such snapshots keep in memory.

mod first_objects;
mod freezes;
mod pins;
pub mod transaction;
mod unknown_outcome;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::{Command, Fence, Footprint, KeyValue, Outcome, Snapshot, Txn, TxnOutcome};
use wheelhouse_objects::repair::Verified;
use wheelhouse_objects::status::txn_outcome;
use wheelhouse_objects::{frozen, reads};
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::cpu::CpuShare;
use wheelhouse_store::{CommitError, Store};

use crate::list::ListCache;
use crate::request::Answer;

pub use freezes::Freezes;
pub use pins::Pinned;
use pins::Pins;
pub use unknown_outcome::Receipt;

/// Remembered snapshots per cluster. Each pins the records that changed since, so there are few.
const REMEMBERED: usize = 8;

/// Upstream compacts after five minutes, after which no continue token is honoured.
const REMEMBERED_FOR: Duration = Duration::from_secs(5 * 60);

/// How exactly the ages of revisions are known.
const AGE_STEP: Duration = Duration::from_secs(20);

pub struct Storage {
    store: Arc<dyn Store>,
    pins: Arc<Pins>,
    remembered: Mutex<VecDeque<(Revision, Pinned<Snapshot>)>>,
    ages: Mutex<Ages>,
    pub verified: Arc<Verified>,
    pub(crate) list_cache: Arc<ListCache>,
    pub(crate) freezes: Arc<Freezes>,
    pub(crate) first_objects: first_objects::FirstObjects,
}

/// The records of a range at one revision.
pub enum Records {
    Snapshot(Snapshot),
    /// Converted by a webhook or taken from an index, in key order.
    History {
        revision: Revision,
        records: Vec<Arc<KeyValue>>,
    },
}

/// Why a read at an exact revision failed.
pub enum ExactError {
    Compacted,
    Other(Box<Status>),
}

impl Storage {
    pub fn new(store: Arc<dyn Store>) -> Self {
        let pins = Pins::new(Arc::clone(&store));
        Self {
            store,
            pins,
            remembered: Mutex::new(VecDeque::new()),
            ages: Mutex::default(),
            verified: Arc::default(),
            list_cache: Arc::default(),
            freezes: Arc::default(),
            first_objects: Default::default(),
        }
    }

    /// Drops the snapshots of paged lists. Their `continue` tokens are then served from the history.
    pub(crate) fn forget_snapshots(&self) {
        self.remembered.lock().clear();
    }

    pub fn store(&self) -> &Arc<dyn Store> {
        &self.store
    }

    /// Whatever this replica has applied.
    pub fn local(&self) -> Snapshot {
        self.store.snapshot()
    }

    /// Like [`local`](Self::local), for a state that a client will see. Like the reads below, it refuses a [`frozen`] one.
    pub fn any(&self) -> Answer<Snapshot> {
        reads::unfrozen(self.local())
    }

    pub fn linearizable(&self) -> impl Future<Output = Answer<Snapshot>> {
        reads::linearizable(&*self.store)
    }

    pub fn at_least(&self, revision: Revision) -> impl Future<Output = Answer<Snapshot>> {
        reads::at_least(&*self.store, revision)
    }

    /// Holds `value`, which keeps records of the snapshot with this `footprint` alive, for as long as [`pins`] allows. Without a footprint its
    /// records are its own, and it is never released.
    pub fn pin<T: Send + 'static>(&self, value: T, footprint: Option<Footprint>, transit: &Account) -> Pinned<T> {
        match footprint {
            Some(footprint) => self.pins.pin(value, footprint, None, transit),
            None => Pinned::exempt(value),
        }
    }

    /// Keeps a snapshot for the next pages of a list.
    pub fn remember(&self, snapshot: &Snapshot, transit: &Account) {
        let now = Instant::now();
        self.ages.lock().note(now, snapshot.revision());
        let mut remembered = self.remembered.lock();
        remembered.retain_mut(|(_, kept)| kept.with(|_| ()).is_some());
        if remembered.iter().any(|(revision, _)| *revision == snapshot.revision()) {
            return;
        }
        if remembered.len() == REMEMBERED {
            remembered.pop_front();
        }
        let kept = self.pins.pin(snapshot.without_history(), snapshot.footprint(), Some(now + REMEMBERED_FOR), transit);
        remembered.push_back((snapshot.revision(), kept));
    }

    /// [`exactly`](Self::exactly) for a later page of a list, which is refused once the list is [`REMEMBERED_FOR`] old. History may reach further
    /// back, but a client has to learn on every cluster that a list can expire, and not only on busy ones.
    pub async fn later_page(&self, revision: Revision, cpu: &CpuShare) -> Result<Records, ExactError> {
        if self.has_expired(revision) { Err(ExactError::Compacted) } else { self.exactly(revision, cpu).await }
    }

    fn has_expired(&self, revision: Revision) -> bool {
        let (now, newest) = (Instant::now(), self.local().revision());
        let mut ages = self.ages.lock();
        ages.note(now, newest);
        ages.is_older_than(revision, REMEMBERED_FOR, now)
    }

    /// The records as they were at `revision`.
    pub async fn exactly(&self, revision: Revision, cpu: &CpuShare) -> Result<Records, ExactError> {
        let local = self.at_least(revision).await.map_err(ExactError::Other)?;
        if local.revision() == revision {
            return Ok(Records::Snapshot(local));
        }
        if let Some(kept) = self.remembered.lock().iter_mut().find(|(at, _)| *at == revision).and_then(|(_, kept)| kept.with(|kept| kept.clone())) {
            return Ok(Records::Snapshot(kept));
        }
        if revision <= local.compacted() {
            return Err(ExactError::Compacted);
        }
        // The newest state is taken in the slot, so that a request that waits for one keeps no compacted history in memory.
        drop(local);
        match cpu.compute("history", || self.local().rewind(revision)).await {
            Ok(then) if !frozen::is_frozen(&then) => Ok(Records::Snapshot(then)),
            _ => Err(ExactError::Compacted),
        }
    }

    /// One all-or-nothing transaction. `resource` is what messages name.
    pub async fn commit(&self, txn: Txn, fence: Option<Fence>, resource: &GroupResource) -> Answer<TxnOutcome> {
        txn_outcome(self.propose(txn, fence, resource).await, resource)
    }

    #[tracing::instrument(level = "debug", name = "commit", skip_all, fields(resource = %resource))]
    async fn propose(&self, txn: Txn, fence: Option<Fence>, resource: &GroupResource) -> Result<Outcome, CommitError> {
        self.store.commit(Command::Txn { txn: frozen::unless_frozen(txn), fence }).await
    }
}

/// Which revision was there when, oldest first: a mark for each [`AGE_STEP`] in which somebody listed in pages. A replica that has just started, or whose
/// clients do not page, takes revisions for younger than they are.
#[derive(Default)]
struct Ages(VecDeque<(Instant, Revision)>);

impl Ages {
    fn note(&mut self, now: Instant, revision: Revision) {
        if self.0.back().is_none_or(|(at, _)| now.duration_since(*at) >= AGE_STEP) {
            self.0.push_back((now, revision));
        }
        // Of the marks that are old enough to expire a list, the newest says all.
        while self.0.get(1).is_some_and(|(at, _)| now.duration_since(*at) > REMEMBERED_FOR) {
            self.0.pop_front();
        }
    }

    fn is_older_than(&self, revision: Revision, age: Duration, now: Instant) -> bool {
        self.0.iter().any(|(at, known)| *known >= revision && now.duration_since(*at) > age)
    }
}

impl Records {
    pub fn revision(&self) -> Revision {
        match self {
            Records::Snapshot(snapshot) => snapshot.revision(),
            Records::History { revision, .. } => *revision,
        }
    }

    /// `None` for records that are not shared with a snapshot.
    pub fn footprint(&self) -> Option<Footprint> {
        match self {
            Records::Snapshot(snapshot) => Some(snapshot.footprint()),
            Records::History { .. } => None,
        }
    }

    /// For a holder that waits for a client.
    pub fn without_history(self) -> Self {
        match self {
            Records::Snapshot(snapshot) => Records::Snapshot(snapshot.without_history()),
            history => history,
        }
    }

    /// The bytes that [`footprint`](Self::footprint) does not cover.
    pub fn own_bytes(&self) -> usize {
        match self {
            Records::Snapshot(_) => 0,
            Records::History { records, .. } => bytes_of(records),
        }
    }

    /// Records with `start <= key < end`, in key order.
    pub fn range<'a>(&'a self, start: &'a [u8], end: &'a [u8]) -> Box<dyn Iterator<Item = &'a Arc<KeyValue>> + Send + 'a> {
        match self {
            Records::Snapshot(snapshot) => Box::new(snapshot.range(start, Some(end))),
            Records::History { records, .. } => Box::new(records.iter().filter(move |kv| &kv.key[..] >= start && &kv.key[..] < end)),
        }
    }

    /// The lengths of the values in [`range`](Self::range), which this does not decompress.
    pub fn lengths<'a>(&'a self, start: &'a [u8], end: &'a [u8]) -> Box<dyn Iterator<Item = usize> + Send + 'a> {
        match self {
            Records::Snapshot(snapshot) => Box::new(snapshot.entries(start, Some(end)).map(|entry| entry.value_len())),
            Records::History { .. } => Box::new(self.range(start, end).map(|record| record.value.len())),
        }
    }
}

pub fn bytes_of(records: &[Arc<KeyValue>]) -> usize {
    records.iter().map(|record| wheelhouse_mvcc::record_bytes(record) as usize).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_expires_however_much_history_there_is() {
        let (begin, mut ages) = (Instant::now(), Ages::default());
        let at = |seconds: u64| begin + Duration::from_secs(seconds);
        ages.note(at(0), 100);
        ages.note(at(10), 200);
        ages.note(at(30), 230);
        assert!(!ages.is_older_than(100, REMEMBERED_FOR, at(300)));
        assert!(ages.is_older_than(100, REMEMBERED_FOR, at(301)));
        assert!(!ages.is_older_than(200, REMEMBERED_FOR, at(301)), "it came after the first mark");
        assert!(ages.is_older_than(200, REMEMBERED_FOR, at(331)));
        for second in 0..10_000 {
            ages.note(at(second), 300 + second);
        }
        assert!(ages.0.len() <= 2 + (REMEMBERED_FOR.as_secs() / AGE_STEP.as_secs()) as usize, "{}", ages.0.len());
        assert!(ages.is_older_than(230, REMEMBERED_FOR, at(10_000)));
    }

    #[tokio::test]
    async fn remembered_snapshots_are_few() {
        let storage = Storage::new(Arc::new(wheelhouse_store::MemoryStore::default()));
        for _ in 0..3 * REMEMBERED {
            storage.remember(&storage.local(), &Account::new(1 << 20));
        }
        assert_eq!(storage.remembered.lock().len(), 1, "one revision is kept once");
    }
}

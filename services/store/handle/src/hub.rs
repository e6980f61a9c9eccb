//! The published state and those who wait for it.
//!
//! ```text
//!   applier --publish(batches, root)--> root (readers load it, nobody locks)
//!                 |
//!                 +--> bucket "/registry/apps/deployments/"  --wakes--> watches of deployments
//!                 +--> bucket "/registry/core/pods/"         --wakes--> watches of pods
//!                 +--> bucket "/registry/core/pods/default/" --wakes--> watches of one namespace; likewise of a key or a node
//!                 +--> bucket ""  (ranges that span resources) --wakes--> all others
//! ```
//!
//! A watch is a position, not a queue: it costs the same however slow it is, and a slow one delays nobody. Woken, it takes the
//! batches after its position from its bucket's list; if it began before that, from its resource's list or the history of the newest root. Only a
//! change of its own [topic] wakes it, and one wake-up serves every watch of the bucket. The bucket's newest revision is a level,
//! not an edge, so a wake-up that is lost or late changes nothing.
//!
//! A node's watch that began before its bucket takes from the resource's list only what [`Mentions`] names.
//!
//! A bucket exists while a watch uses it. The applier makes no allocation per watch, and leaves waking a crowd of them to the
//! [relay](WatchHub::relay), which paces it.

use std::collections::{HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::{Batch, Event, KeyRange, MemoryUse, Outline, Snapshot};

use crate::mentions::{Mentions, Slot};
use crate::pacing::Pace;
use crate::root::{Reload, Root};
use crate::topic::{self, Interest, Member, Mention};
use crate::{Changes, ReadError, Watch, WatchError};

/// Batches that a watch takes from a bucket at once; 256 cover a burst between two turns of a busy runtime.
const READY_BATCHES: usize = 256;

/// How many batches a watch that reads the history looks at before it lets other tasks run.
const SCAN_BATCHES: usize = 1024;

/// The same for the bytes of their values, which may have to be decompressed.
const SCAN_BYTES: usize = 4 << 20;

/// The applier itself wakes up to this many watches of a bucket, which takes about as long as waking the relay.
const CROWD: usize = 16;

/// Wake-ups that wait for the relay at most. Each bucket has at most one, so the applier does the rest only for a cluster with more crowded resources.
const RELAYED_BUCKETS: usize = 1024;

/// One replica's published state. Cheap to share behind an [`Arc`].
#[derive(Debug)]
pub struct WatchHub {
    root: Root,
    /// The newest published revision, for those who wait for one.
    revision: watch::Sender<Revision>,
    /// Held for reading while publishing, so that a new bucket starts exactly at a published root.
    buckets: RwLock<HashMap<Box<[u8]>, Arc<Bucket>>>,
    stopped: AtomicBool,
    relay: Mutex<Option<mpsc::Sender<Wakeup>>>,
}

/// Wakes the watches of a bucket when it is dropped, so that a relay that is full, gone or cancelled loses no wake-up.
#[derive(Debug)]
struct Wakeup {
    changed: watch::Sender<()>,
    crowd: Arc<Crowd>,
}

/// What the relay knows of a bucket.
#[derive(Debug, Default)]
struct Crowd {
    /// The relay has a [`Wakeup`] for this bucket.
    is_queued: AtomicBool,
    pace: Mutex<Pace>,
}

impl Drop for Wakeup {
    fn drop(&mut self) {
        self.crowd.is_queued.store(false, Ordering::SeqCst);
        self.changed.send_replace(());
    }
}

#[derive(Debug)]
struct Bucket {
    prefix: Box<[u8]>,
    /// In a resource's bucket: the member whose values are topics.
    member: OnceLock<&'static Member>,
    /// The bucket's watches look at the hub again whenever this is sent.
    changed: watch::Sender<()>,
    crowd: Arc<Crowd>,
    recent: Mutex<Recent>,
}

#[derive(Debug)]
struct Recent {
    /// Every batch of this bucket after this revision is in `batches`.
    floor: Revision,
    batches: VecDeque<BatchRef>,
    /// In a resource's bucket that has a member: indexes `batches`.
    mentions: Option<Mentions>,
}

/// A batch of the history. Weak, so that it keeps no compacted or packed batch in memory.
#[derive(Clone, Debug)]
struct BatchRef {
    revision: Revision,
    batch: Weak<Batch>,
}

impl BatchRef {
    fn to(batch: &Arc<Batch>) -> Self {
        Self { revision: batch.revision, batch: Arc::downgrade(batch) }
    }

    /// `None` if the batch has left the history.
    fn get(&self, root: &Root) -> Option<Arc<Batch>> {
        self.batch.upgrade().or_else(|| {
            let root = root.load();
            let next = root.history_since(self.revision - 1).ok()?.next()?;
            (next.revision == self.revision).then(|| next.clone())
        })
    }
}

impl Recent {
    fn after(floor: Revision) -> Self {
        Self { floor, batches: VecDeque::new(), mentions: None }
    }

    /// Like [`between`](Self::between), but only the batches that may mention a value of `slot`.
    fn mentioning(&self, slot: Slot, after: Revision, upto: Revision) -> Option<impl Iterator<Item = &BatchRef>> {
        let revisions = self.mentions.as_ref()?.since(slot, after)?.take_while(move |revision| *revision <= upto);
        Some(revisions.filter_map(|revision| self.batches.get(self.batches.partition_point(|batch| batch.revision < revision))))
    }

    /// The bucket's batches with `after < revision <= upto`; `None` if some of them are no longer here.
    fn between(&self, after: Revision, upto: Revision) -> Option<impl Iterator<Item = &BatchRef>> {
        if self.floor > after {
            return None;
        }
        let first = self.batches.partition_point(|batch| batch.revision <= after);
        let end = self.batches.partition_point(|batch| batch.revision <= upto);
        Some(self.batches.range(first..end.max(first)))
    }

    /// Lets go of what is older than `compacted`. The history holds the rest anyway.
    fn shorten(&mut self, compacted: Revision) {
        while let Some(dropped) = self.batches.pop_front_if(|first| first.revision < compacted) {
            self.floor = dropped.revision;
        }
        if let Some(mentions) = &mut self.mentions {
            mentions.shorten(self.floor);
        }
        if self.batches.len() < self.batches.capacity() / 4 {
            self.batches.shrink_to(2 * self.batches.len());
        }
    }
}

impl WatchHub {
    /// Starts with a state of which nothing is to be announced.
    pub fn new(root: Snapshot) -> Arc<Self> {
        let revision = watch::Sender::new(root.revision());
        let (buckets, stopped, relay) = Default::default();
        Arc::new(Self { root: Root::new(root), revision, buckets, stopped, relay })
    }

    /// The newest published state, read back first if it is unloaded.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot::clone(&self.root.load())
    }

    /// The size of the newest published state. Cheaper than taking a snapshot.
    pub fn memory(&self) -> MemoryUse {
        self.root.outline().memory()
    }

    /// The newest published state's revisions, size and leases. Does not load it.
    pub fn outline(&self) -> Outline {
        self.root.outline()
    }

    /// The newest published state, unless it is unloaded.
    pub fn snapshot_if_loaded(&self) -> Option<Snapshot> {
        self.root.if_loaded().map(|root| Snapshot::clone(&root))
    }

    /// Drops the state until a reader needs it and calls `reload`. Nothing may be published until it is [restored](Self::restore).
    pub fn unload(&self, reload: Reload) {
        let revision = self.root.outline().revision();
        // Their lists grow with the history.
        for bucket in self.buckets.read().values() {
            *bucket.recent.lock() = Recent::after(revision);
        }
        self.root.unload(reload);
    }

    /// Puts back the state that was unloaded, or replaces the state with an equal one.
    pub fn restore(&self, root: Snapshot) {
        self.root.store(Arc::new(root));
    }

    /// Makes `root` the newest state; `batches` are all changes since the last one, in order. Called by the one applier only.
    pub fn publish(&self, batches: &[Arc<Batch>], root: Snapshot) {
        let buckets = self.buckets.read();
        let (revision, compacted) = (root.revision(), root.compacted());
        // Filled, then shown, then woken: a watch that sees a root finds every batch up to it in its bucket.
        let mut touched = Vec::new();
        if !buckets.is_empty() {
            batches.iter().for_each(|batch| add_to_buckets(&buckets, batch, &mut touched));
        }
        if compacted != self.root.load().compacted() {
            // Or a quiet bucket would list compacted batches for ever.
            buckets.values().for_each(|bucket| bucket.recent.lock().shorten(compacted));
        }
        self.root.store(Arc::new(root));
        for bucket in touched {
            self.wake(bucket);
        }
        drop(buckets);
        self.revision.send_replace(revision);
    }

    /// Wakes crowds of watches for the applier, until it is dropped. Waking 10,000 tasks takes milliseconds, and the applier's thread serves all
    /// clusters; run this where the cluster's watches run.
    pub async fn relay(&self) {
        let (sender, mut wakeups) = mpsc::channel(RELAYED_BUCKETS);
        *self.relay.lock() = Some(sender);
        let mut delayed: Vec<(Instant, Wakeup)> = Vec::new();
        loop {
            let received = match delayed.iter().map(|(due, _)| *due).min() {
                Some(due) => tokio::time::timeout_at(due, wakeups.recv()).await,
                None => Ok(wakeups.recv().await),
            };
            let now = Instant::now();
            match received {
                Ok(Some(wakeup)) => {
                    let due = wakeup.crowd.pace.lock().next_round(now, wakeup.changed.receiver_count());
                    delayed.push((due, wakeup));
                }
                Ok(None) => return,
                Err(_due) => {}
            }
            delayed.retain(|(due, _)| *due > now);
        }
    }

    fn wake(&self, bucket: &Bucket) {
        if bucket.changed.receiver_count() <= CROWD {
            return bucket.changed.send_replace(());
        }
        if bucket.crowd.is_queued.swap(true, Ordering::SeqCst) {
            return;
        }
        let wakeup = Wakeup { changed: bucket.changed.clone(), crowd: Arc::clone(&bucket.crowd) };
        if let Some(relay) = &*self.relay.lock() {
            let _ = relay.try_send(wakeup);
        }
    }

    /// Replaces the state by one that does not continue it, as an installed snapshot. Watches go on if its history reaches back to
    /// their position, and else end with [`WatchError::Lagged`].
    pub fn reset(&self, root: Snapshot) {
        let buckets = self.buckets.read();
        let revision = root.revision();
        for bucket in buckets.values() {
            *bucket.recent.lock() = Recent::after(revision);
        }
        self.root.store(Arc::new(root));
        for bucket in buckets.values() {
            bucket.changed.send_replace(());
        }
        drop(buckets);
        self.revision.send_replace(revision);
    }

    /// Ends every watch and every wait. Snapshots stay readable.
    pub fn stop(&self) {
        self.stopped.store(true, Ordering::SeqCst);
        for bucket in self.buckets.read().values() {
            bucket.changed.send_modify(|_| {});
        }
        self.revision.send_modify(|_| {});
    }

    /// A state at or after `revision`; [`ReadError::Behind`] if it is not there within `timeout`.
    pub async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        let mut published = self.revision.subscribe();
        let reached = published.wait_for(|published| *published >= revision || self.is_stopped());
        // The sender lives in `self`, so the channel cannot be closed here.
        let in_time = tokio::time::timeout(timeout, reached).await.is_ok();
        if self.is_stopped() {
            return Err(ReadError::Stopped);
        }
        let root = self.snapshot();
        if in_time && root.revision() >= revision { Ok(root) } else { Err(ReadError::Behind { requested: revision, current: root.revision() }) }
    }

    /// A watch of `range` from after `after` on. `after` may lie in the future: then nothing up to it is told.
    pub fn subscribe(self: &Arc<Self>, range: KeyRange, after: Revision) -> Result<HubWatch, WatchError> {
        self.subscribe_to(range, None, after)
    }

    /// Like [`subscribe`](Self::subscribe), for the changes that have a `mention`.
    pub fn subscribe_to(self: &Arc<Self>, range: KeyRange, mention: Option<Mention>, after: Revision) -> Result<HubWatch, WatchError> {
        if self.is_stopped() {
            return Err(WatchError::Stopped);
        }
        let resource = self.bucket(topic::resource_of_range(&range));
        let is_routed = |mention: &&Mention| range.end.is_some() && std::ptr::eq(*resource.member.get_or_init(|| mention.member), mention.member);
        let routed = mention.as_ref().filter(is_routed).filter(|_| !resource.prefix.is_empty());
        let slot = routed.map(|mention| Slot::of(mention.value.as_bytes()));
        let narrow = match routed {
            _ if resource.prefix.is_empty() => None,
            Some(mention) => Some(self.bucket(&topic::of_value(&resource.prefix, mention.value.as_bytes()))),
            None => topic::narrow_of_range(&range).map(|topic| self.bucket(topic)),
        };
        let buckets: Vec<_> = narrow.into_iter().chain([resource]).collect();
        let (changed, interest) = (buckets[0].changed.subscribe(), Interest { range, mention });
        let watch = HubWatch { hub: self.clone(), buckets, changed, interest, slot, position: after, ready: VecDeque::new(), looked: after };
        let root = self.root.load();
        if after.saturating_add(1) < root.history_start() {
            return Err(WatchError::Compacted { requested: after + 1, compacted: root.compacted() });
        }
        Ok(watch)
    }

    /// How many watches are open. For metrics and tests.
    pub fn watchers(&self) -> usize {
        self.buckets.read().values().map(|bucket| bucket.changed.receiver_count()).sum()
    }

    /// True once [`stop`](Self::stop) was called.
    pub fn is_stopped(&self) -> bool {
        self.stopped.load(Ordering::SeqCst)
    }

    fn bucket(&self, prefix: &[u8]) -> Arc<Bucket> {
        if let Some(bucket) = self.buckets.read().get(prefix) {
            return bucket.clone();
        }
        let mut buckets = self.buckets.write();
        let new = || {
            let floor = self.root.outline().revision();
            let recent = Mutex::new(Recent::after(floor));
            Arc::new(Bucket { prefix: prefix.into(), member: OnceLock::new(), changed: watch::Sender::new(()), crowd: Arc::default(), recent })
        };
        buckets.entry(prefix.into()).or_insert_with(new).clone()
    }

    /// Drops one use of a bucket, and the bucket with its last use.
    fn release(&self, bucket: Arc<Bucket>) {
        let mut buckets = self.buckets.write();
        // The table's own reference and this one.
        if Arc::strong_count(&bucket) == 2 {
            buckets.remove(&bucket.prefix);
        }
        // Within the lock, so that whoever releases next counts right.
        drop(bucket);
    }
}

/// Adds `batch` to the buckets of its events' topics, and those buckets to `touched`.
fn add_to_buckets<'b>(buckets: &'b HashMap<Box<[u8]>, Arc<Bucket>>, batch: &Arc<Batch>, touched: &mut Vec<&'b Bucket>) {
    let mut add = |topic: &[u8]| {
        let bucket = buckets.get(topic)?;
        if bucket.push(batch) {
            touched.push(bucket);
        }
        Some(bucket)
    };
    add(b"");
    for event in &batch.events {
        let key = &event.kv.key[..];
        // A watch of a narrow topic holds its resource's bucket too.
        let Some(resource) = add(topic::resource_of(key)) else { continue };
        add(topic::namespace_of(key));
        add(key);
        for value in resource.member.get().into_iter().flat_map(|member| member.values_in(event)) {
            add(&topic::of_value(&resource.prefix, value));
            // The member may have been set in the middle of this batch, so a new index is complete only after it.
            resource.recent.lock().mentions.get_or_insert_with(|| Mentions::after(batch.revision)).note(Slot::of(value), batch.revision);
        }
    }
}

impl Bucket {
    /// False if the batch is there already.
    fn push(&self, batch: &Arc<Batch>) -> bool {
        let mut recent = self.recent.lock();
        if recent.batches.back().is_some_and(|last| last.revision == batch.revision) {
            return false;
        }
        recent.batches.push_back(BatchRef::to(batch));
        true
    }
}

/// A cursor on the hub's history. See [`Watch`].
#[derive(Debug)]
pub struct HubWatch {
    hub: Arc<WatchHub>,
    /// The bucket that wakes it and, if that is narrower than a resource, the resource's, which usually reaches further back.
    buckets: Vec<Arc<Bucket>>,
    changed: watch::Receiver<()>,
    interest: Interest,
    /// Where the resource's bucket indexes the value that it watches.
    slot: Option<Slot>,
    /// Everything up to here has been returned or did not concern the range.
    position: Revision,
    /// Batches to look at, all those after `position` that may concern the range up to `looked`.
    ready: VecDeque<BatchRef>,
    looked: Revision,
}

/// What looking at one stretch of history found.
enum Look {
    /// A batch that concerns the range. The position has moved past it.
    Found(Arc<Batch>),
    /// More is to be looked at.
    Again,
    /// The same, after other tasks have had their turn.
    Later,
    /// Everything published is known.
    Done,
}

/// The first of `batches`, and up to which revision they are all.
fn take_ready<'b>(mut batches: impl Iterator<Item = &'b BatchRef>, upto: Revision) -> (VecDeque<BatchRef>, Revision) {
    let ready = batches.by_ref().take(READY_BATCHES).cloned().collect();
    (ready, batches.next().map_or(upto, |next| next.revision - 1))
}

impl HubWatch {
    /// The next batches that may concern the watch, and up to which revision they are all. `None` if no bucket reaches back to its position.
    fn recent(&self, upto: Revision) -> Option<(VecDeque<BatchRef>, Revision)> {
        self.buckets.iter().find_map(|bucket| {
            let recent = bucket.recent.lock();
            if let Some(batches) = self.slot.and_then(|slot| recent.mentioning(slot, self.position, upto)) {
                return Some(take_ready(batches, upto));
            }
            recent.between(self.position, upto).map(|batches| take_ready(batches, upto))
        })
    }

    fn look(&mut self) -> Result<Look, WatchError> {
        while let Some(batch) = self.ready.pop_front() {
            let Some(batch) = batch.get(&self.hub.root) else {
                // Compacted, or replaced by a snapshot: the newest history decides whether the watch can continue.
                self.ready.clear();
                self.looked = self.position;
                break;
            };
            if batch.revision > self.position {
                self.position = batch.revision;
                if self.concerns(&batch) {
                    return Ok(Look::Found(batch));
                }
            }
        }
        self.position = self.position.max(self.looked);
        let root = self.hub.root.load();
        if root.revision() <= self.position {
            return Ok(Look::Done);
        }
        match self.recent(root.revision()) {
            Some(recent) => (self.ready, self.looked) = recent,
            None => return self.scan(&root),
        }
        Ok(Look::Again)
    }

    /// Takes what concerns this watch from the next stretch of the history.
    fn scan(&mut self, root: &Snapshot) -> Result<Look, WatchError> {
        let (mut ready, mut bytes) = (VecDeque::new(), 0);
        // Not every revision has a batch: an empty store's first has none.
        self.looked = root.revision();
        let history = root.history_of(self.position, |key| self.interest.range.contains(key)).map_err(|_| WatchError::Lagged)?;
        for (scanned, batch) in history.enumerate() {
            if scanned == SCAN_BATCHES || bytes >= SCAN_BYTES {
                self.looked = batch.revision - 1;
                break;
            }
            bytes += batch.events.iter().map(|event| event.kv.value.len()).sum::<usize>();
            if self.concerns(batch) {
                ready.push_back(BatchRef::to(batch));
            }
        }
        self.ready = ready;
        Ok(if bytes >= SCAN_BYTES { Look::Later } else { Look::Again })
    }

    fn concerns(&self, batch: &Batch) -> bool {
        batch.events.iter().any(|event| self.interest.covers(event))
    }

    fn events_of<'b>(&self, batch: &'b Batch) -> impl Iterator<Item = &'b Event> {
        batch.events.iter().filter(|event| self.interest.covers(event))
    }
}

#[async_trait]
impl Watch for HubWatch {
    async fn next(&mut self) -> Result<Changes, WatchError> {
        loop {
            if self.hub.is_stopped() {
                return Err(WatchError::Stopped);
            }
            self.changed.borrow_and_update();
            match self.look()? {
                Look::Found(batch) => return Ok(Changes { revision: batch.revision, events: self.events_of(&batch).cloned().collect() }),
                Look::Again => tokio::task::coop::consume_budget().await,
                Look::Later => tokio::task::yield_now().await,
                // The bucket lives as long as this watch, so the channel cannot be closed.
                Look::Done => drop(self.changed.changed().await),
            }
        }
    }

    fn visit_next(&mut self, visit: &mut dyn FnMut(&Event)) -> Result<bool, WatchError> {
        // Looking for more is left to `next`, which yields to other tasks.
        if self.ready.is_empty() {
            return Ok(false);
        }
        let Look::Found(batch) = self.look()? else { return Ok(false) };
        self.events_of(&batch).for_each(visit);
        Ok(true)
    }

    fn position(&self) -> Revision {
        let root = self.hub.root.load();
        if root.revision() <= self.position {
            return self.position;
        }
        let may_concern = |batch: &BatchRef| batch.get(&self.hub.root).is_none_or(|batch| self.concerns(&batch));
        let in_range = |key: &[u8]| self.interest.range.contains(key);
        // Outside the bucket's lock, for which the applier would wait.
        let pending = match self.recent(root.revision()) {
            Some((batches, upto)) => upto < root.revision() || batches.iter().any(may_concern),
            None => root.history_of(self.position, in_range).map_or(true, |mut history| history.any(|batch| self.concerns(batch))),
        };
        if pending { self.position } else { root.revision() }
    }
}

impl Drop for HubWatch {
    fn drop(&mut self) {
        for bucket in self.buckets.drain(..) {
            self.hub.release(bucket);
        }
    }
}

#[cfg(test)]
mod tests;

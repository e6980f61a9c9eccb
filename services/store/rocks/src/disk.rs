//! A host's disk: all groups' logs and states on one engine.

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::Mutex;

use crate::engine::{DiskPressure, Durability, Engine, Family, Op, Progress};
use crate::group::GroupId;
use crate::group_disk::{self, GroupDisk};
use crate::latency::Latency;
use crate::memory::MemoryDisk;
use crate::rocksdb_engine::RocksEngine;
use crate::seal::DataKey;
use crate::writer::{DiskError, Done, Driver, Job, Writer};

/// How often the free space is looked at. A host that writes 500 MB/s cannot use up the reserve of 1 GiB in between.
const SPACE_INTERVAL: Duration = Duration::from_secs(1);

/// Held state is written whatever space is left, so it may take this fraction of the reserve. Compactions take five eighths.
const HELD_FRACTION: u64 = 4;

/// Whether a group may be new to this disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expect {
    /// Created if it is not there.
    MayBeNew,
    /// It was here before: if it is not, its data is lost.
    Existing,
}

#[derive(Clone, Debug, thiserror::Error)]
pub enum OpenGroupError {
    /// The replica cannot prove that it holds what it acknowledged. It must be removed from its group and added anew under another id.
    #[error("the replica's data is lost: {0}")]
    Lost(String),
    /// The data is intact as far as this build can tell. It must be kept: every other replica may be in the same format.
    #[error("the replica's data was written by a newer build ({0}); upgrade this host")]
    NewerFormat(String),
    #[error("data key does not decrypt this replica's data")]
    WrongKey,
    #[error("the group is already open")]
    AlreadyOpen,
    #[error(transparent)]
    Disk(#[from] DiskError),
}

/// One host's disk. Groups open on it; one writer serves them all.
pub struct HostDisk {
    engine: Arc<dyn Engine>,
    writer: Arc<Writer>,
    open: Arc<Mutex<HashSet<GroupId>>>,
    thread: Mutex<Option<JoinHandle<()>>>,
    on_thread: bool,
    held_bytes: Arc<AtomicUsize>,
}

/// Counts as state that a group holds back, until it is dropped.
pub(crate) struct HeldShare {
    bytes: usize,
    total: Arc<AtomicUsize>,
}

impl HeldShare {
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

impl Drop for HeldShare {
    fn drop(&mut self) {
        self.total.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// Keeps a group from being opened, until it is dropped.
struct Reserved {
    id: GroupId,
    open: Arc<Mutex<HashSet<GroupId>>>,
}

impl Drop for Reserved {
    fn drop(&mut self) {
        self.open.lock().remove(&self.id);
    }
}

impl HostDisk {
    /// Opens the RocksDB database in `path`, creating it if there is none.
    pub fn open(path: &Path) -> Result<Arc<Self>, DiskError> {
        Self::open_reserving(path, None)
    }

    /// The same with a reserve of so many bytes instead of the usual share of the disk.
    pub fn open_reserving(path: &Path, reserve: Option<u64>) -> Result<Arc<Self>, DiskError> {
        Ok(Self::start_reserving(Arc::new(RocksEngine::open_reserving(path, reserve)?), Driver::Thread, reserve))
    }

    /// A process's view of a simulated disk. Must be called inside a tokio runtime.
    pub fn simulated(disk: &MemoryDisk) -> Arc<Self> {
        let delays = disk.clone();
        Self::start(Arc::new(disk.engine()), Driver::Task { sync_delay: Box::new(move || delays.sync_delay()) })
    }

    pub fn start(engine: Arc<dyn Engine>, driver: Driver) -> Arc<Self> {
        Self::start_reserving(engine, driver, None)
    }

    fn start_reserving(engine: Arc<dyn Engine>, driver: Driver, reserve: Option<u64>) -> Arc<Self> {
        let on_thread = matches!(driver, Driver::Thread);
        let writer = Writer::new(engine.clone(), if on_thread { SPACE_INTERVAL } else { Duration::ZERO }, reserve);
        let thread = match driver {
            Driver::Thread => {
                let writer = writer.clone();
                let thread = std::thread::Builder::new().name("disk-writer".to_owned()).spawn(move || writer.run_on_thread());
                Some(thread.expect("a host starts with enough resources for one thread"))
            }
            Driver::Task { sync_delay } => {
                tokio::spawn(writer.clone().run_as_task(sync_delay));
                None
            }
        };
        Arc::new(Self { engine, writer, open: Arc::default(), thread: Mutex::new(thread), on_thread, held_bytes: Arc::default() })
    }

    /// Reports the duration of each synced write from now on. Only the first observer counts.
    pub fn observe_syncs(&self, observer: impl Fn(Duration) + Send + Sync + 'static) {
        self.writer.sync_observer.get_or_init(|| Box::new(observer));
    }

    /// Never waits for the disk.
    pub fn latency(&self) -> Latency {
        self.writer.stopwatch.read()
    }

    /// Queues a sync without data, so that [`latency`](Self::latency) also knows an idle disk.
    pub fn probe(&self) {
        self.submit(Vec::new(), Durability::Synced, None);
    }

    /// The size and free space of the file system. `None` if they are unreadable.
    pub fn space(&self) -> Option<crate::Space> {
        self.engine.space().ok()
    }

    /// Writes other than deletes are refused when fewer bytes are free.
    pub fn reserve(&self) -> u64 {
        self.writer.reserve()
    }

    /// Opens a group's part of the disk. A group is open at most once.
    pub fn group(self: &Arc<Self>, id: &GroupId, key: DataKey, expect: Expect) -> Result<GroupDisk, OpenGroupError> {
        if !self.open.lock().insert(id.clone()) {
            return Err(OpenGroupError::AlreadyOpen);
        }
        // The name is given back when the `GroupDisk` is dropped, which a failed opening does as well.
        group_disk::open(self.clone(), id.clone(), key, expect)
    }

    /// Waits until all writes queued so far have reached the engine or failed. Opening a group that was just closed must wait for this.
    pub async fn drain(&self) {
        let (tx, rx) = tokio::sync::oneshot::channel();
        self.submit(Vec::new(), Durability::Unsynced, Some(Box::new(move |result| drop(tx.send(result)))));
        // A failure shows in the next write.
        let _ = rx.await;
    }

    /// Every group that has something on this disk.
    pub fn groups(&self) -> Result<Vec<GroupId>, DiskError> {
        let mut groups = Vec::new();
        self.engine.scan(Family::Meta, &[], &[0xff], &mut |key, _| {
            if let Some(group) = GroupId::of_key(key)
                && groups.last() != Some(&group)
            {
                groups.push(group);
            }
            std::ops::ControlFlow::Continue(())
        })?;
        Ok(groups)
    }

    /// Deletes everything a group has on this disk, and calls `done` when that is durable. The group must be closed. Unless space is low, sealed
    /// bytes that share files with larger neighbours stay until a compaction, so the caller must destroy the wrapped copies of the data key.
    pub fn destroy(&self, id: &GroupId, done: Done) {
        if !self.open.lock().insert(id.clone()) {
            return done(Err(DiskError::Corrupt(format!("{id} is still open"))));
        }
        // The engine may delete the range a second time.
        let reserved = Reserved { id: id.clone(), open: self.open.clone() };
        let done = move |result: Result<(), DiskError>| {
            drop(reserved);
            done(result);
        };
        let prefix = id.prefix();
        let (from, to) = (prefix.clone(), group_disk::after(&prefix));
        let ops = Family::ALL.map(|family| Op::DeleteRange { family, from: from.clone(), to: to.clone() }).to_vec();
        let engine = self.engine.clone();
        let needs_space = self.is_low_on_space();
        let reclaim = move || if needs_space { engine.reclaim(&[(from, to)]) } else { engine.discard(&from, &to) }.map_err(DiskError::from);
        let on_thread = self.on_thread;
        let then: Done = Box::new(move |deleted| match deleted {
            Err(error) => done(Err(error)),
            Ok(()) if !on_thread => done(reclaim()),
            Ok(()) => {
                // Compaction would hold up every group's writes if it ran on the writer.
                let spawned = std::thread::Builder::new().name("disk-reclaim".to_owned()).spawn(move || done(reclaim()));
                if let Err(error) = spawned {
                    tracing::warn!(%error, "failed to start compaction; the deleted replica's space is reclaimed later");
                }
            }
        });
        self.submit(ops, Durability::Synced, Some(then));
    }

    /// Whether less than the reserve of the disk is free, max(5 %, 1 GiB) unless it was opened with another: writes are refused, deletes and reads go on.
    pub fn is_low_on_space(&self) -> bool {
        self.pressure() != DiskPressure::None
    }

    /// Measured at most once a second.
    pub fn pressure(&self) -> DiskPressure {
        self.writer.pressure()
    }

    /// Makes the next question about space look at the file system.
    pub fn refresh_space(&self) {
        self.writer.refresh_space();
    }

    /// The size of the writes that wait for the engine, over all groups.
    pub fn queued_bytes(&self) -> usize {
        self.writer.queued_bytes()
    }

    /// What other hosts need to recognise an earlier copy of this disk.
    pub fn progress(&self) -> Option<Progress> {
        self.engine.progress()
    }

    /// The size of the memtables.
    pub fn buffered_bytes(&self) -> u64 {
        self.engine.buffered_bytes()
    }

    /// Writes the memtables to table files, which frees their memory. It blocks.
    pub fn flush_buffers(&self) -> Result<(), DiskError> {
        Ok(self.engine.flush_buffers()?)
    }

    /// Whether a write failed. Nothing is written any more: the process must open the disk again.
    pub fn has_failed(&self) -> bool {
        self.writer.is_poisoned()
    }

    /// Writes what waits, then stops. Later writes are refused.
    pub fn close(&self) {
        self.writer.close();
        if let Some(thread) = self.thread.lock().take()
            && thread.thread().id() != std::thread::current().id()
        {
            // A writer that panicked has nothing left to write.
            let _ = thread.join();
        }
    }

    pub(crate) fn engine(&self) -> &dyn Engine {
        &*self.engine
    }

    pub(crate) fn submit(&self, ops: Vec<Op>, durability: Durability, done: Option<Done>) {
        self.writer.submit(Job { ops, durability, done });
    }

    pub(crate) fn defer(&self, op: Op) {
        self.writer.defer(op);
    }

    pub(crate) fn hold(&self, bytes: usize) -> HeldShare {
        self.held_bytes.fetch_add(bytes, Ordering::Relaxed);
        HeldShare { bytes, total: self.held_bytes.clone() }
    }

    pub(crate) fn holds_too_much(&self) -> bool {
        self.held_bytes.load(Ordering::Relaxed) as u64 > self.writer.reserve() / HELD_FRACTION
    }

    pub(crate) fn closed(&self, id: &GroupId) {
        self.open.lock().remove(id);
    }
}

impl Drop for HostDisk {
    fn drop(&mut self) {
        self.close();
    }
}

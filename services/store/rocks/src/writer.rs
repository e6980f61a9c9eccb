//! The one writer of a host: whatever all groups want written by the time it looks becomes one batch and at most one sync.
//!
//! ```text
//! group 1 --append--> |       |
//! group 2 --state---> | queue | --> all that waits, merged --> engine.write(one batch, synced if any job asks) --> callbacks
//! group 3 --vote----> |       |
//! ```
//!
//! While a sync runs the next jobs gather, so the batch grows with the load and nobody waits for a timer. The queue has no bound of its own:
//! while it is long, leaders refuse proposals and followers refuse entries.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex};

use crate::engine::{DiskPressure, Durability, Engine, EngineError, Op};
use crate::latency::Stopwatch;

/// Called once, when the job is as durable as it asked, or has failed.
pub type Done = Box<dyn FnOnce(Result<(), DiskError>) + Send>;

/// One batch's size at most, so that a burst of large values does not delay the small writes behind it by more than a few milliseconds.
const MAX_BATCH_BYTES: usize = 8 << 20;

/// The reserve is the larger of this and a twentieth of the disk.
const RESERVE_BYTES: u64 = 1 << 30;
const RESERVE_FRACTION: u64 = 20;
/// Pressure is critical below half the reserve or this, whichever is less: room to flush all memtables and compact them.
const CRITICAL_BYTES: u64 = 512 << 20;

#[derive(Clone, Debug, thiserror::Error)]
pub enum DiskError {
    #[error(transparent)]
    Engine(#[from] EngineError),
    /// A failed sync leaves it open what is on disk, so nothing is written after one until the disk is opened again.
    #[error("an earlier disk write failed; restart the host")]
    Poisoned,
    #[error("the disk is closed")]
    Closed,
    #[error("{0}")]
    Corrupt(String),
}

pub(crate) struct Job {
    pub ops: Vec<Op>,
    pub durability: Durability,
    pub done: Option<Done>,
}

impl Job {
    fn size(&self) -> usize {
        self.ops.iter().map(Op::size).sum()
    }
}

/// What drives the writer.
pub enum Driver {
    /// A thread of its own; the engine's sync blocks it.
    Thread,
    /// A task on the current tokio runtime, for engines that never block. `sync_delay` is waited for before each synced write.
    Task { sync_delay: Box<dyn Fn() -> Duration + Send + Sync> },
}

pub(crate) struct Writer {
    engine: Arc<dyn Engine>,
    queue: Mutex<Queue>,
    ready: Condvar,
    notify: tokio::sync::Notify,
    space: Mutex<SpaceCheck>,
    /// Receives the duration of each synced write.
    pub sync_observer: OnceLock<Box<dyn Fn(Duration) + Send + Sync>>,
    pub stopwatch: Stopwatch,
}

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Job>,
    bytes: usize,
    /// Changes that wait for the next job.
    deferred: Vec<Op>,
    closed: bool,
    poisoned: bool,
}

struct SpaceCheck {
    interval: Duration,
    looked: Option<Instant>,
    pressure: DiskPressure,
    /// Bytes; `None` for the usual share of the disk.
    reserve: Option<u64>,
}

impl Writer {
    /// `space_interval`: how long an answer about free space holds. `reserve`: bytes that stay free, if not the usual share.
    pub fn new(engine: Arc<dyn Engine>, space_interval: Duration, reserve: Option<u64>) -> Arc<Self> {
        let space = Mutex::new(SpaceCheck { interval: space_interval, looked: None, pressure: DiskPressure::None, reserve });
        Arc::new(Self {
            engine,
            queue: Mutex::default(),
            ready: Condvar::new(),
            notify: tokio::sync::Notify::new(),
            space,
            sync_observer: OnceLock::new(),
            stopwatch: Stopwatch::default(),
        })
    }

    pub fn submit(&self, mut job: Job) {
        let refused = {
            let mut queue = self.queue.lock();
            if queue.closed {
                Some((job, DiskError::Closed))
            } else if queue.poisoned {
                Some((job, DiskError::Poisoned))
            } else {
                job.ops.splice(..0, queue.deferred.drain(..));
                queue.bytes += job.size();
                queue.jobs.push_back(job);
                None
            }
        };
        match refused {
            Some((job, error)) => finish(job.done, Err(error)),
            None => {
                self.ready.notify_one();
                self.notify.notify_one();
            }
        }
    }

    /// Writes `op` ahead of the next job, which saves a wake-up and a system call. It is lost if no job follows.
    pub fn defer(&self, op: Op) {
        let mut queue = self.queue.lock();
        if !queue.closed && !queue.poisoned {
            queue.deferred.push(op);
        }
    }

    /// Takes no more jobs; what waits is still written.
    pub fn close(&self) {
        self.queue.lock().closed = true;
        self.ready.notify_one();
        self.notify.notify_one();
    }

    pub fn queued_bytes(&self) -> usize {
        self.queue.lock().bytes
    }

    pub fn is_poisoned(&self) -> bool {
        self.queue.lock().poisoned
    }

    pub fn pressure(&self) -> DiskPressure {
        let mut check = self.space.lock();
        if check.looked.is_none_or(|looked| looked.elapsed() >= check.interval) {
            check.looked = Some(Instant::now());
            // An unreadable file system is not proof of a full one.
            let reserve = |total: u64| check.reserve.unwrap_or(default_reserve(total));
            check.pressure = match self.engine.space() {
                Ok(space) if space.free < CRITICAL_BYTES.min(reserve(space.total) / 2) => DiskPressure::Critical,
                Ok(space) if space.free < reserve(space.total) => DiskPressure::Low,
                _ => DiskPressure::None,
            };
        }
        check.pressure
    }

    /// The bytes that stay free. Zero if the disk's size is needed and unreadable.
    pub fn reserve(&self) -> u64 {
        let given = self.space.lock().reserve;
        given.or_else(|| self.engine.space().ok().map(|space| default_reserve(space.total))).unwrap_or(0)
    }

    /// Looks at the free space anew, whenever it was looked at last.
    pub fn refresh_space(&self) {
        self.space.lock().looked = None;
    }

    pub fn run_on_thread(self: Arc<Self>) {
        loop {
            let batch = {
                let mut queue = self.queue.lock();
                while queue.jobs.is_empty() && !queue.closed {
                    self.ready.wait(&mut queue);
                }
                take_batch(&mut queue)
            };
            if batch.is_empty() {
                return;
            }
            self.stopwatch.start();
            self.commit(batch);
        }
    }

    pub async fn run_as_task(self: Arc<Self>, sync_delay: Box<dyn Fn() -> Duration + Send + Sync>) {
        loop {
            let batch = {
                let mut queue = self.queue.lock();
                if queue.jobs.is_empty() && queue.closed {
                    return;
                }
                take_batch(&mut queue)
            };
            if batch.is_empty() {
                self.notify.notified().await;
                continue;
            }
            self.stopwatch.start();
            let delay = sync_delay();
            if !delay.is_zero() && batch.iter().any(|job| job.durability == Durability::Synced) {
                tokio::time::sleep(delay).await;
            }
            self.commit(batch);
        }
    }

    fn commit(&self, batch: Vec<Job>) {
        let durability = batch.iter().map(|job| job.durability).max().unwrap_or(Durability::Unsynced);
        let mut ops = Vec::with_capacity(batch.iter().map(|job| job.ops.len()).sum());
        let mut waiting = Vec::with_capacity(batch.len());
        for job in batch {
            ops.extend(job.ops);
            waiting.push(job.done);
        }
        let timed = self.sync_observer.get().filter(|_| durability == Durability::Synced).map(|observe| (observe, Instant::now()));
        let result = if self.is_poisoned() { Err(DiskError::Poisoned) } else { self.engine.write(ops, durability).map_err(DiskError::from) };
        self.stopwatch.stop(durability);
        if let Some((observe, began)) = timed {
            observe(began.elapsed());
        }
        if let Err(error) = &result {
            let mut queue = self.queue.lock();
            if !queue.poisoned {
                tracing::error!(%error, "disk write failed; refusing further writes until the host restarts");
            }
            queue.poisoned = true;
        }
        for done in waiting {
            finish(done, result.clone());
        }
    }
}

/// The bytes that stay free on a disk of `total` bytes.
pub(crate) fn default_reserve(total: u64) -> u64 {
    RESERVE_BYTES.max(total / RESERVE_FRACTION)
}

fn finish(done: Option<Done>, result: Result<(), DiskError>) {
    if let Some(done) = done {
        done(result);
    }
}

fn take_batch(queue: &mut Queue) -> Vec<Job> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    while let Some(job) = queue.jobs.front() {
        let size = job.size();
        bytes += size;
        if bytes > MAX_BATCH_BYTES && !batch.is_empty() {
            break;
        }
        queue.bytes -= size;
        batch.extend(queue.jobs.pop_front());
    }
    batch
}

//! A replica's part: keeps events on its disk until the leader reports that they are in the bucket.
//!
//! ```text
//! append ─▶ memory ─20 ms─▶ file ─1 s─▶ synced
//!                            └─ each second ─▶ Link ─▶ acknowledged ─▶ deleted
//! ```
//!
//! An event that can be rebuilt stays in memory for up to 200 ms.
//!
//! A marker file exists while the spool is in use. A process that finds it records a crash, so the first request after an idle period waits for
//! the marker. An idle spool has no marker, no task and one empty file: killing its host loses nothing, and records nothing.

mod disk;
mod sender;
mod state;
mod writer;

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::Notify;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::{Stop, Tasks};

pub use self::disk::{Disk, Folder};
use self::state::State;
use crate::record::Record;
use crate::{Keys, LogId, Timing};

pub const CLUSTER_SPOOL_BYTES: u64 = 256 << 20;
pub const ACCOUNT_SPOOL_BYTES: u64 = 16 << 20;

/// The way to the current leader.
#[async_trait]
pub trait Link: Send + Sync + 'static {
    /// One attempt to call [`crate::Sequencer::receive`].
    async fn send(&self, batch: Bytes) -> Result<Bytes, String>;
}

pub struct SpoolParts {
    pub disk: Arc<dyn Disk>,
    pub log: LogId,
    /// As in [`crate::Lead::replicas`].
    pub replica: String,
    pub keys: Keys,
    /// The bytes that may wait for the bucket.
    pub limit: u64,
    pub link: Arc<dyn Link>,
    pub clock: Arc<dyn Clock>,
    pub timing: Timing,
    /// The spool closes when they are told to stop.
    pub tasks: Tasks,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpoolError {
    #[error("the audit spool is full")]
    Full,
    #[error("the audit event is larger than 1 MiB")]
    TooLarge,
    #[error("failed to write the audit spool: {0}")]
    Disk(String),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SpoolStatus {
    /// Not yet in the bucket.
    pub bytes: u64,
    /// Events since the spool was opened.
    pub dropped: u64,
    /// When the oldest record that is not in the bucket was written.
    pub waiting_since: Option<Timestamp>,
    /// Of the disk, the link or the leader's bucket.
    pub error: Option<String>,
}

/// Cheap to clone. A folder must have only one at a time.
#[derive(Clone)]
pub struct Spool {
    shared: Arc<Shared>,
    tasks: Tasks,
}

struct Shared {
    disk: Arc<dyn Disk>,
    log: LogId,
    replica: String,
    keys: Keys,
    link: Arc<dyn Link>,
    clock: Arc<dyn Clock>,
    timing: Timing,
    state: Mutex<State>,
    /// Wakes the writer.
    work: Notify,
    /// Wakes all that wait for a condition.
    changed: Notify,
}

/// Counts a caller of [`Spool::drained`].
struct Draining<'a>(&'a Shared);

/// Fails all callers if the task is aborted or gives up. The marker then stays, so the next process records the loss.
struct Running(Option<Arc<Shared>>);

impl Spool {
    /// Starts to send what an earlier process has left, and records a loss if that process did not close the spool.
    pub fn open(parts: SpoolParts) -> BoxFuture<'static, std::io::Result<Self>> {
        Box::pin(async move {
            let SpoolParts { disk, log, replica, keys, limit, link, clock, timing, tasks } = parts;
            let state = Mutex::new(State::new(limit, timing.rest_after, rand::random::<u64>().max(1)));
            let shared = Shared { disk, log, replica, keys, link, clock, timing, state, work: Notify::new(), changed: Notify::new() };
            shared.recover().await?;
            let spool = Self { shared: Arc::new(shared), tasks };
            spool.update(|_| ());
            Ok(spool)
        })
    }

    /// Whether a request may run without awaiting [`Self::ready`]. Keeps the spool open for the request's event.
    pub fn is_ready(&self) -> bool {
        let mut state = self.shared.state.lock();
        state.is_used = true;
        state.is_ready()
    }

    /// Waits while too much is in memory, and until an idle spool has opened. It does not wait for a disk that fails, or for the bucket.
    pub async fn ready(&self) {
        loop {
            let changed = self.shared.changed.notified();
            self.update(|state| state.wants_open |= state.marker.is_none());
            if self.is_ready() {
                return;
            }
            changed.await;
        }
    }

    /// Never waits. An event that it refuses is counted in a loss.
    pub fn append(&self, time: Timestamp, line: &[u8]) -> Result<(), SpoolError> {
        self.enqueue(time, line, false)
    }

    /// Like [`Self::append`], for an event that can be rebuilt if the process is killed. It may stay in memory for 200 ms.
    pub fn append_recoverable(&self, time: Timestamp, line: &[u8]) -> Result<(), SpoolError> {
        self.enqueue(time, line, true)
    }

    /// Counts an event that the caller has dropped.
    pub fn count_lost(&self, time: Timestamp) {
        self.update(|state| state.count_lost(time));
    }

    /// Also true while the disk fails.
    pub fn is_full(&self) -> bool {
        self.shared.state.lock().is_full()
    }

    /// Whether it is closed, has no task, and the bucket has all its events. Its files are then empty.
    pub fn is_idle(&self) -> bool {
        let state = self.shared.state.lock();
        !state.is_running && !state.is_open() && state.bytes() == 0
    }

    /// Waits until all events so far survive a power cut. Callers share one sync (group commit).
    pub async fn synced(&self) -> Result<(), SpoolError> {
        let wanted = self.update(|state| {
            state.wanted_synced = state.appended;
            state.appended
        });
        self.shared.until_on_disk(|state| state.synced >= wanted).await
    }

    /// Syncs everything and removes the marker, so that the next process records no crash. A later event opens the spool again.
    pub async fn close(&self) -> Result<(), SpoolError> {
        self.update(|state| state.wants_close = state.is_open());
        self.shared.until_on_disk(State::has_closed).await
    }

    /// Tells the leader that this replica sends nothing more, so that its departure is not a loss. Await [`Self::drained`] afterwards.
    pub fn retire(&self) {
        self.update(|state| {
            state.record_dropped();
            state.push(Record::Retired);
        });
    }

    /// Closes the spool, and waits until all events so far are in the bucket. The leader cuts a segment at once. It waits for as long as that fails.
    pub async fn drained(&self) {
        self.shared.state.lock().draining += 1;
        let _draining = Draining(&self.shared);
        self.shared.changed.notify_waiters();
        self.update(|state| state.wants_close = state.is_open());
        self.shared.until(State::has_closed).await;
        let end = self.shared.state.lock().files.iter().rfind(|file| file.length > 0).map_or(0, |file| file.position(file.length));
        self.shared.until(|state| state.acknowledged >= end).await;
    }

    pub fn status(&self) -> SpoolStatus {
        let state = self.shared.state.lock();
        let disk_error = state.disk_error.clone().map(|error| SpoolError::Disk(error).to_string());
        let link_error = state.link_error.clone().filter(|_| state.has_unacknowledged());
        let waiting_since = state.waiting.front().map(|(_, since)| *since);
        SpoolStatus { bytes: state.bytes(), dropped: state.dropped, waiting_since, error: disk_error.or(link_error) }
    }

    fn enqueue(&self, time: Timestamp, line: &[u8], is_recoverable: bool) -> Result<(), SpoolError> {
        let mut state = self.shared.state.lock();
        let was_waiting = state.is_waiting_to_write();
        let appended = state.append(time, line, is_recoverable);
        // Most events join others, for which the writer has set its timer.
        let is_news = !(was_waiting && state.is_waiting_to_write());
        drop(state);
        if is_news {
            self.update(|_| ());
        }
        appended
    }

    /// Wakes the task, or starts it if there is work.
    fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.shared.state.lock();
        let result = change(&mut state);
        let has_work = state.is_open() || (state.has_unacknowledged() && !state.is_stopping);
        let must_start = has_work && !std::mem::replace(&mut state.is_running, true);
        drop(state);
        if must_start {
            self.tasks.spawn("audit spool", Running(Some(Arc::clone(&self.shared))).run(self.tasks.stop_signal()));
        } else {
            self.shared.work.notify_one();
        }
        result
    }
}

impl Shared {
    async fn until(&self, condition: impl Fn(&State) -> bool) {
        loop {
            let changed = self.changed.notified();
            if condition(&self.state.lock()) {
                return;
            }
            changed.await;
        }
    }

    async fn until_on_disk(&self, condition: impl Fn(&State) -> bool) -> Result<(), SpoolError> {
        self.until(|state| state.disk_error.is_some() || condition(state)).await;
        self.state.lock().disk_error.clone().map_or(Ok(()), |error| Err(SpoolError::Disk(error)))
    }
}

impl Running {
    async fn run(mut self, mut stop: Stop) {
        let Some(shared) = self.0.clone() else { return };
        let send = async {
            stop.or(shared.send_all()).await;
            shared.state.lock().is_stopping = true;
            shared.work.notify_one();
            std::future::pending::<()>().await;
        };
        tokio::select! {
            biased;
            is_done = shared.write_all() => drop(self.0.take_if(|_| is_done)),
            () = send => {}
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(shared) = &self.0 {
            shared.state.lock().disk_error.get_or_insert_with(|| "the replica has stopped".to_owned());
            shared.changed.notify_waiters();
        }
    }
}

impl Drop for Draining<'_> {
    fn drop(&mut self) {
        self.0.state.lock().draining -= 1;
    }
}

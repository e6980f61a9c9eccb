//! The delivery of one log: a worker for each destination that it feeds, and a saver of their positions.
//!
//! Workers share nothing but the positions, so a destination that hangs holds up only itself. They wake when the log has grown or the
//! destinations have changed. A new leader's workers read once from the saved positions, which delivers what is pending in an idle cluster.

mod batch_size;
mod positions;
#[cfg(test)]
mod tests;
mod worker;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{OnceCell, watch};
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_kinds::fleet::destinations::{Destination, Destinations};
use wheelhouse_runtime::boxed::BoxFuture;

use self::positions::Positions;
use self::worker::Worker;
use crate::event::Source;
use crate::outlet::Outlet;

/// A new leader repeats the events of at most this time.
const SAVE_AFTER: Duration = Duration::from_secs(30);
/// A leader's first save comes sooner. Otherwise a series of short leaderships would repeat ever more events.
const FIRST_SAVE_AFTER: Duration = Duration::from_secs(2);

/// What delivery needs of a log and its host. Errors are messages for the tenant.
#[async_trait]
pub trait Log: Send + Sync + 'static {
    fn reader(&self) -> Box<dyn Reader>;

    async fn load_positions(&self) -> Result<Option<Vec<u8>>, String>;

    async fn save_positions(&self, positions: Vec<u8>) -> Result<(), String>;

    /// Stores a Gap with the annotation [`crate::DESTINATION`].
    async fn record(&self, loss: &Loss) -> Result<(), String>;

    /// Raises or resolves the notification [`crate::FAILING`].
    async fn notify(&self, destination: &str, is_firing: bool, message: &str) -> Result<(), String>;

    fn outlet(&self, destination: &Destination) -> Result<Arc<Outlet>, String>;
}

/// Reads a log forwards. It may cache, and is dropped when the log is idle.
#[async_trait]
pub trait Reader: Send {
    /// About `bytes` of the events after a sequence number. It may skip those before `since`.
    async fn page(&mut self, after: u64, since: Timestamp, bytes: usize) -> Result<Page, String>;
}

#[derive(Debug, Default)]
pub struct Page {
    /// The first and last sequence number of events before `lines` that the log no longer has.
    pub expired: Option<(u64, u64)>,
    /// With their sequence numbers.
    pub lines: Vec<(u64, Vec<u8>)>,
    /// Where the next page starts.
    pub after: u64,
    pub is_last: bool,
}

/// Events that a destination will never receive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    pub destination: String,
    pub message: String,
    /// If the number is known.
    pub events: Option<u64>,
}

/// The state of one destination in one log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Progress {
    /// The time of the oldest event that is known to wait.
    pub oldest: Option<Timestamp>,
    /// When the destination last accepted events from this leader.
    pub delivered: Option<Timestamp>,
    /// Of the last attempt.
    pub error: Option<String>,
}

/// A destination's id and generation.
type Key = (String, u32);

#[derive(Default)]
struct State {
    name: String,
    progress: Progress,
    /// The value of `Delivery::wakes` before the worker last reached the end of the log.
    caught_up: Option<u64>,
    is_retrying: bool,
    /// The destination failed its last request. A failure of the log does not count.
    is_down: bool,
}

pub struct Delivery {
    source: Source,
    log: Box<dyn Log>,
    destinations: watch::Receiver<Arc<Destinations>>,
    clock: Arc<dyn Clock>,
    /// Counts the times that the log has grown.
    wakes: watch::Sender<u64>,
    /// The value of `wakes` when the last wait began.
    awaited: AtomicU64,
    /// Has an entry for each running worker.
    states: watch::Sender<BTreeMap<Key, State>>,
    /// Loaded by the first worker.
    positions: OnceCell<Mutex<Positions>>,
    is_unsaved: watch::Sender<bool>,
}

impl Delivery {
    pub fn new(source: Source, log: Box<dyn Log>, destinations: watch::Receiver<Arc<Destinations>>, clock: Arc<dyn Clock>) -> Self {
        let (wakes, awaited, states, is_unsaved) = Default::default();
        Self { source, log, destinations, clock, wakes, awaited, states, positions: OnceCell::new(), is_unsaved }
    }

    pub fn source(&self) -> &Source {
        &self.source
    }

    /// Reports that the log has grown.
    pub fn wake(&self) {
        self.wakes.send_modify(|wakes| *wakes += 1);
    }

    /// Delivers until it is dropped.
    pub fn run(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let saving = async {
                let (mut is_unsaved, mut pause) = (self.is_unsaved.subscribe(), FIRST_SAVE_AFTER);
                while is_unsaved.wait_for(|is_unsaved| *is_unsaved).await.is_ok() {
                    tokio::time::sleep(std::mem::replace(&mut pause, SAVE_AFTER)).await;
                    self.save().await;
                }
            };
            tokio::join!(self.supervise(), saving);
        })
    }

    /// Waits until each destination has received the whole log, or has failed.
    pub async fn until_attempted(&self) {
        let wake = self.begin_wait();
        self.until(|state| state.caught_up >= Some(wake) || state.is_retrying).await;
    }

    /// Waits until each destination has received the whole log. After `limit`, it stops waiting for those that are down, but not for those
    /// that are held up by the bucket or by other logs.
    pub async fn until_delivered(&self, limit: Duration) {
        let wake = self.begin_wait();
        if tokio::time::timeout(limit, self.until(|state| state.caught_up >= Some(wake))).await.is_err() {
            self.until(|state| state.caught_up >= Some(wake) || state.is_down).await;
        }
    }

    /// The names of the destinations that have not reached the end of the log since the last wait for them began.
    pub fn behind(&self) -> Vec<String> {
        let wake = self.awaited.load(Ordering::Relaxed);
        self.states.borrow().values().filter(|state| state.caught_up < Some(wake)).map(|state| state.name.clone()).collect()
    }

    /// Saves the positions if they have moved. A failure is retried by [`Self::run`].
    pub async fn save(&self) {
        let Some(positions) = self.positions.get() else { return };
        if !self.is_unsaved.send_replace(false) {
            return;
        }
        let bytes = {
            let (listed, mut positions) = (self.listed(), positions.lock());
            positions.retain_for(&listed.spec.destinations);
            serde_json::json!(*positions).to_string().into_bytes()
        };
        if let Err(error) = self.log.save_positions(bytes).await {
            tracing::debug!(log = %self.source.log, %error, "failed to save the positions of destinations; retrying");
            self.is_unsaved.send_replace(true);
        }
    }

    /// By the id and the generation of each destination that the log feeds.
    pub fn progress(&self) -> Vec<(String, u32, Progress)> {
        self.states.borrow().iter().map(|((id, generation), state)| (id.clone(), *generation, state.progress.clone())).collect()
    }

    /// Makes every worker read to the end of the log. Returns the value of `caught_up` that shows it.
    fn begin_wait(&self) -> u64 {
        self.wake();
        let wake = *self.wakes.borrow();
        self.awaited.store(wake, Ordering::Relaxed);
        wake
    }

    async fn until(&self, is_done: impl Fn(&State) -> bool) {
        let is_over = |states: &BTreeMap<Key, State>| {
            let have_started = self.wanted().iter().all(|destination| states.contains_key(&key_of(destination)));
            have_started && states.values().all(&is_done)
        };
        let mut states = self.states.subscribe();
        let _ = states.wait_for(is_over).await;
    }

    /// Starts a worker for each new destination. Workers end by themselves.
    async fn supervise(&self) {
        let (mut changes, mut workers) = (self.destinations.clone(), FuturesUnordered::new());
        // Left by an earlier run that was dropped.
        self.states.send_modify(BTreeMap::clear);
        loop {
            changes.mark_unchanged();
            for destination in self.wanted() {
                let key = key_of(&destination);
                if !self.states.borrow().contains_key(&key) {
                    self.states.send_modify(|states| drop(states.insert(key, State { name: destination.name.clone(), ..State::default() })));
                    workers.push(Worker::new(self, destination).run());
                }
            }
            tokio::select! {
                Ok(()) = changes.changed() => {}
                Some(()) = workers.next() => {}
                else => return,
            }
        }
    }

    fn listed(&self) -> Arc<Destinations> {
        Arc::clone(&self.destinations.borrow())
    }

    fn wanted(&self) -> Vec<Destination> {
        let (listed, now) = (self.listed(), self.clock.now());
        let is_wanted = |destination: &&Destination| self.source.feeds(destination) && destination.ends_at().is_none_or(|end| now < end);
        listed.spec.destinations.iter().filter(is_wanted).cloned().collect()
    }

    async fn positions(&self) -> Result<&Mutex<Positions>, String> {
        let load = || async {
            let bytes = self.log.load_positions().await?;
            Ok::<_, String>(Mutex::new(bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()))
        };
        self.positions.get_or_try_init(load).await
    }
}

fn key_of(destination: &Destination) -> Key {
    (destination.id.clone(), destination.generation)
}

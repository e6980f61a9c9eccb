//! Runs `delete`, `stop` and `start` in the background, so that a slow call holds up no group.
//!
//! A machine has one call at a time. The planner repeats each request until `list` shows its
//! result, so a request that meets a running call is dropped, and a failure is returned to the next.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::JoinSet;
use wheelhouse_base::Timestamp;

use super::inventory::Inventory;
use super::program::GRACE;
use super::protocol::Note;
use crate::provider::ProviderError;

/// Calls at once, for all groups together.
const AT_ONCE: usize = 16;
/// How long a request waits for its call, unless others are running.
const WAIT: Duration = Duration::from_secs(2);
/// How long a failure waits for the next request.
const MEMORY: Duration = Duration::from_secs(600);

/// A call that is queued or running.
#[derive(Clone)]
pub(super) struct Call {
    pub verb: &'static str,
    pub since: Timestamp,
    /// The note that `stop` stores.
    pub note: Option<Note>,
}

#[derive(Default)]
struct State {
    running: BTreeMap<String, Call>,
    failures: BTreeMap<(String, &'static str), (Timestamp, ProviderError)>,
}

/// Dropping it interrupts the calls.
pub(super) struct Calls {
    inventory: Arc<Inventory>,
    state: Arc<Mutex<State>>,
    turns: Arc<Semaphore>,
    tasks: Mutex<JoinSet<()>>,
}

impl Calls {
    pub fn new(inventory: Arc<Inventory>) -> Self {
        Self { inventory, state: Arc::default(), turns: Arc::new(Semaphore::new(AT_ONCE)), tasks: Mutex::default() }
    }

    /// `Ok` means that the call has succeeded or is under way.
    pub async fn request(&self, verb: &'static str, name: &str, note: Option<Note>) -> Result<(), ProviderError> {
        let key = (name.to_owned(), verb);
        if let Some(ended) = self.spawn(name, Call { verb, since: self.inventory.clock.now(), note }) {
            let _ = tokio::time::timeout(WAIT, ended).await;
        }
        self.state.lock().failures.remove(&key).map_or(Ok(()), |(_, error)| Err(error))
    }

    /// Starts the call if it may run. Returns its end if it is the only one.
    fn spawn(&self, name: &str, call: Call) -> Option<oneshot::Receiver<()>> {
        let (name, verb) = (name.to_owned(), call.verb);
        let mut known = self.state.lock();
        known.failures.retain(|_, (at, _)| call.since.since(*at) < MEMORY);
        if known.running.contains_key(&name) || known.failures.contains_key(&(name.clone(), verb)) {
            return None;
        }
        let input = call.note.as_ref().map_or_else(|| json!({"name": name}), Note::stop_request);
        known.running.insert(name.clone(), call);
        let (inventory, state, turns) = (Arc::clone(&self.inventory), Arc::clone(&self.state), Arc::clone(&self.turns));
        let (sender, ended) = oneshot::channel();
        let mut tasks = self.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            let _turn = turns.acquire().await;
            let result = inventory.change(verb, &input).await;
            let mut state = state.lock();
            state.running.remove(&name);
            if let Err(error) = result {
                tracing::warn!(machine = name, %error, "failed to change a machine");
                state.failures.insert((name, verb), (inventory.clock.now(), error));
            }
            let _ = sender.send(());
        });
        (known.running.len() == 1).then_some(ended)
    }

    /// The calls that have not ended, by machine.
    pub fn running(&self) -> BTreeMap<String, Call> {
        self.state.lock().running.clone()
    }

    /// Interrupts the calls that still run after `timeout`.
    pub async fn wind_down(&self, timeout: Duration) {
        let mut tasks = std::mem::take(&mut *self.tasks.lock());
        if tokio::time::timeout(timeout, async { while tasks.join_next().await.is_some() {} }).await.is_err() {
            tasks.shutdown().await;
            tokio::time::sleep(GRACE).await;
        }
        *self.state.lock() = State::default();
    }
}

//! A cluster's CPU, memory and request counts over the last day, one sample a minute, served at [`PATH`].
//!
//! ```text
//! request counter, kubelet summaries ─▶ pending (this replica's memory) ─▶ ring of 97 blocks in the cluster's store
//! ```
//!
//! The ring is outside `/registry/`, so no list, watch or controller sees it. Every replica adds its own requests to it, and the leader adds
//! CPU and memory. The host decides when to sample and when to flush.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot, Txn};
use wheelhouse_store::{CommitError, Store};

use crate::frozen;

/// The non-resource URL of the history.
pub const PATH: &str = "/wheelhouse/usage";
/// Prefix of the ring's keys.
pub const KEY_PREFIX: &str = "/wheelhouse/usage/";

const DAY_MINUTES: i64 = 24 * 60;
/// Keeps a write under 1 KiB and the ring under a hundred keys.
const BLOCK_MINUTES: i64 = 15;
/// A full day, plus the block that is being filled.
const BLOCKS: i64 = DAY_MINUTES / BLOCK_MINUTES + 1;
/// Only a cluster's replicas conflict, and there are at most five.
const FLUSH_ATTEMPTS: usize = 5;

/// Totals over the nodes that answered: millicores used and allocatable, then MiB used and allocatable.
pub type NodeTotals = [u32; 4];

/// Requests and node totals of one minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Sample(u32, Option<NodeTotals>);

/// Keyed by minutes since the Unix epoch. A block is stored as this map's JSON.
type Samples = BTreeMap<i64, Sample>;

/// The samples that one replica has not stored yet.
#[derive(Default)]
pub struct UsageHistory {
    requests: AtomicU32,
    pending: Mutex<Samples>,
}

impl UsageHistory {
    /// Counts a request, unless it is anonymous or the service itself sent it.
    pub fn count_request(&self, user: &str) {
        if user != "system:anonymous" && !user.starts_with("wheelhouse:") {
            self.requests.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Adds `nodes`, and the requests counted since the last call, to the sample of `minute`.
    pub fn record(&self, minute: i64, nodes: Option<NodeTotals>) {
        let sample = Sample(self.requests.swap(0, Ordering::Relaxed), nodes);
        if sample != Sample::default() {
            let mut pending = self.pending.lock();
            add(&mut pending, minute, sample);
            pending.retain(|at, _| (minute - DAY_MINUTES + 1..=minute).contains(at));
        }
    }

    /// Adds the pending samples to the ring. They stay pending if the write certainly failed. Must not run concurrently with `record`.
    pub async fn flush(&self, store: &dyn Store) {
        let pending = self.pending.lock().clone();
        if pending.is_empty() {
            return;
        }
        for _ in 0..FLUSH_ATTEMPTS {
            let Ok(snapshot) = store.barrier().await else { return };
            if frozen::is_frozen(&snapshot) {
                return;
            }
            match store.commit(Command::Txn { txn: frozen::unless_frozen(transaction(&snapshot, &pending)), fence: None }).await {
                Ok(Outcome::Txn(outcome)) if !outcome.succeeded => {}
                // Retrying after an unknown outcome could count the requests twice.
                Ok(_) | Err(CommitError::Unknown(_)) => return self.pending.lock().clear(),
                Err(error) => return tracing::debug!(%error, "failed to store usage samples"),
            }
        }
    }

    /// The body of [`PATH`]. The full history is one replica's `stored` plus every replica's `pending`.
    pub fn report(&self, snapshot: &Snapshot) -> Value {
        let stored: Samples = snapshot.records(&KeyRange::prefix(KEY_PREFIX)).flat_map(|record| decode(&record.value)).collect();
        json!({"stored": stored, "pending": *self.pending.lock()})
    }
}

fn add(samples: &mut Samples, minute: i64, Sample(requests, nodes): Sample) {
    let sum = samples.entry(minute).or_default();
    *sum = Sample(sum.0.saturating_add(requests), nodes.or(sum.1));
}

fn decode(block: &[u8]) -> Samples {
    serde_json::from_slice(block).unwrap_or_default()
}

/// Merges `pending` into its blocks, provided that no other replica has changed them since `snapshot`.
fn transaction(snapshot: &Snapshot, pending: &Samples) -> Txn {
    let mut blocks: Vec<i64> = pending.keys().map(|minute| minute / BLOCK_MINUTES).collect();
    blocks.dedup();
    let mut txn = Txn::default();
    for block in blocks {
        let minutes = block * BLOCK_MINUTES..(block + 1) * BLOCK_MINUTES;
        let key = format!("{KEY_PREFIX}{:02}", block % BLOCKS);
        let record = snapshot.get(key.as_bytes());
        let mut samples = record.map(|record| decode(&record.value)).unwrap_or_default();
        if samples.keys().any(|minute| *minute >= minutes.end) {
            // The ring has wrapped around since these samples were taken.
            continue;
        }
        samples.retain(|minute, _| minutes.contains(minute));
        pending.range(minutes).for_each(|(minute, sample)| add(&mut samples, *minute, *sample));
        txn = txn.if_mod_revision(key.clone(), record.map_or(0, |record| record.mod_revision)).put(key, json!(samples).to_string());
    }
    txn
}

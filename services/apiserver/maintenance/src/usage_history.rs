//! A cluster's CPU, memory and request counts over the last day, one sample a minute, served at [`PATH`].
//!
//! ```text
//! request counter, kubelet summaries ─▶ pending (this replica's memory) ─▶ ring of 97 blocks in the cluster's store
//! ```
//!
//! The ring is outside `/registry/`, so no list, watch or controller sees it. Every replica adds its own requests to it, and the leader adds
//! CPU and memory. The host decides when to sample and when to flush.
//!
//! Latency, errors, pending pods and stored bytes are in a second ring, because an older build discards a block whose samples are longer than
//! its own. That ring is written only together with the first, so it causes no write.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_mvcc::{Command, KeyRange, Outcome, Snapshot, Txn};
use wheelhouse_objects::frozen;
use wheelhouse_objects::reads::linearizable;
use wheelhouse_store::{CommitError, Store};

/// The non-resource URL of the history.
pub const PATH: &str = "/wheelhouse/usage";
/// Prefix of both rings' keys.
pub const KEY_PREFIX: &str = "/wheelhouse/usage/";

const DAY_MINUTES: i64 = 24 * 60;
/// Keeps a write under 1 KiB and the ring under a hundred keys.
const BLOCK_MINUTES: i64 = 15;
/// A full day, plus the block that is being filled.
const BLOCKS: i64 = DAY_MINUTES / BLOCK_MINUTES + 1;
/// Only a cluster's replicas conflict, and there are at most five.
const FLUSH_ATTEMPTS: usize = 5;

/// Upper bounds of the latency buckets. The tenant API reads them from the report; stored samples rely on them, so they never change.
const LATENCY_MICROS: [u32; 11] = [1000, 2500, 5000, 10_000, 25_000, 50_000, 100_000, 250_000, 1_000_000, 5_000_000, 60_000_000];

/// Pods that wait for a node, and the KiB that the cluster stores.
pub type Levels = [u32; 2];

/// Totals over the nodes that answered: millicores used and allocatable, then MiB used and allocatable.
pub type NodeTotals = [u32; 4];

/// Requests and node totals of one minute.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Sample(u32, Option<NodeTotals>);

/// Of one minute: responses by latency, those with 5xx, those with 429, and the levels if the cluster has changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct ApiSample([u32; LATENCY_MICROS.len()], u32, u32, Option<Levels>);

/// A sample of one of the rings.
trait Ring: Copy + Default + PartialEq + Serialize + DeserializeOwned {
    const PREFIX: &'static str;

    /// Adds a later sample of the same minute.
    fn plus(self, later: Self) -> Self;
}

impl Ring for Sample {
    const PREFIX: &'static str = KEY_PREFIX;

    fn plus(self, later: Self) -> Self {
        Self(self.0.saturating_add(later.0), later.1.or(self.1))
    }
}

impl Ring for ApiSample {
    const PREFIX: &'static str = "/wheelhouse/usage/api/";

    fn plus(self, later: Self) -> Self {
        let latency = std::array::from_fn(|at| self.0[at].saturating_add(later.0[at]));
        Self(latency, self.1.saturating_add(later.1), self.2.saturating_add(later.2), later.3.or(self.3))
    }
}

/// Keyed by minutes since the Unix epoch. A block is stored as this map's JSON.
type Samples<S> = BTreeMap<i64, S>;

/// The samples that one replica has not stored yet.
#[derive(Default)]
pub struct UsageHistory {
    requests: AtomicU32,
    by_latency: [AtomicU32; LATENCY_MICROS.len()],
    errors: AtomicU32,
    throttled: AtomicU32,
    pending: Mutex<Samples<Sample>>,
    pending_api: Mutex<Samples<ApiSample>>,
}

impl UsageHistory {
    /// Counts a request, unless it is anonymous or the service itself sent it. Returns whether it did.
    #[inline]
    pub fn count_request(&self, user: &str) -> bool {
        let counts = user != "system:anonymous" && !user.starts_with("wheelhouse:");
        if counts {
            self.requests.fetch_add(1, Ordering::Relaxed);
        }
        counts
    }

    /// Counts the response to a counted request. A stream has no latency.
    #[inline]
    pub fn count_response(&self, code: u16, latency: Option<Duration>) {
        if let Some(latency) = latency {
            let bucket = LATENCY_MICROS.iter().position(|bound| latency.as_micros() <= u128::from(*bound));
            self.by_latency[bucket.unwrap_or(LATENCY_MICROS.len() - 1)].fetch_add(1, Ordering::Relaxed);
        }
        if code >= 500 {
            self.errors.fetch_add(1, Ordering::Relaxed);
        } else if code == 429 {
            self.throttled.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Adds `nodes`, and what was counted since the last call, to the samples of `minute`.
    pub fn record(&self, minute: i64, nodes: Option<NodeTotals>) {
        let take = |counter: &AtomicU32| counter.swap(0, Ordering::Relaxed);
        keep(&self.pending, minute, Sample(take(&self.requests), nodes));
        keep(&self.pending_api, minute, ApiSample(self.by_latency.each_ref().map(take), take(&self.errors), take(&self.throttled), None));
    }

    /// Sets the levels of `minute`. They hold until a later minute has others.
    pub fn record_levels(&self, minute: i64, levels: Levels) {
        keep(&self.pending_api, minute, ApiSample(Default::default(), 0, 0, Some(levels)));
    }

    /// Adds the pending samples to the ring. They stay pending if the write certainly failed. Must not run concurrently with `record`.
    pub async fn flush(&self, store: &dyn Store) {
        let pending = self.pending.lock().clone();
        if pending.is_empty() {
            return;
        }
        let pending_api = self.pending_api.lock().clone();
        for _ in 0..FLUSH_ATTEMPTS {
            let Ok(snapshot) = linearizable(store).await else { return };
            let txn = transaction(transaction(Txn::default(), &snapshot, &pending), &snapshot, &pending_api);
            match store.commit(Command::Txn { txn: frozen::unless_frozen(txn), fence: None }).await {
                Ok(Outcome::Txn(outcome)) if !outcome.succeeded => {}
                // Retrying after an unknown outcome could count the requests twice.
                Ok(_) | Err(CommitError::Unknown(_)) => {
                    self.pending_api.lock().clear();
                    return self.pending.lock().clear();
                }
                Err(error) => return tracing::debug!(%error, "failed to store usage samples"),
            }
        }
    }

    /// The body of [`PATH`]. The full history is one replica's `stored` plus every replica's `pending`.
    pub fn report(&self, snapshot: &Snapshot) -> Value {
        let mut report = json!({"stored": stored::<Sample>(snapshot), "pending": *self.pending.lock()});
        let (api, pending) = (stored::<ApiSample>(snapshot), self.pending_api.lock());
        if !(api.is_empty() && pending.is_empty()) {
            report["api"] = json!({"latencyMicros": LATENCY_MICROS, "stored": api, "pending": *pending});
        }
        report
    }
}

fn keep<S: Ring>(pending: &Mutex<Samples<S>>, minute: i64, sample: S) {
    if sample != S::default() {
        let mut pending = pending.lock();
        add(&mut pending, minute, sample);
        pending.retain(|at, _| (minute - DAY_MINUTES + 1..=minute).contains(at));
    }
}

fn add<S: Ring>(samples: &mut Samples<S>, minute: i64, sample: S) {
    let sum = samples.entry(minute).or_default();
    *sum = sum.plus(sample);
}

/// The first ring's prefix covers the second's blocks too, which do not decode as its samples.
fn stored<S: Ring>(snapshot: &Snapshot) -> Samples<S> {
    snapshot.records(&KeyRange::prefix(S::PREFIX)).flat_map(|record| decode::<S>(&record.value)).collect()
}

fn decode<S: Ring>(block: &[u8]) -> Samples<S> {
    serde_json::from_slice(block).unwrap_or_default()
}

/// Merges `pending` into its blocks, provided that no other replica has changed them since `snapshot`.
fn transaction<S: Ring>(mut txn: Txn, snapshot: &Snapshot, pending: &Samples<S>) -> Txn {
    let mut blocks: Vec<i64> = pending.keys().map(|minute| minute / BLOCK_MINUTES).collect();
    blocks.dedup();
    for block in blocks {
        let minutes = block * BLOCK_MINUTES..(block + 1) * BLOCK_MINUTES;
        let key = format!("{}{:02}", S::PREFIX, block % BLOCKS);
        let record = snapshot.get(key.as_bytes());
        let mut samples = record.map(|record| decode::<S>(&record.value)).unwrap_or_default();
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

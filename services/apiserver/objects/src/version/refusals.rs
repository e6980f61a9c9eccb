//! Counts the writes that this minor accepts and the next one would refuse, by user, user agent and rule.
//!
//! ```text
//! validation --> pending (this replica's memory) --> one record in the cluster's store --> the upgrade's check
//! ```
//!
//! Every replica adds its own counts to the record. The first is stored at once, and later ones within ten seconds. A replica without such
//! writes keeps nothing and runs no task.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use wheelhouse_access::audit::cut;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_mvcc::{Command, Outcome, Snapshot, Txn};
use wheelhouse_runtime::cpu_time::inherit;
use wheelhouse_schema::{Gate, Minor};
use wheelhouse_store::Store;

use crate::frozen;
use crate::reads::linearizable;

/// Outside `/registry/`, like the usage history.
pub const REFUSALS_KEY: &str = "/wheelhouse/refusals";

/// The rows that were seen last stay.
const MAX_ROWS: usize = 500;
const KEPT_FOR: Duration = Duration::from_secs(30 * 86_400);

/// Of each text in a row. With quotes escaped, a full record stays below 1 MiB.
const MAX_TEXT_BYTES: usize = 200;

/// Bounds what a client that keeps sending such writes adds to the cluster's log.
const FLUSH_INTERVAL: Duration = Duration::from_secs(10);

/// Only a cluster's replicas conflict, and there are at most five.
const FLUSH_ATTEMPTS: usize = 5;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub user: String,
    pub agent: String,
    /// The gate's name. Strings, so that a build keeps the rows of a newer one.
    pub rule: String,
    pub refused_by: String,
    pub count: u64,
    pub last: Timestamp,
    /// Of the last request.
    pub object: String,
}

/// The request that a count is for.
#[derive(Clone, Copy)]
pub struct Sender<'a> {
    pub user: &'a str,
    pub agent: &'a str,
    pub object: &'a str,
    /// The same for all attempts of one request.
    pub id: u64,
}

/// The counts of one replica.
pub struct Refusals {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    /// What is not stored yet. `None` while no task flushes it.
    pending: Mutex<Option<Box<Pending>>>,
}

#[derive(Default)]
struct Pending {
    rows: Vec<Row>,
    /// What a flush is writing, which the check must see as well.
    flushing: Vec<Row>,
    last_request: Option<u64>,
}

impl Refusals {
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { store, clock, pending: Mutex::default() })
    }

    /// Counts a write that `next` would refuse because of `rules`.
    pub fn count(self: &Arc<Self>, sender: Sender<'_>, next: Minor, rules: &[Gate]) {
        let mut pending = self.pending.lock();
        let pending = pending.get_or_insert_with(|| {
            tokio::spawn(inherit(flush_until_idle(Arc::downgrade(self))));
            Box::default()
        });
        if pending.last_request.replace(sender.id) == Some(sender.id) {
            return;
        }
        let mut rules = rules.to_vec();
        rules.sort();
        rules.dedup();
        let now = self.clock.now();
        let row = |rule: Gate| Row {
            user: shortened(sender.user),
            agent: shortened(sender.agent),
            rule: rule.name().to_owned(),
            refused_by: next.name().to_owned(),
            count: 1,
            last: now,
            object: shortened(sender.object),
        };
        merge(&mut pending.rows, rules.into_iter().map(row), now);
    }

    /// The stored rows and this replica's pending ones, the latest first.
    pub fn rows(&self, now: Timestamp) -> Vec<Row> {
        let mut rows = stored(&self.store.snapshot());
        let pending = self.pending.lock();
        let (flushing, waiting) = pending.as_ref().map_or((&[][..], &[][..]), |pending| (&pending.flushing[..], &pending.rows[..]));
        // The flush may have committed already.
        let unstored: Vec<Row> = flushing.iter().filter(|new| !rows.iter().any(|row| row.is_like(new) && row.last >= new.last)).cloned().collect();
        merge(&mut rows, unstored.into_iter().chain(waiting.iter().cloned()), now);
        rows
    }

    /// Takes the pending rows for a flush. `None` ends the task.
    fn begin_flush(&self) -> Option<Vec<Row>> {
        let mut guard = self.pending.lock();
        guard.take_if(|pending| pending.rows.is_empty());
        let pending = guard.as_mut()?;
        pending.flushing = std::mem::take(&mut pending.rows);
        Some(pending.flushing.clone())
    }

    fn end_flush(&self, is_stored: bool, now: Timestamp) {
        if let Some(pending) = self.pending.lock().as_mut() {
            let flushed = std::mem::take(&mut pending.flushing);
            merge(&mut pending.rows, flushed.into_iter().filter(|_| !is_stored), now);
        }
    }
}

impl Row {
    fn is_like(&self, other: &Self) -> bool {
        (&self.user, &self.agent, &self.rule) == (&other.user, &other.agent, &other.rule)
    }
}

async fn flush_until_idle(refusals: Weak<Refusals>) {
    loop {
        let Some(refusals) = refusals.upgrade() else { return };
        let Some(rows) = refusals.begin_flush() else { return };
        let is_stored = store(&refusals, rows).await;
        refusals.end_flush(is_stored, refusals.clock.now());
        drop(refusals);
        tokio::time::sleep(FLUSH_INTERVAL).await;
    }
}

/// Adds rows to the record. Returns whether that certainly succeeded.
async fn store(refusals: &Refusals, new: Vec<Row>) -> bool {
    for _ in 0..FLUSH_ATTEMPTS {
        let Ok(state) = linearizable(&*refusals.store).await else { return false };
        let mut rows = stored(&state);
        merge(&mut rows, new.clone(), refusals.clock.now());
        let revision = state.get(REFUSALS_KEY.as_bytes()).map_or(0, |record| record.mod_revision);
        let txn = Txn::default().if_mod_revision(REFUSALS_KEY, revision).put(REFUSALS_KEY, serde_json::json!(rows).to_string());
        match refusals.store.commit(Command::Txn { txn: frozen::unless_frozen(txn), fence: None }).await {
            Ok(Outcome::Txn(outcome)) if !outcome.succeeded => {}
            Ok(_) => return true,
            // Also after an unknown outcome: to count twice does less harm than to miss a client.
            Err(error) => {
                tracing::debug!(%error, "failed to store the requests that the next minor would refuse");
                return false;
            }
        }
    }
    false
}

fn stored(state: &Snapshot) -> Vec<Row> {
    state.get(REFUSALS_KEY.as_bytes()).and_then(|record| serde_json::from_slice(&record.value).ok()).unwrap_or_default()
}

/// Adds up the rows, puts the latest first, and drops what is too old or too many.
fn merge(rows: &mut Vec<Row>, more: impl IntoIterator<Item = Row>, now: Timestamp) {
    rows.retain(|row| now.since(row.last) <= KEPT_FOR);
    for new in more {
        match rows.iter_mut().find(|row| row.is_like(&new)) {
            Some(row) if row.last > new.last => row.count = row.count.saturating_add(new.count),
            Some(row) => *row = Row { count: row.count.saturating_add(new.count), ..new },
            None => rows.push(new),
        }
    }
    rows.sort_by_key(|row| std::cmp::Reverse(row.last));
    rows.truncate(MAX_ROWS);
}

fn shortened(text: &str) -> String {
    cut(text, MAX_TEXT_BYTES).replace(char::is_control, "")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(user: usize, second: i64) -> Row {
        let last = Timestamp::from_secs(second);
        Row { user: user.to_string(), agent: "a".into(), rule: "r".into(), refused_by: "v".into(), count: 1, last, object: second.to_string() }
    }

    #[test]
    fn counts_add_up_and_the_latest_request_is_named() {
        let mut rows = Vec::new();
        merge(&mut rows, [row(1, 5), row(1, 9), row(1, 7)], Timestamp::from_secs(9));
        assert_eq!(rows, [Row { count: 3, ..row(1, 9) }]);
    }

    #[test]
    fn the_oldest_rows_are_dropped() {
        let mut rows = Vec::new();
        merge(&mut rows, (0..600).map(|user| row(user, user as i64)), Timestamp::from_secs(600));
        assert_eq!((rows.len(), rows[0].user.as_str(), rows[MAX_ROWS - 1].user.as_str()), (MAX_ROWS, "599", "100"));
        merge(&mut rows, [], Timestamp::from_secs(598).plus(KEPT_FOR));
        assert_eq!(rows.len(), 2);
    }

    #[test]
    fn texts_are_bounded_and_printable() {
        assert_eq!(shortened(&"é".repeat(500)).len(), MAX_TEXT_BYTES);
        assert_eq!(shortened("a\u{1b}b\n"), "ab");
    }
}

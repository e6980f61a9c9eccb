//! Makes a store hold the wanted records, with as few writes as it takes.

use futures::{StreamExt, TryStreamExt, stream};
use wheelhouse_mvcc::{Command, DeleteRange, Fence, KeyRange, Op, Outcome, Put, Snapshot, Txn};
use wheelhouse_store::{CommitError, Store};

use crate::rules::{Records, is_untouched};

/// The size of one transaction. Larger ones would hold up the log entries of the host's other clusters.
const TXN_BYTES: usize = 256 << 10;
const TXN_OPS: usize = 256;

const TXNS_AT_ONCE: usize = 8;

/// Restored Events get their hour again.
const LEASE_SECONDS: i64 = 3600;

/// Writes for one leadership.
pub struct Loader<'a> {
    pub store: &'a dyn Store,
    pub fence: Fence,
}

impl Loader<'_> {
    /// Returns whether the store already held `wanted`. After an error, call it again.
    pub(crate) async fn load(&self, wanted: &Records, present: &Snapshot) -> Result<bool, CommitError> {
        let obsolete = present.range(b"", None).filter(|record| !is_untouched(&record.key) && !wanted.contains_key(&record.key));
        let deletes: Vec<Op> = obsolete.map(|record| Op::Delete(DeleteRange { range: KeyRange::key(record.key.clone()), prev_kv: false })).collect();
        // Shared bytes are equal without a comparison, which saves reading a whole cluster.
        let is_stored = |key: &[u8], value: &[u8]| present.get(key).is_some_and(|now| std::ptr::eq(&now.value[..], value) || now.value == value);
        let changed: Vec<_> = wanted.iter().filter(|(key, record)| !is_stored(key, &record.value)).collect();
        if deletes.is_empty() && changed.is_empty() {
            return Ok(true);
        }
        // Deletes go first: they work on a full disk, and make room.
        self.commit_all(deletes).await?;
        let lease = if changed.iter().any(|(_, record)| record.expires) { self.grant_lease(present).await? } else { 0 };
        let puts = changed.into_iter().map(|(key, record)| {
            let lease = if record.expires { lease } else { 0 };
            Op::Put(Put { key: key.clone(), value: record.value.clone(), lease, prev_kv: false, ignore_value: false, ignore_lease: false })
        });
        self.commit_all(puts.collect()).await.map(|()| false)
    }

    pub async fn commit(&self, txn: Txn) -> Result<(), CommitError> {
        match self.store.commit(Command::Txn { txn, fence: Some(self.fence) }).await? {
            Outcome::Txn(_) => Ok(()),
            Outcome::Fenced { .. } => Err(CommitError::NotLeader),
            _ => Err(CommitError::Unknown("the store refused a transaction")),
        }
    }

    /// Drops the history, so that watchers list again and clients cannot read the states in between.
    pub(crate) async fn compact(&self) -> Result<(), CommitError> {
        self.store.commit(Command::Compact { revision: self.store.snapshot().revision() }).await.map(drop)
    }

    async fn grant_lease(&self, present: &Snapshot) -> Result<i64, CommitError> {
        let id = (1..).find(|id| present.lease(*id).is_none()).expect("a store has finitely many leases");
        self.store.commit(Command::LeaseGrant { id, ttl_secs: LEASE_SECONDS }).await.map(|_| id)
    }

    async fn commit_all(&self, ops: Vec<Op>) -> Result<(), CommitError> {
        let (mut txns, mut bytes) = (Vec::<Txn>::new(), 0);
        for op in ops {
            let size = if let Op::Put(put) = &op { put.value.len() } else { 0 };
            match txns.last_mut().filter(|txn| txn.success.len() < TXN_OPS && bytes + size <= TXN_BYTES) {
                Some(txn) => txn.success.push(op),
                None => {
                    txns.push(Txn { success: vec![op], ..Txn::default() });
                    bytes = 0;
                }
            }
            bytes += size;
        }
        stream::iter(txns).map(|txn| self.commit(txn)).buffer_unordered(TXNS_AT_ONCE).try_collect().await
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::State;
    use wheelhouse_store::MemoryStore;

    use super::*;
    use crate::keys;
    use crate::rules::Record;

    #[tokio::test]
    async fn load_writes_only_the_difference_and_only_under_its_leadership() {
        let store = MemoryStore::new(State::new());
        let term = store.leadership().borrow().term;
        let loader = Loader { store: &store, fence: Fence { term } };
        loader.commit(Txn::default().put("same", "1").put("changed", "1").put("obsolete", "1").put(keys::FROZEN, "1")).await.unwrap();
        let record = |value: &'static str, expires| Record { value: value.into(), expires };
        let mut wanted: Records = (0..1000).map(|n| (format!("new-{n}").into(), record("2", false))).collect();
        wanted.extend([("same".into(), record("1", false)), ("changed".into(), record("2", false)), ("event".into(), record("2", true))]);

        assert!(!loader.load(&wanted, &store.snapshot()).await.unwrap());
        let state = store.snapshot();
        assert!(loader.load(&wanted, &state).await.unwrap());
        assert_eq!((state.len(), state.get(b"same").unwrap().version, &state.get(b"changed").unwrap().value[..]), (1004, 1, &b"2"[..]));
        assert_eq!(state.lease(state.get(b"event").unwrap().lease).unwrap().keys.len(), 1);

        store.next_term();
        assert!(matches!(loader.load(&Records::new(), &state).await, Err(CommitError::NotLeader)));
        assert_eq!(store.snapshot().len(), 1004);
    }
}

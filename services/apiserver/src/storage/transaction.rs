//! Builds the store transaction of a write.

use bytes::Bytes;
use wheelhouse_base::Revision;
use wheelhouse_mvcc::{Compare, CompareTarget, Comparison, DeleteRange, KeyRange, Op, Put, Txn};

/// The store lease of a key that never expires.
pub const NO_LEASE: i64 = 0;

/// Conditions and writes on other keys that commit together with an object: allocations, quota usage, a disruption budget.
#[derive(Default)]
pub struct TxnExtras {
    compare: Vec<Compare>,
    operations: Vec<Op>,
}

impl TxnExtras {
    /// Requires that `key` was last modified at `revision`. Zero requires that it does not exist.
    pub fn require(&mut self, key: Bytes, revision: Revision) {
        self.compare.push(Compare { range: KeyRange::key(key), comparison: Comparison::Equal, target: CompareTarget::ModRevision(revision) });
    }

    pub fn put(&mut self, key: Bytes, value: Bytes) {
        self.operations.push(put(key, value, NO_LEASE));
    }

    pub fn compare_and_put(&mut self, key: Bytes, revision: Revision, value: Bytes) {
        self.require(key.clone(), revision);
        self.put(key, value);
    }

    pub fn delete(&mut self, key: Bytes) {
        self.operations.push(Op::Delete(DeleteRange { range: KeyRange::key(key), prev_kv: false }));
    }

    pub fn extend(&mut self, other: Self) {
        self.compare.extend(other.compare);
        self.operations.extend(other.operations);
    }

    pub fn operations(&self) -> &[Op] {
        &self.operations
    }

    /// The key that writers of different objects compete for, if any.
    pub fn shared_key(&self) -> Option<&Bytes> {
        self.compare.first().map(|compare| &compare.range.start)
    }

    /// Completes the transaction with the object, which must still be at `revision`. A `value` of `None` deletes it.
    pub fn into_txn(self, key: &Bytes, revision: Revision, value: Option<Bytes>, lease: i64) -> Txn {
        let mut txn = Txn::default().if_mod_revision(key.clone(), revision);
        match value {
            Some(value) => txn.success.push(put(key.clone(), value, lease)),
            None => txn = txn.delete(key.clone()),
        }
        txn.compare.extend(self.compare);
        txn.success.extend(self.operations);
        txn
    }
}

fn put(key: Bytes, value: Bytes, lease: i64) -> Op {
    Op::Put(Put { key, value, lease, prev_kv: false, ignore_value: false, ignore_lease: false })
}

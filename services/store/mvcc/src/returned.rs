//! Separates the records that a transaction returns from its effect.
//!
//! ```text
//! Txn::without_returned_records --> applied elsewhere --> outcome without records --> Snapshot::fill_outcome --> the whole outcome
//! ```
//!
//! Every replica has the same history, so a follower can read those records itself, and need not receive them from its leader.

use std::sync::Arc;

use crate::command::{DeleteRange, Op, OpOutcome, Put, Range, Refusal, Txn, TxnOutcome};
use crate::event::{Event, EventKind, KeyValue};
use crate::snapshot::Snapshot;

impl Txn {
    /// The most records that its outcome can contain; `usize::MAX` if only the store bounds them.
    pub fn max_returned_records(&self) -> usize {
        let of_op = |op: &Op| match op {
            Op::Range(Range { count_only: true, .. }) | Op::Delete(DeleteRange { prev_kv: false, .. }) => 0,
            Op::Range(Range { range, .. }) | Op::Delete(DeleteRange { range, .. }) if range.end.is_none() => 1,
            Op::Range(Range { limit: 0, .. }) | Op::Delete(_) => usize::MAX,
            Op::Range(range) => range.limit,
            Op::Put(put) => usize::from(put.prev_kv),
            Op::Txn(txn) => txn.max_returned_records(),
        };
        let of_branch = |ops: &[Op]| ops.iter().map(of_op).fold(0, usize::saturating_add);
        of_branch(&self.success).max(of_branch(&self.failure))
    }

    /// A transaction with the same effect and the same refusals, whose outcome contains no record.
    pub fn without_returned_records(&self) -> Self {
        let stripped = |op: &Op| match op {
            Op::Range(range) => Op::Range(Range { count_only: true, ..range.clone() }),
            Op::Put(put) => Op::Put(Put { prev_kv: false, ..put.clone() }),
            Op::Delete(delete) => Op::Delete(DeleteRange { prev_kv: false, ..delete.clone() }),
            Op::Txn(txn) => Op::Txn(Box::new(txn.without_returned_records())),
        };
        let branch = |ops: &[Op]| ops.iter().map(stripped).collect();
        Self { compare: self.compare.clone(), success: branch(&self.success), failure: branch(&self.failure) }
    }
}

impl OpOutcome {
    /// Whether the operation wrote or deleted a record.
    pub fn has_changes(&self) -> bool {
        match self {
            Self::Range { .. } => false,
            Self::Put { .. } => true,
            Self::Delete { deleted, .. } => *deleted > 0,
            Self::Txn(nested) => nested.responses.iter().any(Self::has_changes),
        }
    }
}

impl Snapshot {
    /// Turns the outcome of [`Txn::without_returned_records`] into that of `txn`.
    ///
    /// Fails if this snapshot is older than the outcome, or if a revision that `txn` read has been compacted since.
    pub fn fill_outcome(&self, txn: &Txn, mut outcome: TxnOutcome) -> Result<TxnOutcome, Refusal> {
        let revision = outcome.revision;
        let mut root = self.at(revision)?;
        let mut events: &[Event] = &[];
        if outcome.responses.iter().any(OpOutcome::has_changes) {
            // A compaction keeps the batch of its own revision, although `at` refuses the revision before.
            let batch = self.history.between(revision - 1, revision).next();
            events = &batch.ok_or(Refusal::Compacted { requested: revision, compacted: self.compacted })?.events;
        }
        for event in events.iter().rev() {
            match &event.prev {
                Some(prev) => root.live.insert(prev.key.clone(), Arc::clone(prev).into()),
                None => root.live.remove(&event.kv.key),
            };
        }
        Replay { newest: self, root, events: events.iter() }.fill(txn, &mut outcome)?;
        Ok(outcome)
    }
}

/// Repeats the events of a transaction, so that each of its ranges sees what the earlier operations did.
struct Replay<'a> {
    newest: &'a Snapshot,
    root: Snapshot,
    events: std::slice::Iter<'a, Event>,
}

impl Replay<'_> {
    fn fill(&mut self, txn: &Txn, outcome: &mut TxnOutcome) -> Result<(), Refusal> {
        let ops = if outcome.succeeded { &txn.success } else { &txn.failure };
        for (op, response) in ops.iter().zip(&mut outcome.responses) {
            match (op, response) {
                (Op::Range(range), response) if range.revision == 0 => *response = self.root.read_here(range),
                (Op::Range(range), response) => *response = self.newest.read(range)?,
                (Op::Put(put), OpOutcome::Put { prev }) => *prev = self.repeat_event().filter(|_| put.prev_kv),
                (Op::Delete(delete), OpOutcome::Delete { deleted, prevs }) => {
                    *prevs = (0..*deleted).filter_map(|_| self.repeat_event()).filter(|_| delete.prev_kv).collect();
                }
                (Op::Txn(nested), OpOutcome::Txn(outcome)) => self.fill(nested, outcome)?,
                // Each response has the kind of its operation.
                _ => {}
            }
        }
        Ok(())
    }

    /// Applies the next event, and returns the record that it replaced.
    fn repeat_event(&mut self) -> Option<Arc<KeyValue>> {
        let event = self.events.next()?;
        let replaced = match event.kind {
            EventKind::Put => self.root.live.insert(event.kv.key.clone(), Arc::clone(&event.kv).into()),
            EventKind::Delete => self.root.live.remove(&event.kv.key),
        };
        replaced.map(|entry| entry.load())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Command, KeyRange, Outcome, State};

    fn apply(state: &mut State, txn: Txn) -> TxnOutcome {
        match state.apply(&Command::Txn { txn, fence: None }, 1).outcome {
            Outcome::Txn(outcome) => outcome,
            other => panic!("{other:?}"),
        }
    }

    /// At revision 3.
    fn state() -> State {
        let mut state = State::new();
        apply(&mut state, Txn::default().put("/a/1", "1").put("/a/2", "2").put("/b", "3"));
        apply(&mut state, Txn::default().put("/b", "4"));
        state
    }

    fn all() -> Range {
        Range::of(KeyRange::prefix("/"))
    }

    fn put(key: &'static str) -> Op {
        Op::Put(Put { key: key.into(), value: "new".into(), lease: 0, prev_kv: true, ignore_value: false, ignore_lease: false })
    }

    fn delete(range: KeyRange) -> Op {
        Op::Delete(DeleteRange { range, prev_kv: true })
    }

    fn txn(success: Vec<Op>) -> Txn {
        Txn { success, ..Txn::default() }
    }

    #[test]
    fn a_filled_outcome_equals_the_one_of_the_whole_transaction() {
        let read = || Op::Range(all());
        let nested = Op::Txn(Box::new(txn(vec![put("/c"), read()])));
        let txns = [
            txn(vec![read(), put("/b"), read(), delete(KeyRange::prefix("/a/")), nested, Op::Range(Range { revision: 2, ..all() })]),
            txn(vec![Op::Range(Range { limit: 1, keys_only: true, ..all() }), delete(KeyRange::prefix("/missing"))]),
            Txn { failure: vec![delete(KeyRange::key("/b")), read()], ..txn(vec![put("/b")]) }.if_mod_revision("/b", 0),
            txn(vec![Op::Delete(DeleteRange { range: KeyRange::prefix("/a/"), prev_kv: false }), put("/b"), read()]),
        ];
        for txn in txns {
            let mut state = state();
            let bare = apply(&mut state, txn.without_returned_records());
            assert!(!format!("{bare:?}").contains("KeyValue"), "{bare:?}");
            apply(&mut state, Txn::default().put("/b", "later").delete("/a/1"));
            assert_eq!(state.root().fill_outcome(&txn, bare), Ok(apply(&mut self::state(), txn.clone())), "{txn:?}");
        }
    }

    #[test]
    fn an_outcome_can_be_filled_until_a_later_revision_is_compacted() {
        let (mut state, txn) = (state(), txn(vec![delete(KeyRange::prefix("/"))]));
        let bare = apply(&mut state, txn.without_returned_records());
        state.apply(&Command::Compact { revision: 4 }, 1);
        assert_eq!(state.root().fill_outcome(&txn, bare.clone()), Ok(apply(&mut self::state(), txn.clone())));
        apply(&mut state, Txn::default().put("/b", "later"));
        state.apply(&Command::Compact { revision: 5 }, 1);
        assert_eq!(state.root().fill_outcome(&txn, bare), Err(Refusal::Compacted { requested: 4, compacted: 5 }));
    }

    #[test]
    fn the_larger_branch_bounds_the_returned_records() {
        let get = || Op::Range(Range::of(KeyRange::key("/b")));
        let cases = [
            (Txn::default().put("/a", "1").delete("/b"), 0),
            (Txn { failure: vec![get()], ..txn(vec![put("/b")]) }, 1),
            (txn(vec![get(), Op::Txn(Box::new(txn(vec![delete(KeyRange::key("/b"))])))]), 2),
            (txn(vec![Op::Range(Range { limit: 7, ..all() }), Op::Range(Range { count_only: true, ..all() })]), 7),
            (txn(vec![get(), Op::Range(all())]), usize::MAX),
            (txn(vec![delete(KeyRange::prefix("/"))]), usize::MAX),
        ];
        for (txn, records) in cases {
            assert_eq!(txn.max_returned_records(), records, "{txn:?}");
        }
    }
}

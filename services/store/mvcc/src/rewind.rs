//! An older state for a reader that holds it for a while, such as a list at an exact revision.

use wheelhouse_base::Revision;

use crate::command::Refusal;
use crate::event::EventKind;
use crate::memory::{event_bytes, record_bytes};
use crate::snapshot::Snapshot;

impl Snapshot {
    /// The records [`at`](Self::at) `revision`, [without history](Self::without_history) and with the [footprint](Self::footprint) that the store
    /// had then. It shares every record with this snapshot, and takes time in proportion to the events since `revision`.
    pub fn rewind(&self, revision: Revision) -> Result<Snapshot, Refusal> {
        let mut then = self.at(revision)?;
        for event in self.history.between(revision, self.revision).rev().flat_map(|batch| batch.events.iter().rev()) {
            then.memory.history -= event_bytes(event);
            then.memory.live += event.prev.as_deref().map_or(0, record_bytes);
            if event.kind == EventKind::Put {
                then.memory.live -= record_bytes(&event.kv);
            }
        }
        Ok(then.without_history())
    }
}

#[cfg(test)]
mod tests {
    use crate::{Command, State, Txn};

    #[test]
    fn a_rewound_snapshot_has_the_records_and_the_footprint_of_its_revision() {
        let mut state = State::new();
        let txns = [
            Txn::default().put("a", vec![0; 100]).put("b", vec![0; 2000]),
            Txn::default().put("a", vec![1; 30_000]),
            Txn::default().delete("b").put("c", vec![2; 5]),
            Txn::default().put("b", vec![3; 7]).delete("a"),
        ];
        let snapshots = txns.map(|txn| {
            state.apply(&Command::Txn { txn, fence: None }, 1);
            state.snapshot()
        });
        state.apply(&Command::Compact { revision: snapshots[1].revision() }, 1);

        assert!(state.root().rewind(snapshots[0].revision()).is_err());
        for then in &snapshots[1..] {
            let rewound = state.root().rewind(then.revision()).unwrap();
            assert!(rewound.range(b"", None).eq(then.range(b"", None)));
            assert_eq!((rewound.footprint(), rewound.history_len()), (then.footprint(), 0));
        }
    }
}

use proptest::prelude::*;

use super::*;
use crate::{Command, KeyRange, Range, Txn};

fn value(byte: u8) -> Vec<u8> {
    // Versions share their middle, so that a pack has deltas of them.
    [vec![byte; 5000 + usize::from(byte)], b"spec".repeat(5000), vec![byte; 5000 - usize::from(byte)]].concat()
}

/// Has the revisions 2 to 11.
fn rewritten(value: impl Fn(u8) -> Vec<u8>) -> State {
    let mut state = State::new();
    for version in 0..10 {
        state.apply(&Command::Txn { txn: Txn::default().put("a", value(version)), fence: None }, 1);
    }
    state
}

fn plan(state: &State) -> Option<Packing> {
    state.root().plan_packing(Revision::MAX)
}

fn first_batch(state: &State) -> &Batch {
    state.root().history_since(1).unwrap().next().unwrap()
}

#[test]
fn replaced_records_are_freed_whenever_no_reader_holds_one() {
    let mut state = rewritten(value);
    let original = Arc::downgrade(&first_batch(&state).events[0].kv);
    state.pack(plan(&state).unwrap());
    assert_eq!(original.strong_count(), 0);

    assert_eq!(state.root().history_of(1, |key| key == b"b").unwrap().count(), 0);
    assert_eq!(state.root().history_since(11).unwrap().count(), 0);
    assert!(plan(&state).is_none(), "neither has unpacked it");

    let held = first_batch(&state).events[0].kv.clone();
    assert!(plan(&state).is_none());
    let copy = Arc::downgrade(&held);
    drop(held);
    state.pack(plan(&state).unwrap());
    assert_eq!(copy.strong_count(), 0);
}

#[test]
fn incompressible_history_is_tried_once_and_stays_whole() {
    let noise = |seed: u8| {
        let numbers = std::iter::successors(Some(u64::from(seed)), |n| Some(n.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1)));
        numbers.map(|n| (n >> 56) as u8).take(30_000).collect()
    };
    let mut state = rewritten(noise);
    state.pack(plan(&state).unwrap());
    assert_eq!(state.root().history.packs().count(), 0);
    assert!(plan(&state).is_none());
}

#[test]
fn the_plan_of_another_state_is_ignored() {
    let mut state = rewritten(value);
    state.pack(plan(&rewritten(value)).unwrap());
    assert_eq!(state.root().history.packs().count(), 0);
}

/// Has eight large records, which revisions 2 to 9 created.
fn created() -> State {
    let mut state = State::new();
    for key in 0..8 {
        state.apply(&Command::Txn { txn: Txn::default().put(vec![key], value(key)), fence: None }, 1);
    }
    state
}

/// Does not count as a read.
fn watch_record(state: &State, key: u8) -> std::sync::Weak<KeyValue> {
    Arc::downgrade(&state.root().entry(&[key]).unwrap().load())
}

#[test]
fn a_large_record_is_freed_whether_its_batch_is_packed_or_compacted() {
    for is_compacted in [false, true] {
        let mut state = created();
        let original = watch_record(&state, 1);
        let held = state.root().hold(&original.upgrade().unwrap());
        if is_compacted {
            state.apply(&Command::Compact { revision: 9 }, 1);
        }
        state.pack(plan(&state).unwrap());
        assert_eq!(original.strong_count(), 0, "a held value does not keep it");
        assert_eq!(held.load(), value(1));
        assert_eq!(state.root().get(&[1]).unwrap().value, value(1));
    }
}

#[test]
fn a_held_value_outlives_its_record() {
    let mut state = created();
    let held = state.root().hold(state.root().get(&[1]).unwrap());
    state.apply(&Command::Txn { txn: Txn::default().put(vec![1], value(9)), fence: None }, 1);
    state.apply(&Command::Txn { txn: Txn::default().delete(vec![1]), fence: None }, 1);
    drop(state.packed());
    assert_eq!(held.load(), value(1));
}

#[test]
fn a_compressed_record_stays_inflated_while_it_is_read() {
    let mut state = created().packed();
    let inflated = Arc::downgrade(state.root().get(&[1]).unwrap());
    state.root().keep();
    for _ in 0..3 {
        assert!(plan(&state).is_none());
        assert!(Arc::ptr_eq(state.root().get(&[1]).unwrap(), &inflated.upgrade().unwrap()));
    }
    assert!(plan(&state).is_none());
    state.pack(plan(&state).unwrap());
    assert_eq!(inflated.strong_count(), 0);
}

#[test]
fn counting_and_comparing_revisions_decompress_nothing() {
    let mut state = created().packed();
    assert_eq!(state.root().count(&[0], Some(&[4])), 4);
    assert_eq!(state.root().entries(b"", None).map(Entry::value_len).sum::<usize>(), 8 * 30_000);
    state.root().read(&Range { count_only: true, ..Range::of(KeyRange::key(vec![1])) }).unwrap();
    state.apply(&Command::Txn { txn: Txn::default().if_mod_revision(vec![1], 3), fence: None }, 1);
    assert!(plan(&state).is_none() && plan(&state).is_none(), "no record has a reader to wait for");
}

#[test]
fn a_transaction_knows_of_a_value_that_a_first_packing_is_still_compressing() {
    let mut state = created();
    state.apply(&Command::Compact { revision: state.root().revision() }, 1);
    let _unfinished = plan(&state).unwrap();
    assert_eq!(state.root().bytes_to_inflate(&Txn::default().put(vec![1], "small")), 30_000);
}

#[test]
fn a_transaction_knows_what_it_would_decompress() {
    let txn = Txn::default().if_mod_revision(vec![0], 2).put(vec![1], "small").delete(vec![2]).delete("missing");
    assert_eq!(created().root().bytes_to_inflate(&txn), 0);
    let state = created().packed();
    assert_eq!(state.root().bytes_to_inflate(&txn), 60_000);
    state.root().get(&[1]).unwrap();
    assert_eq!(state.root().bytes_to_inflate(&txn), 30_000);
}

#[test]
fn records_that_grow_count_for_the_size_of_a_pack() {
    let (mut state, grown) = (State::new(), bytes::Bytes::from(vec![0; 1 << 20]));
    for value in [bytes::Bytes::new(), grown] {
        for key in 0..40 {
            state.apply(&Command::Txn { txn: Txn::default().put(vec![key], value.clone()), fence: None }, 1);
        }
    }
    assert_eq!(state.root().history.next_to_pack(Revision::MAX).len(), 40 + 16);
}

#[test]
fn a_large_store_compresses_no_records() {
    let mut state = created();
    let filler = bytes::Bytes::from(vec![0; 1 << 20]);
    for key in 0..MAX_COMPRESSING_STORE >> 20 {
        state.apply(&Command::Txn { txn: Txn::default().put(format!("filler {key}"), filler.clone()), fence: None }, 1);
    }
    let original = watch_record(&state, 1);
    let _state = state.packed();
    assert!(original.strong_count() > 0);
}

fn assert_same_answers(packed: &Snapshot, plain: &Snapshot, revision: Revision) {
    let counters = |root: &Snapshot| (root.memory(), root.dropped_history, root.history_start(), root.history_len());
    assert_eq!(counters(packed), counters(plain));
    assert_eq!(packed.compaction_keeping(revision * 5000), plain.compaction_keeping(revision * 5000));

    assert!(packed.range(b"", None).eq(plain.range(b"", None)));

    let history = |root: &Snapshot, after| root.history_since(after).map(|batches| batches.cloned().collect::<Vec<_>>());
    assert!(history(packed, revision) == history(plain, revision));

    let past = |root: &Snapshot| root.at(revision).map(|then| (then.range(b"", None).cloned().collect::<Vec<_>>(), history(&then, revision / 2)));
    assert!(past(packed) == past(plain));

    let of_one_key = |root: &Snapshot| -> Vec<_> {
        let batches = root.history_of(revision, |key| key == [1]).into_iter().flatten();
        batches.flat_map(|batch| &batch.events).filter(|event| event.kv.key[..] == [1]).cloned().collect()
    };
    assert!(of_one_key(packed) == of_one_key(plain));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_state_that_packs_answers_as_one_that_does_not(steps in prop::collection::vec((0..24_u8, 1..5_u8, any::<u8>()), 150)) {
        let (mut packed, mut plain) = (rewritten(value), rewritten(value));
        packed.pack(plan(&packed).unwrap());
        let mut plans = Vec::new();
        for (action, key, number) in steps {
            let newest = plain.root().revision();
            let earlier = newest.saturating_sub(u64::from(number % 48));
            let write = |txn| Command::Txn { txn, fence: None };
            let command = match action {
                0 if number < 16 => Command::Rebase { revision: newest + 5 },
                0 => Command::Compact { revision: earlier },
                1..=3 => write(Txn::default().delete(vec![key])),
                4..=6 => write(Txn::default().put("a", value(number)).delete(vec![key])),
                _ => write(Txn::default().put(vec![key], value(number))),
            };
            prop_assert_eq!(packed.apply(&command, 1).outcome, plain.apply(&command, 1).outcome);
            // Plans are carried out late and out of order.
            match number % 7 {
                0 => plans.extend(packed.root().plan_packing(newest + 2 - u64::from(key))),
                1 | 2 => plans.pop().into_iter().for_each(|packing| packed.pack(packing)),
                3 => assert_same_answers(packed.root(), plain.root(), earlier),
                _ => {}
            }
        }
        packed.check().map_err(TestCaseError::fail)?;
    }
}

//! Watches of one node that resume where no bucket waited for them.

use std::sync::LazyLock;

use wheelhouse_mvcc::{Command, State, Txn};

use super::*;

const PODS: &str = "/registry/core/pods/";
static NODE: LazyLock<Member> = LazyLock::new(|| Member::new("nodeName"));

struct Replica {
    state: State,
    hub: Arc<WatchHub>,
}

impl Replica {
    fn new() -> Self {
        let state = State::new();
        Self { hub: WatchHub::new(state.snapshot()), state }
    }

    fn apply(&mut self, command: &Command) -> Revision {
        let applied = self.state.apply(command, 1);
        self.hub.publish(applied.batch.as_slice(), self.state.snapshot());
        self.hub.snapshot().revision()
    }

    fn put(&mut self, pod: u64, node: u64) -> Revision {
        self.apply(&Command::Txn { txn: Txn::default().put(format!("{PODS}a/{pod}"), format!(r#""nodeName":"n{node}""#)), fence: None })
    }

    fn watch(&self, node: u64, after: Revision) -> Result<HubWatch, WatchError> {
        self.hub.subscribe_to(KeyRange::prefix(PODS), Some(Mention { member: &NODE, value: format!("n{node}") }), after)
    }
}

#[test]
fn a_resumed_watch_reads_only_the_batches_of_its_node() {
    let mut replica = Replica::new();
    let _other = replica.watch(0, 1).unwrap();
    let after = replica.put(0, 0);
    let revisions: Vec<Revision> = (1..=1_000).map(|pod| replica.put(pod, u64::from(pod % 500 == 1))).collect();
    let newest = revisions[999];
    for (node, expected) in [(1, vec![revisions[0], revisions[500]]), (2, vec![])] {
        let (batches, upto) = replica.watch(node, after).unwrap().recent(newest).unwrap();
        assert_eq!((batches.iter().map(|batch| batch.revision).collect::<Vec<_>>(), upto), (expected, newest));
    }
}

#[test]
fn a_resumed_watch_returns_what_a_scan_of_the_history_finds() {
    let mut replica = Replica::new();
    let _whole = replica.hub.subscribe(KeyRange::prefix(PODS), 1).unwrap();
    let mut compared = 0;
    for step in 0..3_000_u64 {
        let draw = wheelhouse_base::fnv::hash64(step.to_string().bytes().chain(*b"seed")) >> 8;
        let newest = match draw % 5 {
            0 => replica.apply(&Command::Txn { txn: Txn::default().delete(format!("{PODS}a/{}", (draw >> 8) % 7)), fence: None }),
            _ => replica.put((draw >> 8) % 7, (draw >> 16) % 3),
        };
        if step % 400 == 399 {
            replica.apply(&Command::Compact { revision: newest.saturating_sub(700) });
        }
        if let Some(packing) = (step % 50 == 0).then(|| replica.state.root().plan_packing(newest)).flatten() {
            replica.state.pack(packing);
            replica.hub.restore(replica.state.snapshot());
        }
        if step == 1_500 {
            replica.hub.reset(replica.state.snapshot());
        }
        if step % 20 != 19 {
            continue;
        }
        let after = newest.saturating_sub((draw >> 24) % 900);
        let Ok(mut watch) = replica.watch((draw >> 40) % 4, after) else { continue };
        let root = replica.hub.snapshot();
        let expected: Vec<_> = root.history_since(after).unwrap().filter(|batch| watch.concerns(batch)).map(|batch| batch.revision).collect();
        let mut found = Vec::new();
        loop {
            match watch.look().unwrap() {
                Look::Found(batch) => found.push(batch.revision),
                Look::Again | Look::Later => {}
                Look::Done => break,
            }
        }
        assert_eq!((&found, watch.position()), (&expected, newest), "step {step}");
        compared += found.len();
    }
    assert!(compared > 1_000, "{compared}");
}

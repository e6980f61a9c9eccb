//! Linearizable reads on any replica: one question to the leader's quorum serves all who wait when it is asked.
//!
//! The leader must know that a quorum was still in its term after the reads began. A follower's question carries its own term, so with three voters
//! the two of them are that quorum, and the leader answers without a heartbeat: two messages instead of six. No clock is involved.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::{RaftState, ReadPolicy};
use tokio::sync::oneshot;
use wheelhouse_base::ReplicaId;
use wheelhouse_rocks::codec::{Reader, Writer};
use wheelhouse_store::ReadError;

use crate::batcher::{Batcher, Policy, PushError};
use crate::group::{Group, Leader};
use crate::peers::Operation;
use crate::raft_types::{TypeConfig, term_of};

/// Reads that wait at most.
const WAITING_READS: usize = 16 * 1024;

/// The longest that a round waits for the reads of other active clients.
const LINGER: Duration = Duration::from_millis(4);

pub const POLICY: Policy = Policy { capacity: WAITING_READS, batch_requests: WAITING_READS, batch_bytes: usize::MAX, in_flight: 1, linger: LINGER };

/// How long a read waits for a leader with a quorum: an election (up to 1 s) and the round trips after it, with room for a second try.
const DEADLINE: Duration = Duration::from_secs(3);

/// One question's answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// A Raft node that waits for its disk for longer than this is not asked for its state.
const STATE_TIMEOUT: Duration = Duration::from_millis(10);

/// Between two tries while nobody leads, unless the leadership changes sooner.
const RETRY: Duration = Duration::from_millis(50);

pub type Waiting = oneshot::Sender<Result<u64, ReadError>>;

/// Answers with the index that must be applied before a read. All who wait when a round begins share it: the round is newer than they are.
pub async fn run(group: Arc<Group>, batcher: Batcher<Waiting>, mut stop: wheelhouse_runtime::Stop) {
    stop.or(batcher.run(|waiting| round(&group, waiting))).await;
}

/// Joins the next round and returns its index.
pub async fn index(group: &Group) -> Result<u64, ReadError> {
    let (tx, rx) = oneshot::channel();
    match group.reads.push(tx, 0) {
        Ok(()) => rx.await.unwrap_or(Err(ReadError::Stopped)),
        Err(PushError::Full) => Err(ReadError::Unavailable),
        Err(PushError::Closed) => Err(ReadError::Stopped),
    }
}

/// The index for a follower's round. `question` holds the follower's term. If the two are not a quorum, it joins the
/// leader's next round, so that one heartbeat serves the readers of all replicas.
pub async fn index_for_follower(group: &Group, follower: ReplicaId, question: Bytes) -> Option<u64> {
    if let Ok(term) = Reader::new(question).u64() {
        let pair = [group.id.replica.0, follower.0];
        if let Some(Some(index)) = with_state(group, move |state| confirmed_index(state, pair, term)).await {
            return Some(index);
        }
    }
    if group.leader() != Leader::Here {
        return index_here(group).await;
    }
    tokio::time::timeout(ANSWER_TIMEOUT, index(group)).await.ok()?.ok()
}

/// The commit index, if the first of `pair` leads `term`, and the pair is a quorum. The second has said that it is in `term`.
fn confirmed_index(state: &RaftState<TypeConfig>, pair: [u64; 2], term: u64) -> Option<u64> {
    let vote = state.vote_ref();
    let leads = vote.committed && (vote.leader_id.term, vote.leader_id.voted_for) == (term, pair[0]);
    // Until an entry of its own term commits, a leader may not know of all committed entries.
    let committed = state.local_committed().filter(|committed| term_of(committed) == term)?;
    (leads && is_quorum(pair, state.membership_state.effective().get_joint_config())).then(|| committed.index())
}

fn is_quorum(pair: [u64; 2], configurations: &[BTreeSet<u64>]) -> bool {
    let is_majority = |voters: &BTreeSet<u64>| 2 * voters.iter().filter(|voter| pair.contains(voter)).count() > voters.len();
    !configurations.is_empty() && configurations.iter().all(is_majority)
}

async fn with_state<T: Send + 'static>(group: &Group, read: impl FnOnce(&RaftState<TypeConfig>) -> T + Send + 'static) -> Option<T> {
    tokio::time::timeout(STATE_TIMEOUT, group.read_raft_state(read)).await.ok()?
}

async fn round(group: &Arc<Group>, waiting: Vec<Waiting>) {
    let index = ask(group).await;
    for answer in waiting {
        // A reader that gave up needs no answer.
        let _ = answer.send(index.clone());
    }
}

async fn ask(group: &Arc<Group>) -> Result<u64, ReadError> {
    let deadline = tokio::time::Instant::now() + DEADLINE;
    let mut leadership = group.leadership.subscribe();
    loop {
        leadership.borrow_and_update();
        match group.leader() {
            Leader::Here => {
                if let Some(index) = index_here(group).await {
                    return Ok(index);
                }
            }
            Leader::At { host, replica } => {
                let mut question = Writer::default();
                with_state(group, |state| state.vote_ref().leader_id.term).await.into_iter().for_each(|term| question.u64(term));
                let call = group.peers.call(&host, &group.route(replica), Operation::ReadIndex, &question.finish(), ANSWER_TIMEOUT);
                if let Ok(answer) = call.await
                    && let Some(index) = read_answer(answer)
                {
                    return Ok(index);
                }
            }
            Leader::Nobody => {}
        }
        group.leader_unreachable();
        if tokio::time::Instant::now() >= deadline {
            return Err(ReadError::Unavailable);
        }
        // Whether the leadership changed or the time passed, the next step is the same.
        let _ = tokio::time::timeout(RETRY, leadership.changed()).await;
    }
}

/// The index, if this replica leads and a quorum confirms it.
pub async fn index_here(group: &Group) -> Option<u64> {
    let asked = group.raft.get_read_linearizer(ReadPolicy::ReadIndex);
    match tokio::time::timeout(ANSWER_TIMEOUT, asked).await {
        Ok(Ok(linearizer)) => Some(linearizer.read_log_id().index()),
        Ok(Err(_)) | Err(_) => None,
    }
}

pub fn encode_answer(index: Option<u64>) -> bytes::Bytes {
    let mut w = Writer::default();
    w.bool(index.is_some());
    index.into_iter().for_each(|index| w.u64(index));
    w.finish()
}

fn read_answer(bytes: bytes::Bytes) -> Option<u64> {
    let mut r = Reader::new(bytes);
    if r.bool().ok()? { r.u64().ok() } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_is_a_quorum_only_as_a_majority_of_every_configuration() {
        let of = |pair, configurations: &[&[u64]]| is_quorum(pair, &Vec::from_iter(configurations.iter().map(|ids| ids.iter().copied().collect())));
        assert!(of([1, 2], &[&[1, 2, 3]]));
        assert!(of([1, 2], &[&[1, 2, 3], &[1, 2, 4]]));
        assert!(!of([1, 4], &[&[1, 2, 3]]), "a learner does not count");
        assert!(!of([1, 1], &[&[1, 2, 3]]));
        assert!(!of([1, 2], &[&[1, 2, 3, 4]]));
        assert!(!of([1, 2], &[&[1, 2, 3], &[1, 3, 4]]));
        assert!(!of([1, 2], &[]));
    }
}

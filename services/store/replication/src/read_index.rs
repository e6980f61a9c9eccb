//! Linearizable reads on any replica: one question to the leader's quorum serves all who wait when it is asked.

use std::sync::Arc;
use std::time::Duration;

use openraft::ReadPolicy;
use tokio::sync::oneshot;
use wheelhouse_rocks::codec::{Reader, Writer};
use wheelhouse_store::ReadError;

use crate::batcher::{Batcher, Policy, PushError};
use crate::group::{Group, Leader};
use crate::peers::Operation;

/// Reads that wait at most.
const WAITING_READS: usize = 16 * 1024;

/// The longest that a round waits for the reads of other active clients.
const LINGER: Duration = Duration::from_millis(2);

pub const POLICY: Policy = Policy { capacity: WAITING_READS, batch_requests: WAITING_READS, batch_bytes: usize::MAX, in_flight: 1, linger: LINGER };

/// How long a read waits for a leader with a quorum: an election (up to 1 s) and the round trips after it, with room for a second try.
const DEADLINE: Duration = Duration::from_secs(3);

/// One question's answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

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

/// The index for a follower's round. It joins the leader's next round, so that one heartbeat serves the readers of all replicas.
pub async fn index_for_follower(group: &Group) -> Option<u64> {
    if group.leader() != Leader::Here {
        return index_here(group).await;
    }
    tokio::time::timeout(ANSWER_TIMEOUT, index(group)).await.ok()?.ok()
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
                let call = group.peers.call(&host, &group.route(replica), Operation::ReadIndex, &[], ANSWER_TIMEOUT);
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

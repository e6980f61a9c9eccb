//! The leader's group commit: the commands of many clients in one log entry.
//!
//! While an entry is on its way through the quorum, the next commands gather in a [batcher](crate::batcher). So one client pays no delay, and many
//! clients share the costs of an entry: one seal, one sync, one message per follower.

use std::sync::Arc;
use std::time::Duration;

use openraft::errors::{ClientWriteError, RaftError};
use tokio::sync::oneshot;
use wheelhouse_mvcc::{Command, Op, Outcome, Snapshot, Txn};
use wheelhouse_rocks::Sealer;
use wheelhouse_store::CommitError;

use crate::batcher::{Batcher, Policy};
use crate::blocking::blocking_if_large;
use crate::outcome::ProposeError;
use crate::proposal::Proposal;
use crate::raft_types::Raft;

/// Commands of one cluster that wait for the leader at most. More are refused as `Overloaded`, which the API answers with 429.
const WAITING_COMMANDS: usize = 4096;

/// A leader refuses commands as `Overloaded` while more than this waits for its host's disk. Its followers alone form a quorum, so each
/// group would go on writing behind a stalled disk until its log is due for a purge. A follower refuses entries for the same reason.
pub const DISK_BACKLOG_BYTES: usize = 256 << 20;

/// Entries on their way at once. Two keep the disk busy while the network is; more only make the batches smaller.
const ENTRIES_UNDER_WAY: usize = 2;

/// One entry's commands at most, by number and by bytes of their values. An entry of 1 MiB delays nobody by more than a few milliseconds.
const ENTRY_COMMANDS: usize = 512;
const ENTRY_BYTES: usize = 1 << 20;

/// The longest that an entry waits for the commands of other active clients. An entry costs three replicas about 1 ms of CPU time, so a steady
/// stream of writes then spends a tenth of a core on its entries.
const LINGER: Duration = Duration::from_millis(10);

pub const POLICY: Policy =
    Policy { capacity: WAITING_COMMANDS, batch_requests: ENTRY_COMMANDS, batch_bytes: ENTRY_BYTES, in_flight: ENTRIES_UNDER_WAY, linger: LINGER };

pub struct Pending {
    pub command: Command,
    pub answer: oneshot::Sender<Result<Outcome, ProposeError>>,
}

/// Proposes what arrives until the senders are gone or the replica stops.
pub async fn run(raft: Raft, sealer: Arc<Sealer>, batcher: Batcher<Pending>, mut stop: wheelhouse_runtime::Stop) {
    stop.or(batcher.run(|pending| propose(&raft, &sealer, pending))).await;
}

async fn propose(raft: &Raft, sealer: &Sealer, pending: Vec<Pending>) {
    let mut commands = Vec::with_capacity(pending.len());
    let mut answers = Vec::with_capacity(pending.len());
    for Pending { command, answer } in pending {
        // Whoever gave up has been told that it does not know; nothing is proposed for it any more.
        if !answer.is_closed() {
            commands.push(command);
            answers.push(answer);
        }
    }
    if commands.is_empty() {
        return;
    }
    let proposal = blocking_if_large(commands.iter().map(size).sum(), || Proposal::seal(sealer, commands));
    let result = raft.client_write(proposal).await;
    let failure = match result {
        Ok(response) => {
            debug_assert_eq!(response.data.0.len(), answers.len(), "one outcome per command");
            for (answer, outcome) in answers.into_iter().zip(response.data.0) {
                // A client that gave up meanwhile learns nothing.
                let _ = answer.send(Ok(outcome));
            }
            return;
        }
        Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_))) => ProposeError::NotLeader,
        Err(RaftError::APIError(_)) => ProposeError::Failed(CommitError::Unknown("the leadership changed")),
        Err(RaftError::Fatal(_)) => ProposeError::Failed(CommitError::Unknown("this replica has stopped")),
    };
    for answer in answers {
        let _ = answer.send(Err(failure.clone()));
    }
}

pub fn size(command: &Command) -> usize {
    fn of(txn: &Txn) -> usize {
        let op = |op: &Op| match op {
            Op::Put(put) => put.key.len() + put.value.len(),
            Op::Txn(txn) => of(txn),
            Op::Range(_) | Op::Delete(_) => 64,
        };
        64 + txn.success.iter().chain(&txn.failure).map(op).sum::<usize>()
    }
    match command {
        Command::Txn { txn, .. } => of(txn),
        _ => 64,
    }
}

/// The buffer that a usual command needs: its [`size`] and room for its compares.
pub fn encoded_size(command: &Command) -> usize {
    size(command) + 256
}

/// Whether applying a command can take time in proportion to the store, not to the command.
pub fn is_bulk(command: &Command) -> bool {
    fn has_range(txn: &Txn) -> bool {
        let is_range = |op: &Op| match op {
            Op::Put(_) => false,
            Op::Txn(txn) => has_range(txn),
            Op::Range(range) => range.range.end.is_some() || range.revision != 0,
            Op::Delete(delete) => delete.range.end.is_some(),
        };
        txn.success.iter().chain(&txn.failure).any(is_range) || txn.compare.iter().any(|compare| compare.range.end.is_some())
    }
    match command {
        Command::Txn { txn, .. } => has_range(txn),
        Command::Compact { .. } | Command::Rebase { .. } | Command::LeaseRevoke { .. } => true,
        Command::LeaseGrant { .. } | Command::LeaseRenew { .. } => false,
    }
}

/// What applying a command that is not [bulk](is_bulk) would decompress. A small one may replace a large record.
pub fn bytes_to_inflate(command: &Command, root: &Snapshot) -> usize {
    match command {
        Command::Txn { txn, .. } => root.bytes_to_inflate(txn),
        _ => 0,
    }
}

/// Whether a command can add bytes to the store; such ones are refused when the disk is nearly full.
pub fn adds_data(command: &Command) -> bool {
    fn adds(txn: &Txn) -> bool {
        txn.success.iter().chain(&txn.failure).any(|op| match op {
            Op::Put(_) => true,
            Op::Txn(txn) => adds(txn),
            Op::Range(_) | Op::Delete(_) => false,
        })
    }
    match command {
        Command::Txn { txn, .. } => adds(txn),
        Command::LeaseGrant { .. } => true,
        Command::Compact { .. } | Command::Rebase { .. } | Command::LeaseRevoke { .. } | Command::LeaseRenew { .. } => false,
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_mvcc::{Compare, CompareTarget, Comparison, KeyRange};

    use super::*;

    #[test]
    fn any_compare_over_a_range_is_bulk() {
        let compares = |range| {
            let compare = vec![Compare { range, comparison: Comparison::Equal, target: CompareTarget::ModRevision(0) }];
            is_bulk(&Command::Txn { txn: Txn { compare, ..Txn::default() }, fence: None })
        };
        assert!(compares(KeyRange::prefix(&b"/a/"[..])));
        assert!(!compares(KeyRange::key("/a/")));
    }
}

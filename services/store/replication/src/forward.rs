//! Forwards a follower's commands to the leader.
//!
//! Each command is a call of its own, but the calls of one [batch](crate::batcher) leave together. They share a TLS record and a system call on
//! both hosts, and usually a log entry.
//!
//! All groups share the link, so a response carries at most one record. The follower reads further ones from its own history.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::sync::oneshot;
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_mvcc::codec::encode_command;
use wheelhouse_mvcc::{Command, Outcome};
use wheelhouse_rocks::GroupId;
use wheelhouse_store::CommitError;

use crate::batcher::{self, Policy, Queue};
use crate::blocking::blocking;
use crate::group::Group;
use crate::outcome::{self, ProposeError};
use crate::peers::{CallError, Operation, Peers, Route};
use crate::propose;
use crate::store::write_deadline;

/// Lingers for less time than the leader does, so that a batch is in time for the next entry. Batches in flight are not limited: those that a
/// failed leader never answers must not hold back the commands for its successor.
const POLICY: Policy = Policy { in_flight: usize::MAX, linger: Duration::from_millis(6), ..propose::POLICY };

/// Records in a response at most. One is enough for a compare-and-swap, which then need not wait until the follower has applied it.
const RESPONSE_RECORDS: usize = 1;

impl Group {
    /// Asks the replica `leader` on `host` to propose `command`. Fails with [`ProposeError::NotLeader`] if the command may be sent again.
    pub async fn forward(&self, command: &Command, host: HostName, leader: ReplicaId) -> Result<Outcome, ProposeError> {
        let (txn, fence) = match command {
            Command::Txn { txn, fence } if txn.max_returned_records() > RESPONSE_RECORDS => (txn, *fence),
            _ => return self.forwarder.forward(command, host, leader).await,
        };
        let outcome = match self.forwarder.forward(&Command::Txn { txn: txn.without_returned_records(), fence }, host, leader).await? {
            Outcome::Txn(outcome) => outcome,
            refused => return Ok(refused),
        };
        let applied = self.machine.hub().wait_for(outcome.revision, write_deadline(propose::size(command))).await;
        let filled = applied.ok().and_then(|state| blocking(|| state.fill_outcome(txn, outcome)).ok());
        filled.map(Outcome::Txn).ok_or(ProposeError::Failed(CommitError::Unknown("this replica cannot read the records of the response")))
    }
}

/// One replica's forwarded commands.
pub struct Forwarder(Queue<Forward>);

struct Forward {
    host: HostName,
    leader: ReplicaId,
    body: Vec<u8>,
    response: oneshot::Sender<Result<Outcome, ProposeError>>,
}

impl Forwarder {
    /// The task belongs to the host, so that commands in flight still get their responses when the replica stops.
    pub fn start(peers: &Arc<Peers>, id: GroupId) -> Self {
        let (queue, batcher) = batcher::channel(POLICY);
        let mut stop = peers.tasks.stop_signal();
        // The host owns the task, so the task must not own the host.
        let weak = Arc::downgrade(peers);
        let send_all = move |batch: Vec<Forward>| {
            let peers = weak.upgrade();
            // A command whose client gave up is not sent any more.
            let wanted = batch.into_iter().filter(|forward| !forward.response.is_closed());
            wanted.filter_map(|forward| Some(forward.send(peers.as_ref()?, &id))).collect::<FuturesUnordered<_>>().collect::<()>()
        };
        peers.tasks.spawn("forwards", async move {
            stop.or(batcher.run(send_all)).await;
        });
        Self(queue)
    }

    async fn forward(&self, command: &Command, host: HostName, leader: ReplicaId) -> Result<Outcome, ProposeError> {
        let bytes = propose::size(command);
        let mut body = Vec::with_capacity(propose::encoded_size(command));
        encode_command(command, &mut body);
        let (response, outcome) = oneshot::channel();
        self.0.push(Forward { host, leader, body, response }, bytes).map_err(|_| ProposeError::NotLeader)?;
        outcome.await.unwrap_or(Err(ProposeError::Failed(CommitError::Unknown("this host is stopping"))))
    }

    /// Refuses further commands. The task ends after the last response.
    pub fn close(&self) {
        self.0.close();
    }
}

impl Forward {
    /// Sends the command now. The future delivers the response.
    fn send(self, peers: &Peers, id: &GroupId) -> impl Future<Output = ()> + use<> {
        let route = Route { cluster: id.cluster.clone(), from: id.replica, to: self.leader };
        let call = peers.call(&self.host, &route, Operation::Propose, &self.body, write_deadline(self.body.len()));
        let mut response = self.response;
        async move {
            let unknown = |why| Err(ProposeError::Failed(CommitError::Unknown(why)));
            let answer = tokio::select! {
                biased;
                answer = call => answer,
                // Takes a large command out of the link's queue.
                () = response.closed() => return,
            };
            let outcome = match answer {
                Ok(answer) => outcome::decode_answer(answer).unwrap_or_else(|_| unknown("failed to decode the leader's response")),
                Err(CallError::NotDone(_)) => Err(ProposeError::NotLeader),
                Err(CallError::Unknown(why)) => unknown(why),
            };
            // The client may have given up.
            let _ = response.send(outcome);
        }
    }
}

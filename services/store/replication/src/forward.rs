//! Forwards a follower's commands to the leader.
//!
//! Each command is a call of its own, but the calls of one [batch](crate::batcher) leave together. They share a TLS record and a system call on
//! both hosts, and usually a log entry.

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
use crate::outcome::{self, ProposeError};
use crate::peers::{CallError, Operation, Peers, Route};
use crate::propose;
use crate::store::WRITE_DEADLINE;

/// Lingers for less time than the leader does, so that a batch is in time for the next entry. Batches in flight are not limited: those that a
/// failed leader never answers must not hold back the commands for its successor.
const POLICY: Policy = Policy { in_flight: usize::MAX, linger: Duration::from_millis(2), ..propose::POLICY };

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

    /// Asks the replica `leader` on `host` to propose `command`. Fails with [`ProposeError::NotLeader`] if the command may be sent again.
    pub async fn forward(&self, command: &Command, host: HostName, leader: ReplicaId) -> Result<Outcome, ProposeError> {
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
        let call = peers.call(&self.host, &route, Operation::Propose, &self.body, WRITE_DEADLINE);
        let response = self.response;
        async move {
            let unknown = |why| Err(ProposeError::Failed(CommitError::Unknown(why)));
            let outcome = match call.await {
                Ok(answer) => outcome::decode_answer(answer).unwrap_or_else(|_| unknown("failed to decode the leader's response")),
                Err(CallError::NotDone(_)) => Err(ProposeError::NotLeader),
                Err(CallError::Unknown(why)) => unknown(why),
            };
            // The client may have given up.
            let _ = response.send(outcome);
        }
    }
}

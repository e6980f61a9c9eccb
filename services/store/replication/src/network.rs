//! How one replica's Raft reaches the others: its messages as calls over the hosts' shared connections.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt, stream};
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::SnapshotResponse;
use tokio::sync::Semaphore;
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_rocks::codec::{DecodeError, Writer};

use crate::bulk::{BULK_BYTES, Flow, Via};
use crate::encode;
use crate::log::Log;
use crate::machine::SnapshotData;
use crate::parking::Parking;
use crate::peers::{CallError, Operation, Peers, Route};
use crate::raft_types::{
    AppendRequest, AppendResponse, Peer, SnapshotOf, TransferRequest, TransferResponse, TypeConfig, Vote, VoteRequest, VoteResponse,
};
use crate::snapshot;
use crate::timing::HEARTBEAT_MILLIS;

/// Appends of one group to one follower that wait for their answers at most. A link of 10 ms and a sync of 1 ms stay busy with far fewer.
const PIPELINE: usize = 64;

/// An append that is not answered within this time is sent again. Longer than any sane sync, shorter than an operator's patience.
const APPEND_TIMEOUT: Duration = Duration::from_secs(2);

/// The same for bulk, from its arrival. It has longer, because sending it again is expensive.
const BULK_APPEND_TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes of the appends in the [`PIPELINE`] at most. A larger append goes alone.
const PIPELINE_BYTES: usize = 4 << 20;

/// Entries that are committed already are bulk from this size on: only one follower waits for them, and all groups of a host catch up at once.
const CATCH_UP_BYTES: usize = 4 << 10;

/// Reaches the other members of one group.
#[derive(Clone)]
pub struct Network {
    pub peers: Arc<Peers>,
    pub cluster: ClusterId,
    pub replica: ReplicaId,
    pub parking: Arc<Parking>,
    pub log: Log,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, node: &Peer) -> Link {
        let route = Route { cluster: self.cluster.clone(), from: self.replica, to: ReplicaId(target) };
        let Self { peers, parking, log, .. } = self.clone();
        Link { peers, host: node.host.clone(), route, parking, log, timeout: APPEND_TIMEOUT }
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Peer) -> Link {
        // Raft sends the next heartbeat only when this one has ended.
        Link { timeout: Duration::from_millis(HEARTBEAT_MILLIS), ..self.new_client(target, node).await }
    }
}

/// One member as another one sees it.
pub struct Link {
    peers: Arc<Peers>,
    host: HostName,
    route: Route,
    parking: Arc<Parking>,
    log: Log,
    /// For the response to an append.
    timeout: Duration,
}

type RpcError = RPCError<TypeConfig>;
type Responses<'s> = BoxStream<'s, Result<AppendResponse, RpcError>>;

impl Link {
    fn append(&self, request: &AppendRequest, via: Via<'_>) -> impl Future<Output = Result<AppendResponse, RpcError>> + Send + use<> {
        let prev = request.prev_log_id;
        let last = request.entries.last().map(|entry| entry.log_id).or(prev);
        let mut w = Writer::default();
        encode::write_append_request(&mut w, request);
        let timeout = if matches!(via, Via::Direct) { self.timeout } else { BULK_APPEND_TIMEOUT };
        let answer = self.peers.call_via(via, &self.host, &self.route, self.append_operation(), &w.0, timeout);
        async move { encode::read_append_response(answer.await.map_err(call_failed)?, prev, last).map_err(malformed) }
    }

    /// Sends an append that only advances the commit index, and returns whether it was queued.
    ///
    /// Its response would repeat the previous append's, so Raft gets none and counts nothing as
    /// acknowledged. If it is lost, the next append or heartbeat has the index too.
    fn announce_commit(&self, request: &AppendRequest, via: Via<'_>) -> bool {
        let mut w = Writer::default();
        encode::write_append_request(&mut w, request);
        self.peers.notify(via, &self.host, &self.route, self.append_operation(), &w.0).is_ok()
    }

    fn append_operation(&self) -> Operation {
        if self.parking.is_quiet() { Operation::Probe } else { Operation::Append }
    }

    /// Begins a call now; the future waits for the answer.
    fn call(
        &self,
        operation: Operation,
        write: &dyn Fn(&mut Writer),
        timeout: Duration,
    ) -> impl Future<Output = Result<Bytes, RpcError>> + Send + use<> {
        let mut w = Writer::default();
        write(&mut w);
        let answer = self.peers.call(&self.host, &self.route, operation, &w.0, timeout);
        async move { answer.await.map_err(call_failed) }
    }
}

fn entry_bytes(request: &AppendRequest) -> usize {
    request.entries.iter().map(encode::entry_size).sum()
}

/// Whether an append yields to small frames. `unanswered` bytes of its stream are ahead of it.
fn is_bulk(request: &AppendRequest, unanswered: usize) -> bool {
    let Some(first) = request.entries.first() else { return false };
    let limit = if Some(first.log_id) <= request.leader_commit { CATCH_UP_BYTES } else { BULK_BYTES };
    entry_bytes(request) > limit || unanswered > 2 * BULK_BYTES
}

/// Awaits the calls in their order, many at a time.
///
/// The first goes alone. Until Raft has seen a success, it sleeps out its backoff before each one, and the follower would lag that long.
fn pipelined<F: Future>(calls: impl Stream<Item = F> + Unpin) -> impl Stream<Item = F::Output> {
    // Raft's requests may end before the first, and must not be polled after that.
    stream::once(calls.fuse().into_future()).flat_map(|(first, rest)| stream::iter(first).buffered(1).chain(rest.buffered(PIPELINE)))
}

fn call_failed(error: CallError) -> RpcError {
    match error {
        CallError::NotDone(_) => RPCError::Unreachable(Unreachable::new(&error)),
        CallError::Unknown(_) => RPCError::Network(NetworkError::new(&error)),
    }
}

fn malformed(error: DecodeError) -> RpcError {
    RPCError::Network(NetworkError::new(&error))
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = SnapshotData;

    async fn append_entries(&mut self, rpc: AppendRequest, _option: RPCOption) -> Result<AppendResponse, RpcError> {
        self.append(&rpc, Via::for_size(entry_bytes(&rpc))).await
    }

    fn stream_append<'s, S>(&'s mut self, input: S, _option: RPCOption) -> BoxFuture<'s, Result<Responses<'s>, RpcError>>
    where
        S: Stream<Item = AppendRequest> + Send + Unpin + 'static,
    {
        let link = &*self;
        let (flow, room) = (Flow::default(), Arc::new(Semaphore::new(PIPELINE_BYTES)));
        let input = Box::pin(input.then(move |request| {
            let room = room.clone();
            async move {
                let bytes = entry_bytes(&request).min(PIPELINE_BYTES);
                let permit = room.clone().acquire_many_owned(bytes as u32).await;
                (request, permit, PIPELINE_BYTES - room.available_permits() - bytes)
            }
        }));
        // Sending happens when a request is taken from the input, so requests leave in order; answers are waited for in that order too.
        let answers = input.enumerate().filter_map(move |(number, (request, permit, unanswered))| {
            let via = if flow.is_queued() || is_bulk(&request, unanswered) { Via::Bulk(Some(&flow)) } else { Via::Direct };
            let is_announced = number > 0 && request.entries.is_empty() && link.announce_commit(&request, via);
            std::future::ready((!is_announced).then(|| link.append(&request, via).inspect(move |_| drop(permit))))
        });
        let answers = pipelined(answers);
        // The first answer that is not a plain success ends the stream; what was sent behind it is answered with conflicts that nobody needs.
        let answers = answers.scan(false, |ended, answer| {
            let has_ended = std::mem::replace(ended, !matches!(&answer, Ok(Ok(_))));
            std::future::ready((!has_ended).then_some(answer))
        });
        let answers: Responses<'s> = Box::pin(answers);
        Box::pin(std::future::ready(Ok(answers)))
    }

    async fn vote(&mut self, rpc: VoteRequest, option: RPCOption) -> Result<VoteResponse, RpcError> {
        self.peers.metrics.vote_requested("vote");
        let answer = self.call(Operation::Vote, &|w| encode::write_vote_request(w, &rpc), option.hard_ttl()).await?;
        encode::read_vote_response(answer).map_err(malformed)
    }

    async fn pre_vote(&mut self, rpc: VoteRequest, option: RPCOption) -> Result<VoteResponse, RpcError> {
        self.peers.metrics.vote_requested("pre_vote");
        let answer = self.call(Operation::PreVote, &|w| encode::write_vote_request(w, &rpc), option.hard_ttl()).await?;
        encode::read_vote_response(answer).map_err(malformed)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: SnapshotOf,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let SnapshotData::Local(root) = snapshot.snapshot else {
            let error = io::Error::new(io::ErrorKind::InvalidInput, "only this replica's own state can be sent");
            return Err(StreamingError::Network(NetworkError::new(&error)));
        };
        let sent = snapshot::send(&self.peers, &self.host, &self.route, &vote, &snapshot.meta, &root, &self.log);
        tokio::select! {
            biased;
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = sent => match sent {
                Ok(vote) => Ok(SnapshotResponse::new(vote)),
                Err(snapshot::SendError::Call(error @ CallError::NotDone(_))) => Err(StreamingError::Unreachable(Unreachable::new(&error))),
                Err(error) => Err(StreamingError::Network(NetworkError::new(&error))),
            },
        }
    }

    async fn transfer_leader(&mut self, request: TransferRequest, option: RPCOption) -> Result<TransferResponse, RpcError> {
        let answer = self.call(Operation::TransferLeader, &|w| encode::write_transfer_request(w, &request), option.hard_ttl()).await?;
        encode::read_transfer_response(answer).map_err(malformed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn requests_that_have_ended_are_not_polled_again() {
        for count in 0..3 {
            let calls = stream::unfold(0, move |sent| std::future::ready((sent < count).then(|| (std::future::ready(sent), sent + 1))));
            assert_eq!(pipelined(calls).collect::<Vec<_>>().await, Vec::from_iter(0..count));
        }
    }
}

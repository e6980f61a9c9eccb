//! Calls between replicas on different hosts, over whatever carries frames.
//!
//! ```text
//! frame = version (1) | 1 request | call id | cluster | to | from | operation | body
//!       = version (1) | 2 answer  | call id | status | body
//!       = version (1) | 3 beat    | (`liveness`)
//! ```
//!
//! One connection per pair of hosts carries the calls of all groups. Calls from one host are begun in the order in which they arrive and
//! answered in any order, which is what pipelined appends need. A call tells its caller apart what certainly did not happen
//! ([`CallError::NotDone`]) from what may have ([`CallError::Unknown`]).
//!
//! Small frames overtake [bulk](crate::bulk), unless they belong to the same flow.

use std::collections::{BTreeMap, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use wheelhouse_base::{ClusterId, HostName, ReplicaId};
use wheelhouse_heap::{Account, Charged};
use wheelhouse_rocks::GroupId;
use wheelhouse_rocks::codec::{DecodeError, Reader, Writer};
use wheelhouse_runtime::Tasks;

use crate::advert::{self, Advert};
use crate::beats::{self, Judged};
use crate::bulk::{self, Delivery, Lanes, Reassembly, Via};
use crate::liveness::{Beat, Detector};
use crate::metrics::ConsensusMetrics;
use crate::transport::{FrameReceiver, NotSent, PeerTransport};

pub(crate) const VERSION: u8 = 1;
const REQUEST: u8 = 1;
pub(crate) const ANSWER: u8 = 2;
pub(crate) const BEAT: u8 = 3;

/// The call id of a request that needs no response.
const ONE_WAY: u64 = u64::MAX;

/// Call ids start anywhere in here, so that a process does not take a response that was meant for its predecessor.
const FIRST_CALL: std::ops::Range<u64> = 1 << 32..1 << 48;

/// Requests of one host that are being handled at most; more wait.
const RUNNING_REQUESTS: usize = 4096;
/// Requests of one host that wait at most; more are refused, which their callers know as not done.
const WAITING_REQUESTS: usize = 8192;

/// What one replica asks of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Append,
    Vote,
    PreVote,
    TransferLeader,
    SnapshotBegin,
    SnapshotPart,
    SnapshotEnd,
    /// A command for the leader to propose.
    Propose,
    /// The index that a linearizable read must have applied.
    ReadIndex,
    /// Whether the other host's disk has room for writes.
    HasRoom,
    /// An append of a leader that is parked or about to be: without entries it wakes nobody.
    Probe,
    /// A leader asks a member to park with it (`rest`).
    Park,
    /// A member asks its leader to confirm that it leads (`rest`).
    Wake,
}

impl Operation {
    const ALL: [Self; 13] = [
        Self::Append,
        Self::Vote,
        Self::PreVote,
        Self::TransferLeader,
        Self::SnapshotBegin,
        Self::SnapshotPart,
        Self::SnapshotEnd,
        Self::Propose,
        Self::ReadIndex,
        Self::HasRoom,
        Self::Probe,
        Self::Park,
        Self::Wake,
    ];

    fn code(self) -> u8 {
        self as u8 + 1
    }

    fn from_code(code: u8) -> Result<Self, DecodeError> {
        let known = Self::ALL.get(usize::from(code).wrapping_sub(1)).copied();
        known.ok_or(DecodeError::Unknown { what: "operation", value: u64::from(code) })
    }
}

/// Which replica calls which.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub cluster: ClusterId,
    pub from: ReplicaId,
    pub to: ReplicaId,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// The request was not sent, or the other host refused to begin it.
    #[error("peer request was not executed: {0}")]
    NotDone(&'static str),
    /// The request was sent, and no answer came.
    #[error("outcome of the peer request is unknown: {0}")]
    Unknown(&'static str),
}

/// Handles the requests for one replica.
#[async_trait]
pub trait Service: Send + Sync + 'static {
    /// Resolves when the replica begins to stop.
    fn stop_signal(&self) -> wheelhouse_runtime::Stop;

    /// The account for what its requests allocate, such as entries and snapshots.
    fn memory(&self) -> Option<Account>;

    async fn handle(&self, from: ReplicaId, operation: Operation, body: Bytes) -> Result<Bytes, Refused>;
}

/// Why a request was not begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    NoSuchReplica,
    Stopped,
    Malformed,
    Overloaded,
}

impl Refused {
    fn code(self) -> u8 {
        match self {
            Self::NoSuchReplica => 1,
            Self::Stopped => 2,
            Self::Malformed => 3,
            Self::Overloaded => 4,
        }
    }

    fn text(code: u8) -> &'static str {
        match code {
            1 => "replica not found on the peer",
            2 => "peer replica has stopped",
            3 => "peer failed to decode the request",
            _ => "peer is overloaded",
        }
    }
}

/// One host's calls to and from all others.
pub struct Peers {
    pub(crate) transport: Arc<dyn PeerTransport>,
    pub(crate) tasks: Tasks,
    next_call: AtomicU64,
    waiting: Mutex<BTreeMap<u64, Waiting>>,
    services: RwLock<HashMap<GroupId, Arc<dyn Service>>>,
    inboxes: Mutex<HashMap<HostName, mpsc::Sender<Request>>>,
    pub(crate) lanes: Lanes,
    pub(crate) fragments: Mutex<Reassembly>,
    /// The latest ping to each host that is up.
    pub(crate) round_trips: Mutex<Vec<(HostName, Duration)>>,
    pub(crate) detector: Mutex<Detector>,
    pub(crate) judged: OnceLock<Weak<dyn Judged>>,
    /// Some group's members may be others than when the detector was told last.
    pub members_changed: AtomicBool,
    /// Some peer is short of disk space. Spares the write path a look at each member.
    pub any_disk_pressure: AtomicBool,
    /// The same for memory.
    pub any_memory_ceiling: AtomicBool,
    /// This host's own [`Advert::memory_ceiling`](crate::advert::Advert::memory_ceiling).
    pub memory_ceiling: AtomicU64,
    pub metrics: ConsensusMetrics,
    pub(crate) this: Weak<Self>,
}

struct Waiting {
    host: HostName,
    answer: oneshot::Sender<Result<Bytes, CallError>>,
}

struct Request {
    call: u64,
    route: Route,
    operation: Operation,
    body: Bytes,
}

impl Peers {
    pub fn new(transport: Arc<dyn PeerTransport>, tasks: Tasks) -> Arc<Self> {
        let peers = Arc::new_cyclic(|this| Self {
            transport: transport.clone(),
            tasks,
            next_call: AtomicU64::new(rand::random_range(FIRST_CALL)),
            waiting: Mutex::default(),
            services: RwLock::default(),
            inboxes: Mutex::default(),
            lanes: Lanes::default(),
            fragments: Mutex::default(),
            round_trips: Mutex::default(),
            // No other process of this host has drawn the same.
            detector: Mutex::new(Detector::new(rand::random(), Instant::now())),
            judged: OnceLock::new(),
            members_changed: AtomicBool::new(false),
            any_disk_pressure: AtomicBool::new(false),
            any_memory_ceiling: AtomicBool::new(false),
            memory_ceiling: AtomicU64::new(u64::MAX),
            metrics: ConsensusMetrics::default(),
            this: this.clone(),
        });
        let receiver: Arc<dyn FrameReceiver> = peers.clone();
        transport.attach(Arc::downgrade(&receiver));
        peers.tasks.spawn("beats", beats::run(peers.this.clone(), peers.tasks.stop_signal()));
        peers.tasks.spawn_until_stopped("pings", crate::link_metrics::run(peers.this.clone()));
        peers
    }

    pub fn serve(&self, group: GroupId, service: Arc<dyn Service>) {
        self.services.write().insert(group, service);
    }

    pub fn stop_serving(&self, group: &GroupId) {
        self.services.write().remove(group);
        self.lose(group.clone());
    }

    /// Tells those who wait for `host` that no answer will come.
    pub(crate) fn forget_calls(&self, host: &HostName, why: &'static str) {
        let lost: Vec<_> = {
            let mut waiting = self.waiting.lock();
            waiting.extract_if(.., |_, waiting| waiting.host == *host).map(|(_, waiting)| waiting).collect()
        };
        for waiting in lost {
            let _ = waiting.answer.send(Err(CallError::Unknown(why)));
        }
    }

    /// Sends a request, or queues it if it is large; the future waits for its answer.
    pub fn call(
        &self,
        host: &HostName,
        route: &Route,
        operation: Operation,
        body: &[u8],
        timeout: Duration,
    ) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        self.call_via(Via::for_size(body.len()), host, route, operation, body, timeout)
    }

    /// Like [`call`](Self::call). For bulk, the timeout begins when the request has arrived, and dropping the future cancels what is unsent.
    pub fn call_via(
        &self,
        via: Via<'_>,
        host: &HostName,
        route: &Route,
        operation: Operation,
        body: &[u8],
        timeout: Duration,
    ) -> impl Future<Output = Result<Bytes, CallError>> + Send + use<> {
        let call = self.next_id();
        let frame = request_frame(call, route, operation, body);
        let (tx, rx) = oneshot::channel();
        // Waited for before it is sent: the answer may be quick.
        self.waiting.lock().insert(call, Waiting { host: host.clone(), answer: tx });
        let is_request = matches!(operation, Operation::Propose | Operation::ReadIndex);
        let (caller, delivery) = matches!(via, Via::Bulk(_)).then(oneshot::channel).unzip();
        // Raft's own messages go on trying; a client's request is answered sooner by another replica.
        let sent = if is_request && self.is_unresponsive(host) { Err(NotSent) } else { self.send(host, frame, via, caller) };
        let forget = Forget { peers: self.this.clone(), call };
        async move {
            let _forget = forget;
            sent.map_err(|_| CallError::NotDone("peer is unreachable"))?;
            tokio::select! {
                biased;
                answer = rx => answer.unwrap_or(Err(CallError::Unknown("this host is stopping"))),
                error = give_up(delivery, timeout) => Err(error),
            }
        }
    }

    pub(crate) fn next_id(&self) -> u64 {
        self.next_call.fetch_add(1, Ordering::Relaxed)
    }

    /// Sends a request in order with the calls, and asks for no response.
    pub fn notify(&self, via: Via<'_>, host: &HostName, route: &Route, operation: Operation, body: &[u8]) -> Result<(), NotSent> {
        self.send(host, request_frame(ONE_WAY, route, operation, body), via, None)
    }

    fn answer(&self, host: &HostName, call: u64, answer: Result<Bytes, Refused>) {
        if call == ONE_WAY {
            return;
        }
        let mut w = Writer::with_capacity(answer.as_ref().map_or(0, Bytes::len) + 16);
        w.u8(VERSION);
        w.u8(ANSWER);
        w.u64(call);
        match answer {
            Ok(body) => {
                w.u8(0);
                w.0.extend_from_slice(&body);
            }
            Err(refused) => w.u8(refused.code()),
        }
        let via = Via::for_size(w.len());
        // If the host is gone, so is whoever waits for it.
        let _ = self.send(host, w.finish(), via, None);
    }

    /// Handles a frame. If it is the last fragment of another, returns that one.
    fn read(&self, from: &HostName, frame: Bytes) -> Result<Option<Bytes>, DecodeError> {
        let mut r = Reader::new(frame);
        match r.u8()? {
            VERSION => {}
            other => return Err(DecodeError::Unknown { what: "frame version", value: u64::from(other) }),
        }
        match r.u8()? {
            REQUEST => {
                let call = r.u64()?;
                let cluster = std::str::from_utf8(&r.bytes()?).ok().and_then(|id| id.parse().ok());
                let cluster = cluster.ok_or(DecodeError::Invalid("invalid cluster ID in frame"))?;
                let (to, sender) = (ReplicaId(r.u64()?), ReplicaId(r.u64()?));
                let operation = Operation::from_code(r.u8()?)?;
                if to == bulk::LINK {
                    let added = self.fragments.lock().add(from, r.rest(), Instant::now());
                    self.answer(from, call, added.as_ref().map(|_| Bytes::new()).map_err(|_| Refused::Malformed));
                    return Ok(added.unwrap_or_default());
                }
                let request = Request { call, route: Route { cluster, from: sender, to }, operation, body: r.rest() };
                if self.inbox(from).try_send(request).is_err() {
                    self.answer(from, call, Err(Refused::Overloaded));
                }
            }
            ANSWER => {
                let (call, status) = (r.u64()?, r.u8()?);
                if call == advert::CALL {
                    let advert = Advert::read(r.rest())?;
                    self.detector.lock().record_advert(from, advert);
                } else if let Some(waiting) = self.waiting.lock().remove(&call) {
                    let answer = if status == 0 { Ok(r.rest()) } else { Err(CallError::NotDone(Refused::text(status))) };
                    // Whoever waited may have given up.
                    let _ = waiting.answer.send(answer);
                }
            }
            BEAT => {
                let beat = Beat::read(r.rest())?;
                let verdicts = self.detector.lock().heard(Instant::now(), from, beat);
                self.judge(verdicts);
            }
            other => return Err(DecodeError::Unknown { what: "kind of frame", value: u64::from(other) }),
        }
        Ok(None)
    }

    /// The queue of one host's requests; its first use starts the task that handles them.
    fn inbox(&self, host: &HostName) -> mpsc::Sender<Request> {
        let mut inboxes = self.inboxes.lock();
        if let Some(inbox) = inboxes.get(host) {
            return inbox.clone();
        }
        let (tx, rx) = mpsc::channel(WAITING_REQUESTS);
        self.tasks.spawn("peer-requests", handle_requests(self.this.clone(), host.clone(), rx, self.tasks.stop_signal()));
        inboxes.insert(host.clone(), tx.clone());
        tx
    }
}

impl FrameReceiver for Peers {
    fn received(&self, from: &HostName, frame: Bytes) {
        if let Err(error) = self.read(from, frame).and_then(|whole| whole.map_or(Ok(None), |whole| self.read(from, whole))) {
            tracing::warn!(host = %from, %error, "failed to decode a peer frame");
        }
    }

    fn disconnected(&self, host: &HostName) {
        self.forget_calls(host, "connection lost");
        // Connects again: if nobody listens there, this is how it is known at once.
        self.beat(host);
    }

    fn unacknowledged(&self, host: &HostName) {
        let verdicts = self.detector.lock().unacknowledged(Instant::now(), host);
        self.judge(verdicts);
    }

    fn refused(&self, host: &HostName) {
        let verdicts = self.detector.lock().refused(host);
        self.judge(verdicts);
    }
}

/// Resolves when a call has waited for `timeout` since its request was delivered, or when the delivery fails.
async fn give_up(delivery: Option<Delivery>, timeout: Duration) -> CallError {
    if let Some(delivery) = delivery
        && delivery.await.is_ok()
    {
        return CallError::NotDone("the transfer to the peer has stalled");
    }
    tokio::time::sleep(timeout).await;
    CallError::Unknown("timed out")
}

fn request_frame(call: u64, route: &Route, operation: Operation, body: &[u8]) -> Bytes {
    let mut w = Writer::with_capacity(body.len() + 48);
    w.u8(VERSION);
    w.u8(REQUEST);
    w.u64(call);
    w.bytes(route.cluster.as_str().as_bytes());
    w.u64(route.to.0);
    w.u64(route.from.0);
    w.u8(operation.code());
    w.0.extend_from_slice(body);
    w.finish()
}

/// Forgets a call when its caller stops waiting.
struct Forget {
    peers: Weak<Peers>,
    call: u64,
}

impl Drop for Forget {
    fn drop(&mut self) {
        if let Some(peers) = self.peers.upgrade() {
            peers.waiting.lock().remove(&self.call);
        }
    }
}

/// Begins one host's requests in the order of their arrival. One task is enough: handling is mostly waiting for the group's own tasks.
async fn handle_requests(peers: Weak<Peers>, host: HostName, mut inbox: mpsc::Receiver<Request>, mut stop: wheelhouse_runtime::Stop) {
    let mut running = FuturesUnordered::new();
    loop {
        tokio::select! {
            biased;
            () = stop.stopped() => return,
            Some(()) = running.next(), if !running.is_empty() => {}
            request = inbox.recv(), if running.len() < RUNNING_REQUESTS => {
                let Some(request) = request else { return };
                running.push(handle(peers.clone(), host.clone(), request));
            }
        }
    }
}

async fn handle(peers: Weak<Peers>, host: HostName, request: Request) {
    let Some(peers) = peers.upgrade() else { return };
    let group = GroupId::new(request.route.cluster, request.route.to);
    let service = peers.services.read().get(&group).cloned();
    let answer = match service {
        None => Err(Refused::NoSuchReplica),
        Some(service) => {
            let handling = Charged::new(service.memory(), service.handle(request.route.from, request.operation, request.body));
            match request.operation {
                // A refusal would say that the command was not proposed.
                Operation::Propose => handling.await,
                _ => service.stop_signal().or(handling).await.unwrap_or(Err(Refused::Stopped)),
            }
        }
    };
    peers.answer(&host, request.call, answer);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Accepts every frame and delivers none.
    struct Silent;

    impl PeerTransport for Silent {
        fn attach(&self, _receiver: Weak<dyn FrameReceiver>) {}

        fn send(&self, _to: &HostName, _frame: Bytes) -> Result<(), NotSent> {
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_restarted_host_ignores_a_response_for_its_predecessor() {
        let host: HostName = "host-b".parse().unwrap();
        let route = Route { cluster: ClusterId::system(), from: ReplicaId(1), to: ReplicaId(2) };
        let [old, new] = ["old", "new"].map(|name| Peers::new(Arc::new(Silent), Tasks::new(name)));
        let [of_old, of_new] = [&old, &new].map(|peers| peers.call(&host, &route, Operation::Vote, &[], Duration::from_millis(10)));
        let mut response = Writer::default();
        response.u8(VERSION);
        response.u8(ANSWER);
        response.u64(*old.waiting.lock().keys().next().unwrap());
        response.u8(0);
        let response = response.finish();
        for peers in [&old, &new] {
            peers.received(&host, response.clone());
        }
        assert_eq!((of_old.await, of_new.await), (Ok(Bytes::new()), Err(CallError::Unknown("timed out"))));
    }
}

//! One running replica: its Raft, its state machine, and what it answers to its peers.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use openraft::RaftState;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::RaftError;
use openraft::raft::AppendError;
use tokio::sync::{Mutex, oneshot, watch};
use wheelhouse_base::{HostName, ReplicaId, Term};
use wheelhouse_mvcc::codec::decode_command;
use wheelhouse_mvcc::{Command, Outcome};
use wheelhouse_rocks::GroupId;
use wheelhouse_runtime::Tasks;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_store::{CommitError, Leadership, check_size};

use crate::agenda::Agenda;
use crate::batcher::{self, Batcher, PushError, Queue};
use crate::election;
use crate::encode;
use crate::forward::Forwarder;
use crate::hold::Hold;
use crate::lag::Lag;
use crate::lateness::Lateness;
use crate::log::Log;
use crate::machine::{Machine, SnapshotData};
use crate::outcome::{self, ProposeError};
use crate::pacing::Pacing;
use crate::parking::Parking;
use crate::peers::{Operation, Peers, Refused, Route, Service};
use crate::propose::{self, Pending};
use crate::raft_types::{Raft, SnapshotOf, TypeConfig, Vote};
use crate::read_index;
use crate::snapshot::{Answer, Incoming, ReceiveError};
use crate::space::Quota;

/// How long a stopping replica's tasks may take to end.
const STOP_GRACE: Duration = Duration::from_secs(2);

/// Where a command has to go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leader {
    Here,
    At { host: HostName, replica: ReplicaId },
    Nobody,
}

pub struct Group {
    this: Weak<Self>,
    pub id: GroupId,
    pub raft: Raft,
    pub machine: Machine,
    pub log: Log,
    pub peers: Arc<Peers>,
    pub leadership: watch::Sender<Leadership>,
    /// This replica leads, but its quorum has not answered for a while; or it follows and has not heard its leader for as long.
    pub lapsed: watch::Sender<bool>,
    pub proposals: Queue<Pending>,
    pub forwarder: Forwarder,
    pub reads: Queue<read_index::Waiting>,
    pub tasks: Tasks,
    pub maintenance: parking_lot::Mutex<crate::maintain::Memory>,
    pub parking: Arc<Parking>,
    pub agenda: Arc<Agenda>,
    pub quota: Quota,
    pub hold: Hold,
    pub pacing: Pacing,
    /// Held while a vote request is handled, which includes a disk sync.
    pub voting: Mutex<()>,
    /// Held during both steps of a membership change.
    pub changing: Mutex<()>,
    /// A compaction for size is in flight.
    pub trimming: AtomicBool,
    /// A task writes the state that the disk holds back.
    pub writing_behind: AtomicBool,
    pub lag: parking_lot::Mutex<Lag>,
    /// The verdict of `lag`.
    pub far_behind: watch::Sender<bool>,
    pub lateness: parking_lot::Mutex<Lateness>,
    /// The last term in which this replica began a leadership transfer. Raft cannot cancel one: it serves nothing more in that term.
    pub transferred: parking_lot::Mutex<Option<Term>>,
    incoming: Mutex<Receiving>,
}

struct Receiving {
    sessions: u64,
    current: Option<Incoming>,
}

/// The receiving ends of a group's queues, for the tasks that serve them.
pub struct Queues {
    pub proposals: Batcher<Pending>,
    pub reads: Batcher<read_index::Waiting>,
}

/// What a group gets from its host.
pub struct HostShares {
    pub peers: Arc<Peers>,
    pub parking: Arc<Parking>,
    pub agenda: Arc<Agenda>,
    pub pacing: Pacing,
    pub runtime: tokio::runtime::Handle,
    pub awaits_history_holder: bool,
}

impl Group {
    pub fn new(id: GroupId, raft: Raft, machine: Machine, log: Log, host: HostShares) -> (Arc<Self>, Queues) {
        let HostShares { peers, parking, agenda, pacing, runtime, awaits_history_holder } = host;
        let (proposals, proposed) = batcher::channel(propose::POLICY);
        let forwarder = Forwarder::start(&peers, id.clone());
        let (reads, asked) = batcher::channel(read_index::POLICY);
        let tasks = Tasks::new(format!("replica {id}")).on(&runtime);
        let group = Arc::new_cyclic(|this| Self {
            this: this.clone(),
            id,
            raft,
            machine,
            log,
            peers,
            leadership: watch::Sender::new(Leadership::default()),
            lapsed: watch::Sender::new(false),
            proposals,
            forwarder,
            reads,
            tasks,
            maintenance: parking_lot::Mutex::default(),
            parking,
            agenda,
            pacing,
            quota: Quota::unlimited(),
            hold: Hold::new(awaits_history_holder),
            voting: Mutex::default(),
            changing: Mutex::default(),
            trimming: AtomicBool::new(false),
            writing_behind: AtomicBool::new(false),
            lag: parking_lot::Mutex::default(),
            far_behind: watch::Sender::new(false),
            lateness: parking_lot::Mutex::default(),
            transferred: parking_lot::Mutex::default(),
            incoming: Mutex::new(Receiving { sessions: crate::snapshot::first_session(), current: None }),
        });
        (group, Queues { proposals: proposed, reads: asked })
    }

    /// Starts the tasks and answers peers from now on.
    pub fn run(self: &Arc<Self>, queues: Queues) {
        let stop = || self.tasks.stop_signal();
        let sealer = self.machine.disk().sealer().clone();
        self.tasks.spawn("proposals", propose::run(self.raft.clone(), sealer, queues.proposals, stop()));
        self.tasks.spawn("reads", read_index::run(self.clone(), queues.reads, stop()));
        self.tasks.spawn("leadership", observe(self.clone(), stop()));
        self.peers.serve(self.id.clone(), self.clone());
        self.agenda.now(&self.id);
    }

    /// Stops serving, then Raft, then tells the disk the rest.
    pub fn stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.peers.stop_serving(&self.id);
            self.agenda.at(&self.id, None);
            self.leadership.send_replace(Leadership::default());
            self.machine.hub().stop();
            self.forwarder.close();
            // Tasks and peers' requests get their signal first: Raft logs an error for each call that its end interrupts.
            if let ((), Err(error)) = futures::future::join(self.tasks.stop(STOP_GRACE), self.raft.shutdown()).await {
                tracing::warn!(group = %self.id, %error, "Raft did not stop cleanly");
            }
            self.tasks.stop(STOP_GRACE).await;
            self.incoming.lock().await.current = None;
            self.machine.flush();
            self.machine.disk().close();
        })
    }

    pub fn this(&self) -> Option<Arc<Self>> {
        self.this.upgrade()
    }

    pub fn is_stopped(&self) -> bool {
        self.machine.hub().is_stopped()
    }

    pub fn route(&self, to: ReplicaId) -> Route {
        Route { cluster: self.id.cluster.clone(), from: self.id.replica, to }
    }

    /// Where its members live.
    pub fn hosts(&self) -> Vec<HostName> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        metrics.membership_config.membership().nodes().map(|(_, peer)| peer.host.clone()).collect()
    }

    /// Another replica of the same cluster.
    pub fn sibling(&self, replica: ReplicaId) -> GroupId {
        GroupId::new(self.id.cluster.clone(), replica)
    }

    pub fn leader(&self) -> Leader {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        match metrics.current_leader {
            None => Leader::Nobody,
            // Whoever could answer has another leader by now, or none.
            Some(id) if id == self.id.replica.0 && *self.lapsed.borrow() => Leader::Nobody,
            Some(id) if id == self.id.replica.0 => Leader::Here,
            Some(id) => match metrics.membership_config.membership().get_node(&id) {
                Some(peer) => Leader::At { host: peer.host.clone(), replica: ReplicaId(id) },
                None => Leader::Nobody,
            },
        }
    }

    /// This replica's vote as Raft last published it.
    pub fn vote(&self) -> Vote {
        self.raft.server_metrics().borrow_watched().vote
    }

    /// Reads Raft's state in turn with its other work. `None` if Raft has stopped.
    ///
    /// Raft's own `with_raft_state` logs an error if its caller gives up.
    pub async fn read_raft_state<T: Send + 'static>(&self, read: impl FnOnce(&RaftState<TypeConfig>) -> T + Send + 'static) -> Option<T> {
        let (tx, rx) = oneshot::channel();
        self.raft.external_request(|state| drop(tx.send(read(state)))).await.ok()?;
        rx.await.ok()
    }

    /// Updates [`far_behind`](Self::far_behind).
    pub fn check_lag(&self) {
        let applied = self.machine.applied().map(|id| id.index);
        let is_far = self.lag.lock().is_far(applied, tokio::time::Instant::now());
        self.far_behind.send_if_modified(|was_far| std::mem::replace(was_far, is_far) != is_far);
    }

    pub fn leads(&self) -> Option<Term> {
        let leadership = *self.leadership.borrow();
        leadership.here.then_some(leadership.term)
    }

    /// Proposes a command on this replica, if it leads.
    pub async fn propose_here(&self, command: Command) -> Result<Outcome, ProposeError> {
        check_size(&command).map_err(ProposeError::Failed)?;
        if !self.all_members_decode(&command) {
            return Err(ProposeError::Failed(CommitError::Unavailable));
        }
        let memory = self.machine.hub().memory();
        self.check_space(&command, memory.live).map_err(ProposeError::Failed)?;
        if self.machine.fault().borrow().is_some() {
            return Err(ProposeError::NotLeader);
        }
        if self.has_disk_backlog() {
            return Err(ProposeError::Failed(CommitError::Overloaded));
        }
        if self.trim_history(memory) {
            // Boxed, so that the future of a usual write stays small.
            Box::pin(self.hold.admit(&command, self.history_limit(memory))).await.map_err(ProposeError::Failed)?;
        }
        if self.leads().is_some() && !self.wake_to_write().await {
            return Err(ProposeError::NotLeader);
        }
        let (tx, rx) = oneshot::channel();
        let bytes = propose::size(&command);
        match self.proposals.push(Pending { command, answer: tx }, bytes) {
            Ok(()) => {}
            Err(PushError::Full) => return Err(ProposeError::Failed(CommitError::Overloaded)),
            Err(PushError::Closed) => return Err(ProposeError::Failed(CommitError::Stopped)),
        }
        rx.await.unwrap_or(Err(ProposeError::Failed(CommitError::Unknown("this replica has stopped"))))
    }

    fn has_disk_backlog(&self) -> bool {
        self.machine.disk().disk().queued_bytes() > propose::DISK_BACKLOG_BYTES
    }

    async fn begin_snapshot(&self, body: Bytes) -> Result<Answer, ReceiveError> {
        let mut receiving = self.incoming.lock().await;
        receiving.sessions += 1;
        let incoming = Incoming::begin(self.machine.disk().clone(), receiving.sessions, body)?;
        // A sender whose leadership is over learns it before it has sent everything.
        let mine = self.raft.server_metrics().borrow_watched().vote;
        if incoming.vote < mine {
            return Ok(Answer::Vote(mine));
        }
        let session = receiving.sessions;
        receiving.current = Some(incoming);
        Ok(Answer::Go(session))
    }

    async fn snapshot_part(&self, body: Bytes) -> Result<Answer, ReceiveError> {
        let mut receiving = self.incoming.lock().await;
        let session = receiving.sessions;
        receiving.current.as_mut().ok_or(ReceiveError::Superseded)?.part(body).await?;
        Ok(Answer::Go(session))
    }

    async fn end_snapshot(&self, body: Bytes) -> Result<Answer, ReceiveError> {
        let incoming = self.incoming.lock().await.current.take().ok_or(ReceiveError::Superseded)?;
        let (generation, state, vote, meta) = incoming.finish(body).await?;
        let snapshot = SnapshotOf { meta, snapshot: SnapshotData::Received { generation, state } };
        Ok(match self.raft.install_full_snapshot(vote, snapshot).await {
            Ok(response) => Answer::Vote(response.vote),
            Err(fatal) => Answer::Failed(fatal.to_string()),
        })
    }
}

#[async_trait]
impl Service for Group {
    fn stop_signal(&self) -> wheelhouse_runtime::Stop {
        self.tasks.stop_signal()
    }

    fn memory(&self) -> Option<wheelhouse_heap::Account> {
        self.tasks.memory()
    }

    async fn handle(&self, from: ReplicaId, operation: Operation, body: Bytes) -> Result<Bytes, Refused> {
        let malformed = |error: wheelhouse_rocks::codec::DecodeError| {
            tracing::warn!(group = %self.id, ?operation, %error, "failed to decode a peer request");
            Refused::Malformed
        };
        let mut w = wheelhouse_rocks::codec::Writer::default();
        match operation {
            Operation::Append | Operation::Probe => {
                let request = encode::read_append_request(body).map_err(malformed)?;
                if operation == Operation::Append || !request.entries.is_empty() {
                    self.wake("the leader is awake");
                }
                self.lag.lock().heard(request.leader_commit.map(|id| id.index));
                // Heartbeats pass, so the replica stays a follower. The leader sends the entries again.
                if !request.entries.is_empty() && self.has_disk_backlog() {
                    return Err(Refused::Overloaded);
                }
                if let Some(first) = request.entries.first() {
                    self.lateness.lock().arrived(first.log_id.index, request.leader_commit.map(|id| id.index), tokio::time::Instant::now());
                }
                let response = self.raft.append_entries(request).await.map_err(stopped)?;
                if !matches!(response, Err(AppendError::HigherVote(_))) {
                    self.parking.heard_leader();
                }
                encode::write_append_response(&mut w, &response);
            }
            Operation::Vote => {
                let request = encode::read_vote_request(body, self.vote()).map_err(malformed)?;
                self.wake("election");
                let _voting = self.voting.lock().await;
                encode::write_vote_response(&mut w, &self.raft.vote(request).await.map_err(stopped)?);
            }
            Operation::PreVote => {
                let request = encode::read_vote_request(body, self.vote()).map_err(malformed)?;
                if let Some(group) = self.this() {
                    election::check_candidate(&group, from, request.vote);
                }
                let response = match self.this().and_then(|group| group.refuse_pre_vote()) {
                    Some(refusal) => refusal,
                    None => self.raft.pre_vote(request).await.map_err(stopped)?,
                };
                encode::write_vote_response(&mut w, &response);
            }
            Operation::TransferLeader => {
                let request = encode::read_transfer_request(body).map_err(malformed)?;
                self.wake("leadership transfer");
                let response = self.raft.handle_transfer_leader(request).await.map_err(|_| Refused::Stopped)?;
                encode::write_transfer_response(&mut w, &response);
            }
            Operation::SnapshotBegin => return Ok(self.answered(self.begin_snapshot(body).await)),
            Operation::SnapshotPart => return Ok(self.answered(self.snapshot_part(body).await)),
            Operation::SnapshotEnd => return Ok(self.answered(self.end_snapshot(body).await)),
            Operation::Propose => {
                let command = decode_command(&body).map_err(|_| Refused::Malformed)?;
                if matches!(&command, Command::Txn { fence: Some(_), .. }) {
                    // Only the leader that it is fenced to proposes it, and that one needs no forwarding.
                    return Err(Refused::Malformed);
                }
                return Ok(outcome::encode_answer(&self.propose_here(command).await));
            }
            Operation::Park => w.bool(self.answer_park(from, body).map_err(malformed)?),
            Operation::Wake => w.bool(self.answer_wake(body).await.map_err(malformed)?),
            Operation::HasRoom => w.bool(!self.machine.disk().disk().is_low_on_space()),
            Operation::ReadIndex => return Ok(read_index::encode_answer(read_index::index_for_follower(self, from, body).await)),
        }
        Ok(w.finish())
    }
}

impl Group {
    fn answered(&self, result: Result<Answer, ReceiveError>) -> Bytes {
        let answer = result.unwrap_or_else(|error| {
            tracing::warn!(group = %self.id, %error, "failed to receive a snapshot");
            Answer::Failed(error.to_string())
        });
        answer.encode()
    }
}

fn stopped<E>(_: RaftError<TypeConfig, E>) -> Refused {
    Refused::Stopped
}

/// Publishes the leadership as this replica knows it, until Raft stops.
async fn observe(group: Arc<Group>, mut stop: wheelhouse_runtime::Stop) {
    let mut metrics = group.raft.server_metrics();
    let mut position = group.machine.position();
    let mut fault = group.machine.fault();
    let mut lapsed = group.lapsed.subscribe();
    let mut members = None;
    let mut last_led_term = None;
    loop {
        let waits_for_own_term = {
            let metrics = metrics.borrow_watched();
            if std::mem::replace(&mut members, *metrics.membership_config.log_id()) != members {
                group.peers.members_changed.store(true, std::sync::atomic::Ordering::Relaxed);
            }
            let term = metrics.vote.leader_id.term;
            if group.parking.rest().is_some_and(|rest| rest.vote != metrics.vote) {
                group.wake("vote changed");
            }
            let leader = metrics.current_leader.map(ReplicaId);
            let leads = metrics.state.is_leader() && leader == Some(group.id.replica);
            if leader.is_some() && last_led_term != Some(term) {
                if leads {
                    group.peers.metrics.election_won();
                }
                // The silence was the previous leader's.
                group.lapsed.send_if_modified(std::mem::take);
                if last_led_term.replace(term).is_some() {
                    group.pacing.record_leader_change();
                }
            }
            let lapsed = *lapsed.borrow_and_update();
            let here = leads && position.borrow_and_update().term == term && fault.borrow_and_update().is_none() && !lapsed;
            // A leader that this replica follows and does not hear may long be another one.
            let new = Leadership { term, leader: leader.filter(|_| leads || !lapsed), here };
            group.leadership.send_if_modified(|old| std::mem::replace(old, new) != new);
            leads && !here
        };
        tokio::select! {
            biased;
            () = stop.stopped() => return,
            changed = metrics.changed() => {
                if changed.is_err() {
                    break;
                }
            }
            _ = fault.changed() => {}
            _ = lapsed.changed() => {}
            _ = position.changed(), if waits_for_own_term => {}
        }
    }
    group.leadership.send_replace(Leadership::default());
    if group.is_stopped() && group.machine.fault().borrow().is_none() {
        return;
    }
    // Raft ended by itself: a storage error or a panic. This replica serves nothing more, and says so.
    let reason = group.machine.fault().borrow().clone().unwrap_or_else(|| "Raft has stopped".to_owned());
    tracing::error!(group = %group.id, %reason, "replica faulted");
    group.machine.set_fault(reason);
    group.peers.lose(group.id.clone());
}

//! [`ReplicatedStore`]: one replica of a cluster's store, as the rest of the process sees it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use openraft::async_runtime::watch::WatchReceiver;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::Instrument;
use wheelhouse_base::{ReplicaId, Revision, Term};
use wheelhouse_heap::Account;
use wheelhouse_mvcc::{Command, Fence, KeyRange, Outcome, Outline, Snapshot};
use wheelhouse_rocks::GroupId;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_store::{CommitError, HistoryHolder, Leadership, LogPosition, ReadError, Store, Watch, WatchError, check_size};

use crate::format::FormatLevel;
use crate::group::{Group, Leader};
use crate::outcome::ProposeError;
use crate::propose;
use crate::read_index;
use crate::transport::MAX_FRAME_BYTES;

/// A write that is not answered within this time has an unknown outcome. Longer than an election and a slow sync together.
const WRITE_DEADLINE: Duration = Duration::from_secs(10);

/// A large write also gets the time to cross a link of 10 Mbit/s five times: to the leader, and on to four followers.
const WRITE_DEADLINE_PER_BYTE: Duration = Duration::from_micros(4);

/// How long a write waits for a leader before it is certainly not done.
const LEADER_DEADLINE: Duration = Duration::from_secs(5);

/// Between two tries to reach the leader, unless the leadership changes sooner.
const RETRY: Duration = Duration::from_millis(20);

/// How long a read waits for this replica to catch up with the index that its leader named.
const APPLY_DEADLINE: Duration = Duration::from_secs(5);

/// What a written byte costs on the threads of consensus, which no budget times: it is forwarded, sealed, sent, opened and stored on each replica.
const NANOS_PER_BYTE: u64 = 20;

/// A command at most. A log entry that does not fit a frame could never be replicated, and would stop its group.
const COMMAND_BYTES: usize = MAX_FRAME_BYTES / 2;

/// Buckets of the time that reading an unloaded state back takes.
const LOAD_SECONDS: &[f64] = &[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0];

/// A replica of a cluster's store. Cheap to clone.
#[derive(Clone)]
pub struct ReplicatedStore {
    pub(crate) group: Arc<Group>,
}

/// How a replica is doing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplicaState {
    Running,
    /// It has stopped applying and serves nothing but old snapshots. The reason is for the operator.
    Faulted {
        reason: String,
    },
    Stopped,
}

impl ReplicatedStore {
    pub fn id(&self) -> &GroupId {
        &self.group.id
    }

    pub fn state(&self) -> ReplicaState {
        match self.group.machine.fault().borrow().clone() {
            Some(reason) => ReplicaState::Faulted { reason },
            None if self.group.is_stopped() => ReplicaState::Stopped,
            None => ReplicaState::Running,
        }
    }

    /// Changes when the replica becomes faulted; holds the reason.
    pub fn fault(&self) -> watch::Receiver<Option<String>> {
        self.group.machine.fault()
    }

    /// Whether this replica needs seconds to apply what its leader has committed, so that reads here would wait or fail.
    pub fn far_behind(&self) -> watch::Receiver<bool> {
        self.group.far_behind.subscribe()
    }

    /// Whether this replica still leads `term`, as a quorum confirms. Unlike a barrier, it does not load the state.
    pub fn confirm_leadership(&self, term: Term) -> BoxFuture<'_, bool> {
        Box::pin(async move { self.group.leads() == Some(term) && read_index::index(&self.group).await.is_ok() && self.group.leads() == Some(term) })
    }

    /// Whether its group rests: nothing was written for a while, and no Raft timer runs.
    pub fn is_parked(&self) -> bool {
        self.group.parking.is_parked()
    }

    /// The last time at which the leader's entries may have been held up on their way here. `None` on the leader.
    pub fn last_interruption(&self) -> Option<Instant> {
        match self.group.leader() {
            Leader::Here => None,
            Leader::At { host, .. } => self.group.peers.last_interruption(&host).max(self.group.lateness.lock().last_late()),
            Leader::Nobody => Some(Instant::now()),
        }
    }

    /// Drops the records and the history from memory, unless they are too large or are changing. Returns whether it did.
    /// Whatever needs them next reads them back from disk, and panics if that fails.
    pub fn unload(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let help = "Time to read an unloaded replica's state back from disk.";
            let load_seconds = self.group.peers.metrics.all().histogram("wheelhouse_store_load_seconds", help, LOAD_SECONDS, &[]);
            self.group.machine.unload(load_seconds).await
        })
    }

    /// Compresses some of the history that is older than the previous call. It blocks, and changes
    /// nothing that a reader can see.
    pub fn pack_history(&self) {
        self.memory().charge(|| self.group.machine.pack_history());
    }

    /// Reads an unloaded state back now. It blocks, and a failure faults the replica.
    pub fn load(&self) -> std::io::Result<()> {
        self.group.machine.load()
    }

    /// The newest state's revisions, size and leases. Does not load it.
    pub fn outline(&self) -> Outline {
        self.group.machine.hub().outline()
    }

    /// The newest state, unless it is unloaded.
    pub fn snapshot_if_loaded(&self) -> Option<Snapshot> {
        self.group.machine.hub().snapshot_if_loaded()
    }

    /// The highest format level that all members decode.
    pub fn format_level(&self) -> FormatLevel {
        self.group.format_level()
    }

    /// Limits the bytes of live records while this replica leads. A replica starts without a quota.
    pub fn set_quota(&self, bytes: u64) {
        self.group.quota.set(bytes);
    }

    /// The memory of the records, the history and the Raft log.
    pub fn memory(&self) -> &Account {
        self.group.machine.memory()
    }

    /// While this replica leads, it refuses growth from `bytes` of live records on, whatever its host allows others. `None` ends that.
    pub fn set_own_ceiling(&self, bytes: Option<u64>) {
        self.group.quota.own_ceiling.store(bytes.unwrap_or(u64::MAX), std::sync::atomic::Ordering::Relaxed);
    }

    /// Raises the ceiling of a host that is short of memory by this many bytes.
    pub fn set_reserved_memory(&self, bytes: u64) {
        self.group.quota.reserved_bytes.store(bytes, std::sync::atomic::Ordering::Relaxed);
    }

    /// The last value of [`Self::set_reserved_memory`].
    pub fn reserved_memory(&self) -> u64 {
        self.group.quota.reserved_bytes.load(std::sync::atomic::Ordering::Relaxed)
    }

    /// The quota in bytes, if there is one.
    pub fn quota(&self) -> Option<u64> {
        Some(self.group.quota.get()).filter(|bytes| *bytes != u64::MAX)
    }

    /// Sets the history that this replica keeps as the leader. A store keeps a quarter of its live bytes if that is more.
    pub fn set_history_limit(&self, bytes: u64) {
        self.group.quota.history_bytes.store(bytes, std::sync::atomic::Ordering::Relaxed);
    }

    /// While this replica leads, the history keeps what `holder` needs. Only the first call counts.
    pub fn set_history_holder(&self, holder: Weak<dyn HistoryHolder>) {
        self.group.hold.set(holder);
    }

    /// The history limit in effect.
    pub fn history_limit(&self) -> u64 {
        self.group.history_limit(self.group.machine.hub().memory())
    }

    /// Whether a member's host is too short of memory for this group to grow.
    pub fn is_at_memory_ceiling(&self) -> bool {
        self.group.machine.hub().memory().live >= self.group.memory_ceiling()
    }

    /// Charges `budget` with an estimate of what this replica's writes and log entries cost. Only the first call counts.
    pub fn set_cpu_budget(&self, budget: CpuBudget) {
        self.group.machine.set_cpu_budget(budget);
    }

    /// See [`WatchHub::relay`](wheelhouse_store::WatchHub::relay).
    pub fn relay_wakeups(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.group.machine.hub().relay().await;
        })
    }

    /// The first broken invariant of this replica's state. Reads everything: for tests.
    pub fn check(&self) -> Result<(), String> {
        self.group.machine.check()
    }

    async fn commit_anywhere(&self, command: &Command) -> Result<Outcome, CommitError> {
        let give_up = Instant::now() + LEADER_DEADLINE;
        let mut leadership = self.group.leadership.subscribe();
        loop {
            leadership.borrow_and_update();
            let answer = match self.group.leader() {
                Leader::Here => self.group.propose_here(command.clone()).await,
                Leader::At { host, replica } => self.group.forward(command, host, replica).await,
                Leader::Nobody => Err(ProposeError::NotLeader),
            };
            match answer {
                Ok(outcome) => return Ok(outcome),
                Err(ProposeError::Failed(error)) => {
                    if matches!(error, CommitError::Unknown(_)) {
                        self.group.leader_unreachable();
                    }
                    return Err(error);
                }
                Err(ProposeError::NotLeader) => self.group.leader_unreachable(),
            }
            if self.group.is_stopped() {
                return Err(CommitError::Stopped);
            }
            if Instant::now() >= give_up {
                return Err(CommitError::Unavailable);
            }
            // Whether the leadership changed or the time passed, the next step is the same.
            let _ = tokio::time::timeout(RETRY, leadership.changed()).await;
        }
    }

    async fn commit_fenced(&self, command: Command, fence: Fence) -> Result<Outcome, CommitError> {
        if self.group.leads() != Some(fence.term) {
            return Err(CommitError::NotLeader);
        }
        self.group.propose_here(command).await.map_err(|error| match error {
            ProposeError::NotLeader => CommitError::NotLeader,
            ProposeError::Failed(error) => error,
        })
    }
}

/// The deadline of a write of `bytes`, which are at most a frame's.
pub(crate) fn write_deadline(bytes: usize) -> Duration {
    WRITE_DEADLINE + WRITE_DEADLINE_PER_BYTE * bytes as u32
}

#[async_trait]
impl Store for ReplicatedStore {
    fn snapshot(&self) -> Snapshot {
        self.group.machine.hub().snapshot()
    }

    fn snapshot_if_loaded(&self) -> Option<Snapshot> {
        self.group.machine.hub().snapshot_if_loaded()
    }

    fn applied_revision(&self) -> Revision {
        self.outline().revision()
    }

    async fn barrier(&self) -> Result<Snapshot, ReadError> {
        let index = read_index::index(&self.group).await?;
        if self.group.machine.has_published(index) {
            return Ok(self.snapshot());
        }
        let mut position = self.group.machine.position();
        let mut fault = self.group.machine.fault();
        let applied = async {
            tokio::select! {
                biased;
                reached = position.wait_for(|position| position.next_index > index) => reached.is_ok(),
                _ = fault.wait_for(Option::is_some) => false,
            }
        };
        match tokio::time::timeout(APPLY_DEADLINE, applied).await {
            Ok(true) => Ok(self.snapshot()),
            Ok(false) => Err(ReadError::Stopped),
            Err(_) => Err(ReadError::Unavailable),
        }
    }

    async fn wait_for(&self, revision: Revision, timeout: Duration) -> Result<Snapshot, ReadError> {
        self.group.machine.hub().wait_for(revision, timeout).await
    }

    async fn commit(&self, command: Command) -> Result<Outcome, CommitError> {
        check_size(&command)?;
        if self.group.is_stopped() {
            return Err(CommitError::Stopped);
        }
        let size = propose::size(&command);
        if size > COMMAND_BYTES {
            return Err(CommitError::TooLarge { size, limit: COMMAND_BYTES });
        }
        self.group.machine.charge(Duration::from_nanos(size as u64 * NANOS_PER_BYTE));
        let committed = async {
            match &command {
                Command::Txn { fence: Some(fence), .. } => self.commit_fenced(command.clone(), *fence).await,
                _ => self.commit_anywhere(&command).await,
            }
        };
        let committed = committed.instrument(tracing::debug_span!("propose", group = %self.group.id));
        match tokio::time::timeout(write_deadline(size), committed).await {
            Ok(result) => result,
            Err(_) => Err(CommitError::Unknown("timed out")),
        }
    }

    fn watch(&self, range: KeyRange, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        Ok(Box::new(self.group.machine.hub().subscribe(range, after)?))
    }

    fn watch_mentions(&self, range: KeyRange, mention: wheelhouse_store::Mention, after: Revision) -> Result<Box<dyn Watch>, WatchError> {
        Ok(Box::new(self.group.machine.hub().subscribe_to(range, Some(mention), after)?))
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.group.leadership.subscribe()
    }

    fn log_position(&self) -> LogPosition {
        let applied = self.group.machine.applied().map_or(0, |id| id.index());
        // The metrics may lag behind the state machine.
        let committed = self.group.raft.metrics().borrow_watched().local_committed.map_or(0, |id| id.index()).max(applied);
        LogPosition { committed, applied }
    }

    fn space_alarms(&self) -> Vec<ReplicaId> {
        self.group.space_alarms()
    }

    fn replica(&self) -> ReplicaId {
        self.group.id.replica
    }
}

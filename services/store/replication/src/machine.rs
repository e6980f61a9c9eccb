//! The state machine: applies entries, publishes what they made, and keeps the disk behind it.
//!
//! ```text
//! entries --> State::apply --> publish (hub) --> answer the clients
//!                  |
//!                  +--> dirty records --(many entries later)--> GroupDisk::queue_state, together with "applied up to"
//! ```
//!
//! Answers leave after the state is published, so that whoever was answered finds its write in the next snapshot. The disk gets the state
//! lazily and each record once per flush; after a crash the log replays what the disk had not yet seen.

mod packing;
mod unload;

use std::collections::BTreeMap;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use openraft::entry::EntryPayload;
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_base::{Revision, Term};
use wheelhouse_heap::Account;
use wheelhouse_mvcc::{Batch, Command, KeyValue, Outcome, Snapshot, State};
use wheelhouse_rocks::codec::{Reader, Writer};
use wheelhouse_rocks::{Boot, DiskError, Generation, GroupDisk, OpenGroupError, StateWrite, Undecodable};
use wheelhouse_runtime::cpu_time::CpuBudget;
use wheelhouse_runtime::watchdog::panic_message;
use wheelhouse_store::WatchHub;

use crate::blocking::{blocking, blocking_if_large};
use self::unload::Residence;
use crate::encode;
use crate::propose;
use crate::raft_types::{LogId, Outcomes, SnapshotMeta, SnapshotOf, StoredMembership, TypeConfig, term_of};
use crate::snapshot::Staged;

/// Changed records that wait for the disk at most. Replaying as many after a crash takes milliseconds.
const DIRTY_RECORDS: usize = 512;
const DIRTY_BYTES: usize = wheelhouse_rocks::BULK_BYTES;

/// A steady trickle of changes waits for this many maintenance passes, while it is below this size.
const TRICKLE_PASSES: u32 = 10;
const TRICKLE_BYTES: usize = 64 << 10;

/// About what a replica spends on an entry's messages and its sync. It shows a follower's host that the cluster works.
const ENTRY_COST: Duration = Duration::from_micros(100);

/// The newest applied entry and the revision it led to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub term: Term,
    /// One more than the entry's index; 0 before the first.
    pub next_index: u64,
    pub revision: Revision,
}

/// A snapshot on its way between the state machine and the network.
pub enum SnapshotData {
    /// This replica's state, shared, not copied.
    Local(Snapshot),
    /// A peer's, already on disk in its own generation.
    Received { generation: Staged, state: State },
}

#[derive(Clone)]
pub struct Machine(Arc<Core>);

pub struct Core {
    disk: Arc<GroupDisk>,
    hub: Arc<WatchHub>,
    position: watch::Sender<Position>,
    fault: watch::Sender<Option<String>>,
    inner: Mutex<Inner>,
    /// Held while the state is read back from disk.
    loading: Mutex<()>,
    budget: OnceLock<CpuBudget>,
    memory: Account,
}

struct Inner {
    /// Empty while it is unloaded: reach it through [`Machine::loaded`].
    state: State,
    residence: Residence,
    applied: Option<LogId>,
    membership: StoredMembership,
    generation: Generation,
    dirty: Dirty,
    packing: packing::Schedule,
}

/// What the disk has not been told.
#[derive(Default)]
struct Dirty {
    /// The newest record of each changed key, `None` for a deleted one.
    records: BTreeMap<Bytes, Option<Arc<KeyValue>>>,
    batches: Vec<Arc<Batch>>,
    compacted: Option<Revision>,
    bytes: usize,
    /// Anything was applied, even if it changed no record.
    any: bool,
    /// Maintenance passes that have seen these changes, and `bytes` at the last one.
    passes: u32,
    bytes_at_pass: usize,
}

impl Machine {
    /// Reads the state back from disk.
    pub fn open(disk: Arc<GroupDisk>, boot: &Boot) -> Result<Self, OpenGroupError> {
        let state = disk.load(boot.generation)?.packed();
        let (applied, membership) = match &boot.applied {
            None => (None, StoredMembership::default()),
            Some(bytes) => read_applied(bytes.clone()).map_err(|e| e.in_record("applied"))?,
        };
        let hub = WatchHub::new(state.snapshot());
        let position = watch::Sender::new(position(applied.as_ref(), state.root().revision()));
        let inner = Inner::new(state, applied, membership, boot.generation);
        let fault = watch::Sender::new(None);
        let memory = Account::current().unwrap_or_default();
        Ok(Self(Arc::new(Core { disk, hub, position, fault, inner: Mutex::new(inner), loading: Mutex::default(), budget: OnceLock::new(), memory })))
    }

    pub fn hub(&self) -> &Arc<WatchHub> {
        &self.0.hub
    }

    /// Has the state, its history and the log's entries.
    pub fn memory(&self) -> &Account {
        &self.0.memory
    }

    pub fn position(&self) -> watch::Receiver<Position> {
        self.0.position.subscribe()
    }

    /// Whether snapshots include the entry at `index`.
    pub fn has_published(&self, index: u64) -> bool {
        self.0.position.borrow().next_index > index
    }

    /// Why this replica stopped applying.
    pub fn fault(&self) -> watch::Receiver<Option<String>> {
        self.0.fault.subscribe()
    }

    /// Notes why, unless a reason is known already, and ends the watches: their clients find them on another replica.
    pub fn set_fault(&self, reason: String) {
        let first = self.0.fault.send_if_modified(|fault| {
            let first = fault.is_none();
            if first {
                *fault = Some(reason);
            }
            first
        });
        if first {
            self.0.hub.stop();
        }
    }

    pub fn set_cpu_budget(&self, budget: CpuBudget) {
        self.0.budget.get_or_init(|| budget);
    }

    /// Charges the cluster's CPU budget, if it has one.
    pub fn charge(&self, time: Duration) {
        if let Some(budget) = self.0.budget.get() {
            budget.charge_estimate(time);
        }
    }

    pub fn applied(&self) -> Option<LogId> {
        self.0.inner.lock().applied
    }

    pub fn disk(&self) -> &Arc<GroupDisk> {
        &self.0.disk
    }

    /// Queues what the disk has not been told. That may release held state, which takes time to seal.
    pub fn flush(&self) {
        blocking_if_large(self.0.disk.held_bytes(), || self.0.inner.lock().flush(&self.0.disk));
    }

    /// Whether this maintenance pass may leave the flush to a later one. The log has the changes.
    pub fn postpone_flush(&self) -> bool {
        self.0.inner.lock().dirty.postpone()
    }

    /// Runs the state's own invariants. For tests.
    pub fn check(&self) -> Result<(), String> {
        self.loaded().map_err(|error| error.to_string())?.state.check()
    }

    fn fail(&self, reason: String) -> io::Error {
        tracing::error!(group = %self.0.disk.id(), %reason, "failed to apply a log entry; stopping the replica");
        self.set_fault(reason.clone());
        io::Error::other(reason)
    }
}

impl Inner {
    fn new(state: State, applied: Option<LogId>, membership: StoredMembership, generation: Generation) -> Self {
        Self { state, residence: Residence::Loaded, applied, membership, generation, dirty: Dirty::default(), packing: packing::Schedule::default() }
    }

    /// Applies one entry's commands. A panic inside must not take the host down; the state is then unusable and the replica stops.
    fn run(&mut self, commands: &[Command], term: Term, batches: &mut Vec<Arc<Batch>>) -> Result<Vec<Outcome>, String> {
        let mut outcomes = Vec::with_capacity(commands.len());
        for command in commands {
            let state = &mut self.state;
            let applied =
                catch_unwind(AssertUnwindSafe(|| state.apply(command, term))).map_err(|panic| format!("apply panicked: {}", panic_message(&*panic)))?;
            match command {
                Command::Compact { revision } | Command::Rebase { revision } if applied.outcome == Outcome::Compacted => {
                    self.dirty.compacted = Some(*revision);
                }
                _ => {}
            }
            if let Some(batch) = applied.batch {
                self.dirty.add(&batch);
                batches.push(batch);
            }
            outcomes.push(applied.outcome);
        }
        Ok(outcomes)
    }

    fn flush(&mut self, disk: &GroupDisk) {
        if !self.dirty.any {
            return;
        }
        let dirty = std::mem::take(&mut self.dirty);
        let mut write = StateWrite { batches: dirty.batches, compacted: dirty.compacted, applied: self.applied_bytes(), ..StateWrite::default() };
        for (key, record) in dirty.records {
            match record {
                Some(kv) => write.puts.push(kv),
                None => write.deletes.push(key),
            }
        }
        write.header = Some(self.state.root().header());
        disk.queue_state(self.generation, write, self.applied.as_ref().map_or(0, LogId::index));
    }

    fn applied_bytes(&self) -> Bytes {
        write_applied(self.applied.as_ref(), &self.membership)
    }

    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.applied, last_membership: self.membership.clone() }
    }
}

impl Dirty {
    fn add(&mut self, batch: &Arc<Batch>) {
        for event in &batch.events {
            self.bytes += event.kv.key.len() + event.kv.value.len() + event.prev.as_ref().map_or(0, |prev| prev.value.len());
            let record = (event.kv.version > 0).then(|| event.kv.clone());
            self.records.insert(event.kv.key.clone(), record);
        }
        self.batches.push(batch.clone());
    }

    fn postpone(&mut self) -> bool {
        let has_grown = std::mem::replace(&mut self.bytes_at_pass, self.bytes) < self.bytes;
        self.passes += u32::from(has_grown);
        has_grown && self.passes < TRICKLE_PASSES && self.bytes < TRICKLE_BYTES
    }

    fn is_large(&self) -> bool {
        self.batches.len() >= DIRTY_RECORDS || self.bytes >= DIRTY_BYTES
    }
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let inner = self.0.inner.lock();
        Ok((inner.applied, inner.membership.clone()))
    }

    async fn apply<Strm>(&mut self, mut entries: Strm) -> io::Result<()>
    where
        Strm: futures::Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + Send,
    {
        let mut answers = Vec::new();
        let mut batches = Vec::new();
        let mut is_first = true;
        while let Some(item) = entries.next().await {
            // A replica that catches up applies thousands of entries in one call, on a thread that serves all groups.
            if !std::mem::take(&mut is_first) {
                tokio::task::yield_now().await;
            }
            let (entry, responder) = item?;
            let mut inner = self.loaded()?;
            let outcomes = match &entry.payload {
                EntryPayload::Blank => Vec::new(),
                EntryPayload::Membership(membership) => {
                    inner.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
                    Vec::new()
                }
                EntryPayload::Normal(proposal) => {
                    let opened = blocking_if_large(proposal.bytes_to_open(), || proposal.open(self.0.disk.sealer()));
                    let term = term_of(&entry.log_id);
                    let done = match opened {
                        Ok(commands) if commands.iter().any(propose::is_bulk) => blocking(|| inner.run(&commands, term, &mut batches)),
                        Ok(commands) => {
                            let compressed = commands.iter().map(|command| propose::bytes_to_inflate(command, inner.state.root())).sum();
                            blocking_if_large(compressed, || inner.run(&commands, term, &mut batches))
                        }
                        Err(error) => Err(format!("entry {}: {error}", entry.log_id)),
                    };
                    match done {
                        Ok(outcomes) => outcomes,
                        Err(reason) => {
                            drop(inner);
                            return Err(self.fail(reason));
                        }
                    }
                }
            };
            inner.applied = Some(entry.log_id);
            inner.dirty.any = true;
            if inner.dirty.is_large() {
                blocking(|| inner.flush(&self.0.disk));
            }
            drop(inner);
            self.charge(ENTRY_COST);
            answers.extend(responder.map(|responder| (responder, outcomes)));
        }
        let (root, applied) = {
            let inner = self.loaded()?;
            (inner.state.snapshot(), inner.applied)
        };
        let revision = root.revision();
        self.0.hub.publish(&batches, root);
        self.0.position.send_replace(position(applied.as_ref(), revision));
        for (responder, outcomes) in answers {
            responder.send(Outcomes(outcomes));
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: SnapshotData) -> io::Result<()> {
        let SnapshotData::Received { generation, state } = snapshot else {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "only a received snapshot can be installed"));
        };
        self.loaded()?.residence = Residence::Pinned;
        let (tx, rx) = tokio::sync::oneshot::channel();
        let generation = generation.keep();
        // A flush queued behind the switch would point the disk back at the deleted generation. Nothing is applied during an installation, so
        // after this flush all others are empty.
        self.flush();
        let former = self.0.inner.lock().generation;
        let applied = write_applied(meta.last_log_id.as_ref(), &meta.last_membership);
        let done = Box::new(move |result: Result<(), DiskError>| drop(tx.send(result)));
        self.0.disk.switch_generation(former, generation, &applied, done);
        rx.await.map_err(io::Error::other)?.map_err(io::Error::other)?;
        let root = state.snapshot();
        {
            let mut inner = self.0.inner.lock();
            let membership = meta.last_membership.clone();
            *inner = Inner::new(state, meta.last_log_id, membership, generation);
        }
        let revision = root.revision();
        self.0.hub.reset(root);
        self.0.position.send_replace(position(meta.last_log_id.as_ref(), revision));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf>> {
        let mut inner = self.loaded()?;
        if inner.applied.is_none() {
            return Ok(None);
        }
        // Raft asks for this at its start, after it has replayed the log, and may then purge all that it covers.
        inner.flush(&self.0.disk);
        Ok(Some(SnapshotOf { meta: inner.meta(), snapshot: SnapshotData::Local(inner.state.snapshot()) }))
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;

    /// The snapshot is the state on disk, so building one means telling the disk the rest. The purge that follows is queued behind it.
    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf> {
        let mut inner = self.loaded()?;
        inner.flush(&self.0.disk);
        Ok(SnapshotOf { meta: inner.meta(), snapshot: SnapshotData::Local(inner.state.snapshot()) })
    }
}

fn position(applied: Option<&LogId>, revision: Revision) -> Position {
    Position { term: applied.map_or(0, term_of), next_index: applied.map_or(0, |id| id.index() + 1), revision }
}

fn write_applied(applied: Option<&LogId>, membership: &StoredMembership) -> Bytes {
    let mut w = Writer::default();
    encode::write_log_id_option(&mut w, applied);
    encode::write_stored_membership(&mut w, membership);
    w.finish()
}

fn read_applied(bytes: Bytes) -> Result<(Option<LogId>, StoredMembership), wheelhouse_rocks::codec::DecodeError> {
    let mut r = Reader::new(bytes);
    let applied = encode::read_log_id_option(&mut r)?;
    let membership = encode::read_stored_membership(&mut r)?;
    r.finish()?;
    Ok((applied, membership))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flush_waits_only_for_a_small_and_steady_trickle() {
        let flushing_pass = |growth: &[usize]| {
            let mut dirty = Dirty::default();
            growth.iter().position(|bytes| {
                dirty.bytes += bytes;
                !dirty.postpone()
            })
        };
        assert_eq!(flushing_pass(&[500; 20]), Some(9));
        assert_eq!(flushing_pass(&[500, 0, 500]), Some(1));
        assert_eq!(flushing_pass(&[TRICKLE_BYTES]), Some(0));
    }
}

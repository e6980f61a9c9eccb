//! Refuses writes when a cluster is at its storage quota, or a member's host is short of disk space or memory.
//!
//! | State | Admitted besides deletes |
//! |---|---|
//! | Quota, or a member's memory ceiling, reached | Writes that add little, from the [`Overdraft`] |
//! | A follower's disk is low | The same, if the write itself is small |
//! | A follower's disk is critical, or the leader's is low | Nothing |
//!
//! etcd refuses every put instead. In Kubernetes that also stops node leases, finalizers and graceful deletions, so the cluster cannot clean up.
//!
//! Only the leader checks, before it proposes: a committed entry is always applied. Writes in flight can therefore overshoot the quota.

use std::sync::atomic::{AtomicU64, Ordering};

use wheelhouse_base::ReplicaId;
use wheelhouse_mvcc::{Command, Entry, Op, RECORD_OVERHEAD, Snapshot, Txn};
use wheelhouse_rocks::DiskPressure;
use wheelhouse_store::{CommitError, STRIKES};

use crate::group::Group;
use crate::membership::Member;
use crate::propose;

/// The most that one write may overdraw. Enough for a status update or a new kubeconfig's Secret.
const SMALL_GROWTH: u64 = 8 << 10;

/// The largest write while a follower's disk is low. A rewrite does not grow the state, but it fills log and history.
const SMALL_WRITE: usize = 64 << 10;

/// New records may overdraw by 2 % of the quota, up to this.
const CREATE_OVERDRAFT: u64 = 16 << 20;

/// Updates may overdraw further, so that a flood of small objects cannot block graceful deletions.
const UPDATE_OVERDRAFT: u64 = 32 << 20;

/// One replica's quota.
pub struct Quota {
    bytes: AtomicU64,
    /// The history that a small cluster keeps.
    pub history_bytes: AtomicU64,
    /// The bytes that a host's memory ceiling does not count.
    pub reserved_bytes: AtomicU64,
    /// A memory ceiling for this replica alone.
    pub own_ceiling: AtomicU64,
    overdraft: Overdraft,
}

impl Quota {
    pub fn unlimited() -> Self {
        let history_bytes = AtomicU64::new(crate::trim::HISTORY_BYTES);
        let [bytes, own_ceiling] = [u64::MAX; 2].map(AtomicU64::new);
        Self { bytes, history_bytes, reserved_bytes: AtomicU64::new(0), own_ceiling, overdraft: Overdraft::default() }
    }

    pub fn set(&self, bytes: u64) {
        self.bytes.store(bytes, Ordering::Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

impl Group {
    /// Decides whether there is space for `command` in a store that holds `stored` bytes.
    pub fn check_space(&self, command: &Command, stored: u64) -> Result<(), CommitError> {
        if !propose::adds_data(command) {
            return Ok(());
        }
        if self.machine.disk().disk().is_low_on_space() {
            return Err(CommitError::DiskFull);
        }
        let quota = self.quota.get().min(self.memory_ceiling());
        let refusal = match self.follower_pressure() {
            DiskPressure::None if stored < quota => {
                self.quota.overdraft.reset();
                return Ok(());
            }
            DiskPressure::None => CommitError::QuotaExceeded,
            // Moving replicas off the full host takes writes to the system cluster.
            DiskPressure::Critical if !self.id.cluster.is_system() => return Err(CommitError::DiskFull),
            _ if propose::size(command) > SMALL_WRITE => return Err(CommitError::DiskFull),
            _ => CommitError::DiskFull,
        };
        let Command::Txn { txn, .. } = command else { return Err(refusal) };
        let is_strike = matches!(&txn.success[..], [Op::Put(put)] if put.key.starts_with(STRIKES.as_bytes()));
        if is_strike && txn.failure.is_empty() {
            return Ok(());
        }
        self.machine.load().map_err(|_| CommitError::Stopped)?;
        let growth = Growth::of(txn, &self.machine.hub().snapshot());
        // The overdrafts of many small clusters must not fill a host that is short of memory.
        let for_updates = UPDATE_OVERDRAFT.min(self.memory_ceiling().max(stored / 8));
        let limit = if growth.creates { CREATE_OVERDRAFT.min(quota / 50) } else { for_updates };
        if self.quota.overdraft.draw(growth, limit) { Ok(()) } else { Err(refusal) }
    }

    /// Members that are out of space. The quota applies to all of them.
    pub fn space_alarms(&self) -> Vec<ReplicaId> {
        let at_quota = self.machine.hub().memory().live >= self.quota.get().min(self.memory_ceiling());
        self.members().iter().filter(|member| at_quota || self.pressure_of(member) != DiskPressure::None).map(|member| member.replica).collect()
    }

    /// The lowest ceiling of the members' hosts, plus the reservation. It does not apply to the system cluster, which the fleet must write to when it moves replicas.
    pub fn memory_ceiling(&self) -> u64 {
        if self.id.cluster.is_system() {
            return u64::MAX;
        }
        let own = self.peers.memory_ceiling.load(Ordering::Relaxed);
        let lowest = if self.peers.any_memory_ceiling.load(Ordering::Relaxed) {
            self.members().iter().filter_map(|member| self.peers.advert(&member.host)).map(|advert| advert.memory_ceiling).fold(own, u64::min)
        } else {
            own
        };
        lowest.saturating_add(self.quota.reserved_bytes.load(Ordering::Relaxed)).min(self.quota.own_ceiling.load(Ordering::Relaxed))
    }

    fn follower_pressure(&self) -> DiskPressure {
        if !self.peers.any_disk_pressure.load(Ordering::Relaxed) {
            return DiskPressure::None;
        }
        self.members().iter().map(|member| self.pressure_of(member)).max().unwrap_or_default()
    }

    fn pressure_of(&self, member: &Member) -> DiskPressure {
        if member.replica == self.id.replica {
            return self.machine.disk().disk().pressure();
        }
        self.peers.advert(&member.host).map_or(DiskPressure::None, |advert| advert.pressure)
    }
}

/// How a transaction would change the stored bytes.
#[derive(Clone, Copy, Default)]
struct Growth {
    added: u64,
    freed: u64,
    creates: bool,
}

impl Growth {
    /// The growth of the larger branch, since the compares are decided only when the entry is applied. A branch that only reads does not count.
    fn of(txn: &Txn, root: &Snapshot) -> Self {
        let branches = [&txn.success, &txn.failure].map(|ops| {
            let mut growth = Self::default();
            ops.iter().for_each(|op| growth.add(op, root));
            growth
        });
        let writing = branches.into_iter().filter(|growth| growth.added + growth.freed > 0);
        writing.max_by_key(|growth| i128::from(growth.added) - i128::from(growth.freed)).unwrap_or_default()
    }

    fn add(&mut self, op: &Op, root: &Snapshot) {
        match op {
            Op::Put(put) if !put.ignore_value => {
                self.added += (put.key.len() + put.value.len()) as u64 + RECORD_OVERHEAD;
                match root.entry(&put.key) {
                    Some(old) => self.freed += old.record_bytes(),
                    None => self.creates = true,
                }
            }
            Op::Delete(delete) => self.freed += root.entries_in(&delete.range).map(Entry::record_bytes).sum::<u64>(),
            Op::Txn(nested) => {
                let nested = Self::of(nested, root);
                self.added += nested.added.saturating_sub(nested.freed);
                self.creates |= nested.creates;
            }
            Op::Put(_) | Op::Range(_) => {}
        }
    }
}

/// Net growth that this replica has admitted since space ran out. It does not count from the quota, which an operator may set far below the usage.
#[derive(Default)]
struct Overdraft(AtomicU64);

impl Overdraft {
    fn reset(&self) {
        // Reading first keeps the cache line shared between the threads that write.
        if self.0.load(Ordering::Relaxed) != 0 {
            self.0.store(0, Ordering::Relaxed);
        }
    }

    fn draw(&self, growth: Growth, limit: u64) -> bool {
        let draw = |before: u64| {
            let after = (before + growth.added).saturating_sub(growth.freed);
            (after <= before || after <= limit.min(before + SMALL_GROWTH)).then_some(after)
        };
        self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, draw).is_ok()
    }
}

//! What a group needs now and then, done by one task per host for all groups: tell the disk the rest, shorten the log, and, at the leader,
//! compact the history, end leases, and park the group when nothing is left to do.
//!
//! An awake group is looked at every [`INTERVAL`]. A parked one is looked at when its next deadline comes, if it has one: its leases' ends, or a
//! compaction that is still to come. Both make log entries, which wake the group; it parks again afterwards, and once its history is compacted as
//! far as it may be, an idle group has no deadline any more.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver;
use tokio::time::Instant;
use wheelhouse_base::{Term, Timestamp};
use wheelhouse_mvcc::Command;
use wheelhouse_store::Retention;

use crate::election;
use crate::group::{Group, Leader};
use crate::hand_over;
use crate::raft_types::LogId;
use crate::timing::{QUORUM_SILENCE, QUORUM_SILENCE_WHEN_DOWN};

/// How often each group is looked at. Leases have whole seconds, so they end at most this late.
pub const INTERVAL: Duration = Duration::from_millis(500);

/// How long a group's log gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogLimits {
    /// Entries after which the log is shortened.
    pub entries: u64,
    /// Entries that stay behind a shortening at least: a follower that was away for fewer is served from the log, else with a snapshot.
    /// A large store keeps more, up to three quarters of its own size.
    pub kept: u64,
}

impl Default for LogLimits {
    /// At full load an entry carries dozens of transactions; 10,000 usual entries are 100 MB. `trim` bounds a log of large ones.
    fn default() -> Self {
        Self { entries: 10_000, kept: 2_000 }
    }
}

/// A proposal that takes longer is forgotten.
const PATIENCE: Duration = Duration::from_secs(5);

/// What the leader remembers of a group. Started anew with each leadership: leases get their full time, and history its full window.
#[derive(Default)]
pub struct Memory {
    led: Option<Term>,
    retention: Retention,
    leases: HashMap<i64, LeaseClock>,
    pub hand_over: hand_over::Memory,
}

struct LeaseClock {
    renewals: u64,
    ends: Instant,
    /// A revocation is under way.
    ending: bool,
}

/// Looks at one group.
pub async fn look(group: &Arc<Group>, limits: LogLimits, now: Timestamp) {
    if group.machine.disk().disk().has_failed() && group.machine.fault().borrow().is_none() {
        // Raft notices only what it waits for itself, and a follower may wait for nothing.
        group.machine.set_fault("the host's disk failed".to_owned());
        let failed = group.clone();
        group.tasks.spawn("end", async move { drop(failed.raft.shutdown().await) });
        return;
    }
    if !group.parking.is_parked() {
        look_awake(group, limits).await;
        election::check_leader(group);
    }
    let Some(term) = group.leads() else {
        group.maintenance.lock().led = None;
        return;
    };
    for command in due(group, term, now) {
        let proposer = group.clone();
        // Its outcome does not matter: what is still due is proposed again.
        let proposed = async move { drop(tokio::time::timeout(PATIENCE, proposer.propose_here(command)).await) };
        group.tasks.spawn("maintenance", proposed);
    }
    group.trim_history(group.machine.hub().memory());
    group.finish_interrupted_change();
    hand_over::look(group);
    if group.parking.is_parked() {
        group.agenda.at(&group.id, next_deadline(group));
    } else {
        group.park_if_idle();
    }
}

async fn look_awake(group: &Group, limits: LogLimits) {
    group.check_lag();
    if !group.machine.postpone_flush() {
        group.flush_state();
    }
    group.log.look();
    group.log.evict_before(first_needed_entry(group));
    if !group.is_far_ahead_of_disk() {
        shorten_log(group, limits).await;
        group.trim_log().await;
    }
    let silent = quorum_is_silent(group) || leader_is_silent(group);
    group.lapsed.send_if_modified(|lapsed| std::mem::replace(lapsed, silent) != *lapsed);
}

/// The first entry that this replica has yet to apply or, as the leader, to send to a member.
fn first_needed_entry(group: &Group) -> u64 {
    let metrics = group.raft.metrics();
    let metrics = metrics.borrow_watched();
    let matched = metrics.replication.iter().flat_map(|members| members.values().copied());
    matched.fold(metrics.last_applied, Ord::min).map_or(0, |id| id.index() + 1)
}

/// Whether this replica leads and its quorum has not answered for longer than any election takes.
fn quorum_is_silent(group: &Group) -> bool {
    let limit = if group.has_live_quorum() { QUORUM_SILENCE } else { QUORUM_SILENCE_WHEN_DOWN };
    // While it was parked nobody was asked.
    if group.parking.awake_for() <= limit {
        return false;
    }
    let metrics = group.raft.metrics();
    let metrics = metrics.borrow_watched();
    let alone = metrics.membership_config.membership().voter_ids().count() < 2;
    metrics.state.is_leader() && !alone && metrics.last_quorum_acked.as_ref().is_some_and(|acked| acked.elapsed() > limit)
}

/// Whether this replica follows and has heard nothing for longer than any election takes: it is cut off, or no member any more, which nobody tells
/// it.
fn leader_is_silent(group: &Group) -> bool {
    let is_down = matches!(group.leader(), Leader::At { host, .. } if group.peers.is_down(&host));
    let limit = if is_down { QUORUM_SILENCE_WHEN_DOWN } else { QUORUM_SILENCE };
    let leads = group.raft.server_metrics().borrow_watched().state.is_leader();
    !leads && !group.parking.heard_within(limit) && group.parking.awake_for() > limit
}

/// When a parked group is to be looked at; `None` if nothing will be due. Times are this leader's own, so others have none.
pub fn next_deadline(group: &Group) -> Option<Instant> {
    group.leads()?;
    let root = group.machine.hub().outline();
    let memory = group.maintenance.lock();
    // A group can park while its history is held beyond the limit.
    let is_over = root.memory().history > group.history_limit(root.memory()) && root.compacted() < root.revision();
    let compaction = (is_over || Retention::is_pending(root.revision(), root.compacted())).then(|| Instant::now() + Retention::INTERVAL);
    memory.leases.values().map(|clock| clock.ends).chain(compaction).min()
}

async fn shorten_log(group: &Group, limits: LogLimits) {
    let (applied, snapshot, purged) = {
        let metrics = group.raft.metrics();
        let metrics = metrics.borrow_watched();
        (metrics.last_applied, metrics.snapshot, metrics.purged)
    };
    let index = |id: Option<LogId>| id.as_ref().map_or(0, LogId::index);
    if index(applied) >= index(snapshot) + limits.entries {
        // A replica that has stopped needs no shorter log.
        let _ = group.raft.trigger().snapshot().await;
    }
    // Less than `trim` allows, so that a steady log is not halved.
    let kept_bytes = group.machine.hub().memory().live / 4 * 3;
    let upto = index(snapshot).saturating_sub(limits.kept).min(group.log.purge_keeping(kept_bytes));
    // Each purge leaves a range tombstone, so small ones wait.
    if upto > index(purged) + limits.entries / 2 && !group.log.is_held() {
        let _ = group.raft.trigger().purge_log(upto).await;
    }
}

fn due(group: &Group, term: Term, now: Timestamp) -> Vec<Command> {
    let root = group.machine.hub().outline();
    let mut memory = group.maintenance.lock();
    if memory.led != Some(term) {
        *memory = Memory { led: Some(term), hand_over: memory.hand_over.for_next_term(), ..Memory::default() };
    }
    let mut commands = Vec::new();
    let expired = memory.retention.advance(now, root.revision(), root.compacted());
    if let Some(revision) = expired.map(|revision| revision.min(group.hold.compaction_bound())).filter(|revision| *revision > root.compacted()) {
        commands.push(Command::Compact { revision });
    }
    let instant = Instant::now();
    memory.leases.retain(|id, _| root.lease(*id).is_some());
    for (id, lease) in root.leases() {
        let full = instant + Duration::from_secs(u64::try_from(lease.ttl_secs).unwrap_or(0));
        let clock = memory.leases.entry(id).or_insert(LeaseClock { renewals: lease.renewals, ends: full, ending: false });
        if clock.renewals != lease.renewals {
            *clock = LeaseClock { renewals: lease.renewals, ends: full, ending: false };
        }
        if clock.ends <= instant && !clock.ending {
            clock.ending = true;
            // Should the proposal be lost, it is made again after another interval.
            clock.ends = instant + INTERVAL;
            commands.push(Command::LeaseRevoke { id });
        } else if clock.ends <= instant {
            clock.ending = false;
        }
    }
    commands
}

//! Elections that do not wait for Raft's timers: the failure detector knows that the leader is gone.
//!
//! ```text
//! verdict on the leader's host or replica --> give up its lease --> my turn --> pre-vote --> vote
//! ```
//!
//! Left to itself, a follower waits until the leader's lease is over and an election timeout on top, 4 to 5 s. A verdict of the detector is
//! better evidence than silence, so the lease is given up at once and the voters stand in turns. The turns follow from the term and the members, so
//! that the first candidate is another one each time and nobody stands against it; later ones stand only if it did not win, because it is dead too
//! or lacks entries. Every try asks for pre-votes first: with a mistaken verdict nothing happens but the question, unless a quorum agrees. The lease
//! only spares a healthy leader idle elections, reads and writes never rely on it (`read_index`), so giving it up is safe whatever the verdict is
//! worth.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::watch::WatchReceiver;
use rand::RngExt;
use tokio::time::Instant;
use wheelhouse_base::{HostName, ReplicaId};

use crate::group::{Group, Leader};
use crate::liveness::{self, Why};
use crate::raft_runtime::Runtime;
use crate::raft_types::{TransferRequest, Vote};
use crate::timing::{HEARTBEAT_MILLIS, LONGEST_PAUSE};

/// One voter's turn before the next stands. An election takes two round trips and two syncs: a few milliseconds, tens on a busy machine.
const TURN: Duration = Duration::from_millis(60);

/// Keeps a host that takes part in hundreds of groups from starting all their elections in the same moment.
const SPREAD_MILLIS: u64 = 20;

/// Between two tries of one voter, a least pause and a spread. The voters' verdicts come up to a beat apart, which can undo the order of their turns;
/// with a fixed pause two that stand at once would do so with every try.
const PAUSE_MILLIS: (u64, u64) = (120, 160);

/// Multiplies the pause after each try, so that slow disks get the time to finish a vote. Then Raft's own timers go on.
const PAUSE_FACTORS: [u32; 6] = [1, 1, 2, 2, 4, 4];

/// Before each try of a replica that has just started: a minimum and a spread. An awake leader reaches it within about this time.
const START_PAUSE_MILLIS: (u64, u64) = (450, 250);

/// These tries cover the time until Raft's election timeout.
const START_TRIES: usize = 3;

/// How long a replica that has just started waits for its former leader to confirm that it leads.
const START_CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a leader is held dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// Its host is down.
    Host(Why),
    /// Its replica ended on a host that lives.
    Loss,
    /// Its replica does not confirm that it leads.
    Unconfirmed,
}

impl Evidence {
    /// Whether overload alone can produce it.
    fn is_suspicion(self) -> bool {
        matches!(self, Self::Host(Why::Silent | Why::Deaf) | Self::Unconfirmed)
    }
}

/// The leader's host, or the leader's replica there, is held dead: elects another leader if it was this group's.
pub fn leader_is_gone(group: &Arc<Group>, host: &HostName, replica: Option<ReplicaId>, evidence: Evidence) {
    let Some(succession) = Succession::of(group, host, replica, evidence) else { return };
    let group = group.clone();
    let tasks = group.tasks.clone();
    let mut stop = tasks.stop_signal();
    let mut superseded = group.pacing.begin_campaign(succession.vote);
    tasks.spawn("election", async move {
        stop.or(superseded.or(succession.run(&group))).await;
    });
}

/// Starts the election that a verdict missed because this replica learned of its leader only afterwards.
pub fn check_leader(group: &Arc<Group>) {
    let Leader::At { host, .. } = group.leader() else { return };
    let vote = group.raft.server_metrics().borrow_watched().vote;
    // A host that has just come back sends Raft messages before its link is up.
    let heard = group.parking.heard_within(LONGEST_PAUSE + liveness::BEAT);
    if !heard && group.peers.is_down(&host) && !group.pacing.has_campaigned_against(vote) {
        leader_is_gone(group, &host, None, Evidence::Host(Why::Unreachable));
    }
}

/// Gives up a leader that asks for pre-votes for a later term: it has restarted or stepped down, so its lease would only delay the election.
pub fn check_candidate(group: &Arc<Group>, candidate: ReplicaId, proposed: Vote) {
    let Leader::At { host, replica } = group.leader() else { return };
    let term = group.raft.server_metrics().borrow_watched().vote.leader_id.term;
    if replica == candidate && proposed.leader_id.term > term && group.parking.hears_leader() {
        group.is_gone(&host, Some(replica), Evidence::Loss);
    }
}

/// Campaigns until a replica that has just started hears a leader, so that new and restarted groups do not wait for the election timeout.
pub async fn after_start(group: Arc<Group>) {
    for _ in 0..START_TRIES {
        let Some(before) = synced_vote(&group).await else { return };
        let pause = Duration::from_millis(START_PAUSE_MILLIS.0 + random(START_PAUSE_MILLIS.1));
        tokio::time::sleep(pause).await;
        let Some(now) = synced_vote(&group).await else { return };
        if group.leader() == Leader::Here || group.parking.hears_leader() || group.parking.is_parked() {
            return;
        }
        let voted_for_another = now != before && now.leader_id.voted_for != group.id.replica.0;
        if !voted_for_another && end_remembered_lease(&group).await && group.raft.trigger().elect(true).await.is_err() {
            return;
        }
    }
}

/// Ends the lease that Raft grants at its start to the leader of the stored vote, unless that replica still leads. Returns whether to campaign.
///
/// It asks first, because an ended lease does not come back in the same term.
async fn end_remembered_lease(group: &Group) -> bool {
    let vote = group.vote();
    let Leader::At { host, replica } = group.leader() else { return true };
    if group.still_leads(&host, replica, vote, START_CONFIRM_TIMEOUT).await == Ok(true) || group.parking.hears_leader() {
        return false;
    }
    group.raft.handle_transfer_leader(TransferRequest::new(vote, replica.0, None)).await.is_ok()
}

struct Succession {
    evidence: Evidence,
    host: HostName,
    /// The one whose leadership is over.
    former: ReplicaId,
    vote: Vote,
    turn: u32,
}

impl Succession {
    fn of(group: &Group, host: &HostName, replica: Option<ReplicaId>, evidence: Evidence) -> Option<Self> {
        let metrics = group.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let former = metrics.current_leader.filter(|leader| *leader != metrics.id && replica.is_none_or(|replica| replica.0 == *leader))?;
        let membership = metrics.membership_config.membership();
        if membership.get_node(&former).is_none_or(|peer| peer.host != *host) {
            return None;
        }
        let others: Vec<u64> = membership.voter_ids().filter(|voter| *voter != former).collect();
        let mine = others.iter().position(|voter| *voter == metrics.id)? as u64;
        let count = others.len() as u64;
        // A host that stalled recently is likely to stall again, so it campaigns last.
        let penalty = if group.peers.stalled_recently() { count } else { 0 };
        let turn = u32::try_from((mine + metrics.vote.leader_id.term) % count + penalty).unwrap_or(0);
        Some(Self { evidence, host: host.clone(), former: ReplicaId(former), vote: metrics.vote, turn })
    }

    async fn run(self, group: &Group) {
        let backoff = if self.evidence.is_suspicion() { group.pacing.backoff() } else { Duration::ZERO };
        if !backoff.is_zero() {
            tokio::time::sleep(backoff).await;
            if self.is_over(group) {
                return;
            }
        }
        group.parking.lost_leader();
        // A transfer to a replica that does not take it: ends this follower's lease of exactly this leadership, and nothing else.
        let ended = TransferRequest::new(self.vote, self.former.0, None);
        if group.raft.handle_transfer_leader(ended).await.is_err() {
            return;
        }
        tokio::time::sleep(TURN * self.turn + Duration::from_millis(random(SPREAD_MILLIS))).await;
        let mut permit = group.pacing.admit().await;
        // A candidate whose turn came earlier gets one pause to finish its election.
        let mut defers = synced_vote(group).await != Some(self.vote);
        for factor in PAUSE_FACTORS {
            if !defers && !self.is_over(group) && group.raft.trigger().elect(true).await.is_err() {
                return;
            }
            self.pause(group, Duration::from_millis(PAUSE_MILLIS.0 + random(PAUSE_MILLIS.1)) * factor).await;
            // Only the first try holds a place in the queue: groups without a quorum must not hold up the others.
            drop(permit.take());
            defers = self.is_over(group);
            if defers && self.stays_over(group).await {
                return;
            }
        }
    }

    /// A rival that already had its pre-votes can depose the winner, and then lose because it lacks the winner's first entry. The campaign must
    /// continue in that case, or the group waits for Raft's timers.
    async fn stays_over(&self, group: &Group) -> bool {
        let mut metrics = group.raft.server_metrics();
        let reopened = async { while self.is_over(group) && metrics.changed().await.is_ok() {} };
        tokio::time::timeout(Duration::from_millis(HEARTBEAT_MILLIS), reopened).await.is_err()
    }

    /// Waits until the election is over or this replica's vote has not changed for `time`.
    ///
    /// Time spent syncing a vote does not count. Otherwise the retries of two candidates queue up behind slow syncs, start together when those
    /// finish, and split the vote again.
    async fn pause(&self, group: &Group, time: Duration) {
        let mut metrics = group.raft.server_metrics();
        let mut vote = synced_vote(group).await;
        let mut deadline = Instant::now() + time;
        while vote.is_some() && !self.is_over(group) && Instant::now() < deadline {
            // A change, the deadline and a stopped Raft all show in the next step.
            let _ = tokio::time::timeout_at(deadline, metrics.changed()).await;
            let current = synced_vote(group).await;
            if current != vote {
                vote = current;
                deadline = Instant::now() + time;
            }
        }
    }

    /// Another leader is there, or the former one is after all.
    fn is_over(&self, group: &Group) -> bool {
        if group.parking.is_parked() {
            return true;
        }
        let link_failed = matches!(self.evidence, Evidence::Host(Why::Silent | Why::Deaf | Why::Unreachable));
        let metrics = group.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        match metrics.current_leader {
            None => false,
            Some(leader) if leader != self.former.0 || metrics.vote != self.vote => true,
            // A link that is up again was only broken; about the others a host says nothing.
            Some(_) => link_failed && group.peers.alive(&self.host).is_some(),
        }
    }
}

/// This replica's vote, after any sync of it that is under way: Raft handles no request meanwhile. `None` if Raft has stopped.
async fn synced_vote(group: &Group) -> Option<Vote> {
    group.read_raft_state(|state| *state.vote_ref()).await
}

/// Below `bound`, from the runtime, whose randomness a simulation can fix.
pub fn random(bound: u64) -> u64 {
    <Runtime as openraft::AsyncRuntime>::thread_rng().random_range(0..bound)
}

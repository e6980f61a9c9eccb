//! Decides when a cluster gets new members: at once if their hosts have room, and otherwise in its turn.
//!
//! ```text
//! placement with the ledger's counts ─▶ the chosen hosts are open ─▶ spec.members
//!                                    └▶ queue ─▶ the key `queue()` orders the members once they are
//! ```
//!
//! A reconcile cannot wake another key, and a poll by each waiting cluster would cost the square of their number. So one key serves the queue.
//!
//! A cluster waits for the emptiest host rather than take any that is idle, so that the hosts fill evenly. A stuck move delays others only for a
//! while: its host is passed over after a minute, and the move stops counting after [`COPY_TIME`].

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_kinds::fleet::cluster::Member;
use wheelhouse_kinds::fleet::conditions::{self, PROGRESSING, Reading};
use wheelhouse_kinds::fleet::control_plane_replica::Role;
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, Host};
use wheelhouse_kinds::plan::Plan;
use wheelhouse_kinds::reconciler::Context;
use wheelhouse_kinds::view::{Key, View};

use super::ledger::{Arrival, Claim, Intake, Ledger, Urgency};
use super::{Settings, Subject, founding, hold, replicas, restores};
use crate::capacity::{REPLICA_BYTES, SMALL_CLUSTER_BYTES};
use crate::facts;
use crate::placement::{HostFacts, Placement};

/// The reason of `Progressing` while a cluster's new members wait for their hosts.
pub const WAITING_FOR_TURN: &str = "WaitingForTurn";

/// How long a move counts as in flight, with another second for each MiB of the cluster.
const COPY_TIME: Duration = Duration::from_secs(5 * 60);

/// Between passes over the queue.
const PASS: Duration = Duration::from_millis(500);

/// No event says that the ledger has room again, so a cluster that it holds back also checks by itself.
const RECHECK: Duration = Duration::from_secs(60);

/// From so many members on, a hash decides between equal hosts. By name, the same hosts would share all their clusters, and two would have to send
/// every copy when the third dies. A service with a few clusters stays predictable.
const SHUFFLE_FROM: i64 = 10;

/// The members that a cluster shall have now.
pub(super) struct Decision {
    pub placement: Placement,
    /// It needs other members, and keeps the present ones until its turn.
    pub is_waiting: bool,
    /// One of the present members' hosts has more reservations than it can keep.
    pub is_overbooked: bool,
}

/// The voters of a cluster's group, and how many of them can serve.
struct Quorum {
    voters: Vec<ReplicaId>,
    healthy: usize,
}

/// The key that serves the queue and holds the ledger. Every Cluster's key has a namespace.
pub(super) fn queue() -> Key {
    Key::cluster("moves")
}

/// Whether the cluster's status says that it waits for its turn.
pub(super) fn is_waiting(cluster: &Cluster) -> bool {
    cluster.status.as_ref().and_then(|status| conditions::find(&status.conditions, PROGRESSING)).is_some_and(|c| c.reason == WAITING_FOR_TURN)
}

pub(super) fn waiting_reading() -> Reading<'static> {
    let message = "waiting for its turn to get new replicas, because the hosts are receiving those of other clusters".to_owned();
    Reading { kind: PROGRESSING, status: Some(true), reason: WAITING_FOR_TURN, message }
}

/// The ledger of a new leader.
pub(super) fn rebuild(view: &View, settings: &Settings, cx: &Context<'_>) -> Ledger {
    let mut ledger = Ledger::default();
    for cluster in view.list::<Cluster>(None) {
        let subject = Subject::of(cluster, view, settings, cx.now);
        record(&subject, &mut ledger);
        if is_waiting(&subject.cluster) {
            ledger.wait(&subject.key(), Quorum::of(&subject).urgency(), None, cx.now);
        }
    }
    ledger
}

/// Counts the members that the Cluster has.
pub(super) fn record(subject: &Subject<'_>, ledger: &mut Ledger) {
    ledger.record(&subject.key(), claim(subject, &subject.cluster.spec.members), subject.view, subject.now);
}

/// Chooses the members, and counts them. Without `has_turn`, a move also waits while a more urgent one does.
pub(super) fn decide(subject: &Subject<'_>, ledger: &mut Ledger, has_turn: bool) -> Decision {
    let (key, cluster) = (subject.key(), &subject.cluster);
    if let Some(placement) = ledger.unwritten(&key, cluster.metadata.resource_version.as_ref()) {
        let is_overbooked = cluster.reserved_memory() > 0 && !reservation_is_kept(cluster);
        return Decision { placement: placement.clone(), is_waiting: false, is_overbooked };
    }
    record(subject, ledger);
    let quorum = Quorum::of(subject);
    let mut best = subject.stable_placement().unwrap_or_else(|| counted_placement(subject, ledger, quorum.can_copy(), None));
    let mut is_overbooked = false;
    if cluster.reserved_memory() > 0 {
        let members = &cluster.spec.members;
        let overbooked = members.iter().find(|member| !ledger.can_reserve(&member.host, 0, subject.view));
        is_overbooked = overbooked.is_some();
        // One replica at a time, and only if a host has room for it.
        if let Some(member) = overbooked.filter(|_| best.members == *members && quorum.is_whole(members) && !hold::is_held(cluster)) {
            let moved = counted_placement(subject, ledger, true, Some(&member.host));
            best = if moved.missing.is_none() { moved } else { best };
        }
        // No event says that another cluster's reservation has changed.
        best.look_again = best.look_again.into_iter().chain([subject.now.plus(RECHECK)]).min();
    }
    let unchanged = |best| Placement { members: cluster.spec.members.clone(), last_replica_id: cluster.spec.last_replica_id, ..best };
    if best.members == cluster.spec.members || founding::is_pending(subject) {
        ledger.stop_waiting(&key);
        return Decision { placement: unchanged(best), is_waiting: false, is_overbooked };
    }
    let claim = claim(subject, &best.members);
    let yields = !has_turn && quorum.can_copy() && ledger.has_more_urgent(quorum.urgency());
    let must_wait = |arrival: &&Arrival| {
        let intake = || ledger.intake(&arrival.host, quorum.can_copy(), subject.view, subject.now);
        arrival.replica.0 > cluster.spec.last_replica_id && (yields || matches!(intake(), Intake::Busy | Intake::Closed))
    };
    // The service depends on the system cluster, so that one never waits.
    if let Some(blocked) = claim.arrivals.iter().find(must_wait).filter(|_| !cluster.is_system()) {
        ledger.wait(&key, quorum.urgency(), Some(blocked.host.clone()), subject.now);
        let recheck = subject.now.plus(RECHECK);
        let look_again = Some(best.look_again.map_or(recheck, |at| at.min(recheck)));
        return Decision { placement: Placement { look_again, ..unchanged(best) }, is_waiting: true, is_overbooked };
    }
    ledger.record(&key, claim, subject.view, subject.now);
    ledger.note_unwritten(&key, cluster.metadata.resource_version.clone(), best.clone());
    Decision { placement: best, is_waiting: false, is_overbooked }
}

fn reservation_is_kept(cluster: &Cluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| conditions::is_true(&status.conditions, super::settings::MEMORY_RESERVED))
}

/// Orders the members of the waiting clusters whose hosts have room. A cluster leaves the queue once the view shows them.
pub(super) fn serve_queue(view: &View, settings: &Settings, cx: &Context<'_>, ledger: &mut Ledger) -> Plan {
    let mut plan = Plan::default();
    // A failed write stops the rest of a plan. So the cluster whose write was refused leaves the queue, and retries in its own reconcile.
    let mut was_refused = cx.failure.is_some_and(|failure| failure.code != 409);
    // One refusal answers for all clusters that wait for the same host.
    let mut taken: BTreeSet<HostName> = BTreeSet::new();
    for key in ledger.queue().cloned().collect::<Vec<_>>() {
        let awaited = ledger.awaited(&key).cloned();
        if awaited.as_ref().is_some_and(|host| taken.contains(host)) {
            continue;
        }
        let Some(cluster) = view.get::<Cluster>(&key.namespace, &key.name).filter(|cluster| !cluster.is_deleting()) else {
            ledger.stop_waiting(&key);
            continue;
        };
        if ledger.unwritten(&key, cluster.metadata.resource_version.as_ref()).is_some() && std::mem::take(&mut was_refused) {
            ledger.stop_waiting(&key);
            continue;
        }
        let mut subject = Subject::of(cluster, view, settings, cx.now);
        subject.take_superseded();
        let decision = decide(&subject, ledger, true);
        if decision.is_waiting {
            taken.extend(awaited.into_iter().chain(ledger.awaited(&key).cloned()));
        } else if !subject.order_members(&decision.placement, &mut plan) {
            ledger.wait(&key, Quorum::of(&subject).urgency(), None, cx.now);
        }
    }
    plan.requeue_at = ledger.queue().next().map(|_| cx.now.plus(PASS));
    plan
}

/// Places by the ordered members instead of the hosts' reports. The cluster's replica leaves the host `vacated`.
fn counted_placement(subject: &Subject<'_>, ledger: &Ledger, copies: bool, vacated: Option<&HostName>) -> Placement {
    /// Ranks a host behind all others, whatever their members.
    const BEHIND: i64 = 1 << 32;
    let (mut hosts, mut has_filled) = (crate::facts::hosts(subject.view), false);
    for host in &mut hosts {
        let members = ledger.members(&host.name);
        let capacity = subject.view.get::<Host>("", host.name.as_str()).and_then(|host| host.status.as_ref().map(facts::replica_capacity));
        if capacity.is_some_and(|capacity| members >= capacity) && (host.takes_replicas || host.may_return) {
            has_filled = true;
            *host = HostFacts { takes_replicas: false, may_return: false, reason: "full", ..host.clone() };
        }
        host.evacuates |= vacated == Some(&host.name);
        let rank = match ledger.intake(&host.name, copies, subject.view, subject.now) {
            Intake::Open => 2 * members,
            Intake::Busy => 2 * members + 1,
            Intake::Slow => 2 * members + BEHIND,
            Intake::Closed => 2 * members + 2 * BEHIND,
        };
        let lot = BuildHasherDefault::<DefaultHasher>::default().hash_one((&subject.id, &host.name)) as u16;
        host.load = (rank << u16::BITS) + if members >= SHUFFLE_FROM { i64::from(lot) } else { 0 };
    }
    let reserved = subject.cluster.reserved_memory();
    let with_room = hosts.iter().cloned().map(|mut host| {
        let is_member = subject.cluster.spec.members.iter().any(|member| member.host == host.name);
        if !is_member && !ledger.can_reserve(&host.name, reserved, subject.view) {
            (host.takes_replicas, host.may_return) = (false, false);
        }
        host
    });
    let keeping = (reserved > 0).then(|| subject.place_on(&with_room.collect::<Vec<_>>()));
    // A replica on an overbooked host is better than none.
    let mut placement = keeping.filter(|placement| placement.missing.is_none() || vacated.is_some()).unwrap_or_else(|| subject.place_on(&hosts));
    if has_filled && placement.missing.is_some() {
        placement.look_again = placement.look_again.into_iter().chain([subject.now.plus(RECHECK)]).min();
    }
    placement
}

/// What the cluster takes of the hosts if it has these members. A move without a quorum copies nothing, and holds up no other.
fn claim(subject: &Subject<'_>, members: &[Member]) -> Claim {
    let quorum = Quorum::of(subject);
    let stored = subject.cluster.status.as_ref().and_then(|status| status.stored_bytes).unwrap_or(0);
    let has_reported = |id| subject.replicas.iter().any(|replica| replica.spec.replica_id == id && replica.status.is_some());
    let is_arriving = |member: &&Member| {
        if quorum.voters.is_empty() {
            !subject.is_suspended() && !has_reported(member.replica_id)
        } else {
            quorum.can_copy() && !quorum.voters.contains(&member.replica_id)
        }
    };
    let arrival = |member: &Member| Arrival {
        replica: member.replica_id,
        host: member.host.clone(),
        bytes: stored.max(SMALL_CLUSTER_BYTES) * (REPLICA_BYTES / SMALL_CLUSTER_BYTES),
        copy_time: quorum.can_copy().then(|| COPY_TIME + Duration::from_secs(stored >> 20)),
    };
    Claim {
        hosts: members.iter().map(|member| member.host.clone()).collect(),
        arrivals: members.iter().filter(|_| !subject.cluster.is_deleting()).filter(is_arriving).map(arrival).collect(),
        reserved: subject.cluster.reserved_memory(),
    }
}

impl Quorum {
    fn of(subject: &Subject<'_>) -> Self {
        let after = restores::after_replica_id(&subject.cluster);
        let group = || subject.replicas.iter().filter(|replica| replica.spec.replica_id.0 > after);
        let reports = group().filter_map(|replica| replica.status.as_ref()).filter(|status| !status.voters.is_empty());
        let voters = reports.max_by_key(|status| (status.term, status.role == Role::Leader)).map(|status| status.voters.clone()).unwrap_or_default();
        // Not by `Ready`, which an election or a suspension also ends.
        let is_healthy = |replica: &ControlPlaneReplica| subject.is_heard(&replica.spec.host) && !replicas::has_failed(replica);
        let healthy = group().filter(|replica| voters.contains(&replica.spec.replica_id) && is_healthy(replica)).count();
        Self { voters, healthy }
    }

    /// Whether exactly these members vote, and all are healthy.
    fn is_whole(&self, members: &[Member]) -> bool {
        self.healthy == members.len() && self.voters.len() == members.len() && members.iter().all(|member| self.voters.contains(&member.replica_id))
    }

    fn can_copy(&self) -> bool {
        self.healthy > self.voters.len() / 2
    }

    fn urgency(&self) -> Urgency {
        match self.voters.len() {
            0 => Urgency::New,
            all if self.healthy == all => Urgency::Planned,
            all if self.healthy > all / 2 + 1 => Urgency::Degraded,
            _ => Urgency::NoSpare,
        }
    }
}

//! When a leader gives way by itself: to a voter whose disk has room, and to one that reaches members which the leader does not.
//!
//! ```text
//!   leader --x-- member       the member hears no leader: it falls behind and serves no writes
//!         \     /
//!          other              reaches both, so it leads from now on, and everybody has a leader
//! ```
//!
//! Relaying through the other would serve writes only: the member would still miss the log. Who reaches whom is in the hosts' beats ([`liveness`]),
//! so that nothing is asked. The successor reaches everybody whom the leader reaches, and more: the leadership cannot go in circles.
//!
//! [`liveness`]: crate::liveness

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_rocks::codec::Reader;

use crate::group::Group;
use crate::membership::{Member, PROMOTE_WITHIN, Role};
use crate::peers::Operation;
use crate::store::ReplicatedStore;

/// Between two tries of one group. Asking costs a message per voter, and a hand-over a moment without a leader.
const PAUSE: Duration = Duration::from_secs(10);

/// How long another voter must reach more than the leader. Of a host that comes back one hears sooner than the other.
const OUTREACHED: Duration = Duration::from_secs(1);

/// The answer to a question about room.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// What a leader remembers of its reasons to give way.
#[derive(Default)]
pub struct Memory {
    /// When it may try again.
    after: Option<Instant>,
    /// Since when another voter reaches more.
    outreached: Option<Instant>,
}

impl Memory {
    /// Keeps the pause, so that leadership cannot bounce between two replicas.
    pub fn for_next_term(&self) -> Self {
        Self { after: self.after, outreached: None }
    }

    fn may_try(&mut self, now: Instant) -> bool {
        let may = self.after.is_none_or(|after| now >= after);
        if may {
            self.after = Some(now + PAUSE);
        }
        may
    }
}

/// Looks whether the leader of a group has a reason to give way; called with every look at the group.
pub fn look(group: &Arc<Group>) {
    let now = Instant::now();
    let full = group.machine.disk().disk().is_low_on_space();
    let better = reaches_more(group);
    let mut maintenance = group.maintenance.lock();
    let memory = &mut maintenance.hand_over;
    if full && memory.may_try(now) {
        group.tasks.spawn("hand-over", to_room(group.clone()));
    }
    let Some(better) = better else {
        memory.outreached = None;
        return;
    };
    let since = *memory.outreached.get_or_insert(now);
    // A hibernated group is not polled, so that time does not show that the other voter still reached more.
    let observed = (now - since).min(group.parking.awake_for());
    if observed >= OUTREACHED && memory.may_try(now) {
        group.tasks.spawn("hand-over", to_reach(group.clone(), better));
    }
}

/// The other members.
fn others(group: &Group) -> Vec<Member> {
    group.members().into_iter().filter(|member| member.replica != group.id.replica).collect()
}

/// Voters that could lead at once.
fn successors(others: &[Member]) -> impl Iterator<Item = &Member> {
    others.iter().filter(|member| member.role == Role::Voter && member.lag.is_some_and(|lag| lag <= PROMOTE_WITHIN))
}

/// Hands the leadership to a voter whose host has room for writes, if there is one.
async fn to_room(group: Arc<Group>) {
    let store = ReplicatedStore { group: group.clone() };
    for member in successors(&others(&group)) {
        let asked = group.peers.call(&member.host, &group.route(member.replica), Operation::HasRoom, &[], ANSWER_TIMEOUT);
        let has_room = asked.await.is_ok_and(|answer| Reader::new(answer).bool() == Ok(true));
        if has_room && store.transfer_leadership(Some(member.replica)).await.is_ok() {
            tracing::info!(group = %group.id, to = %member.replica, "transferred leadership because this host's disk is nearly full");
            return;
        }
    }
}

async fn to_reach(group: Arc<Group>, to: ReplicaId) {
    if (ReplicatedStore { group: group.clone() }).transfer_leadership(Some(to)).await.is_ok() {
        tracing::info!(group = %group.id, %to, "transferred leadership to a replica that reaches more members");
    }
}

/// A voter that reaches every member whom this leader reaches, and one more.
fn reaches_more(group: &Group) -> Option<ReplicaId> {
    let others = others(group);
    // Hardly ever is anybody out of reach, and then there is nothing to compare.
    if !others.iter().any(|member| group.peers.is_down(&member.host)) {
        return None;
    }
    let hosts: BTreeSet<HostName> = others.iter().map(|member| member.host.clone()).collect();
    successors(&others).find(|member| group.peers.outreaches(&member.host, &hosts)).map(|member| member.replica)
}

//! Moves a sick host's clients and leaderships to replicas on healthy disks.
//!
//! The host's verdict counts all hosts, but a group's other members may be sick too. Such a group keeps its replica here in service.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, stream};
use tokio::time::sleep;
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_replication::{Member, Role};
use wheelhouse_store::Store;

use super::DiskState;
use crate::host::Host;
use crate::membership_checks::witness::Witness;
use crate::replica::Replica;

/// Time for connections and watches to notice a drain.
const DRAIN_TIME: Duration = Duration::from_secs(1);

/// Between attempts to move away what has returned or could not leave. A transfer that fails delays writes.
const PAUSE: Duration = Duration::from_secs(10);

const TRANSFERS_AT_ONCE: usize = 16;

/// Never returns while the host runs.
pub(super) async fn evict(host: &Host, witness: &Witness) {
    let mut vitals = host.vitals.subscribe();
    while vitals.wait_for(|vitals| vitals.disk == DiskState::Stalled).await.is_ok() {
        let healthy = witness.healthy_disks();
        let with_successor = |replica: Arc<Replica>| Some((successor(&replica.store.members(), &healthy)?, replica));
        let leaving: Vec<_> = host.running().into_values().filter_map(with_successor).collect();
        tokio::join!(transfer_leaderships(&leaving), close_connections(host, &leaving));
        // Holds no replica while it waits, because one may be destroyed meanwhile.
        drop(leaving);
        sleep(PAUSE).await;
    }
}

/// Whether other hosts and the tenant API have a healthy replica of the system cluster to turn to. They have no last resort, as endpoints do.
pub(super) fn system_can_give_way(host: &Host, witness: &Witness) -> bool {
    let healthy = witness.healthy_disks();
    host.running().values().any(|replica| replica.id.cluster.is_system() && successor(&replica.store.members(), &healthy).is_some())
}

/// The voter on a healthy disk that holds most of the log.
fn successor(members: &[Member], healthy: &BTreeSet<HostName>) -> Option<ReplicaId> {
    let suitable = members.iter().filter(|member| member.role == Role::Voter && healthy.contains(&member.host));
    suitable.max_by_key(|member| member.matched).map(|member| member.replica)
}

async fn transfer_leaderships(leaving: &[(ReplicaId, Arc<Replica>)]) {
    let led = leaving.iter().filter(|(_, replica)| replica.store.leadership().borrow().here);
    let transfers: Vec<_> = led.map(|(to, replica)| replica.store.transfer_leadership(Some(*to))).collect();
    // One that fails is tried again after the pause.
    stream::iter(transfers).buffer_unordered(TRANSFERS_AT_ONCE).count().await;
}

/// Clients reconnect, and endpoints choose other replicas. The drain ends again, because the other replicas may fail too.
async fn close_connections(host: &Host, leaving: &[(ReplicaId, Arc<Replica>)]) {
    // Those that drain already do so for another reason.
    let servers: Vec<_> = leaving.iter().map(|(_, replica)| &replica.server).filter(|server| !*server.draining().borrow()).collect();
    for server in &servers {
        server.drain();
    }
    sleep(DRAIN_TIME).await;
    if !host.vitals.borrow().draining {
        for server in &servers {
            server.resume();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_voter_on_a_healthy_disk_takes_over() {
        let member = |id, host: &str, role, matched| Member { replica: ReplicaId(id), host: host.parse().unwrap(), role, matched, lag: None };
        let members = [member(1, "a", Role::Voter, Some(8)), member(2, "b", Role::Voter, Some(9)), member(3, "c", Role::Learner, Some(9))];
        let among = |healthy: &[&str]| successor(&members, &healthy.iter().map(|host| host.parse().unwrap()).collect());
        assert_eq!([among(&["a", "b"]), among(&["a", "c"]), among(&["c", "d", "e", "f"])], [Some(ReplicaId(2)), Some(ReplicaId(1)), None]);
    }
}

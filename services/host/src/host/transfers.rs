//! Carries out the leadership transfers that the fleet and `wheelhouse host rebalance` order.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::watch;
use wheelhouse_base::{ReplicaId, Term};
use wheelhouse_replication::{Member, Role};
use wheelhouse_runtime::Stop;
use wheelhouse_store::Store;

use crate::host::Host;
use crate::plan::Assigned;

type Orders = BTreeMap<String, (Term, ReplicaId)>;

/// Log entries that the new leader may lack. Writes pause until it has them, and a healthy follower is only the entries in flight behind.
const MAX_LAG: u64 = 64;

/// Runs until stopped. Each order gets one attempt, because a transfer that fails delays writes.
pub(crate) async fn follow(host: Arc<Host>, mut assigned: watch::Receiver<Option<BTreeMap<String, Assigned>>>, mut stop: Stop) {
    let mut tried = Orders::new();
    while let Some(Ok(())) = stop.or(assigned.changed()).await {
        let orders = orders_in(assigned.borrow_and_update().as_ref());
        for (name, &(term, to)) in &orders {
            if tried.get(name) == Some(&(term, to)) {
                continue;
            }
            let Some(replica) = host.running().remove(name) else { continue };
            let leadership = *replica.store.leadership().borrow();
            if leadership.term != term {
                continue;
            }
            if !has_caught_up(&replica.store.members(), to) {
                tracing::info!(replica = %name, %to, "kept the leadership because the other replica lags");
            } else if let Some(Err(error)) = stop.or(replica.store.transfer_leadership(Some(to))).await {
                tracing::warn!(replica = %name, %to, %error, "failed to transfer leadership");
            }
        }
        tried = orders;
    }
}

fn has_caught_up(members: &[Member], replica: ReplicaId) -> bool {
    members.iter().any(|member| member.replica == replica && member.role == Role::Voter && member.lag.is_some_and(|lag| lag <= MAX_LAG))
}

fn orders_in(assigned: Option<&BTreeMap<String, Assigned>>) -> Orders {
    assigned.into_iter().flatten().filter_map(|(name, order)| Some((name.clone(), order.transfer?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_voter_that_has_caught_up_gets_the_leadership() {
        let gets = |role, lag| has_caught_up(&[Member { replica: ReplicaId(2), host: "b".parse().unwrap(), role, matched: lag, lag }], ReplicaId(2));
        assert_eq!([Some(MAX_LAG), Some(MAX_LAG + 1), None].map(|lag| gets(Role::Voter, lag)), [true, false, false]);
        assert!(!gets(Role::Learner, Some(0)));
    }
}

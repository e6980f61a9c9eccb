//! Nodes' renewals of their leases travel together.
//!
//! ```text
//! renewals   |  x   x x    x |x  x     x   |
//! entries                    E             E       one for all that came since the last
//! ```
//!
//! A write of its own costs each replica a log entry, a sync and several messages, however little it holds; many that are proposed at one moment share
//! all of it. A node renews its lease every ten seconds and nobody waits for the answer, so a renewal waits for the next departure. The departures
//! follow from the clock, so that replicas on different hosts send theirs at the same moment. What a thousand nodes cost is then bounded by the
//! departures and not by the nodes. Other leases, as leaders of applications hold them, wait for nothing.

use std::time::Duration;

use wheelhouse_base::{Clock, Timestamp};

use crate::resource::Resource;

/// Where nodes' leases lie.
const NAMESPACE: &str = "kube-node-lease";

/// From one departure to the next: a hundredth of the time between a node's renewals.
const DEPARTURES: Duration = Duration::from_millis(100);

/// Waits for the next departure, if the object is a node's lease.
pub async fn gather(clock: &dyn Clock, resource: &Resource, namespace: &str) {
    if is_heartbeat(resource, namespace) {
        tokio::time::sleep(until_departure(clock.now())).await;
    }
}

/// Whether objects of this resource and namespace are node leases.
pub fn is_heartbeat(resource: &Resource, namespace: &str) -> bool {
    namespace == NAMESPACE && resource.is("coordination.k8s.io", "leases")
}

fn until_departure(now: Timestamp) -> Duration {
    let (now, every) = (now.as_micros().max(0).unsigned_abs(), DEPARTURES.as_micros() as u64);
    Duration::from_micros(every - now % every)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn renewals_of_one_tenth_of_a_second_leave_at_its_end() {
        let wait = |millis| until_departure(Timestamp::from_secs(7).plus(Duration::from_millis(millis))).as_millis();
        assert_eq!([0, 1, 99, 100, 150].map(wait), [100, 99, 1, 100, 50]);
    }
}

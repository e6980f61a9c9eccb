//! What a host reports about its machine, and how many more small replicas it can hold.

use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::{Annotation, Host, annotations};
use wheelhouse_tenant_types::AgentBuild;

use crate::facts::{facts, replica_capacity};

pub const MACHINE: Annotation<Machine> = annotations::MACHINE.of();

/// From this share of its memory on, a host takes no new replicas.
pub const MEMORY_PRESSURE_PERCENT: u64 = 70;

/// What a small cluster stores at most.
pub const SMALL_CLUSTER_BYTES: u64 = 16 << 20;

/// Memory of a loaded replica of such a cluster, with its caches and controllers.
pub const REPLICA_BYTES: u64 = 2 * SMALL_CLUSTER_BYTES;

/// A host's build, and its use of memory, disk and CPU.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Machine {
    /// The process that reported. A report counts only while this equals `status.incarnation`.
    pub incarnation: String,
    pub version: String,
    pub memory_bytes: u64,
    pub memory_limit_bytes: u64,
    /// What the present replicas need in addition, once all are loaded and have grown to
    /// [`SMALL_CLUSTER_BYTES`] or to their reservation.
    pub memory_expected_bytes: u64,
    /// The sum of the replicas' reservations.
    pub memory_reserved_bytes: u64,
    /// The tenant's replica that holds the most memory.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub largest: Option<Largest>,
    pub disk_bytes: u64,
    pub disk_free_bytes: u64,
    /// The process's average since its previous heartbeat.
    pub cpu_millicores: u64,
    pub cpus: u64,
    /// The builds of `wheelhouse-node` that it offers. `None` until it has read them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agents: Option<Vec<AgentBuild>>,
}

/// A replica, with its measured memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Largest {
    pub cluster: wheelhouse_base::ClusterId,
    pub memory_bytes: u64,
}

impl Machine {
    /// The last report of the host's running build.
    pub fn of(host: &Host) -> Option<Self> {
        let machine = MACHINE.get(&host.metadata)?;
        (machine.incarnation == host.status.as_ref()?.incarnation).then_some(machine)
    }
}

/// The further small replicas that fit even if they, and the present ones, all grow to
/// [`SMALL_CLUSTER_BYTES`]. 0 if placement would skip the host now.
pub fn room(host: &Host) -> u64 {
    if facts(host).is_some_and(|facts| facts.takes_replicas && !facts.evacuates) { room_when_ready(host) } else { 0 }
}

/// The small clusters of three replicas that fit on these hosts.
pub fn room_for_clusters(hosts: &[Host]) -> u64 {
    let mut rooms: Vec<u64> = hosts.iter().map(room).filter(|room| *room > 0).collect();
    if rooms.len() == 2 {
        // Placement puts the third replica on a host that is down.
        rooms.extend(hosts.iter().find(|host| facts(host).is_some_and(|facts| facts.may_return)).map(room_when_ready));
    }
    rooms.sort_unstable_by(|a, b| b.cmp(a));
    // A host takes one replica of a cluster, so the others must hold two besides the largest, and one besides the two largest.
    (0..3u8).map(|largest| rooms.iter().skip(largest.into()).sum::<u64>() / u64::from(3 - largest)).min().unwrap_or(0)
}

fn room_when_ready(host: &Host) -> u64 {
    let status = host.status.clone().unwrap_or_default();
    let slots = u64::try_from(replica_capacity(&status) - status.replicas).unwrap_or(0);
    let free = |machine: &Machine| (machine.memory_limit_bytes / 100 * MEMORY_PRESSURE_PERCENT).saturating_sub(machine.memory_bytes);
    Machine::of(host).map_or(slots, |machine| slots.min(free(&machine).saturating_sub(machine.memory_expected_bytes) / REPLICA_BYTES))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A host with 1,000 MiB of memory, of which it uses 100 MiB and expects to use 120 MiB more.
    fn host(ready: &str, replicas: i64, reporter: &str) -> Host {
        let mut machine = json!({"incarnation": reporter, "memoryBytes": 100u64 << 20, "memoryLimitBytes": 1000u64 << 20});
        machine["memoryExpectedBytes"] = json!(120u64 << 20);
        let condition = json!({"type": "Ready", "status": ready, "reason": "", "message": "", "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let status = json!({"incarnation": "now", "replicas": replicas, "conditions": [condition]});
        serde_json::from_value(json!({"metadata": {"name": "a", "annotations": {MACHINE.key: machine.to_string()}}, "status": status})).unwrap()
    }

    #[test]
    fn room_ends_with_memory_slots_or_readiness() {
        let hosts = [host("True", 0, "now"), host("True", 1990, "now"), host("True", 2000, "now"), host("Unknown", 0, "now")];
        assert_eq!(hosts.map(|host| room(&host)), [15, 10, 0, 0]);
    }

    #[test]
    fn report_of_a_previous_process_is_ignored() {
        let older = host("True", 5, "before");
        assert_eq!((Machine::of(&older), room(&older)), (None, 1995));
    }

    #[test]
    fn a_cluster_needs_three_hosts() {
        let with_rooms = |rooms: &[i64]| rooms.iter().map(|room| host("True", 2000 - room, "now")).collect::<Vec<_>>();
        for (rooms, clusters) in [(vec![9, 9], 0), (vec![90, 90, 2], 2), (vec![90, 4, 4, 4], 6), (vec![6, 6, 6, 6], 8)] {
            assert_eq!(room_for_clusters(&with_rooms(&rooms)), clusters, "{rooms:?}");
        }
        assert_eq!(room_for_clusters(&[with_rooms(&[9, 9]), vec![host("Unknown", 0, "now")]].concat()), 9);
    }
}

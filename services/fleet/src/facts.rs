//! Hosts as placement sees them, out of their objects.

use wheelhouse_base::{HostName, Timestamp};
use wheelhouse_kinds::fleet::conditions::{self, ARCHIVE_MISSING, MEMORY_PRESSURE, READY, reason};
use wheelhouse_kinds::fleet::host::HostStatus;
use wheelhouse_kinds::fleet::{Host, conditions::since};
use wheelhouse_kinds::view::View;

use crate::placement::HostFacts;

/// Replicas that a host takes when it names no capacity: what 24 GiB hold at 6 MiB each with room for load.
const DEFAULT_CAPACITY: i64 = 2_000;

/// The reason of a Host that is not ready because its clock differs from the other hosts'.
pub const CLOCK_SKEW: &str = "ClockSkew";

/// Every host with a valid name.
pub fn hosts(view: &View) -> Vec<HostFacts> {
    view.list::<Host>(None).filter_map(|host| facts(&host)).collect()
}

/// `None` for a host that does not exist.
pub(crate) fn of_host(view: &View, name: &HostName) -> Option<HostFacts> {
    facts(&*view.get::<Host>("", name.as_str())?)
}

/// `None` for an invalid name.
pub fn facts(host: &Host) -> Option<HostFacts> {
    let name: HostName = host.name().parse().ok()?;
    let unreported = HostStatus::default();
    let status = host.status.as_ref().unwrap_or(&unreported);
    let ready = conditions::find(&status.conditions, READY);
    let is_ready = ready.is_some_and(|c| c.status == "True");
    let created = || host.metadata.creation_timestamp.as_ref().map_or(Timestamp::from_secs(0), |t| Timestamp::from_secs(t.0.as_second()));
    let capacity = replica_capacity(status);
    let reason = if !is_ready {
        match ready.map(|c| c.reason.as_str()) {
            Some(reason::DRAINING) => "draining",
            Some(reason::DISK_FULL) => "out of disk",
            Some(reason::UNREACHABLE) => "unreachable",
            Some(CLOCK_SKEW) => "with a wrong clock",
            _ => "not ready",
        }
    } else if host.spec.unschedulable {
        "cordoned"
    } else if host.is_deleting() {
        "being deleted"
    } else if conditions::is_true(&status.conditions, MEMORY_PRESSURE) {
        "short of memory"
    } else if conditions::is_true(&status.conditions, ARCHIVE_MISSING) {
        "without the archive"
    } else if status.replicas >= capacity {
        "full"
    } else {
        ""
    };
    let is_excluded = host.spec.unschedulable || host.evacuates() || conditions::is_true(&status.conditions, ARCHIVE_MISSING);
    Some(HostFacts {
        may_return: matches!(reason, "not ready" | "draining" | "with a wrong clock") && !is_excluded,
        name,
        zone: host.zone().to_owned(),
        takes_replicas: reason.is_empty(),
        reason,
        silent_since: (!is_ready).then(|| ready.map_or_else(created, since)),
        evacuates: host.evacuates(),
        load: status.replicas,
    })
}

/// The most replicas that a host takes.
pub(crate) fn replica_capacity(status: &HostStatus) -> i64 {
    status.capacity.as_ref().map_or(DEFAULT_CAPACITY, |c| if c.replicas > 0 { c.replicas } else { DEFAULT_CAPACITY })
}

/// Whether a change of a host can change any placement: heartbeats and counts cannot.
pub fn matters(old: Option<&Host>, new: Option<&Host>) -> bool {
    let telling = |host: &Host| facts(host).map(|f| HostFacts { load: 0, ..f });
    old.map(telling) != new.map(telling)
}

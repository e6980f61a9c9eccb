//! The state and the faults of one Cluster or Host, read from its conditions. Pure.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_base::{HostName, Timestamp};
use wheelhouse_kinds::fleet::cluster::FINALIZER;
use wheelhouse_kinds::fleet::conditions::{
    self, ARCHIVE_MISSING, ARCHIVED, CONTROLLERS_HELD, DEGRADED, MEMORY_PRESSURE, PLACED, PROGRESSING, READY, reason,
};
use wheelhouse_kinds::fleet::{Cluster, Host};
use wheelhouse_kinds::time::timestamp;

use crate::cluster::archiving;

/// Elections, restarts, creations and deletions end within this time, so they leave no series in Prometheus.
const GRACE: Duration = Duration::from_secs(30);

/// The same for moves and restores, which copy a cluster's data.
const COPY_GRACE: Duration = Duration::from_secs(30 * 60);

/// Stands for the condition of a deletion that waits.
const DELETING: &str = "Deleting";

/// Stands for the reason of an object that has no condition `Ready` yet.
const NO_STATUS: &str = "NoStatus";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ClusterState {
    Ready,
    Degraded,
    /// New or resumed, and not proven yet.
    Starting,
    NotReady,
    Restoring,
    Suspended,
    Deleting,
}

impl ClusterState {
    pub const ALL: [Self; 7] = [Self::Ready, Self::Degraded, Self::Starting, Self::NotReady, Self::Restoring, Self::Suspended, Self::Deleting];

    pub fn is_stopped(self) -> bool {
        matches!(self, Self::Suspended | Self::Deleting)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HostState {
    Ready,
    NotReady,
    /// Evacuated and stopped. Only the deletion of its object is left.
    Retired,
}

impl HostState {
    pub const ALL: [Self; 3] = [Self::Ready, Self::NotReady, Self::Retired];
}

/// A condition that needs an operator if it lasts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Fault {
    pub condition: &'static str,
    pub reason: String,
    pub since: Timestamp,
    /// The hosts whose failure or departure would explain it.
    pub suspects: Vec<HostName>,
}

impl Fault {
    fn new(condition: &'static str, reason: &str, since: Timestamp) -> Self {
        Self { condition, reason: reason.to_owned(), since, suspects: Vec::new() }
    }

    fn of(kind: &'static str, condition: &Condition) -> Self {
        Self::new(kind, &condition.reason, conditions::since(condition))
    }

    pub fn has_lasted(&self, now: Timestamp) -> bool {
        let copies = [reason::MEMBERS_CHANGING, reason::RESTORING].contains(&self.reason.as_str());
        now.since(self.since) >= if copies { COPY_GRACE } else { GRACE }
    }
}

pub(super) fn cluster(cluster: &Cluster) -> (ClusterState, Vec<Fault>) {
    let find = |kind| conditions::find(&cluster.status.as_ref()?.conditions, kind);
    if let Some(deleted) = cluster.metadata.deletion_timestamp.as_ref().filter(|_| !cluster.is_system()) {
        return (ClusterState::Deleting, vec![Fault::new(DELETING, deletion_waits_for(cluster), timestamp(deleted))]);
    }
    // A service without an archive needs one alert, and not one for each cluster.
    let is_fault = |archived: &&Condition| archiving::failure(cluster).is_some() || (archived.reason == reason::NO_ARCHIVE && cluster.is_system());
    let unarchived = find(ARCHIVED).filter(is_fault);
    let mut faults: Vec<Fault> = unarchived.map(|archived| Fault::of(ARCHIVED, archived)).into_iter().collect();
    // The reason also covers a suspended tenant.
    if cluster.spec.suspended || find(READY).is_some_and(|ready| ready.reason == reason::SUSPENDED) {
        return (ClusterState::Suspended, faults);
    }
    faults.extend(find(CONTROLLERS_HELD).map(|hold| Fault::of(CONTROLLERS_HELD, hold)));
    if let Some(placed) = find(PLACED).filter(|placed| placed.status == "False") {
        faults.push(Fault { suspects: cluster.spec.members.iter().map(|member| member.host.clone()).collect(), ..Fault::of(PLACED, placed) });
        // That it is not ready follows, and needs no second alert.
        if cluster.spec.members.is_empty() {
            return (ClusterState::Starting, faults);
        }
    }
    if !cluster.is_ready() {
        let fault = find(READY).map_or_else(|| without_status(cluster.metadata.creation_timestamp.as_ref().map(timestamp)), |c| Fault::of(READY, c));
        let state = match fault.reason.as_str() {
            NO_STATUS | reason::NOT_PROVEN => ClusterState::Starting,
            reason::RESTORING => ClusterState::Restoring,
            _ => ClusterState::NotReady,
        };
        faults.push(fault);
        return (state, faults);
    }
    faults.extend(find(PROGRESSING).filter(|c| c.reason == reason::MEMBERS_CHANGING).map(|moving| Fault::of(PROGRESSING, moving)));
    let Some(degraded) = find(DEGRADED).filter(|degraded| degraded.status == "True") else { return (ClusterState::Ready, faults) };
    let down = cluster.status.iter().flat_map(|status| &status.members).filter(|member| member.voter && !member.ready);
    faults.push(Fault { suspects: down.map(|member| member.host.clone()).collect(), ..Fault::of(DEGRADED, degraded) });
    (ClusterState::Degraded, faults)
}

fn deletion_waits_for(cluster: &Cluster) -> &'static str {
    if !cluster.has_finalizer(FINALIZER) {
        "Finalizer"
    } else if archiving::condition(cluster).is_some_and(|archived| archived.status == "Unknown" || archived.reason == reason::BEHIND) {
        "LastUpload"
    } else {
        "Replicas"
    }
}

pub(super) fn host(host: &Host) -> (HostState, Vec<Fault>) {
    let find = |kind| conditions::find(&host.status.as_ref()?.conditions, kind);
    if host.is_ready() {
        let present = |kind| find(kind).filter(|condition| condition.status == "True").map(|condition| Fault::of(kind, condition));
        return (HostState::Ready, [MEMORY_PRESSURE, ARCHIVE_MISSING].into_iter().filter_map(present).collect());
    }
    if host.evacuates() && host.status.as_ref().is_none_or(|status| status.replicas == 0) {
        return (HostState::Retired, Vec::new());
    }
    let fault = find(READY).map_or_else(|| without_status(host.metadata.creation_timestamp.as_ref().map(timestamp)), |c| Fault::of(READY, c));
    (HostState::NotReady, vec![fault])
}

fn without_status(created: Option<Timestamp>) -> Fault {
    Fault::new(READY, NO_STATUS, created.unwrap_or_default())
}

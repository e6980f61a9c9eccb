//! Conditions: the type, the setter that keeps transition times, and the reasons that fleet objects give.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_base::Timestamp;

use crate::time::api_time;

/// The object does what it is for: a cluster answers its tenant, a host runs replicas, a replica serves.
pub const READY: &str = "Ready";
/// Something is being changed towards the spec.
pub const PROGRESSING: &str = "Progressing";
/// Members are chosen for every wanted replica.
pub const PLACED: &str = "Placed";

/// The cluster is below its storage quota. Present only from 80 % of the quota.
pub const WITHIN_QUOTA: &str = "WithinQuota";
/// No limit refuses the cluster's requests. Present only from 80 % of one, or while a host is too short of memory for the cluster to grow.
pub const WITHIN_LIMITS: &str = "WithinLimits";
/// The cluster's controllers and scheduler do not run, because they have run away twice. Present only while that is so.
pub const CONTROLLERS_HELD: &str = "ControllersHeld";
/// A host is short of memory and takes no new replicas. Present only while it is.
pub const MEMORY_PRESSURE: &str = "MemoryPressure";

/// A host lacks the service's archive and takes no new replicas. Present only while it does.
pub const ARCHIVE_MISSING: &str = "ArchiveMissing";
/// A replica of the cluster is down, so it tolerates fewer failures. Present only while one is.
pub const DEGRADED: &str = "Degraded";

/// The cluster's changes reach its archive in time. Absent if the service has no archive.
pub const ARCHIVED: &str = "Archived";
/// Each node-disk volume has a recent copy. Present only while the cluster runs, and has such volumes and an interval for them.
pub const VOLUMES_COPIED: &str = "VolumesCopied";

/// Why a condition is what it is.
pub mod reason {
    /// Changes are uploaded within seconds.
    pub const UP_TO_DATE: &str = "UpToDate";
    /// Uploads fail or cannot keep up; the message says since when and why.
    pub const BEHIND: &str = "Behind";
    /// The service has no archive.
    pub const NO_ARCHIVE: &str = "NoArchive";
    /// Each volume has a copy, and none is late.
    pub const COPIED: &str = "Copied";
    /// A volume waits for its first copy, or no leader has reported.
    pub const AWAITING_COPY: &str = "AwaitingCopy";
    /// The cluster's state is being loaded from an archive.
    pub const RESTORING: &str = "Restoring";
    /// The cluster's first state cannot be loaded; the message says why.
    pub const RESTORE_FAILED: &str = "RestoreFailed";
    /// An authenticated write and read through the endpoint passed.
    pub const PROVEN: &str = "Proven";
    /// The write or the read through the endpoint failed; the message says how.
    pub const PROBE_FAILED: &str = "ProbeFailed";
    /// No probe has answered yet.
    pub const NOT_PROVEN: &str = "NotProven";
    /// There is no schedulable host for at least one wanted replica.
    pub const NO_HOST: &str = "NoHost";
    pub const PLACED: &str = "Placed";
    /// Replicas are being started.
    pub const STARTING: &str = "Starting";
    /// Members are being added or removed.
    pub const MEMBERS_CHANGING: &str = "MembersChanging";
    /// Everything is as the spec says.
    pub const SETTLED: &str = "Settled";
    /// Suspended by its tenant or by the operator.
    pub const SUSPENDED: &str = "Suspended";
    pub const DELETING: &str = "Deleting";
    /// Too few voters are up to accept writes.
    pub const NO_QUORUM: &str = "NoQuorum";
    /// A host reports that it is well.
    pub const HEARTBEAT: &str = "Heartbeat";
    /// No heartbeat for longer than the grace period.
    pub const HEARTBEAT_MISSED: &str = "HeartbeatMissed";
    /// A host is draining before it exits.
    pub const DRAINING: &str = "Draining";
    /// Other hosts cannot connect to a host's advertised address, or a host cannot open the service's archive.
    pub const UNREACHABLE: &str = "Unreachable";
    /// A host runs with another archive than the service, or without one.
    pub const SETTINGS_DIFFER: &str = "SettingsDiffer";
    /// A replica does not serve; the message says how many.
    pub const REPLICA_DOWN: &str = "ReplicaDown";
    /// Free disk space is below the host's reserve.
    pub const DISK_FULL: &str = "DiskFull";
    /// The cluster uses at least 80 % of its storage quota.
    pub const NEAR_QUOTA: &str = "NearQuota";
    /// The cluster has reached its storage quota.
    pub const QUOTA_EXCEEDED: &str = "QuotaExceeded";
    /// The cluster uses at least 80 % of a limit.
    pub const NEAR_LIMIT: &str = "NearLimit";
    /// The cluster has reached a limit.
    pub const LIMIT_REACHED: &str = "LimitReached";
    /// A host is short of memory.
    pub const LOW_MEMORY: &str = "LowMemory";
    /// A controller panicked, did not return, or took its host's memory; the message says which.
    pub const RUNAWAY: &str = "Runaway";
    /// The replica serves requests.
    pub const SERVING: &str = "Serving";
    /// The replica stopped over an error of its own; the message says which.
    pub const FAULTED: &str = "Faulted";
    /// The host cannot prove that it still holds what it acknowledged; the replica must be replaced.
    pub const LOST: &str = "Lost";
    /// The host's build cannot read the replica's assignment, file or data. The data is kept and the replica is not replaced.
    pub const UNREADABLE: &str = "Unreadable";
}

pub fn find<'a>(conditions: &'a [Condition], kind: &str) -> Option<&'a Condition> {
    conditions.iter().find(|c| c.type_ == kind)
}

/// The condition `Archived`, unless it only says that the service has no archive.
pub fn archived(conditions: &[Condition]) -> Option<&Condition> {
    find(conditions, ARCHIVED).filter(|archived| archived.reason != reason::NO_ARCHIVE)
}

pub fn is_true(conditions: &[Condition], kind: &str) -> bool {
    find(conditions, kind).is_some_and(|c| c.status == "True")
}

/// When the condition took its present status.
pub fn since(condition: &Condition) -> Timestamp {
    Timestamp::from_secs(condition.last_transition_time.0.as_second())
}

/// A condition to [`set`].
#[derive(Clone, Debug, PartialEq)]
pub struct Reading<'a> {
    pub kind: &'a str,
    /// `None` is `Unknown`.
    pub status: Option<bool>,
    pub reason: &'a str,
    pub message: String,
}

/// Adds or replaces a condition; the transition time moves only when the status does. Says whether anything but times changed.
pub fn set(conditions: &mut Vec<Condition>, reading: Reading<'_>, generation: i64, now: Timestamp) -> bool {
    let status = match reading.status {
        Some(true) => "True",
        Some(false) => "False",
        None => "Unknown",
    };
    let old = conditions.iter().position(|c| c.type_ == reading.kind);
    let kept = old.map(|at| &conditions[at]).filter(|c| c.status == status);
    let fresh = Condition {
        type_: reading.kind.to_owned(),
        status: status.to_owned(),
        reason: reading.reason.to_owned(),
        message: reading.message,
        observed_generation: Some(generation),
        last_transition_time: kept.map_or_else(|| api_time(now), |c| c.last_transition_time.clone()),
    };
    match old {
        Some(at) if conditions[at] == fresh => false,
        Some(at) => {
            conditions[at] = fresh;
            true
        }
        None => {
            conditions.push(fresh);
            true
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_transition_time_moves_only_with_the_status() {
        let mut conditions = Vec::new();
        let reading = |status, message: &str| Reading { kind: READY, status, reason: reason::PROVEN, message: message.to_owned() };
        assert!(set(&mut conditions, reading(Some(false), "a"), 1, Timestamp::from_secs(10)));
        assert!(set(&mut conditions, reading(Some(false), "b"), 1, Timestamp::from_secs(20)));
        assert_eq!(since(&conditions[0]), Timestamp::from_secs(10));
        assert!(!set(&mut conditions, reading(Some(false), "b"), 1, Timestamp::from_secs(30)));
        assert!(set(&mut conditions, reading(None, "b"), 1, Timestamp::from_secs(40)));
        assert_eq!((conditions[0].status.as_str(), since(&conditions[0])), ("Unknown", Timestamp::from_secs(40)));
    }
}

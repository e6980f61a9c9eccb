//! The problems that tenants are notified of, read from their objects. Pure.

use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::fleet::conditions::{self, CONTROLLERS_HELD, DEGRADED, READY, WITHIN_LIMITS, WITHIN_QUOTA, reason};
use wheelhouse_kinds::fleet::node_group::reason::{CLUSTER_NOT_READY, CLUSTER_UNREACHABLE};
use wheelhouse_kinds::fleet::{ApiKey, Cluster, NodeGroup};
use wheelhouse_kinds::time::{api_time, timestamp};
use wheelhouse_kinds::view::{ResourceName, View};
use wheelhouse_tenant_types::TaskState;
use wheelhouse_tenant_types::maintenance_plan::{self, RUN};

use crate::names::{API_KEYS, CLUSTERS, NODE_GROUPS};

/// A condition must last this long. Elections, restarts and new clusters take seconds.
const HOLD: Duration = Duration::from_secs(120);

/// A key's owner is warned this long before it expires.
const KEY_WARNING_SECONDS: i64 = 7 * 86_400;

/// A key that lives for a day or less is meant to expire.
const SHORT_LIFE: Duration = Duration::from_secs(86_400);

/// A cluster's owner is warned when this part of its time to live is left, and at most a day ahead.
const EXPIRY_WARNING_DIVISOR: u32 = 4;
const MAX_EXPIRY_WARNING: Duration = Duration::from_secs(86_400);

/// A type of notification that follows the state of an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    ClusterDown,
    NoSpareReplica,
    NearLimit,
    ControllersHeld,
    ArchiveBehind,
    VolumeCopyBehind,
    NodeGroupBlocked,
    KeyExpiring,
    ClusterExpiring,
    UpgradeDue,
    MaintenanceFailed,
}

/// What an object says about one problem.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// With what is wrong.
    Present(String),
    /// With why it is over, in case it fired.
    Absent(&'static str),
    /// It begins at this time.
    Later(Timestamp),
    /// The cluster is down, so its last state is kept.
    Unknown,
}

/// A finding, and whom it concerns. Both names are empty for an object that is gone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Observation {
    pub finding: Finding,
    pub uid: String,
    pub cluster: String,
}

impl Kind {
    pub const ALL: [Self; 11] = [
        Self::ClusterDown,
        Self::NoSpareReplica,
        Self::NearLimit,
        Self::ControllersHeld,
        Self::ArchiveBehind,
        Self::VolumeCopyBehind,
        Self::NodeGroupBlocked,
        Self::KeyExpiring,
        Self::ClusterExpiring,
        Self::UpgradeDue,
        Self::MaintenanceFailed,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Self::ClusterDown => "ClusterDown",
            Self::NoSpareReplica => "NoSpareReplica",
            Self::NearLimit => "NearLimit",
            Self::ControllersHeld => CONTROLLERS_HELD,
            Self::ArchiveBehind => "ArchiveBehind",
            Self::VolumeCopyBehind => "VolumeCopyBehind",
            Self::NodeGroupBlocked => "NodeGroupBlocked",
            Self::KeyExpiring => "KeyExpiring",
            Self::ClusterExpiring => "ClusterExpiring",
            Self::UpgradeDue => maintenance_plan::UPGRADE_DUE,
            Self::MaintenanceFailed => "MaintenanceFailed",
        }
    }

    /// The kind and the subject in the name of a Notification.
    pub fn of_object(name: &str) -> Option<(Self, &str)> {
        let (kind, subject) = name.split_once('.')?;
        Some((Self::ALL.into_iter().find(|known| known.name().eq_ignore_ascii_case(kind))?, subject))
    }

    pub fn resource(self) -> ResourceName {
        match self {
            Self::NodeGroupBlocked => NODE_GROUPS,
            Self::KeyExpiring => API_KEYS,
            _ => CLUSTERS,
        }
    }

    /// The subject's path in the tenant API, below `/v1/`.
    pub fn path(self, subject: &str) -> String {
        match (self, subject.split_once('.')) {
            (Self::NodeGroupBlocked, Some((cluster, group))) => format!("clusters/{cluster}/node-groups/{group}"),
            (Self::KeyExpiring, _) => format!("api-keys/{subject}"),
            _ => format!("clusters/{subject}"),
        }
    }

    /// How long the problem must last before it fires.
    pub fn hold(self) -> Duration {
        if matches!(self, Self::KeyExpiring | Self::ControllersHeld) || self.is_of_setting() { Duration::ZERO } else { HOLD }
    }

    /// Whether it tells of something that a setting makes the service do. It is sent again when its message changes.
    pub fn is_of_setting(self) -> bool {
        matches!(self, Self::ClusterExpiring | Self::UpgradeDue | Self::MaintenanceFailed)
    }

    pub fn observe(self, view: &View, namespace: &str, subject: &str, now: Timestamp) -> Observation {
        let seen = |finding, uid: &str, cluster: &str| Observation { finding, uid: uid.to_owned(), cluster: cluster.to_owned() };
        let gone = |why| seen(Finding::Absent(why), "", "");
        match self {
            Self::KeyExpiring => match view.get::<ApiKey>(namespace, subject).filter(|key| !key.is_expired(now)) {
                Some(key) => seen(expiring(&key, now), key.uid(), ""),
                None => gone("the API key has expired or was revoked"),
            },
            Self::NodeGroupBlocked => match view.get::<NodeGroup>(namespace, subject) {
                Some(group) => seen(blocked(&group), group.uid(), &group.spec.cluster_ref),
                None => gone("the node group was deleted"),
            },
            _ => match view.get::<Cluster>(namespace, subject) {
                Some(cluster) if self.is_of_setting() => seen(self.of_settings(&cluster, now), cluster.uid(), subject),
                Some(cluster) => seen(self.of_cluster(&cluster), cluster.uid(), subject),
                None => gone("the cluster was deleted"),
            },
        }
    }

    fn of_settings(self, cluster: &Cluster, now: Timestamp) -> Finding {
        let from = |at: Timestamp, message: String| if now < at { Finding::Later(at) } else { Finding::Present(message) };
        let name = cluster.name();
        match self {
            _ if cluster.is_deleting() => Finding::Absent("the cluster was deleted"),
            Self::ClusterExpiring => {
                let Some(expires) = cluster.expires_at().filter(|_| !cluster.spec.deletion_protection) else {
                    return Finding::Absent("the cluster no longer expires");
                };
                let author = cluster.author_of(&EXPIRES_AT.setting).map(|author| Timestamp::from_secs(author.at));
                let set_at = author.or(cluster.metadata.creation_timestamp.as_ref().map(timestamp)).unwrap_or(now);
                let warning = (expires.since(set_at) / EXPIRY_WARNING_DIVISOR).min(MAX_EXPIRY_WARNING);
                let remedy = format!("`wheelhouse cluster extend {name} --ttl DURATION` keeps it");
                let message = format!("cluster {name} expires at {}, and is then deleted with all its volumes; {remedy}", api_time(expires).0);
                from(Timestamp::from_secs(expires.as_secs().saturating_sub_unsigned(warning.as_secs())), message)
            }
            Self::UpgradeDue => match maintenance_plan::announcement(cluster) {
                Some(announcement) => from(announcement.at, announcement.message),
                None => Finding::Absent("the cluster was upgraded, or no longer upgrades by itself"),
            },
            _ => {
                let tasks = RUN.get(&cluster.metadata).unwrap_or_default().tasks;
                match tasks.iter().find(|task| task.state == TaskState::Failed) {
                    _ if tasks.is_empty() || maintenance_plan::chosen(cluster).is_empty() => Finding::Absent("maintenance is turned off"),
                    Some(task) => Finding::Present(format!("the maintenance window of cluster {name} failed: {}", task.message)),
                    None if tasks.iter().any(|task| matches!(task.state, TaskState::Running | TaskState::Waiting)) => Finding::Unknown,
                    None => Finding::Absent("the last maintenance window had no failure"),
                }
            }
        }
    }

    fn of_cluster(self, cluster: &Cluster) -> Finding {
        let Some(status) = &cluster.status else { return Finding::Unknown };
        let find = |kind| conditions::find(&status.conditions, kind);
        let present = |what: &str, condition: &Condition| Finding::Present(format!("cluster {} {what}: {}", cluster.name(), condition.message));
        if self == Self::ArchiveBehind {
            // A cluster that has stopped can still lack its last upload.
            return match conditions::archived(&status.conditions) {
                Some(archived) if archived.status == "False" => present("is behind with its backup", archived),
                Some(archived) if archived.status != "True" => Finding::Unknown,
                _ => Finding::Absent("the backup is no longer behind"),
            };
        }
        let Some(ready) = find(READY) else { return Finding::Unknown };
        if cluster.is_deleting() {
            return Finding::Absent("the cluster was deleted");
        }
        if cluster.spec.suspended || ready.reason == reason::SUSPENDED {
            return Finding::Absent("the cluster is suspended");
        }
        if self == Self::ControllersHeld {
            return find(CONTROLLERS_HELD).map_or(Finding::Absent("the controllers run again"), |hold| present("is held", hold));
        }
        if ready.status != "True" {
            return if self == Self::ClusterDown && ready.reason != reason::RESTORING { present("is down", ready) } else { Finding::Unknown };
        }
        match self {
            Self::NoSpareReplica => {
                let voters = || status.members.iter().filter(|member| member.voter);
                let has_spare = voters().filter(|voter| voter.ready).count() > voters().count() / 2 + 1;
                let degraded = find(DEGRADED).filter(|_| !has_spare);
                degraded.map_or(Finding::Absent("the cluster tolerates a failure again"), |degraded| present("has no spare replica", degraded))
            }
            Self::VolumeCopyBehind => match find(conditions::VOLUMES_COPIED) {
                Some(copied) if copied.status == "False" => present("is behind with the copies of its volumes", copied),
                Some(copied) if copied.status != "True" => Finding::Unknown,
                Some(_) => Finding::Absent("all volumes have their copies"),
                None => Finding::Absent("the cluster has no volumes to copy"),
            },
            Self::NearLimit => {
                let nearest = [WITHIN_QUOTA, WITHIN_LIMITS].into_iter().filter_map(find).min_by_key(|limit| limit.status == "True");
                nearest.map_or(Finding::Absent("the cluster is below 80 % of its limits"), |limit| present("is near a limit", limit))
            }
            _ => Finding::Absent("the cluster is ready"),
        }
    }
}

fn blocked(group: &NodeGroup) -> Finding {
    let blockers = group.status.as_ref().map(|status| status.blocked_by.as_slice()).unwrap_or_default();
    let has = |reason: &str| blockers.iter().any(|blocker| blocker.reason == reason);
    match blockers.first() {
        None => Finding::Absent("the node group is no longer blocked"),
        Some(_) if has(wheelhouse_tenant_types::scaling::CLUSTER_SUSPENDED) => Finding::Absent("the cluster is suspended"),
        Some(_) if has(CLUSTER_NOT_READY) || has(CLUSTER_UNREACHABLE) => Finding::Unknown,
        Some(first) => {
            Finding::Present(format!("node group {} of cluster {} is blocked: {}", group.group_name(), group.spec.cluster_ref, first.message))
        }
    }
}

fn expiring(key: &ApiKey, now: Timestamp) -> Finding {
    let created = key.spec.created.as_ref().or(key.metadata.creation_timestamp.as_ref()).map_or(now, timestamp);
    let Some(expires) = key.expires_at().filter(|expires| !key.is_login() && expires.since(created) > SHORT_LIFE) else {
        return Finding::Absent("the API key was replaced");
    };
    let warn_at = Timestamp::from_secs(expires.as_secs() - KEY_WARNING_SECONDS);
    if now < warn_at {
        return Finding::Later(warn_at);
    }
    let description = if key.spec.description.is_empty() { String::new() } else { format!(" ({})", key.spec.description) };
    Finding::Present(format!("API key {}{description} expires at {}", key.name(), api_time(expires).0))
}

//! The condition `Archived`, and the last upload before a cluster is suspended or deleted.
//!
//! ```text
//! serving ─▶ suspended and moving ─▶ each replica reports ─▶ the leader has archived ─▶ Archived is True ─▶ stopped or deleted
//!            (stores without clients)  its revision            the highest one
//! ```
//!
//! Clients lose the cluster at once, whatever the bucket does, and no write can follow the last upload. A replica reports in a condition
//! `Archived` of its own.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde_json::json;
use wheelhouse_base::release::Release;
use wheelhouse_kinds::fleet::cluster::backup::OriginKind;
use wheelhouse_kinds::fleet::conditions::{self, ARCHIVED, Reading, reason};
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, Host, SYSTEM_NAMESPACE, annotations};
use wheelhouse_kinds::plan::Operation;

use super::replicas::{self, has_failed};
use super::{Subject, restores};
use crate::names::{SERVICE_SETTINGS, SETTINGS_KEY};
use crate::service_settings;

/// The reasons of a false condition.
pub const FAILURES: [&str; 3] = [reason::BEHIND, INCOMPLETE, MISSING];

/// No leader has confirmed the archive. The message says what is awaited.
const UNCONFIRMED: &str = "Unconfirmed";
/// The cluster has stopped, and its archive has every change.
const COMPLETE: &str = "Complete";
/// The cluster has stopped, and its archive may lack changes.
const INCOMPLETE: &str = "Incomplete";
/// The cluster has stopped, and has no archive.
const MISSING: &str = "Missing";

/// How long a deletion waits for a cluster that has no leader to report.
const LEADERLESS_TIMEOUT: Duration = Duration::from_secs(3600);

/// What a replica says about the archive.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ReplicaReport {
    /// It serves clients. As the leader, it has a backup.
    #[default]
    Serving,
    /// It leads and serves clients, and has not found or written a backup yet.
    Starting,
    /// It serves no clients, and has no result to report.
    Quiet,
    /// It leads without clients, and retries an upload.
    Failing(String),
    /// The archive has the replica's revision.
    Complete,
    /// The archive lacks changes that this replica cannot supply.
    Incomplete(String),
    /// There is no archive to restore from.
    Missing(String),
}

/// How far the last upload of a stopping cluster is.
enum LastUpload {
    Pending(Reading<'static>),
    /// With the result, unless the condition stays as it is.
    Over(Option<Reading<'static>>),
}

impl ReplicaReport {
    /// The condition for the replica's status.
    pub fn reading(&self) -> Reading<'static> {
        match self {
            Self::Serving => reading(None, reason::SERVING, ""),
            Self::Starting => reading(None, reason::STARTING, ""),
            Self::Quiet => reading(None, reason::SUSPENDED, ""),
            Self::Failing(cause) => reading(Some(false), reason::BEHIND, cause),
            Self::Complete => reading(Some(true), COMPLETE, ""),
            Self::Incomplete(cause) => reading(Some(false), INCOMPLETE, cause),
            Self::Missing(cause) => reading(Some(false), MISSING, cause),
        }
    }

    pub fn serves(&self) -> bool {
        matches!(self, Self::Serving | Self::Starting)
    }

    fn of(condition: &Condition) -> Self {
        match condition.reason.as_str() {
            reason::SERVING => Self::Serving,
            reason::STARTING => Self::Starting,
            reason::BEHIND => Self::Failing(condition.message.clone()),
            COMPLETE => Self::Complete,
            INCOMPLETE => Self::Incomplete(condition.message.clone()),
            MISSING => Self::Missing(condition.message.clone()),
            _ => Self::Quiet,
        }
    }
}

impl Subject<'_> {
    /// Whether the service keeps backups. The host that leads the system cluster may have failed to open the archive, or started before it was set.
    pub(super) fn has_archive(&self) -> bool {
        let published = || {
            let config_map = self.view.get::<ConfigMap>(SYSTEM_NAMESPACE, SERVICE_SETTINGS)?;
            serde_json::from_str::<service_settings::Settings>(config_map.data.as_ref()?.get(SETTINGS_KEY)?).ok()
        };
        self.settings.has_archive || published().is_some_and(|settings| settings.archive.is_some())
    }
}

/// A cluster's condition `Archived`, if the service has an archive.
pub fn condition(cluster: &Cluster) -> Option<&Condition> {
    conditions::archived(&cluster.status.as_ref()?.conditions)
}

/// Whether the service has gained or lost its archive since this condition was written.
pub(super) fn is_outdated(subject: &Subject<'_>, archived: &Condition) -> bool {
    if archived.reason == reason::NO_ARCHIVE { absence(subject).is_none() } else { !subject.has_archive() }
}

/// The condition in a service without an archive. It waits for the last older program, which would take any such condition for an archive.
fn absence(subject: &Subject<'_>) -> Option<Reading<'static>> {
    let level = crate::level::of(subject.view);
    let is_upgraded = level.level >= Release::CURRENT || level.upgraded_since.is_some();
    let message = "the service has no archive, so nothing is backed up and a deletion is final; ask the operator to set one up";
    (is_upgraded && !subject.has_archive()).then(|| reading(Some(false), reason::NO_ARCHIVE, message))
}

/// Why the service's archive lacks changes of a cluster. A failure of the tenant's own bucket does not count.
pub fn failure(cluster: &Cluster) -> Option<&str> {
    let archived = condition(cluster)?;
    (archived.status == "False" && !archived.message.starts_with(restores::OWN_BUCKET)).then_some(archived.message.as_str())
}

/// Whether the condition of a stopped cluster disagrees with the bucket, which `is_whole` describes.
pub fn needs_upload(cluster: &Cluster, is_whole: bool) -> bool {
    let expected: &[&str] = if is_whole { &[COMPLETE] } else { &[INCOMPLETE, MISSING] };
    !condition(cluster).is_some_and(|archived| expected.contains(&archived.reason.as_str()))
}

/// The next value of the condition. `None` leaves it as it is.
pub(super) fn archived(subject: &Subject<'_>) -> Option<Reading<'static>> {
    if !subject.has_archive() {
        return absence(subject);
    }
    if subject.is_suspended() || subject.cluster.is_deleting() {
        return match last_upload(subject) {
            LastUpload::Pending(reading) => Some(reading),
            LastUpload::Over(reading) => reading,
        };
    }
    let old = condition(&subject.cluster);
    let Some(leader) = replicas::leader(&subject.replicas).filter(|leader| subject.serves(leader)) else {
        return (old.is_some() || is_recovery(&subject.cluster)).then(|| unconfirmed("waiting for a leader"));
    };
    let status = leader.status.as_ref()?;
    if !status.archive_problem.is_empty() {
        return Some(reading(Some(false), reason::BEHIND, &status.archive_problem));
    }
    match conditions::find(&status.conditions, ARCHIVED).map(ReplicaReport::of) {
        None | Some(ReplicaReport::Serving) => Some(reading(Some(true), reason::UP_TO_DATE, "")),
        // The predecessor's word stands for the seconds until the new leader has its own.
        Some(_) if old.is_some_and(|old| [reason::UP_TO_DATE, reason::BEHIND].contains(&old.reason.as_str())) => None,
        Some(_) => Some(unconfirmed("waiting for the first upload")),
    }
}

/// Whether the stores of a suspended or deleted cluster must still run. The result is written first, because stopped replicas cannot repeat it.
pub(super) fn awaits_last_upload(subject: &Subject<'_>) -> bool {
    let is_written = |result: &Reading<'_>| condition(&subject.cluster).is_some_and(|old| old.reason == result.reason);
    match last_upload(subject) {
        LastUpload::Pending(_) => true,
        LastUpload::Over(result) => result.is_some_and(|result| !is_written(&result)),
    }
}

/// Takes the clients from the replicas of a deleted cluster, and reports what the deletion waits for.
pub(super) fn prepare_deletion(subject: &Subject<'_>) -> Vec<Operation> {
    let patch = json!({"spec": {"suspended": true, "moving": true}});
    let mut operations: Vec<Operation> = match last_upload(subject) {
        LastUpload::Pending(_) => {
            group(subject).filter(|replica| !is_quiet(replica)).map(|replica| replicas::patch_replica(replica, patch.clone())).collect()
        }
        LastUpload::Over(_) => Vec::new(),
    };
    let mut conditions = subject.cluster.status.clone().unwrap_or_default().conditions;
    if archived(subject).is_some_and(|reading| conditions::set(&mut conditions, reading, subject.cluster.generation(), subject.now)) {
        operations.push(subject.patch_cluster("status", json!({"metadata": {"uid": subject.cluster.uid()}, "status": {"conditions": conditions}})));
    }
    operations
}

/// Removes the request for another upload once it has had its effect.
pub(super) fn acknowledge_request(subject: &Subject<'_>) -> Option<Operation> {
    annotations::ARCHIVE_AGAIN.text(&subject.cluster.metadata)?;
    let is_void = !subject.is_suspended() || !subject.has_archive() || is_skipped(&subject.cluster);
    (is_void || group(subject).all(|replica| is_quiet(replica))).then(|| subject.patch_cluster("", annotations::ARCHIVE_AGAIN.patch(None)))
}

/// Whether an undelete would find a state.
pub(super) fn can_be_undeleted(cluster: &Cluster) -> bool {
    condition(cluster).map_or(is_recovery(cluster), |archived| archived.reason != MISSING)
}

fn last_upload(subject: &Subject<'_>) -> LastUpload {
    if !subject.has_archive() || !is_due(subject) || group(subject).next().is_none() {
        return LastUpload::Over(None);
    }
    let cluster = &subject.cluster;
    let given_up = |why: &str| LastUpload::Over(Some(reading(Some(false), INCOMPLETE, &format!("the last changes may not be archived: {why}"))));
    let is_overdue = |old: &Condition| old.reason == UNCONFIRMED && subject.now.since(conditions::since(old)) >= LEADERLESS_TIMEOUT;
    match confirmation(subject) {
        Ok(result) => LastUpload::Over(Some(result)),
        Err(_) if is_skipped(cluster) => given_up("the operator has skipped the upload"),
        Err(_) if has_lost_quorum(subject) => given_up("most replicas have failed"),
        Err(_) if cluster.is_deleting() && condition(cluster).is_some_and(is_overdue) => given_up("no leader confirmed them within an hour"),
        Err(waiting) => LastUpload::Pending(waiting),
    }
}

/// Whether a suspended or deleted cluster may have changes that its condition does not account for.
fn is_due(subject: &Subject<'_>) -> bool {
    let cluster = &subject.cluster;
    let all_suspended = group(subject).all(|replica| replica.spec.suspended);
    let has_stopped = all_suspended && group(subject).any(|replica| !replica.spec.moving);
    if !cluster.is_deleting() {
        return !has_stopped || annotations::ARCHIVE_AGAIN.text(&cluster.metadata).is_some();
    }
    // The clusters of a deleted account cannot be undeleted.
    subject.has_tenant()
        && match condition(cluster).map(|archived| archived.reason.as_str()) {
            // It has never served, unless it was suspended before the service had an archive.
            None => has_stopped,
            Some(COMPLETE) => !all_suspended,
            // A suspension that gave up gets another attempt. The deletion's own result stands.
            Some(INCOMPLETE | MISSING) => has_stopped && !is_skipped(cluster),
            Some(_) => true,
        }
}

/// The leader's result, or what it is waiting for.
fn confirmation(subject: &Subject<'_>) -> Result<Reading<'static>, Reading<'static>> {
    // A replica of an earlier group may have reported a higher term.
    let current: Vec<_> = group(subject).cloned().collect();
    let leader = replicas::leader(&current).filter(|leader| subject.serves(leader));
    let Some((leader, status)) = leader.and_then(|leader| Some((leader, leader.status.as_ref()?))) else {
        return Err(unconfirmed("waiting for a leader to archive the last changes"));
    };
    let waiting_for =
        |replica: &ControlPlaneReplica| unconfirmed(&format!("waiting for the replica on {} before the last upload", replica.spec.host));
    let result = match quiet_report(leader).ok_or_else(|| waiting_for(leader))? {
        ReplicaReport::Failing(cause) => return Err(reading(Some(false), reason::BEHIND, &format!("waiting to archive the last changes: {cause}"))),
        ReplicaReport::Serving | ReplicaReport::Starting | ReplicaReport::Quiet => return Err(unconfirmed("archiving the last changes")),
        result => result,
    };
    // A replica that still serves forwards writes. One that has caught up has a revision at least as high as any that it acknowledged.
    for replica in group(subject).filter(|replica| subject.is_heard(&replica.spec.host) && !has_failed(replica)) {
        let has_caught_up = replica.is_ready() || !status.voters.contains(&replica.spec.replica_id);
        let is_covered = replica.status.as_ref().is_some_and(|other| other.revision <= status.revision && other.term <= status.term);
        if quiet_report(replica).is_none() || !has_caught_up || !is_covered {
            return Err(waiting_for(replica));
        }
    }
    Ok(result.reading())
}

/// What a replica has reported under its present order, once it serves no clients.
fn quiet_report(replica: &ControlPlaneReplica) -> Option<ReplicaReport> {
    let reported = &replica.status.as_ref().filter(|_| is_quiet(replica))?.conditions;
    let fresh = conditions::find(reported, ARCHIVED).filter(|condition| condition.observed_generation.unwrap_or(0) >= replica.generation())?;
    Some(ReplicaReport::of(fresh)).filter(|report| !report.serves())
}

/// The replicas of the cluster's present Raft group.
fn group<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a Arc<ControlPlaneReplica>> {
    let after = restores::after_replica_id(&subject.cluster);
    subject.replicas.iter().filter(move |replica| replica.spec.replica_id.0 > after && !replica.is_deleting())
}

/// Whether a replica is ordered to run without clients.
fn is_quiet(replica: &ControlPlaneReplica) -> bool {
    replica.spec.suspended && replica.spec.moving
}

/// A deletion must not wait for such a cluster: it may be the way to free its hosts' memory or disks.
pub(super) fn has_lost_quorum(subject: &Subject<'_>) -> bool {
    let is_gone = |replica: &ControlPlaneReplica| has_failed(replica) || subject.view.get::<Host>("", replica.spec.host.as_str()).is_none();
    2 * group(subject).filter(|replica| is_gone(replica)).count() > group(subject).count()
}

pub(super) fn is_skipped(cluster: &Cluster) -> bool {
    annotations::SKIP_ARCHIVE.get(&cluster.metadata) == Some(true)
}

fn is_recovery(cluster: &Cluster) -> bool {
    cluster.spec.origin.as_ref().is_some_and(|origin| origin.kind == OriginKind::Recovery)
}

fn unconfirmed(message: &str) -> Reading<'static> {
    reading(None, UNCONFIRMED, message)
}

fn reading(status: Option<bool>, reason: &'static str, message: &str) -> Reading<'static> {
    Reading { kind: ARCHIVED, status, reason, message: message.to_owned() }
}

//! Replicas' status in the system API: what the fleet's decisions and the tenants' conditions rest on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use serde_json::{Value, json};
use wheelhouse_backup::BackupReport;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_fleet::cluster::{restore_patch, upgrade_patch};
use wheelhouse_kinds::fleet::cluster::upgrade::UpgradeStatus;
use wheelhouse_kinds::fleet::conditions::{self, CONTROLLERS_HELD, READY, Reading, WITHIN_LIMITS, reason};
use wheelhouse_kinds::fleet::control_plane_replica::{ReplicaStatus, Role};
use wheelhouse_kinds::fleet::limits::Usage;
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_runtime::Stop;

use crate::host::Host;
use crate::replica::State;
use crate::replica::limits::differs_much;
use crate::replica::upgrade::Applied;

/// Changes in many groups at once (an election, a restart) are gathered for so long.
const GATHER: Duration = Duration::from_millis(20);

/// After a round in which something could not be written.
const RETRY: Duration = Duration::from_millis(500);

/// Reports in flight. They share the system cluster's log entries, so more would mostly take its seats from other hosts.
const CONCURRENT_REPORTS: usize = 16;

/// How often usage is checked for a change.
const USAGE_INTERVAL: Duration = Duration::from_secs(10);

/// Small changes of usage wait this long for a write.
const USAGE_REFRESH: Duration = Duration::from_secs(5 * 60);

/// What was last written of each replica, and when.
type Written = BTreeMap<String, (Report, Instant)>;

struct Report {
    told: Told,
    revision: u64,
    usage: Vec<Usage>,
    low_memory: bool,
    /// How the replica gives way on a full host.
    memory_notice: Option<String>,
    /// On the leader: why the cluster's controllers are held.
    hold: Option<String>,
    backup: BackupReport,
    /// `None` leaves the last report in place.
    version: Option<Applied>,
    upgrade: Option<UpgradeStatus>,
    /// The object as writing this report left it, with only the conditions of its status. Saves the next report a read.
    stored: Option<Stored>,
}

/// What a report needs of its ControlPlaneReplica.
struct Stored {
    resource_version: String,
    generation: i64,
    status: ReplicaStatus,
}

impl Stored {
    /// Takes an untyped object, because a newer build may have written it.
    fn of(object: &Value) -> Self {
        Self {
            resource_version: object["metadata"]["resourceVersion"].as_str().unwrap_or_default().to_owned(),
            generation: object["metadata"]["generation"].as_i64().unwrap_or_default(),
            status: serde_json::from_value(object["status"].clone()).unwrap_or_default(),
        }
    }
}

impl Report {
    /// Of a replica that does not run.
    fn stopped(told: Told) -> Self {
        let (memory_notice, hold, backup) = Default::default();
        Self { told, revision: 0, usage: Vec::new(), low_memory: false, memory_notice, hold, backup, version: None, upgrade: None, stored: None }
    }

    fn replaces(&self, (old, written_at): &(Self, Instant)) -> bool {
        let is_usage_due = if written_at.elapsed() < USAGE_REFRESH { differs_much(&old.usage, &self.usage) } else { old.usage != self.usage };
        // Before a cluster stops, the fleet compares the revisions that were reported under its last order.
        let is_awaited = !self.backup.archiving.serves() && (self.revision != old.revision || written_at.elapsed() >= USAGE_INTERVAL / 2);
        let is_version_due = self.version != old.version || self.upgrade != old.upgrade;
        let is_restraint_due = (self.low_memory, &self.memory_notice, &self.hold) != (old.low_memory, &old.memory_notice, &old.hold);
        is_usage_due || is_awaited || is_version_due || is_restraint_due || self.told != old.told || self.backup != old.backup
    }
}

#[derive(Clone, PartialEq)]
enum Told {
    /// With the stored bytes, on a leader.
    State(State, Option<u64>),
    Lost(String),
    Unreadable(String),
}

/// Writes every change of every replica until stopped.
pub async fn run(host: Arc<Host>, mut stop: Stop) {
    let mut written = Written::new();
    let mut failed = false;
    loop {
        tokio::select! {
            () = stop.stopped() => return,
            () = host.replica_change() => tokio::time::sleep(GATHER).await,
            () = tokio::time::sleep(if failed { RETRY } else { USAGE_INTERVAL }) => {}
        }
        failed = round(&host, &mut written).await > 0;
    }
}

/// Writes what differs from what was written; answers how many could not be.
async fn round(host: &Host, written: &mut Written) -> usize {
    let mut now: BTreeMap<String, Report> = BTreeMap::new();
    for (name, replica) in host.running() {
        let state = replica.state.borrow().clone();
        let is_leader = state.role == Role::Leader;
        let told = Told::State(state, is_leader.then(|| replica.stored_bytes()));
        let (mut usage, low_memory) = (replica.usage(is_leader), is_leader && replica.store.is_at_memory_ceiling());
        usage.push(replica.memory_usage(host.memory.limit()));
        let waits = |held| format!("a host is short of memory, and this cluster took {held} of it, so its controllers and requests wait there");
        let memory_notice = replica.memory.waiting.borrow().map(waits);
        let hold = if is_leader { replica.hold() } else { None };
        let revision = replica.store.outline().revision();
        let backup = replica.backup.report(is_leader, revision);
        // In this order, so that a success is never reported with the version from before it.
        let upgrade = replica.versions.order().filter(|_| is_leader);
        let version = replica.versions.applied();
        now.insert(name, Report { told, revision, usage, low_memory, memory_notice, hold, backup, version, upgrade, stored: None });
    }
    for (name, cause) in host.faulted() {
        let memory_notice = host.memory.stop_notice(&name);
        now.insert(name, Report { memory_notice, ..Report::stopped(Told::State(State { fault: Some(cause), ..State::default() }, None)) });
    }
    for (name, why) in host.lost() {
        now.insert(name, Report::stopped(Told::Lost(why)));
    }
    for (name, cause) in host.unreadable() {
        now.entry(name).or_insert(Report::stopped(Told::Unreadable(cause)));
    }
    let expired = host.expired();
    written.retain(|name, _| now.contains_key(name) && !expired.contains(name));
    write_changed(&host.system, now, written).await
}

/// Returns the number of failures.
async fn write_changed(system: &Client, now: BTreeMap<String, Report>, written: &mut Written) -> usize {
    let mut writes = Vec::new();
    for (name, report) in now {
        if written.get(&name).is_some_and(|old| !report.replaces(old)) {
            continue;
        }
        // Removed, because a write that fails may still have replaced it.
        let stored = written.remove(&name).and_then(|(old, _)| old.stored);
        writes.push(async move { (write(system, &name, &report, stored).await, name, report) });
    }
    let mut writes = futures::stream::iter(writes).buffer_unordered(CONCURRENT_REPORTS);
    let mut failures = 0;
    while let Some((result, name, report)) = writes.next().await {
        match result {
            Ok(stored) => {
                let status = ReplicaStatus { conditions: stored.status.conditions, ..ReplicaStatus::default() };
                written.insert(name, (Report { stored: Some(Stored { status, ..stored }), ..report }, Instant::now()));
            }
            Err(error) => {
                tracing::debug!(replica = %name, %error, "failed to update replica status; retrying");
                failures += 1;
            }
        }
    }
    failures
}

/// Takes one request if the object is still as the last report left it, and reads it first otherwise.
async fn write(system: &Client, name: &str, report: &Report, last: Option<Stored>) -> Result<Stored, ClientError> {
    let api = system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
    if let Some(last) = last.filter(|last| matches!(&report.told, Told::State(state, _) if state.generation <= last.generation)) {
        let patch = json!({"metadata": {"resourceVersion": last.resource_version}, "status": status_patch(report, last.status, last.generation)});
        match api.patch::<Value>(name, "status", PatchKind::Merge, "wheelhouse-host", &patch).await {
            Err(error) if error.is_conflict() => {}
            result => return result.map(|object| Stored::of(&object)),
        }
    }
    let stored = Stored::of(&api.get(name).await?);
    let patch = json!({"status": status_patch(report, stored.status, stored.generation)});
    Ok(Stored::of(&api.patch(name, "status", PatchKind::Merge, "wheelhouse-host", &patch).await?))
}

fn status_patch(report: &Report, old: ReplicaStatus, generation: i64) -> Value {
    let told = &report.told;
    let mut status = match told {
        Told::State(state, stored) => ReplicaStatus {
            stored_bytes: *stored,
            role: state.role,
            term: state.term,
            revision: report.revision,
            usage: report.usage.clone(),
            low_memory: report.low_memory,
            voters: state.voters.clone(),
            observed_generation: state.generation,
            conditions: old.conditions,
            restore: report.backup.restore.clone(),
            archive_problem: report.backup.archive_problem.clone(),
            version: report.version.map(Applied::status),
            prepared: state.prepared.map(|minor| minor.name().to_owned()).unwrap_or_default(),
            upgrade: None,
        },
        Told::Lost(_) => old,
        Told::Unreadable(_) => ReplicaStatus { role: Role::Unknown, ..old },
    };
    let (ready, why, message) = match told {
        Told::Lost(why) => (false, reason::LOST, why.clone()),
        Told::Unreadable(cause) => (false, reason::UNREADABLE, cause.clone()),
        Told::State(State { fault: Some(fault), .. }, _) => (false, reason::FAULTED, fault.clone()),
        Told::State(State { ready: true, .. }, _) => (true, reason::SERVING, String::new()),
        Told::State(..) => (false, reason::STARTING, "waiting for the leader".to_owned()),
    };
    let reading = Reading { kind: READY, status: Some(ready), reason: why, message };
    let volumes = report.backup.volumes.as_ref().map(wheelhouse_backup::volumes::Health::reading);
    let memory = report.memory_notice.clone().map(|message| Reading { kind: WITHIN_LIMITS, status: Some(false), reason: reason::LOW_MEMORY, message });
    let hold = report.hold.clone().map(|message| Reading { kind: CONTROLLERS_HELD, status: Some(true), reason: reason::RUNAWAY, message });
    let optional = [(conditions::VOLUMES_COPIED, volumes), (WITHIN_LIMITS, memory), (CONTROLLERS_HELD, hold)];
    status.conditions.retain(|condition| optional.iter().all(|(kind, reading)| condition.type_ != *kind || reading.is_some()));
    for reading in [reading, report.backup.archiving.reading()].into_iter().chain(optional.into_iter().filter_map(|(_, reading)| reading)) {
        conditions::set(&mut status.conditions, reading, generation, SystemClock.now());
    }
    // These fields are replaced as a whole, also by an empty value, which the struct leaves out.
    let mut status = serde_json::to_value(&status).unwrap_or_default();
    for field in ["voters", "usage", "lowMemory", "archiveProblem"] {
        if status.get(field).is_none() {
            status[field] = Value::Null;
        }
    }
    if let Some(version) = status.get_mut("version").and_then(Value::as_object_mut) {
        version.entry("rollbackUntil").or_insert(Value::Null);
    }
    status["upgrade"] = upgrade_patch(report.upgrade.as_ref());
    status["restore"] = restore_patch(report.backup.restore.as_ref());
    status
}

#[cfg(test)]
mod tests;

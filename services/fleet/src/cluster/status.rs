//! A cluster's status: what its replicas report, and the proof that it answers.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde_json::{Value, json};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::cluster::{ClusterStatus, MemberStatus, storage_quota};
use wheelhouse_kinds::fleet::conditions::{self, ARCHIVED, DEGRADED, PLACED, PROGRESSING, READY, Reading, WITHIN_LIMITS, WITHIN_QUOTA, reason};
use wheelhouse_kinds::plan::{Effect, EffectKind, EventNote, EventType, Operation, Plan};
use wheelhouse_kinds::reconciler::Context;

use super::turns::{self, Decision};
use super::{Memory, RETRY, Subject, health, limits, replicas, restores, upgrades};
use crate::placement::Placement;

/// Computes the status, asks for a proof where one is due, and writes the status if it changed.
pub(super) fn report(subject: &Subject<'_>, decision: &Decision, cx: &Context<'_>, memory: &mut Memory, plan: &mut Plan) {
    let old = subject.cluster.status.clone().unwrap_or_default();
    let leader = replicas::leader(&subject.replicas).filter(|r| subject.serves(r));
    let voters = leader.and_then(|r| r.status.as_ref()).map(|s| s.voters.clone()).unwrap_or_default();
    let members: Vec<MemberStatus> = subject
        .replicas
        .iter()
        .filter(|r| voters.contains(&r.spec.replica_id) || subject.cluster.spec.members.iter().any(|m| m.replica_id == r.spec.replica_id))
        .map(|r| MemberStatus {
            replica_id: r.spec.replica_id,
            host: r.spec.host.clone(),
            ready: subject.serves(r),
            voter: voters.contains(&r.spec.replica_id),
        })
        .collect();
    // A replica that has stopped keeps the status that it last reported.
    let running = subject.replicas.iter().filter(|r| subject.serves(r) && !subject.is_suspended());
    let low_memory = leader.filter(|_| !subject.is_suspended()).and_then(|r| r.status.as_ref()).is_some_and(|s| s.low_memory);
    let mut status = ClusterStatus {
        usage: limits::highest(running.filter_map(|r| r.status.as_ref()).flat_map(|s| &s.usage)),
        cluster_id: subject.id.to_string(),
        leader: leader.map(|r| r.spec.host.to_string()).unwrap_or_default(),
        endpoint: subject.settings.endpoint.clone(),
        server_name: format!("{}.{}", subject.id, subject.settings.base_domain),
        members,
        observed_generation: subject.cluster.generation(),
        stored_bytes: leader.and_then(|r| r.status.as_ref()?.stored_bytes).or(old.stored_bytes),
        storage_quota_bytes: storage_quota(&subject.id, subject.cluster.spec.storage_quota_bytes),
        restore: restores::progress(subject),
        ..old.clone()
    };
    upgrades::report(subject, &mut status, &mut memory.upgrade, plan);
    super::issuer::report(subject, &mut status, plan);
    let term = leader.and_then(|r| r.status.as_ref()).map(|s| s.term);
    let readiness = readiness(subject, &mut status, term, cx, memory, plan);
    let progressing = if decision.is_waiting { turns::waiting_reading() } else { progress(subject, &status) };
    let placed = placed(&decision.placement);
    let mut conditions = old.conditions.clone();
    let degraded = if readiness.status == Some(true) { health::degraded(subject, &status, plan) } else { None };
    conditions.retain(|condition| condition.type_ != DEGRADED || degraded.is_some());
    let quota = within_quota(&status);
    conditions.retain(|condition| condition.type_ != WITHIN_QUOTA || quota.is_some());
    let heard = subject.replicas.iter().filter(|r| subject.is_heard(&r.spec.host) && !subject.is_suspended());
    let giving_way = heard.filter_map(|r| conditions::find(&r.status.as_ref()?.conditions, WITHIN_LIMITS)).map(|c| c.message.as_str()).next();
    let within_limits = limits::within_limits(&status.usage, giving_way.or(low_memory.then_some(limits::NO_GROWTH)));
    let hold = super::hold::reading(&subject.cluster, leader.map(|leader| &**leader)).filter(|_| !subject.is_suspended());
    conditions.retain(|condition| condition.type_ != conditions::CONTROLLERS_HELD || hold.is_some());
    conditions.retain(|condition| condition.type_ != WITHIN_LIMITS || within_limits.is_some());
    conditions.retain(|condition| condition.type_ != ARCHIVED || !super::archiving::is_outdated(subject, condition));
    let volumes = super::volume_copies::reading(subject, leader.map(|leader| &**leader));
    conditions.retain(|condition| condition.type_ != conditions::VOLUMES_COPIED || volumes.is_some());
    let not_applied = super::settings::not_applied(&subject.cluster);
    conditions.retain(|condition| condition.type_ != super::settings::SETTINGS_APPLIED || not_applied.is_some());
    let reservation = super::settings::reservation(&subject.cluster, decision.is_overbooked);
    conditions.retain(|condition| condition.type_ != super::settings::MEMORY_RESERVED || reservation.is_some());
    let optional = [degraded, quota, within_limits, super::archiving::archived(subject), volumes, not_applied, reservation, hold];
    for reading in [placed, progressing, readiness].into_iter().chain(optional.into_iter().flatten()) {
        conditions::set(&mut conditions, reading, subject.cluster.generation(), subject.now);
    }
    status.conditions = conditions;
    plan.events.extend(event(&subject.cluster, &old.conditions, &status.conditions));
    if status != old {
        // No resourceVersion: the status is this reconciler's alone, and the same plan may just have written the spec.
        let patch = json!({"metadata": {"uid": subject.cluster.uid()}, "status": with_nulls(&status)});
        plan.operations.push(subject.patch_cluster("status", patch));
    }
}

/// The status as a merge patch: what became empty is left out of the JSON and must be named to go.
fn with_nulls(status: &ClusterStatus) -> Value {
    let mut patch = json!({"members": null, "leader": null, "proven": null, "usage": null, "rollbackUntil": null, "issuerKeys": null, "issuerRotation": null});
    if let (Some(patch), Ok(Value::Object(status))) = (patch.as_object_mut(), serde_json::to_value(status)) {
        patch.extend(status);
    }
    patch["restore"] = restores::restore_patch(status.restore.as_ref());
    patch["upgrade"] = upgrades::upgrade_patch(status.upgrade.as_ref());
    patch
}

/// Reports an origin that names another tenant's cluster, or one that still exists.
pub(super) fn refuse_origin(subject: &Subject<'_>) -> Option<Operation> {
    not_ready(subject, reason::RESTORE_FAILED, "the source belongs to another cluster; delete this one")
}

/// Ends the readiness of a deleted cluster, which may wait long for its last upload or for a host, and says what it waits for.
pub(super) fn announce_deletion(subject: &Subject<'_>, message: &str) -> Option<Operation> {
    let mut conditions = subject.cluster.status.clone().unwrap_or_default().conditions;
    let was_ready = conditions::find(&conditions, READY).is_some_and(|ready| ready.status == "True" || ready.reason == reason::DELETING);
    let mut changed = false;
    for (kind, status) in [(PROGRESSING, true)].into_iter().chain(was_ready.then_some((READY, false))) {
        let reading = Reading { kind, status: Some(status), reason: reason::DELETING, message: message.to_owned() };
        changed |= conditions::set(&mut conditions, reading, subject.cluster.generation(), subject.now);
    }
    changed.then(|| subject.patch_cluster("status", json!({"metadata": {"uid": subject.cluster.uid()}, "status": {"conditions": conditions}})))
}

fn not_ready(subject: &Subject<'_>, reason: &'static str, message: &str) -> Option<Operation> {
    let mut conditions = subject.cluster.status.clone().unwrap_or_default().conditions;
    let reading = Reading { kind: READY, status: Some(false), reason, message: message.to_owned() };
    let changed = conditions::set(&mut conditions, reading, subject.cluster.generation(), subject.now);
    changed.then(|| subject.patch_cluster("status", json!({"metadata": {"uid": subject.cluster.uid()}, "status": {"conditions": conditions}})))
}

/// `None` below 80 % of the quota.
fn within_quota(status: &ClusterStatus) -> Option<Reading<'static>> {
    let stored = status.stored_bytes?;
    let quota = status.storage_quota_bytes.filter(|quota| stored >= quota / 5 * 4)?;
    let within = stored < quota;
    let message =
        format!("objects use {} MiB of the {} MiB storage quota; delete objects or ask the operator to raise it", stored >> 20, quota >> 20);
    Some(Reading { kind: WITHIN_QUOTA, status: Some(within), reason: if within { reason::NEAR_QUOTA } else { reason::QUOTA_EXCEEDED }, message })
}

fn placed(placement: &Placement) -> Reading<'static> {
    match &placement.missing {
        Some(missing) => Reading { kind: PLACED, status: Some(false), reason: reason::NO_HOST, message: missing.clone() },
        None => Reading { kind: PLACED, status: Some(true), reason: reason::PLACED, message: String::new() },
    }
}

fn progress(subject: &Subject<'_>, status: &ClusterStatus) -> Reading<'static> {
    let reading = |on, reason, message: &str| Reading { kind: PROGRESSING, status: Some(on), reason, message: message.to_owned() };
    let ordered = &subject.cluster.spec.members;
    if ordered.is_empty() {
        return reading(true, reason::NO_HOST, "waiting for hosts");
    }
    let voting = |m: &&MemberStatus| m.voter;
    let settled = ordered.iter().all(|o| status.members.iter().filter(voting).any(|m| m.replica_id == o.replica_id))
        && status.members.iter().filter(voting).count() == ordered.len();
    let wanted = usize::try_from(subject.cluster.spec.replicas).unwrap_or(0);
    match (settled, status.proven.is_empty()) {
        (true, _) if ordered.len() < wanted => {
            reading(false, reason::SETTLED, &format!("running with {} of {wanted} replicas until the service has more hosts", ordered.len()))
        }
        (true, _) => reading(false, reason::SETTLED, ""),
        (false, true) => reading(true, reason::STARTING, "replicas are starting"),
        (false, false) => reading(true, reason::MEMBERS_CHANGING, "members are being added or removed"),
    }
}

/// Ready, and the proof it rests on. A proof holds for one membership and one leadership; while a new one is under way the old answer stands.
fn readiness(
    subject: &Subject<'_>,
    status: &mut ClusterStatus,
    term: Option<u64>,
    cx: &Context<'_>,
    memory: &mut Memory,
    plan: &mut Plan,
) -> Reading<'static> {
    let reading = |status, reason, message: String| Reading { kind: READY, status: Some(status), reason, message };
    if subject.is_suspended() {
        status.proven.clear();
        return reading(false, reason::SUSPENDED, "suspended; the data is kept".to_owned());
    }
    if let Some(restoring) = restores::readiness(subject, status.restore.as_ref()) {
        return restoring;
    }
    let ready = status.members.iter().filter(|m| m.ready).count();
    let voters = status.members.iter().filter(|m| m.voter).count();
    let (Some(term), true) = (term, voters > 0 && ready > voters / 2) else {
        let (reason, message) = match status.proven.is_empty() {
            true => (reason::NOT_PROVEN, format!("{ready} of {} replicas are ready", subject.cluster.spec.replicas)),
            false if term.is_none() => (reason::NO_QUORUM, "no leader is elected".to_owned()),
            false => (reason::NO_QUORUM, format!("{ready} of {voters} voters are ready")),
        };
        return reading(false, reason, message);
    };
    let subject_of_proof = format!("{}/{term}", subject.cluster.generation());
    if status.proven == subject_of_proof {
        return reading(true, reason::PROVEN, String::new());
    }
    let id = format!("{subject_of_proof}#{}", memory.attempts);
    match cx.effects.get(&(EffectKind::ProveReady, id.clone())) {
        Some(Ok(_)) => {
            status.proven = subject_of_proof;
            memory.retry_at = None;
            reading(true, reason::PROVEN, String::new())
        }
        Some(Err(error)) => {
            memory.attempts += 1;
            let at = subject.now.plus(RETRY);
            memory.retry_at = Some(at);
            plan.requeue_no_later_than(at);
            reading(false, reason::PROBE_FAILED, error.clone())
        }
        None if memory.retry_at.is_some_and(|at| at > subject.now) => {
            plan.requeue_at = memory.retry_at.min(plan.requeue_at).or(memory.retry_at);
            kept(status)
        }
        None => {
            let input = json!({"clusterID": subject.id, "serverName": status.server_name, "endpoint": status.endpoint});
            plan.effects.push(Effect { kind: EffectKind::ProveReady, id, input });
            kept(status)
        }
    }
}

/// What the condition says now.
fn kept(status: &ClusterStatus) -> Reading<'static> {
    match conditions::find(&status.conditions, READY) {
        Some(c) if c.status == "True" => Reading { kind: READY, status: Some(true), reason: reason::PROVEN, message: String::new() },
        Some(c) if c.reason == reason::PROBE_FAILED => {
            Reading { kind: READY, status: Some(false), reason: reason::PROBE_FAILED, message: c.message.clone() }
        }
        _ => Reading {
            kind: READY,
            status: Some(false),
            reason: reason::NOT_PROVEN,
            message: "waiting for the readiness probe through the endpoint".to_owned(),
        },
    }
}

/// One event when Ready turns, and one when placement fails.
fn event(cluster: &Cluster, old: &[Condition], new: &[Condition]) -> Option<EventNote> {
    let turned = |kind: &str| {
        let (before, after) = (conditions::find(old, kind), conditions::find(new, kind)?);
        (before.map(|c| (&c.status, &c.reason)) != Some((&after.status, &after.reason))).then_some(after)
    };
    if let Some(placed) = turned(PLACED).filter(|c| c.status == "False") {
        return Some(warning(cluster, &placed.reason, &placed.message));
    }
    if let Some(hold) = turned(conditions::CONTROLLERS_HELD) {
        return Some(warning(cluster, &hold.reason, &hold.message));
    }
    let Some(ready) = turned(READY) else {
        let behind = [ARCHIVED, conditions::VOLUMES_COPIED].into_iter().filter_map(turned).find(|backup| backup.status == "False");
        return turned(DEGRADED).or(turned(WITHIN_QUOTA)).or(turned(WITHIN_LIMITS)).or(behind).map(|limit| warning(cluster, &limit.reason, &limit.message));
    };
    match ready.status.as_str() {
        "True" => Some(EventNote::about::<Cluster>(&cluster.metadata, EventType::Normal, "Ready", "readiness probe through the endpoint succeeded")),
        _ if ready.reason == reason::NOT_PROVEN => None,
        _ => Some(warning(cluster, &ready.reason, &ready.message)),
    }
}

pub(super) fn warning(cluster: &Cluster, reason: &str, message: &str) -> EventNote {
    EventNote::about::<Cluster>(&cluster.metadata, EventType::Warning, reason, message)
}

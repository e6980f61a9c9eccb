//! ControlPlaneReplicas: made for members, kept in step with them, removed once the group has let them go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::json;
use wheelhouse_base::{ClusterId, ReplicaId, Timestamp};
use wheelhouse_kinds::fleet::annotations::{RESTORE_AUTHOR, UNDELETED};
use wheelhouse_kinds::fleet::cluster::Member;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::conditions::{self, READY, reason};
use wheelhouse_kinds::fleet::control_plane_replica::{ClusterRef, FINALIZER, ReplicaSpec, Role};
use wheelhouse_kinds::fleet::{ControlPlaneReplica, Object, SYSTEM_NAMESPACE};
use wheelhouse_kinds::plan::{Operation, PatchStrategy, Plan};
use wheelhouse_kinds::view::{Key, View};

use super::{REPLACE_FAULTED_AFTER, Subject, difference, founding, restores, upgrades};
use crate::facts;
use crate::names::{CLUSTER_LABEL, REPLICAS};

/// Every replica object of a cluster, also of former members.
pub(super) fn existing(view: &View, cluster: &ClusterId, last: u64) -> Vec<Arc<ControlPlaneReplica>> {
    let get = |id| view.get::<ControlPlaneReplica>(SYSTEM_NAMESPACE, &ControlPlaneReplica::object_name(cluster, ReplicaId(id)));
    (1..=last).filter_map(get).collect()
}

/// The replica that leads with the highest term, of those that say so.
pub(super) fn leader(replicas: &[Arc<ControlPlaneReplica>]) -> Option<&Arc<ControlPlaneReplica>> {
    let term = |r: &&Arc<ControlPlaneReplica>| r.status.as_ref().map_or(0, |s| s.term);
    replicas.iter().filter(|r| r.status.as_ref().is_some_and(|s| s.role == Role::Leader)).max_by_key(term)
}

/// Whether its host says that the data is gone.
pub(super) fn is_lost(replica: &ControlPlaneReplica) -> bool {
    let ready = replica.status.as_ref().and_then(|s| conditions::find(&s.conditions, READY));
    ready.is_some_and(|c| c.status == "False" && c.reason == reason::LOST)
}

pub(super) fn has_failed(replica: &ControlPlaneReplica) -> bool {
    let ready = replica.status.as_ref().and_then(|status| conditions::find(&status.conditions, READY));
    ready.is_some_and(|ready| [reason::LOST, reason::FAULTED, reason::UNREADABLE].contains(&ready.reason.as_str()))
}

/// When a faulted replica is replaced. Never while most members do not serve: the fault may be in every copy, and a new replica would get no data.
/// Nor while the cluster is held.
pub(super) fn replace_at(subject: &Subject<'_>, replica: &ControlPlaneReplica) -> Option<Timestamp> {
    let faulted = conditions::find(&replica.status.as_ref()?.conditions, READY).filter(|ready| ready.reason == reason::FAULTED)?;
    let serving = subject.replicas.iter().filter(|other| subject.serves(other)).count();
    let may_move = serving > subject.cluster.spec.members.len() / 2 && !super::hold::is_held(&subject.cluster);
    may_move.then(|| conditions::since(faulted).plus(REPLACE_FAULTED_AFTER))
}

/// Creates, updates and deletes replica objects towards the ordered members.
pub(super) fn bring_about(subject: &Subject<'_>, plan: &mut Plan) {
    let settings = subject.cluster.settings().for_replicas();
    for member in &subject.cluster.spec.members {
        let found = subject.replicas.iter().find(|r| r.spec.replica_id == member.replica_id);
        match found {
            None => plan.operations.push(create(subject, member, &settings)),
            Some(replica) => plan.operations.extend(update(subject, replica, &settings)),
        }
    }
    let former = subject.replicas.iter().filter(|r| !subject.cluster.spec.members.iter().any(|m| m.replica_id == r.spec.replica_id));
    for replica in former {
        if replica.is_deleting() {
            plan.operations.extend(release(subject, replica));
        } else if has_left(subject, replica.spec.replica_id) {
            plan.operations.push(delete(replica));
        } else {
            // It may be the leader, who has to know whom to take in before it can go.
            plan.operations.extend(update(subject, replica, &settings));
        }
    }
}

/// Whether the group's leader has removed a former member from its voters, under the present orders.
fn has_left(subject: &Subject<'_>, id: ReplicaId) -> bool {
    let leader = leader(&subject.replicas).and_then(|r| r.status.as_ref());
    leader.is_some_and(|s| s.observed_generation >= subject.cluster.generation() && !s.voters.is_empty() && !s.voters.contains(&id))
}

/// Whether the stores of a suspended cluster must run. Only a leader can change the membership and send data to a new member.
/// They also run until the last changes are archived.
///
/// A move starts when replicas and members differ. It ends when all members vote and have caught up. What replicas report while they stop cannot
/// start it again.
fn is_moving(subject: &Subject<'_>) -> bool {
    if !subject.is_suspended() {
        return false;
    }
    if founding::holds_back_a_move(subject) {
        return true;
    }
    let members: BTreeSet<ReplicaId> = subject.cluster.spec.members.iter().map(|member| member.replica_id).collect();
    if members != subject.replicas.iter().map(|replica| replica.spec.replica_id).collect() || super::archiving::awaits_last_upload(subject) {
        return true;
    }
    let leader = leader(&subject.replicas).and_then(|replica| replica.status.as_ref());
    let all_vote = leader.is_some_and(|status| members == status.voters.iter().copied().collect());
    let finished = all_vote && subject.replicas.iter().all(|replica| replica.is_ready() || !subject.is_heard(&replica.spec.host));
    !finished && subject.replicas.iter().any(|replica| replica.spec.moving)
}

fn spec(subject: &Subject<'_>, member: &Member, founder: bool) -> ReplicaSpec {
    let cluster = &subject.cluster;
    let (upgrade, all_prepared) = upgrades::for_replicas(subject);
    ReplicaSpec {
        cluster_ref: ClusterRef { namespace: cluster.namespace().to_owned(), name: cluster.name().to_owned() },
        cluster_id: subject.id.clone(),
        host: member.host.clone(),
        replica_id: member.replica_id,
        generation: cluster.generation(),
        founder,
        members: cluster.spec.members.clone(),
        version: cluster.spec.version.clone(),
        network: cluster.spec.network.clone(),
        additional_pod_cidrs: cluster.additional_pod_cidrs(),
        issuer: cluster.spec.issuer.clone(),
        public_issuer: cluster.public_issuer().unwrap_or_default().to_owned(),
        allowed_addresses: cluster.allowed_addresses(),
        machine_addresses: super::addresses::of_machines(cluster, subject.view),
        suspended: subject.is_suspended(),
        moving: is_moving(subject),
        storage_quota_bytes: cluster.spec.storage_quota_bytes,
        limits: cluster.spec.limits.clone().with_node_quota(subject.tenant().map_or(0, |tenant| tenant.spec.quota.nodes)),
        origin: cluster.spec.origin.clone(),
        restore: restores::order(cluster),
        held: cluster.spec.held,
        upgrade,
        all_prepared,
    }
}

fn create(subject: &Subject<'_>, member: &Member, settings: &ClusterSettings) -> Operation {
    let founder = founding::will_found(subject, member);
    let name = ControlPlaneReplica::object_name(&subject.id, member.replica_id);
    let mut replica: ControlPlaneReplica = Object::new("ControlPlaneReplica", SYSTEM_NAMESPACE, &name, spec(subject, member, founder));
    replica.metadata.finalizers = Some(vec![FINALIZER.to_owned()]);
    replica.metadata.labels = Some([(CLUSTER_LABEL.to_owned(), subject.id.to_string())].into());
    let mut annotated = annotations(settings, restores::author(&subject.cluster));
    annotated.extend(UNDELETED.text(&subject.cluster.metadata).map(|origin| UNDELETED.entry(origin)));
    replica.metadata.annotations = Some(annotated).filter(|annotations| !annotations.is_empty());
    let object = serde_json::to_value(&replica).unwrap_or_default();
    Operation::Create { resource: REPLICAS, namespace: SYSTEM_NAMESPACE.to_owned(), object }
}

fn update(subject: &Subject<'_>, replica: &ControlPlaneReplica, settings: &ClusterSettings) -> Option<Operation> {
    let member = Member { replica_id: replica.spec.replica_id, host: replica.spec.host.clone() };
    let wanted = ReplicaSpec { origin: replica.spec.origin.clone(), ..spec(subject, &member, founding::is_founder(subject, replica)) };
    let stored = annotations(&ClusterSettings::annotated(&replica.metadata), RESTORE_AUTHOR.text(&replica.metadata));
    let annotated = annotations(settings, restores::author(&subject.cluster));
    if (wanted == replica.spec && stored == annotated) || replica.is_deleting() {
        return None;
    }
    let orders = |spec: &ReplicaSpec, annotations: &BTreeMap<String, String>| json!({"metadata": {"annotations": annotations}, "spec": spec});
    let mut patch = difference::merge_patch(&orders(&replica.spec, &stored), &orders(&wanted, &annotated));
    patch["metadata"]["resourceVersion"] = json!(replica.metadata.resource_version);
    Some(patch_replica(replica, patch))
}

/// The orders that a replica's spec has no field for.
fn annotations(settings: &ClusterSettings, restore_author: Option<&str>) -> BTreeMap<String, String> {
    let mut annotations = settings.annotations();
    annotations.extend(restore_author.map(|user| RESTORE_AUTHOR.entry(user)));
    annotations
}

pub(super) fn delete(replica: &ControlPlaneReplica) -> Operation {
    Operation::delete::<ControlPlaneReplica>(&replica.metadata)
}

/// Lets a deleted replica go whose host will not say that it is destroyed: the host is deleted, or silent for so long that it is given up. Should it
/// come back, it finds that the replica is not its any more and quarantines it.
pub(super) fn release(subject: &Subject<'_>, replica: &ControlPlaneReplica) -> Option<Operation> {
    let host = facts::of_host(subject.view, &replica.spec.host);
    let gone = host.is_none_or(|h| h.is_gone(subject.settings.patience.gone_after, subject.now));
    remove_finalizer(replica).filter(|_| gone)
}

pub(crate) fn remove_finalizer(replica: &ControlPlaneReplica) -> Option<Operation> {
    if !replica.has_finalizer(FINALIZER) {
        return None;
    }
    let rest: Vec<&String> = replica.metadata.finalizers.iter().flatten().filter(|f| *f != FINALIZER).collect();
    let patch = json!({"metadata": {"resourceVersion": replica.metadata.resource_version, "finalizers": rest}});
    Some(patch_replica(replica, patch))
}

pub(super) fn patch_replica(replica: &ControlPlaneReplica, patch: serde_json::Value) -> Operation {
    let key = Key::new(SYSTEM_NAMESPACE, replica.name());
    Operation::Patch { resource: REPLICAS, key, subresource: "", strategy: PatchStrategy::Merge, patch }
}

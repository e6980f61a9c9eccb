//! Taking a deleted cluster down: replicas, then keys, then the object.
//!
//! It does not wait for hosts that are down, if their replicas cannot form a quorum. Those replicas' objects stay as tombstones.
//! A new cluster of the same name has another id, and an undeleted one has higher replica ids, so neither shares a Raft group with them.

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use serde_json::json;
use std::collections::BTreeSet;
use std::time::Duration;
use wheelhouse_base::HostName;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::cluster::FINALIZER;
use wheelhouse_kinds::plan::{DeleteOptions, Operation, Plan};
use wheelhouse_kinds::view::{Key, ResourceName};

use super::{Subject, archiving, custody, last_copies, replicas, status};
use crate::facts;
use crate::names::{ROLE_BINDINGS, ROLES, SECRETS, bundle_name};

/// Whether a silent host has been given up meanwhile is looked at this often.
pub(super) const LOOK_AGAIN: Duration = Duration::from_secs(30);

pub(super) fn take_down(subject: &Subject<'_>) -> Plan {
    let mut plan = Plan::default();
    if let Some(message) = last_copies::awaited(subject) {
        let operations = status::announce_deletion(subject, &message).into_iter().collect();
        return Plan { operations, requeue_at: Some(subject.now.plus(LOOK_AGAIN)), ..plan };
    }
    let (uploads, awaited) = (archiving::awaits_last_upload(subject), awaited_hosts(subject));
    let announcement = status::announce_deletion(subject, &explain(subject, uploads, &awaited));
    if uploads {
        // Alone, because the next step writes the same conditions.
        let operations = announcement.map_or_else(|| archiving::prepare_deletion(subject), |operation| vec![operation]);
        return Plan { operations, requeue_at: Some(subject.now.plus(LOOK_AGAIN)), ..plan };
    }
    let deletions: Vec<_> = subject.replicas.iter().filter(|replica| !replica.is_deleting()).map(|replica| replicas::delete(replica)).collect();
    if !deletions.is_empty() || !awaited.is_empty() {
        return Plan { operations: announcement.into_iter().chain(deletions).collect(), requeue_at: Some(subject.now.plus(LOOK_AGAIN)), ..plan };
    }
    let name = bundle_name(&subject.id);
    let mut remove = |resource: ResourceName, exists: bool| {
        if exists {
            let key = Key::new(SYSTEM_NAMESPACE, name.as_str());
            plan.operations.push(Operation::Delete { resource, key, options: DeleteOptions::default() });
        }
    };
    // The keys last: were the plan cut short before, the cluster would still be there to be taken down.
    remove(ROLE_BINDINGS, subject.view.get::<RoleBinding>(SYSTEM_NAMESPACE, &name).is_some());
    remove(ROLES, subject.view.get::<Role>(SYSTEM_NAMESPACE, &name).is_some());
    match subject.view.get::<Secret>(SYSTEM_NAMESPACE, &name) {
        Some(secret) if subject.has_archive() => plan.operations.extend(custody::keep_for_undelete(subject, &secret)),
        secret => remove(SECRETS, secret.is_some()),
    }
    plan.operations.extend(let_go(subject));
    plan
}

/// The hosts that must destroy their replicas before the cluster goes.
fn awaited_hosts<'a>(subject: &'a Subject<'_>) -> BTreeSet<&'a HostName> {
    let hosts: BTreeSet<&HostName> = subject.replicas.iter().map(|replica| &replica.spec.host).collect();
    let (down, mut awaited): (BTreeSet<_>, BTreeSet<_>) = hosts.into_iter().partition(|host| is_down(subject, host));
    // A host starts its replicas from its own files, so a majority that returned together would serve until it heard of the deletion.
    let reported = subject.replicas.iter().filter_map(|replica| replica.status.as_ref()).map(|status| status.voters.len());
    let voters = reported.chain([subject.cluster.spec.members.len()]).filter(|voters| *voters > 0).min().unwrap_or(0);
    if down.len() > voters / 2 {
        let may_return = |host: &&HostName| {
            facts::of_host(subject.view, host).is_some_and(|host| !host.is_gone(subject.settings.patience.gone_after, subject.now))
        };
        awaited.extend(down.into_iter().filter(may_return));
    }
    awaited
}

fn is_down(subject: &Subject<'_>, host: &HostName) -> bool {
    facts::of_host(subject.view, host).is_none_or(|host| host.silent_since.is_some())
}

/// "the cluster is being deleted; waiting for the replicas on a, b (not ready) to be destroyed"
fn explain(subject: &Subject<'_>, uploads: bool, awaited: &BTreeSet<&HostName>) -> String {
    let name = |host: &&HostName| if is_down(subject, host) { format!("{host} (not ready)") } else { host.to_string() };
    let hosts = awaited.iter().map(name).collect::<Vec<_>>().join(", ");
    match (hosts.is_empty(), uploads) {
        (true, _) => "the cluster is being deleted".to_owned(),
        (false, true) => format!("the cluster is being deleted; waiting for the replicas on {hosts} to archive its last changes"),
        (false, false) => format!("the cluster is being deleted; waiting for the replicas on {hosts} to be destroyed"),
    }
}

/// Removes the fleet's finalizer.
pub(super) fn let_go(subject: &Subject<'_>) -> Option<Operation> {
    let metadata = &subject.cluster.metadata;
    let rest: Vec<&String> = metadata.finalizers.iter().flatten().filter(|f| *f != FINALIZER).collect();
    let patch = json!({"metadata": {"resourceVersion": metadata.resource_version, "finalizers": rest}});
    subject.cluster.has_finalizer(FINALIZER).then(|| subject.patch_cluster("", patch))
}

//! Grows the system cluster to five replicas when there are five hosts, so that the service survives what its largest clusters survive.
//!
//! It shrinks again when hosts leave, because five replicas would block every evacuation. A size that an operator has set stays.

use serde_json::json;
use wheelhouse_kinds::fleet::annotations::SIZE;
use wheelhouse_kinds::plan::Operation;

use super::Subject;
use crate::facts;
use crate::placement::HostFacts;

/// The value of [`SIZE`] while the fleet has set five replicas.
const GROWN: &str = "grown";

const SMALL: i64 = 3;
const LARGE: i64 = 5;

/// The write that changes the size, if one is due.
pub(super) fn adjust(subject: &Subject<'_>) -> Option<Operation> {
    let cluster = Some(&subject.cluster).filter(|cluster| cluster.is_system())?;
    let stays = |host: &HostFacts| {
        let is_member = cluster.spec.members.iter().any(|member| member.host == host.name);
        !host.evacuates && (host.takes_replicas || (is_member && !host.is_gone(subject.settings.patience.gone_after, subject.now)))
    };
    let hosts: Vec<HostFacts> = facts::hosts(subject.view).into_iter().filter(stays).collect();
    let live = hosts.iter().filter(|host| host.silent_since.is_none()).count();
    let (replicas, mark) = match (cluster.spec.replicas, SIZE.text(&cluster.metadata)) {
        (SMALL, None | Some(GROWN)) if live >= LARGE as usize => (LARGE, Some(GROWN)),
        (LARGE, Some(GROWN)) if hosts.len() < LARGE as usize => (SMALL, None),
        _ => return None,
    };
    let patch = json!({"metadata": {"resourceVersion": cluster.metadata.resource_version}, "spec": {"replicas": replicas}});
    Some(subject.patch_cluster("", SIZE.set_in(patch, mark)))
}

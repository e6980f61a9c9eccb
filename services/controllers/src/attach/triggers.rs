//! Which nodes a change concerns. Pods without claims and node heartbeats queue nothing.

use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim, Pod};
use k8s_openapi::api::storage::v1::{CSIDriver, VolumeAttachment};
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::reconciler::Trigger;
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::{Key, ObjectChange, Record, ResourceName, Term, View};

use super::node::NodeState;
use super::volume::{self, VolumeId};
use super::{ATTACHMENTS, NODES};

/// PersistentVolumes need no trigger: when one appears or disappears, the binder changes its claim's phase.
pub fn all() -> Vec<Trigger> {
    vec![
        Trigger { resource: ResourceName::of::<Pod>(), keys: of_pod },
        Trigger { resource: NODES, keys: of_node },
        Trigger { resource: ResourceName::of::<PersistentVolumeClaim>(), keys: of_claim },
        Trigger { resource: ATTACHMENTS, keys: of_attachment },
        Trigger { resource: ResourceName::of::<CSIDriver>(), keys: |view, _| view.records(&NODES, None).map(|node| node.key.clone()).collect() },
    ]
}

/// What `read` returns before and after the change; empty if both are equal.
fn differences<T: PartialEq>(change: &ObjectChange, read: impl Fn(&Record) -> Option<T>) -> Vec<T> {
    let old = change.old.as_deref().and_then(&read);
    let new = change.new.as_deref().and_then(&read);
    if old == new { Vec::new() } else { old.into_iter().chain(new).collect() }
}

fn of_pod(_: &View, change: &ObjectChange) -> Vec<Key> {
    let placement = |record: &Record| {
        let pod = volume::claim_user(record)?;
        Some((Key::cluster(state::node(&pod)), record.uid().to_owned()))
    };
    differences(change, placement).into_iter().map(|(node, _)| node).collect()
}

fn of_node(_: &View, change: &ObjectChange) -> Vec<Key> {
    let states = differences(change, |record| record.typed::<Node>().map(|node| NodeState::of(&node)));
    if states.is_empty() { Vec::new() } else { vec![change.reference.key.clone()] }
}

fn of_claim(view: &View, change: &ObjectChange) -> Vec<Key> {
    let volumes = differences(change, |record| record.typed::<PersistentVolumeClaim>().and_then(|claim| volume::bound_to(&claim).map(str::to_owned)));
    let may_be_csi = |name: &String| view.get::<PersistentVolume>("", name).is_none_or(|volume| VolumeId::of(&volume).is_some());
    let claim = &change.reference.key;
    if volumes.iter().any(may_be_csi) { nodes_using(view, &claim.namespace, &claim.name) } else { Vec::new() }
}

/// The attachment's node and, once it is gone, the nodes that wait for its volume.
fn of_attachment(view: &View, change: &ObjectChange) -> Vec<Key> {
    let attachments = change.old.iter().chain(&change.new).filter_map(|record| record.typed::<VolumeAttachment>());
    let mut keys = Vec::new();
    for attachment in attachments {
        keys.push(Key::cluster(attachment.spec.node_name.as_str()));
        if change.new.is_none()
            && let Some(volume) = view.get::<PersistentVolume>("", text(&attachment.spec.source.persistent_volume_name))
            && let Some(claim) = volume.spec.as_ref().and_then(|spec| spec.claim_ref.as_ref())
        {
            keys.extend(nodes_using(view, text(&claim.namespace), text(&claim.name)));
        }
    }
    keys
}

fn nodes_using(view: &View, namespace: &str, claim: &str) -> Vec<Key> {
    let pods = view.indexed(&ResourceName::of::<Pod>(), Term::Claim { namespace, name: claim });
    let users = pods.filter(|record| record.pod().claims.iter().any(|name| name == claim)).filter_map(|record| volume::claim_user(record));
    users.map(|pod| Key::cluster(state::node(&pod))).collect()
}

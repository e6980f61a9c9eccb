//! Admits the machines of a cluster's node groups, whose addresses the tenant cannot know in advance.

use std::collections::BTreeSet;
use std::sync::Arc;

use wheelhouse_kinds::fleet::{Cluster, NodeGroup};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use crate::names::NODE_GROUPS;

/// Empty for a cluster without an address list, so that its replicas' orders do not change with every machine.
pub(super) fn of_machines(cluster: &Cluster, view: &View) -> Vec<String> {
    if cluster.allowed_addresses().is_empty() {
        return Vec::new();
    }
    let groups = view.records(&NODE_GROUPS, Some(cluster.namespace())).filter_map(|record| record.typed::<NodeGroup>());
    let own = groups.filter(|group| group.spec.cluster_ref == cluster.name());
    own.flat_map(|group| addresses(&group).to_vec()).collect::<BTreeSet<_>>().into_iter().collect()
}

pub(super) fn cluster_if_changed(_: &View, change: &ObjectChange) -> Vec<Key> {
    let group = |record: &Option<Arc<Record>>| record.as_ref().and_then(|record| record.typed::<NodeGroup>());
    let (old, new) = (group(&change.old), group(&change.new));
    let changed = old.as_deref().map(addresses).unwrap_or_default() != new.as_deref().map(addresses).unwrap_or_default();
    new.or(old).filter(|_| changed).map(|group| Key::new(group.namespace(), group.spec.cluster_ref.as_str())).into_iter().collect()
}

fn addresses(group: &NodeGroup) -> &[String] {
    group.status.as_ref().map(|status| status.addresses.as_slice()).unwrap_or_default()
}

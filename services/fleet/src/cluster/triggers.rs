//! Which clusters a change of a Cluster, a Host or a Tenant concerns.

use std::sync::Arc;

use wheelhouse_kinds::fleet::conditions::{self, PLACED};
use wheelhouse_kinds::fleet::{Cluster, Host, Tenant, tenant_namespace};
use wheelhouse_kinds::view::{Key, ObjectChange, Record, View};

use super::turns;
use crate::facts;
use crate::names::CLUSTERS;

/// The cluster itself, and the queue if it waits there.
pub(super) fn cluster_and_queue(_: &View, change: &ObjectChange) -> Vec<Key> {
    let is_waiting = change.new.as_ref().and_then(|record| record.typed::<Cluster>()).is_some_and(|cluster| turns::is_waiting(&cluster));
    [change.reference.key.clone()].into_iter().chain(is_waiting.then(turns::queue)).collect()
}

/// The host's clusters, those that lack a host, and the system cluster, whose size follows the hosts.
///
/// Replicas that have left the group are not found here. Their clusters poll.
pub(super) fn clusters_if_host_matters(view: &View, change: &ObjectChange) -> Vec<Key> {
    let host = |record: &Option<Arc<Record>>| record.as_ref().and_then(|record| record.typed::<Host>());
    if !facts::matters(host(&change.old).as_deref(), host(&change.new).as_deref()) {
        return Vec::new();
    }
    let name = &*change.reference.key.name;
    let is_concerned = |cluster: Arc<Cluster>| {
        let is_member = cluster.spec.members.iter().any(|member| member.host.as_str() == name);
        let Some(status) = cluster.status.as_ref().filter(|_| !is_member && !cluster.is_system()) else { return true };
        !conditions::is_true(&status.conditions, PLACED) || status.members.iter().any(|member| member.host.as_str() == name)
    };
    view.records(&CLUSTERS, None).filter(|record| record.typed().is_some_and(is_concerned)).map(|record| record.key.clone()).collect()
}

/// A Tenant's status changes with each of its clusters, and concerns none of them.
pub(super) fn clusters_if_tenant_matters(view: &View, change: &ObjectChange) -> Vec<Key> {
    let orders = |record: &Option<Arc<Record>>| record.as_ref()?.typed::<Tenant>().map(|tenant| (tenant.spec.clone(), tenant.is_deleting()));
    if orders(&change.old) == orders(&change.new) {
        return Vec::new();
    }
    view.records(&CLUSTERS, Some(&tenant_namespace(&change.reference.key.name))).map(|record| record.key.clone()).collect()
}

//! The work of a cloud controller manager: gives each Node its provider ID and topology labels, and takes it out of load balancers before it ends.

use std::collections::BTreeMap;
use std::time::Duration;

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::node_group::LOAD_BALANCER_ADDRESSES_LABEL;
use wheelhouse_tenant_types::scaling::provider_id;

use super::Round;
use crate::action::Action;
use crate::well_known::{INSTANCE_TYPE_LABEL, REGION_LABEL, ZONE_LABEL};

/// For a load balancer controller to deregister the target, and for the load balancer to stop sending it new connections.
const DEREGISTRATION: Duration = Duration::from_secs(30);

impl Round<'_, '_> {
    pub(super) fn initialize_nodes(&mut self) {
        for machine in self.machines.iter().filter(|machine| !machine.ending && machine.node.is_some_and(|node| node.uninitialized)) {
            let instance = machine.instance;
            // Its taint keeps pods and volumes away until it is given up.
            if instance.failure.is_some() {
                continue;
            }
            let labels = [
                (INSTANCE_TYPE_LABEL, &instance.instance_type),
                (REGION_LABEL, &instance.region),
                (ZONE_LABEL, &instance.zone),
                (LOAD_BALANCER_ADDRESSES_LABEL, &instance.load_balancer_addresses),
            ];
            let labels: BTreeMap<_, _> = labels.into_iter().filter(|(_, value)| !value.is_empty()).map(|(key, value)| (key, value.clone())).collect();
            let provider_id = provider_id(&self.spec.provider, &instance.zone, &instance.id);
            self.actions.push(Action::Initialize { node: instance.node.clone(), provider_id, labels });
            self.plan.look_at(self.world.now.plus(Duration::from_secs(1)));
        }
    }

    /// Whether a drained machine must keep running, because cloud load balancers may still send traffic to its node ports.
    pub(super) fn awaits_deregistration(&mut self, at: usize) -> bool {
        let Some(node) = self.machines[at].node.filter(|node| node.in_cloud && node.ready) else { return false };
        if !node.excluded_from_load_balancers {
            self.actions.push(Action::ExcludeFromLoadBalancers { node: node.name.clone() });
            return true;
        }
        let (now, nodes) = (self.now(), self.nodes);
        self.memory.excluded_since.retain(|name, _| nodes.iter().any(|node| node.name == *name));
        let since = *self.memory.excluded_since.entry(node.name.clone()).or_insert(now.as_secs());
        Timestamp::from_secs(since).plus(DEREGISTRATION) > now
    }
}

//! `ipallocator-repair-controller`: makes the records of Services' addresses agree with the Services.
//!
//! Keyed by the address. Allocation writes both in one transaction, so this finds only what people did by hand: a record that was deleted comes back,
//! and one that the allocator made goes when its Service does not have the address, after a grace for a Service that is on its way.

use k8s_openapi::api::core::v1::Service;
use k8s_openapi::api::networking::v1::IPAddress;
use serde_json::json;
use wheelhouse_base::Timestamp;

use crate::plan::{DeleteOptions, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text};
use crate::view::{Key, ObjectChange, ResourceName, Term, View};

const ADDRESSES: ResourceName = ResourceName::new("networking.k8s.io", "ipaddresses");
const SERVICES: ResourceName = ResourceName::new("", "services");
const FAMILY: &str = "ipaddress.kubernetes.io/ip-family";
const MANAGED_BY: &str = "ipaddress.kubernetes.io/managed-by";
const ALLOCATOR: &str = "ipallocator.k8s.io";

/// How old a record without its Service must be before it goes, in seconds; upstream's number.
const GRACE: i64 = 60;

pub struct AddressRepair;

impl Reconciler for AddressRepair {
    type Memory = ();

    fn name(&self) -> &'static str {
        "ipallocator-repair-controller"
    }

    fn is_part_of_the_server(&self) -> bool {
        true
    }

    fn triggers(&self) -> Vec<Trigger> {
        let of_services: fn(&View, &ObjectChange) -> Vec<Key> = |_, change| {
            let services = [&change.old, &change.new].into_iter().flatten().filter_map(|r| r.typed::<Service>());
            services.flat_map(|service| addresses(&service)).map(Key::cluster).collect()
        };
        vec![Trigger::itself(ADDRESSES), Trigger { resource: SERVICES, keys: of_services }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, _: &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(record) = view.record(&ADDRESSES, key) else {
            // Nobody has it, or whoever has it lost the record.
            let mut holders = view.indexed(&SERVICES, Term::ClusterIp(&key.name)).filter_map(|record| record.typed::<Service>());
            if let Some(service) = holders.find(|service| addresses(service).iter().any(|address| **address == *key.name)) {
                plan.operations.push(create(&key.name, &service));
            }
            return plan;
        };
        if record.label(MANAGED_BY) != Some(ALLOCATOR) || record.deleting() {
            return plan;
        }
        let Some(taken) = record.typed::<IPAddress>() else { return plan };
        let parent = &taken.spec.parent_ref;
        if view.is_undecodable::<Service>(text(&parent.namespace), &parent.name) {
            return plan;
        }
        let service = view.get::<Service>(text(&parent.namespace), &parent.name);
        if service.is_some_and(|service| addresses(&service).iter().any(|address| **address == *key.name)) {
            return plan;
        }
        let made = taken.metadata.creation_timestamp.as_ref().map_or(0, |at| at.0.as_second());
        let due = Timestamp::from_secs(made + GRACE);
        if cx.now < due {
            plan.requeue_at = Some(due);
            return plan;
        }
        let options = DeleteOptions { uid: taken.metadata.uid.clone(), ..DeleteOptions::default() };
        plan.operations.push(Operation::Delete { resource: ADDRESSES, key: key.clone(), options });
        plan
    }
}

/// The addresses that a Service has of the cluster.
fn addresses(service: &Service) -> Vec<String> {
    let spec = service.spec.as_ref();
    let all = spec.map(|spec| items(&spec.cluster_ips)).unwrap_or_default();
    all.iter().filter(|address| address.parse::<std::net::IpAddr>().is_ok()).cloned().collect()
}

fn create(address: &str, service: &Service) -> Operation {
    let family = if address.contains(':') { "IPv6" } else { "IPv4" };
    Operation::Create {
        resource: ADDRESSES,
        namespace: String::new(),
        object: json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "IPAddress",
            "metadata": {"name": address, "labels": {FAMILY: family, MANAGED_BY: ALLOCATOR}},
            "spec": {"parentRef": {"resource": "services", "namespace": service.metadata.namespace, "name": service.metadata.name}},
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    const SERVICE: &str = r#"{"apiVersion":"v1","kind":"Service","metadata":{"namespace":"n","name":"s","uid":"s"},"spec":{"clusterIP":"10.96.0.5","clusterIPs":["10.96.0.5"]}}"#;
    const TAKEN: &str = r#"{"apiVersion":"networking.k8s.io/v1","kind":"IPAddress","metadata":{"name":"10.96.0.5","uid":"i",
        "creationTimestamp":"2020-01-01T00:00:00Z","labels":{"ipaddress.kubernetes.io/managed-by":"ipallocator.k8s.io"}},
        "spec":{"parentRef":{"resource":"services","namespace":"n","name":"s"}}}"#;

    fn plan(world: &World) -> Plan {
        AddressRepair.reconcile(&Key::cluster("10.96.0.5"), world.view(), &context(), &mut ())
    }

    #[test]
    fn records_follow_services() {
        let lost = plan(&World::new().with(SERVICE));
        assert!(matches!(&lost.operations[..], [Operation::Create { object, .. }] if object["spec"]["parentRef"]["name"] == "s"));
        assert_eq!(plan(&World::new().with(SERVICE).with(TAKEN)), Plan::default());
        let leaked = plan(&World::new().with(TAKEN));
        assert!(matches!(&leaked.operations[..], [Operation::Delete { key, .. }] if &*key.name == "10.96.0.5"));
        let by_hand = TAKEN.replace("ipallocator.k8s.io", "someone");
        assert_eq!(plan(&World::new().with(&by_hand)), Plan::default());
        let young = plan(&World::new().with(&TAKEN.replace("2020", "2999")));
        assert!(young.operations.is_empty() && young.requeue_at.is_some());
    }
}

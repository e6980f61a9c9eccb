use serde_json::{Value, json};
use wheelhouse_kinds::reconciler::testing::{Cluster, World, context};
use wheelhouse_kinds::view::ObjectRef;

use super::*;

fn configure(world: &mut World, addresses: &str) {
    world.put(
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": CONFIG, "namespace": NAMESPACE}, "data": {"addresses": addresses}}),
    );
}

fn add(world: &mut World, name: &str, patch: Value) {
    let mut service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "n"},
        "spec": {"type": "LoadBalancer", "ipFamilies": ["IPv4"]}});
    wheelhouse_meta::patch::merge_value(&mut service, patch);
    world.put(service);
}

/// Applies one plan, checks that it converged, and returns each Service's addresses.
fn reconcile(world: &mut World) -> Vec<String> {
    let plan = |world: &World| LoadBalancerController.reconcile(&Key::new(NAMESPACE, CONFIG), world.view(), &context(), &mut ());
    for operation in plan(world).operations {
        let Operation::Update { object, .. } = operation else { panic!("unexpected {operation:?}") };
        world.put(object);
    }
    assert!(plan(world).is_empty());
    world.view().list::<Service>(None).map(|service| ingress_ips(&service).map(|ip| ip.to_string()).collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn addresses_are_unique_and_reused_after_deletion() {
    let mut world = World::new();
    configure(&mut world, "10.0.0.1-10.0.0.3, fd00::1");
    world.put(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}, "status": {"addresses": [{"type": "InternalIP", "address": "10.0.0.2"}]}}));
    add(&mut world, "a", json!({"spec": {"ipFamilies": ["IPv6", "IPv4"]}}));
    add(&mut world, "b", json!({}));
    add(&mut world, "c", json!({"spec": {"loadBalancerIP": "10.0.0.1"}}));
    add(&mut world, "d", json!({"spec": {"loadBalancerIP": "10.9.9.9"}}));
    assert_eq!(reconcile(&mut world), ["fd00::1 10.0.0.3", "", "10.0.0.1", ""]);
    assert!(condition(&world.view().get::<Service>("n", "b").unwrap()).unwrap().message.contains("no free IPv4 address"));
    world.remove(&ObjectRef { resource: ResourceName::of::<Service>(), key: Key::new("n", "a") });
    assert_eq!(reconcile(&mut world), ["10.0.0.3", "10.0.0.1", ""]);
}

#[test]
fn addresses_survive_an_invalid_pool_and_foreign_services_are_untouched() {
    let mut world = World::new();
    add(&mut world, "a", json!({}));
    add(&mut world, "b", json!({"spec": {"loadBalancerClass": "example.com/lb"}}));
    add(&mut world, "c", json!({"status": {"loadBalancer": {"ingress": [{"ip": "10.0.0.1"}]}}}));
    for addresses in ["10.0.0.0/24", "typo"] {
        configure(&mut world, addresses);
        assert_eq!(reconcile(&mut world), ["10.0.0.2", "", "10.0.0.1"]);
    }
    world.remove(&ObjectRef { resource: ResourceName::of::<ConfigMap>(), key: Key::new(NAMESPACE, CONFIG) });
    assert_eq!(reconcile(&mut world), ["", "", "10.0.0.1"]);
}

#[test]
fn without_the_config_map_services_follow_the_range_of_the_nodes() {
    let mut world = World::new();
    let label = |world: &mut World, range: &str| {
        world.put(json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n", "labels": {LABEL: range}}}));
    };
    add(&mut world, "a", json!({}));
    add(&mut world, "b", json!({}));
    label(&mut world, "10.0.0.8-10.0.0.8");
    assert_eq!(reconcile(&mut world), ["10.0.0.8", ""]);
    let message = condition(&world.view().get::<Service>("n", "b").unwrap()).unwrap().message.clone();
    assert!(message.ends_with("the nodes' 10.0.0.8-10.0.0.8; set it in the ConfigMap kube-system/wheelhouse-load-balancer"), "{message}");
    label(&mut world, "10.0.0.16-10.0.0.23");
    assert_eq!(reconcile(&mut world), ["10.0.0.16", "10.0.0.17"]);
    configure(&mut world, "10.0.0.200");
    add(&mut world, "c", json!({}));
    assert_eq!(reconcile(&mut world), ["10.0.0.16", "10.0.0.17", "10.0.0.200"]);
}

#[test]
fn services_of_the_aws_load_balancer_controller_get_no_address() {
    let mut world = World::new();
    configure(&mut world, "10.0.0.1-10.0.0.3");
    add(&mut world, "a", json!({"metadata": {"annotations": {"service.beta.kubernetes.io/aws-load-balancer-type": "external"}}}));
    add(&mut world, "b", json!({"spec": {"loadBalancerClass": "service.k8s.aws/nlb"}}));
    add(&mut world, "c", json!({}));
    assert_eq!(reconcile(&mut world), ["", "", "10.0.0.1"]);
}

#[test]
fn refused_service_does_not_block_the_others() {
    let mut cluster = Cluster::default();
    let metadata = json!({"name": CONFIG, "namespace": NAMESPACE});
    cluster.create(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"addresses": "10.0.0.1-10.0.0.2"}}));
    for name in ["guarded", "plain"] {
        let spec = json!({"type": "LoadBalancer", "ipFamilies": ["IPv4"], "ports": [{"port": 80}]});
        cluster.create(json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name, "namespace": "n"}, "spec": spec}));
    }
    cluster.deny(|write| write.name() == "guarded");
    cluster.run(&LoadBalancerController, &Key::new(NAMESPACE, CONFIG), &mut ());
    assert_eq!(cluster.get(&ResourceName::of::<Service>(), "n", "plain")["status"]["loadBalancer"]["ingress"][0]["ip"], "10.0.0.2");
}

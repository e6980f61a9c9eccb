//! The reservation that the manual advises protects a cluster with definitions.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_tests::unattended::annotate;
use wheelhouse_tests::{Options, Service, has_reason, string, until};

use super::SOON;
use super::world::{create, is_stopped, store_secrets};

const DEFINITIONS: usize = 40;

/// A full host waits 12 s for the memory of a stopped replica, and then stops the next one.
const NEXT_STOP: Duration = Duration::from_secs(15);

#[test]
fn reserved_cluster_with_definitions_runs_on_full_hosts_and_a_larger_one_gives_way() {
    let limit = |mib: u32| vec![("WHEELHOUSE_MEMORY_LIMIT_MIB", mib.to_string())];
    let mut service = Service::start_with(Options { environment: limit(1500), ..Options::default() });
    let (owner, other) = (service.tenant("owner"), service.tenant("other"));
    let reserved = owner.create_cluster("reserved");
    (0..DEFINITIONS).for_each(|number| create(&reserved, &definition(number)));
    annotate(&service, &owner, "reserved", "reservedMemory=64Mi").ok();
    until("the memory is reserved", SOON, || {
        let clusters = service.operator().object(&["clusters", "-A"]);
        clusters["items"].as_array()?.iter().any(|cluster| has_reason(cluster, "Reserved")).then_some(())
    });
    store_secrets(&other.create_cluster("larger"), 24);
    let (reserved_id, larger_id) = (string(&owner.json("cluster get reserved")["id"]), string(&other.json("cluster get larger")["id"]));

    service.stop();
    service.set_environment(limit(64));
    service.up();

    let until = |what: &str, condition: &dyn Fn() -> bool| {
        until(what, SOON, || {
            assert!(!is_stopped(&service, &reserved_id), "a host has stopped the reserved cluster");
            condition().then_some(())
        });
    };
    until("the larger cluster gives way", &|| is_stopped(&service, &larger_id) || lacks_memory(&service, &larger_id));
    let gave_way = Instant::now();
    until("the reserved cluster serves its kinds", &|| {
        gave_way.elapsed() > NEXT_STOP && reserved.run(&["get", "--raw", "/apis/example.test/v1/things0", "--request-timeout=10s"]).code == 0
    });
}

/// A host that is already full does not start the replica at all.
fn lacks_memory(service: &Service, cluster_id: &str) -> bool {
    let replicas = service.operator().object(&["controlplanereplicas", "-A"]);
    let mut replicas = replicas["items"].as_array().into_iter().flatten().map(Value::to_string);
    replicas.any(|replica| replica.contains(cluster_id) && replica.contains("of memory"))
}

/// About 256 KiB, most of it descriptions.
pub fn definition(number: usize) -> Value {
    let description = "Selects how the component runs. The operator's default applies if it is unset. ".repeat(12);
    let fields: Value = (0..250).map(|field| (format!("field{number}x{field}"), json!({"type": "string", "description": description}))).collect();
    let version = json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "properties": fields}}});
    let names = json!({"plural": format!("things{number}"), "kind": format!("Thing{number}")});
    json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": format!("things{number}.example.test")},
        "spec": {"group": "example.test", "scope": "Namespaced", "names": names, "versions": [version]},
    })
}

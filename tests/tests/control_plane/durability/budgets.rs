//! Limits that an operator sets for one cluster, and hosts that run out of memory.

use serde_json::json;
use wheelhouse_tests::{Request, has_reason};

use super::limits::{CONFIG_MAPS, large};
use super::*;

pub const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const MEMORY_LIMIT: &str = "WHEELHOUSE_MEMORY_LIMIT_MIB";
/// A wait pauses between its polls, so one write in each would not fill the hosts in time.
const WRITES_PER_POLL: usize = 32;

/// A definition of 900 kB.
fn definition(plural: &str, kind: &str) -> Request {
    let version =
        json!({"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object", "description": "x".repeat(900_000)}}});
    let spec = json!({"group": "example.test", "scope": "Cluster", "names": {"plural": plural, "kind": kind}, "versions": [version]});
    Request::new("POST", DEFINITIONS, json!({"metadata": {"name": format!("{plural}.example.test")}, "spec": spec}).to_string())
}

fn until_limit(service: &Service, cluster: &Value, name: &str, value: u64) {
    let series = format!("wheelhouse_limit{{cluster={},limit=\"{name}\"}}", cluster["status"]["clusterID"]);
    UP.iter().for_each(|host| until_metric(service, host, &series, value));
}

pub(super) fn limit_that_an_operator_sets_is_enforced_reported_and_lifted(demo: &World<'_>) {
    demo.patch_spec(json!({"limits": {"definitionBytes": 1 << 20, "streams": 100}}));
    until_limit(demo.service, &demo.cluster(), "definitionBytes", 1 << 20);

    let api = demo.kubectl.https();
    assert_eq!(api.send(&definition("things", "Thing")).status, 201);
    // The limit is checked against the replica that answers.
    let refused = until("the second definition is refused", SOON, || {
        let dry_run = Request { path: format!("{DEFINITIONS}?dryRun=All"), ..definition("gadgets", "Gadget") };
        Some(api.send(&dry_run)).filter(|answer| answer.status == 422)
    });
    assert!(refused.body.contains("its limit definitionBytes is 1048576"), "{}", refused.body);

    let cluster = until("the status shows it", SOON, || Some(demo.cluster()).filter(|cluster| has_reason(cluster, "NearLimit")));
    let usage = cluster["status"]["usage"].as_array().expect("the status has a usage");
    let of = |name: &str| usage.iter().find(|usage| usage["name"] == name).expect("every limit is reported");
    assert!((900_000..1 << 20).contains(&of("definitionBytes")["used"].as_u64().expect("a number")), "{usage:?}");
    assert_eq!((usage.len(), &of("streams")["limit"], &of("connections")["limit"]), (9, &json!(100), &json!(30_000)));

    demo.patch_spec(json!({"limits": {"definitionBytes": null}}));
    until_limit(demo.service, &cluster, "definitionBytes", 128 << 20);
    until_limit(demo.service, &cluster, "streams", 100);
    assert_eq!(api.send(&definition("gadgets", "Gadget")).status, 201);
}

#[test]
#[ignore = "fills three hosts and restarts them twice; unit tests cover the decisions, and `make soak` runs it"]
fn only_the_largest_cluster_gives_way_when_hosts_run_out_of_memory() {
    let mut service = Service::start_with(Options { environment: vec![(MEMORY_LIMIT, "800".to_owned())], ..Options::default() });
    let (tenant, other) = (service.tenant("first"), service.tenant("second"));
    other.run(&["cluster", "create", "small", "--wait=3m"]).ok();
    let neighbour = other.kubectl("small");
    let neighbour_writes = || {
        let map = json!({"metadata": {"generateName": "map-"}, "data": {"a": "x".repeat(10_000)}});
        neighbour.https().send(&Request::new("POST", CONFIG_MAPS, map.to_string())).status == 201
    };
    let demo = World::create(&service, &tenant);
    let (api, template) = (demo.kubectl.https(), large("NAME", 1));
    let mut stored = 0;
    let mut write = || {
        let answer = api.send(&Request::new("POST", CONFIG_MAPS, template.replacen("NAME", &format!("large-{stored}"), 1)));
        stored += usize::from(matches!(answer.status, 201 | 409));
        answer.body.contains("database space exceeded")
    };
    // A host accepts growth again whenever its memory falls a little, so this writes until the status has seen a refusal.
    until("the large cluster may not grow", 3 * SOON, || {
        let is_refused = (0..WRITES_PER_POLL).any(|_| write());
        (is_refused && has_reason(&demo.cluster(), "LowMemory")).then_some(())
    });
    until("the neighbour writes", SOON, || neighbour_writes().then_some(()));
    let hosts = || service.operator().run(&["get", "hosts", "-o", "jsonpath={..type}"]).out;
    until("a host reports memory pressure", SOON, || hosts().contains("MemoryPressure").then_some(()));

    service.stop();
    service.set_environment(vec![(MEMORY_LIMIT, stored.max(64).to_string())]);
    service.up();
    let messages = || service.operator().run(&["get", "cpr", "-A", "-o", "jsonpath={..message}"]).out;
    until("all three large replicas stop", SOON, || (messages().matches("the host is out of memory").count() == 3).then_some(()));
    until("the neighbour writes", SOON, || neighbour_writes().then_some(()));

    service.stop();
    service.set_environment(vec![(MEMORY_LIMIT, "8000".to_owned())]);
    service.up();
    let last = format!("{CONFIG_MAPS}/large-{}", stored - 1);
    until("the large cluster is back with its data", SOON, || (api.get(&last).status == 200).then_some(()));
}

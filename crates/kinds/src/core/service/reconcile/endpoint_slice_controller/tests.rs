use super::*;
use crate::reconciler::testing::{World, context};

fn service(spec: &str) -> String {
    format!(
        r#"{{"apiVersion":"v1","kind":"Service","metadata":{{"name":"web","namespace":"a","uid":"s","labels":{{"team":"x"}},
        "creationTimestamp":"2026-01-01T00:00:00Z"}},"spec":{{"selector":{{"app":"web"}},"clusterIP":"10.96.0.7","ipFamilies":["IPv4"],
        "ports":[{{"name":"http","port":80,"protocol":"TCP","targetPort":"web"}}]{spec}}}}}"#
    )
}

fn pod(name: &str, ip: &str, ready: bool, more_meta: &str) -> String {
    let ready = if ready { "True" } else { "False" };
    format!(
        r#"{{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"{name}","namespace":"a","uid":"u-{name}","labels":{{"app":"web"}}{more_meta}}},
        "spec":{{"nodeName":"n","containers":[{{"name":"c","ports":[{{"name":"web","containerPort":8080,"protocol":"TCP"}}]}}]}},
        "status":{{"phase":"Running","podIP":"{ip}","podIPs":[{{"ip":"{ip}"}}],
        "conditions":[{{"type":"Ready","status":"{ready}","lastTransitionTime":"2026-01-01T00:01:00Z"}}]}}}}"#
    )
}

const NODE: &str = r#"{"apiVersion":"v1","kind":"Node","metadata":{"name":"n","uid":"n","labels":{"topology.kubernetes.io/zone":"z1"}}}"#;

fn plan(world: &World) -> Plan {
    EndpointSliceController.reconcile(&Key::new("a", "web"), world.view(), &context(), &mut TriggerTimes::default())
}

/// Carries out what a plan writes; uids follow from names.
fn carried_out(mut world: World, plan: &Plan) -> World {
    for operation in &plan.operations {
        match operation {
            Operation::Create { object, .. } | Operation::Update { object, .. } => {
                let mut object = object.clone();
                object["metadata"]["uid"] = object["metadata"]["name"].clone();
                world.put(object);
            }
            other => panic!("not carried out here: {other:?}"),
        }
    }
    world
}

fn written(plan: &Plan) -> &Value {
    match &plan.operations[..] {
        [Operation::Create { object, .. } | Operation::Update { object, .. }] => object,
        other => panic!("one write expected: {other:?}"),
    }
}

#[test]
fn pods_become_endpoints_of_one_slice() {
    let ending = r#","deletionTimestamp":"2026-01-01T00:05:00Z""#;
    let world = World::new()
        .with(NODE)
        .with(&service(""))
        .with(&pod("p1", "10.0.0.1", true, ""))
        .with(&pod("p2", "10.0.0.2", false, ""))
        .with(&pod("p3", "10.0.0.3", true, ending))
        .with(&pod("done", "10.0.0.4", true, "").replace("Running", "Succeeded"))
        .with(&pod("lost", "10.0.0.5", true, "").replace(r#""nodeName":"n""#, r#""nodeName":"gone""#))
        .with(&pod("other", "10.0.0.6", true, "").replace(r#""app":"web""#, r#""app":"db""#));
    let first = plan(&world);
    let slice = written(&first).clone();
    assert_eq!(
        slice["metadata"]["labels"],
        json!({"team": "x", "kubernetes.io/service-name": "web", "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io"})
    );
    assert_eq!(slice["metadata"]["ownerReferences"][0]["uid"], "s");
    assert_eq!(slice["metadata"]["annotations"][trigger_time::ANNOTATION], "2026-01-01T00:00:00Z");
    assert_eq!(slice["ports"], json!([{"name": "http", "port": 8080, "protocol": "TCP"}]));
    let states: Vec<_> = slice["endpoints"].as_array().unwrap().iter().map(|e| (e["addresses"][0].clone(), e["conditions"].clone())).collect();
    let conditions = |ready: bool, serving: bool, terminating: bool| json!({"ready": ready, "serving": serving, "terminating": terminating});
    assert_eq!(
        states,
        [
            (json!("10.0.0.1"), conditions(true, true, false)),
            (json!("10.0.0.2"), conditions(false, false, false)),
            (json!("10.0.0.3"), conditions(false, true, true)),
        ]
    );
    assert_eq!(slice["endpoints"][0]["zone"], "z1");
    assert_eq!(slice["endpoints"][0]["nodeName"], "n");
    assert_eq!(slice["endpoints"][0]["targetRef"], json!({"kind": "Pod", "namespace": "a", "name": "p1", "uid": "u-p1"}));

    let world = carried_out(world, &first);
    assert!(plan(&world).is_empty(), "what is right stays");
    let world = world.with(&pod("p2", "10.0.0.2", true, ""));
    let second = plan(&world);
    let slice = written(&second);
    assert_eq!(slice["endpoints"][1]["conditions"]["ready"], true);
    assert!(slice["metadata"]["resourceVersion"].is_string());
    assert!(plan(&carried_out(world, &second)).is_empty());
}

#[test]
fn a_service_without_pods_has_a_placeholder_that_is_then_filled() {
    let world = World::new().with(NODE).with(&service(""));
    let first = plan(&world);
    let name = written(&first)["metadata"]["name"].clone();
    assert_eq!((written(&first).get("endpoints"), written(&first).get("ports")), (None, None));
    let world = carried_out(world, &first);
    assert!(plan(&world).is_empty());
    let world = world.with(&pod("p", "10.0.0.1", true, ""));
    let second = plan(&world);
    assert_eq!(written(&second)["metadata"]["name"], name, "one write, no new slice");
    assert_eq!(written(&second)["ports"][0]["port"], 8080);
    let world = carried_out(world, &second).with(&pod("p", "10.0.0.1", true, "").replace("Running", "Failed"));
    let third = plan(&world);
    assert_eq!((&written(&third)["metadata"]["name"], &written(&third)["endpoints"]), (&name, &json!([])));
    assert!(plan(&carried_out(world, &third)).is_empty());
}

#[test]
fn large_services_have_several_slices() {
    let mut world = World::new().with(NODE).with(&service(""));
    for number in 0..205 {
        world = world.with(&pod(&format!("p{number:03}"), &format!("10.0.1.{number}"), true, ""));
    }
    let first = plan(&world);
    let sizes = |plan: &Plan| -> Vec<usize> {
        let slices = plan.operations.iter().map(|operation| match operation {
            Operation::Create { object, .. } => object["endpoints"].as_array().map_or(0, Vec::len),
            other => panic!("{other:?}"),
        });
        slices.collect()
    };
    assert_eq!(sizes(&first), [100, 100, 5]);
    assert!(plan(&carried_out(world, &first)).is_empty());
}

#[test]
fn each_family_has_slices_of_its_own() {
    let both = service("").replace(r#"["IPv4"]"#, r#"["IPv4","IPv6"]"#);
    let dual = pod("p", "10.0.0.1", true, "").replace(r#"[{"ip":"10.0.0.1"}]"#, r#"[{"ip":"10.0.0.1"},{"ip":"fd00:0::1"}]"#);
    let world = World::new().with(NODE).with(&both).with(&dual);
    let first = plan(&world);
    let families = first.operations.iter().map(|operation| match operation {
        Operation::Create { object, .. } => (object["addressType"].clone(), object["endpoints"][0]["addresses"].clone()),
        other => panic!("{other:?}"),
    });
    assert_eq!(families.collect::<Vec<_>>(), [(json!("IPv4"), json!(["10.0.0.1"])), (json!("IPv6"), json!(["fd00::1"]))]);
    let single = carried_out(world, &first).with(&service(""));
    assert!(matches!(&plan(&single).operations[..], [Operation::Delete { .. }]), "slices of a dropped family go");
}

#[test]
fn headless_services_are_labelled_and_need_no_ports() {
    let headless = service(r#","publishNotReadyAddresses":true"#)
        .replace(r#""clusterIP":"10.96.0.7""#, r#""clusterIP":"None""#)
        .replace(r#"[{"name":"http","port":80,"protocol":"TCP","targetPort":"web"}]"#, "[]");
    let named = pod("p", "10.0.0.1", false, "").replace(r#""nodeName":"n""#, r#""nodeName":"n","hostname":"h","subdomain":"web""#);
    let plan = plan(&World::new().with(NODE).with(&headless).with(&named));
    let slice = written(&plan);
    assert_eq!(slice["metadata"]["labels"]["service.kubernetes.io/headless"], "");
    assert_eq!(slice["ports"], json!([]));
    assert_eq!(slice["endpoints"][0]["hostname"], "h");
    assert_eq!(slice["endpoints"][0]["conditions"], json!({"ready": true, "serving": false, "terminating": false}));
}

#[test]
fn hints_follow_the_traffic_distribution() {
    let hints = |service: &str| {
        let plan = plan(&World::new().with(NODE).with(service).with(&pod("p", "10.0.0.1", true, "")));
        written(&plan)["endpoints"][0]["hints"].clone()
    };
    assert_eq!(hints(&service("")), Value::Null);
    assert_eq!(hints(&service(r#","trafficDistribution":"PreferSameZone""#)), json!({"forZones": [{"name": "z1"}]}));
    let by_node = json!({"forNodes": [{"name": "n"}], "forZones": [{"name": "z1"}]});
    assert_eq!(hints(&service(r#","trafficDistribution":"PreferSameNode""#)), by_node);
}

#[test]
fn services_of_others_are_left_alone() {
    for untouched in [service("").replace(r#""selector":{"app":"web"},"#, ""), service(r#","type":"ExternalName""#)] {
        assert!(plan(&World::new().with(&untouched)).is_empty());
    }
    let ending = service("").replace(r#""uid":"s""#, r#""uid":"s","deletionTimestamp":"2026-01-01T00:00:00Z""#);
    assert!(plan(&World::new().with(&ending)).is_empty(), "nothing is made for a service that goes");
}

/// A ready node that is named after its zone.
fn zone_node(zone: &str, cpu: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": zone, "uid": zone, "labels": {ZONE: zone}},
        "status": {"allocatable": {"cpu": cpu}, "conditions": [{"type": "Ready", "status": "True"}]}})
}

/// A Service in mode `Auto`, nodes `a`, `b` and `c` with these CPUs, and a ready pod on the node that each letter of `pods` names.
fn auto_world(cpus: &[&str], pods: &str) -> World {
    let annotated = r#""uid":"s","annotations":{"service.kubernetes.io/topology-mode":"Auto"}"#;
    let mut world = World::new().with(&service("").replace(r#""uid":"s""#, annotated));
    for (zone, cpu) in ["a", "b", "c"].into_iter().zip(cpus) {
        world.put(zone_node(zone, cpu));
    }
    for (number, node) in pods.chars().enumerate() {
        let pod = pod(&format!("p{number}"), &format!("10.0.0.{}", number + 10), true, "");
        world = world.with(&pod.replace(r#""nodeName":"n""#, &format!(r#""nodeName":"{node}""#)));
    }
    world
}

fn hinted_zones(plan: &Plan) -> String {
    let endpoints = written(plan)["endpoints"].as_array().map(Vec::as_slice).unwrap_or_default();
    endpoints.iter().filter_map(|endpoint| endpoint["hints"]["forZones"][0]["name"].as_str()).collect()
}

#[test]
fn auto_mode_divides_ready_endpoints_by_cpu() {
    for (cpus, pods, expected) in [
        (["4", "4"], "ba", "ba"),
        (["4", "4"], "aaaabbb", "aaaabbb"),
        (["4", "4"], "aaaaaaaaaaaa", "aaaaaabbbbbb"),
        (["1500m", "500m"], "aabb", "aaba"),
    ] {
        let unready = pod("unready", "10.0.0.1", false, "").replace(r#""nodeName":"n""#, r#""nodeName":"a""#);
        let world = auto_world(&cpus, pods).with(&unready);
        let first = plan(&world);
        assert_eq!(hinted_zones(&first), expected);
        assert_eq!(first.events[0].reason, "TopologyAwareHintsEnabled");
        assert!(plan(&carried_out(world, &first)).is_empty());
    }
}

#[test]
fn auto_mode_without_hints_reports_the_reason() {
    for (world, why) in [
        (auto_world(&["4"], "aa"), "fewer than two zones have ready nodes"),
        (auto_world(&["4", "4", "0"], "ab"), "node c has no zone label or no allocatable CPU"),
        (auto_world(&["4", "4"], "an").with(&NODE.replace("z1", "")), "a ready endpoint has no zone"),
        (auto_world(&["4", "4"], ""), "too few ready endpoints (0) to balance 2 zones; add replicas"),
        (auto_world(&["4", "4"], "aab"), "too few ready endpoints (3) to balance 2 zones; add replicas"),
    ] {
        let plan = plan(&world);
        assert_eq!(hinted_zones(&plan), "");
        assert_eq!(plan.events[0].reason, "TopologyAwareHintsDisabled");
        assert_eq!(plan.events[0].message, format!("No zone hints for IPv4: {why}"));
    }
}

#[test]
fn a_change_of_capacity_triggers_auto_services_and_a_heartbeat_does_not() {
    let triggered = |edit: fn(&mut Value)| -> Vec<Key> {
        let plain = service("").replace(r#""name":"web","namespace":"a","uid":"s""#, r#""name":"plain","namespace":"a","uid":"t""#);
        let mut world = auto_world(&["4", "4"], "ab").with(&plain);
        let old = world.view().record(&NODES, &Key::cluster("a")).cloned().unwrap();
        let mut node = zone_node("a", "4");
        edit(&mut node);
        world.put(node);
        let new = world.view().record(&NODES, &old.key).cloned();
        let change = ObjectChange { reference: old.reference(), old: Some(old), new };
        let triggers = EndpointSliceController.triggers().into_iter().filter(|trigger| trigger.resource == NODES);
        triggers.flat_map(|trigger| (trigger.keys)(world.view(), &change)).collect()
    };
    let web = [Key::new("a", "web")];
    assert!(triggered(|node| node["status"]["conditions"][0]["lastHeartbeatTime"] = json!("2026-01-01T00:05:00Z")).is_empty());
    assert_eq!(triggered(|node| node["status"]["conditions"][0]["status"] = json!("False")), web);
    assert_eq!(triggered(|node| node["status"]["allocatable"]["cpu"] = json!("8")), web);
    assert_eq!(triggered(|node| node["metadata"]["labels"]["node-role.kubernetes.io/control-plane"] = json!("")), web);
}

#[test]
fn a_slice_that_the_deletion_of_its_service_orphans_stays() {
    let mut slice = written(&plan(&World::new().with(&service("")))).clone();
    slice["metadata"]["uid"] = json!("slice");
    slice["metadata"]["ownerReferences"] = json!([]);
    let mut world = World::new().with(&service("").replace(r#""uid":"s""#, r#""uid":"s","deletionTimestamp":"2026-01-01T00:00:00Z""#));
    world.put(slice);
    assert!(plan(&world).operations.is_empty());
}

#[test]
fn an_orphaned_placeholder_stays_until_there_are_endpoints() {
    let mut world = World::new().with(NODE).with(&service(""));
    let mut slice = written(&plan(&world)).clone();
    slice["metadata"]["uid"] = json!("slice");
    slice["metadata"]["ownerReferences"] = json!([]);
    world.put(slice);
    assert!(plan(&world).operations.is_empty());
    let operations = plan(&world.with(&pod("p1", "10.0.0.1", true, ""))).operations;
    assert!(matches!(operations[..], [Operation::Create { .. }, Operation::Delete { .. }]), "{operations:?}");
}

#[test]
fn a_relabelled_placeholder_gets_no_empty_lists() {
    let world = World::new().with(&service(""));
    let first = plan(&world);
    let relabelled = plan(&carried_out(world, &first).with(&service("").replace(r#""team":"x""#, r#""team":"y""#)));
    let slice = written(&relabelled);
    assert_eq!((&slice["metadata"]["labels"]["team"], slice.get("endpoints"), slice.get("ports")), (&json!("y"), None, None));
}

#[test]
fn cut_plan_keeps_the_slices_whose_endpoints_have_no_new_place_yet() {
    let with_pods = |world: World, port: fn(usize) -> usize| {
        (1..=3).fold(world, |world, n| world.with(&pod(&format!("p{n}"), &format!("10.0.0.{n}"), true, "").replace("8080", &port(n).to_string())))
    };
    let world = with_pods(World::new().with(NODE).with(&service("")), |n| n);
    let first = plan(&world);
    let world = with_pods(carried_out(world, &first), |n| 10 + n.min(2));
    let mut view = world.view().clone();
    view.budget.bytes = 1;
    let cut = EndpointSliceController.reconcile(&Key::new("a", "web"), &view, &context(), &mut TriggerTimes::default());
    assert!(cut.is_cut && matches!(cut.operations[..], [Operation::Update { .. }]), "{cut:?}");
    assert!(matches!(plan(&world).operations[..], [Operation::Update { .. }, Operation::Update { .. }, Operation::Delete { .. }]));
}

#[test]
fn pods_with_a_number_each_for_many_ports_get_their_slices_one_budget_at_a_time() {
    let mut object: Value = serde_json::from_str(&service("")).unwrap();
    let ports: Vec<Value> = (1..=2000).map(|n| json!({"name": format!("p{n}"), "port": n, "targetPort": "web"})).collect();
    object["spec"]["ports"] = json!(ports);
    let mut world = World::new().with(NODE).with(&object.to_string());
    for n in 1..=200 {
        world = world.with(&pod(&format!("p{n}"), &format!("10.0.0.{n}"), true, "").replace("8080", &n.to_string()));
    }
    for n in 1..=2 {
        let cut = plan(&world);
        let slice = written(&cut);
        assert!(cut.is_cut);
        assert_eq!(slice["ports"][1999], json!({"name": "p2000", "port": n, "protocol": "TCP"}));
        assert_eq!(slice["endpoints"][0]["addresses"], json!([format!("10.0.0.{n}")]));
        world = carried_out(world, &cut);
    }
}

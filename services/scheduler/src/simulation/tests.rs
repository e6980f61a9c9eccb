use super::*;
use crate::testing::{pod_value, sized};

fn node(name: &str, cpu: &str) -> Node {
    let mut node = sized(cpu, "8Gi", "10");
    node["metadata"] = json!({"name": name, "labels": {"kubernetes.io/hostname": name}});
    serde_json::from_value(node).unwrap()
}

fn add_pod(simulation: &mut Simulation, name: &str, cpu: &str, mut spec: Value) {
    spec["containers"] = json!([{"name": "c", "resources": {"requests": {"cpu": cpu}}}]);
    let pod = pod_value(name, json!({"metadata": {"labels": {"app": "a"}}, "spec": spec}));
    simulation.load(&Input::of::<Pod>(), &pod);
}

fn names(pods: &[Arc<Pod>]) -> Vec<&str> {
    pods.iter().filter_map(|pod| pod.metadata.name.as_deref()).collect()
}

#[test]
fn pending_pods_fill_templates_one_after_the_other() {
    let mut simulation = Simulation::default();
    simulation.insert(&node("real", "2"));
    add_pod(&mut simulation, "running", "2", json!({"nodeName": "real"}));
    add_pod(&mut simulation, "a", "2", json!({}));
    add_pod(&mut simulation, "b", "2", json!({}));
    add_pod(&mut simulation, "urgent", "2", json!({"priority": 5}));
    add_pod(&mut simulation, "gated", "2", json!({"schedulingGates": [{"name": "g"}]}));
    let pending = simulation.pending();
    assert_eq!(names(&pending), ["urgent", "a", "b"]);

    simulation.add_node(&node("new", "4"), Some("real"));
    let nodes = ["real", "new"];
    assert_eq!(&*simulation.check(&pending[2], &nodes).unwrap(), "new");
    assert_eq!(&*simulation.place(&pending[0], &nodes).unwrap(), "new");
    assert_eq!(&*simulation.place(&pending[1], &nodes).unwrap(), "new");
    assert_eq!(
        simulation.place(&pending[2], &nodes).unwrap_err().to_string(),
        "pod default/b does not fit: 0/2 nodes are available: 2 Insufficient cpu."
    );
    assert_eq!(names(&simulation.pending()), ["b"]);
}

#[test]
fn anti_affinity_counts_pods_placed_earlier() {
    let mut simulation = Simulation::default();
    let term = json!({
        "labelSelector": {"matchLabels": {"app": "a"}},
        "topologyKey": "kubernetes.io/hostname",
    });
    let apart = json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}});
    for name in ["a", "b"] {
        add_pod(&mut simulation, name, "1", json!({"affinity": apart}));
        simulation.add_node(&node(name, "4"), None);
    }
    for pod in simulation.pending() {
        let node = simulation.place(&pod, &["a", "b"]).unwrap();
        assert_eq!(Some(&*node), pod.metadata.name.as_deref());
    }
}

#[test]
fn drains_add_up_and_a_failed_drain_changes_nothing() {
    let mut simulation = Simulation::default();
    let nodes = ["a", "b", "c"];
    for name in nodes {
        simulation.insert(&node(name, "5"));
    }
    for (name, cpu, node) in [("a1", "2", "a"), ("b1", "1", "b"), ("b2", "1", "b"), ("c1", "2", "c")] {
        add_pod(&mut simulation, name, cpu, json!({"nodeName": node}));
    }
    let moved = simulation.drain("a", &["c"], |_| true).unwrap();
    assert_eq!(moved, [Move { pod: Key::new("default", "a1"), node: "c".into() }]);

    let unfit = simulation.drain("b", &nodes, |_| true).unwrap_err();
    assert_eq!(unfit.pod, Key::new("default", "b2"));
    assert_eq!(unfit.message, "0/1 nodes are available: 1 Insufficient cpu.");
    simulation.engine.snapshot.check();

    let only_b2 = |pod: &Pod| pod.metadata.name.as_deref() == Some("b2");
    assert_eq!(simulation.drain("b", &nodes, only_b2).unwrap().len(), 1);
    assert_eq!(simulation.nodes(), [Arc::from("c")]);
}

//! Node groups of the provider `local` that scale themselves, are scaled through cluster-autoscaler's protocol, and recover. Needs root.
#![cfg(test)]

mod externalgrpc;
mod last_copy;
mod recovery;

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_tests::images::{self, BUSYBOX};
use wheelhouse_tests::{Kubectl, Options, Service, Tenant, can_run, holds, until};

/// Everything here takes seconds on an idle machine.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A cluster `demo` with the node group `workers`.
struct Demo {
    tenant: Tenant,
    kubectl: Kubectl,
    service: Service,
}

impl Demo {
    fn start(group_flags: &str) -> Self {
        // The machine that runs the tests may be fuller than a node should be.
        let environment = vec![("WHEELHOUSE_NODE_DISK_RESERVE", "1".to_owned())];
        let service = Service::start_with(Options { environment, ..Options::default() });
        let folder = service.data().join("nodes/images");
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(folder.join("busybox.tar"), images::busybox()).unwrap();
        let tenant = service.tenant("scaling");
        tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
        let demo = Self { kubectl: tenant.kubectl("demo"), tenant, service };
        demo.run(&format!("node-group create demo workers --provider local {group_flags}"));
        demo
    }

    fn run(&self, command: &str) -> Value {
        self.tenant.json(command)
    }

    fn group(&self) -> Value {
        self.run("node-group get demo workers")
    }

    fn list(&self, what: &[&str]) -> Vec<Value> {
        self.kubectl.object(what)["items"].as_array().cloned().unwrap_or_default()
    }

    fn await_nodes(&self, count: usize) -> Vec<Value> {
        until(&format!("there are {count} nodes"), TIMEOUT, || Some(self.list(&["nodes"])).filter(|nodes| nodes.len() == count))
    }

    fn await_ready_pods(&self, count: usize) {
        let is_ready = |pod: &&Value| holds(pod, "Ready") && pod["metadata"]["deletionTimestamp"].is_null();
        until(&format!("{count} pods are ready"), TIMEOUT, || (self.list(&["pods"]).iter().filter(is_ready).count() == count).then_some(()));
    }

    /// The message of the first event with this reason.
    fn await_event(&self, reason: &str) -> String {
        let events = || self.list(&["events", &format!("--field-selector=reason={reason}")]);
        until(&format!("there is a {reason} event"), TIMEOUT, || Some(events().first()?["message"].as_str()?.to_owned()))
    }

    /// Creates the Deployment `web`. `spec` is added to its pods' spec, and `container` to their container.
    fn deploy(&self, replicas: u32, mut spec: Value, mut container: Value) {
        container["name"] = json!("web");
        container["image"] = json!(BUSYBOX);
        container["command"] = json!(["sleep", "1000000"]);
        spec["containers"] = json!([container]);
        spec["terminationGracePeriodSeconds"] = json!(0);
        let template = json!({"metadata": {"labels": {"app": "web"}}, "spec": spec});
        let spec = json!({"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": template});
        self.kubectl.apply(&json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}));
    }
}

#[test]
fn a_group_follows_its_pods_from_zero_and_back() {
    if !can_run() {
        return;
    }
    let demo = Demo::start("--desired 0 --max 3 --autoscaling --scale-down-delay 2s");
    pending_pods_add_nodes(&demo);
    nodes_have_a_provider_id_and_topology(&demo);
    an_unneeded_node_is_removed(&demo);

    let pinned = demo.run("node-group scale demo workers --desired 1");
    assert_eq!(pinned["autoscaling"], false, "a size that a user sets stays");
    externalgrpc::cluster_autoscaler_sees_and_resizes_the_group(&demo);
}

fn pending_pods_add_nodes(demo: &Demo) {
    let started = Instant::now();
    // The host port allows one pod on each node.
    let zone = json!({"nodeSelector": {"topology.kubernetes.io/zone": "local"}});
    demo.deploy(2, zone, json!({"ports": [{"containerPort": 80, "hostPort": 8080}]}));
    let message = demo.await_event("TriggeredScaleUp");
    eprintln!("after {:?}: {message}", started.elapsed());
    assert!(message.starts_with("node group workers grows from 0 to "), "{message}");
    demo.await_ready_pods(2);
    assert_eq!(demo.group()["desired"], 2, "the machines that were coming were counted");
}

fn nodes_have_a_provider_id_and_topology(demo: &Demo) {
    for node in demo.await_nodes(2) {
        assert!(node["spec"]["providerID"].as_str().unwrap().starts_with("wheelhouse-local:///workers-"), "{node}");
        assert!(!node["spec"].to_string().contains("uninitialized"), "{node}");
        for label in ["topology.kubernetes.io/zone", "topology.kubernetes.io/region", "node.kubernetes.io/instance-type"] {
            assert_eq!(node["metadata"]["labels"][label], "local", "{label}");
        }
    }
}

fn an_unneeded_node_is_removed(demo: &Demo) {
    demo.kubectl.run(&["scale", "deployment/web", "--replicas=1"]).ok();
    let message = demo.await_event("ScaleDown");
    assert!(message.contains("from node group workers after it was unneeded for 2 s"), "{message}");
    demo.await_nodes(1);
    demo.await_ready_pods(1);
}

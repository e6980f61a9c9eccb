//! Workloads that ask for far more pods than their quota allows.

use serde_json::{Value, json};
use wheelhouse_tests::{Kubectl, observe};

use super::world::{World, create};

/// About ten seconds, in which the controller retries its refused plan ten times.
const WRITES: u64 = 40;

#[test]
fn statefulset_of_a_million_harms_no_neighbour_and_scales_back() {
    let world = World::start(300);
    let cluster = with_quota_of_ten_pods(&world);
    let container = json!({"name": "db", "image": "db", "command": ["sh", "-c", "true;".repeat(4400)]});
    let template = json!({"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [container]}});
    let spec = json!({"replicas": 3, "podManagementPolicy": "Parallel", "selector": {"matchLabels": {"app": "db"}}, "template": template});
    create(&cluster, &json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}));
    world.until("the set has its pods", || pods(&cluster).len() == 3);

    for replicas in [1_000_000, i32::MAX] {
        cluster.run(&["scale", "statefulset", "db", &format!("--replicas={replicas}")]).ok();
        world.until("the quota is full", || pods(&cluster).len() == 10);
        world.until_neighbour_writes(WRITES / 2);
    }

    cluster.run(&["scale", "statefulset", "db", "--replicas=3"]).ok();
    world.until("three pods remain", || pods(&cluster) == ["db-0", "db-1", "db-2"]);
    world.until_neighbour_writes(1);
}

#[test]
fn thirty_waiting_jobs_harm_no_neighbour_and_scale_back() {
    let world = World::start(400);
    let cluster = with_quota_of_ten_pods(&world);
    let variable =
        |number| json!({"name": format!("V{number}"), "valueFrom": {"configMapKeyRef": {"name": "settings", "key": format!("k{number}")}}});
    let pod = json!({"restartPolicy": "Never", "containers": [{"name": "work", "image": "work", "env": (0..60).map(variable).collect::<Value>()}]});
    let job = |number: u32| {
        let metadata = json!({"name": format!("job{number}"), "labels": {"kept": (number == 0).to_string()}});
        json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": {"parallelism": 500, "completions": 500, "template": {"spec": pod}}})
    };
    create(&cluster, &json!({"apiVersion": "v1", "kind": "List", "items": (0..30).map(job).collect::<Value>()}));
    world.until("the quota is full", || pods(&cluster).len() == 10);
    world.until_neighbour_writes(WRITES);

    let is_kept = |pod: &String| pod.starts_with("job0-");
    cluster.run(&["delete", "jobs", "--selector=kept=false", "--wait=false"]).ok();
    world.until("the other Jobs' pods are deleted", || pods(&cluster).iter().all(is_kept));
    cluster.run(&["patch", "job", "job0", "--type=merge", "--patch", r#"{"spec": {"parallelism": 3}}"#]).ok();
    world.until("three pods remain", || pods(&cluster).len() == 3);
    world.until_neighbour_writes(1);
}

fn with_quota_of_ten_pods(world: &World) -> Kubectl {
    let cluster = world.service.tenant("busy").create_cluster("busy");
    cluster.run(&["create", "quota", "pods", "--hard=pods=10"]).ok();
    world.until("the quota is counted", || cluster.object(&["quota", "pods"])["status"]["used"].is_object());
    cluster
}

/// Their names, in order.
fn pods(cluster: &Kubectl) -> Vec<String> {
    let list = cluster.object(&["pods"]);
    let names = list["items"].as_array().into_iter().flatten().filter_map(|pod| pod["metadata"]["name"].as_str());
    let names: Vec<String> = names.map(str::to_owned).collect();
    observe(|| format!("{names:?}"));
    names
}

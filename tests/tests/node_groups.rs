//! Node groups of the provider local, from a tenant's command to nodes that run its pods, and back to nothing. Needs root and what `node.rs` needs.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_tests::images::{self, BUSYBOX};
use wheelhouse_tests::workload::pod;
use wheelhouse_tests::{Kubectl, Options, Process, Service, Tenant, can_run, fetch, holds, until};

/// Everything asked for here takes seconds on an idle machine.
const SOON: Duration = Duration::from_secs(90);

#[test]
fn nodes_come_and_go_by_a_number() {
    if !can_run() {
        return;
    }
    // The machine that tests run on may be fuller than a node should be.
    let environment = vec![("WHEELHOUSE_NODE_DISK_RESERVE", "1".to_owned())];
    let mut service = Service::start_with(Options { environment, ..Options::default() });
    let folder = service.data().join("nodes");
    std::fs::create_dir_all(folder.join("images")).expect("a folder for images");
    std::fs::write(folder.join("images/busybox.tar"), images::busybox()).expect("the image is written");
    let tenant = service.tenant("groups");
    tenant.run(&["cluster", "create", "demo", "--wait=120s"]).ok();
    let kubectl = tenant.kubectl("demo");

    let started = Instant::now();
    let group =
        ["node-group", "create", "demo", "workers", "--provider", "local", "--desired", "2", "--max", "3", "--labels", "tier=web", "--wait=90s"];
    tenant.run(&group).ok();
    eprintln!("two nodes: {:?}", started.elapsed());
    assert_eq!(ready(&kubectl), names(&["workers-1", "workers-2"]));
    let node = kubectl.object(&["node", "workers-1"]);
    assert_eq!((&node["metadata"]["labels"]["tier"], &node["metadata"]["labels"]["wheelhouse.dev/node-group"]), (&json!("web"), &json!("workers")));
    pods_run_on_both(&kubectl);
    a_load_balancer_answers_without_any_setting(&kubectl);

    let kept = a_node_that_goes_is_emptied_first(&tenant, &kubectl);
    let tokens = || tenant.run(&["node-token", "list", "demo", "-o", "name"]).ok();
    tenant.run(&["node-token", "revoke", "demo", tokens().trim()]).ok();
    tenant.run(&["node-group", "scale", "demo", "workers", "--desired", "3", "--wait=90s"]).ok();
    assert_eq!(tokens().lines().count(), 1, "the group has replaced its revoked token");
    assert_eq!(ready(&kubectl), names(&[&kept, "workers-3", "workers-4"]), "a number is never given twice");
    nodes_outlive_their_controller(&service, &kubectl);
    a_service_that_starts_again_has_its_nodes(&mut service, &kubectl);

    the_last_pods_have_nowhere_to_go(&tenant, &kubectl);
    assert_eq!(kubectl.object(&["nodes"])["items"], json!([]));
    assert_eq!(tokens().trim(), "", "the token goes with its group");
    assert_eq!(left_by(&folder), [] as [String; 0]);
    let number = std::fs::read_to_string(folder.join("network")).expect("the machines had a network");
    let has_link = || Command::new("ip").args(["link", "show", &format!("whlocal{}", number.trim())]).output().expect("ip runs").status.success();
    assert!(has_link());
    service.stop();
    assert!(!has_link(), "the link goes with the service");
}

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// Nodes that are ready and take pods.
fn ready(kubectl: &Kubectl) -> BTreeSet<String> {
    let nodes = kubectl.object(&["nodes"]);
    let ready = nodes["items"].as_array().into_iter().flatten().filter(|node| holds(node, "Ready") && node["spec"]["unschedulable"].is_null());
    ready.filter_map(|node| node["metadata"]["name"].as_str().map(str::to_owned)).collect()
}

/// Nodes of the Deployment's pods that are ready; several of one node count once.
fn homes(kubectl: &Kubectl) -> Vec<String> {
    let pods = kubectl.object(&["pods", "-l", "app=web"]);
    let ready = pods["items"].as_array().into_iter().flatten().filter(|pod| pod["metadata"]["deletionTimestamp"].is_null() && holds(pod, "Ready"));
    ready.filter_map(|pod| pod["spec"]["nodeName"].as_str().map(str::to_owned)).collect()
}

/// Four, of which three must always be there.
fn pods_run_on_both(kubectl: &Kubectl) {
    let container = json!({"name": "web", "image": BUSYBOX, "command": ["sleep", "1000000"]});
    let template = json!({"metadata": {"labels": {"app": "web"}}, "spec": {"terminationGracePeriodSeconds": 0, "containers": [container]}});
    let selector = json!({"matchLabels": {"app": "web"}});
    let spec = json!({"replicas": 4, "selector": selector, "template": template});
    kubectl.apply(&json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}));
    let budget = json!({"minAvailable": 3, "selector": selector});
    kubectl.apply(&json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "spec": budget}));
    let homes = until("four pods run", SOON, || Some(homes(kubectl)).filter(|homes| homes.len() == 4));
    assert_eq!(homes.into_iter().collect::<BTreeSet<_>>().len(), 2, "they are spread");
}

fn a_load_balancer_answers_without_any_setting(kubectl: &Kubectl) {
    kubectl.apply(&pod("public", "echo hello > /index.html; busybox httpd -f -p 8080 -h /"));
    kubectl.run(&["expose", "pod", "public", "--type=LoadBalancer", "--port=80", "--target-port=8080"]).ok();
    let address = || kubectl.object(&["service", "public"])["status"]["loadBalancer"]["ingress"][0]["ip"].as_str().map(str::to_owned);
    let address = until("the Service has an address", SOON, address);
    assert!(address.starts_with("198.18.") && address.ends_with(".192"), "{address}");
    until("it answers", SOON, || fetch(&format!("{address}:80"), "/").ok().filter(|page| page.contains("hello")));
    kubectl.run(&["delete", "pod/public", "service/public"]).ok();
}

/// Answers the node that stays.
fn a_node_that_goes_is_emptied_first(tenant: &Tenant, kubectl: &Kubectl) -> String {
    let mut fewest = 4;
    tenant.run(&["node-group", "scale", "demo", "workers", "--desired", "1"]).ok();
    let kept = until("one node is left", SOON, || {
        fewest = fewest.min(homes(kubectl).len());
        let all: Vec<Value> = kubectl.object(&["nodes"])["items"].as_array().cloned().unwrap_or_default();
        (all.len() == 1).then(|| all[0]["metadata"]["name"].as_str().unwrap_or_default().to_owned())
    });
    assert!(fewest >= 3, "the budget held: {fewest} of 4 were there at least");
    let homes = until("all pods have moved", SOON, || Some(homes(kubectl)).filter(|homes| homes.len() == 4));
    assert!(homes.iter().all(|home| *home == kept), "{homes:?}");
    kept
}

fn nodes_outlive_their_controller(service: &Service, kubectl: &Kubectl) {
    let (nodes, boots) = (ready(kubectl), first_processes(&service.data().join("nodes")));
    assert_eq!(boots.len(), 3);
    let controller = || Process::of_nodes(&service.data());
    let old = controller().expect("it runs");
    old.signal("KILL").expect("it takes a signal");
    until("another one runs", SOON, || controller().filter(|new| *new != old));
    until("it has looked", SOON, || {
        let lease = service.operator().object(&["lease", "-n", "wheelhouse-system", "node-groups-local"]);
        (lease["spec"]["leaseTransitions"] == 1).then_some(())
    });
    assert_eq!((ready(kubectl), first_processes(&service.data().join("nodes"))), (nodes, boots), "nothing was started anew");
}

fn a_service_that_starts_again_has_its_nodes(service: &mut Service, kubectl: &Kubectl) {
    let (nodes, folder) = (ready(kubectl), service.data().join("nodes"));
    let ids = |kubectl: &Kubectl| -> BTreeSet<String> {
        let nodes = kubectl.object(&["nodes"]);
        nodes["items"].as_array().into_iter().flatten().filter_map(|node| node["metadata"]["uid"].as_str().map(str::to_owned)).collect()
    };
    let before = ids(kubectl);
    service.stop();
    assert!(first_processes(&folder).is_empty(), "nothing runs on without the service");
    service.up();
    until("the nodes are back", SOON, || (first_processes(&folder).len() == 3 && ready(kubectl) == nodes).then_some(()));
    assert_eq!(ids(kubectl), before, "they are the same");
    until("their pods run", SOON, || (homes(kubectl).len() == 4).then_some(()));
}

/// A budget holds up the deletion of the group, which says so, until somebody takes it away.
fn the_last_pods_have_nowhere_to_go(tenant: &Tenant, kubectl: &Kubectl) {
    tenant.run(&["node-group", "delete", "demo", "workers", "--yes"]).ok();
    let get = || tenant.run(&["node-group", "get", "demo", "workers"]);
    until("the tenant is told what is waited for", SOON, || get().out.contains("BlockedByDisruptionBudget").then_some(()));
    assert!(!kubectl.object(&["nodes"])["items"].as_array().is_none_or(Vec::is_empty), "the pods have their node");
    kubectl.run(&["delete", "poddisruptionbudget", "web"]).ok();
    until("the group is gone", SOON, || (get().code == 3).then_some(()));
}

/// The machines' first processes.
fn first_processes(folder: &Path) -> BTreeSet<String> {
    let machines = std::fs::read_dir(folder.join("machines")).into_iter().flatten().flatten();
    let ids = machines.filter_map(|machine| std::fs::read_to_string(machine.path().join("pid")).ok());
    ids.map(|id| id.trim().to_owned()).filter(|id| Path::new("/proc").join(id).exists()).collect()
}

/// Whatever is still there of machines that are gone: folders, processes, network namespaces, cgroups. One line each.
fn left_by(folder: &Path) -> Vec<String> {
    let inside = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path()).collect::<Vec<_>>();
    let text = folder.join("machines").display().to_string();
    let processes = inside(Path::new("/proc")).into_iter().filter(|process| {
        let line = std::fs::read(process.join("cmdline")).unwrap_or_default();
        String::from_utf8_lossy(&line).contains(&text)
    });
    let of_workers = |path: &std::path::PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().contains("workers-"));
    let cgroups = inside(Path::new("/sys/fs/cgroup")).into_iter().flat_map(|hierarchy| inside(&hierarchy));
    let named = inside(Path::new("/run/netns")).into_iter().chain(cgroups).filter(of_workers);
    let files = ["machines", "gone", "templates"].into_iter().flat_map(|name| inside(&folder.join(name)));
    processes.chain(named).chain(files).map(|path| path.display().to_string()).collect()
}

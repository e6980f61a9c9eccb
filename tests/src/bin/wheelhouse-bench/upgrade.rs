//! Upgrades and rollbacks of a cluster with nodes, objects, a writer and watches. Needs root, for the nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::{StreamExt, TryStreamExt};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::Client;
use wheelhouse_tests::workload::{self, Cluster};
use wheelhouse_tests::{Lan, Options, Service, Traffic, Vm, can_run};

use crate::account::{Account, Way};
use crate::figure::Figure;

const NAME: &str = "upgraded";
const NODES: usize = 3;
const PODS: usize = 9;
const OBJECTS: usize = 10_000;
const WATCHES: usize = 100;

/// Requests at once while the objects are created.
const CREATORS: usize = 32;

/// After each step, for the controllers and the nodes to act on it.
const SETTLE: Duration = Duration::from_secs(5);

/// After the last step. Nodes read the minor once a minute, and the leader looks again a minute after a rollback.
const LAST_SETTLE: Duration = Duration::from_secs(70);

const STEPS: [(Way, &str); 5] = [
    (Way::Up, "upgrade_1_35_to_1_36"),
    (Way::Back, "rollback_1_36_to_1_35"),
    (Way::Up, "second_upgrade_1_35_to_1_36"),
    (Way::Up, "upgrade_1_36_to_1_37"),
    (Way::Back, "rollback_1_37_to_1_36"),
];

pub fn run(runtime: &Runtime) -> Result<()> {
    let Some(lan) = can_run().then(Lan::new) else { return Ok(()) };
    let service = Service::start_with(Options { address: Some(lan.host()), ..Options::default() });
    let account = Account::sign_up(&service, "bench")?;
    account.time(&["cluster", "create", NAME, "--version=v1.35", "--wait=2m"])?;
    let cluster = Cluster { kubectl: account.kubectl(NAME), join_command: runtime.block_on(account.join_command(NAME))?, service, lan };
    let _nodes: Vec<Vm> = (1..=NODES).map(|number| cluster.add_node(&format!("vm-{number}"))).collect();
    cluster.create(&deployment("web", PODS));
    cluster.run("rollout status deployment/web --timeout=120s");
    let kubeconfig = cluster.kubectl.kubeconfig();
    runtime.block_on(fill(&wheelhouse_client::kubeconfig::client(&kubeconfig)?))?;

    let first = containers(&cluster);
    let mut seen = first.clone();
    let mut traffic = runtime.block_on(Traffic::start(&kubeconfig, WATCHES))?;
    for (round, (way, name)) in STEPS.into_iter().enumerate() {
        let (check, switch) = runtime.block_on(account.change_version(NAME, way)).context(name)?;
        Figure::time(format!("{name}_check"), check).print();
        Figure::time(format!("{name}_after_check"), switch).target("<= 1000").print();
        // A write gives the template the new minor's defaults, which must not start a rollout.
        cluster.run(&format!("annotate deployment/web --overwrite round={round}"));
        runtime.block_on(async { tokio::time::sleep(if round + 1 == STEPS.len() { LAST_SETTLE } else { SETTLE }).await });
        seen.extend(containers(&cluster));
    }
    let faults = runtime.block_on(traffic.faults());
    Figure::new("upgrade_writes", traffic.writes() as f64, "requests").print();
    for (name, unit, found) in [("failed_requests", "requests", faults.failed_requests), ("broken_watches", "watches", faults.broken_watches)] {
        Figure::new(format!("upgrade_{name}"), found.len() as f64, unit).target("0").note(found.first().cloned()).print();
    }
    Figure::new("upgrade_new_pods", (seen.len() - first.len()) as f64, "pods, or restarts of their containers").target("0").print();
    Ok(())
}

fn deployment(name: &str, replicas: usize) -> Value {
    let (labels, spec) = (json!({"app": name}), workload::pod(name, "exec sleep 100000")["spec"].take());
    let spec = json!({"replicas": replicas, "selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}});
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec})
}

/// One object in ten is a Deployment without pods, which the check validates and the restarted controllers reconcile.
async fn fill(client: &Client) -> Result<()> {
    let create = |number: usize| async move {
        let name = format!("object-{number}");
        let (group, plural, object) = if number.is_multiple_of(10) {
            ("apps", "deployments", deployment(&name, 0))
        } else {
            ("", "configmaps", json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": {"value": "x".repeat(1024)}}))
        };
        client.api(group, "v1", plural, "default").create::<Value>(&object).await.map(drop).context("creating an object")
    };
    futures::stream::iter(0..OBJECTS).map(create).buffer_unordered(CREATORS).try_collect().await
}

/// The uid of each pod, with the id of its container.
fn containers(cluster: &Cluster) -> BTreeSet<String> {
    let pods = cluster.kubectl.object(&["pods"]);
    let identity = |pod: &Value| format!("{} {}", pod["metadata"]["uid"], pod["status"]["containerStatuses"][0]["containerID"]);
    pods["items"].as_array().into_iter().flatten().map(identity).collect()
}

//! Starts and deletes pods on one node, and times both as a watcher of the API sees them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use wheelhouse_client::ListOptions;
use wheelhouse_client::informer::{Change, Resource, follow};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tests::images::BUSYBOX;

use super::contender::Contender;
use super::{LIMIT, LOOK};

const PODS_PER_SECOND: u32 = 10;
const RESOURCE: Resource = Resource { group: "", version: "v1", plural: "pods" };

pub fn name(number: usize) -> String {
    format!("pod-{number}")
}

/// Creates the pods with these numbers at a steady rate. Returns each one's time from creation to Running.
pub async fn start(node: &Contender, numbers: Range<usize>) -> Result<Vec<Duration>> {
    let (sender, mut changes) = mpsc::channel(numbers.len());
    let watching = tokio::spawn(follow::<Pod>(node.client.clone(), RESOURCE, ListOptions::default(), sender));
    changes.recv().await.context("the watch ended before its first list")?;
    let names: Vec<String> = numbers.map(name).collect();
    let create = async {
        let mut created = Vec::new();
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / PODS_PER_SECOND);
        for name in &names {
            ticks.tick().await;
            created.push(Instant::now());
            node.client.api("", "v1", "pods", "default").create::<Value>(&pod(name, &node.vm.name)).await?;
        }
        anyhow::Ok(created)
    };
    let observe = async {
        let mut running = BTreeMap::new();
        let deadline = tokio::time::Instant::now() + LIMIT;
        while running.len() < names.len() {
            let change = tokio::time::timeout_at(deadline, changes.recv()).await;
            let seen = match change.with_context(|| format!("{} of {} pods run", running.len(), names.len()))?.context("the watch ended")? {
                Change::Listed(pods) => pods,
                Change::Stored(pod) => vec![pod],
                Change::Deleted(_) => Vec::new(),
            };
            for name in seen.into_iter().filter(is_running).filter_map(|pod| pod.metadata.name).filter(|name| names.contains(name)) {
                running.entry(name).or_insert_with(Instant::now);
            }
        }
        anyhow::Ok(running)
    };
    let result = tokio::try_join!(create, observe);
    watching.abort();
    let (created, running) = result?;
    Ok(names.iter().zip(created).map(|(name, at)| running[name].duration_since(at)).collect())
}

/// Deletes the first `count` pods, which must be all there are. Returns the time until they are gone.
pub async fn delete(node: &Contender, count: usize) -> Result<Duration> {
    let pods = node.client.api("", "v1", "pods", "default");
    let started = Instant::now();
    for number in 0..count {
        pods.delete(&name(number), &DeleteOptions::default()).await?;
    }
    while !pods.items::<Value>(&ListOptions::default()).await?.is_empty() {
        ensure!(started.elapsed() < LIMIT, "pods are not gone within {LIMIT:?}");
        tokio::time::sleep(LOOK).await;
    }
    Ok(started.elapsed())
}

fn is_running(pod: &Pod) -> bool {
    pod.status.as_ref().is_some_and(|status| status.phase.as_deref() == Some("Running"))
}

fn pod(name: &str, node: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"}, "spec": {
        "nodeSelector": {"kubernetes.io/hostname": node}, "terminationGracePeriodSeconds": 1,
        "containers": [{"name": "c", "image": BUSYBOX, "command": ["/bin/sleep", "100000"]}]}})
}

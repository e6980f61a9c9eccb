//! The time of a scrape of all replicas of a hibernated cluster, and the Raft groups that it wakes. `SCRAPE_CLUSTERS` sets the number of clusters.
//!
//! Each replica caches its answer for 5 s, so each is asked only once.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use bytes::Bytes;
use http::Method;
use http_body_util::BodyExt;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::Client;

use super::{pause, replica_client, size, start};
use crate::account::{Account, Operator};
use crate::figure::{Figure, percentile};
use crate::idle::wakeups;

/// Listed on each replica, which gives it series and opens the connection.
const RESOURCES: [&str; 8] = ["configmaps", "endpoints", "events", "namespaces", "nodes", "pods", "serviceaccounts", "services"];

/// The leader has stored the last events and its checkpoint by then, and the clusters hibernate.
const SETTLE: Duration = Duration::from_secs(22);

pub fn run(runtime: &Runtime) -> Result<()> {
    let names: Vec<_> = (0..size("SCRAPE_CLUSTERS", 5)?).map(|number| format!("scraped-{number}")).collect();
    // The heartbeats keep the system cluster awake, so its wake-ups do not count.
    let service = start(vec![("WHEELHOUSE_PARK_AFTER_SECONDS", "4".to_owned()), ("WHEELHOUSE_HEARTBEAT_SECONDS", "2".to_owned())]);
    let account = Account::sign_up(&service, "bench")?;
    runtime.block_on(Operator::of(&service)?.lift_quotas())?;
    runtime.block_on(account.create_at_once(&names))?;
    let mut clients = Vec::new();
    for kubeconfig in names.iter().map(|name| account.kubectl(name).kubeconfig()) {
        for replica in 1..=3 {
            let client = replica_client(&kubeconfig, replica)?;
            for resource in RESOURCES {
                runtime.block_on(client.read::<Value>(&format!("/api/v1/{resource}")))?;
            }
            clients.push(client);
        }
    }
    pause(runtime, SETTLE);

    let (before, mut times, mut bytes) = (wakeups(&service), Vec::new(), 0);
    for client in &clients {
        let started = Instant::now();
        bytes = runtime.block_on(scrape(client))?;
        times.push(started.elapsed());
    }
    let after = wakeups(&service);
    let note = format!("{} scrapes of {} KiB", times.len(), bytes >> 10);
    Figure::time("scrape_of_all_replicas_p50", percentile(&times, 50)).target("<= 50").note(Some(note)).print();
    Figure::time("scrape_of_all_replicas_max", percentile(&times, 100)).print();
    Figure::new("wakeups_by_scrapes", after - before, "replicas").target("0").print();

    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "awake"}});
    for client in clients.iter().step_by(3) {
        runtime.block_on(client.api("", "v1", "configmaps", "default").create::<Value>(&object))?;
    }
    let woken = wakeups(&service) - after;
    ensure!(woken + after - before >= names.len() as f64, "the clusters were not hibernated: a write to each woke only {woken} replicas");
    Ok(())
}

/// Returns the page's size.
async fn scrape(client: &Client) -> Result<usize> {
    let response = client.send(Method::GET, "/metrics?replica=all", None, Bytes::new()).await?;
    let body = response.into_body().collect().await.map_err(|error| anyhow::anyhow!("reading a scrape: {error}"))?.to_bytes();
    let page = String::from_utf8_lossy(&body);
    let up = page.lines().filter(|line| line.starts_with("wheelhouse_replica_up{") && line.ends_with(" 1")).count();
    ensure!(up == 3, "{up} replicas are up in a scrape that starts with {:?}", page.lines().next());
    Ok(body.len())
}

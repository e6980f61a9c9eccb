//! What clusters cost once they have left memory, and how long their first request takes.

use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_client::ListOptions;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Service, until};

use super::{MIB, PARK_AFTER, SETTLE, idle_cpu, memory};
use crate::figure::{Figure, percentile};

const UNLOAD_AFTER: (&str, &str) = ("WHEELHOUSE_UNLOAD_AFTER_SECONDS", "8");

/// A restart elects a leader in every cluster first.
const UNLOAD_TIMEOUT: Duration = Duration::from_secs(600);

/// Restarts `service` with a short period. `empty` is the hosts' memory without clusters.
pub fn run(runtime: &Runtime, service: &mut Service, clusters: usize, empty: f64, connections: &[Connection]) -> Result<()> {
    service.stop();
    service.set_environment([PARK_AFTER, UNLOAD_AFTER].map(|(name, value)| (name, value.to_owned())).into());
    service.up();
    until_unloaded(service, clusters);
    let (data, of) = (service.data(), format!("{clusters}_unloaded_clusters"));
    runtime.block_on(async {
        tokio::time::sleep(SETTLE.saturating_sub(super::IDLE)).await;
        idle_cpu(&data, &of).await
    })?;
    let share = (memory(&data, &of)? - empty) / clusters as f64;
    Figure::new("memory_per_unloaded_cluster", share / MIB, "MiB PSS over three hosts").print();

    runtime.block_on(first_requests("list", connections, list))?;
    until_unloaded(service, clusters);
    runtime.block_on(first_requests("create", connections, create))
}

/// Waits until every host has unloaded this many replicas.
pub fn until_unloaded(service: &Service, clusters: usize) {
    let line = format!("\nwheelhouse_host_replicas_unloaded {clusters}\n");
    for host in HOSTS {
        until("a host unloads all its replicas", UNLOAD_TIMEOUT, || {
            // A scrape costs a host with many replicas more than a second of idling.
            std::thread::park_timeout(Duration::from_secs(2));
            service.metrics(host).contains(&line).then_some(())
        });
    }
}

/// Times one request to each cluster, on a new connection.
pub async fn first_requests(name: &str, connections: &[Connection], request: impl AsyncFn(&Connection) -> Result<()>) -> Result<()> {
    let mut times = Vec::new();
    for connection in connections {
        let began = Instant::now();
        request(connection).await?;
        times.push(began.elapsed());
    }
    Figure::time(format!("first_{name}_after_unloading_p50"), percentile(&times, 50)).print();
    Figure::time(format!("first_{name}_after_unloading_max"), percentile(&times, 100)).target("<= 100").print();
    Ok(())
}

async fn list(connection: &Connection) -> Result<()> {
    connection.client()?.api("", "v1", "namespaces", "").list::<Value>(&ListOptions::default()).await?;
    Ok(())
}

async fn create(connection: &Connection) -> Result<()> {
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "first-"}});
    connection.client()?.api("", "v1", "configmaps", "default").create::<Value>(&object).await?;
    Ok(())
}

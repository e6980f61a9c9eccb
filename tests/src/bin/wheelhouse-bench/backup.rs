//! Backups: the archive's lag and cost under writes, and the times of a clone, an export and a restore. The archive is a folder on the hosts' disk.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rand::Rng;
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use wheelhouse_base::{Clock, SystemClock, rfc3339};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_tests::process::{self, HOSTS};
use wheelhouse_tests::{Options, Service};

use crate::account::Account;
use crate::figure::{Figure, percentile};
use crate::load::{self, Turn};

const WORKERS: usize = 64;

/// Of the paced writes: six uploads.
const LAG_TIME: Duration = Duration::from_secs(30);
const LAG_SAMPLE: Duration = Duration::from_millis(250);

/// Of each of the four runs at full speed: two uploads.
const RATE_TIME: Duration = Duration::from_secs(11);

/// Large clusters consist of ConfigMaps of this many random bytes in base64, a hundred in each namespace.
const OBJECT_BYTES: usize = 100_000;
const PER_NAMESPACE: u64 = 100;

/// The default of a 160 GiB disk. The reserve sets how often RocksDB compacts, and the suites run with almost none.
pub const DISK_RESERVE_MIB: &str = "8192";

pub fn run(runtime: &Runtime) -> Result<()> {
    runtime.block_on(async {
        lag().await.context("lag")?;
        cost().await.context("cost")?;
        large_cluster().await.context("large cluster")
    })
}

async fn start(flags: &[&str]) -> Result<(Service, Account, Client)> {
    let environment = vec![("WHEELHOUSE_DISK_RESERVE_MIB", DISK_RESERVE_MIB.to_owned())];
    let mut service = Service::stopped(Options { environment, ..Options::default() });
    service.up_with(flags);
    let account = Account::sign_up(&service, "bench")?;
    account.create("load").await?;
    let client = account.connection("load").await?.client()?;
    Ok((service, account, client))
}

async fn create(client: &Client, namespace: &str, number: u64, value: String) -> Result<()> {
    let object = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": format!("c{number}")}, "data": {"value": value}});
    client.api("", "v1", "configmaps", namespace).create::<Value>(&object).await?;
    Ok(())
}

pub fn random_text(length: usize) -> String {
    let mut bytes = vec![0; length / 4 * 3];
    rand::rng().fill_bytes(&mut bytes);
    STANDARD.encode(bytes)
}

/// The values of a metric on all hosts, of the series whose labels contain `label`.
pub fn series(service: &Service, name: &str, label: &str) -> Vec<f64> {
    let pages = tokio::task::block_in_place(|| HOSTS.map(|host| service.metrics(host)).concat());
    pages.lines().filter(|line| line.starts_with(name) && line.contains(label)).filter_map(|line| line.rsplit(' ').next()?.parse().ok()).collect()
}

async fn lag() -> Result<()> {
    let (service, _, client) = start(&[]).await?;
    let began = tokio::time::Instant::now();
    let writing = tokio::spawn(load::rate(WORKERS, LAG_TIME, move |Turn { number, .. }| {
        let client = client.clone();
        async move {
            tokio::time::sleep_until(began + Duration::from_millis(number)).await;
            create(&client, "default", number, random_text(512)).await
        }
    }));
    let mut lags = Vec::new();
    while !writing.is_finished() {
        lags.push(Duration::from_secs_f64(series(&service, "wheelhouse_archive_lag_seconds", "").into_iter().fold(0.0, f64::max)));
        tokio::time::sleep(LAG_SAMPLE).await;
    }
    Figure::new("backup_paced_writes", writing.await??, "creates/s of 512 bytes, for 30 s").target("1000").print();
    Figure::new("backup_lag_p99", percentile(&lags, 99).as_secs_f64(), "s, of wheelhouse_archive_lag_seconds, sampled meanwhile")
        .target("<= 10")
        .print();
    Ok(())
}

/// A new service for each run, in the order without, with, with, without.
async fn cost() -> Result<()> {
    let (mut rates, mut archiving, mut all) = ([0.0; 2], 0.0, Duration::ZERO);
    for has_archive in [false, true, true, false] {
        let (service, _, client) = start(if has_archive { &[] } else { &["--no-archive"] }).await?;
        let before = process::cpu(&service.data())?;
        let work = move |Turn { number, .. }| {
            let client = client.clone();
            async move { create(&client, "default", number, random_text(512)).await }
        };
        rates[usize::from(has_archive)] += load::rate(WORKERS, RATE_TIME, work).await? / 2.0;
        if has_archive {
            archiving += series(&service, "wheelhouse_cpu_slot_seconds_sum", r#"reason="archive""#).iter().sum::<f64>();
            all += process::cpu(&service.data())? - before;
        }
    }
    Figure::new("backup_write_throughput", rates[1], "creates/s by 64 workers, mean of two runs")
        .target("a ratio > 0.95")
        .peer("--no-archive", rates[0])
        .print();
    Figure::new("backup_cpu_share", 100.0 * archiving / all.as_secs_f64(), "% of the servers' CPU time in those runs").target("< 5").print();
    Ok(())
}

async fn large_cluster() -> Result<()> {
    let (_service, account, client) = start(&[]).await?;
    fill(&client, 0..10).await?;
    let clone = account.time(&["cluster", "create", "copy", "--from", "load", "--wait"])?;
    Figure::new("backup_clone_100_mb", clone.0.as_secs_f64(), "s until Ready, by the CLI").target("<= 5").print();
    account.delete("copy").await?;

    fill(&client, 10..100).await?;
    let full = rfc3339(SystemClock.now().plus(Duration::from_millis(50)));
    tokio::time::sleep(Duration::from_millis(100)).await;
    for namespace in 0..100 {
        client.send(http::Method::DELETE, &format!("/api/v1/namespaces/n{namespace}/configmaps"), None, Default::default()).await?;
    }
    // The deletions have pushed that moment out of the store's history, so both read the archive.
    let export = account.time(&["cluster", "export", "load", "--at", &full, "-n", "n57"])?;
    ensure!(export.1.len() > OBJECT_BYTES * PER_NAMESPACE as usize, "the export has only {} bytes", export.1.len());
    Figure::new("backup_export_namespace", export.0.as_secs_f64(), "s for 10 MB of a 1 GB cluster, from the archive, by the CLI")
        .target("<= 2")
        .print();
    let restore = account.time(&["cluster", "restore", "load", "--at", &full, "--yes"])?;
    let restored: Value = client.api("", "v1", "configmaps", "n99").list(&ListOptions::default()).await?;
    ensure!(restored["items"].as_array().is_some_and(|items| items.len() as u64 >= PER_NAMESPACE), "the restore left objects out");
    Figure::new("backup_restore_1_gb", restore.0.as_secs_f64(), "s in place, after all of it was deleted, by the CLI").target("<= 30").print();
    Ok(())
}

async fn fill(client: &Client, namespaces: std::ops::Range<u64>) -> Result<()> {
    for name in namespaces.map(|number| format!("n{number}")) {
        client.api("", "v1", "namespaces", "").create::<Value>(&json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})).await?;
        load::all(8, PER_NAMESPACE, |number| create(client, &name, number, random_text(OBJECT_BYTES))).await?;
    }
    Ok(())
}

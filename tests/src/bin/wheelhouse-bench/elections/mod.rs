//! Elections under load: tenants apply large CustomResourceDefinitions in a loop, next to idle clusters and one neighbour that writes.
//!
//! The load runs twice, without and with busy processes. Each run has a new service, so each includes the first installation, which costs most.
//! `docs/contributing/consensus.md` lists the `WHEELHOUSE_ELECTIONS_*` variables.

pub mod definitions;
pub mod hosts;
pub mod workload;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use tokio::runtime::Runtime;
use wheelhouse_client::Client;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Kubectl, Service};

use self::workload::Outcomes;
use crate::account::{Account, Operator};
use crate::figure::{Figure, percentile};

/// The tenant API allows one address 20 sign-ups an hour, and the idle clusters' tenant needs one.
const MAX_TENANTS: usize = 19;

/// One tenant owns the idle clusters and the neighbour, within the quota that the operator grants.
const MAX_IDLE: usize = 199;

/// Idle clusters created at once, well within the tenant API's rate limit.
const BATCH: usize = 10;

struct Settings {
    duration: Duration,
    /// Between set-up and load. The default lets the idle clusters hibernate.
    settle: Duration,
    tenants: usize,
    idle: usize,
    busy: usize,
}

impl Settings {
    fn from_environment() -> Result<Self> {
        let settings = Self {
            duration: Duration::from_secs(variable("SECONDS", 60)? as u64),
            settle: Duration::from_secs(variable("SETTLE_SECONDS", 40)? as u64),
            tenants: variable("TENANTS", 10)?,
            idle: variable("IDLE", 91)?,
            busy: variable("BUSY", 16)?,
        };
        ensure!((1..=MAX_TENANTS).contains(&settings.tenants), "WHEELHOUSE_ELECTIONS_TENANTS must be between 1 and {MAX_TENANTS}");
        ensure!(settings.idle <= MAX_IDLE, "WHEELHOUSE_ELECTIONS_IDLE must be at most {MAX_IDLE}");
        Ok(settings)
    }
}

fn variable(suffix: &str, default: usize) -> Result<usize> {
    let name = format!("WHEELHOUSE_ELECTIONS_{suffix}");
    std::env::var(&name).map_or(Ok(default), |value| value.parse().with_context(|| format!("{name} must be a number, not {value:?}")))
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let settings = Settings::from_environment()?;
    let generated = tempfile::NamedTempFile::new()?;
    let manifest = match std::env::var_os("WHEELHOUSE_ELECTIONS_FILE") {
        Some(path) => PathBuf::from(path),
        None => {
            std::fs::write(generated.path(), definitions::list(variable("DEFINITIONS", 38)?).to_string())?;
            generated.path().to_owned()
        }
    };
    ensure!(manifest.exists(), "WHEELHOUSE_ELECTIONS_FILE: {} not found", manifest.display());
    runtime.block_on(measure("elections", &settings, &manifest, 0))?;
    if settings.busy > 0 {
        runtime.block_on(measure("elections_busy", &settings, &manifest, settings.busy))?;
    }
    Ok(())
}

async fn measure(prefix: &str, settings: &Settings, manifest: &Path, busy: usize) -> Result<()> {
    let service = Service::start();
    let (tenants, neighbour) = set_up(&service, settings).await?;
    tokio::time::sleep(settings.settle).await;
    let data = service.data();
    let before = hosts::leadership_starts(&data)?;
    ensure!(before.len() > settings.idle, "the hosts' logs do not show leadership starts; unset RUST_LOG");

    eprintln!("{prefix}: {} tenants, {} idle clusters, {busy} busy processes, {:?}", settings.tenants, settings.idle, settings.duration);
    let busy = workload::busy_processes(busy)?;
    let end = Instant::now() + settings.duration;
    let (growth, applies, writes) = tokio::try_join!(
        hosts::peak_memory_growth(&data, end),
        try_join_all(tenants.iter().map(|kubectl| workload::apply_until(kubectl, manifest, end))),
        async { Ok(futures::future::join_all(neighbour.iter().enumerate().map(|(id, client)| workload::write_until(client, id, end))).await) },
    )?;
    drop(busy);

    let after = hosts::leadership_starts(&data)?;
    let applies = Outcomes::merge(applies);
    let writes = Outcomes::merge(writes);
    let count = |name: &str, value: usize, unit| Figure::new(format!("{prefix}_{name}"), value as f64, unit);
    count("leader_changes", hosts::new_terms(&before, &after), "terms").target("0").print();
    count("leadership_starts", after.len().saturating_sub(before.len()), "starts").target("0").print();
    Figure::time(format!("{prefix}_neighbour_write_p50"), percentile(&writes.times, 50)).print();
    Figure::time(format!("{prefix}_neighbour_write_p99"), percentile(&writes.times, 99)).print();
    Figure::time(format!("{prefix}_neighbour_write_max"), percentile(&writes.times, 100)).target("< 1000").print();
    count("neighbour_writes_failed", writes.errors.len(), "writes").target("0").print();
    count("applies", applies.times.len() - applies.errors.len(), "completed runs of kubectl").print();
    count("applies_failed", applies.errors.len(), "runs of kubectl").target("0").print();
    Figure::new(format!("{prefix}_host_memory_growth"), growth as f64 / f64::from(1 << 20), "MiB RSS, peak of the host that grew most").print();
    for error in applies.errors.first().into_iter().chain(writes.errors.first()) {
        eprintln!("{prefix}: first failure: {error}");
    }
    hosts::print_diagnostics(&service);
    Ok(())
}

/// Creates all clusters. Returns the tenants' kubectls, and as many connections of the neighbour as there are hosts.
async fn set_up(service: &Service, settings: &Settings) -> Result<(Vec<Kubectl>, Vec<Client>)> {
    let owner = Account::sign_up(service, "bench")?;
    Operator::of(service)?.lift_quotas().await?;
    let mut tenants = Vec::new();
    for number in 0..settings.tenants {
        let account = Account::sign_up(service, &format!("tenant-{number}"))?;
        account.create_at_once(&["load".to_owned()]).await?;
        tenants.push(account.kubectl("load"));
    }
    let names: Vec<_> = std::iter::once("neighbour".to_owned()).chain((0..settings.idle).map(|number| format!("idle-{number}"))).collect();
    for batch in names.chunks(BATCH) {
        owner.create_at_once(batch).await?;
    }
    let connection = owner.connection("neighbour").await?;
    let mut neighbour = Vec::new();
    // The endpoint picks the host with the fewest connections.
    for id in 0..HOSTS.len() {
        let client = connection.client()?;
        workload::write(&client, id, 0).await.context("the neighbour's first write")?;
        neighbour.push(client);
    }
    Ok((tenants, neighbour))
}

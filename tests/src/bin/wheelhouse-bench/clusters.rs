//! Making clusters, and what they cost while nothing happens in them.

pub mod definitions;
mod mixed;
mod unloaded;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Service, process};

use crate::account::{Account, Operator};
use crate::figure::{Figure, percentile};

/// Made one after the other and timed.
const TIMED: usize = 10;

/// Made at once, each time by another tenant.
const AT_ONCE: usize = 100;

/// How many clusters the slope of the memory is taken over; 0 measures only the definitions.
const COUNT_VARIABLE: &str = "WHEELHOUSE_CLUSTERS_COUNT";

/// If set, the part only compares this many clusters of mixed minors with as many of v1.36.
const MIXED_VARIABLE: &str = "WHEELHOUSE_CLUSTERS_MIXED";

/// After the last request until memory is read: the hosts have flushed their write buffers and returned freed pages by then.
const SETTLE: Duration = Duration::from_secs(25);

/// Shorter than the default, so that clusters hibernate while memory settles.
const PARK_AFTER: (&str, &str) = ("WHEELHOUSE_PARK_AFTER_SECONDS", "10");

/// Over which idle processor time is taken.
const IDLE: Duration = Duration::from_secs(20);

const MIB: f64 = 1024.0 * 1024.0;

pub fn run(runtime: &Runtime) -> Result<()> {
    if let Ok(count) = std::env::var(MIXED_VARIABLE) {
        return mixed::run(runtime, count.parse().context(MIXED_VARIABLE)?);
    }
    let further = std::env::var(COUNT_VARIABLE).map_or(Ok(AT_ONCE), |count| count.parse()).context(COUNT_VARIABLE)?;
    if further > 0 {
        idle(runtime, further)?;
    }
    definitions::run(runtime)
}

fn idle(runtime: &Runtime, further: usize) -> Result<()> {
    let mut service = Service::start_with(Options { environment: vec![(PARK_AFTER.0, PARK_AFTER.1.to_owned())], ..Options::default() });
    let account = Account::sign_up(&service, "bench")?;
    let tenants = (0..further.div_ceil(AT_ONCE)).map(|i| Account::sign_up(&service, &format!("further-{i}"))).collect::<Result<Vec<_>>>()?;
    let (data, clusters) = (service.data(), TIMED + further);
    let (empty, connections) = runtime.block_on(async {
        Operator::of(&service)?.lift_quotas().await?;
        let empty = memory(&data, "0_clusters")?;

        let (mut ready, mut usable, mut connections) = (Vec::new(), Vec::new(), Vec::new());
        for i in 0..TIMED {
            let created = account.create(&format!("timed-{i}")).await?;
            ready.push(created.ready);
            usable.push(created.usable);
            connections.push(account.connection(&format!("timed-{i}")).await?);
        }
        Figure::time("create_to_ready_p50", percentile(&ready, 50)).print();
        Figure::time("create_to_ready_p99", percentile(&ready, 99)).print();
        Figure::time("create_to_first_list_p50", percentile(&usable, 50)).target("<= 500").print();
        Figure::time("create_to_first_list_p99", percentile(&usable, 99)).print();
        tokio::time::sleep(SETTLE).await;
        let few = memory(&data, &format!("{TIMED}_clusters"))?;

        let names: Vec<_> = (0..further).map(|i| format!("further-{i}")).collect();
        let mut slowest = Duration::ZERO;
        for (tenant, names) in tenants.iter().zip(names.chunks(AT_ONCE)) {
            slowest = slowest.max(tenant.create_at_once(names).await?);
        }
        Figure::time(format!("create_{}_at_once", further.min(AT_ONCE)), slowest).target("<= 30000").print();
        tokio::time::sleep(SETTLE).await;
        idle_cpu(&data, &format!("{clusters}_clusters")).await?;
        let slope = (memory(&data, &format!("{clusters}_clusters"))? - few) / further as f64;
        Figure::new("memory_per_idle_cluster", slope / MIB, "MiB PSS over three hosts").target("<= 3").print();
        anyhow::Ok((empty, connections))
    })?;
    unloaded::run(runtime, &mut service, clusters, empty, &connections)
}

/// Prints what the hosts hold now; answers their PSS in bytes.
fn memory(data: &Path, of: &str) -> Result<f64> {
    let memory = process::memory(data)?;
    let (rss, pss) = (memory.rss as f64, memory.pss as f64);
    Figure::new(format!("memory_{of}_rss"), rss / MIB, "MiB over three hosts").print();
    Figure::new(format!("memory_{of}_pss"), pss / MIB, "MiB over three hosts").print();
    Ok(pss)
}

async fn idle_cpu(data: &Path, of: &str) -> Result<()> {
    let before = process::cpu(data)?;
    let started = Instant::now();
    tokio::time::sleep(IDLE).await;
    let used = process::cpu(data)?.saturating_sub(before).as_secs_f64() / started.elapsed().as_secs_f64();
    Figure::new(format!("idle_cpu_{of}"), used * 100.0, "% of one core over three hosts").target("<= 10 with 1,000").print();
    Ok(())
}

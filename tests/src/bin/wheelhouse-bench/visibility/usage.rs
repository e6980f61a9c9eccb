//! How far usage is from the truth while a cluster is suspended and resumed, and the system cluster's leader is killed just after each change.
//! `USAGE_CHANGES` sets the number of changes.
//!
//! A short run cannot be five minutes wrong in its sums, so it also measures how long each change takes to reach the meter.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::runtime::Runtime;
use wheelhouse_base::ClusterId;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Https, Request, Service, until};

use super::{CLUSTER, size};
use crate::account::{Account, Operator};
use crate::figure::{Figure, percentile};

/// Beyond the target, so that a late change gives a figure.
const METER_LIMIT: Duration = Duration::from_secs(330);
const LIMIT: Duration = Duration::from_secs(60);

const REPLICAS: usize = 3;

pub fn run(runtime: &Runtime) -> Result<()> {
    let changes = size("USAGE_CHANGES", 4)?;
    let service = Service::start();
    let (tenant, operator) = (service.tenant("bench"), Operator::of(&service)?);
    let (api, account, system) = (tenant.api(), Account::of(tenant)?, ClusterId::system().to_string());
    let mut since = Instant::now();
    runtime.block_on(account.create(CLUSTER))?;
    // Seconds running, and seconds suspended.
    let (mut truth, mut delays) = ([0.0; 2], Vec::new());
    for change in 1..=changes {
        let leader = until("the system cluster is whole", LIMIT, || {
            HOSTS.iter().all(|host| service.metrics(host).contains("wheelhouse_host_replicas")).then_some(())?;
            runtime.block_on(operator.leadership(&system)).filter(|(_, ready)| *ready == REPLICAS).map(|(leader, _)| leader)
        });
        let state = change % 2;
        let before = until("the usage is readable", LIMIT, || metered(&api))[state];
        let request = Request::new("PATCH", format!("/v1/clusters/{CLUSTER}"), format!(r#"{{"suspended":{}}}"#, state == 1));
        until("the change is accepted", LIMIT, || (200..300).contains(&api.send(&request).status).then_some(()));
        truth[1 - state] += since.elapsed().as_secs_f64();
        since = Instant::now();
        service.kill_host(&leader);
        until("the meter counts the new state", METER_LIMIT, || metered(&api).filter(|seconds| seconds[state] > before));
        delays.push(since.elapsed());
    }
    let seconds = metered(&api).context("the usage is not readable")?;
    truth[changes % 2] += since.elapsed().as_secs_f64();
    let error = (seconds[0] - truth[0]).abs().max((seconds[1] - truth[1]).abs());
    let note = format!("running and suspended: metered {seconds:.1?} s, true {truth:.1?} s");
    Figure::new("usage_error_per_change", error / changes as f64, "s").target("<= 300").note(Some(note)).print();
    Figure::new("usage_delay_after_failover_max", percentile(&delays, 100).as_secs_f64(), "s").target("<= 300").print();
    Ok(())
}

/// The seconds for which the cluster has run, and has been suspended.
fn metered(api: &Https) -> Option<[f64; 2]> {
    let usage = Some(api.get("/v1/usage")).filter(|answer| answer.status == 200)?.json();
    Some(["runningReplicas", "suspendedReplicas"].map(|name| usage["total"][name].as_f64().unwrap_or(0.0) * 3600.0 / REPLICAS as f64))
}

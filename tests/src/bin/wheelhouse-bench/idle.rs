//! Many clusters without clients, and the hosts' counters of what they do.

use anyhow::Result;
use tokio::runtime::Runtime;
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::{Service, Tenant};

use crate::account::{Account, Operator};

/// How many accounts share the clusters.
pub const ACCOUNTS: usize = 10;

/// Creates at least `count` clusters, equally many for each tenant, and returns their number.
pub fn create_clusters(runtime: &Runtime, service: &Service, tenants: Vec<Tenant>, count: usize) -> Result<usize> {
    runtime.block_on(Operator::of(service)?.lift_quotas())?;
    let names: Vec<_> = (0..count.div_ceil(tenants.len()).max(1)).map(|number| format!("idle-{number}")).collect();
    let clusters = tenants.len() * names.len();
    for tenant in tenants {
        runtime.block_on(Account::of(tenant)?.create_at_once(&names))?;
    }
    Ok(clusters)
}

/// Over all hosts. The counter appears with the first wake-up.
pub fn wakeups(service: &Service) -> f64 {
    sum(service, "wheelhouse_consensus_wakeups_total")
}

/// Of a family's series on all hosts.
pub fn sum(service: &Service, family: &str) -> f64 {
    let value = |line: &str| line.strip_prefix(family).filter(|rest| rest.starts_with([' ', '{']))?.rsplit(' ').next()?.parse::<f64>().ok();
    // The sum of no floats is -0.
    HOSTS.iter().fold(0.0, |sum, host| sum + service.metrics(host).lines().filter_map(value).sum::<f64>())
}

//! The memory of idle clusters of all minors, beside that of as many clusters of v1.36.

use anyhow::Result;
use tokio::runtime::Runtime;
use wheelhouse_kinds::fleet::cluster::VERSIONS;
use wheelhouse_tests::{Options, Service};

use super::{AT_ONCE, PARK_AFTER, SETTLE, memory};
use crate::account::{Account, Operator};
use crate::figure::Figure;

pub fn run(runtime: &Runtime, clusters: usize) -> Result<()> {
    let plain = measure(runtime, clusters, &["v1.36"], "v1_36")?;
    let mixed = measure(runtime, clusters, VERSIONS, "mixed")?;
    Figure::new("memory_of_mixed_minors", (mixed / plain - 1.0) * 100.0, "% more PSS than with v1.36 alone").target("<= 5").print();
    Ok(())
}

/// The hosts' PSS in bytes, on a new service whose clusters take `versions` in turn.
fn measure(runtime: &Runtime, clusters: usize, versions: &[&str], label: &str) -> Result<f64> {
    let service = Service::start_with(Options { environment: vec![(PARK_AFTER.0, PARK_AFTER.1.to_owned())], ..Options::default() });
    let tenants = (0..clusters.div_ceil(AT_ONCE)).map(|i| Account::sign_up(&service, &format!("idle-{i}"))).collect::<Result<Vec<_>>>()?;
    let names: Vec<_> = (0..clusters).map(|i| format!("idle-{i}")).collect();
    runtime.block_on(async {
        Operator::of(&service)?.lift_quotas().await?;
        for (tenant, names) in tenants.iter().zip(names.chunks(AT_ONCE)) {
            tenant.create_with_versions(names, versions).await?;
        }
        tokio::time::sleep(SETTLE).await;
        memory(&service.data(), &format!("{clusters}_{label}_clusters"))
    })
}

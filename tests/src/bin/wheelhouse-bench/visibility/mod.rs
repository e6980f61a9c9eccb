//! What audit logs, their delivery, scrapes and usage cost, and how soon and how surely they arrive.
//!
//! Each section has services of its own, and one that fails does not stop the others. `WHEELHOUSE_VISIBILITY_SECTIONS` selects sections by their
//! names, separated by commas. Each section's file names the variables `WHEELHOUSE_VISIBILITY_…` that size it.

mod cpu;
mod idle;
mod kills;
mod latency;
mod scrape;
mod search;
mod traffic;
mod usage;

use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use serde_json::json;
use tokio::runtime::Runtime;
use wheelhouse_client::Client;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tenant_types::AuditPolicyRequest;
use wheelhouse_tests::{Options, Service};

use crate::Part;
use crate::account::Account;

const SECTIONS: [(&str, Part); 8] = [
    ("latency", latency::run),
    ("cpu", cpu::run),
    ("base", cpu::beside_base),
    ("scrape", scrape::run),
    ("search", search::run),
    ("usage", usage::run),
    ("kills", kills::run),
    ("idle", idle::run),
];

const CLUSTER: &str = "shop";

/// The folder of another build's programs.
const BASE: &str = "WHEELHOUSE_BASE_BIN";

pub fn run(runtime: &Runtime) -> Result<()> {
    let (known, variable) = (SECTIONS.map(|(name, _)| name), variable("SECTIONS"));
    let chosen: Vec<&str> = variable.as_deref().map_or_else(|| known.to_vec(), |names| names.split(',').map(str::trim).collect());
    for name in &chosen {
        ensure!(known.contains(name), "unknown section {name:?} in WHEELHOUSE_VISIBILITY_SECTIONS; the sections are {}", known.join(", "));
    }
    let mut failed = Vec::new();
    for (name, section) in SECTIONS.into_iter().filter(|(name, _)| chosen.contains(name)) {
        let started = Instant::now();
        // The harness panics when a wait or a command fails.
        match catch_unwind(AssertUnwindSafe(|| section(runtime))).unwrap_or_else(|_| Err(anyhow!("panicked; see above"))) {
            Ok(()) => eprintln!("visibility: {name} took {:.0?}", started.elapsed()),
            Err(error) => {
                eprintln!("visibility: {name} failed after {:.0?}: {error:#}", started.elapsed());
                failed.push(name);
            }
        }
    }
    ensure!(failed.is_empty(), "failed sections: {}", failed.join(", "));
    Ok(())
}

fn variable(name: &str) -> Option<String> {
    std::env::var(format!("WHEELHOUSE_VISIBILITY_{name}")).ok().filter(|value| !value.is_empty())
}

/// The number in `WHEELHOUSE_VISIBILITY_NAME`.
fn size(name: &str, default: usize) -> Result<usize> {
    let Some(value) = variable(name) else { return Ok(default) };
    Ok(value.parse::<NonZeroUsize>().with_context(|| format!("WHEELHOUSE_VISIBILITY_{name} must be a positive whole number, not {value:?}"))?.get())
}

fn start(environment: Vec<(&'static str, String)>) -> Service {
    Service::start_with(Options { environment, ..Options::default() })
}

/// Signs up and creates [`CLUSTER`]. With `level`, its policy is one rule for all requests and stages.
fn account_with_cluster(runtime: &Runtime, service: &Service, level: Option<&str>) -> Result<Account> {
    let account = Account::sign_up(service, "bench")?;
    runtime.block_on(account.create(CLUSTER))?;
    if let Some(level) = level {
        let policy = json!({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [{"level": level}]});
        let request = AuditPolicyRequest { policy: Some(policy), strict: false };
        runtime.block_on(account.api().set_audit_policy(CLUSTER, &request)).context("setting the policy")?;
    }
    Ok(account)
}

/// A client that reaches only one replica.
fn replica_client(kubeconfig: &str, replica: u64) -> Result<Client> {
    let mut connection = Connection::parse(kubeconfig)?;
    connection.target.server_name = format!("r{replica}.{}", connection.target.server_name);
    Ok(connection.client()?)
}

fn pause(runtime: &Runtime, time: Duration) {
    runtime.block_on(async { tokio::time::sleep(time).await });
}

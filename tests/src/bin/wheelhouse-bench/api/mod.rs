//! Part `api`: the same loads on one Wheelhouse cluster and on Kubernetes, row by row.
//!
//! ```text
//!   load --HTTPS--> endpoint --> three hosts (API server, store, scheduler, controllers)
//!   load --HTTPS--> three kube-apiservers --> three etcd members     (and kube-scheduler in row `pods`)
//! ```
//!
//! Both sides run throughout, and the side that goes first alternates. A row creates its objects, waits until the servers are idle, runs its load,
//! and waits again, so the CPU time includes deferred work. A failed request or a lost event makes the row invalid and the part fail.

pub mod meter;
mod report;
pub mod rows;
mod settings;
mod side;

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Service};

use self::report::{Outcome, Report};
use self::rows::{Load, Row};
use self::settings::Settings;
use self::side::Side;
use crate::account::{Account, Operator};
use crate::faults;
use crate::floor::Floor;
use crate::go_load::GoLoad;
use crate::peers::{self, Kubernetes};
use crate::upstream::Upstream;

const CLUSTER: &str = "load";
/// Has a /24 for each node of row `pods`.
const POD_CIDR: &str = "10.64.0.0/12";

pub fn run(runtime: &Runtime) -> Result<()> {
    let settings = Settings::from_environment()?;
    let compared = if settings.rows.is_empty() { Ok(()) } else { compare(runtime, &settings) };
    if settings.failover {
        failover(runtime, &settings)?;
    }
    compared
}

fn compare(runtime: &Runtime, settings: &Settings) -> Result<()> {
    let programs = Kubernetes::find()?;
    let floor = Floor::start()?;
    let service = Service::start_with(Options { environment: vec![floor.route()], ..Options::default() });
    let account = Account::sign_up(&service, "bench")?;
    runtime.block_on(account.create_for_nodes(CLUSTER, POD_CIDR))?;
    let mut ours = Side::wheelhouse(&service, account.kubectl(CLUSTER).path().to_owned(), &floor, settings)?;
    let mut report = Report::new(&programs);
    let mut peer = match &programs {
        Ok(programs) => Some(Side::kubernetes(runtime.block_on(Upstream::start(programs)).context("failed to start Kubernetes")?, settings)?),
        Err(_) => None,
    };
    let has_scheduler = programs.as_ref().is_ok_and(|programs| programs.scheduler.is_some());
    for (index, row) in settings.rows.iter().enumerate() {
        let lacks_scheduler = matches!(row.load, Load::Pods) && peer.is_some() && !has_scheduler;
        let peer = peer.as_mut().filter(|_| !lacks_scheduler);
        // The peer goes first in the last row: after `pods`, our node controller would take CPU time from it.
        let is_peer_first = (settings.rows.len() - index) % 2 == 1;
        let (own, other) = both(row, &mut ours, peer, is_peer_first);
        let replayed = (own.is_ok() && row.load.has_floor()).then(|| ours.replay(row, floor.processes(&service)?));
        report.row(row, &own, other.as_ref(), replayed.as_ref(), lacks_scheduler.then_some(peers::KUBE_SCHEDULER));
    }
    report.memory(ours.memory_after_load(), peer.as_ref().map(Side::memory_after_load));
    let invalid = report.finish();
    ensure!(invalid.is_empty(), "invalid rows: {}", invalid.join(", "));
    Ok(())
}

/// Runs a row on both sides, and returns our outcome and the peer's.
fn both(row: &Row, ours: &mut Side, peer: Option<&mut Side>, is_peer_first: bool) -> (Outcome, Option<Outcome>) {
    let Some(peer) = peer else { return (ours.run(row), None) };
    if is_peer_first {
        let other = peer.run(row);
        (ours.run(row), Some(other))
    } else {
        (ours.run(row), Some(peer.run(row)))
    }
}

/// Uses a new service, because the node controller would evict the pods of row `pods` in the middle of the measurement.
fn failover(runtime: &Runtime, settings: &Settings) -> Result<()> {
    let service = Service::start();
    let account = Account::sign_up(&service, "bench")?;
    let operator = Operator::of(&service)?;
    runtime.block_on(account.create(CLUSTER))?;
    GoLoad::start(&[account.kubectl(CLUSTER).path().to_owned()], &settings.flags())?.flawless_step("prepare list")?;
    runtime.block_on(async {
        let cluster = account.cluster(CLUSTER).await?;
        let id = cluster["id"].as_str().context("the cluster has no id")?;
        faults::run(&service, &operator, id, account.connection(CLUSTER).await?).await
    })
}

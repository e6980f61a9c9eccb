//! The CPU time that the default policy adds to `get` and `create`, against a policy of level None; and that of every API row against the build in
//! `WHEELHOUSE_BASE_BIN`. `CPU_TURNS` is the seconds of load for each.
//!
//! Each side has a service of its own, and the loads take turns. So a change in the machine's speed hits both, and the work that trails a turn
//! (the upload, and the leader's comparison with the receipts) still counts for the right side.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tenant_client::types::AuditQuery;
use wheelhouse_tests::{Options, Process, Service};

use super::{BASE, CLUSTER, account_with_cluster, pause, size};
use crate::account::Account;
use crate::api::rows::{Load, ROWS};
use crate::figure::Figure;
use crate::go_load::GoLoad;
use crate::peers;

/// A spool sends after 1 s, the leader cuts a segment after 5 s, and compares it within 1 s.
const TAIL: Duration = Duration::from_secs(8);

struct Side {
    load: GoLoad,
    account: Account,
    service: Service,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let turns = size("CPU_TURNS", 24)?;
    let mut sides = [Side::start(runtime, None, None)?, Side::start(runtime, None, Some("None"))?];
    for row in ["get", "create"] {
        let ([default, none], requests) = take_turns(runtime, &mut sides, row, turns, false)?;
        let note = format!("{} and {} requests", requests[0], requests[1]);
        Figure::new(format!("audited_{row}_cpu"), default, "us over all servers, per request").peer("level None", none).note(Some(note)).print();
        Figure::new(format!("default_policy_cpu_above_none_{row}"), (default / none - 1.0) * 100.0, "%").target("<= 10").print();

        let query = AuditQuery { last: Some(1), ..AuditQuery::default() };
        let [audited, silent] = sides.each_ref().map(|side| runtime.block_on(side.account.api().audit(Some(CLUSTER), &query)));
        let (audited, silent) = (audited?.after, silent?.after);
        ensure!(audited >= requests[0] && silent < requests[1] / 10, "row {row} is invalid: the two logs have {audited} and {silent} events");
    }
    Ok(())
}

pub fn beside_base(runtime: &Runtime) -> Result<()> {
    let Some(base) = peers::path(BASE) else {
        eprintln!("visibility: set {BASE} to compare the API rows with another build");
        return Ok(());
    };
    let turns = size("CPU_TURNS", 8)?;
    let mut sides = [Side::start(runtime, None, None)?, Side::start(runtime, Some(base), None)?];
    for row in &ROWS {
        // The pods' names are fixed, and watches are used up by a turn.
        let turns = if matches!(row.load, Load::Pods) { 1 } else { turns };
        let ([own, base], _) = take_turns(runtime, &mut sides, row.name, turns, matches!(row.load, Load::Watch | Load::WatchStart))?;
        let note = format!("{own:.1} and {base:.1} {}", row.load.cpu_unit());
        Figure::new(format!("cpu_above_base_{}", row.name), (own / base - 1.0) * 100.0, "%").target("<= 10").note(Some(note)).print();
    }
    Ok(())
}

/// Returns each side's microseconds for one operation, and its operations. Preparing a load does not count.
fn take_turns(runtime: &Runtime, sides: &mut [Side; 2], row: &str, turns: usize, prepares_each: bool) -> Result<([f64; 2], [u64; 2])> {
    let (mut uncounted, mut operations) = ([sides[0].cpu()?, sides[1].cpu()?], [0, 0]);
    for turn in 0..turns {
        for index in [turn % 2, 1 - turn % 2] {
            let side = &mut sides[index];
            if turn == 0 || prepares_each {
                let before = side.cpu()?;
                side.load.flawless_step(&format!("prepare {row}"))?;
                uncounted[index] += side.cpu()?.saturating_sub(before);
            }
            operations[index] += side.load.flawless_step(row)?.operations;
        }
    }
    pause(runtime, TAIL);
    let used = [sides[0].cpu()?.saturating_sub(uncounted[0]), sides[1].cpu()?.saturating_sub(uncounted[1])];
    Ok(([0, 1].map(|index| used[index].as_secs_f64() * 1e6 / operations[index] as f64), operations))
}

impl Side {
    fn start(runtime: &Runtime, programs: Option<PathBuf>, level: Option<&str>) -> Result<Self> {
        let mut service = Service::stopped(Options::default());
        service.set_programs(programs);
        service.up();
        let account = account_with_cluster(runtime, &service, level)?;
        let load = GoLoad::start(&[account.kubectl(CLUSTER).path().to_owned()], &["-time=1s".to_owned()])?;
        Ok(Self { load, account, service })
    }

    fn cpu(&self) -> Result<Duration> {
        self.service.processes().into_iter().map(Process::cpu).sum()
    }
}

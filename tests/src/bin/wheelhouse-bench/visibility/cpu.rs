//! The CPU time that the default policy adds to `get` and `create`, against a policy of level None. `CPU_TURNS` is the seconds of load for each.
//!
//! Each policy has a service of its own, and the loads take turns. So a change in the machine's speed hits both, and the work that trails a turn
//! (the upload, and the leader's comparison with the receipts) still counts for the right side.

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tenant_client::types::AuditQuery;
use wheelhouse_tests::{Process, Service};

use super::{CLUSTER, account_with_cluster, pause, size};
use crate::account::Account;
use crate::figure::Figure;
use crate::go_load::GoLoad;

/// Of `tests/load`.
const ROWS: [&str; 2] = ["get", "create"];

/// A spool sends after 1 s, the leader cuts a segment after 5 s, and compares it within 1 s.
const TAIL: Duration = Duration::from_secs(8);

struct Side {
    load: GoLoad,
    account: Account,
    service: Service,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let turns = size("CPU_TURNS", 8)?;
    let mut sides = [Side::start(runtime, None)?, Side::start(runtime, Some("None"))?];
    for row in ROWS {
        for side in &mut sides {
            side.load.flawless_step(&format!("prepare {row}"))?;
        }
        let (before, mut requests) = ([sides[0].cpu()?, sides[1].cpu()?], [0, 0]);
        for turn in 0..turns {
            for side in [turn % 2, 1 - turn % 2] {
                requests[side] += sides[side].load.flawless_step(row)?.operations;
            }
        }
        pause(runtime, TAIL);
        let used = [sides[0].cpu()?.saturating_sub(before[0]), sides[1].cpu()?.saturating_sub(before[1])];
        let [default, none] = [0, 1].map(|side| used[side].as_secs_f64() * 1e6 / requests[side] as f64);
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

impl Side {
    fn start(runtime: &Runtime, level: Option<&str>) -> Result<Self> {
        let service = Service::start();
        let account = account_with_cluster(runtime, &service, level)?;
        let load = GoLoad::start(&[account.kubectl(CLUSTER).path().to_owned()], &["-time=1s".to_owned()])?;
        Ok(Self { load, account, service })
    }

    fn cpu(&self) -> Result<Duration> {
        self.service.processes().into_iter().map(Process::cpu).sum()
    }
}

//! The CPU time that the default policy adds to `get` and `create`, against a policy of level None; and that of every API row against the build in
//! `WHEELHOUSE_BASE_BIN`. `CPU_ROUNDS` is how often both services start, `CPU_TURNS` the seconds of load on each in a round, and `CPU_ROWS` selects rows.
//!
//! Each side has a service of its own, and the loads take turns. So a change in the machine's speed hits both, and the work that trails a turn
//! (the upload, and the leader's comparison with the receipts) still counts for the right side. Two services of one build differ by several per
//! cent, hence the rounds. A request costs more at a follower, so a few clients move to the next replica in each turn.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_tenant_types::AuditQuery;
use wheelhouse_tests::{Options, Process, Service};

use super::{BASE, CLUSTER, account_with_cluster, pause, size, variable};
use crate::account::Account;
use crate::api::rows::{Load, ROWS, Row};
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

/// One row's microseconds for an operation on both sides, in each round.
#[derive(Default)]
struct Costs(Vec<[f64; 2]>);

pub fn run(runtime: &Runtime) -> Result<()> {
    let (rows, turns) = (rows(|row| ["get", "create"].contains(&row.name))?, size("CPU_TURNS", 6)?);
    let costs = in_rounds(runtime, [(None, None), (None, Some("None"))], &rows, |sides, row| {
        let (costs, requests) = take_turns(runtime, sides, row, turns)?;
        let query = AuditQuery { last: Some(1), ..AuditQuery::default() };
        let [audited, silent] = sides.each_ref().map(|side| runtime.block_on(side.account.api().audit(Some(CLUSTER), &query)));
        let (audited, silent) = (audited?.after, silent?.after);
        ensure!(audited >= requests[0] && silent < requests[1] / 10, "row {} is invalid: the two logs have {audited} and {silent} events", row.name);
        Ok(costs)
    })?;
    for (row, costs) in rows.iter().zip(costs) {
        let [default, none] = costs.means();
        Figure::new(format!("audited_{}_cpu", row.name), default, row.load.cpu_unit()).peer("level None", none).print();
        costs.print("default_policy_cpu_above_none", row);
    }
    Ok(())
}

pub fn beside_base(runtime: &Runtime) -> Result<()> {
    let Some(base) = peers::path(BASE) else {
        eprintln!("visibility: set {BASE} to compare the API rows with another build");
        return Ok(());
    };
    let (rows, turns) = (rows(|_| true)?, size("CPU_TURNS", 3)?);
    let costs = in_rounds(runtime, [(None, None), (Some(base), None)], &rows, |sides, row| Ok(take_turns(runtime, sides, row, turns)?.0))?;
    rows.iter().zip(costs).for_each(|(row, costs)| costs.print("cpu_above_base", row));
    Ok(())
}

fn rows(belongs: impl Fn(&Row) -> bool) -> Result<Vec<&'static Row>> {
    let names = variable("CPU_ROWS");
    let chosen: Vec<&str> = names.iter().flat_map(|names| names.split(',')).map(str::trim).collect();
    for name in &chosen {
        ensure!(ROWS.iter().any(|row| row.name == *name), "unknown row {name:?} in WHEELHOUSE_VISIBILITY_CPU_ROWS");
    }
    Ok(ROWS.iter().filter(|row| belongs(row) && (chosen.is_empty() || chosen.contains(&row.name))).collect())
}

/// Each side is a folder of programs and a policy's level. The side that starts first alternates.
fn in_rounds(
    runtime: &Runtime,
    kinds: [(Option<PathBuf>, Option<&str>); 2],
    rows: &[&Row],
    measure: impl Fn(&mut [Side; 2], &Row) -> Result<[f64; 2]>,
) -> Result<Vec<Costs>> {
    let mut all: Vec<Costs> = rows.iter().map(|_| Costs::default()).collect();
    for round in 0..size("CPU_ROUNDS", 4)? {
        let start = |index: usize| Side::start(runtime, kinds[index].0.clone(), kinds[index].1);
        let mut sides = [start(round % 2)?, start(1 - round % 2)?];
        sides.rotate_left(round % 2);
        for (row, costs) in rows.iter().zip(&mut all) {
            let measured = measure(&mut sides, row)?;
            eprintln!("visibility: round {round}, {}: {measured:.1?}", row.name);
            costs.0.push(measured);
        }
    }
    Ok(all)
}

/// Returns each side's microseconds for one operation, and its operations. Preparing a load does not count.
fn take_turns(runtime: &Runtime, sides: &mut [Side; 2], row: &Row, turns: usize) -> Result<([f64; 2], [u64; 2])> {
    // Preparing again would repeat the names of new objects. The pods' names are fixed.
    let (turns, prepares_each) = if matches!(row.load, Load::Pods) { (1, false) } else { (turns, !matches!(row.load, Load::Create)) };
    // Thousands of new objects leave work behind.
    if matches!(row.load, Load::List) {
        sides.iter_mut().try_for_each(|side| side.load.flawless_step(&format!("prepare {}", row.name)).map(drop))?;
        pause(runtime, TAIL);
    }
    let row = row.name;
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

impl Costs {
    fn means(&self) -> [f64; 2] {
        [0, 1].map(|side| self.0.iter().map(|round| round[side]).sum::<f64>() / self.0.len() as f64)
    }

    /// How much more the first side takes.
    fn print(&self, name: &str, row: &Row) {
        let above = |[first, second]: [f64; 2]| (first / second - 1.0) * 100.0;
        let (means, rounds) = (self.means(), self.0.iter().copied().map(above).collect::<Vec<_>>());
        let note = format!("{:.1} and {:.1} {}; the rounds: {rounds:.1?}", means[0], means[1], row.load.cpu_unit());
        Figure::new(format!("{name}_{}", row.name), above(means), "%").target("<= 10").note(Some(note)).print();
    }
}

impl Side {
    fn start(runtime: &Runtime, programs: Option<PathBuf>, level: Option<&str>) -> Result<Self> {
        let mut service = Service::stopped(Options::default());
        service.set_programs(programs);
        service.up();
        let account = account_with_cluster(runtime, &service, level)?;
        let kubectl = account.kubectl(CLUSTER);
        let name = Connection::parse(&kubectl.kubeconfig())?.target.server_name;
        let of_replica = |replica: u64| {
            let path = kubectl.path().with_extension(replica.to_string());
            std::fs::write(&path, kubectl.kubeconfig().replace(&name, &format!("r{replica}.{name}"))).map(|()| path)
        };
        let load = GoLoad::start(&(1..=3).map(of_replica).collect::<Result<Vec<_>, _>>()?, &["-time=1s".to_owned()])?;
        Ok(Self { load, account, service })
    }

    fn cpu(&self) -> Result<Duration> {
        self.service.processes().into_iter().map(Process::cpu).sum()
    }
}

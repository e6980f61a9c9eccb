//! Part `grid`: the CPU time of each sort of request, on Wheelhouse, Kubernetes and the floor. Part `operators` takes ten of its cells.
//!
//! The servers are those of part `api`, and `tests/load/grid_cells.go` lists the cells.

mod gauge;
mod report;

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Process, Service, free_port};

use self::gauge::Gauge;
use self::report::Costs;
use crate::account::Account;
use crate::floor::Floor;
use crate::go_load::GoLoad;
use crate::peers::{self, Kubernetes};
use crate::upstream::Upstream;

const CLUSTER: &str = "grid";
const CELLS: &str = "WHEELHOUSE_GRID_CELLS";
const SCALE: &str = "WHEELHOUSE_GRID_SCALE";
/// The CPU time that a cell takes at scale 1. Kubernetes' requests are dearer, and its garbage
/// collections make its readings vary more.
const OUR_CPU: Duration = Duration::from_millis(600);
const PEER_CPU: Duration = Duration::from_millis(1500);
const FLOOR_CPU: Duration = Duration::from_millis(200);
/// The cell whose client is `tests/ecosystem/sync_load.py`.
const ARGO_CD: &str = "argo_cd";
const APPLICATIONS: f64 = 50.0;
/// What operators, GitOps tools and people send most.
const OPERATORS_CELLS: [&str; 10] = [
    "apply_new/deployment/json",
    "apply_unchanged/deployment/json",
    "apply_new/custom/json",
    "apply_changed/custom/json",
    "merge_patch_status/custom/json",
    "create/custom/json",
    "list_unrepeated/custom/json",
    "list_label/custom/json",
    "list/custom/metadata_json",
    "list/deployment/table",
];

/// One side's servers, and the client that loads them.
struct Side {
    load: GoLoad,
    gauge: Gauge,
    kubeconfig: PathBuf,
    cells: Vec<String>,
}

struct Grid {
    ours: Side,
    peer: Option<Side>,
    floor: Gauge,
    scale: f64,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    measure(runtime, "grid", &std::env::var(CELLS).unwrap_or_default())
}

pub fn run_operators(runtime: &Runtime) -> Result<()> {
    measure(runtime, "operators", &format!("^({})$", OPERATORS_CELLS.join("|")))
}

fn measure(runtime: &Runtime, part: &str, cells: &str) -> Result<()> {
    let scale = scale()?;
    let programs = Kubernetes::find()?;
    let floor = Floor::start()?;
    let webhook = format!("127.0.0.1:{}", free_port());
    let environment = vec![floor.route(), ("WHEELHOUSE_EGRESS_ALLOW", webhook.clone())];
    let service = Service::start_with(Options { environment, ..Options::default() });
    let account = Account::sign_up(&service, "bench")?;
    runtime.block_on(account.create(CLUSTER))?;

    let flags = ["-time=100ms".to_owned(), format!("-scale={scale}"), format!("-cells={cells}")];
    let our_flags = [flags.as_slice(), &[floor.flag(&service)?, format!("-webhook={webhook}")]].concat();
    let ours = Side::start("Wheelhouse", &[account.kubectl(CLUSTER).path().to_owned()], &our_flags, service.processes())?;
    // The cell comes last, so it would fail after a quarter of an hour.
    if let Some(folder) = peers::path(peers::OPERATORS)
        && ours.cells.iter().any(|cell| cell == ARGO_CD)
    {
        peers::require_checkout(&folder, "argo-cd")?;
    }
    let upstream = programs.as_ref().ok().map(|programs| start_peer(runtime, programs));
    let upstream = upstream.transpose().context("failed to start Kubernetes")?;
    let peer = upstream.as_ref().map(|upstream| Side::start("Kubernetes", &upstream.kubeconfigs(), &flags, upstream.processes())).transpose()?;
    let mut grid = Grid { ours, peer, floor: Gauge::calibrate("the floor", floor.processes(&service)?)?, scale };

    let mut measured = Vec::new();
    for cell in grid.ours.cells.clone() {
        if cell == ARGO_CD && peers::path(peers::OPERATORS).is_none() {
            eprintln!("{cell}: not measured; set {} to a folder with a checkout of argo-cd", peers::OPERATORS);
            continue;
        }
        eprintln!("{cell}: started");
        let costs = if cell == ARGO_CD { grid.argo_cd() } else { grid.cell(&cell) };
        if let Err(error) = &costs {
            eprintln!("{cell}: {error:#}");
        }
        measured.push((cell, costs));
    }
    report::print(part, measured, &programs)
}

/// A write also costs what the controllers do about it, so both sides have theirs.
fn start_peer(runtime: &Runtime, programs: &Kubernetes) -> Result<Upstream> {
    let mut upstream = runtime.block_on(Upstream::start(programs))?;
    if programs.has_controllers() {
        upstream.start_scheduler()?;
        upstream.start_controllers()?;
    }
    Ok(upstream)
}

fn scale() -> Result<f64> {
    let Some(value) = std::env::var(SCALE).ok().filter(|value| !value.is_empty()) else { return Ok(1.0) };
    let scale = value.parse::<f64>().ok().filter(|scale| (0.01..=10.0).contains(scale));
    scale.with_context(|| format!("{SCALE} must be a number from 0.01 to 10, not {value:?}"))
}

impl Grid {
    fn cell(&mut self, cell: &str) -> Result<Costs> {
        let costs = self.measure(cell);
        // Also after a failure, so that the next cell is valid.
        let ours = self.ours.load.flawless_step("clean");
        let peer = self.peer.as_mut().map(|peer| peer.load.flawless_step("clean")).transpose();
        costs.and_then(|costs| ours.and(peer).map(|_| costs))
    }

    fn measure(&mut self, cell: &str) -> Result<Costs> {
        let ours = self.ours.run(cell, OUR_CPU.mul_f64(self.scale)).context("Wheelhouse")?;
        let peer = self.peer.as_mut().map(|peer| peer.run(cell, PEER_CPU.mul_f64(self.scale))).transpose().context("Kubernetes")?;
        Ok(Costs { ours, peer, floor: Some(self.replay().context("the floor")?) })
    }

    fn replay(&mut self) -> Result<f64> {
        self.ours.load.flawless_step("prepare floor")?;
        let start = self.floor.mark()?;
        let operations = self.floor.spend(FLOOR_CPU.mul_f64(self.scale), &mut self.ours.load, "floor")?;
        self.floor.cost(start, operations)
    }

    fn argo_cd(&self) -> Result<Costs> {
        let applications = (APPLICATIONS * self.scale).ceil();
        let ours = self.ours.sync(applications).context("Wheelhouse")?;
        let peer = self.peer.as_ref().map(|peer| peer.sync(applications)).transpose().context("Kubernetes")?;
        Ok(Costs { ours, peer, floor: None })
    }
}

impl Side {
    fn start(name: &str, kubeconfigs: &[PathBuf], flags: &[String], processes: Vec<Process>) -> Result<Self> {
        let mut load = GoLoad::start(kubeconfigs, flags)?;
        let selected = load.flawless_step("cells").with_context(|| format!("failed to prepare {name}"))?;
        let cells: Vec<_> = selected.extras.into_iter().map(|cell| cell.name).collect();
        ensure!(!cells.is_empty(), "{CELLS} matches no cell; their names look like list/deployment/table");
        Ok(Self { load, gauge: Gauge::calibrate(name, processes)?, kubeconfig: kubeconfigs[0].clone(), cells })
    }

    /// The cost of one operation of a cell.
    fn run(&mut self, cell: &str, cpu: Duration) -> Result<f64> {
        self.load.flawless_step(&format!("prepare {cell}"))?;
        self.gauge.spend(cpu, &mut self.load, "stock")?;
        let start = self.gauge.settle()?;
        self.gauge.cost(start, self.gauge.spend(cpu, &mut self.load, "cell")?)
    }

    /// The cost of one application that Argo CD syncs.
    fn sync(&self, applications: f64) -> Result<f64> {
        let mut command = Command::new("python3");
        command.args(["-m", "ecosystem.sync_load", &applications.to_string()]).arg(&self.kubeconfig).env("PYTHONPATH", "tests:tools");
        let mut load = GoLoad::spawn(command)?;
        let cost = load.flawless_step("prepare").and_then(|_| {
            // A sync takes long, and Argo CD's definitions and watches change the idle rate.
            let gauge = self.gauge.recalibrated()?;
            let start = gauge.mark()?;
            gauge.cost(start, load.flawless_step("sync")?.operations)
        });
        load.finish()?;
        cost
    }
}

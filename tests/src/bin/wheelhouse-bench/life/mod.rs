//! Part `life`: a cluster's day, as `tests/load/life.go` plays it, in several shapes and sizes.
//!
//! Each run has a service of its own. A phase's CPU time is that of all server processes, so it includes the nodes' leases meanwhile. A failed
//! request, a lost event or a node that is not Ready makes the part fail.
//!
//! The trials and the neighbours come after the last phase, on the refilled cluster, so that every size has the same history when it is measured.

mod growth;
mod neighbour;
mod runs;
mod trials;

use std::cmp::Reverse;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Process, Service};

use self::growth::{Cost, Growth};
use self::neighbour::{Neighbours, Rows};
use self::runs::Run;
use self::trials::Trials;
use crate::account::{Account, Operator};
use crate::backup::DISK_RESERVE_MIB;
use crate::figure::Figure;
use crate::go_load::{GoLoad, Step};
use crate::peers::{Kubernetes, Missing};
use crate::reference;
use crate::upstream::Upstream;

const CLUSTER: &str = "life";
const PHASES: [&str; 5] = ["nodes", "start", "rest", "roll", "delete"];
/// The phases whose operations are pods.
const POD_PHASES: [&str; 3] = ["start", "roll", "delete"];
/// A phase's CPU time includes this much after its end, for events and writes to disk.
const AFTERMATH: Duration = Duration::from_secs(2);
/// Kubernetes takes many minutes to start the pods on two cores.
const PEER_TIMEOUT: &str = "-timeout=25m";
const MIB: f64 = 1024.0 * 1024.0;

struct Phase {
    name: &'static str,
    step: Step,
    cpu: Duration,
    /// How long the [`reference`](mod@reference) task took meanwhile.
    reference: Duration,
    /// PSS at its end, in MiB.
    memory: f64,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let (programs, runs, rows) = (Kubernetes::find()?, Run::from_environment()?, Rows::from_environment()?);
    let (mut growth, mut flaws) = (Growth::default(), Vec::new());
    let largest = (0..runs.len()).min_by_key(|index| Reverse(runs[*index].size));
    let with_peer = runs.iter().position(|run| run.has_peer());
    for (index, run) in runs.into_iter().enumerate() {
        let mut found = Vec::new();
        let peer = programs.as_ref().map(|programs| (programs, Vec::new()));
        let mut report = Report { run, peer: (with_peer == Some(index)).then_some(peer), growth: &mut growth };
        if let Some(Ok((programs, phases))) = &mut report.peer {
            note(&mut found, on_kubernetes(runtime, programs, run, phases).err().map(|error| format!("Kubernetes: {error:#}")));
        }
        let ended = on_wheelhouse(runtime, rows.as_ref().filter(|_| largest == Some(index)), &mut report, &mut found);
        note(&mut found, ended.err().map(|error| format!("{error:#}")));
        flaws.extend(found.into_iter().map(|flaw| format!("{}: {flaw}", run.name())));
    }
    growth.figures().for_each(Figure::print);
    ensure!(flaws.is_empty(), "invalid runs:\n{}", flaws.join("\n"));
    Ok(())
}

/// Also prints the new flaws at once, so that an interrupt does not lose them.
fn note(flaws: &mut Vec<String>, new: impl IntoIterator<Item = String>) {
    flaws.extend(new.into_iter().inspect(|flaw| eprintln!("flaw: {flaw}")));
}

/// Prints each phase's figures at its end.
fn on_wheelhouse(runtime: &Runtime, rows: Option<&Rows>, report: &mut Report<'_>, flaws: &mut Vec<String>) -> Result<()> {
    let environment = vec![("WHEELHOUSE_DISK_RESERVE_MIB", DISK_RESERVE_MIB.to_owned())];
    let (run, service) = (report.run, Service::start_with(Options { environment, ..Options::default() }));
    let prefix = format!("life_{}", run.name());
    let account = Account::sign_up(&service, "bench")?;
    let cluster = runtime.block_on(async {
        Operator::of(&service)?.allow_nodes(run.nodes()).await?;
        account.create(CLUSTER).await?;
        account.cluster(CLUSTER).await
    })?;
    let cluster_id = cluster["id"].as_str().context("the cluster has no id")?;
    let neighbours = rows.map(|rows| Neighbours::create(runtime, &service, rows)).transpose()?;
    let kubectl = account.kubectl(CLUSTER);
    let mut load = GoLoad::start(&[kubectl.path().to_owned()], &run.flags())?;
    note(flaws, load.step("prepare")?.flaw());

    for name in PHASES {
        let (phase, outcomes) = measure(name, &format!("{} on Wheelhouse", run.name()), &service.processes(), || {
            let (step, outcomes) = match &neighbours {
                Some(neighbours) => neighbours.during(|| load.step(name)),
                None => (load.step(name), None),
            };
            Ok((step?, outcomes))
        })?;
        report.print(&phase);
        note(flaws, phase.step.flaw());
        note(flaws, outcomes.and_then(|outcomes| neighbour::print(&format!("{prefix}_{name}_neighbour_p99"), &outcomes)));
    }

    let trials = run.has_trials().then(|| Trials { runtime, service: &service, cluster_id, prefix: prefix.clone() });
    if trials.is_some() || neighbours.is_some() {
        note(flaws, load.step("refill")?.flaw());
    }
    note(flaws, trials.iter().flat_map(|trials| trials.latencies(&mut load)));
    if let Some(neighbours) = &neighbours {
        // Collecting the simulated nodes' garbage takes both cores for seconds, so it happens between the rows.
        let mut steps = Vec::new();
        note(flaws, neighbours.run_rows(&prefix, || steps.push(load.step("collect-garbage"))));
        for step in steps.into_iter().chain([load.step("failures")]) {
            note(flaws, step?.flaw().map(|flaw| format!("beside the noisy neighbour: {flaw}")));
        }
    }
    trials.map_or(Ok(()), |trials| trials.lose_leader(&mut load))
}

/// Prints each phase's figures at its end, and adds the phase to `phases`.
fn on_kubernetes(runtime: &Runtime, programs: &Kubernetes, run: Run, phases: &mut Vec<Phase>) -> Result<()> {
    let mut peer = runtime.block_on(Upstream::start(programs))?;
    peer.start_scheduler()?;
    peer.start_controllers()?;
    // The last flag wins.
    let mut load = GoLoad::start(&peer.kubeconfigs(), &[run.flags(), vec![PEER_TIMEOUT.to_owned()]].concat())?;
    load.step("prepare")?;
    wait(AFTERMATH);
    let prefix = format!("life_{}_kubernetes", run.name());
    for name in PHASES {
        let (phase, ()) = measure(name, &format!("{} on Kubernetes", run.name()), &peer.processes(), || Ok((load.step(name)?, ())))?;
        for (figure, unit, of) in phase.figures() {
            Figure::new(format!("{prefix}_{name}_{figure}"), of(&phase), unit).note(phase.step.flaw()).print();
        }
        phases.push(phase);
    }
    Ok(())
}

/// The messages on standard error tell a profiler when to record, and which processes.
fn measure<T>(name: &'static str, label: &str, processes: &[Process], step: impl FnOnce() -> Result<(Step, T)>) -> Result<(Phase, T)> {
    let ids: Vec<_> = processes.iter().map(|process| process.id().to_string()).collect();
    eprintln!("{name} of {label}: started; processes {}", ids.join(","));
    let before = cpu(processes)?;
    let aftermath = if name == "rest" { Duration::ZERO } else { AFTERMATH };
    let ((step, more), reference) = reference::during(|| cpu(processes), || step().inspect(|_| wait(aftermath)))?;
    let cpu = cpu(processes)?.saturating_sub(before);
    eprintln!("{name} of {label}: finished");
    let memory = processes.iter().map(|process| Ok(process.memory()?.pss)).sum::<Result<u64>>()?;
    Ok((Phase { name, step, cpu, reference, memory: memory as f64 / MIB }, more))
}

fn cpu(processes: &[Process]) -> Result<Duration> {
    processes.iter().map(|process| process.cpu().context("a server has exited")).sum()
}

fn wait(time: Duration) {
    #[expect(clippy::disallowed_methods, reason = "the main thread drives the load, outside the runtime")]
    std::thread::sleep(time);
}

/// A figure's name, unit and value.
type Reading = (&'static str, &'static str, fn(&Phase) -> f64);

impl Phase {
    fn figures(&self) -> [Reading; 5] {
        let cpu: Reading = match self.name {
            "nodes" => ("cpu", "ms over all servers, per node", Self::cost),
            "rest" => ("cpu", "% of one core over all servers", |phase| phase.cpu.as_secs_f64() / phase.step.seconds * 100.0),
            _ => ("cpu", "ms over all servers, per pod", Self::cost),
        };
        [
            cpu,
            ("time", "s", |phase| phase.step.seconds),
            ("write_p99", "ms", |phase| phase.step.p99),
            ("memory", "MiB PSS over all servers", |phase| phase.memory),
            ("reference", "µs for a fixed task", |phase| phase.reference.as_secs_f64() * 1e6),
        ]
    }

    /// Milliseconds per operation.
    fn cost(&self) -> f64 {
        self.cpu.as_secs_f64() * 1e3 / self.step.operations as f64
    }
}

struct Report<'a> {
    run: Run,
    peer: Option<Result<(&'a Kubernetes, Vec<Phase>), &'a Missing>>,
    growth: &'a mut Growth,
}

impl Report<'_> {
    fn print(&mut self, phase: &Phase) {
        let name = |figure: &str| format!("life_{}_{}_{figure}", self.run.name(), phase.name);
        let has_pods = POD_PHASES.contains(&phase.name);
        let [cpu, time, write, memory, reference] =
            phase.figures().map(|(figure, unit, of)| self.beside_peer(Figure::new(name(figure), of(phase), unit).cost(), phase, of));
        if has_pods && self.peer.is_some() { cpu.target("<= 0.1x upstream") } else { cpu }.print();
        time.print();
        write.target("<= 1000").print();
        memory.target("<= 12288").print();
        reference.print();
        if has_pods {
            let cpu = phase.cpu.div_f64(phase.step.operations as f64);
            self.growth.add(Cost { run: self.run, phase: phase.name, cpu, reference: phase.reference });
        }
    }

    fn beside_peer(&self, figure: Figure, phase: &Phase, of: fn(&Phase) -> f64) -> Figure {
        match &self.peer {
            Some(Ok((programs, phases))) => {
                let Some(theirs) = phases.iter().find(|theirs| theirs.name == phase.name) else {
                    return figure.note(Some("Kubernetes did not finish this phase".to_owned()));
                };
                let flaw = theirs.step.flaw().map(|flaw| format!("Kubernetes had {flaw}"));
                figure.peer(programs.description(), of(theirs)).note(programs.flaw().or(flaw))
            }
            Some(Err(Missing(variable))) => figure.without_peer(variable),
            None => figure,
        }
    }
}

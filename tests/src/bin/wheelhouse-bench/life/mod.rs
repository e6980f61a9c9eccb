//! Part `life`: a cluster's day, as `tests/load/life.go` plays it, in several shapes and sizes.
//!
//! Each run has a service of its own. A phase's CPU time is that of all server processes, so it includes the nodes' leases meanwhile. A failed
//! request, a lost event or a node that is not Ready makes the part fail.
//!
//! The trials and the neighbours come after the last phase, on the refilled cluster, so that every size has the same history when it is measured.

mod neighbour;
mod runs;
mod trials;

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Process, Service};

use self::neighbour::{Neighbours, Rows};
use self::runs::Run;
use self::trials::Trials;
use crate::account::{Account, Operator};
use crate::backup::DISK_RESERVE_MIB;
use crate::figure::Figure;
use crate::go_load::{GoLoad, Step};
use crate::peers::{Kubernetes, Missing};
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
    /// PSS at its end, in MiB.
    memory: f64,
}

/// The CPU time per pod in each run of size 1, by shape and phase.
type Smallest = HashMap<(&'static str, &'static str), Vec<f64>>;

pub fn run(runtime: &Runtime) -> Result<()> {
    let (programs, runs, rows) = (Kubernetes::find()?, Run::from_environment()?, Rows::from_environment()?);
    let (mut smallest, mut flaws) = (Smallest::new(), Vec::new());
    let largest = runs.iter().copied().min_by_key(|run| Reverse(run.size));
    for run in runs {
        let mut found = Vec::new();
        let peer = programs.as_ref().map(|programs| (programs, Vec::new()));
        let is_repeat = smallest.keys().any(|(shape, _)| *shape == run.shape);
        let mut report = Report { run, peer: (run.has_peer() && !is_repeat).then_some(peer), smallest: &mut smallest };
        if let Some(Ok((programs, phases))) = &mut report.peer {
            note(&mut found, on_kubernetes(runtime, programs, run, phases).err().map(|error| format!("Kubernetes: {error:#}")));
        }
        let ended = on_wheelhouse(runtime, rows.as_ref().filter(|_| largest == Some(run)), &mut report, &mut found);
        note(&mut found, ended.err().map(|error| format!("{error:#}")));
        flaws.extend(found.into_iter().map(|flaw| format!("{}: {flaw}", run.name())));
    }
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
        note(flaws, neighbours.run_rows(&prefix));
        note(flaws, load.step("failures")?.flaw().map(|flaw| format!("beside the noisy neighbour: {flaw}")));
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
    let (step, more) = step()?;
    if name != "rest" {
        wait(AFTERMATH);
    }
    let cpu = cpu(processes)?.saturating_sub(before);
    eprintln!("{name} of {label}: finished");
    let memory = processes.iter().map(|process| Ok(process.memory()?.pss)).sum::<Result<u64>>()?;
    Ok((Phase { name, step, cpu, memory: memory as f64 / MIB }, more))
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
    fn figures(&self) -> [Reading; 4] {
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
    smallest: &'a mut Smallest,
}

impl Report<'_> {
    fn print(&mut self, phase: &Phase) {
        let name = |figure: &str| format!("life_{}_{}_{figure}", self.run.name(), phase.name);
        let has_pods = POD_PHASES.contains(&phase.name);
        let [cpu, time, write, memory] =
            phase.figures().map(|(figure, unit, of)| self.beside_peer(Figure::new(name(figure), of(phase), unit).cost(), phase, of));
        if has_pods && self.peer.is_some() { cpu.target("<= 0.1x upstream") } else { cpu }.print();
        time.print();
        write.target("<= 1000").print();
        memory.target("<= 12288").print();
        let key = (self.run.shape, phase.name);
        if self.run.size == 1 {
            self.smallest.entry(key).or_default().push(phase.cost());
        } else if let Some(smallest) = self.smallest.get(&key).filter(|_| has_pods) {
            let target = if self.run.size <= 5 { "<= 1.3" } else { "<= 1.6" };
            let growth = Figure::new(name("growth"), phase.cost() / median(smallest), "times the CPU time per pod of size 1");
            growth.target(target).note(Some(format!("against the median of {smallest:.2?} ms"))).print();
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

/// `values` must not be empty.
fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    f64::midpoint(sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_ignores_an_outlier_and_lies_between_two_runs() {
        assert_eq!([median(&[4.0]), median(&[9.0, 3.0, 4.0]), median(&[5.0, 3.0])], [4.0; 3]);
    }
}

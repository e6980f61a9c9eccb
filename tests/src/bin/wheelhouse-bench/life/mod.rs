//! Part `life`: a cluster's day, as `tests/load/life.go` plays it, in several shapes and sizes.
//!
//! Each run has a service of its own. A phase's CPU time is that of all server processes, so it includes the nodes' leases meanwhile. A failed
//! request, a lost event or a node that is not Ready makes the part fail.

mod runs;
mod trials;

use std::collections::HashMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Process, Service};

use self::runs::Run;
use self::trials::Trials;
use crate::account::{Account, Operator};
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
const MIB: f64 = 1024.0 * 1024.0;

struct Phase {
    name: &'static str,
    step: Step,
    cpu: Duration,
    /// PSS at its end, in MiB.
    memory: f64,
}

/// The CPU time per pod of size 1, by shape and phase.
type Smallest = HashMap<(&'static str, &'static str), f64>;

pub fn run(runtime: &Runtime) -> Result<()> {
    let (programs, mut smallest, mut flaws) = (Kubernetes::find()?, Smallest::new(), Vec::new());
    for run in Run::from_environment()? {
        let peer = match &programs {
            Ok(programs) if run.has_peer() => Some(Ok((programs, on_kubernetes(runtime, programs, run).context("Kubernetes")?))),
            Err(missing) if run.has_peer() => Some(Err(missing)),
            _ => None,
        };
        let mut report = Report { run, peer, smallest: &mut smallest };
        let found = on_wheelhouse(runtime, run, &mut report).unwrap_or_else(|error| vec![format!("{error:#}")]);
        flaws.extend(found.into_iter().map(|flaw| format!("{}: {flaw}", run.name())));
    }
    ensure!(flaws.is_empty(), "invalid runs:\n{}", flaws.join("\n"));
    Ok(())
}

/// Prints each phase's figures at its end, and returns the flaws.
fn on_wheelhouse(runtime: &Runtime, run: Run, report: &mut Report<'_>) -> Result<Vec<String>> {
    let service = Service::start();
    let account = Account::sign_up(&service, "bench")?;
    let cluster = runtime.block_on(async {
        Operator::of(&service)?.allow_nodes(run.nodes()).await?;
        account.create(CLUSTER).await?;
        account.cluster(CLUSTER).await
    })?;
    let kubectl = account.kubectl(CLUSTER);
    let mut load = GoLoad::start(&[kubectl.path().to_owned()], &run.flags())?;
    let mut flaws = Vec::from_iter(load.step("prepare")?.flaw());
    for name in PHASES {
        // The trials come before the last phase, while the cluster is full.
        if name == "delete" && run.has_trials() {
            let cluster_id = cluster["id"].as_str().context("the cluster has no id")?;
            flaws.extend(Trials { runtime, service: &service, cluster_id, prefix: format!("life_{}", run.name()) }.run(&mut load)?);
        }
        let phase = measure(&mut load, name, &format!("{} on Wheelhouse", run.name()), &service.processes())?;
        flaws.extend(phase.step.flaw());
        report.print(&phase);
    }
    Ok(flaws)
}

fn on_kubernetes(runtime: &Runtime, programs: &Kubernetes, run: Run) -> Result<Vec<Phase>> {
    let mut peer = runtime.block_on(Upstream::start(programs))?;
    peer.start_scheduler()?;
    peer.start_controllers()?;
    let mut load = GoLoad::start(&peer.kubeconfigs(), &run.flags())?;
    load.step("prepare")?;
    PHASES.into_iter().map(|name| measure(&mut load, name, &format!("{} on Kubernetes", run.name()), &peer.processes())).collect()
}

/// The messages on standard error tell a profiler when to record, and which processes.
fn measure(load: &mut GoLoad, name: &'static str, label: &str, processes: &[Process]) -> Result<Phase> {
    let cpu = || processes.iter().map(|process| process.cpu().context("a server has exited")).sum::<Result<Duration>>();
    let ids: Vec<_> = processes.iter().map(|process| process.id().to_string()).collect();
    eprintln!("{name} of {label}: started; processes {}", ids.join(","));
    let before = cpu()?;
    let step = load.step(name)?;
    if name != "rest" {
        #[expect(clippy::disallowed_methods, reason = "the main thread drives the load, outside the runtime")]
        std::thread::sleep(AFTERMATH);
    }
    let cpu = cpu()?.saturating_sub(before);
    eprintln!("{name} of {label}: finished");
    let memory = processes.iter().map(|process| Ok(process.memory()?.pss)).sum::<Result<u64>>()?;
    Ok(Phase { name, step, cpu, memory: memory as f64 / MIB })
}

impl Phase {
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
        let figure = |figure: &str, unit, of: fn(&Phase) -> f64| self.beside_peer(Figure::new(name(figure), of(phase), unit).cost(), phase, of);
        let has_pods = POD_PHASES.contains(&phase.name);
        match phase.name {
            "nodes" => figure("cpu", "ms over all servers, per node", Phase::cost),
            "rest" => figure("cpu", "% of one core over all servers", |phase| phase.cpu.as_secs_f64() / phase.step.seconds * 100.0),
            _ if self.peer.is_some() => figure("cpu", "ms over all servers, per pod", Phase::cost).target("<= 0.1x upstream"),
            _ => figure("cpu", "ms over all servers, per pod", Phase::cost),
        }
        .print();
        figure("time", "s", |phase| phase.step.seconds).print();
        figure("write_p99", "ms", |phase| phase.step.p99).target("<= 1000").print();
        figure("memory", "MiB PSS over all servers", |phase| phase.memory).target("<= 12288").print();
        let key = (self.run.shape, phase.name);
        if self.run.size == 1 {
            self.smallest.insert(key, phase.cost());
        } else if let Some(smallest) = self.smallest.get(&key).filter(|_| has_pods) {
            let target = if self.run.size <= 5 { "<= 1.3" } else { "<= 1.6" };
            Figure::new(name("growth"), phase.cost() / smallest, "times the CPU time per pod of size 1").target(target).print();
        }
    }

    fn beside_peer(&self, figure: Figure, phase: &Phase, of: fn(&Phase) -> f64) -> Figure {
        match &self.peer {
            Some(Ok((programs, phases))) => {
                let theirs = phases.iter().find(|theirs| theirs.name == phase.name).expect("both sides run all phases");
                let flaw = theirs.step.flaw().map(|flaw| format!("Kubernetes had {flaw}"));
                figure.peer(programs.description(), of(theirs)).note(programs.flaw().or(flaw))
            }
            Some(Err(Missing(variable))) => figure.without_peer(variable),
            None => figure,
        }
    }
}

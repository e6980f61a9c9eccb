//! Kills the hosts of a cluster under load, one after the other, and then looks for every acknowledged request at a webhook.
//!
//! `KILLS` sets the number of rounds, `KILLS_PER_WIPE` how seldom the host also loses its disk, and `KILLS_SECONDS` the time after which no round
//! begins. Every third round hits the leader. A round ends as soon as all replicas vote and take writes again, whatever the audit log still has to do.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::trail::{Acknowledged, Log, Trail};
use wheelhouse_tests::{Machine, Service, until};

use super::traffic::Traffic;
use super::{CLUSTER, pause, size, start};
use crate::account::{Account, Operator};
use crate::figure::Figure;

/// They run the cluster. The system cluster stays on the first hosts.
const MACHINES: [&str; 3] = ["host-d", "host-e", "host-f"];

const POLL: Duration = Duration::from_millis(100);
const WHOLE_LIMIT: Duration = Duration::from_secs(90);

/// After the last round. Writes are rebuilt from their receipts after 10 s.
const DELIVERY_LIMIT: Duration = Duration::from_secs(90);

struct Rounds<'a> {
    service: &'a Service,
    operator: Operator,
    cluster_id: String,
    machines: Vec<Machine>,
    done: usize,
    wipes: usize,
    of_leaders: usize,
}

pub fn run(runtime: &Runtime) -> Result<()> {
    let (count, per_wipe, limit) = (size("KILLS", 200)?, size("KILLS_PER_WIPE", 5)?, Duration::from_secs(size("KILLS_SECONDS", 1800)? as u64));
    let mut trail = Trail::start();
    let service = start(vec![trail.allowance(), ("WHEELHOUSE_HEARTBEAT_SECONDS", "2".to_owned())]);
    let machines = Vec::from(MACHINES.map(|name| Machine::join_without_flags(&service, name)));
    let (tenant, kubeconfig) = (service.tenant("bench"), service.operator().path().display().to_string());
    for host in HOSTS {
        until("a first host is cordoned", WHOLE_LIMIT, || {
            (tenant.run(&["host", "--kubeconfig", &kubeconfig, "cordon", host]).code == 0).then_some(())
        });
    }
    trail.subscribe(&tenant.api());
    let account = Account::of(tenant)?;
    runtime.block_on(account.create(CLUSTER))?;
    let cluster_id = runtime.block_on(account.cluster(CLUSTER))?["id"].as_str().context("the cluster has no id")?.to_owned();
    let mut rounds = Rounds { service: &service, operator: Operator::of(&service)?, cluster_id, machines, done: 0, wipes: 0, of_leaders: 0 };

    let (traffic, started) = (Traffic::start(runtime, &account.kubectl(CLUSTER).kubeconfig()), Instant::now());
    // The figures of the rounds so far are printed even if one does not end.
    let ended = loop {
        let leader = match runtime.block_on(rounds.until_whole(&traffic)) {
            Ok(leader) if rounds.done < count && started.elapsed() < limit => leader,
            outcome => break outcome.map(drop),
        };
        rounds.hit(leader, (rounds.done + 1).is_multiple_of(per_wipe));
        let gaps = trail.log(CLUSTER).gaps.len();
        if rounds.done.is_multiple_of(10) {
            eprintln!("visibility: {} kills after {:.0?}, {gaps} Gaps", rounds.done, started.elapsed());
        }
    };
    let note = format!("{} with a wiped disk, {} of the leader, in {:.0?}", rounds.wipes, rounds.of_leaders, started.elapsed());
    Figure::new("kills_under_load", rounds.done as f64, "kills").target(">= 200").note(Some(note)).print();

    let (requests, stopped) = (runtime.block_on(traffic.stop())?, Instant::now());
    while stopped.elapsed() < DELIVERY_LIMIT && !unexplained(trail.log(CLUSTER), &requests).is_empty() {
        pause(runtime, Duration::from_secs(1));
    }
    Figure::new("audit_complete_after_kills", stopped.elapsed().as_secs_f64(), "s").print();
    let reported = report(trail.log(CLUSTER), &requests);
    if ended.is_err() || reported.is_err() {
        MACHINES.iter().for_each(|name| eprintln!("--- {name}\n{}", service.log(name)));
    }
    ended.and(reported)
}

impl Rounds<'_> {
    fn hit(&mut self, leader: usize, wipes: bool) {
        let victim = (leader + self.done) % MACHINES.len();
        if wipes {
            self.machines.remove(victim).erase();
            self.machines.insert(victim, Machine::join_without_flags(self.service, MACHINES[victim]));
        } else {
            self.machines[victim].kill();
            self.machines[victim].run();
        }
        self.done += 1;
        self.wipes += usize::from(wipes);
        self.of_leaders += usize::from(victim == leader);
    }

    /// Keeps each client at its machine's replica, and returns the leader's machine.
    ///
    /// The status may be that of a killed process, so each replica must also take writes. The first may have been answered before the kill.
    async fn until_whole(&mut self, traffic: &Traffic) -> Result<usize> {
        let (before, started) = (traffic.successes(), Instant::now());
        loop {
            self.machines.iter_mut().for_each(Machine::keep_running);
            let cluster = timeout(WHOLE_LIMIT, self.operator.cluster(&self.cluster_id)).await?.unwrap_or_default();
            let members = |part: &str| cluster[part]["members"].as_array().map(Vec::as_slice).unwrap_or_default();
            for (lane, host) in MACHINES.into_iter().enumerate() {
                let replicas = members("spec").iter().filter(|member| member["host"] == host).filter_map(|member| member["replicaID"].as_u64());
                traffic.direct(lane, replicas.max().unwrap_or(0));
            }
            let is_current = cluster["status"]["observedGeneration"] == cluster["metadata"]["generation"];
            let votes = |member: &Value| member["voter"] == true && member["ready"] == true;
            let all_vote = [members("spec").len(), members("status").len()] == [MACHINES.len(); 2] && members("status").iter().all(votes);
            let all_write = traffic.successes().into_iter().zip(before).all(|(now, before)| now >= before + 2);
            let leader = MACHINES.into_iter().position(|host| cluster["status"]["leader"] == host);
            if let Some(leader) = leader.filter(|_| is_current && all_vote && all_write) {
                return Ok(leader);
            }
            ensure!(started.elapsed() < WHOLE_LIMIT, "the cluster is not whole after round {}: {}", self.done, cluster["status"]);
            sleep(POLL).await;
        }
    }
}

/// The writes without an event, and the reads with neither an event nor a Gap.
fn unexplained<'a>(log: &Log, requests: &'a [Acknowledged]) -> Vec<&'a Acknowledged> {
    let is_explained =
        |request: &Acknowledged| log.event_of(request).is_some() || (request.verb == "get" && log.has_gap_over(request, Duration::ZERO));
    requests.iter().filter(|request| !is_explained(request)).collect()
}

fn report(log: &Log, requests: &[Acknowledged]) -> Result<()> {
    let count = |is_counted: &dyn Fn(&Acknowledged) -> bool| requests.iter().filter(|request| is_counted(request)).count();
    let (writes, recovered) =
        (count(&|request| request.verb != "get"), count(&|request| log.event_of(request).is_some_and(|event| event.is_recovered)));
    let lost_reads = count(&|request| request.verb == "get" && log.event_of(request).is_none());
    let (silent, missing): (Vec<&Acknowledged>, Vec<&Acknowledged>) =
        unexplained(log, requests).into_iter().partition(|request| request.verb == "get");
    let holes = log.holes();
    let figure = |name: &str, value: usize, unit: &str, note: String| Figure::new(name, value as f64, unit).target("0").note(Some(note)).print();
    figure("acknowledged_writes_not_at_webhook", missing.len(), "writes", format!("of {writes}; {recovered} were rebuilt from receipts"));
    figure(
        "reads_lost_without_gap",
        silent.len(),
        "reads",
        format!("of {}; {lost_reads} were lost; {} Gaps", requests.len() - writes, log.gaps.len()),
    );
    figure("sequences_missing_or_reused", holes.len() + log.reused.len(), "places", format!("{} events arrived again", log.repeats));
    if let Some(read) = silent.first() {
        let replica = format!("(replica {},", read.replica.unwrap_or(0));
        log.gaps.iter().filter(|gap| gap.message.contains(&replica)).for_each(|gap| eprintln!("visibility: {}", gap.message));
    }
    let first = (missing.first(), silent.first(), holes.first(), log.reused.first());
    ensure!(matches!(first, (None, None, None, None)), "the first missing write, silently lost read, hole and reused sequence: {first:?}");
    Ok(())
}

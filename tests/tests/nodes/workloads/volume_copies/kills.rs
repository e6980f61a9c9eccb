//! The agent, restic or a host is killed at a drawn step of a copy or a restore.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;
use wheelhouse_tests::volumes::{Volumes, stateful_set};
use wheelhouse_tests::workload::TIMEOUT;
use wheelhouse_tests::{Process, Ran, Vm, until};

/// Gives 2,000 files the next generation, one after the other. A copy has a run of newer files, and then only older ones.
const GENERATIONS: &str = r#"exec python3 -c '
import itertools, os, time
for generation in itertools.count(1):
    for number in range(2000):
        with open("/data/new", "wb") as file: file.write(b"%d " % generation + os.urandom(8000))
        os.rename("/data/new", f"/data/{number}")
        time.sleep(0.0005)
    open("/tmp/ready", "w")
'"#;

const CHECK: &str = r#"exec python3 -c '
files = [open(f"/data/{number}", "rb").read().split(b" ", 1) for number in range(2000)]
generations = [int(generation) for generation, _ in files]
assert all(len(rest) == 8000 for _, rest in files)
assert generations == sorted(generations, reverse=True) and generations[0] - generations[-1] <= 1, generations
'"#;

/// The design's bound.
const LONGEST_FREEZE: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Victim {
    Agent,
    /// The agent is stopped instead, and continues once the pods run again.
    StoppedAgent,
    AgentAndGuard,
    Restic,
    Host,
}

/// What is awaited before the drawn delay.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    Pause,
    Upload,
    Restore,
}

#[test]
fn pods_are_thawed_when_the_agent_dies_or_hangs_during_a_pause() {
    let Some((volumes, mut node)) = start() else { return };
    for victim in [Victim::Agent, Victim::StoppedAgent, Victim::AgentAndGuard] {
        round(&volumes, &mut node, Step::Pause, victim, Duration::ZERO, "");
    }
}

#[test]
#[ignore = "slow; make soak runs it"]
fn hundred_kills_leave_no_frozen_pod_no_damaged_copy_and_no_partial_restore() {
    let Some((volumes, mut node)) = start() else { return };
    for seed in wheelhouse_test_support::seeds(0..100) {
        let mut dice = StdRng::seed_from_u64(seed);
        let step = [Step::Pause, Step::Upload, Step::Restore][dice.random_range(0..3)];
        let (victims, longest): (&[Victim], _) = match step {
            Step::Pause => (&[Victim::Agent, Victim::Agent, Victim::StoppedAgent, Victim::AgentAndGuard, Victim::Host], 20),
            Step::Upload | Step::Restore => (&[Victim::Agent, Victim::Restic, Victim::Host], 1500),
        };
        let (victim, delay) = (victims[dice.random_range(0..victims.len())], Duration::from_millis(dice.random_range(0..longest)));
        eprintln!("seed {seed}: {victim:?}, {delay:?} into the {step:?}");
        round(&volumes, &mut node, step, victim, delay, ["host-a", "host-b", "host-c"][dice.random_range(0..3)]);
    }
    let names = || Vec::from_iter(fs::read_dir(node.at("state/volumes")).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()));
    until("no unfinished restore is left", TIMEOUT, || names().iter().all(|name| !name.starts_with("restoring.")).then_some(()));
}

fn start() -> Option<(Volumes, Vm)> {
    let volumes = Volumes::start()?;
    let node = volumes.cluster.add_node("vm-1");
    volumes.cluster.create(&stateful_set("db", GENERATIONS));
    volumes.cluster.ready("pod/db-0");
    volumes.wheelhouse("cluster settings demo volumeBackups=1d").ok();
    volumes.copy("data-db-0");
    Some((volumes, node))
}

/// Afterwards the claim's last copy has been restored and checked.
fn round(volumes: &Volumes, node: &mut Vm, step: Step, victim: Victim, delay: Duration, host: &str) {
    let status =
        || until("the cluster answers", TIMEOUT, || Some(volumes.wheelhouse("cluster backups demo --volumes -o json")).filter(|ran| ran.code == 0));
    let last_copy = || status().json()["items"][0]["lastCopy"].take();
    let before = last_copy();
    let mut command = volumes.tenant.command(&["cluster", "backup-volumes", "demo", "--wait=2m"]);
    let copying = (step != Step::Restore).then(|| command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    if step == Step::Restore {
        volumes.begin_check(&before, CHECK);
    }
    // A pause lasts milliseconds, which `until` would miss.
    let began = Instant::now();
    while !(if step == Step::Pause { is_frozen(node) } else { !children(node, "restic").is_empty() }) {
        assert!(began.elapsed() < TIMEOUT, "the {step:?} never begins");
        std::thread::park_timeout(Duration::from_micros(200));
    }
    std::thread::park_timeout(delay);
    kill(volumes, node, victim, host);

    if let Some(copying) = copying {
        let ran = Ran::of_output(copying.wait_with_output().unwrap());
        let after = last_copy();
        let cause = if victim == Victim::Restic { "restic" } else { "a pause of more than 5 s" };
        let may_fail = matches!(victim, Victim::Restic | Victim::StoppedAgent);
        assert!(
            if ran.code == 0 { after != before } else { may_fail && after == before && ran.err.contains(cause) || ran.err.contains("did not stop") },
            "{}",
            ran.err
        );
        volumes.begin_check(&after, CHECK);
    }
    assert_eq!(volumes.end_check(), Ok(String::new()));
    let restarts: Value = volumes.cluster.ready("pod/db-0")["status"]["containerStatuses"][0]["restartCount"].take();
    assert_eq!(restarts, 0);
}

fn kill(volumes: &Volumes, node: &mut Vm, victim: Victim, host: &str) {
    let thawed = |node: &Vm| until("the pods are thawed", LONGEST_FREEZE, || (!is_frozen(node)).then_some(()));
    match victim {
        Victim::Agent => {
            node.kill_agent();
            thawed(node);
            node.start();
        }
        Victim::StoppedAgent => {
            node.agent().signal("STOP").unwrap();
            thawed(node);
            node.agent().signal("CONT").unwrap();
        }
        Victim::AgentAndGuard => {
            node.agent().signal("STOP").unwrap();
            children(node, "sh").iter().for_each(|guard| drop(guard.signal("KILL")));
            node.kill_agent();
            node.start();
            thawed(node);
        }
        Victim::Restic => children(node, "restic").iter().for_each(|restic| drop(restic.signal("KILL"))),
        Victim::Host => {
            volumes.cluster.service.kill_host(host);
            until("all replicas are back", TIMEOUT, || {
                let ran = volumes.wheelhouse("cluster get demo -o json");
                (ran.code == 0 && ran.json()["readyReplicas"] == 3 && volumes.cluster.kubectl.run(&["get", "nodes"]).code == 0).then_some(())
            });
        }
    }
}

/// The agent's own processes with this name.
fn children(node: &Vm, name: &str) -> Vec<Process> {
    let has_name = |child: &Process| fs::read_to_string(format!("/proc/{}/comm", child.id())).is_ok_and(|found| found.trim() == name);
    node.agent().children().into_iter().filter(has_name).collect()
}

/// Whether a pod of the node is frozen, or is being frozen.
pub fn is_frozen(node: &Vm) -> bool {
    let is_set = |pod: &Path| {
        ["freezer.self_freezing", "cgroup.freeze"].iter().any(|file| fs::read_to_string(pod.join(file)).is_ok_and(|text| text.trim() == "1"))
    };
    let classes = ["/sys/fs/cgroup/freezer", "/sys/fs/cgroup"].map(|mount| format!("{mount}{}/besteffort", node.cgroup()));
    classes.iter().flat_map(fs::read_dir).flatten().flatten().any(|pod| is_set(&pod.path()))
}

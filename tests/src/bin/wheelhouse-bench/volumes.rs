//! Copies of node-disk volumes on ext4 and XFS: a database under load, its return on another node, and a million small files.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::runtime::Runtime;
use wheelhouse_tests::volumes::{Volumes, has_postgres, postgres, stateful_set};
use wheelhouse_tests::{Kubectl, Vm, holds, until};

use crate::figure::{Figure, percentile};

/// About 1 GiB of rows and indexes.
const SCALE: u32 = 70;
const COPIES: usize = 5;
const DISK_MIB: u64 = 12 << 10;
const PATIENCE: Duration = Duration::from_secs(900);

/// A thousand files of 100 bytes in each of `$DIRECTORIES` directories.
const SMALL_FILES: &str = r#"exec python3 -c '
import os, time
for directory in range(DIRECTORIES):
    os.mkdir(f"/data/{directory}")
    for name in range(1000):
        with open(f"/data/{directory}/{name}", "wb") as file: file.write(os.urandom(100))
open("/tmp/ready", "w")
time.sleep(100000)
'"#;

pub fn run(_: &Runtime) -> Result<()> {
    ensure!(has_postgres(), "PostgreSQL is not installed; run `tools/setup databases`");
    for (filesystem, target) in [("ext4", "<= 3000"), ("xfs", "<= 300")] {
        database(filesystem, target)?;
    }
    for thousands in [100, 1000] {
        small_files(thousands)?;
    }
    Ok(())
}

fn database(filesystem: &str, target: &'static str) -> Result<()> {
    let Some(volumes) = Volumes::start() else { return Ok(()) };
    let node = volumes.add_node_with_disk("vm-1", filesystem, DISK_MIB);
    deploy(&volumes, &postgres(SCALE));
    volumes.wheelhouse("cluster create neighbour --wait=120s").ok();
    let neighbour = volumes.tenant.kubectl("neighbour");
    let without_copy = write_latency(&neighbour, || Instant::now() + Duration::from_secs(10), |end| Instant::now() >= *end);
    volumes.copy("data-db-0");
    let (copies, during_copies) = std::thread::scope(|scope| {
        let copying = scope.spawn(|| (0..COPIES).map(|_| timed(|| volumes.copy("data-db-0"))).collect::<Vec<_>>());
        let latency = write_latency(&neighbour, || (), |()| copying.is_finished());
        (copying.join().expect("the copies succeed"), latency)
    });
    let name =
        |what: &str| format!("volume of {} MiB under pgbench on {filesystem}: {what}", copies[0].0["bytes"].as_u64().unwrap_or_default() >> 20);
    let pauses: Vec<Duration> = copies.iter().map(|(copy, _)| pause(copy)).collect();
    Figure::time(name("median pause"), percentile(&pauses, 50)).target(target).print();
    Figure::time(name("longest pause"), percentile(&pauses, 100)).print();
    Figure::time(name("median time of a copy"), percentile(&Vec::from_iter(copies.iter().map(|(_, took)| *took)), 50)).print();
    Figure::new(name("upload of the last copy"), megabytes(&copies[COPIES - 1].0), "MB").print();
    let figure = Figure::time(name("another cluster's write during the copies, p99"), during_copies);
    figure.peer("without a copy", without_copy.as_secs_f64() * 1e3).cost().print();

    let stop = "touch /tmp/idle; setpriv --reuid 65534 --regid 65534 --clear-groups pg_ctl --wait stop";
    volumes.cluster.kubectl.run(&["exec", "db-0", "--", "sh", "-c", stop]).ok();
    volumes.copy("data-db-0");
    Figure::new(name("upload of a copy without changes"), megabytes(&volumes.copy("data-db-0")), "MB").target("<= 1").print();

    let _other = volumes.add_node_with_disk("vm-2", filesystem, DISK_MIB);
    let old = volumes.cluster.kubectl.object(&["pod/db-0"])["metadata"]["uid"].take();
    drop(node);
    volumes.cluster.run("delete node vm-1");
    let ((), took) = timed(|| {
        volumes.wheelhouse("cluster restore demo --at latest --namespace default --kind pvc/data-db-0 --volumes --yes").ok();
        let serves = |pod: Value| pod["metadata"]["uid"] != old && holds(&pod, "Ready");
        until("the database serves again", PATIENCE, || serves(volumes.cluster.kubectl.object(&["pod/db-0"])).then_some(()));
    });
    let rows = volumes.cluster.kubectl.run(&["exec", "db-0", "--", "psql", "-U", "nobody", "-Atc", "select count(*) from pgbench_accounts"]).ok();
    ensure!(rows.trim().parse() == Ok(SCALE * 100_000), "the restored database has {rows} accounts");
    Figure::time(name("from the restore's command to its rows on another node"), took).target("<= 120000").print();
    Ok(())
}

fn small_files(thousands: usize) -> Result<()> {
    let Some(volumes) = Volumes::start() else { return Ok(()) };
    let node = volumes.add_node_with_disk("vm-1", "ext4", DISK_MIB);
    deploy(&volumes, &SMALL_FILES.replace("DIRECTORIES", &thousands.to_string()));
    let before = node.agent().anonymous()?;
    for what in ["first copy", "copy without changes"] {
        let name = |figure: &str| format!("volume of {} small files on ext4, {what}: {figure}", thousands * 1000);
        let ((copy, took), (agent, restic)) = with_peak_memory(&node, || timed(|| volumes.copy("data-db-0")))?;
        Figure::time(name("time"), took).print();
        Figure::time(name("pause"), pause(&copy)).print();
        Figure::new(name("upload"), megabytes(&copy), "MB").print();
        Figure::new(name("growth of the agent's memory"), agent.saturating_sub(before) as f64 / f64::from(1 << 20), "MiB").print();
        Figure::new(name("restic's memory"), restic as f64 / f64::from(1 << 20), "MiB").print();
    }
    Ok(())
}

/// With a setting, the node keeps the mirror between copies. The first scheduled copy is still running on return.
fn deploy(volumes: &Volumes, script: &str) {
    volumes.cluster.create(&stateful_set("db", script));
    until("the pod is ready", PATIENCE, || holds(&volumes.cluster.kubectl.object(&["pod/db-0"]), "Ready").then_some(()));
    volumes.wheelhouse("cluster settings demo volumeBackups=1d").ok();
}

/// The 99th percentile of one client's writes, from `begin` until `is_over`.
fn write_latency<T>(cluster: &Kubectl, begin: impl FnOnce() -> T, is_over: impl Fn(&T) -> bool) -> Duration {
    let (api, state, mut times) = (cluster.https(), begin(), Vec::new());
    let request = wheelhouse_tests::Request::new("POST", "/api/v1/namespaces/default/configmaps", r#"{"metadata":{"generateName":"a-"}}"#);
    while !is_over(&state) {
        times.push(timed(|| api.send(&request)).1);
        std::thread::park_timeout(Duration::from_millis(50));
    }
    percentile(&times, 99)
}

/// Also returns the most anonymous memory that the agent and its restic had meanwhile.
fn with_peak_memory<T: Send>(node: &Vm, work: impl FnOnce() -> T + Send) -> Result<(T, (u64, u64))> {
    let agent = node.agent();
    std::thread::scope(|scope| {
        let (working, mut peak) = (scope.spawn(work), (0, 0));
        while !working.is_finished() {
            let restics = agent
                .children()
                .into_iter()
                .filter(|child| child.command_line().is_ok_and(|words| words.first().is_some_and(|name| name == "restic")));
            peak = (peak.0.max(agent.anonymous()?), restics.filter_map(|restic| restic.anonymous().ok()).fold(peak.1, u64::max));
            std::thread::park_timeout(Duration::from_millis(200));
        }
        Ok((working.join().ok().context("the copy has failed")?, peak))
    })
}

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let began = Instant::now();
    (work(), began.elapsed())
}

fn pause(copy: &Value) -> Duration {
    Duration::from_secs_f64(copy["pauseSeconds"].as_f64().unwrap_or_default())
}

fn megabytes(copy: &Value) -> f64 {
    copy["uploadedBytes"].as_f64().unwrap_or_default() / 1e6
}

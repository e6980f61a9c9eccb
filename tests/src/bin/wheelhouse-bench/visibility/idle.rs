//! What the audit log costs idle clusters: uploads, wake-ups, and memory against the build in `WHEELHOUSE_BASE_BIN`.
//! `IDLE_CLUSTERS` sets the number of clusters, and `IDLE_STARTS` how often each build is measured.
//!
//! jemalloc is built without statistics, so memory is the hosts' anonymous resident pages. To resolve 20 KiB, the allocators return free pages at
//! once, and each start is on a new copy of the same data: that leaves out the garbage of the clusters' creation, and the history of earlier starts.
//! History is compacted as it ages, which favours later starts, so the builds alternate and this one goes first.

use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use tokio::runtime::Runtime;
use wheelhouse_tests::{Options, Process, Service, until};

use super::{BASE, pause, size};
use crate::figure::Figure;
use crate::idle::{ACCOUNTS, create_clusters, sum, wakeups};
use crate::peers;

const PARK_AFTER: (&str, &str) = ("WHEELHOUSE_PARK_AFTER_SECONDS", "10");

/// For jemalloc, and for glibc, which serves RocksDB.
const TIGHT_ALLOCATORS: [(&str, &str); 3] =
    [("_RJEM_MALLOC_CONF", "narenas:1,dirty_decay_ms:0,muzzy_decay_ms:0"), ("MALLOC_ARENA_MAX", "1"), ("MALLOC_MMAP_THRESHOLD_", "65536")];

const ELECTION_LIMIT: Duration = Duration::from_secs(600);

/// A scrape costs a host with many replicas more than a second of idling.
const POLL: Duration = Duration::from_secs(3);

/// After the last election. A sequencer's task ends after a minute without work.
const SETTLE: Duration = Duration::from_secs(75);

/// Longer than every period of the audit log but the hourly upkeep.
const WATCHED: Duration = Duration::from_secs(60);

pub fn run(runtime: &Runtime) -> Result<()> {
    let (count, starts, base) = (size("IDLE_CLUSTERS", 1000)?, size("IDLE_STARTS", 2)?, peers::path(BASE));
    let owned = |(name, value): (&'static str, &str)| (name, value.to_owned());
    let mut service = Service::stopped(Options { environment: vec![owned(PARK_AFTER)], ..Options::default() });
    service.set_programs(base.clone());
    service.up();
    let tenants = (0..ACCOUNTS).map(|number| service.tenant(&format!("idle-{number}"))).collect();
    let clusters = create_clusters(runtime, &service, tenants, count)?;
    service.set_environment(TIGHT_ALLOCATORS.into_iter().chain([PARK_AFTER]).map(owned).collect());
    service.stop();
    let original = service.data().with_extension("original");
    std::fs::rename(service.data(), &original)?;

    let name = |what: &str| format!("{what}_of_{clusters}_idle_clusters");
    let (mut own, mut of_base) = (Vec::new(), Vec::new());
    for is_own in (0..starts).flat_map(|start| [start % 2 == 0, start % 2 == 1]).filter(|is_own| *is_own || base.is_some()) {
        service.set_programs(base.clone().filter(|_| !is_own));
        let kib = start_on_copy(runtime, &mut service, &original, clusters)?;
        if is_own && own.is_empty() {
            let (before, since) = (wakeups(&service), SystemTime::now());
            pause(runtime, WATCHED);
            Figure::new(name("wakeups"), wakeups(&service) - before, "replicas in a minute").target("0").print();
            let uploads = written_since(&service.data().join("archive/wheelhouse/1/audit"), since).context("reading the audit logs' folder")?;
            Figure::new(name("audit_uploads"), uploads as f64, "objects in a minute").target("0").print();
        }
        if is_own { &mut own } else { &mut of_base }.push(kib);
        service.stop();
        std::fs::remove_dir_all(service.data())?;
    }
    let mean = |readings: &[f64]| readings.iter().sum::<f64>() / readings.len() as f64;
    let unit = "KiB anonymous memory for each cluster, over three hosts";
    if base.is_some() {
        let note = format!("each start: {own:.1?}; the base's: {of_base:.1?}");
        Figure::new(name("memory_growth"), mean(&own) - mean(&of_base), unit).target("<= 20").note(Some(note)).print();
    } else {
        Figure::new(name("memory"), mean(&own), unit).without_peer(BASE).print();
    }
    Ok(())
}

/// Returns the KiB for each cluster, once all are idle.
fn start_on_copy(runtime: &Runtime, service: &mut Service, original: &Path, clusters: usize) -> Result<f64> {
    ensure!(Command::new("cp").arg("-a").arg(original).arg(service.data()).status()?.success(), "failed to copy the service's data");
    service.up();
    until("every cluster has a leader", ELECTION_LIMIT, || {
        pause(runtime, POLL);
        (sum(service, "wheelhouse_host_leaders") >= clusters as f64).then_some(())
    });
    pause(runtime, SETTLE);
    let kib = Process::hosts(&service.data())?.into_iter().map(anonymous_kib).sum::<Result<f64>>()? / clusters as f64;
    eprintln!("visibility: {kib:.1} KiB for each idle cluster");
    Ok(kib)
}

fn anonymous_kib(host: Process) -> Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", host.id()))?;
    status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.trim().strip_suffix(" kB")?.parse().ok()).context("no RssAnon")
}

fn written_since(path: &Path, since: SystemTime) -> std::io::Result<usize> {
    let metadata = path.metadata()?;
    if !metadata.is_dir() {
        return Ok(usize::from(metadata.modified()? >= since));
    }
    std::fs::read_dir(path)?.map(|entry| written_since(&entry?.path(), since)).sum()
}

//! What the audit log costs idle clusters: uploads, wake-ups, and memory against the build in `WHEELHOUSE_BASE_BIN`.
//! `IDLE_CLUSTERS` sets the number of clusters, and `IDLE_STARTS` how often each build is measured.
//!
//! jemalloc is built without statistics, so memory is the hosts' anonymous resident pages. To resolve 20 KiB, both builds start on the same clusters,
//! which leaves out the garbage of their creation, and the allocators return free pages at once. The spread between starts shows the noise.

use std::path::Path;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result};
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

    let measure = |service: &mut Service, starts: usize| (0..starts).map(|_| restart(runtime, service, clusters)).collect::<Result<Vec<f64>>>();
    let of_base = measure(&mut service, if base.is_some() { starts } else { 0 })?;
    service.set_programs(None);
    let own = measure(&mut service, starts)?;
    let name = |what: &str| format!("{what}_of_{clusters}_idle_clusters");
    let least = |readings: &[f64]| readings.iter().copied().fold(f64::INFINITY, f64::min);
    let unit = "KiB anonymous memory for each cluster, over three hosts";
    if base.is_some() {
        let note = format!("each start: {own:.1?}; the base's: {of_base:.1?}");
        Figure::new(name("memory_growth"), least(&own) - least(&of_base), unit).target("<= 20").note(Some(note)).print();
    } else {
        Figure::new(name("memory"), least(&own), unit).without_peer(BASE).print();
    }

    let (before, since) = (wakeups(&service), SystemTime::now());
    pause(runtime, WATCHED);
    Figure::new(name("wakeups"), wakeups(&service) - before, "replicas in a minute").target("0").print();
    let uploads = written_since(&service.data().join("archive/wheelhouse/1/audit"), since).context("reading the audit logs' folder")?;
    Figure::new(name("audit_uploads"), uploads as f64, "objects in a minute").target("0").print();
    Ok(())
}

/// Returns the KiB for each cluster, once all are idle again.
fn restart(runtime: &Runtime, service: &mut Service, clusters: usize) -> Result<f64> {
    service.stop();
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

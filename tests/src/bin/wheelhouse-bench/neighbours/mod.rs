//! Noisy neighbours: one cluster gets the most expensive load that its tenant can send, while another cluster on the same hosts works.
//!
//! The load's client shares the cores with the hosts. Each row is therefore compared with a busy loop that takes as much CPU time as that client.

pub mod loads;
pub mod quiet;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use tokio::runtime::{Builder, Runtime};
use tokio::time::sleep;
use wheelhouse_tests::Service;

use self::loads::{LOADS, Load};
use self::quiet::{PAUSE, Quiet};
use crate::account::Account;
use crate::elections::hosts;
use crate::elections::workload::Outcomes;
use crate::figure::{Figure, percentile};

/// Of each row, and of its baseline. The p99 then rests on about 30 requests.
pub const DURATION: Duration = Duration::from_secs(30);

/// The busy loop spins for a share of each period.
const PERIOD: Duration = Duration::from_millis(10);

/// The noisy tenant's cluster.
const NOISY: &str = "load";

/// Each row has a new service, so that its memory growth is its own.
pub fn run(runtime: &Runtime) -> Result<()> {
    let only = std::env::var("WHEELHOUSE_NEIGHBOURS_LOAD").ok();
    for (name, load) in LOADS.into_iter().filter(|(name, _)| only.as_ref().is_none_or(|only| only == name)) {
        let service = Service::start();
        let noisy = Account::sign_up(&service, "noisy")?;
        let quiet = runtime.block_on(Quiet::create(&service))?;
        let row = Row { service: &service, noisy: &noisy, quiet: &quiet, duration: DURATION };
        runtime.block_on(row.measure(&format!("neighbours_{name}"), load)).with_context(|| format!("load {name}"))?;
    }
    Ok(())
}

/// A load on a new cluster of the noisy tenant, and then its baseline.
pub struct Row<'a> {
    pub service: &'a Service,
    pub noisy: &'a Account,
    pub quiet: &'a Quiet,
    pub duration: Duration,
}

impl Row<'_> {
    /// Prints figures whose names start with `prefix`. The load has ended and its cluster is deleted afterwards, even if the row fails.
    pub async fn measure(&self, prefix: &str, load: Load) -> Result<()> {
        let loaded = self.beside_load(prefix, load).await;
        let deleted = self.noisy.delete(NOISY).await;
        let (client_cpu, outcomes) = loaded?;
        let baseline = self.beside_busy_loop(client_cpu.div_duration_f64(self.duration)).await;
        let flaw = quiet::flaw(&outcomes).or_else(|| quiet::flaw(&baseline));
        Figure::time(format!("{prefix}_p99"), percentile(&outcomes.times, 99))
            .target("< 50, and a ratio < 2")
            .peer("busy loop", percentile(&baseline.times, 99).as_secs_f64() * 1e3)
            .note(flaw.clone())
            .print();
        flaw.map_or(deleted, |flaw| Err(anyhow!(flaw)))
    }

    /// Returns the CPU time of the load's client, and the neighbour's requests.
    async fn beside_load(&self, prefix: &str, load: Load) -> Result<(Duration, Outcomes)> {
        self.noisy.create(NOISY).await?;
        let target = self.noisy.connection(NOISY).await?;
        self.quiet.work(PAUSE, sleep(Duration::from_secs(1))).await;

        let data = self.service.data();
        let before = hosts::leadership_starts(&data)?;
        let end = Instant::now() + self.duration;
        let loading = tokio::task::spawn_blocking(move || -> Result<Duration> {
            let began = thread_cpu()?;
            Builder::new_current_thread()
                .enable_all()
                .build()?
                .block_on(async { tokio::time::timeout_at(end.into(), load(&target)).await.unwrap_or(Ok(())) })?;
            Ok(thread_cpu()? - began)
        });
        let (client_cpu, outcomes, growth) =
            tokio::join!(loading, self.quiet.work(PAUSE, sleep(self.duration)), hosts::peak_memory_growth(&data, end));
        let client_cpu = client_cpu??;
        let leader_changes = hosts::new_terms(&before, &hosts::leadership_starts(&data)?);
        Figure::new(format!("{prefix}_leader_changes"), leader_changes as f64, "terms").target("0").print();
        Figure::new(format!("{prefix}_host_memory_growth"), growth? as f64 / f64::from(1 << 20), "MiB RSS, peak of the host that grew most")
            .target("< 1024")
            .print();
        Ok((client_cpu, outcomes))
    }

    async fn beside_busy_loop(&self, share_of_a_core: f64) -> Outcomes {
        let is_done = Arc::new(AtomicBool::new(false));
        let (stop, busy) = (Arc::clone(&is_done), PERIOD.mul_f64(share_of_a_core.min(1.0)));
        std::thread::spawn(move || {
            while !is_done.load(Ordering::Relaxed) {
                let began = Instant::now();
                while began.elapsed() < busy {}
                std::thread::park_timeout(PERIOD - busy);
            }
        });
        let outcomes = self.quiet.work(PAUSE, sleep(self.duration)).await;
        stop.store(true, Ordering::Relaxed);
        outcomes
    }
}

/// The CPU time of the calling thread.
fn thread_cpu() -> Result<Duration> {
    let statistics = std::fs::read_to_string("/proc/thread-self/stat")?;
    let fields = statistics.rsplit_once(')').ok_or_else(|| anyhow!("malformed /proc/thread-self/stat"))?.1.split_whitespace();
    // utime and stime, in ticks of 10 ms.
    let ticks = fields.skip(11).take(2).map(str::parse::<u64>).sum::<Result<u64, _>>()?;
    Ok(Duration::from_millis(10 * ticks))
}

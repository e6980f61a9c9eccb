//! Plays the scenarios of [`wheelhouse_tests::extremes`] against real hosts, each in a new cluster.
//!
//! A cluster that takes too much memory may be refused, held or stopped. That is counted, and only harm to a host or to the neighbour fails the run.

use std::fmt;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::runtime::Runtime;
use tokio::time::timeout;
use wheelhouse_client::kubeconfig;
use wheelhouse_schema::Minor;
use wheelhouse_test_support::seeds;
use wheelhouse_tests::extremes::{Scenario, serve_ordinary_deployment};
use wheelhouse_tests::{Tenant, process, until};

use super::SOON;
use super::hazards::{Compressed, add_costly_policy, add_slow_webhook};
use super::world::World;

const LIMIT_MIB: u64 = 400;

/// The controllers work on a scenario for this many of the neighbour's writes, before and after its rollout.
const WRITES_PER_STEP: u64 = 8;

/// All values that were read are compressed again after this time.
const INFLATE_EVERY: Duration = Duration::from_secs(180);

/// The hosts' average in the long run, which leaves room for other tests.
const MAX_CORES: f64 = 0.4;

#[test]
fn short_run_ends_no_host_and_fails_no_request_of_the_neighbour() {
    let mut run = Run::start(3, 2);
    // A DaemonSet under costly CEL, a StatefulSet, and Jobs behind a slow webhook.
    (31..34).for_each(|seed| run.round(seed));
    run.finish();
    assert_eq!((run.served, run.gave_way, run.refused_lists), (3, 0, 0));
}

#[test]
#[ignore = "takes an hour; run by `make soak ARGS=neighbours`"]
fn long_run_ends_no_host_and_fails_no_request_of_the_neighbour() {
    const SEEDS: Range<u64> = 0..u64::MAX;
    let minutes = std::env::var("WHEELHOUSE_NEIGHBOURS_MINUTES").map_or(60, |text| text.parse().expect("a whole number of minutes"));
    let mut run = Run::start(12, 32);
    let (began, mut inflated, mut printed_minutes) = (Instant::now(), Instant::now(), 0);
    for seed in seeds(SEEDS).take_while(|_| began.elapsed().as_secs() < 60 * minutes) {
        run.round(seed);
        if inflated.elapsed() > INFLATE_EVERY {
            run.inflate();
            inflated = Instant::now();
        }
        let rested = Instant::now();
        while run.cores() > MAX_CORES && rested.elapsed() < SOON / 4 {
            run.world.until_neighbour_writes(4);
        }
        if began.elapsed().as_secs() / 60 > printed_minutes {
            printed_minutes = began.elapsed().as_secs() / 60;
            eprintln!("minute {printed_minutes}, after seed {seed}: {run}");
        }
    }
    run.finish();
    assert!(run.served > run.gave_way, "most scenarios did not run to their end");
}

struct Run {
    compressed: Compressed,
    runtime: Runtime,
    world: World,
    tenant: Tenant,
    began: Instant,
    /// Printed if the run fails.
    scenario: String,
    served: usize,
    gave_way: usize,
    lists: usize,
    refused_lists: usize,
}

impl Run {
    /// With so many clusters of compressed values, which each grow to `mib`.
    fn start(clusters: usize, mib: usize) -> Self {
        let began = Instant::now();
        let world = World::start(LIMIT_MIB);
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("the runtime starts");
        let compressed = runtime.block_on(async { Compressed::create(&world.service, clusters, mib) });
        let tenant = world.service.tenant("busy");
        Self { compressed, runtime, world, tenant, began, scenario: String::new(), served: 0, gave_way: 0, lists: 0, refused_lists: 0 }
    }

    fn round(&mut self, seed: u64) {
        let name = format!("seed{seed}");
        self.scenario = format!("seed {seed}, which was still being drawn");
        let created = self.tenant.run(&["cluster", "create", &name, "--version", &format!("1.{}", Minor::NEWEST.number()), "--wait=2m"]);
        let played = if created.code == 0 { self.play(&name, seed) } else { Err(anyhow::anyhow!("{}", created.err)) };
        self.world.assert_unharmed();
        match played {
            Ok(()) => self.served += 1,
            Err(error) => {
                self.gave_way += 1;
                eprintln!("a cluster gave way: {:.1000}\n{}", format!("{error:#}"), self.scenario);
            }
        }
        until("the cluster is deleted", SOON, || {
            self.world.assert_unharmed();
            (self.tenant.run(&["cluster", "delete", &name, "--yes", "--wait=1m"]).code == 0
                || self.tenant.api().get(format!("/v1/clusters/{name}")).status == 404)
                .then_some(())
        });
        if let Err(error) = in_time(&self.runtime, self.compressed.fill()) {
            eprintln!("a cluster with compressed values gave way: {error:#}");
        }
    }

    fn play(&mut self, cluster: &str, seed: u64) -> Result<()> {
        let (runtime, text) = (&self.runtime, self.tenant.kubectl(cluster).kubeconfig());
        let client = &runtime.block_on(async { kubeconfig::client(&text) })?;
        let scenario = in_time(runtime, Scenario::draw(client, seed))?;
        self.scenario = scenario.to_string();
        in_time(runtime, scenario.create_surroundings(client))?;
        match seed % 3 {
            0 => in_time(runtime, add_slow_webhook(client, &self.world.webhook))?,
            1 => in_time(runtime, add_costly_policy(client))?,
            _ => {}
        }
        in_time(runtime, scenario.create(client))?;
        self.world.until_neighbour_writes(WRITES_PER_STEP);
        in_time(runtime, scenario.roll(client))?;
        self.world.until_neighbour_writes(WRITES_PER_STEP);
        in_time(runtime, scenario.delete(client))?;
        in_time(runtime, serve_ordinary_deployment(client))
    }

    fn inflate(&mut self) {
        self.scenario = "the lists of all compressed values".to_owned();
        let lists = in_time(&self.runtime, async { Ok(self.compressed.inflate().await) }).expect("each list is answered or refused");
        self.lists += lists.len();
        self.refused_lists += lists.iter().filter(|succeeded| !**succeeded).count();
        self.world.until_neighbour_writes(WRITES_PER_STEP);
    }

    fn finish(&mut self) {
        self.inflate();
        eprintln!("in total, after {:.0?}: {self}", self.began.elapsed());
    }

    /// The cores that the hosts have used, on average.
    fn cores(&self) -> f64 {
        process::cpu(&self.world.service.data()).unwrap_or_default().div_duration_f64(self.began.elapsed())
    }
}

fn in_time<T>(runtime: &Runtime, work: impl Future<Output = Result<T>>) -> Result<T> {
    runtime.block_on(async { timeout(SOON, work).await.context("no response")? })
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self { served, gave_way, lists, refused_lists, .. }, tally) = (self, &self.world.tally);
        let [writes, slowest, peak] = [&tally.writes, &tally.slowest_millis, &tally.peak_bytes].map(|count| count.load(Ordering::Relaxed));
        write!(f, "{served} scenarios served and {gave_way} gave way; {refused_lists} of {lists} lists refused; ")?;
        write!(f, "the neighbour wrote {writes} times, in at most {slowest} ms; ")?;
        write!(f, "a host took at most {} of {LIMIT_MIB} MiB, and all {:.2} cores", peak >> 20, self.cores())
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("failed during {}\n{self}", self.scenario);
        }
    }
}

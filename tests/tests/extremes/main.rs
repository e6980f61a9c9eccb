//! Plays the scenarios of [`wheelhouse_tests::extremes`] in process, under a budget of memory. It is a binary of its own for its allocator.

mod cluster;
mod watchdog;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use wheelhouse_kinds::view::ResourceName;
use wheelhouse_test_support::seeds;
use wheelhouse_tests::extremes::{Scenario, controlled_resources, create_namespace, dry_run, entry_of, serve_ordinary_deployment, starts};

use crate::watchdog::{cpu_time, watch};

#[global_allocator]
static ALLOCATOR: wheelhouse_allocator::Metered = wheelhouse_allocator::Metered;

/// Each kind with a pod template comes four times.
const SEEDS: Range<u64> = 7..35;

/// By the cluster's clock. The shortest time lets a Deployment's pods be planned. The longest gives CronJobs, autoscalers and silent nodes their turn.
const SETTLING: Range<Duration> = Duration::from_millis(12)..Duration::from_secs(60);

/// Controllers that are this busy only repeat their refused plans.
const SETTLING_CPU_TIME: Duration = Duration::from_millis(120);

#[test]
fn extreme_objects_stay_within_the_budget() {
    for seed in seeds(SEEDS) {
        let cost = watch(seed, async move |client, described| {
            let scenario = Scenario::draw(&client, seed).await?;
            *described.lock() = scenario.to_string();
            scenario.create_surroundings(&client).await?;
            scenario.create(&client).await?;
            settle().await;
            scenario.roll(&client).await?;
            settle().await;
            scenario.delete(&client).await?;
            serve_ordinary_deployment(&client).await
        });
        eprintln!("seed {seed}: {cost}");
    }
}

/// Other weights or seeds must not lose the two loads that are known to need a bound.
#[test]
fn default_seeds_draw_a_huge_parallel_statefulset_and_many_waiting_jobs() {
    let (found, drawn) = std::sync::mpsc::channel();
    for seed in SEEDS {
        let found = found.clone();
        watch(seed, async move |client, _| {
            let scenario = Scenario::draw(&client, seed).await?;
            let (workload, spec) = (&scenario.workload, &scenario.workload.object["spec"]);
            let has = |field: &str, least: i64| spec[field].as_i64().is_some_and(|number| number >= least);
            if spec["podManagementPolicy"] == "Parallel" && has("replicas", 1_000_000) && spec["ordinals"]["start"] != i32::MAX {
                found.send("StatefulSet")?;
            }
            let is_wide = has("parallelism", 500) && has("completions", 500) && spec["suspend"] != true;
            if is_wide && workload.count >= 30 && spec["template"].to_string().len() >= 2000 && scenario.room() <= 10 {
                found.send("Job")?;
            }
            Ok(())
        });
    }
    assert_eq!(drawn.try_iter().collect::<BTreeSet<_>>(), BTreeSet::from(["Job", "StatefulSet"]));
}

#[test]
fn every_kind_with_a_controller_has_a_valid_starting_object() {
    let started = starts().iter().filter_map(entry_of).map(|entry| ResourceName::new(entry.group, entry.info().plural)).collect();
    assert_eq!(&controlled_resources() - &started, BTreeSet::new(), "add an object to tests/compare/bases, or to tests/src/extremes/starts.rs");
    watch(0, async |client, _| {
        create_namespace(&client).await?;
        for start in starts() {
            dry_run(&client, start).await?.map_err(|refusal| anyhow::anyhow!("{refusal}: {start}"))?;
        }
        Ok(())
    });
}

/// Lets the controllers work. The paused clock advances only when all of them wait, so this takes no real time of its own.
async fn settle() {
    let (began, cpu_before) = (Instant::now(), cpu_time());
    sleep(SETTLING.start).await;
    while began.elapsed() < SETTLING.end && cpu_time() - cpu_before < SETTLING_CPU_TIME {
        sleep(began.elapsed() / 8).await;
    }
}

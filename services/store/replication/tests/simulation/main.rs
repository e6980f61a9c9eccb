//! Seeded simulation: a group on simulated hosts, in virtual time, while hosts die, links break, disks fill up and slow down.
//!
//! Clients write and read through any replica; for them a write without an answer is *unknown*. When the run is over the group is healed,
//! and the history that its replicas agree on is the judge ([`oracle`]). `WHEELHOUSE_SEEDS=0..100` runs more seeds; a failure names its seed.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod oracle;
mod overload;
mod parking;
mod world;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use wheelhouse_test_support::seeds;

/// Enough to catch a coarse mistake within seconds; many more run by the environment variable.
const SEEDS: Range<u64> = 0..6;

/// Runs every seed, also after a failure.
fn simulate<F: Future<Output = Result<String, String>>>(seeds: Range<u64>, run: impl Fn(u64) -> F) {
    let fails = |seed: &u64| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        wheelhouse_replication::seed(*seed);
        let report = catch_unwind(AssertUnwindSafe(|| runtime.block_on(run(*seed)))).unwrap_or_else(|_| Err("panicked".to_owned()));
        match &report {
            Ok(summary) => println!("seed {seed}: {summary}"),
            Err(broken) => println!("seed {seed} FAILED: {broken}\nreplay: WHEELHOUSE_SEEDS={seed}..{} make soak ARGS=simulation", seed + 1),
        }
        report.is_err()
    };
    let failed: Vec<u64> = seeds.filter(fails).collect();
    assert!(failed.is_empty(), "failed seeds: {failed:?}");
}

#[test]
fn histories_are_linearizable_under_faults() {
    simulate(seeds(SEEDS), |seed| world::run(seed, if seed % 3 == 2 { 5 } else { 3 }));
}

/// Fewer of the others' seeds: one is fifty groups.
#[test]
fn groups_rest_wake_and_keep_their_terms() {
    simulate(seeds(0..3), parking::run);
}

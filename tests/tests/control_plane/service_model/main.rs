//! One model test of the whole service, in which every operation meets every failure.
//!
//! ```text
//! seed ─▶ plan ─▶ for each step: writers start, a failure begins, the operation is requested, the failure heals, the operation ends ─▶ checks
//! ```
//!
//! The processes are real, so a seed fixes the steps and not their timing. docs/contributing/testing.md says how to replay a failure and add an
//! operation.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod checks;
mod contents;
mod credentials;
mod delivered;
mod disasters;
mod failures;
mod history;
mod load;
mod memory;
mod minors;
mod operations;
mod plan;
mod sickness;
mod stopped;
mod unattended;
mod watcher;
mod world;

use std::panic::{AssertUnwindSafe, catch_unwind};

use self::plan::{Failure, Operation, Step};
use self::world::World;

const STEPS_PER_SEED: usize = 3;

/// Steps as JSON, to run instead of seeds.
const STEPS_VARIABLE: &str = "WHEELHOUSE_STEPS";

/// If it is set, a failing seed is reported as drawn. Shrinking runs it again for each step.
const NO_SHRINK_VARIABLE: &str = "WHEELHOUSE_NO_SHRINK";

/// The failures that have lost writes or made a backup wrong, and then an upgrade and its rollback.
#[test]
fn known_hard_steps_keep_the_promises() {
    let steps = [
        (Operation::Suspend, Failure::BucketRefuses),
        (Operation::Clone, Failure::ReinstallBesideStaleHost),
        (Operation::Delete, Failure::BucketRefusesAcrossRestart),
        (Operation::Upgrade, Failure::Kill),
        (Operation::Rollback, Failure::Partition),
    ];
    if has_own_namespaces() {
        let steps = steps.map(|(operation, failure)| Step { operation, failure, pick: 0 });
        assert!(passes(&steps), "replay: {}", replay(&steps));
    }
}

#[test]
#[ignore = "three minutes; run by `make soak ARGS=model-versions`"]
fn minors_survive_clones_restores_and_a_recovery() {
    // Every step after the first picks the cluster that the first creates. The clone pushes an older cluster out, which moves it to index 1.
    let steps = [
        (Operation::CreateOldest, Failure::None, 0),
        (Operation::Upgrade, Failure::KillFirstHost, 2),
        (Operation::Clone, Failure::None, 5),
        (Operation::Upgrade, Failure::Reinstall, 1),
        (Operation::Restore, Failure::None, 1),
        (Operation::Delete, Failure::None, 1),
        (Operation::Recover, Failure::None, 1),
        (Operation::Rollback, Failure::Pause, 1),
    ];
    if has_own_namespaces() {
        let steps = steps.map(|(operation, failure, pick)| Step { operation, failure, pick });
        assert!(passes(&steps), "replay: {}", replay(&steps));
    }
}

#[test]
#[ignore = "a minute for each seed; run by `make soak ARGS=model`"]
fn drawn_steps_keep_the_promises() {
    if !has_own_namespaces() {
        return;
    }
    if let Ok(steps) = std::env::var(STEPS_VARIABLE) {
        return assert!(passes(&serde_json::from_str::<Vec<Step>>(&steps).expect("a list of steps")));
    }
    for seed in wheelhouse_test_support::seeds(0..1) {
        let steps = plan::draw(seed, STEPS_PER_SEED);
        eprintln!("seed {seed}: {}", replay(&steps));
        if !passes(&steps) {
            let shortest = plan::shrink(steps, |steps| std::env::var_os(NO_SHRINK_VARIABLE).is_none() && !passes(steps));
            panic!("seed {seed} fails; replay: {}", replay(&shortest));
        }
    }
}

/// Runs the steps on a new service. A violation is a panic, which has printed itself.
fn passes(steps: &[Step]) -> bool {
    let run = || {
        let mut world = World::start();
        let taken = catch_unwind(AssertUnwindSafe(|| {
            for step in steps {
                let started = std::time::Instant::now();
                eprintln!("{step:?}");
                world.take(*step);
                eprintln!("  held, after {:?}", started.elapsed());
            }
            if !world.stopped.is_empty() {
                world.wake_all();
                world.check(0);
            }
            let started = std::time::Instant::now();
            world.clusters.iter().for_each(|cluster| world.check_delivered(cluster));
            eprintln!("delivered, after {:?}", started.elapsed());
        }));
        if let Err(violation) = taken {
            world.machines.keys().for_each(|name| eprintln!("--- {name}\n{}", world.service.log(name)));
            world.undo_failures();
            let kept = tempfile::Builder::new().prefix("model-logs-").tempdir().unwrap().keep().display().to_string();
            world::run("cp", &["-a", &world.path("logs/."), &kept]);
            eprintln!("the whole logs are in {kept}");
            std::panic::resume_unwind(violation);
        }
    };
    catch_unwind(run).is_ok()
}

fn replay(steps: &[Step]) -> String {
    format!("{STEPS_VARIABLE}='{}' make soak ARGS=model", serde_json::to_string(steps).unwrap())
}

/// The failures mount and filter, which must not reach the machine.
pub fn has_own_namespaces() -> bool {
    let is_isolated = std::fs::read("/proc/1/cmdline").is_ok_and(|line| String::from_utf8_lossy(&line).contains("tools/isolate"));
    if !is_isolated {
        wheelhouse_test_support::skip("needs root, for namespaces of its own");
    }
    is_isolated
}

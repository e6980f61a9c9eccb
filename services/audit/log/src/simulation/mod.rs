//! The whole crate on tokio's paused clock: seeded runs in which every fault meets every other, and single faults.

#[path = "../../../../store/archive/tests/simulation/bucket.rs"]
mod bucket;
mod copies;
mod faults;
mod formats;
mod reading;
mod slow;
mod world;

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::sleep;
use wheelhouse_access::audit::annotation;
use wheelhouse_base::Clock;

use self::bucket::Faults;
use self::world::{HOUR, World, ids, limit, parse};
use crate::{CLUSTER_SPOOL_BYTES, Cause, Query, Reader, Stored};

const SEEDS: u64 = 24;
const STEPS: usize = 150;

/// What the log must hold in the end.
#[derive(Default)]
struct Promised {
    /// Events that a spool has reported as synced, on a disk that still exists.
    synced: BTreeSet<usize>,
    /// Events that a spool has reported as stored.
    stored: BTreeSet<usize>,
    retired: Vec<String>,
}

#[tokio::test(start_paused = true)]
async fn random_faults_leave_no_hole_no_duplicate_and_no_silent_loss() {
    for seed in wheelhouse_test_support::seeds(0..SEEDS) {
        let mut world = World::new(seed, if seed % 4 == 3 { 2048 } else { CLUSTER_SPOOL_BYTES }).await;
        let (mut random, mut promised) = (StdRng::seed_from_u64(seed), Promised::default());
        let (mut follower, mut followed) = (world.log.reader(), Vec::new());
        let faults = Faults { failures: 0.05, max_delay: Duration::from_millis(400), listing_lag: Duration::from_secs(20 * (seed % 2)) };
        *world.bucket.faults.lock() = faults;
        world.control.lock().link_failures = 0.1;
        for _ in 0..STEPS {
            step(&mut world, &mut promised, &mut random, faults).await;
            if random.random_bool(0.2) {
                follow(&mut follower, &mut followed, seed).await;
            }
        }

        *world.bucket.faults.lock() = Faults::default();
        world.control.lock().link_failures = 0.0;
        world.use_all().await;
        world.flush().await;
        sleep(Duration::from_secs(61)).await;
        let (events, missing) = world.read().await;
        follow(&mut follower, &mut followed, seed).await;
        assert!(missing.is_empty() && followed == events, "seed {seed}: {missing:?}");
        check(&world, &promised, &events, seed);
        empty_bucket(&mut world, events.len() as u64, seed).await;
    }
}

async fn step(world: &mut World, promised: &mut Promised, random: &mut StdRng, faults: Faults) {
    let slot = random.random_range(0..3_usize);
    let name = world.replicas[&slot].name.clone();
    match random.random_range(0..100_u32) {
        0..40 => drop(world.append(slot, random.random_range(1..20)).await),
        40..48 => {
            let accepted = world.append(slot, 2).await;
            world.replicas[&slot].spool.synced().await.unwrap();
            promised.synced.extend(accepted);
        }
        48..60 => sleep(Duration::from_millis(random.random_range(0..50))).await,
        60..74 => sleep(Duration::from_millis(random.random_range(0..6000))).await,
        74..82 => world.kill(slot, random.random_bool(0.6)).await,
        82..88 => world.elect(slot),
        88..91 => world.bucket.faults.lock().failures = if random.random_bool(0.4) { 1.0 } else { faults.failures },
        91..93 => {
            promised.synced.retain(|id| world.appended[*id].0 != name);
            for _ in 0..random.random_range(1..3) {
                world.append(slot, 1).await;
                world.replace_unnoticed(slot).await;
            }
        }
        93..96 => {
            *world.bucket.faults.lock() = faults;
            let (accepted, retires) = (world.append(slot, 1).await, random.random_bool(0.3));
            if retires {
                world.replicas[&slot].spool.retire();
            }
            world.drain(slot).await;
            promised.stored.extend(accepted);
            promised.stored.extend(promised.synced.iter().filter(|id| world.appended[**id].0 == name));
            if retires {
                promised.retired.push(name);
                world.replace(slot).await;
            }
        }
        96..97 => world.keys.lock().insert(0, [random.random::<u8>(); 32]),
        _ => {
            let (log, now) = (world.log.clone(), world.clock.now());
            // Without failures it gets far enough to delete. It races with the steps that follow.
            *world.bucket.faults.lock() = Faults { failures: 0.0, ..faults };
            world.replicas[&slot].tasks.spawn("upkeep", async move { drop(log.upkeep(u64::MAX, now).await) });
            sleep(if random.random_bool(0.5) { HOUR } else { Duration::from_secs(1) }).await;
            *world.bucket.faults.lock() = faults;
        }
    }
}

/// Reads on as a destination would, up to the end or to a failure.
async fn follow(reader: &mut Reader, followed: &mut Vec<Stored>, seed: u64) {
    while let Ok(page) = reader.page(&Query::default(), followed.len() as u64, limit(100)).await {
        assert_eq!(page.missing, None, "seed {seed}");
        followed.extend(page.events);
        if page.at_end {
            return;
        }
    }
}

fn check(world: &World, promised: &Promised, events: &[Stored], seed: u64) {
    for (sequence, event) in (1_u64..).zip(events) {
        assert_eq!(event.sequence, sequence, "seed {seed}");
        assert_eq!(parse(event)["annotations"][annotation::SEQUENCE], sequence.to_string(), "seed {seed}");
    }
    let found: BTreeSet<usize> = ids(events).into_iter().collect();
    assert_eq!(found.len(), ids(events).len(), "seed {seed}: an event is stored twice");
    assert!(promised.synced.is_subset(&found) && promised.stored.is_subset(&found), "seed {seed}: an acknowledged event is lost");

    let gaps: Vec<_> = events.iter().map(parse).filter(|event| event["cause"].is_string()).collect();
    for (id, (replica, time)) in world.appended.iter().enumerate().filter(|(id, _)| !found.contains(id)) {
        let time = Some(time.as_micros());
        let is_covered = gaps.iter().any(|gap| gap["replica"] == *replica && gap["since"].as_i64() <= time && time <= gap["until"].as_i64());
        assert!(is_covered, "seed {seed}: event {id} of replica {replica} at {time:?} is lost silently: {gaps:?}");
    }
    for gap in &gaps {
        let is_retired = promised.retired.iter().any(|replica| gap["replica"] == *replica);
        assert!(gap["cause"] != "Bucket" && !(gap["cause"] == "Gone" && is_retired), "seed {seed}: false gap {gap}");
    }
}

/// The leader either remembers the end of the log, or is new.
async fn empty_bucket(world: &mut World, last: u64, seed: u64) {
    world.flush().await;
    world.bucket.objects.lock().clear();
    if seed.is_multiple_of(3) {
        world.elect(0);
    }
    world.sequencer().check();
    let first_id = world.appended.len();
    world.use_all().await;
    let (events, missing) = world.read().await;
    assert_eq!(ids(&events), [first_id, first_id + 1, first_id + 2], "seed {seed}");
    assert!(events[0].sequence > last && parse(&events[0])["cause"] == format!("{:?}", Cause::Bucket), "seed {seed}");
    assert_eq!(missing.iter().map(|missing| (missing.first, missing.last)).collect::<Vec<_>>(), [(1, events[0].sequence - 1)], "seed {seed}");
}

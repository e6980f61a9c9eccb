//! The archiver against a faulty bucket, with leaders that die between any two steps. Days pass on tokio's paused clock.

#![allow(clippy::unwrap_used, reason = "helpers of tests may panic")]

mod bucket;
mod bursts;
mod costs;
mod keys;
mod losses;
mod odd;
mod probes;
mod responses;
mod slow;
mod times;
mod world;

use std::sync::Arc;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::time::sleep;
use wheelhouse_archive::{Archive, ArchiveError, Archiver, ArchiverParts, Bucket, RecoveryKey, Selection, Timeline};
use wheelhouse_base::{Clock, ClusterId, Moment};
use wheelhouse_mvcc::{State, Txn};
use wheelhouse_runtime::budget::Account;
use wheelhouse_store::{MemoryStore, Store};

use crate::bucket::{Faults, PausedClock};
use crate::world::{HEARTBEAT, KEY, World, cluster};

const DAY: u64 = 86_400;
const SEEDS: u64 = 24;

/// A world whose first base has revision 2.
async fn archived() -> World {
    let mut world = World::new(0);
    world.elect();
    world.put("first", 10).await;
    world
}

#[tokio::test(start_paused = true)]
async fn every_archived_moment_replays_to_the_oracle_whatever_fails() {
    for seed in wheelhouse_test_support::seeds(0..SEEDS) {
        simulate(seed).await;
    }
}

/// Each leaves a gap that ends after the last segment of its span.
#[tokio::test(start_paused = true)]
async fn revisions_under_a_gap_at_the_end_of_a_span_are_listed() {
    for seed in [102_169, 102_413] {
        simulate(seed).await;
    }
}

async fn simulate(seed: u64) {
    let (mut world, mut random) = (World::new(seed), StdRng::seed_from_u64(seed));
    let compacts = seed % 2 == 1;
    world.elect();
    world.put("first", 60).await;
    for _ in 0..120 {
        match random.random_range(0..20) {
            0 => world.elect(),
            1 if compacts => world.compact().await,
            2 => {
                let failures = [0.0, 0.2, 1.0][random.random_range(0..3)];
                let listing_lag = Duration::from_secs(random.random_range(0..30));
                *world.bucket.faults.lock() = Faults { failures, max_delay: Duration::from_secs(2), listing_lag };
            }
            6 => world.restart().await,
            3..6 => drop(world.write(Txn::default().delete(format!("{}", random.random_range(0..9)))).await),
            _ => drop(world.write(Txn::default().put(format!("{}", random.random_range(0..9)), format!("{}", random.random::<u32>()))).await),
        }
        sleep(Duration::from_millis(random.random_range(110..3000))).await;
    }
    *world.bucket.faults.lock() = Faults::default();
    let last = world.put("last", 20).await;

    assert_eq!((world.recall(Moment::Latest).await.unwrap(), world.archiver().problem()), (last, None), "seed {seed}");
    let (spans, periods) = (world.spans().await, world.archive.catalog().await.unwrap().spans());
    for (revision, (written, _)) in world.oracle.range(2..) {
        let is_listed = spans.iter().any(|(from, to)| (from..=to).contains(&revision));
        assert!(is_listed || compacts, "seed {seed}: revision {revision} is lost though the history had it: {spans:?}");
        assert_eq!(world.recall(Moment::Revision(*revision)).await.ok(), is_listed.then_some(*revision), "seed {seed}");
        let time = written.plus(Duration::from_millis(6));
        let is_listed = periods.iter().any(|period| (period.from.time..=period.to.time).contains(&time)) || *revision == last;
        assert_eq!(world.recall(Moment::Time(time)).await.ok(), is_listed.then_some(*revision), "seed {seed}: {time:?} in {periods:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn idle_cluster_uploads_nothing_and_heartbeats_at_most_once_in_five_minutes() {
    let mut world = archived().await;
    world.put("second", 10).await;
    world.bucket.puts.lock().clear();
    sleep(Duration::from_secs(2 * DAY)).await;
    world.elect();
    sleep(Duration::from_secs(DAY)).await;
    assert_eq!(*world.bucket.puts.lock(), [""; 0]);

    for _ in 0..DAY / 10 {
        world.put(HEARTBEAT, 10).await;
    }
    let uploads = world.bucket.puts.lock().len() as u64;
    assert!((200..=DAY / 300).contains(&uploads), "{uploads} uploads in a day");
    assert_eq!(world.archiver().behind_since(), None);
}

#[tokio::test(start_paused = true)]
async fn change_is_uploaded_after_five_seconds_or_the_configured_time() {
    for (configured, seconds) in [(None, 5), (Some(Duration::from_secs(1)), 1)] {
        let mut world = World::new(0);
        let archiver = Archiver::new(world.parts());
        world.elect_archiver(if let Some(cut_after) = configured { archiver.with_cut_after(cut_after) } else { archiver });
        let first = world.put("first", 10).await;
        let second = world.put("second", 0).await;
        sleep(Duration::from_millis(seconds * 1000 - 100)).await;
        assert_eq!(world.recall(Moment::Latest).await.unwrap(), first);
        sleep(Duration::from_millis(200)).await;
        assert_eq!(world.recall(Moment::Latest).await.unwrap(), second);
    }
}

#[tokio::test(start_paused = true)]
async fn bucket_that_is_away_is_reported_and_caught_up_with() {
    let mut world = archived().await;
    world.bucket.faults.lock().failures = 1.0;
    let (since, unarchived) = (world.clock.now(), world.put("a", 3600).await);
    assert_eq!(world.archiver().behind_since(), Some(since));
    assert_eq!(world.archiver().problem().unwrap(), "changes since 2027-01-15T08:00:10Z are not archived: a request to the backup bucket failed");
    world.bucket.faults.lock().failures = 0.0;
    sleep(Duration::from_secs(6)).await;
    assert_eq!((world.archiver().problem(), world.spans().await), (None, vec![(2, unarchived)]));
}

#[tokio::test(start_paused = true)]
async fn damaged_piece_names_the_reachable_moments_and_is_healed_by_a_new_base() {
    let mut world = archived().await;
    for key in ["a", "b", "c"] {
        world.put(key, 10).await;
    }
    let name = world.bucket.names("/log/")[1].clone();
    world.bucket.objects.lock().get_mut(&name).unwrap().0 = "rotten bytes".into();
    assert_eq!(world.recall(Moment::Revision(3)).await.unwrap(), 3);
    let error = world.recall(Moment::Latest).await.unwrap_err().to_string();
    assert!(error.contains(&name) && error.ends_with("2027-01-15T08:00:10Z (revision 3)"), "{error}");

    world.bucket.objects.lock().remove(&name);
    sleep(Duration::from_secs(3600)).await;
    assert_eq!((world.recall(Moment::Latest).await.unwrap(), world.spans().await), (5, vec![(2, 3), (5, 5)]));

    world.bucket.objects.lock().clear();
    world.put("d", 3600).await;
    assert_eq!((world.recall(Moment::Latest).await.unwrap(), world.bucket.names("/keys/").len()), (6, 1));
}

#[tokio::test(start_paused = true)]
async fn wrong_keys_foreign_archives_and_moments_outside_are_refused() {
    let world = archived().await;
    let refusal = async |archive: Archive, moment| archive.recall(moment, &Selection::default()).await.err().unwrap().to_string();
    let bucket = Bucket::new(world.bucket.clone());
    assert!(refusal(Archive::new(bucket.clone(), cluster(), &[[8; 32]]), Moment::Latest).await.contains("is encrypted with another key"));
    for moment in [Moment::Revision(1), Moment::Revision(3), Moment::Time(Default::default())] {
        assert!(refusal(world.archive.clone(), moment).await.contains("not in the archive; these moments can be restored: "), "{moment}");
    }
    let other = ClusterId::from_random(2);
    for name in world.bucket.names("/cluster/") {
        let object = world.bucket.objects.lock()[&name].clone();
        world.bucket.objects.lock().insert(name.replace(cluster().as_str(), other.as_str()), object);
    }
    assert!(refusal(Archive::new(bucket.clone(), other, &[KEY]), Moment::Latest).await.contains("is damaged"));

    assert_eq!(**bucket.open_escrow(&cluster(), &world.recovery_key).await.unwrap().secrets[0], KEY);
    assert!(bucket.open_escrow(&cluster(), &RecoveryKey::generate()).await.is_err());
    assert!(matches!(bucket.claim("theirs").await, Err(ArchiveError::ForeignBucket)));
}

#[tokio::test(start_paused = true)]
async fn deposed_leader_and_superseded_group_cannot_replace_the_latest_state() {
    let mut world = archived().await;
    let deposed = Arc::new(MemoryStore::new(State::new()));
    deposed.stop();
    let flushed = Archiver::new(ArchiverParts { store: deposed, ..world.parts() }).flush().await;
    assert!(matches!(flushed, Err(ArchiveError::NoQuorum)), "{flushed:?}");

    Archiver::new(ArchiverParts { founded: 1, ..world.parts() }).flush().await.unwrap();
    world.put("in the old group", 10).await;
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), 2);
    assert!(matches!(Archiver::new(world.parts()).flush().await, Err(ArchiveError::Superseded)));
}

#[tokio::test(start_paused = true)]
async fn restored_state_is_archived_at_once_and_also_without_a_quorum() {
    let mut world = World::new(0);
    let archiver = Archiver::new(world.parts());
    archiver.flush().await.unwrap();
    let restore = async |world: &mut World| {
        world.put("a", 1).await;
        let revision = world.put("b", 1).await;
        world.compact().await;
        revision
    };
    let restored = restore(&mut world).await;
    assert!(tokio::time::timeout(Duration::from_millis(10), archiver.run()).await.is_err());
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), restored);

    let restored = restore(&mut world).await;
    world.store.stop();
    archiver.flush().await.unwrap();
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), restored);
}

#[tokio::test(start_paused = true)]
async fn selection_reads_only_its_parts_within_its_budget() {
    let mut world = World::new(0);
    for (namespace, number) in ["a", "b", "c"].into_iter().flat_map(|namespace| (0..5).map(move |number| (namespace, number))) {
        world.write(Txn::default().put(format!("{namespace}/{number}"), vec![number; 1 << 20])).await;
    }
    world.elect();
    world.archiver().flush().await.unwrap();
    let parts = world.bucket.names("/part/");
    world.bucket.objects.lock().retain(|name, _| ![&parts[0], &parts[3]].contains(&name));

    let (prefixes, account, present) = (["b/".into()], Account::exact(4 << 20), world.store.snapshot());
    let charged = Selection { prefixes: &prefixes, present: None, account: Some(&account) };
    assert!(matches!(world.archive.recall(Moment::Latest, &charged).await, Err(ArchiveError::TooLarge { .. })));
    let shared = world.archive.recall(Moment::Latest, &Selection { present: Some(&present), ..charged }).await.unwrap();
    assert_eq!(shared.state.range(b"", None).map(|record| &record.key[..]).collect::<Vec<_>>(), [b"b/0", b"b/1", b"b/2", b"b/3", b"b/4"]);
}

#[tokio::test(start_paused = true)]
async fn merging_and_retention_keep_every_promised_moment() {
    let mut world = archived().await;
    for _ in 0..45 {
        for _ in 0..20 {
            world.put("a", 10).await;
        }
        sleep(Duration::from_secs(DAY)).await;
    }
    let (now, spans) = (world.clock.now(), world.spans().await);
    let age = |revision: &u64| now.since(world.oracle[revision].0).as_secs() / DAY;
    for revision in world.oracle.keys().filter(|revision| age(revision) <= 7) {
        assert_eq!(world.recall(Moment::Revision(*revision)).await.unwrap(), *revision);
    }
    let ages: Vec<u64> = spans.iter().map(|(from, _)| age(from)).collect();
    assert!((10..=30).all(|day| ages.contains(&day)) && ages.iter().all(|day| *day <= 32), "{ages:?}");
    assert!(world.bucket.names("/log/").len() < 60, "{:?}", world.bucket.names("/log/").len());
}

#[tokio::test(start_paused = true)]
async fn nothing_expires_on_a_wrong_clock_or_without_a_sound_base() {
    let mut world = archived().await;
    world.put("a", DAY).await;
    world.put("b", 10).await;
    let before = world.bucket.names("/cluster/");
    let wrong = PausedClock { ahead: Duration::from_secs(9_999 * DAY), ..world.clock };
    world.elect_with(ArchiverParts { timeline: Timeline::new(Arc::new(wrong)), ..world.parts() });
    sleep(Duration::from_secs(2 * DAY)).await;
    assert_eq!(world.bucket.names("/cluster/"), before);

    let newest_part = world.bucket.names("/part/").pop().unwrap();
    world.bucket.objects.lock().remove(&newest_part);
    world.elect();
    sleep(Duration::from_secs(60 * DAY)).await;
    assert_eq!(world.recall(Moment::Latest).await.unwrap(), 4);
}

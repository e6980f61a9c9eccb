//! One fault at a time.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use tokio::time::{Instant, sleep};
use wheelhouse_archive::{ArchiveError, Bucket, Listed, Objects};
use wheelhouse_base::Clock;

use super::bucket::FaultyBucket;
use super::world::{HOUR, World, event, ids, parse};
use crate::{CLUSTER_SPOOL_BYTES, Cause, Disk, Folder, Log, LogId, NotLeader, SpoolError, Stored};

const SECOND: Duration = Duration::from_secs(1);

async fn new_world() -> World {
    World::new(0, CLUSTER_SPOOL_BYTES).await
}

#[tokio::test(start_paused = true)]
async fn event_is_readable_within_seven_seconds_and_at_once_when_drained() {
    let mut world = new_world().await;
    world.append(1, 1).await;
    sleep(7 * SECOND).await;
    assert_eq!(ids(&world.read().await.0), [0]);

    world.append(1, 1).await;
    let began = Instant::now();
    world.drain(1).await;
    assert!(began.elapsed() < SECOND / 5, "{:?}", began.elapsed());
    assert_eq!(ids(&world.read().await.0), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn idle_log_has_no_task_and_a_kill_then_records_nothing() {
    let mut world = new_world().await;
    world.append(0, 3).await;
    sleep(200 * SECOND).await;
    let objects = world.bucket.names("");
    for _ in 0..2 {
        assert!(world.replicas.values().all(|replica| replica.tasks.running() == 0));
        assert_eq!(world.replicas[&0].disk.files.lock().values().map(|(bytes, _)| bytes.len()).collect::<Vec<_>>(), [0]);
        world.kill(0, true).await;
    }
    world.sequencer().check();
    sleep(HOUR).await;
    assert_eq!((world.bucket.names(""), world.causes()), (objects, vec![]));
}

#[tokio::test(start_paused = true)]
async fn clean_stop_loses_nothing_and_a_kill_is_a_gap() {
    let mut world = new_world().await;
    world.append(1, 2).await;
    world.replicas[&1].tasks.stop(SECOND).await;
    world.kill(1, true).await;
    world.drain(1).await;
    assert_eq!((ids(&world.read().await.0), world.causes()), (vec![0, 1], vec![]));

    world.append(1, 1).await;
    world.kill(1, false).await;
    world.drain(1).await;
    assert_eq!((ids(&world.read().await.0), world.causes()), (vec![0, 1], vec![Cause::Crash]));
}

#[tokio::test(start_paused = true)]
async fn gap_of_a_host_that_boots_with_its_clock_behind_reaches_its_last_event() {
    let mut world = new_world().await;
    world.clock.ahead = HOUR;
    world.kill(1, false).await;
    let written = wheelhouse_base::Clock::now(&world.clock);
    world.append(1, 1).await;
    world.drain(1).await;
    world.append(1, 1).await;
    world.clock.ahead = Duration::ZERO;
    world.kill(1, false).await;
    world.drain(1).await;
    let loss = world.control.lock().losses.last().cloned().unwrap();
    assert!(loss.cause == Cause::Crash && loss.since < written && written <= loss.until, "{loss:?}");
}

#[tokio::test(start_paused = true)]
async fn recoverable_event_waits_for_200_ms_or_for_an_event_that_is_not() {
    let mut world = new_world().await;
    world.append(1, 1).await;
    sleep(SECOND / 2).await;
    let (spool, disk) = (world.replicas[&1].spool.clone(), world.replicas[&1].disk.clone());
    let is_written_within = async |millis: u64| {
        let size = || disk.files.lock().values().map(|(bytes, _)| bytes.len()).sum::<usize>();
        let before = size();
        sleep(Duration::from_millis(millis)).await;
        size() > before
    };
    let (now, line) = (world.clock.now(), event(9, world.clock.now()).line);
    spool.append_recoverable(now, &line).unwrap();
    assert_eq!([is_written_within(190).await, is_written_within(20).await], [false, true]);
    spool.append_recoverable(now, &line).unwrap();
    assert!(!is_written_within(50).await);
    spool.append(now, &line).unwrap();
    spool.append_recoverable(now, &line).unwrap();
    assert!(is_written_within(25).await);
}

#[tokio::test(start_paused = true)]
async fn burnt_replica_that_never_sent_anything_is_a_gap() {
    let mut world = new_world().await;
    world.append(2, 1).await;
    world.replace(2).await;
    sleep(11 * SECOND).await;
    let (events, _) = world.read().await;
    assert_eq!((events.len(), ids(&events), world.causes()), (1, vec![], vec![Cause::Gone]));
}

#[tokio::test(start_paused = true)]
async fn replicas_that_came_and_went_between_two_segments_are_gaps_over_their_events() {
    let mut world = new_world().await;
    world.use_all().await;
    for _ in 0..2 {
        world.replace_unnoticed(2).await;
        world.append(2, 1).await;
    }
    world.replace_unnoticed(2).await;
    world.elect(1);
    sleep(SECOND).await;
    world.flush().await;
    sleep(11 * SECOND).await;
    let losses = world.control.lock().losses.clone();
    assert_eq!(Vec::from_iter(losses.iter().map(|loss| loss.replica.as_str())), ["3", "4", "5"]);
    for (loss, (replica, time)) in losses[1..].iter().zip(&world.appended[3..]) {
        assert!(loss.replica == *replica && (world.appended[2].1..=*time).contains(&loss.since), "{loss:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn numbers_that_a_restore_skips_are_not_gaps() {
    let mut world = new_world().await;
    world.joined = 5;
    world.control.lock().founded_after = 5;
    world.replace(2).await;
    sleep(11 * SECOND).await;
    assert_eq!(world.causes(), [Cause::Gone]);
}

#[tokio::test(start_paused = true)]
async fn replica_that_burns_before_the_first_segment_while_the_bucket_is_away_is_a_gap() {
    let mut world = new_world().await;
    world.bucket.objects.lock().clear();
    world.bucket.faults.lock().failures = 1.0;
    world.elect(1);
    world.append(2, 1).await;
    sleep(SECOND).await;
    world.replace_unnoticed(2).await;
    world.bucket.faults.lock().failures = 0.0;
    sleep(30 * SECOND).await;
    let losses = world.control.lock().losses.clone();
    assert_eq!(Vec::from_iter(losses.iter().map(|loss| (loss.replica.as_str(), loss.cause))), [("3", Cause::Gone)]);
}

#[tokio::test(start_paused = true)]
async fn closed_log_reports_each_unexcused_replica_once_and_can_be_continued() {
    let mut world = new_world().await;
    world.use_all().await;
    let (lost, now) = (world.replicas[&2].name.clone(), world.clock.now());
    for expected in [1, 0] {
        let losses = world.log.close(now, |loss| (loss.replica == lost).then(|| event(99, now))).await.unwrap();
        assert_eq!(losses.len(), expected);
    }
    world.replace(2).await;
    sleep(11 * SECOND).await;
    world.use_all().await;
    assert_eq!((ids(&world.read().await.0), world.causes()), (vec![0, 1, 2, 99, 3, 4, 5], vec![]));
}

#[tokio::test(start_paused = true)]
async fn closed_log_reports_a_corrupt_last_segment_once() {
    let mut world = new_world().await;
    world.use_all().await;
    let (last, now) = (world.bucket.names("/new/").pop().unwrap(), world.clock.now());
    world.bucket.objects.lock().get_mut(&last).unwrap().0.truncate(40);
    for expected in [vec![Cause::Bucket], vec![]] {
        let losses = world.log.close(now, |_| Some(event(99, now))).await.unwrap();
        assert_eq!(Vec::from_iter(losses.iter().map(|loss| loss.cause)), expected);
    }
    assert_eq!(ids(&world.read().await.0), [0, 1, 99]);
}

#[tokio::test(start_paused = true)]
async fn two_leaders_write_the_same_segment_and_each_event_is_stored_once() {
    let mut world = new_world().await;
    world.append(2, 1).await;
    sleep(2 * SECOND).await;
    // The old leader has the event, and is deposed between its confirmation and its upload.
    let old = world.sequencer();
    world.control.lock().pause = 2 * SECOND;
    let takeover = async {
        sleep(SECOND).await;
        world.elect(1);
        world.sequencer().check();
    };
    let (stale, ()) = tokio::join!(old.append(vec![event(7, world.clock.now())]), takeover);
    assert_eq!(stale, Err(NotLeader));
    assert!(world.replicas[&2].spool.status().bytes > 0);

    world.drain(2).await;
    assert_eq!((ids(&world.read().await.0), world.causes()), (vec![0, 7], vec![]));
}

#[tokio::test(start_paused = true)]
async fn stale_leader_that_creates_a_merged_segment_again_acknowledges_nothing_and_changes_nothing() {
    let mut world = new_world().await;
    world.control.lock().pause = 3 * HOUR;
    let (old, now) = (world.sequencer(), world.clock.now());
    let stale = tokio::spawn(async move { old.append(vec![event(7, now)]).await });
    sleep(SECOND).await;
    world.elect(1);
    world.use_all().await;
    for _ in 0..2 {
        world.log.upkeep(u64::MAX, world.clock.now()).await.unwrap();
        sleep(HOUR).await;
    }
    assert_eq!(world.bucket.names("/new/").len(), 1);

    assert_eq!(stale.await.unwrap(), Err(NotLeader));
    assert_eq!((world.bucket.names("/new/").len(), ids(&world.read().await.0)), (2, vec![0, 1, 2]));
    world.log.upkeep(u64::MAX, world.clock.now()).await.unwrap();
    assert_eq!(world.bucket.names("/new/").len(), 1);
}

#[tokio::test(start_paused = true)]
async fn bucket_that_is_away_for_a_day_fills_the_spool_and_the_overflow_is_counted_in_a_gap() {
    let mut world = World::new(0, 2048).await;
    world.bucket.faults.lock().failures = 1.0;
    let (began, mut accepted) = (world.clock.now(), Vec::new());
    for _ in 0..24 {
        accepted.extend(world.append(1, 5).await);
        sleep(HOUR).await;
    }
    let (spool, dropped) = (world.replicas[&1].spool.clone(), 120 - accepted.len() as u64);
    let status = spool.status();
    assert!(spool.is_full() && dropped > 0 && status.dropped == dropped && status.waiting_since.unwrap().since(began) < SECOND, "{status:?}");
    assert_eq!(status.error.as_deref(), Some("a request to the backup bucket failed"));

    world.bucket.faults.lock().failures = 0.0;
    world.drain(1).await;
    assert!(!spool.is_full());
    let (events, _) = world.read().await;
    let in_gap = |event: &Stored| parse(event)["cause"].as_str()?.replace(|c: char| !c.is_ascii_digit(), "").parse::<u64>().ok();
    assert_eq!((ids(&events), events.iter().filter_map(in_gap).sum::<u64>()), (accepted, dropped));
}

#[tokio::test(start_paused = true)]
async fn long_outage_moves_no_events_and_slows_a_hand_over_down() {
    for is_bucket in [true, false] {
        let mut world = new_world().await;
        let fail = |world: &World, chance: f64| {
            if is_bucket {
                world.bucket.faults.lock().failures = chance;
            } else {
                world.control.lock().link_failures = chance;
            }
        };
        fail(&world, 1.0);
        world.append(1, 1).await;
        let spool = world.replicas[&1].spool.clone();
        let handing_over = tokio::spawn(async move { spool.drained().await });
        sleep(120 * SECOND).await;
        world.control.lock().sent.clear();
        world.append(1, 1).await;
        sleep(400 * SECOND).await;
        let sent = std::mem::take(&mut world.control.lock().sent);
        assert!((90..=110).contains(&sent.len()) && sent.iter().all(|bytes| *bytes < 40), "{sent:?}");

        fail(&world, 0.0);
        world.drain(1).await;
        handing_over.await.unwrap();
        assert_eq!((ids(&world.read().await.0), world.causes()), (vec![0, 1], vec![]));
    }
}

#[tokio::test(start_paused = true)]
async fn full_disk_is_reported_holds_up_no_request_and_loses_nothing_that_fits_in_memory() {
    let mut world = new_world().await;
    let (disk, spool) = (Arc::clone(&world.replicas[&1].disk), world.replicas[&1].spool.clone());
    disk.is_full.store(true, Ordering::Relaxed);
    world.append(1, 2).await;
    assert!(matches!(spool.synced().await, Err(SpoolError::Disk(_))) && spool.is_full() && spool.is_ready());
    world.append(1, 1).await;

    disk.is_full.store(false, Ordering::Relaxed);
    world.drain(1).await;
    assert_eq!((ids(&world.read().await.0), world.causes(), spool.status().error), (vec![0, 1, 2], vec![], None));
}

#[tokio::test(start_paused = true)]
async fn damaged_spool_file_and_oversized_event_are_gaps() {
    let mut world = new_world().await;
    world.control.lock().link_failures = 1.0;
    world.append(1, 1).await;
    let spool = world.replicas[&1].spool.clone();
    spool.close().await.unwrap();
    // The batch that is on its way still has the intact record.
    sleep(HOUR).await;
    world.replicas[&1].disk.files.lock().values_mut().for_each(|(bytes, _)| bytes[30] ^= 1);
    world.control.lock().link_failures = 0.0;
    world.drain(1).await;
    assert_eq!(spool.append(world.clock.now(), &vec![b' '; 2 << 20]), Err(SpoolError::TooLarge));
    world.drain(1).await;
    assert_eq!(world.causes(), [Cause::Damaged, Cause::Dropped { events: 1 }]);
}

#[tokio::test(start_paused = true)]
async fn corrupt_last_segment_does_not_stop_the_log_or_repeat_a_sequence() {
    let mut world = new_world().await;
    world.use_all().await;
    let last = world.bucket.names("/new/").pop().unwrap();
    world.bucket.objects.lock().get_mut(&last).unwrap().0.truncate(40);
    world.elect(1);
    world.use_all().await;
    let (events, missing) = world.read().await;
    assert_eq!((ids(&events), missing.len()), (vec![0, 1, 3, 4, 5], 1));
    assert_eq!((missing[0].first, missing[0].expired, world.causes()[0]), (3, false, Cause::Bucket));
}

/// Overwrites whatever the condition says.
struct Unconditional(Arc<FaultyBucket>);

#[async_trait]
impl Objects for Unconditional {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        self.0.put(name, body).await
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        self.0.put(name, body).await.map(|()| true)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.0.get(name).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        self.0.list(folder).await
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.0.delete(name).await
    }
}

#[tokio::test(start_paused = true)]
async fn bucket_that_ignores_the_condition_gets_no_segment_and_a_clear_error() {
    let world = new_world().await;
    let log = Log::new(Bucket::new(Arc::new(Unconditional(world.bucket.clone()))), LogId::account("b"), Arc::new(|| vec![[1; 32]]));
    let error = log.fill([event(0, world.clock.now())].into_iter()).await.unwrap_err();
    assert!(error.to_string().contains("does not support conditional writes"), "{error}");
    assert!(world.bucket.names("account-b").is_empty());
}

#[tokio::test]
async fn folder_appears_with_its_first_file_and_keeps_what_is_written() {
    let parent = tempfile::tempdir().unwrap();
    let folder = Folder::new(parent.path().join("spool/1"));
    assert!(folder.list().await.unwrap().is_empty() && !parent.path().join("spool").exists());
    folder.create("a").await.unwrap();
    folder.write("a", 0, "one, torn".into()).await.unwrap();
    folder.write("a", 5, "two, three".into()).await.unwrap();
    folder.sync("a").await.unwrap();
    assert_eq!(folder.list().await.unwrap(), [("a".to_owned(), 15)]);
    assert_eq!([folder.read("a", 5, 3).await.unwrap(), folder.read("a", 10, 99).await.unwrap()], ["two", "three"]);
    folder.remove("a").await.unwrap();
    assert_eq!(folder.write("a", 0, "x".into()).await.unwrap_err().kind(), std::io::ErrorKind::NotFound);
}

#[tokio::test(start_paused = true)]
async fn pass_over_many_logs_probes_the_clock_once_and_notices_a_jump() {
    let world = new_world().await;
    for _ in 0..50 {
        assert!(world.log.bucket.confirms(world.clock.now()).await.unwrap());
        sleep(SECOND).await;
    }
    assert_eq!(world.bucket.puts.lock().iter().filter(|name| name.ends_with("clock/probe")).count(), 1);
    assert!(!world.log.bucket.confirms(world.clock.now().plus(HOUR)).await.unwrap());
}

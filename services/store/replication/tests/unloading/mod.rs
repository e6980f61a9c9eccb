//! Replicas whose state leaves memory and comes back.

use wheelhouse_archive::Timeline;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::*;

fn contents(state: &Snapshot) -> String {
    let history: Vec<_> = state.history_since(state.compacted()).unwrap().collect();
    format!("{:?} {history:?} {:?}", state.range(b"", None).collect::<Vec<_>>(), state.outline())
}

async fn unload_all(stores: &[ReplicatedStore]) {
    for store in stores {
        store.barrier().await.unwrap();
        assert!(store.unload().await);
        assert!(store.snapshot_if_loaded().is_none());
    }
}

#[tokio::test(start_paused = true)]
async fn replicas_that_unload_at_random_equal_one_that_never_does() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let mut seed = 7_u64;
    let mut random = |below: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) % below
    };
    for step in 0..300 {
        let key = format!("/k/{}", random(12));
        let command = match random(8) {
            0 => Command::Txn { txn: Txn::default().delete(key), fence: None },
            1 => Command::Compact { revision: stores[2].snapshot().revision().saturating_sub(random(9)) },
            2 => Command::LeaseGrant { id: step + 1, ttl_secs: 3600 },
            _ => put(&key, &step.to_string()),
        };
        // The unloading races with the write.
        let (written, _) = tokio::join!(stores[random(3) as usize].commit(command), async {
            tokio::time::sleep(Duration::from_millis(random(6))).await;
            stores[random(2) as usize].unload().await
        });
        written.unwrap();
        if step % 10 == 0 {
            unload_all(&stores[..2]).await;
            let expected = contents(&stores[2].barrier().await.unwrap());
            assert_eq!([contents(&stores[0].snapshot()), contents(&stores[1].snapshot())], [expected.as_str(); 2], "step {step}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_unloaded_group_stays_so_until_a_lease_expires_and_its_watch_continues() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    stores[0].commit(Command::LeaseGrant { id: 1, ttl_secs: 600 }).await.unwrap();
    let mut watch = stores[1].watch(KeyRange::prefix("/k/"), stores[1].barrier().await.unwrap().revision()).unwrap();
    unload_all(&stores).await;

    tokio::time::sleep(Duration::from_secs(590)).await;
    assert!(stores.iter().all(|store| store.is_parked() && store.snapshot_if_loaded().is_none()));
    tokio::time::sleep(Duration::from_secs(20)).await;
    assert!(stores.iter().all(|store| store.outline().lease(1).is_none()));

    unload_all(&stores).await;
    stores[2].commit(put("/k/a", "1")).await.unwrap();
    assert_eq!(watch.next().await.unwrap().events[0].kv.key, "/k/a");
}

#[tokio::test(start_paused = true)]
async fn an_unloaded_leader_sends_its_state_to_a_replica_that_fell_behind_the_log() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let behind = (first + 1) % 3;
    stores[behind].barrier().await.unwrap();
    managers[behind].stop(&world.id(behind)).await;
    for i in 0..300 {
        stores[first].commit(put(&format!("/k/{i}"), "value")).await.unwrap();
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    unload_all(&stores[first..=first]).await;
    let back = managers[behind].start(world.spec(behind, Start::Resume)).await.unwrap();
    back.unload().await;
    assert_eq!(back.barrier().await.unwrap().len(), 300);
    unload_all(std::slice::from_ref(&back)).await;
    assert_eq!(back.snapshot().len(), 300);
}

#[tokio::test(start_paused = true)]
async fn a_state_that_is_gone_from_the_disk_faults_the_replica_instead_of_reading_as_empty() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    stores[0].commit(put("/k", "value")).await.unwrap();
    unload_all(&stores).await;
    managers[1].destroy(&world.id(1)).await.unwrap();
    assert!(stores[1].load().is_err());
    assert!(matches!(stores[1].state(), ReplicaState::Faulted { reason } if reason.starts_with("failed to load the state from disk")));
    assert!(std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| stores[1].snapshot())).is_err());
}

#[tokio::test(start_paused = true)]
async fn a_replica_that_packs_its_history_frees_it_and_its_watch_misses_nothing() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let start = stores[1].barrier().await.unwrap().revision();
    let mut watch = stores[1].watch(KeyRange::prefix("/k/"), start).unwrap();
    let values: Vec<String> = (0..10).map(|version| version.to_string().repeat(30_000)).collect();
    for value in &values {
        stores[0].commit(put("/k/a", value)).await.unwrap();
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    let first = Arc::downgrade(&stores[1].snapshot().history_since(start).unwrap().next().unwrap().events[0].kv);
    for is_freed in [false, true] {
        stores[1].pack_history();
        assert_eq!(first.strong_count() == 0, is_freed);
    }
    for value in &values {
        assert!(watch.next().await.unwrap().events[0].kv.value == *value);
    }
    assert!(contents(&stores[1].snapshot()) == contents(&stores[2].snapshot()));
}

#[tokio::test(start_paused = true)]
async fn a_leaders_timeline_leaves_its_state_unloaded_and_notes_the_next_write() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let store = &stores[leader(&stores).await];
    unload_all(&stores).await;
    let clock = Arc::new(wheelhouse_base::ManualClock::default());
    let (timeline, revision) = (Timeline::new(clock.clone()), store.applied_revision());
    let mut following = timeline.follow(store);
    assert!(futures::poll!(&mut following).is_pending());
    assert!(store.snapshot_if_loaded().is_none());

    clock.advance(Duration::from_secs(10));
    store.commit(put("/k/a", "1")).await.unwrap();
    tokio::time::timeout(Duration::from_secs(1), following).await.unwrap_err();
    clock.advance(Duration::from_secs(10));
    assert_eq!(timeline.time_of(revision + 1).since(timeline.time_of(revision)), Duration::from_secs(10));
}

//! Interrupted membership changes and transfers, quick restarts and stalled disks. Time is virtual.

use futures::FutureExt;
use wheelhouse_rocks::Expect;
use wheelhouse_store::{CommitError, LogPosition};

use super::*;

#[tokio::test(start_paused = true)]
async fn group_tolerates_a_failure_after_an_interrupted_promotion() {
    let world = World::new(3);
    let managers: Vec<_> = (0..3).map(|i| world.manager(i)).collect();
    let mut stores = Vec::new();
    for (i, manager) in managers.iter().enumerate() {
        let start = if i == 0 { Start::Found { voters: vec![(ReplicaId(0), host(0)), (ReplicaId(1), host(1))] } } else { Start::Join };
        stores.push(manager.start(world.spec(i, start)).await.unwrap());
    }
    let first = leader(&stores).await;
    stores[first].add_learner(ReplicaId(2), host(2)).await.unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(stores[first].promote(ReplicaId(2)).now_or_never().is_none(), "the caller gives up after the first step");
    tokio::time::sleep(Duration::from_secs(2)).await;

    // The joint configuration would need both of the old voters.
    world.network.down(&host(1 - first));
    stores[first].commit(put("/a", "1")).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn restart_behind_a_slow_disk_finds_the_queued_state() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let slow = (first + 1) % 3;
    stores[first].commit(put("/a", "1")).await.unwrap();
    stores[slow].barrier().await.unwrap();
    world.disks[slow].set_sync_delay(Duration::from_millis(200));
    stores[first].commit(put("/b", "1")).await.unwrap();
    managers[slow].stop(&world.id(slow)).await;
    let restarted = managers[slow].start(world.spec(slow, Start::Resume)).await.unwrap();
    assert!(restarted.snapshot().revision() >= stores[slow].snapshot().revision());
    assert_eq!(restarted.barrier().await.unwrap().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn leader_refuses_writes_while_its_hosts_disk_has_a_backlog() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let disk = managers[first].disk();
    let neighbour = disk.group(&GroupId::new(ClusterId::from_random(10), ReplicaId(0)), DataKey::random(), Expect::MayBeNew).unwrap();
    world.disks[first].set_sync_delay(Duration::from_millis(100));
    for _ in 0..300 {
        neighbour.append([(1, vec![0; 1 << 20])], Box::new(drop));
    }
    assert!(matches!(stores[first].commit(put("/a", "1")).await, Err(CommitError::Overloaded)));
    world.disks[first].set_sync_delay(Duration::ZERO);
    disk.drain().await;
    assert!(disk.queued_bytes() < 1 << 20);
    stores[first].commit(put("/a", "1")).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn follower_takes_no_entries_while_its_hosts_disk_has_a_backlog() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let slow = (first + 1) % 3;
    stores[slow].barrier().await.unwrap();
    let disk = managers[slow].disk();
    let neighbour = disk.group(&GroupId::new(ClusterId::from_random(10), ReplicaId(0)), DataKey::random(), Expect::MayBeNew).unwrap();
    world.disks[slow].set_sync_delay(Duration::from_secs(1));
    for _ in 0..300 {
        neighbour.append([(1, vec![0; 1 << 20])], Box::new(drop));
    }
    tokio::time::sleep(Duration::from_millis(10)).await;
    let queued = disk.queued_bytes();
    stores[first].commit(put("/a", "1")).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(disk.queued_bytes(), queued);
    world.disks[slow].set_sync_delay(Duration::ZERO);
    disk.drain().await;
    assert_eq!(stores[slow].barrier().await.unwrap().len(), 1);
    assert_eq!(leader(&stores).await, first);
}

#[tokio::test(start_paused = true)]
async fn log_position_counts_entries_that_change_nothing() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let store = &stores[leader(&stores).await];
    store.commit(put("/a", "1")).await.unwrap();
    let (before, revision) = (store.log_position().applied, store.snapshot().revision());
    store.commit(Command::LeaseRevoke { id: 7 }).await.unwrap();
    assert_eq!((store.log_position(), store.snapshot().revision()), (LogPosition { committed: before + 1, applied: before + 1 }, revision));
}

#[tokio::test(start_paused = true)]
async fn idle_group_elects_a_leader_after_a_lost_transfer() {
    let world = World::new(3);
    let managers: Vec<_> = (0..3).map(|i| world.manager_with(i, Limits { park_after: Some(Duration::from_secs(1)), ..Limits::default() })).collect();
    let mut stores = Vec::new();
    for (i, manager) in managers.iter().enumerate() {
        stores.push(manager.start(world.spec(i, if i == 0 { world.founding() } else { Start::Join })).await.unwrap());
    }
    let first = leader(&stores).await;
    stores[first].commit(put("/a", "1")).await.unwrap();
    tokio::time::sleep(Duration::from_millis(500)).await;
    (0..3).for_each(|other| world.network.cut(&host(first), &host(other)));
    assert!(tokio::time::timeout(Duration::from_millis(50), stores[first].transfer_leadership(None)).await.is_err());
    world.network.mend_all();

    tokio::time::sleep(Duration::from_secs(20)).await;
    for store in &stores {
        assert_eq!(store.barrier().await.unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn rebase_survives_a_restart_and_reaches_a_replica_that_joins_by_snapshot() {
    const REVISION: u64 = 1_000_000;
    let (mut world, managers, stores, first) = acquainted(0).await;
    assert_eq!(stores[first].commit(Command::Rebase { revision: REVISION }).await.unwrap(), Outcome::Compacted);
    // Enough entries for the log to drop the first ones. They change nothing, so no later write carries the revision to the disk.
    for _ in 0..400 {
        stores[first].commit(Command::LeaseRevoke { id: 7 }).await.unwrap();
    }
    tokio::time::sleep(Duration::from_secs(2)).await;

    for (i, manager) in managers.iter().enumerate() {
        manager.shutdown().await;
        world.network.down(&host(i));
        manager.disk().close();
        world.disks[i].crash(0);
    }
    world.disks.push(MemoryDisk::default());
    let managers: Vec<_> = (0..4).map(|i| world.manager(i)).collect();
    let mut stores = Vec::new();
    for (i, manager) in managers.iter().enumerate() {
        stores.push(manager.start(world.spec(i, if i < 3 { Start::Resume } else { Start::Join })).await.unwrap());
    }
    stores[0].barrier().await.unwrap();
    let first = leader(&stores).await;
    until_done(|| stores[first].add_learner(ReplicaId(3), host(3))).await;
    until_done(|| stores[first].promote(ReplicaId(3))).await;
    for store in &stores {
        let state = store.barrier().await.unwrap();
        assert_eq!((state.revision(), state.compacted(), state.len()), (REVISION, REVISION, 1));
        store.check().unwrap();
    }

    stores[3].commit(put("/b", "1")).await.unwrap();
    managers[3].stop(&world.id(3)).await;
    let restarted = managers[3].start(world.spec(3, Start::Resume)).await.unwrap();
    let state = restarted.barrier().await.unwrap();
    assert_eq!((state.revision(), state.compacted(), state.len()), (REVISION + 1, REVISION, 2));
}

/// Each host notices a lost host, and its return, at its own time. In between, one of them seems to reach more members than the leader.
#[tokio::test(start_paused = true)]
async fn leader_stays_if_it_is_outreached_briefly_before_and_after_hibernation() {
    const SKEW: Duration = Duration::from_millis(600);
    // One of these makes the leader hibernate while it is outreached.
    for idle_millis in [250, 500, 750, 1000, 1250] {
        wheelhouse_replication::seed(0);
        let world = World::new(3);
        let limits = || Limits { park_after: Some(Duration::from_secs(2)), ..Limits::default() };
        let managers: Vec<_> = (0..3).map(|i| world.manager_with(i, limits())).collect();
        let mut stores = Vec::new();
        for (i, manager) in managers.iter().enumerate() {
            stores.push(manager.start(world.spec(i, if i == 0 { world.founding() } else { Start::Join })).await.unwrap());
        }
        until_parked(&stores).await;
        let first = leader(&stores).await;
        let (other, lost) = (host((first + 1) % 3), host((first + 2) % 3));
        let before = *stores[first].leadership().borrow();

        stores[first].commit(put("/a", "1")).await.unwrap();
        tokio::time::sleep(Duration::from_millis(idle_millis)).await;
        world.network.cut(&lost, &host(first));
        tokio::time::sleep(SKEW).await;
        world.network.cut(&lost, &other);
        tokio::time::sleep(Duration::from_secs(20)).await;

        world.network.mend(&lost, &other);
        tokio::time::sleep(SKEW).await;
        world.network.mend_all();
        stores[first].commit(put("/a", "2")).await.unwrap();
        until_parked(&stores).await;
        assert_eq!(*stores[first].leadership().borrow(), before, "cut after {idle_millis} ms");
    }
}

#[tokio::test(start_paused = true)]
async fn host_is_cut_off_only_while_it_reaches_no_quorum() {
    let world = World::new(3);
    assert!(!World::new(1).manager(0).is_cut_off(), "it runs no replica");
    let (managers, stores) = three(&world).await;
    leader(&stores).await;
    let cut_off = async || {
        tokio::time::sleep(Duration::from_secs(3)).await;
        managers.iter().map(|manager| manager.is_cut_off()).collect::<Vec<_>>()
    };
    assert_eq!(cut_off().await, [false; 3]);
    for other in [1, 2] {
        world.network.cut(&host(0), &host(other));
        world.network.cut(&host(other), &host(0));
    }
    assert_eq!(cut_off().await, [true, false, false]);
    world.network.mend_all();
    assert_eq!(cut_off().await, [false; 3]);
}

#[tokio::test(start_paused = true)]
async fn group_starts_although_its_founder_died_after_the_others_voted() {
    let world = World::new(3);
    let Start::Found { voters } = world.founding() else { unreachable!() };
    let managers: Vec<_> = (0..3).map(|i| world.manager(i)).collect();
    let mut stores = Vec::new();
    for i in [1, 2] {
        world.network.cut(&host(i), &host(0));
        stores.push(managers[i].start(world.spec(i, Start::Join)).await.unwrap());
    }
    managers[0].start(world.spec(0, world.founding())).await.unwrap();
    for store in &stores {
        store.leadership().wait_for(|leadership| leadership.term > 0).await.unwrap();
    }
    managers[0].stop(&world.id(0)).await;
    for i in [1, 2] {
        managers[i].stop(&world.id(i)).await;
        stores[i - 1] = managers[i].start(world.spec(i, Start::ResumeFounder { voters: voters.clone() })).await.unwrap();
    }
    let first = tokio::time::timeout(Duration::from_secs(60), leader(&stores)).await.expect("the two elect a leader");
    stores[first].commit(put("/a", "1")).await.unwrap();

    world.network.mend_all();
    let founder = managers[0].start(world.spec(0, Start::ResumeFounder { voters })).await.unwrap();
    assert_eq!(founder.barrier().await.unwrap().len(), 1);
}

/// The leader backs off while a follower is away. The times that a follower notes for backups are wrong if it lags after a barrier.
#[tokio::test(start_paused = true)]
async fn follower_that_has_caught_up_after_a_restart_gets_each_write_at_once() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let (store, away) = (stores[first].clone(), (first + 1) % 3);
    stores[away].barrier().await.unwrap();
    managers[away].stop(&world.id(away)).await;
    tokio::spawn(async move {
        loop {
            store.commit(put("/a", "1")).await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    });
    tokio::time::sleep(Duration::from_secs(3)).await;

    let back = managers[away].start(world.spec(away, Start::Resume)).await.unwrap();
    back.wait_for(stores[away].snapshot().revision() + 1, Duration::from_secs(5)).await.unwrap();
    for _ in 0..20 {
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert!(back.snapshot().revision() + 1 >= stores[first].snapshot().revision());
    }
}

#[tokio::test(start_paused = true)]
async fn follower_notes_an_interruption_if_only_its_entries_were_held_up() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let (store, slow) = (&stores[first], (first + 1) % 3);
    tokio::time::sleep(Duration::from_secs(1)).await;
    let began = Some(tokio::time::Instant::now());
    for _ in 0..3 {
        tokio::time::sleep(Duration::from_secs(1)).await;
        store.commit(put("/a", "1")).await.unwrap();
    }
    stores[slow].barrier().await.unwrap();
    assert!(stores[slow].last_interruption() < began);

    let disk = managers[slow].disk();
    let neighbour = disk.group(&GroupId::new(ClusterId::from_random(10), ReplicaId(0)), DataKey::random(), Expect::MayBeNew).unwrap();
    world.disks[slow].set_sync_delay(Duration::from_secs(1));
    for _ in 0..300 {
        neighbour.append([(1, vec![0; 1 << 20])], Box::new(drop));
    }
    store.commit(put("/a", "2")).await.unwrap();
    world.disks[slow].set_sync_delay(Duration::from_millis(100));
    disk.drain().await;
    stores[slow].barrier().await.unwrap();
    assert!(stores[slow].last_interruption() > began);
}

#[tokio::test(start_paused = true)]
async fn a_second_power_cut_finds_the_state_of_the_entries_that_were_replayed_and_purged() {
    let world = World::new(3);
    let (mut managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let victim = (first + 1) % 3;
    // A steady trickle postpones the state's flush, and its syncs make a purge durable.
    for (writes, pause) in [(90, Duration::ZERO), (8, Duration::from_millis(100))] {
        for _ in 0..writes {
            stores[first].commit(put("/k", "value")).await.unwrap();
            tokio::time::sleep(pause).await;
        }
        managers[victim].shutdown().await;
        world.network.down(&host(victim));
        managers[victim].disk().close();
        world.disks[victim].crash(0);

        managers[victim] = world.manager(victim);
        let restarted = managers[victim].start(world.spec(victim, Start::Resume)).await.unwrap();
        assert_eq!(restarted.barrier().await.unwrap().revision(), stores[first].snapshot().revision());
    }
}

//! Bulk loads, whose state reaches the disk after they have ended.

use std::ops::Range;

use wheelhouse_rocks::Expect;

use super::*;

/// Eight of these puts make a bulk write.
const VALUE_BYTES: usize = 512 << 10;

async fn load(store: &ReplicatedStore, keys: Range<usize>) {
    for key in keys {
        store.commit(put(&format!("/bulk/{key}"), &"x".repeat(VALUE_BYTES))).await.unwrap();
    }
}

/// Stops the replica on host `i`, and counts the records in its state on disk.
async fn stop_and_count(world: &World, manager: &GroupManager, i: usize) -> usize {
    manager.stop(&world.id(i)).await;
    manager.disk().drain().await;
    let disk = manager.disk().group(&world.id(i), world.key.clone(), Expect::Existing).unwrap();
    disk.load(disk.boot().unwrap().generation).unwrap().root().len()
}

#[tokio::test(start_paused = true)]
async fn state_is_written_after_the_load_and_replayed_after_an_earlier_stop() {
    let world = World::new(3);
    let (managers, stores) = three(&world).await;
    load(&stores[0], 0..20).await;
    stores[1].barrier().await.unwrap();
    assert!(!stores[1].unload().await);
    assert_eq!(stop_and_count(&world, &managers[1], 1).await, 0);

    let back = managers[1].start(world.spec(1, Start::Resume)).await.unwrap();
    assert_eq!(back.barrier().await.unwrap().len(), 20);
    tokio::time::sleep(Duration::from_secs(5)).await;
    for (i, manager) in managers.iter().enumerate() {
        assert_eq!(stop_and_count(&world, manager, i).await, 20);
    }
}

#[tokio::test(start_paused = true)]
async fn power_cut_at_any_time_after_a_load_loses_nothing() {
    for pause in [0, 600, 1200, 1800, 2400] {
        let world = World::new(3);
        let (managers, stores) = three(&world).await;
        load(&stores[0], 0..10).await;
        // Enough entries for a purge of those of the load.
        for key in 0..150 {
            stores[0].commit(put(&format!("/small/{key}"), "1")).await.unwrap();
        }
        tokio::time::sleep(Duration::from_millis(pause)).await;
        for (i, manager) in managers.iter().enumerate() {
            world.network.down(&host(i));
            world.disks[i].crash(i);
            manager.shutdown().await;
        }

        let managers: Vec<_> = (0..3).map(|i| world.manager(i)).collect();
        let mut stores = Vec::new();
        for (i, manager) in managers.iter().enumerate() {
            stores.push(manager.start(world.spec(i, Start::Resume)).await.unwrap());
        }
        for store in &stores {
            assert_eq!(store.barrier().await.unwrap().len(), 160, "after {pause} ms");
        }
    }
}

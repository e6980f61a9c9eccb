//! The empty appends with which a leader announces a commit, and their responses.

use tokio::time::{sleep, timeout};

use super::*;

const DELAY: Duration = Duration::from_millis(10);

#[tokio::test(start_paused = true)]
async fn followers_apply_a_write_without_waiting_for_a_heartbeat() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let first = &stores[leader(&stores).await];
    sleep(Duration::from_secs(2)).await;
    for _ in 0..20 {
        first.commit(put("/k", "value")).await.unwrap();
        for store in &stores {
            store.wait_for(first.snapshot().revision(), DELAY).await.unwrap();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn acknowledgements_sent_before_a_read_do_not_confirm_it() {
    let world = World::new(3);
    let (_managers, stores) = three(&world).await;
    let first = leader(&stores).await;
    let followers = [1, 2].map(|step| host((first + step) % 3));
    sleep(Duration::from_secs(2)).await;
    stores[first].commit(put("/k", "old")).await.unwrap();
    world.network.set_delay(DELAY);

    let (written, read) = tokio::join!(stores[first].commit(put("/k", "new")), async {
        // One acknowledgement commits the write, and the other arrives after the announcement left.
        sleep(DELAY / 2).await;
        world.network.stall(&followers[0], 10 * DELAY);
        world.network.stall(&followers[1], 20 * DELAY);
        sleep(2 * DELAY).await;
        followers.iter().for_each(|follower| world.network.cut(&host(first), follower));
        timeout(50 * DELAY, stores[first].barrier()).await
    });
    written.unwrap();
    assert!(read.is_err(), "no follower has heard the leader since the read began");
}

//! A bucket that goes back to an earlier state, in its old location.

use super::*;
use crate::Owner;
use crate::leading::gap;

#[tokio::test(start_paused = true)]
async fn next_leader_skips_the_sequences_that_the_bucket_has_lost() {
    let cluster = Cluster::start().await;
    let (bucket, id) = (cluster.world.bucket(), LogId::cluster(&cluster.group.bundle.cluster));
    let log = Log::new(bucket.clone(), id.clone(), keys_of(&cluster.group.bundle));
    let folder = format!("{}/{id}/new", wheelhouse_archive::AUDIT_FOLDER);
    cluster.write("kept").await;
    settle().await;
    let (copy, kept) = (bucket.objects().list(&folder).await.unwrap(), log.last_sequence().await.unwrap());
    // No spool knows of a leader's own event.
    cluster.leader.replica().leading().unwrap().append_to(&Owner::Cluster, &[gap("lost", cluster.world.clock.now())]).await.unwrap();
    let used = log.last_sequence().await.unwrap();

    cluster.leader.stop().await;
    let later = bucket.objects().list(&folder).await.unwrap().into_iter().filter(|object| !copy.contains(object));
    bucket.delete_all(later.map(|object| object.name).collect()).await.unwrap();
    assert!(log.last_sequence().await.unwrap() == kept && kept < used);
    cluster.restart(false).await;
    cluster.write("new").await;
    settle().await;

    let events = log.reader().page(&Query::default(), kept, Limit { events: 100, bytes: 1 << 20 }).await.unwrap().events;
    assert!(events.len() == 2 && events[0].sequence > used, "{:?}", events.iter().map(|event| event.sequence).collect::<Vec<_>>());
    assert!(String::from_utf8_lossy(&events[0].line).contains("the bucket has lost"));
}

/// The sequences of the log, without those that it has skipped.
async fn sequences(cluster: &Cluster) -> Vec<u64> {
    let log = Log::new(cluster.world.bucket(), LogId::cluster(&cluster.group.bundle.cluster), keys_of(&cluster.group.bundle));
    let (mut sequences, mut after) = (Vec::new(), 0);
    loop {
        let page = log.reader().page(&Query::default(), after, Limit { events: 100, bytes: 1 << 20 }).await.unwrap();
        sequences.extend(page.events.iter().map(|event| event.sequence));
        if page.at_end {
            return sequences;
        }
        after = page.after;
    }
}

#[tokio::test(start_paused = true)]
async fn log_skips_sequences_once_when_all_members_start_from_copies() {
    let mut cluster = Cluster::start().await;
    cluster.write("before").await;
    settle().await;
    cluster.leader.stop().await;
    cluster.follower.stop().await;
    let copied_at = cluster.world.clock.now().as_micros().cast_unsigned();
    cluster.leader = cluster.network.add_copy(&cluster.world, "host-1", &cluster.leader);
    cluster.follower = cluster.network.add_copy(&cluster.world, "host-2", &cluster.follower);
    for name in ["after", "later"] {
        cluster.restart(false).await;
        cluster.write(name).await;
        settle().await;
    }

    let sequences = sequences(&cluster).await;
    let gap = sequences[1];
    assert!(gap >= copied_at);
    assert_eq!(sequences, [1, gap, gap + 1, gap + 2]);
}

#[tokio::test(start_paused = true)]
async fn log_skips_nothing_when_its_members_move_to_new_disks_one_at_a_time() {
    let mut cluster = Cluster::start().await;
    cluster.write("before").await;
    settle().await;
    cluster.leader.stop().await;
    cluster.leader = cluster.network.add_copy(&cluster.world, "host-1", &cluster.leader);
    cluster.restart(false).await;
    cluster.write("between").await;
    settle().await;
    cluster.follower.stop().await;
    cluster.follower = cluster.network.add_copy(&cluster.world, "host-2", &cluster.follower);
    cluster.restart(false).await;
    cluster.write("after").await;
    settle().await;
    assert_eq!(sequences(&cluster).await, [1, 2, 3]);
}

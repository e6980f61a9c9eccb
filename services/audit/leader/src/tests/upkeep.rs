//! What retention costs in requests to the bucket.

use wheelhouse_base::Moment;
use wheelhouse_kinds::fleet::cluster::backup::Origin;
use wheelhouse_kinds::fleet::{self, GROUP, Object};

use super::*;

const HOUR: Duration = Duration::from_secs(3600);

/// A cluster that a third host, the system cluster's leader, applies retention to.
async fn with_system_leader() -> (Cluster, Arc<Host>) {
    let cluster = Cluster::start().await;
    let mut object: fleet::Cluster = Object::new("Cluster", "tenant-a", "shop", Default::default());
    // Only an origin gives a Cluster a chosen id.
    object.spec.origin = Some(Origin::recovery_of(cluster.group.bundle.cluster.clone(), Moment::Latest, 0));
    let (system, host) = (&cluster.world.system, cluster.network.add(&cluster.world, "host-3", true));
    system.put(&format!("{GROUP}/clusters/tenant-a/shop"), &json!(object)).await;
    host.start(system, system.spec(3)).await;
    host.lead(system);
    for name in ["first", "second", "last"] {
        cluster.write(name).await;
        settle().await;
    }
    (cluster, host)
}

/// The requests for the cluster's log and backups during `period`.
async fn requests(cluster: &Cluster, period: Duration) -> usize {
    cluster.network.proxy.requests.lock().clear();
    tokio::time::sleep(period).await;
    cluster.network.proxy.requests.lock().iter().filter(|name| name.contains(cluster.group.bundle.cluster.as_str())).count()
}

#[tokio::test(start_paused = true)]
async fn idle_cluster_costs_two_requests_a_day() {
    let (cluster, _system) = with_system_leader().await;
    tokio::time::sleep(4 * HOUR).await;
    assert_eq!([requests(&cluster, 24 * HOUR).await, requests(&cluster, 24 * HOUR).await], [2, 2]);
}

#[tokio::test(start_paused = true)]
async fn events_of_a_stopped_cluster_expire_within_an_hour_of_their_time() {
    let (cluster, _system) = with_system_leader().await;
    cluster.leader.stop().await;
    cluster.follower.stop().await;
    assert!(requests(&cluster, 30 * 24 * HOUR - HOUR).await <= 2 * (30 + 3), "daily, after three hourly visits");
    assert_eq!(cluster.log().await.len(), 3);
    tokio::time::sleep(2 * HOUR).await;
    assert_eq!(cluster.log().await, ["jane: create last"]);
}

//! A replica whose host's disk is slow.

use wheelhouse_access::User;
use wheelhouse_apiserver::audit::HostRequest;

use super::*;
use crate::Owner;
use crate::routes::append;

#[tokio::test(start_paused = true)]
async fn an_event_that_a_slow_disk_refuses_is_stored_once_by_another_replica() {
    let cluster = Cluster::start().await;
    let event = Entry { object_ref: Some(Default::default()), ..Entry::new("id", User::anonymous(), "create", cluster.world.clock.now()) };
    let request =
        HostRequest { method: http::Method::POST, path: String::new(), query: String::new(), user: User::anonymous(), body: event.to_line().into() };

    cluster.follower.audit.set_disk_slow(true);
    let refusal = append(&cluster.follower.replica(), &Owner::Cluster, &request).await.unwrap_err();
    assert_eq!((refusal.code, refusal.retry_after_seconds()), (503, Some(1)));
    append(&cluster.leader.replica(), &Owner::Cluster, &request).await.unwrap();
    cluster.follower.audit.set_disk_slow(false);
    settle().await;
    assert_eq!(cluster.log().await, ["system:anonymous: create "]);

    append(&cluster.follower.replica(), &Owner::Cluster, &request).await.unwrap();
}

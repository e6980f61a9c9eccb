//! The system cluster's leader closes the log of a deleted cluster.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_fleet::cluster::custody::{DELETED_AT_LABEL, OPEN_LOG_LABEL, bundle_secret};
use wheelhouse_fleet::effects::wrap_bundle;
use wheelhouse_fleet::names::{CLUSTER_LABEL, bundle_name};
use wheelhouse_kinds::fleet::{Object, SYSTEM_NAMESPACE};

use super::{Cluster, NONE, settle};

/// Stops the cluster after its last upload, and labels its keys as the fleet does. The leader's
/// host then leads the system cluster.
async fn delete(cluster: &Cluster) {
    cluster.restart(true).await;
    cluster.leader.replica().finish().await;
    cluster.follower.stop().await;
    cluster.leader.stop().await;

    let id = &cluster.group.bundle.cluster;
    let service = &cluster.leader.audit.service;
    let wrapped = wrap_bundle(&cluster.group.bundle, &service.operator_key.get()).unwrap();
    let mut secret = bundle_secret(&Object::new("Cluster", "tenant-a", "shop", Default::default()), &wrapped);
    secret["metadata"]["name"] = bundle_name(id).into();
    secret["metadata"]["labels"] = json!({CLUSTER_LABEL: id, DELETED_AT_LABEL: service.clock.now().as_secs().to_string(), OPEN_LOG_LABEL: "true"});
    let system = &cluster.world.system;
    system.put(&format!("core/namespaces/{SYSTEM_NAMESPACE}"), &json!({"metadata": {"name": SYSTEM_NAMESPACE}})).await;
    service.system.api("", "v1", "secrets", SYSTEM_NAMESPACE).create::<Value>(&secret).await.unwrap();
    cluster.leader.start(system, system.spec(1)).await;
    cluster.leader.lead(system);
}

async fn is_open(cluster: &Cluster) -> bool {
    let secrets = cluster.leader.audit.service.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
    let secret: Value = secrets.get(&bundle_name(&cluster.group.bundle.cluster)).await.unwrap();
    secret["metadata"]["labels"].get(OPEN_LOG_LABEL).is_some()
}

#[tokio::test(start_paused = true)]
async fn log_of_emptied_replicas_is_closed_without_a_gap() {
    let cluster = Cluster::start().await;
    delete(&cluster).await;
    settle().await;
    assert!(!is_open(&cluster).await);
    assert_eq!(cluster.log().await, NONE);
}

#[tokio::test(start_paused = true)]
async fn log_stays_open_until_the_gap_of_a_silent_replica_is_in_the_bucket() {
    let cluster = Cluster::start().await;
    cluster.network.set_partitioned(true);
    delete(&cluster).await;
    cluster.world.set_bucket_away(true);
    settle().await;
    assert!(is_open(&cluster).await);

    cluster.world.set_bucket_away(false);
    settle().await;
    assert!(!is_open(&cluster).await);
    assert_eq!(cluster.log().await, ["gap of replica 2"]);
}

#[tokio::test(start_paused = true)]
async fn stopping_cluster_waits_for_a_spool_whose_upload_is_slow() {
    let cluster = Cluster::start().await;
    cluster.network.set_partitioned(true);
    cluster.write("web").await;
    cluster.restart(true).await;
    *cluster.network.proxy.upload_time.lock() = Duration::from_secs(40);
    cluster.network.set_partitioned(false);
    let leader = cluster.leader.replica();
    leader.finish().await;
    assert_eq!(leader.leading().unwrap().ledger().await.unwrap().emptied.len(), 2);
    assert_eq!(cluster.log().await.last().unwrap(), "jane: create web");
}

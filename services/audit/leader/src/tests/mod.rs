//! Two hosts with a store, a bucket and a network in memory, on tokio's paused clock.

mod accounts;
mod deleted;
mod hand_over;
mod heads;
mod hosts;
mod kubeconfigs;
mod proxy;
mod repair;
mod roster;
mod slow_disk;
mod upkeep;
mod upload_wait;
#[path = "../../../../backup/src/tests/world.rs"]
#[expect(dead_code, reason = "the tests of backups use the rest")]
mod world;
mod write_once;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use serde_json::json;
use wheelhouse_access::audit::{Entry, annotation};
use wheelhouse_apiserver::{ConnectionInfo, Origin};
use wheelhouse_audit_log::{Limit, Log, LogId, Query};
use wheelhouse_backup::flags::{ArchiveFlags, Timers};
use wheelhouse_backup::{Backups, Group, Replica, Service};
use wheelhouse_base::{ClusterId, ReplicaId};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_pki::{Subject, certificates_from_pem};

use self::hosts::{Host, Network};
use self::world::{MemoryGroup, World};
use crate::spools::keys_of;

const NONE: [&str; 0] = [];

/// A tenant's cluster with the replicas 1 and 2.
struct Cluster {
    world: World,
    group: Arc<MemoryGroup>,
    network: Arc<Network>,
    leader: Arc<Host>,
    follower: Arc<Host>,
}

/// Advances the paused clock past every grace period and retry. It takes no real time.
async fn settle() {
    tokio::time::sleep(Duration::from_secs(60)).await;
}

impl Cluster {
    async fn start() -> Self {
        Self::start_with(true).await
    }

    async fn start_with(follower_has_archive: bool) -> Self {
        Self::start_in(World::new(), follower_has_archive).await
    }

    async fn start_in(world: World, follower_has_archive: bool) -> Self {
        let group = MemoryGroup::new(ClusterId::from_random(1), Arc::clone(&world.clock));
        let network = Arc::new(Network::default());
        let leader = network.add(&world, "host-1", true);
        let follower = network.add(&world, "host-2", follower_has_archive);
        let cluster = Self { world, group, network, leader, follower };
        cluster.restart(false).await;
        cluster
    }

    /// Restarts both replicas, as a suspension and a resume do.
    async fn restart(&self, suspended: bool) {
        for (id, host) in [(1, &self.leader), (2, &self.follower)] {
            host.stop().await;
            host.start(&self.group, ReplicaSpec { suspended, ..self.group.spec(id) }).await;
        }
        self.leader.lead(&self.group);
        settle().await;
    }

    /// Creates a Namespace as the user jane, through the follower.
    async fn write(&self, name: &str) {
        let jane = Subject::new("jane", &["system:masters"]);
        let (certificate, _) = self.group.bundle.issue_client(jane, Duration::from_secs(3600), self.world.clock.now()).unwrap();
        let connection = Arc::new(ConnectionInfo::new(([127, 0, 0, 1], 1).into(), certificates_from_pem(&certificate)));
        let body = Bytes::from(json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}).to_string());
        let request = http::Request::post("/api/v1/namespaces").header("content-type", "application/json").body(Full::new(body)).unwrap();
        let audit = self.follower.replica();
        assert_eq!(Box::pin(audit.replica.server.handle(Origin::Network(connection), request)).await.status(), 201);
    }

    fn remove_follower(&self) {
        self.group.members.lock().remove(&ReplicaId(2));
        self.leader.replica().check_members();
    }

    /// The log in the bucket, with a few words for each event.
    async fn log(&self) -> Vec<String> {
        let log = Log::new(self.world.bucket(), LogId::cluster(&self.group.bundle.cluster), keys_of(&self.group.bundle));
        let page = log.reader().page(&Query::default(), 0, Limit { events: 100, bytes: 1 << 20 }).await.unwrap();
        assert!(page.at_end);
        page.events.iter().map(|event| describe(serde_json::from_slice(&event.line).unwrap())).collect()
    }
}

fn describe(entry: Entry) -> String {
    if entry.annotations.contains_key(annotation::GAP) {
        return format!("gap of replica {}", entry.annotations[annotation::REPLICA]);
    }
    let recovered = if entry.annotations.contains_key(annotation::RECOVERED) { ", recovered" } else { "" };
    format!("{}: {} {}{recovered}", entry.user.name, entry.verb, entry.object_ref.unwrap().name)
}

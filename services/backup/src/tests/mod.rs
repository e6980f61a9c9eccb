//! Restores, clones and last uploads, against a store and a bucket in memory.

mod probing;
mod upload_wait;
pub mod world;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::timeout;
use wheelhouse_base::{ClusterId, Moment, Point, Revision};
use wheelhouse_fleet::cluster::NO_ARCHIVE;
use wheelhouse_fleet::cluster::archiving::ReplicaReport;
use wheelhouse_kinds::fleet::cluster::backup::{Origin, Restore, RestorePhase, RestoreStatus};
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;
use wheelhouse_kinds::fleet::node_group::{FIELD_MANAGER, NODE_LABEL};
use wheelhouse_kinds::fleet::{ControlPlaneReplica, GROUP, SYSTEM_NAMESPACE};
use wheelhouse_mvcc::{KeyRange, Txn};
use wheelhouse_objects::frozen::is_frozen;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_schema::Minor;
use wheelhouse_store::{HistoryHolder, Store};

use self::world::{MemoryGroup, World};
use crate::flags::{ArchiveFlags, Timers};
use crate::keys::{self, FROZEN, Marker};
use crate::{Backups, Group, Hooks, Replica, ReplicaBackup, Restorer, Service, upload_last_changes};

/// On the paused clock. Longer than every timeout of a restore.
const MINUTE: Duration = Duration::from_secs(60);

struct Cluster {
    group: Arc<MemoryGroup>,
    orders: watch::Sender<ReplicaSpec>,
    backup: ReplicaBackup,
    source: Option<Arc<ClusterBundle>>,
    /// What the host was asked to do.
    asked: Mutex<Vec<&'static str>>,
}

impl Cluster {
    fn new(world: &World, id: u64, has_archive: bool, edit: impl FnOnce(&mut ReplicaSpec)) -> Self {
        let group = MemoryGroup::new(ClusterId::from_random(id), Arc::clone(&world.clock));
        let orders = watch::Sender::new(group.spec(1));
        orders.send_modify(edit);
        let backup = ReplicaBackup::new(world.service("unused".as_ref(), has_archive), group.join(orders.clone()));
        Self { group, orders, backup, source: None, asked: Mutex::default() }
    }

    /// A cluster that archived a ConfigMap and a Pod `old` at the returned revision, and then
    /// replaced both with `new` ones.
    async fn with_a_past(world: &World) -> (Self, Revision) {
        let cluster = Self::new(world, 1, true, |_| {});
        cluster.group.put("core/namespaces/web", &json!({"metadata": {"name": "web"}})).await;
        let then = cluster.deploy("old").await;
        cluster.backup.archive_present(true).await.unwrap();
        cluster.group.commit(Txn::default().delete("/registry/core/configmaps/web/old").delete("/registry/core/pods/web/old")).await;
        cluster.deploy("new").await;
        (cluster, then)
    }

    /// A new group of a cluster that was suspended when the service was recovered.
    fn recovered(world: &World, old: &Self) -> Self {
        let group = MemoryGroup::with_keys(Arc::clone(&old.group.bundle), Arc::clone(&world.clock));
        let origin = Origin::recovery_of(group.bundle.cluster.clone(), Moment::Latest, 0);
        let orders = watch::Sender::new(ReplicaSpec { suspended: true, origin: Some(origin), ..group.spec(1) });
        let backup = ReplicaBackup::new(world.service("unused".as_ref(), true), group.join(orders.clone()));
        Self { group, orders, backup, source: None, asked: Mutex::default() }
    }

    async fn deploy(&self, name: &str) -> Revision {
        let object = json!({"metadata": {"namespace": "web", "name": name}});
        self.group.put(&format!("core/configmaps/web/{name}"), &object).await;
        self.group.put(&format!("core/pods/web/{name}"), &object).await
    }

    fn order(&self, id: &str, revision: Revision) {
        self.orders.send_modify(|orders| {
            orders.generation += 1;
            orders.restore = Some(Restore { id: id.into(), at: Moment::Revision(revision), lost: false });
        });
    }

    /// Runs a new leader for a minute, and returns the status that it reports.
    async fn lead(&self) -> RestoreStatus {
        let restorer = Restorer::new(&self.backup, self, self.group.elect());
        let leading = async {
            loop {
                restorer.settle().await;
                restorer.restore(restorer.next().await).await;
            }
        };
        let _ = timeout(MINUTE, leading).await;
        assert!(!is_frozen(&self.group.store.snapshot()));
        self.backup.report(true, 0).restore.unwrap()
    }

    fn objects(&self) -> Vec<String> {
        let state = self.group.store.snapshot();
        let paths =
            state.records(&KeyRange::prefix("/registry/core/")).map(|record| String::from_utf8_lossy(&record.key).replace("/registry/core/", ""));
        paths.filter(|path| path.contains("/web/")).collect()
    }
}

#[async_trait]
impl Hooks for Cluster {
    fn report_changed(&self) {}

    fn apply_quota(&self) {
        self.asked.lock().push(if self.backup.is_loading() { "lift quota" } else { "apply quota" });
    }

    fn announce_minor(&self, _: Minor) {
        self.asked.lock().push("announce minor");
    }

    async fn bundle_of(&self, _: &ClusterId) -> Result<ClusterBundle, String> {
        self.source.as_deref().cloned().ok_or_else(|| "no keys".to_owned())
    }

    async fn finish_audit(&self) {
        self.asked.lock().push("finish audit");
    }
}

#[tokio::test(start_paused = true)]
async fn history_is_held_from_the_start_unless_nothing_would_archive_it() {
    let world = World::new();
    assert_eq!(Cluster::new(&world, 2, false, |_| {}).backup.held_after(), None);
    assert_eq!(Cluster::new(&world, 3, true, |_| {}).backup.held_after(), Some(0));
    let (cluster, archived) = Cluster::with_a_past(&world).await;
    assert_eq!(cluster.backup.held_after(), Some(archived));
    assert_eq!(Cluster::recovered(&world, &cluster).backup.held_after(), None);

    cluster.group.commit(Txn::default().put(FROZEN, keys::encode(&Marker::Archiving))).await;
    assert_eq!(cluster.backup.held_after(), Some(archived), "a restore uploads the present first");
    let marker = Marker::Restoring { id: "a".into(), generation: 1, target: Point::default(), before: archived, author: None };
    cluster.group.commit(Txn::default().put(FROZEN, keys::encode(&marker))).await;
    assert_eq!(cluster.backup.held_after(), None);
}

#[tokio::test(start_paused = true)]
async fn restore_rewinds_intent_keeps_pods_and_can_be_undone() {
    let (cluster, then) = Cluster::with_a_past(&World::new()).await;
    let before = cluster.group.revision();
    cluster.order("restore", then);
    assert_eq!(cluster.lead().await.phase, RestorePhase::Succeeded);
    assert_eq!(cluster.objects(), ["configmaps/web/old", "pods/web/new"]);
    assert_eq!(*cluster.asked.lock(), ["lift quota", "apply quota"]);
    assert!(cluster.group.store.snapshot().at(before).is_err(), "the history is compacted");

    let restored = cluster.group.revision();
    assert_eq!(cluster.lead().await.phase, RestorePhase::Succeeded);
    assert_eq!(cluster.group.revision(), restored, "the next leader does not repeat the order");

    cluster.order("undo", before);
    assert_eq!(cluster.lead().await.phase, RestorePhase::Succeeded);
    assert_eq!(cluster.objects(), ["configmaps/web/new", "pods/web/new"]);
}

#[tokio::test(start_paused = true)]
async fn next_leader_finishes_a_half_done_restore() {
    let (cluster, then) = Cluster::with_a_past(&World::new()).await;
    let target = Point { revision: then, ..Point::default() };
    let before = cluster.group.revision();
    let marker = Marker::Restoring { id: "restore".into(), generation: 1, target, before, author: Some("key:k1".into()) };
    cluster.group.commit(Txn::default().put(FROZEN, keys::encode(&marker)).delete("/registry/core/configmaps/web/new")).await;
    assert_eq!(cluster.lead().await.phase, RestorePhase::Succeeded);
    assert_eq!(cluster.objects(), ["configmaps/web/old", "pods/web/new"]);

    let receipts = cluster.backup.replica.server.receipts(before, cluster.group.revision()).await.unwrap();
    let [restore] = &receipts.entries[..] else { panic!("{receipts:?}") };
    let event = restore.to_entry();
    assert_eq!((event.user.name.as_str(), event.verb.as_str()), ("key:k1", "restore"));
    let revisions = ["revision", "backup-revision"].map(|name| event.annotations[&format!("wheelhouse.dev/{name}")].parse::<Revision>().unwrap());
    assert_eq!(revisions, [before, then]);
}

#[tokio::test(start_paused = true)]
async fn restore_that_fails_for_the_bucket_changes_nothing_then_or_later() {
    let world = World::new();
    let (cluster, then) = Cluster::with_a_past(&world).await;
    cluster.order("restore", then);
    for is_away in [true, false] {
        world.set_bucket_away(is_away);
        assert_eq!(cluster.lead().await.phase, RestorePhase::Failed);
        assert_eq!(cluster.objects(), ["configmaps/web/new", "pods/web/new"]);
    }
}

#[tokio::test(start_paused = true)]
async fn host_without_an_archive_refuses_what_needs_one() {
    let cluster = Cluster::new(&World::new(), 1, false, |_| {});
    cluster.order("restore", cluster.deploy("old").await);
    assert_eq!(cluster.lead().await.message, NO_ARCHIVE);
    assert!(cluster.backup.archive_present(true).await.is_err());
    assert_eq!(cluster.backup.archive_present(false).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn clone_waits_for_its_sources_keys_and_takes_no_pods() {
    let world = World::new();
    let (source, then) = Cluster::with_a_past(&world).await;
    let origin = Origin::clone_of(source.group.bundle.cluster.clone(), Moment::Revision(then));
    let mut clone = Cluster::new(&world, 2, true, |orders| orders.origin = Some(origin));
    let status = clone.lead().await;
    assert_eq!((status.phase, status.message.as_str()), (RestorePhase::Running, "no keys"));

    clone.source = Some(Arc::clone(&source.group.bundle));
    assert_eq!(clone.lead().await.phase, RestorePhase::Succeeded);
    assert_eq!(clone.objects(), ["configmaps/web/old"]);
}

#[tokio::test(start_paused = true)]
async fn stopping_cluster_is_complete_only_after_its_upload_and_its_audit_log() {
    let world = World::new();
    let cluster = Cluster::new(&world, 1, true, |orders| orders.suspended = true);
    let revision = cluster.deploy("last").await;
    let mut uploading = upload_last_changes(&cluster.backup, &cluster);
    world.set_bucket_away(true);
    timeout(MINUTE, &mut uploading).await.unwrap_err();
    assert!(matches!(cluster.backup.report(true, revision).archiving, ReplicaReport::Failing(_)));
    assert!(cluster.asked.lock().is_empty());

    world.set_bucket_away(false);
    timeout(MINUTE / 2, &mut uploading).await.unwrap_err();
    assert_eq!(cluster.backup.report(true, revision).archiving, ReplicaReport::Complete);
    assert_eq!(cluster.backup.report(true, revision + 1).archiving, ReplicaReport::Quiet);
    assert_eq!(*cluster.asked.lock(), ["finish audit"]);
}

#[tokio::test(start_paused = true)]
async fn recovered_cluster_loads_its_objects_before_it_stops() {
    let world = World::new();
    let cluster = Cluster::recovered(&world, &Cluster::with_a_past(&world).await.0);
    let report = || cluster.backup.report(true, cluster.group.revision()).archiving;
    let mut uploading = upload_last_changes(&cluster.backup, &cluster);
    world.set_bucket_away(true);
    timeout(5 * MINUTE, &mut uploading).await.unwrap_err();
    assert!(matches!(report(), ReplicaReport::Failing(_)));

    world.set_bucket_away(false);
    timeout(MINUTE, &mut uploading).await.unwrap_err();
    assert_eq!(report(), ReplicaReport::Complete);
    assert_eq!(cluster.objects(), ["configmaps/web/old", "pods/web/old"]);
}

#[tokio::test(start_paused = true)]
async fn only_an_undelete_leaves_out_the_nodes_of_groups() {
    for (undeleted_with, nodes) in [("origin-0", [false, true]), ("another", [true, true])] {
        let world = World::new();
        let old = Cluster::new(&world, 1, true, |_| {});
        let managers = [FIELD_MANAGER, "kubelet"];
        for manager in managers {
            let metadata = json!({"name": manager, "labels": {NODE_LABEL: "pool"}, "managedFields": [{"manager": manager}]});
            old.group.put(&format!("core/nodes/{manager}"), &json!({"metadata": metadata})).await;
        }
        timeout(MINUTE, upload_last_changes(&old.backup, &old)).await.unwrap_err();
        let cluster = Cluster::recovered(&world, &old);
        let spec = cluster.orders.borrow().clone();
        let name = ControlPlaneReplica::object_name(&spec.cluster_id, spec.replica_id);
        let metadata = json!({"name": name, "namespace": SYSTEM_NAMESPACE, "annotations": {wheelhouse_kinds::fleet::annotations::UNDELETED.key: undeleted_with}});
        world.system.put(&format!("{GROUP}/controlplanereplicas/{SYSTEM_NAMESPACE}/{name}"), &json!({"metadata": metadata, "spec": spec})).await;
        assert_eq!(cluster.lead().await.phase, RestorePhase::Succeeded);
        let state = cluster.group.store.snapshot();
        assert_eq!(managers.map(|name| state.get(format!("/registry/core/nodes/{name}").as_bytes()).is_some()), nodes);
    }
}

#[tokio::test(start_paused = true)]
async fn recovered_cluster_without_a_backup_stops_and_archives_nothing() {
    let world = World::new();
    let cluster = Cluster::recovered(&world, &Cluster::new(&world, 1, true, |_| {}));
    timeout(MINUTE, upload_last_changes(&cluster.backup, &cluster)).await.unwrap_err();
    assert_eq!(cluster.backup.report(true, 1).archiving, ReplicaReport::Missing("nothing is archived".to_owned()));
}

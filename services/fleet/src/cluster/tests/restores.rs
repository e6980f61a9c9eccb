//! Restores, undeletes and lost groups, plan by plan.

use k8s_openapi::api::core::v1::ConfigMap;
use wheelhouse_base::Moment;
use wheelhouse_kinds::fleet::cluster::backup::{DeletedCluster, Origin, RestorePhase};
use wheelhouse_kinds::fleet::conditions::ARCHIVED;

use super::*;
use crate::names::NAMESPACES;

fn archived() -> World {
    let mut world = running();
    world.has_archive = true;
    world.put(NAMESPACES, json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": KEY.0}}));
    world.settle();
    world
}

impl World {
    fn patch(&mut self, resource: ResourceName, key: Key, subresource: &'static str, patch: Value) {
        self.play(Operation::Patch { resource, key, subresource, strategy: PatchStrategy::Merge, patch });
        self.settle();
    }

    fn ask(&mut self, patch: Value) {
        self.patch(CLUSTERS, Key::new(KEY.0, KEY.1), "", patch);
    }

    fn replica_reports(&mut self, id: u64, status: Value) {
        let name = ControlPlaneReplica::object_name(&self.cluster().cluster_id(), ReplicaId(id));
        self.patch(REPLICAS, Key::new(SYSTEM_NAMESPACE, name), "status", json!({"status": status}));
    }

    /// Replica ids with whether each is suspended and whether it is being deleted.
    fn roster(&self) -> Vec<(u64, bool, bool)> {
        self.replicas().iter().map(|replica| (replica.spec.replica_id.0, replica.spec.suspended, replica.is_deleting())).collect()
    }

    fn replace_cluster(&mut self, mut cluster: Cluster) {
        (cluster.metadata.uid, cluster.metadata.generation) = (Some("uid-2".into()), Some(1));
        self.put(CLUSTERS, json!(cluster));
        self.settle();
    }
}

#[test]
fn restore_is_ordered_until_its_leader_reports_the_end() {
    let mut world = archived();
    world.ask(json!({"spec": {"restore": {"id": "a", "at": "7"}}}));
    assert!(world.replicas().iter().all(|replica| replica.spec.restore.as_ref().is_some_and(|restore| restore.at == Moment::Revision(7))));
    world.replica_reports(1, json!({"restore": {"id": "a", "phase": "Running"}}));
    assert_eq!(world.condition(READY), ("False".into(), reason::RESTORING.into()));
    world.replica_reports(1, json!({"restore": {"phase": "Failed", "message": "too old"}}));
    assert_eq!(world.condition(READY).0, "True", "a refused restore changed nothing");
    assert!(world.replicas().iter().all(|replica| replica.spec.restore.is_none()));
    world.replica_reports(1, json!({"restore": {"id": "older", "phase": "Succeeded"}}));
    assert_eq!(world.cluster().status.clone().unwrap().restore.unwrap().phase, RestorePhase::Failed);
}

#[test]
fn lost_group_is_stopped_at_once_and_deleted_only_when_the_new_one_serves() {
    let mut world = archived();
    world.ask(json!({"spec": {"restore": {"id": "a", "lost": true}}}));
    let fresh = [(4, false, false), (5, false, false), (6, false, false)];
    assert_eq!(world.roster(), [&[(1, true, false), (2, true, false), (3, true, false)], &fresh[..]].concat());
    assert!(world.replicas()[3].spec.founder && world.replicas()[3].spec.origin.is_some());

    world.replica_reports(4, json!({"role": "Leader", "restore": {"id": "origin-3", "phase": "Failed", "message": "damaged"}}));
    assert_eq!(world.condition(READY), ("False".into(), reason::RESTORE_FAILED.into()));
    assert!(world.roster().iter().all(|(_, _, is_deleting)| !is_deleting));

    world.report(1, &[4, 5, 6]);
    world.replica_reports(4, json!({"restore": {"id": "origin-3", "phase": "Succeeded"}}));
    world.destroy_deleted();
    assert_eq!((world.roster(), world.cluster().is_restoring(), world.condition(READY).0), (fresh.to_vec(), false, "True".into()));
}

#[test]
fn deletion_waits_for_the_archive_and_can_be_undone() {
    let mut world = archived();
    let id = world.cluster().cluster_id();
    world.replica_reports(1, json!({"archiveProblem": "the bucket is away"}));
    assert_eq!(world.condition(ARCHIVED), ("False".into(), reason::BEHIND.into()));
    world.ask(json!({"metadata": {"deletionTimestamp": wheelhouse_base::rfc3339(world.now)}}));
    assert!(world.roster().iter().all(|(_, _, is_deleting)| !is_deleting));
    world.replica_reports(1, json!({"archiveProblem": null}));
    world.destroy_deleted();
    world.settle();

    let offer = world.view.get::<ConfigMap>(KEY.0, &DeletedCluster::config_map_name(&id)).unwrap();
    world.replace_cluster(DeletedCluster::read(&offer).unwrap().undeleted(KEY.0, KEY.1));
    assert_eq!(
        world.replicas().iter().map(|replica| (&replica.spec.cluster_id, replica.spec.founder)).collect::<Vec<_>>(),
        [(&id, true), (&id, false), (&id, false)]
    );
    assert!(world.view.get::<ConfigMap>(KEY.0, &DeletedCluster::config_map_name(&id)).is_none());
    let secret = world.view.get::<Secret>(SYSTEM_NAMESPACE, &bundle_name(&id)).unwrap();
    assert_eq!(custody::Owner::of(&secret).unwrap().deleted_at, None, "or the keys would be purged");
}

#[test]
fn origin_cannot_reach_another_tenants_cluster_or_one_that_runs() {
    let id = running().cluster().cluster_id();
    let (clone, recovery) = (Origin::clone_of(id.clone(), Moment::Latest), Origin::recovery_of(id.clone(), Moment::Latest, 3));
    for (origin, owner) in [(clone, "tenant-other/demo"), (recovery.clone(), "tenant-other/demo"), (recovery, "tenant-t/other")] {
        let mut world = archived();
        let mut intruder = (*world.cluster()).clone();
        let patch = json!({"metadata": {"annotations": {custody::OWNER_ANNOTATION: owner}}});
        world.patch(SECRETS, Key::new(SYSTEM_NAMESPACE, bundle_name(&id)), "", patch);
        let before = world.roster();
        intruder.spec.origin = Some(origin);
        world.replace_cluster(intruder);
        assert_eq!((world.condition(READY).1.as_str(), world.roster()), (reason::RESTORE_FAILED, before.clone()));
        world.ask(json!({"metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}}));
        assert_eq!((world.view.get::<Cluster>(KEY.0, KEY.1), world.roster()), (None, before));
    }
}

#[test]
fn clone_that_failed_to_load_leaves_nothing_behind() {
    let mut world = archived();
    world.ask(json!({"spec": {"origin": Origin::clone_of(ClusterId::from_random(1), Moment::Latest)}}));
    world.replica_reports(1, json!({"restore": {"id": "origin-0", "phase": "Failed"}}));
    let id = world.cluster().cluster_id();
    world.ask(json!({"metadata": {"deletionTimestamp": wheelhouse_base::rfc3339(world.now)}}));
    world.destroy_deleted();
    world.settle();
    assert!(world.view.get::<Secret>(SYSTEM_NAMESPACE, &bundle_name(&id)).is_none());
    assert!(world.view.get::<ConfigMap>(KEY.0, &DeletedCluster::config_map_name(&id)).is_none());
}

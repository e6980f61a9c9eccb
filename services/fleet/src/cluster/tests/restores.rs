//! Restores, undeletes and lost groups, plan by plan.

use k8s_openapi::api::core::v1::ConfigMap;
use wheelhouse_base::Moment;
use wheelhouse_kinds::fleet::annotations::CLUSTER;
use wheelhouse_kinds::fleet::annotations::{ARCHIVE_AGAIN, RESTORE_AUTHOR, SKIP_ARCHIVE};
use wheelhouse_kinds::fleet::cluster::backup::{DeletedCluster, Origin, RestorePhase};
use wheelhouse_kinds::fleet::conditions::ARCHIVED;

use super::*;
use crate::cluster::archiving::{self, ReplicaReport};
use crate::names::{NAMESPACES, SETTINGS_KEY};

pub(super) fn archived() -> World {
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

    pub(super) fn ask(&mut self, patch: Value) {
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

    pub(super) fn delete(&mut self) {
        self.ask(json!({"metadata": {"deletionTimestamp": wheelhouse_base::rfc3339(self.now)}}));
    }

    fn reports(&mut self, id: u64, revision: u64, report: ReplicaReport) {
        let replica = self.replicas().into_iter().find(|replica| replica.spec.replica_id.0 == id).unwrap();
        let mut reported = replica.status.clone().unwrap().conditions;
        conditions::set(&mut reported, report.reading(), replica.generation(), self.now);
        self.replica_reports(id, json!({"revision": revision, "conditions": reported}));
    }

    /// The followers are quiet, and the leader has this to say.
    pub(super) fn all_report(&mut self, report: ReplicaReport) {
        self.reports(2, 7, ReplicaReport::Quiet);
        self.reports(3, 7, ReplicaReport::Quiet);
        self.reports(1, 7, report);
    }

    /// The replicas whose stores run without clients.
    fn moving(&self) -> usize {
        self.replicas().iter().filter(|replica| replica.spec.suspended && replica.spec.moving).count()
    }

    fn archived_message(&self) -> String {
        archiving::condition(&self.cluster()).unwrap().message.clone()
    }

    /// Finishes a deletion, and returns whether it can be undone.
    pub(super) fn is_offered(&mut self) -> bool {
        let name = DeletedCluster::config_map_name(&self.cluster().cluster_id());
        self.destroy_deleted();
        self.settle();
        assert_eq!(self.view.get::<Cluster>(KEY.0, KEY.1), None);
        self.view.get::<ConfigMap>(KEY.0, &name).is_some()
    }

    pub(super) fn replace_cluster(&mut self, mut cluster: Cluster) {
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
fn deletion_waits_for_the_last_upload_and_can_be_undone() {
    let mut world = archived();
    let id = world.cluster().cluster_id();
    world.delete();
    assert_eq!((world.roster(), world.moving()), (vec![(1, true, false), (2, true, false), (3, true, false)], 3));
    world.all_report(ReplicaReport::Failing("the bucket is away".into()));
    world.now = world.now.plus(Duration::from_secs(7200));
    world.settle();
    assert_eq!(world.archived_message(), "waiting to archive the last changes: the bucket is away");
    assert!(world.roster().iter().all(|(_, _, is_deleting)| !is_deleting));
    world.all_report(ReplicaReport::Complete);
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
        let patch = json!({"metadata": {"annotations": {CLUSTER.key: owner}}});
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
fn clone_that_failed_to_load_is_left_to_the_purge_and_cannot_be_undeleted() {
    for last_upload in [ReplicaReport::Missing("nothing is archived".into()), ReplicaReport::Complete] {
        let (mut world, source) = (archived(), ClusterId::from_random(1));
        let mut keys = custody::bundle_secret(&world.cluster(), &json!(""));
        keys["metadata"]["name"] = json!(bundle_name(&source));
        keys["metadata"]["labels"][crate::names::CLUSTER_LABEL] = json!(source);
        keys["metadata"]["annotations"][CLUSTER.key] = json!(format!("{}/source", KEY.0));
        world.put(SECRETS, keys);
        world.ask(json!({"spec": {"origin": Origin::clone_of(source.clone(), Moment::Latest)}}));
        world.replica_reports(1, json!({"restore": {"id": "origin-0", "phase": "Failed"}}));
        let id = world.cluster().cluster_id();
        world.delete();
        world.all_report(last_upload);
        assert!(!world.is_offered());
        let is_marked = |id: &ClusterId| {
            let secret = world.view.get::<Secret>(SYSTEM_NAMESPACE, &bundle_name(id)).unwrap();
            custody::Owner::of(&secret).unwrap().deleted_at.is_some()
        };
        assert_eq!((is_marked(&id), is_marked(&source)), (true, false));
    }
}

#[test]
fn suspended_stores_run_until_the_leader_has_archived_what_every_replica_acknowledged() {
    let mut world = archived();
    world.ask(json!({"spec": {"suspended": true}}));
    assert_eq!((world.moving(), world.condition(ARCHIVED).0), (3, "Unknown".into()));
    world.reports(1, 7, ReplicaReport::Complete);
    world.reports(2, 7, ReplicaReport::Quiet);
    world.reports(3, 7, ReplicaReport::Serving);
    assert_eq!(world.archived_message(), "waiting for the replica on c before the last upload");
    world.reports(3, 8, ReplicaReport::Quiet);
    assert_eq!(world.moving(), 3);
    world.reports(1, 8, ReplicaReport::Complete);
    assert_eq!((world.moving(), world.condition(ARCHIVED)), (0, ("True".into(), "Complete".into())));

    assert_eq!([true, false].map(|is_whole| archiving::needs_upload(&world.cluster(), is_whole)), [false, true]);
    world.ask(json!({"metadata": {"annotations": {ARCHIVE_AGAIN.key: "true"}}}));
    assert_eq!((world.moving(), world.cluster().annotation(ARCHIVE_AGAIN.key)), (3, None), "the earlier reports do not count");
    world.all_report(ReplicaReport::Complete);
    world.delete();
    assert!(world.is_offered());
}

#[test]
fn deletion_gives_up_when_it_is_forced_or_has_had_no_leader_for_an_hour() {
    let mut forced = archived();
    forced.delete();
    forced.all_report(ReplicaReport::Failing("the bucket is away".into()));
    forced.ask(json!({"metadata": {"annotations": {SKIP_ARCHIVE.key: "true"}}}));
    assert_eq!(forced.archived_message(), "the last changes may not be archived: the operator has skipped the upload");
    assert!(forced.is_offered());

    let mut leaderless = archived();
    leaderless.replica_reports(1, json!({"role": "Unknown"}));
    leaderless.delete();
    assert_eq!(leaderless.archived_message(), "waiting for a leader to archive the last changes");
    leaderless.now = leaderless.now.plus(Duration::from_secs(3600));
    leaderless.settle();
    assert!(leaderless.is_offered());
}

#[test]
fn cluster_whose_leader_has_no_archive_is_not_offered_for_an_undelete() {
    let mut world = archived();
    world.delete();
    world.all_report(ReplicaReport::Missing(NO_ARCHIVE.into()));
    assert!(!world.is_offered());
}

#[test]
fn archived_is_unknown_until_a_leader_has_a_backup() {
    let mut world = archived();
    world.replica_reports(1, json!({"role": "Unknown"}));
    world.reports(1, 7, ReplicaReport::Starting);
    world.replica_reports(1, json!({"role": "Leader"}));
    assert_eq!((world.condition(ARCHIVED).0, world.archived_message()), ("Unknown".into(), "waiting for the first upload".into()));
    world.reports(1, 7, ReplicaReport::Serving);
    assert_eq!(world.condition(ARCHIVED), ("True".into(), reason::UP_TO_DATE.into()));
}

#[test]
fn service_without_an_archive_says_so_once_no_older_program_runs_and_until_it_has_one() {
    use wheelhouse_kinds::fleet::level::{NAME, ServiceLevel};
    let mut world = running();
    let reason =
        |world: &World| Some(wheelhouse_kinds::fleet::conditions::find(&world.cluster().status.as_ref()?.conditions, ARCHIVED)?.reason.clone());
    for (level, expected) in [(ServiceLevel::OLDEST, None), (ServiceLevel::NEWEST, Some("NoArchive"))] {
        let metadata = json!({"name": NAME, "namespace": SYSTEM_NAMESPACE});
        world.put(CONFIG_MAPS, json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": level.data()}));
        world.settle();
        assert_eq!(reason(&world).as_deref(), expected);
    }
    assert!(world.condition(ARCHIVED).0 == "False" && archiving::condition(&world.cluster()).is_none());
    world.has_archive = true;
    world.settle();
    assert_eq!(reason(&world).as_deref(), Some(reason::UP_TO_DATE));
    world.has_archive = false;
    world.settle();
    world.delete();
    assert!(world.moving() == 0 && !world.is_offered(), "a deletion waits for no upload");
}

#[test]
fn system_leader_without_the_archive_deletes_as_the_service_settings_say() {
    for archive in [json!({"location": "s3://backups"}), Value::Null] {
        let mut world = archived();
        world.has_archive = false;
        let metadata = json!({"name": SERVICE_SETTINGS, "namespace": SYSTEM_NAMESPACE});
        let data = json!({SETTINGS_KEY: json!({"archive": archive}).to_string()});
        world.put(CONFIG_MAPS, json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}));
        let keys = bundle_name(&world.cluster().cluster_id());
        world.delete();
        if archive.is_object() {
            assert_eq!(world.moving(), 3, "the deletion waits for the last upload");
            world.all_report(ReplicaReport::Complete);
        }
        assert_eq!(world.is_offered(), archive.is_object());
        assert_eq!(world.view.get::<Secret>(SYSTEM_NAMESPACE, &keys).is_some(), archive.is_object());
    }
}

#[test]
fn deletion_gives_up_when_most_hosts_are_deleted() {
    let mut world = archived();
    world.delete();
    world.all_report(ReplicaReport::Failing("the bucket is away".into()));
    for (host, message) in
        [("b", "waiting to archive the last changes: the bucket is away"), ("c", "the last changes may not be archived: most replicas have failed")]
    {
        world.view.apply(ObjectRef { resource: HOSTS, key: Key::cluster(host) }, None);
        world.settle();
        assert_eq!(world.archived_message(), message);
    }
}

#[test]
fn only_the_bucket_of_the_service_counts_as_a_failure() {
    let mut world = archived();
    let own = format!("{OWN_BUCKET}: access denied");
    for (problem, failure) in [("access denied", Some("access denied")), (own.as_str(), None), ("", None)] {
        world.replica_reports(1, json!({"archiveProblem": problem}));
        assert_eq!(archiving::failure(&world.cluster()), failure);
    }
}

#[test]
fn replicas_learn_the_author_of_this_restore_and_not_of_an_earlier_one() {
    for (id, author) in [("a", Some("key:k1")), ("b", None)] {
        let mut world = archived();
        world.ask(json!({"metadata": {"annotations": {RESTORE_AUTHOR.key: "a:key:k1"}}, "spec": {"restore": {"id": id, "at": "7"}}}));
        assert_eq!(Vec::from_iter(world.replicas().iter().map(|replica| replica.annotation(RESTORE_AUTHOR.key))), [author; 3]);
    }
}

//! Orders on their way to the replicas, and versions on the way back.

use wheelhouse_kinds::fleet::cluster::upgrade::{AppliedVersion, Upgrade, UpgradePhase};

use super::*;

const RANGE: &str = "10.96.0.0/16";

impl World {
    fn patch_and_settle(&mut self, patch: &Value) {
        let mut cluster = json!(*self.cluster());
        merge(&mut cluster, patch);
        self.put(CLUSTERS, cluster);
        self.settle();
    }

    fn order_upgrade(&mut self, id: &str, from: &str, to: &str) -> Upgrade {
        let order = Upgrade { id: id.into(), from: from.into(), to: to.into(), force: false };
        self.patch_and_settle(&json!({"spec": {"upgrade": order}}));
        order
    }

    fn replicas_say(&mut self, ids: &[u64], edit: impl Fn(&mut ReplicaStatus)) {
        for replica in self.replicas().into_iter().filter(|replica| ids.contains(&replica.spec.replica_id.0)) {
            let mut replica = (*replica).clone();
            edit(replica.status.as_mut().unwrap());
            self.put(REPLICAS, json!(replica));
        }
        self.settle();
    }

    fn prepare(&mut self, ids: &[u64], minor: &str) {
        self.replicas_say(ids, |status| status.prepared = minor.to_owned());
    }

    fn apply_record(&mut self, ids: &[u64], minor: &str, revision: u64) {
        self.replicas_say(ids, |status| status.version = Some(AppliedVersion { minor: minor.to_owned(), revision, rollback_until: None }));
    }

    /// From the first replica's spec: whether it has an order, and whether it may write the record.
    fn told(&self) -> (bool, bool) {
        let spec = self.replicas()[0].spec.clone();
        (spec.upgrade.is_some(), spec.all_prepared)
    }

    fn upgrade_progress(&self) -> (UpgradePhase, String) {
        let status = self.cluster().status.clone().unwrap().upgrade.unwrap();
        (status.phase, status.message)
    }

    fn pass_the_timeout(&mut self) {
        self.now = self.now.plus(PREPARE_TIMEOUT);
        self.settle();
    }
}

fn placed_with(mut spec: Value) -> World {
    let mut world = World::new(&[]);
    for name in ["a", "b", "c"] {
        world.host(name, Some(true));
    }
    spec["network"] = json!({"serviceCIDR": RANGE});
    world.patch_and_settle(&json!({"spec": spec}));
    world
}

fn running_with(minor: &str) -> World {
    let mut world = placed_with(json!({"version": minor}));
    world.report(1, &[1, 2, 3]);
    world.prepare(&[1, 2, 3], minor);
    world.apply_record(&[1, 2, 3], minor, 0);
    world
}

#[test]
fn leader_switches_once_all_are_prepared_and_the_order_ends_once_all_have_the_minor() {
    let mut world = running_with("v1.36");
    assert_eq!(world.told(), (false, false));
    let order = world.order_upgrade("a", "v1.36", "v1.37");
    world.prepare(&[1, 2], "v1.37");
    assert_eq!(world.told(), (true, false));
    world.prepare(&[3], "v1.37");
    assert_eq!(world.told(), (true, true));

    world.apply_record(&[1, 2], "v1.37", 9);
    world.replicas_say(&[1], |status| status.upgrade = Some(order.status(UpgradePhase::Succeeded, String::new())));
    assert_eq!((world.cluster().spec.version.as_str(), world.upgrade_progress().0), ("v1.37", UpgradePhase::Running));
    world.apply_record(&[3], "v1.37", 9);
    assert_eq!((world.upgrade_progress().0, world.told()), (UpgradePhase::Succeeded, (false, false)));
}

#[test]
fn upgrade_waits_for_a_member_that_is_down_and_then_fails_without_a_trace() {
    let mut world = running_with("v1.36");
    world.host("c", None);
    world.order_upgrade("a", "v1.36", "v1.37");
    world.prepare(&[1, 2], "v1.37");
    assert_eq!(world.upgrade_progress(), (UpgradePhase::Running, "waiting for replica 3 to prepare for v1.37".to_owned()));
    world.pass_the_timeout();
    assert_eq!((world.upgrade_progress().0, world.told()), (UpgradePhase::Failed, (false, false)));
}

#[test]
fn rollback_does_not_wait_for_a_member_that_is_down() {
    let mut world = running_with("v1.37");
    world.host("c", None);
    world.order_upgrade("a", "v1.37", "v1.36");
    world.prepare(&[1, 2], "v1.36");
    assert_eq!(world.told(), (true, true));
}

#[test]
fn order_that_the_leader_may_have_begun_does_not_time_out() {
    let mut world = running_with("v1.36");
    world.order_upgrade("a", "v1.36", "v1.37");
    world.prepare(&[1, 2, 3], "v1.37");
    world.host("c", None);
    world.pass_the_timeout();
    assert_eq!((world.upgrade_progress().0, world.told().1), (UpgradePhase::Running, true));
}

#[test]
fn version_follows_the_latest_record_and_never_a_missing_report() {
    let mut world = running_with("v1.36");
    world.apply_record(&[1, 2], "v1.37", 9);
    assert_eq!((world.cluster().spec.version.as_str(), world.told().0), ("v1.37", false));
    world.replicas_say(&[1, 2], |status| status.version = None);
    assert_eq!(world.cluster().spec.version, "v1.37");
}

#[test]
fn order_that_was_dropped_ends_as_failed() {
    let mut world = running_with("v1.36");
    world.order_upgrade("a", "v1.36", "v1.37");
    world.patch_and_settle(&json!({"spec": {"upgrade": null}}));
    assert_eq!((world.upgrade_progress().0, world.told()), (UpgradePhase::Failed, (false, false)));
}

#[test]
fn lost_cluster_is_rebuilt_without_its_order() {
    let mut world = running_with("v1.37");
    world.order_upgrade("a", "v1.37", "v1.36");
    world.patch_and_settle(&json!({"spec": {"restore": {"id": "r", "lost": true}}}));
    assert_eq!((world.cluster().spec.upgrade.clone(), world.upgrade_progress().0), (None, UpgradePhase::Failed));
}

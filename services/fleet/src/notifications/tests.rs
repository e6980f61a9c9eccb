//! The decisions, against a view and a clock that the tests move.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::API_VERSION;
use wheelhouse_kinds::time::api_time;
use wheelhouse_kinds::view::{Key, ObjectChange, ObjectRef, Record, ResourceName, View};

use super::decide::{Step, affected, decide};
use super::observe::{Finding, Kind};
use crate::names::{API_KEYS, CLUSTERS, NODE_GROUPS, NOTIFICATIONS, TENANTS};

const NAMESPACE: &str = "tenant-t";
const DAY: i64 = 86_400;

/// One account, and the driver's memory for one key.
struct World {
    view: View,
    since: Option<Timestamp>,
}

impl World {
    fn new() -> Self {
        let mut world = Self { view: View::default(), since: None };
        world.put(TENANTS, "Tenant", Key::cluster("t"), &json!({}), &Value::Null);
        world
    }

    fn put(&mut self, resource: ResourceName, kind: &'static str, key: Key, spec: &Value, status: &Value) -> ObjectChange {
        let body = format!(r#""name":"{}","namespace":"{}"}},"spec":{spec},"status":{status}}}"#, key.name, key.namespace);
        let record = Record::parse(resource, key, API_VERSION, kind, 7, body.into()).unwrap();
        self.view.apply(record.reference(), Some(Arc::new(record)))
    }

    /// The cluster `shop`, with conditions as type, status and reason, and so many of its voters ready.
    fn cluster(&mut self, conditions: &[(&str, &str, &str)], (ready, voters): (u64, u64)) -> ObjectChange {
        let condition = |(kind, status, reason): &(&str, &str, &str)| json!({"type": kind, "status": status, "reason": reason, "message": reason, "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let members: Vec<Value> = (1..=voters).map(|id| json!({"replicaID": id, "host": "a", "ready": id <= ready, "voter": true})).collect();
        let status = json!({"conditions": conditions.iter().map(condition).collect::<Vec<_>>(), "members": members});
        self.put(CLUSTERS, "Cluster", Key::new(NAMESPACE, "shop"), &json!({}), &status)
    }

    fn ready(&mut self, status: &str, reason: &str) -> ObjectChange {
        self.cluster(&[("Ready", status, reason)], (3, 3))
    }

    fn finding(&self, kind: Kind, subject: &str) -> Finding {
        kind.observe(&self.view, NAMESPACE, subject, Timestamp::from_secs(0)).finding
    }

    /// Decides at a second, and records the step as the driver does.
    fn step(&mut self, name: &str, second: i64) -> String {
        let key = Key::new(NAMESPACE, name);
        match decide(&self.view, &key, Timestamp::from_secs(second), &mut self.since) {
            Step::Idle => "idle".to_owned(),
            Step::Wait(at) => format!("wait until {}", at.as_secs()),
            Step::Send(spec) => {
                self.put(NOTIFICATIONS, "Notification", key, &json!(spec), &Value::Null);
                format!("{} {}: {}", if spec.firing { "firing" } else { "resolved" }, spec.object, spec.message)
            }
            Step::Forget => {
                self.view.apply(ObjectRef { resource: NOTIFICATIONS, key }, None);
                "forget".to_owned()
            }
        }
    }

    fn down(&mut self, second: i64) -> String {
        self.step("clusterdown.shop", second)
    }

    /// A cluster whose `ClusterDown` fired at second 120.
    fn fired() -> Self {
        let mut world = Self::new();
        world.ready("False", "NoQuorum");
        assert_eq!([0, 119].map(|second| world.down(second)), ["wait until 120"; 2]);
        assert_eq!(world.down(120), "firing clusters/shop: cluster shop is down: NoQuorum");
        world
    }
}

#[test]
fn healthy_and_suspended_clusters_queue_nothing() {
    let mut world = World::new();
    for (status, reason, queued) in [("True", "Proven", 0), ("False", "Suspended", 0), ("False", "Restoring", 0), ("False", "NoQuorum", 1)] {
        let change = world.ready(status, reason);
        assert_eq!(affected(&world.view, &change, Timestamp::from_secs(0), |_| false).len(), queued, "{reason}");
    }
}

#[test]
fn problem_that_ends_within_two_minutes_is_not_sent() {
    let mut world = World::new();
    world.ready("False", "NoQuorum");
    assert_eq!(world.down(0), "wait until 120");
    world.ready("True", "Proven");
    assert_eq!(world.down(60), "idle");
    world.ready("False", "NoQuorum");
    assert_eq!(world.down(100), "wait until 220");
}

#[test]
fn flapping_sends_once_in_ten_minutes_and_ends_with_the_last_state() {
    let mut world = World::fired();
    for second in [130, 300, 500] {
        world.ready("False", "NoQuorum");
        assert_eq!(world.down(second), "idle");
        world.ready("True", "Proven");
        assert_eq!(world.down(second + 1), "wait until 720");
    }
    assert_eq!(world.down(720), "resolved clusters/shop: the cluster is ready");
    world.ready("False", "ProbeFailed");
    assert_eq!(world.down(721), "wait until 1320");
    assert_eq!(world.down(1320), "firing clusters/shop: cluster shop is down: ProbeFailed");
}

#[test]
fn new_leader_resolves_what_the_old_one_sent_and_leaves_nothing_behind() {
    let mut world = World { since: None, ..World::fired() };
    assert_eq!(world.down(5000), "idle");
    world.ready("False", "Suspended");
    assert_eq!(world.down(5000), "resolved clusters/shop: the cluster is suspended");
    assert_eq!([5001, 5600, 5601].map(|second| world.down(second)), ["wait until 5600", "forget", "idle"]);
}

#[test]
fn deleted_cluster_resolves_and_a_deleted_account_is_not_notified() {
    let mut world = World::fired();
    let change = world.view.apply(ObjectRef { resource: CLUSTERS, key: Key::new(NAMESPACE, "shop") }, None);
    assert_eq!(affected(&world.view, &change, Timestamp::from_secs(0), |_| false), [Key::new(NAMESPACE, "clusterdown.shop")]);
    assert_eq!(world.down(720), "resolved clusters/shop: the cluster was deleted");

    let mut world = World::fired();
    world.view.apply(ObjectRef { resource: TENANTS, key: Key::cluster("t") }, None);
    assert_eq!([720, 721].map(|second| world.down(second)), ["forget", "idle"]);
}

#[test]
fn each_problem_of_a_cluster_follows_its_condition() {
    let (ready, down, degraded) = (("Ready", "True", "Proven"), ("Ready", "False", "NoQuorum"), ("Degraded", "True", "ReplicaDown"));
    let cases = [
        (Kind::NoSpareReplica, vec![ready, degraded], (2, 3), Some(true)),
        (Kind::NoSpareReplica, vec![ready, degraded], (4, 5), Some(false)),
        (Kind::NoSpareReplica, vec![ready, degraded], (3, 5), Some(true)),
        (Kind::NoSpareReplica, vec![ready], (1, 1), Some(false)),
        (Kind::NoSpareReplica, vec![down], (1, 3), None),
        (Kind::NearLimit, vec![ready, ("WithinQuota", "True", "NearQuota")], (3, 3), Some(true)),
        (Kind::NearLimit, vec![ready, ("WithinLimits", "False", "LimitReached")], (3, 3), Some(true)),
        (Kind::NearLimit, vec![down], (0, 3), None),
        (Kind::ArchiveBehind, vec![("Ready", "False", "Suspended"), ("Archived", "False", "Incomplete")], (0, 3), Some(true)),
        (Kind::ArchiveBehind, vec![down, ("Archived", "Unknown", "Unconfirmed")], (0, 3), None),
        (Kind::ArchiveBehind, vec![ready], (3, 3), Some(false)),
        (Kind::VolumeCopyBehind, vec![ready, ("VolumesCopied", "False", "Behind")], (3, 3), Some(true)),
        (Kind::VolumeCopyBehind, vec![ready, ("VolumesCopied", "Unknown", "AwaitingCopy")], (3, 3), None),
        (Kind::VolumeCopyBehind, vec![ready, ("VolumesCopied", "True", "Copied")], (3, 3), Some(false)),
        (Kind::ControllersHeld, vec![ready, ("ControllersHeld", "True", "Runaway")], (3, 3), Some(true)),
        (Kind::ControllersHeld, vec![down, ("ControllersHeld", "True", "Runaway")], (1, 3), Some(true)),
        (Kind::ControllersHeld, vec![ready], (3, 3), Some(false)),
        (Kind::VolumeCopyBehind, vec![ready], (3, 3), Some(false)),
    ];
    for (kind, conditions, voters, expected) in cases {
        let mut world = World::new();
        world.cluster(&conditions, voters);
        let finding = world.finding(kind, "shop");
        assert_eq!((finding != Finding::Unknown).then_some(matches!(finding, Finding::Present(_))), expected, "{kind:?} {conditions:?} {voters:?}");
    }
}

#[test]
fn node_group_is_blocked_only_by_its_own_problems() {
    let mut world = World::new();
    let mut finding = |reason: &str| {
        let status = json!({"blockedBy": [{"reason": reason, "message": "no room"}]});
        world.put(NODE_GROUPS, "NodeGroup", Key::new(NAMESPACE, "shop.workers"), &json!({"clusterRef": "shop"}), &status);
        world.finding(Kind::NodeGroupBlocked, "shop.workers")
    };
    assert_eq!(finding("InsufficientCapacity"), Finding::Present("node group workers of cluster shop is blocked: no room".to_owned()));
    assert_eq!(finding("ClusterUnreachable"), Finding::Unknown);
    assert_eq!(finding(wheelhouse_tenant_types::scaling::CLUSTER_SUSPENDED), Finding::Absent("the cluster is suspended"));
}

#[test]
fn key_fires_a_week_before_it_expires_unless_it_is_a_login_or_short_lived() {
    let mut world = World::new();
    for (name, user, life) in [("ci", "", 30 * DAY), ("login", "okta:ada", 30 * DAY), ("job", "", 3600)] {
        let spec = json!({"user": user, "created": api_time(Timestamp::from_secs(0)), "expiresAt": api_time(Timestamp::from_secs(life))});
        world.put(API_KEYS, "ApiKey", Key::new(NAMESPACE, name), &spec, &Value::Null);
    }
    assert_eq!(["keyexpiring.login", "keyexpiring.job"].map(|name| world.step(name, 0)), ["idle"; 2]);
    assert_eq!(world.step("keyexpiring.ci", 0), format!("wait until {}", 23 * DAY));
    assert_eq!(world.step("keyexpiring.ci", 23 * DAY), "firing api-keys/ci: API key ci expires at 1970-01-31T00:00:00Z");
}

#[test]
fn record_of_an_operators_access_is_deleted_after_ten_minutes() {
    let mut world = World::new();
    let spec = json!({"type": "OperatorAccess", "firing": true, "sentAt": api_time(Timestamp::from_secs(0))});
    world.put(NOTIFICATIONS, "Notification", Key::new(NAMESPACE, "operatoraccess.shop"), &spec, &Value::Null);
    assert_eq!([1, 600].map(|second| world.step("operatoraccess.shop", second)), ["wait until 600", "forget"]);
}

#[test]
fn expiry_is_announced_in_its_last_quarter_and_again_after_an_extension() {
    let mut world = World::new();
    let notification = Key::new(NAMESPACE, "clusterexpiring.pr");
    let mut sent_at = |expires: i64, second: i64| {
        let fields = json!({"expiresAt": api_time(Timestamp::from_secs(expires))});
        let mut cluster = wheelhouse_kinds::fleet::cluster::settings::merge_patch(&fields);
        let metadata = json!({"name": "pr", "namespace": NAMESPACE, "creationTimestamp": api_time(Timestamp::default())});
        wheelhouse_meta::patch::merge_value(&mut cluster, json!({"apiVersion": API_VERSION, "kind": "Cluster", "metadata": metadata}));
        crate::testing::put(&mut world.view, CLUSTERS, &cluster);
        match decide(&world.view, &notification, Timestamp::from_secs(second), &mut None) {
            Step::Send(spec) => {
                world.put(NOTIFICATIONS, "Notification", notification.clone(), &json!(spec), &Value::Null);
                json!(spec.firing)
            }
            Step::Wait(at) => json!(at.as_secs()),
            other => json!(format!("{other:?}")),
        }
    };
    assert_eq!(json!([sent_at(400, 0), sent_at(400, 300), sent_at(400, 310)]), json!([300, true, "Idle"]));
    assert_eq!(json!([320, 330, 600].map(|second| sent_at(800, second))), json!([false, 600, true]), "the quiet time holds nothing back");
    assert_eq!(json!([sent_at(8 * DAY, 700), sent_at(8 * DAY, 710)]), json!([false, 1300]));
}

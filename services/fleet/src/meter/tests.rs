//! The meter against the truth. `World` plays the driver and the API server, and counts in whole seconds.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::Value;
use wheelhouse_base::{ClusterId, Moment};
use wheelhouse_kinds::fleet::API_VERSION;
use wheelhouse_kinds::fleet::cluster::backup::Origin;
use wheelhouse_kinds::fleet::meter::{MAX_ROWS, OTHERS};

use super::*;
use crate::testing::{plan_at, put, remove};

const NAMESPACE: &str = "tenant-t";
const DAY: i64 = 86_400;

#[derive(Default)]
struct World {
    view: View,
    now: i64,
    /// How far the leader's clock is ahead.
    skew: i64,
    pauses: BTreeMap<Key, Timestamp>,
    /// By the leader's clock.
    due: Option<i64>,
    writes: usize,
}

fn first_month() -> Month {
    "2027-12".parse().unwrap()
}

fn object(kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name, "namespace": NAMESPACE}, "spec": spec})
}

/// With three replicas. Its origin gives it the id with this number, as that of an undeleted cluster does.
fn cluster(number: u64, name: &str, suspended: bool) -> Value {
    let members = [1, 2, 3].map(|id| json!({"replicaID": id, "host": "host-a"}));
    let origin = Origin::recovery_of(ClusterId::from_random(number), Moment::Latest, 0);
    object("Cluster", name, &json!({"replicas": 3, "members": members, "suspended": suspended, "origin": origin}))
}

impl World {
    /// One day before the end of the first month.
    fn new() -> Self {
        let mut world = Self { now: first_month().end().as_secs() - DAY, ..Self::default() };
        world.set_tenant(false);
        world
    }

    fn set_tenant(&mut self, suspended: bool) {
        let spec = json!({"displayName": "Acme", "suspended": suspended});
        put(&mut self.view, TENANTS, &json!({"apiVersion": API_VERSION, "kind": "Tenant", "metadata": {"name": "t"}, "spec": spec}));
    }

    fn plan(&mut self) -> Plan {
        plan_at(&MeterReconciler, &Key::cluster("t"), &self.view, Timestamp::from_secs(self.now + self.skew), &mut self.pauses)
    }

    /// Reconciles again after each write, which triggers the key.
    fn reconcile(&mut self) {
        let plan = self.plan();
        self.due = plan.requeue_at.map(|at| at.plus(Duration::from_micros(999_999)).as_secs());
        let spec = match plan.operations.as_slice() {
            [] => return,
            [Operation::Create { object, .. }] => {
                assert!(self.view.get::<Meter>(SYSTEM_NAMESPACE, object["metadata"]["name"].as_str().unwrap()).is_none());
                &object["spec"]
            }
            [Operation::Patch { patch, .. }] if patch["metadata"]["resourceVersion"].is_string() => &patch["spec"],
            other => panic!("unexpected: {other:?}"),
        };
        let spec: MeterSpec = serde_json::from_value(spec.clone()).unwrap();
        assert!((spec.month.start()..=spec.month.end()).contains(&spec.since), "the API server would refuse it");
        put(&mut self.view, METERS, &json!(Meter::of(spec)));
        self.writes += 1;
        self.reconcile();
    }

    fn wait(&mut self, seconds: i64) {
        let end = self.now + seconds;
        while let Some(due) = self.due.map(|due| due - self.skew).filter(|due| *due <= end) {
            self.now = self.now.max(due);
            self.reconcile();
        }
        self.now = end;
    }

    /// What a reader gets now.
    fn read(&self, month: Month) -> Option<MeterSpec> {
        let mut spec = self.view.get::<Meter>(SYSTEM_NAMESPACE, &Meter::object_name("t", month))?.spec.clone();
        spec.settle(Timestamp::from_secs(self.now));
        Some(spec)
    }

    fn total(&self, month: Month, number: u64, name: &str) -> i64 {
        let id = ClusterId::from_random(number).to_string();
        let total = self.read(month).and_then(|spec| spec.rows.into_iter().find(|row| row.id == id)?.totals.remove(name));
        i64::try_from(total.unwrap_or(0)).unwrap()
    }
}

#[test]
fn idle_account_writes_once_a_month_and_one_without_clusters_never() {
    let mut world = World::new();
    world.reconcile();
    assert_eq!((world.writes, world.due), (0, None));
    put(&mut world.view, CLUSTERS, &cluster(1, "shop", false));
    world.reconcile();
    world.wait(DAY + 31 * DAY + 100);
    assert_eq!(world.writes, 3);
    assert_eq!([0, 1, 2].map(|offset| world.total(first_month().plus(offset), 1, level::RUNNING_REPLICAS)), [3 * DAY, 3 * 31 * DAY, 300]);
}

#[test]
fn deleted_tenant_keeps_its_name_and_totals_and_gets_no_further_month() {
    let mut world = World::new();
    put(&mut world.view, CLUSTERS, &cluster(1, "shop", true));
    world.reconcile();
    world.wait(100);
    remove(&mut world.view, CLUSTERS, Key::new(NAMESPACE, "shop"));
    remove(&mut world.view, TENANTS, Key::cluster("t"));
    world.reconcile();
    assert_eq!((world.due, world.pauses.len()), (None, 0));
    world.wait(2 * DAY);
    world.reconcile();
    assert_eq!((world.read(first_month()).unwrap().display_name.as_str(), world.read(first_month().plus(1))), ("Acme", None));
    assert_eq!(world.total(first_month(), 1, level::SUSPENDED_REPLICAS), 300);
}

#[test]
fn months_without_a_leader_are_filled_in() {
    let mut world = World::new();
    put(&mut world.view, CLUSTERS, &cluster(1, "shop", false));
    world.reconcile();
    world.now += 40 * DAY;
    world.reconcile();
    assert_eq!([1, 2].map(|offset| world.total(first_month().plus(offset), 1, level::RUNNING_REPLICAS)), [3 * 31 * DAY, 3 * 8 * DAY]);
}

#[test]
fn levels_are_placed_replicas_running_machines_and_whole_gib() {
    let (mut view, mut shop) = (View::default(), cluster(1, "shop", false));
    shop["spec"]["replicas"] = 5.into();
    shop["status"] = json!({"storedBytes": (3_u64 << 30) - 1});
    shop["metadata"]["annotations"] = json!({ARCHIVED_GIB.key: "7", AUDIT_GIB.key: "1"});
    put(&mut view, CLUSTERS, &shop);
    let mut group = object("NodeGroup", "shop.workers", &json!({"clusterRef": "shop", "provider": "local"}));
    let machines = [("t3.micro", "Ready"), ("t3.micro", "Draining"), ("t3.large", "Stopped"), ("", "Joining")];
    group["status"] = json!({"instances": machines.map(|(kind, state)| json!({"id": "i", "instanceType": kind, "state": state}))});
    put(&mut view, NODE_GROUPS, &group);
    let expected = json!({"runningReplicas": 3, "storedGiB": 2, "archivedGiB": 7, "auditGiB": 1, "nodes/t3.micro": 2, "nodes/local": 1});
    assert_eq!(json!(levels(&view, NAMESPACE, false)[0].levels), expected);

    shop["metadata"]["deletionTimestamp"] = "2027-12-01T00:00:00Z".into();
    put(&mut view, CLUSTERS, &shop);
    assert_eq!(json!(levels(&view, NAMESPACE, false)[0].levels), json!({"nodes/t3.micro": 2, "nodes/local": 1}));
}

#[test]
fn huge_account_fits_keeps_its_sum_and_writes_once_in_five_minutes() {
    let (mut world, count) = (World::new(), MAX_ROWS as u64 + 100);
    for number in 0..count {
        let mut large = cluster(number, &format!("{number:063}"), false);
        large["status"] = json!({"storedBytes": 8_u64 << 30});
        large["metadata"]["annotations"] = json!({ARCHIVED_GIB.key: "100", AUDIT_GIB.key: "10"});
        put(&mut world.view, CLUSTERS, &large);
    }
    world.reconcile();
    for second in 0..400 {
        world.set_tenant(second % 7 != 0);
        world.reconcile();
        world.wait(1);
    }
    assert_eq!(world.writes, 2);
    let spec = world.read(first_month()).unwrap();
    let replica_seconds = spec.rows.iter().flat_map(|row| &row.totals).filter(|(name, _)| name.ends_with("Replicas")).map(|(_, total)| total);
    assert_eq!(replica_seconds.sum::<u64>(), count * 3 * 400);
    assert_eq!((spec.rows.len(), spec.rows[0].name.as_str()), (MAX_ROWS + 1, OTHERS));
    assert!(json!(spec).to_string().len() < 1 << 20);
}

/// Cluster 0 is never deleted. The others are created, suspended, resumed, deleted and undeleted under another name.
#[test]
fn totals_follow_the_truth_across_failovers_months_and_deletions() {
    /// The pause, the time without a leader and the clocks' difference.
    const LATE_SECONDS: i64 = 120;
    const LEVELS: [&str; 2] = [level::RUNNING_REPLICAS, level::SUSPENDED_REPLICAS];
    for seed in wheelhouse_test_support::seeds(0..200) {
        let (mut random, mut world) = (StdRng::seed_from_u64(seed), World::new());
        // By number: the name, and whether it is suspended.
        let mut clusters = BTreeMap::from([(0_u64, ("steady".to_owned(), false))]);
        let (mut is_tenant_suspended, mut changes) = (false, [0_i64; 5]);
        let mut truth: BTreeMap<(Month, u64, &str), i64> = BTreeMap::new();
        put(&mut world.view, CLUSTERS, &cluster(0, "steady", false));
        world.reconcile();
        for step in 0..=40 {
            let (began, number) = (world.now, random.random_range(0..5_u64));
            if number == 0 {
                is_tenant_suspended = !is_tenant_suspended;
                world.set_tenant(is_tenant_suspended);
                changes.iter_mut().for_each(|count| *count += 1);
            } else if clusters.contains_key(&number) && random.random_bool(0.5) {
                remove(&mut world.view, CLUSTERS, Key::new(NAMESPACE, clusters.remove(&number).unwrap().0));
                changes[number as usize] += 1;
            } else {
                let (name, suspended) = clusters.entry(number).or_insert_with(|| (format!("c{step}"), true));
                *suspended = !*suspended;
                put(&mut world.view, CLUSTERS, &cluster(number, name, *suspended));
                changes[number as usize] += 1;
            }
            if random.random_bool(0.3) {
                // The old leader's last plan is lost.
                world.plan();
                world.pauses.clear();
                world.now += random.random_range(0..60_i64);
                world.skew = random.random_range(-20..=20);
            }
            world.reconcile();
            let to_midnight = Month::of(Timestamp::from_secs(world.now)).end().as_secs() - world.now;
            world.wait(match random.random_range(0..8) {
                _ if step == 40 => to_midnight + DAY,
                0 => (to_midnight + random.random_range(-30..30_i64)).max(0),
                1..4 => random.random_range(0..5),
                _ => random.random_range(0..3 * DAY),
            });
            let mut month = Month::of(Timestamp::from_secs(began));
            while month.start().as_secs() < world.now {
                let seconds = world.now.min(month.end().as_secs()) - began.max(month.start().as_secs());
                for (number, (_, suspended)) in &clusters {
                    *truth.entry((month, *number, LEVELS[usize::from(is_tenant_suspended || *suspended)])).or_default() += 3 * seconds;
                }
                month = month.plus(1);
            }
        }
        let last = Month::of(Timestamp::from_secs(world.now));
        for month in (0..).map(|offset| first_month().plus(offset)).take_while(|month| *month <= last) {
            for (number, changes) in (0_u64..).zip(changes) {
                let errors = LEVELS.map(|name| world.total(month, number, name) - truth.get(&(month, number, name)).unwrap_or(&0));
                assert!(errors.iter().all(|error| error.abs() <= 3 * LATE_SECONDS * changes), "seed {seed}, {month}, cluster {number}: {errors:?}");
                assert!(number != 0 || errors[0] + errors[1] == 0, "seed {seed}, {month}: a second was lost or counted twice: {errors:?}");
            }
        }
    }
}

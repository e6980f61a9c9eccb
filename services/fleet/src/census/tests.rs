use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::ManualClock;
use wheelhouse_kinds::fleet::cluster::FINALIZER;
use wheelhouse_kinds::fleet::{API_VERSION, annotations};

use super::*;
use crate::testing::{put, remove};

/// When every condition changed, an hour before the tests begin.
const CHANGED: &str = "1970-01-01T00:00:00Z";

const READY: (&str, &str, &str) = ("Ready", "True", "Proven");
const DEGRADED: (&str, &str, &str) = ("Degraded", "True", "ReplicaDown");
const UNPLACED: (&str, &str, &str) = ("Placed", "False", "NoHost");
const STARTING: (&str, &str, &str) = ("Ready", "False", "NotProven");
const SILENT: (&str, &str, &str) = ("Ready", "Unknown", "HeartbeatMissed");

struct World {
    view: View,
    clock: Arc<ManualClock>,
    census: Arc<Census>,
}

fn conditions(list: &[(&str, &str, &str)]) -> Value {
    let one = |(kind, status, reason): &(&str, &str, &str)| json!({"type": kind, "status": status, "reason": reason, "message": "", "lastTransitionTime": CHANGED});
    list.iter().map(one).collect()
}

/// A cluster on the hosts `a`, `b` and `c`. If it is degraded, `c` has the replica that is down.
fn cluster(name: &str, list: &[(&str, &str, &str)]) -> Value {
    let member = |(id, host): (u64, &str)| json!({"replicaID": id, "host": host, "voter": true, "ready": host != "c" || !list.contains(&DEGRADED)});
    let members = [(1, "a"), (2, "b"), (3, "c")].map(member);
    let metadata = json!({"name": name, "namespace": "tenant-t", "uid": name, "finalizers": [FINALIZER], "creationTimestamp": CHANGED});
    let status = json!({"members": members, "conditions": conditions(list)});
    json!({"apiVersion": API_VERSION, "kind": "Cluster", "metadata": metadata, "spec": {"members": members}, "status": status})
}

fn host(name: &str, list: &[(&str, &str, &str)]) -> Value {
    json!({"apiVersion": API_VERSION, "kind": "Host", "metadata": {"name": name}, "spec": {}, "status": {"replicas": 1, "conditions": conditions(list)}})
}

fn deleted(mut cluster: Value) -> Value {
    cluster["metadata"]["deletionTimestamp"] = json!(CHANGED);
    cluster
}

impl World {
    /// A new leader, whose first list has three ready hosts and `clusters`.
    fn new(clusters: &[Value]) -> Self {
        let (mut view, clock) = (View::default(), Arc::new(ManualClock::at(Timestamp::from_secs(3600))));
        let mut list = Vec::from(["a", "b", "c"].map(|name| put(&mut view, HOSTS, &host(name, &[READY]))));
        list.extend(clusters.iter().map(|cluster| put(&mut view, CLUSTERS, cluster)));
        let census = Census::new(clock.clone());
        census.changed(&view, &list);
        Self { view, clock, census }
    }

    fn put(&mut self, object: &Value) {
        let change = put(&mut self.view, if object["kind"] == "Host" { HOSTS } else { CLUSTERS }, object);
        self.census.changed(&self.view, &[change]);
    }

    fn remove(&mut self, name: &str) {
        let change = remove(&mut self.view, CLUSTERS, Key::new("tenant-t", name));
        self.census.changed(&self.view, &[change]);
    }

    fn wait(&self, seconds: u64) {
        self.clock.advance(Duration::from_secs(seconds));
    }

    /// The samples above zero whose name starts with `wheelhouse_fleet_` and `start`, without that, quotes and cluster IDs.
    fn scrape(&self, start: &str) -> Vec<String> {
        let metrics = Metrics::default();
        self.census.export(&metrics);
        let (page, start) = (metrics.render().replace('"', ""), format!("wheelhouse_fleet_{start}"));
        let samples = page.lines().filter(|line| !line.ends_with(" 0")).filter_map(|line| line.strip_prefix(&start));
        let mut samples: Vec<String> = samples.map(|sample| sample.split_once(",tenant=t,").map_or(sample, |(_, rest)| rest).to_owned()).collect();
        samples.sort();
        samples
    }

    fn named(&self) -> Vec<String> {
        self.scrape("cluster_fault_seconds")
    }
}

#[test]
fn a_new_leader_names_each_fault_with_its_age() {
    let mut homeless = cluster("homeless", &[UNPLACED, STARTING]);
    homeless["spec"]["members"] = json!([]);
    let world = World::new(&[
        homeless,
        cluster("fine", &[READY]),
        cluster("degraded", &[READY, DEGRADED]),
        cluster("down", &[("Ready", "False", "ProbeFailed")]),
        cluster("ignored", &[]),
        cluster("moving", &[READY, ("Progressing", "True", "MembersChanging")]),
        cluster("restoring", &[("Ready", "False", "Restoring")]),
        cluster("suspended", &[UNPLACED, ("Ready", "False", "Suspended")]),
        cluster("unarchived", &[("Ready", "False", "Suspended"), ("Archived", "False", "Missing")]),
        deleted(cluster("uploading", &[("Archived", "False", "Behind")])),
        deleted(cluster("waiting", &[("Archived", "True", "Complete")])),
    ]);
    let expected = [
        "name=degraded,condition=Degraded,reason=ReplicaDown} 3600",
        "name=down,condition=Ready,reason=ProbeFailed} 3600",
        "name=homeless,condition=Placed,reason=NoHost} 3600",
        "name=ignored,condition=Ready,reason=NoStatus} 3600",
        "name=moving,condition=Progressing,reason=MembersChanging} 3600",
        "name=restoring,condition=Ready,reason=Restoring} 3600",
        "name=unarchived,condition=Archived,reason=Missing} 3600",
        "name=uploading,condition=Deleting,reason=LastUpload} 3600",
        "name=waiting,condition=Deleting,reason=Replicas} 3600",
    ];
    assert_eq!(world.named(), expected);
    let states = ["Degraded} 1", "Deleting} 2", "NotReady} 1", "Ready} 2", "Restoring} 1", "Starting} 2", "Suspended} 2"];
    assert_eq!(world.scrape("clusters{state="), states);
    assert_eq!(world.scrape("cluster_operations_total"), [""; 0]);
}

#[test]
fn nothing_is_exported_before_the_first_list() {
    let metrics = Metrics::default();
    Census::new(Arc::new(ManualClock::at(Timestamp::default()))).export(&metrics);
    assert_eq!(metrics.render(), "");
}

#[test]
fn a_series_keeps_its_age_across_reasons_and_ends_with_its_fault_or_object() {
    let mut world = World::new(&[cluster("x", &[READY]), cluster("y", &[STARTING])]);
    world.put(&cluster("x", &[("Ready", "False", "NoQuorum")]));
    world.remove("y");
    world.wait(29);
    assert_eq!(world.named(), [""; 0]);
    world.put(&cluster("x", &[("Ready", "False", "ProbeFailed")]));
    world.wait(1);
    assert_eq!(world.named(), ["name=x,condition=Ready,reason=ProbeFailed} 30"]);
    world.put(&cluster("x", &[READY]));
    assert_eq!(world.scrape(""), ["clusters{state=Ready} 1", "hosts{state=Ready} 3"]);
}

#[test]
fn healthy_churn_exports_no_fault_and_leaves_nothing_behind() {
    let mut world = World::new(&[]);
    for number in 0..50 {
        let name = format!("c{number}");
        let life = [&[][..], &[READY], &[("Ready", "False", "Suspended")], &[STARTING], &[READY]].map(|list| cluster(&name, list));
        for step in life.into_iter().chain([deleted(cluster(&name, &[]))]) {
            world.put(&step);
            world.wait(20);
            assert_eq!(world.scrape("faulty_clusters"), [""; 0], "{step}");
        }
        world.remove(&name);
    }
    assert_eq!(world.scrape(""), ["cluster_operations_total 200", "hosts{state=Ready} 3"]);
    assert!(world.census.tally.lock().as_ref().is_some_and(|tally| tally.states.is_empty() && tally.faulty.is_empty()));
}

#[test]
fn a_dead_host_has_three_series_for_its_2000_clusters() {
    let mut world = World::new(&(0..2000).map(|number| cluster(&format!("c{number}"), &[READY, DEGRADED, UNPLACED])).collect::<Vec<_>>());
    world.put(&host("c", &[SILENT]));
    world.wait(30);
    let expected = [
        "clusters{state=Degraded} 2000",
        "faulty_clusters{condition=Degraded,reason=ReplicaDown,host=c} 2000",
        "faulty_clusters{condition=Placed,reason=NoHost,host=c} 2000",
        "host_fault_seconds{host=c,condition=Ready,reason=HeartbeatMissed} 30",
        "hosts{state=NotReady} 1",
        "hosts{state=Ready} 2",
    ];
    assert_eq!(world.scrape(""), expected);
}

#[test]
fn only_the_oldest_clusters_of_a_reason_are_named() {
    let mut world = World::new(&[cluster("oldest", &[STARTING]), cluster("other", &[READY, DEGRADED])]);
    (0..100).for_each(|number| world.put(&cluster(&format!("c{number}"), &[STARTING])));
    world.wait(30);
    let named = world.named();
    assert_eq!(named.len(), MAX_NAMED + 1);
    assert_eq!(named[MAX_NAMED - 1], "name=oldest,condition=Ready,reason=NotProven} 3630");
    assert_eq!(world.scrape("faulty_clusters{condition=Ready"), [",reason=NotProven,host=} 101"]);
}

#[test]
fn an_evacuated_host_may_stop_only_when_it_is_empty() {
    let mut world = World::new(&[cluster("x", &[READY, UNPLACED])]);
    let mut leaving = host("b", &[READY, ("ArchiveMissing", "True", "SettingsDiffer")]);
    leaving["metadata"]["annotations"] = json!({annotations::EVACUATE.key: "true"});
    world.put(&leaving);
    world.wait(30);
    assert_eq!(world.scrape("faulty_clusters"), ["{condition=Placed,reason=NoHost,host=b} 1"]);
    assert_eq!(world.scrape("host_fault_seconds"), ["{host=b,condition=ArchiveMissing,reason=SettingsDiffer} 30"]);

    leaving["status"]["conditions"] = conditions(&[SILENT]);
    world.put(&leaving);
    world.wait(30);
    assert_eq!(world.scrape("host_fault_seconds"), ["{host=b,condition=Ready,reason=HeartbeatMissed} 30"]);

    leaving["status"]["replicas"] = json!(0);
    world.put(&leaving);
    assert_eq!(world.scrape("host"), ["s{state=Ready} 2", "s{state=Retired} 1"]);
}

//! The leader's plans, with their writes played back into a store.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::{ClusterId, Timestamp, rfc3339};
use wheelhouse_kinds::core::persistentvolume::copies::departure::{self, REQUEST_ANNOTATION};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, Volume, VolumeCopy};
use wheelhouse_kinds::core::persistentvolume::disk::DISK_ANNOTATION;
use wheelhouse_maintenance::volume_copies as volumes;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::Txn;
use wheelhouse_store::Store;

use super::leader::Health;
use super::pass::Pass;
use crate::tests::world::{MemoryGroup, World};

const HOUR: Duration = Duration::from_secs(3600);
const NODE: &str = "core/nodes/a";

/// A cluster with the node `a`.
struct Cluster {
    group: Arc<MemoryGroup>,
    now: Timestamp,
}

impl Cluster {
    async fn new() -> Self {
        let cluster = Self { group: MemoryGroup::new(ClusterId::from_random(1), World::new().clock), now: Timestamp::from_secs(1_800_000_000) };
        cluster.group.put(NODE, &json!({"metadata": {"name": "a", "annotations": {DISK_ANNOTATION: "{}"}}})).await;
        cluster
    }

    /// The claim `db/NAME` on the volume `pvc-NAME`.
    async fn add(&self, name: &str, policy: &str) {
        let reference = json!({"namespace": "db", "name": name, "uid": name});
        let claim = json!({"metadata": reference, "spec": {"volumeName": format!("pvc-{name}")}});
        self.group.put(&format!("core/persistentvolumeclaims/db/{name}"), &claim).await;
        let metadata =
            json!({"name": format!("pvc-{name}"), "creationTimestamp": rfc3339(self.now), "annotations": {"storage.wheelhouse.dev/node": "a"}});
        let volume = json!({"metadata": metadata, "spec": {"claimRef": reference, "persistentVolumeReclaimPolicy": policy}});
        self.group.put(&format!("core/persistentvolumes/pvc-{name}"), &volume).await;
    }

    async fn add_pod(&self, claim: &str, phase: &str) {
        let spec = json!({"nodeName": "a", "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]});
        self.group.put("core/pods/db/pod", &json!({"metadata": {"namespace": "db", "name": "pod"}, "spec": spec, "status": {"phase": phase}})).await;
    }

    fn get(&self, path: &str) -> Value {
        volumes::object(&self.group.store.snapshot(), "/registry/", path).unwrap()
    }

    fn volume(&self, name: &str) -> Volume {
        volumes::find(&self.group.store.snapshot(), &format!("pvc-{name}")).unwrap()
    }

    async fn annotate(&self, path: &str, annotations: &Value) {
        let mut object = self.get(path);
        for (key, value) in annotations.as_object().unwrap() {
            object["metadata"]["annotations"][key] = value.clone();
        }
        object["metadata"]["annotations"].as_object_mut().unwrap().retain(|_, value| !value.is_null());
        self.group.put(path, &object).await;
    }

    async fn store(&self, volume: &Volume) {
        self.annotate(&format!("core/persistentvolumes/{}", volume.name), &volume.patch()["metadata"]["annotations"]).await;
    }

    /// The node ends the open order.
    async fn end(&self, name: &str, failure: Option<&str>) -> CopyId {
        let mut volume = self.volume(name);
        let id = CopyId::new(ClusterId::from_random(1), &volume.name, 0, volume.copies.ordered.cast_signed());
        let result = failure.map_or_else(|| Ok(VolumeCopy::new(id.clone(), &Default::default(), self.now)), |cause| Err(cause.to_owned()));
        assert!(volume.copies.end(volume.copies.ordered, result, self.now));
        self.store(&volume).await;
        id
    }

    /// Makes all writes but the deletions of pods.
    async fn pass(&self) -> Pass {
        let pass = Pass::plan(&self.group.store.snapshot(), Some(HOUR), true, self.now);
        for volume in pass.due.iter().chain(&pass.departures.changed) {
            self.store(volume).await;
        }
        for handover in &pass.departures.handovers {
            self.group.commit(handover.txn.clone()).await;
        }
        for (_, patch) in &pass.departures.replies {
            self.annotate(NODE, &patch["metadata"]["annotations"]).await;
        }
        pass
    }

    async fn reply(&self) -> String {
        self.pass().await;
        self.get(NODE).annotation(REQUEST_ANNOTATION).unwrap().to_owned()
    }

    /// Adds claims that have had their first copies, and asks for their last.
    async fn leaving(claims: &[(&str, &str)]) -> Self {
        let cluster = Self::new().await;
        for (name, policy) in claims {
            cluster.add(name, policy).await;
            cluster.pass().await;
            cluster.end(name, None).await;
        }
        cluster.annotate(NODE, &json!({REQUEST_ANNOTATION: "requested"})).await;
        cluster
    }
}

#[tokio::test]
async fn new_volume_is_copied_at_once_and_old_ones_within_a_day() {
    let mut cluster = Cluster::new().await;
    let old: Vec<String> = (0..48).map(|number| format!("old{number}")).collect();
    for name in &old {
        cluster.add(name, "Delete").await;
    }
    cluster.now = cluster.now.plus(2 * HOUR);
    cluster.add("new", "Delete").await;
    cluster.pass().await;
    let ordered = |cluster: &Cluster| old.iter().filter(|name| cluster.volume(name).copies.ordered > 0).count();
    assert_eq!((cluster.volume("new").copies.ordered, ordered(&cluster)), (1, 0));
    for (hours, expected) in [(12, 12..=36), (12, 48..=48)] {
        cluster.now = cluster.now.plus(hours * HOUR);
        cluster.pass().await;
        assert!(expected.contains(&ordered(&cluster)), "{} after {hours} more hours", ordered(&cluster));
    }
}

#[tokio::test]
async fn old_agent_or_missing_restic_gets_no_order_and_the_condition_names_its_claims() {
    let cluster = Cluster::new().await;
    cluster.add("one", "Delete").await;
    cluster.add("two", "Delete").await;
    for (disk, cause) in [(Value::Null, "has an agent of 0.5.0"), (json!(r#"{"unable":"no restic"}"#), "cannot copy it: no restic")] {
        cluster.annotate(NODE, &json!({DISK_ANNOTATION: disk})).await;
        let pass = cluster.pass().await;
        let Health::Behind(message) = pass.health() else { panic!("{:?}", pass.health()) };
        assert!(pass.due.is_empty() && message.contains(cause) && message.ends_with("(and 1 more: claim db/two)"), "{message}");
    }
}

#[tokio::test]
async fn last_copy_is_ordered_after_the_pod_has_stopped_and_then_replaces_the_claim() {
    let cluster = Cluster::leaving(&[("data", "Delete")]).await;
    cluster.add_pod("data", "Pending").await;
    assert_eq!((cluster.reply().await.as_str(), cluster.volume("data").leaving), ("copying", Some(0)));
    assert_eq!((cluster.pass().await.departures.stopped.len(), cluster.volume("data").copies.ordered), (1, 1));

    // Its successor tolerates the cordon, and waits for the mark to go.
    cluster.group.commit(Txn::default().delete("/registry/core/pods/db/pod")).await;
    cluster.add_pod("data", "Pending").await;
    assert!(cluster.pass().await.departures.stopped.is_empty());
    assert_eq!((cluster.volume("data").leaving, cluster.pass().await.departures.handovers.len()), (Some(2), 0));

    let copy = cluster.end("data", None).await;
    assert_eq!(cluster.pass().await.departures.stopped.len(), 1);
    let claim = cluster.get("core/persistentvolumeclaims/db/data");
    assert!(CopyId::source_of(&claim) == Some(copy) && claim.uid() != "data" && claim["spec"]["volumeName"].is_null(), "{claim}");
    assert!(departure::continues(&claim, "pvc-data"));
    assert_eq!(cluster.reply().await, "copying", "the old files are still on the node");
    cluster.group.commit(Txn::default().delete("/registry/core/persistentvolumes/pvc-data")).await;
    assert_eq!(cluster.reply().await, "done");
}

#[tokio::test]
async fn pod_that_an_old_agent_starts_during_the_last_copy_makes_it_void() {
    let cluster = Cluster::leaving(&[("data", "Delete")]).await;
    cluster.pass().await;
    cluster.pass().await;
    cluster.add_pod("data", "Running").await;
    cluster.end("data", None).await;
    let departures = cluster.pass().await.departures;
    assert_eq!((departures.handovers.len(), departures.stopped.len(), cluster.volume("data").leaving), (0, 1, Some(0)));
}

#[tokio::test]
async fn one_failure_keeps_all_claims_of_the_node_until_a_retry_succeeds_or_the_request_is_withdrawn() {
    let mut cluster = Cluster::leaving(&[("data", "Delete"), ("kept", "Retain")]).await;
    cluster.pass().await;
    cluster.pass().await;
    cluster.end("data", None).await;
    cluster.end("kept", Some("the quota is used up")).await;
    assert_eq!((cluster.reply().await.as_str(), cluster.volume("kept").copies.is_open()), ("failed: claim db/kept: the quota is used up", false));

    cluster.annotate(NODE, &json!({REQUEST_ANNOTATION: null})).await;
    cluster.pass().await;
    assert_eq!(["data", "kept"].map(|name| cluster.volume(name).leaving), [None; 2]);

    cluster.annotate(NODE, &json!({REQUEST_ANNOTATION: "requested"})).await;
    cluster.pass().await;
    cluster.pass().await;
    cluster.end("data", None).await;
    cluster.end("kept", Some("again")).await;
    cluster.now = cluster.now.plus(Duration::from_secs(60));
    cluster.pass().await;
    cluster.end("kept", None).await;
    assert_eq!(cluster.pass().await.departures.handovers.len(), 2);
    assert_eq!(cluster.get("core/persistentvolumeclaims/db/kept").annotation(departure::POLICY_ANNOTATION), Some("Retain"));
    assert_eq!(cluster.get("core/persistentvolumes/pvc-kept").annotation("storage.wheelhouse.dev/keep-deleted"), None);
}

#[tokio::test]
async fn claim_that_has_opted_out_or_a_service_without_an_archive_holds_no_machine() {
    let cluster = Cluster::leaving(&[("data", "Delete")]).await;
    let replies = Pass::plan(&cluster.group.store.snapshot(), Some(HOUR), false, cluster.now).departures.replies;
    assert_eq!(replies[0].1["metadata"]["annotations"][REQUEST_ANNOTATION], "done");
    cluster.annotate("core/persistentvolumeclaims/db/data", &json!({"storage.wheelhouse.dev/backup": "off"})).await;
    assert_eq!((cluster.reply().await.as_str(), cluster.volume("data").leaving), ("done", None));
}

//! A restore of copies checks first, then stops pods, and then says what each claim waits for.

use super::*;

const CLAIMS: &str = "/api/v1/namespaces/web/persistentvolumeclaims";
const CLAIM: &str = "/api/v1/namespaces/web/persistentvolumeclaims/data";
const PODS: &str = "/api/v1/namespaces/web/pods";
const POD: &str = "/api/v1/namespaces/web/pods/db";
const NODE: &str = "/api/v1/nodes/a";
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";
const CONTINUES: &str = "storage.wheelhouse.dev/continues";

fn disk(report: Value) -> Value {
    json!({"metadata": {"annotations": {"storage.wheelhouse.dev/disk": report.to_string()}}})
}

fn claim(name: &str) -> Value {
    let spec = json!({"storageClassName": "deleted", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    json!({"metadata": {"name": name}, "spec": spec})
}

impl Cluster {
    /// The claim `data` on the node `a`, which has room for one copy. The provisioner runs, and the tests answer for the node.
    async fn with_copy() -> Self {
        let names = ["persistentvolume-binder-controller", "persistentvolumeclaim-protection-controller", "node-disk-provisioner"];
        let cluster = Self::with_controllers(&names).await;
        // Only a cluster that nodes join has the provisioner's own role.
        let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"});
        let subjects = json!([{"kind": "ServiceAccount", "name": "node-disk-provisioner", "namespace": "kube-system"}]);
        let binding = json!({"metadata": {"name": "provisioner"}, "roleRef": role, "subjects": subjects});
        cluster.create("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", binding).await;
        cluster.create("/api/v1/namespaces/web/serviceaccounts", named("default")).await;
        let labels = json!({"storage.wheelhouse.dev/node-disk": "true"});
        let metadata = json!({"name": "a", "labels": labels, "annotations": {"storage.wheelhouse.dev/directory": "/volumes"}});
        cluster.create("/api/v1/nodes", json!({"metadata": metadata})).await;
        cluster.merge(NODE, &json!({"spec": {"taints": null}})).await.expect(200);
        cluster.merge(NODE, &disk(json!({"capacityBytes": 1 << 30, "availableBytes": 150}))).await.expect(200);
        cluster.copied_claim("data").await;
        cluster
    }

    /// Its volume has the policy Retain, and a copy of 100 bytes.
    async fn copied_claim(&self, name: &str) {
        let volume = format!("pvc-{}", uid(&self.create(CLAIMS, claim(name)).await));
        let copy = json!({"id": format!("system.{volume}.1.2"), "time": "2027-01-02T03:04:05Z", "bytes": 100, "uploadedBytes": 1, "pauseMillis": 1});
        self.history.copies.lock().push((serde_json::from_value(copy.clone()).expect("a copy"), format!("web/{name}")));
        let annotations = json!({"storage.wheelhouse.dev/node": "a", "storage.wheelhouse.dev/copies": json!({"last": copy}).to_string()});
        let spec = json!({
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}, "storageClassName": "deleted",
            "claimRef": {"namespace": "web", "name": name}, "persistentVolumeReclaimPolicy": "Retain",
        });
        self.create("/api/v1/persistentvolumes", json!({"metadata": {"name": volume, "annotations": annotations}, "spec": spec})).await;
        self.until(&format!("{CLAIMS}/{name}"), |claim| claim["status"]["phase"] == "Bound").await;
    }

    async fn run_pod(&self, is_controlled: bool) -> Value {
        let mut pod = json!({"metadata": {"name": "db"}, "spec": pod_spec()});
        pod["spec"]["volumes"] = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]);
        (pod["spec"]["nodeName"], pod["spec"]["nodeSelector"]) = ("a".into(), json!({"disk": "fast"}));
        self.merge(NODE, &json!({"metadata": {"labels": {"disk": "fast"}}})).await.expect(200);
        if is_controlled {
            pod = owned_by(pod, &self.create(MAPS, config_map("operator", "")).await);
        }
        self.create(PODS, pod).await
    }

    async fn finish_download(&self) {
        let request = format!("volumes.wheelhouse.dev/pvc-{}", uid(&self.get(CLAIM).await.body));
        self.until(NODE, |node| node["metadata"]["annotations"][&request] == "restore").await;
        self.merge(NODE, &json!({"metadata": {"annotations": {&request: "created"}}})).await.expect(200);
        self.until(CLAIM, |claim| claim["status"]["phase"] == "Bound").await;
        self.until(NODE, |node| node["metadata"]["annotations"][&request].is_null()).await;
    }

    async fn restore_copies(&self, at: Revision) -> Report {
        self.restore(at, json!({"volumes": true})).await
    }

    /// `State: message`
    async fn standing(&self) -> String {
        let claim = &self.get("/wheelhouse/backup/volumes").await.expect(200)["claims"][0];
        format!("{}: {}", text(&claim["state"]), text(&claim["message"]))
    }
}

#[tokio::test]
async fn failed_check_changes_nothing() {
    let cluster = Cluster::with_copy().await;
    let pod = cluster.run_pod(true).await;
    let (at, before) = (cluster.revision(), cluster.get(CLAIM).await.body);
    cluster.merge(&format!("{MAPS}/operator"), &config_map("operator", "later")).await.expect(200);
    let refused = async |at, claim: &str, cause: &str| {
        let report = cluster.restore_copies(at).await;
        assert_eq!(report.lines(), [format!("Failed PersistentVolumeClaim/{claim}")]);
        assert!(report.message(claim).contains(cause), "{}", report.0);
        assert_eq!([cluster.get(CLAIM).await.body, cluster.get(POD).await.body], [before.clone(), pod.clone()]);
        assert_eq!(cluster.get(&format!("{MAPS}/operator")).await.body["data"]["key"], "later");
    };
    let label = |key: &str, value: &str| json!({"metadata": {"labels": {key: value}}});
    let able = disk(json!({"availableBytes": 150}));
    for (fault, repair, cause) in [
        (disk(json!({"availableBytes": 99})), able.clone(), "node a has room for 99 of 100 bytes"),
        (disk(json!({"availableBytes": 150, "unable": "restic is missing"})), able, "restic is missing"),
        (json!({"spec": {"unschedulable": true}}), json!({"spec": {"unschedulable": null}}), "node a is cordoned"),
        (json!({"spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}}), json!({"spec": {"taints": null}}), "has the taint k"),
        (label("storage.wheelhouse.dev/node-disk", "false"), label("storage.wheelhouse.dev/node-disk", "true"), "lacks the label"),
        (label("disk", "slow"), label("disk", "fast"), "does not match the selectors of pods/db"),
    ] {
        cluster.merge(NODE, &fault).await.expect(200);
        refused(at, "data", cause).await;
        cluster.merge(NODE, &repair).await.expect(200);
    }
    cluster.copied_claim("logs").await;
    refused(cluster.revision(), "logs", "node a has room for 50 of 100 bytes").await;
    cluster.history.copies.lock().clear();
    refused(at, "data", "the copy lacks a file").await;
}

#[tokio::test]
async fn claim_is_ready_once_its_pod_has_the_new_volume_and_a_repeat_changes_nothing() {
    let cluster = Cluster::with_copy().await;
    cluster.run_pod(true).await;
    let at = cluster.revision();
    let report = cluster.restore_copies(at).await;
    assert!(report.message("data").contains("the copy of 2027-01-02T03:04:05Z") && report.0["claims"][0]["state"] == "Waiting", "{}", report.0);
    cluster.finish_download().await;
    assert!(cluster.standing().await.starts_with("Waiting: its restore waits until node a has stopped pod db"));
    cluster.delete(&format!("{POD}?gracePeriodSeconds=0")).await.expect(200);
    assert_eq!(cluster.standing().await, "Ready: ");

    let filled = cluster.get(CLAIM).await.body;
    let volume = cluster.get(&format!("/api/v1/persistentvolumes/{}", text(&filled["spec"]["volumeName"]))).await.body;
    assert_eq!(volume["spec"]["persistentVolumeReclaimPolicy"], "Retain");
    cluster.remove(&format!("{MAPS}/operator")).await;
    let pod = cluster.run_pod(true).await;
    assert_eq!(cluster.standing().await, "Waiting: pod db is starting");
    cluster.restore_copies(at).await.assert_all(&["Unchanged"]);
    assert_eq!([cluster.get(CLAIM).await.body, cluster.get(POD).await.body], [filled, pod]);
}

#[tokio::test]
async fn pod_without_a_controller_is_created_again() {
    let cluster = Cluster::with_copy().await;
    let old = cluster.run_pod(false).await;
    cluster.restore_copies(cluster.revision()).await.assert_all(&["Replace", "Unchanged"]);
    let new = cluster.get(POD).await.expect(200);
    assert!(uid(&new) != uid(&old) && new["spec"]["nodeName"].is_null(), "{new}");
}

#[tokio::test]
async fn claim_that_no_pod_needs_is_filled_on_its_node_even_if_that_reports_no_disk() {
    let cluster = Cluster::with_copy().await;
    cluster.merge(NODE, &json!({"metadata": {"annotations": {"storage.wheelhouse.dev/disk": null}}})).await.expect(200);
    cluster.restore_copies(cluster.revision()).await.assert_all(&["Replace", "Unchanged"]);
    assert_eq!(cluster.get(CLAIM).await.body["metadata"]["annotations"][SELECTED_NODE], "a");
    cluster.finish_download().await;
    assert_eq!(cluster.standing().await, "Ready: ");
}

#[tokio::test]
async fn claim_of_a_lost_node_waits_for_another_and_says_so() {
    let cluster = Cluster::with_copy().await;
    let mut other = cluster.get(NODE).await.body;
    cluster.remove(NODE).await;
    let listed = cluster.get("/wheelhouse/backup/volumes").await.body;
    assert!(text(&listed["items"][0]["problem"]).ends_with("or restore the claim with --volumes"), "{listed}");
    cluster.restore_copies(cluster.revision()).await.assert_all(&["Replace", "Unchanged"]);
    assert!(cluster.standing().await.starts_with("Blocked: no node can restore its copy (the cluster has none)"));
    other["metadata"] = json!({"name": "b", "labels": other["metadata"]["labels"], "annotations": other["metadata"]["annotations"]});
    cluster.create("/api/v1/nodes", other).await;
    assert!(cluster.standing().await.starts_with("Deferred: no pod needs it now"));
}

#[tokio::test]
async fn claim_that_has_moved_with_a_last_copy_keeps_its_data_unless_a_copy_is_asked_for() {
    let cluster = Cluster::with_copy().await;
    let mut workload = deployment("db", "db");
    workload["spec"]["template"]["spec"]["volumes"] = json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]);
    cluster.create(DEPLOYMENTS, workload).await;
    let (at, volume) = (cluster.revision(), cluster.get(CLAIM).await.body["spec"]["volumeName"].take());
    for path in [format!("{DEPLOYMENTS}/db").as_str(), CLAIM, &format!("/api/v1/persistentvolumes/{}", text(&volume))] {
        cluster.merge(path, &json!({"metadata": {"finalizers": null}})).await.expect(200);
        cluster.remove(path).await;
    }
    let (mut last, owner) = cluster.history.copies.lock()[0].clone();
    last.id.number += 1;
    let mut moved = claim("data");
    last.fill(&mut moved);
    moved["metadata"]["annotations"][CONTINUES] = volume;
    cluster.history.copies.lock().push((last, owner));
    let moved = cluster.create(CLAIMS, moved).await;

    let report = cluster.restore(at, json!({"kinds": ["pvc", "deploy"], "replace": true})).await;
    assert_eq!(report.lines(), ["Unchanged PersistentVolumeClaim/data", "Create Deployment/db"]);
    assert!(report.0["claims"][0]["state"] == "Deferred" && report.0["claims"][0]["uid"] == uid(&moved), "{}", report.0);
    cluster.restore_copies(at).await.assert_all(&["Replace", "Unchanged"]);
    assert!(cluster.get(CLAIM).await.body["metadata"]["annotations"][CONTINUES].is_null());
}

#[tokio::test]
async fn claim_whose_owner_comes_later_gets_no_advice_to_delete_it() {
    let cluster = Cluster::with_copy().await;
    let owner = cluster.create(DEPLOYMENTS, deployment("operator", "a")).await;
    cluster.merge(CLAIM, &owned_by(named("data"), &owner)).await.expect(200);
    let report = cluster.restore_copies(cluster.revision()).await;
    assert!(report.message("data").ends_with("brings them back"), "{}", report.0);
}

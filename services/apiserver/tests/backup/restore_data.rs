//! A restore starts no workload without its data, and says truthfully where that is.

use super::*;

const CLAIMS: &str = "/api/v1/namespaces/web/persistentvolumeclaims";
const CLAIM: &str = "/api/v1/namespaces/web/persistentvolumeclaims/data-db-0";
const SETS: &str = "/apis/apps/v1/namespaces/web/statefulsets";
const SET: &str = "/apis/apps/v1/namespaces/web/statefulsets/db";
const NODES: &str = "/api/v1/nodes";

/// A StatefulSet whose claim had a volume on the node `a` at the revision `at`. No controller runs.
struct Database {
    cluster: Cluster,
    at: Revision,
    volume: String,
}

impl Database {
    /// The set and the PersistentVolume are gone, and the claim is terminating.
    async fn deleted() -> Self {
        let cluster = Cluster::start().await;
        let storage = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
        let mut set = deployment("db", "db");
        set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": storage}]);
        cluster.create(SETS, set).await;
        let metadata = json!({"name": "data-db-0", "annotations": {"volume.kubernetes.io/selected-node": "a"}});
        let volume = format!("pvc-{}", uid(&cluster.create(CLAIMS, json!({"metadata": metadata, "spec": storage})).await));
        cluster.merge(CLAIM, &json!({"spec": {"volumeName": volume}})).await.expect(200);
        let at = cluster.revision();
        cluster.remove(SET).await;
        cluster.delete(CLAIM).await.expect(200);
        Self { cluster, at, volume }
    }

    async fn end_pod(&self) {
        self.cluster.merge(CLAIM, &json!({"metadata": {"finalizers": null}})).await.expect(200);
        self.cluster.get(CLAIM).await.expect(404);
    }

    async fn join_node(&self, trash: &str) {
        let annotations = json!({"storage.wheelhouse.dev/directory": "/volumes", "storage.wheelhouse.dev/deleted-volumes": trash});
        self.cluster.create(NODES, json!({"metadata": {"name": "a", "annotations": annotations}})).await;
    }

    /// Previews and restores, and checks the actions of the claim and the set. Returns the preview.
    async fn restore(&self, claim: &str, set: &str) -> Report {
        let expected = [format!("{claim} PersistentVolumeClaim/data-db-0"), format!("{set} StatefulSet/db")];
        let preview = self.cluster.restore(self.at, json!({"kinds": ["pvc", "sts"], "dryRun": true})).await;
        assert_eq!(preview.lines(), expected, "{:#}", preview.0);
        let report = self.cluster.restore(self.at, json!({"kinds": ["pvc", "sts"]})).await;
        assert_eq!(report.lines(), expected, "{:#}", report.0);
        self.cluster.get(SET).await.expect(if set == "Failed" { 404 } else { 200 });
        preview
    }
}

#[tokio::test]
async fn workload_waits_until_its_terminating_claim_has_returned() {
    let db = Database::deleted().await;
    db.join_node(&db.volume).await;
    assert!(db.restore("Failed", "Failed").await.message("db").starts_with(r#"held back: the data of the claim "data-db-0" is not back"#));
    db.end_pod().await;
    assert_eq!(db.restore("Create", "Create").await.message("data-db-0"), "its data still exists on node a, and returns with the claim");
}

#[tokio::test]
async fn later_claim_of_the_same_name_fails_while_the_old_data_exists() {
    let db = Database::deleted().await;
    db.join_node(&db.volume).await;
    let mut spec = db.cluster.get(CLAIM).await.body["spec"].take();
    db.end_pod().await;
    spec["volumeName"] = "empty".into();
    db.cluster.create(CLAIMS, json!({"metadata": {"name": "data-db-0"}, "spec": spec})).await;
    assert!(db.restore("Failed", "Failed").await.message("data-db-0").contains("whose data still exists"));
}

#[tokio::test]
async fn erased_data_holds_the_workload_back_and_no_empty_volume_passes_for_it() {
    let db = Database::deleted().await;
    db.join_node("").await;
    db.end_pod().await;
    let preview = db.restore("Failed", "Failed").await;
    assert!(preview.message("db").ends_with("is gone. To start without it, pass --without-data"));
    assert_eq!(db.cluster.get(CLAIM).await.body["spec"]["volumeName"], db.volume, "no provisioner gives it an empty volume");

    let accept = async || db.cluster.restore(db.at, json!({"kinds": ["pvc", "sts"], "withoutData": true})).await;
    assert_eq!(accept().await.lines(), ["Replace PersistentVolumeClaim/data-db-0", "Create StatefulSet/db"]);
    let empty = db.cluster.get(CLAIM).await.body;
    assert!(format!("pvc-{}", uid(&empty)) != db.volume && empty["spec"]["volumeName"].is_null());
    accept().await.assert_all(&["Unchanged"]);
    assert!(db.restore("Failed", "Unchanged").await.message("data-db-0").contains("so that data is gone"));
}

#[tokio::test]
async fn data_on_a_node_that_has_stopped_reporting_is_no_success() {
    let db = Database::deleted().await;
    db.join_node(&db.volume).await;
    db.end_pod().await;
    let silent = json!({"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}});
    db.cluster.merge(&format!("{NODES}/a/status"), &silent).await.expect(200);
    assert_eq!(db.restore("Failed", "Create").await.message("data-db-0"), "its data is unknown until node a reports again");
}

#[tokio::test]
async fn claim_waits_for_its_volume_while_the_node_is_missing() {
    let db = Database::deleted().await;
    db.end_pod().await;
    assert!(db.restore("Failed", "Create").await.message("data-db-0").starts_with("its data is unknown: it was on node a"));
    let claim = db.cluster.get(CLAIM).await.expect(200);
    assert_eq!([text(&claim["spec"]["volumeName"]), &format!("pvc-{}", uid(&claim))], [db.volume.as_str(); 2]);
    db.join_node(&db.volume).await;
    db.restore("Unchanged", "Unchanged").await;
}

//! A namespace takes its objects behind aggregated APIs along.

use std::sync::Mutex;

use super::*;

const TEAM: &str = "/api/v1/namespaces/team";

#[tokio::test]
async fn a_namespace_waits_for_an_aggregated_api_and_then_empties_it() {
    for verbs in [json!(["list", "delete", "deletecollection"]), json!(["list", "delete"])] {
        let cluster = Cluster::start("namespace-controller").await;
        let stored = Arc::new(Mutex::new(vec![json!({"metadata": {"name": "db"}})]));
        let objects = Arc::clone(&stored);
        let serve = move |path: &str, body: Value| match path.strip_prefix("/apis/example.com/v1") {
            Some("") => json!({"resources": [{"name": "databases", "kind": "Database", "namespaced": true, "verbs": verbs}]}),
            Some("/namespaces/team/databases" | "/namespaces/team/databases/db") if body["kind"] == "DeleteOptions" => {
                objects.lock().unwrap().clear();
                json!({"kind": "Status", "status": "Success"})
            }
            Some("/namespaces/team/databases") => json!({"items": *objects.lock().unwrap()}),
            _ => Value::Null,
        };
        let pod = Pod::start(&cluster.api, serve).await;
        cluster.aggregate(&pod).await;
        cluster.create("/api/v1/namespaces", json!({"metadata": {"name": "team"}})).await;

        let slice = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/pod";
        let endpoints = cluster.api.get(slice).await.body["endpoints"].take();
        cluster.api.merge(slice, &json!({"endpoints": []})).await;
        cluster.api.delete(TEAM).await.expect(200);
        cluster.until(TEAM, |team| team["status"]["conditions"][0]["reason"] == "DiscoveryFailed").await;
        assert_eq!(stored.lock().unwrap().len(), 1);

        cluster.api.merge(slice, &json!({"endpoints": endpoints})).await;
        cluster.until(TEAM, |status| status["code"] == 404).await;
        assert!(stored.lock().unwrap().is_empty());
    }
}

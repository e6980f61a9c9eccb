//! The HorizontalPodAutoscaler reads and writes its target through the scale subresource.

use std::sync::mpsc;

use serde_json::{Value, json};

use crate::common::pod::Pod;
use crate::controllers::{Cluster, DATABASES, resource_list};

const CONTROLLER: &str = "horizontal-pod-autoscaler-controller";
const AUTOSCALERS: &str = "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers";

impl Cluster {
    /// Creates an autoscaler and returns the last condition of its first status.
    async fn autoscale(&self, api_version: &str, kind: &str, name: &str, min_replicas: u32) -> Value {
        let spec = json!({"minReplicas": min_replicas, "maxReplicas": 9, "scaleTargetRef": {"apiVersion": api_version, "kind": kind, "name": name}});
        self.create(AUTOSCALERS, json!({"metadata": {"name": name}, "spec": spec})).await;
        let autoscaler = self.until(&format!("{AUTOSCALERS}/{name}"), |autoscaler| autoscaler["status"]["conditions"].is_array()).await;
        autoscaler["status"]["conditions"].as_array().unwrap().last().unwrap().clone()
    }
}

#[tokio::test]
async fn a_custom_resource_is_scaled_at_the_paths_of_its_crd() {
    let cluster = Cluster::start(CONTROLLER).await;
    cluster.install_crd().await;
    for (name, selector, min_replicas, reason, instances) in [
        ("grows", "app=a", 3, "SucceededRescale", 3),
        ("over-schema-maximum", "app=b", 6, "FailedUpdateScale", 2),
        ("no-selector", "", 1, "InvalidSelector", 2),
        ("no-metrics", "app=c", 1, "FailedGetResourceMetric", 2),
    ] {
        let object = json!({"apiVersion": "example.com/v1", "kind": "Database", "metadata": {"name": name},
            "spec": {"instances": 2}, "status": {"instances": 2, "selector": selector}});
        cluster.create(DATABASES, object).await;
        let condition = cluster.autoscale("example.com/v1", "Database", name, min_replicas).await;
        assert_eq!(condition["reason"], reason, "{condition}");
        assert_eq!(cluster.api.get(&format!("{DATABASES}/{name}")).await.body["spec"], json!({"instances": instances}));
    }
}

#[tokio::test]
async fn built_in_kinds_are_scaled_whatever_version_the_reference_names() {
    let cluster = Cluster::start(CONTROLLER).await;
    let labels = json!({"app": "a"});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "i"}]}});
    for (collection, api_version, kind, selector) in [
        ("/apis/apps/v1/namespaces/default/deployments", "apps/v1beta2", "Deployment", json!({"matchLabels": labels})),
        ("/api/v1/namespaces/default/replicationcontrollers", "v1", "ReplicationController", labels.clone()),
    ] {
        let name = kind.to_lowercase();
        cluster.create(collection, json!({"metadata": {"name": name}, "spec": {"selector": selector, "template": template}})).await;
        assert_eq!(cluster.autoscale(api_version, kind, &name, 3).await["reason"], "SucceededRescale");
        let scaled = cluster.api.get(&format!("{collection}/{name}")).await.body;
        assert_eq!(scaled["spec"]["replicas"], 3);
        let owner = scaled["metadata"]["managedFields"].as_array().unwrap().iter().find(|entry| entry["subresource"] == "scale");
        assert_eq!(owner.unwrap()["manager"], "kube-controller-manager");
    }
}

#[tokio::test]
async fn a_target_without_a_scale_is_reported() {
    let cluster = Cluster::start(CONTROLLER).await;
    for (api_version, kind, name, error) in [
        ("example.com/v1", "Database", "a", r#"no matches for kind "Database" in group "example.com""#),
        ("apps/v1", "Deployment", "b", r#""b" not found"#),
        ("apps/v1", "DaemonSet", "c", "the server could not find the requested resource"),
    ] {
        let condition = cluster.autoscale(api_version, kind, name, 1).await;
        assert_eq!(condition["reason"], "FailedGetScale");
        assert!(condition["message"].as_str().unwrap().ends_with(error), "{condition}");
    }
}

#[tokio::test]
async fn a_resource_of_an_aggregated_api_is_scaled() {
    let cluster = Cluster::start(CONTROLLER).await;
    let (sender, bodies) = mpsc::channel();
    let handler = move |path: &str, body: Value| match path {
        "/apis/example.com/v1" => resource_list(),
        "/apis/example.com/v1/namespaces/default/databases/db/scale" => {
            sender.send(body).unwrap();
            json!({"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": "db", "resourceVersion": "7"}, "spec": {"replicas": 1}})
        }
        _ => Value::Null,
    };
    let pod = Pod::start(&cluster.api, handler).await;
    cluster.aggregate(&pod).await;
    assert_eq!(cluster.autoscale("example.com/v1", "Database", "db", 3).await["reason"], "SucceededRescale");
    let written = bodies.try_iter().find(Value::is_object).unwrap();
    assert_eq!(written["spec"]["replicas"], 3);
    assert_eq!(written["metadata"]["resourceVersion"], "7");
}

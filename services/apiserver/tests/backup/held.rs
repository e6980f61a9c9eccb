//! A held cluster calls no admission webhook, and nothing outside itself.

use super::common::pod::Pod;
use super::*;

const RELEASE: &str = "wheelhouse cluster release";

/// Sends creations of ConfigMaps to `pod`.
pub async fn install_webhook(api: &Harness, pod: &Pod) {
    let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]});
    let hook = json!({
        "name": "guard.example.com", "clientConfig": pod.client_config("/"), "sideEffects": "None", "admissionReviewVersions": ["v1"], "rules": [rule],
    });
    let configuration = json!({"metadata": {"name": "guard"}, "webhooks": [hook]});
    api.post("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", &configuration).await.expect(201);
}

pub fn verdict(review: &Value, allowed: bool) -> Value {
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {"uid": review["request"]["uid"], "allowed": allowed}})
}

#[tokio::test]
async fn admission_webhook_is_skipped_with_a_warning_until_the_release() {
    let cluster = Cluster::start().await;
    let pod = Pod::start(&cluster, |_, review| verdict(&review, false)).await;
    install_webhook(&cluster, &pod).await;

    cluster.server.set_held(true);
    let created = cluster.post(MAPS, &named("a")).await;
    assert!(created.headers["warning"].to_str().is_ok_and(|warning| warning.contains("guard.example.com") && warning.contains(RELEASE)));
    created.expect(201);
    cluster.server.set_held(false);
    cluster.post(MAPS, &named("b")).await.expect_error(400, "denied the request");
}

#[tokio::test]
async fn conversion_webhook_outside_the_cluster_is_refused() {
    let cluster = Cluster::start().await;
    cluster.install_widgets().await;
    cluster.create(WIDGETS, widget("w")).await;
    let outside = json!({"metadata": {"name": "outside"}, "spec": {"type": "ExternalName", "externalName": "localhost"}});
    cluster.create("/api/v1/namespaces/web/services", outside).await;
    cluster.server.set_held(true);

    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let url = format!("https://{}/convert", listener.local_addr().expect("an address"));
    let path = format!("{DEFINITIONS}/widgets.example.com");
    let first = cluster.get(&path).await.body["spec"]["versions"][0].clone();
    let second = json!({"name": "v2", "served": true, "storage": false, "schema": first["schema"]});
    for config in [json!({"url": url}), json!({"url": null, "service": {"namespace": "web", "name": "outside"}})] {
        let conversion = json!({"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": config}});
        cluster.merge(&path, &json!({"spec": {"versions": [first, second], "conversion": conversion}})).await.expect(200);
        cluster.get("/apis/example.com/v2/namespaces/web/widgets/w").await.expect_error(500, RELEASE);
    }
    cluster.get("/api/v1/namespaces/web/services/outside/proxy/").await.expect_error(503, RELEASE);
}

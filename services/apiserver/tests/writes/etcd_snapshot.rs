//! Records are exported with the keys and values that kube-apiserver stores.

use std::collections::BTreeMap;

use wheelhouse_maintenance::etcd_snapshot::Export;
use wheelhouse_objects::stored;

use super::old_records::store;
use super::*;

fn export(h: &Harness) -> BTreeMap<String, String> {
    let state = h.store.snapshot();
    let mut export = Export::new(&h.server.catalogue, &state);
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    state.range(b"", None).filter_map(|record| export.record(record)).map(|exported| (text(&exported.key), text(&exported.value))).collect()
}

fn parse(json: &str) -> Value {
    serde_json::from_str(json).unwrap()
}

#[tokio::test]
async fn objects_are_exported_as_served_under_kubernetes_keys() {
    let h = Harness::with_thing().await;
    h.post("/api/v1/nodes", &named("a")).await.expect(201);
    h.post(&format!("{CORE}/secrets"), &json!({"metadata": {"name": "a"}, "stringData": {"password": "x"}})).await.expect(201);
    let autoscaler = json!({"metadata": {"name": "a"}, "spec": {"maxReplicas": 2, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}}});
    h.post("/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers", &autoscaler).await.expect(201);
    let exported = export(&h);
    for (key, path) in [
        ("minions/a", "/api/v1/nodes/a"),
        ("secrets/default/a", "/api/v1/namespaces/default/secrets/a"),
        ("services/specs/default/kubernetes", "/api/v1/namespaces/default/services/kubernetes"),
        ("clusterroles/cluster-admin", "/apis/rbac.authorization.k8s.io/v1/clusterroles/cluster-admin"),
        ("horizontalpodautoscalers/default/a", "/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers/a"),
        (
            "apiextensions.k8s.io/customresourcedefinitions/things.example.com",
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.example.com",
        ),
        ("example.com/things/default/a", "/apis/example.com/v1/namespaces/default/things/a"),
    ] {
        let mut served = h.get(path).await.expect(200);
        served["metadata"].as_object_mut().unwrap().remove("resourceVersion");
        assert_eq!(parse(&exported[&format!("/registry/{key}")]), served, "{key}");
    }
}

#[tokio::test]
async fn only_seven_kinds_have_a_folder_other_than_their_plural() {
    let h = Harness::start().await;
    let stored = h.server.catalogue.resources().iter().filter(|resource| resource.is_stored());
    let mut special: Vec<_> = stored.filter(|r| r.etcd_prefix() != format!("/registry/{}/", r.info().plural)).map(|r| r.etcd_prefix()).collect();
    special.sort();
    let expected = [
        "apiextensions.k8s.io/customresourcedefinitions",
        "apiregistration.k8s.io/apiservices",
        "controllers",
        "ingress",
        "minions",
        "services/endpoints",
        "services/specs",
    ];
    assert_eq!(special, expected.map(|folder| format!("/registry/{folder}/")));
}

#[tokio::test]
async fn internal_records_credentials_and_unreadable_records_are_left_out() {
    let h = Harness::start().await;
    let before = export(&h);
    assert!(before.keys().all(|key| !key.starts_with("/registry/bootstrap/") && !key.starts_with("/registry/writes/")));
    let secrets = "/api/v1/namespaces/kube-system/secrets";
    h.post(secrets, &json!({"metadata": {"name": "wheelhouse-credential-a"}, "type": "wheelhouse.dev/credential"})).await.expect(201);
    h.post(secrets, &named("wheelhouse-credential-of-the-tenant")).await.expect(201);
    for key in ["ranges/servicenodeports/30001", "ranges/quotas/default", "writes/epoch", "example.com/orphans/a"] {
        store(&h, key, stored::encode(&named("a"))).await;
    }
    store(&h, "core/pods/default/a", "not JSON".into()).await;
    let added: Vec<_> = export(&h).into_keys().filter(|key| !before.contains_key(key)).collect();
    assert_eq!(added, ["/registry/secrets/kube-system/wheelhouse-credential-of-the-tenant"]);
}

#[tokio::test]
async fn old_records_keep_their_version_and_lose_invalid_values() {
    let h = Harness::with_thing().await;
    store(&h, "core/pods/default/a", stored::encode(&pod("a", "64MB"))).await;
    let older = json!({"apiVersion": "example.com/v1beta1", "metadata": {"name": "older"}});
    store(&h, "example.com/things/default/older", stored::encode_versioned(&older)).await;
    store(&h, "example.com/things/default/unversioned", stored::encode(&named("unversioned"))).await;
    let invalid = json!({"apiVersion": "example.com/v1beta1", "metadata": {"name": "invalid", "creationTimestamp": "yesterday"}});
    store(&h, "example.com/things/default/invalid", stored::encode_versioned(&invalid)).await;

    let exported = export(&h);
    assert_eq!(parse(&exported["/registry/pods/default/a"])["spec"]["containers"][0]["resources"]["limits"], json!({"cpu": "1"}));
    for (name, version) in [("older", "example.com/v1beta1"), ("unversioned", "example.com/v1"), ("invalid", "example.com/v1beta1")] {
        let json = &exported[&format!("/registry/example.com/things/default/{name}")];
        assert_eq!(parse(json), json!({"apiVersion": version, "kind": "Thing", "metadata": {"name": name}}));
        assert_eq!(json.matches("apiVersion").count(), 1, "{json}");
    }
}

//! What an account kubeconfig cannot do.

use serde_json::{Value, json};
use wheelhouse_tests::{Https, Kubectl, Request};

use super::{Account, OBJECTS, manifest, workers};

const ROUTER: &str = include_str!("../../../../tenant-api/src/kubernetes/mod.rs");

/// Every route, and what another account's GET returns for the owner's names.
const ROUTES: [(&str, u16); 14] = [
    ("/version", 200),
    ("/api", 200),
    ("/api/v1", 200),
    ("/api/v1/namespaces", 200),
    ("/api/v1/namespaces/default", 200),
    ("/apis", 200),
    ("/apis/fleet.wheelhouse.dev", 200),
    ("/apis/fleet.wheelhouse.dev/v1", 200),
    ("/apis/fleet.wheelhouse.dev/v1/{kind}", 200),
    ("/apis/fleet.wheelhouse.dev/v1/namespaces/{namespace}/{kind}", 200),
    ("/apis/fleet.wheelhouse.dev/v1/namespaces/{namespace}/{kind}/{name}", 404),
    ("/openapi/v2", 200),
    ("/openapi/v3", 200),
    ("/openapi/v3/apis/fleet.wheelhouse.dev/v1", 200),
];

#[track_caller]
fn assert_status(client: &Https, request: &Request, code: u16) {
    let answer = client.send(request);
    assert!(answer.status == code && answer.body.contains(r#""kind":"Status""#), "{request:?}: {answer:?}");
}

pub fn every_route_is_isolated(owner: &Account, stranger: &Account) {
    let served: Vec<&str> = ROUTER.split(".route(").skip(1).filter_map(|rest| rest.split('"').nth(1)).collect();
    assert_eq!(served, ROUTES.map(|(route, _)| route), "each route has a row");
    for (kind, name) in [("clusters", "shop"), ("nodegroups", "shop.workers")] {
        let requests = ROUTES.map(|(route, _)| Request::get(route.replace("{namespace}", "default").replace("{kind}", kind).replace("{name}", name)));
        for (client, status) in [(&owner.https, 200), (&owner.https.anonymous(), 401), (&owner.tenant.api(), 401)] {
            assert_eq!(client.send_all(&requests).iter().map(|answer| answer.status).collect::<Vec<_>>(), [status; ROUTES.len()]);
        }
        for ((route, status), answer) in ROUTES.iter().zip(stranger.https.send_all(&requests)) {
            assert!(answer.status == *status && (*status == 404 || !answer.body.contains("shop")), "{route}: {answer:?}");
        }
        assert_eq!(stranger.https.get(format!("{OBJECTS}/{kind}?watch=true&timeoutSeconds=1")).body, "");
        for method in ["GET", "PUT", "PATCH", "DELETE"] {
            let request = |path: String| Request::new(method, path, r#"{"metadata":{"resourceVersion":"5"}}"#);
            let path = format!("{OBJECTS}/{kind}/{name}");
            assert_status(&stranger.https, &request(path.clone()), 404);
            assert_status(&stranger.https, &request(path.replace("default", &owner.namespace)), 403);
            assert_status(&owner.https, &request(format!("{path}/status")), 404);
            assert_status(&owner.https, &request(format!("{path}%2Fstatus")), 404);
        }
    }
    stranger.send(&["create"], &workers(1)).assert_refused("not found");
    for kind in ["accountsettings", "apikeys", "tenants", "hosts", "controlplanereplicas"] {
        assert_status(&owner.https, &Request::get(format!("{OBJECTS}/{kind}")), 404);
    }
    for path in ["/api/v1/secrets", "/api/v1/namespaces/default/secrets", "/api/v1/namespaces/wheelhouse-system/secrets"] {
        assert_status(&owner.https, &Request::get(path), 404);
    }
    assert_status(&owner.https, &Request::new("DELETE", format!("{OBJECTS}/clusters"), ""), 405);
    assert_eq!(stranger.kubectl.run(&["get", "all", "-A", "-o", "name", "--as=admin", "--as-group=system:masters"]).ok(), "");
}

pub fn quotas_and_validation_apply(owner: &Account, operator: &Kubectl) {
    owner.send(&["create"], &manifest("Cluster", "one", json!({"replicas": 1}))).assert_refused("Unsupported value");
    let tenant = owner.namespace.trim_start_matches("tenant-");
    operator.run(&["patch", "tenant", tenant, "--type=merge", "-p", r#"{"spec":{"quota":{"clusters":1}}}"#]).ok();
    for command in [&["apply"][..], &["apply", "--server-side"]] {
        owner.send(command, &manifest("Cluster", "second", json!({}))).assert_refused("exceeded quota");
        owner.send(command, &workers(21)).assert_refused("exceeded quota");
    }
}

pub fn service_fields_are_protected(owner: &Account, operator: &Kubectl) {
    let stored = || {
        let cluster = operator.object(&["cluster", "shop", "-n", &owner.namespace]);
        json!([cluster["spec"], cluster["metadata"]["finalizers"], cluster["status"]["clusterID"]])
    };
    let before = stored();
    let path = format!("{OBJECTS}/clusters/shop");
    assert!(before.to_string().contains("host-") && !owner.https.get(&path).json().to_string().contains("host-"));
    for (section, field, value, code) in [
        ("spec", "members", json!([]), 400),
        ("spec", "lastReplicaID", json!(9), 400),
        ("spec", "storageQuotaBytes", json!(1_u64 << 40), 400),
        ("spec", "limits", json!({"streams": 1_000_000}), 400),
        ("spec", "issuer", json!("https://issuer.test"), 400),
        ("metadata", "annotations", json!({"fleet.wheelhouse.dev/development": "true"}), 400),
        ("metadata", "finalizers", json!(["example.test/hold"]), 403),
        ("metadata", "ownerReferences", json!([{"apiVersion": "v1", "kind": "Namespace", "name": "a", "uid": "a"}]), 403),
    ] {
        let mut object = manifest("Cluster", "shop", json!({}));
        object[section][field] = value;
        owner.send(&["apply", "--server-side", "--force-conflicts"], &object).assert_refused(field);
        assert_status(&owner.https, &Request::new("POST", format!("{OBJECTS}/clusters"), object.to_string()), code);
        assert_status(&owner.https, &Request::new("PATCH", &path, object.to_string()), code);
        object["metadata"]["resourceVersion"] = "5".into();
        assert_status(&owner.https, &Request::new("PUT", &path, object.to_string()), code);
    }
    let patch = |body: Value| Request::new("PATCH", &path, body.to_string());
    assert_status(&owner.https, &patch(json!({"metadata": {"finalizers": null}})), 403);
    owner.https.send(&patch(json!({"status": {"clusterID": "other"}}))).json();
    owner.https.send(&Request::new("DELETE", format!("{path}?dryRun=All"), "")).json();

    // A manager that owns the members removes them by leaving them out of its next apply.
    let claim = json!({
        "manager": "mine", "operation": "Apply", "apiVersion": "fleet.wheelhouse.dev/v1", "fieldsType": "FieldsV1",
        "fieldsV1": {"f:spec": {"f:members": {}}},
    });
    owner.https.send(&patch(json!({"metadata": {"managedFields": [claim]}}))).json();
    let shop = manifest("Cluster", "shop", json!({"replicas": 3}));
    owner.send(&["apply", "--server-side", "--field-manager=mine"], &shop).assert_refused("fields that the service manages");
    assert_eq!(stored(), before);
}

/// The schema repeats limits that are private to the NodeGroup kind, so this compares them with the server's behaviour.
pub fn published_limits_are_enforced(api: &Https) {
    let document = api.get("/openapi.json").json();
    for field in ["diskGiB", "maxUnavailable", "joinDeadlineSeconds", "drainTimeoutSeconds"] {
        let schema = &document["components"]["schemas"]["NodeGroupPatch"]["properties"][field];
        let [min, max] = ["minimum", "maximum"].map(|bound| schema[bound].as_i64().expect("a limit"));
        // Zero selects the default.
        let below = if min == 1 { -1 } else { min - 1 };
        let patch = |value| Request::new("PATCH", "/v1/clusters/shop/node-groups/workers", json!({field: value}).to_string());
        let statuses: Vec<u16> = api.send_all(&[below, min, max, max + 1].map(patch)).iter().map(|answer| answer.status).collect();
        assert_eq!(statuses, [422, 200, 200, 422], "{field}");
    }
}

pub fn a_burst_is_throttled_for_its_account_only(noisy: &Account, neighbour: &Account) {
    let request = Request::new("POST", format!("{OBJECTS}/clusters"), "[]");
    let mut answers = (0..50).flat_map(|_| noisy.https.send_all(&vec![request.clone(); 20]));
    let refused = answers.find(|answer| answer.status == 429).expect("the burst is throttled");
    assert!(refused.body.contains("this account") && !refused.header("retry-after").is_empty(), "{refused:?}");
    assert_status(&neighbour.https, &request, 400);
}

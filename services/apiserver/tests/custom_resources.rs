//! Kinds that a cluster defines for itself, from their definition to its end.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use common::{Harness, Options};
use serde_json::{Value, json};

const DEFINITIONS: &str = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const THINGS: &str = "/apis/k.example.com/v1/namespaces/default/things";

fn definition() -> Value {
    json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "things.k.example.com"},
        "spec": {"group": "k.example.com", "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"}, "versions": [{
            "name": "v1", "served": true, "storage": true,
            "schema": {"openAPIV3Schema": {"type": "object", "properties": {
                "spec": {"type": "object", "required": ["size"], "properties": {
                    "size": {"type": "integer", "maximum": 9.0}, "color": {"type": "string", "default": "red"}}},
                "status": {"type": "object", "properties": {"ready": {"type": "boolean"}, "size": {"type": "integer"}}},
            }}},
            "subresources": {"status": {}, "scale": {"specReplicasPath": ".spec.size", "statusReplicasPath": ".status.size"}},
            "selectableFields": [{"jsonPath": ".spec.color"}],
            "additionalPrinterColumns": [{"name": "Size", "type": "integer", "jsonPath": ".spec.size"}],
        }]},
    })
}

/// What the controllers do to a definition whose names are free.
async fn establish(h: &Harness) {
    let mut made = h.post(DEFINITIONS, &definition()).await.body;
    assert_eq!(made["status"]["storedVersions"], json!(["v1"]), "{made}");
    assert_eq!(h.get(THINGS).await.code, 404, "nothing is served before the names are accepted");
    made["status"]["acceptedNames"] = made["spec"]["names"].clone();
    made["status"]["conditions"] = json!([{"type": "NamesAccepted", "status": "True"}, {"type": "Established", "status": "True"}]);
    let put = h.put(&format!("{DEFINITIONS}/things.k.example.com/status"), &made).await;
    assert_eq!(put.code, 200, "{}", put.body);
}

fn thing(name: &str, spec: Value) -> Value {
    json!({"apiVersion": "k.example.com/v1", "kind": "Thing", "metadata": {"name": name}, "spec": spec})
}

#[tokio::test]
async fn objects_are_pruned_defaulted_and_validated() {
    let h = Harness::start().await;
    establish(&h).await;
    let made = h.post(THINGS, &thing("a", json!({"size": 2.0, "junk": 1}))).await;
    assert_eq!((made.code, &made.body["spec"]), (201, &json!({"size": 2, "color": "red"})));
    assert_eq!(made.headers["warning"], "299 - \"unknown field \\\"spec.junk\\\"\"");
    let bad = h.post(THINGS, &thing("b", json!({"size": 10}))).await;
    let expected = "Thing.k.example.com \"b\" is invalid: spec.size: Invalid value: 10: spec.size in body should be less than or equal to 9";
    assert_eq!((bad.code, bad.body["message"].as_str()), (422, Some(expected)));
    let patched = h.merge(&format!("{THINGS}/a"), &json!({"spec": {"size": 3}, "status": {"ready": true}})).await;
    assert_eq!((&patched.body["metadata"]["generation"], patched.body.get("status")), (&json!(2), None), "status has a path of its own");
    let status = h.merge(&format!("{THINGS}/a/status"), &json!({"spec": {"size": 4}, "status": {"ready": true}})).await;
    assert_eq!((&status.body["spec"]["size"], &status.body["status"]["ready"]), (&json!(3), &json!(true)));
    let strategic = Options { content_type: "application/strategic-merge-patch+json", body: b"{}", ..Options::default() };
    assert_eq!(h.call("PATCH", &format!("{THINGS}/a"), strategic).await.code, 415);
}

#[tokio::test]
async fn scale_selectors_and_tables_follow_the_definition() {
    let h = Harness::start().await;
    establish(&h).await;
    h.post(THINGS, &thing("a", json!({"size": 2}))).await;
    h.post(THINGS, &thing("b", json!({"size": 3, "color": "blue"}))).await;
    let scaled = h.merge(&format!("{THINGS}/a/scale"), &json!({"spec": {"replicas": 7}})).await;
    assert_eq!((scaled.code, &scaled.body["spec"]["replicas"]), (200, &json!(7)), "{}", scaled.body);
    assert_eq!(h.get(&format!("{THINGS}/a")).await.body["spec"]["size"], 7);
    let blue = h.get(&format!("{THINGS}?fieldSelector=spec.color%3Dblue")).await.body;
    let names: Vec<&Value> = blue["items"].as_array().unwrap().iter().map(|i| &i["metadata"]["name"]).collect();
    assert_eq!((names, &blue["items"][0]["kind"]), (vec![&json!("b")], &json!("Thing")));
    let table = Options { accept: "application/json;as=Table;v=v1;g=meta.k8s.io", ..Options::default() };
    let table = h.call("GET", THINGS, table).await.body;
    assert_eq!((&table["columnDefinitions"][1]["name"], &table["rows"][0]["cells"]), (&json!("Size"), &json!(["a", 7])));
}

#[tokio::test]
async fn discovery_and_documents_know_custom_kinds() {
    let h = Harness::start().await;
    establish(&h).await;
    let list = h.get("/apis/k.example.com/v1").await.body;
    let names: Vec<&str> = list["resources"].as_array().unwrap().iter().map(|r| r["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["things", "things/status", "things/scale"]);
    let groups = h.get("/apis").await.body;
    assert!(groups["groups"].as_array().unwrap().iter().any(|g| g["name"] == "k.example.com"));
    let index = h.get("/openapi/v3").await.body;
    let address = index["paths"]["apis/k.example.com/v1"]["serverRelativeURL"].as_str().unwrap();
    let document = h.get(address).await.body;
    let size = &document["components"]["schemas"]["com.example.k.v1.Thing"]["properties"]["spec"]["properties"]["size"];
    assert_eq!(size, &json!({"type": "integer", "maximum": 9}));
    let swagger = h.get("/openapi/v2").await.body;
    assert_eq!(&swagger["definitions"]["com.example.k.v1.Thing"]["properties"]["spec"]["properties"]["size"], size);
    assert!(swagger["paths"]["/apis/k.example.com/v1/namespaces/{namespace}/things"].is_object());
    assert!(swagger["definitions"]["io.k8s.api.core.v1.Pod"].is_object());
}

#[tokio::test]
async fn openapi_lists_the_current_selectable_fields() {
    let h = Harness::start().await;
    establish(&h).await;
    for field in ["spec.color", "spec.size"] {
        let mut versions = definition()["spec"]["versions"].take();
        versions[0]["selectableFields"][0]["jsonPath"] = json!(format!(".{field}"));
        let patched = h.merge(&format!("{DEFINITIONS}/things.k.example.com"), &json!({"spec": {"versions": versions}})).await;
        assert_eq!(patched.code, 200, "{}", patched.body);
        let v2 = h.get("/openapi/v2").await.body;
        let v3 = h.get("/openapi/v3/apis/k.example.com/v1").await.body;
        for schemas in [&v2["definitions"], &v3["components"]["schemas"]] {
            for kind in ["com.example.k.v1.Thing", "com.example.k.v1.ThingList"] {
                assert_eq!(schemas[kind]["x-kubernetes-selectable-fields"], json!([{"fieldPath": field}]), "{kind}");
            }
        }
    }
}

#[tokio::test]
async fn a_deleted_definition_waits_for_its_finalizer() {
    let h = Harness::start().await;
    establish(&h).await;
    h.post(THINGS, &thing("a", json!({"size": 2}))).await;
    let path = format!("{DEFINITIONS}/things.k.example.com");
    let going = h.delete(&path).await.body;
    assert_eq!(going["metadata"]["finalizers"], json!(["customresourcecleanup.apiextensions.k8s.io"]));
    assert_eq!(h.post(THINGS, &thing("b", json!({"size": 2}))).await.code, 403, "no new objects come");
    let apply = async |name: &str| {
        let body = thing(name, json!({"size": 2})).to_string();
        let options = Options { content_type: "application/apply-patch+yaml", body: body.as_bytes(), ..Options::default() };
        h.call("PATCH", &format!("{THINGS}/{name}?fieldManager=test"), options).await
    };
    let refusal = "things.k.example.com \"b\" is forbidden: create not allowed while custom resource definition is terminating";
    assert_eq!(apply("b").await.body["message"], refusal);
    assert_eq!(apply("a").await.code, 200, "existing objects can still be changed");
    assert_eq!(h.delete(&format!("{THINGS}/a")).await.code, 200);
    assert_eq!(h.merge(&path, &json!({"metadata": {"finalizers": null}})).await.code, 200);
    assert_eq!((h.get(&path).await.code, h.get(THINGS).await.code), (404, 404));
}

/// As upstream does, whose storage of a kind is torn down and made anew when its definition changes.
#[tokio::test]
async fn watches_end_when_their_definition_changes_or_goes() {
    let h = Harness::start().await;
    establish(&h).await;
    let path = format!("{DEFINITIONS}/things.k.example.com");
    let summary = |kind: &str| (kind.to_owned(), "a".to_owned());
    let mut events = h.watch(&format!("{THINGS}?watch=1")).await;
    h.post(THINGS, &thing("a", json!({"size": 2}))).await;
    assert_eq!(events.summary().await, summary("ADDED"));
    assert_eq!(h.merge(&path, &json!({"metadata": {"labels": {"x": "y"}}})).await.code, 200);
    h.merge(&format!("{THINGS}/a"), &json!({"spec": {"size": 3}})).await;
    assert_eq!(events.summary().await, summary("MODIFIED"), "labels of the definition end nothing");
    assert_eq!(h.merge(&path, &json!({"spec": {"names": {"shortNames": ["th"]}}})).await.code, 200);
    assert_eq!(events.next().await, None, "its names do");
    let mut events = h.watch(&format!("{THINGS}?watch=1")).await;
    assert_eq!(events.summary().await, summary("ADDED"));
    h.delete(&format!("{THINGS}/a")).await;
    h.delete(&path).await;
    assert_eq!(h.merge(&path, &json!({"metadata": {"finalizers": null}})).await.code, 200);
    assert_eq!(events.summary().await, summary("DELETED"));
    assert_eq!(events.next().await, None);
}

#[tokio::test]
async fn definitions_add_versions_to_a_builtin_group_but_replace_nothing() {
    const GROUP: &str = "rbac.authorization.k8s.io";
    let h = Harness::start().await;
    for (plural, version, code) in [("things", "v1", 404), ("roles", "v9", 404), ("others", "v1alpha9", 200)] {
        let mut definition = definition();
        definition["metadata"] = json!({"name": format!("{plural}.{GROUP}"), "annotations": {"api-approved.kubernetes.io": "unapproved"}});
        definition["spec"]["group"] = GROUP.into();
        definition["spec"]["names"]["plural"] = plural.into();
        definition["spec"]["versions"][0]["name"] = version.into();
        let created = h.post(DEFINITIONS, &definition).await.body;
        let status = json!({"status": {"acceptedNames": created["spec"]["names"], "conditions": [{"type": "Established", "status": "True"}]}});
        assert_eq!(h.merge(&format!("{DEFINITIONS}/{plural}.{GROUP}/status"), &status).await.code, 200);
        assert_eq!(h.get(&format!("/apis/{GROUP}/{version}/{plural}")).await.code, code, "{plural}");
    }
    let versions = json!(["v1", "v1alpha9"].map(|version| json!({"groupVersion": format!("{GROUP}/{version}"), "version": version})));
    assert_eq!(h.get(&format!("/apis/{GROUP}")).await.body["versions"], versions);
    let all = h.get("/apis").await.body;
    let listed: Vec<&Value> = all["groups"].as_array().unwrap().iter().filter(|g| g["name"] == GROUP).map(|g| &g["versions"]).collect();
    assert_eq!(listed, [&versions]);
}

#[tokio::test]
async fn applying_a_definition_again_writes_only_if_it_changed() {
    let h = Harness::start().await;
    let apply = async |maximum: i64| {
        let body = definition().to_string().replace("9.0", &maximum.to_string());
        let options = Options { content_type: "application/apply-patch+yaml", body: body.as_bytes(), ..Options::default() };
        h.call("PATCH", &format!("{DEFINITIONS}/things.k.example.com?fieldManager=test"), options).await.body
    };
    let created = apply(9).await;
    assert_eq!(created["metadata"]["generation"], 1);
    assert_eq!(apply(9).await, created);
    assert_eq!(apply(8).await["metadata"]["generation"], 2);
}

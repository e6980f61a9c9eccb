//! Forms of requests that kubectl does not send.

use http_body_util::BodyExt;
use serde_json::json;
use wheelhouse_schema::{protobuf, struct_catalog};

use super::{Harness, JSON, JSON_PATCH, MAPS, Options, STRATEGIC, THINGS, YAML, manifest, named, thing_version, thing_with};

#[tokio::test]
async fn export_is_refused_and_the_core_group_may_be_spelled_out() {
    let h = Harness::start().await;
    let created = h.post(MAPS, &json!({"apiVersion": "/v1", "kind": "ConfigMap", "metadata": {"name": "a"}})).await.expect(201);
    assert_eq!(created["apiVersion"], "v1");
    h.get(&format!("{MAPS}/a?export=true")).await.expect_error(400, "the export parameter");
    h.get(&format!("{MAPS}/a?export=false")).await.expect(200);
}

#[tokio::test]
async fn a_custom_resource_refuses_strategic_scaling_and_writes_across_namespaces() {
    let h = Harness::with_thing().await;
    h.raw("PATCH", &format!("{THINGS}/a/scale"), STRATEGIC, r#"{"spec": {"replicas": 1}}"#).await.expect(415);
    for (method, code) in [("GET", 200), ("POST", 404), ("DELETE", 404)] {
        h.raw(method, "/apis/example.com/v1/things", JSON, "").await.expect(code);
    }
}

#[tokio::test]
async fn decoding_errors_name_every_field() {
    let embedded = json!({"type": "object", "x-kubernetes-embedded-resource": true, "x-kubernetes-preserve-unknown-fields": true});
    let h = Harness::with_versions(json!([thing_version("v1", true, json!({"inner": embedded}))])).await;
    let mistyped = thing_with(r#"{"inner": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": 1}}}"#);
    h.raw("POST", THINGS, JSON, mistyped).await.expect_error(400, "spec.inner.metadata: Invalid value");
    let repeated = h.raw("POST", THINGS, JSON, thing_with(r#"{"x": 1, "x": 2}"#)).await;
    assert_eq!(repeated.warnings(), [r#"duplicate field "spec.x""#, r#"unknown field "spec.x""#]);
    let unknown = thing_with(r#"{"inner": {"apiVersion": "v1", "kind": "Pod", "metadata": {"x": 1}}, "x": 1}"#);
    assert_eq!(h.raw("POST", THINGS, JSON, unknown).await.warnings(), [r#"unknown field "spec.x""#, r#"unknown field "spec.inner.metadata.x""#]);
    let yaml = h.raw("POST", &format!("{MAPS}?fieldValidation=Strict"), YAML, manifest("ConfigMap", "x: 1\nx: 2")).await;
    yaml.expect_error(400, r#"key "x" already set in map, unknown field "x""#);
}

#[tokio::test]
async fn a_pattern_on_the_api_version_is_not_ratcheted() {
    let mut closed = thing_version("v2", true, json!({}));
    closed["schema"]["openAPIV3Schema"]["properties"]["apiVersion"] = json!({"type": "string", "pattern": "v1$"});
    let h = Harness::with_versions(json!([thing_version("v1", false, json!({})), closed])).await;
    h.raw("POST", THINGS, JSON, thing_with("{}")).await.expect(201);
    h.merge(&format!("{THINGS}/a"), &json!({})).await.expect(200);
    h.merge(&format!("{THINGS}/a").replace("v1", "v2"), &json!({})).await.expect_error(422, "apiVersion in body should match");
}

#[tokio::test]
async fn scaling_takes_the_count_from_a_manager_of_another_version() {
    let versions = [("v1", "old"), ("v2", "new")].map(|(name, field)| {
        let mut version = thing_version(name, name == "v1", json!({"old": {"type": "integer"}, "new": {"type": "integer"}}));
        version["subresources"] = json!({"scale": {"specReplicasPath": format!(".spec.{field}"), "statusReplicasPath": ".status.count"}});
        version
    });
    let h = Harness::with_versions(json!(versions)).await;
    h.apply(&format!("{THINGS}/a"), thing_with(r#"{"old": 1}"#)).await.expect(201);
    h.merge(&format!("{THINGS}/a/scale?fieldManager=scaler").replace("v1", "v2"), &json!({"spec": {"replicas": 2}})).await.expect(200);
    let managed = h.get(&format!("{THINGS}/a")).await.expect(200)["metadata"]["managedFields"].take();
    assert_eq!(Vec::from_iter(managed.as_array().unwrap().iter().map(|entry| &entry["manager"])), ["scaler"]);
}

#[tokio::test]
async fn scaling_leaves_a_manager_the_maps_around_the_count() {
    let h = Harness::with_thing().await;
    h.delete(&format!("{THINGS}/a")).await.expect(200);
    h.raw("POST", &format!("{THINGS}?fieldManager=first"), JSON, thing_with(r#"{"size": {"count": 1}}"#)).await.expect(201);
    h.merge(&format!("{THINGS}/a/scale?fieldManager=scaler"), &json!({"spec": {"replicas": 2}})).await.expect(200);
    let managed = h.get(&format!("{THINGS}/a")).await.expect(200)["metadata"]["managedFields"].take();
    assert_eq!([&managed[0]["manager"], &managed[1]["manager"]], ["scaler", "first"]);
    assert_eq!(managed[1]["fieldsV1"], json!({"f:spec": {".": {}, "f:size": {}}}));
}

#[tokio::test]
async fn only_the_metadata_of_a_custom_resource_is_served_in_protobuf() {
    const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
    let h = Harness::with_thing().await;
    let accept = |kind: &str| format!("{PROTOBUF};as={kind};g=meta.k8s.io;v=v1,{JSON}");
    let mut sealed = Vec::new();
    for (name, kind, pointer) in [("", "PartialObjectMetadataList", "/items/0/metadata/name"), ("/a", "PartialObjectMetadata", "/metadata/name")] {
        sealed = h.call("GET", &format!("{THINGS}{name}"), Options { accept: &accept(kind), ..Options::default() }).await.text;
        let schema = &struct_catalog().kind("meta.k8s.io", "v1", kind).unwrap().schema;
        assert_eq!(protobuf::decode(protobuf::open(&sealed).unwrap().raw, schema).unwrap().pointer(pointer), Some(&json!("a")));
    }
    let watch = h.send("GET", &format!("{THINGS}?watch=true"), Options { accept: &accept("PartialObjectMetadata"), ..Options::default() }).await;
    assert_eq!(watch.into_body().frame().await.unwrap().unwrap().into_data().unwrap(), protobuf::watch_frame("ADDED", &sealed));
    let whole = h.call("GET", THINGS, Options { accept: &format!("{PROTOBUF},{JSON}"), ..Options::default() }).await;
    assert_eq!(whole.expect(200)["kind"], "ThingList");
}

#[tokio::test]
async fn a_json_patch_may_replace_the_whole_object() {
    let h = Harness::start().await;
    let mut object = h.post(MAPS, &named("a")).await.expect(201);
    object["data"] = json!({"k": "v"});
    let [whole, empty] = [object, json!({})].map(|value| json!([{"op": "replace", "path": "", "value": value}]).to_string());
    assert_eq!(h.raw("PATCH", &format!("{MAPS}/a"), JSON_PATCH, whole).await.expect(200)["data"]["k"], "v");
    h.raw("PATCH", &format!("{MAPS}/a"), JSON_PATCH, empty).await.expect_error(400, "name must be provided");
}

#[tokio::test]
async fn an_unknown_version_of_a_built_in_group_gets_a_status() {
    let h = Harness::start().await;
    for path in ["/api/v2", "/apis/apps/v2"] {
        h.get(path).await.expect_error(404, "the server could not find the requested resource");
    }
}

#[tokio::test]
async fn another_kind_and_an_oversized_config_map_are_refused_in_kubernetes_words() {
    let h = Harness::start().await;
    for kind in ["Event", "ConfigMapList"] {
        let why = format!("converting (v1.{kind}) to (core.ConfigMap): unknown conversion");
        h.post(MAPS, &json!({"apiVersion": "v1", "kind": kind})).await.expect_error(400, &why);
    }
    let large = json!({"metadata": {"name": "a"}, "data": {"a": "x".repeat((1 << 20) + 1)}});
    h.post(MAPS, &large).await.expect_error(422, "is invalid: []: Too long");
}

#[tokio::test]
async fn defaults_add_no_unknown_fields_to_embedded_metadata() {
    let embedded = json!({"type": "object", "x-kubernetes-embedded-resource": true, "x-kubernetes-preserve-unknown-fields": true,
        "default": {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a", "unknown": "x"}}});
    let h = Harness::with_versions(json!([thing_version("v1", true, json!({"inner": embedded}))])).await;
    assert_eq!(h.raw("POST", THINGS, JSON, thing_with("{}")).await.expect(201)["spec"]["inner"]["metadata"], json!({"name": "a"}));
}

#[tokio::test]
async fn resources_that_store_nothing_obey_selectors_and_have_only_their_own_paths() {
    let h = Harness::start().await;
    for (query, count) in [("labelSelector=a", 0), ("labelSelector=!a", 3), ("fieldSelector=metadata.name%3Dscheduler", 1)] {
        assert_eq!(h.get(&format!("/api/v1/componentstatuses?{query}")).await.expect(200)["items"].as_array().unwrap().len(), count, "{query}");
    }
    for path in ["/api/v1/namespaces/default/bindings", "/apis/authentication.k8s.io/v1/tokenreviews"] {
        h.get(path).await.expect(405);
        h.get(&format!("{path}/a")).await.expect(404);
    }
}

#[tokio::test]
async fn the_alpha_form_of_statusz_has_a_warning() {
    let h = Harness::start().await;
    let status = h.call("GET", "/statusz", Options { accept: "application/json;v=v1alpha1;g=config.k8s.io;as=Statusz", ..Options::default() }).await;
    assert_eq!(status.warnings(), ["This version of the statusz endpoint is deprecated. Please use a newer version."]);
    assert_eq!(status.expect(200)["metadata"]["name"], "apiserver");
}

//! Servers behind the API.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use common::pod::Pod;
use common::{Harness, Options};
use serde_json::{Value, json};
use wheelhouse_client::Identity;

const API_SERVICES: &str = "/apis/apiregistration.k8s.io/v1/apiservices";

/// A server from before v3, which upstream describes in v3 all the same.
#[tokio::test]
async fn a_server_without_v3_is_described_there_from_v2() {
    let h = Harness::start().await;
    let pod = Pod::start(&h, |path, _| match path {
        "/openapi/v2" => {
            json!({"swagger": "2.0", "info": {"title": "old", "version": "v0"}, "paths": {"/version/": {}, "/apis/x.example.com/v1/things": {
            "get": {"produces": ["application/json"], "responses": {"200": {"schema": {"$ref": "#/definitions/Thing"}}}}}},
            "definitions": {"Thing": {"type": "object"}}})
        }
        _ => Value::Null,
    })
    .await;
    let service = json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.x.example.com"}, "spec": {
        "group": "x.example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100, "caBundle": pod.authority(),
        "service": {"namespace": "default", "name": "pod"}}});
    assert_eq!(h.post("/apis/apiregistration.k8s.io/v1/apiservices", &service).await.code, 201);
    let index = h.get("/openapi/v3").await.body;
    let address = index["paths"]["apis/x.example.com/v1"]["serverRelativeURL"].as_str().unwrap();
    let document = h.get(address).await;
    assert!(address.ends_with(document.headers["etag"].to_str().unwrap().trim_matches('"')));
    let things = &document.body["paths"]["/apis/x.example.com/v1/things"]["get"]["responses"]["200"]["content"]["application/json"]["schema"];
    assert_eq!((things, document.body["paths"].as_object().unwrap().len()), (&json!({"$ref": "#/components/schemas/Thing"}), 1));
}

#[tokio::test]
async fn their_documents_are_part_of_this_servers() {
    let h = Harness::start().await;
    let schema = json!({"type": "object", "properties": {"size": {"type": "integer"}}});
    let pod = Pod::start(&h, move |path, _| match path {
        "/openapi/v3" => json!({"paths": {
            "apis/x.example.com/v1": {"serverRelativeURL": "/openapi/v3/apis/x.example.com/v1?hash=AB"}, "version": {"serverRelativeURL": "/openapi/v3/version"}}}),
        "/openapi/v3/apis/x.example.com/v1" => json!({"openapi": "3.0.0", "components": {"schemas": {"com.example.x.v1.Thing": schema}}}),
        "/openapi/v2" => json!({"swagger": "2.0", "paths": {"/apis/x.example.com/v1/things": {"get": {}}, "/version/": {}},
            "definitions": {"com.example.x.v1.Thing": schema, "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta": {}}}),
        _ => Value::Null,
    })
    .await;
    let before = h.get("/openapi/v2").await.headers["etag"].clone();
    let service = json!({"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1.x.example.com"}, "spec": {
        "group": "x.example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100, "caBundle": pod.authority(),
        "service": {"namespace": "default", "name": "pod"}}});
    let made = h.post("/apis/apiregistration.k8s.io/v1/apiservices", &service).await;
    assert_eq!(made.code, 201, "{}", made.body);

    let index = h.get("/openapi/v3").await.body;
    let address = index["paths"]["apis/x.example.com/v1"]["serverRelativeURL"].as_str().unwrap();
    assert!(index["paths"]["apis/apps/v1"].is_object() && index["paths"].get("version").is_none(), "a server speaks for its own groups");
    assert!(h.get(address).await.body["components"]["schemas"]["com.example.x.v1.Thing"].is_object());
    let swagger = h.get("/openapi/v2").await;
    assert_ne!(swagger.headers["etag"], before);
    assert!(swagger.body["paths"]["/apis/x.example.com/v1/things"].is_object());
    assert_eq!(swagger.body["definitions"]["com.example.x.v1.Thing"]["properties"]["size"]["type"], "integer");
    assert!(
        swagger.body["definitions"]["io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"]["properties"].is_object(),
        "shared types are this server's"
    );
}

async fn register(h: &Harness, pod: &Pod, group: &str, version: &str, priority: i32) {
    let spec = json!({"group": group, "version": version, "groupPriorityMinimum": priority, "versionPriority": 100,
        "caBundle": pod.authority(), "service": {"namespace": "default", "name": "pod"}});
    h.post(API_SERVICES, &json!({"metadata": {"name": format!("{version}.{group}")}, "spec": spec})).await.expect(201);
}

async fn aggregated_groups(h: &Harness) -> Vec<Value> {
    let accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList";
    h.call("GET", "/apis", Options { accept, ..Options::default() }).await.expect(200)["items"].as_array().unwrap().clone()
}

#[tokio::test]
async fn only_the_availability_check_reaches_an_unavailable_server() {
    let h = Harness::start().await;
    let pod = Pod::start(&h, |_, _| json!({"resources": []})).await;
    register(&h, &pod, "x.io", "v1", 100).await;
    for (status, code, freshness) in [("False", 503, "Stale"), ("True", 200, "Current")] {
        let patch = json!({"status": {"conditions": [{"type": "Available", "status": status}]}});
        h.merge(&format!("{API_SERVICES}/v1.x.io/status"), &patch).await.expect(200);
        let user = Some(Identity { user: "admin".into(), groups: vec!["system:masters".into()] });
        h.call("GET", "/apis/x.io/v1", Options { user, ..Options::default() }).await.expect(code);
        let group = aggregated_groups(&h).await.into_iter().find(|group| group["metadata"]["name"] == "x.io").unwrap();
        assert_eq!(group["versions"][0]["freshness"], freshness);
        h.get("/apis/x.io/v1").await.expect(200);
    }
}

#[tokio::test]
async fn a_server_is_unavailable_before_its_first_check() {
    let h = Harness::start().await;
    let pod = Pod::start(&h, |_, _| json!({"resources": []})).await;
    register(&h, &pod, "x.io", "v1", 100).await;
    let user = Some(Identity { user: "admin".into(), groups: vec!["system:masters".into()] });
    h.call("GET", "/apis/x.io/v1", Options { user, ..Options::default() }).await.expect_error(503, "service unavailable");
}

#[tokio::test]
async fn discovery_lists_each_group_once_by_priority() {
    let h = Harness::start().await;
    let pod = Pod::start(&h, |_, _| json!({"resources": [{"name": "pods/load", "namespaced": true, "kind": "Load", "verbs": ["get"]}]})).await;
    let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    let definition = json!({"metadata": {"name": "pools.both.test"}, "spec": {
        "group": "both.test", "scope": "Cluster", "names": {"plural": "pools", "kind": "Pool"},
        "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}});
    let names = h.post(definitions, &definition).await.expect(201)["spec"]["names"].take();
    let conditions = ["NamesAccepted", "Established"].map(|kind| json!({"type": kind, "status": "True"}));
    let status = json!({"status": {"acceptedNames": names, "conditions": conditions}});
    h.merge(&format!("{definitions}/pools.both.test/status"), &status).await.expect(200);
    for (group, priority) in [("after.test", 900), ("both.test", 100), ("high.test", 1500), ("top.test", 20_000)] {
        register(&h, &pod, group, "v2", priority).await;
    }

    let (legacy, aggregated) = (h.get("/apis").await.expect(200), aggregated_groups(&h).await);
    for (groups, name) in [(legacy["groups"].as_array().unwrap(), "/name"), (&aggregated, "/metadata/name")] {
        let names = groups.iter().filter_map(|group| group.pointer(name)?.as_str()).filter(|name| name.ends_with(".test") || *name == "apps");
        assert_eq!(Vec::from_iter(names), ["top.test", "apps", "high.test", "both.test", "after.test"]);
    }
    let both = h.get("/apis/both.test").await.expect(200);
    assert_eq!([&both["preferredVersion"]["version"], &both["versions"][0]["version"], &both["versions"][1]["version"]], ["v2", "v2", "v1"]);
    let parent = &aggregated[1]["versions"][0]["resources"][0];
    assert_eq!([&parent["resource"], &parent["responseKind"]["kind"], &parent["subresources"][0]["subresource"]], ["pods", "", "load"]);
}

#[tokio::test]
async fn a_hand_written_endpoint_is_reached_only_while_a_running_pod_has_its_address() {
    let h = Harness::start().await;
    let pod = Pod::start(&h, |_, _| json!({"resources": []})).await;
    register(&h, &pod, "x.io", "v1", 100).await;
    let by_hand = json!({"endpoints": [{"addresses": ["10.244.0.9"]}]});
    h.merge("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/pod", &by_hand).await.expect(200);
    h.get("/apis/x.io/v1").await.expect_error(503, "only the addresses of running pods");

    h.post("/api/v1/namespaces/default/serviceaccounts", &json!({"metadata": {"name": "default"}})).await.expect(201);
    let object = json!({"metadata": {"name": "p"}, "spec": {"nodeName": "n", "containers": [{"name": "c", "image": "i"}]}});
    h.post("/api/v1/namespaces/default/pods", &object).await.expect(201);
    for (phase, ip, code) in [("Running", "10.244.0.8", 503), ("Running", "10.244.0.9", 200), ("Failed", "10.244.0.9", 503)] {
        let status = json!({"status": {"phase": phase, "podIP": ip, "podIPs": [{"ip": ip}]}});
        h.merge("/api/v1/namespaces/default/pods/p/status", &status).await.expect(200);
        h.get("/apis/x.io/v1").await.expect(code);
    }
}

//! The levels `Request` and `RequestResponse`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use wheelhouse_schema::{protobuf, struct_catalog};

use super::*;

const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
const SECRETS: &str = "/api/v1/namespaces/default/secrets";

async fn with_bodies() -> Cluster {
    Cluster::with_rule(json!({"level": "RequestResponse", "omitStages": ["RequestReceived"], "omitManagedFields": true})).await
}

#[tokio::test]
async fn bodies_are_json_in_any_encoding_and_lack_managed_fields() {
    let cluster = with_bodies().await;
    let jane = cluster.admin("jane");
    let binary = protobuf::encode_object(&config_map("a", "1"), &struct_catalog().kind("", "v1", "ConfigMap").unwrap().schema).unwrap();
    let yaml = b"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: b}\ndata: {key: '1'}\n".to_vec();
    for (content_type, body) in [(PROTOBUF, binary), ("application/yaml", yaml), (JSON, config_map("c", "1").to_string().into_bytes())] {
        let client = jane.with("accept", content_type);
        assert_eq!(client.send("POST", &format!("{MAPS}?fieldManager=test"), content_type, body).await.status(), 201);
        let event = cluster.event();
        for object in [&event["requestObject"], &event["responseObject"]] {
            assert_eq!([&object["kind"], &object["data"]["key"]], ["ConfigMap", "1"], "{event}");
        }
        assert!(event["responseObject"]["metadata"]["uid"].is_string());

        client.get(MAPS, 200).await;
        let list = cluster.event();
        assert_eq!(list["responseObject"]["items"][0]["metadata"]["name"], "a", "{list}");
        assert!(!format!("{event}{list}").contains("managedFields"));
    }
    jane.call("PATCH", &format!("{MAPS}/missing"), json!({"data": null}), 404).await;
    let event = cluster.event();
    assert_eq!((&event["requestObject"], &event["responseObject"]["reason"]), (&json!({"data": null}), &json!("NotFound")));
}

#[tokio::test]
async fn level_request_has_no_response_body() {
    let cluster = Cluster::with_rule(json!({"level": "Request"})).await;
    cluster.admin("jane").call("POST", MAPS, config_map("a", "1"), 201).await;
    let event = cluster.event();
    assert_eq!((&event["requestObject"], &event["responseObject"]), (&config_map("a", "1"), &Value::Null));
}

#[tokio::test]
async fn policy_that_asks_for_the_bodies_of_all_lists_gets_none_over_the_cap() {
    let cluster = with_bodies().await;
    let jane = cluster.admin("jane");
    for number in 0..4 {
        jane.call("POST", MAPS, config_map(&format!("map-{number}"), &"x".repeat(300_000)), 201).await;
    }
    assert_eq!(annotation(&cluster.event(), "omitted"), "requestObject: over 256 KiB; responseObject: over 256 KiB");
    assert_eq!(jane.get(MAPS, 200).await["items"].as_array().unwrap().len(), 4);
    // A repeated list is served from compressed pieces.
    for _ in 0..3 {
        jane.with("accept-encoding", "gzip").get(MAPS, 200).await;
    }
    let events = cluster.events();
    assert_eq!(events.iter().map(|event| annotation(event, "omitted")).collect::<Vec<_>>(), ["responseObject: over 256 KiB"; 4]);
    assert!(events.iter().all(|event| event.to_string().len() < 2000));
}

#[tokio::test]
async fn no_route_puts_a_secret_or_a_token_into_an_event() {
    let cluster = with_bodies().await;
    let (jane, one) = (cluster.admin("jane"), format!("{SECRETS}/a"));
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}, "stringData": {"password": "swordfish"}});
    jane.call("POST", SECRETS, secret.clone(), 201).await;
    let at = cluster.revision();
    jane.call("POST", MAPS, secret, 400).await;
    jane.call("PATCH", &one, json!({"stringData": {"again": "swordfish"}}), 200).await;
    // These errors quote the request.
    jane.call("PATCH", &one, json!({"metadata": {"labels": {"a": "swordfish!"}}}), 422).await;
    assert_eq!(jane.send("POST", SECRETS, JSON, b"swordfish".to_vec()).await.status(), 400);
    for path in [one.as_str(), SECRETS, "/api/v1/secrets"] {
        jane.get(path, 200).await;
        jane.with("accept", "application/json;as=Table;v=v1;g=meta.k8s.io").get(&format!("{path}?includeObject=Object"), 200).await;
    }
    jane.delete(SECRETS).await;
    jane.get(&format!("/wheelhouse/backup/export?at={at}&namespace=default"), 200).await;
    jane.get(&format!("/wheelhouse/backup/diff?from={at}"), 200).await;
    jane.call("POST", "/wheelhouse/backup/restore", json!({"at": at.to_string(), "namespace": "default", "kinds": ["secrets"]}), 200).await;

    let accounts = "/api/v1/namespaces/default/serviceaccounts";
    jane.call("POST", accounts, json!({"metadata": {"name": "robot"}}), 201).await;
    let token = jane.call("POST", &format!("{accounts}/robot/token"), json!({"spec": {}}), 201).await["status"]["token"].clone();
    jane.call("POST", "/apis/authentication.k8s.io/v1/tokenreviews", json!({"spec": {"token": token}}), 201).await;

    let events = cluster.events();
    assert_eq!(annotation(&events[0], "omitted"), "requestObject: may hold a secret; responseObject: may hold a secret");
    let log = json!(events).to_string();
    for leak in ["swordfish", STANDARD.encode("swordfish").as_str(), token.as_str().unwrap()] {
        assert!(!log.contains(leak), "{leak} is in {log}");
    }
}

#[tokio::test]
async fn admission_policy_neither_copies_a_secret_nor_forges_the_services_annotations() {
    let cluster = Cluster::start().await;
    let (jane, group) = (cluster.admin("jane"), "/apis/admissionregistration.k8s.io/v1");
    for name in ["wheelhouse.dev", "copier"] {
        let rule = json!({"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets", "configmaps"]});
        let spec = json!({"matchConstraints": {"resourceRules": [rule]}, "auditAnnotations": [{"key": "gap", "valueExpression": "'copied'"}]});
        jane.call("POST", &format!("{group}/validatingadmissionpolicies"), json!({"metadata": {"name": name}, "spec": spec}), 201).await;
        let binding = json!({"metadata": {"name": name}, "spec": {"policyName": name, "validationActions": ["Audit"]}});
        jane.call("POST", &format!("{group}/validatingadmissionpolicybindings"), binding, 201).await;
    }
    for (path, expected) in [(MAPS, "copied"), (SECRETS, "[elided]")] {
        jane.call("POST", path, json!({"metadata": {"name": "a"}}), 201).await;
        let event = cluster.event();
        assert_eq!((event["annotations"]["copier/gap"].as_str(), annotation(&event, "gap")), (Some(expected), ""));
    }
}

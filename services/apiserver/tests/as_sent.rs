//! What clients sent is what comes back to them, down to what the canonical form of an object leaves out. The values are recorded from upstream 1.36.

#![allow(clippy::unwrap_used, reason = "all of this is tests, their helpers too")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use common::{Answer, Harness, Options};
use serde_json::{Value, json};

const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
const CLASSES: &str = "/apis/resource.k8s.io/v1/deviceclasses";

fn generation(answer: &Answer) -> &Value {
    &answer.body["metadata"]["generation"]
}

/// Whether the protobuf form of an object has a text in it.
async fn shows(h: &Harness, path: &str, text: &str) -> bool {
    let answer = h.call("GET", path, Options { accept: PROTOBUF, ..Options::default() }).await;
    assert_eq!(answer.code, 200);
    answer.text.windows(text.len()).any(|part| part == text.as_bytes())
}

#[tokio::test]
async fn embedded_objects_keep_their_words_until_they_are_patched() {
    let h = Harness::start().await;
    let parameters = r#"{"z": 1, "a": 12345678901234567890123}"#;
    let class = format!(
        r#"{{"apiVersion":"resource.k8s.io/v1","kind":"DeviceClass","metadata":{{"name":"c","finalizers":["x.example.com/hold"]}},
            "spec":{{"config":[{{"opaque":{{"driver":"d.example.com","parameters":{parameters}}}}}]}}}}"#
    );
    let send = |method: &'static str, path: &'static str, body: String| {
        let h = &h;
        async move { h.call(method, path, Options { content_type: "application/json", body: body.as_bytes(), ..Options::default() }).await }
    };
    let made = send("POST", CLASSES, class.clone()).await;
    assert_eq!((made.code, generation(&made)), (201, &json!(1)), "{}", made.body);
    let path = "/apis/resource.k8s.io/v1/deviceclasses/c";
    assert!(shows(&h, path, parameters).await);

    let same = send("PUT", path, class.clone()).await;
    assert_eq!(same.body["metadata"]["resourceVersion"], made.body["metadata"]["resourceVersion"], "{}", same.body);
    let reworded = send("PUT", path, class.replace(r#""z": 1"#, r#""z":1"#)).await;
    assert_eq!(generation(&reworded), &json!(2), "other words for the same are a change");
    assert!(shows(&h, path, r#"{"z":1, "a""#).await);

    // A deletion leaves them alone, and counts as a change of its own.
    assert_eq!(generation(&h.delete(path).await), &json!(3));
    assert!(shows(&h, path, r#"{"z":1, "a""#).await);
    let patched = h.merge(path, &json!({"metadata": {"labels": {"a": "b"}}})).await;
    assert_eq!(generation(&patched), &json!(4), "a patch writes the whole object anew");
    assert!(!shows(&h, path, r#"{"z":1, "a""#).await);
}

#[tokio::test]
async fn a_refusal_tells_empty_labels_from_none() {
    let h = Harness::start().await;
    let path = "/apis/apps/v1/namespaces/default/deployments";
    let labels = |labels: Value| {
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "d"}, "spec": {"selector": {"matchLabels": {"a": "b"}},
            "template": {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "i"}]}}}})
    };
    for (sent, shown) in [(json!({}), "{}"), (Value::Null, "null"), (json!({"a": "c"}), r#"{"a":"c"}"#)] {
        let refused = h.post(path, &labels(sent)).await;
        let why = format!("Invalid value: {shown}: `selector` does not match template `labels`");
        assert_eq!((refused.code, &refused.body["details"]["causes"][0]["message"]), (422, &json!(why)));
    }
    assert_eq!(h.post(path, &labels(json!({"a": "b"}))).await.code, 201);
    let emptied = h.merge(&format!("{path}/d"), &json!({"spec": {"template": {"metadata": {"labels": {"a": null}}}}})).await;
    assert!(emptied.body["message"].as_str().unwrap().contains("Invalid value: {}"), "{}", emptied.body);
}

#[tokio::test]
async fn a_dry_run_refuses_a_taken_node_port_and_counts_on_from_a_requested_one() {
    let h = Harness::start().await;
    let path = "/api/v1/namespaces/default/services";
    let service = |name: &str, node_port: u16| {
        json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
            "spec": {"type": "NodePort", "ports": [{"name": "a", "port": 80, "nodePort": node_port}, {"name": "b", "port": 81}]}})
    };
    let dry = h.post(&format!("{path}?dryRun=All"), &service("first", 30_010)).await;
    assert_eq!(dry.body["spec"]["ports"][1]["nodePort"], 30_011, "{}", dry.body);

    h.post(path, &service("first", 30_010)).await;
    let refused = h.post(&format!("{path}?dryRun=All"), &service("second", 30_010)).await;
    assert_eq!(refused.body["details"]["causes"][0]["message"], "Invalid value: 30010: provided port is already allocated", "{}", refused.body);
}

#[tokio::test]
async fn ports_that_come_to_share_a_node_port_are_told_so() {
    let h = Harness::start().await;
    let path = "/api/v1/namespaces/default/services";
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s"},
        "spec": {"type": "NodePort", "ports": [{"name": "a", "port": 80}, {"name": "b", "port": 80}]}});
    let dry = h.post(&format!("{path}?dryRun=All"), &service).await;
    let causes = &dry.body["details"]["causes"];
    assert_eq!((&causes[0]["field"], &causes[0]["message"]), (&json!("spec.ports[1].nodePort"), &json!("Duplicate value: 32769")), "{}", dry.body);
    let refused = h.post(path, &service).await;
    let fields: Vec<&Value> = refused.body["details"]["causes"].as_array().unwrap().iter().map(|cause| &cause["field"]).collect();
    assert_eq!(fields, ["spec.ports[1].nodePort", "spec.ports[1]"]);
    assert_eq!(h.store.snapshot().range(b"/registry/ranges/", Some(b"/registry/ranges0")).count(), 0, "a refused Service holds no port");
}

#[tokio::test]
async fn cells_without_a_column_show_where_no_columns_are_named() {
    let h = Harness::start().await;
    let path = "/apis/networking.k8s.io/v1/ipaddresses";
    for address in ["10.99.1.1", "10.99.1.2"] {
        let taken = json!({"apiVersion": "networking.k8s.io/v1", "kind": "IPAddress", "metadata": {"name": address, "labels": {"l": "x"}},
            "spec": {"parentRef": {"resource": "services", "namespace": "n", "name": "s"}}});
        assert_eq!(h.post(path, &taken).await.code, 201);
    }
    let accept = "application/json;as=Table;v=v1;g=meta.k8s.io";
    let cells = |table: &Value| table["rows"][0]["cells"].as_array().unwrap().len();
    let list = h.call("GET", &format!("{path}?labelSelector=l%3Dx"), Options { accept, ..Options::default() }).await;
    assert_eq!((cells(&list.body), list.body["columnDefinitions"].as_array().unwrap().len()), (2, 2));
    let mut events = h.watch_as(&format!("{path}?watch=1&labelSelector=l%3Dx"), accept).await;
    let (first, second) = (events.next().await.unwrap(), events.next().await.unwrap());
    assert_eq!((cells(&first["object"]), cells(&second["object"])), (2, 3));
}

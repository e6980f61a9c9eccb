//! A tenant's node groups come to no more nodes than it may have, however many are made and grown at once.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[allow(dead_code, reason = "each test binary uses its part of the harness")]
use crate::common;

use common::Harness;
use serde_json::{Value, json};
use wheelhouse_apiserver::Limits;
use wheelhouse_kinds::fleet::system_registry;

const PATH: &str = "/apis/fleet.wheelhouse.dev/v1/namespaces/tenant-t/nodegroups";

fn group(name: &str, max: i64) -> Value {
    json!({"metadata": {"name": format!("c.{name}")}, "spec": {"clusterRef": "c", "instanceTypes": ["t3.micro"], "max": max}})
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_made_and_grown_at_once_do_not_exceed_it() {
    let harness = Harness::with(Limits::default(), system_registry()).await;
    for (path, object) in [
        ("/api/v1/namespaces", json!({"metadata": {"name": "tenant-t"}})),
        (
            "/apis/fleet.wheelhouse.dev/v1/tenants",
            json!({"metadata": {"name": "t"}, "spec": {"displayName": "T", "email": "t@example.com", "quota": {"nodes": 10}}}),
        ),
    ] {
        let made = harness.post(path, &object).await;
        assert_eq!(made.code, 201, "{}", made.body);
    }
    let objects: Vec<_> = (0..8).map(|n| group(&format!("g{n}"), 3)).collect();
    let answers = futures::future::join_all(objects.iter().map(|object| harness.post(PATH, object))).await;
    assert_eq!(answers.iter().filter(|answer| answer.code == 201).count(), 3, "three times three, and one node is left");
    let refused = answers.iter().find(|answer| answer.code != 201).unwrap();
    assert_eq!(refused.code, 403);
    let message = refused.body["message"].as_str().unwrap();
    assert!(message.ends_with("exceeded quota: requested nodes=3, used nodes=9, limited nodes=10"), "{message}");

    let made: Vec<&Value> = answers.iter().filter(|answer| answer.code == 201).map(|answer| &answer.body).collect();
    let grown = made.iter().map(|body| {
        let mut grown = (*body).clone();
        grown["spec"]["max"] = json!(4);
        (format!("{PATH}/{}", body["metadata"]["name"].as_str().unwrap()), grown)
    });
    let grown: Vec<_> = grown.collect();
    let answers = futures::future::join_all(grown.iter().map(|(path, object)| harness.put(path, object))).await;
    assert_eq!(answers.iter().filter(|answer| answer.code == 200).count(), 1, "{:?}", answers.iter().map(|a| &a.body).collect::<Vec<_>>());

    let largest = answers.iter().find(|answer| answer.code == 200).unwrap();
    let mut smaller = largest.body.clone();
    smaller["spec"]["max"] = json!(1);
    let path = format!("{PATH}/{}", smaller["metadata"]["name"].as_str().unwrap());
    assert_eq!(harness.put(&path, &smaller).await.code, 200);
    assert_eq!(harness.post(PATH, &group("last", 4)).await.code, 403);
    assert_eq!(harness.post(PATH, &group("last", 3)).await.code, 201);
}

//! Watches that share their work: each must still get exactly its own events.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use http_body_util::BodyExt;
use wheelhouse_apiserver::body::Body;
use wheelhouse_base::{ManualClock, Timestamp};
use wheelhouse_schema::Minor;

use super::*;

fn placed(name: &str, node: &str, tier: &str) -> Value {
    let mut pod = pod(name, "1Mi");
    pod["spec"]["nodeName"] = node.into();
    pod["metadata"]["labels"] = json!({"tier": tier});
    pod
}

#[tokio::test]
async fn watches_with_different_selectors_each_get_their_own_events() {
    let h = Harness::for_pods().await;
    h.post(PODS, &placed("old", "n1", "web")).await.expect(201);
    let cases = [
        ("fieldSelector=spec.nodeName%3Dn1", "ADDED old, ADDED a, MODIFIED old, MODIFIED a"),
        ("fieldSelector=spec.nodeName%3Dn2", "ADDED b, MODIFIED b"),
        ("labelSelector=tier%3Dweb", "ADDED old, ADDED b, DELETED old, ADDED a, DELETED b"),
        ("labelSelector=tier%3Ddb&fieldSelector=spec.nodeName%21%3Dn2", "ADDED a, ADDED old, DELETED a"),
    ];
    let mut watches = Vec::new();
    for (selector, _) in cases {
        watches.push(h.watch(&format!("{PODS}?watch=1&{selector}")).await);
    }
    h.post(PODS, &placed("a", "n1", "db")).await.expect(201);
    h.post(PODS, &placed("b", "n2", "web")).await.expect(201);
    for (name, tier) in [("old", "db"), ("a", "web"), ("b", "db")] {
        h.merge(&format!("{PODS}/{name}"), &json!({"metadata": {"labels": {"tier": tier}}})).await.expect(200);
    }
    for (watch, (selector, expected)) in watches.iter_mut().zip(cases) {
        for event in expected.split(", ") {
            let (kind, name) = watch.summary().await;
            assert_eq!(format!("{kind} {name}"), event, "{selector}");
        }
    }
}

#[tokio::test]
async fn table_watches_get_current_ages_their_own_objects_and_the_columns_once() {
    let clock = Arc::new(ManualClock::at(Timestamp::from_secs(1_800_000_000)));
    let h = Harness::at(Minor::UNRECORDED, clock.clone()).await;
    let mut watches = Vec::new();
    for object in ["Metadata", "None", "Metadata"] {
        let path = format!("{MAPS}?watch=1&fieldSelector=metadata.name%3Da&includeObject={object}");
        watches.push((object, h.watch_as(&path, "application/json;as=Table;g=meta.k8s.io;v=v1").await));
    }
    clock.advance(Duration::from_secs(60));
    for age in 0..3 {
        h.apply(&format!("{MAPS}/a"), manifest("ConfigMap", &format!("data: {{k: v{age}}}"))).await;
        for (object, watch) in &mut watches {
            let table = watch.next().await.unwrap()["object"].take();
            assert_eq!(table["rows"][0]["cells"], json!(["a", 1, format!("{age}s")]));
            assert_eq!((table["columnDefinitions"].is_array(), table["rows"][0]["object"].is_null()), (age == 0, *object == "None"));
        }
        clock.advance(Duration::from_secs(1));
    }
}

#[tokio::test]
async fn events_that_are_ready_together_arrive_in_order_in_few_frames() {
    let h = Harness::start().await;
    let start = h.post(MAPS, &named("start")).await.expect(201);
    let path = format!("{MAPS}?watch=1&resourceVersion={}", start["metadata"]["resourceVersion"].as_str().unwrap());
    let mut body = h.send("GET", &path, Options::default()).await.into_body();
    // More than the store keeps at hand, and one object that is too large to be copied.
    let names: Vec<String> = (0..400).map(|n| format!("m{n}")).collect();
    for name in &names {
        let text = "x".repeat(if name == "m200" { 100_000 } else { 300 });
        h.post(MAPS, &json!({"metadata": {"name": name}, "data": {"text": text}})).await.expect(201);
    }
    let (mut seen, mut frames) = (Vec::new(), 0);
    while seen.len() < names.len() {
        let frame = body.frame().await.unwrap().unwrap().into_data().unwrap();
        let events = serde_json::Deserializer::from_slice(&frame).into_iter::<Value>();
        seen.extend(events.map(|event| event.unwrap()["object"]["metadata"]["name"].as_str().unwrap().to_owned()));
        frames += 1;
    }
    assert_eq!(seen, names);
    assert!(frames < 12, "{frames} frames");
    drop(body);
    assert_eq!(h.server.transit().used(), 0);
}

#[tokio::test(start_paused = true)]
async fn many_busy_watches_pause_between_deliveries_unless_they_are_in_process() {
    let h = memory_budget::cluster().await;
    let start = h.post(MAPS, &named("start")).await.expect(201);
    let path = format!("{MAPS}?watch=1&resourceVersion={}", start["metadata"]["resourceVersion"].as_str().unwrap());
    let mut bodies = vec![h.send("GET", &path, Options::default()).await.into_body()];
    for _ in 0..20 {
        bodies.push(h.anonymous(&path).await.into_body());
    }
    let at_once = |body: &mut Body| tokio::task::unconstrained(body.frame()).now_or_never();
    for round in 0..8 {
        assert!(bodies.iter_mut().all(|body| at_once(body).is_none()));
        let created = h.post(MAPS, &named(&format!("m{round}"))).await.expect(201);
        let frames: Vec<_> = bodies.iter_mut().map(at_once).collect();
        assert_eq!((frames[0].is_some(), frames[20].is_some()), (true, round < 5), "round {round}");
        for (body, frame) in bodies.iter_mut().zip(frames) {
            let frame = match frame {
                Some(frame) => frame,
                None => body.frame().await,
            };
            let event: Value = serde_json::from_slice(&frame.unwrap().unwrap().into_data().unwrap()).unwrap();
            assert_eq!(event["object"], created);
        }
    }
}

//! The annotations that tell where a slow request spent its time.

use wheelhouse_base::ManualClock;
use wheelhouse_meta::duration::GoDuration;

use super::*;
use crate::common::Harness;
use crate::common::pod::Pod;
use crate::webhooks::{allowed, configure, hook, map};

/// The names of an event's latency annotations, each of which must be a positive duration.
fn layers(event: &Value) -> Vec<&str> {
    let mut names = Vec::new();
    for (key, value) in event["annotations"].as_object().unwrap() {
        if let Some(name) = key.strip_prefix("apiserver.latency.k8s.io/") {
            assert!(GoDuration::parse(value.as_str().unwrap()).unwrap().0 > 0, "{key}: {value}");
            names.push(name);
        }
    }
    names.sort_unstable();
    names
}

#[tokio::test]
async fn only_requests_over_500_ms_name_the_layers_that_they_reached() {
    let clock = Arc::new(ManualClock::at(SystemClock.now().plus(Duration::from_secs(600))));
    let cluster = Cluster::with_clock(clock.clone()).await;
    let h = Harness { server: Arc::clone(&cluster.server), store: cluster.store.clone() };
    let pod = Pod::start(&h, move |_, review| {
        clock.advance(Duration::from_millis(500));
        allowed(&review, None)
    })
    .await;
    let (jane, hooks) = (cluster.admin("jane"), json!([hook(&pod, "slow", json!({}))]));

    configure(&h, "MutatingWebhookConfiguration", hooks.clone()).await;
    jane.call("POST", MAPS, map("a"), 201).await;
    assert!(layers(&cluster.event()).is_empty());

    configure(&h, "ValidatingWebhookConfiguration", hooks).await;
    jane.call("POST", MAPS, map("b"), 201).await;
    let event = cluster.event();
    assert_eq!(layers(&event), ["apf-queue-wait", "authentication", "authorization", "etcd", "mutating-webhook", "total", "validating-webhook"]);
    assert_eq!(event["annotations"]["apiserver.latency.k8s.io/total"], "1s");

    jane.with("impersonate-user", "joe").with("impersonate-group", "system:masters").call("POST", MAPS, map("c"), 201).await;
    assert!(layers(&cluster.event()).contains(&"impersonation"));
}

//! Row `pods`: workers create pods, and a watch sees the scheduler bind each to one of 300 nodes.
//!
//! The nodes are only objects, so no pod starts. Latency is the time from sending the POST to the event that shows the binding.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::{StreamExt, TryStreamExt};
use serde::Deserialize;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::time::api_time;

use super::client::{Client, Format};
use super::fixtures::{Fixture, WORKERS};
use super::meter::{Meter, Reading, Work};
use super::objects;
use super::stream::{Watch, current_version};
use crate::load;

const NODES: u64 = 300;
/// Both sides get the same number of pods, because the work of a scheduler depends on how full the nodes are.
const PODS_PER_SECOND: u64 = 600;
/// The nodes have room for 33,000.
const MAX_PODS: u64 = 30_000;
/// If no pod is bound for this long, the rest never will be.
const BIND_TIMEOUT: Duration = Duration::from_secs(60);

pub async fn measure(client: &Client, meter: &Meter, fixture: &'static Fixture, time: Duration) -> Result<Reading> {
    let count = (PODS_PER_SECOND * time.as_secs()).min(MAX_PODS);
    load::all(WORKERS, NODES, |number| add_node(client, number)).await.context("failed to create the nodes")?;
    let from = current_version(client, &fixture.collection()).await?;
    let path = format!("{}?watch=true&fieldSelector=spec.nodeName%21%3D", fixture.collection());
    let mut watch = Watch::start(client, 0, &path, &from, Format::Json).await?;
    // One pod shows that the scheduler has started and knows the nodes.
    client.post(0, &fixture.collection(), (fixture.body)(count)).await?;
    bindings(&mut watch, count..count + 1).await?;

    let client = client.clone();
    // Spawned, so that it runs on the thread that drives the connections.
    meter.measure(async { tokio::spawn(run(client, fixture, watch, count)).await? }).await
}

async fn add_node(client: &Client, number: u64) -> Result<()> {
    client.post(number as usize, "/api/v1/nodes", objects::node(number, &api_time(SystemClock.now()).0.to_string())).await?;
    // Admission taints a new node as not ready, and the peer has no controller that removes the taint.
    client.merge_patch(number as usize, &format!("/api/v1/nodes/{}", objects::name(number)), r#"{"spec":{"taints":null}}"#.to_owned()).await
}

async fn run(client: Client, fixture: &'static Fixture, mut watch: Watch, count: u64) -> Result<Work> {
    let started = Instant::now();
    let create = |number: u64| {
        let client = client.clone();
        async move {
            let sent = Instant::now();
            client.post(number as usize, &fixture.collection(), (fixture.body)(number)).await?;
            anyhow::Ok((number, sent))
        }
    };
    let creates = futures::stream::iter(0..count).map(create).buffer_unordered(WORKERS).try_collect::<Vec<_>>();
    let (sent, bound) = tokio::try_join!(creates, bindings(&mut watch, 0..count))?;
    let latencies = sent.into_iter().map(|(number, sent)| bound[number as usize] - sent).collect();
    Ok(Work { operations: count, elapsed: started.elapsed(), latencies, ..Work::default() })
}

/// Waits until the pods with these numbers are bound, and returns when each was first seen bound.
async fn bindings(watch: &mut Watch, numbers: std::ops::Range<u64>) -> Result<Vec<Instant>> {
    let mut bound = vec![None; numbers.clone().count()];
    let mut missing = bound.len();
    while missing > 0 {
        let next = watch.receive(|event| {
            if let Some(number) = bound_pod(event).filter(|number| numbers.contains(number)) {
                bound[(number - numbers.start) as usize].get_or_insert_with(|| {
                    missing -= 1;
                    Instant::now()
                });
            }
        });
        tokio::time::timeout(BIND_TIMEOUT, next).await.with_context(|| format!("{missing} pods were not bound"))??;
    }
    Ok(bound.into_iter().flatten().collect())
}

/// The number of an event's pod, if it has a node.
fn bound_pod(event: &[u8]) -> Option<u64> {
    #[derive(Deserialize)]
    struct Event {
        object: Pod,
    }
    #[derive(Deserialize)]
    struct Pod {
        metadata: Metadata,
        spec: Spec,
    }
    #[derive(Deserialize)]
    struct Metadata {
        name: String,
    }
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Spec {
        node_name: String,
    }
    let pod = serde_json::from_slice::<Event>(event).ok()?.object;
    pod.metadata.name.strip_prefix("m-").filter(|_| !pod.spec.node_name.is_empty())?.parse().ok()
}

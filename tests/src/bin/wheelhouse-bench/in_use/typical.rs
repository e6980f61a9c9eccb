//! What a typical cluster has beside its operators: nodes, pods, Helm's releases and a day's history.

use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_tests::hollow::{Hollow, Invitation};

use super::catalog::CHOSEN;
use super::{deploy, operators};
use crate::account::Account;
use crate::backup::random_text;
use crate::load;

const NODES: usize = 10;
const DEPLOYMENTS: u64 = 30;
const REPLICAS: u64 = 10;
const BOUND_TIMEOUT: Duration = Duration::from_secs(120);

const RELEASES: u64 = 20;
const REVISIONS_OF_RELEASE: u64 = 3;
/// Helm stores gzip in base64, so a release does not compress beyond that.
const RELEASE_BYTES: usize = 40_000;

/// The most revisions that a history keeps, unless it reaches its size first. Five leases make them in eleven hours.
const HISTORY: u32 = 100_000;

/// Renewals between two checks whether the history is full.
const AGEING_STEP: u32 = 4000;

/// The leases that fill the history. With only the operators' five, that would take minutes for each cluster.
const AGEING_LEASES: usize = 8 * CHOSEN;

/// A replica packs this many revisions in a pass. The passes are 20 s apart, and take about a second with 50 clusters.
const PACKED_IN_PASS: u32 = 2048;
const PACKING_PASS: Duration = Duration::from_secs(21);

/// A replica skips up to this many passes after a burst.
const SKIPPED_PASSES: u32 = 4;

/// Fills a cluster. Its nodes live until the result is dropped.
pub async fn fill(account: &Account, name: &str, client: &Client) -> Result<Hollow> {
    let nodes = Hollow::join(&Invitation::parse(&account.join_command(name).await?)?, NODES).await?;
    load::all(4, DEPLOYMENTS, |number| deploy(client, number, REPLICAS)).await?;
    let pods = tokio::time::timeout(BOUND_TIMEOUT, bound_pods(client)).await.context("waiting for the pods to be bound")??;
    load::all(4, pods.len() as u64, |number| report_running(client, &pods[number as usize], number)).await?;
    load::all(4, RELEASES * REVISIONS_OF_RELEASE, |number| release(client, number / REVISIONS_OF_RELEASE, number % REVISIONS_OF_RELEASE + 1)).await?;
    Ok(nodes)
}

/// Renews leases without pauses, until the history holds nothing else. Returns how long the replicas need to pack it: they keep up with a
/// trickle, but not with this.
pub async fn age(client: &Client) -> Result<Duration> {
    // Without pages, because a page would keep its revision readable.
    const NAMESPACES: &str = "/api/v1/namespaces";
    let before: Value = client.read(NAMESPACES).await?;
    let revision = before["metadata"]["resourceVersion"].as_str().context("the list has no resourceVersion")?;
    let at_start = format!("{NAMESPACES}?resourceVersion={revision}&resourceVersionMatch=Exact");
    let renewals = async |operator| {
        for _ in 0..AGEING_STEP as usize / AGEING_LEASES {
            operators::renew(client, operator).await?;
        }
        anyhow::Ok(())
    };
    let mut written = 0;
    while written < HISTORY {
        futures::future::try_join_all((0..AGEING_LEASES).map(renewals)).await?;
        written += AGEING_STEP;
        match client.read::<Value>(&at_start).await {
            Err(error) if error.is_gone() => break,
            kept => drop(kept?),
        }
    }
    Ok(PACKING_PASS * (written.div_ceil(PACKED_IN_PASS) + SKIPPED_PASSES))
}

async fn bound_pods(client: &Client) -> Result<Vec<Value>> {
    let bound = ListOptions { field_selector: "spec.nodeName!=".to_owned(), ..ListOptions::default() };
    loop {
        let pods: Vec<Value> = client.api("", "v1", "pods", "default").items(&bound).await?;
        if pods.len() as u64 == DEPLOYMENTS * REPLICAS {
            return Ok(pods);
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

async fn report_running(client: &Client, pod: &Value, number: u64) -> Result<()> {
    let (now, address) = (&pod["metadata"]["creationTimestamp"], format!("10.244.{}.{}", number / 250, number % 250 + 2));
    let conditions = ["PodReadyToStartContainers", "Initialized", "ContainersReady", "Ready"]
        .map(|condition| json!({"type": condition, "status": "True", "lastTransitionTime": now}));
    let running = |container: &Value| {
        let id = format!("{:032x}{:032x}", rand::random::<u128>(), rand::random::<u128>());
        json!({
            "name": container["name"], "image": container["image"], "imageID": format!("sha256:{id}"), "containerID": format!("containerd://{id}"),
            "ready": true, "started": true, "restartCount": 0, "state": {"running": {"startedAt": now}},
        })
    };
    let containers: Vec<_> = pod["spec"]["containers"].as_array().into_iter().flatten().map(running).collect();
    let status =
        json!({"status": {"phase": "Running", "startTime": now, "podIP": address, "conditions": conditions, "containerStatuses": containers}});
    let name = pod["metadata"]["name"].as_str().unwrap_or_default();
    client.api("", "v1", "pods", "default").patch::<Value>(name, "status", PatchKind::Strategic, "", &status).await?;
    Ok(())
}

async fn release(client: &Client, release: u64, revision: u64) -> Result<()> {
    let labels = json!({"owner": "helm", "name": format!("release-{release}"), "version": revision.to_string()});
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "type": "helm.sh/release.v1",
        "metadata": {"name": format!("sh.helm.release.v1.release-{release}.v{revision}"), "labels": labels},
        "data": {"release": STANDARD.encode(random_text(RELEASE_BYTES))},
    });
    client.api("", "v1", "secrets", "default").create::<Value>(&secret).await?;
    Ok(())
}

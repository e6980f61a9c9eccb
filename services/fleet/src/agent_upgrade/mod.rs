//! Upgrades the agents of one cluster in waves. It runs at that cluster's leader.
//!
//! A wave is stored before its nodes are asked, so the next leader continues with it. A failure
//! is stored too, so deleting the failed Node does not pass the build on to the next.
//!
//! It polls the few nodes of a wave. As a reconciler it would need the controllers to restart for
//! each order.

pub mod outdated;
mod waves;

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use tokio::sync::watch;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ClientError, Identity, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_tenant_types::agent_offer::WindowOrder;
use wheelhouse_tenant_types::agent_protocol::{AgentNode, Order, PROGRESS_KEY, PROGRESS_NAME, REQUEST_ANNOTATION};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const RETRY: Duration = Duration::from_secs(5);
const NODES_PER_PAGE: u32 = 250;

/// Carries out the orders in `settings`. `client` returns an in-process client of the cluster.
pub async fn run(client: impl Fn() -> Client, mut settings: watch::Receiver<ClusterSettings>) {
    loop {
        let order = Order::of(&settings.borrow_and_update());
        let of_window = WindowOrder::of(&settings.borrow()).map(Box::new);
        // Boxed, so that a cluster without an order does not hold its state.
        let work = futures::future::OptionFuture::from(order.map(|order| Box::pin(carry_out(client(), order, of_window))));
        let changed = tokio::select! {
            _ = work => settings.changed().await,
            changed = settings.changed() => changed,
        };
        if changed.is_err() {
            return;
        }
    }
}

async fn carry_out(client: Client, order: Order, of_window: Option<Box<WindowOrder>>) {
    let client = client.identity(Identity::loopback()).user_agent("wheelhouse-agent-upgrade");
    while SystemClock.now().as_secs() < order.expires {
        match poll(&client, &order, of_window.as_deref()).await {
            Ok(true) => return,
            Ok(false) => tokio::time::sleep(POLL_INTERVAL).await,
            Err(error) => {
                tracing::info!(order = order.id, %error, "failed to advance an upgrade of agents; retrying");
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// Returns whether the order is finished.
async fn poll(client: &Client, order: &Order, of_window: Option<&WindowOrder>) -> Result<bool, ClientError> {
    let maps = client.api("", "v1", "configmaps", "kube-system");
    let nodes = client.api("", "v1", "nodes", "");
    let stored: Option<ConfigMap> = maps.find(PROGRESS_NAME).await?;
    let progress = order.progress(stored.as_ref());
    if progress.finished {
        return Ok(true);
    }
    let now = SystemClock.now().as_secs();
    let mut wave: Vec<AgentNode> = Vec::new();
    for name in &progress.wave {
        wave.extend(nodes.find::<AgentNode>(name).await?);
    }
    if waves::is_running(&progress, &wave, now) {
        for node in &wave {
            if let Some(request) = waves::missing_request(order, &progress, node) {
                let patch = json!({"metadata": {"annotations": {REQUEST_ANNOTATION: json!(request).to_string()}}});
                nodes.patch::<Value>(&node.name, "", PatchKind::Merge, "", &patch).await?;
            }
        }
        return Ok(false);
    }
    let mut all: Vec<AgentNode> = nodes.items(&ListOptions { limit: NODES_PER_PAGE, ..ListOptions::default() }).await?;
    all.retain(|node| progress.wave.contains(&node.name) || !of_window.is_some_and(|order| order.spares(node)));
    let next = json!(waves::next(order, &progress, &all, now)).to_string();
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": PROGRESS_NAME}, "data": {PROGRESS_KEY: next}});
    if stored.is_some() {
        maps.update::<Value>(PROGRESS_NAME, "", &map).await?;
    } else {
        maps.create::<Value>(&map).await?;
    }
    Ok(false)
}

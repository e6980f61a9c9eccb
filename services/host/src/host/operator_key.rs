//! Applies a rotation of the operator key, which the fleet orders in an annotation of this host's Host (`wheelhouse_fleet::rotation::operator`).
//!
//! Only the key that encrypts is on disk. The other one is needed for the system cluster's Secrets and for joins, and comes with the order.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::Value;
use tokio::sync::watch;
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{ListOptions, PatchKind};
use wheelhouse_fleet::rotation::operator::Order;
use wheelhouse_kinds::fleet::{GROUP, VERSION, annotations};
use wheelhouse_pki::{KeyPair, Stage};
use wheelhouse_runtime::Stop;

use crate::host::Host;

/// The longest pause while the system cluster does not respond.
const RETRY: Duration = Duration::from_secs(1);

/// Runs until stopped. Every heartbeat changes the Host, so a failure is retried.
pub async fn follow(host: Arc<Host>, mut stop: Stop) {
    let (sender, mut objects) = watch::channel(None);
    let narrow = ListOptions { field_selector: format!("metadata.name={}", host.file.name), ..ListOptions::default() };
    let changed = move |hosts: &Objects<Value>| drop(sender.send_replace(hosts.values().next().cloned()));
    let watching = keep(host.system.clone(), Resource { group: GROUP, version: VERSION, plural: "hosts" }, narrow, RETRY, changed);
    let applying = async {
        while objects.changed().await.is_ok() {
            let Some(object) = objects.borrow_and_update().clone() else { continue };
            if let Err(error) = apply(&host, &object).await {
                tracing::error!(error = format!("{error:#}"), "failed to apply the rotation of the operator key; retrying");
            }
        }
    };
    stop.or(async { tokio::join!(watching, applying) }).await;
}

async fn apply(host: &Host, object: &Value) -> anyhow::Result<()> {
    let (key, order) = (&host.keys.operator, Order::of(object));
    match &order {
        None => key.set(key.get().without_fallback()),
        Some(order) => {
            let KeyPair { old, new } = order.handover.open(&key.get()).context("this host has an outdated operator key")?;
            // A host that joined with the new key keeps it.
            if order.stage == Stage::Active || key.get().as_bytes() == new.as_bytes() {
                host.directory.install_operator_key(&new)?;
                key.set(new.with_fallback(&old));
            } else {
                key.set(old.with_fallback(&new));
            }
        }
    }
    let receipt = order.as_ref().map(Order::receipt);
    if annotations::OPERATOR_KEY_APPLIED.text(object) != receipt.as_deref() {
        let patch = annotations::OPERATOR_KEY_APPLIED.patch(receipt.as_deref());
        host.system.api(GROUP, VERSION, "hosts", "").patch::<Value>(host.file.name.as_str(), "", PatchKind::Merge, "wheelhouse-host", &patch).await?;
    }
    Ok(())
}

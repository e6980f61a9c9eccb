//! Destroys what remains of deleted clusters once they can no longer be undeleted. Runs at the system cluster's leader.

use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use serde_json::Value;
use wheelhouse_base::{Clock, ClusterId, SystemClock, Timestamp};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_fleet::cluster::custody::{DELETED_AT_LABEL, Owner};
use wheelhouse_fleet::names::CLUSTER_LABEL;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::cluster::backup::{DeletedCluster, UNDELETE_WINDOW};
use wheelhouse_kinds::plan::DeleteOptions;

use super::Backups;

const FIRST_PASS: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_secs(3600);

/// Between the end of the window and the purge, so that an undelete at its last moment still finds everything.
const GRACE: Duration = Duration::from_secs(2 * 3600);

/// Runs until it is dropped.
pub async fn run(backups: Option<&Backups>, system: Client) {
    let Some(backups) = backups else { return std::future::pending().await };
    tokio::time::sleep(FIRST_PASS).await;
    loop {
        if let Err(error) = pass(backups, &system, SystemClock.now()).await {
            tracing::warn!(error = format!("{error:#}"), "failed to purge deleted clusters; retrying");
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn pass(backups: &Backups, system: &Client, now: Timestamp) -> anyhow::Result<()> {
    let secrets = system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
    let list: Value = secrets.list(&ListOptions { label_selector: DELETED_AT_LABEL.to_owned(), ..ListOptions::default() }).await?;
    for item in list["items"].as_array().into_iter().flatten() {
        let secret = Secret { metadata: serde_json::from_value(item["metadata"].clone())?, ..Secret::default() };
        let cluster = item["metadata"]["labels"][CLUSTER_LABEL].as_str().and_then(|id| id.parse::<ClusterId>().ok());
        let (Some(cluster), Some(Owner { namespace, deleted_at: Some(deleted_at), .. })) = (cluster, Owner::of(&secret)) else { continue };
        let age = now.since(deleted_at);
        if age < UNDELETE_WINDOW || !backups.bucket.confirms(now).await? {
            continue;
        }
        match system.api("", "v1", "configmaps", &namespace).delete(&DeletedCluster::config_map_name(&cluster), &DeleteOptions::default()).await {
            Err(error) if !error.is_not_found() => return Err(error.into()),
            _ => {}
        }
        if age >= UNDELETE_WINDOW + GRACE {
            backups.bucket.claim(&backups.service).await?;
            backups.bucket.purge(&cluster).await?;
            let options = DeleteOptions { uid: secret.metadata.uid.clone(), ..DeleteOptions::default() };
            secrets.delete(secret.metadata.name.as_deref().unwrap_or_default(), &options).await?;
            tracing::info!(%cluster, "destroyed the keys and the archive of a deleted cluster");
        }
    }
    Ok(())
}

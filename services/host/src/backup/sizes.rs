//! Measures each cluster's backups for its account's meter. Runs at the system cluster's leader, so idle and suspended clusters stay asleep.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::meter::ARCHIVED_GIB_ANNOTATION;
use wheelhouse_kinds::fleet::{Cluster, GROUP, VERSION};

use super::Backups;

/// Lets the work of a new leader pass first. The last measurements count until then.
const FIRST_PASS: Duration = Duration::from_secs(10 * 60);
const INTERVAL: Duration = Duration::from_secs(3600);

/// Runs until it is dropped.
pub(super) async fn run(backups: &Backups, system: &Client) {
    tokio::time::sleep(FIRST_PASS).await;
    loop {
        if let Err(error) = pass(backups, system).await {
            tracing::warn!(error = format!("{error:#}"), "failed to measure the clusters' backups; retrying");
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

/// One cluster's failure does not keep the others from being measured.
async fn pass(backups: &Backups, system: &Client) -> anyhow::Result<()> {
    let clusters: Vec<Cluster> = system.api(GROUP, VERSION, "clusters", "").items(&ListOptions::default()).await?;
    let mut result = Ok(());
    for cluster in clusters.iter().filter(|cluster| !cluster.is_system() && !cluster.is_deleting()) {
        result = result.and(measure(backups, system, cluster).await);
    }
    result
}

async fn measure(backups: &Backups, system: &Client, cluster: &Cluster) -> anyhow::Result<()> {
    let gib = backups.bucket.archived_bytes(&cluster.cluster_id()).await? >> 30;
    let gib = (gib > 0).then(|| gib.to_string());
    if cluster.annotation(ARCHIVED_GIB_ANNOTATION) != gib.as_deref() {
        let patch = json!({"metadata": {"uid": cluster.uid(), "annotations": {ARCHIVED_GIB_ANNOTATION: gib}}});
        system.api(GROUP, VERSION, "clusters", cluster.namespace()).patch::<Value>(cluster.name(), "", PatchKind::Merge, "", &patch).await?;
    }
    Ok(())
}

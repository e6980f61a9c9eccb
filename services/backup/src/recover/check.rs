//! `check-archive`: proves that a recovery would work, with the copies of volumes, and probes the bucket. It changes no backup.
//!
//! The system cluster's archived state says which clusters should be there, so a cluster that the bucket lacks altogether fails too.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::future::BoxFuture;
use wheelhouse_archive::{Archive, Bucket, Feature, RecoveryKey, Selection};
use wheelhouse_base::{Clock, ClusterId, Moment, SystemClock};
use wheelhouse_fleet::cluster::archiving;
use wheelhouse_kinds::fleet::Cluster;

use super::{open_existing, open_system, read_key, system_state};
use crate::escrow::Escrowed;
use crate::flags::ArchiveSource;
use crate::volumes;

/// A running service uploads its hosts' heartbeats every six minutes.
const STALE_AFTER: Duration = Duration::from_secs(15 * 60);

pub fn check(flags: &ArchiveSource) -> BoxFuture<'_, anyhow::Result<()>> {
    Box::pin(check_all(flags))
}

async fn check_all(flags: &ArchiveSource) -> anyhow::Result<()> {
    let (bucket, key) = (open_existing(&flags.archive)?, read_key(&flags.key)?);
    let system = open_system(&bucket, &flags.archive, &key).await?;
    let mut clusters: BTreeMap<ClusterId, Option<Cluster>> = bucket.clusters().await?.into_iter().map(|id| (id, None)).collect();
    let mut deleted = Vec::new();
    // If this fails, so does the system cluster's own line below.
    let archive = Archive::new(bucket.clone(), ClusterId::system(), &system.bundle.archive_keys());
    if let Ok(past) = archive.recall(Moment::Latest, &Selection::default()).await {
        if let Some(warning) = staleness(SystemClock.now().since(past.point.time)) {
            eprintln!("warning: {warning}");
        }
        // A cluster without the condition has never served.
        let expected =
            system_state::clusters(&past.state)?.into_iter().filter(|cluster| archiving::condition(cluster).is_some() && !cluster.is_deleting());
        clusters.extend(expected.map(|cluster| (cluster.cluster_id(), Some(cluster))));
        deleted = system_state::offers(&past.state);
    }
    for (.., offer) in deleted.iter().filter(|(.., offer)| !clusters.contains_key(&offer.id)) {
        eprintln!("warning: the deleted cluster {} ({}) is not in the archive, and cannot be undeleted", offer.name, offer.id);
    }
    let mut failures = 0;
    for (id, cluster) in &clusters {
        match check_cluster(&bucket, &key, id, cluster.as_ref()).await {
            Ok(summary) => println!("{id}: ok, {summary}"),
            Err(error) => {
                failures += 1;
                let name = cluster.as_ref().map(|cluster| format!("{}/{}: ", cluster.namespace(), cluster.name())).unwrap_or_default();
                println!("{id}: FAILED, {name}{error:#}");
            }
        }
    }
    // Credentials that only read are enough for the check.
    let probed = bucket.probe().await.inspect_err(|error| eprintln!("note: cannot probe the bucket's features, which needs write access: {error}"));
    let mut lacking = Vec::new();
    for feature in probed.unwrap_or_default() {
        // Versions are harmless with a lifecycle rule, which the probe cannot see.
        if feature == Feature::Erasure {
            eprintln!("note: {}", feature.warning());
        } else {
            println!("bucket: FAILED, {}", feature.warning());
            lacking.push(feature.name());
        }
    }
    ensure!(failures == 0, "{failures} clusters cannot be recovered");
    ensure!(lacking.is_empty(), "the bucket lacks these features: {}", lacking.join(", "));
    Ok(())
}

async fn check_cluster(bucket: &Bucket, key: &RecoveryKey, id: &ClusterId, cluster: Option<&Cluster>) -> anyhow::Result<String> {
    let opened = bucket.open_escrow(id, key).await?;
    let escrowed = Escrowed::newest(&opened)?.context("it is not in the archive")?;
    if opened.others > 0 {
        eprintln!("warning: cluster {id} has {} key files that are damaged or sealed for another recovery key", opened.others);
    }
    let archive = Archive::new(bucket.clone(), id.clone(), &escrowed.bundle.archive_keys());
    let past = archive.recall(Moment::Latest, &Selection::default()).await?;
    // The system cluster's own condition is archived only once it is out of date.
    if let Some(failure) = cluster.filter(|_| !id.is_system()).and_then(archiving::failure) {
        anyhow::bail!("its state as of {} can be read, but the service reports: {failure}", past.point);
    }
    let copies = volumes::verify(&archive, id, &past.state).await?;
    for copy in &copies.unknown {
        eprintln!("warning: a claim of cluster {id} waits for the copy {copy}, which is not among that cluster's");
    }
    ensure!(copies.incomplete.is_empty(), "{}", copies.incomplete.join("; "));
    let copies = if copies.whole > 0 { format!(", whole copies of volumes: {}", copies.whole) } else { String::new() };
    Ok(format!("{}/{}, {} records as of {}{copies}", escrowed.cluster_ref.namespace, escrowed.cluster_ref.name, past.state.len(), past.point))
}

fn staleness(age: Duration) -> Option<String> {
    (age > STALE_AFTER).then(|| format!("the last upload was {} minutes ago; the service is stopped, or archives elsewhere", age.as_secs() / 60))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn archive_is_stale_only_after_more_than_two_uploads_of_heartbeats() {
        assert_eq!(staleness(Duration::from_secs(12 * 60)), None);
        assert!(staleness(Duration::from_secs(16 * 60)).unwrap().starts_with("the last upload was 16 minutes ago"));
    }
}

//! For `check-archive`: whether the bucket has the copies that a cluster would need after the loss of its nodes.

use wheelhouse_archive::Archive;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_kinds::core::persistentvolume::copies::CopyId;
use wheelhouse_mvcc::Snapshot;

use super::expiry::check;
use super::inventory::CheckError;
use super::retention::Needs;

/// What the check of one cluster has found.
#[derive(Default)]
pub(crate) struct Verified {
    pub whole: usize,
    pub incomplete: Vec<String>,
    /// Copies that claims name, and of which the cluster's folder has nothing. A tenant can write any name into a claim.
    pub unknown: Vec<CopyId>,
}

/// Checks each volume's newest copy, and the copies that claims wait for. `state` is the cluster's latest in the archive.
pub(crate) async fn verify(archive: &Archive, cluster: &ClusterId, state: &Snapshot) -> anyhow::Result<Verified> {
    let (needs, mut verified) = (Needs::of(state, true, Timestamp::default()), Verified::default());
    let mut copies = Vec::new();
    if needs.sources.is_empty() && needs.volumes.iter().all(|volume| volume.copies.last.is_none()) {
        return Ok(verified);
    }
    let listed = archive.repositories().await?;
    for volume in &needs.volumes {
        let Some(last) = volume.copies.last.as_ref().map(|copy| &copy.id).filter(|id| id.cluster == *cluster) else { continue };
        // The archived state may be older than the newest copy, and name one that has given way since.
        let own = listed.iter().filter(|listing| listing.volume == volume.name);
        let all = own.flat_map(|listing| listing.copies().map(|number| CopyId::new(cluster.clone(), &volume.name, listing.created, number)));
        let newest = all.filter(|id| id.number > last.number).max_by_key(|id| id.number).unwrap_or_else(|| last.clone());
        copies.push((format!("the newest copy of claim {}/{}", volume.namespace, volume.claim), newest));
    }
    for id in needs.sources.ids() {
        if listed.iter().any(|listing| listing.volume == id.volume && listing.created == id.repository) {
            copies.push((format!("the copy {id}, which a claim waits for,"), id.clone()));
        } else {
            verified.unknown.push(id.clone());
        }
    }
    for (name, id) in copies {
        match check(archive, &id).await {
            Ok(()) => verified.whole += 1,
            Err(CheckError::Incomplete(cause)) => verified.incomplete.push(format!("{name} is incomplete: {cause}")),
            Err(CheckError::Bucket(error)) => return Err(error.into()),
        }
    }
    Ok(verified)
}

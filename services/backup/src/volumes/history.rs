//! Finds a whole copy by its name, and lists the copies of a claim.

use std::cmp::Reverse;
use std::time::Duration;

use async_trait::async_trait;
use futures::{StreamExt, TryStreamExt, stream};
use wheelhouse_archive::{Archive, ArchiveError, RepositoryListing};
use wheelhouse_kinds::core::persistentvolume::copies::{CopyId, VolumeCopy};
use wheelhouse_kinds::fleet::cluster::settings::table::VOLUME_BACKUPS;
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_maintenance::volume_copies::Copies;

use super::{Manifest, VolumeBackups, manifest_name};
use crate::past::for_tenant;

/// Each takes a request to the bucket. This is more than a week of hourly copies, and a restore's moment selects older ones.
const MAX_LISTED: usize = 200;
const CONCURRENT_READS: usize = 8;

/// A manifest in the bucket: its number, and its repository's volume and second of creation.
type Place = (i64, String, i64);

#[async_trait]
impl Copies for VolumeBackups {
    fn interval(&self) -> Option<Duration> {
        self.settings.borrow().read(&VOLUME_BACKUPS)
    }

    async fn find(&self, id: &CopyId) -> Result<(VolumeCopy, String), RecallError> {
        let (repository, manifest) = self.locate(id, self.cloned_at()).await?;
        manifest.check(&repository).await?;
        let Manifest { copy, namespace, claim, .. } = manifest;
        Ok((copy, format!("{namespace}/{claim}")))
    }

    async fn of_claim(&self, namespace: &str, claim: &str) -> Result<Vec<VolumeCopy>, RecallError> {
        let Some(archive) = &self.archive else { return Ok(Vec::new()) };
        let listed = archive.repositories().await.map_err(for_tenant)?;
        // A repository is of one volume, so its newest copy says whose it is.
        let newest = listed.iter().filter_map(|listing| places(listing).max()).collect();
        let own = read(archive, newest, namespace, claim).await.map_err(for_tenant)?;
        let is_own = |listing: &&RepositoryListing| own.iter().any(|copy| copy.id.volume == listing.volume && copy.id.repository == listing.created);
        let mut all: Vec<Place> = listed.iter().filter(is_own).flat_map(places).collect();
        all.sort_by_key(|(number, ..)| Reverse(*number));
        all.truncate(MAX_LISTED);
        read(archive, all, namespace, claim).await.map_err(for_tenant)
    }
}

fn places(listing: &RepositoryListing) -> impl Iterator<Item = Place> {
    listing.copies().map(|number| (number, listing.volume.clone(), listing.created))
}

/// The claim's copies among `places`, in their order. A damaged manifest hides only its own copy.
async fn read(archive: &Archive, places: Vec<Place>, namespace: &str, claim: &str) -> Result<Vec<VolumeCopy>, ArchiveError> {
    let one = |(number, volume, created): Place| async move {
        match Manifest::read(&archive.repository(&volume, created), &manifest_name(number)).await {
            Err(error) if error.is_corrupt() => Ok(None),
            read => read.map(|found| found.filter(|found| found.namespace == namespace && found.claim == claim).map(|found| found.copy)),
        }
    };
    let copies: Vec<Option<VolumeCopy>> = stream::iter(places).map(one).buffered(CONCURRENT_READS).try_collect::<Vec<_>>().await?;
    Ok(copies.into_iter().flatten().collect())
}

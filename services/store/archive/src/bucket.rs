//! The bucket as a whole: whose it is, the clusters' escrowed keys, and its clock.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use tokio::sync::OnceCell;
use wheelhouse_base::{ClusterId, Timestamp};
use zeroize::Zeroizing;

use crate::envelope::fingerprint;
use crate::objects::{Objects, OpenError, Remote};
use crate::{ArchiveError, RecoveryKey, RecoveryPublicKey};

/// The 1 is the format of the layout.
const ROOT: &str = "wheelhouse/1";

/// Nothing is deleted while the host's and the bucket's clocks differ by more.
const MAX_CLOCK_DIFFERENCE: Duration = Duration::from_secs(5 * 60);

/// Requests that one operation has in flight.
pub(crate) const AT_ONCE: usize = 8;

/// Cheap to clone.
#[derive(Clone)]
pub struct Bucket {
    pub(crate) objects: Arc<dyn Objects>,
    claimed: Arc<OnceCell<()>>,
}

impl Bucket {
    pub fn new(objects: Arc<dyn Objects>) -> Self {
        Self { objects, claimed: Arc::default() }
    }

    /// Opens `s3://…`, `gs://…`, `az://…` or a folder, without a request. Must be called inside a tokio runtime, which then runs all requests.
    pub fn open(location: &str) -> Result<Self, OpenError> {
        Ok(Self::new(Arc::new(Remote::open(location)?)))
    }

    /// Marks the bucket as `service`'s, or fails if it is another one's: every service has a cluster named `system`.
    pub async fn claim(&self, service: &str) -> Result<(), ArchiveError> {
        let name = format!("{ROOT}/service");
        let claim = || async {
            match self.objects.get(&name).await? {
                Some(owner) if owner.trim_ascii() == service.as_bytes() => Ok(()),
                Some(_) => Err(ArchiveError::ForeignBucket),
                None => self.objects.put(&name, format!("{service}\n").into()).await,
            }
        };
        self.claimed.get_or_try_init(claim).await.copied()
    }

    /// Stores `secrets` for the recovery key, unless they are the newest that the bucket has for that key.
    pub async fn escrow(&self, cluster: &ClusterId, recipient: &RecoveryPublicKey, secrets: &[u8], now: Timestamp) -> Result<(), ArchiveError> {
        let suffix = format!("-{:016x}", u64::from_be_bytes(fingerprint(&[recipient.to_string().as_bytes(), secrets])));
        let newest = self.escrows(cluster).await?.pop();
        if newest.as_ref().is_some_and(|name| name.ends_with(&suffix)) {
            return Ok(());
        }
        // The new name must sort last even if an earlier host's clock was ahead.
        let previous = newest.and_then(|name| name.rsplit_once('/')?.1.split_once('-')?.0.parse::<i64>().ok());
        let name = format!("{}/{:020}{suffix}", keys_folder(cluster), now.as_micros().max(previous.unwrap_or(0).saturating_add(1)));
        let sealed = recipient.seal(&name, secrets).map_err(|error| ArchiveError::Bucket(error.into()))?;
        self.objects.put(&name, sealed.into()).await
    }

    /// The newest secrets of a cluster. `None` if they are not in the bucket.
    pub async fn open_escrow(&self, cluster: &ClusterId, key: &RecoveryKey) -> Result<Option<Zeroizing<Vec<u8>>>, ArchiveError> {
        let Some(name) = self.escrows(cluster).await?.pop() else { return Ok(None) };
        let sealed = self.objects.get(&name).await?.unwrap_or_default();
        key.open(&name, &sealed).map(Some).ok_or_else(|| ArchiveError::damaged(&name, "does not open with this recovery key"))
    }

    /// The clusters whose keys are here.
    pub async fn clusters(&self) -> Result<BTreeSet<ClusterId>, ArchiveError> {
        let keys = self.objects.list(&format!("{ROOT}/keys")).await?;
        Ok(keys.iter().filter_map(|object| object.name.rsplit('/').nth(1)?.parse().ok()).collect())
    }

    /// Deletes everything of a cluster. The keys go first, so that an interrupted purge leaves nothing that a recovery would adopt.
    pub async fn purge(&self, cluster: &ClusterId) -> Result<(), ArchiveError> {
        for folder in [keys_folder(cluster), cluster_folder(cluster)] {
            self.delete_all(self.objects.list(&folder).await?.into_iter().map(|object| object.name).collect()).await?;
        }
        Ok(())
    }

    /// Whether the bucket's clock confirms `now`. A host whose clock jumps ahead must not find everything expired.
    pub async fn confirms(&self, now: Timestamp) -> Result<bool, ArchiveError> {
        let folder = format!("{ROOT}/clock");
        self.objects.put(&format!("{folder}/probe"), "".into()).await?;
        let probes = self.objects.list(&folder).await?;
        let agrees = probes.iter().any(|probe| now.since(probe.written).max(probe.written.since(now)) <= MAX_CLOCK_DIFFERENCE);
        if !agrees {
            tracing::warn!("the host's and the bucket's clocks differ by over 5 minutes; deleting no backups");
        }
        Ok(agrees)
    }

    pub(crate) async fn delete_all(&self, names: Vec<String>) -> Result<(), ArchiveError> {
        stream::iter(names).map(|name| async move { self.objects.delete(&name).await }).buffer_unordered(AT_ONCE).try_collect().await
    }

    /// Oldest first.
    async fn escrows(&self, cluster: &ClusterId) -> Result<Vec<String>, ArchiveError> {
        let names = self.objects.list(&keys_folder(cluster)).await?.into_iter().map(|object| object.name);
        Ok(names.collect::<BTreeSet<_>>().into_iter().collect())
    }
}

fn keys_folder(cluster: &ClusterId) -> String {
    format!("{ROOT}/keys/{cluster}")
}

pub(crate) fn cluster_folder(cluster: &ClusterId) -> String {
    format!("{ROOT}/cluster/{cluster}")
}

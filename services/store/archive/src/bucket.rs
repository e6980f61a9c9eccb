//! The bucket as a whole: whose it is, its clusters, and its clock.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout_at};
use wheelhouse_base::{ClusterId, Revision, Timestamp};

use crate::canary::Canary;
use crate::clock_jump::ClockJump;
use crate::counted::{Counted, Requests};
use crate::objects::{Objects, OpenError, Remote};
use crate::repositories::{volumes_folder, volumes_marker};
use crate::{ArchiveError, Catalog, Uplink};

/// The 1 is the format of the layout.
pub(crate) const ROOT: &str = "wheelhouse/1";

/// Holds a folder for each audit log. A cluster's is named by its ID.
pub const AUDIT_FOLDER: &str = "wheelhouse/1/audit";

const CONDITIONAL: &str = "wheelhouse/1/conditional";

const SEQUENCE_FLOOR: &str = "wheelhouse/1/sequence-floor";

/// Nothing is deleted while the host's and the bucket's clocks differ by more.
const MAX_CLOCK_DIFFERENCE: Duration = Duration::from_secs(5 * 60);

/// A confirmed time also vouches for times this close to it. Some stores allow only one write a
/// second to a name, and a pass over all logs or clusters asks for each.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(60);

/// Requests that one operation has in flight.
pub(crate) const AT_ONCE: usize = 8;

/// Cheap to clone.
#[derive(Clone)]
pub struct Bucket {
    pub(crate) objects: Arc<dyn Objects>,
    pub(crate) canary: Arc<Canary>,
    pub(crate) uplink: Uplink,
    pub(crate) requests: Arc<Requests>,
    /// The store has refused to create an object twice.
    is_conditional: Arc<AtomicBool>,
    /// The last time that the bucket's clock confirmed.
    confirmed: Arc<Mutex<Option<Timestamp>>>,
    /// Only a folder has one.
    clock_jump: Option<Arc<ClockJump>>,
}

impl Bucket {
    pub fn new(objects: Arc<dyn Objects>) -> Self {
        let requests = Arc::default();
        Self {
            objects: Arc::new(Counted { objects, requests: Arc::clone(&requests) }),
            canary: Arc::default(),
            uplink: Uplink::default(),
            requests,
            is_conditional: Arc::default(),
            confirmed: Arc::default(),
            clock_jump: None,
        }
    }

    /// Takes turns with other buckets in uploading whole states.
    #[must_use]
    pub fn sharing(self, uplink: Uplink) -> Self {
        Self { uplink, ..self }
    }

    pub fn objects(&self) -> &Arc<dyn Objects> {
        &self.objects
    }

    /// [`Objects::create`], in a store that passes [`Self::supports_conditions`].
    pub async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        if !self.supports_conditions().await? {
            return Err(ArchiveError::Unconditional);
        }
        self.objects.create(name, body).await
    }

    /// Tests whether the store refuses to create an object twice. Older versions of MinIO, for example, overwrite it.
    pub async fn supports_conditions(&self) -> Result<bool, ArchiveError> {
        if self.is_conditional.load(Ordering::Relaxed) {
            return Ok(true);
        }
        for _ in 0..2 {
            match self.objects.create(CONDITIONAL, "\n".into()).await {
                Ok(true) => {}
                Ok(false) => {
                    self.is_conditional.store(true, Ordering::Relaxed);
                    return Ok(true);
                }
                // A folder that permits no write at all fails like one without hard links.
                Err(ArchiveError::Unconditional) => return self.objects.put(CONDITIONAL, "\n".into()).await.map(|()| false),
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }

    /// Waits for `transfer` however long it takes, but gives up if the bucket does not answer within `limit`.
    pub(crate) async fn while_answering<T>(&self, limit: Duration, transfer: impl Future<Output = T>) -> Option<T> {
        let silence = async {
            loop {
                let deadline = Instant::now() + limit;
                sleep(limit / 4).await;
                // A write, because a folder on a hung disk still serves reads from its cache. A refusal is an answer too.
                if timeout_at(deadline, self.objects.create(CONDITIONAL, "\n".into())).await.is_err() {
                    break;
                }
            }
        };
        tokio::select! {
            biased;
            done = transfer => Some(done),
            () = silence => None,
        }
    }

    /// Opens `s3://…`, `gs://…`, `az://…` or a folder, without a request. Must be called inside a tokio runtime, which then runs all requests.
    pub fn open(location: &str) -> Result<Self, OpenError> {
        Ok(Self::at(location, Remote::open(location)?))
    }

    /// Like [`Self::open`], with `variables` in place of the environment's `AWS_` variables, and on top of its `AZURE_` ones.
    pub fn open_with(location: &str, variables: Vec<(String, String)>) -> Result<Self, OpenError> {
        Ok(Self::at(location, Remote::open_with(location, variables)?))
    }

    /// Like [`Self::open`], but neither touches nor creates a folder. Requests fail until it exists.
    pub fn open_existing(location: &str) -> Result<Self, OpenError> {
        Ok(Self::at(location, Remote::open_existing(location)?))
    }

    /// Like [`Self::open`] if it `may_create` a folder, and else like [`Self::open_existing`]. The host remembers in `data_dir` that a folder is on
    /// a mount, and requests fail while that is missing.
    pub fn open_on_host(location: &str, data_dir: &std::path::Path, may_create: bool) -> Result<Self, OpenError> {
        Ok(Self::at(location, Remote::open_on_host(location, data_dir, may_create)?))
    }

    fn at(location: &str, objects: Remote) -> Self {
        let is_folder = location.starts_with("file:") || !location.contains("://");
        Self { clock_jump: is_folder.then(Arc::default), ..Self::new(Arc::new(objects)) }
    }

    /// Marks the bucket as `service`'s, or fails if it is another one's: every service has a cluster named `system`.
    pub async fn claim(&self, service: &str) -> Result<(), ArchiveError> {
        match self.owner().await? {
            Some(owner) if owner == service => Ok(()),
            Some(_) => Err(ArchiveError::ForeignBucket),
            None => self.transfer_to(service).await,
        }
    }

    /// Marks the bucket as `service`'s, also if it is another one's.
    pub async fn transfer_to(&self, service: &str) -> Result<(), ArchiveError> {
        self.objects.put(&format!("{ROOT}/service"), format!("{service}\n").into()).await
    }

    /// The service that has claimed the bucket.
    pub async fn owner(&self) -> Result<Option<String>, ArchiveError> {
        let owner = self.objects.get(&format!("{ROOT}/service")).await?;
        Ok(owner.map(|owner| String::from_utf8_lossy(owner.trim_ascii()).into_owned()))
    }

    /// No audit log may continue below this sequence. It is 0 until [`Self::raise_sequence_floor`].
    pub async fn sequence_floor(&self) -> Result<u64, ArchiveError> {
        let body = self.objects.get(SEQUENCE_FLOOR).await?.unwrap_or_default();
        Ok(String::from_utf8_lossy(body.trim_ascii()).parse().unwrap_or(0))
    }

    /// Notes that the audit logs may have gone further in another copy of the bucket. No log gains
    /// an event per microsecond, so the time is above all their sequences.
    pub async fn raise_sequence_floor(&self, now: Timestamp) -> Result<(), ArchiveError> {
        let floor = self.sequence_floor().await?.max(now.as_micros().cast_unsigned());
        self.objects.put(SEQUENCE_FLOOR, format!("{floor}\n").into()).await
    }

    /// The revision at which the newest group of `cluster` was founded. An earlier group must not write to the cluster's archive.
    pub async fn founding(&self, cluster: &ClusterId) -> Result<Revision, ArchiveError> {
        let folder = cluster_folder(cluster);
        Ok(Catalog::of_listing(&folder, &self.objects.list(&folder).await?).founding())
    }

    /// The size of a cluster's backups, with the copies of its volumes.
    pub async fn archived_bytes(&self, cluster: &ClusterId) -> Result<u64, ArchiveError> {
        let (mut listed, marker) = (self.objects.list(&cluster_folder(cluster)).await?, volumes_marker(cluster));
        if listed.iter().any(|object| object.name == marker) {
            listed.extend(self.objects.list(&volumes_folder(cluster)).await?);
        }
        Ok(listed.iter().map(|object| object.bytes).sum())
    }

    /// The clusters whose keys are here.
    pub async fn clusters(&self) -> Result<BTreeSet<ClusterId>, ArchiveError> {
        let keys = self.objects.list(&format!("{ROOT}/keys")).await?;
        Ok(keys.iter().filter_map(|object| object.name.rsplit('/').nth(1)?.parse().ok()).collect())
    }

    /// Whether [`Self::clusters`] has `cluster`, without listing the others.
    pub async fn has_keys(&self, cluster: &ClusterId) -> Result<bool, ArchiveError> {
        Ok(!self.objects.list(&keys_folder(cluster)).await?.is_empty())
    }

    /// Deletes everything of a cluster. The keys go first, so that an interrupted purge leaves nothing that a recovery would adopt.
    pub async fn purge(&self, cluster: &ClusterId) -> Result<(), ArchiveError> {
        for folder in [keys_folder(cluster), cluster_folder(cluster), volumes_folder(cluster), format!("{AUDIT_FOLDER}/{cluster}")] {
            self.delete_all(self.objects.list(&folder).await?.into_iter().map(|object| object.name).collect()).await?;
        }
        Ok(())
    }

    /// Whether the bucket's clock confirms `now`. A host whose clock jumps ahead must not find everything expired.
    pub async fn confirms(&self, now: Timestamp) -> Result<bool, ArchiveError> {
        if self.confirmed.lock().is_some_and(|confirmed| now.since(confirmed).max(confirmed.since(now)) <= CONFIRMED_WITHIN) {
            return Ok(true);
        }
        let folder = format!("{ROOT}/clock");
        if let Some(jump) = &self.clock_jump {
            let last_probe = self.objects.list(&folder).await?.iter().map(|probe| probe.written).max();
            if last_probe.is_some_and(|last| !jump.is_trusted(last, now)) {
                tracing::warn!("the service was off or the clock has skipped ahead; deleting no backups for an hour");
                return Ok(false);
            }
        }
        self.objects.put(&format!("{folder}/probe"), "".into()).await?;
        let probes = self.objects.list(&folder).await?;
        let agrees = probes.iter().any(|probe| now.since(probe.written).max(probe.written.since(now)) <= MAX_CLOCK_DIFFERENCE);
        if !agrees {
            tracing::warn!("the host's and the bucket's clocks differ by over 5 minutes; deleting no backups");
        }
        *self.confirmed.lock() = agrees.then_some(now);
        Ok(agrees)
    }

    pub async fn delete_all(&self, names: Vec<String>) -> Result<(), ArchiveError> {
        stream::iter(names).map(|name| async move { self.objects.delete(&name).await }).buffer_unordered(AT_ONCE).try_collect().await
    }
}

pub(crate) fn keys_folder(cluster: &ClusterId) -> String {
    format!("{ROOT}/keys/{cluster}")
}

pub(crate) fn cluster_folder(cluster: &ClusterId) -> String {
    format!("{ROOT}/cluster/{cluster}")
}

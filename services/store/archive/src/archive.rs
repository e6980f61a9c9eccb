//! One cluster's folder in the bucket: its objects, encrypted, and whole states written into it.

use std::sync::Arc;

use bytes::Bytes;
use wheelhouse_base::{ClusterId, Timestamp};
use wheelhouse_mvcc::Snapshot;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_runtime::cpu::{CpuPool, CpuShare};

use crate::base_upload::BaseUpload;
use crate::bucket::cluster_folder;
use crate::codec::Digest;
use crate::envelope::Envelope;
use crate::names::{Name, RunId};
use crate::{ArchiveError, Bucket, Catalog};

/// Small enough that reading one namespace skips most of a base, large enough that a gigabyte takes few requests.
const PART_BYTES: usize = 4 << 20;

/// Labels the archive's work in the metrics of CPU slots.
const CPU_REASON: &str = "archive";

/// Cheap to clone.
#[derive(Clone)]
pub struct Archive {
    pub(crate) bucket: Bucket,
    pub(crate) cluster: ClusterId,
    pub(crate) metrics: Metrics,
    pub(crate) envelope: Arc<Envelope>,
    cpu: CpuShare,
}

impl Archive {
    /// `keys` are the cluster's archive keys; the first one encrypts.
    pub fn new(bucket: Bucket, cluster: ClusterId, keys: &[[u8; 32]]) -> Self {
        let metrics = Metrics::default();
        Self { bucket, cluster, cpu: CpuPool::default().share(metrics.clone()), metrics, envelope: Arc::new(Envelope::new(keys)) }
    }

    /// Computes in a cluster's CPU slots, and counts in its metrics.
    #[must_use]
    pub fn charged_to(self, cpu: CpuShare, metrics: Metrics) -> Self {
        Self { cpu, metrics, ..self }
    }

    /// Another cluster's archive in the same bucket, read at this one's expense.
    #[must_use]
    pub fn of_other(&self, cluster: ClusterId, keys: &[[u8; 32]]) -> Self {
        Self { cluster, envelope: Arc::new(Envelope::new(keys)), ..self.clone() }
    }

    pub fn catalog(&self) -> BoxFuture<'_, Result<Catalog, ArchiveError>> {
        Box::pin(async move {
            let folder = cluster_folder(&self.cluster);
            let listed = self.bucket.objects.list(&folder).await?;
            Ok(self.compute(|| Catalog::of_listing(&folder, &listed)).await)
        })
    }

    /// Stores a state as a run of its own.
    pub fn save<'a>(&'a self, state: &'a Snapshot, time: Timestamp) -> BoxFuture<'a, Result<(), ArchiveError>> {
        Box::pin(async move { BaseUpload::new(RunId { founded: 0, random: rand::random() }, state.clone(), time).send(self).await })
    }

    /// Hashes part by part, so that a large state does not hold a CPU slot for seconds.
    pub(crate) async fn digest(&self, state: &Snapshot) -> Digest {
        let mut digest = Digest::default();
        let starts = self.compute(|| part_starts(state)).await;
        for (number, start) in starts.iter().enumerate() {
            let end = starts.get(number + 1).map(|key| &key[..]);
            self.compute(|| state.range(start, end).for_each(|record| digest.add(record))).await;
            // A free slot is entered without yielding, and the segments are written by the same task.
            tokio::task::yield_now().await;
        }
        digest
    }

    pub(crate) async fn put(&self, name: Name, body: &[u8]) -> Result<(), ArchiveError> {
        let path = self.path(name);
        let object = self.compute(|| self.envelope.seal(&path, body)).await;
        let bytes = object.len() as u64;
        let turn = if matches!(name, Name::Part(..)) { self.bucket.uplink.send(object.len()).await } else { None };
        let stored = self.bucket.objects.put(&path, object).await;
        drop(turn);
        if let Err(error) = stored {
            // A write-once bucket refuses the retry of an upload whose response was lost.
            let is_there = error.is_refusal() && self.get(name, |stored| (stored == body).then_some(())).await.is_ok();
            if !is_there {
                return Err(error);
            }
        }
        self.metrics.counter("wheelhouse_archive_uploads_total", "Objects written to the cluster's archive.", &[]).increment();
        self.metrics.counter("wheelhouse_archive_uploaded_bytes_total", "Bytes written to the cluster's archive.", &[]).add(bytes);
        Ok(())
    }

    pub(crate) async fn get<T>(&self, name: Name, decode: impl FnOnce(Bytes) -> Option<T>) -> Result<T, ArchiveError> {
        let object = self.download(name).await?;
        self.open(name, &object, decode).await
    }

    /// Only I/O, so that it can be buffered ahead of its consumer without holding a CPU slot.
    pub(crate) async fn download(&self, name: Name) -> Result<Bytes, ArchiveError> {
        let path = self.path(name);
        self.bucket.objects.get(&path).await?.ok_or_else(|| ArchiveError::damaged(&path, "is missing"))
    }

    pub(crate) async fn open<T>(&self, name: Name, object: &[u8], decode: impl FnOnce(Bytes) -> Option<T>) -> Result<T, ArchiveError> {
        let path = self.path(name);
        self.compute(|| decode(self.envelope.open(&path, object)?).ok_or_else(|| ArchiveError::damaged(&path, ArchiveError::MALFORMED))).await
    }

    pub(crate) async fn delete(&self, names: &[Name]) -> Result<(), ArchiveError> {
        self.bucket.delete_all(names.iter().map(|name| self.path(*name)).collect()).await
    }

    pub(crate) async fn compute<T>(&self, work: impl FnOnce() -> T) -> T {
        self.cpu.compute(CPU_REASON, work).await
    }

    pub(crate) fn path(&self, name: Name) -> String {
        format!("{}/{name}", cluster_folder(&self.cluster))
    }

    /// The piece that an error is about, if it is one of this archive.
    pub(crate) fn damaged_piece(&self, error: &ArchiveError) -> Option<Name> {
        let ArchiveError::Damaged { name, .. } = error else { return None };
        Name::parse(name.strip_prefix(&cluster_folder(&self.cluster))?.strip_prefix('/')?)
    }
}

/// The first key of each part.
pub(crate) fn part_starts(state: &Snapshot) -> Vec<Bytes> {
    let (mut starts, mut filled) = (Vec::new(), PART_BYTES);
    for record in state.range(b"", None) {
        if filled >= PART_BYTES {
            starts.push(record.key.clone());
            filled = 0;
        }
        filled += record.key.len() + record.value.len();
    }
    starts
}

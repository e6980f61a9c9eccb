//! Counts the requests to a bucket, which its store bills.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use wheelhouse_runtime::Metrics;

use crate::{ArchiveError, Bucket, Listed, Objects};

/// The objects in one response to a listing, in S3 and Cloud Storage.
const PAGE: usize = 1000;

/// The requests that no metric has yet.
#[derive(Default)]
pub(crate) struct Requests {
    put: AtomicU64,
    get: AtomicU64,
    list: AtomicU64,
    delete: AtomicU64,
}

pub(crate) struct Counted {
    pub objects: Arc<dyn Objects>,
    pub requests: Arc<Requests>,
}

impl Bucket {
    /// Adds the requests since the last call to `wheelhouse_archive_requests_total`.
    pub fn update_metrics(&self, metrics: &Metrics) {
        let Requests { put, get, list, delete } = &*self.requests;
        for (operation, count) in [("put", put), ("get", get), ("list", list), ("delete", delete)] {
            let help = "Requests to the service's bucket, for backups and audit logs.";
            metrics.counter("wheelhouse_archive_requests_total", help, &[("operation", operation)]).add(count.swap(0, Ordering::Relaxed));
        }
    }
}

#[async_trait]
impl Objects for Counted {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        self.requests.put.fetch_add(1, Ordering::Relaxed);
        self.objects.put(name, body).await
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        self.requests.put.fetch_add(1, Ordering::Relaxed);
        self.objects.create(name, body).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.requests.get.fetch_add(1, Ordering::Relaxed);
        self.objects.get(name).await
    }

    async fn get_range(&self, name: &str, range: Range<u64>) -> Result<Option<Bytes>, ArchiveError> {
        self.requests.get.fetch_add(1, Ordering::Relaxed);
        self.objects.get_range(name, range).await
    }

    async fn copy(&self, from: &str, to: &str) -> Result<bool, ArchiveError> {
        self.requests.put.fetch_add(1, Ordering::Relaxed);
        self.objects.copy(from, to).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        self.requests.list.fetch_add(1, Ordering::Relaxed);
        let listed = self.objects.list(folder).await?;
        self.requests.list.fetch_add((listed.len().saturating_sub(1) / PAGE) as u64, Ordering::Relaxed);
        Ok(listed)
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.requests.delete.fetch_add(1, Ordering::Relaxed);
        self.objects.delete(name).await
    }

    async fn delete_leaves_version(&self, name: &str) -> Result<bool, ArchiveError> {
        self.requests.get.fetch_add(1, Ordering::Relaxed);
        self.requests.delete.fetch_add(1, Ordering::Relaxed);
        self.objects.delete_leaves_version(name).await
    }
}

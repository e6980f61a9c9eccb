//! Stands between the hosts and the bucket: counts their requests, and refuses some on demand.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use wheelhouse_archive::{ArchiveError, Bucket, Listed, Objects};

#[derive(Default)]
pub struct Proxy {
    /// The object or folder of each request.
    pub requests: Mutex<Vec<String>>,
    /// A log's objects can be neither replaced nor deleted.
    pub is_write_once: AtomicBool,
    pub refuses_records: AtomicBool,
    /// What the upload of a segment takes.
    pub upload_time: Mutex<Duration>,
}

struct Proxied(Arc<Proxy>, Arc<dyn Objects>);

impl Proxy {
    pub fn to(self: &Arc<Self>, bucket: &Bucket) -> Bucket {
        Bucket::new(Arc::new(Proxied(Arc::clone(self), Arc::clone(bucket.objects()))))
    }
}

impl Proxied {
    fn count(&self, name: &str) -> &dyn Objects {
        self.0.requests.lock().push(name.to_owned());
        &*self.1
    }

    async fn permit_change(&self, name: &str) -> Result<(), ArchiveError> {
        let is_locked = self.0.is_write_once.load(Ordering::Relaxed) && name.contains("/audit/") && self.1.get(name).await?.is_some();
        let is_refused = self.0.refuses_records.load(Ordering::Relaxed) && name.contains("/record/");
        if is_locked || is_refused { Err(ArchiveError::Bucket("403 Forbidden".into())) } else { Ok(()) }
    }
}

#[async_trait]
impl Objects for Proxied {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        let objects = self.count(name);
        self.permit_change(name).await?;
        objects.put(name, body).await
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        let upload_time = *self.0.upload_time.lock();
        tokio::time::sleep(upload_time).await;
        self.count(name).create(name, body).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.count(name).get(name).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        self.count(folder).list(folder).await
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        let objects = self.count(name);
        self.permit_change(name).await?;
        objects.delete(name).await
    }
}

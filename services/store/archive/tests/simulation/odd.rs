//! A store behind a slow link, which may refuse some requests, and a host whose clusters share it.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use wheelhouse_archive::{Archive, ArchiveError, Archiver, ArchiverParts, Bucket, Listed, Objects};
use wheelhouse_base::ClusterId;

use crate::bucket::{FaultyBucket, PausedClock};
use crate::world::{KEY, World};

/// Takes an operation and an object's name, and returns the status of a failure.
type Rule = Box<dyn FnMut(&str, &str) -> Option<u16> + Send>;

pub struct OddStore {
    pub inner: FaultyBucket,
    /// Its operations are `put`, `replace`, `stored` (the response to an upload), `get`, `list` and `delete`.
    pub rule: Mutex<Rule>,
    /// Uploads take turns on the link, 64 KiB at a time.
    pub byte_time: Duration,
    pub ignores_conditions: bool,
    pub is_versioned: bool,
    pub link: tokio::sync::Mutex<()>,
}

impl OddStore {
    pub fn new() -> Self {
        Self {
            inner: FaultyBucket::new(0, PausedClock { began: Instant::now(), ahead: Duration::ZERO }),
            rule: Mutex::new(Box::new(|_, _| None)),
            byte_time: Duration::ZERO,
            ignores_conditions: false,
            is_versioned: false,
            link: tokio::sync::Mutex::default(),
        }
    }

    pub fn with_link(bytes_a_second: u32) -> Self {
        Self { byte_time: Duration::from_secs(1) / bytes_a_second, ..Self::new() }
    }

    pub fn fail(&self, rule: impl FnMut(&str, &str) -> Option<u16> + Send + 'static) {
        *self.rule.lock() = Box::new(rule);
    }

    fn check(&self, operation: &str, name: &str) -> Result<(), ArchiveError> {
        let status = (self.rule.lock())(operation, name);
        status.map_or(Ok(()), |status| Err(ArchiveError::Bucket(format!("Server returned non-2xx status code: {status}").into())))
    }
}

/// Starts the cluster `number` on a host that has opened `bucket`.
pub fn lead(world: &mut World, bucket: &Bucket, number: u8) {
    world.archive = Archive::new(bucket.clone(), ClusterId::from_random(number.into()), &[KEY]);
    let parts = ArchiverParts { archive: world.archive.clone(), ..world.parts() };
    world.elect_archiver(Archiver::new(parts));
}

pub fn open(store: OddStore) -> (Arc<OddStore>, Bucket) {
    let store = Arc::new(store);
    (Arc::clone(&store), Bucket::new(store))
}

#[async_trait]
impl Objects for OddStore {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        let exists = self.inner.objects.lock().contains_key(name);
        self.check(if exists { "replace" } else { "put" }, name)?;
        for chunk in body.chunks(64 << 10).filter(|_| !self.byte_time.is_zero()) {
            let _turn = self.link.lock().await;
            sleep(self.byte_time * chunk.len() as u32).await;
        }
        self.inner.put(name, body).await?;
        self.check("stored", name)
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        Ok(self.inner.create(name, body).await? || self.ignores_conditions)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.check("get", name)?;
        self.inner.get(name).await
    }

    async fn get_range(&self, name: &str, range: std::ops::Range<u64>) -> Result<Option<Bytes>, ArchiveError> {
        self.check("range", name)?;
        self.inner.get_range(name, range).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        self.check("list", folder)?;
        self.inner.list(folder).await
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.check("delete", name)?;
        self.inner.delete(name).await
    }

    async fn delete_leaves_version(&self, name: &str) -> Result<bool, ArchiveError> {
        self.delete(name).await.map(|()| self.is_versioned)
    }
}

//! Keeps spools out of the disk's reserve, which the database needs. During a long outage of the bucket they could otherwise fill the disk.

use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use wheelhouse_audit_log::{Disk, Folder};

/// What a spool may hold while the disk is low on space. One that is being sent stays below it, so deletions are still recorded.
const ALLOWANCE: u64 = 6 << 20;

/// Refuses writes beyond the allowance. The spool then counts as full.
pub(super) struct Reserving {
    pub folder: Folder,
    pub is_low_on_space: Arc<dyn Fn() -> bool + Send + Sync>,
}

#[async_trait]
impl Disk for Reserving {
    async fn write(&self, name: &str, offset: u64, bytes: Bytes) -> io::Result<()> {
        if (self.is_low_on_space)() && self.list().await?.iter().map(|(_, length)| length).sum::<u64>() >= ALLOWANCE {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.folder.write(name, offset, bytes).await
    }

    async fn list(&self) -> io::Result<Vec<(String, u64)>> {
        self.folder.list().await
    }

    async fn create(&self, name: &str) -> io::Result<()> {
        self.folder.create(name).await
    }

    async fn sync(&self, name: &str) -> io::Result<()> {
        self.folder.sync(name).await
    }

    async fn read(&self, name: &str, offset: u64, length: u64) -> io::Result<Bytes> {
        self.folder.read(name, offset, length).await
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        self.folder.remove(name).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn low_disk_takes_a_small_spool_and_refuses_a_large_one() {
        let folder = tempfile::tempdir().unwrap();
        let disk = |is_low: bool| Reserving { folder: Folder::new(folder.path()), is_low_on_space: Arc::new(move || is_low) };
        disk(true).create("file").await.unwrap();
        disk(true).write("file", ALLOWANCE - 1, "x".into()).await.unwrap();
        assert_eq!(disk(true).write("file", ALLOWANCE, "x".into()).await.unwrap_err().kind(), io::ErrorKind::StorageFull);
        disk(false).write("file", ALLOWANCE, "x".into()).await.unwrap();
    }
}

//! Times each request to the bucket for the [`Hold`], without the computing before and after it.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;

use super::hold::Hold;
use crate::{Archive, ArchiveError, Listed, Objects};

struct Timed {
    objects: Arc<dyn Objects>,
    hold: Arc<Hold>,
}

/// The same archive, whose slow requests end `hold`.
pub(super) fn timed(archive: &Archive, hold: &Arc<Hold>) -> Archive {
    let mut timed = archive.clone();
    timed.bucket.objects = Arc::new(Timed { objects: Arc::clone(&archive.bucket.objects), hold: Arc::clone(hold) });
    timed
}

#[async_trait]
impl Objects for Timed {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        self.hold.time(self.objects.put(name, body)).await
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        self.hold.time(self.objects.create(name, body)).await
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        self.hold.time(self.objects.get(name)).await
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        self.hold.time(self.objects.list(folder)).await
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.hold.time(self.objects.delete(name)).await
    }
}

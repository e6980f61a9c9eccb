//! A folder that another machine has created, and that may be unmounted or hanging when this process starts.
//!
//! It is opened by the first request that finds it. It is never created: a host would then archive to its own disk.

use std::path::PathBuf;
use std::sync::Arc;

use object_store::ObjectStore;
use object_store::local::LocalFileSystem;
use tokio::sync::OnceCell;

pub(crate) struct SharedFolder {
    path: PathBuf,
    store: OnceCell<Arc<dyn ObjectStore>>,
}

impl SharedFolder {
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, store: OnceCell::new() }
    }

    /// One attempt runs at a time, so a hanging mount holds one thread.
    pub(crate) async fn store(&self) -> object_store::Result<Arc<dyn ObjectStore>> {
        let attempt = || {
            let path = self.path.clone();
            async move { tokio::task::spawn_blocking(move || open(&path)).await? }
        };
        self.store.get_or_try_init(attempt).await.cloned()
    }
}

/// Fails if the folder does not exist.
pub(crate) fn open(folder: &std::path::Path) -> object_store::Result<Arc<dyn ObjectStore>> {
    Ok(Arc::new(LocalFileSystem::new_with_prefix(folder)?.with_fsync(true).with_automatic_cleanup(true)))
}

#[cfg(test)]
mod tests {
    use crate::Bucket;

    #[tokio::test]
    async fn requests_fail_until_the_folder_appears_and_do_not_create_it() {
        for scheme in ["", "file://"] {
            let parent = tempfile::tempdir().unwrap();
            let folder = parent.path().join("mount");
            let bucket = Bucket::open_existing(&format!("{scheme}{}", folder.display())).unwrap();
            assert!(bucket.owner().await.unwrap_err().detailed().contains("No such file or directory"));
            assert!(bucket.clusters().await.is_err() && bucket.claim("service").await.is_err() && !folder.exists());

            std::fs::create_dir(&folder).unwrap();
            bucket.claim("service").await.unwrap();
            assert_eq!(std::fs::read_to_string(folder.join("wheelhouse/1/service")).unwrap(), "service\n");
        }
    }
}

//! The requests that the archive makes, and their implementation on `object_store`.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use object_store::azure::MicrosoftAzureBuilder;
use object_store::gcp::GoogleCloudStorageBuilder;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{GetOptions, ObjectStore, ObjectStoreExt, PutMode, RetryConfig};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use url::Url;
use wheelhouse_base::Timestamp;

use crate::error::{NoSuchBucket, chain, error_code};
use crate::mount::Mount;
use crate::names::is_part;
use crate::shared_folder::{self, SharedFolder};
use crate::stall::StallConnector;
use crate::uplink::SMALL_BYTES;
use crate::{ArchiveError, s3};

/// Small requests to one bucket at once.
const MAX_REQUESTS: usize = 32;

/// Large transfers at once, in each direction. They have queues of their own, so that small requests never wait for them.
const MAX_TRANSFERS: usize = 16;

/// A tenant can put anything into its own bucket. Our objects have at most about 6 MiB.
pub(crate) const MAX_OBJECT_BYTES: usize = 64 << 20;

/// What link(2) returns on most file systems without hard links.
const EPERM: i32 = 1;

/// An object store. Names are relative paths.
#[async_trait]
pub trait Objects: Send + Sync + 'static {
    /// Writes the whole object or nothing. An error leaves the outcome unknown.
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError>;

    /// Like `put`, but only if the object is absent. `false` means that it exists, or that another request is creating it; that can be an
    /// earlier attempt of this call. Some stores ignore the condition, which [`crate::Bucket::create`] detects.
    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError>;

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError>;

    /// The part of an object that is within `range`, which must start inside it.
    async fn get_range(&self, name: &str, range: Range<u64>) -> Result<Option<Bytes>, ArchiveError> {
        let within = |body: &Bytes, offset: u64| usize::try_from(offset).unwrap_or(usize::MAX).min(body.len());
        Ok(self.get(name).await?.map(|body| body.slice(within(&body, range.start.min(range.end))..within(&body, range.end))))
    }

    /// Gives an object a second name, if possible without a transfer. Returns false if it does not exist.
    async fn copy(&self, from: &str, to: &str) -> Result<bool, ArchiveError> {
        copy_through_here(self, from, to).await
    }

    /// Every object below a folder, in any order. Recent ones may be missing.
    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError>;

    /// Succeeds if the object does not exist.
    async fn delete(&self, name: &str) -> Result<(), ArchiveError>;

    /// Deletes an object that exists, and returns whether the store keeps it as an old version.
    async fn delete_leaves_version(&self, name: &str) -> Result<bool, ArchiveError> {
        self.delete(name).await.map(|()| false)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    pub name: String,
    pub bytes: u64,
    /// By the bucket's clock.
    pub written: Timestamp,
}

#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("{0:?} is not an archive location: expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or a folder")]
    Location(String),
    #[error("failed to create the folder {0}")]
    Folder(String, #[source] std::io::Error),
    #[error("cannot read {0}, which AWS_CA_BUNDLE names")]
    CaBundle(String, #[source] std::io::Error),
    #[error("the variable {0} contains a line break or another control character")]
    ControlCharacter(String),
    #[error("failed to configure the archive's client")]
    Client(#[from] object_store::Error),
}

/// Requests run on the runtime that opened the store. All clusters share its connections, which must not depend on a throttled cluster's threads.
pub(crate) struct Remote {
    store: Store,
    runtime: Handle,
    requests: Arc<Semaphore>,
    uploads: Arc<Semaphore>,
    downloads: Arc<Semaphore>,
    max_listed: usize,
    /// Checked before each request, because a mount can go at any time.
    mount: Option<Arc<Mount>>,
}

#[derive(Clone)]
pub(crate) enum Store {
    Open(Arc<dyn ObjectStore>),
    Shared(Arc<SharedFolder>),
}

impl Remote {
    /// Credentials come from the environment, as each cloud's own tools read them.
    pub(crate) fn open(location: &str) -> Result<Self, OpenError> {
        Self::open_with(location, variables().collect())
    }

    pub(crate) fn open_with(location: &str, variables: Vec<(String, String)>) -> Result<Self, OpenError> {
        let store = folder_of(location).map_or_else(|| at_url(location, variables), |folder| in_folder(&folder))?;
        Ok(Self::new(Store::Open(store), Handle::current(), usize::MAX))
    }

    pub(crate) fn open_existing(location: &str) -> Result<Self, OpenError> {
        let Some(folder) = folder_of(location) else { return Self::open(location) };
        Ok(Self::new(Store::Shared(Arc::new(SharedFolder::new(folder))), Handle::current(), usize::MAX))
    }

    pub(crate) fn open_on_host(location: &str, data_dir: &std::path::Path, may_create: bool) -> Result<Self, OpenError> {
        let mount = folder_of(location).map(|folder| Arc::new(Mount::new(&folder, data_dir)));
        let creates = may_create && mount.as_ref().is_none_or(|mount| mount.check().is_ok());
        Ok(Self { mount, ..if creates { Self::open(location)? } else { Self::open_existing(location)? } })
    }

    pub(crate) fn new(store: Store, runtime: Handle, max_listed: usize) -> Self {
        let [requests, uploads, downloads] = [MAX_REQUESTS, MAX_TRANSFERS, MAX_TRANSFERS].map(|permits| Arc::new(Semaphore::new(permits)));
        Self { store, runtime, requests, uploads, downloads, max_listed, mount: None }
    }

    fn queue_for(&self, body: &Bytes) -> &Arc<Semaphore> {
        if body.len() > SMALL_BYTES { &self.uploads } else { &self.requests }
    }

    async fn request<T, F>(
        &self,
        queue: &Arc<Semaphore>,
        name: &str,
        send: impl FnOnce(Arc<dyn ObjectStore>, Path) -> F + Send + 'static,
    ) -> Result<Option<T>, ArchiveError>
    where
        T: Send + 'static,
        F: Future<Output = object_store::Result<T>> + Send + 'static,
    {
        let permit = Arc::clone(queue).acquire_owned().await.expect("the semaphore is never closed");
        let (store, mount) = (self.store.clone(), self.mount.clone());
        let path = Path::from(name);
        let task = self.runtime.spawn(async move {
            let _permit = permit;
            if let Some(mount) = mount {
                let checked = tokio::task::spawn_blocking(move || mount.check()).await?;
                checked.map_err(|error| object_store::Error::Generic { store: "folder", source: error.into() })?;
            }
            let store = match store {
                Store::Open(store) => store,
                Store::Shared(folder) => folder.store().await?,
            };
            send(store, path).await
        });
        match task.await.map_err(|error| ArchiveError::Bucket(error.into()))? {
            Ok(answer) => Ok(Some(answer)),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(ArchiveError::Bucket(error.into())),
        }
    }
}

#[async_trait]
impl Objects for Remote {
    async fn put(&self, name: &str, body: Bytes) -> Result<(), ArchiveError> {
        let put = self.request(self.queue_for(&body), name, |store, path| async move { store.put(&path, body.into()).await }).await?;
        put.map(drop).ok_or_else(no_such_bucket)
    }

    async fn create(&self, name: &str, body: Bytes) -> Result<bool, ArchiveError> {
        let queue = self.queue_for(&body);
        let create = |store: Arc<dyn ObjectStore>, path: Path| async move {
            match store.put_opts(&path, body.into(), PutMode::Create.into()).await {
                Ok(_) => Ok(Some(true)),
                Err(object_store::Error::AlreadyExists { .. }) => Ok(Some(false)),
                Err(error) if is_unsupported(&error) => Ok(None),
                Err(error) => Err(error),
            }
        };
        self.request(queue, name, create).await?.ok_or_else(no_such_bucket)?.ok_or(ArchiveError::Unconditional)
    }

    async fn get(&self, name: &str) -> Result<Option<Bytes>, ArchiveError> {
        let get = |store: Arc<dyn ObjectStore>, path| async move {
            let object = store.get(&path).await?;
            if object.meta.size > MAX_OBJECT_BYTES as u64 { Ok(None) } else { object.bytes().await.map(Some) }
        };
        let queue = if is_part(name) { &self.downloads } else { &self.requests };
        self.request(queue, name, get).await?.map(|body| body.ok_or_else(|| ArchiveError::damaged(name, "is too large"))).transpose()
    }

    async fn get_range(&self, name: &str, range: Range<u64>) -> Result<Option<Bytes>, ArchiveError> {
        let range = range.start..range.end.min(range.start.saturating_add(MAX_OBJECT_BYTES as u64));
        self.request(&self.downloads, name, |store, path| async move { store.get_range(&path, range).await }).await
    }

    async fn copy(&self, from: &str, to: &str) -> Result<bool, ArchiveError> {
        let target = Path::from(to);
        match self.request(&self.uploads, from, |store, path| async move { store.copy(&path, &target).await }).await {
            Ok(Some(())) => Ok(true),
            // Some stores cannot copy, and a folder needs hard links for it.
            _ => copy_through_here(self, from, to).await,
        }
    }

    async fn list(&self, folder: &str) -> Result<Vec<Listed>, ArchiveError> {
        let listed = |meta: object_store::ObjectMeta| Listed {
            name: meta.location.into(),
            bytes: meta.size,
            written: Timestamp::from_micros(meta.last_modified.timestamp_micros()),
        };
        let limit = self.max_listed;
        let list = move |store: Arc<dyn ObjectStore>, path| async move { store.list(Some(&path)).map_ok(listed).take(limit).try_collect().await };
        let list: Vec<Listed> = self.request(&self.requests, folder, list).await?.ok_or_else(no_such_bucket)?;
        if list.len() < limit { Ok(list) } else { Err(ArchiveError::damaged(folder, "has too many objects")) }
    }

    async fn delete(&self, name: &str) -> Result<(), ArchiveError> {
        self.request(&self.requests, name, |store, path| async move { store.delete(&path).await }).await.map(drop)
    }

    async fn delete_leaves_version(&self, name: &str) -> Result<bool, ArchiveError> {
        let delete = |store: Arc<dyn ObjectStore>, path: Path| async move {
            let version = store.get(&path).await?.meta.version.filter(|version| !matches!(version.as_str(), "" | "null"));
            store.delete(&path).await?;
            // Cloud Storage numbers its objects even without versioning. Elsewhere, reading a version would need another permission.
            if version.as_ref().is_some_and(|version| version.parse::<u64>().is_ok()) {
                return store.get_opts(&path, GetOptions { version, ..GetOptions::default() }).await.map(|_| true);
            }
            Ok(version.is_some())
        };
        Ok(self.request(&self.requests, name, delete).await? == Some(true))
    }
}

async fn copy_through_here(objects: &(impl Objects + ?Sized), from: &str, to: &str) -> Result<bool, ArchiveError> {
    let Some(body) = objects.get(from).await? else { return Ok(false) };
    objects.put(to, body).await.map(|()| true)
}

/// Conditions are turned off in the client, or refused by an S3 store, or a file system has no hard links.
fn is_unsupported(error: &object_store::Error) -> bool {
    let refuses = |cause: &(dyn std::error::Error + 'static)| match cause.downcast_ref::<std::io::Error>() {
        Some(io) => io.kind() == std::io::ErrorKind::Unsupported || io.raw_os_error() == Some(EPERM),
        None => error_code(&cause.to_string()) == Some("NotImplemented"),
    };
    matches!(error, object_store::Error::NotImplemented { .. }) || chain(error).any(refuses)
}

fn no_such_bucket() -> ArchiveError {
    ArchiveError::Bucket(Box::new(NoSuchBucket))
}

fn folder_of(location: &str) -> Option<PathBuf> {
    // A URL that lacks a slash, such as `s3:/backups`, must not become a local folder.
    let has_scheme = location.split('/').next().is_some_and(|first| first.contains(':'));
    if has_scheme { Url::parse(location).ok().filter(|url| url.scheme() == "file")?.to_file_path().ok() } else { Some(location.into()) }
}

fn at_url(location: &str, variables: Vec<(String, String)>) -> Result<Arc<dyn ObjectStore>, OpenError> {
    let invalid = || OpenError::Location(location.to_owned());
    let url = Url::parse(location).map_err(|_| invalid())?;
    let store: Arc<dyn ObjectStore> = match url.scheme() {
        _ if !url.has_host() => return Err(invalid()),
        "s3" => Arc::new(s3::from_variables(variables.into_iter())?.with_url(location).with_retry(retries()).build()?),
        "gs" => Arc::new(GoogleCloudStorageBuilder::from_env().with_http_connector(StallConnector).with_url(location).with_retry(retries()).build()?),
        "az" => Arc::new(azure(variables).with_http_connector(StallConnector).with_url(location).with_retry(retries()).build()?),
        _ => return Err(invalid()),
    };
    Ok(Arc::new(PrefixStore::new(store, Path::from_url_path(url.path()).map_err(|_| invalid())?)))
}

fn azure(variables: Vec<(String, String)>) -> MicrosoftAzureBuilder {
    let own = variables.into_iter().filter(|(name, _)| name.starts_with("AZURE_"));
    let settings = own.filter_map(|(name, value)| Some((name.to_ascii_lowercase().parse().ok()?, value)));
    settings.fold(MicrosoftAzureBuilder::from_env(), |builder, (key, value)| builder.with_config(key, value))
}

fn variables() -> impl Iterator<Item = (String, String)> {
    std::env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
}

/// The callers retry too, and report a failure meanwhile, so the library gives up early.
pub(crate) fn retries() -> RetryConfig {
    RetryConfig { max_retries: 2, retry_timeout: Duration::from_secs(20), ..RetryConfig::default() }
}

fn in_folder(folder: &std::path::Path) -> Result<Arc<dyn ObjectStore>, OpenError> {
    std::fs::create_dir_all(folder).map_err(|error| OpenError::Folder(folder.display().to_string(), error))?;
    Ok(shared_folder::open(folder)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn folder_keeps_lists_and_deletes_objects() {
        let folder = tempfile::tempdir().unwrap();
        let objects = Remote::open(&format!("file://{}/new%20one", folder.path().display())).unwrap();
        assert_eq!((objects.list("a").await.unwrap(), objects.get("a/b/c").await.unwrap()), (vec![], None));
        objects.put("a/b/c", "body".into()).await.unwrap();
        assert_eq!(std::fs::read(folder.path().join("new one/a/b/c")).unwrap(), b"body");
        assert_eq!(objects.list("a").await.unwrap().iter().map(|o| (o.name.as_str(), o.bytes)).collect::<Vec<_>>(), [("a/b/c", 4)]);
        assert!(objects.copy("a/b/c", "x/y").await.unwrap() && !objects.copy("a/none", "x/z").await.unwrap());
        objects.delete("a/b/c").await.unwrap();
        assert_eq!(objects.get("x/y").await.unwrap().unwrap(), "body");
        objects.delete("a/b/c").await.unwrap();
        assert_eq!(objects.get("a/b/c").await.unwrap(), None);
    }

    #[tokio::test]
    async fn only_one_of_two_creations_in_a_folder_succeeds() {
        let folder = tempfile::tempdir().unwrap();
        let location = folder.path().to_str().unwrap();
        let (own, shared) = (Remote::open(location).unwrap(), Remote::open_existing(location).unwrap());
        let (first, second) = tokio::join!(own.create("a/b", "first".into()), shared.create("a/b", "second".into()));
        let first = first.unwrap();
        assert_ne!(first, second.unwrap());
        assert_eq!(own.get("a/b").await.unwrap().unwrap(), if first { "first" } else { "second" });
        assert_eq!(own.list("a").await.unwrap().len(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn small_requests_do_not_wait_for_large_transfers() {
        let objects = Remote::new(Store::Open(Arc::new(object_store::memory::InMemory::new())), Handle::current(), usize::MAX);
        let _busy = [&objects.uploads, &objects.downloads].map(|queue| queue.try_acquire_many(MAX_TRANSFERS as u32).unwrap());
        objects.put("run/log/1", "small".into()).await.unwrap();
        assert_eq!(objects.get("run/log/1").await.unwrap().unwrap(), "small");
        let hour = Duration::from_secs(3600);
        assert!(tokio::time::timeout(hour, objects.put("run/log/2", vec![0; SMALL_BYTES + 1].into())).await.is_err());
        assert!(tokio::time::timeout(hour, objects.get("run/part/1/0")).await.is_err());
    }

    #[test]
    fn only_a_refused_condition_or_hard_link_is_unsupported() {
        let refusal = |code: &str| object_store::Error::Generic { store: "S3", source: format!("<Error><Code>{code}</Code></Error>").into() };
        assert!(is_unsupported(&refusal("NotImplemented")) && !is_unsupported(&refusal("SlowDown")));
        let failure = |errno| object_store::Error::Generic { store: "LocalFileSystem", source: std::io::Error::from_raw_os_error(errno).into() };
        // 13 is EACCES.
        assert!(is_unsupported(&failure(EPERM)) && !is_unsupported(&failure(13)));
    }

    #[tokio::test]
    async fn unknown_scheme_is_not_taken_for_a_folder() {
        for location in ["ftp://host/x", "s3:///prefix", "://", "s3:/backups/wheelhouse", "gs:backups"] {
            assert!(matches!(Remote::open(location), Err(OpenError::Location(_))), "{location}");
        }
    }
}

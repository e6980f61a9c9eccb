//! The files of a spool. No file stays open, because a host has hundreds of spools.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use async_trait::async_trait;
use bytes::Bytes;
use tokio::sync::Semaphore;
use wheelhouse_runtime::ignore_not_found;

/// Syncs in flight on a host. The file system commits them together; a hanging disk must not take all of tokio's blocking threads.
static SYNCS: Semaphore = Semaphore::const_new(32);

/// A folder of files.
#[async_trait]
pub trait Disk: Send + Sync + 'static {
    /// Names and lengths.
    async fn list(&self) -> io::Result<Vec<(String, u64)>>;

    /// Creates an empty file, which survives a power cut.
    async fn create(&self, name: &str) -> io::Result<()>;

    async fn write(&self, name: &str, offset: u64, bytes: Bytes) -> io::Result<()>;

    async fn sync(&self, name: &str) -> io::Result<()>;

    /// Returns less at the end of the file.
    async fn read(&self, name: &str, offset: u64, length: u64) -> io::Result<Bytes>;

    async fn remove(&self, name: &str) -> io::Result<()>;
}

/// A folder of the file system. It is created with its first file.
pub struct Folder(PathBuf);

impl Folder {
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self(path.into())
    }

    /// An error names the file.
    async fn run<T: Send + 'static>(&self, name: &str, work: impl FnOnce(&Path) -> io::Result<T> + Send + 'static) -> io::Result<T> {
        let path = self.0.join(name);
        let named = move || work(&path).map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())));
        tokio::task::spawn_blocking(named).await.map_err(io::Error::other)?
    }
}

#[async_trait]
impl Disk for Folder {
    async fn list(&self) -> io::Result<Vec<(String, u64)>> {
        ignore_not_found(self.run("", list).await)
    }

    async fn create(&self, name: &str) -> io::Result<()> {
        let _permit = SYNCS.acquire().await.map_err(io::Error::other)?;
        self.run(name, create).await
    }

    async fn write(&self, name: &str, offset: u64, bytes: Bytes) -> io::Result<()> {
        self.run(name, move |path| File::options().write(true).open(path)?.write_all_at(&bytes, offset)).await
    }

    async fn sync(&self, name: &str) -> io::Result<()> {
        let _permit = SYNCS.acquire().await.map_err(io::Error::other)?;
        self.run(name, |path| File::open(path)?.sync_data()).await
    }

    async fn read(&self, name: &str, offset: u64, length: u64) -> io::Result<Bytes> {
        self.run(name, move |path| read(path, offset, length)).await
    }

    async fn remove(&self, name: &str) -> io::Result<()> {
        self.run(name, |path| fs::remove_file(path)).await
    }
}

fn list(folder: &Path) -> io::Result<Vec<(String, u64)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        files.push((entry.file_name().to_string_lossy().into_owned(), entry.metadata()?.len()));
    }
    Ok(files)
}

fn create(path: &Path) -> io::Result<()> {
    let folder = path.parent().ok_or(ErrorKind::InvalidInput)?;
    let new_folders = folder.ancestors().take_while(|folder| !folder.exists()).count();
    fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
    File::options().write(true).create(true).truncate(true).mode(0o600).open(path)?;
    let mut changed = folder.ancestors().take(new_folders + 1).filter(|folder| !folder.as_os_str().is_empty());
    changed.try_for_each(|folder| File::open(folder)?.sync_all())
}

fn read(path: &Path, offset: u64, length: u64) -> io::Result<Bytes> {
    let (mut file, mut bytes) = (File::open(path)?, Vec::with_capacity(length as usize));
    file.seek(SeekFrom::Start(offset))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes.into())
}

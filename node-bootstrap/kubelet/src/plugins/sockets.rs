//! Finds the sockets in the registration directory, and waits for them to change.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::PathBuf;
use std::time::Duration;

use rustix::fs::inotify::{self, CreateFlags, WatchFlags};
use tokio::io::unix::AsyncFd;

/// Between scans when the kernel has no inotify instance or watch left.
const POLL: Duration = Duration::from_secs(2);
const CHANGES: WatchFlags =
    WatchFlags::CREATE.union(WatchFlags::DELETE).union(WatchFlags::MOVE).union(WatchFlags::DELETE_SELF).union(WatchFlags::MOVE_SELF);

/// One socket file. A plugin that restarts creates another at the same path.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Socket {
    pub(super) path: PathBuf,
    inode: u64,
    /// Seconds and nanoseconds. Filesystems reuse inodes at once.
    modified: (i64, i64),
}

pub(super) struct SocketWatch {
    folder: PathBuf,
    instance: Option<AsyncFd<OwnedFd>>,
    /// The last scan could watch every directory.
    is_watching: bool,
}

impl SocketWatch {
    pub(super) fn new(folder: PathBuf) -> Self {
        #[expect(deprecated, reason = "the sound alternative is an unsafe function; an OwnedFd keeps its descriptor as long as it lives")]
        let register = AsyncFd::new;
        let instance = inotify::init(CreateFlags::NONBLOCK | CreateFlags::CLOEXEC).map_err(io::Error::from).and_then(register);
        if let Err(error) = &instance {
            tracing::info!(%error, "inotify is unavailable; polling for plugins");
        }
        Self { folder, instance: instance.ok(), is_watching: false }
    }

    /// The sockets in the directory and its subdirectories, except hidden ones.
    pub(super) fn scan(&mut self) -> BTreeSet<Socket> {
        let mut sockets = BTreeSet::new();
        self.is_watching = fs::create_dir_all(&self.folder).is_ok();
        let mut folders = vec![self.folder.clone()];
        while let Some(folder) = folders.pop() {
            // Watch first, so that no socket appears unnoticed after the listing.
            self.is_watching &= self.instance.as_ref().is_some_and(|instance| inotify::add_watch(instance.get_ref(), &folder, CHANGES).is_ok());
            let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
            for entry in entries.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b".")) {
                let path = entry.path();
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    folders.push(path);
                } else if let Some(file) = fs::metadata(&path).ok().filter(|file| file.file_type().is_socket()) {
                    sockets.insert(Socket { path, inode: file.ino(), modified: (file.mtime(), file.mtime_nsec()) });
                }
            }
        }
        sockets
    }

    /// Resolves when another scan may have a different result.
    pub(super) async fn changed(&self) {
        if let Some(instance) = self.instance.as_ref().filter(|_| self.is_watching)
            && let Ok(mut ready) = instance.readable().await
        {
            let mut events = [0; 4096];
            while rustix::io::read(instance.get_ref(), &mut events).is_ok() {}
            return ready.clear_ready();
        }
        tokio::time::sleep(POLL).await;
    }
}

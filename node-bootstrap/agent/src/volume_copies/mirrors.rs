//! Keeps the node's mirrors as a cache, which gives way to anything that needs its room.
//!
//! | Needs room | Which mirrors go |
//! |---|---|
//! | Pods, images, deleted volumes | Idle ones before the kubelet would remove an image, and the one in use before it would evict a pod |
//! | Another volume's mirror | Idle ones, before it is written |
//! | A restore | Idle ones, and then the one in use, before it downloads |

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{MutexGuard, Notify};
use tokio::time::sleep;
use wheelhouse_kinds::core::persistentvolume::copies::protocol;
use wheelhouse_kinds::core::persistentvolume::node_disk::{claim_uid, volume_name};
use wheelhouse_kubelet::node::local_storage::{self, Footprint};
use wheelhouse_kubelet::volumes::trash::Trash;

use super::mirror::{self, Mirror};
use super::room::Room;
use super::{MIRROR_PREFIX, OwnNode, TREE, blocking, create_private, directories, remove};

/// Between two measurements of the disk while there are mirrors. The trash's sweeper has the same.
const SWEEP_INTERVAL: Duration = Duration::from_secs(2);

pub struct Mirrors {
    root: PathBuf,
    room: Room,
    trash: Arc<Trash>,
    state: Mutex<State>,
    /// Held by the [`Lease`].
    leased: tokio::sync::Mutex<()>,
    /// Held during a removal, so that no copy begins on that mirror.
    removing: tokio::sync::Mutex<()>,
    /// A restore needs the room of the mirror in use.
    is_recalled: Arc<AtomicBool>,
    wake_sweeper: Notify,
}

#[derive(Default)]
struct State {
    /// What each mirror has, as far as this process knows.
    contents: BTreeMap<String, Mirror>,
    sizes: BTreeMap<String, Footprint>,
    in_use: Option<String>,
    /// The mirror in use is growing.
    is_filling: bool,
    /// Mirrors that could not be removed. They must not hold back evictions for ever.
    stuck: BTreeSet<String>,
}

/// The use of one mirror, for one copy.
pub struct Lease<'a> {
    mirrors: &'a Mirrors,
    volume: String,
    pub directory: PathBuf,
    _exclusive: MutexGuard<'a, ()>,
}

impl Mirrors {
    pub fn new(root: &Path, room: Room, trash: Arc<Trash>) -> Self {
        let (state, leased, removing, is_recalled, wake_sweeper) = Default::default();
        Self { root: root.to_owned(), room, trash, state, leased, removing, is_recalled, wake_sweeper }
    }

    /// Removes the idle mirrors that no order needs, and others while the disk is short. Runs until it is dropped.
    pub async fn sweep(&self, mut node: OwnNode) {
        loop {
            // The trash learns of a removal one round later, because some filesystems free the space in the background.
            let exist = self.exist();
            self.trash.set_mirrored(exist);
            let orders = node.borrow_and_update().as_ref().map(protocol::orders);
            self.remove_idle(|volume| orders.as_ref().is_some_and(|orders| !orders.contains_key(volume))).await;
            self.remove_idle(|_| !self.room.keeps_mirrors()).await;
            tokio::select! {
                Ok(()) = node.changed() => {}
                () = self.wake_sweeper.notified() => {}
                () = sleep(SWEEP_INTERVAL), if exist => {}
            }
        }
    }

    /// Makes room for the mirror of `volume`. If it cannot fit, this fails, and nothing is written or removed.
    pub async fn lease(&self, volume: &str) -> io::Result<Lease<'_>> {
        let lease = Lease { mirrors: self, volume: volume.to_owned(), directory: self.directory(volume), _exclusive: self.leased.lock().await };
        self.is_recalled.store(false, Ordering::Relaxed);
        let removing = self.removing.lock().await;
        self.state.lock().in_use = Some(volume.to_owned());
        drop(removing);
        let wanted = self.measure(self.root.join(volume)).await;
        let mut of_all = wanted;
        for mirrored in self.volumes() {
            of_all = less(of_all, self.size(&mirrored).await);
        }
        let describe = |error: io::Error| {
            let size = format!("{} MiB in {} files", wanted.bytes.div_ceil(1 << 20), wanted.inodes);
            io::Error::new(error.kind(), format!("it needs a staging copy of {size} on the node, and {error}"))
        };
        // A disk that is short already loses its idle mirrors in any case.
        if of_all != Footprint::default() {
            self.room.check_for(of_all).map_err(describe)?;
        }
        let needed = less(wanted, self.size(volume).await);
        self.remove_idle(|_| self.room.check_for(needed).is_err()).await;
        self.room.check_for(needed).map_err(describe)?;
        self.state.lock().is_filling = true;
        self.trash.set_mirrored(true);
        self.wake_sweeper.notify_one();
        create_private(&lease.directory).map(|()| lease)
    }

    /// Removes mirrors until a restore of `bytes` fits, unless even all of them would not be enough.
    pub async fn give_way(&self, bytes: u64) {
        if self.bytes().await.is_some_and(|freed| self.room.available(freed) < bytes) {
            return;
        }
        let is_short = || self.room.check_for(Footprint { bytes, inodes: 0 }).is_err();
        self.remove_idle(|_| is_short()).await;
        if is_short() {
            self.is_recalled.store(true, Ordering::Relaxed);
            let _no_copy = self.leased.lock().await;
            self.remove_idle(|_| is_short()).await;
        }
    }

    /// The space that removing all mirrors would free. `None` while one is growing.
    pub async fn bytes(&self) -> Option<u64> {
        let is_settled = || !self.state.lock().is_filling;
        let mut total = is_settled().then_some(0)?;
        for volume in self.volumes() {
            total += self.size(&volume).await.bytes;
        }
        is_settled().then_some(total)
    }

    pub fn exist(&self) -> bool {
        let is_filling = self.state.lock().is_filling;
        is_filling || !self.volumes().is_empty()
    }

    /// The volumes that have mirrors.
    pub fn volumes(&self) -> Vec<String> {
        let named = |path: PathBuf| Some(volume_name(path.file_name()?.to_str()?.strip_prefix(MIRROR_PREFIX)?));
        directories(&self.root, MIRROR_PREFIX).into_iter().filter_map(named).filter(|volume| !self.state.lock().stuck.contains(volume)).collect()
    }

    /// `must_go` is asked again after each removal.
    async fn remove_idle(&self, must_go: impl Fn(&str) -> bool) {
        let _removing = self.removing.lock().await;
        let in_use = self.state.lock().in_use.clone();
        for volume in self.volumes() {
            if in_use.as_ref() == Some(&volume) || !must_go(&volume) {
                continue;
            }
            self.state.lock().contents.remove(&volume);
            let (root, directory) = (self.root.clone(), self.directory(&volume));
            let removed = blocking(move || remove(&root, &directory)).await;
            let mut state = self.state.lock();
            state.sizes.remove(&volume);
            if let Err(error) = removed {
                tracing::warn!(volume, %error, "failed to remove a volume's mirror");
                state.stuck.insert(volume);
            }
        }
    }

    async fn size(&self, volume: &str) -> Footprint {
        let known = self.state.lock().sizes.get(volume).copied();
        if let Some(known) = known {
            return known;
        }
        let size = self.measure(self.directory(volume)).await;
        // A mirror that was removed meanwhile has no size.
        if self.directory(volume).exists() {
            self.state.lock().sizes.insert(volume.to_owned(), size);
        }
        size
    }

    /// What a mirror of `tree` takes.
    async fn measure(&self, tree: PathBuf) -> Footprint {
        let root = self.root.clone();
        let measure = move || {
            let whole = local_storage::measure(&tree);
            Ok(if mirror::shares_blocks(&root) { Footprint { bytes: 0, ..whole } } else { whole })
        };
        blocking(measure).await.unwrap_or_default()
    }

    fn directory(&self, volume: &str) -> PathBuf {
        self.root.join(format!("{MIRROR_PREFIX}{}", claim_uid(volume).unwrap_or_default()))
    }
}

impl Lease<'_> {
    /// Brings the mirror up to date with `fill`, which may block.
    pub async fn fill<T: Send + 'static>(&self, fill: impl FnOnce(&mut Mirror) -> io::Result<T> + Send + 'static) -> io::Result<T> {
        let (state, tree) = (&self.mirrors.state, self.directory.join(TREE));
        // Somebody may have removed it to free the disk.
        let known = state.lock().contents.remove(&self.volume).filter(|_| tree.is_dir());
        let mut mirror = known.unwrap_or_else(|| Mirror::new(&self.mirrors.root.join(&self.volume), &tree));
        let (filled, mirror) = blocking(move || Ok((fill(&mut mirror), mirror))).await?;
        let mut state = state.lock();
        state.contents.insert(self.volume.clone(), mirror);
        state.sizes.remove(&self.volume);
        state.is_filling = false;
        filled
    }

    /// Returns a check that fails once the mirror must give way.
    pub fn check(&self) -> impl Fn() -> io::Result<()> + Send + Sync + use<> {
        let (room, is_recalled) = (self.mirrors.room.clone(), Arc::clone(&self.mirrors.is_recalled));
        let recalled = || io::Error::new(ErrorKind::StorageFull, "a restore on the node needed the room of its staging copy");
        move || if is_recalled.load(Ordering::Relaxed) { Err(recalled()) } else { room.check() }
    }
}

impl Drop for Lease<'_> {
    fn drop(&mut self) {
        let mut state = self.mirrors.state.lock();
        state.in_use = None;
        state.is_filling = false;
        self.mirrors.wake_sweeper.notify_one();
    }
}

fn less(whole: Footprint, part: Footprint) -> Footprint {
    Footprint { bytes: whole.bytes.saturating_sub(part.bytes), inodes: whole.inodes.saturating_sub(part.inodes) }
}

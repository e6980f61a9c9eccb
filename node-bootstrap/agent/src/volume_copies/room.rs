//! Ends a copy or a restore before it makes the kubelet evict a pod.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use wheelhouse_kubelet::node::eviction::{self, Measured};
use wheelhouse_kubelet::node::garbage;
use wheelhouse_kubelet::node::local_storage::Footprint;
use wheelhouse_kubelet::node::machine::{self, Space};

/// In percent of the disk, on top of the reserve. It covers what is written between two checks.
const MARGIN: u64 = 2;
/// Twice what the kubelet evicts for.
const MIN_MEMORY: u64 = 200 << 20;
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Fails once a transfer must stop writing to the disk.
pub type DiskCheck<'a> = &'a (dyn Fn() -> io::Result<()> + Sync);

/// The free space of the volumes' disk.
#[derive(Clone)]
pub struct Room {
    directory: PathBuf,
    reserve: u64,
}

impl Room {
    /// `reserve` is in percent of the disk.
    pub fn new(directory: &Path, reserve: u64) -> Self {
        Self { directory: directory.to_owned(), reserve }
    }

    /// The directory does not exist before the first volume.
    pub fn space(&self) -> Space {
        self.directory.ancestors().map(machine::space).find(|disk| disk.size > 0).unwrap_or_default()
    }

    /// The bytes that can be written once `freed` more are free.
    pub fn available(&self, freed: u64) -> u64 {
        let disk = self.space();
        disk.available.saturating_add(freed).min(disk.size).saturating_sub(disk.size / 100 * (self.reserve + MARGIN))
    }

    /// Whether mirrors may stay between copies. They go before the kubelet would remove an image, and so before any other loss.
    pub fn keeps_mirrors(&self) -> bool {
        !is_short(self.space(), self.reserve.max(100 - garbage::HIGH) + MARGIN)
    }

    /// Fails if the disk has nothing left above the reserve.
    pub fn check(&self) -> io::Result<()> {
        self.check_for(Footprint::default())
    }

    /// Fails unless `needed` can be written.
    pub fn check_for(&self, needed: Footprint) -> io::Result<()> {
        let (disk, reserve) = (self.space(), self.reserve + MARGIN);
        let (available, inodes_free) = (disk.available.saturating_sub(needed.bytes), disk.inodes_free.saturating_sub(needed.inodes));
        if !is_short(Space { available, inodes_free, ..disk }, reserve) {
            return Ok(());
        }
        let message = format!(
            "the disk of {} has no room for it: {reserve}% of its space and {}% of its inodes must stay free",
            self.directory.display(),
            reserve / 2
        );
        Err(io::Error::new(ErrorKind::StorageFull, message))
    }
}

/// Returns why restic must be stopped.
pub async fn exhausted(check_disk: DiskCheck<'_>) -> String {
    loop {
        let memory = machine::memory();
        if memory.total > 0 && memory.available < MIN_MEMORY {
            return format!("the node has less than {} MiB of memory left", MIN_MEMORY >> 20);
        }
        if let Err(error) = check_disk() {
            return error.to_string();
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

fn is_short(disk: Space, reserve: u64) -> bool {
    !eviction::short(&Measured { disk, ..Measured::default() }, reserve).is_empty()
}

//! Ends a copy or a restore before it makes the kubelet evict a pod.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use wheelhouse_kubelet::node::eviction::{self, Measured};
use wheelhouse_kubelet::node::machine::{self, Space};

/// In percent of the disk, on top of the reserve. It covers what is written between two checks.
const MARGIN: u64 = 2;
/// Twice what the kubelet evicts for.
const MIN_MEMORY: u64 = 200 << 20;
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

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

    /// Whether mirrors must go.
    pub fn is_short(&self) -> bool {
        is_short(machine::space(&self.directory), self.reserve)
    }

    /// Fails unless `bytes` more can be written.
    pub fn check(&self, bytes: u64) -> io::Result<()> {
        let (disk, reserve) = (machine::space(&self.directory), self.reserve + MARGIN);
        if !is_short(Space { available: disk.available.saturating_sub(bytes), ..disk }, reserve) {
            return Ok(());
        }
        let message = format!(
            "the disk of {} has no room for it: {reserve}% of its space and {}% of its inodes must stay free",
            self.directory.display(),
            reserve / 2
        );
        Err(io::Error::new(ErrorKind::StorageFull, message))
    }

    /// Returns why restic must be stopped.
    pub async fn exhausted(&self) -> String {
        loop {
            let memory = machine::memory();
            if memory.total > 0 && memory.available < MIN_MEMORY {
                return format!("the node has less than {} MiB of memory left", MIN_MEMORY >> 20);
            }
            if let Err(error) = self.check(0) {
                return error.to_string();
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }
}

fn is_short(disk: Space, reserve: u64) -> bool {
    !eviction::short(&Measured { disk, ..Measured::default() }, reserve).is_empty()
}

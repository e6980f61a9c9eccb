//! Writes the state that a bulk load has left [held](wheelhouse_rocks::GroupDisk::queue_state), once the load has ended.

use std::sync::atomic::Ordering;
use std::time::Duration;

use wheelhouse_rocks::{DiskPressure, GroupDisk};

use crate::blocking::blocking;
use crate::group::Group;

/// A load has ended after so long without a bulk write.
const QUIET: Duration = Duration::from_secs(1);

/// A purge writes the state that it needs at once, and Raft waits for that.
const PURGE_BYTES: usize = 32 << 20;

impl Group {
    /// Makes sure that the disk gets the state, now or after a load.
    pub fn flush_state(&self) {
        self.machine.flush();
        let Some(group) = self.this().filter(|_| !self.machine.disk().is_all_queued()) else { return };
        if self.writing_behind.swap(true, Ordering::AcqRel) {
            return;
        }
        let mut stop = self.tasks.stop_signal();
        self.tasks.spawn("write-behind", async move {
            stop.or(write_held(group.machine.disk())).await;
            group.writing_behind.store(false, Ordering::Release);
        });
    }

    /// Whether so much state is held that the log should not be shortened yet.
    pub fn is_far_ahead_of_disk(&self) -> bool {
        self.machine.disk().held_bytes() > PURGE_BYTES
    }
}

/// One write at a time, so that the log entries of all groups get in between.
async fn write_held(disk: &GroupDisk) {
    loop {
        let bulk_writes = disk.bulk_writes();
        tokio::time::sleep(QUIET).await;
        while disk.bulk_writes() == bulk_writes && disk.disk().pressure() != DiskPressure::Critical {
            if !blocking(|| disk.release_oldest()) {
                return;
            }
            disk.disk().drain().await;
        }
    }
}

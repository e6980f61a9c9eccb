//! Measures the [`Disk`] that the Node reports, so that the cluster orders only copies and restores that can work.

use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use wheelhouse_kinds::core::persistentvolume::disk::Disk;

use super::mirrors::Mirrors;
use super::restic;
use super::room::Room;

const INTERVAL: Duration = Duration::from_secs(5);
/// A restic that has not changed is run this seldom.
const VERSION_INTERVAL: Duration = Duration::from_secs(600);

/// Sends the first measurement, and then each that differs much from the last one sent. Runs until it is dropped.
pub async fn measure(room: &Room, mirrors: &Mirrors, report: &watch::Sender<Option<Disk>>) {
    let (mut disk, mut checked) = (Disk::default(), None);
    loop {
        let program = installed();
        if checked.is_none_or(|(known, at): (_, Instant)| known != program || at.elapsed() >= VERSION_INTERVAL) {
            disk.unable = restic::version().await.err();
            checked = Some((program, Instant::now()));
        }
        disk.capacity_bytes = room.space().size;
        let freed = mirrors.bytes().await;
        if freed.is_some() || report.borrow().is_none() {
            disk.available_bytes = room.available(freed.unwrap_or(0));
        }
        if report.borrow().as_ref().is_none_or(|sent| differs_much(sent, &disk)) {
            report.send_replace(Some(disk.clone()));
        }
        sleep(INTERVAL).await;
    }
}

/// The inode and change time of the restic on the PATH.
fn installed() -> Option<(u64, i64, i64)> {
    let found = std::env::split_paths(&std::env::var_os("PATH")?).find_map(|folder| folder.join("restic").metadata().ok())?;
    Some((found.ino(), found.ctime(), found.ctime_nsec()))
}

/// Every node watches the Nodes, so a size must change by a tenth of itself and a hundredth of the disk.
fn differs_much(sent: &Disk, now: &Disk) -> bool {
    let differs = |old: u64, new: u64| old.abs_diff(new) > (old / 10).max(now.capacity_bytes / 100);
    sent.unable != now.unable || differs(sent.capacity_bytes, now.capacity_bytes) || differs(sent.available_bytes, now.available_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_large_change_or_a_change_of_restic_is_reported() {
        let disk = |available_bytes| Disk { capacity_bytes: 1000, available_bytes, unable: None };
        let changes = [(500, 460), (500, 440), (500, 560), (20, 12), (20, 0)].map(|(sent, now)| differs_much(&disk(sent), &disk(now)));
        assert_eq!(changes, [false, true, true, false, true]);
        assert!(differs_much(&disk(500), &Disk { capacity_bytes: 2000, ..disk(500) }));
        assert!(differs_much(&disk(500), &Disk { unable: Some("restic is not installed".into()), ..disk(500) }));
    }
}

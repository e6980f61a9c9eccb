//! Puts the kubelet's directory on a shared mount, so that what a CSI driver mounts in its container reaches the node and other pods.
//!
//! systemd makes every mount shared. Other init systems and containers do not, and the directory is then bind-mounted on itself.

use std::io;
use std::path::{Path, PathBuf};

use tokio::process::Command;
use wheelhouse_kubelet::volumes::mounts;

use crate::layout::Layout;

/// The mount that contains a path.
#[derive(Debug, PartialEq, Eq)]
struct Mount {
    point: PathBuf,
    is_shared: bool,
}

/// Makes the kubelet's directory a shared mount unless it is on one.
pub async fn share(layout: &Layout) -> io::Result<()> {
    std::fs::create_dir_all(layout.kubelet_root())?;
    let directory = layout.kubelet_root().canonicalize()?;
    let mount = containing(&std::fs::read_to_string("/proc/self/mountinfo")?, &directory);
    if mount.as_ref().is_some_and(|mount| mount.is_shared) {
        return Ok(());
    }
    if mount.is_none_or(|mount| mount.point != directory) {
        // The bind mount would hide their volumes, which could then never be unmounted.
        if !mounts::below(&directory)?.is_empty() {
            return Err(io::Error::other("pods have volumes mounted in it; reboot the machine"));
        }
        mounts::run(Command::new("mount").arg("--bind").arg(&directory).arg(&directory)).await?;
        std::fs::write(layout.kubelet_bind_marker(), "")?;
    }
    mounts::run(Command::new("mount").arg("--make-shared").arg(&directory)).await
}

/// Removes the bind mount that [`share`] made. A disk that an administrator mounted there stays.
pub async fn unshare(layout: &Layout) -> io::Result<()> {
    if !layout.kubelet_bind_marker().exists() {
        return Ok(());
    }
    let directory = layout.kubelet_root().canonicalize()?;
    let mount = containing(&std::fs::read_to_string("/proc/self/mountinfo")?, &directory);
    if mount.is_some_and(|mount| mount.point == directory) {
        mounts::unmount(&directory).await?;
    }
    std::fs::remove_file(layout.kubelet_bind_marker())
}

/// Finds the mount in the text of `/proc/self/mountinfo`. Of several mounts at one point the last one is visible.
fn containing(table: &str, path: &Path) -> Option<Mount> {
    let parse = |line: &str| {
        let mut fields = line.split(' ').skip(4);
        let point = fields.next()?.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\");
        let is_shared = fields.take_while(|field| *field != "-").any(|field| field.starts_with("shared:"));
        Some(Mount { point: point.into(), is_shared })
    };
    table.lines().filter_map(parse).filter(|mount| path.starts_with(&mount.point)).max_by_key(|mount| mount.point.as_os_str().len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_innermost_visible_mount_decides() {
        let table = "1 0 8:1 / / rw shared:1 - ext4 /dev/a rw\n\
                     2 1 8:2 / /var/lib rw shared:2 - ext4 /dev/b rw\n\
                     3 2 8:3 / /var/lib rw master:2 - ext4 shared:3 rw\n\
                     4 3 8:4 / /var/lib/kube rw shared:4 - ext4 /dev/d rw\n";
        assert_eq!(containing(table, Path::new("/var/lib/kubelet")), Some(Mount { point: "/var/lib".into(), is_shared: false }));
        assert_eq!(containing(table, Path::new("/srv")), Some(Mount { point: "/".into(), is_shared: true }));
    }
}

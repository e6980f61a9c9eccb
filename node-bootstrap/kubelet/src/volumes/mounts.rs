//! What the kubelet itself mounts below a pod's folder: memory, images, parts of volumes.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::process::Command;

/// How long an unmount waits for an NFS server. The kernel finishes it when the server returns.
const NFS_UNMOUNT_WAIT: Duration = Duration::from_secs(5);

/// The kernel has refused tmpfs's option `noswap`, which came with Linux 6.4.
static LACKS_NOSWAP: AtomicBool = AtomicBool::new(false);

/// Everything that is mounted below a folder, in the order in which it was.
pub fn below(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let Ok(real) = folder.canonicalize() else { return Ok(Vec::new()) };
    let table = String::from_utf8_lossy(&std::fs::read("/proc/self/mountinfo")?).into_owned();
    Ok(points(&table).filter_map(|point| point.strip_prefix(&real).map(|place| folder.join(place)).ok()).filter(|place| place != folder).collect())
}

/// Reads the mount table instead of the path, which would hang on a dead network filesystem.
pub fn is_mount_point(path: &Path) -> bool {
    path.parent().and_then(|parent| below(parent).ok()).is_some_and(|points| points.iter().any(|point| point == path))
}

/// The fifth column of `/proc/self/mountinfo`, in which blanks are written as octal numbers.
fn points(table: &str) -> impl Iterator<Item = PathBuf> {
    let written = table.lines().filter_map(|line| line.split(' ').nth(4));
    written.map(|text| PathBuf::from(text.replace("\\040", " ").replace("\\011", "\t").replace("\\012", "\n").replace("\\134", "\\")))
}

/// A filesystem in memory of at most so many bytes. With a group everything in it becomes that group's.
pub(super) async fn memory(place: &Path, bytes: i64, group: Option<u32>) -> io::Result<()> {
    let access = group.map_or("mode=1777".to_owned(), |group| format!("mode=3777,gid={group}"));
    let size = if bytes > 0 { format!(",size={bytes}") } else { String::new() };
    let options = format!("{access}{size}");
    if !LACKS_NOSWAP.load(Ordering::Relaxed) && filesystem("tmpfs", &format!("{options},noswap"), place).await.is_ok() {
        return Ok(());
    }
    filesystem("tmpfs", &options, place).await?;
    LACKS_NOSWAP.store(true, Ordering::Relaxed);
    Ok(())
}

/// A hugetlbfs with pages of `page_size` bytes. The pod's cgroup limits how many it holds.
pub(super) async fn huge_pages(place: &Path, page_size: i64, group: Option<u32>) -> io::Result<()> {
    filesystem("hugetlbfs", &format!("pagesize={page_size},mode=777,gid={}", group.unwrap_or(0)), place).await
}

async fn filesystem(kind: &str, options: &str, place: &Path) -> io::Result<()> {
    run(Command::new("mount").args(["-t", kind, "-o", options, kind]).arg(place)).await
}

/// Puts what was opened at another place.
pub(super) async fn bind(opened: &OwnedFd, place: &Path) -> io::Result<()> {
    // By its handle, and not by the name that the handle has now.
    let source = format!("/proc/{}/fd/{}", std::process::id(), opened.as_raw_fd());
    run(Command::new("mount").args(["--no-canonicalize", "--bind", &source]).arg(place)).await
}

/// Shows a directory at another place.
///
/// Containers use this mount only if it has options. It then keeps the directory's propagation, which
/// `mountPropagation` needs. Otherwise it is private.
pub(super) async fn bind_directory(directory: &Path, place: &Path, options: &[String]) -> io::Result<()> {
    std::fs::create_dir_all(place)?;
    let private = options.is_empty().then_some("--make-private");
    let options = options.iter().flat_map(|option| ["-o", option]);
    run(Command::new("mount").args(options).args(private).args(["--bind", "--"]).arg(directory).arg(place)).await
}

/// Call before unmounting `points`. A mount inside a shared bind mount is a copy of one on the host,
/// and unmounting the copy would unmount that too.
pub(super) async fn stop_propagation(points: &[PathBuf]) -> io::Result<()> {
    for point in outermost_parents(points) {
        run(Command::new("mount").args(["--no-canonicalize", "--make-rprivate"]).arg(point)).await?;
    }
    Ok(())
}

/// The points that contain another, and are not inside one.
fn outermost_parents(points: &[PathBuf]) -> Vec<&PathBuf> {
    let contains = |outer: &Path, inner: &Path| inner != outer && inner.starts_with(outer);
    let parents = points.iter().filter(|point| points.iter().any(|other| contains(point, other)));
    parents.filter(|point| !points.iter().any(|other| contains(other, point))).collect()
}

/// What an image holds, read-only. The image is in the runtime already; `socket` is containerd's.
pub async fn image(socket: &Path, reference: &str, place: &Path) -> io::Result<()> {
    std::fs::create_dir_all(place)?;
    run(ctr(socket).args(["mount", reference]).arg(place)).await
}

/// Takes an image off again, with what containerd keeps for it.
pub async fn remove_image(socket: &Path, place: &Path) -> io::Result<()> {
    run(ctr(socket).args(["unmount", "--rm"]).arg(place)).await
}

fn ctr(socket: &Path) -> Command {
    let mut command = Command::new("ctr");
    command.arg("--address").arg(socket).args(["--namespace", "k8s.io", "images"]);
    command
}

/// What is still used goes away once it is not.
pub async fn unmount(place: &Path) -> io::Result<()> {
    if let Some(point) = nfs_mount_at(place) {
        return unmount_nfs(&point).await;
    }
    if run(Command::new("umount").arg(place)).await.is_ok() {
        return Ok(());
    }
    run(Command::new("umount").arg("-l").arg(place)).await
}

/// The mount table's name for `place`, if NFS is mounted there.
fn nfs_mount_at(place: &Path) -> Option<PathBuf> {
    let point = place.parent()?.canonicalize().ok()?.join(place.file_name()?);
    let table = std::fs::read("/proc/self/mountinfo").ok()?;
    is_nfs(&String::from_utf8_lossy(&table), &point).then_some(point)
}

fn is_nfs(table: &str, point: &Path) -> bool {
    table.lines().filter(|line| line.contains(" - nfs ") || line.contains(" - nfs4 ")).flat_map(points).any(|found| found == point)
}

/// Needs no server: it neither resolves the path (`-c`) nor runs `umount.nfs` (`-i`). Forcing the
/// unmount would also fail the pending writes of other pods on the export.
async fn unmount_nfs(point: &Path) -> io::Result<()> {
    let mut command = Command::new("umount");
    command.args(["-c", "-i", "-l"]).arg(point);
    match tokio::time::timeout(NFS_UNMOUNT_WAIT, run(&mut command)).await {
        Ok(result) => result,
        Err(_) if is_mount_point(point) => Err(io::Error::other(format!("timed out unmounting {}", point.display()))),
        Err(_) => Ok(()),
    }
}

/// Runs a program. The error is what it wrote to standard error.
pub async fn run(command: &mut Command) -> io::Result<()> {
    let ran = command.output().await?;
    if ran.status.success() { Ok(()) } else { Err(io::Error::other(String::from_utf8_lossy(&ran.stderr).trim().to_owned())) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nfs_is_recognised_by_the_type_of_the_mount() {
        let table = "1 0 0:1 / /a rw - nfs s:/ rw\n2 0 0:2 /x /b rw shared:1 - nfs4 s:/x rw\n3 0 0:3 / /c rw - tmpfs nfs rw\n";
        assert_eq!(["/a", "/b", "/c", "/a/d"].map(|point| is_nfs(table, Path::new(point))), [true, true, false, false]);
    }

    #[test]
    fn propagation_is_stopped_only_at_the_top_of_nested_mounts() {
        let points = ["/a", "/a/b", "/a/b/c", "/ab", "/twice", "/twice"].map(PathBuf::from);
        assert_eq!(outermost_parents(&points), [&points[0]]);
    }

    #[test]
    fn mount_points_are_read_as_they_are_written() {
        let table = "22 28 0:21 / /proc rw,relatime - proc proc rw\n99 22 0:5 / /a\\040b/c rw shared:1 - tmpfs tmpfs rw\n";
        assert_eq!(points(table).collect::<Vec<_>>(), [PathBuf::from("/proc"), PathBuf::from("/a b/c")]);
        let folder = tempfile::tempdir().unwrap();
        assert!(below(folder.path()).unwrap().is_empty());
        assert!(below(Path::new("/")).unwrap().contains(&PathBuf::from("/proc")));
    }
}

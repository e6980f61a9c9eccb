//! The cgroups of pods, on either hierarchy and with either driver. Containers' own are the runtime's.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_runtime::ignore_not_found;

use super::slices;
use crate::node::admit;
use crate::node::object::MEMORY_RESERVE;
use crate::spec::resources::{MIN_SHARES, PodLimits, period, pod_limits, quota_per_period, shares, weight};
use crate::spec::settings::CgroupDriver;
use crate::spec::{NodeFacts, cgroups};

/// Where the kernel's hierarchies are mounted.
pub(super) const MOUNT: &str = "/sys/fs/cgroup";
/// Those in which a pod gets a group of the old hierarchy.
const V1_CONTROLLERS: &[&str] = &["cpu", "cpuacct", "memory", "pids"];
/// Those that a pod needs of the unified one.
const CONTROLLERS: &str = "+cpu +memory +pids";

/// Whether the machine uses the unified hierarchy for resources.
pub fn is_v2() -> bool {
    Path::new(MOUNT).join("cgroup.controllers").exists()
}

/// Why pods cannot get cgroups on this machine.
pub fn problem() -> Option<String> {
    let missing = missing_controllers(Path::new(MOUNT)).join(", ");
    (!missing.is_empty())
        .then(|| format!("cgroup controllers not available at {MOUNT}: {missing}; check the mount and the kernel's cgroup_disable option"))
}

fn missing_controllers(mount: &Path) -> Vec<&'static str> {
    match fs::read_to_string(mount.join("cgroup.controllers")) {
        Ok(listed) => ["cpu", "memory", "pids"].into_iter().filter(|name| !listed.split_whitespace().any(|word| word == *name)).collect(),
        Err(_) => ["cpu", "memory"].into_iter().filter(|name| !mount.join(name).join("cgroup.procs").exists()).collect(),
    }
}

/// Whether cgroups have `memory.swap.max`. The root cgroup never has, unless it is a container's.
pub fn has_swap_controller() -> bool {
    let children = fs::read_dir(MOUNT).into_iter().flatten().flatten().map(|entry| entry.path());
    is_v2() && children.chain([MOUNT.into()]).any(|folder| folder.join("memory.swap.max").exists())
}

/// Makes the pod's cgroup with its limits.
pub async fn create(pod: &Pod, node: &NodeFacts) -> io::Result<()> {
    let path = cgroups::pod(pod, node);
    apply(&path, pod_limits(pod), node).await?;
    limit_huge_pages(&path, pod, node)
}

/// Fails if the pod uses more memory than its limit: the kernel would kill a container to make it fit.
pub fn check_usage(pod: &Pod, node: &NodeFacts) -> Result<(), String> {
    let used = super::usage::read(&cgroups::pod(pod, node), node.cgroup_v2).map_or(0, |usage| usage.memory);
    match pod_limits(pod).memory.filter(|limit| limit.unsigned_abs() < used) {
        Some(limit) => Err(format!("attempting to set pod memory limit ({limit}) below current usage ({used})")),
        None => Ok(()),
    }
}

/// Lifts the limits of the pod's cgroup; [`create`] sets them again.
pub async fn loosen(pod: &Pod, node: &NodeFacts) -> io::Result<()> {
    apply(&cgroups::pod(pod, node), PodLimits { quota: None, memory: None, ..pod_limits(pod) }, node).await
}

/// Removes the CPU limit of the pod's cgroup.
pub async fn lift_cpu_quota(pod: &Pod, node: &NodeFacts) -> io::Result<()> {
    apply(&cgroups::pod(pod, node), PodLimits { quota: None, ..pod_limits(pod) }, node).await
}

/// Sets the CPU weights of the QoS classes, and keeps all pods together out of what the system reserves.
pub async fn apply_to_parents(burstable_shares: i64, node: &NodeFacts) -> io::Result<()> {
    for (class, shares) in [("Burstable", burstable_shares), ("BestEffort", MIN_SHARES)] {
        apply(&cgroups::class(class, node), PodLimits { shares, quota: None, memory: None }, node).await?;
    }
    let root = cgroups::root(node);
    if root.is_empty() {
        return Ok(());
    }
    // The eviction threshold is added back, so that pods are evicted before the kernel kills them.
    let memory = node.allocatable_memory.saturating_add_unsigned(MEMORY_RESERVE);
    apply(&root, PodLimits { shares: shares(node.allocatable_cpu_milli), quota: None, memory: Some(memory) }, node).await
}

/// Creates a cgroup if necessary, and sets or lifts each limit.
async fn apply(path: &str, limits: PodLimits, node: &NodeFacts) -> io::Result<()> {
    if node.cgroup_driver() == CgroupDriver::Systemd {
        slices::keep_during_shutdown(&cgroups::root(node))?;
        return slices::apply(path, limits, node.settings.cpu_cfs_quota_period).await;
    }
    let quota = limits.quota.map(|quota| quota_per_period(quota, node));
    let or = |limit: Option<i64>, unlimited: &str| limit.map_or_else(|| unlimited.to_owned(), |limit| limit.to_string());
    if node.cgroup_v2 {
        let folder = folder("", path);
        delegate(path, CONTROLLERS)?;
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("cpu.weight"), weight(limits.shares).to_string())?;
        write_limit(&folder.join("cpu.max"), quota, &format!("{} {}", or(quota, "max"), period(node)))?;
        return fs::write(folder.join("memory.max"), or(limits.memory, "max"));
    }
    for folder in v1_folders(path) {
        fs::create_dir_all(folder)?;
    }
    fs::write(folder("cpu", path).join("cpu.shares"), limits.shares.to_string())?;
    set_v1_period(&folder("cpu", path), period(node))?;
    write_limit(&folder("cpu", path).join("cpu.cfs_quota_us"), quota, &or(quota, "-1"))?;
    if node.swap_capacity > 0 {
        // The closest that cgroup v1 has to NoSwap for containers without a limit. They inherit it.
        fs::write(folder("memory", path).join("memory.swappiness"), "0")?;
    }
    fs::write(folder("memory", path).join("memory.limit_in_bytes"), or(limits.memory, "-1"))
}

/// Lifts the quota before a change, because the kernel refuses a period that leaves a cgroup less CPU than its children have.
fn set_v1_period(folder: &Path, period: i64) -> io::Result<()> {
    let file = folder.join("cpu.cfs_period_us");
    if fs::read_to_string(&file).is_ok_and(|current| current.trim() != period.to_string()) {
        fs::write(folder.join("cpu.cfs_quota_us"), "-1")?;
        fs::write(file, period.to_string())?;
    }
    Ok(())
}

/// A kernel without the file can still run pods without the limit.
fn write_limit(file: &Path, limit: Option<i64>, content: &str) -> io::Result<()> {
    if limit.is_none() && !file.exists() { Ok(()) } else { fs::write(file, content) }
}

/// systemd ignores the hugetlb controller, so this writes its files for both drivers.
fn limit_huge_pages(path: &str, pod: &Pod, node: &NodeFacts) -> io::Result<()> {
    let Some(spec) = pod.spec.as_ref().filter(|_| !node.huge_pages.is_empty()) else { return Ok(()) };
    let (folder, suffix) = if node.cgroup_v2 { (folder("", path), "max") } else { (folder("hugetlb", path), "limit_in_bytes") };
    let controllers = fs::read_to_string(Path::new(MOUNT).join("cgroup.controllers")).unwrap_or_default();
    if controllers.contains("hugetlb") {
        delegate(path, "+hugetlb")?;
    } else if Path::new(MOUNT).join("hugetlb").is_dir() {
        fs::create_dir_all(&folder)?;
    }
    for pages in &node.huge_pages {
        // The limit on reservations (Linux 5.7) makes mmap fail, where the other one alone raises SIGBUS later.
        let files = ["", ".rsvd"].map(|kind| folder.join(format!("hugetlb.{}{kind}.{suffix}", pages.cgroup_name())));
        for file in files.iter().filter(|file| file.exists()) {
            fs::write(file, admit::huge_pages(spec, &pages.resource()).to_string())?;
        }
    }
    Ok(())
}

/// `hierarchy` is empty for cgroup v2.
fn folder(hierarchy: &str, path: &str) -> PathBuf {
    Path::new(MOUNT).join(hierarchy).join(path.trim_start_matches('/'))
}

/// Makes the group that all pods lie below, in every hierarchy there is: upstream's kubelet wants to find it.
pub fn create_root(path: &str) -> io::Result<()> {
    if is_v2() {
        delegate(path, CONTROLLERS)?;
        return fs::create_dir_all(Path::new(MOUNT).join(path.trim_start_matches('/')));
    }
    for mounted in fs::read_dir(MOUNT)?.filter_map(Result::ok).map(|entry| entry.path()).filter(|path| path.is_dir()) {
        let mut folder = mounted;
        for part in path.trim_matches('/').split('/') {
            let below = folder.join(part);
            fs::create_dir_all(&below)?;
            // A new group of this hierarchy may use nothing, and takes no process until it may.
            for file in ["cpuset.cpus", "cpuset.mems"].into_iter().filter(|file| below.join(file).exists()) {
                fs::write(below.join(file), fs::read(folder.join(file))?)?;
            }
            folder = below;
        }
    }
    Ok(())
}

/// Every group on the way down must pass its controllers on.
fn delegate(path: &str, controllers: &str) -> io::Result<()> {
    let mut folder = PathBuf::from(MOUNT);
    for part in path.trim_matches('/').split('/') {
        fs::create_dir_all(&folder)?;
        fs::write(folder.join("cgroup.subtree_control"), controllers)?;
        folder.push(part);
    }
    Ok(())
}

fn v1_folders(path: &str) -> impl Iterator<Item = PathBuf> + '_ {
    let mounted = V1_CONTROLLERS.iter().map(|controller| Path::new(MOUNT).join(controller)).filter(|folder| folder.is_dir());
    mounted.map(move |folder| folder.join(path.trim_start_matches('/')))
}

/// Removes the pod's cgroup with whatever empty groups are left below it. A group that still holds processes stays, and is an error.
pub async fn remove(pod: &Pod, node: &NodeFacts) -> io::Result<()> {
    // The spec of an orphaned pod is lost, and its class with it.
    let is_orphan = pod.spec.as_ref().is_none_or(|spec| spec.containers.is_empty());
    let everywhere = || ["Guaranteed", "Burstable", "BestEffort"].map(|class| cgroups::pod_in_class(pod, class, node)).to_vec();
    for path in if is_orphan { everywhere() } else { vec![cgroups::pod(pod, node)] } {
        if node.cgroup_driver() == CgroupDriver::Systemd {
            // Without systemd no slice was created, and the pod must still be deletable.
            slices::remove(&path).await.or_else(|error| if has_slice(&path) { Err(error) } else { Ok(()) })?;
        }
        remove_path(&path, node.cgroup_v2)?;
    }
    Ok(())
}

/// Removes the slice that the systemd driver uses for the configured `root`, if it exists.
pub async fn remove_slice(root: &str) -> io::Result<()> {
    let path = cgroups::path(root, &[], CgroupDriver::Systemd);
    if path.is_empty() || !has_slice(&path) {
        return Ok(());
    }
    slices::remove(&path).await?;
    remove_path(&path, is_v2())
}

fn has_slice(path: &str) -> bool {
    folder(if is_v2() { "" } else { "systemd" }, path).is_dir()
}

pub fn remove_path(path: &str, v2: bool) -> io::Result<()> {
    let mounted: Vec<PathBuf> = if v2 {
        vec![Path::new(MOUNT).to_owned()]
    } else {
        // The runtime puts containers into every hierarchy there is.
        fs::read_dir(MOUNT)?.filter_map(Result::ok).map(|entry| entry.path()).filter(|path| path.is_dir()).collect()
    };
    let mut result = Ok(());
    for folder in mounted {
        if let Err(error) = remove_tree(&folder.join(path.trim_start_matches('/'))) {
            result = Err(error);
        }
    }
    result
}

fn remove_tree(folder: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    for entry in entries.filter_map(Result::ok) {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            remove_tree(&entry.path())?;
        }
    }
    ignore_not_found(fs::remove_dir(folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mounted_hierarchy_without_controllers_is_reported() {
        let mount = tempfile::tempdir().unwrap();
        assert_eq!(missing_controllers(mount.path()), ["cpu", "memory"]);
        fs::write(mount.path().join("cgroup.controllers"), "cpuset pids\n").unwrap();
        assert_eq!(missing_controllers(mount.path()), ["cpu", "memory"]);
        fs::write(mount.path().join("cgroup.controllers"), "cpu memory pids\n").unwrap();
        assert!(missing_controllers(mount.path()).is_empty());
    }
}

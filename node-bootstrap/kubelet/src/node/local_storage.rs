//! Pods that write more to the node's disk than they may: into an empty directory with a limit, or into their containers. Pure but for the measuring.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, Pod, Volume};
use wheelhouse_meta::Quantity;

use crate::config::KubeletConfig;
use crate::lifecycle::is_sidecar;
use crate::spec::meta;
use crate::spec::resources::{limit, peak};

const RESOURCE: &str = "ephemeral-storage";

/// Bytes that a pod has on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Used {
    /// By volume, of those that lie on the disk.
    pub empty_dirs: BTreeMap<String, u64>,
    /// By container: what it wrote into its own root, and its logs.
    pub containers: BTreeMap<String, u64>,
    /// Inodes of all of them.
    pub inodes: u64,
}

/// What a directory tree takes of its filesystem.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Footprint {
    pub bytes: u64,
    pub inodes: u64,
}

/// Whether the pod has a limit at all: only then is it worth measuring.
pub fn is_limited(pod: &Pod) -> bool {
    empty_dirs(pod).any(|volume| size_limit(volume).is_some()) || pod_limit(pod).is_some()
}

/// What the pod's status says when it is evicted for it; `None` while it keeps within its limits. The texts are upstream's.
pub fn exceeded(pod: &Pod, used: &Used) -> Option<String> {
    let over = |used: u64, limit: &Quantity| i128::from(used) > i128::from(limit.value());
    for volume in empty_dirs(pod) {
        let Some((limit, text)) = size_limit(volume) else { continue };
        if over(used.empty_dirs.get(&volume.name).copied().unwrap_or(0), &limit) {
            return Some(format!("Usage of EmptyDir volume {:?} exceeds the limit {text:?}. ", volume.name));
        }
    }
    let limits: Vec<(&str, Quantity)> = container_limits(pod).collect();
    let whole: u64 = used.empty_dirs.values().chain(used.containers.values()).sum();
    if let Some(allowed) = pod_limit(pod).filter(|allowed| i128::from(whole) > i128::from(*allowed)) {
        let total = if allowed % (1 << 20) == 0 { format!("{}Mi", allowed >> 20) } else { allowed.to_string() };
        return Some(format!("Pod ephemeral local storage usage exceeds the total limit of containers {total}. "));
    }
    limits
        .into_iter()
        .find(|(name, limit)| over(used.containers.get(*name).copied().unwrap_or(0), limit))
        .map(|(name, limit)| format!("Container {name} exceeded its local ephemeral storage limit {:?}. ", limit.to_string()))
}

/// The most that the containers may use at one time (KEP-753); `None` if none of them has a limit.
fn pod_limit(pod: &Pod) -> Option<i64> {
    let spec = pod.spec.as_ref()?;
    let own = |container: &Container| limit(container.resources.as_ref(), RESOURCE).map_or(0, |limit| limit.value());
    let total = peak(spec, |container| Some(own(container)))?;
    (total > 0 || container_limits(pod).next().is_some()).then_some(total)
}

/// The directory that holds a pod's emptyDirs.
pub fn empty_dir_root(config: &KubeletConfig, pod: &Pod) -> PathBuf {
    config.pod_folder(meta(&pod.metadata.uid)).join("volumes/kubernetes.io~empty-dir")
}

pub fn empty_dirs(pod: &Pod) -> impl Iterator<Item = &Volume> {
    let volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    volumes.filter(|volume| volume.empty_dir.as_ref().is_some_and(|empty| empty.medium.as_deref().unwrap_or_default().is_empty()))
}

/// With the text that it was written as.
fn size_limit(volume: &Volume) -> Option<(Quantity, &str)> {
    let text = volume.empty_dir.as_ref()?.size_limit.as_ref()?.0.as_str();
    Quantity::parse(text).ok().filter(|limit| limit.sign() > 0).map(|limit| (limit, text))
}

fn container_limits(pod: &Pod) -> impl Iterator<Item = (&str, Quantity)> {
    let sidecars = pod.spec.iter().flat_map(|spec| spec.init_containers.iter().flatten()).filter(|init| is_sidecar(init));
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers).chain(sidecars);
    containers.filter_map(|container| Some((container.name.as_str(), limit(container.resources.as_ref(), RESOURCE)?)))
}

/// What a tree takes on its disk; a file with several names counts once, another filesystem in it not at all.
pub fn measure(folder: &Path) -> Footprint {
    let Ok(root) = fs::symlink_metadata(folder) else { return Footprint::default() };
    let (mut total, mut seen, mut open) = (Footprint::default(), std::collections::BTreeSet::new(), vec![folder.to_owned()]);
    while let Some(folder) = open.pop() {
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            // Files come and go while they are counted.
            let Ok(metadata) = entry.path().symlink_metadata() else { continue };
            if metadata.dev() != root.dev() || (metadata.nlink() > 1 && !metadata.is_dir() && !seen.insert(metadata.ino())) {
                continue;
            }
            total.bytes += metadata.blocks() * 512;
            total.inodes += 1;
            if metadata.is_dir() {
                open.push(entry.path());
            }
        }
    }
    total
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn pod() -> Pod {
        let limits = |size: &str| json!({"limits": {"ephemeral-storage": size}});
        let spec = json!({"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "2Mi"}}, {"name": "m", "emptyDir": {"medium": "Memory", "sizeLimit": "1"}}],
            "containers": [{"name": "a", "resources": limits("3Mi")}, {"name": "b", "resources": limits("2Mi")}]});
        serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": spec})).unwrap()
    }

    #[test]
    fn each_limit_counts() {
        let told = |volume: u64, a: u64, b: u64| {
            let mib = |count: u64| count << 20;
            let containers = [("a".to_owned(), mib(a)), ("b".to_owned(), mib(b))].into();
            let used = Used { empty_dirs: [("v".to_owned(), mib(volume))].into(), containers, inodes: 0 };
            exceeded(&pod(), &used).unwrap_or_default()
        };
        assert_eq!(told(2, 2, 1), "");
        assert_eq!(told(3, 0, 0), "Usage of EmptyDir volume \"v\" exceeds the limit \"2Mi\". ");
        assert_eq!(told(2, 2, 2), "Pod ephemeral local storage usage exceeds the total limit of containers 5Mi. ");
        assert_eq!(told(0, 0, 3), "Container b exceeded its local ephemeral storage limit \"2Mi\". ");
        let free: Pod =
            serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": {"containers": [{"name": "a"}]}})).unwrap();
        assert!(is_limited(&pod()) && !is_limited(&free));
    }

    #[test]
    fn sidecars_and_init_containers_count_towards_the_pod_limit() {
        let limited = |name: &str, size: &str| json!({"name": name, "resources": {"limits": {"ephemeral-storage": size}}});
        let mut sidecar = limited("sidecar", "10Mi");
        sidecar["restartPolicy"] = "Always".into();
        let is_evicted = |init: serde_json::Value, name: &str, mib: u64| {
            let pod = serde_json::from_value(json!({"spec": {"initContainers": init, "containers": [limited("main", "1Mi")]}})).unwrap();
            exceeded(&pod, &Used { containers: [(name.to_owned(), mib << 20)].into(), ..Used::default() }).is_some()
        };
        assert!(!is_evicted(json!([sidecar]), "sidecar", 10) && is_evicted(json!([sidecar]), "sidecar", 11));
        let both = json!([sidecar, limited("init", "20Mi")]);
        assert!(!is_evicted(both.clone(), "init", 20) && is_evicted(both, "init", 31));
    }

    #[test]
    fn what_is_measured_is_what_the_disk_gives() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::create_dir(folder.path().join("d")).unwrap();
        std::fs::write(folder.path().join("d/f"), vec![1; 1 << 20]).unwrap();
        let once = measure(folder.path());
        assert!((1 << 20..1 << 21).contains(&once.bytes) && once.inodes == 2, "{once:?}");
        std::fs::hard_link(folder.path().join("d/f"), folder.path().join("again")).unwrap();
        assert_eq!(measure(folder.path()), once);
        assert_eq!(measure(&folder.path().join("none")), Footprint::default());
    }
}

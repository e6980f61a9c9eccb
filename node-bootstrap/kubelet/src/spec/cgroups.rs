//! Paths of cgroups below `/sys/fs/cgroup`, for both cgroup drivers.
//!
//! ```text
//! cgroupfs  /kubepods/burstable/podUID/ID
//! systemd   /kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice/cri-containerd-ID.scope
//! ```
//!
//! The names are the kubelet's, because monitoring agents parse them.

use k8s_openapi::api::core::v1::Pod;

use super::settings::CgroupDriver;
use super::{NodeFacts, meta};

/// The parent of all pods.
pub fn root(node: &NodeFacts) -> String {
    path(&node.cgroup_root, &[], node.cgroup_driver())
}

/// The parent of the `Burstable` or the `BestEffort` pods.
pub fn class(class: &str, node: &NodeFacts) -> String {
    path(&node.cgroup_root, &[&class.to_lowercase()], node.cgroup_driver())
}

pub fn pod(pod: &Pod, node: &NodeFacts) -> String {
    pod_in_class(pod, super::qos(pod), node)
}

/// Guaranteed pods are children of the root itself.
pub fn pod_in_class(pod: &Pod, class: &str, node: &NodeFacts) -> String {
    let name = format!("pod{}", meta(&pod.metadata.uid));
    match class {
        "Guaranteed" => path(&node.cgroup_root, &[&name], node.cgroup_driver()),
        _ => path(&node.cgroup_root, &[&class.to_lowercase(), &name], node.cgroup_driver()),
    }
}

/// The cgroup that the runtime creates for a container or a sandbox.
pub fn container(of: &Pod, node: &NodeFacts, id: &str) -> String {
    let parent = pod(of, node);
    match (node.runtime.is_cri_o(), node.cgroup_driver()) {
        (false, CgroupDriver::Cgroupfs) => format!("{parent}/{id}"),
        (false, CgroupDriver::Systemd) => format!("{parent}/cri-containerd-{id}.scope"),
        (true, CgroupDriver::Cgroupfs) => format!("{parent}/crio-{id}"),
        (true, CgroupDriver::Systemd) => format!("{parent}/crio-{id}.scope"),
    }
}

/// The path of `below` under the configured `root`.
pub fn path(root: &str, below: &[&str], driver: CgroupDriver) -> String {
    let parts = root.split('/').filter(|part| !part.is_empty()).chain(below.iter().copied());
    let mut path = String::new();
    let mut ancestors = String::new();
    for part in parts {
        path.push('/');
        match driver {
            CgroupDriver::Cgroupfs => path.push_str(part),
            CgroupDriver::Systemd => {
                // A slice's name lists its ancestors, separated by dashes.
                ancestors.push_str(&part.trim_end_matches(".slice").replace('-', "_"));
                path.push_str(&ancestors);
                path.push_str(".slice");
                ancestors.push('-');
            }
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cri::Profile;

    #[test]
    fn paths_follow_the_driver_and_the_runtime() {
        let spec = json!({"containers": [{"name": "c", "resources": {"requests": {"cpu": "1"}}}]});
        let burstable: Pod = serde_json::from_value(json!({"metadata": {"uid": "a-b"}, "spec": spec})).unwrap();
        let path = |name: &str, cgroup_driver| {
            let runtime = Profile { name: name.into(), cgroup_driver, ..Profile::default() };
            container(&burstable, &NodeFacts { cgroup_root: "/kubepods".into(), runtime, ..NodeFacts::default() }, "1")
        };
        let slice = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-poda_b.slice";
        assert_eq!(path("containerd", None), "/kubepods/burstable/poda-b/1");
        assert_eq!(path("cri-o", Some(CgroupDriver::Cgroupfs)), "/kubepods/burstable/poda-b/crio-1");
        assert_eq!(path("containerd", Some(CgroupDriver::Systemd)), format!("{slice}/cri-containerd-1.scope"));
        assert_eq!(path("cri-o", Some(CgroupDriver::Systemd)), format!("{slice}/crio-1.scope"));
    }

    #[test]
    fn nested_root_becomes_nested_slices() {
        assert_eq!(path("/vm-1/pods/", &[], CgroupDriver::Systemd), "/vm_1.slice/vm_1-pods.slice");
        assert_eq!(path("/kubepods.slice", &[], CgroupDriver::Systemd), "/kubepods.slice");
    }
}

//! Which runtime this is, and what it supports.

use super::{Handler, api};
use crate::spec::settings::CgroupDriver;

/// Has an empty name until the runtime has responded.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// `containerd` or `cri-o`; also the scheme of container ids in the API.
    pub name: String,
    pub version: String,
    /// `None` if the runtime lacks `RuntimeConfig`, as containerd does before 2.0.
    pub cgroup_driver: Option<CgroupDriver>,
    /// Empty for containerd before 2.0.
    pub handlers: Vec<Handler>,
    pub supplemental_groups_policy: bool,
}

impl Profile {
    pub(super) fn new(version: api::VersionResponse, status: &api::StatusResponse, config: Option<api::LinuxRuntimeConfiguration>) -> Self {
        let handlers = status.runtime_handlers.iter().map(|handler| {
            let features = handler.features.unwrap_or_default();
            Handler {
                name: handler.name.clone(),
                recursive_read_only: features.recursive_read_only_mounts,
                user_namespaces: features.user_namespaces,
            }
        });
        let mut handlers: Vec<Handler> = handlers.collect();
        // Runtimes list them in a random order, which would look like a change.
        handlers.sort_by(|a, b| a.name.cmp(&b.name));
        Self {
            name: version.runtime_name,
            version: version.runtime_version.trim_start_matches('v').to_owned(),
            cgroup_driver: config.map(|config| match config.cgroup_driver() {
                api::CgroupDriver::Systemd => CgroupDriver::Systemd,
                api::CgroupDriver::Cgroupfs => CgroupDriver::Cgroupfs,
            }),
            handlers,
            supplemental_groups_policy: status.features.is_some_and(|features| features.supplemental_groups_policy),
        }
    }

    pub fn is_cri_o(&self) -> bool {
        self.name == "cri-o"
    }

    /// The default handler has an empty name.
    pub fn has_user_namespaces(&self, handler: &str) -> bool {
        self.handlers.iter().any(|known| known.name == handler && known.user_namespaces)
    }

    pub fn has_recursive_read_only(&self, handler: &str) -> bool {
        self.handlers.iter().any(|known| known.name == handler && known.recursive_read_only)
    }

    /// Whether to pass an image volume as `Mount.image`. CRI has no feature flag for it.
    ///
    /// containerd accepts it from 2.1, but not with every `subPath`, so the kubelet mounts those images itself.
    pub fn mounts_images(&self, has_sub_path: bool) -> bool {
        let mut numbers = self.version.split('.').map(|number| number.parse::<u32>().ok());
        self.name != "containerd" || (!has_sub_path && (numbers.next().flatten(), numbers.next().flatten()) >= (Some(2), Some(1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_volumes_go_to_runtimes_that_mount_them() {
        let mounts = |name: &str, version: &str| {
            let profile = Profile { name: name.into(), version: version.into(), ..Profile::default() };
            [profile.mounts_images(false), profile.mounts_images(true)]
        };
        assert_eq!(mounts("containerd", "1.6.20~ds1"), [false, false]);
        assert_eq!(mounts("containerd", "2.0.5"), [false, false]);
        assert_eq!(mounts("containerd", "2.10.0"), [true, false]);
        assert_eq!(mounts("cri-o", "1.36.0"), [true, true]);
    }
}

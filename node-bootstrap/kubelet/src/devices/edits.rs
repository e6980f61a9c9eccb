//! What a container needs in order to use a device.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::api::device_plugin::ContainerAllocateResponse;
use crate::cri::api::{self, ContainerConfig};

/// A device plugin's answer to `Allocate`, in the form that is checkpointed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Edits {
    env: BTreeMap<String, String>,
    mounts: Vec<Mount>,
    device_nodes: Vec<DeviceNode>,
    annotations: BTreeMap<String, String>,
    cdi_devices: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Mount {
    container_path: String,
    host_path: String,
    read_only: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct DeviceNode {
    container_path: String,
    host_path: String,
    permissions: String,
}

impl From<ContainerAllocateResponse> for Edits {
    fn from(response: ContainerAllocateResponse) -> Self {
        let mounts = response.mounts.into_iter();
        let nodes = response.devices.into_iter();
        Self {
            env: response.envs.into_iter().collect(),
            mounts: mounts
                .map(|mount| Mount { container_path: mount.container_path, host_path: mount.host_path, read_only: mount.read_only })
                .collect(),
            device_nodes: nodes
                .map(|node| DeviceNode { container_path: node.container_path, host_path: node.host_path, permissions: node.permissions })
                .collect(),
            annotations: response.annotations.into_iter().collect(),
            cdi_devices: response.cdi_devices.into_iter().map(|device| device.name).collect(),
        }
    }
}

impl Edits {
    /// What the container already has under the same name or path stays.
    pub fn apply(self, config: &mut ContainerConfig) {
        for (key, value) in self.env {
            if !config.envs.iter().any(|variable| variable.key == key) {
                config.envs.push(api::KeyValue { key, value: value.into_bytes() });
            }
        }
        for Mount { container_path, host_path, read_only } in self.mounts {
            if !config.mounts.iter().any(|mount| mount.container_path == container_path) {
                config.mounts.push(api::Mount { container_path, host_path, readonly: read_only, ..api::Mount::default() });
            }
        }
        for DeviceNode { container_path, host_path, permissions } in self.device_nodes {
            if !config.devices.iter().any(|device| device.container_path == container_path) {
                config.devices.push(api::Device { container_path, host_path, permissions });
            }
        }
        for (key, value) in self.annotations {
            config.annotations.entry(key).or_insert(value);
        }
        add_cdi_devices(config, self.cdi_devices);
    }
}

pub fn add_cdi_devices(config: &mut ContainerConfig, names: impl IntoIterator<Item = String>) {
    for name in names {
        if !config.cdi_devices.iter().any(|device| device.name == name) {
            config.cdi_devices.push(api::CdiDevice { name });
        }
    }
}

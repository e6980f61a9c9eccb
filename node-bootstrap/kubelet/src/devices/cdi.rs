//! Container Device Interface (CDI) names, for runtimes that would ignore them.
//!
//! containerd before 1.7.2, or with `enable_cdi = false`, starts a container without its CDI devices and reports no error. There the kubelet
//! reads the CDI specs itself and passes on what CRI can express: variables, device nodes, bind mounts and groups. It refuses a device that
//! needs more, such as a hook.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::cri::api::runtime_service_client::RuntimeServiceClient;
use crate::cri::api::{self, ContainerConfig};
use crate::managers::Context;
use crate::socket;

/// Where vendors put specs. The first directory that has a device defines it.
const SPEC_DIRECTORIES: [&str; 2] = ["/var/run/cdi", "/etc/cdi"];
/// Annotations with this prefix list CDI devices, separated by commas.
const ANNOTATION_PREFIX: &str = "cdi.k8s.io/";
const STATUS_TIMEOUT: Duration = Duration::from_secs(10);

/// Makes sure that the container gets its CDI devices or does not start.
pub async fn ensure(context: &Context, config: &mut ContainerConfig) -> Result<(), String> {
    if requested(config).is_empty() {
        return Ok(());
    }
    let failed = |error: &str| format!("failed to ask the container runtime whether it supports CDI: {error}");
    let version = context.runtime.version().await.map_err(|error| failed(&error.to_string()))?;
    let request = socket::within(api::StatusRequest { verbose: true }, STATUS_TIMEOUT);
    let status = RuntimeServiceClient::new(socket::channel(&context.config.socket)).status(request).await;
    let info = status.map_err(|status| failed(status.message()))?.into_inner().info;
    if injects(&version, info.get("config").map_or("", String::as_str)) {
        return Ok(());
    }
    inject(&SPEC_DIRECTORIES.map(PathBuf::from), config)
}

/// Whether the runtime resolves CDI names. `settings` is containerd's configuration as its verbose status shows it.
fn injects(version: &str, settings: &str) -> bool {
    let Some(version) = version.strip_prefix("containerd://") else { return true };
    let numbers: Vec<u32> = version.split(|c: char| !c.is_ascii_digit()).take(3).map(|number| number.parse().unwrap_or(0)).collect();
    let enabled = serde_json::from_str::<serde_json::Value>(settings).ok().and_then(|settings| settings["enableCDI"].as_bool());
    numbers >= vec![1, 7, 2] && enabled.unwrap_or(numbers[0] >= 2)
}

fn requested(config: &ContainerConfig) -> BTreeSet<String> {
    let annotated = config.annotations.iter().filter(|(key, _)| key.starts_with(ANNOTATION_PREFIX)).flat_map(|(_, names)| names.split(','));
    config.cdi_devices.iter().map(|device| device.name.as_str()).chain(annotated).map(str::to_owned).collect()
}

/// Replaces the container's CDI names with what their specs say.
fn inject(directories: &[PathBuf], config: &mut ContainerConfig) -> Result<(), String> {
    let (specs, unreadable) = read_specs(directories);
    for name in requested(config) {
        let (kind, device) = name.split_once('=').ok_or_else(|| format!("CDI device name {name:?} is not of the form vendor/class=name"))?;
        let mut of_kind = specs.iter().filter(|spec| spec.kind == kind);
        let Some((spec, device)) = of_kind.find_map(|spec| Some((spec, spec.devices.iter().find(|known| known.name == device)?))) else {
            let places: Vec<String> = directories.iter().map(|directory| directory.display().to_string()).collect();
            return Err([vec![format!("CDI device {name} not found in {}", places.join(" or "))], unreadable].concat().join("; "));
        };
        spec.container_edits.apply(config).and_then(|()| device.container_edits.apply(config)).map_err(|feature| {
            format!("CDI device {name} needs {feature}, which requires a runtime with CDI; use CRI-O, or containerd 1.7.2 or later with enable_cdi")
        })?;
    }
    config.cdi_devices.clear();
    config.annotations.retain(|key, _| !key.starts_with(ANNOTATION_PREFIX));
    Ok(())
}

/// The specs in order of precedence, and an error for each file that is not one. One vendor's broken file does not affect the others.
fn read_specs(directories: &[PathBuf]) -> (Vec<Spec>, Vec<String>) {
    let mut specs = Vec::new();
    let mut errors = Vec::new();
    for directory in directories {
        let paths: BTreeSet<PathBuf> = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect();
        for path in paths.iter().filter(|path| path.extension().is_some_and(|extension| extension == "json" || extension == "yaml")) {
            match read_spec(path) {
                Ok(spec) => specs.push(spec),
                Err(error) => errors.push(format!("failed to read {}: {error}", path.display())),
            }
        }
    }
    (specs, errors)
}

fn read_spec(path: &Path) -> Result<Spec, Box<dyn std::error::Error>> {
    Ok(wheelhouse_base::document::parse(fs::read(path)?)?)
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Spec {
    kind: String,
    devices: Vec<Device>,
    /// Applies to a container that has any device of the spec.
    #[serde(default)]
    container_edits: ContainerEdits,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Device {
    name: String,
    #[serde(default)]
    container_edits: ContainerEdits,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ContainerEdits {
    env: Vec<String>,
    device_nodes: Vec<DeviceNode>,
    mounts: Vec<Mount>,
    additional_gids: Vec<u32>,
    hooks: Vec<IgnoredAny>,
    net_devices: Vec<IgnoredAny>,
    intel_rdt: Option<IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct DeviceNode {
    path: String,
    host_path: String,
    permissions: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Mount {
    host_path: String,
    container_path: String,
    r#type: String,
    options: Vec<String>,
}

impl ContainerEdits {
    /// CDI's edits override the container's own settings. The error names what CRI cannot express.
    fn apply(&self, config: &mut ContainerConfig) -> Result<(), &'static str> {
        let unsupported = [
            (!self.hooks.is_empty(), "a hook"),
            (!self.net_devices.is_empty(), "a network device"),
            (self.intel_rdt.is_some(), "Intel RDT"),
            (self.mounts.iter().any(|mount| !matches!(mount.r#type.as_str(), "" | "none" | "bind")), "a mount that is not a bind mount"),
        ];
        if let Some((_, feature)) = unsupported.into_iter().find(|(needed, _)| *needed) {
            return Err(feature);
        }
        for (key, value) in self.env.iter().filter_map(|variable| variable.split_once('=')) {
            config.envs.retain(|variable| variable.key != key);
            config.envs.push(api::KeyValue { key: key.to_owned(), value: value.into() });
        }
        for node in &self.device_nodes {
            let or = |value: &str, default: &str| if value.is_empty() { default } else { value }.to_owned();
            config.devices.retain(|device| device.container_path != node.path);
            config.devices.push(api::Device {
                container_path: node.path.clone(),
                host_path: or(&node.host_path, &node.path),
                permissions: or(&node.permissions, "rwm"),
            });
        }
        for mount in &self.mounts {
            config.mounts.retain(|known| known.container_path != mount.container_path);
            config.mounts.push(api::Mount {
                container_path: mount.container_path.clone(),
                host_path: mount.host_path.clone(),
                readonly: mount.options.iter().any(|option| option == "ro"),
                ..api::Mount::default()
            });
        }
        let groups = &mut config.linux.get_or_insert_default().security_context.get_or_insert_default().supplemental_groups;
        // A spec may not add a container to the root group.
        for group in self.additional_gids.iter().filter(|group| **group != 0).map(|group| i64::from(*group)) {
            if !groups.contains(&group) {
                groups.push(group);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SPEC: &str = "\u{feff}cdiVersion: 0.7.0\r
kind: example.com/gpu
containerEdits: {env: [VENDOR=example], additionalGids: [0, 44]}
devices:
- name: \"0\"
  containerEdits:
    deviceNodes: [{path: /dev/gpu0}]
    mounts: [{hostPath: /opt/lib, containerPath: /lib/gpu, options: [ro, bind]}]
- name: hooked
  containerEdits: {hooks: [{hookName: createContainer, path: /bin/true}]}
";

    fn injected(name: &str) -> Result<ContainerConfig, String> {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("gpu.yaml"), SPEC).unwrap();
        fs::write(directory.path().join("broken.json"), "{").unwrap();
        let mut config = ContainerConfig { annotations: [("cdi.k8s.io/gpu".to_owned(), name.to_owned())].into(), ..ContainerConfig::default() };
        inject(&[directory.path().to_owned()], &mut config).map(|()| config)
    }

    #[test]
    fn spec_becomes_variables_nodes_mounts_and_groups() {
        let config = injected("example.com/gpu=0").unwrap();
        assert_eq!(config.envs, [api::KeyValue { key: "VENDOR".into(), value: "example".into() }]);
        assert_eq!(config.devices, [api::Device { container_path: "/dev/gpu0".into(), host_path: "/dev/gpu0".into(), permissions: "rwm".into() }]);
        assert_eq!((config.mounts[0].host_path.as_str(), config.mounts[0].readonly), ("/opt/lib", true));
        assert!(requested(&config).is_empty());
        assert_eq!(config.linux.unwrap().security_context.unwrap().supplemental_groups, [44]);
    }

    #[test]
    fn device_that_cannot_be_injected_is_refused_with_the_cause() {
        assert!(injected("example.com/gpu=hooked").unwrap_err().contains("needs a hook"));
        let missing = injected("example.com/gpu=1").unwrap_err();
        assert!(missing.contains("example.com/gpu=1 not found") && missing.contains("broken.json"), "{missing}");
        assert!(injected("gpu").unwrap_err().contains("vendor/class=name"));
    }

    #[test]
    fn only_runtimes_with_cdi_get_the_names() {
        let (on, off) = (r#"{"enableCDI": true}"#, r#"{"enableCDI": false}"#);
        assert!(injects("cri-o://1.33.0", "") && injects("containerd://1.7.24", on) && injects("containerd://2.2.0", "{}"));
        assert!(!injects("containerd://1.6.20~ds1", "{}") && !injects("containerd://1.7.1", on));
        assert!(!injects("containerd://1.7.24", off) && !injects("containerd://2.0.0", off));
    }
}

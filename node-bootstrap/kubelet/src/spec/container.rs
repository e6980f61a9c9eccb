//! One container as the runtime is asked for it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, Pod, VolumeMount};
use wheelhouse_base::fnv;

use super::env::Environment;
use super::security::{self, ImageUser};
use super::{ConfigError, NodeFacts, labels, meta, resources};
use crate::cri::api::{ContainerConfig, ContainerMetadata, ImageSpec, KeyValue, LinuxContainerConfig, Mount, MountPropagation};
use crate::volumes::part_place;
use crate::volumes::payload::is_payload;
use crate::volumes::sub_path::SubPath;

/// Upstream's default of `terminationMessagePath`.
const MESSAGE_PATH: &str = "/dev/termination-log";

/// What a container is made of beside its spec.
pub struct Parts<'a> {
    pub pod: &'a Pod,
    pub container: &'a Container,
    pub attempt: u32,
    pub node: &'a NodeFacts,
    pub environment: &'a Environment,
    /// The image's reference in the runtime, and who it runs as.
    pub image: &'a str,
    pub image_user: &'a ImageUser,
    /// Where each volume lies.
    pub volumes: &'a BTreeMap<String, PathBuf>,
    /// The pod's own on the node, where parts of volumes are put.
    pub pod_folder: &'a Path,
    /// On the node; mounted at `/etc/hosts` unless the spec mounts something there.
    pub hosts_file: Option<&'a Path>,
    /// On the node; behind the termination message path.
    pub message_file: &'a Path,
    /// For an ephemeral container: whose processes it sees.
    pub target_id: &'a str,
    /// The runtime handler of the sandbox.
    pub handler: &'a str,
    /// The image volumes that the runtime mounts itself, by name.
    pub image_volumes: &'a BTreeMap<String, ImageSpec>,
}

/// Of the part of the spec that a running container cannot take over.
pub fn hash(container: &Container) -> String {
    let text = format!("{}\0{}", container.name, container.image.as_deref().unwrap_or_default());
    let hash = fnv::hash32(text.bytes());
    format!("{hash:x}")
}

pub fn config(parts: &Parts<'_>) -> Result<ContainerConfig, ConfigError> {
    let Parts { pod, container, environment, .. } = parts;
    let expand = |list: &Option<Vec<String>>| list.iter().flatten().map(|text| environment.expand(text)).collect();
    let own = |key: &str, value: &str| (key.to_owned(), value.to_owned());
    let message_path = container.termination_message_path.as_deref().unwrap_or(MESSAGE_PATH);
    Ok(ContainerConfig {
        metadata: Some(ContainerMetadata { name: container.name.clone(), attempt: parts.attempt }),
        image: Some(ImageSpec {
            image: parts.image.to_owned(),
            user_specified_image: container.image.clone().unwrap_or_default(),
            ..ImageSpec::default()
        }),
        command: expand(&container.command),
        args: expand(&container.args),
        working_dir: container.working_dir.clone().unwrap_or_default(),
        envs: environment.iter().map(|(key, value)| KeyValue { key: key.to_owned(), value: value.as_bytes().to_vec() }).collect(),
        mounts: mounts(parts, message_path)?,
        labels: [
            own(labels::POD_NAME, meta(&pod.metadata.name)),
            own(labels::POD_NAMESPACE, meta(&pod.metadata.namespace)),
            own(labels::POD_UID, meta(&pod.metadata.uid)),
            own(labels::CONTAINER_NAME, &container.name),
        ]
        .into(),
        annotations: [
            own(labels::CONTAINER_HASH, &hash(container)),
            own(labels::RESOURCES, &resources::Applied::in_pod(pod.spec.as_ref(), container).text()),
            own(labels::RESTART_COUNT, &parts.attempt.to_string()),
            own(labels::MESSAGE_PATH, message_path),
            own(labels::MESSAGE_POLICY, container.termination_message_policy.as_deref().unwrap_or("File")),
            own(labels::MESSAGE_FILE, &parts.message_file.display().to_string()),
            own(labels::POD_GRACE, &pod.spec.as_ref().and_then(|spec| spec.termination_grace_period_seconds).unwrap_or(30).to_string()),
        ]
        .into(),
        log_path: format!("{}/{}.log", container.name, parts.attempt),
        stdin: container.stdin == Some(true),
        stdin_once: container.stdin_once == Some(true),
        tty: container.tty == Some(true),
        linux: Some(LinuxContainerConfig {
            resources: Some(resources::of_container(pod, container, parts.node)),
            security_context: Some(security::of_container(pod, container, parts.image_user, parts.target_id, parts.node)?),
        }),
        ..ContainerConfig::default()
    })
}

fn mounts(parts: &Parts<'_>, message_path: &str) -> Result<Vec<Mount>, ConfigError> {
    let mut mounts = Vec::new();
    for (index, mount) in parts.container.volume_mounts.iter().flatten().enumerate() {
        mounts.push(volume_mount(parts, index, mount)?);
    }
    let taken = |mounts: &[Mount], path: &str| mounts.iter().any(|mount| mount.container_path == path);
    let plain = |path: &str, file: &Path| Mount {
        container_path: Path::new("/").join(path).display().to_string(),
        host_path: file.display().to_string(),
        selinux_relabel: parts.node.selinux,
        ..Mount::default()
    };
    if let Some(file) = parts.hosts_file.filter(|_| !taken(&mounts, "/etc/hosts")) {
        mounts.push(plain("/etc/hosts", file));
    }
    if !message_path.is_empty() && !taken(&mounts, message_path) {
        mounts.push(plain(message_path, parts.message_file));
    }
    Ok(mounts)
}

/// The parts of volumes that the container mounts. They have to be in their places before the container is made.
pub fn sub_paths(parts: &Parts<'_>) -> Result<Vec<SubPath>, ConfigError> {
    let mounts = parts.container.volume_mounts.iter().flatten().enumerate();
    mounts.filter_map(|(index, mount)| sub_path(parts, index, mount).transpose()).collect()
}

fn sub_path(parts: &Parts<'_>, index: usize, mount: &VolumeMount) -> Result<Option<SubPath>, ConfigError> {
    let volume = volume_of(parts, mount)?;
    let path = path_in_volume(parts, mount)?;
    let at = part_place(parts.pod_folder, &mount.name, &parts.container.name, index);
    Ok((!path.is_empty() && !parts.image_volumes.contains_key(&mount.name)).then(|| SubPath { volume: volume.clone(), path, at }))
}

fn path_in_volume(parts: &Parts<'_>, mount: &VolumeMount) -> Result<String, ConfigError> {
    let path = match mount.sub_path_expr.as_deref().filter(|text| !text.is_empty()) {
        Some(text) => parts.environment.expand_known(text).map_err(|names| ConfigError(format!("missing value for {names}")))?,
        None => mount.sub_path.clone().unwrap_or_default(),
    };
    if path.starts_with('/') || path.split('/').any(|part| part == "..") {
        return Err(ConfigError(format!("subPath \"{path}\" must be a relative path without '..'")));
    }
    Ok(path)
}

/// Whether the submounts of a mount are read-only too (KEP-3857).
pub fn is_recursively_read_only(mount: &VolumeMount, is_supported: bool) -> Result<bool, ConfigError> {
    match mount.recursive_read_only.as_deref() {
        Some("Enabled") if !is_supported => {
            let cause = format!("volume {:?} requested recursive read-only mode, but it is not supported by the runtime", mount.name);
            Err(ConfigError(format!("failed to resolve recursive read-only mode: {cause}")))
        }
        Some("Enabled" | "IfPossible") => Ok(is_supported),
        _ => Ok(false),
    }
}

fn volume_of<'a>(parts: &Parts<'a>, mount: &VolumeMount) -> Result<&'a PathBuf, ConfigError> {
    let missing = || ConfigError(format!("cannot find volume \"{}\" to mount into container \"{}\"", mount.name, parts.container.name));
    parts.volumes.get(&mount.name).ok_or_else(missing)
}

fn volume_mount(parts: &Parts<'_>, index: usize, mount: &VolumeMount) -> Result<Mount, ConfigError> {
    let host_path = match sub_path(parts, index, mount)? {
        Some(part) => part.at,
        None => volume_of(parts, mount)?.clone(),
    };
    let propagation = match mount.mount_propagation.as_deref() {
        Some("HostToContainer") => MountPropagation::PropagationHostToContainer,
        Some("Bidirectional") => MountPropagation::PropagationBidirectional,
        _ => MountPropagation::PropagationPrivate,
    };
    let container_path = if mount.mount_path.starts_with('/') { mount.mount_path.clone() } else { format!("/{}", mount.mount_path) };
    // What the kubelet writes is nobody else's to write, and a claim may be taken read-only by the whole pod.
    let mut volumes = parts.pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
    let volume = volumes.find(|volume| volume.name == mount.name);
    let fixed = volume.is_some_and(|volume| {
        let claim = volume.persistent_volume_claim.as_ref();
        let is_read_only_export = volume.nfs.as_ref().is_some_and(|export| export.read_only == Some(true));
        is_payload(volume) || volume.image.is_some() || is_read_only_export || claim.is_some_and(|claim| claim.read_only == Some(true))
    });
    let readonly = mount.read_only == Some(true) || fixed;
    let image = parts.image_volumes.get(&mount.name).cloned();
    Ok(Mount {
        container_path,
        host_path: if image.is_some() { String::new() } else { host_path.display().to_string() },
        image_sub_path: if image.is_some() { path_in_volume(parts, mount)? } else { String::new() },
        image,
        readonly,
        recursive_read_only: is_recursively_read_only(mount, parts.node.runtime.has_recursive_read_only(parts.handler))?,
        // A new label would lock the node out of a host path. The CSI manager decides for persistent volumes.
        selinux_relabel: parts.node.selinux && volume.is_some_and(|volume| is_payload(volume) || volume.empty_dir.is_some()),
        propagation: propagation as i32,
        ..Mount::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn made_of<T>(container: serde_json::Value, of: fn(&Parts<'_>) -> Result<T, ConfigError>) -> Result<T, ConfigError> {
        let pod: Pod = serde_json::from_value(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": "n", "uid": "u"},
            "spec": {"containers": [container], "volumes": [{"name": "v", "emptyDir": {}}, {"name": "s", "secret": {"secretName": "s"}},
                {"name": "h", "hostPath": {"path": "/vol/h"}}]}}))
        .unwrap();
        let mut environment = Environment::default();
        environment.set("POD", "p".into());
        of(&Parts {
            pod: &pod,
            container: &pod.spec.as_ref().unwrap().containers[0],
            attempt: 2,
            node: &NodeFacts { selinux: true, ..NodeFacts::default() },
            environment: &environment,
            image: "sha256:1",
            image_user: &ImageUser::default(),
            volumes: &["v", "s", "h"].map(|name| (name.to_owned(), Path::new("/vol").join(name))).into(),
            pod_folder: Path::new("/pod"),
            hosts_file: Some(Path::new("/pod/hosts")),
            message_file: Path::new("/pod/msg"),
            target_id: "",
            handler: "",
            image_volumes: &BTreeMap::new(),
        })
    }

    #[test]
    fn mounts_commands_and_files_come_together() {
        let mounts = json!([{"name": "v", "mountPath": "/data"}, {"name": "v", "mountPath": "/part", "subPathExpr": "$(POD)/x", "readOnly": true},
            {"name": "s", "mountPath": "/secret"}]);
        let container = json!({"name": "c", "image": "i", "command": ["run", "$(POD)"], "volumeMounts": mounts});
        let config = made_of(container.clone(), config).unwrap();
        assert_eq!(config.command, ["run", "p"]);
        let all: Vec<String> = config.mounts.iter().map(|m| format!("{}={} {}", m.container_path, m.host_path, m.readonly)).collect();
        let part = "/pod/volume-subpaths/v/c/1";
        let expected = ["/data=/vol/v false", &format!("/part={part} true"), "/secret=/vol/s true", "/etc/hosts=/pod/hosts false"];
        assert_eq!(all[..4], expected);
        assert_eq!(all[4..], ["/dev/termination-log=/pod/msg false"]);
        assert_eq!(config.log_path, "c/2.log");
        assert_eq!(made_of(container, sub_paths).unwrap(), [SubPath { volume: "/vol/v".into(), path: "p/x".into(), at: part.into() }]);
    }

    #[test]
    fn a_mount_may_not_leave_its_volume() {
        for sub in ["../x", "/etc", "a/../../b"] {
            assert!(made_of(json!({"name": "c", "volumeMounts": [{"name": "v", "mountPath": "/d", "subPath": sub}]}), config).is_err(), "{sub}");
        }
        let unset = made_of(json!({"name": "c", "volumeMounts": [{"name": "v", "mountPath": "/d", "subPathExpr": "$(NONE)"}]}), config);
        assert_eq!(unset.unwrap_err().0, "missing value for NONE");
        let unknown = made_of(json!({"name": "c", "volumeMounts": [{"name": "w", "mountPath": "/d"}]}), config);
        assert_eq!(unknown.unwrap_err().0, "cannot find volume \"w\" to mount into container \"c\"");
    }

    #[test]
    fn selinux_relabels_only_the_pods_own_volumes() {
        let mounts = ["v", "s", "h"].map(|name| json!({"name": name, "mountPath": name}));
        let mounts = made_of(json!({"name": "c", "volumeMounts": mounts}), config).unwrap().mounts;
        let relabeled: Vec<&str> = mounts.iter().filter(|mount| mount.selinux_relabel).map(|mount| mount.container_path.as_str()).collect();
        assert_eq!(relabeled, ["/v", "/s", "/etc/hosts", "/dev/termination-log"]);
    }

    #[test]
    fn recursive_read_only_is_an_error_only_if_required() {
        let with = |mode: &str| json!({"name": "c", "volumeMounts": [{"name": "h", "mountPath": "/h", "readOnly": true, "recursiveReadOnly": mode}]});
        assert!(!made_of(with("IfPossible"), config).unwrap().mounts[0].recursive_read_only);
        assert!(made_of(with("Enabled"), config).unwrap_err().0.ends_with("not supported by the runtime"));
    }
}

//! SELinux labels of persistent volumes (KEP-1710).
//!
//! The driver mounts a ReadWriteOncePod volume with the pod's label, which takes constant time. For other volumes, and for pods with
//! `seLinuxChangePolicy: Recursive`, the runtime relabels every file. Only [`default_label`] does I/O.

use std::collections::BTreeSet;
use std::path::Path;

use k8s_openapi::api::core::v1::{self as core, Pod, SELinuxOptions};
use k8s_openapi::api::storage::v1::CSIDriverSpec;

use super::volume::Volume;
use crate::lifecycle::all_containers;
use crate::spec::meta;
use crate::volumes::claims::{self, Claimed};

/// The label of container files in the common policies.
const FALLBACK: &str = "system_u:object_r:container_file_t:s0";

/// The label that the machine's policy gives to container files.
pub(super) fn default_label() -> String {
    let read = |path: &str, key: &str| setting(&std::fs::read_to_string(path).ok()?, key);
    let policy = read("/etc/selinux/config", "SELINUXTYPE");
    policy.and_then(|policy| read(&format!("/etc/selinux/{policy}/contexts/lxc_contexts"), "file")).unwrap_or_else(|| FALLBACK.to_owned())
}

/// The value of a line such as `key = "value"`.
fn setting(text: &str, key: &str) -> Option<String> {
    let (_, value) = text.lines().filter_map(|line| line.split_once('=')).find(|(name, _)| name.trim() == key)?;
    Some(value.trim().trim_matches('"').to_owned())
}

/// The label with which the driver mounts the volume, if it does.
pub(super) fn mount_label(pod: &Pod, volume: &Volume, settings: &CSIDriverSpec, default: &str) -> Result<Option<String>, String> {
    let Some(spec) = &pod.spec else { return Ok(None) };
    let shared = spec.security_context.clone().unwrap_or_default();
    let is_supported = settings.se_linux_mount == Some(true) && volume.access_modes == ["ReadWriteOncePod"] && !volume.is_block;
    if !is_supported || shared.se_linux_change_policy.as_deref() == Some("Recursive") {
        return Ok(None);
    }
    let names: Vec<&String> =
        spec.volumes.iter().flatten().filter(|entry| claims::name(pod, entry) == volume.claim).map(|entry| &entry.name).collect();
    let mut labels = BTreeSet::new();
    for (container, _) in all_containers(spec) {
        if container.volume_mounts.iter().flatten().any(|mount| names.contains(&&mount.name)) {
            let options = container.security_context.and_then(|context| context.se_linux_options).or_else(|| shared.se_linux_options.clone());
            labels.insert(options.and_then(|options| file_label(&options, default)));
        }
    }
    if labels.len() > 1 {
        return Err("the containers that mount the volume have different SELinux labels".to_owned());
    }
    // The label becomes part of a mount option, so a quote in it would start another option.
    let is_plain = |label: &str| label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.,:".contains(&byte));
    match labels.pop_first().flatten() {
        Some(label) if !is_plain(&label) => Err(format!("invalid SELinux label {label:?}")),
        label => Ok(label),
    }
}

/// Files take the user and the level of their container. Without a level the runtime picks a random one, which the kubelet cannot know.
fn file_label(options: &SELinuxOptions, default: &str) -> Option<String> {
    let level = options.level.as_deref().filter(|level| !level.is_empty())?;
    let mut parts = default.split(':');
    let (default_user, role, kind) = (parts.next()?, parts.next()?, parts.next()?);
    let user = Some(meta(&options.user)).filter(|user| !user.is_empty()).unwrap_or(default_user);
    Some(format!("{user}:{role}:{kind}:{level}"))
}

/// Quoted, because a level contains commas.
pub(super) fn mount_option(label: &str) -> String {
    format!("context=\"{label}\"")
}

/// The names of the pod's writable CSI and `local` volumes. The runtime relabels those whose filesystem [`stores_labels`].
pub(super) fn relabelled(pod: &Pod, claimed: &Claimed) -> Vec<String> {
    let is_relabelled = |entry: &&core::Volume| match claimed.get(&entry.name).and_then(|bound| bound.spec.as_ref()) {
        Some(bound) => (bound.csi.is_some() || bound.local.is_some()) && !claims::is_read_only(entry),
        None => entry.csi.as_ref().is_some_and(|source| source.read_only != Some(true)),
    };
    pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten()).filter(is_relabelled).map(|entry| entry.name.clone()).collect()
}

/// Whether the filesystem at `path` has a label for each file. One that is mounted with `context=` does not.
pub(super) fn stores_labels(mountinfo: &str, path: &Path) -> bool {
    let mounts = mountinfo.lines().filter_map(|line| Some((line.split(' ').nth(4)?.replace("\\040", " "), line.rsplit(' ').next()?)));
    let innermost = mounts.filter(|(point, _)| path.starts_with(point)).max_by_key(|(point, _)| point.len());
    innermost.is_some_and(|(_, options)| options.split(',').any(|option| option == "seclabel"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    /// A pod with two containers that mount the claim `c`. `own` holds the SELinux options of the second.
    fn label(context: Value, own: Value, mode: &str, is_supported: bool) -> Result<Option<String>, String> {
        let mounts = json!([{"name": "v", "mountPath": "/v"}]);
        let pod = from_value(json!({"metadata": {}, "spec": {"securityContext": context,
            "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}],
            "containers": [{"name": "a", "volumeMounts": mounts}, {"name": "b", "volumeMounts": mounts, "securityContext": {"seLinuxOptions": own}},
                {"name": "unrelated", "securityContext": {"seLinuxOptions": {"level": "s0:c9"}}}]}}));
        let volume = Volume { claim: Some("c".into()), access_modes: vec![mode.into()], ..Volume::default() };
        mount_label(&pod.unwrap(), &volume, &from_value(json!({"seLinuxMount": is_supported})).unwrap(), FALLBACK)
    }

    #[test]
    fn only_a_single_pod_volume_of_a_supporting_driver_is_mounted_with_a_label() {
        let level = json!({"seLinuxOptions": {"level": "s0:c1,c2", "type": "spc_t"}});
        let found = label(level.clone(), Value::Null, "ReadWriteOncePod", true).unwrap().unwrap();
        assert_eq!(mount_option(&found), r#"context="system_u:object_r:container_file_t:s0:c1,c2""#);
        assert_eq!(label(level.clone(), Value::Null, "ReadWriteOnce", true), Ok(None));
        assert_eq!(label(level, Value::Null, "ReadWriteOncePod", false), Ok(None));
        for context in
            [json!({}), json!({"seLinuxOptions": {"user": "u"}}), json!({"seLinuxOptions": {"level": "s0"}, "seLinuxChangePolicy": "Recursive"})]
        {
            assert_eq!(label(context, Value::Null, "ReadWriteOncePod", true), Ok(None));
        }
    }

    #[test]
    fn conflicting_and_malformed_labels_are_refused() {
        let with = |shared: &str, own: &str| label(json!({"seLinuxOptions": {"level": shared}}), json!({"level": own}), "ReadWriteOncePod", true);
        assert!(with("s0:c1", "s0:c2").unwrap_err().contains("different SELinux labels"));
        assert!(with("s0\",suid", "s0\",suid").unwrap_err().starts_with("invalid SELinux label"));
    }

    #[test]
    fn the_policy_gives_the_role_and_type_of_a_label() {
        let default = setting("process = \"u:r:p_t:s0\"\n# file = old\nfile = \"u:object_r:svirt_t:s0\"\n", "file").unwrap();
        let options = from_value(json!({"user": "staff_u", "role": "other_r", "level": "s0:c3"})).unwrap();
        assert_eq!(file_label(&options, &default).unwrap(), "staff_u:object_r:svirt_t:s0:c3");
    }

    #[test]
    fn writable_csi_and_local_volumes_are_relabelled() {
        let claim = |name: &str, read_only: bool| json!({"name": name, "persistentVolumeClaim": {"claimName": name, "readOnly": read_only}});
        let volumes = json!([claim("csi", false), claim("fixed", true), claim("local", false), claim("host", false),
            {"name": "inline", "csi": {"driver": "d"}}, {"name": "path", "hostPath": {"path": "/"}}]);
        let csi = json!({"spec": {"csi": {"driver": "d", "volumeHandle": "h"}}});
        let claimed = json!({"csi": csi, "fixed": csi, "local": {"spec": {"local": {"path": "/d"}}}, "host": {"spec": {"hostPath": {"path": "/"}}}});
        let pod = from_value(json!({"metadata": {}, "spec": {"containers": [], "volumes": volumes}})).unwrap();
        assert_eq!(relabelled(&pod, &from_value(claimed).unwrap()), ["csi", "local", "inline"]);
    }

    #[test]
    fn a_filesystem_with_a_context_or_without_labels_is_not_relabelled() {
        let mountinfo = "1 0 8:1 / / rw - xfs /dev/a rw,seclabel\n\
            2 1 8:2 / /once rw - ext4 /dev/b rw,context=\"system_u:object_r:container_file_t:s0:c1,c2\"\n\
            3 1 0:9 / /my\\040share rw - nfs4 s:/ rw,vers=4.2\n";
        assert_eq!(["/once-more", "/once/sub", "/my share"].map(|path| stores_labels(mountinfo, Path::new(path))), [true, false, false]);
    }
}

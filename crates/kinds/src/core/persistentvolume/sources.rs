//! Validates the source of a PersistentVolume.

use std::sync::LazyLock;

use k8s_openapi::api::core::v1::PersistentVolumeSpec;
use regex::Regex;
use wheelhouse_meta::validation as names;

use crate::core::pod::validate::volume_source::{SOURCES, Source};
use crate::core::pod::validate::volumes;
use crate::prelude::*;

const HOST_PATH_TYPES: &[&str] = &["", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket"];

/// The three forms of an iSCSI name (RFC 3720, RFC 3980).
static ISCSI_NAME: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^(iqn\.[0-9]{4}-[0-9]{2}\.[[:alnum:].-]+:[^,;*&$|[:space:]]+|eui.[[:alnum:]]{16}|naa.[[:alnum:]]{32})$";
    Regex::new(pattern).expect("the pattern is a valid constant")
});

/// Requires exactly one source, and validates it.
pub fn source(spec: &PersistentVolumeSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let fields = serde_json::to_value(spec).unwrap_or_default();
    let mut set = SOURCES.iter().map(|(name, _)| *name).filter(|name| fields.get(*name).is_some());
    let Some(name) = set.next() else {
        errors.push(FieldError::required(path, "must specify a volume type"));
        return;
    };
    validate(&fields, name, path, errors);
    if name == "local" && spec.node_affinity.is_none() {
        errors.push(FieldError::required(&path.child("nodeAffinity"), "Local volume requires node affinity"));
    }
    for name in set {
        // Kubernetes accepts a FlexVolume after another source.
        if name == "flexVolume" {
            validate(&fields, name, path, errors);
            continue;
        }
        let name = if name == "cephfs" { "cephFS" } else { name };
        errors.push(FieldError::forbidden(&path.child(name), "may not specify more than 1 volume type"));
    }
}

fn validate(spec: &Value, plugin: &str, path: &Path<'_>, errors: &mut ErrorList) {
    let mut source = Source::new(spec, plugin, path, errors);
    source.validate_shared(plugin);
    match plugin {
        "hostPath" | "local" => {
            volumes::no_backsteps(source.string("path"), &source.path.child("path"), source.errors);
            source.supported("type", HOST_PATH_TYPES);
        }
        "glusterfs" if source.get("endpointsNamespace") == "" => {
            source.invalid("endpointsNamespace", "if the endpointnamespace is set, it must be a valid namespace name");
        }
        "glusterfs" => source.format("endpointsNamespace", names::dns1123_label),
        "nfs" if !source.string("path").starts_with('/') => source.invalid("path", "must be an absolute path"),
        "azureFile" if source.get("secretNamespace") == "" => source.require(&["secretNamespace"]),
        "cinder" | "storageos" if source.has("secretRef") => source.require(&["secretRef.namespace"]),
        "quobyte" => {
            source.require(&["volume"]);
            source.quobyte(|host| !host.contains(':') || host.ends_with(']'));
        }
        "iscsi" => iscsi(&mut source),
        "fc" => {
            source.fibre_channel();
            source.fibre_channel_lun();
        }
        "csi" => csi(&mut source),
        _ => {}
    }
}

fn iscsi(source: &mut Source<'_>) {
    if source.has("iqn") && !ISCSI_NAME.is_match(source.string("iqn")) {
        source.invalid("iqn", "must be valid format");
    }
    source.byte("lun", 0);
    if source.has("secretRef") {
        source.require(&["secretRef.name"]);
    } else if source.has("chapAuthDiscovery") || source.has("chapAuthSession") {
        source.require(&["secretRef"]);
    }
    if let Some(initiator) = source.get("initiatorName").as_str().filter(|name| !ISCSI_NAME.is_match(name)) {
        source.errors.push(FieldError::invalid(&source.path.child("initiatorname"), initiator, "must be valid format"));
    }
}

fn csi(source: &mut Source<'_>) {
    volumes::csi_driver_name(source.string("driver"), &source.path.child("driver"), source.errors);
    source.require(&["volumeHandle"]);
    // Kubernetes does not validate nodeStageSecretRef.
    for secret in ["controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef", "nodeExpandSecretRef"] {
        if source.has(secret) {
            let name = format!("{secret}.name");
            let namespace = format!("{secret}.namespace");
            source.require(&[&name, &namespace]);
            source.format(&name, names::dns1123_subdomain);
            source.format(&namespace, names::dns1123_label);
        }
    }
}

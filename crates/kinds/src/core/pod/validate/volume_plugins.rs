//! Validation of the in-tree volume plugins for cloud disks and network storage.

use std::sync::LazyLock;

use k8s_openapi::api::core::v1::{
    AzureDiskVolumeSource, FCVolumeSource, FlexVolumeSource, FlockerVolumeSource, ISCSIVolumeSource, QuobyteVolumeSource, Volume,
};
use regex::Regex;
use wheelhouse_meta::validation as names;

use super::{optional_name, supported};
use crate::prelude::*;

/// Validates the source named `plugin`. `volume_path` is that of the volume.
pub fn validate(volume: &Volume, plugin: &str, volume_path: &Path<'_>, errors: &mut ErrorList) {
    let path = volume_path.child(if plugin == "gcePersistentDisk" { "persistentDisk" } else { plugin });
    let json = serde_json::to_value(volume).unwrap_or_default();
    let source = &json[plugin];
    let is_empty = |value: &Value| value.is_null() || value == "" || value.as_array().is_some_and(Vec::is_empty);
    for field in required_fields(plugin).iter().filter(|field| is_empty(&source[**field])) {
        errors.push(FieldError::required(&path.child(field), ""));
    }
    for (field, lowest) in [("partition", 1), ("lun", 0)] {
        let used = plugin != "fc" || !is_empty(&source["targetWWNs"]);
        if let Some(number) = source[field].as_i64().filter(|number| used && !(0..=255).contains(number)) {
            errors.push(FieldError::invalid(&path.child(field), number, names::range_error(lowest, 255)));
        }
    }
    match (plugin, volume) {
        ("iscsi", Volume { iscsi: Some(source), .. }) => iscsi(source, &volume.name, volume_path, errors),
        ("fc", Volume { fc: Some(source), .. }) => fibre_channel(source, &path, errors),
        ("flocker", Volume { flocker: Some(source), .. }) => flocker(source, &path, errors),
        ("quobyte", Volume { quobyte: Some(source), .. }) => quobyte(source, &path, errors),
        ("flexVolume", Volume { flex_volume: Some(source), .. }) => flex_volume(source, &path, errors),
        ("azureDisk", Volume { azure_disk: Some(source), .. }) => azure_disk(source, &path, errors),
        ("storageos", Volume { storageos: Some(source), .. }) => {
            optional_name(text(&source.volume_name), names::dns1123_label, &path.child("volumeName"), errors);
            optional_name(text(&source.volume_namespace), names::dns1123_label, &path.child("volumeNamespace"), errors);
        }
        _ => {}
    }
    if matches!(plugin, "cinder" | "storageos") && source.get("secretRef").is_some_and(|secret| is_empty(&secret["name"])) {
        errors.push(FieldError::required(&path.child("secretRef.name"), ""));
    }
}

fn required_fields(plugin: &str) -> &'static [&'static str] {
    match plugin {
        "awsElasticBlockStore" | "cinder" | "portworxVolume" => &["volumeID"],
        "azureDisk" => &["diskName", "diskURI"],
        "azureFile" => &["secretName", "shareName"],
        "cephfs" => &["monitors"],
        "flexVolume" => &["driver"],
        "gcePersistentDisk" => &["pdName"],
        "glusterfs" => &["endpoints", "path"],
        "iscsi" => &["targetPortal", "iqn"],
        "photonPersistentDisk" => &["pdID"],
        "rbd" => &["monitors", "image"],
        "scaleIO" => &["gateway", "system", "volumeName"],
        "storageos" => &["volumeName"],
        "vsphereVolume" => &["volumePath"],
        _ => &[],
    }
}

fn iscsi(source: &ISCSIVolumeSource, volume_name: &str, volume_path: &Path<'_>, errors: &mut ErrorList) {
    let path = volume_path.child("iscsi");
    optional_name(&source.iqn, iscsi_name, &path.child("iqn"), errors);
    if (source.chap_auth_discovery == Some(true) || source.chap_auth_session == Some(true)) && source.secret_ref.is_none() {
        errors.push(FieldError::required(&path.child("secretRef"), ""));
    }
    let Some(initiator) = &source.initiator_name else { return };
    validation::texts(iscsi_name(initiator), initiator, &path.child("initiatorname"), errors);
    if volume_name.len() + source.target_portal.len() >= 64 {
        let detail = "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.";
        errors.push(FieldError::invalid(&volume_path.child("name"), volume_name, detail));
    }
}

/// Checks the name formats of RFC 3720 and RFC 3980.
fn iscsi_name(name: &str) -> Vec<String> {
    const PATTERN: &str = r"(iqn\.[0-9]{4}-[0-9]{2}\.[-.[:alnum:]]+:[^,;*&$|[:space:]]+|^eui.[[:alnum:]]{16}|^naa.[[:alnum:]]{32})$";
    static FORMAT: LazyLock<Regex> = LazyLock::new(|| Regex::new(PATTERN).expect("the pattern is a valid constant"));
    match name.get(..3) {
        Some("iqn" | "eui" | "naa") if FORMAT.is_match(name) => Vec::new(),
        Some("iqn" | "eui" | "naa") => vec!["must be valid format".to_owned()],
        _ => vec!["must be valid format starting with iqn, eui, or naa".to_owned()],
    }
}

fn fibre_channel(source: &FCVolumeSource, path: &Path<'_>, errors: &mut ErrorList) {
    let targets = items(&source.target_wwns);
    let here = path.child("targetWWNs");
    match (targets.is_empty(), items(&source.wwids).is_empty()) {
        (true, true) => errors.push(FieldError::required(&here, "must specify either targetWWNs or wwids, but not both")),
        (false, false) => {
            errors.push(FieldError::invalid(&here, BadValue::typed(&targets), "targetWWNs and wwids can not be specified simultaneously"))
        }
        _ => {}
    }
    if !targets.is_empty() && source.lun.is_none() {
        errors.push(FieldError::required(&path.child("lun"), "lun is required if targetWWNs is specified"));
    }
}

fn flocker(source: &FlockerVolumeSource, path: &Path<'_>, errors: &mut ErrorList) {
    let name = text(&source.dataset_name);
    match (name.is_empty(), text(&source.dataset_uuid).is_empty()) {
        (true, true) => errors.push(FieldError::required(path, "one of datasetName and datasetUUID is required")),
        (false, false) => errors.push(FieldError::invalid(path, "resource", "datasetName and datasetUUID can not be specified simultaneously")),
        _ => {}
    }
    if name.contains('/') {
        errors.push(FieldError::invalid(&path.child("datasetName"), name, "must not contain '/'"));
    }
}

fn quobyte(source: &QuobyteVolumeSource, path: &Path<'_>, errors: &mut ErrorList) {
    const FORMAT: &str = "must be a host:port pair or multiple pairs separated by commas";
    let is_host = |host: &str| !host.contains([':', '[', ']']) || (host.starts_with('[') && host.ends_with(']'));
    if source.registry.is_empty() {
        errors.push(FieldError::required(&path.child("registry"), FORMAT));
    } else if text(&source.tenant).len() > 64 {
        errors.push(FieldError::required(&path.child("tenant"), "must be a UUID and may not exceed a length of 64 characters"));
    } else if !source.registry.split(',').all(|pair| pair.rsplit_once(':').is_some_and(|(host, _)| is_host(host))) {
        errors.push(FieldError::invalid(&path.child("registry"), &source.registry, FORMAT));
    }
    if source.volume.is_empty() {
        errors.push(FieldError::required(&path.child("volume"), ""));
    }
}

fn flex_volume(source: &FlexVolumeSource, path: &Path<'_>, errors: &mut ErrorList) {
    for (key, _) in source.options.iter().flatten() {
        let domain = format!(".{}", key.split('/').next().unwrap_or_default().to_lowercase());
        if domain.ends_with(".kubernetes.io") || domain.ends_with(".k8s.io") {
            errors.push(FieldError::invalid(&path.child("options").key(key), key, "kubernetes.io and k8s.io namespaces are reserved"));
        }
    }
}

fn azure_disk(source: &AzureDiskVolumeSource, path: &Path<'_>, errors: &mut ErrorList) {
    supported(text(&source.caching_mode), &["None", "ReadOnly", "ReadWrite"], &path.child("cachingMode"), errors);
    supported(text(&source.kind), &["Dedicated", "Managed", "Shared"], &path.child("kind"), errors);
    let (prefix, rest) = match text(&source.kind) {
        "Managed" => ("/subscriptions/", "{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}"),
        _ => ("https://", "{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"),
    };
    if !source.disk_uri.starts_with(prefix) {
        errors.push(FieldError::not_supported(&path.child("diskURI"), &source.disk_uri, &[format!("{prefix}{rest}")]));
    }
}

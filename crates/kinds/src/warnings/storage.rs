//! Warnings about volumes, claims and CSI drivers.

use serde_json::Value;
use wheelhouse_meta::gotext::quote;

use super::{Field, Warnings, node_labels};

/// Files of one volume that are compared with each other. The comparison is quadratic.
const MAX_COMPARED_FILES: usize = 512;

const DEPRECATED_PLUGINS: [(&str, &str); 9] = [
    ("cephfs", "deprecated in v1.28, non-functional in v1.31+"),
    ("flocker", "deprecated in v1.22, non-functional in v1.25+"),
    ("gitRepo", "deprecated in v1.11, and disabled by default in v1.33+"),
    ("glusterfs", "deprecated in v1.25, non-functional in v1.26+"),
    ("photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"),
    ("quobyte", "deprecated in v1.22, non-functional in v1.25+"),
    ("rbd", "deprecated in v1.28, non-functional in v1.31+"),
    ("scaleIO", "deprecated in v1.16, non-functional in v1.22+"),
    ("storageos", "deprecated in v1.22, non-functional in v1.25+"),
];

pub fn volume(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    class_annotation(object, out);
    out.if_set(&object.annotation("volume.beta.kubernetes.io/mount-options"), r#"deprecated since v1.31; use "mountOptions" attribute instead"#);
    let spec = object.get("spec");
    let policy = spec.get("persistentVolumeReclaimPolicy");
    if policy.text() == "Recycle" {
        out.if_set(&policy, "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.");
    }
    node_labels::keys(&spec, "nodeAffinity.required.nodeSelectorTerms[].matchExpressions[].key", out);
    // Kubernetes warns about these two in pods only.
    if !spec.get("flocker").is_set() && !spec.get("quobyte").is_set() {
        deprecated_plugin(&spec, out);
    }
}

pub fn claim(object: &Field<'_>, _: Option<&Value>, out: &mut Warnings) {
    class_annotation(object, out);
    claim_spec(&object.get("spec"), out);
}

pub fn claim_spec(spec: &Field<'_>, out: &mut Warnings) {
    fractional_bytes(&spec.get("resources.requests").key("storage"), out);
    fractional_bytes(&spec.get("resources.limits").key("storage"), out);
}

pub fn fractional_bytes(field: &Field<'_>, out: &mut Warnings) {
    if field.quantity().is_some_and(|mut quantity| !quantity.round_up(0)) {
        out.if_set(field, format_args!("fractional byte value {} is invalid, must be an integer", quote(field.text())));
    }
}

pub fn csi_driver(object: &Field<'_>, old: Option<&Value>, out: &mut Warnings) {
    let requests = object.get("spec.tokenRequests");
    let changed = old.is_none_or(|old| old["spec"]["tokenRequests"] != *requests.value);
    if changed && requests.is_set() && !object.get("spec.serviceAccountTokenInSecrets").is_set() {
        out.push(
            "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in \
             volume attributes",
        );
    }
}

pub fn pod_volumes(spec: &Field<'_>, out: &mut Warnings) {
    let volumes = spec.select("volumes[]");
    for volume in &volumes {
        deprecated_plugin(volume, out);
        claim_spec(&volume.get("ephemeral.volumeClaimTemplate.spec"), out);
    }
    for volume in &volumes {
        overlapping_paths(volume, out);
    }
}

fn class_annotation(object: &Field<'_>, out: &mut Warnings) {
    out.if_set(&object.annotation("volume.beta.kubernetes.io/storage-class"), r#"deprecated since v1.8; use "storageClassName" attribute instead"#);
}

fn deprecated_plugin(source: &Field<'_>, out: &mut Warnings) {
    for (plugin, message) in DEPRECATED_PLUGINS.into_iter().filter(|(plugin, _)| !source.value[plugin].is_null()) {
        let plugin = if plugin == "storageos" { "storageOS" } else { plugin };
        out.push(format_args!("{source}.{plugin}: {message}"));
    }
}

fn overlapping_paths(volume: &Field<'_>, out: &mut Warnings) {
    let name = quote(volume.get("name").text());
    if let Some((origin, paths)) = files_of(volume, "secret.secretName") {
        report_overlaps(&format!("volume {name} ({origin})"), &[(String::new(), paths)], out);
    }
    let mut sources = Vec::new();
    for source in volume.select("projected.sources[]") {
        if source.value.as_object().is_none_or(|fields| fields.is_empty()) {
            out.push(format_args!("volume {name} (Projected) has no sources provided"));
        }
        sources.extend(files_of(&source, "secret.name").map(|(origin, paths)| (format!(" ({origin})"), paths)));
        if !source.value["podCertificate"].is_null() {
            for (field, what) in [("certificateChainPath", "chain"), ("keyPath", "key"), ("credentialBundlePath", "credential bundle")] {
                let path = source.value["podCertificate"][field].as_str();
                sources.extend(path.map(|path| (format!(" (PodCertificate {what})"), vec![path.trim_end_matches('/')])));
            }
        }
    }
    report_overlaps(&format!("volume {name} (Projected)"), &sources, out);
}

/// Describes a volume or a projection, and lists the paths of its files.
fn files_of<'a>(source: &Field<'a>, secret_name: &str) -> Option<(String, Vec<&'a str>)> {
    let (origin, pattern) = source.value.as_object()?.keys().find_map(|key| match key.as_str() {
        "configMap" => Some((format!("ConfigMap {}", quote(source.get("configMap.name").text())), "configMap.items[].path")),
        "secret" => Some((format!("Secret {}", quote(source.get(secret_name).text())), "secret.items[].path")),
        "downwardAPI" => Some(("DownwardAPI".to_owned(), "downwardAPI.items[].path")),
        "serviceAccountToken" => Some(("ServiceAccountToken".to_owned(), "serviceAccountToken.path")),
        "clusterTrustBundle" => {
            let name = [source.get("clusterTrustBundle.name").text(), source.get("clusterTrustBundle.signerName").text()].concat();
            Some((format!("ClusterTrustBundle {}", quote(&name)), "clusterTrustBundle.path"))
        }
        _ => None,
    })?;
    Some((origin, source.select(pattern).iter().map(|path| path.text().trim_end_matches('/')).collect()))
}

fn report_overlaps(volume: &str, sources: &[(String, Vec<&str>)], out: &mut Warnings) {
    let contains = |parent: &str, child: &str| child.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let files = sources.iter().flat_map(|(origin, paths)| paths.iter().map(move |path| (*path, origin)));
    let files: Vec<_> = files.take(MAX_COMPARED_FILES).collect();
    for (index, (path, origin)) in files.iter().enumerate() {
        for (other, other_origin) in files[..index].iter().filter(|(other, _)| contains(path, other) || contains(other, path)) {
            if out.is_full() {
                return;
            }
            out.push(format_args!("{volume}: overlapping paths: {}{origin} with {}{other_origin}", quote(path), quote(other)));
        }
    }
}

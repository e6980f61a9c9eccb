//! Warnings about the spec and the annotations of a pod or pod template, in Kubernetes' order.

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_meta::gotext::quote;
use wheelhouse_meta::validation::label_value;

use super::{Field, Warnings, network, node_labels, storage};
use crate::core::pod::annotations::{APP_ARMOR_DEPRECATED, APP_ARMOR_PREFIX, SECCOMP_CONTAINER_PREFIX, SECCOMP_POD, app_armor_profile};

const REQUIRED: &str = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED: &str = "preferredDuringSchedulingIgnoredDuringExecution";
const BYTE_RESOURCES: [&str; 2] = ["memory", "ephemeral-storage"];
/// Earlier definitions of the same container port that a port is compared with. The comparison is quadratic.
const MAX_COMPARED_PORTS: usize = 128;

const REMOVED_ANNOTATIONS: [(&str, &str); 3] = [
    ("scheduler.alpha.kubernetes.io/critical-pod", r#"non-functional in v1.16+; use the "priorityClassName" field instead"#),
    ("security.alpha.kubernetes.io/sysctls", r#"non-functional in v1.11+; use the "sysctls" field instead"#),
    ("security.alpha.kubernetes.io/unsafe-sysctls", r#"non-functional in v1.11+; use the "sysctls" field instead"#),
];

pub fn check(pod: &Field<'_>, out: &mut Warnings) {
    let spec = pod.get("spec");
    node_selection(&spec, out);
    if has_annotations(pod) {
        for (annotation, message) in REMOVED_ANNOTATIONS {
            out.if_set(&pod.annotation(annotation), message);
        }
    }
    storage::pod_volumes(&spec, out);
    duplicates(&spec, "hostAliases[]", "ip", out);
    duplicates(&spec, "imagePullSecrets[]", "name", out);
    for secret in spec.select("imagePullSecrets[]").iter().filter(|secret| secret.get("name").text().is_empty()) {
        out.push(format_args!(r#"{secret}.name: invalid empty name """#));
    }
    for resource in BYTE_RESOURCES {
        storage::fractional_bytes(&spec.get("overhead").key(resource), out);
    }
    seccomp_annotation(&pod.annotation(SECCOMP_POD), &spec, out);
    let mut ports = Vec::new();
    for item in ["initContainers[]", "containers[]"].into_iter().flat_map(|list| spec.select(list)) {
        container(pod, &item, out);
        ports.extend(item.select("ports[]"));
    }
    port_numbers(&ports, out);
    port_names(&ports, out);
    let grace_period = spec.get("terminationGracePeriodSeconds");
    if grace_period.number() < 0 {
        out.if_set(&grace_period, "must be >= 0; negative values are invalid and will be treated as 1");
    }
    for affinity in ["affinity.podAffinity", "affinity.podAntiAffinity"].into_iter().flat_map(|path| spec.select(path)) {
        for term in [format!("{REQUIRED}[]"), format!("{PREFERRED}[].podAffinityTerm")].iter().flat_map(|terms| affinity.select(terms)) {
            null_selector(&term, out);
        }
    }
    network::ips(&spec, "dnsConfig.nameservers[]", out);
    network::ips(&spec, "hostAliases[].ip", out);
}

fn has_annotations(pod: &Field<'_>) -> bool {
    !pod.value["metadata"]["annotations"].is_null()
}

fn node_selection(spec: &Field<'_>, out: &mut Warnings) {
    let selector = spec.get("nodeSelector");
    for (label, message) in node_labels::in_map(&selector) {
        out.if_set(&selector.key(label), message);
    }
    let affinity = spec.get("affinity.nodeAffinity");
    node_labels::keys(&affinity.get(REQUIRED), "nodeSelectorTerms[].matchExpressions[].key", out);
    for expression in affinity.select(&format!("{PREFERRED}[].preference.matchExpressions[]")) {
        node_labels::keys(&expression, "key", out);
        for value in expression.select("values[]") {
            for problem in label_value(value.text()) {
                out.if_set(&value, format_args!("{} is invalid, {problem}", value.text()));
            }
        }
    }
    for constraint in spec.select("topologySpreadConstraints[]") {
        node_labels::keys(&constraint, "topologyKey", out);
        null_selector(&constraint, out);
    }
}

fn null_selector(term: &Field<'_>, out: &mut Warnings) {
    if term.value["labelSelector"].is_null() {
        out.push(format_args!("{term}.labelSelector: a null labelSelector results in matching no pod"));
    }
}

fn duplicates(spec: &Field<'_>, list: &str, key: &str, out: &mut Warnings) {
    let mut seen = BTreeSet::new();
    for field in spec.select(list).iter().map(|item| item.get(key)) {
        if !seen.insert(field.text()) {
            out.push(format_args!("{field}: duplicate {key} {}", quote(field.text())));
        }
    }
}

fn seccomp_annotation(annotation: &Field<'_>, owner: &Field<'_>, out: &mut Warnings) {
    if owner.value["securityContext"]["seccompProfile"].is_null() {
        out.if_set(annotation, r#"non-functional in v1.27+; use the "seccompProfile" field instead"#);
    }
}

fn container(pod: &Field<'_>, container: &Field<'_>, out: &mut Warnings) {
    let name = container.get("name").text();
    if has_annotations(pod) {
        seccomp_annotation(&pod.annotation(&format!("{SECCOMP_CONTAINER_PREFIX}{name}")), container, out);
    }
    // A pod gets this warning when the annotation is copied to the field.
    let is_template = !pod.path.is_empty();
    if is_template && has_annotations(pod) && container.value["securityContext"]["appArmorProfile"].is_null() {
        let annotation = pod.annotation(&format!("{APP_ARMOR_PREFIX}{name}"));
        let profile = app_armor_profile(annotation.text()).and_then(|profile| serde_json::to_value(profile).ok());
        if profile.as_ref() != Some(&pod.value["spec"]["securityContext"]["appArmorProfile"]) {
            out.if_set(&annotation, APP_ARMOR_DEPRECATED);
        }
    }
    for resource in BYTE_RESOURCES {
        for list in ["limits", "requests"].into_iter().filter(|list| !container.value["resources"][*list][resource].is_null()) {
            storage::fractional_bytes(&container.get("resources").get(list).key(resource), out);
        }
    }
    let mut seen = BTreeSet::new();
    for (index, variable) in container.value["env"].as_array().into_iter().flatten().enumerate() {
        let name = variable["name"].as_str().unwrap_or_default();
        if seen.insert(name) {
            continue;
        }
        let variable = Field { path: format!("{container}.env[{index}]"), value: variable };
        // Extending the previous value, as in `PATH=$(PATH):/opt`, is deliberate.
        let reference = format!("$({name})");
        let value = variable.get("value").text();
        if value == reference || !value.contains(&reference) {
            out.if_set(&variable, format_args!("hides previous definition of {}, which may be dropped when using apply", quote(name)));
        }
    }
}

fn port_numbers(ports: &[Field<'_>], out: &mut Warnings) {
    let mut seen = BTreeMap::<_, Vec<(&Field<'_>, &str, i64)>>::new();
    for port in ports {
        let [name, protocol, host_ip] = ["name", "protocol", "hostIP"].map(|field| port.value[field].as_str().unwrap_or_default());
        let [number, host_port] = ["containerPort", "hostPort"].map(|field| port.value[field].as_i64().unwrap_or_default());
        if !host_ip.is_empty() && host_port == 0 {
            let fields = format!("Name:{name} HostPort:0 ContainerPort:{number} Protocol:{protocol} HostIP:{host_ip}");
            out.if_set(port, format_args!("hostIP set without hostPort: {{{fields}}}"));
        }
        let earlier = seen.entry((number, protocol)).or_default();
        for &(other, other_ip, other_port) in earlier.iter().take(MAX_COMPARED_PORTS) {
            let conflict = if (host_ip, host_port) == (other_ip, other_port) {
                "duplicate"
            } else if host_port == 0 || other_port == 0 {
                "overlapping"
            } else if host_port == other_port && host_ip.is_empty() != other_ip.is_empty() {
                "dangerously ambiguous"
            } else {
                continue;
            };
            out.if_set(port, format_args!("{conflict} port definition with {other}"));
        }
        earlier.push((port, host_ip, host_port));
    }
}

fn port_names(ports: &[Field<'_>], out: &mut Warnings) {
    let mut seen = BTreeMap::new();
    for port in ports {
        let name = port.get("name").text();
        let first = *seen.entry(name).or_insert(port);
        if !name.is_empty() && first.path != port.path {
            let effect = "services and probes that select ports by name will use";
            out.if_set(port, format_args!("duplicate port name {} with {first}, {effect} {first}", quote(name)));
        }
    }
}

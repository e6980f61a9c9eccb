//! Which sysctls a pod may set: the safe ones, and the unsafe ones that the node allows.

use k8s_openapi::api::core::v1::PodSpec;
use wheelhouse_schema::{Gate, Minor};

/// Kubernetes' safe set: these cannot affect other pods or the node.
const SAFE: &[&str] = &[
    "kernel.shm_rmid_forced",
    "net.ipv4.ip_local_port_range",
    "net.ipv4.ip_local_reserved_ports",
    "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ping_group_range",
    "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl",
    "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_keepalive_time",
    "net.ipv4.tcp_rmem",
    "net.ipv4.tcp_syncookies",
    "net.ipv4.tcp_wmem",
];
/// Safe with [`Gate::SafeTcpSysctls`].
const TCP_TUNING: &[&str] = &["net.ipv4.tcp_notsent_lowat", "net.ipv4.tcp_slow_start_after_idle"];
const IPC_PREFIXES: &[&str] = &["kernel.shm", "kernel.msg", "fs.mqueue."];

enum Namespace {
    Net,
    Ipc,
}

fn namespace(name: &str) -> Option<Namespace> {
    if name.starts_with("net.") {
        return Some(Namespace::Net);
    }
    (name == "kernel.sem" || IPC_PREFIXES.iter().any(|prefix| name.starts_with(prefix))).then_some(Namespace::Ipc)
}

/// The dotted form of a name. As in sysctl.d(5), a name that uses slashes has its dots and slashes swapped.
pub fn normalize(name: &str) -> String {
    if name.chars().find(|character| matches!(character, '.' | '/')) != Some('/') {
        return name.to_owned();
    }
    let swap = |character| match character {
        '.' => '/',
        '/' => '.',
        other => other,
    };
    name.chars().map(swap).collect()
}

/// Validates and normalizes an entry of `--allowed-unsafe-sysctls`.
pub fn parse_pattern(pattern: &str) -> Result<String, String> {
    let pattern = normalize(pattern.trim());
    let name = pattern.strip_suffix('*').unwrap_or(&pattern);
    if !name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"._-/".contains(&byte)) {
        return Err("expected a sysctl name, or a prefix that ends in *".to_owned());
    }
    if namespace(name).is_none() {
        return Err("not a namespaced sysctl; pods can set only net.*, kernel.shm*, kernel.msg*, kernel.sem and fs.mqueue.*".to_owned());
    }
    Ok(pattern)
}

/// Whether the pod sets a sysctl that is safe only in newer minors.
pub fn uses_tcp_tuning(spec: &PodSpec) -> bool {
    let mut sysctls = spec.security_context.iter().flat_map(|context| context.sysctls.iter().flatten());
    sysctls.any(|sysctl| TCP_TUNING.contains(&normalize(&sysctl.name).as_str()))
}

/// Returns the kubelet's message for the first sysctl that the pod may not set.
pub fn check(spec: &PodSpec, allowed_unsafe: &[String], minor: Minor) -> Result<(), String> {
    for sysctl in spec.security_context.iter().flat_map(|context| context.sysctls.iter().flatten()) {
        let name = normalize(&sysctl.name);
        let covers = |pattern: &String| pattern.strip_suffix('*').map_or(*pattern == name, |prefix| name.starts_with(prefix));
        let is_safe = SAFE.contains(&name.as_str()) || (minor.has(Gate::SafeTcpSysctls) && TCP_TUNING.contains(&name.as_str()));
        let is_allowed = is_safe || allowed_unsafe.iter().any(covers);
        let cause = match namespace(&name).filter(|_| is_allowed) {
            None => "not allowlisted",
            Some(Namespace::Net) if spec.host_network == Some(true) => "not allowed with host net enabled",
            Some(Namespace::Ipc) if spec.host_ipc == Some(true) => "not allowed with host ipc enabled",
            Some(_) => continue,
        };
        return Err(format!("forbidden sysctl: {:?} {cause}", sysctl.name));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unsafe_sysctls_need_a_pattern_and_their_own_namespace() {
        let allowed = ["net/core/somaxconn", "fs.mqueue.*"].map(|pattern| parse_pattern(pattern).unwrap());
        let verdict = |name: &str, host_ipc: bool| {
            let spec = json!({"hostIPC": host_ipc, "containers": [], "securityContext": {"sysctls": [{"name": name, "value": "1"}]}});
            check(&serde_json::from_value(spec).unwrap(), &allowed, Minor::default())
        };
        assert_eq!(verdict("net.core.somaxconn", true), Ok(()));
        assert_eq!(verdict("fs/mqueue/msg_max", false), Ok(()));
        assert!(verdict("fs.mqueue.msg_max", true).unwrap_err().ends_with("host ipc enabled"));
        assert!(verdict("net.core.somaxconn2", false).unwrap_err().ends_with("not allowlisted"));
    }

    #[test]
    fn tcp_tuning_is_safe_only_with_its_gate() {
        let spec = json!({"containers": [], "securityContext": {"sysctls": [{"name": "net/ipv4/tcp_notsent_lowat", "value": "1"}]}});
        let spec: PodSpec = serde_json::from_value(spec).unwrap();
        assert!(uses_tcp_tuning(&spec));
        assert_eq!(["v1.36", "v1.37"].map(|name| check(&spec, &[], name.parse().unwrap()).is_ok()), [false, true]);
    }

    #[test]
    fn patterns_that_reach_the_node_are_refused() {
        for pattern in ["*", "kernel.*", "vm.swappiness", "net*", "net.*.x", "", "NET.core.x"] {
            assert!(parse_pattern(pattern).is_err(), "{pattern}");
        }
    }

    #[test]
    fn dots_in_interface_names_survive() {
        for name in ["net/ipv4/conf/eth0.100/rp_filter", "net.ipv4.conf.eth0/100.rp_filter"] {
            assert_eq!(normalize(name), "net.ipv4.conf.eth0/100.rp_filter");
        }
    }
}

//! The flags of `join` for exclusive CPUs and NUMA-local memory.

use clap::Args;
use wheelhouse_kubelet::pinning::{self, IdSet, PinningSettings, Policy};

#[derive(Clone, Debug, Args)]
pub struct PinningFlags {
    /// `static` gives exclusive CPUs to containers of Guaranteed pods that request whole CPUs. Needs --reserved-cpus.
    #[arg(long, value_name = "POLICY", default_value = "none", value_parser = policy, conflicts_with = "stock")]
    pub cpu_manager_policy: Policy,
    /// CPUs that are never exclusive and not allocatable, such as 0-1,8.
    #[arg(long, value_name = "LIST", conflicts_with = "stock")]
    pub reserved_cpus: Option<IdSet>,
    /// `static` keeps the memory of each Guaranteed pod on as few NUMA nodes as possible.
    #[arg(long, value_name = "POLICY", default_value = "none", value_parser = policy, conflicts_with = "stock")]
    pub memory_manager_policy: Policy,
    /// Only `none` is supported. The node aligns CPUs, memory and devices where it can, and never refuses a pod for their topology.
    #[arg(long, value_name = "POLICY", value_parser = topology_policy)]
    pub topology_manager_policy: Option<Policy>,
}

impl PinningFlags {
    pub fn settings(&self) -> Result<PinningSettings, String> {
        self.settings_for(pinning::online_cpus)
    }

    fn settings_for(&self, online_cpus: impl FnOnce() -> IdSet) -> Result<PinningSettings, String> {
        let reserved_cpus = self.reserved_cpus.clone().unwrap_or_default();
        match (self.cpu_manager_policy, reserved_cpus.is_empty()) {
            (Policy::None, true) => {}
            (Policy::None, false) => return Err("--reserved-cpus needs --cpu-manager-policy static".into()),
            (Policy::Static, true) => return Err("--cpu-manager-policy static needs at least one CPU in --reserved-cpus".into()),
            (Policy::Static, false) => {
                let online = online_cpus();
                if !reserved_cpus.is_subset(&online) || reserved_cpus == online {
                    return Err(format!("--reserved-cpus {reserved_cpus} must name some but not all of this machine's CPUs, which are {online}"));
                }
            }
        }
        Ok(PinningSettings { cpu_policy: self.cpu_manager_policy, reserved_cpus, memory_policy: self.memory_manager_policy })
    }
}

/// Ignores case, because Kubernetes spells the policy `static` for CPUs and `Static` for memory.
fn policy(name: &str) -> Result<Policy, &'static str> {
    match name.to_ascii_lowercase().as_str() {
        "none" => Ok(Policy::None),
        "static" => Ok(Policy::Static),
        _ => Err("the policies are none and static"),
    }
}

fn topology_policy(name: &str) -> Result<Policy, &'static str> {
    match name {
        "none" => Ok(Policy::None),
        _ => Err("topology manager policies are not supported; the static CPU and memory manager policies align pods where they can"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn static_policy_needs_some_but_not_all_online_cpus_reserved() {
        let check = |name: &str, reserved: &str| {
            let flags = PinningFlags {
                cpu_manager_policy: policy(name).unwrap(),
                reserved_cpus: reserved.parse().ok(),
                memory_manager_policy: Policy::None,
                topology_manager_policy: None,
            };
            flags.settings_for(|| (0..4).collect())
        };
        assert_eq!(check("none", ""), Ok(PinningSettings::default()));
        assert_eq!(check("Static", "0,2").unwrap().reserved_cpus.to_string(), "0,2");
        assert!(check("none", "0").is_err() && check("static", "").is_err() && check("static", "0-3").is_err());
        assert!(check("static", "4").unwrap_err().ends_with("which are 0-3"));
    }

    #[test]
    fn join_refuses_every_topology_manager_policy_but_none() {
        let join = |policy: &str| {
            let words = format!("wheelhouse-node join h:1 --server-name c --token a.b --ca-cert-hash sha256:0 --topology-manager-policy {policy}");
            <crate::args::Cli as clap::Parser>::try_parse_from(words.split(' ')).map_err(|error| error.to_string())
        };
        assert!(join("none").is_ok());
        for policy in ["best-effort", "restricted", "single-numa-node"] {
            assert!(join(policy).unwrap_err().contains("topology manager policies are not supported"), "{policy}");
        }
    }
}

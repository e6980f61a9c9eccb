//! The flags of `join` for containers.

use clap::Args;
use wheelhouse_kubelet::node::{machine, object};
use wheelhouse_kubelet::pods::{cgroup, is_systemd_running};
use wheelhouse_kubelet::spec::settings::{CgroupDriver, ContainerSettings, Reserved, SwapBehavior};
use wheelhouse_kubelet::spec::sysctls;

#[derive(Clone, Debug, Args)]
pub struct ContainerFlags {
    /// Cgroup driver of the container runtime: `cgroupfs` or `systemd`. Ignored if the runtime at --runtime-endpoint reports its own.
    #[arg(long, value_name = "DRIVER", default_value = "cgroupfs", value_parser = cgroup_driver)]
    pub cgroup_driver: CgroupDriver,
    /// Whether containers may swap: `NoSwap`, or `LimitedSwap` for Burstable pods on cgroup v2.
    #[arg(long, value_name = "BEHAVIOR", default_value = "NoSwap", value_parser = swap_behavior)]
    pub swap_behavior: SwapBehavior,
    /// When a container runs out of memory, kill one process instead of all. Always so on cgroup v1.
    #[arg(long)]
    pub single_process_oom_kill: bool,
    /// Unsafe sysctls that pods may set, such as net.core.somaxconn,kernel.msg*
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',', value_parser = sysctls::parse_pattern)]
    pub allowed_unsafe_sysctls: Vec<String>,
    /// Resources to keep for the machine's own services, such as cpu=500m,memory=1Gi
    #[arg(long, value_name = "RESOURCES")]
    pub system_reserved: Option<Reserved>,
}

impl ContainerFlags {
    /// Checks the flags against this machine, so that a mistake fails `join` and not every pod.
    pub fn settings(&self) -> Result<ContainerSettings, String> {
        if self.cgroup_driver == CgroupDriver::Systemd && !is_systemd_running() {
            return Err("--cgroup-driver systemd needs a machine that runs systemd".to_owned());
        }
        if self.swap_behavior == SwapBehavior::LimitedSwap && !cgroup::has_swap_controller() {
            return Err("--swap-behavior LimitedSwap needs cgroup v2 with swap accounting".to_owned());
        }
        let system_reserved = self.system_reserved.unwrap_or_default();
        let (cpu, memory) = object::allocatable(&machine::read(), system_reserved);
        if self.system_reserved.is_some() && (cpu == 0 || memory == 0) {
            return Err(format!("--system-reserved leaves no {} for pods on this machine", if cpu == 0 { "CPU" } else { "memory" }));
        }
        Ok(ContainerSettings {
            cgroup_driver: self.cgroup_driver,
            swap_behavior: self.swap_behavior,
            single_process_oom_kill: self.single_process_oom_kill,
            allowed_unsafe_sysctls: self.allowed_unsafe_sysctls.clone(),
            system_reserved,
        })
    }
}

fn cgroup_driver(name: &str) -> Result<CgroupDriver, String> {
    serde_json::from_value(name.into()).map_err(|_| "expected cgroupfs or systemd".to_owned())
}

fn swap_behavior(name: &str) -> Result<SwapBehavior, String> {
    serde_json::from_value(name.into()).map_err(|_| "expected NoSwap or LimitedSwap".to_owned())
}

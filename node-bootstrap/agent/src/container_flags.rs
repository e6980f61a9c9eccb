//! The flags of `join` for containers.

use std::time::Duration;

use clap::Args;
use wheelhouse_kubelet::node::{garbage, machine, object};
use wheelhouse_kubelet::pods::{cgroup, is_systemd_running};
use wheelhouse_kubelet::spec::settings::{CgroupDriver, ContainerSettings, Reserved, SwapBehavior, parse_duration};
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
    /// Period in which CPU limits are enforced, from 1ms to 1s. Defaults to 100ms.
    #[arg(long, value_name = "DURATION", value_parser = quota_period)]
    pub cpu_cfs_quota_period: Option<Duration>,
    /// Longest back-off before a crashed container restarts, from 1s to 5m. Defaults to 5m.
    #[arg(long, value_name = "DURATION", value_parser = restart_period)]
    pub max_container_restart_period: Option<Duration>,
    /// Remove images that were unused for this long, such as 168h. More than 2m; by default, or with 0, only disk usage removes images.
    #[arg(long, value_name = "DURATION", value_parser = image_age)]
    pub image_maximum_gc_age: Option<Duration>,
    /// Serve the journal of the machine's services at /logs/?query=SERVICE to users who may read nodes/log or nodes/proxy.
    #[arg(long)]
    pub enable_system_log_query: bool,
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
            cpu_cfs_quota_period: self.cpu_cfs_quota_period,
            max_container_restart_period: self.max_container_restart_period,
            image_maximum_gc_age: self.image_maximum_gc_age.filter(|age| !age.is_zero()),
            enable_system_log_query: self.enable_system_log_query,
        })
    }
}

fn cgroup_driver(name: &str) -> Result<CgroupDriver, String> {
    serde_json::from_value(name.into()).map_err(|_| "expected cgroupfs or systemd".to_owned())
}

fn swap_behavior(name: &str) -> Result<SwapBehavior, String> {
    serde_json::from_value(name.into()).map_err(|_| "expected NoSwap or LimitedSwap".to_owned())
}

fn quota_period(text: &str) -> Result<Duration, &'static str> {
    let allowed = Duration::from_millis(1)..=Duration::from_secs(1);
    parse_duration(text).filter(|period| allowed.contains(period)).ok_or("expected a duration from 1ms to 1s")
}

fn restart_period(text: &str) -> Result<Duration, &'static str> {
    let allowed = Duration::from_secs(1)..=Duration::from_secs(300);
    parse_duration(text).filter(|period| allowed.contains(period)).ok_or("expected a duration from 1s to 5m")
}

fn image_age(text: &str) -> Result<Duration, &'static str> {
    parse_duration(text).filter(|age| age.is_zero() || *age > garbage::LEAST_AGE).ok_or("expected 0, or a duration above 2m such as 168h")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_the_ranges_of_the_kubelet() {
        assert_eq!(["1ms", "1s", "999us", "1001ms", "10"].map(|text| quota_period(text).is_ok()), [true, true, false, false, false]);
        assert_eq!(["1s", "5m", "0", "301s", "-1s"].map(|text| restart_period(text).is_ok()), [true, true, false, false, false]);
        assert_eq!(["0", "2m1s", "2m", "7d"].map(|text| image_age(text).is_ok()), [true, true, false, false]);
    }
}

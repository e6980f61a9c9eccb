//! Node-wide settings for containers, images and logs.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use wheelhouse_meta::duration::GoDuration;

/// Stored in `node.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ContainerSettings {
    /// Configures the node's own containerd. A runtime that reports its driver overrides it (KEP-4033).
    pub cgroup_driver: CgroupDriver,
    pub swap_behavior: SwapBehavior,
    /// On cgroup v2, kill only the process that ran out of memory instead of its whole container.
    pub single_process_oom_kill: bool,
    /// Names, or prefixes that end in `*`.
    pub allowed_unsafe_sysctls: Vec<String>,
    pub system_reserved: Reserved,
    /// The period in which CPU limits are enforced. Defaults to 100 ms.
    pub cpu_cfs_quota_period: Option<Duration>,
    /// The longest back-off before a container restarts (KEP-4603). Defaults to five minutes.
    pub max_container_restart_period: Option<Duration>,
    /// Removes images that were unused for this long, however empty the disk is (KEP-4210).
    pub image_maximum_gc_age: Option<Duration>,
    /// Serves `/logs/?query=` (KEP-2258).
    pub enable_system_log_query: bool,
}

/// Who creates cgroups: the kubelet and the runtime themselves, or systemd on their behalf.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CgroupDriver {
    #[default]
    Cgroupfs,
    Systemd,
}

/// Whether containers may swap (KEP-2400).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SwapBehavior {
    #[default]
    NoSwap,
    /// Burstable containers get swap in proportion to their memory request. Needs cgroup v2.
    LimitedSwap,
}

/// Resources that are kept for the machine's own services.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Reserved {
    pub cpu_milli: i64,
    /// Bytes.
    pub memory: i64,
}

impl ContainerSettings {
    /// The same settings as fields of a `KubeletConfiguration`.
    pub fn kubelet_configuration(&self) -> Value {
        let mut fields = json!({
            "cgroupDriver": self.cgroup_driver,
            "memorySwap": {"swapBehavior": self.swap_behavior},
            "enforceNodeAllocatable": ["pods"],
        });
        // The kubelet refuses an explicit `false` on cgroup v1.
        if self.single_process_oom_kill {
            fields["singleProcessOOMKill"] = true.into();
        }
        if !self.allowed_unsafe_sysctls.is_empty() {
            fields["allowedUnsafeSysctls"] = json!(self.allowed_unsafe_sysctls);
        }
        let Reserved { cpu_milli, memory } = self.system_reserved;
        if self.system_reserved != Reserved::default() {
            fields["systemReserved"] = json!({"cpu": format!("{cpu_milli}m"), "memory": memory.to_string()});
        }
        let text = |duration: Duration| GoDuration(i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)).to_string();
        if let Some(period) = self.cpu_cfs_quota_period {
            fields["cpuCFSQuotaPeriod"] = text(period).into();
        }
        if let Some(period) = self.max_container_restart_period {
            fields["crashLoopBackOff"] = json!({"maxContainerRestartPeriod": text(period)});
        }
        if let Some(age) = self.image_maximum_gc_age {
            fields["imageMaximumGCAge"] = text(age).into();
        }
        if self.enable_system_log_query {
            fields["enableSystemLogQuery"] = true.into();
        }
        fields
    }
}

/// Parses a duration of zero or more in Go's notation, such as `1h30m`.
pub fn parse_duration(text: &str) -> Option<Duration> {
    u64::try_from(GoDuration::parse(text).ok()?.0).ok().map(Duration::from_nanos)
}

impl std::str::FromStr for Reserved {
    type Err = String;

    /// Parses `cpu=500m,memory=1Gi`.
    fn from_str(list: &str) -> Result<Self, String> {
        let mut reserved = Self::default();
        for item in list.split(',').map(str::trim) {
            let (name, amount) = item.split_once('=').ok_or("expected a list such as cpu=500m,memory=1Gi")?;
            let quantity = wheelhouse_meta::Quantity::parse(amount).ok().filter(|quantity| quantity.milli_value() >= 0);
            let quantity = quantity.ok_or_else(|| format!("{amount:?} is not a quantity of zero or more"))?;
            match name {
                "cpu" => reserved.cpu_milli = quantity.milli_value(),
                "memory" => reserved.memory = quantity.value(),
                _ => return Err(format!("cannot reserve {name:?}; use cpu or memory")),
            }
        }
        Ok(reserved)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reservations_parse_or_name_the_mistake() {
        assert_eq!("cpu=500m, memory=1Gi".parse(), Ok(Reserved { cpu_milli: 500, memory: 1 << 30 }));
        for (list, cause) in
            [("cpu", "expected a list"), ("memory=-1", "not a quantity"), ("memory=1GB", "not a quantity"), ("pid=1", "cannot reserve")]
        {
            assert!(list.parse::<Reserved>().unwrap_err().contains(cause), "{list}");
        }
    }

    #[test]
    fn settings_of_an_older_agent_load_with_the_defaults() {
        let settings: ContainerSettings = serde_json::from_str(r#"{"cgroupDriver": "systemd", "allowedUnsafeSysctls": []}"#).unwrap();
        assert_eq!(settings, ContainerSettings { cgroup_driver: CgroupDriver::Systemd, ..ContainerSettings::default() });
    }
}

//! The flags of `join` that configure graceful node shutdown.

use clap::{Args, value_parser};
use wheelhouse_kubelet::shutdown::{MAX_GRACE_SECONDS, ShutdownSettings};

#[derive(Clone, Debug, Args)]
pub struct ShutdownFlags {
    /// Seconds that pods get to terminate when the machine shuts down, at most 600. Needs systemd. 0 turns graceful shutdown off.
    #[arg(long, value_name = "SECONDS", default_value_t = 0, value_parser = value_parser!(u64).range(..=MAX_GRACE_SECONDS))]
    pub shutdown_grace_period: u64,
    /// The last seconds of --shutdown-grace-period, reserved for critical pods.
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    pub shutdown_grace_period_critical_pods: u64,
}

impl ShutdownFlags {
    pub fn settings(&self) -> Result<ShutdownSettings, String> {
        let (total, critical) = (self.shutdown_grace_period, self.shutdown_grace_period_critical_pods);
        if critical > total {
            return Err(format!("--shutdown-grace-period-critical-pods ({critical}) must not exceed --shutdown-grace-period ({total})"));
        }
        Ok(ShutdownSettings { grace_period_seconds: total, critical_pods_seconds: critical })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn critical_period_must_fit_into_the_total() {
        let flags = |total, critical| ShutdownFlags { shutdown_grace_period: total, shutdown_grace_period_critical_pods: critical };
        assert_eq!(flags(0, 0).settings(), Ok(ShutdownSettings::default()));
        assert!(flags(10, 10).settings().is_ok());
        assert!(flags(10, 11).settings().unwrap_err().contains("must not exceed"));
    }
}

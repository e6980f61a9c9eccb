//! How the shutdown grace period is divided among pods.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use serde::{Deserialize, Serialize};

use crate::spec::CRITICAL_PRIORITY;

/// The agent's systemd unit waits slightly longer than this.
pub const MAX_GRACE_SECONDS: u64 = 600;

/// Stored in `node.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ShutdownSettings {
    /// For all pods together. Zero turns graceful shutdown off.
    pub grace_period_seconds: u64,
    /// The last part of that period, reserved for critical pods.
    pub critical_pods_seconds: u64,
}

impl ShutdownSettings {
    pub(super) fn period(&self, class: Class) -> Duration {
        let total = self.grace_period_seconds.min(MAX_GRACE_SECONDS);
        let critical = self.critical_pods_seconds.min(total);
        Duration::from_secs(match class {
            Class::Ordinary => total - critical,
            Class::Critical => critical,
        })
    }
}

/// Critical pods end last, because the others need their storage drivers and log collectors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    Ordinary,
    Critical,
}

impl Class {
    pub(super) fn of(pod: &Pod) -> Self {
        let priority = pod.spec.as_ref().and_then(|spec| spec.priority).unwrap_or(0);
        if priority >= CRITICAL_PRIORITY { Self::Critical } else { Self::Ordinary }
    }
}

/// The pod's own grace period, capped by that of its class.
pub(super) fn grace(pod: &Pod, period: Duration) -> Duration {
    let own = pod.spec.as_ref().and_then(|spec| u64::try_from(spec.termination_grace_period_seconds?).ok());
    own.map_or(period, |seconds| period.min(Duration::from_secs(seconds)))
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::PodSpec;

    use super::*;

    #[test]
    fn pod_gets_the_shorter_of_its_own_period_and_that_of_its_class() {
        let settings = ShutdownSettings { grace_period_seconds: 30, critical_pods_seconds: 10 };
        let seconds = |priority, own| {
            let spec = PodSpec { priority: Some(priority), termination_grace_period_seconds: own, ..PodSpec::default() };
            let pod = Pod { spec: Some(spec), ..Pod::default() };
            grace(&pod, settings.period(Class::of(&pod))).as_secs()
        };
        assert_eq!([seconds(0, Some(5)), seconds(1_000_000_000, Some(60)), seconds(0, None)], [5, 20, 20]);
        assert_eq!([seconds(CRITICAL_PRIORITY, Some(5)), seconds(CRITICAL_PRIORITY + 1000, Some(60))], [5, 10]);
    }

    #[test]
    fn edited_settings_never_exceed_the_maximum() {
        let settings = ShutdownSettings { grace_period_seconds: u64::MAX, critical_pods_seconds: u64::MAX };
        assert_eq!([Class::Ordinary, Class::Critical].map(|class| settings.period(class).as_secs()), [0, MAX_GRACE_SECONDS]);
    }
}

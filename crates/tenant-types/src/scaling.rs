//! A NodeGroup's autoscaling settings, which the tenant API writes and the node group controllers read.
//!
//! The settings are annotations. The size itself stays in `spec.desired`, whether a user, the built-in autoscaler or cluster-autoscaler sets it.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use wheelhouse_kinds::fleet::node_group::ProviderKind;
use wheelhouse_kinds::fleet::{NodeGroup, annotations};

/// `true` if the built-in autoscaler sets `spec.desired`.
pub const ENABLED_ANNOTATION: &str = "autoscaling.wheelhouse.dev/enabled";
/// How long a node must be unneeded before the autoscaler removes it.
pub const DELAY_ANNOTATION: &str = "autoscaling.wheelhouse.dev/scale-down-delay-seconds";

/// The same as cluster-autoscaler's `--scale-down-unneeded-time`.
pub const DEFAULT_DELAY_SECONDS: i64 = 600;
/// Up to a day.
pub const DELAY_SECONDS: RangeInclusive<i64> = 1..=86_400;

/// The reason of the blocker that a group has while its cluster is suspended.
pub const CLUSTER_SUSPENDED: &str = "ClusterSuspended";

/// The condition of a group whose provider cannot stop machines, and so cannot retain them either.
pub const ALWAYS_ON: &str = "MachinesAlwaysOn";

pub fn is_enabled(group: &NodeGroup) -> bool {
    group.annotation(ENABLED_ANNOTATION) == Some("true")
}

/// Parses a value of [`DELAY_ANNOTATION`]. `None` if it is not a number in [`DELAY_SECONDS`].
pub fn parse_delay(value: &str) -> Option<i64> {
    value.parse().ok().filter(|seconds| DELAY_SECONDS.contains(seconds))
}

pub fn scale_down_delay(group: &NodeGroup) -> Duration {
    let seconds = group.annotation(DELAY_ANNOTATION).and_then(parse_delay).unwrap_or(DEFAULT_DELAY_SECONDS);
    Duration::from_secs(seconds.unsigned_abs())
}

/// The ids of the machines to drain and terminate. The write that adds one also lowers `spec.desired`, so the machine is not replaced.
pub fn removals(group: &NodeGroup) -> BTreeSet<&str> {
    annotations::REMOVE_INSTANCES.items(&group.metadata).filter(|id| !id.is_empty()).collect()
}

/// The value of [`annotations::REMOVE_INSTANCES`] with `added`, and without the machines that no longer exist.
pub fn removals_with(group: &NodeGroup, added: &[String]) -> String {
    let exists = |id: &&str| group.status.iter().flat_map(|status| &status.instances).any(|instance| instance.id == *id);
    let ids: BTreeSet<&str> = removals(group).into_iter().filter(exists).chain(added.iter().map(String::as_str)).collect();
    Vec::from_iter(ids).join(",")
}

/// The `spec.providerID` of a machine's Node. EC2's has the format of cloud-provider-aws, which AWS's controllers and drivers parse.
pub fn provider_id(provider: &str, zone: &str, instance: &str) -> String {
    match ProviderKind::of(provider) {
        Some(ProviderKind::Ec2) => format!("aws:///{zone}/{instance}"),
        Some(ProviderKind::Local) => format!("wheelhouse-local:///{instance}"),
        _ => format!("wheelhouse://{provider}/{instance}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn removals_drop_machines_that_no_longer_exist() {
        let group = json!({"metadata": {"annotations": {annotations::REMOVE_INSTANCES.key: "i-1,i-2"}}, "status": {"instances": [{"id": "i-2"}, {"id": "i-3"}]}});
        assert_eq!(removals_with(&serde_json::from_value(group).unwrap(), &["i-3".to_owned()]), "i-2,i-3");
    }
}

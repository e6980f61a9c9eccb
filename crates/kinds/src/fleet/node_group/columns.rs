//! What a list of groups shows.

use serde_json::Value;

use super::{NodeGroup, NodeGroupStatus};
use crate::fleet::conditions::{self, PROGRESSING, READY};
use crate::kind::Column;
use crate::table;

pub(super) const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Cluster", "The cluster that the nodes join."),
    table::text("Provider", "Provider of the machines."),
    table::text("Ready", "Ready and desired number of nodes."),
    table::integer("Updated", "Machines that match the current spec."),
    table::text("Status", "Current operation, or the reason that blocks it."),
    table::wide("Range", "Minimum and maximum number of machines."),
    table::wide("Types", "Instance types, in the order of preference."),
    table::AGE,
];

pub(super) fn cells(group: &NodeGroup) -> Vec<Value> {
    let status = group.status.clone().unwrap_or_default();
    let spec = &group.spec;
    vec![
        spec.cluster_ref.as_str().into(),
        spec.provider.as_str().into(),
        format!("{}/{}", status.ready, spec.wanted()).into(),
        status.updated.into(),
        reason(group, &status).into(),
        format!("{}-{}", spec.min, spec.ceiling()).into(),
        table::some_of(&spec.instance_types, 3).into(),
    ]
}

/// The most telling reason: what holds it back, else what is being done.
fn reason(group: &NodeGroup, status: &NodeGroupStatus) -> String {
    if group.is_deleting() {
        return conditions::reason::DELETING.to_owned();
    }
    if let Some(blocker) = status.blocked_by.first() {
        return blocker.reason.clone();
    }
    let progressing = conditions::find(&status.conditions, PROGRESSING).filter(|c| c.status == "True");
    let telling = progressing.or_else(|| conditions::find(&status.conditions, READY));
    telling.map_or("Pending", |c| c.reason.as_str()).to_owned()
}

/// One word for a tenant: `Deleting`, `Pending`, `Ready`, `Updating` or `Blocked`.
pub fn state(group: &NodeGroup) -> &'static str {
    let Some(status) = &group.status else { return if group.is_deleting() { "Deleting" } else { "Pending" } };
    if group.is_deleting() {
        "Deleting"
    } else if status.observed_generation < group.generation() {
        "Updating"
    } else if !status.blocked_by.is_empty() {
        "Blocked"
    } else if conditions::is_true(&status.conditions, READY) && !super::roll::is_under_way(group) {
        "Ready"
    } else {
        "Updating"
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::Timestamp;

    use super::*;
    use crate::fleet::conditions::{Reading, set};
    use crate::fleet::node_group::{Blocker, reason as why};

    #[test]
    fn one_word_says_how_a_group_is() {
        let mut group: NodeGroup = serde_json::from_value(serde_json::json!({"metadata": {"name": "c.g", "generation": 2}})).unwrap();
        assert_eq!(state(&group), "Pending");
        let mut status = NodeGroupStatus { observed_generation: 1, ..NodeGroupStatus::default() };
        let ready = Reading { kind: READY, status: Some(true), reason: conditions::reason::SETTLED, message: String::new() };
        set(&mut status.conditions, ready, 1, Timestamp::from_secs(1));
        group.status = Some(status.clone());
        assert_eq!(state(&group), "Updating", "the last change has not been looked at");
        status.observed_generation = 2;
        group.status = Some(status.clone());
        assert_eq!(state(&group), "Ready");
        status.blocked_by.push(Blocker { reason: why::INSUFFICIENT_CAPACITY.into(), message: "m".into() });
        group.status = Some(status);
        assert_eq!(state(&group), "Blocked");
        assert_eq!(cells(&group)[4], "InsufficientCapacity");
    }
}

//! Predicts what a change of a node group does to its running machines, so that the console can ask first. Pure.

use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::NodeGroupKind;
use wheelhouse_kinds::kind::{RequestContext, TypedKind};
use wheelhouse_tenant_types::{NodeGroupPatch as Settings, group_volumes, scaling};

use super::parts::count;
use crate::node_groups::public;
use crate::nodes::node_group_scaling;

/// One sentence for each way in which new sizes, labels or autoscaling terminate machines.
///
/// Empty if the change is harmless, or if the service will refuse it anyway.
pub fn of(group: &NodeGroup, settings: &Settings) -> Vec<String> {
    let Some(changed) = changed(group, settings) else { return Vec::new() };
    let (before, after) = (group.spec.wanted(), changed.spec.wanted());
    let kept = before.min(after);
    let machines = |number: i64| count(usize::try_from(number).unwrap_or_default(), "machine");
    let mut effects = Vec::new();
    if after < before {
        effects.push(format!("The group shrinks from {before} to {after}, which terminates {}.", machines(before - after)));
    }
    if after < before || settings.desired.is_some() {
        effects.extend(group_volumes::resize_warning(&public(group), after));
    }
    if kept > 0 && changed.spec.fingerprint() != group.spec.fingerprint() {
        effects.push(format!("Changing the labels replaces {}, {} at a time.", machines(kept), group.spec.max_unavailable));
    }
    let floor = |group: &NodeGroup| if scaling::is_enabled(group) { group.spec.min } else { group.spec.wanted() };
    if scaling::is_enabled(&changed) && floor(&changed) < floor(group).min(kept) {
        effects.push(format!("The autoscaler terminates underused machines, down to {}.", changed.spec.min));
    }
    effects
}

/// The group after the change, or `None` if that is invalid.
fn changed(group: &NodeGroup, settings: &Settings) -> Option<NodeGroup> {
    let update = node_group_scaling::update(group, settings).ok()?;
    let mut changed = group.clone();
    changed.metadata.annotations = Some(update.annotations);
    let spec = &mut changed.spec;
    spec.desired = settings.desired.or(update.desired).or(spec.desired);
    spec.min = settings.min.unwrap_or(spec.min);
    spec.max = settings.max.or(spec.max);
    if let Some(labels) = &settings.labels {
        spec.labels.clone_from(labels);
    }
    NodeGroupKind::prepare_update(&mut changed, group, &RequestContext::default()).errors.is_empty().then_some(changed)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// For a group of 1 to 5 machines with the label `pool=a`.
    fn effects(desired: i64, autoscaling: bool, change: Value) -> Vec<String> {
        let metadata = json!({"name": "demo.workers", "annotations": {scaling::ENABLED_ANNOTATION: autoscaling.to_string()}});
        let spec = json!({"clusterRef": "demo", "provider": "local", "min": desired.min(1), "desired": desired, "max": 5, "labels": {"pool": "a"}});
        let mut group: NodeGroup = serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap();
        NodeGroupKind::default(&mut group);
        of(&group, &serde_json::from_value(change).unwrap())
    }

    #[test]
    fn every_way_to_lose_a_machine_is_named() {
        for (autoscaling, change, effect) in [
            (false, json!({"desired": 1}), "The group shrinks from 3 to 1, which terminates 2 machines."),
            (true, json!({"max": 2}), "The group shrinks from 3 to 2, which terminates 1 machine."),
            (false, json!({"labels": {}}), "Changing the labels replaces 3 machines, 1 at a time."),
            (false, json!({"autoscaling": true}), "The autoscaler terminates underused machines, down to 1."),
            (true, json!({"min": 0}), "The autoscaler terminates underused machines, down to 0."),
        ] {
            assert_eq!(effects(3, autoscaling, change.clone()), [effect], "{change}");
        }
        assert_eq!(effects(3, false, json!({"desired": 2, "labels": {"pool": "b"}})).len(), 2);
    }

    #[test]
    fn harmless_changes_need_no_confirmation() {
        for (desired, autoscaling, change) in [
            (3, false, json!({"desired": 8, "max": 8, "min": 0, "labels": {"pool": "a"}})),
            (3, true, json!({"autoscaling": true, "min": 1, "max": 9})),
            (3, true, json!({"desired": 3})),
            (1, false, json!({"autoscaling": true})),
            (0, false, json!({"desired": 2, "labels": {"pool": "b"}})),
        ] {
            assert_eq!(effects(desired, autoscaling, change.clone()), [""; 0], "{change}");
        }
    }

    #[test]
    fn invalid_changes_need_no_confirmation() {
        for change in [json!({"desired": -1}), json!({"desired": 0}), json!({"labels": {"a b": "c"}})] {
            assert_eq!(effects(3, false, change.clone()), [""; 0], "{change}");
        }
    }
}

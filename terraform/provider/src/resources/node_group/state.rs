//! A node group as the state file keeps it, and how the tenant API's answers become it. Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wheelhouse_tenant_types::{self as types, NodeGroupPatch, NodeGroupRequest};

use crate::resources::timeouts::Timeouts;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeGroup {
    pub cluster: String,
    pub cluster_id: Option<String>,
    pub name: String,
    pub machines: Option<String>,
    pub instance_types: Option<Vec<String>>,
    pub subnets: Option<Vec<String>>,
    pub image: Option<String>,
    pub disk_gib: Option<i64>,
    pub min: Option<i64>,
    pub desired: Option<i64>,
    pub max: Option<i64>,
    pub autoscaling: Option<bool>,
    pub scale_down_delay_seconds: Option<i64>,
    pub labels: Option<BTreeMap<String, String>>,
    pub taints: Option<Vec<Taint>>,
    pub max_unavailable: Option<i64>,
    pub spot: Option<bool>,
    pub join_deadline_seconds: Option<i64>,
    pub drain_timeout_seconds: Option<i64>,
    pub roll_trigger: Option<String>,
    pub wait: Option<bool>,
    pub timeouts: Option<Timeouts>,
    pub id: Option<String>,
    pub ready: Option<i64>,
    pub shown_volumes: Option<String>,
    pub created_at: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Taint {
    pub key: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    pub effect: String,
}

impl NodeGroup {
    pub fn timeout(&self, of: fn(&Timeouts) -> &Option<String>) -> Option<&str> {
        of(self.timeouts.as_ref()?).as_deref()
    }

    /// The body of the request that makes it.
    pub fn request(&self) -> NodeGroupRequest {
        NodeGroupRequest { name: self.name.clone(), provider: self.machines.clone(), settings: self.changes(&Self::default()) }
    }

    /// The same with the sizes that nobody configured, by the rule of the kind's own defaults: the service applies it at creation alone.
    pub fn sized(self) -> Self {
        let min = self.min.unwrap_or(0);
        let desired = self.desired.unwrap_or_else(|| min.max(1).min(self.max.unwrap_or(i64::MAX)));
        let max = self.max.unwrap_or_else(|| desired.max(min));
        Self { desired: Some(desired), max: Some(max), ..self }
    }

    /// The body of the request that makes it so from `prior`: what differs. A list or a text that is not configured any more is emptied.
    pub fn changes(&self, prior: &Self) -> NodeGroupPatch {
        fn changed<T: Copy + PartialEq>(now: Option<T>, before: Option<T>) -> Option<T> {
            now.filter(|_| now != before)
        }
        fn replaced<T: Clone + Default + PartialEq>(now: &Option<T>, before: &Option<T>) -> Option<T> {
            (now != before).then(|| now.clone().unwrap_or_default())
        }
        let taint = |Taint { key, value, effect }| types::Taint { key, value, effect, ..types::Taint::default() };
        NodeGroupPatch {
            instance_types: replaced(&self.instance_types, &prior.instance_types),
            subnets: replaced(&self.subnets, &prior.subnets),
            image: replaced(&self.image, &prior.image),
            disk_gib: changed(self.disk_gib, prior.disk_gib),
            min: changed(self.min, prior.min),
            desired: changed(self.desired, prior.desired),
            max: changed(self.max, prior.max),
            autoscaling: changed(self.autoscaling, prior.autoscaling),
            scale_down_delay_seconds: changed(self.scale_down_delay_seconds, prior.scale_down_delay_seconds),
            labels: replaced(&self.labels, &prior.labels),
            taints: replaced(&self.taints, &prior.taints).map(|taints| taints.into_iter().map(taint).collect()),
            max_unavailable: changed(self.max_unavailable, prior.max_unavailable),
            spot: changed(self.spot, prior.spot),
            join_deadline_seconds: changed(self.join_deadline_seconds, prior.join_deadline_seconds),
            drain_timeout_seconds: changed(self.drain_timeout_seconds, prior.drain_timeout_seconds),
            remove_instances: None,
        }
    }

    /// The same with what the API says now. What Terraform alone knows stays; so does whether nothing is null or empty.
    pub fn seen(self, answer: types::NodeGroup) -> Self {
        fn current<T: Default + PartialEq>(now: T, before: Option<T>) -> Option<T> {
            if now == T::default() { before.filter(|before| *before == now) } else { Some(now) }
        }
        let mut taints: Vec<Taint> = answer.taints.into_iter().map(|types::Taint { key, value, effect, .. }| Taint { key, value, effect }).collect();
        for (now, configured) in taints.iter_mut().zip(self.taints.iter().flatten()) {
            // An empty value and no value are the same taint.
            if now.value.as_deref().unwrap_or_default() == configured.value.as_deref().unwrap_or_default() {
                now.value.clone_from(&configured.value);
            }
        }
        Self {
            id: Some(format!("{}/{}", self.cluster, self.name)),
            machines: Some(answer.provider),
            instance_types: current(answer.instance_types, self.instance_types),
            subnets: current(answer.subnets, self.subnets),
            image: current(answer.image, self.image),
            disk_gib: Some(answer.disk_gib),
            min: Some(answer.min),
            desired: Some(answer.desired),
            max: Some(answer.max),
            autoscaling: Some(answer.autoscaling),
            scale_down_delay_seconds: Some(answer.scale_down_delay_seconds),
            labels: current(answer.labels, self.labels),
            taints: current(taints, self.taints),
            max_unavailable: Some(answer.max_unavailable),
            spot: Some(answer.spot),
            join_deadline_seconds: Some(answer.join_deadline_seconds),
            drain_timeout_seconds: Some(answer.drain_timeout_seconds),
            ready: Some(answer.ready),
            created_at: answer.created_at,
            ..self
        }
    }
}

/// Whether every machine is there, is a ready node, and is made as the group wants it.
pub fn is_settled(answer: &types::NodeGroup) -> bool {
    answer.observed_generation >= answer.generation && answer.ready == answer.desired && answer.updated == answer.desired
}

/// What holds a group back, for people.
pub fn blockers(answer: &types::NodeGroup) -> String {
    let mut told: Vec<String> = answer.blocked_by.iter().map(|blocker| format!("{}: {}", blocker.reason, blocker.message)).collect();
    told.extend(answer.last_failure.iter().map(|failure| format!("Last join failure: {}", failure.message)));
    told.join("\n")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn answer(json: Value) -> types::NodeGroup {
        serde_json::from_value(json).unwrap()
    }

    fn group() -> NodeGroup {
        NodeGroup {
            cluster: "demo".into(),
            name: "workers".into(),
            instance_types: Some(vec!["m7g.large".into()]),
            min: Some(1),
            ..NodeGroup::default()
        }
    }

    #[test]
    fn a_request_says_what_is_configured_and_no_more() {
        assert_eq!(json!(group().request()), json!({"name": "workers", "instanceTypes": ["m7g.large"], "min": 1}));
    }

    #[test]
    fn a_change_names_what_differs_and_empties_what_is_gone() {
        let prior = NodeGroup { labels: Some(BTreeMap::from([("a".into(), "b".into())])), image: Some("ami-1".into()), ..group() };
        let wanted = NodeGroup { min: Some(2), ..group() };
        assert_eq!(json!(wanted.changes(&prior)), json!({"min": 2, "labels": {}, "image": ""}));
        assert_eq!(group().changes(&group()), NodeGroupPatch::default());
    }

    #[test]
    fn sizes_that_nobody_configured_follow_the_others() {
        let sizes = |min, desired, max| {
            let sized = NodeGroup { min, desired, max, ..group() }.sized();
            (sized.desired, sized.max)
        };
        assert_eq!(sizes(Some(0), Some(3), None), (Some(3), Some(3)));
        assert_eq!(sizes(Some(2), None, Some(5)), (Some(2), Some(5)));
        assert_eq!(sizes(None, None, None), (Some(1), Some(1)));
        assert_eq!(sizes(Some(0), None, Some(0)), (Some(0), Some(0)));
    }

    #[test]
    fn nothing_stays_null_or_empty_as_it_was_configured() {
        let empty = json!({"instanceTypes": [], "subnets": [], "labels": {}, "taints": [], "image": "", "desired": 1});
        let configured = NodeGroup { subnets: Some(vec![]), labels: Some(BTreeMap::new()), ..group() };
        let seen = configured.seen(answer(empty));
        assert_eq!((seen.subnets, seen.labels, seen.taints, seen.image), (Some(vec![]), Some(BTreeMap::new()), None, None));
        assert_eq!(seen.instance_types, None, "somebody took them away: that is a difference");
        let taints = json!({"taints": [{"key": "k", "effect": "NoSchedule"}]});
        assert_eq!(group().seen(answer(taints)).taints, Some(vec![Taint { key: "k".into(), value: None, effect: "NoSchedule".into() }]));
    }

    #[test]
    fn a_group_is_settled_when_all_of_it_is_as_wanted() {
        let answer = |ready, updated, observed_generation| types::NodeGroup {
            desired: 2,
            ready,
            updated,
            generation: 3,
            observed_generation,
            ..Default::default()
        };
        assert!(is_settled(&answer(2, 2, 3)));
        assert!(!is_settled(&answer(1, 2, 3)) && !is_settled(&answer(2, 1, 3)) && !is_settled(&answer(2, 2, 2)));
    }

    #[test]
    fn blockers_are_told_with_the_last_failure() {
        let blocked = json!({"blockedBy": [{"reason": "InsufficientCapacity", "message": "no room"}], "lastFailure": {"message": "kernel panic"}});
        assert_eq!(blockers(&answer(blocked)), "InsufficientCapacity: no room\nLast join failure: kernel panic");
    }
}

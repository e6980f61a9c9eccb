//! A node group as the state file keeps it, and how the tenant API's answers become it. Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};

use crate::resources::timeouts::Timeouts;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeGroup {
    pub cluster: String,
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
    pub wait: Option<bool>,
    pub timeouts: Option<Timeouts>,
    pub id: Option<String>,
    pub ready: Option<i64>,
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
    /// Where the cluster's groups are.
    pub fn groups(&self) -> String {
        format!("/v1/clusters/{}/node-groups", self.cluster)
    }

    pub fn path(&self) -> String {
        format!("{}/{}", self.groups(), self.name)
    }

    pub fn timeout(&self, of: fn(&Timeouts) -> &Option<String>) -> Option<&str> {
        of(self.timeouts.as_ref()?).as_deref()
    }

    /// What may change while the group lives, under the API's names. What is not said is null.
    fn settings(&self) -> [(&'static str, Json); 15] {
        [
            ("instanceTypes", json!(self.instance_types)),
            ("subnets", json!(self.subnets)),
            ("image", json!(self.image)),
            ("diskGiB", json!(self.disk_gib)),
            ("min", json!(self.min)),
            ("desired", json!(self.desired)),
            ("max", json!(self.max)),
            ("autoscaling", json!(self.autoscaling)),
            ("scaleDownDelaySeconds", json!(self.scale_down_delay_seconds)),
            ("labels", json!(self.labels)),
            ("taints", json!(self.taints)),
            ("maxUnavailable", json!(self.max_unavailable)),
            ("spot", json!(self.spot)),
            ("joinDeadlineSeconds", json!(self.join_deadline_seconds)),
            ("drainTimeoutSeconds", json!(self.drain_timeout_seconds)),
        ]
    }

    /// The body of the request that makes it.
    pub fn request(&self) -> Json {
        let mut body = Map::from_iter([("name".to_owned(), json!(self.name))]);
        body.extend(self.machines.iter().map(|machines| ("provider".to_owned(), json!(machines))));
        body.extend(self.settings().into_iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name.to_owned(), value)));
        Json::Object(body)
    }

    /// The same with the sizes that nobody configured, by the rule of the kind's own defaults: the service applies it at creation alone.
    pub fn sized(self) -> Self {
        let min = self.min.unwrap_or(0);
        let desired = self.desired.unwrap_or_else(|| min.max(1).min(self.max.unwrap_or(i64::MAX)));
        let max = self.max.unwrap_or_else(|| desired.max(min));
        Self { desired: Some(desired), max: Some(max), ..self }
    }

    /// The body of the request that makes it so from `prior`: what differs. A list or a text that is not configured any more is emptied.
    pub fn changes(&self, prior: &Self) -> Json {
        let pairs = self.settings().into_iter().zip(prior.settings());
        let changed = pairs.filter(|((_, now), (_, before))| now != before).filter_map(|((name, now), (_, before))| match (now, before) {
            (Json::Null, Json::Array(_)) => Some((name.to_owned(), json!([]))),
            (Json::Null, Json::Object(_)) => Some((name.to_owned(), json!({}))),
            (Json::Null, Json::String(_)) => Some((name.to_owned(), json!(""))),
            (Json::Null, _) => None,
            (now, _) => Some((name.to_owned(), now)),
        });
        Json::Object(changed.collect())
    }

    /// The same with what the API says now. What Terraform alone knows stays; so does whether nothing is null or empty.
    pub fn seen(self, answer: &Json) -> Self {
        let text = |name: &str| answer[name].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        let texts = |name: &str, before: Option<Vec<String>>| {
            let now: Vec<String> = answer[name].as_array().into_iter().flatten().filter_map(|item| item.as_str().map(str::to_owned)).collect();
            if now.is_empty() { before.filter(Vec::is_empty) } else { Some(now) }
        };
        let labels: BTreeMap<String, String> = serde_json::from_value(answer["labels"].clone()).unwrap_or_default();
        let mut taints: Vec<Taint> = serde_json::from_value(answer["taints"].clone()).unwrap_or_default();
        for (now, configured) in taints.iter_mut().zip(self.taints.iter().flatten()) {
            // An empty value and no value are the same taint.
            if now.value.as_deref().unwrap_or_default() == configured.value.as_deref().unwrap_or_default() {
                now.value.clone_from(&configured.value);
            }
        }
        Self {
            id: Some(format!("{}/{}", self.cluster, self.name)),
            machines: text("provider"),
            instance_types: texts("instanceTypes", self.instance_types),
            subnets: texts("subnets", self.subnets),
            image: text("image").or(self.image.filter(String::is_empty)),
            disk_gib: answer["diskGiB"].as_i64(),
            min: answer["min"].as_i64(),
            desired: answer["desired"].as_i64(),
            max: answer["max"].as_i64(),
            autoscaling: answer["autoscaling"].as_bool(),
            scale_down_delay_seconds: answer["scaleDownDelaySeconds"].as_i64(),
            labels: if labels.is_empty() { self.labels.filter(BTreeMap::is_empty) } else { Some(labels) },
            taints: if taints.is_empty() { self.taints.filter(Vec::is_empty) } else { Some(taints) },
            max_unavailable: answer["maxUnavailable"].as_i64(),
            spot: answer["spot"].as_bool(),
            join_deadline_seconds: answer["joinDeadlineSeconds"].as_i64(),
            drain_timeout_seconds: answer["drainTimeoutSeconds"].as_i64(),
            ready: answer["ready"].as_i64(),
            created_at: text("createdAt"),
            ..self
        }
    }
}

/// Whether every machine is there, is a ready node, and is made as the group wants it.
pub fn is_settled(answer: &Json) -> bool {
    let observed = answer["observedGeneration"].as_i64() >= answer["generation"].as_i64();
    observed && answer["ready"] == answer["desired"] && answer["updated"] == answer["desired"]
}

/// What holds a group back, for people.
pub fn blockers(answer: &Json) -> String {
    let blockers = answer["blockedBy"].as_array().into_iter().flatten();
    let mut told: Vec<String> =
        blockers.filter_map(|blocker| Some(format!("{}: {}", blocker["reason"].as_str()?, blocker["message"].as_str()?))).collect();
    if let Some(failure) = answer["lastFailure"]["message"].as_str() {
        told.push(format!("Last join failure: {failure}"));
    }
    told.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert_eq!(group().request(), json!({"name": "workers", "instanceTypes": ["m7g.large"], "min": 1}));
    }

    #[test]
    fn a_change_names_what_differs_and_empties_what_is_gone() {
        let prior = NodeGroup { labels: Some(BTreeMap::from([("a".into(), "b".into())])), image: Some("ami-1".into()), ..group() };
        let wanted = NodeGroup { min: Some(2), ..group() };
        assert_eq!(wanted.changes(&prior), json!({"min": 2, "labels": {}, "image": ""}));
        assert_eq!(group().changes(&group()), json!({}));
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
        let answer = json!({"instanceTypes": [], "subnets": [], "labels": {}, "taints": [], "image": "", "desired": 1});
        let configured = NodeGroup { subnets: Some(vec![]), labels: Some(BTreeMap::new()), ..group() };
        let seen = configured.seen(&answer);
        assert_eq!((seen.subnets, seen.labels, seen.taints, seen.image), (Some(vec![]), Some(BTreeMap::new()), None, None));
        assert_eq!(seen.instance_types, None, "somebody took them away: that is a difference");
        let taints = json!({"taints": [{"key": "k", "effect": "NoSchedule"}]});
        assert_eq!(group().seen(&taints).taints, Some(vec![Taint { key: "k".into(), value: None, effect: "NoSchedule".into() }]));
    }

    #[test]
    fn a_group_is_settled_when_all_of_it_is_as_wanted() {
        let answer = |ready: i64, updated: i64, observed: i64| json!({"desired": 2, "ready": ready, "updated": updated, "generation": 3, "observedGeneration": observed});
        assert!(is_settled(&answer(2, 2, 3)));
        assert!(!is_settled(&answer(1, 2, 3)) && !is_settled(&answer(2, 1, 3)) && !is_settled(&answer(2, 2, 2)));
    }

    #[test]
    fn blockers_are_told_with_the_last_failure() {
        let answer = json!({"blockedBy": [{"reason": "InsufficientCapacity", "message": "no room"}], "lastFailure": {"message": "kernel panic"}});
        assert_eq!(blockers(&answer), "InsufficientCapacity: no room\nLast join failure: kernel panic");
    }
}

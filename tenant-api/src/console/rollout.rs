//! Whether a workload's rollout is complete, in progress or stuck. Pure.
//!
//! `kubectl get` does not show it: a Deployment is `1/1` while its old pod serves and the new one cannot start.

use serde::Deserialize;

use super::inventory::Health;

/// The kinds that roll out.
pub const KINDS: [&str; 3] = ["Deployment", "StatefulSet", "DaemonSet"];

/// The status of a Deployment whose controller has given up, or cannot create pods.
pub const STUCK: &str = "Rollout stuck";

/// The parts of the three kinds' specs that matter here.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Spec {
    replicas: i64,
    paused: bool,
    update_strategy: Strategy,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Strategy {
    r#type: String,
    rolling_update: RollingUpdate,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RollingUpdate {
    partition: i64,
}

/// The same of their statuses.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Status {
    replicas: i64,
    updated_replicas: i64,
    current_number_scheduled: i64,
    updated_number_scheduled: i64,
    conditions: Vec<Condition>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Condition {
    r#type: String,
    status: String,
}

/// `None` unless pods of an old template remain to be replaced, or the rollout has failed.
pub fn assess(kind: &str, spec: &Spec, status: &Status) -> Option<(Health, &'static str)> {
    let has = |kind: &str, value: &str| status.conditions.iter().any(|condition| condition.r#type == kind && condition.status == value);
    if spec.replicas > 0 && (has("Progressing", "False") || has("ReplicaFailure", "True")) {
        return Some((Health::Failing, STUCK));
    }
    let (pods, updated) = match kind {
        "DaemonSet" => (status.current_number_scheduled, status.updated_number_scheduled),
        // A StatefulSet's pods below the partition stay as they are.
        _ => (status.replicas.saturating_sub(spec.update_strategy.rolling_update.partition), status.updated_replicas),
    };
    let is_rolling = updated < pods && spec.update_strategy.r#type != "OnDelete";
    is_rolling.then_some((Health::Waiting, if spec.paused { "Rollout paused" } else { "Rolling out" }))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_value, json};

    use super::*;

    fn word(kind: &str, spec: Value, status: Value) -> Option<&'static str> {
        assess(kind, &from_value(spec).unwrap(), &from_value(status).unwrap()).map(|(_, word)| word)
    }

    #[test]
    fn deployment_with_old_pods_rolls_out_until_its_controller_gives_up() {
        let status = |pods, kind, value| json!({"replicas": pods, "updatedReplicas": 1, "conditions": [{"type": kind, "status": value}]});
        for (spec, status, expected) in [
            (json!({"replicas": 1}), status(1, "Progressing", "True"), None),
            (json!({"replicas": 1}), status(2, "Progressing", "True"), Some("Rolling out")),
            (json!({"replicas": 1, "paused": true}), status(2, "Progressing", "Unknown"), Some("Rollout paused")),
            (json!({"replicas": 1}), status(2, "Progressing", "False"), Some(STUCK)),
            (json!({"replicas": 2}), status(1, "ReplicaFailure", "True"), Some(STUCK)),
            (json!({"replicas": 0}), status(0, "Progressing", "False"), None),
        ] {
            assert_eq!(word("Deployment", spec.clone(), status.clone()), expected, "{spec} {status}");
        }
    }

    #[test]
    fn pods_that_the_strategy_keeps_are_not_a_rollout() {
        let set = |strategy| word("StatefulSet", json!({"replicas": 3, "updateStrategy": strategy}), json!({"replicas": 3, "updatedReplicas": 1}));
        assert_eq!(set(json!({"rollingUpdate": {"partition": 1}})), Some("Rolling out"));
        assert_eq!([set(json!({"rollingUpdate": {"partition": 2}})), set(json!({"type": "OnDelete"}))], [None, None]);
        let daemons = |updated| word("DaemonSet", json!({}), json!({"currentNumberScheduled": 2, "updatedNumberScheduled": updated}));
        assert_eq!([daemons(1), daemons(2)], [Some("Rolling out"), None]);
    }
}

//! Reads a cluster's conditions.

use serde_json::Value;

/// [`Cluster::is_settled_but_degraded`](crate::types::Cluster::is_settled_but_degraded) without types.
pub fn is_settled_but_degraded(cluster: &Value) -> bool {
    let conditions = cluster["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
    let has =
        |reason: &&str| conditions.iter().any(|condition| condition["reason"] == *reason && condition["observedGeneration"] == cluster["generation"]);
    cluster["state"] == "Ready" && ["ReplicaDown", "Settled", "Placed"].iter().all(has)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn conditions_of_an_earlier_generation_do_not_count() {
        let conditions = ["ReplicaDown", "Settled", "Placed"].map(|reason| json!({"reason": reason, "observedGeneration": 2}));
        let at = |generation: i64| is_settled_but_degraded(&json!({"state": "Ready", "generation": generation, "conditions": conditions}));
        assert_eq!([at(2), at(3)], [true, false]);
    }
}

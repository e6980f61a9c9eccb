//! Follows a restore in place to its end.

use std::time::Duration;

use serde_json::Value;

use crate::{Api, ApiError};

impl Api {
    /// Waits for the restore that `accepted` reports, which is the response to `POST /v1/clusters/{name}/restore`. Returns the cluster once the
    /// restore has succeeded and the cluster is ready.
    pub async fn restored(&self, accepted: &Value, limit: Duration, progress: impl FnMut(&Value)) -> Result<Value, ApiError> {
        let name = accepted["name"].as_str().unwrap_or_default();
        let id = &accepted["restore"]["id"];
        let what = format!("the restore of cluster {name} has not finished");
        let has_ended = |cluster: Option<&Value>| cluster.is_some_and(|cluster| outcome(cluster, id).is_some());
        let cluster = self.follow(&format!("/v1/clusters/{name}"), limit, &what, progress, has_ended).await?.unwrap_or_default();
        match outcome(&cluster, id) {
            Some(Err(reason)) => Err(ApiError::Answer(format!("cannot restore cluster {name}: {reason}"))),
            _ => Ok(cluster),
        }
    }
}

/// Why a clone or an undeleted cluster could not load its state. Such a cluster never becomes ready.
pub fn load_failure(cluster: &Value) -> Option<&str> {
    let failed = cluster["conditions"].as_array()?.iter().find(|condition| condition["reason"] == "RestoreFailed")?;
    Some(failed["message"].as_str().unwrap_or_default())
}

/// `None` while the restore `id` runs.
fn outcome<'a>(cluster: &'a Value, id: &Value) -> Option<Result<(), &'a str>> {
    let restore = &cluster["restore"];
    if restore["id"] != *id {
        return Some(Err("another restore has replaced this one"));
    }
    match restore["phase"].as_str() {
        Some("Failed") => Some(Err(restore["message"].as_str().unwrap_or_default())),
        Some("Succeeded") if cluster["state"] != "Pending" => Some(Ok(())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn restore_ends_with_its_own_result_only() {
        let cluster = |state: &str, id: &str, phase: &str| json!({"state": state, "restore": {"id": id, "phase": phase, "message": "too old"}});
        let ours = json!("a");
        assert_eq!(outcome(&cluster("Ready", "a", "Running"), &ours), None);
        assert_eq!(outcome(&cluster("Pending", "a", "Succeeded"), &ours), None);
        assert_eq!(outcome(&cluster("Ready", "a", "Succeeded"), &ours), Some(Ok(())));
        assert_eq!(outcome(&cluster("Ready", "a", "Failed"), &ours), Some(Err("too old")));
        assert_eq!(outcome(&cluster("Ready", "b", "Succeeded"), &ours), Some(Err("another restore has replaced this one")));
    }
}

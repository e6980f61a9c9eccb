//! Reads this host's assignments from ControlPlaneReplica objects.
//!
//! A newer build may have written the objects. An object counts as present whatever it contains: only its spec is decoded, and a spec that does
//! not decode leaves the replica as it is.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer};
use serde_json::Value;
use wheelhouse_client::informer::Objects;
use wheelhouse_fleet::rotation::Revisions;
use wheelhouse_kinds::fleet::annotations::TRANSFER_LEADERSHIP;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::control_plane_replica::ReplicaSpec;

use crate::plan::Assigned;

/// One assignment for each object, by name.
pub fn read(objects: &Objects<Assigned>) -> BTreeMap<String, Assigned> {
    objects.iter().map(|((_, name), object)| (name.clone(), Assigned::clone(object))).collect()
}

/// Whether [`read`] would return `known`. Most changes of the objects are to their status.
pub fn are_known(objects: &Objects<Assigned>, known: &BTreeMap<String, Assigned>) -> bool {
    objects.iter().map(|((_, name), object)| (name, &**object)).eq(known)
}

/// Decodes a whole ControlPlaneReplica, so that the informer keeps only the assignment.
impl<'de> Deserialize<'de> for Assigned {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(|object| assignment(&object))
    }
}

fn assignment(object: &Value) -> Assigned {
    let metadata = &object["metadata"];
    let spec = ReplicaSpec::deserialize(&object["spec"]).map_err(|error| error.to_string());
    let ready_is =
        |status: &str| object["status"]["conditions"].as_array().into_iter().flatten().any(|c| c["type"] == "Ready" && c["status"] == status);
    Assigned {
        spec,
        settings: ClusterSettings::annotated_in(object),
        uid: metadata["uid"].as_str().unwrap_or_default().to_owned(),
        deleting: metadata["deletionTimestamp"].is_string(),
        keys: Revisions::of(object),
        expired: ready_is("Unknown"),
        transfer: TRANSFER_LEADERSHIP.get(object),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unknown_fields_and_any_status_are_ignored() {
        let mut object = json!({"metadata": {"uid": "u"}, "spec": ReplicaSpec::default(), "status": {"role": "Witness", "term": "7.1"}});
        object["spec"]["tier"] = json!("gold");
        assert_eq!(
            assignment(&object),
            Assigned {
                spec: Ok(ReplicaSpec::default()),
                settings: ClusterSettings::default(),
                uid: "u".into(),
                deleting: false,
                keys: Revisions::default(),
                expired: false,
                transfer: None
            }
        );
    }

    #[test]
    fn object_with_undecodable_spec_is_still_assigned() {
        let object = json!({"metadata": {"uid": "u", "deletionTimestamp": "2026-01-01T00:00:00Z"}, "spec": {}});
        assert_eq!(
            assignment(&object),
            Assigned {
                spec: Err("missing field `clusterRef`".into()),
                settings: ClusterSettings::default(),
                uid: "u".into(),
                deleting: true,
                keys: Revisions::default(),
                expired: false,
                transfer: None
            }
        );
    }
}

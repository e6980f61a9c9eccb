//! Lets a replica id start on only one disk.
//!
//! Assignments name a host, and a name does not prove what a disk holds: a reinstalled machine keeps its name. An empty replica that voted under
//! its old id could elect a leader that lacks acknowledged writes. So a host notes its database in a ControlPlaneReplica before it stores the
//! replica. A host that has no file for a replica of another database must find the replica's data or report it as lost.

use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, VERSION, annotations};

/// What the system cluster knows about a replica that has no file on this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum History {
    /// It has never run, or only on this database.
    New,
    /// It may have voted or acknowledged writes.
    Started,
}

/// Records in the system cluster that the replica starts on `database`, unless it has started before.
pub(crate) async fn claim(system: &Client, name: &str, database: &str) -> Result<History, ClientError> {
    let api = system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
    let object: Value = api.get(name).await?;
    if let Some(history) = history(&object, database) {
        return Ok(history);
    }
    let patch = annotations::DATABASE.set_in(json!({"metadata": {"resourceVersion": object["metadata"]["resourceVersion"]}}), database);
    api.patch::<Value>(name, "", PatchKind::Merge, "wheelhouse-host", &patch).await?;
    Ok(History::New)
}

/// `None` for a replica that nobody has claimed.
fn history(replica: &Value, database: &str) -> Option<History> {
    // Earlier releases claim nothing, and only their status shows that they have run.
    if replica["status"]["conditions"].is_array() {
        return Some(History::Started);
    }
    let claimant = annotations::DATABASE.text(replica)?;
    Some(if claimant == database { History::New } else { History::Started })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_that_died_between_its_claim_and_its_file_starts_the_replica() {
        let claimed = json!({"metadata": {"annotations": {annotations::DATABASE.key: "a"}}});
        assert_eq!([history(&claimed, "a"), history(&claimed, "b")], [Some(History::New), Some(History::Started)]);
        assert_eq!(history(&json!({}), "a"), None);
    }

    #[test]
    fn replica_with_a_status_has_started() {
        for annotations in [json!({}), json!({annotations::DATABASE.key: "a"})] {
            let reported = json!({"metadata": {"annotations": annotations}, "status": {"conditions": []}});
            assert_eq!(history(&reported, "a"), Some(History::Started));
        }
    }
}

//! Lets a replica id start on an empty disk only once.
//!
//! Assignments name a host, and a name does not prove what a disk holds: a reinstalled machine keeps its name. An empty replica that voted under
//! its old id could elect a leader that lacks acknowledged writes. So a host writes a ControlPlaneReplica's first status before it stores the replica.
//! A host that finds a status, and has no file for the replica, must find the replica's data or report it as lost.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use serde_json::{Value, json};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::fleet::conditions::{self, READY, Reading, reason};
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, VERSION};

/// What the system cluster knows about a replica that has no file on this host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum History {
    /// It has never run.
    New,
    /// It may have voted or acknowledged writes.
    Started,
}

/// The replicas that this process has claimed and not stored yet. A retry must not take its own claim for an earlier disk's.
#[derive(Default)]
pub(crate) struct Claims(Mutex<BTreeSet<String>>);

impl Claims {
    /// Records in the system cluster that the replica starts here, unless it has started before.
    pub async fn claim(&self, system: &Client, name: &str) -> Result<History, ClientError> {
        let api = system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
        let object: Value = api.get(name).await?;
        if object["status"]["conditions"].is_array() {
            return Ok(if self.0.lock().contains(name) { History::New } else { History::Started });
        }
        // Before the write, because its outcome can be unknown.
        self.0.lock().insert(name.to_owned());
        let mut first = Vec::new();
        let reading = Reading { kind: READY, status: Some(false), reason: reason::STARTING, message: "assigned to its host".to_owned() };
        conditions::set(&mut first, reading, object["metadata"]["generation"].as_i64().unwrap_or_default(), SystemClock.now());
        let patch = json!({"metadata": {"resourceVersion": object["metadata"]["resourceVersion"]}, "status": {"conditions": first}});
        api.patch::<Value>(name, "status", PatchKind::Merge, "wheelhouse-host", &patch).await?;
        Ok(History::New)
    }

    /// The replica's file is on disk, and says from now on whether it has run.
    pub fn stored(&self, name: &str) {
        self.0.lock().remove(name);
    }
}

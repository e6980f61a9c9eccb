//! The pods that use a claim, and the workloads that will create such pods.

use serde_json::Value;
use wheelhouse_kinds::backup;
use wheelhouse_kinds::core::pod::backup::is_on_node;
use wheelhouse_meta::object::Object;
use wheelhouse_mvcc::{KeyRange, Snapshot};

use super::decode;

/// Groups and plurals. A CronJob needs no claim until it has created a Job.
const KINDS: [(&str, &str); 7] = [
    ("", "pods"),
    ("", "replicationcontrollers"),
    ("apps", "statefulsets"),
    ("apps", "deployments"),
    ("apps", "replicasets"),
    ("apps", "daemonsets"),
    ("batch", "jobs"),
];

/// A pod or a workload that needs a claim now.
pub(super) struct User {
    /// `statefulsets/db`
    pub name: String,
    pub is_pod: bool,
    /// The pod, or the workload's template.
    pub pod: Value,
}

impl User {
    /// The node of a pod that has one.
    pub fn node(&self) -> Option<&str> {
        self.pod["spec"]["nodeName"].as_str().filter(|_| self.is_pod)
    }
}

/// The users of `claim` among the objects of `state` whose keys are `wanted`.
pub(super) fn of(state: &Snapshot, claim: &Value, wanted: &dyn Fn(&[u8]) -> bool) -> Vec<User> {
    let mut users = Vec::new();
    let mention = format!(r#""claimName":"{}""#, claim.name());
    let may_mount = |text: &str| text.contains(&mention) || text.contains(r#""volumeClaimTemplates":"#);
    for (group, plural) in KINDS {
        let range = KeyRange::prefix(format!("/registry/{}/{plural}/{}/", if group.is_empty() { "core" } else { group }, claim.namespace()));
        let (mounts, is_pod) = (backup::of(group, plural).restore().mounts, plural == "pods");
        for record in state.records(&range).filter(|record| wanted(&record.key) && std::str::from_utf8(&record.value).is_ok_and(may_mount)) {
            let mut object = decode(record);
            let has_ended = is_pod && object["spec"]["nodeName"].is_string() && !is_on_node(&object);
            if mounts(&object, claim.name()) && !has_ended && !object.is_being_deleted() && object["spec"]["suspend"] != true {
                let name = format!("{plural}/{}", object.name());
                users.push(User { name, is_pod, pod: if is_pod { object } else { object["spec"]["template"].take() } });
            }
        }
    }
    users
}

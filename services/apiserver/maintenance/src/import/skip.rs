//! The records that an import leaves out: what belongs to the old cluster ([`Meaning::belongs_to_cluster`]), and what its control plane kept for itself.

use serde_json::Value;
use wheelhouse_kinds::backup::{self, Meaning};
use wheelhouse_kinds::framework::import::{RECREATED, SERVER_LEASES};
use wheelhouse_objects::resource::Resource;

/// The reason to skip every record in a folder below `/registry/` that holds no objects.
pub fn folder(name: &str) -> Option<&'static str> {
    match name {
        "ranges" => Some("allocation bitmaps, which are rebuilt from the Services"),
        "masterleases" | "peerserverleases" => Some(SERVER_LEASES),
        _ => None,
    }
}

/// The reason to skip every object of a kind.
pub fn kind(resource: &Resource) -> Option<String> {
    resource.strategy().ttl.map(|_| format!("{}s, which expire within an hour", resource.info().kind))
}

/// The reason to skip one object.
pub fn object(resource: &Resource, object: &Value) -> Option<&'static str> {
    let rules = resource.backup().import();
    match backup::meaning(object) {
        Meaning::Identity => Some(RECREATED),
        Meaning::Credential if !(rules.keeps_credential)(object) => {
            Some("kubeconfigs, node tokens and the backup bucket of another Wheelhouse cluster")
        }
        _ => (rules.skip)(object),
    }
}

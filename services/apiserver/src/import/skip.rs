//! The records that an import leaves out: what belongs to the old cluster ([`Meaning::belongs_to_cluster`]), and what its control plane kept for itself.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use wheelhouse_kinds::backup::{self, Meaning};
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_meta::object::Object;

use super::ADMINS_GROUP;
use crate::resource::Resource;

const RECREATED: &str = "objects that the new control plane creates for itself";

/// The reason to skip every record in a folder below `/registry/` that holds no objects.
pub fn folder(name: &str) -> Option<&'static str> {
    match name {
        "ranges" => Some("allocation bitmaps, which are rebuilt from the Services"),
        "masterleases" | "peerserverleases" => Some("leases of the old API servers"),
        _ => None,
    }
}

/// The reason to skip every object of a kind.
pub fn kind(resource: &Resource) -> Option<String> {
    resource.strategy().ttl.map(|_| format!("{}s, which expire within an hour", resource.info().kind))
}

/// The reason to skip one object.
pub fn object(resource: &Resource, object: &Value) -> Option<&'static str> {
    match backup::meaning(object) {
        Meaning::Identity => Some(RECREATED),
        Meaning::Credential if !is_foreign_node_token(object) => Some("kubeconfigs, node tokens and the backup bucket of another Wheelhouse cluster"),
        _ => of_control_plane(resource, object),
    }
}

/// kubeadm's tokens move with the cluster's CA, because machines that are yet to start may hold them.
fn is_foreign_node_token(secret: &Value) -> bool {
    let groups = STANDARD.decode(secret["data"]["auth-extra-groups"].as_str().unwrap_or_default()).unwrap_or_default();
    secret["type"] == bootstrap_token::TYPE && groups != bootstrap_token::NODE_BOOTSTRAPPERS.as_bytes()
}

fn of_control_plane(resource: &Resource, object: &Value) -> Option<&'static str> {
    let label = |name: &str| &object["metadata"]["labels"][name];
    let is_mirror = || object["metadata"]["annotations"]["kubernetes.io/config.mirror"].is_string();
    match (resource.info().plural, object.namespace(), object.name()) {
        ("pods", "kube-system", _) if is_mirror() && label("tier") == "control-plane" => Some("mirror pods of the old control plane"),
        ("leases", "kube-system", _) if label("apiserver.kubernetes.io/identity").is_string() => Some("leases of the old API servers"),
        ("apiservices", ..) if label("kube-aggregator.kubernetes.io/automanaged").is_string() && object["spec"]["service"].is_null() => {
            Some("APIServices that the old API servers registered for themselves")
        }
        ("podcertificaterequests", ..) if object["spec"]["stubPKCS10Request"].as_str().is_none_or(str::is_empty) => {
            Some("PodCertificateRequests of kubelets before 1.36, which have no form in v1")
        }
        // Without this binding, the leader runs the whole bootstrap before it starts the controllers.
        ("clusterrolebindings", _, ADMINS_GROUP) => Some(RECREATED),
        _ => None,
    }
}

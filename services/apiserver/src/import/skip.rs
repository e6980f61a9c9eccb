//! The records that belong to the old control plane and not to the cluster.

use serde_json::Value;
use wheelhouse_access::authn::credential;
use wheelhouse_meta::object::Object;

use super::ADMINS_GROUP;
use crate::resource::Resource;

const RECREATED: &str = "bootstrap objects that the new control plane creates";

/// The reason to skip every record in a folder below `/registry/`.
pub fn folder(name: &str) -> Option<&'static str> {
    match name {
        "events" => Some("Events, which expire within an hour"),
        "ranges" => Some("allocation bitmaps, which are rebuilt from the Services"),
        "masterleases" | "peerserverleases" => Some("leases of the old API servers"),
        _ => None,
    }
}

/// The reason to skip one object.
pub fn object(resource: &Resource, object: &Value) -> Option<&'static str> {
    let label = |name: &str| &object["metadata"]["labels"][name];
    let is_mirror = || object["metadata"]["annotations"]["kubernetes.io/config.mirror"].is_string();
    match (resource.info().plural, object.namespace(), object.name()) {
        ("pods", "kube-system", _) if is_mirror() && label("tier") == "control-plane" => Some("mirror pods of the old control plane"),
        ("leases", "kube-system", _) if label("apiserver.kubernetes.io/identity").is_string() => Some("leases of the old API servers"),
        ("endpoints" | "endpointslices", "default", "kubernetes") => Some("addresses of the old API servers"),
        ("apiservices", ..) if label("kube-aggregator.kubernetes.io/automanaged").is_string() && object["spec"]["service"].is_null() => {
            Some("APIServices that the old API servers registered for themselves")
        }
        ("secrets", "kube-system", _) if object["type"] == credential::SECRET_TYPE => Some("kubeconfigs of another Wheelhouse cluster"),
        ("servicecidrs", _, "kubernetes") | ("configmaps", "kube-system", "wheelhouse-network") => Some(RECREATED),
        // Without this binding, the leader runs the whole bootstrap before it starts the controllers.
        ("clusterrolebindings", _, ADMINS_GROUP) => Some(RECREATED),
        _ => None,
    }
}

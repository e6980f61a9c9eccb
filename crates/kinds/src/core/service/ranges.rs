//! Where the addresses of Services come from, and how a taken one is recorded.
//!
//! Ranges are ServiceCIDR objects that are ready; an address that is taken is an IPAddress object, named after it, written in the Service's own
//! transaction. Both are ordinary objects (KEP-1880): people list them, add ranges, and take addresses by hand.

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::object::Object;
use wheelhouse_meta::time::rfc3339;

use super::range::Range;
use crate::framework::cluster_state::ClusterState;
use crate::framework::service_network::ServiceNetwork;
use crate::framework::status::has_condition;
use crate::kind::TypedKind;
use crate::networking::servicecidr::ServiceCIDRKind;

const ADDRESSES: &str = "/registry/networking.k8s.io/ipaddresses/";

/// The range that the cluster was made with.
pub const DEFAULT_RANGE: &str = "kubernetes";

/// Where an address is recorded.
pub(super) fn key(address: &str) -> String {
    format!("{ADDRESSES}{address}")
}

/// The address of a key; `None` for another sort of allocation.
pub(super) fn address_of(key: &str) -> Option<&str> {
    key.strip_prefix(ADDRESSES)
}

/// The record of an address that a Service has.
pub(super) fn record(address: &str, service: &Value, now: Timestamp) -> Value {
    let now = rfc3339(now);
    let family = if address.contains(':') { "IPv6" } else { "IPv4" };
    let labels = json!({"ipaddress.kubernetes.io/ip-family": family, "ipaddress.kubernetes.io/managed-by": "ipallocator.k8s.io"});
    let fields = json!({
        "f:metadata": {"f:labels": {".": {}, "f:ipaddress.kubernetes.io/ip-family": {}, "f:ipaddress.kubernetes.io/managed-by": {}}},
        "f:spec": {"f:parentRef": {".": {}, "f:name": {}, "f:namespace": {}, "f:resource": {}}},
    });
    let managed = json!([{
        "manager": "kube-apiserver", "operation": "Update", "apiVersion": "networking.k8s.io/v1", "time": now, "fieldsType": "FieldsV1",
        "fieldsV1": fields,
    }]);
    json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "IPAddress",
        "metadata": {
            "name": address, "labels": labels, "managedFields": managed,
        },
        "spec": {"parentRef": {"resource": "services", "namespace": service.namespace(), "name": service.name()}},
    })
}

/// The cluster's Service ranges.
#[derive(Default)]
pub(super) struct Ranges {
    /// The range that the cluster was made with, and in a dual-stack cluster its IPv6 range.
    pub own: Vec<Range>,
    /// The ranges that new addresses may come from, the cluster's own first.
    pub ready: Vec<Range>,
}

/// The cluster's own range also counts while it has no object yet.
pub(super) fn ranges(own: &ServiceNetwork, state: &dyn ClusterState) -> Ranges {
    let (mut found, mut own_has_object) = (Ranges { own: vec![own.into()], ready: Vec::new() }, false);
    for object in state.list(&ServiceCIDRKind::INFO, "").into_iter().flatten() {
        let networks = object["spec"]["cidrs"].as_array().into_iter().flatten().filter_map(|cidr| Range::parse(cidr.as_str()?));
        let is_ready = has_condition(&object, "Ready") && object["metadata"]["deletionTimestamp"].is_null();
        if object.name() == DEFAULT_RANGE {
            own_has_object = true;
            found.own.extend(networks.clone().find(Range::is_ipv6));
            found.ready.splice(0..0, networks.filter(|_| is_ready));
        } else if is_ready {
            found.ready.extend(networks);
        }
    }
    if !own_has_object {
        found.ready.insert(0, own.into());
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_names_its_service() {
        let service = json!({"metadata": {"name": "s", "namespace": "n"}});
        let object = record("10.96.0.7", &service, Timestamp::from_secs(0));
        assert_eq!(object["spec"]["parentRef"], json!({"resource": "services", "namespace": "n", "name": "s"}));
        assert_eq!(object["metadata"]["labels"]["ipaddress.kubernetes.io/managed-by"], "ipallocator.k8s.io");
        assert_eq!(address_of(&key("10.96.0.7")), Some("10.96.0.7"));
    }
}

//! The ways in which a Service, an Ingress or a Gateway asks for a particular external address. Clones and exports leave them out.

use serde_json::Value;

use super::backup::remove;

/// Fields of the `spec`. `addresses` is a Gateway's.
const FIELDS: [&str; 3] = ["loadBalancerIP", "externalIPs", "addresses"];

/// Each names an address, a DNS name or an existing load balancer.
const ANNOTATIONS: [&str; 21] = [
    "alb.ingress.kubernetes.io/load-balancer-name",
    "external-dns.alpha.kubernetes.io/hostname",
    "io.cilium/lb-ipam-ips",
    "kube-vip.io/loadbalancerIPs",
    "kubernetes.digitalocean.com/load-balancer-id",
    "kubernetes.io/ingress.global-static-ip-name",
    "lbipam.cilium.io/ips",
    "load-balancer.hetzner.cloud/name",
    "loadbalancer.openstack.org/load-balancer-address",
    "loadbalancer.openstack.org/load-balancer-id",
    "metallb.io/loadBalancerIPs",
    "metallb.universe.tf/loadBalancerIPs",
    "networking.gke.io/load-balancer-ip-addresses",
    "projectcalico.org/loadBalancerIPs",
    "service.beta.kubernetes.io/aws-load-balancer-eip-allocations",
    "service.beta.kubernetes.io/aws-load-balancer-ipv6-addresses",
    "service.beta.kubernetes.io/aws-load-balancer-name",
    "service.beta.kubernetes.io/aws-load-balancer-private-ipv4-addresses",
    "service.beta.kubernetes.io/azure-load-balancer-ipv4",
    "service.beta.kubernetes.io/azure-load-balancer-ipv6",
    "service.beta.kubernetes.io/azure-pip-name",
];

/// Removes the addresses that the object asks for, and those that its status reports.
pub(crate) fn forget(object: &mut Value) {
    remove(object, "/spec", &FIELDS);
    remove(object, "/metadata/annotations", &ANNOTATIONS);
    remove(object, "/status", &["addresses"]);
    remove(object, "/status/loadBalancer", &["ingress"]);
}

/// Whether an export changes the object in that way.
pub fn are_requested_by(object: &Value) -> bool {
    let has_any = |map: &Value, names: &[&str]| names.iter().any(|name| !map[name].is_null());
    matches!(object["kind"].as_str(), Some("Service" | "Ingress" | "Gateway"))
        && (has_any(&object["spec"], &FIELDS) || has_any(&object["metadata"]["annotations"], &ANNOTATIONS))
}

//! Quota on extended resources that a DeviceClass provides (KEP-5004).
//!
//! A ResourceClaim for such a class counts against `requests.<extended resource>`, as a pod that requests the resource does. Otherwise a claim
//! would bypass the limit.

use serde_json::Value;

use super::pod::text;
use super::quota::{self, DEVICES_SUFFIX};
use super::resources::{Resources, add};
use crate::lookups::Lookups;

const GROUP: &str = "resource.k8s.io";

/// Precedes the name of a DeviceClass in the limit on its implicit extended resource.
const IMPLICIT_PREFIX: &str = "requests.deviceclass.resource.kubernetes.io/";

/// Marks the claim that the scheduler generates for a pod's extended resources.
const GENERATED: &str = "resource.kubernetes.io/extended-resource-claim";

/// Whether a quota limits any extended resource.
pub(super) fn are_limited(hard: &Resources) -> bool {
    hard.keys().any(|name| name.starts_with("requests.") && name.contains('/'))
}

/// The extended resources of a claim, less those that its pod is charged for. `devices` is the claim's own usage.
pub(super) fn usage(claim: &Value, devices: &Resources, lookups: &dyn Lookups) -> Resources {
    let mut used = Resources::new();
    for (name, count) in devices {
        let Some(class) = name.strip_suffix(DEVICES_SUFFIX) else { continue };
        let found = lookups.get_fields(GROUP, "deviceclasses", "", class, &["spec.extendedResourceName"]).unwrap_or_default();
        if let Some(resource) = found["spec"]["extendedResourceName"].as_str() {
            let names = [format!("requests.{resource}"), format!("{IMPLICIT_PREFIX}{class}")];
            add(&mut used, &Resources::from(names.map(|name| (name, count.clone()))));
        }
    }
    let of_pod = pod_of(claim, lookups).map(|pod| quota::usage("", "pods", &pod)).unwrap_or_default();
    used.retain(|name, count| {
        if let Some(charged) = of_pod.get(name) {
            count.sub(charged);
        }
        count.sign() > 0
    });
    used
}

/// The pod that the claim was generated for. Anyone can set the annotation and the owner, so each pod covers only one claim: the one that its
/// status names, or else the oldest.
fn pod_of(claim: &Value, lookups: &dyn Lookups) -> Option<Value> {
    let namespace = text(&claim["metadata"], "namespace");
    let owner = owner_of(claim)?;
    let pod = lookups.get("", "pods", namespace, text(owner, "name")).filter(|pod| pod["metadata"]["uid"] == owner["uid"])?;
    let is_covered = match pod["status"]["extendedResourceClaimStatus"]["resourceClaimName"].as_str() {
        Some(name) => claim["metadata"]["name"] == name,
        None => {
            let claims = lookups.list(GROUP, "resourceclaims", namespace);
            let mut siblings = claims.iter().filter(|other| owner_of(other).is_some_and(|other| other["uid"] == owner["uid"]));
            siblings.all(|other| age(claim) <= age(other))
        }
    };
    is_covered.then_some(pod)
}

/// The owner reference of a generated claim.
fn owner_of(claim: &Value) -> Option<&Value> {
    let metadata = &claim["metadata"];
    let controller = metadata["ownerReferences"].as_array()?.iter().find(|owner| owner["controller"] == true)?;
    (metadata["annotations"][GENERATED] == "true" && controller["apiVersion"] == "v1" && controller["kind"] == "Pod").then_some(controller)
}

/// Sorts the oldest claim first.
fn age(claim: &Value) -> [&str; 2] {
    ["creationTimestamp", "name"].map(|field| text(&claim["metadata"], field))
}

//! Which ResourceClaims a pod and its containers use, and whether they may. Pure.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{Container, Pod, PodResourceClaim};
use k8s_openapi::api::resource::v1::ResourceClaim;

use crate::spec::{containers, meta};

/// A ResourceClaim in the pod's namespace.
#[derive(Debug, PartialEq, Eq)]
pub struct Reference<'a> {
    pub name: &'a str,
    /// The claim was generated for the pod, which must be its owner.
    pub generated: bool,
}

/// All claims of the pod, including the one that the scheduler creates for extended resources.
pub fn of_pod(pod: &Pod) -> Result<Vec<Reference<'_>>, String> {
    let mut references = Vec::new();
    for entry in entries(pod) {
        references.extend(resolve(pod, entry)?);
    }
    let extended = pod.status.as_ref().and_then(|status| status.extended_resource_claim_status.as_ref());
    references.extend(extended.map(|claim| Reference { name: &claim.resource_claim_name, generated: true }));
    Ok(references)
}

/// The names of the container's claims, each with one request or with `None` for all of them.
pub fn of_container<'a>(pod: &'a Pod, container: &'a Container) -> Result<Vec<(&'a str, Option<&'a str>)>, String> {
    let mut used = Vec::new();
    for claim in container.resources.iter().flat_map(|resources| resources.claims.iter().flatten()) {
        let entry = entries(pod).find(|entry| entry.name == claim.name);
        let entry = entry.ok_or_else(|| format!("claim {} is not in spec.resourceClaims", claim.name))?;
        let request = claim.request.as_deref().filter(|request| !request.is_empty());
        used.extend(resolve(pod, entry)?.map(|reference| (reference.name, request)));
    }
    if let Some(claim) = pod.status.as_ref().and_then(|status| status.extended_resource_claim_status.as_ref()) {
        let own = claim.request_mappings.iter().filter(|mapping| mapping.container_name == container.name);
        used.extend(own.map(|mapping| (claim.resource_claim_name.as_str(), Some(mapping.request_name.as_str()))));
    }
    Ok(used)
}

/// For each entry of the container's `resources.claims`: its name in `allocatedResourcesStatus`, the ResourceClaim and the request.
pub fn by_status_name<'a>(pod: &'a Pod, container: &str) -> Vec<(String, &'a str, Option<&'a str>)> {
    let container = pod.spec.iter().flat_map(containers).find(|found| found.name == container);
    let claims = container.and_then(|container| container.resources.as_ref()?.claims.as_ref()).into_iter().flatten();
    let used = claims.filter_map(|claim| {
        let reference = resolve(pod, entries(pod).find(|entry| entry.name == claim.name)?).ok()??;
        let request = claim.request.as_deref().filter(|request| !request.is_empty());
        let name = request.map_or_else(|| format!("claim:{}", claim.name), |request| format!("claim:{}/{request}", claim.name));
        Some((name, reference.name, request))
    });
    used.collect()
}

/// The drivers that must prepare the claim, if the pod may use it.
pub fn drivers(pod: &Pod, reference: &Reference<'_>, claim: &ResourceClaim) -> Result<BTreeSet<String>, String> {
    let uid = meta(&pod.metadata.uid);
    let name = reference.name;
    let mut owners = claim.metadata.owner_references.iter().flatten();
    if reference.generated && !owners.any(|owner| owner.uid == uid && owner.controller == Some(true)) {
        return Err(format!("ResourceClaim {name} was not created for this pod"));
    }
    let status = claim.status.as_ref();
    let allocation = status.and_then(|status| status.allocation.as_ref()).ok_or_else(|| format!("ResourceClaim {name} is not allocated"))?;
    if !status.iter().flat_map(|status| status.reserved_for.iter().flatten()).any(|consumer| consumer.uid == uid) {
        return Err(format!("ResourceClaim {name} is not reserved for this pod; leave spec.nodeName to the scheduler"));
    }
    Ok(allocation.devices.iter().flat_map(|devices| devices.results.iter().flatten()).map(|result| result.driver.clone()).collect())
}

fn entries(pod: &Pod) -> impl Iterator<Item = &PodResourceClaim> {
    pod.spec.iter().flat_map(|spec| spec.resource_claims.iter().flatten())
}

/// `None` if the controller decided that the entry needs no claim.
fn resolve<'a>(pod: &'a Pod, entry: &'a PodResourceClaim) -> Result<Option<Reference<'a>>, String> {
    if let Some(name) = &entry.resource_claim_name {
        return Ok(Some(Reference { name, generated: false }));
    }
    let mut statuses = pod.status.iter().flat_map(|status| status.resource_claim_statuses.iter().flatten());
    let status = statuses.find(|status| status.name == entry.name);
    let status = status.ok_or_else(|| format!("the ResourceClaim for {} has not been created yet", entry.name))?;
    Ok(status.resource_claim_name.as_deref().map(|name| Reference { name, generated: true }))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pod(status: Value) -> Pod {
        let entries = json!([{"name": "shared", "resourceClaimName": "gpu"}, {"name": "own", "resourceClaimTemplateName": "nic"}]);
        let container = json!({"name": "main", "resources": {"claims": [{"name": "shared"}, {"name": "own", "request": "fast"}]}});
        serde_json::from_value(json!({"metadata": {"uid": "u"}, "spec": {"resourceClaims": entries, "containers": [container]}, "status": status}))
            .unwrap()
    }

    #[test]
    fn generated_claims_are_found_through_the_status() {
        assert_eq!(of_pod(&pod(json!({}))).unwrap_err(), "the ResourceClaim for own has not been created yet");
        assert_eq!(of_pod(&pod(json!({"resourceClaimStatuses": [{"name": "own"}]}))).unwrap().len(), 1);
        let mapping = |container: &str| json!({"containerName": container, "resourceName": "example.com/gpu", "requestName": container});
        let pod = pod(json!({"resourceClaimStatuses": [{"name": "own", "resourceClaimName": "nic-1"}],
            "extendedResourceClaimStatus": {"resourceClaimName": "extended", "requestMappings": [mapping("main"), mapping("other")]}}));
        assert_eq!(of_pod(&pod).unwrap().iter().map(|reference| reference.name).collect::<Vec<_>>(), ["gpu", "nic-1", "extended"]);
        let used = of_container(&pod, &pod.spec.as_ref().unwrap().containers[0]).unwrap();
        assert_eq!(used, [("gpu", None), ("nic-1", Some("fast")), ("extended", Some("main"))]);
        assert_eq!(by_status_name(&pod, "main"), [("claim:shared".into(), "gpu", None), ("claim:own/fast".into(), "nic-1", Some("fast"))]);
    }

    #[test]
    fn claim_must_be_allocated_reserved_and_if_generated_owned() {
        let check = |generated: bool, status: Value| {
            let claim = serde_json::from_value(json!({"metadata": {}, "spec": {}, "status": status})).unwrap();
            drivers(&pod(json!({})), &Reference { name: "gpu", generated }, &claim)
        };
        let reserved = |uid: &str| {
            let results = json!([{"driver": "example.com", "pool": "p", "device": "d", "request": "r"}]);
            json!({"allocation": {"devices": {"results": results}}, "reservedFor": [{"resource": "pods", "name": "p", "uid": uid}]})
        };
        assert_eq!(check(false, reserved("u")), Ok(["example.com".to_owned()].into()));
        assert!(check(false, reserved("other")).unwrap_err().contains("not reserved"));
        assert!(check(false, json!({})).unwrap_err().contains("not allocated"));
        assert!(check(true, reserved("u")).unwrap_err().contains("not created for this pod"));
    }
}

//! How pods and claims refer to each other. The scheduler reads them the same way.

use k8s_openapi::api::core::v1::{Pod, PodResourceClaim};
use k8s_openapi::api::resource::v1::{AllocationResult, DeviceRequestAllocationResult, ResourceClaim, ResourceClaimConsumerReference};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use wheelhouse_kinds::core::pod::state;
use wheelhouse_kinds::owned;
use wheelhouse_kinds::validation::{items, text};

/// The API's limit on `status.reservedFor`.
const MAX_CONSUMERS: usize = 256;

/// Which claim an entry of `spec.resourceClaims` stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resolved<'a> {
    /// A claim that the user created.
    Named(&'a str),
    /// A claim from a template. It counts only if the pod owns it.
    Generated(&'a str),
    /// The claim has not been generated yet.
    Pending,
    /// The pod's status says that the entry needs no claim.
    NotNeeded,
}

impl<'a> Resolved<'a> {
    pub fn name(self) -> Option<&'a str> {
        match self {
            Self::Named(name) | Self::Generated(name) => Some(name),
            Self::Pending | Self::NotNeeded => None,
        }
    }
}

/// The pod's `spec.resourceClaims`.
pub fn of(pod: &Pod) -> &[PodResourceClaim] {
    pod.spec.as_ref().map(|spec| items(&spec.resource_claims)).unwrap_or_default()
}

pub fn resolve<'a>(pod: &'a Pod, entry: &'a PodResourceClaim) -> Resolved<'a> {
    if let Some(name) = &entry.resource_claim_name {
        return Resolved::Named(name);
    }
    let mut statuses = pod.status.iter().flat_map(|status| items(&status.resource_claim_statuses));
    match statuses.find(|status| status.name == entry.name) {
        Some(status) => status.resource_claim_name.as_deref().map_or(Resolved::NotNeeded, Resolved::Generated),
        None => Resolved::Pending,
    }
}

/// The names of the pod's claims, as far as they are known.
pub fn names(pod: &Pod) -> impl Iterator<Item = &str> {
    of(pod).iter().filter_map(move |entry| resolve(pod, entry).name())
}

/// Whether the pod will never use a device again: it has ended, or it was deleted before it got a node.
pub fn is_done(pod: &Pod) -> bool {
    matches!(state::phase(pod), "Succeeded" | "Failed") || (pod.metadata.deletion_timestamp.is_some() && state::node(pod).is_empty())
}

pub fn is_owned_by(claim: &ResourceClaim, pod: &Pod) -> bool {
    owned::controller_of(&claim.metadata).is_some_and(|owner| owner.uid == text(&pod.metadata.uid))
}

/// The owner reference of a generated claim. It does not block the pod's deletion, because the claim's own deletion waits for the pod.
pub fn owner_reference(pod: &Pod) -> OwnerReference {
    let (name, uid) = (text(&pod.metadata.name).to_owned(), text(&pod.metadata.uid).to_owned());
    OwnerReference { api_version: "v1".to_owned(), kind: "Pod".to_owned(), name, uid, controller: Some(true), block_owner_deletion: None }
}

pub fn allocation(claim: &ResourceClaim) -> Option<&AllocationResult> {
    claim.status.as_ref()?.allocation.as_ref()
}

/// The devices of an allocation.
pub fn results(allocation: &AllocationResult) -> &[DeviceRequestAllocationResult] {
    allocation.devices.as_ref().map(|devices| items(&devices.results)).unwrap_or_default()
}

/// The claim's `status.reservedFor`.
pub fn consumers(claim: &ResourceClaim) -> &[ResourceClaimConsumerReference] {
    claim.status.as_ref().map(|status| items(&status.reserved_for)).unwrap_or_default()
}

pub fn is_reserved_for(claim: &ResourceClaim, pod: &Pod) -> bool {
    consumers(claim).iter().any(|consumer| consumer.uid == text(&pod.metadata.uid))
}

/// Whether the claim can take one more consumer.
pub fn can_be_reserved(claim: &ResourceClaim) -> bool {
    consumers(claim).len() < MAX_CONSUMERS && claim.metadata.deletion_timestamp.is_none()
}

/// The pod as an entry of `status.reservedFor`.
pub fn consumer(pod: &Pod) -> ResourceClaimConsumerReference {
    let (name, uid) = (text(&pod.metadata.name).to_owned(), text(&pod.metadata.uid).to_owned());
    ResourceClaimConsumerReference { api_group: None, resource: "pods".to_owned(), name, uid }
}

pub fn is_pod(consumer: &ResourceClaimConsumerReference) -> bool {
    text(&consumer.api_group).is_empty() && consumer.resource == "pods"
}

//! Extended resources that a DeviceClass provides (KEP-5004).
//!
//! A container that requests `example.com/gpu` gets it from a device plugin where the node advertises it. On other nodes the scheduler generates a
//! claim, with a request for each container and resource.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Container, ContainerExtendedResourceRequest};
use k8s_openapi::api::resource::v1::{DeviceClaim, DeviceClass, DeviceRequest, ExactDeviceRequest, ResourceClaim, ResourceClaimSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_base::fnv;
use wheelhouse_controllers::resource_claim::{FINALIZER, references};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_kinds::view::Key;

use super::capacity::amount;
use super::meter::{LOOKUP, Meter};
use super::{Devices, Failure, MAX_CLAIM_DEVICES};
use crate::node::NodeFacts;
use crate::pod::PodInfo;

/// Every class is also an extended resource under this prefix.
const CLASS_PREFIX: &str = "deviceclass.resource.kubernetes.io/";
const ANNOTATION: &str = "resource.kubernetes.io/extended-resource-claim";
/// Bytes of the pod's name in the name of its claim, which may have 253.
const MAX_POD_NAME: usize = 200;

/// The class of each of the pod's extended resources that has one.
pub(super) fn classes(pod: &PodInfo, devices: &Devices) -> Result<BTreeMap<String, String>, Failure> {
    let Some(key) = claim_key(pod) else { return Ok(BTreeMap::new()) };
    if devices.claims.get(&key).is_some() || devices.claims.is_held(&key) {
        return Err(Failure::Refused(format!("waiting for the deletion of resourceclaim {:?} of an earlier attempt", key.name)));
    }
    let is_requested = |resource: &str| pod.requests.scalar(resource) > 0;
    let mut offering: Vec<&Arc<DeviceClass>> =
        devices.classes.values().filter(|class| is_requested(text(&class.spec.extended_resource_name))).collect();
    // Of several classes for one resource the newest wins, then the first by name.
    offering.sort_by_key(|&class| (&class.metadata.creation_timestamp, Reverse(&class.metadata.name)));
    let mut classes = BTreeMap::new();
    for class in offering {
        classes.insert(text(&class.spec.extended_resource_name).to_owned(), text(&class.metadata.name).to_owned());
    }
    for (resource, _) in pod.requests.scalar.iter().filter(|(_, count)| *count > 0) {
        if let Some(class) = resource.strip_prefix(CLASS_PREFIX).filter(|class| devices.classes.contains_key(*class)) {
            classes.insert(resource.to_string(), class.to_owned());
        }
    }
    Ok(classes)
}

/// The name is the same in every attempt, so that a new leader finds the claim. `None` for a pod without extended resources.
pub(super) fn claim_key(pod: &PodInfo) -> Option<Key> {
    pod.requests.scalar.first()?;
    let base = pod.key.name[..pod.key.name.floor_char_boundary(MAX_POD_NAME)].trim_end_matches('.');
    Some(Key::new(pod.key.namespace.clone(), format!("{base}-extended-resources-{:016x}", fnv::hash64(pod.uid.bytes()))))
}

/// The claim of an attempt that did not end in a binding.
pub(super) fn left_over<'a>(pod: &PodInfo, devices: &'a Devices) -> Option<&'a Arc<ResourceClaim>> {
    devices.claims.get(&claim_key(pod)?).filter(|claim| references::is_owned_by(claim, &pod.pod))
}

/// The claim for those of the resources in `classes` that the node does not advertise, and which container uses which request.
pub(super) fn claim(
    pod: &PodInfo,
    classes: &BTreeMap<String, String>,
    node: &NodeFacts,
    meter: &mut Meter,
) -> Result<Option<(ResourceClaim, Vec<ContainerExtendedResourceRequest>)>, Failure> {
    let (mut requests, mut mappings) = (Vec::new(), Vec::new());
    for (resource, class) in classes.iter().filter(|(resource, _)| node.allocatable.scalar(resource) == 0) {
        meter.charge(pod.containers * MAX_CLAIM_DEVICES * LOOKUP)?;
        for Share { name, count, containers } in shares(pod, resource)? {
            mappings.extend(containers.into_iter().map(|container| ContainerExtendedResourceRequest {
                container_name: container.name.clone(),
                resource_name: resource.clone(),
                request_name: name.clone(),
            }));
            let allocation_mode = Some("ExactCount".to_owned());
            let exactly = ExactDeviceRequest { device_class_name: class.clone(), allocation_mode, count: Some(count), ..Default::default() };
            requests.push(DeviceRequest { name, exactly: Some(exactly), first_available: None });
        }
    }
    let Some(key) = requests.first().and_then(|_| claim_key(pod)) else { return Ok(None) };
    let metadata = ObjectMeta {
        namespace: Some(key.namespace.to_string()),
        name: Some(key.name.to_string()),
        annotations: Some(BTreeMap::from([(ANNOTATION.to_owned(), "true".to_owned())])),
        finalizers: Some(vec![FINALIZER.to_owned()]),
        owner_references: Some(vec![references::owner_reference(&pod.pod)]),
        ..ObjectMeta::default()
    };
    let spec = ResourceClaimSpec { devices: Some(DeviceClaim { requests: Some(requests), ..DeviceClaim::default() }) };
    Ok(Some((ResourceClaim { metadata, spec, status: None }, mappings)))
}

/// Devices of one resource, and the containers that use them.
struct Share<'a> {
    name: String,
    count: i64,
    containers: Vec<&'a Container>,
}

/// Each container and sidecar has devices of its own. An init container borrows those of containers that start after it, and all init containers
/// share one more request for what that leaves them short of.
fn shares<'a>(pod: &'a PodInfo, resource: &str) -> Result<Vec<Share<'a>>, Failure> {
    let Some(spec) = pod.spec() else { return Ok(Vec::new()) };
    let init = items(&spec.init_containers);
    let containers: Vec<&Container> = init.iter().chain(&spec.containers).collect();
    let mut shares: Vec<Share> = Vec::new();
    let mut extra: Option<Share> = None;
    // Backwards, so that `shares` has exactly the containers that start later.
    for (index, container) in containers.into_iter().enumerate().rev() {
        let Some(requests) = container.resources.as_ref().and_then(|resources| resources.requests.as_ref()) else { continue };
        let Some(mut count) = requests.get(resource).map(|count| amount(count).value()).filter(|count| *count > 0) else { continue };
        let name = format!("container-{index}-request-{}", requests.keys().take_while(|name| *name != resource).count());
        if index >= init.len() || container.restart_policy.as_deref() == Some("Always") {
            shares.insert(0, Share { name, count, containers: vec![container] });
            if shares.len() > MAX_CLAIM_DEVICES {
                return Err(Failure::TooManyDevices);
            }
            continue;
        }
        for share in &mut shares {
            if count > 0 {
                share.containers.push(container);
                count -= share.count;
            }
        }
        if count > 0 {
            let extra = extra.get_or_insert(Share { name, count, containers: Vec::new() });
            extra.count = extra.count.max(count);
            extra.containers.push(container);
        }
    }
    Ok(extra.into_iter().chain(shares).collect())
}

//! The devices that plugins offer, and the containers that hold them. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use k8s_openapi::api::core::v1::{Container, Pod};
use serde::{Deserialize, Serialize};
use wheelhouse_base::Timestamp;

use crate::devices::demand::{self, Lifetime};
use crate::devices::edits::Edits;
use crate::node::admit::{self, Refused};
use crate::pinning::IdSet;
use crate::spec::meta;

/// How long the devices of an absent plugin stay in the Node's capacity, as in Kubernetes' kubelet.
const PLUGIN_GRACE: Duration = Duration::from_secs(5 * 60);

#[derive(Default, Serialize, Deserialize)]
pub struct Inventory {
    resources: BTreeMap<String, Resource>,
    /// By pod uid, in the order in which the containers start.
    pods: BTreeMap<String, Vec<Assignment>>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Resource {
    capacity: usize,
    needs_pre_start: bool,
    /// By id. `None` while the plugin is absent.
    #[serde(skip)]
    devices: Option<BTreeMap<String, Device>>,
    #[serde(skip)]
    absent_since: Option<Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    pub healthy: bool,
    /// Empty if the device is equally close to all NUMA nodes.
    pub numa_nodes: IdSet,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    Healthy,
    Unhealthy,
    /// The plugin no longer lists the device.
    Gone,
    /// The plugin is absent.
    Unknown,
}

/// One container's request for one resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    pub container: String,
    pub lifetime: Lifetime,
    pub resource: String,
    pub count: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Assignment {
    pub request: Request,
    /// The NUMA nodes of each device, by id.
    pub devices: BTreeMap<String, IdSet>,
    /// `None` if the plugin must be asked again.
    pub edits: Option<Edits>,
    /// False for an assignment from the checkpoint, until its pod is known to be running.
    #[serde(skip)]
    confirmed: bool,
}

/// The devices from which a request may be served.
#[derive(Debug, PartialEq, Eq)]
pub struct Offer {
    /// Devices of the pod's init containers. Without them the pod would hold more than the scheduler counted.
    pub required: Vec<String>,
    /// Includes the required ones.
    pub available: Vec<String>,
    pub count: usize,
}

impl Offer {
    /// Follows the plugin's preference as far as it is valid.
    pub fn choose(&self, preferred: &[String]) -> Vec<String> {
        let available: BTreeSet<&String> = self.available.iter().collect();
        let in_order = self.required.iter().chain(preferred.iter().filter(|id| available.contains(id))).chain(&self.available);
        let mut seen = BTreeSet::new();
        in_order.filter(|id| seen.insert(*id)).take(self.count).cloned().collect()
    }
}

/// What plugins report.
impl Inventory {
    /// Forgets the resources whose capacity an earlier agent has already set to zero.
    pub fn forget_expired(&mut self) {
        let held: BTreeSet<&String> = self.pods.values().flatten().map(|assignment| &assignment.request.resource).collect();
        self.resources.retain(|name, resource| resource.capacity > 0 || held.contains(name));
    }

    /// Records a new plugin, which has not listed its devices yet. Returns the same as [`update`](Self::update).
    pub fn register(&mut self, name: &str, needs_pre_start: bool) -> BTreeSet<(String, String, Health)> {
        self.resources.entry(name.to_owned()).or_default().needs_pre_start = needs_pre_start;
        self.update(name, None)
    }

    pub fn needs_pre_start(&self, name: &str) -> bool {
        self.resources.get(name).is_some_and(|resource| resource.needs_pre_start)
    }

    /// Records a plugin's list, or with `None` its absence. Returns the pod uid, device id and new health of each held device that changed.
    pub fn update(&mut self, name: &str, devices: Option<BTreeMap<String, Device>>) -> BTreeSet<(String, String, Health)> {
        let before = self.health_of_held(name);
        let resource = self.resources.entry(name.to_owned()).or_default();
        if let Some(devices) = &devices {
            resource.capacity = devices.len();
            resource.absent_since = None;
        }
        resource.devices = devices;
        &self.health_of_held(name) - &before
    }

    /// The name, capacity and number of healthy devices of each resource.
    pub fn totals(&mut self, now: Timestamp) -> Vec<(String, usize, usize)> {
        for resource in self.resources.values_mut().filter(|resource| resource.devices.is_none()) {
            if now.since(*resource.absent_since.get_or_insert(now)) >= PLUGIN_GRACE {
                resource.capacity = 0;
            }
        }
        self.resources.iter().map(|(name, resource)| (name.clone(), resource.capacity, resource.healthy().count())).collect()
    }

    /// The resource, id and NUMA nodes of each healthy device.
    pub fn allocatable(&self) -> impl Iterator<Item = (&String, &String, &IdSet)> {
        self.resources.iter().flat_map(|(name, resource)| resource.healthy().map(move |(id, device)| (name, id, &device.numa_nodes)))
    }

    pub fn health(&self, resource: &str, id: &str) -> Health {
        match self.listed(resource).map(|devices| devices.get(id)) {
            None => Health::Unknown,
            Some(None) => Health::Gone,
            Some(Some(device)) if device.healthy => Health::Healthy,
            Some(Some(_)) => Health::Unhealthy,
        }
    }

    fn listed(&self, resource: &str) -> Option<&BTreeMap<String, Device>> {
        self.resources.get(resource)?.devices.as_ref()
    }

    fn health_of_held(&self, resource: &str) -> BTreeSet<(String, String, Health)> {
        self.held(resource).map(|(uid, id)| (uid.clone(), id.clone(), self.health(resource, id))).collect()
    }

    /// Pod uids and device ids.
    fn held<'a>(&'a self, resource: &'a str) -> impl Iterator<Item = (&'a String, &'a String)> {
        let all = self.pods.iter().flat_map(|(uid, assignments)| assignments.iter().map(move |assignment| (uid, assignment)));
        let of_resource = all.filter(move |(_, assignment)| assignment.request.resource == resource);
        of_resource.flat_map(|(uid, assignment)| assignment.devices.keys().map(move |id| (uid, id)))
    }

    fn free(&self, name: &str) -> Vec<(&String, &Device)> {
        let held: BTreeSet<&String> = self.held(name).map(|(_, id)| id).collect();
        self.resources.get(name).into_iter().flat_map(Resource::healthy).filter(|(id, _)| !held.contains(id)).collect()
    }
}

/// What pods hold.
impl Inventory {
    /// The pod's requests for resources of plugins, in the order in which they must be served.
    pub fn requests(&self, pod: &Pod) -> Vec<Request> {
        let limits =
            demand::in_start_order(pod).flat_map(|(container, lifetime)| demand::limited(container).map(move |name| (container, lifetime, name)));
        let requests = limits.filter(|(_, _, name)| self.resources.contains_key(*name)).map(|(container, lifetime, name)| Request {
            container: container.name.clone(),
            lifetime,
            resource: name.clone(),
            count: usize::try_from(count(pod, container, name)).unwrap_or(usize::MAX),
        });
        requests.filter(|request| request.count > 0).collect()
    }

    /// Refuses a pod that the node's devices cannot serve next to the `others`. The pod of an absent plugin is admitted, and waits for it.
    pub fn admit(&self, pod: &Pod, others: &[&Pod]) -> Result<(), Refused> {
        for Request { resource, .. } in self.requests(pod) {
            let Some(devices) = self.listed(&resource) else { continue };
            let healthy = devices.iter().filter(|(_, device)| device.healthy).map(|(id, _)| id);
            // A broken device still stands for the request of the pod that holds it.
            let kept = self.held(&resource).filter(|(uid, _)| others.iter().any(|other| meta(&other.metadata.uid) == uid.as_str()));
            let capacity = healthy.chain(kept.map(|(_, id)| id)).collect::<BTreeSet<_>>().len() as u64;
            let used = others.iter().fold(0_u64, |used, other| used.saturating_add(peak(other, &resource)));
            let requested = peak(pod, &resource);
            if used.saturating_add(requested) > capacity {
                return Err(admit::short(&resource, requested, used, capacity));
            }
        }
        Ok(())
    }

    /// The first of `candidates` that has free devices for all requests of the pod.
    pub fn numa_node_for(&self, pod: &Pod, candidates: &IdSet) -> Option<u32> {
        let requests = self.requests(pod);
        let serves =
            |node: u32, resource: &str| self.free(resource).iter().filter(|(_, device)| device.is_near(node)).count() as u64 >= peak(pod, resource);
        candidates.iter().copied().find(|node| requests.iter().all(|request| serves(*node, &request.resource)))
    }

    /// `None` if the request is served. Devices near `numa_node` are offered alone if there are enough of them.
    pub fn offer(&self, uid: &str, request: &Request, numa_node: Option<u32>) -> Result<Option<Offer>, String> {
        let Request { resource, count, .. } = request;
        let own = self.assignments(uid).iter().find(|assignment| assignment.request == *request);
        if own.is_some_and(|assignment| assignment.edits.is_some()) {
            return Ok(None);
        }
        if self.listed(resource).is_none() {
            return Err(absent(resource));
        }
        if let Some(assignment) = own {
            return Ok(Some(Offer { required: Vec::new(), available: assignment.devices.keys().cloned().collect(), count: *count }));
        }
        let reusable = self.reusable(uid, resource);
        let Some(missing) = count.checked_sub(reusable.len()).filter(|missing| *missing > 0) else {
            return Ok(Some(Offer { required: Vec::new(), available: reusable, count: *count }));
        };
        let mut free = self.free(resource);
        if free.len() < missing {
            return Err(format!("container {} needs {missing} more {resource}, and {} are free and healthy", request.container, free.len()));
        }
        if let Some(node) = numa_node.filter(|node| free.iter().filter(|(_, device)| device.is_near(*node)).count() >= missing) {
            free.retain(|(_, device)| device.is_near(node));
        }
        let available = reusable.iter().chain(free.into_iter().map(|(id, _)| id)).cloned().collect();
        Ok(Some(Offer { required: reusable, available, count: *count }))
    }

    /// The healthy devices that only init containers of the pod hold.
    fn reusable(&self, uid: &str, resource: &str) -> Vec<String> {
        let held_for = |lifetime: Lifetime| -> BTreeSet<&String> {
            let own = self.assignments(uid).iter().filter(|own| own.request.resource == resource && own.request.lifetime == lifetime);
            own.flat_map(|assignment| assignment.devices.keys()).collect()
        };
        let spare = &held_for(Lifetime::Init) - &held_for(Lifetime::Pod);
        spare.into_iter().filter(|id| self.health(resource, id) == Health::Healthy).cloned().collect()
    }

    pub fn assign(&mut self, uid: &str, request: Request, ids: Vec<String>, edits: Edits) {
        let numa_nodes = |id: &str| self.listed(&request.resource).and_then(|devices| devices.get(id)).map(|device| device.numa_nodes.clone());
        let devices = ids.into_iter().map(|id| (id.clone(), numa_nodes(&id).unwrap_or_default())).collect();
        let assignments = self.pods.entry(uid.to_owned()).or_default();
        assignments.retain(|assignment| assignment.request != request);
        assignments.push(Assignment { request, devices, edits: Some(edits), confirmed: true });
    }

    pub fn is_restored(&self, uid: &str) -> bool {
        self.assignments(uid).iter().any(|assignment| !assignment.confirmed)
    }

    /// Takes over a pod's assignments from the checkpoint. If the pod is not running, the machine may have rebooted and renumbered its device
    /// nodes, so the plugins are asked again.
    pub fn confirm(&mut self, uid: &str, running: bool) {
        for assignment in self.pods.get_mut(uid).into_iter().flatten() {
            assignment.confirmed = true;
            assignment.edits.take_if(|_| !running);
        }
    }

    /// Lets a pod that starts over choose again among the resource's devices, if one of those it had is broken.
    pub fn drop_broken(&mut self, uid: &str, resource: &str) {
        let stale = |assignment: &Assignment| assignment.request.resource == resource && assignment.edits.is_none();
        let mut ids = self.assignments(uid).iter().filter(|assignment| stale(assignment)).flat_map(|assignment| assignment.devices.keys());
        if ids.any(|id| matches!(self.health(resource, id), Health::Unhealthy | Health::Gone))
            && let Some(assignments) = self.pods.get_mut(uid)
        {
            assignments.retain(|assignment| assignment.request.resource != resource);
        }
    }

    pub fn assignments(&self, uid: &str) -> &[Assignment] {
        self.pods.get(uid).map_or(&[], Vec::as_slice)
    }

    pub fn holders(&self) -> Vec<String> {
        self.pods.keys().cloned().collect()
    }

    /// Returns whether the pod held anything.
    pub fn release(&mut self, uid: &str) -> bool {
        self.pods.remove(uid).is_some()
    }
}

impl Resource {
    fn healthy(&self) -> impl Iterator<Item = (&String, &Device)> {
        self.devices.iter().flatten().filter(|(_, device)| device.healthy)
    }
}

impl Device {
    fn is_near(&self, node: u32) -> bool {
        self.numa_nodes.is_empty() || self.numa_nodes.contains(&node)
    }
}

pub fn absent(resource: &str) -> String {
    format!("the device plugin of {resource} is not running")
}

/// How many devices the container needs from a plugin: none if the scheduler serves the resource with a ResourceClaim (KEP-5004).
fn count(pod: &Pod, container: &Container, resource: &str) -> u64 {
    let claim = pod.status.as_ref().and_then(|status| status.extended_resource_claim_status.as_ref());
    let mut mappings = claim.iter().flat_map(|claim| &claim.request_mappings);
    if mappings.any(|mapping| mapping.container_name == container.name && mapping.resource_name == resource) {
        return 0;
    }
    demand::limit_of(container, resource)
}

fn peak(pod: &Pod, resource: &str) -> u64 {
    demand::peak(pod, |container| count(pod, container, resource))
}

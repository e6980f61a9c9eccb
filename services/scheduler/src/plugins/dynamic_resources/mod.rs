//! Dynamic resource allocation (KEP-4381): a pod goes where the devices of its ResourceClaims are.
//!
//! ```text
//! begin:  the pod's claims -> allocated: they limit the nodes       unallocated: parsed into requests
//! filter: devices in reach of the node -> candidates per request -> search -> picks, remembered per node
//! steps:  the picks of the chosen node -> allocations, held here until the API server has them
//! no node: deallocate claims that tie the pod to the wrong nodes and that no other pod uses
//! ```
//!
//! The result for a node does not depend on its pods, so the dry runs of preemption reuse it, and preemption never frees a device. Claims come from
//! tenants, and the search is exponential at worst: an attempt pays for all its work out of one `Meter`.

mod allocation;
mod candidates;
mod capacity;
mod claims;
mod extended;
mod inventory;
mod meter;
mod request;
mod search;
mod selectors;
mod taint_rules;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use k8s_openapi::api::core::v1::ContainerExtendedResourceRequest;
use k8s_openapi::api::resource::v1::{AllocationResult, DeviceClass, ResourceClaim};
use parking_lot::Mutex;
use wheelhouse_controllers::resource_claim::references::{self, Resolved};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::Key;
use wheelhouse_schema::Gate;

pub use claims::{Claims, same_devices};
pub use inventory::Inventory;
pub use taint_rules::TaintRules;

use crate::change::Change;
use crate::node::NodeFacts;
use crate::plugins::{Plugin, Rejection, normalise};
use crate::pod::PodInfo;
use crate::snapshot::{NodeId, Snapshot};
use crate::terms::NodeTerm;
use meter::Meter;
use request::WantedClaim;
use search::Pick;
use selectors::SelectorCache;

pub const WEIGHT: i64 = 2;

/// The API's limit on the devices of one claim.
const MAX_CLAIM_DEVICES: usize = 32;
/// Devices that are allocated for one pod. This bounds the depth of the search.
const MAX_POD_DEVICES: usize = 256;
/// The API's limit on the alternatives of `firstAvailable`.
const MAX_ALTERNATIVES: usize = 8;

/// Classes, devices and claims, as the scheduler knows them.
#[derive(Default)]
pub struct Devices {
    pub claims: Claims,
    pub inventory: Inventory,
    pub rules: TaintRules,
    classes: BTreeMap<String, Arc<DeviceClass>>,
    selectors: Mutex<SelectorCache>,
    /// Of the pod that is being scheduled, if it needs devices.
    attempt: Option<Attempt>,
}

/// What has to be written about one claim before its pod may be bound.
#[derive(Clone, Debug, PartialEq)]
pub struct ClaimStep {
    pub claim: Arc<ResourceClaim>,
    pub allocation: Arc<AllocationResult>,
    pub action: Action,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// The claim has its allocation: reserve it for the pod.
    Reserve,
    /// Write the allocation and the reservation.
    Allocate,
    /// Create the claim for the pod's extended resources, allocate it, and write these mappings to the pod's status.
    Create(Vec<ContainerExtendedResourceRequest>),
}

/// What has to be undone before a pod can be scheduled.
#[derive(Clone, Debug, PartialEq)]
pub enum Release {
    Deallocate(Arc<ResourceClaim>),
    /// The claim that an earlier attempt created for extended resources.
    Delete(Arc<ResourceClaim>),
}

/// Why a pod gets no devices. No message names a node or a pool, so that the reasons of many nodes add up.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
enum Failure {
    #[error("cannot allocate all claims")]
    NoDevices,
    #[error("resourceclaim not available on the node")]
    Elsewhere,
    #[error("invalid resource pools were encountered")]
    InvalidPool,
    #[error("a request asks for all devices, but a resource pool is currently being updated")]
    IncompletePool,
    #[error("the requested devices exceed the limit of {MAX_CLAIM_DEVICES} per claim or {MAX_POD_DEVICES} per pod")]
    TooManyDevices,
    #[error("the search for devices exceeded its cost limit; use fewer requests and constraints, or simpler selectors")]
    CostLimit,
    /// Something is wrong with a claim or a class.
    #[error("{0}")]
    Refused(String),
}

/// One pod's claims, and what the filter has found out about nodes.
struct Attempt {
    allocated: Vec<AllocatedClaim>,
    unallocated: Vec<Arc<WantedClaim>>,
    /// The classes of the pod's extended resources, by resource.
    extended: BTreeMap<String, String>,
    progress: Mutex<Progress>,
}

struct AllocatedClaim {
    claim: Arc<ResourceClaim>,
    /// `None` if the devices are available on all nodes.
    nodes: Option<Vec<NodeTerm>>,
}

struct Progress {
    meter: Meter,
    nodes: HashMap<NodeId, Result<Fit, Failure>>,
    has_fit: bool,
    /// Indices of allocated claims that ruled out a node.
    in_the_way: BTreeSet<usize>,
    /// Stands for all later ones, whose text may differ from device to device.
    first_refusal: Option<String>,
}

/// The devices that the pod gets on one node.
struct Fit {
    /// The unallocated claims, then the node's claim for extended resources if there are `mappings`.
    claims: Vec<Arc<WantedClaim>>,
    mappings: Vec<ContainerExtendedResourceRequest>,
    picks: Vec<Pick>,
}

impl Devices {
    pub fn set_class(&mut self, name: &str, class: Option<Arc<DeviceClass>>) {
        match class {
            Some(class) => self.classes.insert(name.to_owned(), class),
            None => self.classes.remove(name),
        };
    }

    fn has(&self, gate: Gate) -> bool {
        self.inventory.minor.has(gate)
    }

    /// Without a class, no device is ever searched for.
    pub fn has_classes(&self) -> bool {
        !self.classes.is_empty()
    }

    /// Starts the attempt that the other functions of this plugin work on, or says why no node is worth trying.
    pub fn begin(&mut self, pod: &PodInfo) -> Result<(), String> {
        self.attempt = None;
        if may_need_devices(pod) {
            self.attempt = self.prepare(pod).map_err(|failure| failure.to_string())?;
        }
        if self.attempt.is_some() {
            self.inventory.refresh();
        }
        Ok(())
    }

    /// What the filter found wrong with a claim or a class on any node, such as a selector's runtime error.
    pub fn refusal(&self) -> Option<String> {
        self.attempt.as_ref()?.progress.lock().first_refusal.clone()
    }

    pub fn end(&mut self) {
        self.attempt = None;
    }

    pub fn provides_extended_resources(&self) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| !attempt.extended.is_empty())
    }

    /// The pod's extended resources that devices provide on nodes that do not advertise them, sorted.
    pub fn extended_resources(&self) -> Vec<String> {
        self.attempt.iter().flat_map(|attempt| attempt.extended.keys().cloned()).collect()
    }

    fn prepare(&self, pod: &PodInfo) -> Result<Option<Attempt>, Failure> {
        let extended = if self.has(Gate::DRAExtendedResource) { extended::classes(pod, self)? } else { BTreeMap::new() };
        let mut meter = Meter::default();
        let (mut allocated, mut unallocated) = (Vec::new(), Vec::new());
        for claim in self.claims_of(pod).map_err(Failure::Refused)? {
            match references::allocation(&claim) {
                Some(allocation) => {
                    let nodes = allocation.node_selector.as_ref().map(|selector| selector.node_selector_terms.iter().map(NodeTerm::parse).collect());
                    allocated.push(AllocatedClaim { claim, nodes });
                }
                None => unallocated.push(Arc::new(WantedClaim::parse(claim, self, &mut meter)?)),
            }
        }
        if unallocated.iter().map(|claim| claim.fewest_devices()).sum::<usize>() > MAX_POD_DEVICES {
            return Err(Failure::TooManyDevices);
        }
        if allocated.is_empty() && unallocated.is_empty() && extended.is_empty() {
            return Ok(None);
        }
        let progress = Progress { meter, nodes: HashMap::new(), has_fit: false, in_the_way: BTreeSet::new(), first_refusal: None };
        Ok(Some(Attempt { allocated, unallocated, extended, progress: Mutex::new(progress) }))
    }

    /// Each claim of the pod once, if all of them can be used now.
    fn claims_of(&self, pod: &PodInfo) -> Result<Vec<Arc<ResourceClaim>>, String> {
        let (mut claims, mut seen) = (Vec::new(), BTreeSet::new());
        for entry in references::of(&pod.pod) {
            let resolved = references::resolve(&pod.pod, entry);
            if resolved == Resolved::Pending {
                return Err(format!("waiting for resourceclaim controller to create the claim for {:?}", entry.name));
            }
            let Some(name) = resolved.name().filter(|name| seen.insert(*name)) else { continue };
            let key = Key::new(pod.key.namespace.clone(), name);
            let claim = self.claims.get(&key).ok_or_else(|| format!("resourceclaim {name:?} not found"))?;
            if claim.metadata.deletion_timestamp.is_some() {
                return Err(format!("resourceclaim {name:?} is being deleted"));
            }
            if matches!(resolved, Resolved::Generated(_)) && !references::is_owned_by(claim, &pod.pod) {
                return Err(format!("ResourceClaim {key} was not created for Pod {} (Pod is not owner)", pod.key));
            }
            if self.claims.is_changing(&key) {
                return Err(format!("resourceclaim {name:?} is being allocated or deallocated"));
            }
            if !references::can_be_reserved(claim) && !references::is_reserved_for(claim, &pod.pod) {
                return Err(format!("resourceclaim {name:?} is in use by too many pods"));
            }
            claims.push(claim.clone());
        }
        Ok(claims)
    }
}

impl Attempt {
    fn try_node(&self, pod: &PodInfo, devices: &Devices, node: &NodeFacts, progress: &mut Progress) -> Result<Fit, Failure> {
        let is_out_of_reach =
            |claim: &AllocatedClaim| claim.nodes.as_ref().is_some_and(|terms| !terms.iter().any(|term| term.matches(&node.name, &node.labels)));
        progress.meter.start_node(progress.has_fit)?;
        progress.meter.charge(self.allocated.len() * meter::LOOKUP)?;
        let in_the_way: Vec<usize> = (0..self.allocated.len()).filter(|at| is_out_of_reach(&self.allocated[*at])).collect();
        if !in_the_way.is_empty() {
            progress.in_the_way.extend(in_the_way);
            return Err(Failure::Elsewhere);
        }
        let mut fit = Fit { claims: self.unallocated.clone(), mappings: Vec::new(), picks: Vec::new() };
        if let Some((claim, mappings)) = extended::claim(pod, &self.extended, node, &mut progress.meter)? {
            fit.claims.push(Arc::new(WantedClaim::parse(Arc::new(claim), devices, &mut progress.meter)?));
            fit.mappings = mappings;
        }
        if !fit.claims.is_empty() {
            fit.picks = search::allocate(&fit.claims, devices, node, &mut progress.meter)?;
        }
        Ok(fit)
    }
}

/// A cheap test that is false for most pods without devices.
pub fn may_need_devices(pod: &PodInfo) -> bool {
    !references::of(&pod.pod).is_empty() || !pod.requests.scalar.is_empty()
}

/// Whether the controller has yet to generate one of the pod's claims.
pub fn waits_for_claims(pod: &PodInfo) -> bool {
    references::of(&pod.pod).iter().any(|entry| references::resolve(&pod.pod, entry) == Resolved::Pending)
}

pub fn filter(pod: &PodInfo, snapshot: &Snapshot, id: NodeId) -> Result<(), Rejection> {
    let Some(attempt) = &snapshot.devices.attempt else { return Ok(()) };
    let progress = &mut *attempt.progress.lock();
    let known = progress.nodes.remove(&id);
    let outcome = match known.unwrap_or_else(|| attempt.try_node(pod, &snapshot.devices, snapshot.facts(id), progress)) {
        Err(Failure::Refused(why)) => Err(Failure::Refused(progress.first_refusal.get_or_insert(why).clone())),
        outcome => outcome,
    };
    progress.has_fit |= outcome.is_ok();
    let reject =
        |failure: &Failure| Rejection { plugin: Plugin::DynamicResources, reasons: vec![Cow::Owned(failure.to_string())], resolvable: false };
    progress.nodes.entry(id).or_insert(outcome).as_ref().map(drop).map_err(reject)
}

/// Prefers nodes where requests get earlier alternatives of `firstAvailable`.
pub fn score(snapshot: &Snapshot, nodes: &[NodeId]) -> Option<Vec<i64>> {
    let progress = snapshot.devices.attempt.as_ref()?.progress.lock();
    let of_node = |id: &NodeId| {
        let Some(Ok(fit)) = progress.nodes.get(id) else { return 0 };
        let chosen: BTreeSet<(usize, usize, usize)> = fit.picks.iter().map(|pick| (pick.claim, pick.request, pick.alternative)).collect();
        let with_choice = chosen.into_iter().filter(|(claim, request, _)| fit.claims[*claim].requests[*request].len() > 1);
        with_choice.map(|(_, _, alternative)| MAX_ALTERNATIVES.saturating_sub(alternative) as i64).sum::<i64>()
    };
    let mut scores: Vec<i64> = nodes.iter().map(of_node).collect();
    normalise(&mut scores, false);
    Some(scores)
}

/// What to write for a node that passed the filter.
pub fn steps(snapshot: &Snapshot, node: &str) -> Vec<ClaimStep> {
    let Some(attempt) = &snapshot.devices.attempt else { return Vec::new() };
    let progress = attempt.progress.lock();
    let Some(Ok(fit)) = snapshot.id(node).and_then(|id| progress.nodes.get(&id)) else { return Vec::new() };
    let reservations = attempt.allocated.iter().filter_map(|AllocatedClaim { claim, .. }| {
        Some(ClaimStep { claim: claim.clone(), allocation: Arc::new(references::allocation(claim)?.clone()), action: Action::Reserve })
    });
    let allocations = fit.claims.iter().enumerate().map(|(at, wanted)| {
        let picks: Vec<&Pick> = fit.picks.iter().filter(|pick| pick.claim == at).collect();
        let allocation = Arc::new(allocation::describe(wanted, &picks, node));
        let action = if at < attempt.unallocated.len() { Action::Allocate } else { Action::Create(fit.mappings.clone()) };
        ClaimStep { claim: wanted.claim.clone(), allocation, action }
    });
    reservations.chain(allocations).collect()
}

/// What to undo for a pod that fits nowhere, so that the next attempt can choose other devices.
pub fn releases(pod: &PodInfo, devices: &Devices) -> Vec<Release> {
    let is_idle = |claim: &&Arc<ResourceClaim>| {
        !devices.claims.is_held(&key_of(claim)) && references::consumers(claim).iter().all(|consumer| consumer.uid == pod.uid)
    };
    let mut releases: Vec<Release> = extended::left_over(pod, devices).filter(is_idle).cloned().map(Release::Delete).into_iter().collect();
    if let Some(attempt) = &devices.attempt {
        let progress = attempt.progress.lock();
        let in_the_way = progress.in_the_way.iter().map(|at| &attempt.allocated[*at].claim);
        releases.extend(in_the_way.filter(is_idle).cloned().map(Release::Deallocate));
    }
    releases
}

impl Release {
    pub fn claim(&self) -> &ResourceClaim {
        match self {
            Self::Deallocate(claim) | Self::Delete(claim) => claim,
        }
    }
}

pub fn key_of(claim: &ResourceClaim) -> Key {
    Key::new(text(&claim.metadata.namespace), text(&claim.metadata.name))
}

pub fn helps(pod: &PodInfo, change: &Change) -> bool {
    match change {
        Change::Devices | Change::DeviceClass => true,
        Change::ResourceClaim(key) => {
            key.namespace == pod.key.namespace
                && (references::names(&pod.pod).any(|name| name == &*key.name) || extended::claim_key(pod).as_ref() == Some(key))
        }
        Change::Node { old, new: Some(new) } => {
            old.as_ref().is_none_or(|old| old.labels != new.labels || old.allocatable != new.allocatable || old.allowed_pods != new.allowed_pods)
        }
        _ => false,
    }
}

#[cfg(test)]
mod properties;
#[cfg(test)]
mod tests;

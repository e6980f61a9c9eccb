//! The devices that drivers publish: ResourceSlices, grouped into pools and indexed by node.
//!
//! Only the newest generation of a pool counts, and only when all its slices are there. Pools are rebuilt when a pod needs devices, not when a
//! slice changes, so a driver that publishes a pool slice by slice causes one rebuild.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use k8s_openapi::api::core::v1::NodeSelector;
use k8s_openapi::api::resource::v1::{self as api, DeviceAttribute, ResourceSlice};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_schema::quantity::Quantity;
use wheelhouse_schema::{Gate, Minor};

use super::Failure;
use super::capacity::amount;
use super::meter::{LOOKUP, Meter};
use crate::node::NodeFacts;
use crate::terms::NodeTerm;

/// Driver and pool name.
type PoolId = (String, String);

#[derive(Default)]
pub struct Inventory {
    pub(super) minor: Minor,
    /// Which pool each slice is in.
    pool_of: HashMap<String, PoolId>,
    slices: BTreeMap<PoolId, BTreeMap<String, Slice>>,
    /// Pools whose slices changed since the last refresh.
    stale: BTreeSet<PoolId>,
    groups: BTreeMap<PoolId, Vec<Arc<Group>>>,
    /// Groups with their position in the order of allocation: those of one node, and the others.
    local: HashMap<String, Vec<(usize, Arc<Group>)>>,
    shared: Vec<(usize, Arc<Group>)>,
    next_serial: u64,
}

struct Slice {
    object: Arc<ResourceSlice>,
    /// Of its first device.
    serial: u64,
}

pub(super) struct Pool {
    /// Why none of its devices may be allocated.
    pub(super) defect: Option<Failure>,
    /// The totals of all counters of all counter sets (KEP-4815).
    pub(super) counters: Vec<Quantity>,
    /// Its devices that consume counters, on whatever node.
    pub(super) partitions: Vec<Arc<Device>>,
    has_binding_conditions: bool,
}

/// Devices of one pool that the same nodes can reach.
pub(super) struct Group {
    pub(super) pool: Arc<Pool>,
    pub(super) reach: Reach,
    pub(super) devices: Vec<Arc<Device>>,
}

pub(super) enum Reach {
    Node(String),
    Selected(NodeSelector, Vec<NodeTerm>),
    AllNodes,
}

pub(super) struct Device {
    pub(super) id: String,
    /// Different for each device and each version of its slice.
    pub(super) serial: u64,
    pub(super) slice: Arc<ResourceSlice>,
    index: usize,
    is_shareable: bool,
    /// What it consumes, by index into [`Pool::counters`].
    pub(super) counters: Vec<(usize, Quantity)>,
}

pub(super) fn device_id(driver: &str, pool: &str, device: &str) -> String {
    format!("{driver}/{pool}/{device}")
}

impl Inventory {
    pub fn set_minor(&mut self, minor: Minor) {
        self.minor = minor;
        self.stale.extend(self.slices.keys().cloned());
    }

    pub fn set_slice(&mut self, name: &str, slice: Option<Arc<ResourceSlice>>) {
        if let Some(pool) = self.pool_of.remove(name) {
            let slices = self.slices.entry(pool.clone()).or_default();
            slices.remove(name);
            if slices.is_empty() {
                self.slices.remove(&pool);
            }
            if self.groups.contains_key(&pool) || self.slices.contains_key(&pool) {
                self.stale.insert(pool);
            } else {
                self.stale.remove(&pool);
            }
        }
        let Some(object) = slice else { return };
        let pool = (object.spec.driver.clone(), object.spec.pool.name.clone());
        let serial = self.next_serial;
        self.next_serial += items(&object.spec.devices).len() as u64;
        self.slices.entry(pool.clone()).or_default().insert(name.to_owned(), Slice { object, serial });
        self.pool_of.insert(name.to_owned(), pool.clone());
        self.stale.insert(pool);
    }

    /// The slices that name this node.
    pub fn slices_of_node(&self, node: &str) -> Vec<Arc<ResourceSlice>> {
        let slices = self.slices.values().flat_map(BTreeMap::values).map(|slice| &slice.object);
        slices.filter(|slice| slice.spec.node_name.as_deref() == Some(node)).cloned().collect()
    }

    pub(super) fn refresh(&mut self) {
        if self.stale.is_empty() {
            return;
        }
        for id in std::mem::take(&mut self.stale) {
            match self.slices.get(&id) {
                Some(slices) => self.groups.insert(id, build_pool(slices, self.minor)),
                None => self.groups.remove(&id),
            };
        }
        // Devices that need preparation before the binding are the last choice.
        let mut ordered: Vec<&Arc<Group>> = self.groups.values().flatten().collect();
        ordered.sort_by_key(|group| group.pool.has_binding_conditions);
        self.local.clear();
        self.shared.clear();
        for (position, group) in ordered.into_iter().enumerate() {
            let list = match &group.reach {
                Reach::Node(node) => self.local.entry(node.clone()).or_default(),
                Reach::Selected(..) | Reach::AllNodes => &mut self.shared,
            };
            list.push((position, group.clone()));
        }
    }

    /// The groups that a node can reach, in the order of allocation. Those of one pool are next to each other.
    pub(super) fn in_reach(&self, node: &NodeFacts, meter: &mut Meter) -> Result<Vec<&Arc<Group>>, Failure> {
        let mut groups = Vec::new();
        for entry in self.local.get(&*node.name).into_iter().flatten().chain(&self.shared) {
            meter.charge(LOOKUP * (1 + entry.1.reach.requirements()))?;
            if !matches!(&entry.1.reach, Reach::Selected(_, terms) if !terms.iter().any(|term| term.matches(&node.name, &node.labels))) {
                groups.push(entry);
            }
        }
        groups.sort_by_key(|(position, _)| *position);
        Ok(groups.into_iter().map(|(_, group)| group).collect())
    }
}

/// Slices and devices that need a gate which is off are left out. Only a forced rollback leaves such.
fn build_pool(slices: &BTreeMap<String, Slice>, minor: Minor) -> Vec<Arc<Group>> {
    let has_partitions = minor.has(Gate::DRAPartitionableDevices);
    let is_usable =
        |spec: &api::ResourceSliceSpec| has_partitions || (spec.per_device_node_selection.is_none() && items(&spec.shared_counters).is_empty());
    let generation = slices.values().map(|slice| slice.object.spec.pool.generation).max();
    let current: Vec<&Slice> =
        slices.values().filter(|slice| Some(slice.object.spec.pool.generation) == generation && is_usable(&slice.object.spec)).collect();
    let mut pool = Pool { defect: None, counters: Vec::new(), partitions: Vec::new(), has_binding_conditions: false };
    let mut counters: HashMap<&str, HashMap<&str, usize>> = HashMap::new();
    for set in current.iter().flat_map(|slice| items(&slice.object.spec.shared_counters)) {
        let indices = set.counters.keys().map(String::as_str).zip(pool.counters.len()..).collect();
        pool.counters.extend(set.counters.values().map(|counter| amount(&counter.value)));
        if counters.insert(&set.name, indices).is_some() {
            pool.defect = Some(Failure::InvalidPool);
        }
    }

    let (mut groups, mut names) = (Vec::new(), BTreeSet::new());
    for slice in &current {
        let spec = &slice.object.spec;
        let mut devices = Vec::new();
        for (index, device) in items(&spec.devices).iter().enumerate() {
            if (!has_partitions && !items(&device.consumes_counters).is_empty())
                || (!minor.has(Gate::DRADeviceBindingConditions) && !items(&device.binding_conditions).is_empty())
            {
                continue;
            }
            let is_shareable = minor.has(Gate::DRAConsumableCapacity) && device.allow_multiple_allocations == Some(true);
            let consumed = consumed_counters(device, &counters);
            if consumed.is_none() || !names.insert(&device.name) {
                pool.defect = Some(Failure::InvalidPool);
            }
            pool.has_binding_conditions |= !items(&device.binding_conditions).is_empty();
            let id = device_id(&spec.driver, &spec.pool.name, &device.name);
            let serial = slice.serial + index as u64;
            devices.push(Arc::new(Device { id, serial, slice: slice.object.clone(), index, is_shareable, counters: consumed.unwrap_or_default() }));
        }
        pool.partitions.extend(devices.iter().filter(|device| !device.counters.is_empty()).cloned());
        if spec.per_device_node_selection == Some(true) {
            groups.extend(devices.into_iter().map(|device| (Reach::new(&device.spec().node_name, &device.spec().node_selector), vec![device])));
        } else {
            groups.push((Reach::new(&spec.node_name, &spec.node_selector), devices));
        }
    }
    if current.iter().any(|slice| usize::try_from(slice.object.spec.pool.resource_slice_count) != Ok(current.len())) {
        pool.defect = Some(Failure::IncompletePool);
    }
    let pool = Arc::new(pool);
    groups.into_iter().map(|(reach, devices)| Arc::new(Group { pool: pool.clone(), reach, devices })).collect()
}

/// `None` if the device names a counter that the pool does not have.
fn consumed_counters(device: &api::Device, counters: &HashMap<&str, HashMap<&str, usize>>) -> Option<Vec<(usize, Quantity)>> {
    let mut consumed = Vec::new();
    for consumption in items(&device.consumes_counters) {
        let set = counters.get(consumption.counter_set.as_str())?;
        for (name, counter) in &consumption.counters {
            consumed.push((*set.get(name.as_str())?, amount(&counter.value)));
        }
    }
    Some(consumed)
}

impl Reach {
    fn new(node: &Option<String>, selector: &Option<NodeSelector>) -> Self {
        match (text(node), selector) {
            ("", Some(selector)) => Self::Selected(selector.clone(), selector.node_selector_terms.iter().map(NodeTerm::parse).collect()),
            ("", None) => Self::AllNodes,
            (node, _) => Self::Node(node.to_owned()),
        }
    }

    /// A measure of the work of matching a node. The API allows one term.
    fn requirements(&self) -> usize {
        let Self::Selected(selector, _) = self else { return 0 };
        selector.node_selector_terms.iter().map(|term| items(&term.match_expressions).len() + items(&term.match_fields).len()).sum()
    }
}

impl Device {
    pub(super) fn spec(&self) -> &api::Device {
        &items(&self.slice.spec.devices)[self.index]
    }

    pub(super) fn driver(&self) -> &str {
        &self.slice.spec.driver
    }

    /// Whether several requests may get a share of it (KEP-5075).
    pub(super) fn is_shareable(&self) -> bool {
        self.is_shareable
    }

    /// An attribute by its qualified name. A device may leave out the domain of its own driver.
    pub(super) fn attribute(&self, name: &str) -> Option<&DeviceAttribute> {
        let attributes = self.spec().attributes.as_ref()?;
        attributes.get(name).or_else(|| attributes.get(name.strip_prefix(self.driver())?.strip_prefix('/')?))
    }
}

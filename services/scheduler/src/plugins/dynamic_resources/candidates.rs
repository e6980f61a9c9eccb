//! What the search chooses from on one node: its devices, what is left of them, and which of them suit each alternative of a request.

use std::sync::Arc;

use k8s_openapi::api::resource::v1::{DeviceAttribute, DeviceTaint};
use wheelhouse_controllers::resource_claim::taints::tolerates;
use wheelhouse_kinds::validation::items;
use wheelhouse_schema::Gate;
use wheelhouse_schema::quantity::Quantity;

use super::capacity::{self, amount};
use super::claims::Usage;
use super::inventory::{Device, Group, Pool};
use super::meter::{LOOKUP, Meter};
use super::request::{Alternative, Count};
use super::{Devices, Failure};
use crate::node::NodeFacts;

/// Steps for parsing a capacity and applying its policy.
const CAPACITY_STEPS: usize = 50;

/// The devices in reach of a node.
pub(super) struct Offers<'a> {
    pub(super) all: Vec<Offer<'a>>,
    /// What allocated devices leave of the counters of each pool.
    pub(super) counters: Vec<Vec<Quantity>>,
    /// Why a pool was left out. An invalid pool goes before an incomplete one.
    pub(super) defect: Option<Failure>,
}

pub(super) struct Offer<'a> {
    pub(super) group: &'a Arc<Group>,
    pub(super) device: &'a Arc<Device>,
    /// Index into [`Offers::counters`].
    pub(super) pool: usize,
    /// By other claims.
    pub(super) usage: Option<&'a Usage>,
    /// From rules, and from its slice.
    taints: Vec<&'a DeviceTaint>,
}

/// One alternative of a request on this node.
pub(super) struct Choice<'a> {
    pub(super) alternative: &'a Alternative,
    pub(super) candidates: Vec<Candidate<'a>>,
    /// How many of them it needs.
    pub(super) count: usize,
    /// What ended the list early. It fails the node if the candidates before it do not do.
    pub(super) error: Option<Failure>,
}

pub(super) struct Candidate<'a> {
    /// Index into [`Offers::all`].
    pub(super) offer: usize,
    /// What it would consume of each capacity of a shareable device.
    pub(super) consumes: Vec<Quantity>,
    /// The device's value for each constraint of the alternative.
    pub(super) values: Vec<&'a DeviceAttribute>,
}

impl<'a> Offers<'a> {
    pub(super) fn gather(devices: &'a Devices, node: &NodeFacts, meter: &mut Meter) -> Result<Self, Failure> {
        let mut offers = Self { all: Vec::new(), counters: Vec::new(), defect: None };
        let groups = devices.inventory.in_reach(node, meter)?;
        for of_pool in groups.chunk_by(|a, b| Arc::ptr_eq(&a.pool, &b.pool)) {
            let pool = &of_pool[0].pool;
            if pool.defect.is_some() {
                offers.defect = offers.defect.filter(|defect| *defect == Failure::InvalidPool).or_else(|| pool.defect.clone());
                continue;
            }
            let index = offers.counters.len();
            offers.counters.push(counters_left(pool, devices, meter)?);
            for &group in of_pool {
                meter.charge(group.devices.len() * LOOKUP)?;
                for device in &group.devices {
                    let mut taints = devices.rules.of(device, meter)?;
                    if devices.has(Gate::DRADeviceTaints) {
                        taints.extend(items(&device.spec().taints));
                    }
                    offers.all.push(Offer { group, device, pool: index, usage: devices.claims.usage(&device.id), taints });
                }
            }
        }
        Ok(offers)
    }

    pub(super) fn choice(&self, alternative: &'a Alternative, devices: &Devices, meter: &mut Meter) -> Result<Choice<'a>, Failure> {
        let mut choice = Choice { alternative, candidates: Vec::new(), count: 0, error: None };
        let mut selected: usize = 0;
        for (at, offer) in self.all.iter().enumerate() {
            meter.charge(1)?;
            let is_available = offer.is_available(alternative, meter)?;
            // A request for all devices has to know about those that it cannot have.
            if !is_available && alternative.count != Count::All {
                continue;
            }
            let consumes = match offer.select(alternative, devices, meter) {
                Ok(Some(consumes)) => consumes,
                Ok(None) => continue,
                Err(error @ Failure::Refused(_)) => {
                    choice.error = Some(error);
                    break;
                }
                Err(failure) => return Err(failure),
            };
            selected += 1;
            meter.charge(LOOKUP * (1 + alternative.constraints.len()))?;
            let values: Option<Vec<_>> = alternative.constraints.iter().map(|constraint| offer.device.attribute(&constraint.attribute)).collect();
            choice.candidates.extend(values.filter(|_| is_available).map(|values| Candidate { offer: at, consumes, values }));
        }
        choice.count = match alternative.count {
            Count::Exactly(count) => count,
            Count::All => selected.max(1),
        };
        if alternative.count == Count::All {
            choice.error = choice.error.or_else(|| self.defect.clone());
            if choice.error.is_some() {
                choice.candidates.clear();
            }
        }
        Ok(choice)
    }
}

impl Offer<'_> {
    /// Whether neither another claim nor a taint keeps the device from this alternative.
    fn is_available(&self, alternative: &Alternative, meter: &mut Meter) -> Result<bool, Failure> {
        let is_taken = self.usage.is_some_and(|usage| usage.exclusive > 0 || !self.device.is_shareable());
        if is_taken && !alternative.admin_access {
            return Ok(false);
        }
        let taints = &self.taints;
        meter.charge(taints.len() * (1 + 2 * alternative.tolerations.len()))?;
        let mut repelling = taints.iter().filter(|taint| matches!(taint.effect.as_str(), "NoSchedule" | "NoExecute"));
        Ok(repelling.all(|taint| alternative.tolerations.iter().any(|toleration| tolerates(toleration, taint))))
    }

    /// What the alternative consumes of the device, or `None` if the device is not what it asks for.
    fn select(&self, alternative: &Alternative, devices: &Devices, meter: &mut Meter) -> Result<Option<Vec<Quantity>>, Failure> {
        let mut cache = devices.selectors.lock();
        for (selector, origin) in &alternative.selectors {
            if !cache.matches(selector, origin, self.device, meter)? {
                return Ok(None);
            }
        }
        if alternative.capacity.is_empty() && !self.device.is_shareable() {
            return Ok(Some(Vec::new()));
        }
        let spec = self.device.spec();
        meter.charge(CAPACITY_STEPS * spec.capacity.as_ref().map_or(0, |capacities| capacities.len()))?;
        let is_consumed = self.device.is_shareable() && !alternative.admin_access;
        Ok(capacity::consumption(&alternative.capacity, spec).map(|amounts| if is_consumed { amounts } else { Vec::new() }))
    }

    /// What other claims leave of each capacity of a shareable device.
    pub(super) fn capacity_left(&self, meter: &mut Meter) -> Result<Vec<Quantity>, Failure> {
        let mut amounts = Vec::new();
        for (name, capacity) in self.device.spec().capacity.iter().flatten().filter(|_| self.device.is_shareable()) {
            meter.charge(CAPACITY_STEPS)?;
            let mut left = amount(&capacity.value);
            if let Some(consumed) = self.usage.and_then(|usage| usage.consumed.get(name)) {
                left.sub(consumed);
            }
            amounts.push(left);
        }
        Ok(amounts)
    }
}

fn counters_left(pool: &Pool, devices: &Devices, meter: &mut Meter) -> Result<Vec<Quantity>, Failure> {
    meter.charge((pool.counters.len() + pool.partitions.len()) * LOOKUP)?;
    let mut left = pool.counters.clone();
    for partition in pool.partitions.iter().filter(|partition| devices.claims.usage(&partition.id).is_some()) {
        meter.charge(partition.counters.len() * LOOKUP)?;
        partition.counters.iter().for_each(|(counter, consumed)| left[*counter].sub(consumed));
    }
    Ok(left)
}

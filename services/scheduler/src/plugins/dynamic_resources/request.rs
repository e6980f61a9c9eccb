//! An unallocated claim, parsed once for all nodes.

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::api::resource::v1::{DeviceClass, DeviceRequest, DeviceSelector, DeviceSubRequest, DeviceToleration, ResourceClaim};
use wheelhouse_kinds::validation::{items, text};
use wheelhouse_schema::Gate;
use wheelhouse_schema::quantity::Quantity;

use super::capacity::amount;
use super::meter::{LOOKUP, Meter};
use super::selectors::Selector;
use super::{Devices, Failure, MAX_CLAIM_DEVICES, key_of};

/// Steps for parsing one alternative, apart from its selectors.
const PARSE_STEPS: usize = 1_000;

pub(super) struct WantedClaim {
    pub(super) claim: Arc<ResourceClaim>,
    /// Each request's alternatives, the preferred one first. An `exactly` request has one.
    pub(super) requests: Vec<Vec<Alternative>>,
}

pub(super) struct Alternative {
    /// `request`, or `request/subrequest`.
    pub(super) name: String,
    pub(super) class: Arc<DeviceClass>,
    /// The class's and then its own, each with its name in errors.
    pub(super) selectors: Vec<(Selector, String)>,
    pub(super) count: Count,
    pub(super) admin_access: bool,
    pub(super) tolerations: Vec<DeviceToleration>,
    pub(super) capacity: BTreeMap<String, Quantity>,
    /// The constraints of the claim that apply to it.
    pub(super) constraints: Vec<Constraint>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Count {
    Exactly(usize),
    /// Every matching device in reach of the node, and at least one.
    All,
}

pub(super) struct Constraint {
    /// Among the constraints of the claim.
    pub(super) index: usize,
    pub(super) attribute: String,
    /// Whether the values must all differ, instead of being equal.
    pub(super) is_distinct: bool,
}

impl WantedClaim {
    pub(super) fn parse(claim: Arc<ResourceClaim>, devices: &Devices, meter: &mut Meter) -> Result<Self, Failure> {
        meter.charge_attempt(PARSE_STEPS)?;
        let requests = claim.spec.devices.iter().flat_map(|devices| items(&devices.requests));
        let requests = requests.map(|request| alternatives(&claim, request, devices, meter)).collect::<Result<_, _>>()?;
        let wanted = Self { claim, requests };
        match wanted.fewest_devices() {
            0..=MAX_CLAIM_DEVICES => Ok(wanted),
            count => Err(Failure::Refused(format!(
                "claim {}: number of requested devices {count} exceeds the claim limit of {MAX_CLAIM_DEVICES}",
                key_of(&wanted.claim)
            ))),
        }
    }

    pub(super) fn fewest_devices(&self) -> usize {
        let fewest = |alternative: &Alternative| if let Count::Exactly(count) = alternative.count { count } else { 1 };
        self.requests.iter().filter_map(|alternatives| alternatives.iter().map(fewest).min()).fold(0, usize::saturating_add)
    }

    pub(super) fn constraint_count(&self) -> usize {
        self.claim.spec.devices.as_ref().map_or(0, |devices| items(&devices.constraints).len())
    }
}

/// Whether the `requests` of a constraint or a configuration include an alternative. An empty list includes all.
pub(super) fn includes(requests: &Option<Vec<String>>, alternative: &str) -> bool {
    let request = alternative.split_once('/').map_or(alternative, |(request, _)| request);
    items(requests).is_empty() || items(requests).iter().any(|name| name == alternative || name == request)
}

fn alternatives(claim: &ResourceClaim, request: &DeviceRequest, devices: &Devices, meter: &mut Meter) -> Result<Vec<Alternative>, Failure> {
    let Some(exactly) = request.exactly.clone() else {
        let parse = |sub: &DeviceSubRequest| Alternative::parse(claim, format!("{}/{}", request.name, sub.name), sub, devices, meter);
        return items(&request.first_available).iter().map(parse).collect();
    };
    let only = DeviceSubRequest {
        name: String::new(),
        device_class_name: exactly.device_class_name,
        selectors: exactly.selectors,
        allocation_mode: exactly.allocation_mode,
        count: exactly.count,
        tolerations: exactly.tolerations,
        capacity: exactly.capacity,
    };
    let alternative = Alternative::parse(claim, request.name.clone(), &only, devices, meter)?;
    Ok(vec![Alternative { admin_access: exactly.admin_access == Some(true), ..alternative }])
}

impl Alternative {
    fn parse(claim: &ResourceClaim, name: String, request: &DeviceSubRequest, devices: &Devices, meter: &mut Meter) -> Result<Self, Failure> {
        let capacity = request.capacity.iter().flat_map(|capacity| capacity.requests.iter().flatten());
        let capacity = capacity.filter(|_| devices.has(Gate::DRAConsumableCapacity));
        meter.charge_attempt(PARSE_STEPS + capacity.clone().count() * 4 * LOOKUP)?;
        let class_name = &request.device_class_name;
        let class = devices.classes.get(class_name);
        let class = class.ok_or_else(|| Failure::Refused(format!("request {name}: device class {class_name} does not exist")))?;
        let mut selectors = compile(items(&class.spec.selectors), &format!("class {class_name}"), devices, meter)?;
        selectors.extend(compile(items(&request.selectors), &format!("claim {}", key_of(claim)), devices, meter)?);
        let count = match text(&request.allocation_mode) {
            "All" => Count::All,
            _ => Count::Exactly(usize::try_from(request.count.unwrap_or(1)).unwrap_or(1)),
        };
        Ok(Self {
            class: class.clone(),
            selectors,
            count,
            admin_access: false,
            tolerations: items(&request.tolerations).to_vec(),
            capacity: capacity.map(|(name, quantity)| (name.clone(), amount(quantity))).collect(),
            constraints: constraints(claim, &name),
            name,
        })
    }
}

fn compile(selectors: &[DeviceSelector], owner: &str, devices: &Devices, meter: &mut Meter) -> Result<Vec<(Selector, String)>, Failure> {
    let mut cache = devices.selectors.lock();
    let compile_one = |(index, selector): (usize, &DeviceSelector)| {
        meter.charge_attempt(4 * LOOKUP)?;
        let origin = format!("{owner}: selector #{index}");
        let source = selector.cel.as_ref().map_or("", |cel| &cel.expression);
        Ok((cache.compile(source, &origin, meter)?, origin))
    };
    selectors.iter().enumerate().map(compile_one).collect()
}

fn constraints(claim: &ResourceClaim, alternative: &str) -> Vec<Constraint> {
    let all = claim.spec.devices.iter().flat_map(|devices| items(&devices.constraints)).enumerate();
    let applying = all.filter(|(_, constraint)| includes(&constraint.requests, alternative));
    let parsed = applying.map(|(index, constraint)| {
        let attribute = constraint.match_attribute.as_ref().or(constraint.distinct_attribute.as_ref());
        Constraint { index, attribute: attribute.cloned().unwrap_or_default(), is_distinct: constraint.match_attribute.is_none() }
    });
    parsed.collect()
}

//! What a claim asks for. Claims have it, and templates of claims.

use std::sync::Arc;

use k8s_openapi::api::resource::v1::{
    DeviceClaim, DeviceClaimConfiguration, DeviceConstraint, DeviceRequest, DeviceSelector, DeviceSubRequest, ExactDeviceRequest,
    OpaqueDeviceConfiguration,
};
use wheelhouse_cel::check::{Environment, Size, Type, check};
use wheelhouse_meta::validation as meta;

use super::{lists, names, taints};
use crate::core::pod::defaults::or_text;
use crate::framework::warnings::Field;
use crate::prelude::*;

/// Lengths of lists.
const MAX_REQUESTS: usize = 32;
const MAX_SUBREQUESTS: usize = 8;
const MAX_CONSTRAINTS: usize = 32;
pub const MAX_SELECTORS: usize = 32;
pub const MAX_CONFIGURATIONS: usize = 32;
const MAX_ALL_SELECTORS: usize = MAX_REQUESTS * MAX_SUBREQUESTS * MAX_SELECTORS;

const SHAREABLE: &str = "allowMultipleAllocations";

/// What one selector may cost by estimate; upstream's limit.
const MAX_SELECTOR_COST: u64 = 1_000_000;

/// Characters of a domain and of an attribute's name, and attributes of one device.
const MAX_DOMAIN: u64 = 63;
const MAX_ATTRIBUTE_NAME: u64 = 32;
const MAX_ATTRIBUTE_VALUE: u64 = 64;
const MAX_ATTRIBUTES: u64 = 32;

/// In bytes.
const MAX_EXPRESSION: usize = 10 * 1024;
const MAX_PARAMETERS: usize = 10 * 1024;

pub fn apply_defaults(claim: &mut DeviceClaim) {
    let mode = |mode: &mut Option<String>, count: &mut Option<i64>| {
        or_text(mode, "ExactCount");
        if mode.as_deref() == Some("ExactCount") && count.unwrap_or_default() == 0 {
            *count = Some(1);
        }
    };
    for request in claim.requests.iter_mut().flatten() {
        if let Some(exactly) = request.exactly.as_mut() {
            mode(&mut exactly.allocation_mode, &mut exactly.count);
        }
        for sub in request.first_available.iter_mut().flatten() {
            mode(&mut sub.allocation_mode, &mut sub.count);
        }
        let exactly = request.exactly.iter_mut().filter_map(|e| e.tolerations.as_mut());
        let subs = request.first_available.iter_mut().flatten().filter_map(|s| s.tolerations.as_mut());
        for toleration in exactly.chain(subs).flatten() {
            or_text(&mut toleration.operator, "Equal");
        }
    }
}

pub fn validate(claim: &DeviceClaim, minor: Minor, path: &Path<'_>, errors: &mut ErrorList) {
    let requests = items(&claim.requests);
    lists::set(requests, MAX_REQUESTS, |r| r.name.clone(), &path.child("requests"), errors, request);
    lists::list(items(&claim.constraints), MAX_CONSTRAINTS, &path.child("constraints"), errors, |one, path, errors| {
        constraint(one, requests, minor, path, errors);
    });
    lists::list(items(&claim.config), MAX_CONFIGURATIONS, &path.child("config"), errors, |one, path, errors| {
        claim_configuration(one, requests, path, errors);
    });
}

fn request(request: &DeviceRequest, path: &Path<'_>, errors: &mut ErrorList) {
    names::label(&request.name, &path.child("name"), errors);
    let subs = items(&request.first_available);
    match (&request.exactly, subs.is_empty()) {
        (None, true) => errors.push(FieldError::required(path, "exactly one of `exactly` or `firstAvailable` is required")),
        (Some(_), false) => {
            let why = "exactly one of `exactly` or `firstAvailable` is required, but multiple fields are set";
            errors.push(FieldError::invalid(path, BadValue::Null, why));
        }
        (Some(exactly), true) => exact(exactly, &path.child("exactly"), errors),
        (None, false) => lists::set(subs, MAX_SUBREQUESTS, |s| s.name.clone(), &path.child("firstAvailable"), errors, sub_request),
    }
}

fn exact(request: &ExactDeviceRequest, path: &Path<'_>, errors: &mut ErrorList) {
    validation::required_name(&request.device_class_name, meta::dns1123_subdomain, &path.child("deviceClassName"), errors);
    selectors(items(&request.selectors), &path.child("selectors"), errors);
    amount(text(&request.allocation_mode), request.count.unwrap_or_default(), path, errors);
    taints::tolerations(items(&request.tolerations), &path.child("tolerations"), errors);
}

fn sub_request(request: &DeviceSubRequest, path: &Path<'_>, errors: &mut ErrorList) {
    names::label(&request.name, &path.child("name"), errors);
    validation::required_name(&request.device_class_name, meta::dns1123_subdomain, &path.child("deviceClassName"), errors);
    selectors(items(&request.selectors), &path.child("selectors"), errors);
    amount(text(&request.allocation_mode), request.count.unwrap_or_default(), path, errors);
    taints::tolerations(items(&request.tolerations), &path.child("tolerations"), errors);
}

fn amount(mode: &str, count: i64, path: &Path<'_>, errors: &mut ErrorList) {
    let here = path.child("count");
    match mode {
        "All" if count != 0 => {
            errors.push(FieldError::invalid(&here, count, "must not be specified when allocationMode is 'All'"));
        }
        "All" => {}
        "ExactCount" if count <= 0 => errors.push(FieldError::invalid(&here, count, "must be greater than zero")),
        "ExactCount" => {}
        other => errors.push(FieldError::not_supported(&path.child("allocationMode"), other, &["All", "ExactCount"])),
    }
}

/// Expressions that a device must satisfy.
pub fn selectors(selectors: &[DeviceSelector], path: &Path<'_>, errors: &mut ErrorList) {
    lists::list(selectors, MAX_SELECTORS, path, errors, |selector, path, errors| match &selector.cel {
        None => errors.push(FieldError::required(&path.child("cel"), "")),
        Some(cel) if cel.expression.len() > MAX_EXPRESSION => {
            errors.push(FieldError::too_long(&path.child("cel").child("expression"), MAX_EXPRESSION));
        }
        Some(cel) => {
            let here = path.child("cel");
            let path = here.child("expression");
            match check(&cel.expression, &device(true)) {
                Err(why) => errors.push(FieldError::invalid(&path, &cel.expression, format!("compilation failed: {why}"))),
                Ok(checked) if !matches!(checked.result, Type::Bool | Type::Dyn) => {
                    let why = format!("must evaluate to bool or the unknown type, not {}", checked.result);
                    errors.push(FieldError::invalid(&path, &cel.expression, why));
                }
                Ok(checked) if checked.cost > MAX_SELECTOR_COST => errors.push(FieldError::forbidden(&path, "too complex, exceeds cost limit")),
                Ok(_) => {}
            }
        }
    });
}

/// The `gated_rules` of an object whose [`DeviceClaim`] is at the dotted `path`.
pub fn gated_rules(object: &Value, path: &str, minor: Minor) -> Vec<GatedError> {
    let owners = ["requests[].exactly", "requests[].firstAvailable[]"];
    owners.into_iter().flat_map(|owner| gated_selectors(object, &format!("{path}.{owner}"), minor)).collect()
}

/// Selectors can ask whether a device may be shared only with `DRAConsumableCapacity`. The pattern `owner` matches what has the selectors.
pub fn gated_selectors(object: &Value, owner: &str, minor: Minor) -> Vec<GatedError> {
    const GATE: Gate = Gate::DRAConsumableCapacity;
    if minor.has(GATE) {
        return Vec::new();
    }
    // Objects with more or longer selectors are refused anyway, and must not cost more to compile.
    let expressions = Field::root(object).select(&format!("{owner}.selectors[].cel.expression")).into_iter().take(MAX_ALL_SELECTORS);
    let suspects = expressions.filter(|field| field.text().len() <= MAX_EXPRESSION && field.text().contains(SHAREABLE));
    let refusal = |field: Field<'_>| {
        let why = check(field.text(), &device(false)).err()?;
        Some(GatedError::Without(GATE, FieldError::invalid(&Path::new(&field.path), field.text(), format!("compilation failed: {why}"))))
    };
    suspects.filter_map(refusal).collect()
}

/// What a selector's expression may look at: <https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/device-class-v1/>.
fn device(with_shareable: bool) -> Environment {
    let by_domain = |of: Type| {
        let inner = Type::Map(Arc::new(Type::String(Size(MAX_ATTRIBUTE_NAME))), Arc::new(of), Size(MAX_ATTRIBUTES));
        Type::Map(Arc::new(Type::String(Size(MAX_DOMAIN))), Arc::new(inner), Size(MAX_ATTRIBUTES))
    };
    let fields = [
        ("driver", Type::String(Size(MAX_DOMAIN))),
        ("attributes", by_domain(Type::Bounded(Arc::new(Type::Dyn), Size(MAX_ATTRIBUTE_VALUE)))),
        ("capacity", by_domain(Type::Named("kubernetes.Quantity"))),
        (SHAREABLE, Type::Bool),
    ];
    let fields = fields.into_iter().filter(|(name, _)| with_shareable || *name != SHAREABLE);
    Environment::default().with("device", Type::object("kubernetes.DRADevice", fields)).with_bind()
}

fn constraint(constraint: &DeviceConstraint, requests: &[DeviceRequest], minor: Minor, path: &Path<'_>, errors: &mut ErrorList) {
    references(items(&constraint.requests), requests, &path.child("requests"), errors);
    match (&constraint.match_attribute, &constraint.distinct_attribute) {
        (Some(name), _) => names::fully_qualified(name, &path.child("matchAttribute"), errors),
        (None, Some(name)) => names::fully_qualified(name, &path.child("distinctAttribute"), errors),
        (None, None) if !minor.has(Gate::DRAConsumableCapacity) => errors.push(FieldError::required(&path.child("matchAttribute"), "")),
        (None, None) => {
            let why = "exactly one of \"matchAttribute\" or \"distinctAttribute\" is required, but multiple fields are set";
            errors.push(FieldError::required(path, why));
        }
    }
}

fn claim_configuration(configuration: &DeviceClaimConfiguration, requests: &[DeviceRequest], path: &Path<'_>, errors: &mut ErrorList) {
    references(items(&configuration.requests), requests, &path.child("requests"), errors);
    opaque(&configuration.opaque, &path.child("opaque"), errors);
}

pub fn opaque(opaque: &Option<OpaqueDeviceConfiguration>, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(opaque) = opaque else {
        errors.push(FieldError::required(path, ""));
        return;
    };
    names::driver(&opaque.driver, &path.child("driver"), errors);
    lists::raw(&opaque.parameters.0, MAX_PARAMETERS, &path.child("parameters"), errors);
}

/// Each names a request of the claim, or one of its alternatives: `request/alternative`.
pub fn references(list: &[String], requests: &[DeviceRequest], path: &Path<'_>, errors: &mut ErrorList) {
    lists::set(list, MAX_REQUESTS, Clone::clone, path, errors, |name, path, errors| reference(name, requests, path, errors));
}

pub fn reference(name: &str, requests: &[DeviceRequest], path: &Path<'_>, errors: &mut ErrorList) {
    const WHY: &str = "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'";
    let parts: Vec<&str> = name.split('/').collect();
    let found = match parts.as_slice() {
        [request] => requests.iter().any(|r| r.name == *request),
        [request, sub] => requests.iter().any(|r| r.name == *request && items(&r.first_available).iter().any(|s| s.name == *sub)),
        _ => {
            errors.push(FieldError::invalid(path, name, WHY));
            return;
        }
    };
    for part in parts {
        names::label(part, path, errors);
    }
    if !found {
        errors.push(FieldError::invalid(path, name, WHY));
    }
}

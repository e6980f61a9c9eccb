//! What a ServiceCIDR must be.

use k8s_openapi::api::networking::v1::ServiceCIDR;
use wheelhouse_meta::validation as names;

use crate::prelude::*;

/// One range of each family.
const MAX_RANGES: usize = 2;

const ONE_OF_EACH: &str = "may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64";

pub fn ranges(object: &ServiceCIDR) -> &[String] {
    object.spec.as_ref().map(|s| items(&s.cidrs)).unwrap_or_default()
}

pub fn create(object: &ServiceCIDR) -> ErrorList {
    let mut errors = ErrorList::new();
    let spec = Path::new("spec");
    let path = spec.child("cidrs");
    let ranges = ranges(object);
    let shown = || BadValue::typed(&ranges);
    if ranges.is_empty() {
        errors.push(FieldError::required(&path, "at least one CIDR required"));
    } else if ranges.len() > MAX_RANGES {
        let spec = serde_json::json!({"CIDRs": ranges});
        errors.push(FieldError::invalid(&path, spec, format!("may only hold up to {MAX_RANGES} values")));
    } else {
        for (at, range) in ranges.iter().enumerate() {
            errors.extend(names::cidr_strict(range, &path.index(at)));
        }
        if let [first, second] = ranges
            && is_ipv4(first).is_some()
            && is_ipv4(first) == is_ipv4(second)
        {
            errors.push(FieldError::invalid(&path, shown(), ONE_OF_EACH));
        }
    }
    errors
}

fn is_ipv4(range: &str) -> Option<bool> {
    names::parse_cidr(range).map(|(address, _)| address.is_ipv4())
}

/// The only change is a second family.
pub fn update(new: &ServiceCIDR, old: &ServiceCIDR) -> ErrorList {
    let (is, was) = (ranges(new), ranges(old));
    if is == was {
        return ErrorList::new();
    }
    let path = Path::new("spec.cidrs");
    let mut errors = if was.len() == 1 && is.len() == MAX_RANGES { create(new) } else { ErrorList::new() };
    if is.len() < was.len() || is.len() > MAX_RANGES {
        errors.push(FieldError::immutable(&path, BadValue::typed(&new.spec.as_ref().and_then(|spec| spec.cidrs.as_ref()))));
        return errors;
    }
    for (index, (range, before)) in is.iter().zip(was).enumerate() {
        if range != before {
            errors.push(FieldError::immutable(&path.index(index), range));
        }
    }
    errors
}

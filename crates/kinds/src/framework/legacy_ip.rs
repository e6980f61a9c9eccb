//! IP addresses and CIDRs in fields that predate strict validation (KEP-4858, on by default since 1.36).
//!
//! With `StrictIPCIDRValidation`, values that parsers disagree about are rejected: leading zeros, IPv4-mapped IPv6, and bits beyond a prefix.
//! Unlike newer fields, these accept IPv6 that is not in canonical form.

use wheelhouse_meta::field::Applies;
use wheelhouse_meta::validation as names;

use crate::prelude::*;

pub fn ip(value: &str, path: &Path<'_>) -> ErrorList {
    for_legacy_field(names::ip_strict(value, path), || names::parse_ip(value).is_some())
}

pub fn cidr(value: &str, path: &Path<'_>) -> ErrorList {
    for_legacy_field(names::cidr_strict(value, path), || names::parse_cidr(value).is_some())
}

/// Reports the `problems` of an address, and what `more` finds for the minors that accept the address.
pub fn and_then(problems: ErrorList, errors: &mut ErrorList, more: impl FnOnce(&mut ErrorList)) {
    if problems.is_empty() {
        return more(errors);
    }
    let mut if_lenient = ErrorList::new();
    if problems.iter().all(|problem| problem.applies != Applies::Always) {
        more(&mut if_lenient);
    }
    errors.extend(problems);
    errors.extend(if_lenient.into_iter().map(|error| error.only_without(Gate::StrictIPCIDRValidation)));
}

fn for_legacy_field(errors: ErrorList, parses: impl Fn() -> bool) -> ErrorList {
    let errors = errors.into_iter().filter(|error| !error.detail.starts_with("must be in canonical form"));
    errors.map(|error| if parses() { error.only_with(Gate::StrictIPCIDRValidation) } else { error }).collect()
}

//! Which IP families a service gets of those that its cluster has.
//!
//! The API server calls this in the transaction that allocates, after validation: families hang on the cluster, not on the object alone.

use k8s_openapi::api::core::v1::{Service, ServiceSpec};

use super::{HEADLESS, needs_cluster_ip};
use crate::prelude::*;

/// Fills `ipFamilies` and `ipFamilyPolicy`, or says why the cluster cannot do what is asked. `cluster` holds the cluster's families in order
/// of preference, `IPv4` or `IPv6`, at least one.
pub fn assign(object: &mut Service, cluster: &[&str]) -> ErrorList {
    let Some(spec) = object.spec.as_mut().filter(|s| needs_cluster_ip(s)) else { return ErrorList::new() };
    // The user supplies the endpoints of a headless Service without a selector, so it may have any family.
    let unrestricted = text(&spec.cluster_ip) == HEADLESS && spec.selector.as_ref().is_none_or(|s| s.is_empty());
    let available = if unrestricted { &["IPv4", "IPv6"][..] } else { cluster };
    spec.ip_family_policy.get_or_insert_with(|| if unrestricted { "RequireDualStack" } else { "SingleStack" }.to_owned());
    for check in [check_addresses, check_families] {
        let errors = check(spec, available);
        if !errors.is_empty() {
            return errors;
        }
    }
    infer(spec);
    let list = spec.ip_families.get_or_insert_default();
    if list.is_empty() {
        list.push(cluster[0].to_owned());
    }
    if text(&spec.ip_family_policy) != "SingleStack" && available.len() > 1 && list.len() == 1 {
        list.push(if list[0] == "IPv4" { "IPv6" } else { "IPv4" }.to_owned());
    }
    ErrorList::new()
}

/// For an update. Only the policy `SingleStack` gives up the second address and family, and changing the policy is enough for that.
pub(super) fn follow_policy(new: &mut ServiceSpec, old: &ServiceSpec) -> ErrorList {
    if !needs_cluster_ip(new) {
        return ErrorList::new();
    }
    let (mut errors, policy) = (ErrorList::new(), text(&new.ip_family_policy).to_owned());
    for (what, is, was) in [("cluster IP", &mut new.cluster_ips, &old.cluster_ips), ("IP family", &mut new.ip_families, &old.ip_families)] {
        if policy == "SingleStack" {
            is.iter_mut().filter(|is| was.as_ref() == Some(is)).for_each(|is| is.truncate(1));
        } else if (1..items(was).len()).contains(&items(is).len()) {
            let why = format!("must be 'SingleStack' to release the secondary {what}");
            errors.push(FieldError::invalid(&Path::new("spec.ipFamilyPolicy"), policy.as_str(), why));
        }
    }
    errors.extend(check_counts(new));
    errors
}

/// Extends `ipFamilies` until it lists the family of each address in `clusterIPs`.
fn infer(spec: &mut ServiceSpec) {
    let unlisted = items(&spec.cluster_ips).iter().take_while(|address| *address != HEADLESS).skip(items(&spec.ip_families).len());
    for address in unlisted {
        spec.ip_families.get_or_insert_default().push(family_of(address).to_owned());
    }
}

fn family_of(address: &str) -> &'static str {
    if address.contains(':') { "IPv6" } else { "IPv4" }
}

/// Checks the number of addresses and families against the policy.
pub(super) fn check_counts(spec: &ServiceSpec) -> ErrorList {
    let mut errors = ErrorList::new();
    for (what, list) in [("cluster IPs", items(&spec.cluster_ips)), ("IP families", items(&spec.ip_families))] {
        if list.len() > 1 && text(&spec.ip_family_policy) == "SingleStack" {
            let why = format!("must be 'RequireDualStack' or 'PreferDualStack' when multiple {what} are specified");
            errors.push(FieldError::invalid(&Path::new("spec.ipFamilyPolicy"), "SingleStack", why));
        }
    }
    errors
}

/// Checks those numbers, and each address against the cluster.
fn check_addresses(spec: &ServiceSpec, available: &[&str]) -> ErrorList {
    let (mut errors, addresses) = (check_counts(spec), items(&spec.cluster_ips));
    for (index, address) in addresses.iter().enumerate().skip(items(&spec.ip_families).len()) {
        let family = family_of(address);
        if address != HEADLESS && !available.contains(&family) {
            let why = format!("{family} is not configured on this cluster");
            errors.push(FieldError::invalid(&Path::new("spec.clusterIPs").index(index), BadValue::typed(&addresses), why));
        }
    }
    errors
}

fn check_families(spec: &ServiceSpec, available: &[&str]) -> ErrorList {
    let mut errors = ErrorList::new();
    if text(&spec.ip_family_policy) == "RequireDualStack" && available.len() < 2 {
        let why = "this cluster is not configured for dual-stack services";
        errors.push(FieldError::invalid(&Path::new("spec.ipFamilyPolicy"), "RequireDualStack", why));
    }
    for (index, family) in items(&spec.ip_families).iter().enumerate() {
        if !available.contains(&family.as_str()) {
            errors.push(FieldError::invalid(&Path::new("spec.ipFamilies").index(index), family, "not configured on this cluster"));
        }
    }
    errors
}

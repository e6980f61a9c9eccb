//! Which requests a policy, a binding or a webhook is about.

use serde_json::Value;
use wheelhouse_meta::selector::LabelSelector;

use super::each;
use crate::admission::Request;
use crate::admission::server::{Matched, Place};
use crate::attributes::Target;
use crate::lookups::Lookups;

/// `matchConstraints` or `matchResources` against a request: where it matches, if it does. With `matchPolicy: Equivalent` a rule that names
/// another version of the same objects matches there.
pub(in crate::admission) fn find(resources: &Value, request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups) -> Option<Matched> {
    let any_version = resources["matchPolicy"] != "Exact";
    if !in_namespace(&resources["namespaceSelector"], request, object, lookups)
        || !is_selected(&resources["objectSelector"], request, object)
        || covered(each(resources, "excludeResourceRules"), request, object, any_version).is_some()
    {
        return None;
    }
    // A binding without rules is about whatever its policy is about.
    if each(resources, "resourceRules").next().is_none() {
        return Some(Matched::Requested);
    }
    covered(each(resources, "resourceRules"), request, object, any_version)
}

/// The first place at which a rule matches; the request's own goes before all others.
fn covered<'r>(rules: impl Iterator<Item = &'r Value> + Clone, request: &Request<'_>, object: Option<&Value>, any_version: bool) -> Option<Matched> {
    let own = requested(request)?;
    if rules.clone().any(|rule| covers(rule, request, object, &own)) {
        return Some(Matched::Requested);
    }
    let others = if any_version { request.server.others() } else { &[] };
    let mut rules = rules;
    rules.find_map(|rule| others.iter().position(|place| covers(rule, request, object, place)).map(Matched::Other))
}

/// The request's own place; `None` for a path outside the API groups.
pub(in crate::admission) fn requested(request: &Request<'_>) -> Option<Place> {
    let Target::Resource { group, version, resource, .. } = request.attributes.target else { return None };
    Some(Place { group: group.to_owned(), version: version.to_owned(), resource: resource.to_owned() })
}

fn has(list: &Value, word: &str) -> bool {
    list.as_array().into_iter().flatten().any(|entry| entry == word || entry == "*")
}

fn covers(rule: &Value, request: &Request<'_>, object: Option<&Value>, place: &Place) -> bool {
    let namespace = request.attributes.namespace();
    let is_namespace = place.group.is_empty() && place.resource == "namespaces";
    let scope = match rule["scope"].as_str() {
        Some("Cluster") => namespace.is_empty() || is_namespace,
        Some("Namespaced") => !namespace.is_empty() && !is_namespace,
        _ => true,
    };
    let names = rule["resourceNames"].as_array().filter(|names| !names.is_empty());
    scope
        && has(&rule["operations"], request.operation.name())
        && has(&rule["apiGroups"], &place.group)
        && has(&rule["apiVersions"], &place.version)
        && each(rule, "resources").filter_map(Value::as_str).any(|pattern| is_resource(pattern, &place.resource, request.subresource()))
        && names.is_none_or(|names| names.iter().any(|name| name == request.name_of(object)))
}

/// `pods`, `pods/status`, `pods/*`, `*/scale`, `*` (no subresource) and `*/*`.
fn is_resource(pattern: &str, resource: &str, subresource: &str) -> bool {
    let (wanted, wanted_sub) = pattern.split_once('/').unwrap_or((pattern, ""));
    (wanted == "*" || wanted == resource) && (wanted_sub == "*" || wanted_sub == subresource)
}

fn selects(selector: &Value, object: &Value) -> bool {
    LabelSelector::from_object(Some(selector)).is_ok_and(|selector| selector.matches(object["metadata"]["labels"].as_object()))
}

/// A Namespace is selected by its own labels, what is in one by the namespace's, and everything else always.
fn in_namespace(selector: &Value, request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups) -> bool {
    if selector.as_object().is_none_or(|selector| selector.is_empty()) {
        return true;
    }
    if request.group().is_empty() && request.resource() == "namespaces" {
        return object.or(request.old).is_some_and(|namespace| selects(selector, namespace));
    }
    match request.attributes.namespace() {
        "" => true,
        namespace => lookups.get("", "namespaces", "", namespace).is_some_and(|namespace| selects(selector, &namespace)),
    }
}

/// The object as it was or as it will be.
fn is_selected(selector: &Value, request: &Request<'_>, object: Option<&Value>) -> bool {
    selector.as_object().is_none_or(|selector| selector.is_empty()) || object.into_iter().chain(request.old).any(|object| selects(selector, object))
}

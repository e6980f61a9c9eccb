//! Authorizes the parts of a ResourceClaim's status separately (`DRAResourceClaimGranularStatusAuthorization`).
//!
//! | A change to | Needs | With the verb |
//! |---|---|---|
//! | `allocation`, `reservedFor` | `resourceclaims/binding`, cluster-wide | Of the request |
//! | `devices` | `resourceclaims/driver`, named after the driver | The same behind `arbitrary-node:`, or `associated-node:` on the claim's node |

use std::collections::BTreeSet;

use serde_json::Value;
use wheelhouse_meta::Status;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};
use wheelhouse_meta::gvk::GroupKind;
use wheelhouse_schema::{Gate, Minor};

use crate::admission::Request;
use crate::attributes::{Attributes, Decision, Target};
use crate::impersonation::runs_on;
use crate::lookups::Answer;
use crate::rbac::forbidden;

const GROUP: &str = "resource.k8s.io";
const RESOURCE: &str = "resourceclaims";

/// Takes a validated object. Fails with 422, because Kubernetes checks this during validation.
pub fn check(request: &Request<'_>, object: &Value, decide: &dyn Fn(&Attributes<'_>) -> Decision) -> Answer<()> {
    let Some(old) = request.old else { return Ok(()) };
    let errors = forbidden_changes(request.server.minor(), request.attributes, object, old, decide);
    if errors.is_empty() {
        return Ok(());
    }
    Err(Box::new(Status::invalid(&GroupKind::new(GROUP, "ResourceClaim"), request.attributes.name(), &errors)))
}

/// The errors of [`check`], to report beside those of a status that is also invalid.
pub fn forbidden_changes(
    minor: Minor,
    request: &Attributes<'_>,
    new: &Value,
    old: &Value,
    decide: &dyn Fn(&Attributes<'_>) -> Decision,
) -> ErrorList {
    let is_claim_status = matches!(request.target, Target::Resource { group: GROUP, resource: RESOURCE, subresource: "status", .. });
    if !is_claim_status || !minor.has(Gate::DRAResourceClaimGranularStatusAuthorization) {
        return ErrorList::new();
    }
    refusals(request, &new["status"], &old["status"], decide)
}

fn refusals(request: &Attributes<'_>, new: &Value, old: &Value, decide: &dyn Fn(&Attributes<'_>) -> Decision) -> ErrorList {
    let refusal = |verb: &str, subresource: &str, namespace: &str, name: &str| {
        let target = Target::Resource { group: GROUP, version: "v1", resource: RESOURCE, subresource, namespace, name };
        let attributes = Attributes::new(request.user, verb, target);
        let decision = decide(&attributes);
        (!decision.allowed()).then(|| forbidden(&attributes, decision.reason()).message)
    };
    let status = Path::new("status");
    let verb = request.verb;
    let mut errors = ErrorList::new();
    if ["allocation", "reservedFor"].into_iter().any(|field| !same(&new[field], &old[field]))
        && let Some(why) = refusal(verb, "binding", "", "")
    {
        let needed = format!(r#"resource="resourceclaims/binding", verb="{verb}" permission: {why}"#);
        errors
            .push(FieldError::forbidden(&status.child("allocation"), format!("changing status.allocation or status.reservedFor requires {needed}")));
    }
    // Deallocation removes the entries of all drivers.
    if new["allocation"].is_null() {
        return errors;
    }
    let mut verbs = vec![format!("arbitrary-node:{verb}")];
    if only_node(&new["allocation"]).is_some_and(|node| runs_on(request.user, node)) {
        verbs.insert(0, format!("associated-node:{verb}"));
    }
    for driver in changed_drivers(items(&new["devices"]), items(&old["devices"])) {
        let all_refused: Option<Vec<String>> = verbs.iter().map(|verb| refusal(verb, "driver", request.namespace(), driver)).collect();
        if let Some([why, ..]) = all_refused.as_deref() {
            let needed = format!(r#"resource="resourceclaims/driver", verb="[{}]" permission: {why}"#, verbs.join(" "));
            errors.push(FieldError::forbidden(&status.child("devices"), format!("changing status.devices requires {needed}")));
        }
    }
    errors
}

fn changed_drivers<'a>(new: &'a [Value], old: &'a [Value]) -> BTreeSet<&'a str> {
    let added = new.iter().filter(|device| !old.iter().any(|other| same(device, other)));
    let removed = old.iter().filter(|device| !new.iter().any(|other| same(device, other)));
    added.chain(removed).map(|device| device["driver"].as_str().unwrap_or_default()).collect()
}

/// The node of an allocation that selects exactly one, by name.
fn only_node(allocation: &Value) -> Option<&str> {
    let [term] = items(&allocation["nodeSelector"]["nodeSelectorTerms"]) else { return None };
    let [field] = items(&term["matchFields"]) else { return None };
    let [node] = items(&field["values"]) else { return None };
    node.as_str().filter(|_| field["key"] == "metadata.name" && field["operator"] == "In" && items(&term["matchExpressions"]).is_empty())
}

/// Equality in which a missing field, null and an empty list are alike: typed clients do not preserve the difference.
fn same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Object(left), Value::Object(right)) => {
            left.keys().chain(right.keys().filter(|key| !left.contains_key(*key))).all(|key| same(&a[key], &b[key]))
        }
        (Value::Array(_) | Value::Null, Value::Array(_) | Value::Null) => {
            items(a).len() == items(b).len() && items(a).iter().zip(items(b)).all(|(a, b)| same(a, b))
        }
        _ => a == b,
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::user::User;

    fn allow_local_gpu_driver(asked: &Attributes<'_>) -> Decision {
        let reason = String::new();
        if asked.verb == "associated-node:patch" && asked.name() == "gpu" { Decision::Allow { reason } } else { Decision::NoOpinion { reason } }
    }

    #[test]
    fn a_node_local_driver_changes_only_its_own_devices_on_its_own_node() {
        let term = json!({"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]});
        let old = json!({"allocation": {"nodeSelector": {"nodeSelectorTerms": [term]}}, "devices": [{"driver": "nic", "conditions": null}]});
        let added = json!([{"driver": "gpu"}, {"driver": "nic"}]);
        for (node, field, value, expected) in [
            ("a", "devices", added.clone(), ""),
            ("b", "devices", added, "status.devices"),
            ("a", "devices", json!([]), "status.devices"),
            ("a", "reservedFor", json!([{"name": "p"}]), "status.allocation"),
            ("a", "allocation", Value::Null, "status.allocation"),
        ] {
            let mut user = User::component("system:serviceaccount:drivers:gpu");
            user.extra.insert("authentication.kubernetes.io/node-name".into(), vec![node.into()]);
            let mut new = old.clone();
            new[field] = value;
            let errors = refusals(&Attributes::new(&user, "patch", Target::Path("")), &new, &old, &allow_local_gpu_driver);
            assert_eq!(errors.iter().map(|error| error.field.as_str()).collect::<String>(), expected, "{node} {new}");
        }
    }
}

//! Who may ask for devices that others use (`adminAccess`): claims in namespaces that an administrator has labelled.

use serde_json::Value;
use wheelhouse_access::Lookups as _;
use wheelhouse_meta::field::{ErrorList, FieldError, Path};

use super::Call;
use crate::security::SnapshotLookups;

/// On the namespace, with the value `true`.
const LABEL: &str = "resource.kubernetes.io/admin-access";

/// Complaints about a new claim, or a template of claims. The paths are a claim's in both, as upstream has it.
pub fn check(call: &Call<'_>, object: &Value) -> ErrorList {
    let mut errors = ErrorList::new();
    let resource = call.resource();
    let spec = match resource.info().plural {
        "resourceclaims" if resource.is("resource.k8s.io", "resourceclaims") => &object["spec"],
        "resourceclaimtemplates" if resource.is("resource.k8s.io", "resourceclaimtemplates") => &object["spec"]["spec"],
        _ => return errors,
    };
    let requests = spec["devices"]["requests"].as_array().map(Vec::as_slice).unwrap_or_default();
    let asks = |request: &&Value| request["exactly"]["adminAccess"] == true;
    if !requests.iter().any(|request| asks(&request)) || is_labelled(call) {
        return errors;
    }
    let spec = Path::new("spec");
    let devices = spec.child("devices");
    let path = devices.child("requests");
    for (at, _) in requests.iter().enumerate().filter(|(_, request)| asks(request)) {
        errors.push(forbidden(&path.index(at)));
    }
    errors
}

/// Checks an update of a claim whose allocation grants admin access for the first time.
pub fn check_allocation(call: &Call<'_>, new: &Value, old: &Value) -> Option<FieldError> {
    let granted = |claim: &Value| claim["status"]["allocation"]["devices"]["results"].as_array()?.iter().position(|r| r["adminAccess"] == true);
    let index = granted(new).filter(|_| call.resource().is("resource.k8s.io", "resourceclaims") && granted(old).is_none() && !is_labelled(call))?;
    Some(forbidden(&Path::new("status.allocation.devices.results").index(index)))
}

fn forbidden(parent: &Path<'_>) -> FieldError {
    let why = format!("admin access to devices requires the `{LABEL}: true` label on the containing namespace");
    FieldError::forbidden(&parent.child("adminAccess"), why)
}

fn is_labelled(call: &Call<'_>) -> bool {
    let namespace = SnapshotLookups(call.server.storage.local()).get("", "namespaces", "", call.namespace());
    namespace.is_some_and(|namespace| namespace["metadata"]["labels"][LABEL] == "true")
}

//! `spec.allowedAddresses` in a manifest, under the same rules as in the REST API.

use serde::Deserialize;
use serde_json::Value;
use wheelhouse_kinds::fleet::Cluster;

use super::Call;
use super::status::Failure;
use crate::clusters::allowed_addresses;
use crate::clusters::backups::deleted::addresses_of_namesake;
use crate::problem::Problem;

/// GitOps tools replace an object by deleting it, so an omitted list is the deleted cluster's.
pub(super) async fn add_to_new(call: &Call, name: &str, spec: &mut Value) -> Result<(), Problem> {
    let list = match list_in(spec) {
        Some(list) => list,
        None => addresses_of_namesake(&call.caller, name).await?,
    };
    allowed_addresses::check_first(&list)?;
    if !list.is_empty() {
        spec["allowedAddresses"] = list.into();
    }
    Ok(())
}

/// A write that omits the list keeps it, so only a list that is sent can be a change.
pub(super) async fn check_change(call: &Call, object: &Value, current: &Value) -> Result<(), Failure> {
    let Some(list) = list_in(&object["spec"]) else { return Ok(()) };
    let cluster = Cluster::deserialize(current).map_err(|error| Failure::new(500, format!("failed to read the stored cluster: {error}")))?;
    if list == cluster.allowed_addresses() {
        return Ok(());
    }
    // Flux recreates an object after a 422, and clients retry a 409.
    let refused = |problem: Problem| match problem.status.as_u16() {
        409 | 422 => Failure::new(403, problem.detail.replace("pass --force", "use `wheelhouse cluster allow --force`")),
        _ => Failure::from(problem),
    };
    allowed_addresses::check(&call.caller, cluster.name(), &list).map_err(refused)?;
    allowed_addresses::require_nodes_pass(&call.app, &call.caller, &cluster, &list).await.map_err(refused)
}

/// An entry that is not a string becomes an empty one, which is invalid.
fn list_in(spec: &Value) -> Option<Vec<String>> {
    Some(spec["allowedAddresses"].as_array()?.iter().map(|entry| entry.as_str().unwrap_or_default().to_owned()).collect())
}

//! The tenant API's side of the [service's level](wheelhouse_kinds::fleet::level). Every write of a cluster's fields passes [`require`].

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_base::release::Release;
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::level::{self, NAME, ServiceLevel};
use wheelhouse_schema::Minor;

use crate::problem::Problem;

/// Fails with 409 if the version or a setting among a cluster's `fields` needs a higher level.
pub(crate) async fn require(system: &Client, fields: &Value) -> Result<(), Problem> {
    let Some((what, needs)) = level::needed_by(fields) else { return Ok(()) };
    read(system, needs).await?.require(what, needs).map_err(|refusal| Problem::conflict(refusal.to_string()))
}

/// The level, as far as it decides about Kubernetes versions.
pub(crate) async fn for_minors(system: &Client) -> Result<ServiceLevel, Problem> {
    read(system, level::release_of(Minor::NEWEST)).await
}

/// Sends no request if every level allows `needs`.
async fn read(system: &Client, needs: Release) -> Result<ServiceLevel, Problem> {
    if needs <= Release::PREVIOUS {
        return Ok(ServiceLevel::OLDEST);
    }
    let stored = system.api("", "v1", "configmaps", SYSTEM_NAMESPACE).find::<ConfigMap>(NAME).await;
    Ok(ServiceLevel::of(stored.map_err(|error| Problem::from_client("level of the service", "", &error))?.as_ref()))
}

//! Protects clusters from Terraform providers that know only v1.36. They replace a cluster whose `version` differs from the configured one.

use axum::http::{HeaderMap, header};
use wheelhouse_kinds::fleet::Cluster;

use crate::problem::Problem;

/// Later providers append their version.
const USER_AGENT: &str = "terraform-provider-wheelhouse";

pub fn is_caller(headers: &HeaderMap) -> bool {
    headers.get(header::USER_AGENT).is_some_and(|agent| agent == USER_AGENT)
}

/// Such a provider cannot tell a replacement from a deletion that its user wants, so it may not delete a cluster that was upgraded.
pub fn check_deletion(cluster: &Cluster) -> Result<(), Problem> {
    if cluster.spec.upgrade.is_none() {
        return Ok(());
    }
    let (name, version) = (cluster.name(), &cluster.spec.version);
    Err(Problem::conflict(format!(
        "cluster {name:?} was upgraded and has {version}, which this Terraform provider answers by replacing it; update the provider"
    )))
}

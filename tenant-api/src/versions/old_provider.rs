//! Protects clusters from Terraform providers that know only v1.36. They replace a cluster whose `version` differs from the configured one.

use axum::http::{HeaderMap, header};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::cluster::upgrade::Minor;

use crate::problem::Problem;

/// Later providers append their version.
const USER_AGENT: &str = "terraform-provider-wheelhouse";

pub fn is_caller(headers: &HeaderMap) -> bool {
    headers.get(header::USER_AGENT).is_some_and(|agent| agent == USER_AGENT)
}

/// Such a provider cannot tell a replacement from a deletion that its user wants, so it may not delete a cluster that was upgraded.
pub fn check_deletion(cluster: &Cluster) -> Result<(), Problem> {
    // A recovery, `restore --lost` and an undelete clear the order and keep the version.
    if cluster.spec.upgrade.is_none() && cluster.minor() == Some(Minor::UNRECORDED) {
        return Ok(());
    }
    let (name, version) = (cluster.name(), &cluster.spec.version);
    Err(Problem::conflict(format!(
        "cluster {name:?} has {version}, and this Terraform provider replaces a cluster whose version has changed; update the provider"
    )))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::fleet::cluster::backup::DeletedCluster;

    use super::*;

    #[test]
    fn upgraded_cluster_stays_protected_after_its_order_is_cleared() {
        let spec = json!({"version": "v1.37", "upgrade": {"id": "a", "from": "v1.36", "to": "v1.37"}});
        let upgraded: Cluster = serde_json::from_value(json!({"spec": spec})).unwrap();
        let undeleted = DeletedCluster::of(&upgraded, Default::default()).undeleted("tenant-a", "shop");
        let mut recovered = upgraded.clone();
        recovered.order_recovery(&upgraded.cluster_id(), 0);
        assert!([upgraded, undeleted, recovered].iter().all(|cluster| check_deletion(cluster).is_err()));
    }

    #[test]
    fn cluster_without_an_order_can_be_deleted_only_at_1_36() {
        let may_delete = |version: &str| check_deletion(&serde_json::from_value(json!({"spec": {"version": version}})).unwrap()).is_ok();
        assert_eq!(["v1.35", "v1.36", "v1.37"].map(may_delete), [false, true, false]);
    }
}

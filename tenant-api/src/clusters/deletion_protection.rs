//! Deletion protection. The system control plane does not enforce it, so that operators can still delete; every path of a tenant checks here.

use wheelhouse_kinds::fleet::Cluster;

use crate::auth::Caller;
use crate::clusters;
use crate::problem::Problem;

/// Fails with 409 if the cluster is protected. Delete it at the version that was checked.
pub fn check_cluster(cluster: &Cluster) -> Result<(), Problem> {
    if !is_protected(cluster) {
        return Ok(());
    }
    Err(Problem::conflict(format!("cluster {:?} has deletion protection; turn it off before you delete the cluster", cluster.name())))
}

/// Fails with 409 if any of the account's clusters is protected.
pub async fn check_account(caller: &Caller) -> Result<(), Problem> {
    let clusters = clusters::stored(caller).await?;
    let names: Vec<String> = clusters.iter().filter(|cluster| is_protected(cluster)).map(|cluster| format!("{:?}", cluster.name())).collect();
    if names.is_empty() {
        return Ok(());
    }
    Err(Problem::conflict(format!(
        "the account has clusters with deletion protection ({}); turn it off before you delete the account",
        names.join(", ")
    )))
}

/// Protection cannot stop a deletion that has begun.
fn is_protected(cluster: &Cluster) -> bool {
    cluster.spec.deletion_protection && !cluster.is_deleting()
}

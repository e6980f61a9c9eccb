//! Asks the ledgers of an account's clusters for their credentials, or has them apply a revocation.

use std::time::Duration;

use futures::future::join_all;
use serde_json::{Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::IssuedCredentials;

use crate::auth::Caller;
use crate::auth::lineage::Creators;
use crate::cluster_access::{self, bundle};
use crate::clusters;
use crate::host_routes::{self, HOST_PREFIX};
use crate::problem::Problem;
use crate::state::App;

/// About 50,000 entries.
const MAX_BYTES: usize = 8 << 20;

/// Enough for an election, and below the time for which a cluster's leader leaves a revocation to this request.
const TIMEOUT: Duration = Duration::from_secs(8);

/// The working credentials of these creators. A cluster that cannot be read is a failure, and does not stop the others.
pub(super) async fn search(app: &App, caller: &Caller, creators: &Creators) -> Result<IssuedCredentials, Problem> {
    let (clusters, query) = (clusters::stored(caller).await?, &json!({"creators": creators, "revoke": false}));
    let searches = clusters.iter().filter(|cluster| !cluster.is_deleting()).map(|cluster| async move {
        let found = async { caller.check_address(cluster).map(|()| ask(app, cluster, query))?.await };
        found.await.unwrap_or_else(|problem| failure(format!("credentials may remain in cluster {}: {}", cluster.name(), problem.detail)))
    });
    Ok(joined(join_all(searches).await))
}

/// Has the running clusters apply the revocations up to `stamp`, and returns what has ended. The others do that before they serve again.
pub(super) async fn apply(app: &App, caller: &Caller, stamp: Timestamp) -> Result<IssuedCredentials, Problem> {
    let (clusters, query) = (clusters::stored(caller).await?, &json!({"creators": [], "revoke": false, "apply": stamp}));
    let running = clusters.iter().filter(|cluster| !cluster.is_deleting() && !cluster.spec.suspended);
    let passes = running.map(|cluster| async move {
        ask(app, cluster, query).await.unwrap_or_else(|Problem { detail, .. }| {
            failure(format!("cluster {} has not confirmed the revocation, and applies it by itself when it can: {detail}", cluster.name()))
        })
    });
    Ok(joined(join_all(passes).await))
}

async fn ask(app: &App, cluster: &Cluster, query: &Value) -> Result<IssuedCredentials, Problem> {
    let failed = |cause: String| Problem::unavailable(format!("failed to read its ledger: {cause}"));
    let (service, path) = (cluster_access::client(app, cluster, &bundle(app, cluster).await?)?, format!("{HOST_PREFIX}credentials"));
    let call = tokio::time::timeout(TIMEOUT, host_routes::call(&service, &path, Some(query.to_string().into()), MAX_BYTES));
    let (status, body) = call.await.map_err(|_| Problem::unavailable("it does not respond"))?.map_err(failed)?;
    if !status.is_success() {
        return Err(failed(host_routes::message(&body).unwrap_or_else(|| status.to_string())));
    }
    let mut found: IssuedCredentials = serde_json::from_slice(&body).map_err(|error| failed(error.to_string()))?;
    for credential in [&mut found.items, &mut found.revoked, &mut found.kept, &mut found.unattributed].into_iter().flatten() {
        cluster.name().clone_into(&mut credential.cluster);
    }
    found.failures.iter_mut().for_each(|failure| *failure = format!("cluster {}: {failure}", cluster.name()));
    Ok(found)
}

fn failure(sentence: String) -> IssuedCredentials {
    IssuedCredentials { failures: vec![sentence], ..IssuedCredentials::default() }
}

fn joined(parts: Vec<IssuedCredentials>) -> IssuedCredentials {
    let mut all = IssuedCredentials::default();
    parts.into_iter().for_each(|part| all.extend(part));
    all
}

//! Asks a cluster's ledger for the credentials that were created inside it, and removes the objects
//! of those that it has revoked.

use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials};

use crate::auth::lineage::Creators;
use crate::host_routes::{self, HOST_PREFIX};
use crate::problem::Problem;

/// About 50,000 entries.
const MAX_BYTES: usize = 8 << 20;

/// `service` acts as this service. After a revocation, `items` has what [`remove`] must remove.
pub(crate) async fn search(service: &Client, cluster: &str, creators: &Creators, revoke: bool) -> Result<IssuedCredentials, Problem> {
    let failed = |cause: String| Problem::unavailable(format!("failed to read its ledger: {cause}"));
    let query = json!({"creators": creators, "revoke": revoke}).to_string();
    let (status, body) = host_routes::call(service, &format!("{HOST_PREFIX}credentials"), Some(query.into()), MAX_BYTES).await.map_err(failed)?;
    if !status.is_success() {
        return Err(failed(host_routes::message(&body).unwrap_or_else(|| status.to_string())));
    }
    let mut found: IssuedCredentials = serde_json::from_slice(&body).map_err(|error| failed(error.to_string()))?;
    for credential in [&mut found.items, &mut found.revoked, &mut found.kept, &mut found.unattributed].into_iter().flatten() {
        cluster.clone_into(&mut credential.cluster);
    }
    Ok(found)
}

/// Deletes a token Secret, or takes the anonymous subjects out of a binding.
pub(crate) async fn remove(client: &Client, credential: &IssuedCredential) -> Result<(), ClientError> {
    let (first, rest) = credential.id.split_once('/').unwrap_or_default();
    if credential.kind == "token Secret" {
        return client.api("", "v1", "secrets", first).delete(rest, &DeleteOptions::default()).await.map(drop);
    }
    let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
    let bindings = client.api("rbac.authorization.k8s.io", "v1", first, namespace);
    let binding: Value = bindings.get(name).await?;
    let mut subjects = binding["subjects"].as_array().cloned().unwrap_or_default();
    subjects.retain(|subject| !matches!(subject["name"].as_str(), Some("system:anonymous" | "system:unauthenticated")));
    let patch = json!({"metadata": {"resourceVersion": binding["metadata"]["resourceVersion"]}, "subjects": subjects});
    bindings.patch::<Value>(name, "", PatchKind::Merge, "", &patch).await.map(drop)
}

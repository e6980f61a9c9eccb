//! Removes the objects of revoked credentials through the API, so that watches, webhooks and the audit log see it.

use std::sync::Arc;

use serde_json::{Value, json};
use wheelhouse_access::authn::credential;
use wheelhouse_apiserver::{ApiServer, InProcess};
use wheelhouse_client::{Client, ClientError, Identity, PatchKind};
use wheelhouse_kinds::core::secret::bootstrap_token;
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials};

/// Moves each of `items` to `revoked` once its object is removed. The others stay, with a failure.
pub(super) async fn remove_items(server: Arc<ApiServer>, found: &mut IssuedCredentials) {
    let client = Client::new(Arc::new(InProcess(server))).identity(Identity::loopback()).user_agent("wheelhouse-revocation");
    for credential in std::mem::take(&mut found.items) {
        match remove(&client, &credential).await {
            Err(error) if !error.is_not_found() => {
                found.failures.push(format!("{credential} is not removed: {error}"));
                found.items.push(credential);
            }
            _ => found.revoked.push(credential),
        }
    }
}

/// Deletes a Secret, or takes the anonymous subjects out of a binding.
async fn remove(client: &Client, credential: &IssuedCredential) -> Result<(), ClientError> {
    let (first, rest) = credential.id.split_once('/').unwrap_or_default();
    let (namespace, name) = match credential.kind.as_str() {
        "kubeconfig" => ("kube-system", format!("{}{}", credential::SECRET_PREFIX, credential.id)),
        "node token" => ("kube-system", format!("{}{}", bootstrap_token::NAME_PREFIX, credential.id)),
        "token Secret" => (first, rest.to_owned()),
        _ => return remove_anonymous(client, first, rest).await,
    };
    client.api("", "v1", "secrets", namespace).delete(&name, &DeleteOptions::default()).await.map(drop)
}

async fn remove_anonymous(client: &Client, plural: &str, path: &str) -> Result<(), ClientError> {
    let (namespace, name) = path.split_once('/').unwrap_or(("", path));
    let bindings = client.api("rbac.authorization.k8s.io", "v1", plural, namespace);
    let binding: Value = bindings.get(name).await?;
    let mut subjects = binding["subjects"].as_array().cloned().unwrap_or_default();
    subjects.retain(|subject| !matches!(subject["name"].as_str(), Some("system:anonymous" | "system:unauthenticated")));
    let patch = json!({"metadata": {"resourceVersion": binding["metadata"]["resourceVersion"]}, "subjects": subjects});
    bindings.patch::<Value>(name, "", PatchKind::Merge, "", &patch).await.map(drop)
}

//! Reads and changes the [record of who may use which node provider](wheelhouse_tenant_types::provider_grants).

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};
use wheelhouse_client::{Api, Client, ClientError, ListOptions};
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, Tenant, VERSION};
use wheelhouse_tenant_types::provider_grants::{Grants, NAME};

use crate::state::App;

/// Writes are rare, so a few attempts outlast every conflict.
const MAX_ATTEMPTS: usize = 5;

/// The stored grants.
pub async fn read(system: &Client) -> Result<Grants, ClientError> {
    Ok(Grants::of(config_maps(system).find::<ConfigMap>(NAME).await?.as_ref()))
}

/// Applies `edit` to the stored grants, and returns the result. Fails with 404 until the system cluster's leader has created the record.
pub async fn change(system: &Client, edit: impl Fn(&mut Grants)) -> Result<Grants, ClientError> {
    let mut attempt = 1;
    loop {
        let stored: ConfigMap = config_maps(system).get(NAME).await?;
        let mut grants = Grants::of(Some(&stored));
        edit(&mut grants);
        let mut record = grants.record();
        record["metadata"]["resourceVersion"] = json!(stored.metadata.resource_version);
        match config_maps(system).update::<Value>(NAME, "", &record).await {
            Err(error) if error.is_conflict() && attempt < MAX_ATTEMPTS => attempt += 1,
            result => return result.map(|_| grants),
        }
    }
}

/// Grants all providers to the oldest account, unless one was the first before. Returns the grants.
pub async fn trust_first_account(system: &Client) -> Result<Grants, ClientError> {
    let grants = read(system).await?;
    if grants.first_account.is_some() {
        return Ok(grants);
    }
    let tenants: Vec<Tenant> = system.api(GROUP, VERSION, "tenants", "").items(&ListOptions::default()).await?;
    let created = |tenant: &&Tenant| tenant.metadata.creation_timestamp.as_ref().map(|at| at.0);
    let Some(first) = tenants.iter().filter(|tenant| !tenant.is_deleting()).min_by_key(created) else { return Ok(grants) };
    change(system, |grants| grants.trust_as_first(first.name())).await
}

/// The grants, once `--trust-first-account` has taken effect.
pub(crate) async fn current(app: &App) -> Result<Grants, ClientError> {
    if app.trusts_first_account { trust_first_account(&app.system).await } else { read(&app.system).await }
}

/// Records the first account before a second can sign up, because creation times have only whole seconds.
pub(crate) async fn note_sign_up(app: &App) {
    if app.trusts_first_account
        && let Err(error) = trust_first_account(&app.system).await
    {
        tracing::warn!(%error, "failed to record the first account; retrying when a provider is needed");
    }
}

fn config_maps(system: &Client) -> Api<'_> {
    system.api("", "v1", "configmaps", SYSTEM_NAMESPACE)
}

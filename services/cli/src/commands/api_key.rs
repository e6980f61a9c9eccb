//! `wheelhouse api-key …`

use serde_json::json;
use wheelhouse_tenant_client::Reply;
use wheelhouse_tenant_types::{self as types, ApiKeyRequest, KeyChoice, Revocation, Scope};

use super::member::report_revocation;
use crate::api;
use crate::args::{ApiKey, Connection, Output};
use crate::error::CliError;
use crate::output::{self, since};

const COLUMNS: [output::Column<Reply<types::ApiKey>>; 7] = [
    ("ID", |k| k.id.clone()),
    ("DESCRIPTION", |k| k.description.clone()),
    ("AGE", |k| since(k.created_at.as_deref())),
    ("ROLE", |k| k.role.clone().unwrap_or_default()),
    ("CLUSTERS", |k| k.clusters.join(",")),
    ("USER", |k| k.user.clone().unwrap_or_default()),
    ("EXPIRES", |k| k.expires_at.clone().unwrap_or_default()),
];

const WIDE: [output::Column<Reply<types::ApiKey>>; 2] =
    [("CREATED BY", |k| k.created_by.clone().unwrap_or_default()), ("LAST USED", |k| since(k.last_used_at.as_deref()))];

fn max_cluster_ttl(key: &Reply<types::ApiKey>) -> String {
    key.max_cluster_ttl_seconds.map(|seconds| super::expiry::text(std::time::Duration::from_secs(seconds))).unwrap_or_default()
}

pub async fn run(connection: &Connection, output: Output, command: ApiKey) -> Result<(), CliError> {
    let api = api::connect(connection)?;
    match command {
        ApiKey::Create { description, role, clusters, ttl, max_cluster_ttl } => {
            let clusters = (!clusters.is_empty()).then_some(clusters);
            let [ttl_seconds, max_cluster_ttl_seconds] = [ttl, max_cluster_ttl].map(|ttl| ttl.map(|ttl| ttl.as_secs()));
            let request = ApiKeyRequest { description, scope: Scope::Account, role, clusters, ttl_seconds, max_cluster_ttl_seconds };
            let key = api.create_api_key(&request).await?;
            output::credential(output, &key, &key.text);
            if let Some(expires) = key.key.expires_at.as_ref().filter(|_| ttl.is_none() && output.is_table()) {
                output::hint(&format!("The key expires at {expires}, the latest that your own key and the account allow."));
            }
        }
        ApiKey::List => {
            let keys = api.api_keys().await?;
            let mut columns = output.columns(&COLUMNS, &WIDE);
            if keys.iter().any(|key| !max_cluster_ttl(key).is_empty()) {
                columns.push(("MAX CLUSTER TTL", max_cluster_ttl));
            }
            output::list_shortened(output, &keys, &columns, "DESCRIPTION", "There are no API keys.");
        }
        ApiKey::Revoke { id, user, keys, keep_credentials } => {
            let keys = keys.map(|choice| if choice == "keep" { KeyChoice::Keep } else { KeyChoice::Revoke });
            let options = Revocation { keys, keep_credentials };
            if let Some(user) = user {
                let found = api.revoke_logins(&user, &options).await?;
                output::result(output, &json!({"name": user, "state": "Revoked", "credentials": found}), &format!("All logins of {user} revoked."));
                report_revocation(&found, |ended| ended.kind == "login");
                output::hint("A member can log in again; `wheelhouse member remove` takes the role.");
                return Ok(());
            }
            let id = id.unwrap_or_default();
            let found = api.revoke_api_key_with(&id, &options).await?;
            output::result(output, &json!({"id": id, "state": "Revoked", "credentials": found}), &format!("API key {id} revoked."));
            report_revocation(&found, |ended| ended.id == id);
            if types::parse::api_key(&wheelhouse_tenant_client::resolve(&connection.into())?.api_key).is_ok_and(|key| key.id == id) {
                output::hint("You were logged in with this key. Run `wheelhouse login` with one of the account's other keys.");
            }
        }
    }
    Ok(())
}

//! Finds, shows and deletes an account's `ApiKey` objects. Only the account's settings revoke a key's cluster tokens; see `credentials::revocation`.

use wheelhouse_client::{Api, ListOptions};
use wheelhouse_kinds::fleet::ApiKey;
use wheelhouse_kinds::fleet::account_settings::AccountSettingsSpec;
use wheelhouse_kinds::fleet::annotations::MAX_CLUSTER_TTL;
use wheelhouse_kinds::fleet::api_key::KUBERNETES_SCOPE;
use wheelhouse_kinds::plan::DeleteOptions;
use wheelhouse_tenant_types::{ApiKey as PublicKey, Scope};

use crate::auth::Caller;
use crate::pages::MAX_LIMIT;
use crate::problem::Problem;

/// All keys that `options` selects. An error names them as `what`.
pub async fn select(keys: &Api<'_>, what: &str, options: ListOptions) -> Result<Vec<ApiKey>, Problem> {
    keys.items(&ListOptions { limit: MAX_LIMIT, ..options }).await.map_err(|error| Problem::from_client(what, "", &error))
}

/// What the account is shown of a key.
pub fn public(key: &ApiKey) -> PublicKey {
    // A login has no grant of its own.
    let grant = key.grants(&AccountSettingsSpec::default()).0.pop();
    let text = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
    PublicKey {
        scope: if key.scope() == Some(KUBERNETES_SCOPE) { Scope::Kubernetes } else { Scope::Account },
        id: key.name().to_owned(),
        description: key.spec.description.clone(),
        created_at: key.metadata.creation_timestamp.as_ref().map(|at| at.0.to_string()),
        role: grant.as_ref().map(|grant| grant.role.to_string()),
        clusters: grant.map(|grant| grant.clusters).unwrap_or_default(),
        user: text(&key.spec.user),
        groups: key.spec.groups.clone(),
        created_by: text(&key.spec.created_by),
        expires_at: key.spec.expires_at.as_ref().map(|at| at.0.to_string()),
        last_used_at: key.spec.last_used_at.as_ref().map(|at| at.0.to_string()),
        max_cluster_ttl_seconds: MAX_CLUSTER_TTL.get(&key.metadata),
    }
}

/// The logins of one user. An empty name selects the keys that are not logins.
pub async fn of_user(keys: &Api<'_>, user: &str) -> Result<Vec<ApiKey>, Problem> {
    select(keys, "login", ListOptions { field_selector: format!("spec.user={}", selector_value(user)), ..ListOptions::default() }).await
}

/// A provider chooses the name, and it may contain the characters that separate a selector's terms.
fn selector_value(text: &str) -> String {
    text.replace('\\', r"\\").replace(',', r"\,").replace('=', r"\=")
}

pub async fn delete(caller: &Caller, id: &str) -> Result<(), Problem> {
    match caller.api_keys().delete(id, &DeleteOptions::default()).await {
        Err(error) if !error.is_not_found() => Err(Problem::from_client("API key", id, &error)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_value_of_a_selector() {
        assert_eq!(selector_value(r"ldap:cn=ann,ou=a\b"), r"ldap:cn\=ann\,ou\=a\\b");
    }
}

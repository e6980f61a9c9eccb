//! Finds and deletes an account's `ApiKey` objects. Only the account's settings revoke a key's cluster tokens; see `api_keys`.

use wheelhouse_client::{Api, ListOptions};
use wheelhouse_kinds::fleet::ApiKey;
use wheelhouse_kinds::plan::DeleteOptions;

use crate::auth::Caller;
use crate::pages::MAX_LIMIT;
use crate::problem::Problem;

/// All keys that `options` selects. An error names them as `what`.
pub async fn select(keys: &Api<'_>, what: &str, options: ListOptions) -> Result<Vec<ApiKey>, Problem> {
    keys.items(&ListOptions { limit: MAX_LIMIT, ..options }).await.map_err(|error| Problem::from_client(what, "", &error))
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

//! Logins: API keys that expire, and hold a user and groups instead of a role. The role is looked up at each request.

use std::time::Duration;

use axum::http::StatusCode;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Api, ListOptions};
use wheelhouse_kinds::fleet::api_key::{MAX_LOGINS, MAX_LOGINS_PER_USER};
use wheelhouse_kinds::fleet::{self, ApiKey};
use wheelhouse_kinds::time::api_time;

use crate::accounts::account_settings;
use crate::api_keys::object;
use crate::auth::{NewKey, impersonate};
use crate::draw::Draw;
use crate::pages::MAX_LIMIT;
use crate::problem::Problem;
use crate::state::App;

const WHAT: &str = "login";

/// A refusal travels in a URL. A trial login shows all groups.
const NAMED_GROUPS: usize = 10;

/// Somebody whom a provider has vouched for. The names have the provider's prefix.
pub struct Login {
    pub user: String,
    pub groups: Vec<String>,
    /// `maxCredentialDays` may shorten it.
    pub lifetime: Duration,
    pub description: String,
}

/// A stored login.
pub struct MadeLogin {
    pub key: NewKey,
    pub expires_at: Timestamp,
}

/// Stores a login. Fails with 403 unless the user or one of the groups is a member, and with 409 if the key that `draw` gives exists or was
/// just revoked.
pub async fn create(app: &App, account: &str, login: &Login, draw: &mut Draw) -> Result<MadeLogin, Problem> {
    let settings = account_settings::read(app, account).await?.spec;
    if settings.grants_of(&login.user, &login.groups).is_empty() {
        let (user, groups) = (&login.user, listed(&login.groups));
        let detail = format!("{user:?} is not a member of this account (groups: {groups}); ask an owner to add you with `wheelhouse member add`");
        return Err(Problem::new(StatusCode::FORBIDDEN, "not-a-member", "You are not a member", detail));
    }
    let key = NewKey::with_role(account, draw);
    if settings.is_revoked(&key.id) {
        return Err(Problem::conflict("this login was revoked; log in again"));
    }
    let client = impersonate(app.system.clone(), account)?;
    let keys = client.api(fleet::GROUP, fleet::VERSION, "apikeys", &fleet::tenant_namespace(account));
    // One at a time, so that concurrent logins exceed a limit by at most one for each process.
    let _turn = app.login_writers.limited_to(account, 1).acquire_owned().await;
    check_limits(&keys, &login.user).await?;
    let lifetime = settings.max_credential_lifetime().map_or(login.lifetime, |most| most.min(login.lifetime));
    let expires_at = Timestamp::from_secs(app.clock.now().plus(lifetime).as_secs());
    let mut stored = object(account, &key, &login.description);
    stored.spec.user.clone_from(&login.user);
    stored.spec.groups.clone_from(&login.groups);
    stored.spec.expires_at = Some(api_time(expires_at));
    keys.create::<Value>(&stored).await.map_err(|error| Problem::from_client(WHAT, &key.id, &error))?;
    Ok(MadeLogin { key, expires_at })
}

fn listed(groups: &[String]) -> String {
    match groups.len() {
        0 => "none".to_owned(),
        1..=NAMED_GROUPS => groups.join(", "),
        count => format!("{} and {} more", groups[..NAMED_GROUPS].join(", "), count - NAMED_GROUPS),
    }
}

/// The logins of one user.
pub(crate) async fn of_user(keys: &Api<'_>, user: &str) -> Result<Vec<ApiKey>, Problem> {
    select(keys, format!("spec.user={}", selector_value(user))).await
}

async fn select(keys: &Api<'_>, field_selector: String) -> Result<Vec<ApiKey>, Problem> {
    let options = ListOptions { field_selector, limit: MAX_LIMIT, ..ListOptions::default() };
    keys.items(&options).await.map_err(|error| Problem::from_client(WHAT, "", &error))
}

/// A provider chooses the name, and it may contain the characters that separate a selector's terms.
fn selector_value(text: &str) -> String {
    text.replace('\\', r"\\").replace(',', r"\,").replace('=', r"\=")
}

async fn check_limits(keys: &Api<'_>, user: &str) -> Result<(), Problem> {
    let refusal = |whose: &str, most: usize| {
        Problem::too_many(format!("{whose} has {most} logins; wait until some expire, or use `wheelhouse api-key revoke --user NAME`"), 60)
    };
    if of_user(keys, user).await?.len() >= MAX_LOGINS_PER_USER {
        return Err(refusal(&format!("{user:?}"), MAX_LOGINS_PER_USER));
    }
    // Counting all keys takes one read, and shows for nearly every account that the logins need no counting.
    let first = ListOptions { limit: 1, ..ListOptions::default() };
    let first: Value = keys.list(&first).await.map_err(|error| Problem::from_client(WHAT, "", &error))?;
    let all = first["metadata"]["remainingItemCount"].as_u64().unwrap_or_default() as usize + 1;
    if all >= MAX_LOGINS && all.saturating_sub(select(keys, "spec.user=".into()).await?.len()) >= MAX_LOGINS {
        return Err(refusal("the account", MAX_LOGINS));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_user_may_have_a_login_for_each_job_of_githubs_largest_matrix() {
        const { assert!(MAX_LOGINS_PER_USER >= 256) };
    }

    #[test]
    fn a_name_stays_one_value_of_a_selector() {
        assert_eq!(selector_value(r"ldap:cn=ann,ou=a\b"), r"ldap:cn\=ann\,ou\=a\\b");
    }
}

//! Logins: API keys that expire, and hold a user and groups instead of a role. The role is looked up at each request.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_client::{Api, ListOptions};
use wheelhouse_kinds::fleet;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, MAX_REVOKED};
use wheelhouse_kinds::fleet::api_key::{MAX_LOGINS, MAX_LOGINS_PER_USER};
use wheelhouse_kinds::time::api_time;
use wheelhouse_tenant_types::{Grant, Identity, Revocation};

use super::revocation::{self, Subject};
use crate::accounts::account_settings;
use crate::accounts::stored_keys::{self, of_user};
use crate::api_keys::object;
use crate::auth::{Caller, NewKey, impersonate, settings_of};
use crate::credentials::time_text;
use crate::draw::Draw;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

const WHAT: &str = "login";

/// A refusal travels in a URL. A trial login shows all groups.
const NAMED_GROUPS: usize = 10;

/// Beyond this many revoked keys, a logout is not recorded. Any member can log in and out, and must not fill the list for the owners.
const MAX_REVOKED_FOR_LOGOUT: usize = MAX_REVOKED / 10;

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
    let settings = settings_of(app, account).await?.spec;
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
    if all >= MAX_LOGINS && all.saturating_sub(of_user(keys, "").await?.len()) >= MAX_LOGINS {
        return Err(refusal("the account", MAX_LOGINS));
    }
    Ok(())
}

/// Stores a login in the account's turn.
pub(crate) async fn log_in(app: &App, account: &str, login: &Login, draw: &mut Draw) -> Result<MadeLogin, Problem> {
    let made = app.oidc.in_turn(account, create(app, account, login, draw)).await.inspect_err(record::refused)?;
    record::logged_in(account, &login.user, &login.groups, &made.key.id);
    tracing::info!(account, user = %login.user, key = %made.key.id, purpose = %login.description, "created a login");
    Ok(made)
}

/// Revokes the caller's own key. A login that logs out ends nothing that it has created.
pub(crate) async fn end(app: &App, caller: &Caller) -> Result<(), Problem> {
    let id = &caller.key().id;
    if !caller.stored_key().is_login() {
        return revocation::revoke(app, caller, Subject::Key(id), &Revocation::default()).await.map(drop);
    }
    let revoke = |settings: &mut AccountSettingsSpec| {
        if settings.revoked.len() < MAX_REVOKED_FOR_LOGOUT {
            settings.revoke(id, app.clock.now());
        }
        Ok(())
    };
    match account_settings::update(app, caller, revoke).await {
        // A login ends even if the account may not write its settings now.
        Err(problem) if problem.status != StatusCode::TOO_MANY_REQUESTS => return Err(problem),
        _ => record::difference("keys", &[id], &Value::Null),
    }
    stored_keys::delete(caller, id).await
}

/// `GET /v1/whoami`
pub(crate) async fn whoami(caller: Caller) -> Json<Identity> {
    Json(Identity {
        account: caller.id().to_owned(),
        key_id: caller.key().id.clone(),
        user: caller.user().to_owned(),
        groups: caller.stored_key().spec.groups.clone(),
        grants: caller.grants().0.iter().map(Grant::of).collect(),
        expires_at: caller.stored_key().expires_at().map(time_text),
    })
}

/// `DELETE /v1/whoami`
pub(crate) async fn log_out(State(app): State<App>, caller: Caller) -> Result<StatusCode, Problem> {
    end(&app, &caller).await.map(|()| StatusCode::NO_CONTENT)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_user_may_have_a_login_for_each_job_of_githubs_largest_matrix() {
        const { assert!(MAX_LOGINS_PER_USER >= 256) };
    }
}

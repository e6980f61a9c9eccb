//! The last-owner rule: a change of an account's settings must leave an owner who can get in.
//!
//! That is a key of an owner that never expires, or a member who is logged in as an owner. A member who has not logged in does not count,
//! because the name may be misspelt. Revocations are recorded in the settings too, so the check and the change are one conditional write.

use axum::http::StatusCode;
use wheelhouse_base::Timestamp;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, Member};
use wheelhouse_kinds::fleet::api_key::{ROLE_SCOPE, SCOPE_LABEL};
use wheelhouse_kinds::fleet::{ApiKey, Role};

use super::stored_keys;
use crate::auth::Caller;
use crate::problem::Problem;

/// Fails with 409 if `after` removes or shuts out an owner, or revokes an owner's lasting key, and no way in remains.
pub(crate) async fn check(caller: &Caller, before: &AccountSettingsSpec, after: &AccountSettingsSpec, now: Timestamp) -> Result<(), Problem> {
    let removes_owner = before.members.iter().any(|member| is_owner(member) && !after.members.contains(member));
    let loses_login = |member: &Member| has_browser_login(before, member.name()) && !has_browser_login(after, member.name());
    let shuts_out = after.members.iter().any(|member| is_owner(member) && (loses_login(member) || is_renamed(member, before, after)));
    let problem = |error| Problem::from_client("API key", "", &error);
    let revoked: Vec<_> = after.revoked.iter().filter(|revoked| !before.is_revoked(&revoked.key)).take(2).collect();
    let candidates: Vec<ApiKey> = match revoked.as_slice() {
        [] => Vec::new(),
        [one] => caller.api_keys().find::<ApiKey>(&one.key).await.map_err(problem)?.into_iter().collect(),
        // The keys without a user, because logins never last.
        _ => stored_keys::of_user(&caller.api_keys(), "").await?,
    };
    let revokes_lasting = candidates.iter().any(|key| key.expires_at().is_none() && after.is_revoked(key.name()) && opens_account(key, before, now));
    if !removes_owner && !shuts_out && !revokes_lasting {
        return Ok(());
    }
    let mut proven = after.clone();
    proven.members.retain(|member| !is_renamed(member, before, after));
    // Most accounts have a whk_ key, so the logins are rarely read.
    for label_selector in [format!("!{SCOPE_LABEL}"), format!("{SCOPE_LABEL}={ROLE_SCOPE}")] {
        let keys = stored_keys::select(&caller.api_keys(), "API key", ListOptions { label_selector, ..ListOptions::default() }).await?;
        if keys.iter().any(|key| opens_account(key, &proven, now)) {
            return Ok(());
        }
    }
    if shuts_out {
        let detail = "this change of the provider would lock out the account's owners; first create an owner's API key that does not expire";
        return Err(Problem::new(StatusCode::CONFLICT, "last-owner", "This is the last owner", detail));
    }
    if !removes_owner {
        let detail = "cannot revoke the account's last API key that is an owner's and does not expire; create another one first with \
                      `wheelhouse api-key create`, after `wheelhouse account settings --max-credential-days 0` if that limit is set, \
                      or log in as an owner";
        return Err(Problem::new(StatusCode::CONFLICT, "last-api-key", "This is the last API key", detail));
    }
    let detail = "cannot remove the account's last owner; first let another owner log in, or create an owner's API key that does not expire";
    Err(Problem::new(StatusCode::CONFLICT, "last-owner", "This is the last owner", detail))
}

fn is_owner(member: &Member) -> bool {
    member.grant.role == Role::Owner && member.grant.is_account_wide()
}

/// `name` is a user or a group, with its provider's prefix.
fn has_browser_login(settings: &AccountSettingsSpec, name: &str) -> bool {
    name.split(':').next().and_then(|provider| settings.provider(provider)).is_some_and(|provider| provider.login.is_some())
}

/// Whether the member's name comes from another claim now, so that earlier logins prove nothing.
fn is_renamed(member: &Member, before: &AccountSettingsSpec, after: &AccountSettingsSpec) -> bool {
    let source = |settings: &AccountSettingsSpec| {
        let mappings = &settings.provider(member.provider())?.claim_mappings;
        let mapping = if member.user.is_empty() { &mappings.groups } else { &mappings.username };
        Some((mapping.claim.clone(), mapping.expression.clone()))
    };
    source(before) != source(after)
}

/// Whether the key shows that an owner can get in, now and later.
fn opens_account(key: &ApiKey, settings: &AccountSettingsSpec, now: Timestamp) -> bool {
    let lasts = if key.is_login() { !key.is_expired(now) } else { key.expires_at().is_none() };
    // Only the description, which the service writes, says how a login was made.
    let needs_browser = key.is_login() && ["CLI login", "Console login"].iter().any(|words| key.spec.description.contains(words));
    lasts && (!needs_browser || has_browser_login(settings, &key.spec.user)) && key.grants(settings).on_account() == Some(Role::Owner)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_lasting_key_or_a_current_login_of_an_owner_opens_the_account() {
        let settings = json!({
            "members": [{"user": "acme:ann", "role": "owner", "clusters": ["*"]}, {"user": "acme:bob", "role": "owner", "clusters": ["pr-*"]}],
            "revoked": [{"key": "revoked", "at": "1970-01-01T00:00:50Z"}],
        });
        let settings: AccountSettingsSpec = serde_json::from_value(settings).unwrap();
        let opens = |name: &str, scope: Option<&str>, spec: Value| {
            let labels = scope.map(|scope| json!({SCOPE_LABEL: scope}));
            let key = serde_json::from_value(json!({"metadata": {"name": name, "labels": labels}, "spec": spec})).unwrap();
            opens_account(&key, &settings, Timestamp::from_secs(60))
        };
        let (role, later, earlier) = (Some(ROLE_SCOPE), "1970-01-01T00:02:00Z", "1970-01-01T00:00:30Z");
        assert!(opens("k", None, json!({})) && opens("k", role, json!({"role": "owner", "clusters": ["*"]})));
        assert!(opens("k", role, json!({"user": "acme:ann", "expiresAt": later})));
        assert!(!opens("revoked", None, json!({})) && !opens("k", Some("kubernetes"), json!({})));
        assert!(!opens("k", role, json!({"role": "owner", "clusters": ["*"], "expiresAt": later})));
        assert!(!opens("k", role, json!({"user": "acme:ann", "expiresAt": earlier})));
        assert!(!opens("k", role, json!({"user": "acme:bob", "expiresAt": later})));
    }
}

//! Members, and the account's settings: its limit on the life of credentials, and its clusters' default time to live.

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, MAX_MEMBERS, Member as Stored};
use wheelhouse_kinds::fleet::annotations::DEFAULT_CLUSTER_TTL;
use wheelhouse_tenant_types::{Items, Member, MemberRequest, Settings, SettingsPatch};

use crate::accounts::remaining_access::Access;
use crate::accounts::{account_settings, stored_keys};
use crate::auth::{Caller, settings_of};
use crate::pages::{Page, Sent};
use crate::problem::Problem;
use crate::state::App;
use crate::time_to_live;

/// Adds a member. Adding the same one again changes nothing. The logins that ended with an earlier role do not return.
pub async fn add(app: &App, caller: &Caller, request: MemberRequest) -> Result<Member, Problem> {
    let member = request.into_member();
    let logins = if member.user.is_empty() {
        stored_keys::select(&caller.api_keys(), "login", ListOptions::default()).await?
    } else {
        stored_keys::of_user(&caller.api_keys(), &member.user).await?
    };
    let change = |settings: &mut AccountSettingsSpec| {
        let ended: Vec<_> = logins.iter().filter(|key| key.is_login() && key.grants(settings).is_empty()).collect();
        insert(settings, &member)?;
        for login in ended {
            if !login.grants(settings).is_empty() {
                settings.revoke(login.name(), app.clock.now());
            }
        }
        Ok(())
    };
    account_settings::update(app, caller, change).await?;
    Ok(Member::of(&member))
}

fn insert(settings: &mut AccountSettingsSpec, member: &Stored) -> Result<(), Problem> {
    Problem::unless_empty(&member.validate(settings))?;
    let id = member.id();
    if settings.members.iter().any(|other| other.id() == id) {
        return Ok(());
    }
    if settings.members.len() >= MAX_MEMBERS {
        return Err(Problem::conflict(format!("the account has {MAX_MEMBERS} members; give roles to groups instead of users")));
    }
    settings.members.push(Stored { added_after: settings.ended.last().map(|ended| ended.at), ..member.clone() });
    Ok(())
}

/// What `question` says about the account's present members and logins.
pub async fn remaining(app: &App, caller: &Caller, question: impl FnOnce(&Access<'_>) -> Vec<String>) -> Result<Vec<String>, Problem> {
    let members: Vec<Member> = settings_of(app, caller.id()).await?.spec.members.iter().map(Member::of).collect();
    let keys = stored_keys::select(&caller.api_keys(), "login", ListOptions::default()).await?;
    let keys: Vec<_> = keys.iter().map(stored_keys::public).collect();
    Ok(question(&Access { members: members.iter().collect(), keys: keys.iter().collect() }))
}

/// Makes all of the changes, or none. 0 removes a limit or a default.
pub async fn change_settings(app: &App, caller: &Caller, patch: &SettingsPatch) -> Result<(), Problem> {
    let ttl = patch.default_cluster_ttl_seconds.map(|seconds| Some(seconds).filter(|seconds| *seconds > 0));
    if let Some(seconds) = ttl.flatten() {
        time_to_live::allowed(caller, "defaultClusterTTLSeconds", seconds)?;
    }
    let change = |settings: &mut fleet::AccountSettings| {
        if let Some(days) = patch.max_credential_days {
            settings.spec.max_credential_days = Some(days).filter(|days| *days > 0);
        }
        ttl.into_iter().for_each(|seconds| DEFAULT_CLUSTER_TTL.set(&mut settings.metadata, seconds.as_ref()));
        Ok(())
    };
    account_settings::update_object(app, caller, change).await
}

/// `POST /v1/members`
pub async fn create(State(app): State<App>, caller: Caller, sent: Sent<MemberRequest>) -> Result<(StatusCode, Json<Member>), Problem> {
    Ok((StatusCode::CREATED, Json(add(&app, &caller, sent.read()?).await?)))
}

/// `GET /v1/members`
pub async fn list(State(app): State<App>, caller: Caller, Query(query): Query<Page>) -> Result<Json<Items<Member>>, Problem> {
    let mut members: Vec<Member> = settings_of(&app, caller.id()).await?.spec.members.iter().map(Member::of).collect();
    members.sort_by(|a, b| a.id.cmp(&b.id));
    query.cut(members, |member| &member.id).map(Json)
}

/// `GET /v1/settings`
pub async fn settings(State(app): State<App>, caller: Caller) -> Result<Json<Settings>, Problem> {
    let stored = settings_of(&app, caller.id()).await?;
    Ok(Json(Settings {
        max_credential_days: stored.spec.max_credential_days,
        default_cluster_ttl_seconds: DEFAULT_CLUSTER_TTL.get(&stored.metadata),
    }))
}

/// `PATCH /v1/settings`
pub async fn patch_settings(State(app): State<App>, caller: Caller, sent: Sent<SettingsPatch>) -> Result<Json<Settings>, Problem> {
    let patch = sent.read()?;
    if patch == SettingsPatch::default() {
        return Err(Problem::bad_request("the patch is empty; set `maxCredentialDays` or `defaultClusterTTLSeconds`"));
    }
    change_settings(&app, &caller, &patch).await?;
    settings(State(app), caller).await
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use wheelhouse_kinds::fleet::account_settings::Provider;

    use super::*;

    fn added(settings: &mut AccountSettingsSpec, request: Value) -> Result<usize, Problem> {
        insert(settings, &serde_json::from_value::<MemberRequest>(request).unwrap().into_member()).map(|()| settings.members.len())
    }

    fn with_provider() -> AccountSettingsSpec {
        AccountSettingsSpec { providers: vec![Provider { name: "acme".into(), ..Provider::default() }], ..AccountSettingsSpec::default() }
    }

    #[test]
    fn the_same_member_is_stored_once_and_the_limit_holds() {
        let mut settings = with_provider();
        assert_eq!(added(&mut settings, json!({"user": "acme:ada", "role": "viewer", "clusters": ["a", "b"]})), Ok(1));
        assert_eq!(added(&mut settings, json!({"user": "acme:ada", "role": "viewer", "clusters": ["b", "a"]})), Ok(1));
        settings.members = vec![settings.members[0].clone(); MAX_MEMBERS];
        assert_eq!(added(&mut settings, json!({"user": "acme:bob", "role": "viewer"})).unwrap_err().status, 409);
    }

    #[test]
    fn a_bad_member_names_its_field_and_is_not_stored() {
        let mut settings = with_provider();
        for (request, field) in [
            (json!({"user": "ada", "role": "viewer"}), "user"),
            (json!({"group": "okta:sre", "role": "viewer"}), "group"),
            (json!({"user": "acme:ada", "role": "viewer", "clusters": ["Shop"]}), "clusters[0]"),
        ] {
            assert_eq!(added(&mut settings, request).unwrap_err().errors[0].field, field);
        }
        assert!(settings.members.is_empty());
    }
}

//! Revokes a key or a role, together with the credentials that stem from it.
//!
//! ```text
//! one write of the account's settings ─▶ the keys are deleted ─▶ each running cluster marks and removes its credentials, and reports them
//! ```
//!
//! The first step decides, and it also stops a key's cluster tokens, which outlive its object. If the request ends after it, the fleet deletes the keys, and the clusters follow the settings by themselves.

mod group;
mod plan;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde_json::Value;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::account_settings::ended::key_source;
use wheelhouse_kinds::fleet::account_settings::{AccountSettingsSpec, Member, member_name};
use wheelhouse_kinds::fleet::{ApiKey, Role};
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials, KeyChoice, Revocation, UserQuery};

pub(crate) use self::plan::{CREATED_KEYS, Subject};
use self::plan::{Plan, Request};
use super::issued::{self, of_key};
use super::ledger;
use crate::accounts::{account_settings, last_owner, stored_keys};
use crate::auth::{Caller, settings_of};
use crate::pages::Sent;
use crate::problem::Problem;
use crate::record;
use crate::state::App;

/// A key may create another while it is being revoked, so the keys are read again.
const KEY_PASSES: usize = 4;

/// Revokes `subject`, unless that would lock out the last owner. Returns what has ended, and what stays.
pub(crate) async fn revoke(app: &App, caller: &Caller, subject: Subject<'_>, options: &Revocation) -> Result<IssuedCredentials, Problem> {
    match subject {
        // An empty name would select all keys that are not logins.
        Subject::Logins(user) => member_name(user).map(drop).map_err(|message| Problem::invalid("user", message))?,
        Subject::Creator(name) => issued::check_creator(name)?,
        Subject::Key(_) | Subject::Member(_) | Subject::InGroup(..) => {}
    }
    let before = settings_of(app, caller.id()).await?.spec;
    let (source, mut found) = in_account(app, caller, subject, options).await?;
    if options.keep_credentials {
        let IssuedCredentials { items, kept, failures, .. } = issued::of_source(app, caller, Some(&source)).await?;
        found.extend(IssuedCredentials { items, kept, failures, ..IssuedCredentials::default() });
    } else {
        found.extend(in_clusters(app, caller).await?);
        let is_subject = |member: &&Member| member.user.is_empty() && matches!(subject, Subject::Member(id) if id == member.id());
        if let Some(group) = before.members.iter().find(is_subject) {
            found.extend(of_users_in(app, caller, group, &before, options).await?);
        }
    }
    if !found.revoked.is_empty() {
        record::difference("credentials", &found.revoked.iter().map(ToString::to_string).collect::<Vec<_>>(), &Value::Null);
        record::access_changed();
    }
    Ok(found)
}

async fn in_clusters(app: &App, caller: &Caller) -> Result<IssuedCredentials, Problem> {
    ledger::apply(app, caller, settings_of(app, caller.id()).await?.spec.last_stamp()).await
}

/// Ends the credentials of a removed group's users that do not name the group.
async fn of_users_in(
    app: &App,
    caller: &Caller,
    removed: &Member,
    before: &AccountSettingsSpec,
    options: &Revocation,
) -> Result<IssuedCredentials, Problem> {
    let (left, keys) = (issued::of_source(app, caller, None).await?.items, all_keys(caller).await?);
    let (users, mut revoked) = (group::users(&removed.group, before, &keys, &left), Vec::new());
    for user in &users {
        revoked.extend(in_account(app, caller, Subject::InGroup(user, &removed.grant), options).await?.1.revoked);
    }
    if !users.is_empty() {
        revoked.extend(in_clusters(app, caller).await?.revoked);
    }
    Ok(IssuedCredentials { revoked, ..IssuedCredentials::default() })
}

/// Also returns the subject's name as a creator.
async fn in_account(app: &App, caller: &Caller, subject: Subject<'_>, options: &Revocation) -> Result<(String, IssuedCredentials), Problem> {
    let mut keys = all_keys(caller).await?;
    let (source, mut found) = carry_out(app, caller, subject, options, &keys).await?;
    let follows = if options.keep_credentials { options.keys == Some(KeyChoice::Revoke) } else { !found.revoked.is_empty() };
    for _ in (0..KEY_PASSES).filter(|_| follows) {
        let known = std::mem::replace(&mut keys, all_keys(caller).await?);
        let is_of_revoked = |key: &&ApiKey| found.revoked.iter().any(|revoked| key.creators().contains(&key_source(&revoked.id)));
        let is_new = |key: &&ApiKey| known.iter().all(|known| known.name() != key.name());
        let Some(late) = keys.iter().filter(is_new).find(is_of_revoked) else { break };
        let options = Revocation { keys: Some(KeyChoice::Revoke), ..options.clone() };
        found.extend(carry_out(app, caller, Subject::Key(late.name()), &options, &keys).await?.1);
    }
    Ok((source, found))
}

async fn carry_out(
    app: &App,
    caller: &Caller,
    subject: Subject<'_>,
    options: &Revocation,
    keys: &[ApiKey],
) -> Result<(String, IssuedCredentials), Problem> {
    let mut request = Request { subject, options, keys, protected: vec![(&caller.key().id, "this request uses it")], now: app.clock.now() };
    let mut planned = account_settings::update(app, caller, |settings| request.apply(settings)).await;
    if planned.as_ref().is_err_and(|problem| ["last-owner", "last-api-key"].contains(&problem.kind)) {
        let lasts = |key: &&ApiKey| key.expires_at().is_none() && key.grants(&AccountSettingsSpec::default()).on_account() == Some(Role::Owner);
        let is_other = |key: &&ApiKey| !matches!(subject, Subject::Key(id) if id == key.name());
        let newest = keys.iter().filter(lasts).filter(is_other).max_by_key(|key| key.metadata.creation_timestamp.clone());
        request.protected.extend(newest.map(|key| (key.name(), "it is the last key of an owner that does not expire")));
        planned = account_settings::update(app, caller, |settings| request.apply(settings)).await;
    }
    if planned.as_ref().is_err_and(|problem| problem.kind == CREATED_KEYS) {
        // The choice is asked for only if one of the answers can succeed.
        let before = settings_of(app, caller.id()).await?.spec;
        let (mut after, options) = (before.clone(), &Revocation { keys: Some(KeyChoice::Keep), ..options.clone() });
        Request { options, protected: Vec::new(), ..request }.apply(&mut after)?;
        last_owner::check(caller, &before, &after, app.clock.now()).await?;
    }
    let Plan { source, revoked, kept } = planned?;
    if !revoked.is_empty() {
        record::difference("keys", &revoked.iter().map(|key| key.name()).collect::<Vec<_>>(), &Value::Null);
    }
    for key in &revoked {
        stored_keys::delete(caller, key.name()).await?;
    }
    let kept = kept.into_iter().map(|(key, reason)| IssuedCredential { description: reason.to_owned(), ..of_key(key) }).collect();
    Ok((source, IssuedCredentials { revoked: revoked.into_iter().map(of_key).collect(), kept, ..IssuedCredentials::default() }))
}

async fn all_keys(caller: &Caller) -> Result<Vec<ApiKey>, Problem> {
    stored_keys::select(&caller.api_keys(), "API key", ListOptions::default()).await
}

type Revoked = Result<Json<IssuedCredentials>, Problem>;

/// `POST /v1/api-keys/{id}/revoke`
pub async fn of_api_key(State(app): State<App>, caller: Caller, Path(id): Path<String>, sent: Sent<Revocation>) -> Revoked {
    revoke(&app, &caller, Subject::Key(&id), &sent.read()?).await.map(Json)
}

/// `POST /v1/api-keys/revoke?user=`
pub async fn of_logins(State(app): State<App>, caller: Caller, Query(query): Query<UserQuery>, sent: Sent<Revocation>) -> Revoked {
    revoke(&app, &caller, Subject::Logins(&query.user), &sent.read()?).await.map(Json)
}

/// `POST /v1/members/{id}/remove`
pub async fn of_member(State(app): State<App>, caller: Caller, Path(id): Path<String>, sent: Sent<Revocation>) -> Revoked {
    revoke(&app, &caller, Subject::Member(&id), &sent.read()?).await.map(Json)
}

/// `DELETE /v1/api-keys/{id}`
pub async fn delete_api_key(State(app): State<App>, caller: Caller, Path(id): Path<String>) -> Result<StatusCode, Problem> {
    revoke(&app, &caller, Subject::Key(&id), &Revocation::default()).await.map(|_| StatusCode::NO_CONTENT)
}

/// `DELETE /v1/api-keys?user=`
pub async fn delete_logins(State(app): State<App>, caller: Caller, Query(query): Query<UserQuery>) -> Result<StatusCode, Problem> {
    revoke(&app, &caller, Subject::Logins(&query.user), &Revocation::default()).await.map(|_| StatusCode::NO_CONTENT)
}

/// `DELETE /v1/members/{id}`
pub async fn delete_member(State(app): State<App>, caller: Caller, Path(id): Path<String>) -> Result<StatusCode, Problem> {
    revoke(&app, &caller, Subject::Member(&id), &Revocation::default()).await.map(|_| StatusCode::NO_CONTENT)
}

/// `POST /v1/credentials/revoke?user=`
pub async fn of_creator(State(app): State<App>, caller: Caller, Query(query): Query<UserQuery>) -> Revoked {
    revoke_creator(&app, &caller, &query.user).await.map(Json)
}

/// Revokes all that stems from a user or a key. A key that has to stay is a failure.
pub(crate) async fn revoke_creator(app: &App, caller: &Caller, name: &str) -> Result<IssuedCredentials, Problem> {
    let mut found = revoke(app, caller, Subject::Creator(name), &Revocation::default()).await?;
    for key in found.kept.extract_if(.., |kept| kept.cluster.is_empty()) {
        found.failures.push(format!("{key} is not revoked: {}; log in as another owner", key.description));
        found.items.push(key);
    }
    Ok(found)
}

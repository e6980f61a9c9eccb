//! Lists the credentials that stem from one user: logins, API keys, and what each cluster's ledger has.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Query, State};
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::ApiKey;
use wheelhouse_kinds::fleet::account_settings::ended::key_of_source;
use wheelhouse_kinds::fleet::account_settings::member_name;
use wheelhouse_tenant_types::{CreatorQuery, IssuedCredential, IssuedCredentials};

use super::{issued_page, ledger};
use crate::accounts::stored_keys;
use crate::auth::lineage::Creators;
use crate::auth::{Caller, settings_of};
use crate::credentials::time_text;
use crate::pages::OptionalPage;
use crate::problem::Problem;
use crate::state::App;

/// The working credentials that stem from `user`, or all of the account.
pub async fn find(app: &App, caller: &Caller, user: Option<&str>) -> Result<IssuedCredentials, Problem> {
    user.map(check_creator).transpose()?;
    of_source(app, caller, user).await
}

/// [`find`] for any creator, such as a group.
pub(super) async fn of_source(app: &App, caller: &Caller, source: Option<&str>) -> Result<IssuedCredentials, Problem> {
    let (settings, mut creators) = (settings_of(app, caller.id()).await?.spec, Creators::new(source));
    let mut keys = stored_keys::select(&caller.api_keys(), "API key", ListOptions::default()).await?;
    creators.follow(&keys);
    keys.retain(|key| !key.is_expired(app.clock.now()));
    let own = keys.iter().filter(|key| creators.include(key) && !key.grants(&settings).is_empty());
    let items = own.map(|key| IssuedCredential { outlives_creator: !key.is_login() && settings.has_left(&key.creators()), ..of_key(key) }).collect();
    let mut found = IssuedCredentials { items, ..IssuedCredentials::default() };
    found.extend(ledger::search(app, caller, &creators).await?);
    let existing: BTreeSet<&str> = keys.iter().map(|key| key.name()).collect();
    for credential in found.items.iter_mut().chain(&mut found.kept) {
        credential.outlives_creator |= key_of_source(&credential.created_by).is_some_and(|id| !existing.contains(id));
    }
    Ok(found)
}

/// Fails with 422 unless it names a user or a key.
pub(super) fn check_creator(name: &str) -> Result<(), Problem> {
    key_of_source(name).map_or_else(|| member_name(name), Ok).map(drop).map_err(|message| Problem::invalid("user", message))
}

pub(super) fn of_key(key: &ApiKey) -> IssuedCredential {
    IssuedCredential {
        kind: String::from(if key.is_login() { "login" } else { "API key" }),
        id: key.name().into(),
        created_by: key.creators().into_iter().next().unwrap_or_default(),
        expires_at: key.expires_at().map(time_text).unwrap_or_default(),
        description: key.spec.description.clone(),
        ..IssuedCredential::default()
    }
}

/// `GET /v1/credentials`
pub async fn list(
    State(app): State<App>,
    caller: Caller,
    Query(query): Query<CreatorQuery>,
    Query(page): Query<OptionalPage>,
) -> Result<Json<IssuedCredentials>, Problem> {
    issued_page::select(find(&app, &caller, query.user.as_deref()).await?, page.page().as_ref()).map(Json)
}

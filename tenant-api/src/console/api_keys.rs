//! A tenant's API keys: make, list, revoke. Revoking one signs out whoever signed in with it.

use std::time::Duration;

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{ApiKey, ApiKeyRequest, Items, KeyChoice, NewApiKey, Revocation, Scope};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::grant;
use super::maintenance::{ttl_field, typed_seconds};
use super::parts::{ACTIONS, choice, confirmed, copyable, data_table, description_field, done, hidden, more, time, titled, trouble};
use super::session::Session;
use crate::api_keys;
use crate::auth::settings_of;
use crate::credentials::revocation::{self, CREATED_KEYS, Subject};
use crate::draw::Draw;
use crate::pages::Page;
use crate::problem::Problem;
use crate::time_to_live;

/// Lifetimes in seconds. The first leaves it to the [`limit`].
const LIVES: [(&str, &str); 5] =
    [("", "As long as allowed"), ("86400", "1 day"), ("604800", "7 days"), ("2592000", "30 days"), ("7776000", "90 days")];

const DEFAULT_TTL_SECONDS: u64 = 30 * 86_400;

const MAX_CLUSTER_TTL: &str = "maxClusterTTLSeconds";
const MAX_CLUSTER_TTL_HINT: &str = "Every cluster that the key creates then expires. Leave it empty for no limit.";

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewKey {
    description: String,
    role: String,
    clusters: String,
    #[serde(rename = "ttlSeconds")]
    ttl: Option<String>,
    #[serde(rename = "maxClusterTTLSeconds")]
    max_cluster_ttl: String,
}

impl NewKey {
    fn role(&self) -> &str {
        if self.role.is_empty() { Role::User.as_str() } else { &self.role }
    }

    /// One of [`LIVES`]. A `limit` below the default takes its place.
    fn ttl(&self, limit: Option<Duration>) -> String {
        self.ttl.clone().unwrap_or_else(|| if allows(limit, DEFAULT_TTL_SECONDS) { DEFAULT_TTL_SECONDS.to_string() } else { String::new() })
    }

    fn request(&self, limit: Option<Duration>) -> Result<ApiKeyRequest, Problem> {
        let ttl = self.ttl(limit);
        Ok(ApiKeyRequest {
            description: self.description.trim().to_owned(),
            scope: Scope::Account,
            // An owner is the API's default, and only a request with all defaults gets a `whk_` key.
            role: Some(grant::role(self.role())?).filter(|role| *role != Role::Owner),
            clusters: grant::patterns(&self.clusters),
            ttl_seconds: (!ttl.is_empty()).then(|| ttl.parse().unwrap_or(0)),
            max_cluster_ttl_seconds: typed_seconds(MAX_CLUSTER_TTL, &self.max_cluster_ttl)?,
        })
    }
}

fn allows(limit: Option<Duration>, seconds: u64) -> bool {
    limit.is_none_or(|limit| seconds <= limit.as_secs())
}

/// The longest life of a new key: the account's limit, or what is left of the session's own key.
async fn limit(session: &Session) -> Result<Option<Duration>, Problem> {
    let of_account = settings_of(&session.app, session.caller.id()).await?.spec.max_credential_lifetime();
    Ok(of_account.into_iter().chain(session.caller.life_left(session.app.clock.now())).min())
}

/// What the request adds to the page.
#[derive(Default)]
struct Outcome<'a> {
    done: Option<&'a str>,
    fields: NewKey,
    problem: Option<&'a Problem>,
    result: Shown,
}

struct View<'a> {
    /// `None` for an auditor, who gets no forms.
    token: Option<&'a str>,
    list: &'a Items<ApiKey>,
    /// The id of the key that was signed in with.
    own: &'a str,
    limit: Option<Duration>,
    outcome: &'a Outcome<'a>,
}

fn view(view: &View<'_>) -> Markup {
    let lives: Vec<_> = LIVES.into_iter().filter(|(seconds, _)| allows(view.limit, seconds.parse().unwrap_or(0))).collect();
    html! {
        h1 { "API keys" }
        p.lead { "API keys authenticate you in the console, the CLI, Terraform and the REST API." }
        (done(view.outcome.done))
        (view.outcome.result)
        div.columns.uneven {
            (titled("list", "Keys", html! {
                (table(&view.list.items, view.own, view.token))
                (more("/api-keys", view.list.next.as_deref()))
            }))
            @if let Some(token) = view.token {
                (titled("new", "Create an API key", html! {
                    form.card method="post" action="/api-keys" {
                        (hidden(token))
                        (trouble(view.outcome.problem, &["description", "ttlSeconds", MAX_CLUSTER_TTL]))
                        (description_field(&view.outcome.fields.description, "e.g. CI", view.outcome.problem))
                        (grant::fields(view.outcome.fields.role(), &view.outcome.fields.clusters))
                        (choice("ttlSeconds", "Valid for", &lives, &view.outcome.fields.ttl(view.limit), view.outcome.problem))
                        (ttl_field(MAX_CLUSTER_TTL, "Longest life of its clusters", MAX_CLUSTER_TTL_HINT, &view.outcome.fields.max_cluster_ttl, view.outcome.problem))
                        button.primary.wide type="submit" { "Create API key" }
                        p.hint { "The key is shown only once." }
                    }
                }))
            }
        }
    }
}

/// The key, as long as it can be shown.
fn fresh(made: &NewApiKey) -> Markup {
    html! {
        section.card.fresh aria-labelledby="fresh-title" {
            h2 id="fresh-title" { "Your new API key" }
            p { "It is shown only once. Save it in a password manager." }
            (copyable("secret", "API key", &made.text))
        }
    }
}

fn table(keys: &[ApiKey], own: &str, token: Option<&str>) -> Markup {
    let rows = html! {
        @for key in keys {
            @let is_own = key.id == own;
            tr {
                td {
                    @if key.description.is_empty() { span.dim { "No description" } } @else { (key.description) }
                    @if is_own { " " span.pill.good { "Signed in" } }
                    @if key.scope == Scope::Kubernetes { " " span.pill.off { "kubectl only" } }
                }
                td data-label="Role" {
                    @if let Some(user) = &key.user { "Login of " (user) } @else { (key.role.as_deref().unwrap_or_default()) }
                    @if key.clusters.iter().any(|pattern| pattern != "*") { p.hint { "on " (key.clusters.join(", ")) } }
                    @if let Some(seconds) = key.max_cluster_ttl_seconds { p.hint { "Its clusters live at most " (time_to_live::text(Duration::from_secs(seconds))) } }
                }
                td data-label="ID" { code { (key.id) } }
                td data-label="Created" {
                    (time(key.created_at.as_deref().unwrap_or_default()))
                    @if let Some(at) = &key.expires_at { p.hint { "Expires " (time(at)) } }
                    @if let Some(at) = &key.last_used_at { p.hint { "Used " (time(at)) } }
                }
                td.actions {
                    @let question = if is_own { "You are using this key and will be signed out. The kubeconfigs and tokens that it created end too." } else { "Clients that use this key, or a kubeconfig or token that it created, lose access immediately." };
                    @if let Some(token) = token {
                        (confirmed("Revoke", &format!("API key {}", key.id), question, &format!("/api-keys/{}/revoke", key.id), token))
                    }
                }
            }
        }
    };
    data_table("Table of API keys", &["Description", "Role", "ID", "Created", ACTIONS], rows)
}

async fn shown(session: &Session, query: &Page, outcome: Outcome<'_>) -> Result<Response, Problem> {
    let list = api_keys::all(&session.caller, query).await?;
    let limit = limit(session).await?;
    let outcome = Outcome { result: session.take_result().await?, ..outcome };
    let account = session.account();
    let token = (session.caller.account_role() == Some(Role::Owner)).then_some(account.token.as_str());
    let body = view(&View { token, list: &list, own: &session.caller.key().id, limit, outcome: &outcome });
    Ok(account.page("API keys", "/api-keys", outcome.problem, body))
}

pub async fn page(session: Session, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, &query, Outcome { done: after.done.as_deref(), ..Outcome::default() }).await
}

pub async fn submit(form: Submitted<Session, NewKey>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let made = async { api_keys::make(&session.app, &session.caller, &fields.request(limit(&session).await?)?, &mut Draw::fresh()).await };
    match made.await {
        Ok(made) => Ok(Content::Secret(fresh(&made).into_string()).shown_at("/api-keys")),
        Err(problem) => shown(&session, &Page::default(), Outcome { fields, problem: Some(&problem), ..Outcome::default() }).await,
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Choice {
    keys: Option<KeyChoice>,
}

pub async fn revoke(Path(id): Path<String>, form: Submitted<Session, Choice>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    let options = Revocation { keys: fields.keys, keep_credentials: false };
    match revocation::revoke(&session.app, &session.caller, Subject::Key(&id), &options).await {
        Ok(found) if found.revoked.len() + found.kept.len() + found.failures.len() > 1 && id != session.caller.key().id => {
            Ok(super::issued::report(html! {}, &found).shown_at("/api-keys"))
        }
        Ok(_) => Ok(Redirect::to("/api-keys?done=revoked").into_response()),
        Err(problem) if problem.kind == CREATED_KEYS => {
            let account = session.account();
            Ok(account.page("Revoke an API key", "/api-keys", Some(&problem), question(&id, &problem, &account.token)))
        }
        Err(problem) => Err(problem),
    }
}

/// Asks what becomes of the keys that the key `id` has created.
fn question(id: &str, problem: &Problem, token: &str) -> Markup {
    html! {
        h1 { "Revoke API key " (id) }
        form.card method="post" action=(format!("/api-keys/{}/revoke", escape(id))) {
            (hidden(token))
            p { (problem.detail.rsplit_once("; choose").map_or(problem.detail.as_str(), |(named, _)| named)) "." }
            p { "Keep them if you are replacing this key. Revoke them if it has leaked." }
            button type="submit" name="keys" value="keep" { "Revoke it and keep them" } " "
            button.danger type="submit" name="keys" value="revoke" { "Revoke them too" }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_that_is_in_use_is_marked_and_revoking_it_warns() {
        let key = |id: &str| ApiKey { id: id.into(), ..ApiKey::default() };
        let text = table(&[key("mine"), key("other")], "mine", Some("t")).into_string();
        assert_eq!((text.matches("Signed in").count(), text.matches("will be signed out").count()), (1, 1), "{text}");
        assert!(text.contains(r#"action="/api-keys/other/revoke""#));
        assert!(!table(&[key("other")], "mine", None).into_string().contains("<form"));
    }

    #[test]
    fn an_untouched_form_asks_for_the_least_role_and_an_expiry() {
        let list = Items { items: vec![], next: None };
        for (limit, seconds, chosen) in [(None, Some(2_592_000), "2592000"), (Some(Duration::from_secs(3 * 86_400)), None, "")] {
            let request = NewKey::default().request(limit).unwrap();
            assert_eq!((request.role, request.ttl_seconds), (Role::ALL.into_iter().min(), seconds));
            let page = view(&View { token: Some("t"), list: &list, own: "", limit, outcome: &Outcome::default() }).into_string();
            assert!(page.contains(r#"value="user" selected"#) && page.contains(&format!(r#"value="{chosen}" selected"#)), "{page}");
            assert_eq!(page.contains("7 days"), limit.is_none(), "a lifetime that would be refused is not offered");
        }
    }

    #[test]
    fn an_owner_without_an_expiry_gets_a_plain_key() {
        assert_eq!(NewKey { role: "owner".into(), ttl: Some(String::new()), ..NewKey::default() }.request(None), Ok(ApiKeyRequest::default()));
        let limited = NewKey { role: "viewer".into(), clusters: "pr-*".into(), ttl: Some("86400".into()), ..NewKey::default() }.request(None).unwrap();
        assert_eq!((limited.role, limited.clusters, limited.ttl_seconds), (Some(Role::Viewer), Some(vec!["pr-*".to_owned()]), Some(86_400)));
    }

    #[test]
    fn a_new_key_is_shown_and_no_other() {
        let list = Items { items: vec![], next: None };
        let made = NewApiKey { key: ApiKey { id: "a".into(), ..ApiKey::default() }, text: "whk_a_secret".into() };
        let page = |result| view(&View { token: Some("t"), list: &list, own: "", limit: None, outcome: &Outcome { result, ..Outcome::default() } }).into_string();
        assert!(page(Shown::Found(Content::Secret(fresh(&made).into_string()))).contains("whk_a_secret") && !page(Shown::Gone).contains("whk_"));
    }
}

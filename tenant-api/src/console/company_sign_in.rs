//! Signing in with an account's identity provider, for the console and for the CLI.
//!
//! ```text
//! /sign-in/{account} -> /sign-in/{account}/{provider} -> the provider -> …/callback -> a session, or the CLI's confirmation (`authorize`)
//! ```
//!
//! Until the callback, the attempt is only a sealed cookie. Nothing is stored before the provider has vouched for a member.

use std::time::Duration;

use axum::Router;
use axum::extract::{Path, Query, Request, State};
use axum::http::header::{HOST, SET_COOKIE};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use axum::routing::get;
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use wheelhouse_kinds::fleet::account_settings::Provider;
use wheelhouse_meta::uri::escape;

use super::layout::{Shell, page, page_with};
use super::parts::{Field, field};
use super::session::{self, Visit};
use super::sign_in::own_page;
use super::{authorize, cookies};
use crate::accounts::oidc;
use crate::accounts::oidc::client::{Application, Callback, Challenge};
use crate::accounts::oidc::sealed::Sealed;
use crate::auth::Caller;
use crate::credentials::logins::{Login, log_in};
use crate::credentials::oauth::AUTHORIZE_PATH;
use crate::credentials::oauth::request::Waiting;
use crate::draw::Draw;
use crate::problem::Problem;
use crate::state::App;

/// Longer paths are not kept, so that an attempt fits into a cookie.
const MAX_NEXT_BYTES: usize = 256;

/// These pages need no key.
pub fn router(app: &App) -> Router<App> {
    Router::new()
        .route("/sign-in/company", get(ask_for_account))
        .route("/sign-in/{account}", get(list))
        .route("/sign-in/{account}/{provider}", get(start))
        .route("/sign-in/{account}/{provider}/callback", get(callback))
        .route("/sign-in/{account}/{provider}/trial", get(start_trial))
        .route(AUTHORIZE_PATH, get(authorize::start).post(authorize::decide))
        .route_layer(axum::middleware::from_fn_with_state(app.clone(), at_public_url))
}

/// Providers send the browser back to the public URL, which would not get a cookie that was set under another name of the service.
async fn at_public_url(State(app): State<App>, request: Request, next: Next) -> Result<Response, Problem> {
    let (url, uri) = (app.oidc.public_url()?, request.uri());
    let host = uri.authority().map(|authority| authority.as_str()).or_else(|| request.headers().get(HOST)?.to_str().ok()).unwrap_or_default();
    if !url.eq_ignore_ascii_case(&format!("https://{}", host.strip_suffix(":443").unwrap_or(host))) {
        return Ok(Redirect::to(&format!("{url}{}", uri.path_and_query().map_or("/", |path| path.as_str()))).into_response());
    }
    Ok(next.run(request).await)
}

/// Where a login leads.
#[derive(Serialize, Deserialize)]
pub enum Goal {
    /// A page of the console.
    Page(String),
    Cli(Waiting),
    /// A page that shows the outcome, and no login.
    Trial,
}

#[derive(Serialize, Deserialize)]
struct Attempt {
    challenge: Challenge,
    goal: Goal,
}

impl Sealed for Attempt {
    const CONTEXT: &'static str = "login attempt";
    /// Enough to enrol a second factor.
    const LIFE: Duration = Duration::from_secs(15 * 60);
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Arriving {
    account: Option<String>,
    next: String,
}

impl Arriving {
    fn next(&self) -> &str {
        own_page(if self.next.len() > MAX_NEXT_BYTES { "" } else { &self.next })
    }
}

async fn ask_for_account(Query(arriving): Query<Arriving>) -> Response {
    let account = arriving.account.as_deref().map(|text| text.trim().to_ascii_lowercase());
    if let Some(account) = account.as_deref().filter(|account| wheelhouse_tenant_types::parse::is_account_id(account)) {
        return Redirect::to(&format!("/sign-in/{account}?next={}", arriving.next())).into_response();
    }
    let problem = account.as_ref().map(|_| Problem::invalid("account", "an account ID has 10 letters and digits"));
    let value = account.as_deref().unwrap_or_default();
    let input =
        Field { name: "account", label: "Account ID", value, required: true, hint: "An owner of the account can tell you.", ..Field::default() };
    let body = html! {
        section.narrow {
            h1 { "Sign in with your company" }
            form.card method="get" action="/sign-in/company" {
                input type="hidden" name="next" value=(arriving.next());
                (field(&input, problem.as_ref()))
                button.primary.wide type="submit" { "Continue" }
            }
            p.aside { a href="/sign-in" { "Use an API key" } }
        }
    };
    let status = problem.map_or(StatusCode::OK, |problem| problem.status);
    page_with(status, &Shell { title: "Sign in", body, ..Shell::default() }, [])
}

/// The account's providers that people log in with: all, or the one that is named. Never empty.
pub async fn login_providers(app: &App, account: &str, name: &str) -> Result<Vec<Provider>, Problem> {
    let mut providers = oidc::providers_of(app, account).await?;
    providers.retain(|provider| provider.login.is_some() && (name.is_empty() || provider.name == name));
    if providers.is_empty() {
        let which = if name.is_empty() { "provider" } else { "provider of this name" };
        let detail = format!("the account does not exist, or has no {which} for browser logins; check the account ID with an owner");
        return Err(Problem::new(StatusCode::NOT_FOUND, "not-found", "Not found", detail));
    }
    Ok(providers)
}

/// A page with a link to each provider. A form would not do: the content security policy stops its redirect to another site.
pub fn choices(account: &str, providers: &[Provider], link: impl Fn(&str) -> String) -> Response {
    page(&Shell { title: "Sign in", body: choices_view(account, providers, link), ..Shell::default() })
}

fn choices_view(account: &str, providers: &[Provider], link: impl Fn(&str) -> String) -> Markup {
    html! {
        section.narrow {
            h1 { "Sign in" }
            p.lead { "To the account " code { (account) } "." }
            div.card {
                @for provider in providers {
                    a.button.primary.wide data-provider=(provider.name) href=(link(&provider.name)) { "Continue with " (provider.name) }
                }
            }
        }
    }
}

async fn list(State(app): State<App>, Path(account): Path<String>, Query(arriving): Query<Arriving>) -> Result<Response, Problem> {
    let providers = login_providers(&app, &account, "").await?;
    Ok(choices(&account, &providers, |name| format!("/sign-in/{account}/{}?next={}", escape(name), arriving.next())))
}

async fn start(State(app): State<App>, Path((account, name)): Path<(String, String)>, Query(arriving): Query<Arriving>) -> Result<Response, Problem> {
    let providers = login_providers(&app, &account, &name).await?;
    to_provider(&app, &account, &providers[0], Goal::Page(arriving.next().to_owned())).await
}

async fn start_trial(State(app): State<App>, Path((account, name)): Path<(String, String)>) -> Result<Response, Problem> {
    let providers = login_providers(&app, &account, &name).await?;
    to_provider(&app, &account, &providers[0], Goal::Trial).await
}

async fn finish_trial(app: &App, account: &str, name: &str, challenge: &Challenge, callback: &Callback) -> Result<Response, Problem> {
    crate::record::trial_login();
    let providers = login_providers(app, account, name).await?;
    super::trial_login::page(app, account, application(account, &providers[0]).examine(app, challenge, callback).await?).await
}

/// Sends the browser to one of [`login_providers`].
pub async fn to_provider(app: &App, account: &str, provider: &Provider, goal: Goal) -> Result<Response, Problem> {
    let (url, challenge) = application(account, provider).begin(app).await?;
    let attempt = Attempt { challenge, goal }.seal(&app.session_key, app.clock.now())?;
    Ok(([(SET_COOKIE, cookies::set(cookies::LOGIN, &attempt, Attempt::LIFE.as_secs()))], Redirect::to(&url)).into_response())
}

fn application<'a>(account: &'a str, provider: &'a Provider) -> Application<'a> {
    Application::of(account, provider).expect("login_providers returns only providers with a login")
}

async fn callback(
    State(app): State<App>,
    Path((account, name)): Path<(String, String)>,
    visit: Visit,
    headers: HeaderMap,
    Query(callback): Query<Callback>,
) -> Result<Response, Problem> {
    let attempt = cookies::read(&headers, cookies::LOGIN).and_then(|text| Attempt::open(text, &app.session_key, app.clock.now()));
    // The cookie stays, so that another site cannot end a login by sending the browser here.
    let Some(Attempt { challenge, goal }) = attempt.filter(|attempt| attempt.challenge.has_state_of(&callback)) else {
        return Err(Problem::bad_request("this login has expired, or began in another browser or tab; log in again"));
    };
    let vouched = async {
        let providers = login_providers(&app, &account, &name).await?;
        let application = application(&account, &providers[0]);
        let user = application.finish(&app, &challenge, &callback).await?;
        let description = format!("Console login with {name}");
        Ok::<_, Problem>(Login { user: user.name, groups: user.groups, lifetime: application.login.lifetime(), description })
    };
    let response = match &goal {
        Goal::Page(next) => async { begin_session(&app, &account, vouched.await?, next).await }.await.into_response(),
        Goal::Trial => finish_trial(&app, &account, &name, &challenge, &callback).await.into_response(),
        Goal::Cli(client) => {
            let asked = async { authorize::ask(&app, &visit, client, &account, &name, vouched.await?).await }.await;
            asked.or_else(|problem| authorize::report(&app, client, &problem, "access_denied")).into_response()
        }
    };
    Ok((AppendHeaders([(SET_COOKIE, cookies::clear(cookies::LOGIN))]), response).into_response())
}

async fn begin_session(app: &App, account: &str, login: Login, next: &str) -> Result<Response, Problem> {
    // The key is of no use once the session's cookie has expired.
    let login = Login { lifetime: login.lifetime.min(session::LIFE), ..login };
    let made = log_in(app, account, &login, &mut Draw::fresh()).await?;
    let cookies = session::begin(app, Caller::of(app, &made.key.key_id()).await?.key().clone())?.map(|cookie| (SET_COOKIE, cookie));
    Ok((AppendHeaders(cookies), Redirect::to(next)).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_leads_only_to_a_short_path_of_the_console() {
        let next = |next: &str| Arriving { account: None, next: next.to_owned() }.next().to_owned();
        assert_eq!(next("/identity-providers"), "/identity-providers");
        assert_eq!([next("//a.example"), next(&format!("/clusters/{}", "a".repeat(MAX_NEXT_BYTES)))], ["/clusters", "/clusters"]);
    }

    #[test]
    fn each_provider_has_a_link() {
        let providers = ["acme", "partner"].map(|name| Provider { name: name.to_owned(), ..Provider::default() });
        let text = choices_view("abcdefghij", &providers, |name| format!("/to?a=b&provider={name}")).into_string();
        assert!(text.contains(r#"data-provider="partner" href="/to?a=b&amp;provider=partner""#), "{text}");
    }
}

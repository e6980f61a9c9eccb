//! Signing in with an API key, and out.

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::http::header::SET_COOKIE;
use axum::response::{AppendHeaders, IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_tenant_types::FieldProblem;

use super::cookies;
use super::form::{Submitted, stale, token};
use super::layout::{Shell, page_with};
use super::parts::{Field, done, field, hidden, trouble};
use super::session::{Holder, Session, SessionCookie, Visit, begin_once, end};
use crate::auth::Caller;
use crate::credentials::logins;
use crate::problem::Problem;
use crate::state::App;

#[derive(Default, Deserialize)]
pub struct Arriving {
    /// The page that was wanted.
    #[serde(default)]
    next: String,
    done: Option<String>,
}

#[derive(Deserialize)]
pub struct SignIn {
    key: String,
    #[serde(default)]
    next: String,
}

#[derive(Deserialize)]
pub struct Nothing {}

struct View<'a> {
    token: &'a str,
    next: &'a str,
    done: Option<&'a str>,
    problem: Option<&'a Problem>,
}

fn view(view: &View<'_>) -> Markup {
    let key = Field {
        name: "key",
        label: "API key",
        kind: "password",
        required: true,
        autocomplete: "current-password",
        hint: "Starts with whk_ or whr_",
        ..Field::default()
    };
    html! {
        section.narrow {
            (done(view.done))
            h1 { "Sign in" }
            p.lead { "Manage your hosted Kubernetes clusters." }
            form.card method="post" action="/sign-in" {
                (hidden(view.token))
                input type="hidden" name="next" value=(view.next);
                (trouble(view.problem, &["key"]))
                (field(&key, view.problem))
                button.primary.wide type="submit" { "Sign in" }
            }
            p.aside { a href={ "/sign-in/company?next=" (own_page(view.next)) } { "Use your company account" } }
            p.aside { "No account yet? " a href="/sign-up" { "Sign up" } "." }
            p.aside { "Using the CLI? Get a key with " code { "wheelhouse api-key create" } "." }
        }
    }
}

fn shown(status: StatusCode, visit: &Visit, of: &View<'_>) -> Response {
    page_with(status, &Shell { title: "Sign in", body: view(of), ..Shell::default() }, visit.cookie())
}

/// Where somebody comes who names no page.
pub async fn home(session: Result<Session, Problem>) -> Redirect {
    Redirect::to(if session.is_ok() { "/clusters" } else { "/sign-in" })
}

pub async fn page(State(app): State<App>, visit: Visit, Query(arriving): Query<Arriving>) -> Response {
    let token = token(&app, &visit);
    shown(StatusCode::OK, &visit, &View { token: &token, next: &arriving.next, done: arriving.done.as_deref(), problem: None })
}

pub async fn submit(State(app): State<App>, form: Submitted<Visit, SignIn>) -> Result<Response, Problem> {
    let Submitted { holder: visit, fields, once } = form;
    match Caller::of_key(&app, fields.key.trim()).await {
        Ok(caller) => {
            let cookies = begin_once(&app, &caller, once.draw(&app, &caller.key().id), once.made).await?;
            let cookies = cookies.ok_or_else(stale)?.map(|cookie| (SET_COOKIE, cookie));
            Ok((AppendHeaders(cookies), Redirect::to(own_page(&fields.next))).into_response())
        }
        Err(mut problem) if problem.status == StatusCode::UNAUTHORIZED => {
            problem.errors.push(FieldProblem { field: "key".into(), message: problem.detail.clone() });
            let token = token(&app, &visit);
            // 422 and not 401: this page is the answer, and there is nowhere else to sign in.
            Ok(shown(StatusCode::UNPROCESSABLE_ENTITY, &visit, &View { token: &token, next: &fields.next, done: None, problem: Some(&problem) }))
        }
        Err(problem) => Err(problem),
    }
}

/// The page to go to after signing in: one of the console's, whatever the form says.
pub(super) fn own_page(next: &str) -> &str {
    let known = ["/clusters", "/new-cluster", "/search", "/usage", "/audit", "/api-keys", "/members", "/identity-providers"];
    let mut known = known.into_iter().chain(["/cli", "/credentials", "/deleted-clusters", "/destinations", "/notifications"]);
    let is_own = |page: &str| next.strip_prefix(page).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let plain = next.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/-.".contains(&byte));
    if plain && !next.contains("..") && known.any(is_own) { next } else { "/clusters" }
}

/// Revokes a login, which would otherwise count against its user's limit, and ends a key's session. The cookie goes even if that fails.
pub async fn sign_out(State(app): State<App>, form: Submitted<SessionCookie, Nothing>) -> Response {
    let ended = async {
        let caller = Caller::of(&app, &form.holder.key).await?;
        if caller.stored_key().is_login() {
            let Err(problem) = logins::end(&app, &caller).await else { return Ok(()) };
            tracing::warn!(key = %caller.key().id, reason = %problem.detail, "failed to revoke a login at sign-out");
        }
        end(&app, &caller, form.holder.id()).await
    };
    let location = match ended.await {
        Err(problem) if problem.status != StatusCode::UNAUTHORIZED => {
            tracing::warn!(key = %form.holder.key.id, reason = %problem.detail, "failed to end a session at sign-out");
            "/sign-in?done=signed-out-here"
        }
        _ => "/sign-in?done=signed-out",
    };
    ([(SET_COOKIE, cookies::clear(cookies::SESSION))], Redirect::to(location)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signing_in_leads_to_a_page_of_ours() {
        for own in ["/clusters", "/clusters/demo/nodes", "/usage", "/cli", "/credentials", "/destinations", "/notifications"] {
            assert_eq!(own_page(own), own);
        }
        for other in ["", "//evil.example", "/\\evil.example", "https://evil.example", "/clusters//../x", "/clustersx", "/sign-out", "/clusters?x"] {
            assert_eq!(own_page(other), "/clusters", "{other}");
        }
    }

    #[test]
    fn a_refused_key_is_not_sent_back() {
        let problem = Problem::invalid("key", "the API key is not valid");
        let text = view(&View { token: "t", next: "/usage", done: None, problem: Some(&problem) }).into_string();
        assert!(text.contains("the API key is not valid") && text.contains(r#"name="key" type="password" value="""#), "{text}");
        assert!(text.contains(r#"name="next" value="/usage""#));
    }
}

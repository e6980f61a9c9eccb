//! `/oauth/authorize`: the browser's part of `wheelhouse login`.
//!
//! Any program on a machine can pose as the CLI, and a provider may sign a person in without a click. So the person confirms each login
//! (RFC 8252, 8.6).

use std::time::Duration;

use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use wheelhouse_meta::uri::escape;

use super::company_sign_in::{Goal, choices, login_providers, to_provider};
use super::failure::FormTarget;
use super::form::{Submitted, token};
use super::layout::{Shell, page_with};
use super::parts::hidden;
use super::session::{Id, Visit};
use crate::accounts::oidc::sealed::Sealed;
use crate::auth::Caller;
use crate::credentials::logins::{Login, log_in};
use crate::credentials::oauth::request::{Authorization, Invalid, Waiting};
use crate::credentials::oauth::{AUTHORIZE_PATH, Code, Error};
use crate::draw::Draw;
use crate::problem::Problem;
use crate::state::App;

/// The hidden field of the confirmation.
#[derive(Serialize, Deserialize)]
struct Question {
    /// Only the browser that logged in may answer.
    visit: Id,
    client: Waiting,
    code: Code,
}

impl Sealed for Question {
    const CONTEXT: &'static str = "login confirmation";
    const LIFE: Duration = Duration::from_secs(240);
}

#[derive(Deserialize)]
pub struct Answer {
    question: String,
    decision: String,
}

pub async fn start(State(app): State<App>, RawQuery(query): RawQuery) -> Result<Response, Problem> {
    let query = query.unwrap_or_default();
    let Authorization { client, account, provider } = match Authorization::parse(&query) {
        Ok(request) => request,
        Err(Invalid::ForPerson(detail)) => return Err(Problem::bad_request(detail)),
        Err(Invalid::ForClient(sent)) => return to_client(&app, &sent.0, Err(&sent.1)),
    };
    let started = async {
        let providers = login_providers(&app, &account, &provider).await?;
        if providers.len() == 1 {
            return to_provider(&app, &account, &providers[0], Goal::Cli(client.clone())).await;
        }
        let others = query.split('&').filter(|pair| pair.split('=').next() != Some("provider")).collect::<Vec<_>>().join("&");
        Ok(choices(&account, &providers, |name| format!("{AUTHORIZE_PATH}?{others}&provider={}", escape(name))))
    };
    started.await.or_else(|problem| report(&app, &client, &problem, "invalid_request"))
}

/// Stores a ticket for a person whom the provider has vouched for, and asks them to confirm.
pub async fn ask(app: &App, visit: &Visit, client: &Waiting, account: &str, provider: &str, login: Login) -> Result<Response, Problem> {
    let lifetime = login.lifetime;
    let ticket = Login { lifetime: Question::LIFE + Code::LIFE, description: format!("Unfinished CLI login with {provider}"), ..login };
    let key = log_in(app, account, &ticket, &mut Draw::fresh()).await?.key.key_id();
    let caller = Caller::of(app, &key).await?;
    let (redirect_uri, challenge) = (client.redirect_uri.clone(), client.challenge.clone());
    let code = Code { ticket: key, provider: provider.to_owned(), lifetime, redirect_uri, challenge };
    let question = Question { visit: visit.id, client: client.clone(), code }.seal(&app.session_key, app.clock.now())?;
    let body = view(caller.user(), &caller.tenant.spec.display_name, account, &token(app, visit), &question);
    let mut response = page_with(StatusCode::OK, &Shell { title: "Log in to the CLI", body, ..Shell::default() }, visit.cookie());
    response.extensions_mut().insert(FormTarget(client.origin().to_owned()));
    Ok(response)
}

fn view(user: &str, account_name: &str, account: &str, token: &str, question: &str) -> Markup {
    html! {
        section.narrow {
            h1 { "Log in to the CLI?" }
            p.lead { "A program on this computer asks to act as you. Allow it only if you have just run " code { "wheelhouse login" } "." }
            dl.facts {
                dt { "User" } dd { (user) }
                dt { "Account" } dd { (account_name) " " code { (account) } }
            }
            form.card method="post" action=(AUTHORIZE_PATH) {
                (hidden(token))
                input type="hidden" name="question" value=(question);
                div.buttons {
                    button.primary type="submit" name="decision" value="allow" { "Allow" }
                    button type="submit" name="decision" value="deny" { "Deny" }
                }
            }
        }
    }
}

pub async fn decide(State(app): State<App>, form: Submitted<Visit, Answer>) -> Result<Response, Problem> {
    let question = Question::open(&form.fields.question, &app.session_key, app.clock.now()).filter(|question| question.visit == form.holder.id);
    let Question { client, code, .. } = question.ok_or_else(|| Problem::conflict("this login has expired; run `wheelhouse login` again"))?;
    if form.fields.decision == "allow" {
        return to_client(&app, &client, Ok(code.seal(&app.session_key, app.clock.now())?.as_str()));
    }
    code.take_ticket(&app).await?;
    to_client(&app, &client, Err(&Error::new("access_denied", "the login was denied in the browser")))
}

/// Tells the waiting CLI of a problem. `code` is for one that is not an outage.
pub fn report(app: &App, client: &Waiting, problem: &Problem, code: &'static str) -> Result<Response, Problem> {
    to_client(app, client, Err(&Error::of(problem, code)))
}

/// A 303, so that the browser does not post the form again (RFC 9700, 4.12).
fn to_client(app: &App, client: &Waiting, result: Result<&str, &Error>) -> Result<Response, Problem> {
    Ok(Redirect::to(&client.response(result, app.oidc.public_url()?)).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_confirmation_names_the_user_and_the_account_as_text() {
        let text = view("acme:<b>", "<i>", "abcdefghij", "t", "q").into_string();
        assert!(text.contains("acme:&lt;b&gt;") && text.contains("&lt;i&gt; <code>abcdefghij"), "{text}");
    }
}

//! Signing up. The page after the form shows the first API key, once, and signs in with it.
//!
//! The token is used up only once the account exists, so that strangers cannot fill the system cluster. Until then a repeat draws the same account.

use std::net::SocketAddr;

use axum::extract::{ConnectInfo, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, PreEscaped, html};
use serde::Deserialize;

use super::form::result::Content;
use super::form::{Submitted, form_token, token};
use super::layout::{Shell, page_with};
use super::parts::{Field, copyable, field, hidden_as, trouble};
use super::session::{Visit, begin};
use crate::problem::Problem;
use crate::state::App;
use crate::state::invitation::Invitation;
use crate::tenants::{self, Welcome};

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct SignUp {
    name: String,
    email: String,
    invitation: String,
}

fn view(token: &str, fields: &SignUp, invited: bool, problem: Option<&Problem>) -> Markup {
    let name = Field {
        name: "name",
        label: "Name",
        value: &fields.name,
        required: true,
        autocomplete: "organization",
        hint: "Your name or your organization's.",
        ..Field::default()
    };
    let email = Field {
        name: "email",
        label: "E-mail address",
        kind: "email",
        value: &fields.email,
        required: true,
        autocomplete: "email",
        ..Field::default()
    };
    let invitation = Field { name: "invitation", label: "Invitation code", value: &fields.invitation, required: true, ..Field::default() };
    html! {
        section.narrow {
            h1 { "Sign up" }
            p.lead { "Your own Kubernetes control plane, ready in seconds." }
            form.card method="post" action="/sign-up" {
                (hidden_as(token))
                (trouble(problem, &["name", "email", "invitation"]))
                (field(&name, problem))
                (field(&email, problem))
                @if invited { (field(&invitation, problem)) }
                button.primary.wide type="submit" { "Sign up" }
            }
            p.aside { "Have an API key? " a href="/sign-in" { "Sign in" } "." }
        }
    }
}

fn welcome(welcome: &Welcome) -> Markup {
    html! {
        section.narrow {
            h1 { "Welcome, " (welcome.tenant.name) }
            p.lead { "This is your API key. It gives full access to your account and is shown only once. Save it in a password manager." }
            div.card {
                (copyable("secret", "API key", &welcome.key.text))
                p.hint { "Use it to sign in here, with " code { "wheelhouse login" } ", or as " code { "WHEELHOUSE_API_KEY" } " for Terraform." }
                p { a.button.primary.wide href="/clusters" { "I saved it, continue" } }
            }
        }
    }
}

pub async fn page(State(app): State<App>, invitation: Invitation, visit: Visit) -> Response {
    if let Some(id) = &visit.result {
        return first_key(&app, &visit, id).await.into_response();
    }
    let body = view(&form_token(&token(&app, &visit)), &SignUp::default(), invitation.is_required(), None);
    page_with(StatusCode::OK, &Shell { title: "Sign up", body, ..Shell::default() }, visit.cookie())
}

async fn first_key(app: &App, visit: &Visit, id: &str) -> Result<Response, Problem> {
    let Some(Content::Welcome { markup, key }) = Content::take(app, &visit.place(app), &visit.id, id).await? else {
        return Ok(Redirect::to(&format!("/api-keys?result={id}")).into_response());
    };
    Ok(page_with(StatusCode::OK, &Shell { title: "Welcome", body: PreEscaped(markup), ..Shell::default() }, begin(app, key)?))
}

pub async fn submit(
    State(app): State<App>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    invitation: Invitation,
    form: Submitted<Visit, SignUp>,
) -> Result<Response, Problem> {
    let Submitted { holder: visit, fields, once } = form;
    let request = wheelhouse_tenant_types::SignUp {
        name: fields.name.clone(),
        email: fields.email.clone(),
        invitation: Some(fields.invitation.clone()).filter(|code| !code.is_empty()),
    };
    if let Some(first) = once.earlier(&app, &visit.place(&app)).await? {
        return Ok(first.into_response());
    }
    let made = async {
        let made = tenants::make(&app, peer.ip(), &invitation, request, &mut once.draw(&app, "account")).await?;
        Ok::<_, Problem>((made, once.claim(&app, visit.place(&app)).await?))
    };
    match made.await {
        Ok((_, Some(first))) => Ok(first.into_response()),
        Ok((made, None)) => Ok(Content::Welcome { markup: welcome(&made).into_string(), key: made.key.key_id() }.shown_at("/sign-up")),
        Err(mut problem) => {
            let token = retry_token(&mut problem, once.token, form_token(&token(&app, &visit)));
            let body = view(&token, &fields, invitation.is_required(), Some(&problem));
            Ok(page_with(problem.status, &Shell { title: "Sign up", body, ..Shell::default() }, visit.cookie()))
        }
    }
}

/// After a server error the account may exist. The submitted token then makes the retry finish that sign-up and show its key.
fn retry_token(problem: &mut Problem, submitted: String, fresh: String) -> String {
    if !problem.status.is_server_error() {
        return fresh;
    }
    problem.detail = "sign-up did not finish; select Sign up again to complete it".into();
    submitted
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timed_out_sign_up_is_retried_as_the_same_submission() {
        let token = |mut problem| retry_token(&mut problem, "submitted".into(), "fresh".into());
        assert_eq!([token(Problem::unknown("")), token(Problem::conflict(""))], ["submitted", "fresh"]);
    }

    #[test]
    fn what_was_entered_stays_and_the_code_is_asked_for_where_one_is_needed() {
        let fields = SignUp { name: "Ada & Co".into(), email: "x".into(), invitation: String::new() };
        let problem = Problem::invalid("email", "must be an address of the form name@domain");
        let text = view("t", &fields, false, Some(&problem)).into_string();
        assert!(text.contains("Ada &amp; Co") && text.contains("must be an address") && !text.contains("Invitation"), "{text}");
        assert!(view("t", &fields, true, None).into_string().contains("Invitation code"));
    }
}

//! The credentials that stem from a user, and the button that revokes them all.

use axum::extract::Query;
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_meta::uri::escape;
use wheelhouse_tenant_types::{IssuedCredential, IssuedCredentials};

use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::parts::{Field, confirmed, count, data_table, done, field, time, warnings};
use super::session::Session;
use super::sign_in::Nothing;
use crate::credentials::{issued, revocation};
use crate::problem::Problem;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Selection {
    user: String,
    done: Option<String>,
}

fn table(title: &str, credentials: &[IssuedCredential]) -> Markup {
    html! {
        @if !credentials.is_empty() {
            h2 { (title) }
            (data_table(title, &["Credential", "Created by", "Expires", "Description"], html! {
                @for credential in credentials {
                    tr {
                        th scope="row" { (credential) }
                        td data-label="Created by" { (credential.created_by) @if credential.outlives_creator { " " span.pill.off { "Gone" } } }
                        td data-label="Expires" { @if credential.expires_at.is_empty() { "Never" } @else { (time(&credential.expires_at)) } }
                        td data-label="Description" { (credential.description) }
                    }
                }
            }))
        }
    }
}

fn shown(session: &Session, user: &str, after: Option<&str>, result: &Shown, found: &IssuedCredentials) -> Response {
    let account = session.account();
    let hint = "Their logins, what they created, and what that created in turn.";
    let input = Field { name: "user", label: "User", value: user, hint, ..Field::default() };
    let question = "Jobs and people that use these credentials lose access at once.";
    let body = html! {
        h1 { "Credentials" }
        p.lead {
            "Revoking does not stop a person's workloads, or change the Secrets that they have read. "
            "Each cluster's audit log shows both. The " a href="/members" { "members" } " and "
            a href="/identity-providers" { "providers" } " that they added stay too: check that you know each."
        }
        (done(after))
        (result)
        (warnings(&found.failures))
        form.card.form method="get" action="/credentials" { (field(&input, None)) button type="submit" { "Show" } }
        (table("Still valid", &found.items))
        @if found.items.is_empty() {
            p { "No valid credentials were found." }
        } @else if !user.is_empty() {
            (confirmed("Revoke all", user, question, &format!("/credentials/revoke?user={}", escape(user)), &account.token))
        }
        (table("Kept, because others depend on them", &found.kept))
        (table("Without a recorded creator", &found.unattributed))
    };
    account.page("Credentials", "/members", None, body)
}

pub async fn page(session: Session, Query(selection): Query<Selection>) -> Result<Response, Problem> {
    let user = selection.user.trim();
    let found = issued::find(&session.app, &session.caller, (!user.is_empty()).then_some(user)).await?;
    let result = session.take_result().await?;
    Ok(shown(&session, user, selection.done.as_deref(), &result, &found))
}

pub async fn revoke(Query(selection): Query<Selection>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let found = revocation::revoke_creator(&form.holder.app, &form.holder.caller, &selection.user).await?;
    Ok(report(html! {}, &found).shown_at(&format!("/credentials?user={}", escape(&selection.user))))
}

/// What a revocation has ended and what it has left, after `notice`.
pub fn report(notice: Markup, found: &IssuedCredentials) -> Content {
    let summary = html! { (notice) p role="status" { "Revoked " (count(found.revoked.len(), "credential")) "." } (warnings(&found.failures)) };
    Content::report(summary, html! { (table("Revoked", &found.revoked)) (table("Not revoked", &found.kept)) })
}

//! An account's destinations: list with their status, add, test, remove. Buckets are added with the CLI or Terraform.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{Destination, DestinationRequest, DestinationState, DestinationStatus, OtlpRequest, WebhookRequest};

use super::cluster_list::Done;
use super::form::Submitted;
use super::form::result::{Content, Shown};
use super::parts::{ACTIONS, Field, choice, confirmed, data_table, done, empty, field, hidden, time, titled, trouble};
use super::session::Session;
use super::sign_in::Nothing;
use crate::accounts::identity_providers::Mode;
use crate::logs::destinations;
use crate::problem::Problem;

const PATH: &str = "/destinations";

const PROTOCOLS: [(&str, &str); 3] = [("EventList", "Webhook"), ("Slack", "Slack (notifications only)"), ("OTLP", "OTLP over HTTP")];
const TOPICS: [(&str, &str); 3] = [("", "Everything"), ("audit", "Audit events"), ("notifications", "Notifications")];
const ACCOUNT: [(&str, &str); 3] = [("", "Unless clusters are named"), ("true", "Send them"), ("false", "Do not send them")];

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct NewDestination {
    name: String,
    protocol: String,
    url: String,
    authorization: String,
    secret: String,
    ca: String,
    send: String,
    clusters: String,
    account: String,
}

impl NewDestination {
    fn request(&self) -> DestinationRequest {
        let clusters: Vec<String> = self.clusters.split([' ', ',']).filter(|name| !name.is_empty()).map(str::to_owned).collect();
        let mut request = DestinationRequest {
            name: trim(&self.name).to_owned(),
            send: (!self.send.is_empty()).then(|| vec![self.send.clone()]),
            account: Some(self.account.parse().unwrap_or(clusters.is_empty())),
            clusters: (!clusters.is_empty()).then_some(clusters),
            ..DestinationRequest::default()
        };
        let headers = (!self.authorization.is_empty()).then(|| ("Authorization".to_owned(), self.authorization.clone())).into_iter().collect();
        let (url, ca) = (self.url.clone(), self.ca.clone());
        if self.protocol == "OTLP" {
            request.otlp = Some(OtlpRequest { url, ca, headers });
        } else {
            request.webhook = Some(WebhookRequest { url, ca, headers, secret: self.secret.clone(), format: self.protocol.clone() });
        }
        request
    }
}

/// What the request adds to the page.
#[derive(Default)]
struct Outcome<'a> {
    done: Option<&'a str>,
    refused: Option<(&'a NewDestination, &'a Problem)>,
    /// Why a test event was not accepted.
    failed_test: Shown,
}

fn view(token: &str, all: &[Destination], is_owner: bool, outcome: &Outcome<'_>) -> Markup {
    html! {
        h1 { "Destinations" }
        p.lead { "A destination receives audit events and notifications, in order and at least once." }
        (done(outcome.done))
        (outcome.failed_test)
        (titled("list", "Receivers", html! {
            @if all.is_empty() {
                (empty("No destinations yet", html! { p { "Add one to keep the audit log, or to hear when a cluster is down." } }))
            } @else {
                (table(token, all, is_owner))
            }
        }))
        @if is_owner { (add_form(token, outcome)) }
    }
}

fn table(token: &str, all: &[Destination], is_owner: bool) -> Markup {
    let rows = html! {
        @for destination in all {
            @let name = &destination.name;
            tr {
                td { (name) }
                td data-label="Receiver" { (destination.target().0) " " code.breaks { (destination.target().1) } }
                td data-label="Sends" {
                    (destination.send.join(" and "))
                    @if !destination.clusters.is_empty() { " of " code { (destination.clusters.join(", ")) } }
                    @if destination.account { @if !destination.clusters.is_empty() { " and" } " of the whole account" }
                }
                td data-label="Status" { @if let Some(status) = &destination.status { (state(status)) } }
                td.actions {
                    @if is_owner {
                        form method="post" action={ (PATH) "/" (name) "/test" } {
                            (hidden(token))
                            button.small type="submit" { "Test" span.unseen { " destination " (name) } }
                        }
                        @let question = "It still receives the events up to now.";
                        (confirmed("Remove", &format!("destination {name}"), question, &format!("{PATH}/{name}/remove"), token))
                    }
                }
            }
        }
    };
    data_table("Table of destinations", &["Name", "Receiver", "Sends", "Status", ACTIONS], rows)
}

fn state(status: &DestinationStatus) -> Markup {
    html! {
        span.pill.good[status.state == DestinationState::Healthy].bad[status.state == DestinationState::Failing] { (status.state.as_str()) }
        @if !status.error.is_empty() { p.hint { (status.lag_seconds) " s behind: " (status.error) } }
        @if let Some(at) = &status.last_delivered { p.hint { "Last delivery: " (time(at)) } }
    }
}

fn add_form(token: &str, outcome: &Outcome<'_>) -> Markup {
    let blank = NewDestination::default();
    let (sent, problem) = outcome.refused.map_or((&blank, None), |(sent, problem)| (sent, Some(problem)));
    let secret = |name: &str, label: &str, hint: &str| {
        field(&Field { name, label, hint, kind: "password", autocomplete: "new-password", ..Field::default() }, None)
    };
    let clusters_hint = "Names or patterns such as prod-*. Defaults to all.";
    let body = html! {
        form.card method="post" action=(PATH) {
            (hidden(token))
            (trouble(problem, &["name", "send"]))
            (field(&Field { name: "name", label: "Name", value: &sent.name, required: true, ..Field::default() }, problem))
            (choice("protocol", "Protocol", &PROTOCOLS, &sent.protocol, None))
            (field(&Field { name: "url", label: "URL", hint: "It must accept a test event.", required: true, ..Field::default() }, None))
            (secret("authorization", "Authorization header", "Such as Bearer and a token."))
            (secret("secret", "Signing secret", "For a webhook: whsec_ and 24 to 64 bytes in base64."))
            (choice("send", "Send", &TOPICS, &sent.send, problem))
            (field(&Field { name: "clusters", label: "Clusters", value: &sent.clusters, hint: clusters_hint, ..Field::default() }, None))
            (choice("account", "Events of the whole account, such as changes of members, keys and any cluster", &ACCOUNT, &sent.account, None))
            div.field {
                label for="ca" { "CA certificates in PEM" span.dim { " (optional)" } }
                textarea id="ca" name="ca" rows="2" spellcheck="false" { (sent.ca) }
            }
            button.primary type="submit" { "Add destination" }
            p.hint { "For S3 and other headers, use " code { "wheelhouse destination add" } "." }
        }
    };
    titled("new", "Add a destination", body)
}

async fn shown(session: &Session, outcome: Outcome<'_>) -> Result<Response, Problem> {
    let all = destinations::all(&session.app, &session.caller).await?;
    let account = session.account();
    let body = view(&account.token, &all, session.caller.account_role() == Some(Role::Owner), &outcome);
    Ok(account.page("Destinations", "/audit", outcome.refused.map(|(_, problem)| problem), body))
}

pub async fn page(session: Session, Query(after): Query<Done>) -> Result<Response, Problem> {
    shown(&session, Outcome { done: after.done.as_deref(), failed_test: session.take_result().await?, refused: None }).await
}

pub async fn submit(form: Submitted<Session, NewDestination>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, .. } = form;
    match destinations::save(&session.app, &session.caller, fields.request(), Mode::Create).await {
        Ok(_) => Ok(Redirect::to("/destinations?done=destination-added").into_response()),
        Err(problem) => shown(&session, Outcome { refused: Some((&fields, &problem)), ..Outcome::default() }).await,
    }
}

pub async fn test(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Response, Problem> {
    let test = destinations::send_test(&form.holder.app, &form.holder.caller, &name).await?;
    if test.accepted {
        return Ok(Redirect::to("/destinations?done=destination-tested").into_response());
    }
    let failure = html! { div.trouble role="alert" { p.what { "The test failed" } p { (test.message) } } };
    Ok(Content::Report(failure.into_string()).shown_at(PATH))
}

pub async fn remove(Path(name): Path<String>, form: Submitted<Session, Nothing>) -> Result<Redirect, Problem> {
    destinations::remove(&form.holder.app, &form.holder.caller, &name).await?;
    Ok(Redirect::to("/destinations?done=destination-removed"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(is_owner: bool, outcome: &Outcome<'_>) -> String {
        view("t", &[Destination { name: "siem".into(), ..Destination::default() }], is_owner, outcome).into_string()
    }

    #[test]
    fn a_refused_form_keeps_its_values_but_no_secret() {
        let form = "name=chat&protocol=Slack&url=https://a/hunter2&authorization=hunter2&secret=hunter2&clusters=a,+b";
        let sent: NewDestination = serde_urlencoded::from_str(form).unwrap();
        let request = sent.request();
        assert_eq!((request.clusters.unwrap().join("|"), request.webhook.unwrap().format), ("a|b".to_owned(), "Slack".to_owned()));
        let problem = Problem::invalid("webhook.url", "no response");
        let page = text(true, &Outcome { refused: Some((&sent, &problem)), ..Outcome::default() });
        assert!(page.contains(r#"value="chat""#) && page.contains("no response") && !page.contains("hunter2"), "{page}");
    }

    #[test]
    fn the_accounts_events_go_to_a_destination_of_some_clusters_only_on_request() {
        let account = |form: &str| serde_urlencoded::from_str::<NewDestination>(form).unwrap().request().account;
        assert_eq!(["", "account=false", "clusters=shop", "clusters=shop&account=true"].map(account), [true, false, false, true].map(Some));
    }

    #[test]
    fn the_list_says_whether_a_destination_receives_the_accounts_events() {
        let sends = |account: bool| {
            let destination = Destination { send: vec!["audit".into()], clusters: vec!["shop".into()], account, ..Destination::default() };
            table("t", &[destination], false).into_string()
        };
        assert!(sends(true).contains(">audit of <code>shop</code> and of the whole account</td>"), "{}", sends(true));
        assert!(sends(false).contains(">audit of <code>shop</code></td>"), "{}", sends(false));
    }

    #[test]
    fn only_an_owner_gets_forms() {
        assert_eq!([true, false].map(|is_owner| text(is_owner, &Outcome::default()).matches("<form").count()), [3, 0]);
    }
}

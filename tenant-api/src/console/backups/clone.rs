//! Cloning a cluster, and releasing the clone.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;

use super::moment::{Choice, Picker};
use super::shown;
use crate::clusters::backups::clone::{self, Source};
use crate::clusters::{Create, PublicCluster, find};
use crate::console::form::Submitted;
use crate::console::parts::{Field, field, hidden, trouble};
use crate::console::session::Session;
use crate::problem::Problem;
use crate::state::App;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    name: String,
    #[serde(rename = "from.at")]
    at: String,
    #[serde(flatten)]
    choice: Choice,
}

#[derive(Deserialize)]
pub struct Release {}

fn view(token: &str, cluster: &PublicCluster, picker: &Picker, fields: &Fields, problem: Option<&Problem>) -> Markup {
    let hint = "Lowercase letters, digits, hyphens and dots. You cannot change it later.";
    let name = Field { name: "name", label: "Name of the clone", value: &fields.name, hint, required: true, max: Some(63), ..Field::default() };
    html! {
        form.card.form method="post" action={ "/clusters/" (cluster.name) "/clone" } {
            h2 { "Clone " (cluster.name) }
            p { "The clone gets its own keys, and none of this cluster's nodes, volumes or credentials. It is held until you release it." }
            (hidden(token))
            (trouble(problem, &["name", "from.at"]))
            (field(&name, problem))
            (picker.view("from.at", &fields.at, &fields.choice, problem))
            p.hint { "Leave both empty to clone the latest state." }
            div.buttons { button.primary type="submit" { "Create clone" } a.button href={ "/clusters/" (cluster.name) "/backups" } { "Cancel" } }
        }
    }
}

/// Shown above every page of a held cluster. Only with a `token` does it offer the release.
pub fn banner(token: Option<&str>, cluster: &PublicCluster) -> Markup {
    html! {
        @if cluster.held {
            form.held method="post" action={ "/clusters/" (cluster.name) "/release" } {
                p { b { "This cluster is held." } " It schedules no pods, starts no Jobs and calls no webhooks until you release it." }
                @if let Some(token) = token { (hidden(token)) button.small type="submit" { "Release" span.unseen { " " (cluster.name) } } }
            }
        }
    }
}

pub async fn page(State(app): State<App>, session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    let cluster = find(&session.caller, &name).await?;
    let picker = Picker::load(&app, &session.caller, &cluster).await;
    Ok(shown(&app, &session, &cluster, None, |token, cluster| view(token, cluster, &picker, &Fields::default(), None)))
}

pub async fn submit(State(app): State<App>, Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let source = find(&session.caller, &name).await?;
    let request = Create { name: fields.name.trim().to_owned(), ..Create::default() };
    let made = async {
        let at = fields.choice.optional("from.at", &fields.at, app.clock.now())?;
        let from = Source { cluster: name, at: at.map(|at| at.to_string()) };
        clone::make(&app, &session.caller, request, &from, crate::clusters::Extras::default(), &once.idempotency()).await
    };
    Ok(match made.await {
        Ok(clone) => Redirect::to(&format!("/clusters/{}/backups", clone.name())).into_response(),
        Err(problem) => {
            let picker = Picker::load(&app, &session.caller, &source).await;
            shown(&app, &session, &source, Some(&problem), |token, cluster| view(token, cluster, &picker, &fields, Some(&problem)))
        }
    })
}

pub async fn release(Path(name): Path<String>, form: Submitted<Session, Release>) -> Result<Redirect, Problem> {
    let cluster = clone::lift_hold(&form.holder.caller, &name).await?;
    Ok(Redirect::to(&format!("/clusters/{}/backups?done=released", cluster.name())))
}

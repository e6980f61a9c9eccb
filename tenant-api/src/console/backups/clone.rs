//! Cloning a cluster, and the source of a clone.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_tenant_types::{CloneSource, ClonedFrom, Cluster as PublicCluster, ClusterRequest};

use super::form_page;
use super::moment::{Choice, Picker};
use crate::clusters;
use crate::console::form::Submitted;
use crate::console::frame::ClusterPage;
use crate::console::named_settings::{self, Typed};
use crate::console::parts::{hidden, name_field, time, trouble};
use crate::console::session::Session;
use crate::problem::Problem;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    name: String,
    #[serde(rename = "from.at")]
    at: String,
    #[serde(flatten)]
    choice: Choice,
    #[serde(flatten)]
    settings: Typed,
}

fn view(token: &str, cluster: &PublicCluster, picker: &Picker, fields: &Fields, problem: Option<&Problem>) -> Markup {
    html! {
        form.card.form method="post" action={ "/clusters/" (cluster.name) "/clone" } {
            h2 { "Clone " (cluster.name) }
            p { "The clone gets its own keys, and none of this cluster's nodes, volumes, external addresses or credentials. It is held until you release it." }
            p { "A claim whose volume has been copied gets the files of its last copy before that moment, once the clone has a node." }
            (hidden(token))
            (trouble(problem, &["name", "from.at"]))
            (name_field("Name of the clone", &fields.name, problem))
            (picker.view("from.at", &fields.at, &fields.choice, problem))
            p.hint { "Leave both empty to clone the latest state." }
            (named_settings::for_new_cluster(&fields.settings, problem))
            div.buttons { button.primary type="submit" { "Create clone" } a.button href={ "/clusters/" (cluster.name) "/backups" } { "Cancel" } }
        }
    }
}

/// Where a clone comes from, and how old its data is.
pub fn source(source: &ClonedFrom) -> Markup {
    html! {
        dl.facts {
            dt { "Cloned from" } dd { (source.source()) }
            @if let Some(at) = &source.objects_as_of { dt { "Objects as of" } dd { (time(at)) } }
            @if let Some(at) = &source.volumes_as_of { dt { "Oldest copy of a volume" } dd { (time(at)) } }
        }
    }
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    Ok(form_page(&ClusterPage::find(&session, &name).await?, view, &Fields::default(), None).await)
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let Submitted { holder: session, fields, once } = form;
    let page = ClusterPage::find(&session, &name).await?;
    let made = async {
        let at = fields.choice.optional("from.at", &fields.at, session.app.clock.now())?;
        let from = Some(CloneSource { cluster: name, at: at.map(|at| at.to_string()) });
        let settings = Some(named_settings::given(&fields.settings)?);
        let request = ClusterRequest { name: fields.name.trim().to_owned(), from, settings, ..ClusterRequest::default() };
        clusters::make(&session.app, &session.caller, request, &once.idempotency()).await
    };
    Ok(match made.await {
        Ok(clone) => Redirect::to(&format!("/clusters/{}/backups", clone.name())).into_response(),
        Err(problem) => form_page(&page, view, &fields, Some(&problem)).await,
    })
}

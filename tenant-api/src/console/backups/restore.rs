//! Restoring a cluster in place, once its name has been typed.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::Cluster as PublicCluster;

use super::form_page;
use super::moment::{Choice, Picker};
use crate::clusters::backups::restore;
use crate::console::form::Submitted;
use crate::console::frame::ClusterPage;
use crate::console::parts::{Field, field, hidden, trouble};
use crate::console::session::Session;
use crate::problem::Problem;
use crate::state::App;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Fields {
    at: String,
    confirmation: String,
    #[serde(flatten)]
    choice: Choice,
}

fn view(token: &str, cluster: &PublicCluster, picker: &Picker, fields: &Fields, problem: Option<&Problem>) -> Markup {
    let label = format!("Type {} to confirm", cluster.name);
    let confirmation = Field { name: "confirmation", label: &label, required: true, pattern: Some(&cluster.name), ..Field::default() };
    html! {
        form.card.form.grave method="post" action={ "/clusters/" (cluster.name) "/restore" } {
            h2 { "Restore " (cluster.name) " in place?" }
            p { "The cluster's objects return to the moment that you choose. Objects created since then are deleted." }
            p { "The Kubernetes API refuses requests meanwhile. Nodes and kubeconfigs stay as they are, and the present state stays restorable." }
            (hidden(token))
            (trouble(problem, &["at", "confirmation"]))
            (picker.view("at", &fields.at, &fields.choice, problem))
            (field(&confirmation, problem))
            div.buttons { button.danger type="submit" { "Restore cluster" } a.button href={ "/clusters/" (cluster.name) "/backups" } { "Cancel" } }
        }
    }
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    Ok(form_page(&ClusterPage::find(&session, &name).await?, view, &Fields::default(), None).await)
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Fields>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&form.holder, &name).await?;
    Ok(match start(&form.holder.app, &form, page.stored.clone()).await {
        Ok(cluster) => Redirect::to(&format!("/clusters/{}/backups", cluster.name())).into_response(),
        Err(problem) => form_page(&page, view, &form.fields, Some(&problem)).await,
    })
}

async fn start(app: &App, form: &Submitted<Session, Fields>, cluster: Cluster) -> Result<Cluster, Problem> {
    let at = form.fields.choice.required("at", &form.fields.at, app.clock.now())?;
    if form.fields.confirmation.trim() != cluster.name() {
        return Err(Problem::invalid("confirmation", format!("must be the cluster's name, {}", cluster.name())));
    }
    restore::start(app, &form.holder.caller, cluster, at, false, &form.once.idempotency()).await
}

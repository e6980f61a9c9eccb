//! Deleting a cluster, once its name has been typed.

use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_tenant_types::group_volumes::deletion_warning;
use wheelhouse_tenant_types::{Cluster as PublicCluster, NodeGroup, consent};

use super::backups::deleted::prospect;
use super::form::Submitted;
use super::frame::ClusterPage;
use super::parts::{Field, field, hidden, trouble};
use super::session::Session;
use crate::clusters::{self, find};
use crate::node_groups;
use crate::pages::Page;
use crate::problem::Problem;

#[derive(Deserialize)]
pub struct Delete {
    #[serde(default)]
    confirmation: String,
    /// Identifies the volumes that the page named.
    #[serde(default)]
    shown: String,
}

fn view(token: &str, cluster: &PublicCluster, groups: &[NodeGroup], problem: Option<&Problem>) -> Markup {
    let label = format!("Type {} to confirm", cluster.name);
    // A name is a DNS label: no character of it means anything in a pattern.
    let confirmation = Field { name: "confirmation", label: &label, required: true, pattern: Some(&cluster.name), ..Field::default() };
    html! {
        form.card.form.grave method="post" action={ "/clusters/" (cluster.name) "/delete" } {
            h2 { "Delete " (cluster.name) "?" }
            p { "This deletes all objects in the cluster, its keys and its kubeconfigs. " (prospect(cluster)) }
            p { "The machines of its node groups are terminated. Machines that you joined yourself keep running until you shut them down." }
            @for warning in groups.iter().filter_map(deletion_warning) { p { (warning) } }
            input type="hidden" name="shown" value=(consent::shown(groups));
            @if cluster.deletion_protection && problem.is_none() {
                p.trouble { "Deletion protection is on. " a href={ "/clusters/" (cluster.name) "/settings" } { "Turn it off in the settings" } " first." }
            }
            (hidden(token))
            (trouble(problem, &["confirmation"]))
            (field(&confirmation, problem))
            div.buttons { button.danger type="submit" { "Delete cluster" } a.button href={ "/clusters/" (cluster.name) "/settings" } { "Cancel" } }
        }
    }
}

async fn shown(session: &Session, name: &str, problem: Option<&Problem>) -> Result<Response, Problem> {
    let page = ClusterPage::find(session, name).await?;
    let groups = node_groups::all(&session.caller, name, &Page::whole()).await?.items;
    let groups: Vec<NodeGroup> = groups.iter().map(node_groups::public).collect();
    Ok(page.show("/settings", problem, view(&page.account.token, &page.cluster, &groups, problem)))
}

pub async fn page(session: Session, Path(name): Path<String>) -> Result<Response, Problem> {
    shown(&session, &name, None).await
}

pub async fn submit(Path(name): Path<String>, form: Submitted<Session, Delete>) -> Result<Response, Problem> {
    let session = form.holder;
    // A stranger's name does not exist, confirmed or not.
    let cluster = find(&session.caller, &name).await?;
    if form.fields.confirmation.trim() != cluster.name() {
        let problem = Problem::invalid("confirmation", format!("must be the cluster's name, {}", cluster.name()));
        return shown(&session, &name, Some(&problem)).await;
    }
    match clusters::remove(&session.caller, &name, Some(&form.fields.shown)).await {
        Ok(()) => Ok(Redirect::to("/clusters?done=deleting").into_response()),
        Err(problem) => shown(&session, &name, Some(&problem)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_browser_asks_for_the_name_already() {
        let text = view("t", &PublicCluster { name: "demo".into(), ..PublicCluster::default() }, &[], None).into_string();
        assert!(text.contains("Type demo to confirm") && text.contains(r#"required pattern="demo""#), "{text}");
        assert!(text.contains("node groups are terminated") && text.contains("joined yourself keep running"), "{text}");
    }
}

//! All clusters of a tenant, live.

use axum::extract::{Query, State};
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;

use super::form::token;
use super::layout::{Account, Shell, page as answer};
use super::parts::{done, empty, more, pill, time};
use super::session::Session;
use super::stream::Fragment;
use crate::clusters::{self, PublicCluster};
use crate::pages::{Items, Page};
use crate::problem::Problem;
use crate::state::App;

/// `?done=`
#[derive(Deserialize)]
pub struct Done {
    pub done: Option<String>,
}

fn view(clusters: &Items<PublicCluster>, code: Option<&str>) -> Markup {
    html! {
        (done(code))
        div.title {
            h1 { "Clusters" }
            a.button.primary href="/new-cluster" { "Create cluster" }
        }
        div id="clusters" { (table(&clusters.items)) }
        (more("/clusters", clusters.next.as_deref()))
    }
}

/// What is in the element `clusters`.
pub fn fragment(clusters: &[PublicCluster]) -> Fragment {
    ("clusters", table(clusters))
}

fn table(clusters: &[PublicCluster]) -> Markup {
    if clusters.is_empty() {
        let next = html! {
            p { "Get a Kubernetes control plane in seconds, then add nodes to it." }
            p { a.button.primary href="/new-cluster" id="create-first" { "Create your first cluster" } }
        };
        return empty("No clusters yet", next);
    }
    html! {
        div.scroll tabindex="0" role="group" aria-label="Table of clusters" {
            table {
                thead { tr { th scope="col" { "Name" } th scope="col" { "State" } th scope="col" { "Replicas ready" } th scope="col" { "Version" } th scope="col" { "Created" } } }
                tbody {
                    @for cluster in clusters {
                        tr {
                            th scope="row" { a id={ "open-" (cluster.name) } href={ "/clusters/" (cluster.name) } { (cluster.name) } }
                            td.state { (pill(cluster.state)) }
                            td data-label="Replicas" { (cluster.ready_replicas) " of " (cluster.replicas) }
                            td data-label="Version" { (cluster.version) }
                            td data-label="Created" { (time(cluster.created_at.as_deref().unwrap_or_default())) }
                        }
                    }
                }
            }
        }
    }
}

pub async fn page(State(app): State<App>, session: Session, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let clusters = clusters::all(&app, &session.caller, &query).await?;
    // The stream shows all clusters, which is this page where there is no other.
    let live = (clusters.next.is_none() && !query.is_further()).then(|| "/live/clusters".to_owned());
    let account = Account::of(&session, token(&app, &session));
    let deleted = crate::backups::deleted::all(&app, &session.caller).await;
    // A cluster joins the deleted ones when its deletion is complete, which the stream does not show.
    let refresh = clusters.items.iter().any(|cluster| cluster.state == clusters::ClusterState::Deleting).then_some("5");
    let body = html! {
        (view(&clusters, after.done.as_deref()))
        div id="deleted" data-refresh=[refresh] { (super::backups::deleted::section(&deleted)) }
    };
    Ok(answer(&Shell { title: "Clusters", account: Some(&account), section: "/clusters", live, body }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clusters::ClusterState;

    #[test]
    fn an_empty_list_says_what_to_do() {
        let text = view(&Items { items: vec![], next: None }, None).into_string();
        assert!(text.contains("No clusters yet") && text.contains("Create your first cluster"), "{text}");
    }

    #[test]
    fn a_row_says_how_a_cluster_is() {
        let cluster = PublicCluster { name: "demo".into(), state: ClusterState::Ready, replicas: 5, ready_replicas: 4, ..PublicCluster::default() };
        let text = table(&[cluster]).into_string();
        assert!(text.contains(r#"href="/clusters/demo""#) && text.contains("4 of 5") && text.contains(">Ready<"), "{text}");
    }
}

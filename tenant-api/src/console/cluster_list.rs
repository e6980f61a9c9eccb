//! All clusters of a tenant, live.
//!
//! The stream sends the clusters' states. Their nodes and issues are read from the clusters that are in use, when the page refreshes itself.
//! A browser that opens the page gets it without them, and refreshes it at once.

use std::collections::HashMap;
use std::time::Duration;

use axum::extract::Query;
use axum::http::HeaderMap;
use axum::response::Response;
use futures::StreamExt;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState, Items};

use super::layout::{Shell, page as answer, state};
use super::overview::{Glance, glance};
use super::parts::{data_table, done, empty, more, time};
use super::session::Session;
use super::stream::Fragment;
use crate::clusters;
use crate::pages::Page;
use crate::problem::Problem;

/// Each cluster that is read costs a connection and seven lists.
const MAX_READ: usize = 20;
const CONCURRENCY: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(10);

/// By the cluster's name.
type Glances = HashMap<String, Glance>;

/// `?done=`
#[derive(Deserialize)]
pub struct Done {
    pub done: Option<String>,
}

fn view(clusters: &Items<PublicCluster>, glances: &Glances, may_create: bool) -> Markup {
    html! {
        div.title {
            h1 { "Clusters" }
            @if may_create { a.button.primary href="/new-cluster" { "Create cluster" } }
        }
        div id="clusters" { (table(&clusters.items, Some(glances), may_create)) }
        (more("/clusters", clusters.next.as_deref()))
    }
}

/// What is in the element `clusters`.
pub fn fragment(clusters: &[PublicCluster], may_create: bool) -> Fragment {
    ("clusters", table(clusters, None, may_create))
}

/// Without `glances`, the script keeps the nodes and issues that the page shows of ready clusters.
fn table(clusters: &[PublicCluster], glances: Option<&Glances>, may_create: bool) -> Markup {
    if clusters.is_empty() && !may_create {
        return empty("No clusters", html! { p { "The clusters that you have a role on appear here." } });
    }
    if clusters.is_empty() {
        let next = html! {
            p { "Get a Kubernetes control plane in seconds, then add nodes to it." }
            p { a.button.primary href="/new-cluster" id="create-first" { "Create your first cluster" } }
        };
        return empty("No clusters yet", next);
    }
    let rows = html! {
        @for cluster in clusters {
            @let keep = glances.is_none() && cluster.state == ClusterState::Ready;
            @let glance = glances.and_then(|glances| glances.get(&cluster.name));
            tr id={ "cluster-" (cluster.name) } {
                th scope="row" { a id={ "open-" (cluster.name) } href={ "/clusters/" (cluster.name) } { (cluster.name) } }
                td.state {
                    (state(cluster)) " "
                    span data-keep[keep] {
                        @if let Some(worst) = glance.and_then(|glance| glance.worst) { span.pill.(worst.class()) { "Needs attention" } }
                    }
                }
                td data-label="Replicas" { (cluster.ready_replicas) " of " (cluster.replicas) }
                td data-label="Nodes" data-keep[keep] { (nodes(glance)) }
                td data-label="Version" { (cluster.version) }
                td data-label="Created" {
                    (time(cluster.created_at.as_deref().unwrap_or_default()))
                    @if let Some(at) = &cluster.expires_at { p.hint { "Expires " (time(at)) } }
                }
            }
        }
    };
    data_table("Table of clusters", &["Name", "State", "Replicas ready", "Nodes ready", "Version", "Created"], rows)
}

fn nodes(glance: Option<&Glance>) -> String {
    match glance {
        None | Some(Glance { nodes: None, .. }) => "–".to_owned(),
        Some(Glance { nodes: Some(0), .. }) => "0".to_owned(),
        Some(Glance { ready_nodes, nodes: Some(nodes), truncated, .. }) => {
            format!("{ready_nodes} of {}{nodes}", if *truncated { "the first " } else { "" })
        }
    }
}

/// A cluster that fails or does not answer in time is left out.
async fn read(session: &Session, clusters: &[PublicCluster]) -> Glances {
    let ready =
        clusters.iter().filter(|cluster| cluster.state == ClusterState::Ready && session.caller.may(Role::Viewer, &cluster.name)).take(MAX_READ);
    let reads: Vec<_> =
        ready.map(|cluster| async move { Some((cluster.name.clone(), glance(&session.app, &session.caller, cluster).await.ok()?)) }).collect();
    let ended: Vec<_> = futures::stream::iter(reads).buffer_unordered(CONCURRENCY).take_until(tokio::time::sleep(TIMEOUT)).collect().await;
    ended.into_iter().flatten().collect()
}

pub async fn page(session: Session, headers: HeaderMap, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let clusters = clusters::all(&session.app, &session.caller, &query).await?;
    // The stream shows all clusters, which is this page where there is no other.
    let live = (clusters.next.is_none() && !query.is_further()).then(|| "/live/clusters".to_owned());
    let account = session.account();
    let is_opening = headers.get("sec-fetch-dest").is_some_and(|destination| destination == "document");
    let glances = async { if is_opening { Glances::new() } else { read(&session, &clusters.items).await } };
    let (glances, deleted) = tokio::join!(glances, super::backups::deleted::latest(&session));
    // A cluster joins the deleted ones when its deletion is complete, which the stream does not show.
    let has = |state| clusters.items.iter().any(|cluster| cluster.state == state);
    let refresh = match (is_opening && has(ClusterState::Ready), has(ClusterState::Deleting)) {
        (true, _) => 0,
        (false, true) => 5,
        (false, false) => 30,
    };
    let may_create = account.grants.highest() >= Some(Role::Admin);
    let body = html! {
        (done(after.done.as_deref()))
        div id="list" data-refresh=(refresh) { (view(&clusters, &glances, may_create)) (super::backups::deleted::section(&deleted, &account.grants)) }
    };
    Ok(answer(&Shell { title: "Clusters", account: Some(&account), section: "/clusters", live, body }))
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::Cluster as PublicCluster;

    use super::*;
    use crate::console::inventory::Health;

    #[test]
    fn an_empty_list_says_what_to_do() {
        let text = view(&Items { items: vec![], next: None }, &Glances::new(), true).into_string();
        assert!(text.contains("No clusters yet") && text.contains("Create your first cluster"), "{text}");
        assert!(!view(&Items { items: vec![], next: None }, &Glances::new(), false).into_string().contains("/new-cluster"));
    }

    #[test]
    fn a_row_says_how_a_cluster_is() {
        let cluster = PublicCluster { name: "demo".into(), state: ClusterState::Ready, replicas: 5, ready_replicas: 4, ..PublicCluster::default() };
        let text = table(&[cluster.into()], None, true).into_string();
        assert!(text.contains(r#"href="/clusters/demo""#) && text.contains("4 of 5") && text.contains(">Ready<"), "{text}");
    }

    #[test]
    fn a_row_has_the_nodes_and_issues_of_the_overview() {
        let cluster = PublicCluster { name: "demo".into(), state: ClusterState::Ready, ..PublicCluster::default() };
        let glance = Glance { ready_nodes: 1, nodes: Some(2), worst: Some(Health::Failing), ..Glance::default() };
        let text = table(&[cluster.into()], Some(&Glances::from([("demo".into(), glance)])), true).into_string();
        assert!(text.contains(r#""Nodes">1 of 2<"#) && text.contains("Needs attention") && !text.contains("data-keep"), "{text}");
    }

    #[test]
    fn the_stream_clears_nodes_and_issues_only_of_clusters_that_are_not_ready() {
        let keeps =
            |state| fragment(&[PublicCluster { state, ..PublicCluster::default() }.into()], true).1.into_string().matches("data-keep").count();
        assert_eq!([ClusterState::Ready, ClusterState::Suspended].map(keeps), [2, 0]);
    }
}

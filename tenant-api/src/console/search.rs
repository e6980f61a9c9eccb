//! Search over an account's clusters, their workloads, pods, Services and nodes, and the console's pages.

use std::time::Duration;

use axum::extract::Query;
use axum::response::Response;
use futures::StreamExt;
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::{Grants, Role};
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState};

use super::inventory::{self, Listing, NODES, PODS, SERVICES, WORKLOADS, contains_words};
use super::layout::{self, sections, tabs};
use super::parts::{count, empty};
use super::session::Session;
use crate::auth::Caller;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters;
use crate::pages::Page;
use crate::problem::Problem;
use crate::state::App;

/// Each searched cluster costs a connection and eight lists.
const MAX_CLUSTERS: usize = 20;
const CONCURRENCY: usize = 3;
const TIMEOUT: Duration = Duration::from_secs(15);
const MAX_RESULTS: usize = 100;

#[derive(Deserialize)]
pub struct Search {
    #[serde(default)]
    q: String,
}

pub async fn page(session: Session, Query(search): Query<Search>) -> Result<Response, Problem> {
    let query = search.q.trim();
    let results = if query.is_empty() {
        empty("Search your account", html! { p { "Find clusters, workloads, pods, Services and nodes by name or status." } })
    } else {
        results(&session.app, &session.caller, query).await?
    };
    let body = html! {
        div.title { h1 { "Search" } }
        form.toolbar action="/search" {
            input type="search" name="q" value=(query) aria-label="Query" autofocus[query.is_empty()];
            button type="submit" { "Search" }
        }
        (results)
    };
    Ok(session.account().page("Search", "", None, body))
}

async fn results(app: &App, caller: &Caller, query: &str) -> Result<Markup, Problem> {
    let clusters = clusters::all(app, caller, &Page::whole()).await?.items;
    let mut rows = pages(&clusters, caller.grants(), query);
    let is_searchable = |cluster: &&PublicCluster| cluster.state == ClusterState::Ready && caller.may(Role::Viewer, &cluster.name);
    let ready: Vec<&str> = clusters.iter().filter(is_searchable).map(|cluster| cluster.name.as_str()).collect();
    let searches: Vec<_> = ready.iter().take(MAX_CLUSTERS).map(|cluster| objects(app, caller, cluster, query)).collect();
    let found: Vec<_> = futures::stream::iter(searches).buffered(CONCURRENCY).take_until(tokio::time::sleep(TIMEOUT)).collect().await;
    let incomplete = ready.len() - found.iter().flatten().filter(|listing| !listing.truncated).count();
    for (cluster, listing) in ready.iter().zip(found) {
        for item in listing.unwrap_or_default().items {
            let place = format!("{} in {cluster} / {}", item.kind, item.namespace);
            let state = html! { span.pill.(item.health.class()) { (item.status) } };
            rows.push(row(&item.link(cluster), &item.name, place.trim_end_matches(" / "), state));
        }
    }
    Ok(html! {
        @if rows.is_empty() { (empty("No results", html! { p { "Try part of a name, or a status such as Pending." } })) }
        @else { ul.rows.results { @for row in rows.iter().take(MAX_RESULTS) { (row) } } }
        @if rows.len() > MAX_RESULTS { p.hint.footnote { "Showing the first " (MAX_RESULTS) " results. Add a word to narrow them down." } }
        @if incomplete > 0 { p.hint.footnote { (count(incomplete, "cluster")) " could not be searched completely." } }
    })
}

fn pages(clusters: &[PublicCluster], grants: &Grants, query: &str) -> Vec<Markup> {
    let mut rows = Vec::new();
    for cluster in clusters {
        let base = format!("/clusters/{}", cluster.name);
        if contains_words(&format!("{} {} {:?}", cluster.name, cluster.id, cluster.state), query) {
            rows.push(row(&base, &cluster.name, "Cluster", layout::state(cluster)));
            continue;
        }
        let found = tabs(grants.on_cluster(&cluster.name)).filter(|(_, title)| contains_words(&format!("{} {title}", cluster.name), query));
        rows.extend(found.map(|(path, title)| row(&format!("{base}{path}"), title, &format!("Page of {}", cluster.name), html! {})));
    }
    rows.extend(sections(grants).filter(|(_, title)| contains_words(title, query)).map(|(path, title)| row(path, title, "Page", html! {})));
    rows
}

async fn objects(app: &App, caller: &Caller, cluster: &str, query: &str) -> Result<Listing, Problem> {
    let reader = ClusterReader::open(app, caller, &clusters::find(caller, cluster).await?).await?;
    let mut listing = inventory::list(&reader, &[WORKLOADS.as_slice(), &[PODS, SERVICES, NODES]].concat(), "").await?;
    listing.items = listing.items.into_iter().filter(|item| item.matches(query)).take(MAX_RESULTS + 1).collect();
    Ok(listing)
}

fn row(link: &str, name: &str, place: &str, state: Markup) -> Markup {
    html! { li { a href=(link) { b { (name) } " " span.dim { (place) } " " (state) } } }
}

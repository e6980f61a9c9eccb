//! How the nodes reach each other's pods.

use axum::extract::{Path, Query};
use axum::response::Response;
use maud::{Markup, html};
use wheelhouse_tenant_types::url::with_query;
use wheelhouse_tenant_types::{NetworkPaths, PathKind, PathsQuery};

use super::frame::ClusterPage;
use super::parts::data_table;
use super::session::Session;
use crate::nodes::paths;
use crate::problem::Problem;

fn view(cluster: &str, shown: &NetworkPaths, only: Option<&str>) -> Markup {
    let base = format!("/clusters/{cluster}/paths");
    html! {
        section aria-labelledby="paths-title" {
            h2 id="paths-title" { "Paths between nodes" }
            p { "The setting " code { "podEncryption" } " is " code { (shown.pod_encryption) } "." }
            @if shown.nodes.is_empty() {
                p { "The cluster has no nodes." }
            } @else {
                (data_table("Table of nodes and their paths", &["Node", "Site", "Endpoint", "Paths"], html! {
                    @for node in &shown.nodes {
                        tr {
                            th scope="row" {
                                a href=(with_query(&base, &[("node", node.name.clone())])) { (node.name) }
                                @if node.relay { " (relay)" }
                            }
                            td data-label="Site" { (node.site.as_deref().unwrap_or("None")) }
                            td data-label="Endpoint" { (node.endpoint.as_deref().unwrap_or("None")) }
                            td data-label="Paths" {
                                (node.paths.map(|counts| counts.to_string()).unwrap_or_default())
                                @for problem in &node.problems { p.hint { span class="pill bad" { "Problem" } " " (problem) } }
                            }
                        }
                    }
                }))
            }
        }
        @if let Some(node) = only {
            section aria-labelledby="peers-title" {
                h2 id="peers-title" { "From " (node) }
                (data_table("Table of peers", &["Peer", "Path", "Details"], html! {
                    @for peer in &shown.peers {
                        tr {
                            th scope="row" { (peer.name) }
                            td.state { span class=(if peer.kind == PathKind::Blocked { "pill bad" } else { "pill off" }) { (peer.kind.as_str()) } }
                            td data-label="Details" { (peer.details) }
                        }
                    }
                }))
                p { a href=(base) { "All nodes" } }
            }
        }
    }
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<PathsQuery>) -> Result<Response, Problem> {
    let (page, only) = (ClusterPage::find(&session, &name).await?, query.node.as_deref());
    let shown = paths::read(&session.app, &session.caller, &page.stored, only).await;
    Ok(page.show("/nodes", None, page.or_unread(shown.map(|shown| view(&name, &shown, only)))))
}

//! What a tenant uses, of what it may.

use axum::response::Response;
use futures::future::join_all;
use maud::{Markup, html};
use serde_json::Value;
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::Role;
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState, Tenant as PublicTenant};

use super::layout::state;
use super::parts::{empty, time, titled};
use super::session::Session;
use crate::cluster_access::open;
use crate::clusters;
use crate::pages::Page;
use crate::problem::Problem;
use crate::tenants;

/// Clusters that are asked what is in them: each costs a connection, and a page is looked at at once.
const ASKED: usize = 20;

/// What is in a cluster; `None` where it did not answer.
#[derive(Clone, Copy, Debug, Default)]
struct Content {
    nodes: Option<u64>,
    namespaces: Option<u64>,
    pods: Option<u64>,
}

fn view(tenant: &PublicTenant, clusters: &[(PublicCluster, Content)], may_create: bool, sees_months: bool) -> Markup {
    let (used, allowed) = (clusters.len(), tenant.quota.clusters);
    let replicas: i64 = clusters.iter().map(|(cluster, _)| cluster.replicas).sum();
    let nodes: u64 = clusters.iter().filter_map(|(_, content)| content.nodes).sum();
    html! {
        div.title { h1 { "Usage" } @if sees_months { a.button href="/usage/monthly" { "By month" } } }
        div.figures {
            section.card aria-labelledby="quota-title" {
                h2 id="quota-title" { "Clusters" }
                p.figure { b { (used) } " of " (allowed) }
                meter aria-label="Clusters used of those allowed" min="0" max=(allowed) value=(used) { (used) " of " (allowed) }
                p.hint { @if used as i64 >= allowed { "Quota reached. Delete a cluster, or ask the operator for more." } @else { "The operator can raise your quota." } }
            }
            section.card aria-labelledby="replicas-title" {
                h2 id="replicas-title" { "Replicas" }
                p.figure { b { (replicas) } }
                p.hint { "Control plane replicas in all clusters." }
            }
            section.card aria-labelledby="machines-title" {
                h2 id="machines-title" { "Nodes" }
                p.figure { b { (nodes) } }
                p.hint { "In all clusters. The quota for node groups is " (tenant.quota.nodes) " nodes." }
            }
        }
        (titled("content", "By cluster", html! {
            @if clusters.is_empty() {
                (empty("No clusters yet", html! { @if may_create { p { a.button.primary href="/new-cluster" { "Create a cluster" } } } }))
            } @else { (table(clusters)) }
        }))
        (titled("account", "Account", html! {
            dl.facts {
                dt { "Name" } dd { (tenant.name) }
                dt { "E-mail address" } dd { (tenant.email) }
                dt { "Account ID" } dd { code { (tenant.id) } }
                dt { "Created" } dd { (time(tenant.created_at.as_deref().unwrap_or_default())) }
            }
        }))
    }
}

fn table(clusters: &[(PublicCluster, Content)]) -> Markup {
    let count = |number: Option<u64>| number.map_or_else(|| "–".to_owned(), |number| number.to_string());
    html! {
        div.scroll tabindex="0" role="group" aria-label="Table of usage by cluster" {
            table {
                thead { tr {
                    th scope="col" { "Cluster" } th scope="col" { "State" } th.number scope="col" { "Replicas" }
                    th.number scope="col" { "Nodes" } th.number scope="col" { "Namespaces" } th.number scope="col" { "Pods" }
                } }
                tbody {
                    @for (cluster, content) in clusters {
                        tr {
                            th scope="row" { a href={ "/clusters/" (cluster.name) } { (cluster.name) } }
                            td.state { (state(cluster)) }
                            td.number data-label="Replicas" { (cluster.replicas) }
                            td.number data-label="Nodes" { (count(content.nodes)) }
                            td.number data-label="Namespaces" { (count(content.namespaces)) }
                            td.number data-label="Pods" { (count(content.pods)) }
                        }
                    }
                }
            }
        }
    }
}

/// How many objects a list has, from its first item and what the server says is left.
async fn count(client: &Client, plural: &str) -> Option<u64> {
    let options = ListOptions { limit: 1, ..ListOptions::default() };
    let list: Value = client.api("", "v1", plural, "").list(&options).await.ok()?;
    let first = list["items"].as_array()?.len() as u64;
    Some(first + list["metadata"]["remainingItemCount"].as_u64().unwrap_or_default())
}

async fn content(session: &Session, cluster: &PublicCluster) -> Content {
    if cluster.state != ClusterState::Ready || !session.caller.may(Role::Viewer, &cluster.name) {
        return Content::default();
    }
    let Ok(client) = open(&session.app, &session.caller, &cluster.name).await else { return Content::default() };
    let (nodes, namespaces, pods) = tokio::join!(count(&client, "nodes"), count(&client, "namespaces"), count(&client, "pods"));
    Content { nodes, namespaces, pods }
}

pub async fn page(session: Session) -> Result<Response, Problem> {
    let clusters = clusters::all(&session.app, &session.caller, &Page::whole()).await?.items;
    let contents = join_all(clusters.iter().take(ASKED).map(|cluster| content(&session, cluster))).await;
    let rest = std::iter::repeat(Content::default());
    let rows: Vec<_> = clusters.into_iter().zip(contents.into_iter().chain(rest)).collect();
    let account = session.account();
    let (may_create, sees_months) = (account.grants.highest() >= Some(Role::Admin), account.grants.on_account() >= Some(Role::Viewer));
    let body = view(&tenants::public(&session.caller.tenant), &rows, may_create, sees_months);
    Ok(account.page("Usage", "/usage", None, body))
}

#[cfg(test)]
mod tests {
    use wheelhouse_tenant_types::Quota;

    use super::*;

    #[test]
    fn a_used_up_quota_says_what_can_be_done() {
        let tenant = PublicTenant { quota: Quota { clusters: 1, ..Quota::default() }, ..PublicTenant::default() };
        let cluster = PublicCluster { name: "demo".into(), replicas: 3, ..PublicCluster::default() };
        let content = Content { nodes: Some(2), ..Content::default() };
        let text = view(&tenant, &[(cluster, content)], true, true).into_string();
        assert!(text.contains("Quota reached") && text.contains("<b>1</b> of 1"), "{text}");
        assert!(text.contains(r#""Nodes">2</td>"#) && text.contains(r#""Pods">–</td>"#), "what is not known is no zero: {text}");
        assert!(view(&tenant, &[], true, true).into_string().contains("No clusters yet"));
    }
}

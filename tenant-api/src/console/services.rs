//! A cluster's Services, with their addresses and ports.

use axum::extract::{Path, Query, State};
use axum::response::Response;
use maud::{Markup, html};

use super::cluster::shell;
use super::form::token;
use super::inventory::{self, Item, Listing, MAX_OBJECTS, NAMESPACES, SERVICES};
use super::layout::{self, Account, cluster_head_for};
use super::parts::{empty, unread_in};
use super::session::Session;
use super::workloads::{Filter, ROWS, heading, toolbar};
use super::yaml;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters::{find, public};
use crate::problem::Problem;
use crate::state::App;

pub async fn page(State(app): State<App>, session: Session, Path(name): Path<String>, Query(filter): Query<Filter>) -> Result<Response, Problem> {
    let stored = find(&session.caller, &name).await?;
    let cluster = public(&app, &stored);
    let loaded = async {
        let reader = ClusterReader::open(&app, &session.caller, &stored).await?;
        tokio::try_join!(inventory::list(&reader, &[NAMESPACES], ""), inventory::list(&reader, &[SERVICES], &filter.namespace))
    };
    let content = match loaded.await {
        Ok((namespaces, services)) => html! { (toolbar("services", &filter, &namespaces.items)) (table(&name, &filter.q, &services)) },
        Err(problem) => unread_in(cluster.state, &problem),
    };
    let body =
        html! { (cluster_head_for(session.caller.role_on(&cluster.name), &cluster, "/services")) div id="services" data-refresh="10" { (content) } };
    Ok(layout::page(&shell(&Account::of(&session, token(&app, &session)), &cluster, body)))
}

fn table(cluster: &str, query: &str, services: &Listing) -> Markup {
    let shown: Vec<&Item> = services.items.iter().filter(|service| service.matches(query)).collect();
    html! {
        @if services.truncated { p.hint { "This page reads the first " (MAX_OBJECTS) " Services. Select a namespace to see others." } }
        @if shown.is_empty() {
            (empty("No Services found", html! { p { "Change the filter or select another namespace." } }))
        } @else {
            section {
                (heading("Services", shown.len()))
                div.scroll tabindex="0" role="group" aria-label="Table of Services" {
                    table {
                        thead { tr {
                            @for column in ["Name", "Type", "Namespace", "Cluster IP", "External address", "Ports"] { th scope="col" { (column) } }
                            th scope="col" { span.unseen { "Actions" } }
                        } }
                        tbody { @for service in shown.iter().take(ROWS) { (row(cluster, service)) } }
                    }
                }
            }
        }
    }
}

fn row(cluster: &str, service: &Item) -> Markup {
    // A blank after each comma lets a long list wrap.
    let list = |cell: &str| cell.replace(',', ", ");
    html! {
        tr {
            th scope="row" { (service.name) }
            td.state { span.pill.(service.health.class()) { (service.status) } }
            td data-label="Namespace" { (service.namespace) }
            td.address data-label="Cluster IP" { (service.cluster_ip) }
            td.address data-label="External address" { (list(&service.external)) }
            td data-label="Ports" { (list(&service.ports)) }
            td.actions { (yaml::button(cluster, service.kind, &service.namespace, &service.name)) }
        }
    }
}

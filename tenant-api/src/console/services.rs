//! A cluster's Services, with their addresses and ports.

use axum::extract::{Path, Query};
use axum::response::Response;
use maud::{Markup, html};

use super::frame::ClusterPage;
use super::inventory::{self, Item, Listing, MAX_OBJECTS, NAMESPACES, SERVICES};
use super::parts::{ACTIONS, data_table, empty};
use super::session::Session;
use super::workloads::{Filter, ROWS, heading, toolbar};
use super::yaml;
use crate::problem::Problem;

pub async fn page(session: Session, Path(name): Path<String>, Query(filter): Query<Filter>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let content = async {
        let reader = page.reader().await?;
        let (namespaces, services) =
            tokio::try_join!(inventory::list(&reader, &[NAMESPACES], ""), inventory::list(&reader, &[SERVICES], &filter.namespace))?;
        Ok(html! { (toolbar("services", &filter, &namespaces.items)) (table(&name, &filter.q, &services)) })
    };
    let content = page.or_unread(content.await);
    Ok(page.show("/services", None, html! { div id="services" data-refresh="10" { (content) } }))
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
                (data_table("Table of Services", &["Name", "Type", "Namespace", "Cluster IP", "External address", "Ports", ACTIONS], html! {
                    @for service in shown.iter().take(ROWS) { (row(cluster, service)) }
                }))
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

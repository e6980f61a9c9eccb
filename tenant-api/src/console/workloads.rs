//! A cluster's workloads and pods, each one click from its logs.

use axum::extract::{Path, Query};
use axum::response::Response;
use maud::{Markup, html};
use serde::Deserialize;

use super::frame::ClusterPage;
use super::inventory::{self, Item, Listing, MAX_OBJECTS, NAMESPACES, PODS, WORKLOADS};
use super::parts::{ACTIONS, data_table, empty, time};
use super::session::Session;
use super::yaml;
use crate::problem::Problem;

/// Rows of each table. The least healthy come first, and the filter finds the rest.
pub const ROWS: usize = 200;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Filter {
    pub namespace: String,
    pub q: String,
}

pub async fn page(session: Session, Path(name): Path<String>, Query(filter): Query<Filter>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let content = async {
        let reader = page.reader().await?;
        let (namespaces, workloads, pods) = tokio::try_join!(
            inventory::list(&reader, &[NAMESPACES], ""),
            inventory::list(&reader, &WORKLOADS, &filter.namespace),
            inventory::list(&reader, &[PODS], &filter.namespace),
        )?;
        Ok(html! { (toolbar("workloads", &filter, &namespaces.items)) (tables(&name, &filter.q, &workloads, &pods)) })
    };
    let content = page.or_unread(content.await);
    Ok(page.show("/workloads", None, html! { div id="workloads" data-refresh="10" { (content) } }))
}

/// The filter of a page that lists `what`.
pub fn toolbar(what: &str, filter: &Filter, namespaces: &[Item]) -> Markup {
    html! {
        form.toolbar id="filter" {
            input type="search" name="q" value=(filter.q) placeholder="Filter by name, kind or status" aria-label={ "Filter " (what) };
            select name="namespace" aria-label="Namespace" {
                option value="" { "All namespaces" }
                @for namespace in namespaces { option selected[namespace.name == filter.namespace] { (namespace.name) } }
            }
            button type="submit" { "Filter" }
        }
    }
}

fn tables(cluster: &str, query: &str, workloads: &Listing, pods: &Listing) -> Markup {
    let [shown_workloads, shown_pods] = [workloads, pods].map(|all| all.items.iter().filter(|item| item.matches(query)).collect::<Vec<_>>());
    html! {
        @if workloads.truncated || pods.truncated {
            p.hint { "This page reads the first " (MAX_OBJECTS) " objects of each kind. Select a namespace to see others." }
        }
        @if query.is_empty() || !shown_workloads.is_empty() {
            section { (heading("Workloads", shown_workloads.len())) (workload_table(cluster, &shown_workloads, &pods.items)) }
        } @else if shown_pods.is_empty() {
            (empty("No matches", html! { p { "Change the filter or select another namespace." } }))
        }
        @if !shown_pods.is_empty() { section id="pods" { (heading("Pods", shown_pods.len())) (pod_table(cluster, &shown_pods)) } }
    }
}

/// The title of a table of `total` objects.
pub fn heading(title: &str, total: usize) -> Markup {
    html! { h2 { (title) " " span.dim { @if total > ROWS { (ROWS) " of " } (total) } } }
}

/// A row's button opens the logs of the workload's least healthy pod.
pub fn workload_table(cluster: &str, workloads: &[&Item], pods: &[Item]) -> Markup {
    if workloads.is_empty() {
        return empty(
            "No workloads",
            html! { p { "Deployments, StatefulSets, DaemonSets and Jobs appear here after " code { "kubectl apply" } "." } },
        );
    }
    let rows = html! {
        @for workload in workloads.iter().take(ROWS) {
            tr {
                (leading_cells(cluster, workload))
                td data-label="Kind" { (workload.kind) }
                td data-label="Created" { (time(&workload.created)) }
                (actions(cluster, workload, pods.iter().find(|pod| workload.runs(pod))))
            }
        }
    };
    data_table("Table of workloads", &["Name", "Status", "Ready", "Namespace", "Kind", "Created", ACTIONS], rows)
}

fn pod_table(cluster: &str, pods: &[&Item]) -> Markup {
    let rows = html! {
        @for pod in pods.iter().take(ROWS) {
            tr {
                (leading_cells(cluster, pod))
                td.nowrap data-label="Restarts" { (pod.restarts) }
                td data-label="Node" { (pod.node) }
                td data-label="Created" { (time(&pod.created)) }
                (actions(cluster, pod, Some(pod)))
            }
        }
    };
    data_table("Table of pods", &["Name", "Status", "Ready", "Namespace", "Restarts", "Node", "Created", ACTIONS], rows)
}

fn leading_cells(cluster: &str, item: &Item) -> Markup {
    html! {
        th scope="row" { a href=(item.link(cluster)) { (item.name) } }
        td.state { span.pill.(item.health.class()) { (item.status) } }
        td data-label="Ready" { (item.ready) }
        td data-label="Namespace" { (item.namespace) }
    }
}

fn actions(cluster: &str, item: &Item, pod: Option<&Item>) -> Markup {
    html! {
        td.actions { div.pair {
            @if let Some(pod) = pod { a.button.small href=(pod.link(cluster)) aria-label={ "Logs of " (item.name) } { "Logs" } }
            (yaml::button(cluster, item.kind, &item.namespace, &item.name))
        } }
    }
}

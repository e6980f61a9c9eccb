//! The nodes of a cluster: machines that have joined, and groups of machines that the service makes.

use axum::extract::{Path, Query};
use axum::response::Response;
use k8s_openapi::api::core::v1::Node;
use maud::{Markup, html};
use serde_json::Value;
use wheelhouse_kinds::fleet::node_group::NODE_LABEL;
use wheelhouse_kinds::fleet::{NodeGroup, Role};
use wheelhouse_tenant_types::Items;
use wheelhouse_tenant_types::agent_protocol::AgentNode;

use super::cluster_list::Done;
use super::frame::ClusterPage;
use super::layout::page as answer;
use super::node_groups::section;
use super::parts::{ACTIONS, data_table, done, empty, more, time, unread_in};
use super::session::Session;
use super::stream::Fragment;
use crate::auth::Caller;
use crate::cluster_access::open;
use crate::node_groups::all;
use crate::pages::{Page, page as items};
use crate::problem::Problem;
use crate::state::App;

/// What is shown of a node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Row {
    pub name: String,
    /// The node group that made it, if one did.
    group: String,
    /// Whether it is ready; `None` while its node agent says nothing.
    ready: Option<bool>,
    /// Why it is not.
    reason: String,
    cordoned: bool,
    version: String,
    agent: Option<String>,
    address: String,
    cpu: String,
    memory: String,
    created: String,
}

impl Row {
    pub fn of(node: &Node) -> Self {
        let status = node.status.clone().unwrap_or_default();
        let ready = status.conditions.iter().flatten().find(|condition| condition.type_ == "Ready");
        let resource = |name: &str| {
            status.allocatable.iter().flatten().find(|(key, _)| *key == name).map(|(_, quantity)| quantity.0.clone()).unwrap_or_default()
        };
        let addresses = status.addresses.unwrap_or_default();
        let address = addresses.iter().find(|address| address.type_ == "InternalIP").or(addresses.first());
        Self {
            name: node.metadata.name.clone().unwrap_or_default(),
            group: node.metadata.labels.iter().flatten().find(|(key, _)| *key == NODE_LABEL).map(|(_, group)| group.clone()).unwrap_or_default(),
            ready: ready.and_then(|condition| match condition.status.as_str() {
                "True" => Some(true),
                "False" => Some(false),
                _ => None,
            }),
            reason: ready.filter(|condition| condition.status != "True").and_then(|condition| condition.message.clone()).unwrap_or_default(),
            cordoned: node.spec.as_ref().and_then(|spec| spec.unschedulable).unwrap_or_default(),
            version: status.node_info.map(|info| info.kubelet_version).unwrap_or_default(),
            agent: AgentNode::of(node).report.map(|report| report.version),
            address: address.map(|address| address.address.clone()).unwrap_or_default(),
            cpu: resource("cpu"),
            memory: resource("memory"),
            created: node.metadata.creation_timestamp.as_ref().map(|at| at.0.to_string()).unwrap_or_default(),
        }
    }
}

/// A quantity of memory in whole MiB or GiB, where it is one of Ki as kubelets report; else as it is.
fn memory(text: &str) -> String {
    match text.strip_suffix("Ki").and_then(|number| number.parse::<u64>().ok()) {
        Some(kib) if kib >= 10 << 20 => format!("{} GiB", kib >> 20),
        Some(kib) => format!("{} MiB", kib >> 10),
        None => text.to_owned(),
    }
}

fn view(page: &ClusterPage<'_>, nodes: &Result<Items<Row>, Problem>, groups: &Result<Items<NodeGroup>, Problem>, code: Option<&str>) -> Markup {
    let cluster = &page.cluster;
    let base = format!("/clusters/{}", cluster.name);
    let path = format!("{base}/nodes");
    let token = page.token_for(Role::Admin);
    html! {
        (done(code))
        section aria-labelledby="nodes-title" {
            div.title {
                h2 id="nodes-title" { "Nodes" }
                @if token.is_some() { a.button href={ (base) "/node-tokens" } { "Join a machine" } }
            }
            div id="nodes" {
                @match nodes {
                    Err(problem) => (unread_in(cluster.state, problem)),
                    Ok(nodes) => (table(&cluster.name, &nodes.items)),
                }
            }
            p { a href={ (base) "/agents" } { "Agents and their upgrades" } }
            p { a href={ (base) "/paths" } { "Paths between nodes, and their encryption" } }
            @if let Ok(nodes) = nodes { (more(&path, nodes.next.as_deref())) }
        }
        (section(cluster, groups, token))
    }
}

/// What is in the element `nodes`.
pub fn fragment(cluster: &str, nodes: &[Row]) -> Fragment {
    ("nodes", table(cluster, nodes))
}

fn table(cluster: &str, nodes: &[Row]) -> Markup {
    if nodes.is_empty() {
        return empty("No nodes", html! { p { "Pods need a node to run on. Join your own machine or create a node group." } });
    }
    let rows = html! {
        @for node in nodes {
            tr id={ "node-" (node.name) } {
                th scope="row" { (node.name) @if !node.group.is_empty() { p.hint { "group " (node.group) } } }
                td.state {
                    @match node.ready {
                        Some(true) => { span.pill.good { "Ready" } },
                        Some(false) => { span.pill.bad { "Not ready" } },
                        None => { span.pill.off { "Unknown" } },
                    }
                    @if node.cordoned { " " span.pill.off { "Cordoned" } }
                    @if !node.reason.is_empty() { p.hint { (node.reason) } }
                }
                td data-label="Version" { (node.version) @if let Some(agent) = &node.agent { p.hint { "agent " (agent) } } }
                td data-label="Address" { code { (node.address) } }
                td data-label="CPUs" { (node.cpu) }
                td data-label="Memory" { (memory(&node.memory)) }
                td data-label="Joined" { (time(&node.created)) }
                td.actions { (super::yaml::button(cluster, "Node", "", &node.name)) }
            }
        }
    };
    data_table("Table of nodes", &["Name", "State", "Version", "Address", "CPUs", "Memory", "Joined", ACTIONS], rows)
}

async fn load(app: &App, caller: &Caller, name: &str, query: &Page) -> Result<Items<Row>, Problem> {
    let tenant_cluster = open(app, caller, name).await?;
    let list: Value =
        tenant_cluster.api("", "v1", "nodes", "").list(&query.options()?).await.map_err(|error| Problem::from_client("node", "", &error))?;
    Ok(items(&list, |item| wheelhouse_kinds::typed::from_value::<Node>(item).ok().map(|node| Row::of(&node))))
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Page>, Query(after): Query<Done>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let nodes = load(&session.app, &session.caller, &name, &query).await;
    let groups = all(&session.caller, &name, &Page::whole()).await;
    let mut shell = page.shell("/nodes", view(&page, &nodes, &groups, after.done.as_deref()));
    // The stream shows all nodes, which is this page where there is no other.
    if !query.is_further() && !nodes.as_ref().is_ok_and(|nodes| nodes.next.is_some()) {
        shell.live = Some(format!("/live/clusters/{name}/nodes"));
    }
    Ok(answer(&shell))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_node_is_shown_with_why_it_is_not_ready() {
        let node = json!({
            "metadata": {"name": "vm-1", "creationTimestamp": "2026-12-01T00:00:00Z"},
            "spec": {"unschedulable": true},
            "status": {
                "conditions": [{"type": "Ready", "status": "False", "message": "container runtime is down"}],
                "addresses": [{"type": "Hostname", "address": "vm-1"}, {"type": "InternalIP", "address": "10.0.0.4"}],
                "allocatable": {"cpu": "4", "memory": "8138696Ki"},
            },
        });
        let row = Row::of(&serde_json::from_value(node).unwrap());
        assert_eq!((row.ready, row.cordoned, row.address.as_str(), row.cpu.as_str()), (Some(false), true, "10.0.0.4", "4"));
        let text = table("demo", &[row]).into_string();
        assert!(text.contains("Not ready") && text.contains("container runtime is down") && text.contains("Cordoned"), "{text}");
        assert!(text.contains("7947 MiB"));
    }

    #[test]
    fn memory_is_said_in_units_of_people() {
        assert_eq!([memory("1024Ki"), memory("33554432Ki"), memory("8Gi")], ["1 MiB", "32 GiB", "8Gi"]);
    }
}

//! A cluster's first page: is it healthy, what runs, what is wrong, and how to connect.

use axum::extract::{Path, Query};
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use serde::Deserialize;
use wheelhouse_kinds::fleet::conditions::{CONTROLLERS_HELD, VOLUMES_COPIED, WITHIN_LIMITS, WITHIN_QUOTA};
use wheelhouse_kinds::fleet::limits::Limit;
use wheelhouse_kinds::fleet::{Cluster, NodeGroup, Role};
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState};

use super::charts::{RANGES, charts};
use super::frame::ClusterPage;
use super::inventory::{self, Health, Item, Listing, MAX_OBJECTS, NODES, PODS, WORKLOADS};
use super::parts::{count, unread_in};
use super::session::Session;
use super::{cluster, events, node_groups, rollout, workloads};
use crate::auth::Caller;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters::{find, usage};
use crate::pages::Page;
use crate::problem::Problem;
use crate::state::App;

/// Rows of each list. The other tabs have the rest.
const ROWS: usize = 5;

#[derive(Deserialize)]
pub struct Range {
    range: Option<String>,
}

#[derive(Default)]
struct Contents {
    nodes: Listing,
    pods: Listing,
    workloads: Listing,
    warnings: events::Rows,
}

/// Something that needs attention, and the page that has its details.
struct Issue {
    health: Health,
    subject: String,
    detail: String,
    link: String,
}

/// What the list of clusters shows of this page.
#[derive(Clone, Copy, Debug, Default)]
pub struct Glance {
    pub ready_nodes: usize,
    /// `None` for a cluster that is not in use, and so was not read.
    pub nodes: Option<usize>,
    /// Whether the cluster has more nodes than were read.
    pub truncated: bool,
    /// The health of the most urgent issue.
    pub worst: Option<Health>,
}

/// Connects only to a cluster that is in use: a connection loads an unloaded replica, and keeps an idle one in memory. Any other cluster has only
/// the issues that its status and its groups show.
pub async fn glance(app: &App, caller: &Caller, cluster: &PublicCluster) -> Result<Glance, Problem> {
    let groups = crate::node_groups::all(caller, &cluster.name, &Page::whole()).await?.items;
    let is_read = is_in_use(cluster, &groups);
    let contents = if is_read { load(app, caller, &find(caller, &cluster.name).await?, false).await? } else { Contents::default() };
    let nodes = &contents.nodes.items;
    Ok(Glance {
        ready_nodes: nodes.iter().filter(|node| node.health == Health::Healthy).count(),
        nodes: is_read.then_some(nodes.len()),
        truncated: contents.nodes.truncated,
        worst: issues(cluster, &contents, &groups).first().map(|issue| issue.health),
    })
}

/// Whether a node or a watch keeps the cluster in memory anyway. A node's tunnel is a stream, but the status reports it up to five minutes late.
/// The lists of [`glance`] are not streams, so they do not prolong this.
fn is_in_use(cluster: &PublicCluster, groups: &[NodeGroup]) -> bool {
    let has_streams = cluster.usage.iter().any(|usage| usage.name == Limit::Streams.name() && usage.used > 0);
    has_streams || groups.iter().filter_map(|group| group.status.as_ref()).any(|status| status.ready > 0)
}

pub async fn page(session: Session, Path(name): Path<String>, Query(query): Query<Range>) -> Result<Response, Problem> {
    let page = ClusterPage::find(&session, &name).await?;
    let (stored, cluster) = (&page.stored, &page.cluster);
    if !session.caller.may(Role::Viewer, &name) {
        return Ok(Redirect::to(&format!("/clusters/{name}/kubeconfigs")).into_response());
    }
    let groups = crate::node_groups::all(&session.caller, &name, &Page::whole()).await?.items;
    let (contents, history) = tokio::join!(load(&session.app, &session.caller, stored, true), usage::history(&session.app, &session.caller, stored));
    let now = session.app.now().as_second() / 60;
    let age = stored.metadata.creation_timestamp.as_ref().map_or(0, |created| now - created.0.as_second() / 60);
    let chosen = RANGES.into_iter().find(|(label, _)| query.range.as_deref() == Some(*label));
    let range = chosen.or_else(|| RANGES.into_iter().find(|(_, minutes)| age < *minutes)).unwrap_or(RANGES[2]);
    let body = html! {
        div id="overview" data-refresh="10" {
            (health(cluster, &contents, &groups))
            @if let Ok(contents) = &contents {
                section aria-labelledby="usage-title" {
                    div.title {
                        h2 id="usage-title" { "Usage" }
                        nav.segments aria-label="Time range" {
                            @for (label, _) in RANGES { a href={ "?range=" (label) } aria-current=[(label == range.0).then_some("true")] { (label) } }
                        }
                    }
                    @match &history {
                        Ok(history) => (charts(history, now, range)),
                        Err(problem) => (unread_in(cluster.state, problem)),
                    }
                }
                (activity(&name, contents))
            }
        }
        (cluster::details(cluster, session.caller.may(Role::Admin, &name)))
    };
    Ok(page.show("", None, body))
}

async fn load(app: &App, caller: &Caller, cluster: &Cluster, with_warnings: bool) -> Result<Contents, Problem> {
    let reader = ClusterReader::open(app, caller, cluster).await?;
    let (nodes, pods, workloads, warnings) = tokio::try_join!(
        inventory::list(&reader, &[NODES], ""),
        inventory::list(&reader, &[PODS], ""),
        inventory::list(&reader, &WORKLOADS, ""),
        async { if with_warnings { events::read(&reader, events::WARNINGS).await } else { Ok(events::Rows::default()) } },
    )?;
    Ok(Contents { nodes, pods, workloads, warnings })
}

fn health(cluster: &PublicCluster, contents: &Result<Contents, Problem>, groups: &[NodeGroup]) -> Markup {
    let issues = contents.as_ref().map(|contents| issues(cluster, contents, groups)).unwrap_or_default();
    let has_reason = |reason: &str| cluster.conditions.iter().any(|condition| condition.reason == reason);
    let (health, headline, detail) = match (cluster.state, contents, issues.first()) {
        (ClusterState::Pending, ..) if has_reason("NoQuorum") => (Health::Failing, "Unavailable", cluster::summary(cluster)),
        (ClusterState::Pending, ..) if has_reason("RestoreFailed") => (Health::Failing, "Restore failed", cluster::summary(cluster)),
        (ClusterState::Pending, ..) if has_reason("Restoring") => (Health::Waiting, "Restoring", cluster::summary(cluster)),
        (ClusterState::Pending, ..) => (Health::Waiting, "Not ready yet", cluster::summary(cluster)),
        (ClusterState::Suspended, ..) => (Health::Inactive, "Suspended", cluster::summary(cluster)),
        (ClusterState::Deleting, ..) => (Health::Waiting, "Deleting", cluster::summary(cluster)),
        (_, Err(problem), _) => (Health::Failing, "Cannot read from the cluster", html! { (problem.detail) }),
        (_, _, Some(worst)) => {
            let headline = if cluster::is_degraded(cluster) { "Degraded" } else { "Needs attention" };
            (worst.health, headline, html! { (count(issues.len(), "issue")) " found." })
        }
        (_, Ok(contents), None) if contents.nodes.items.is_empty() => {
            let next = html! { "The control plane is ready. " a href={ "/clusters/" (cluster.name) "/nodes" } { "Add a node" } " to run pods." };
            (Health::Healthy, "Healthy", next)
        }
        (_, Ok(_), None) => (Health::Healthy, "Healthy", cluster::summary(cluster)),
    };
    html! {
        section.health aria-labelledby="health-title" {
            div.verdict.(health.class()) { h2 id="health-title" { (headline) } p.hint { (detail) } }
            @if !issues.is_empty() {
                ul.rows.issues {
                    @for issue in issues.iter().take(ROWS) {
                        li { a href=(issue.link) { b { (issue.subject) } span.why.(issue.health.class()) { (issue.detail) } } }
                    }
                    @if issues.len() > ROWS { li.hint { (issues.len() - ROWS) " more under Nodes and Workloads" } }
                }
            }
            @if let Ok(contents) = contents { (totals(cluster, contents)) }
        }
    }
}

/// Failures first. Among equals, causes come before their effects: control plane, nodes, pods.
fn issues(cluster: &PublicCluster, contents: &Contents, groups: &[NodeGroup]) -> Vec<Issue> {
    let nodes_page = format!("/clusters/{}/nodes", cluster.name);
    let mut issues = Vec::new();
    let mut add = |health, subject: String, detail: String, link: String| issues.push(Issue { health, subject, detail, link });
    if (cluster.ready_replicas as i64) < cluster.replicas || cluster::is_degraded(cluster) {
        let lacks_hosts = cluster.conditions.iter().any(|condition| condition.reason == "NoHost");
        let cause = if lacks_hosts { "; the service needs more hosts" } else { "" };
        let detail = format!("{} of {} replicas ready{cause}", cluster.ready_replicas, cluster.replicas);
        add(Health::Waiting, "Control plane".into(), detail, "#conditions".into());
    }
    if super::backups::archived(cluster).is_some_and(|archived| archived.status == "False") {
        add(Health::Waiting, "Backups".into(), "The archive is behind".into(), format!("/clusters/{}/backups", cluster.name));
    }
    if let Some(copies) = cluster.conditions.iter().find(|found| found.type_ == VOLUMES_COPIED && found.status == "False") {
        add(Health::Waiting, "Copies of volumes".into(), copies.message.clone(), format!("/clusters/{}/backups", cluster.name));
    }
    for limit in cluster.conditions.iter().filter(|found| [WITHIN_QUOTA, WITHIN_LIMITS].contains(&found.type_.as_str()) && found.status == "False") {
        add(Health::Failing, "Limit reached".into(), limit.message.clone(), "#limits".into());
    }
    if let Some(hold) = cluster.conditions.iter().find(|found| found.type_ == CONTROLLERS_HELD) {
        add(Health::Failing, "Controllers held".into(), hold.message.clone(), "#conditions".into());
    }
    for group in groups {
        if let Some(blocker) = node_groups::blockers(group).into_iter().next() {
            add(Health::Waiting, format!("Node group {}", group.group_name()), blocker, nodes_page.clone());
        }
    }
    let is_unwell = |item: &&Item| item.health < Health::Healthy;
    let pods: Vec<&Item> = contents.pods.items.iter().filter(is_unwell).collect();
    if contents.nodes.items.is_empty() && !pods.is_empty() {
        add(Health::Failing, "No nodes".into(), "Pods cannot start until you add a node".into(), nodes_page);
    }
    // A workload's pods say more about the cause than the workload does, but not that its rollout is stuck.
    let adds_to_pods = |workload: &&Item| workload.status == rollout::STUCK || !pods.iter().any(|pod| workload.runs(pod));
    let workloads = contents.workloads.items.iter().filter(is_unwell).filter(adds_to_pods);
    for item in contents.nodes.items.iter().filter(is_unwell).chain(workloads).chain(pods.iter().copied()) {
        let slash = if item.namespace.is_empty() { "" } else { "/" };
        add(item.health, format!("{} {}{slash}{}", item.kind, item.namespace, item.name), item.status.clone(), item.link(&cluster.name));
    }
    issues.sort_by_key(|issue| issue.health);
    issues
}

fn totals(cluster: &PublicCluster, contents: &Contents) -> Markup {
    let totals = [("Nodes", "nodes", &contents.nodes), ("Workloads", "workloads", &contents.workloads), ("Pods", "workloads#pods", &contents.pods)];
    html! {
        div.totals {
            a href="#facts" {
                span.label { "Control plane" }
                span.reading { b { (cluster.ready_replicas) } " of " (cluster.replicas) " ready" }
            }
            @for (label, page, listing) in totals {
                @let active = listing.items.iter().filter(|item| item.health != Health::Inactive);
                @let healthy = active.clone().filter(|item| item.health == Health::Healthy).count();
                @let active = active.count();
                a href={ "/clusters/" (cluster.name) "/" (page) } {
                    span.label { (label) @if listing.truncated { " (first " (MAX_OBJECTS) ")" } }
                    span.reading { b { (healthy) } @if active > 0 { " of " (active) " ready" } }
                }
            }
        }
    }
}

fn activity(cluster: &str, contents: &Contents) -> Markup {
    let warnings = &contents.warnings.rows;
    html! {
        section aria-labelledby="workloads-title" {
            div.title { h2 id="workloads-title" { "Workloads" } a.all href={ "/clusters/" (cluster) "/workloads" } { "View all" } }
            (workloads::workload_table(cluster, &contents.workloads.items.iter().take(ROWS).collect::<Vec<_>>(), &contents.pods.items))
        }
        @if !warnings.is_empty() {
            section aria-labelledby="warnings-title" {
                div.title { h2 id="warnings-title" { "Recent warnings" } a.all href={ "/clusters/" (cluster) "/events" } { "View all" } }
                (events::table(&warnings[..warnings.len().min(ROWS)]))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::fleet::limits::Usage;

    use super::super::inventory::Owner;
    use super::*;

    fn ready() -> PublicCluster {
        PublicCluster { name: "demo".into(), state: ClusterState::Ready, replicas: 3, ready_replicas: 3, ..PublicCluster::default() }
    }

    #[test]
    fn a_crashing_pod_is_one_issue_that_links_to_its_logs() {
        let workload = Item { kind: "StatefulSet", namespace: "shop".into(), name: "db".into(), health: Health::Failing, ..Item::default() };
        let pod = Item { kind: "Pod", name: "db-0".into(), owner: Owner { kind: "StatefulSet".into(), name: "db".into() }, ..workload.clone() };
        let one = |item| Listing { items: vec![item], truncated: false };
        let contents = Contents { nodes: one(Item::default()), pods: one(pod), workloads: one(workload), ..Contents::default() };
        let links: Vec<String> = issues(&ready(), &contents, &[]).into_iter().map(|issue| issue.link).collect();
        assert_eq!(links, ["/clusters/demo/logs?namespace=shop&pod=db-0"]);
    }

    #[test]
    fn a_stuck_rollout_comes_before_its_pending_pod() {
        let workload = Item { kind: "Deployment", name: "web".into(), health: Health::Failing, status: rollout::STUCK.into(), ..Item::default() };
        let owner = Owner { kind: "ReplicaSet".into(), name: "web-5d4f".into() };
        let pod = Item { kind: "Pod", health: Health::Waiting, status: "Pending".into(), owner, ..Item::default() };
        let one = |item| Listing { items: vec![item], truncated: false };
        let contents = Contents { nodes: one(Item::default()), pods: one(pod), workloads: one(workload), ..Contents::default() };
        let details: Vec<String> = issues(&ready(), &contents, &[]).into_iter().map(|issue| issue.detail).collect();
        assert_eq!(details, [rollout::STUCK, "Pending"]);
    }

    #[test]
    fn a_cluster_that_is_degraded_or_at_a_limit_is_not_called_healthy() {
        for (kind, status, headline) in
            [("Degraded", "True", "Degraded"), (WITHIN_QUOTA, "False", "Needs attention"), (WITHIN_QUOTA, "True", "Healthy")]
        {
            let condition = json!({"type": kind, "status": status, "reason": "", "message": "", "lastTransitionTime": "2026-12-01T00:00:00Z"});
            let cluster = PublicCluster { conditions: vec![serde_json::from_value(condition).unwrap()], ..ready() };
            let page = health(&cluster, &Ok(Contents::default()), &[]).into_string();
            assert!(page.contains(&format!(">{headline}</h2>")), "{page}");
        }
    }

    #[test]
    fn only_a_stream_or_a_ready_machine_lets_the_list_read_a_cluster() {
        let using = |limit, used| PublicCluster { usage: vec![Usage::of(limit, used, 100)], ..ready() };
        assert!(is_in_use(&using(Limit::Streams, 1), &[]) && !is_in_use(&using(Limit::Streams, 0), &[]));
        assert!(!is_in_use(&using(Limit::Connections, 1), &[]), "the connection may be the list's own");
        let group = |ready: i64| serde_json::from_value(json!({"metadata": {}, "spec": {"desired": 1}, "status": {"ready": ready}})).unwrap();
        assert!(is_in_use(&ready(), &[group(1)]) && !is_in_use(&ready(), &[group(0)]));
    }

    #[test]
    fn an_unreadable_cluster_is_not_called_healthy() {
        assert!(health(&ready(), &Ok(Contents::default()), &[]).into_string().contains("Healthy"));
        assert!(!health(&ready(), &Err(Problem::unavailable("down")), &[]).into_string().contains("Healthy"));
    }
}

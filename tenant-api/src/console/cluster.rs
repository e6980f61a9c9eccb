//! What all pages of a cluster share, and the details of its control plane, live.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use maud::{Markup, html};
use wheelhouse_kinds::fleet::conditions::{DEGRADED, is_true, reason};
use wheelhouse_tenant_types::{Cluster as PublicCluster, ClusterState};

use super::layout::state;
use super::limits;
use super::parts::{prose, time, titled};
use super::stream::Fragment;

pub fn details(cluster: &PublicCluster, is_admin: bool) -> Markup {
    html! {
        div.columns {
            (titled("facts", "Details", html! {
                div id="facts" { (facts(cluster, is_admin)) }
            }))
            (titled("conditions", "Conditions", html! {
                div id="conditions" { (conditions(&cluster.conditions)) }
            }))
        }
        (titled("limits", "Limits", html! {
            div id="limits" { (limits::table(&cluster.usage)) }
        }))
    }
}

/// What changes on the pages of a cluster. A page that has no element of an id leaves it out.
pub fn fragments(cluster: &PublicCluster, is_admin: bool) -> Vec<Fragment> {
    vec![
        ("state", state(cluster)),
        ("facts", facts(cluster, is_admin)),
        ("conditions", conditions(&cluster.conditions)),
        ("limits", limits::table(&cluster.usage)),
    ]
}

/// Whether a ready cluster tolerates fewer failures than it should: a replica is down, or has no host. Replicas that are starting do not count.
pub fn is_degraded(cluster: &PublicCluster) -> bool {
    let lacks_hosts = cluster.conditions.iter().any(|condition| condition.reason == reason::NO_HOST);
    let lacks_replicas = lacks_hosts && (cluster.ready_replicas as i64) < cluster.replicas;
    cluster.state == ClusterState::Ready && (lacks_replicas || is_true(&cluster.conditions, DEGRADED))
}

/// One sentence on how things are.
pub fn summary(cluster: &PublicCluster) -> Markup {
    let failed = |kind: &str| cluster.conditions.iter().find(|condition| condition.type_ == kind && condition.status != "True");
    let cause = failed("Placed").filter(|_| cluster.ready_replicas == 0).or_else(|| failed("Ready"));
    html! {
        @match cluster.state {
            ClusterState::Ready => { "No issues found in the control plane, nodes or workloads." },
            ClusterState::Pending => (prose(cause.map_or("The control plane is starting.", explanation))),
            ClusterState::Suspended => {
                "The Kubernetes API and the machines of node groups are stopped. The data is kept. An admin can resume the cluster under Settings."
            },
            ClusterState::Deleting => { "The cluster and its data are being deleted." },
        }
    }
}

/// A condition in a tenant's terms. Its reason and message are written for operators.
fn explanation(condition: &Condition) -> &str {
    match condition.reason.as_str() {
        "Placed" => "Every replica has a host.",
        "NoHost" => "The service does not have enough hosts for all replicas. Ask the operator to add some.",
        "Settled" => "No change is in progress.",
        "Starting" | "NotProven" => "The control plane is starting.",
        "Proven" => "The Kubernetes API accepts reads and writes.",
        "ReplicaDown" => "A replica is down, so the cluster tolerates fewer failures. It catches up or is replaced by itself.",
        "NoQuorum" => "Too few replicas are running to serve requests.",
        "ProbeFailed" => "The Kubernetes API failed its health check.",
        "Suspended" => "The cluster is suspended.",
        "UpToDate" => "Changes reach the archive within seconds.",
        "Copied" => "Every volume has a recent copy.",
        "Restoring" => "The cluster's objects are being loaded from the archive.",
        _ if condition.message.is_empty() => &condition.reason,
        _ => &condition.message,
    }
}

/// All pod ranges, in the order of their use.
pub fn pod_cidrs(cluster: &PublicCluster) -> Markup {
    html! { code { (cluster.network.pod_cidr) } @for range in &cluster.additional_pod_cidrs { ", " code { (range) } } }
}

fn facts(cluster: &PublicCluster, is_admin: bool) -> Markup {
    let version = super::version::label(&cluster.version, cluster.version_state);
    html! {
        dl.facts {
            dt { "Endpoint" } dd { code { (cluster.endpoint) } }
            dt { "Server name" } dd { code { (cluster.server_name) } }
            dt { "ID" } dd { code { (cluster.id) } }
            dt { "Version" } dd { @if is_admin { a href={ "/clusters/" (cluster.name) "/version" } { (version) } } @else { (version) } }
            dt { "Replicas" } dd { (cluster.ready_replicas) " of " (cluster.replicas) " ready" }
            dt { "Pod CIDR" } dd { (pod_cidrs(cluster)) }
            dt { "Service CIDR" } dd { code { (cluster.network.service_cidr) } }
            dt { "DNS" } dd { code { (cluster.network.dns) } }
            dt { "Created" } dd { (time(cluster.created_at.as_deref().unwrap_or_default())) }
        }
    }
}

fn conditions(conditions: &[Condition]) -> Markup {
    if conditions.is_empty() {
        return html! { p.dim { "No conditions reported yet." } };
    }
    html! {
        ul.conditions {
            @for condition in conditions {
                li {
                    div.what { b { (condition.type_) } " " span.pill.(class_of(condition)) { (condition.status) } }
                    p title={ (condition.reason) " " (condition.message) } { (prose(explanation(condition))) }
                    p.dim { "Changed " (time(&condition.last_transition_time.0.to_string())) }
                }
            }
        }
    }
}

/// Being at work on something is neither good nor bad.
fn class_of(condition: &Condition) -> &'static str {
    match (condition.type_.as_str(), condition.status.as_str()) {
        ("Progressing" | "Degraded", "True") => "busy",
        ("Progressing", _) => "off",
        (_, "True") => "good",
        (_, "False") => "bad",
        _ => "off",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cluster(state: ClusterState) -> PublicCluster {
        let condition = json!({"type": "Ready", "status": "False", "reason": "NoQuorum", "message": "1 of 3 <voters>", "lastTransitionTime": "2026-12-01T00:00:00Z"});
        PublicCluster {
            name: "demo".into(),
            state,
            replicas: 3,
            conditions: vec![serde_json::from_value(condition).unwrap()],
            ..PublicCluster::default()
        }
    }

    #[test]
    fn a_page_says_what_is_wrong_and_since_when() {
        let text = details(&cluster(ClusterState::Pending), true).into_string();
        assert!(text.contains("Too few replicas") && text.contains("NoQuorum 1 of 3 &lt;voters&gt;"), "{text}");
        assert!(text.contains("1 Dec 2026, 00:00 UTC"));
    }

    #[test]
    fn a_ready_cluster_is_degraded_if_a_replica_is_down_or_has_no_host() {
        let shown = |ready_replicas, kind: &str, status: &str, reason: &str| {
            let mut cluster = PublicCluster { ready_replicas, ..cluster(ClusterState::Ready) };
            cluster.conditions[0] = Condition { type_: kind.into(), status: status.into(), reason: reason.into(), ..cluster.conditions[0].clone() };
            state(&cluster).into_string()
        };
        assert!(shown(2, "Degraded", "True", "ReplicaDown").contains(">Degraded<"));
        assert!(shown(2, "Placed", "False", "NoHost").contains(">Degraded<"));
        assert!(shown(2, "Progressing", "True", "Starting").contains(">Ready<"));
    }

    #[test]
    fn every_fragment_has_its_place_on_the_page() {
        let cluster = cluster(ClusterState::Ready);
        let text = html! { (super::super::layout::cluster_head_for(None, &cluster, "")) (details(&cluster, true)) }.into_string();
        for (id, markup) in fragments(&cluster, true) {
            assert!(text.contains(&format!("id=\"{id}\"")) && text.contains(&markup.into_string()), "{id}");
        }
    }
}

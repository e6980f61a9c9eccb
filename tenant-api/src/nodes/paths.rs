//! How a cluster's nodes reach each other's pods. The agents compute the same paths, and report in their conditions which of them fail.

use axum::Json;
use axum::extract::Query;
use k8s_openapi::api::core::v1::{ConfigMap, Node};
use serde::Deserialize;
use wheelhouse_base::cidr::{self, IpNet};
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_tenant_types::mesh::{MESH_FAULT, Mesh, MeshNode, PEERS_UNREACHABLE, Path};
use wheelhouse_tenant_types::{NetworkPaths, NodePaths, PathKind, PathsQuery, PeerPath};

use super::agents;
use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::ClusterReader;
use crate::clusters::OnCluster;
use crate::problem::Problem;
use crate::state::App;

/// Counting all paths takes the square of this.
const MAX_COUNTED_NODES: usize = 500;
/// A node writes its own conditions.
const MAX_PROBLEM_CHARS: usize = 2000;

#[derive(Deserialize)]
#[serde(from = "Node")]
struct Seen {
    node: MeshNode,
    /// The messages of its conditions about the mesh and its peers.
    complaints: Vec<String>,
}

impl From<Node> for Seen {
    fn from(node: Node) -> Self {
        let conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten()).filter(|condition| condition.status == "True");
        let relevant = conditions.filter(|condition| condition.type_ == PEERS_UNREACHABLE || condition.reason.as_deref() == Some(MESH_FAULT));
        let complaints = relevant.take(3).filter_map(|condition| Some(condition.message.as_ref()?.chars().take(MAX_PROBLEM_CHARS).collect()));
        Self { node: MeshNode::of(&node), complaints: complaints.collect() }
    }
}

/// `GET /v1/clusters/{name}/paths`
pub async fn get(OnCluster(app, caller, cluster): OnCluster, Query(query): Query<PathsQuery>) -> Result<Json<NetworkPaths>, Problem> {
    Ok(Json(read(&app, &caller, &cluster, query.node.as_deref()).await?))
}

pub async fn read(app: &App, caller: &Caller, cluster: &Cluster, only: Option<&str>) -> Result<NetworkPaths, Problem> {
    let nodes: Vec<Seen> = agents::list(&ClusterReader::open(app, caller, cluster).await?).await?;
    // What the nodes act on, which may lag behind the setting.
    let service = ClusterReader::as_service(app, caller, cluster, &bundle(app, cluster).await?)?;
    let told: ConfigMap = service.json("/api/v1/namespaces/kube-system/configmaps/wheelhouse-network", "application/json").await?;
    let told = told.data.unwrap_or_default();
    let listed = ["podCIDRs", "allPodCIDRs"].into_iter().filter_map(|key| told.get(key)).flat_map(|list| list.split(',').take(32));
    let ranges: Vec<IpNet> = listed.filter_map(|range| cidr::parse(range.trim())).collect();
    describe(PodEncryption::published(told.get(PodEncryption::KEY).map(String::as_str)), &ranges, &nodes, only)
}

fn describe(encryption: PodEncryption, pod_ranges: &[IpNet], nodes: &[Seen], only: Option<&str>) -> Result<NetworkPaths, Problem> {
    let mesh = Mesh::new(encryption, nodes.iter().map(|seen| &seen.node), pod_ranges);
    let is_counted = only.is_some() || nodes.len() <= MAX_COUNTED_NODES;
    let mut shown = NetworkPaths { pod_encryption: encryption.as_str().to_owned(), ..NetworkPaths::default() };
    for Seen { node, complaints } in nodes.iter().filter(|seen| only.is_none_or(|name| seen.node.name == name)) {
        let paths = || nodes.iter().map(|seen| &seen.node).filter(|peer| peer.name != node.name).map(|peer| (peer, mesh.path(node, peer)));
        let excluded = mesh.exclusion(node).map(|exclusion| format!("this node {exclusion}"));
        let known = node.mistakes.iter().cloned().chain(excluded).filter(|problem| !complaints.iter().any(|complaint| complaint.contains(problem)));
        let down = node.is_down.then(|| "the control plane has not heard from this node".to_owned());
        shown.nodes.push(NodePaths {
            name: node.name.clone(),
            site: node.site.clone(),
            endpoint: node.endpoints.first().map(ToString::to_string),
            relay: node.is_relay,
            paths: is_counted.then(|| paths().map(|(_, path)| kind(path)).collect()),
            problems: down.into_iter().chain(complaints.iter().cloned()).chain(known).collect(),
        });
        if only.is_some() {
            let details = |peer, path| match path {
                Path::Inside(at) | Path::Dials(at) => format!("to {at}"),
                Path::LastResort(at) => format!("to {at}, for lack of an endpoint and a relay"),
                Path::IsDialled(at) => format!("the peer dials {at}"),
                Path::Relayed(relay) => format!("through {}", relay.name),
                _ if encryption == PodEncryption::Off => "podEncryption is off".to_owned(),
                _ => mesh.advice(node, peer, path),
            };
            shown.peers = paths().map(|(peer, path)| PeerPath { name: peer.name.clone(), kind: kind(path), details: details(peer, path) }).collect();
        }
    }
    match only {
        Some(name) if shown.nodes.is_empty() => Err(Problem::not_found("node", name)),
        _ => Ok(shown),
    }
}

fn kind(path: Path<'_>) -> PathKind {
    match path {
        Path::Relayed(_) => PathKind::Relayed,
        Path::Plain => PathKind::Plain,
        Path::None => PathKind::Blocked,
        Path::Inside(_) | Path::Dials(_) | Path::IsDialled(_) | Path::LastResort(_) => PathKind::Direct,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_tenant_types::mesh::{ENDPOINT, KEY};

    use super::*;

    fn seen(number: usize, annotations: serde_json::Value) -> Seen {
        let status = json!({
            "addresses": [{"type": "InternalIP", "address": format!("10.0.0.{}", number % 200 + 1)}],
            "conditions": [{"type": PEERS_UNREACHABLE, "status": if number == 0 { "True" } else { "False" }, "message": "pods cannot reach n1"}],
        });
        let spec = json!({"podCIDR": format!("10.{}.{}.0/24", 244 + number / 256, number % 256)});
        serde_json::from_value(json!({"metadata": {"name": format!("n{number}"), "annotations": annotations}, "spec": spec, "status": status}))
            .unwrap()
    }

    fn describe(nodes: &[Seen], only: Option<&str>) -> Result<NetworkPaths, Problem> {
        super::describe(PodEncryption::Required, &[cidr::parse("10.244.0.0/14").unwrap()], nodes, only)
    }

    #[test]
    fn a_node_without_a_key_is_blocked_and_both_ends_say_why() {
        let nodes = [seen(0, json!({KEY: format!("{}=", "E".repeat(43))})), seen(1, json!({ENDPOINT: "example.org:1"}))];
        let all = describe(&nodes, None).unwrap();
        assert_eq!(
            (all.nodes[0].paths.unwrap().to_string(), &all.nodes[0].problems[..]),
            ("1 blocked".to_owned(), &["pods cannot reach n1".to_owned()][..])
        );
        assert!(matches!(&all.nodes[1].problems[..], [mistake, key] if mistake.contains("example.org:1") && key.contains("no WireGuard key")));
        assert!(describe(&nodes, Some("n0")).unwrap().peers[0].details.starts_with("the peer has no WireGuard key"));
        assert!(describe(&nodes, Some("n2")).is_err());
    }

    #[test]
    fn a_large_cluster_has_counts_only_for_the_node_that_is_asked_for() {
        let nodes: Vec<Seen> = (0..=MAX_COUNTED_NODES).map(|number| seen(number, json!({}))).collect();
        assert_eq!(describe(&nodes, None).unwrap().nodes[0].paths, None);
        assert_eq!(describe(&nodes, Some("n7")).unwrap().nodes[0].paths.unwrap().blocked, 500);
    }
}

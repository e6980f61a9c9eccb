//! Follows which of the cluster's pod ranges are in use, and what else changes in its network: the Service ranges and `podEncryption`.
//!
//! A cluster lists ranges that it may never need, and its machines or their LAN may be in one of them. So a further range counts as the pods' only
//! once a Node's pod CIDR is in it. It then counts for good, also after a restart of the agent.

use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use tokio::sync::watch;
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_cni::daemon::NodeNetwork;
use wheelhouse_net::Cidr;

use crate::layout::Layout;
use crate::network::ClusterNetwork;
use crate::published_network::{self, Published};

const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };

/// The longest wait before the Nodes are listed again after a failure.
const RELIST: Duration = Duration::from_secs(1);

/// Calls `changed` each time that more ranges are in use, or that the Service ranges or the encryption have changed. Runs until it is dropped.
///
/// `doubted` receives each new [`Published::doubt`].
pub(crate) async fn follow(
    client: Client,
    layout: Layout,
    mut network: ClusterNetwork,
    mut changed: impl FnMut(&ClusterNetwork),
    mut doubted: impl FnMut(Option<String>),
) {
    let (sender, mut nodes) = watch::channel(Vec::new());
    let report = move |all: &Objects<Node>| drop(sender.send_replace(all.values().flat_map(|node| NodeNetwork::of(node).pod_cidrs).collect()));
    let (publish, mut published) = watch::channel(Published { network: network.clone(), doubt: None });
    let following = async {
        loop {
            let cidrs: Vec<Cidr> = nodes.borrow_and_update().clone();
            if take_into_use(&mut network, &cidrs) {
                tracing::info!(ranges = network.pods.join(","), "another pod range is in use");
                network.cache(&layout);
                changed(&network);
            }
            tokio::select! {
                Ok(()) = nodes.changed() => {}
                Ok(()) = published.changed() => {
                    let Published { network: listed, doubt } = published.borrow_and_update().clone();
                    doubted(doubt);
                    let spare_pods = listed.spare_pods.into_iter().filter(|range| !network.pods.contains(range)).collect();
                    let next = ClusterNetwork { spare_pods, services: listed.services, pod_encryption: listed.pod_encryption, ..network.clone() };
                    if next != network {
                        tracing::info!(encryption = next.encryption().as_str(), services = next.services.join(","), "the cluster's network has changed");
                        network = next;
                        network.cache(&layout);
                        changed(&network);
                    }
                }
                else => return,
            }
        }
    };
    tokio::join!(keep(client.clone(), NODES, ListOptions::default(), RELIST, report), published_network::keep(&client, &publish), following);
}

/// Moves the spare ranges that hold one of `node_cidrs` to those in use. Returns whether there were any.
fn take_into_use(network: &mut ClusterNetwork, node_cidrs: &[Cidr]) -> bool {
    let before = network.pods.len();
    let is_used = |range: &mut String| range.parse::<Cidr>().is_ok_and(|range| node_cidrs.iter().any(|cidr| range.contains(&cidr.first())));
    network.pods.extend(network.spare_pods.extract_if(.., is_used));
    network.pods.len() > before
}

pub(crate) fn parse(ranges: &[String]) -> Vec<Cidr> {
    ranges.iter().filter_map(|range| range.parse().ok()).collect()
}

#[cfg(test)]
#[path = "../../testing/api.rs"]
mod api;

#[cfg(test)]
mod tests {
    use super::api::Api;
    use super::*;
    use crate::args::Place;

    #[tokio::test(start_paused = true)]
    async fn a_range_counts_once_a_node_is_in_it_also_if_it_was_added_later() {
        let api = Api::start();
        let list = |ranges: &str| {
            api.put(&format!(
                "{{apiVersion: v1, kind: ConfigMap, metadata: {{namespace: kube-system, name: wheelhouse-network}}, data: {{podCIDRs: 10.244.0.0/16,
                  allPodCIDRs: '{ranges}', serviceCIDRs: 10.96.0.0/16, clusterDNS: 10.96.0.10, clusterDomain: c.local}}}}"
            ));
        };
        let node =
            |name: &str, cidr: &str| api.put(&format!("{{apiVersion: v1, kind: Node, metadata: {{name: {name}}}, spec: {{podCIDR: {cidr}}}}}"));
        list("10.244.0.0/16,10.1.0.0/16,10.2.0.0/16");
        node("a", "10.244.0.0/24");
        let folder = tempfile::tempdir().unwrap();
        let layout = Layout::new(&Place { state_dir: folder.path().into(), run_dir: folder.path().into() });
        let network = ClusterNetwork::of_cluster(&api.client, &layout).await;
        assert_eq!(network.pods, ["10.244.0.0/16"]);

        let (sender, mut seen) = tokio::sync::mpsc::unbounded_channel();
        let mut last = String::new();
        let changed = move |network: &ClusterNetwork| {
            let ranges = network.pods.join(" ");
            if network.pods.len() > 1 && std::mem::replace(&mut last, ranges.clone()) != ranges {
                sender.send(ranges).unwrap();
            }
        };
        tokio::spawn(follow(api.client.clone(), layout.clone(), network, changed, drop));
        node("b", "10.2.7.0/24");
        assert_eq!(seen.recv().await.unwrap(), "10.244.0.0/16 10.2.0.0/16");
        list("10.244.0.0/16,10.1.0.0/16,10.2.0.0/16,10.3.0.0/16");
        node("c", "10.3.0.0/24");
        assert_eq!(seen.recv().await.unwrap(), "10.244.0.0/16 10.2.0.0/16 10.3.0.0/16");

        let restarted = ClusterNetwork::of_cluster(&api.client, &layout).await;
        assert_eq!((restarted.pods.len(), restarted.spare_pods), (3, vec!["10.1.0.0/16".to_owned()]));
    }
}

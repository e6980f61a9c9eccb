//! Checks that pods reach other nodes, by connecting to the gateway of their pod CIDRs.
//!
//! Either node or the network between them may be at fault, so a failure only degrades the node. It is reported by a node that reaches none of its
//! neighbours, so that one broken node does not mark all others.

use std::fs::File;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use tokio::time::{Instant, timeout};
use wheelhouse_client::Client;
use wheelhouse_cni::daemon::NodeNetwork;
use wheelhouse_tenant_types::mesh::PLAIN_ADVICE;

use super::streak::Streak;
use crate::conditions::Finding;
use crate::network::HEALTH_PORT;
use crate::pod_probe::inside;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
const API_TIMEOUT: Duration = Duration::from_secs(5);
/// For a machine that answers at its own address. A new node gets its routes in this time.
const LASTING: Duration = Duration::from_secs(12);
/// For one that does not. A dead node is NotReady by then.
const LASTING_IF_SILENT: Duration = Duration::from_secs(60);
/// A cluster may keep a dead node for months.
const ASK_PERIOD: Duration = Duration::from_secs(10);

pub struct Neighbours<'a> {
    client: &'a Client,
    outage: Outage,
}

/// The checks in a row that have reached no neighbour.
#[derive(Default)]
struct Outage {
    streak: Streak,
    /// The finding, and when the neighbours' Nodes were read for it.
    last: Option<(Instant, Option<Finding>)>,
}

impl<'a> Neighbours<'a> {
    pub fn new(client: &'a Client) -> Self {
        Self { client, outage: Outage::default() }
    }

    /// Finds nothing without a working namespace.
    pub async fn check(&mut self, namespace: Option<Arc<File>>, neighbours: &[NodeNetwork]) -> Option<Finding> {
        self.outage.judge(|| is_cut_off(namespace.clone(), neighbours), |lasted| living(self.client, neighbours, lasted)).await
    }
}

impl Outage {
    async fn judge<C, L>(&mut self, is_cut_off: impl Fn() -> C, living: impl FnOnce(Duration) -> L) -> Option<Finding>
    where
        C: Future<Output = bool>,
        L: Future<Output = anyhow::Result<Vec<String>>>,
    {
        if !is_cut_off().await {
            *self = Self::default();
            return None;
        }
        let lasted = self.streak.fail();
        if lasted >= LASTING && self.last.as_ref().is_none_or(|(at, _)| at.elapsed() >= ASK_PERIOD) {
            match living(lasted).await {
                Ok(names) if names.is_empty() => self.last = Some((Instant::now(), None)),
                Ok(names) if is_cut_off().await => self.last = Some((Instant::now(), Some(finding(&names)))),
                // This machine may be offline as a whole, or have come back while it waited for the answer.
                _ => *self = Self::default(),
            }
        }
        self.last.as_ref()?.1.clone()
    }
}

async fn is_cut_off(namespace: Option<Arc<File>>, neighbours: &[NodeNetwork]) -> bool {
    let gateways: Vec<IpAddr> = neighbours.iter().filter_map(|node| node.pod_cidrs.first()?.gateway()).collect();
    let Some(namespace) = namespace.filter(|_| !gateways.is_empty()) else { return false };
    inside(namespace, move || !gateways.into_iter().any(answers)).await.unwrap_or(false)
}

/// The names of the neighbours that are known to be up.
async fn living(client: &Client, neighbours: &[NodeNetwork], lasted: Duration) -> anyhow::Result<Vec<String>> {
    let mut names = Vec::new();
    for neighbour in neighbours {
        let node: Option<Node> = timeout(API_TIMEOUT, client.api("", "v1", "nodes", "").find(&neighbour.name)).await??;
        let conditions = node.and_then(|node| node.status?.conditions).unwrap_or_default();
        let is_ready = conditions.iter().any(|condition| condition.type_ == "Ready" && condition.status == "True");
        let addresses = neighbour.addresses.clone();
        if is_ready && (lasted >= LASTING_IF_SILENT || tokio::task::spawn_blocking(move || addresses.into_iter().any(answers)).await?) {
            names.push(neighbour.name.clone());
        }
    }
    Ok(names)
}

/// A refusal has made the trip too: a node without kube-proxy has nothing on this port.
fn answers(address: IpAddr) -> bool {
    let connected = TcpStream::connect_timeout(&SocketAddr::new(address, HEALTH_PORT), CONNECT_TIMEOUT);
    connected.err().is_none_or(|error| error.kind() == ErrorKind::ConnectionRefused)
}

fn finding(names: &[String]) -> Finding {
    Finding { reason: "OtherNodesUnreachable", message: format!("pods cannot reach the pod network of {}; {PLAIN_ADVICE}", names.join(", ")) }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// The finding of a lasting outage, whose neighbour is known to be up.
    async fn judged(returns_while_asking: bool) -> Option<Finding> {
        let (mut outage, cut_off) = (Outage::default(), Cell::new(true));
        let is_cut_off = || std::future::ready(cut_off.get());
        let living = |_| {
            cut_off.set(!returns_while_asking);
            std::future::ready(Ok(vec!["vm-2".to_owned()]))
        };
        assert_eq!(outage.judge(is_cut_off, living).await, None);
        tokio::time::advance(LASTING).await;
        outage.judge(is_cut_off, living).await
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_that_still_reaches_no_living_neighbour_names_them() {
        assert_eq!(judged(false).await, Some(finding(&["vm-2".to_owned()])));
    }

    #[tokio::test(start_paused = true)]
    async fn a_node_whose_link_returns_while_it_asks_for_its_neighbours_has_no_fault() {
        assert_eq!(judged(true).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn dead_neighbours_are_tried_once_in_a_check() {
        let (mut outage, tries) = (Outage::default(), Cell::new(0));
        let is_cut_off = || {
            tries.set(tries.get() + 1);
            std::future::ready(true)
        };
        let living = |_| std::future::ready(Ok(Vec::new()));
        assert_eq!(outage.judge(is_cut_off, living).await, None);
        tokio::time::advance(LASTING).await;
        assert_eq!(outage.judge(is_cut_off, living).await, None);
        assert_eq!(tries.get(), 2);
    }
}

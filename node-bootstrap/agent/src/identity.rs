//! Keeps one node on one machine: a copy of a node's disk has its credentials, but must not take its Node or run its pods.
//!
//! `machine.json` says which machine last ran the node. Other IDs together with another address mean a copy. Either alone also happens to one machine,
//! after a repair or with DHCP. The agent then watches the node's Lease before it starts, because only another machine can be renewing it.
//! A copy that starts while the node is off is found by its disk's [`generation`].

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Node;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};
use wheelhouse_client::Client;
use wheelhouse_kubelet::config::LEASE_EVERY;
use wheelhouse_kubelet::node::machine;

use crate::layout::{Layout, NodeFile};
use crate::{changes, generation};

/// How long an unchanged machine waits for the control plane before it starts without it.
const API_TIMEOUT: Duration = Duration::from_secs(5);
/// A running agent renews its Lease in this time.
const LEASE_WATCH: Duration = LEASE_EVERY.saturating_add(Duration::from_secs(2));
const POLL: Duration = Duration::from_secs(1);

/// This machine is not the one that runs the node.
#[derive(Debug, thiserror::Error)]
pub enum NotThisMachine {
    #[error(
        "node {name} belongs to another machine{place}, and this one is a copy or has been replaced; run `wheelhouse-node leave` here, which leaves that node \
         alone, and join under another name; if the other machine is gone for good, run the join command again instead"
    )]
    Copy { name: String, place: String },
    #[error(
        "this disk is an earlier image of node {0}, and its volumes lack the later writes; start the machine that has the node's latest disk; to \
         continue from this image instead, run the join command again"
    )]
    Behind(String),
}

/// What tells one machine from another. An empty ID is unknown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Identity {
    machine_id: String,
    system_uuid: String,
    boot_id: String,
    pub address: Option<IpAddr>,
    /// That machine was seen running the node, so this one does not take over when it reboots.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_elsewhere: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum Relation {
    /// The same boot, or the same IDs and address.
    Same,
    Unsure,
    Other,
}

impl Identity {
    /// Blocks while the endpoint's name is resolved.
    pub fn of_this_machine(file: &NodeFile) -> Self {
        let machine::Machine { machine_id, system_uuid, boot_id, .. } = machine::read();
        let configured = file.node_ips.first().copied().filter(|address| changes::has_address(*address));
        Self { machine_id, system_uuid, boot_id, address: configured.or_else(|| machine::address_towards(&file.endpoint)), is_elsewhere: false }
    }

    /// `None` until a kubelet has reported.
    fn of_node(node: &Node) -> Option<Self> {
        let status = node.status.as_ref()?;
        let info = status.node_info.clone().filter(|info| !info.boot_id.is_empty())?;
        let address =
            status.addresses.iter().flatten().find(|address| address.type_ == "InternalIP").and_then(|address| address.address.parse().ok());
        Some(Self { machine_id: info.machine_id, system_uuid: info.system_uuid, boot_id: info.boot_id, address, is_elsewhere: false })
    }

    fn relation(&self, other: &Self) -> Relation {
        let differs = |own: &str, other: &str| !own.is_empty() && !other.is_empty() && !own.eq_ignore_ascii_case(other);
        let has_other_ids = differs(&self.machine_id, &other.machine_id) || differs(&self.system_uuid, &other.system_uuid);
        match (has_other_ids, self.address != other.address) {
            _ if other.is_elsewhere => Relation::Other,
            (true, true) => Relation::Other,
            (false, has_moved) if !has_moved || self.boot_id == other.boot_id => Relation::Same,
            _ => Relation::Unsure,
        }
    }

    /// Fails if the node is another machine's, or has a later disk. A machine that has changed waits for the control plane.
    pub async fn check(&self, layout: &Layout, node_name: &str, client: &Client) -> Result<(), NotThisMachine> {
        let refuse = |owner: &Self| {
            Err(NotThisMachine::Copy { name: node_name.to_owned(), place: owner.address.map(|address| format!(" at {address}")).unwrap_or_default() })
        };
        let recorded = Self::recorded(layout);
        let relation = recorded.as_ref().map(|recorded| self.relation(recorded));
        let is_same_boot = match (&recorded, &relation) {
            (Some(recorded), Some(Relation::Other)) => return refuse(recorded),
            (Some(recorded), Some(Relation::Same)) => recorded.boot_id == self.boot_id,
            _ => false,
        };
        let Some(node) = read_node(client, node_name, relation == Some(Relation::Unsure)).await else { return Ok(()) };
        if let Some(owner) = Self::of_node(&node).filter(|_| !is_same_boot) {
            // If an earlier release has joined, the Node is the only record.
            if recorded.is_none() && self.relation(&owner) == Relation::Other {
                return refuse(&owner);
            }
            if self.has_rival(client, &node).await {
                Self { is_elsewhere: true, ..owner.clone() }.record(layout);
                return refuse(&owner);
            }
        }
        if generation::is_behind(layout, &node) { Err(NotThisMachine::Behind(node_name.to_owned())) } else { Ok(()) }
    }

    /// Whether another machine runs this Node right now. Machines from one image may have the same IDs and the same name.
    pub async fn has_rival(&self, client: &Client, node: &Node) -> bool {
        let may_be_other = Self::of_node(node).is_some_and(|owner| self.relation(&owner) != Relation::Same);
        may_be_other && is_alive(node) && is_lease_renewed(client, node.metadata.name.as_deref().unwrap_or_default()).await
    }

    /// Makes this the node's machine. A full disk must not stop the node.
    pub fn record(&self, layout: &Layout) {
        let text = serde_json::to_string_pretty(self).expect("an identity is plain data");
        if Self::recorded(layout).as_ref() != Some(self)
            && let Err(error) = layout.save(&record_file(layout), &text)
        {
            tracing::warn!(error = &error as &dyn std::error::Error, "failed to record which machine runs the node");
        }
    }

    /// A damaged record counts as none.
    fn recorded(layout: &Layout) -> Option<Self> {
        serde_json::from_str(&layout.text(&record_file(layout)).ok()?).ok()
    }
}

fn record_file(layout: &Layout) -> PathBuf {
    layout.state().join("machine.json")
}

/// Whether a kubelet has reported lately, Ready or not.
pub fn is_alive(node: &Node) -> bool {
    let mut conditions = node.status.iter().flat_map(|status| status.conditions.iter().flatten());
    conditions.any(|condition| condition.type_ == "Ready" && condition.status != "Unknown")
}

async fn read_node(client: &Client, name: &str, must_wait: bool) -> Option<Node> {
    loop {
        match timeout(API_TIMEOUT, client.api("", "v1", "nodes", "").find(name)).await {
            Ok(Ok(node)) => return node,
            Ok(Err(error)) if !error.is_unavailable() => return None,
            _ if !must_wait => return None,
            _ => tracing::warn!("this machine has changed; waiting for the control plane to confirm that no other machine runs the node"),
        }
        sleep(API_TIMEOUT).await;
    }
}

async fn is_lease_renewed(client: &Client, name: &str) -> bool {
    tracing::info!("the Node describes another machine; checking that it no longer runs");
    let leases = client.api("coordination.k8s.io", "v1", "leases", "kube-node-lease");
    let (started, mut first) = (Instant::now(), None);
    while started.elapsed() <= LEASE_WATCH {
        if let Ok(Ok(lease)) = timeout(API_TIMEOUT, leases.find::<Lease>(name)).await {
            let renewed = lease.and_then(|lease| lease.spec?.renew_time);
            if *first.get_or_insert_with(|| renewed.clone()) != renewed && renewed.is_some() {
                return true;
            }
        }
        sleep(POLL).await;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_other_ids_together_with_another_address_prove_a_copy() {
        let machine = |id: &str, boot: &str, last: u8| Identity {
            machine_id: id.into(),
            boot_id: boot.into(),
            address: Some([192, 0, 2, last].into()),
            ..Identity::default()
        };
        let recorded = machine("a", "1", 1);
        for (what, own, expected) in [
            ("a reboot", machine("a", "2", 1), Relation::Same),
            ("an emptied machine ID", machine("", "2", 1), Relation::Same),
            ("DHCP while it runs", machine("a", "1", 2), Relation::Same),
            ("DHCP at a reboot, or a plain copy", machine("a", "2", 2), Relation::Unsure),
            ("new hardware", machine("b", "2", 1), Relation::Unsure),
            ("a copy", machine("b", "2", 2), Relation::Other),
        ] {
            assert_eq!(own.relation(&recorded), expected, "{what}");
        }
        assert_eq!(recorded.relation(&Identity { is_elsewhere: true, ..recorded.clone() }), Relation::Other);
    }
}

//! Joins this node's pods with those of the others: masquerading, bridge, routes, tunnels, and then the runtime's configuration.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use serde_json::{Value, json};
use wheelhouse_client::{Client, PatchKind};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::nft::{LoadedTable, NftError};
use wheelhouse_net::{Family, Feature, Holder, KernelSupport};
use wheelhouse_tenant_types::mesh::{KEY, MeshNode};

use super::mesh::{self, Facts, Settings, Tunnel, with_mesh_rules};
use super::tunnel_guard::with_tunnel_guard;
use super::{Config, Known, NetworkError, NodeNetwork, Report, blocking, kernel, report};
use crate::plugin::with_loopback_guard;
use crate::programs::Programs;

/// Policies wait meanwhile.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(3);

/// What matters here of a Node.
#[derive(PartialEq, Eq)]
pub(super) struct NodeFacts {
    pub network: NodeNetwork,
    mesh: MeshNode,
}

impl NodeFacts {
    pub fn of(node: &Node) -> Self {
        Self { network: NodeNetwork::of(node), mesh: MeshNode::of(node) }
    }
}

pub(super) struct Joiner {
    client: Client,
    pub settings: Settings,
    pub masquerade: [LoadedTable; 2],
    tunnel: Tunnel,
    /// Of the last sync that succeeded.
    encryption: PodEncryption,
    mtu: Option<u32>,
    device: Option<String>,
    kept_alive: Vec<IpAddr>,
    /// The Node should show another key than it does, which may be none.
    unpublished: Option<Option<String>>,
}

/// The Nodes of one sync. A blocking thread shares them.
struct Snapshot {
    config: Config,
    settings: Settings,
    /// This node's place in both lists.
    own: usize,
    networks: Vec<NodeNetwork>,
    nodes: Vec<MeshNode>,
}

impl Snapshot {
    fn facts(&self) -> Facts<'_> {
        Facts { settings: &self.settings, me: &self.nodes[self.own], nodes: &self.nodes, pod_ranges: &self.config.cluster_cidrs }
    }
}

impl Joiner {
    pub fn new(client: Client, settings: Settings, holder: &Holder) -> Self {
        let masquerade = Family::BOTH.map(|_| LoadedTable::held_by(holder.clone()));
        Self {
            client,
            settings,
            masquerade,
            tunnel: Tunnel::default(),
            encryption: PodEncryption::Off,
            mtu: None,
            device: None,
            kept_alive: Vec::new(),
            unpublished: None,
        }
    }

    /// `None` until this node has a pod CIDR.
    pub async fn sync(&mut self, config: &Config, support: &KernelSupport, known: Option<&Known<NodeFacts>>) -> Result<Option<Report>, NetworkError> {
        let known = || known.into_iter().flat_map(Known::values);
        let Some(own) = known().position(|node| node.network.name == config.node_name && !node.network.pod_cidrs.is_empty()) else {
            let (ranges, settings) = (config.cluster_cidrs.clone(), self.settings.clone());
            return Ok(blocking(move || kernel::fence(&ranges, &settings)).await.map(|()| None)?);
        };
        let (networks, nodes) = known().map(|node| (node.network.clone(), node.mesh.clone())).unzip();
        let snapshot = Arc::new(Snapshot { config: config.clone(), settings: self.settings.clone(), own, networks, nodes });
        let is_required = self.settings.encryption == PodEncryption::Required;
        // Plain routes must go even if the rules cannot be loaded.
        let loaded = match self.load_rules(&snapshot, support).await {
            Err(error) if !is_required => return Err(error.into()),
            loaded => loaded,
        };
        let (shared, mut tunnel) = (Arc::clone(&snapshot), std::mem::take(&mut self.tunnel));
        let apply = move || (kernel::apply(&shared.networks[own], &shared.networks, &shared.config, &shared.facts(), &mut tunnel), tunnel);
        let applied;
        (applied, self.tunnel) = blocking(apply).await;
        let applied = applied?;
        loaded?;
        if self.mtu.replace(applied.mtu) != Some(applied.mtu) && self.settings.encryption != PodEncryption::Off {
            self.load_rules(&snapshot, support).await?;
        }

        let (facts, me, outcome) = (snapshot.facts(), &snapshot.networks[own], applied.mesh);
        mesh::ping(&outcome.greeted);
        (self.device, self.kept_alive) = (outcome.device, outcome.kept_alive);
        let may_publish = !self.settings.is_on_trial || facts.me.key.is_some();
        self.unpublished = Some(outcome.public_key).filter(|key| *key != facts.me.key && may_publish);
        self.publish_key(&config.node_name).await;
        kernel::write_configuration(config, &me.pod_cidrs, applied.mtu)?;

        self.encryption = self.settings.encryption;
        let is_off = self.settings.encryption == PodEncryption::Off;
        let consequence = if is_required { "pod traffic must be encrypted" } else { "pod traffic is not encrypted" };
        let fault = outcome
            .fault
            .map(|fault| format!("{consequence}, {} WireGuard does not work here: {fault}", if is_required { "and" } else { "because" }));
        Ok(Some(Report {
            pod_cidrs: me.pod_cidrs.clone(),
            failure: None,
            neighbours: if is_off { report::neighbours(&me.name, &snapshot.networks, &applied.unrouted) } else { Vec::new() },
            peers: report::peers(&facts, &applied.unrouted),
            conflicts: applied.conflicts,
            refusal: fault.clone().filter(|_| is_required),
            mesh_faults: fault
                .into_iter()
                .chain(outcome.warning.map(str::to_owned))
                .chain(self.settings.doubt.clone())
                .chain(facts.me.mistakes.iter().filter(|_| !is_off).cloned())
                .collect(),
        }))
    }

    /// Whether encryption is required, and no sync has enforced that yet.
    pub fn may_send_plain_text(&self) -> bool {
        self.settings.encryption == PodEncryption::Required && self.encryption != PodEncryption::Required
    }

    /// The work of each [`mesh::TICK`] while encryption is on. Returns whether the interface is missing.
    pub async fn tick(&mut self, node_name: &str) -> bool {
        self.publish_key(node_name).await;
        mesh::ping(&self.kept_alive);
        self.device.as_ref().is_none_or(|name| !Programs::here().has_link(name).unwrap_or(false))
    }

    async fn load_rules(&mut self, snapshot: &Snapshot, support: &KernelSupport) -> Result<(), NftError> {
        let facts = snapshot.facts();
        for (family, table) in Family::BOTH.into_iter().zip(&mut self.masquerade) {
            if support.features(family).has(Feature::Masquerade) {
                let rules = kernel::masquerade(family, &snapshot.networks[snapshot.own].pod_cidrs, facts.pod_ranges);
                let rules = with_tunnel_guard(rules, family, &snapshot.networks);
                // The table of host ports has this guard too, but no copy that survives a flush.
                let rules = with_loopback_guard(rules, family);
                table.load(with_mesh_rules(rules, family, facts.settings.encryption, facts.me, facts.nodes, self.mtu)).await?;
            }
        }
        Ok(())
    }

    /// After a failure, the next tick or sync tries again.
    async fn publish_key(&mut self, node_name: &str) {
        let Some(key) = &self.unpublished else { return };
        let (nodes, patch) = (self.client.api("", "v1", "nodes", ""), json!({"metadata": {"annotations": {KEY: key}}}));
        match tokio::time::timeout(PUBLISH_TIMEOUT, nodes.patch::<Value>(node_name, "", PatchKind::Merge, "", &patch)).await {
            Ok(Ok(_)) => self.unpublished = None,
            Ok(Err(error)) => tracing::warn!(%error, "failed to publish the WireGuard key; retrying"),
            Err(_) => tracing::warn!("timed out publishing the WireGuard key; retrying"),
        }
    }
}

//! Carries pod traffic between nodes through WireGuard.
//!
//! ```text
//! setting, Nodes -> paths (shared with the tenant API) -> plan: peers and routes -> changes -> wg, ip
//!                                                                  the public key -> this Node's annotation -> the other nodes
//! ```
//!
//! A node uses the mesh only while its Node shows its key, which it publishes once its interface works. So both ends of a path switch on the same
//! event. With `required`, the pod ranges have routes of type `unreachable`, which take over if the interface dies.
//!
//! All routes are in the main table, and the service's hosts carry no pod traffic.

mod changes;
mod device;
mod plan;
mod rules;

use std::collections::{BTreeMap, HashSet};
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use serde_json::Value;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::Cidr;
use wheelhouse_tenant_types::mesh::{Mesh, MeshNode, Path};

use self::changes::Dump;
use self::device::{Device, DeviceError};
pub(super) use self::device::{PREFIX, names};
use self::plan::{Peer, Peers};
pub(super) use self::rules::with_mesh_rules;
use crate::programs::Programs;

/// How often a node behind NAT sends a datagram to the peers that it dials. WireGuard starts a new handshake when data gets no answer for 15 s,
/// whereas its own keepalives expect none: a restarted peer would stay unreachable for two minutes.
pub(super) const TICK: Duration = Duration::from_secs(5);
/// Nothing listens there, so the peer answers with an ICMP error.
const DISCARD_PORT: u16 = 9;
/// Of new peers in one sync. In a larger cluster, the first real packet starts a handshake.
const MAX_GREETINGS: usize = 256;

/// What the daemon needs to know beyond its [`Config`](super::Config), and which may change while it runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    pub encryption: PodEncryption,
    pub service_cidrs: Vec<Cidr>,
    /// Where the private key is kept.
    pub key_file: PathBuf,
    /// A build on trial must not publish a key, which the build before it might not use.
    pub is_on_trial: bool,
    /// The control plane's address, which is never routed into the tunnel.
    pub control_plane: Option<IpAddr>,
    /// Why `encryption` may be out of date. It is reported with the mesh's faults.
    pub doubt: Option<String>,
}

/// The mesh on this node.
#[derive(Default)]
pub(super) struct Tunnel {
    device: Option<Device>,
    applied: Peers,
}

/// What a sync knows.
pub(super) struct Facts<'a> {
    pub settings: &'a Settings,
    pub me: &'a MeshNode,
    pub nodes: &'a [MeshNode],
    pub pod_ranges: &'a [Cidr],
}

/// The result of a sync.
#[derive(Default)]
pub(super) struct Outcome {
    /// The interface, while it works.
    pub device: Option<String>,
    /// The interface may have been replaced, and has then taken its routes along.
    pub has_new_link: bool,
    /// The key that this Node should show.
    pub public_key: Option<String>,
    /// Spelt as in [`Fabric::routes`](super::Fabric::routes).
    pub routes: BTreeMap<Cidr, String>,
    /// The nodes that get no plain route.
    pub not_plain: HashSet<String>,
    /// Why this node is not in the mesh.
    pub fault: Option<String>,
    /// What does not work although it is.
    pub warning: Option<&'static str>,
    /// Addresses for [`ping`]: once, and at each [`TICK`].
    pub greeted: Vec<IpAddr>,
    pub kept_alive: Vec<IpAddr>,
}

impl Facts<'_> {
    pub fn mesh(&self) -> Mesh<'_> {
        Mesh::new(self.settings.encryption, self.nodes, &self.pod_ranges.iter().map(|range| (*range).into()).collect::<Vec<_>>())
    }
}

impl Tunnel {
    /// Blocks. `links` is the output of `ip -j addr show`, and `is_local` tells the addresses that the machine has a route of its own to.
    pub fn sync(&mut self, facts: &Facts<'_>, links: &Value, mtu: u32, is_local: impl Fn(&IpAddr) -> bool) -> Outcome {
        let Facts { settings, me, nodes, pod_ranges } = *facts;
        if settings.encryption == PodEncryption::Off {
            *self = Self::default();
            return Outcome::default();
        }
        let mesh = facts.mesh();
        let is_in_use = |address: &IpAddr| {
            let is_of_the_cluster = pod_ranges.iter().chain(&settings.service_cidrs).any(|range| range.contains(address));
            is_of_the_cluster || settings.control_plane == Some(*address) || is_local(address)
        };
        let peers = plan::peers(&mesh, me, nodes, is_in_use);
        let mut outcome = self.apply(facts, links, mtu, peers).unwrap_or_else(|error| Outcome {
            fault: Some(error.to_string()),
            has_new_link: true,
            ..Outcome::default()
        });
        // A node without a key has a fault of its own, or is about to publish one.
        outcome.fault = outcome.fault.or_else(|| mesh.exclusion(me).filter(|_| me.key.is_some()).map(|exclusion| format!("this node {exclusion}")));
        outcome.not_plain = nodes.iter().filter(|node| mesh.path(me, node) != Path::Plain).map(|node| node.name.clone()).collect();
        outcome
    }

    fn apply(&mut self, facts: &Facts<'_>, links: &Value, mtu: u32, peers: Peers) -> Result<Outcome, DeviceError> {
        let device = match self.device.take() {
            Some(device) => device,
            None => Device::with_key(&facts.settings.key_file)?,
        };
        // That of an earlier key has the port.
        for name in names(links).filter(|name| *name != device.name) {
            Programs::here().ip(&format!("link del {name}\n"))?;
        }
        let link = links.as_array().into_iter().flatten().find(|link| link["ifname"] == device.name.as_str());
        let pod_cidrs: Vec<Cidr> = facts.me.pod_cidrs.iter().map(|cidr| (*cidr).into()).collect();
        let dump = device.ensure(link, &pod_cidrs, facts.me.port, mtu)?;
        let dump = Dump::parse(&dump);
        device.write(&dump.changes(&peers, &self.applied, SystemClock.now().as_secs()))?;

        let dialled = |(_, peer): (&String, &Peer)| peer.endpoint.and(peer.address);
        let outcome = Outcome {
            device: Some(device.name.clone()),
            has_new_link: dump.public_key.is_empty(),
            public_key: Some(device.public_key.clone()),
            routes: peers.values().flat_map(|peer| &peer.allowed).map(|cidr| (*cidr, format!("dev {}", device.name))).collect(),
            // The end that learns of the other last must start the handshake, or the first end waits 5 s to repeat its own.
            greeted: peers.iter().filter(|(key, _)| !dump.has(key)).filter_map(dialled).take(MAX_GREETINGS).collect(),
            kept_alive: peers.iter().filter(|(_, peer)| peer.keeps_alive).filter_map(dialled).collect(),
            ..Outcome::default()
        };
        *self = Self { device: Some(device), applied: peers };
        Ok(outcome)
    }
}

/// Sends an empty datagram to each address, without waiting.
pub(super) fn ping(addresses: &[IpAddr]) {
    if !addresses.is_empty()
        && let Ok(socket) = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))
        && socket.set_nonblocking(true).is_ok()
    {
        // The checks of the node's health report a peer that does not answer.
        addresses.iter().for_each(|address| drop(socket.send_to(&[], (*address, DISCARD_PORT))));
    }
}

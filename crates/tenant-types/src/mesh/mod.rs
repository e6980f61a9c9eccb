//! The path between two nodes of the WireGuard mesh. Pure.
//!
//! Paths follow from the Nodes alone, so both ends, the relay and the tenant API agree without telling each other anything.
//!
//! ```text
//! same site, or both without one   -> their internal addresses
//! one has an endpoint              -> the other dials it
//! neither has                      -> through the first relay, by name, that both reach
//! no such relay                    -> their internal addresses, in case a VPN joins the sites
//! ```

mod node;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, HashMap};
use std::net::{IpAddr, SocketAddr};

use wheelhouse_base::cidr::IpNet;
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;

pub use self::node::{DEFAULT_PORT, ENDPOINT, KEY, MeshNode, PORT, RELAY, SITE, is_public};

/// The Node condition that names the peers which a node's pods do not reach.
pub const PEERS_UNREACHABLE: &str = "PeersUnreachable";
/// The reason of a condition that says why a node is not in the mesh.
pub const MESH_FAULT: &str = "MeshFault";

/// What to do about a path that carries nothing while encryption is off.
pub const PLAIN_ADVICE: &str = "join all nodes with --always-tunnel, and allow UDP port 8472 between them; if NAT is between them, \
    run `wheelhouse cluster settings CLUSTER podEncryption=preferred` and label their sites";

/// Each pair of nodes may try them all, so this bounds the time of a plan.
const MAX_RELAYS: usize = 16;

/// How one node reaches another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Path<'a> {
    /// WireGuard, to the peer's internal address at the same site.
    Inside(SocketAddr),
    /// WireGuard, to the peer's endpoint.
    Dials(SocketAddr),
    /// WireGuard. The peer is behind NAT, and dials this endpoint.
    IsDialled(SocketAddr),
    Relayed(&'a MeshNode),
    /// WireGuard, to the peer's internal address at another site.
    LastResort(SocketAddr),
    /// A route or VXLAN.
    Plain,
    None,
}

/// Why a node has no part in the mesh.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Exclusion<'a> {
    NoKey,
    NoPodCidr,
    OutsidePodRanges(IpNet),
    /// This older node has the same key.
    KeyOf(&'a MeshNode),
    /// This older node has an overlapping pod CIDR. The newer one gets no path at all.
    PodCidrOf(&'a MeshNode),
}

pub struct Mesh<'a> {
    encryption: PodEncryption,
    excluded: HashMap<&'a str, Exclusion<'a>>,
    /// In the order of preference.
    relays: Vec<&'a MeshNode>,
}

impl<'a> Mesh<'a> {
    pub fn new(encryption: PodEncryption, nodes: impl IntoIterator<Item = &'a MeshNode>, pod_ranges: &[IpNet]) -> Self {
        let mut mesh = Self { encryption, excluded: HashMap::new(), relays: Vec::new() };
        if encryption == PodEncryption::Off {
            return mesh;
        }
        let mut by_age: Vec<&MeshNode> = nodes.into_iter().collect();
        by_age.sort_by_key(|node| (node.created, &node.name));
        let mut claims = Claims::default();
        for node in by_age {
            match claims.admit(node, pod_ranges) {
                Ok(()) => mesh.relays.extend(node.is_relay.then_some(node)),
                Err(exclusion) => _ = mesh.excluded.insert(&node.name, exclusion),
            }
        }
        // One that is down may have lost only the control plane.
        mesh.relays.sort_by_key(|relay| (relay.is_down, &relay.name));
        mesh.relays.truncate(MAX_RELAYS);
        mesh
    }

    /// `None` while encryption is off.
    pub fn exclusion(&self, node: &MeshNode) -> Option<Exclusion<'a>> {
        self.excluded.get(node.name.as_str()).copied()
    }

    pub fn path(&self, from: &MeshNode, to: &MeshNode) -> Path<'a> {
        let without_mesh = if self.encryption < PodEncryption::Required { Path::Plain } else { Path::None };
        match (self.exclusion(from), self.exclusion(to)) {
            _ if self.encryption == PodEncryption::Off => Path::Plain,
            (Some(Exclusion::PodCidrOf(_)), _) | (_, Some(Exclusion::PodCidrOf(_))) => Path::None,
            (Some(_), _) | (_, Some(_)) => without_mesh,
            (None, None) => {
                let is_between = |relay: &&&MeshNode| direct(from, relay).is_some() && direct(to, relay).is_some();
                let relayed = || self.relays.iter().find(is_between).map(|relay| Path::Relayed(relay));
                direct(from, to).or_else(relayed).or_else(|| from.dials_inside(to).map(Path::LastResort)).unwrap_or(without_mesh)
            }
        }
    }

    /// What to do if `path` from `from` to `to` carries nothing. Peers with one cause share one sentence.
    pub fn advice(&self, from: &MeshNode, to: &MeshNode, path: Path<'_>) -> String {
        match path {
            Path::Inside(at) => format!("allow UDP port {} between the nodes, or if they are at different sites, label them with {SITE}", at.port()),
            Path::Dials(at) => format!("allow UDP to {at}, or correct the annotation {ENDPOINT} of {}", to.name),
            Path::IsDialled(at) => format!("allow UDP from the peer to {at}, or correct this node's annotation {ENDPOINT}"),
            Path::Relayed(relay) => format!("both nodes must reach the relay {}, which must forward their traffic", relay.name),
            Path::Plain if self.encryption == PodEncryption::Off => PLAIN_ADVICE.to_owned(),
            _ => match (self.exclusion(from), self.exclusion(to), self.relays.iter().find(|relay| relay.endpoints.is_empty())) {
                (Some(own), ..) => format!("this node {own}"),
                (None, Some(other), _) => format!("the peer {other}"),
                (None, None, Some(relay)) => format!("the relay {} has no endpoint; annotate it with {ENDPOINT}=IP:PORT", relay.name),
                (None, None, None) => {
                    format!(
                        "neither node has an endpoint that the other reaches; annotate one with {ENDPOINT}=IP:PORT, or label a node that has one with {RELAY}=true"
                    )
                }
            },
        }
    }
}

/// It is `Some` in both directions or in neither.
fn direct<'a>(from: &MeshNode, to: &MeshNode) -> Option<Path<'a>> {
    let inside = from.dials_inside(to).filter(|_| from.site == to.site);
    inside.map(Path::Inside).or_else(|| from.dials(to).map(Path::Dials)).or_else(|| to.dials(from).map(Path::IsDialled))
}

/// The keys and pod CIDRs of the older nodes.
#[derive(Default)]
struct Claims<'a> {
    keys: HashMap<&'a str, &'a MeshNode>,
    /// By first address, with the last. No two overlap.
    cidrs: BTreeMap<IpAddr, (IpAddr, &'a MeshNode)>,
}

impl<'a> Claims<'a> {
    fn admit(&mut self, node: &'a MeshNode, pod_ranges: &[IpNet]) -> Result<(), Exclusion<'a>> {
        let holder = |cidr: &IpNet| self.cidrs.range(..=cidr.broadcast()).next_back().filter(|(_, (last, _))| *last >= cidr.network());
        if let Some((_, (_, older))) = node.pod_cidrs.iter().find_map(holder) {
            return Err(Exclusion::PodCidrOf(older));
        }
        if let Some(cidr) = node.pod_cidrs.iter().find(|cidr| !pod_ranges.iter().any(|range| range.contains(*cidr))) {
            return Err(Exclusion::OutsidePodRanges(*cidr));
        }
        self.cidrs.extend(node.pod_cidrs.iter().map(|cidr| (cidr.network(), (cidr.broadcast(), node))));
        if node.pod_cidrs.is_empty() {
            return Err(Exclusion::NoPodCidr);
        }
        let holder = *self.keys.entry(node.key.as_deref().ok_or(Exclusion::NoKey)?).or_insert(node);
        if holder.name == node.name { Ok(()) } else { Err(Exclusion::KeyOf(holder)) }
    }
}

/// Follows the node as its subject.
impl std::fmt::Display for Exclusion<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NoKey => f.write_str("has no WireGuard key; it needs wireguard-tools, an agent of 0.5 or later, and the built-in pod network"),
            Self::NoPodCidr => f.write_str("has no pod CIDR"),
            Self::OutsidePodRanges(cidr) => write!(f, "has the pod CIDR {cidr} outside the cluster's pod ranges; let it leave and join again"),
            Self::KeyOf(older) => write!(f, "has the WireGuard key of the older node {}; let one of them leave and join again", older.name),
            Self::PodCidrOf(older) => write!(f, "has a pod CIDR that overlaps that of the older node {}; let it leave and join again", older.name),
        }
    }
}

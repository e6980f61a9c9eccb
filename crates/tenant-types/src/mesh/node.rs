//! What a Node says about its part in the mesh.

use std::net::{IpAddr, SocketAddr};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use k8s_openapi::api::core::v1::Node;
use wheelhouse_base::cidr::{self, IpNet};

/// The agent publishes its WireGuard key in this annotation.
pub const KEY: &str = "network.wheelhouse.dev/public-key";
/// An annotation with the `IP:PORT` at which other sites reach the node.
pub const ENDPOINT: &str = "network.wheelhouse.dev/endpoint";
/// An annotation with the UDP port on which the node listens.
pub const PORT: &str = "network.wheelhouse.dev/port";
/// Nodes with the same value of this label reach each other at their internal addresses.
pub const SITE: &str = "network.wheelhouse.dev/site";
/// A relay sees traffic decrypted, so it has a label that no node can give itself.
pub const RELAY: &str = "node-restriction.kubernetes.io/wheelhouse-relay";

pub const DEFAULT_PORT: u16 = 51820;

const UNREACHABLE_TAINT: &str = "node.kubernetes.io/unreachable";
/// Of an invalid value in a message.
const QUOTED_CHARS: usize = 60;

/// An invalid annotation counts as absent, and is named in `mistakes`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MeshNode {
    pub name: String,
    /// In seconds since 1970.
    pub created: i64,
    pub key: Option<String>,
    pub port: u16,
    pub site: Option<String>,
    /// Where other sites reach it: the annotation's, or else its public addresses, IPv4 first.
    pub endpoints: Vec<SocketAddr>,
    pub internal: Vec<IpAddr>,
    pub pod_cidrs: Vec<IpNet>,
    pub is_relay: bool,
    /// The control plane has not heard from it.
    pub is_down: bool,
    pub mistakes: Vec<String>,
}

impl MeshNode {
    pub fn of(node: &Node) -> Self {
        let meta = &node.metadata;
        let label = |key: &str| meta.labels.as_ref()?.get(key);
        let mut mistakes = Vec::new();
        let mut annotations = Annotations { node, mistakes: &mut mistakes };
        let key = annotations.read(KEY, "a WireGuard public key", |text| is_key(text).then(|| text.to_owned()));
        let port = annotations.read(PORT, "a port from 1 to 65535", |text| text.parse().ok().filter(|port| *port > 0)).unwrap_or(DEFAULT_PORT);
        let chosen = annotations.read(ENDPOINT, "an IP address and a port, such as 203.0.113.7:51820", |text| {
            let endpoint = text.parse::<SocketAddr>().ok().map(|endpoint| SocketAddr::new(endpoint.ip().to_canonical(), endpoint.port()));
            endpoint.filter(|endpoint| endpoint.port() > 0 && is_unicast(&endpoint.ip()))
        });

        let addresses = |kind: &'static str| {
            let all = node.status.iter().flat_map(|status| status.addresses.iter().flatten());
            all.filter(move |address| address.type_ == kind).filter_map(|address| address.address.parse::<IpAddr>().ok()).filter(is_unicast)
        };
        let mut public: Vec<_> =
            addresses("ExternalIP").chain(addresses("InternalIP")).filter(is_public).map(|ip| SocketAddr::new(ip, port)).collect();
        let mut internal: Vec<_> = addresses("InternalIP").collect();
        // One of each family, or a node could claim any number.
        public.sort_by_key(SocketAddr::is_ipv6);
        public.dedup_by_key(|endpoint| endpoint.is_ipv6());
        internal.sort_by_key(IpAddr::is_ipv6);
        internal.dedup_by_key(|address| address.is_ipv6());

        let spec = node.spec.as_ref();
        let listed = spec.and_then(|spec| spec.pod_cidrs.as_deref()).filter(|cidrs| !cidrs.is_empty());
        let listed = listed.unwrap_or_else(|| spec.map_or(&[], |spec| spec.pod_cidr.as_slice()));
        Self {
            name: meta.name.clone().unwrap_or_default(),
            created: meta.creation_timestamp.as_ref().map_or(0, |time| time.0.as_second()),
            key,
            port,
            site: label(SITE).filter(|site| !site.is_empty()).cloned(),
            endpoints: chosen.map_or(public, |endpoint| vec![endpoint]),
            internal,
            pod_cidrs: listed.iter().filter_map(|text| cidr::parse(text)).map(|range| range.trunc()).collect(),
            is_relay: label(RELAY).is_some_and(|value| value != "false"),
            is_down: spec.iter().flat_map(|spec| spec.taints.iter().flatten()).any(|taint| taint.key == UNREACHABLE_TAINT),
            mistakes,
        }
    }

    /// The endpoint at which this node can reach `peer` from another site.
    pub fn dials(&self, peer: &Self) -> Option<SocketAddr> {
        peer.endpoints.iter().copied().find(|endpoint| self.has_family(endpoint.ip()))
    }

    /// The same inside a site.
    pub(super) fn dials_inside(&self, peer: &Self) -> Option<SocketAddr> {
        let is_shared = |address: &&IpAddr| self.internal.iter().any(|own| own.is_ipv6() == address.is_ipv6());
        peer.internal.iter().find(is_shared).map(|address| SocketAddr::new(*address, peer.port))
    }

    fn has_family(&self, of: IpAddr) -> bool {
        self.internal.iter().copied().chain(self.endpoints.iter().map(SocketAddr::ip)).any(|own| own.is_ipv6() == of.is_ipv6())
    }
}

struct Annotations<'a> {
    node: &'a Node,
    mistakes: &'a mut Vec<String>,
}

impl Annotations<'_> {
    fn read<T>(&mut self, key: &str, expected: &str, parse: impl FnOnce(&str) -> Option<T>) -> Option<T> {
        let text = self.node.metadata.annotations.as_ref()?.get(key)?.trim();
        let value = parse(text);
        if value.is_none() {
            let quoted: String = text.chars().take(QUOTED_CHARS).collect();
            self.mistakes.push(format!("the annotation {key} is ignored: {quoted:?} is not {expected}"));
        }
        value
    }
}

fn is_key(text: &str) -> bool {
    text.len() == 44 && STANDARD.decode(text).is_ok_and(|bytes| bytes.len() == 32 && bytes.iter().any(|byte| *byte != 0))
}

fn is_unicast(address: &IpAddr) -> bool {
    let is_special = match address {
        IpAddr::V4(address) => address.is_link_local() || matches!(address.octets()[0], 0 | 240..),
        IpAddr::V6(address) => address.is_unicast_link_local() || address.to_ipv4_mapped().is_some(),
    };
    !(is_special || address.is_unspecified() || address.is_loopback() || address.is_multicast())
}

/// The ranges for documentation count as public. Those of carrier-grade NAT (RFC 6598) and of benchmarks (RFC 2544) do not.
pub fn is_public(address: &IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => !address.is_private() && !matches!(address.octets(), [100, 64..128, ..] | [198, 18 | 19, ..]),
        IpAddr::V6(address) => address.octets()[0] >> 5 == 1,
    }
}

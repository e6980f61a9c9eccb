//! Compares WireGuard's peers with the plan. Pure.
//!
//! Only peers that differ are written. To write all would drop packets, and replace the endpoints that WireGuard has learned.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::net::SocketAddr;

use wheelhouse_net::Cidr;

use super::plan::Peers;

/// WireGuard's own keepalive holds a NAT's mapping while the agent is stopped.
const KEEPALIVE_SECONDS: u32 = 25;
/// WireGuard rejects a session of this age, so a learned endpoint is stale by then.
const SESSION_SECONDS: i64 = 180;

/// The output of `wg show INTERFACE dump`.
#[derive(Default)]
pub struct Dump<'a> {
    pub public_key: &'a str,
    pub port: u16,
    peers: BTreeMap<&'a str, Present>,
}

struct Present {
    endpoint: Option<SocketAddr>,
    allowed: BTreeSet<Cidr>,
    /// In seconds since 1970.
    handshake: i64,
    keeps_alive: bool,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Changes<'a> {
    pub removed: Vec<&'a str>,
    /// Input for `wg addconf`.
    pub sections: String,
}

impl<'a> Dump<'a> {
    pub fn parse(text: &'a str) -> Self {
        let mut dump = Self::default();
        for line in text.lines() {
            match line.split('\t').collect::<Vec<_>>()[..] {
                [_, public_key, port, _] => (dump.public_key, dump.port) = (public_key, port.parse().unwrap_or(0)),
                [key, _, endpoint, allowed, handshake, _, _, keepalive] => {
                    let allowed = allowed.split(',').filter_map(|cidr| cidr.parse().ok()).collect();
                    let handshake = handshake.parse().unwrap_or(0);
                    dump.peers.insert(key, Present { endpoint: endpoint.parse().ok(), allowed, handshake, keeps_alive: keepalive != "off" });
                }
                _ => {}
            }
        }
        dump
    }

    pub fn has(&self, key: &str) -> bool {
        self.peers.contains_key(key)
    }

    /// `last` is the plan that this process applied before, and `now` is in seconds since 1970.
    pub fn changes(&self, wanted: &Peers, last: &Peers, now: i64) -> Changes<'a> {
        let mut sections = String::new();
        for (key, peer) in wanted {
            let present = self.peers.get(key.as_str());
            let has_moved = last.get(key).is_some_and(|last| last.endpoint != peer.endpoint);
            let is_in_tunnel = |endpoint: SocketAddr| peer.allowed.iter().any(|cidr| cidr.contains(&endpoint.ip()));
            let is_stale = |present: &Present| has_moved || present.endpoint.is_some_and(is_in_tunnel) || now - present.handshake > SESSION_SECONDS;
            let endpoint = peer.endpoint.filter(|_| present.is_none_or(|present| present.endpoint != peer.endpoint && is_stale(present)));
            if endpoint.is_none() && present.is_some_and(|present| present.allowed == peer.allowed && present.keeps_alive == peer.keeps_alive) {
                continue;
            }
            let _ = writeln!(sections, "[Peer]\nPublicKey={key}\nPersistentKeepalive={}", if peer.keeps_alive { KEEPALIVE_SECONDS } else { 0 });
            sections.extend(endpoint.map(|endpoint| format!("Endpoint={endpoint}\n")));
            sections.extend(peer.allowed.iter().map(|cidr| format!("AllowedIPs={cidr}\n")));
        }
        Changes { removed: self.peers.keys().copied().filter(|key| !wanted.contains_key(*key)).collect(), sections }
    }
}

#[cfg(test)]
mod tests {
    use super::super::plan::Peer;
    use super::*;

    const DUMP: &str = "private\tpublic\t51820\toff\n\
        a\t(none)\t198.51.100.1:40000\t10.244.1.0/24,fd00:0:0:1::/64\t1000\t1\t1\toff\n\
        gone\t(none)\t(none)\t(none)\t0\t0\t0\t25\n";

    fn plan(endpoint: &str) -> Peers {
        let allowed = ["10.244.1.0/24", "fd00:0:0:1::/64"].map(|cidr| cidr.parse().unwrap()).into();
        [("a".to_owned(), Peer { endpoint: endpoint.parse().ok(), allowed, ..Peer::default() })].into()
    }

    #[test]
    fn a_learned_endpoint_stays_until_the_node_moves_or_the_session_ends() {
        let dump = Dump::parse(DUMP);
        assert_eq!((dump.public_key, dump.port), ("public", 51820));
        let (nat, old, new) = (plan(""), plan("10.0.0.1:51820"), plan("10.0.0.2:51820"));
        for (wanted, last, now) in [(&nat, &old, 9000), (&old, &old, 1100), (&new, &Peers::new(), 1100)] {
            assert_eq!(dump.changes(wanted, last, now), Changes { removed: vec!["gone"], sections: String::new() });
        }
        let written = "[Peer]\nPublicKey=a\nPersistentKeepalive=0\nEndpoint=10.0.0.2:51820\nAllowedIPs=10.244.1.0/24\nAllowedIPs=fd00:0:0:1::/64\n";
        assert_eq!([dump.changes(&new, &old, 1100).sections, dump.changes(&new, &new, 1200).sections], [written; 2]);
        let looped = DUMP.replace("198.51.100.1", "10.244.1.0");
        assert_eq!(Dump::parse(&looped).changes(&new, &new, 1100).sections, written);
    }
}

//! Elects one node per address, in the manner of VRRP without preemption. Pure.
//!
//! A holder broadcasts its addresses. Another candidate takes one over when it has heard nothing for a timeout that differs by node and address, which
//! spreads the addresses. Of two holders, the one with the lower id yields.
//!
//! The nodes of two clusters do not stand in for each other. The cluster that has had an address longer takes it at once, and the other stays
//! away until it has been silent for minutes.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

use wheelhouse_base::fnv;

/// Five missed heartbeats.
const TIMEOUT: Duration = Duration::from_secs(1);
const MAX_SKEW_MILLIS: u64 = 400;
/// Outlasts the reboot of another cluster's only node.
const FOREIGN_TIMEOUT: Duration = Duration::from_secs(300);
/// A heartbeat is this tag, the sender's id in 8 bytes, and for each address 16 bytes and then its [`Claim`].
const TAG: &[u8] = b"WHL1";
/// The first byte of a claim. Release 0.5.0 sends none, and skips it as a multicast address.
const CLAIM_TAG: u8 = 0xff;
/// Keeps a heartbeat below any link's MTU.
const ADDRESSES_PER_HEARTBEAT: usize = 32;

enum Role {
    Standby {
        heard: Instant,
    },
    /// `claimed` is when this node last took the address or won a conflict. Neighbours must then update their caches.
    Holder {
        claimed: Instant,
    },
    /// Lost a conflict. One more heartbeat makes sure that the winner notices it too.
    Yielding,
}

/// A cluster's right to an address. The smaller one wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    /// When it was assigned, in seconds since 1970.
    since: i64,
    cluster: [u8; 7],
}

struct Candidacy {
    role: Role,
    claim: Claim,
    /// When a cluster with a better claim was last heard.
    outranked: Option<Instant>,
}

pub(super) struct Election {
    id: u64,
    cluster: [u8; 7],
    addresses: BTreeMap<IpAddr, Candidacy>,
}

impl Election {
    pub(super) fn new(id: u64, cluster: &str) -> Self {
        let [_, cluster @ ..] = fnv::hash64(cluster.bytes()).to_be_bytes();
        Self { id, cluster, addresses: BTreeMap::new() }
    }

    /// Returns the addresses that this heartbeat is the first to show as another cluster's.
    pub(super) fn receive(&mut self, heartbeat: &[u8], now: Instant) -> Vec<IpAddr> {
        let Some((sender, entries)) = heartbeat.strip_prefix(TAG).and_then(|rest| rest.split_first_chunk()) else { return Vec::new() };
        let (sender, entries, mut lost) = (u64::from_be_bytes(*sender), entries.as_chunks::<16>().0, Vec::new());
        for (index, octets) in entries.iter().enumerate().filter(|_| sender != self.id) {
            let address = Ipv6Addr::from(*octets).to_canonical();
            let Some(own) = self.addresses.get_mut(&address) else { continue };
            let foreign = entries.get(index + 1).and_then(Claim::decode).filter(|claim| claim.cluster != self.cluster);
            let wins = foreign.map_or(sender < self.id, |foreign| own.claim < foreign);
            if foreign.is_some() && !wins && own.outranked.replace(now).is_none() {
                lost.push(address);
            }
            own.role = match own.role {
                Role::Standby { heard } if foreign.is_some() => Role::Standby { heard },
                Role::Standby { .. } => Role::Standby { heard: now },
                Role::Holder { .. } if wins => Role::Holder { claimed: now },
                Role::Holder { .. } | Role::Yielding => Role::Yielding,
            };
        }
        lost
    }

    /// Advances the election, and returns the heartbeats to send. `candidates` has the addresses that this node can serve, and when each was assigned.
    pub(super) fn tick(&mut self, candidates: &BTreeMap<IpAddr, i64>, now: Instant) -> Vec<Vec<u8>> {
        self.addresses.retain(|address, _| candidates.contains_key(address));
        let mut advertised = Vec::new();
        for (address, since) in candidates {
            let claim = Claim { since: *since, cluster: self.cluster };
            let own = self.addresses.entry(*address).or_insert(Candidacy { role: Role::Standby { heard: now }, claim, outranked: None });
            own.claim = claim;
            own.outranked.take_if(|heard| now.duration_since(*heard) >= FOREIGN_TIMEOUT);
            match own.role {
                Role::Standby { heard } if own.outranked.is_some() || now.duration_since(heard) < timeout(self.id, address) => continue,
                Role::Standby { .. } => own.role = Role::Holder { claimed: now },
                Role::Yielding => own.role = Role::Standby { heard: now },
                Role::Holder { .. } => {}
            }
            let octets = match address {
                IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
                IpAddr::V6(address) => address.octets(),
            };
            advertised.push([&octets[..], &[CLAIM_TAG], &claim.cluster, &claim.since.to_be_bytes()].concat());
        }
        advertised.chunks(ADDRESSES_PER_HEARTBEAT).map(|chunk| [TAG, &self.id.to_be_bytes(), &chunk.concat()].concat()).collect()
    }

    /// The addresses that this node holds, and when it last claimed each.
    pub(super) fn held(&self) -> impl Iterator<Item = (IpAddr, Instant)> {
        self.addresses.iter().filter_map(|(address, own)| match own.role {
            Role::Holder { claimed } => Some((*address, claimed)),
            _ => None,
        })
    }
}

impl Claim {
    fn decode(entry: &[u8; 16]) -> Option<Self> {
        let (cluster, since) = entry.strip_prefix(&[CLAIM_TAG])?.split_first_chunk()?;
        Some(Self { since: i64::from_be_bytes(since.try_into().ok()?), cluster: *cluster })
    }
}

fn timeout(id: u64, address: &IpAddr) -> Duration {
    let mut hasher = DefaultHasher::new();
    (id, address).hash(&mut hasher);
    TIMEOUT + Duration::from_millis(hasher.finish() % MAX_SKEW_MILLIS)
}

#[cfg(test)]
mod tests {
    use super::super::HEARTBEAT;
    use super::*;

    /// Runs the nodes on one link for two seconds, checks that each address has one holder, and returns how many each node holds.
    fn run(nodes: &mut [Election], now: &mut Instant) -> Vec<usize> {
        let addresses: BTreeMap<IpAddr, i64> =
            (1..=100).map(|host| IpAddr::from([10, 0, 0, host])).chain("fd00::1".parse().ok()).map(|address| (address, 0)).collect();
        for _ in 0..10 {
            *now += HEARTBEAT;
            let heartbeats: Vec<_> = nodes.iter_mut().flat_map(|node| node.tick(&addresses, *now)).collect();
            for node in nodes.iter_mut() {
                heartbeats.iter().for_each(|heartbeat| drop(node.receive(heartbeat, *now)));
                node.receive(b"WHL1short", *now);
            }
        }
        let mut held: Vec<IpAddr> = nodes.iter().flat_map(Election::held).map(|(address, _)| address).collect();
        held.sort();
        assert_eq!(held, Vec::from_iter(addresses.into_keys()));
        nodes.iter().map(|node| node.held().count()).collect()
    }

    #[test]
    fn each_address_has_one_holder_two_seconds_after_any_change() {
        let mut nodes = [1, 2, 3].map(|id| Election::new(id, "c-1"));
        let mut now = Instant::now();
        assert!(run(&mut nodes, &mut now).iter().all(|held| *held > 0));
        // A partition, and its end.
        run(&mut nodes[..2], &mut now);
        run(&mut nodes[2..], &mut now);
        assert_eq!(run(&mut nodes, &mut now), [0, 0, 101]);
        nodes[0] = Election::new(9, "c-1");
        assert_eq!(run(&mut nodes, &mut now), [0, 0, 101], "a new node preempts nothing");
    }

    #[test]
    fn an_address_stays_with_the_cluster_that_had_it_first() {
        let (address, mut now) = (IpAddr::from([10, 0, 0, 1]), Instant::now());
        // Each node comes with the time of its cluster's assignment. Returns who holds the address, and the number of reported conflicts.
        let mut run = |nodes: &mut [&mut (Election, i64)], seconds: u32| {
            let mut conflicts = 0;
            for _ in 0..seconds * 5 {
                now += HEARTBEAT;
                let heartbeats: Vec<_> = nodes.iter_mut().flat_map(|(node, since)| node.tick(&[(address, *since)].into(), now)).collect();
                for (node, _) in nodes.iter_mut() {
                    conflicts += heartbeats.iter().flat_map(|heartbeat| node.receive(heartbeat, now)).count();
                }
            }
            (nodes.iter().map(|(node, _)| node.held().count()).collect::<Vec<_>>(), conflicts)
        };
        let (production, mut clone) = (|| (Election::new(1, "c-production"), 100), (Election::new(2, "c-clone"), 200));
        assert_eq!(run(&mut [&mut production(), &mut clone], 3), (vec![1, 0], 1));
        assert_eq!(run(&mut [&mut clone], 120), (vec![0], 0), "production's agent restarts");
        assert_eq!(run(&mut [&mut clone], 200), (vec![1], 0), "production has given the address up");
        assert_eq!(run(&mut [&mut production(), &mut clone], 3), (vec![1, 0], 1), "or was only down for long");
    }

    #[test]
    fn a_holder_of_release_0_5_0_counts_as_one_of_the_own_cluster() {
        let (address, mut now, mut node) = (std::net::Ipv4Addr::new(10, 0, 0, 1), Instant::now(), Election::new(2, "c-1"));
        for _ in 0..20 {
            now += HEARTBEAT;
            assert!(node.tick(&[(address.into(), 0)].into(), now).is_empty());
            assert!(node.receive(&[TAG, &1_u64.to_be_bytes(), &address.to_ipv6_mapped().octets()].concat(), now).is_empty());
        }
    }
}

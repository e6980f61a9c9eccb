//! Leads queries for the cluster's DNS address to the node's DNS server, and leaves port 53 to the machine.
//!
//! ```text
//! pod ──▶ 10.96.0.10:53 ── NAT ──▶ 10.96.0.10:10253    the agent
//! LAN ──▶ the machine:53 ────────▶ dnsmasq, a host port or a pod in the host's network
//! ```
//!
//! The server takes port 53 itself if the other way fails. With another CNI plugin it prefers port 53, because that plugin's NetworkPolicies would
//! see the translated port.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::sync::oneshot;
use wheelhouse_dns::{DnsError, Ports};
use wheelhouse_net::nft::{self, NftError};
use wheelhouse_net::{Chain, DNS_LISTEN_PORT, Family, Recheck, Ruleset, program};

use crate::kernel::Components;
use crate::layout::{Layout, NodeFile};
use crate::network::DNS_PORT;
use crate::stock::host_dns;

const TABLE: &str = "wheelhouse-host-dns";
const RECHECK: Duration = Duration::from_secs(25);
/// How long the rules wait for the NetworkPolicies of this build, which wait for the cluster's pods.
const POLICIES_TIMEOUT: Duration = Duration::from_secs(30);
/// `nft` may read all rules of the machine to list one chain.
const LIST_TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

/// Where a node's DNS queries go.
#[derive(Clone, Debug)]
pub struct Redirect {
    pub addresses: Vec<IpAddr>,
    /// For the machine's own queries; see [`host_dns`].
    pub local_address: Option<IpAddr>,
    pub components: Components,
}

impl Redirect {
    pub fn new(layout: &Layout, file: &NodeFile, addresses: &[IpAddr]) -> Self {
        Self { addresses: addresses.to_vec(), local_address: file.stock.then_some(host_dns::ADDRESS), components: Components::of(layout, file) }
    }

    /// Opens a port, and keeps the rules for it. Returns only if no port will do.
    pub async fn serve(self, ports: Ports, listening: oneshot::Sender<()>) -> Result<(), DnsError> {
        let port = self.open(&ports).await?;
        let _ = listening.send(());
        self.keep(port).await;
        Ok(())
    }

    async fn open(&self, ports: &Ports) -> Result<u16, DnsError> {
        if !self.components.cni && ports.open(DNS_PORT).await.is_ok() {
            return Ok(DNS_PORT);
        }
        let redirected = async {
            ports.open(DNS_LISTEN_PORT).await?;
            // During an upgrade, the stand-in of an agent before 0.5.0 serves port 53.
            if ports.is_in_use(DNS_PORT) && !is_redirected().await {
                ports.prepare_to_replace(DNS_PORT).await;
                let _ = tokio::time::timeout(POLICIES_TIMEOUT, policies_allow_the_port()).await;
            }
            anyhow::Ok(self.load(DNS_LISTEN_PORT).await?)
        };
        let Err(error) = redirected.await else { return Ok(DNS_LISTEN_PORT) };
        tracing::warn!(error = format!("{error:#}"), "failed to redirect DNS queries; taking port 53");
        ports.open(DNS_PORT).await.map(|()| DNS_PORT)
    }

    /// Loads the rules that lead to `port`, and again whenever a firewall has deleted them. They stay while the agent restarts.
    pub async fn keep(&self, port: u16) {
        let mut recheck = Recheck::every(RECHECK);
        let mut is_loaded = false;
        loop {
            for family in self.families() {
                is_loaded &= nft::still_exists(&format!("{} {TABLE}", family.keyword())).await.unwrap_or(false);
            }
            if !is_loaded {
                is_loaded = self.load(port).await.inspect_err(|error| tracing::warn!(%error, "failed to load the DNS rules; retrying")).is_ok();
            }
            recheck.due().await;
        }
    }

    fn families(&self) -> Vec<Family> {
        Family::BOTH.into_iter().filter(|family| self.addresses.iter().any(|address| Family::of(address) == *family)).collect()
    }

    async fn load(&self, port: u16) -> Result<(), NftError> {
        let transaction: String = self.families().into_iter().map(|family| self.ruleset(family, port).render()).collect();
        nft::apply(&transaction).await?;
        self.forget_flows_to(if port == DNS_PORT { DNS_LISTEN_PORT } else { DNS_PORT }).await;
        Ok(())
    }

    /// The rules come before those of host ports, also if `port` is 53. They come after those of another kube-proxy, which therefore win if a
    /// user's CoreDNS Service has the address.
    fn ruleset(&self, family: Family, port: u16) -> Ruleset {
        let (ip, priority) = (family.keyword(), if self.components.proxy { -101 } else { -99 });
        let mut ruleset = Ruleset::new(format!("{ip} {TABLE}"));
        for (hook, target) in [("prerouting", None), ("output", self.local_address.filter(|address| Family::of(address) == family))] {
            let rules = self.addresses.iter().filter(|address| Family::of(address) == family).map(|address| {
                let target = SocketAddr::new(target.unwrap_or(*address), port);
                format!("{ip} daddr {address} meta l4proto {{ tcp, udp }} th dport {DNS_PORT} dnat to {target}")
            });
            ruleset.chains.insert(hook.to_owned(), Chain::base(format!("type nat hook {hook} priority {priority}; policy accept;"), rules));
        }
        ruleset
    }

    /// A client that keeps its socket keeps its conntrack entry, which leads where its first query went.
    async fn forget_flows_to(&self, port: u16) {
        for address in &self.addresses {
            let family = if address.is_ipv4() { "ipv4" } else { "ipv6" };
            let filter = format!("-D -f {family} -p udp --orig-dst {address} --orig-port-dst {DNS_PORT} --reply-port-src {port}");
            // It fails when there is no such entry.
            let _ = program::run("conntrack", &filter.split(' ').collect::<Vec<_>>(), "", program::TIMEOUT).await;
        }
    }

    /// For the stand-in, which leaves the rules alone and serves the port that they lead to.
    pub async fn stand_in(ports: Ports, listening: oneshot::Sender<()>) -> Result<(), DnsError> {
        ports.open(if is_redirected().await { DNS_LISTEN_PORT } else { DNS_PORT }).await?;
        let _ = listening.send(());
        Ok(())
    }
}

pub async fn remove() -> Result<(), NftError> {
    nft::remove_tables(&[TABLE]).await
}

async fn is_redirected() -> bool {
    names_listen_port(TABLE, "output").await == Some(true)
}

/// The rules of an agent before 0.5.0 let isolated pods reach only port 53.
async fn policies_allow_the_port() {
    while names_listen_port(wheelhouse_cni::policy::TABLE, "input").await == Some(false) {
        tokio::time::sleep(POLL).await;
    }
}

/// Whether a chain's rules have [`DNS_LISTEN_PORT`]. `None` if neither family has the chain.
async fn names_listen_port(table: &str, chain: &str) -> Option<bool> {
    for family in Family::BOTH {
        if let Ok(listed) = program::run("nft", &["list", "chain", family.keyword(), table, chain], "", LIST_TIMEOUT).await {
            return Some(listed.contains(&DNS_LISTEN_PORT.to_string()));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, PATIENCE, ask, can_run};

    use super::*;

    /// What Kubernetes' kube-proxy does to the node's own packets: it translates those for its Services, and drops the others in the Service CIDR.
    const KUBE_PROXY: &str = "table ip kube-proxy {
        chain nat-output { type nat hook output priority -100; }
        chain filter-output { type filter hook output priority 0; ct state new ip daddr 10.96.0.0/16 drop; }
    }";

    /// Who answers over UDP and over TCP.
    fn servers(client: &Namespace, address: &str) -> [String; 2] {
        [ask(&client.datagrams("0.0.0.0:0"), address), client.call(address, PATIENCE)]
            .map(|answer| answer.unwrap().split(' ').next().unwrap().to_owned())
    }

    fn load(node: &Namespace, local_address: Option<IpAddr>, port: u16) {
        let components = Components { proxy: local_address.is_none(), cni: true };
        let redirect = Redirect { addresses: vec!["10.96.0.10".parse().unwrap(), "fd00::a".parse().unwrap()], local_address, components };
        node.run("nft", &["-f", "-"], &Family::BOTH.map(|family| redirect.ruleset(family, port).render()).concat());
    }

    #[test]
    fn the_dns_address_belongs_to_the_agent_and_port_53_to_the_machine_or_a_host_port() {
        if !can_run() {
            return;
        }
        let [node, pod] = ["dns-node", "dns-pod"].map(Namespace::new);
        node.join("pod", "10.244.0.1/24", &pod, "eth0", "10.244.0.2/24");
        pod.ip("route add default via 10.244.0.1");
        node.ip("address add 10.96.0.10/32 dev lo");
        node.serve("agent", &format!("10.96.0.10:{DNS_LISTEN_PORT}"));
        node.serve("dnsmasq", "0.0.0.0:53");
        node.serve("pi-hole", "10.244.0.1:5353");
        load(&node, None, DNS_LISTEN_PORT);
        assert_eq!([servers(&pod, "10.96.0.10:53"), servers(&node, "10.96.0.10:53")], [["agent"; 2]; 2]);
        assert_eq!(servers(&pod, "10.244.0.1:53"), ["dnsmasq"; 2]);

        let host_port = "fib daddr type local meta l4proto { tcp, udp } th dport 53 dnat to 10.244.0.1:5353";
        node.run("nft", &["-f", "-"], &format!("table ip portmap {{ chain in {{ type nat hook prerouting priority -100; {host_port}; }}; }}"));
        assert_eq!([servers(&pod, "10.96.0.10:53"), servers(&pod, "10.244.0.1:53")], [["agent"; 2], ["pi-hole"; 2]]);
    }

    #[test]
    fn a_stock_node_reaches_its_dns_unless_kube_proxy_has_a_service_at_the_address() {
        if !can_run() {
            return;
        }
        let node = Namespace::new("host-dns");
        node.ip("address add 10.96.0.10/32 dev lo");
        node.ip("address add 10.244.0.2/32 dev lo");
        node.serve("agent", &format!("{}:{DNS_LISTEN_PORT}", host_dns::ADDRESS));
        node.serve("coredns", "10.244.0.2:53");
        node.run("nft", &["-f", "-"], KUBE_PROXY);
        let dropped = ask(&node.datagrams("0.0.0.0:0"), "10.96.0.10:53").unwrap_err();
        assert_eq!(dropped.kind(), std::io::ErrorKind::PermissionDenied);

        load(&node, Some(host_dns::ADDRESS), DNS_LISTEN_PORT);
        assert_eq!(servers(&node, "10.96.0.10:53"), ["agent"; 2]);
        node.run("nft", &["-f", "-"], "add rule ip kube-proxy nat-output ip daddr 10.96.0.10 dnat to 10.244.0.2");
        assert_eq!(servers(&node, "10.96.0.10:53"), ["coredns"; 2]);
    }
}

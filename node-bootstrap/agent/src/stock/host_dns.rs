//! Cluster DNS for clients in the node's own network namespace, next to Kubernetes' kube-proxy.
//!
//! In nftables mode kube-proxy drops what the node sends to an address of the Service CIDR that it has no rule for, and it has none for the DNS
//! address. So one rule translates those queries to a loopback address, where the DNS server listens too. The rule comes after kube-proxy's own, which
//! therefore still win if a user's CoreDNS Service has the address.

use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use wheelhouse_net::nft::{self, LoadedTable, NftError};
use wheelhouse_net::{Chain, Ruleset};
use wheelhouse_runtime::Stop;

/// systemd-resolved has 127.0.0.53 and 127.0.0.54.
pub const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 153));
const TABLE: &str = "wheelhouse-host-dns";
/// How soon the rule is back after a firewall has flushed the ruleset. kube-proxy syncs as often.
const RESYNC: Duration = Duration::from_secs(30);

/// Keeps the rule loaded. It stays in the kernel while the agent restarts.
pub async fn run(dns: Vec<IpAddr>, mut stop: Stop) {
    let mut table = LoadedTable::unknown();
    loop {
        if let Err(error) = sync(&mut table, &dns).await {
            tracing::warn!(%error, "failed to load the DNS rule for pods in the host's network; retrying");
        }
        if stop.or(tokio::time::sleep(RESYNC)).await.is_none() {
            return;
        }
    }
}

pub async fn remove() -> Result<(), NftError> {
    nft::remove_tables(&[TABLE]).await
}

async fn sync(table: &mut LoadedTable, dns: &[IpAddr]) -> Result<(), NftError> {
    table.verify().await?;
    table.load(ruleset(dns)).await
}

fn ruleset(dns: &[IpAddr]) -> Ruleset {
    let rule = |address| format!("ip daddr {address} meta l4proto {{ tcp, udp }} th dport 53 dnat to {ADDRESS}");
    let chain = Chain::base("type nat hook output priority -99; policy accept;", dns.iter().filter(|address| address.is_ipv4()).map(rule));
    let mut ruleset = Ruleset::new(format!("ip {TABLE}"));
    ruleset.chains.insert("output".to_owned(), chain);
    ruleset
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, ask, can_run};

    use super::*;

    /// What kube-proxy does to the node's own packets: it translates those for its Services, and drops the others in the Service CIDR.
    const KUBE_PROXY: &str = "table ip kube-proxy {
        chain nat-output { type nat hook output priority -100; }
        chain filter-output { type filter hook output priority 0; ct state new ip daddr 10.96.0.0/16 drop; }
    }";

    #[test]
    fn the_node_reaches_its_dns_unless_kube_proxy_has_a_service_at_the_address() {
        if !can_run() {
            return;
        }
        let node = Namespace::new("host-dns");
        node.ip("address add 10.96.0.10/32 dev lo");
        node.ip("address add 10.244.0.2/32 dev lo");
        node.serve("agent", &format!("{ADDRESS}:53"));
        node.serve("coredns", "10.244.0.2:53");
        let servers = || {
            let answers = [ask(&node.datagrams("0.0.0.0:0"), "10.96.0.10:53"), node.call("10.96.0.10:53", Duration::from_secs(5))];
            answers.map(|answer| answer.unwrap().split(' ').next().unwrap().to_owned())
        };
        node.run("nft", &["-f", "-"], KUBE_PROXY);
        let dropped = ask(&node.datagrams("0.0.0.0:0"), "10.96.0.10:53").unwrap_err();
        assert_eq!(dropped.kind(), std::io::ErrorKind::PermissionDenied);

        node.run("nft", &["-f", "-"], &ruleset(&["10.96.0.10".parse().unwrap()]).render());
        assert_eq!(servers(), ["agent", "agent"]);
        node.run("nft", &["-f", "-"], "add rule ip kube-proxy nat-output ip daddr 10.96.0.10 dnat to 10.244.0.2");
        assert_eq!(servers(), ["coredns", "coredns"]);
    }
}

//! Lets the DNS address and the API address serve only DNS and the API.
//!
//! Both are addresses of the machine. An egress policy that allows them would otherwise also allow the node's other ports.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use wheelhouse_net::address_guard::{self, FILTER};
use wheelhouse_net::nft::{self, LoadedTable, NftError};
use wheelhouse_net::{DNS_LISTEN_PORT, Family, Holder, Recheck, Ruleset};
use wheelhouse_tunnel::{API_ADDRESS, API_PORT};

use crate::network::DNS_PORT;

const TABLE: &str = "wheelhouse-addresses";
const RECHECK: Duration = Duration::from_secs(25);

pub(crate) struct AddedAddresses(Vec<(Ruleset, LoadedTable)>);

impl AddedAddresses {
    /// Loads the rules. Call it before adding the addresses.
    pub async fn guard(dns: &[IpAddr], holder: &Holder) -> Self {
        let mut guard = Self(rulesets(dns).into_iter().map(|ruleset| (ruleset, LoadedTable::held_by(holder.clone()))).collect());
        guard.load().await;
        guard
    }

    /// Loads the rules again whenever a firewall has deleted them. They stay while the agent restarts.
    pub async fn keep(mut self) {
        let mut recheck = Recheck::every(RECHECK);
        loop {
            recheck.due().await;
            self.load().await;
        }
    }

    async fn load(&mut self) {
        for (ruleset, table) in &mut self.0 {
            let loaded = async {
                table.verify().await?;
                table.load(ruleset.clone()).await
            };
            if let Err(error) = loaded.await {
                tracing::warn!(%error, "failed to close the node's ports at the DNS and API addresses; retrying");
            }
        }
    }
}

pub(crate) async fn remove() -> Result<(), NftError> {
    nft::remove_tables(&[TABLE]).await
}

fn rulesets(dns: &[IpAddr]) -> Vec<Ruleset> {
    let dns_ports: BTreeSet<_> = ["tcp", "udp"].into_iter().flat_map(|protocol| [(protocol, DNS_PORT), (protocol, DNS_LISTEN_PORT)]).collect();
    let mut served: BTreeMap<_, _> = dns.iter().map(|address| (*address, dns_ports.clone())).collect();
    served.insert(API_ADDRESS.into(), [("tcp", API_PORT)].into());
    let families = Family::BOTH.into_iter().filter(|family| served.keys().any(|address| Family::of(address) == *family));
    let with_loopback = |mut ruleset: Ruleset| {
        // The node's own queries also come from these addresses, and a DNS cache may exempt them from conntrack.
        ruleset.chains.entry(FILTER.into()).or_default().rules.insert(0, "iifname \"lo\" accept".to_owned());
        ruleset
    };
    families.map(|family| with_loopback(address_guard::ruleset(TABLE, family, &served))).collect()
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, PATIENCE, SILENCE, ask, can_run, wait_for};

    use super::*;

    #[test]
    fn a_pod_reaches_only_dns_and_the_api_at_their_addresses_also_after_a_flush() {
        if !can_run() {
            return;
        }
        let [node, pod] = ["added-node", "added-pod"].map(Namespace::new);
        node.join("pod", "10.244.0.1/24", &pod, "eth0", "10.244.0.2/24");
        node.ip("address add fd00:244::1/64 dev pod nodad");
        pod.ip("address add fd00:244::2/64 dev eth0 nodad");
        pod.ip("route add default via 10.244.0.1");
        pod.ip("route add default via fd00:244::1");
        for address in ["10.96.0.10", "fd00:96::a", "100.127.255.1"] {
            node.ip(&format!("address add {address} dev lo"));
        }
        for port in [22, DNS_LISTEN_PORT, API_PORT] {
            node.serve("node", &format!("[::]:{port}"));
        }
        node.serve("dns", "10.96.0.10:53");
        let directory = tempfile::tempdir().unwrap();
        let holder = Holder::attach(directory.path()).unwrap();
        let dns = ["10.96.0.10", "fd00:96::a"].map(|address| address.parse().unwrap());
        node.block_on(async || drop(AddedAddresses::guard(&dns, &holder).await));
        for command in ["list tables", "flush ruleset"] {
            node.run("nft", &[command], "");
            for open in ["10.96.0.10:10253", "[fd00:96::a]:10253", "100.127.255.1:6443", "10.244.0.1:22"] {
                wait_for(|| (open, pod.call(open, SILENCE).is_ok()), |(_, answers)| *answers);
                assert!(node.call(open, PATIENCE).is_ok(), "{open}");
            }
            assert_eq!(ask(&pod.datagrams("0.0.0.0:0"), "10.96.0.10:53").unwrap(), "dns 10.244.0.2");
            for closed in ["10.96.0.10:22", "10.96.0.10:6443", "[fd00:96::a]:22", "100.127.255.1:22"] {
                assert!(pod.call(closed, SILENCE).is_err(), "{closed} after {command}");
            }
        }
    }
}

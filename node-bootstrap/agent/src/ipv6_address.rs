//! Finds the IPv6 address that a node of a dual-stack cluster reports beside its IPv4 address.

use std::net::{IpAddr, Ipv6Addr, UdpSocket};
use std::time::Duration;

use serde_json::Value;
use wheelhouse_cni::Programs;
use wheelhouse_cni::daemon::CONFIG_FILE;

use crate::changes;
use crate::layout::{Layout, NodeFile};
use crate::network::ClusterNetwork;

/// A router's advertisement often arrives after the agent has started.
const POLL: Duration = Duration::from_secs(10);
/// An address for documentation, which only the default route leads to. Nothing is sent.
const FAR_AWAY: (Ipv6Addr, u16) = (Ipv6Addr::new(0x3fff, 0, 0, 0, 0, 0, 0, 1), 9);

/// Whether the agent looks for an address. A node that joined before the cluster became dual-stack has no IPv6 pods, and does not.
pub fn is_wanted(layout: &Layout, file: &NodeFile, network: &ClusterNetwork) -> bool {
    let list: Value =
        std::fs::read(layout.cni_config().join(CONFIG_FILE)).ok().and_then(|json| serde_json::from_slice(&json).ok()).unwrap_or_default();
    let pod_cidrs = list["plugins"].as_array().into_iter().flatten().find_map(|plugin| plugin["podCIDRs"].as_array());
    file.node_ips.is_empty() && network.services.iter().any(|range| range.contains(':')) && pod_cidrs.is_none_or(|cidrs| cidrs.len() > 1)
}

/// A lasting address of the link that has the default route. Blocks.
pub fn detect() -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect(FAR_AWAY).ok()?;
    lasting(socket.local_addr().ok()?.ip(), &Programs::here().ip_query(&["-6", "addr", "show"]).ok()??)
}

/// The kernel prefers a temporary address as the source, which changes every day.
fn lasting(source: IpAddr, links: &Value) -> Option<IpAddr> {
    let address = |info: &Value| info["local"].as_str()?.parse::<IpAddr>().ok();
    let own = links.as_array()?.iter().filter(|link| !link["ifname"].as_str().is_some_and(|name| name.starts_with("wheelhouse")));
    let infos = own.filter_map(|link| link["addr_info"].as_array()).find(|infos| infos.iter().any(|info| address(info) == Some(source)))?;
    let is_lasting = |info: &&Value| info["scope"] == "global" && ["temporary", "deprecated", "tentative"].iter().all(|flag| info[flag] != true);
    infos.iter().filter(is_lasting).filter_map(address).min_by_key(|candidate| *candidate != source)
}

/// Restarts the agent once the machine has lost the address that it reports, or has got one.
pub async fn follow(layout: Layout, reported: Option<IpAddr>) {
    loop {
        tokio::time::sleep(POLL).await;
        if !reported.is_some_and(changes::has_address) && tokio::task::spawn_blocking(detect).await.is_ok_and(|found| found != reported) {
            tracing::info!("the machine's IPv6 address has changed");
            drop(changes::request_restart(&layout).await);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_temporary_source_gives_way_to_the_lasting_address_of_its_link() {
        let global = |address: &str, flag: &str| json!({"local": address, "scope": "global", flag: true});
        let links = json!([
            {"ifname": "wheelhouse0", "addr_info": [global("fd00::1", "nodad")]},
            {"ifname": "eth0", "addr_info": [global("2001:db8::a", "temporary"), global("2001:db8::b", "deprecated"), global("2001:db8::c", "dynamic"), global("2001:db8::d", "nodad")]},
            {"ifname": "eth1", "addr_info": [{"local": "fe80::1", "scope": "link"}]},
        ]);
        let found = ["2001:db8::a", "2001:db8::d", "fd00::1", "fe80::1"]
            .map(|source| lasting(source.parse().unwrap(), &links).map(|found| found.to_string()));
        assert_eq!(found, [Some("2001:db8::c".into()), Some("2001:db8::d".into()), None, None]);
    }
}

//! Notices the changes after which the agent starts again in place: other settings, another address, another resolver.
//!
//! Every part depends on the settings, and every connection on the address. A restart renews them all by code that runs at each start anyway, and
//! neither containers nor DNS notice it.

use std::net::{IpAddr, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use wheelhouse_kubelet::node::machine;

use crate::layout::{Layout, LayoutError, NodeFile};
use crate::resolver;

const POLL: Duration = Duration::from_secs(1);
/// An agent that has not taken a request by then needs a restart by hand.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// DHCP clients and systemd-resolved remove a thing just before they put it back.
const SETTLED_POLLS: u32 = 2;

/// Returns what has changed. `address` is the one that the node has detected.
pub async fn wait(layout: &Layout, file: &NodeFile, address: Option<IpAddr>) -> String {
    let pods_resolver = resolver::for_pods(&file.resolv_conf);
    // Without a route, any address may have been chosen. With one, the node keeps its address for as long as the machine does.
    let (mut was_routed, mut polls) = (false, 0);
    loop {
        if std::fs::remove_file(request_file(layout)).is_ok() {
            return "the settings have changed".to_owned();
        }
        let mut change = (resolver::for_pods(&file.resolv_conf) != pods_resolver).then(|| "the machine has another resolver".to_owned());
        if file.node_ips.is_empty() && !(was_routed && address.is_some_and(has_address)) {
            let endpoint = file.endpoint.clone();
            let routed = tokio::task::spawn_blocking(move || machine::routed_address(&endpoint)).await.unwrap_or_default();
            was_routed |= routed.is_some() && routed == address;
            change = routed.filter(|routed| Some(*routed) != address).map(|routed| format!("the machine has the new address {routed}")).or(change);
        }
        polls = if change.is_some() { polls + 1 } else { 0 };
        if let Some(change) = change.filter(|_| polls >= SETTLED_POLLS) {
            return change;
        }
        sleep(POLL).await;
    }
}

/// Asks the running agent to read its settings again, and returns whether it does.
pub async fn request_restart(layout: &Layout) -> Result<bool, LayoutError> {
    layout.save(&request_file(layout), "")?;
    let started = Instant::now();
    while request_file(layout).exists() && started.elapsed() < REQUEST_TIMEOUT {
        sleep(POLL / 10).await;
    }
    Ok(std::fs::remove_file(request_file(layout)).is_err())
}

fn request_file(layout: &Layout) -> PathBuf {
    layout.run().join("restart.request")
}

/// A sentence for each address in the flags that the machine lacks.
pub fn missing_addresses(file: &NodeFile) -> Vec<String> {
    let bound = Some(("--bind-address", &file.bind_address)).filter(|(_, address)| !address.is_unspecified());
    let named = file.node_ips.iter().map(|address| ("--node-ip", address)).chain(bound);
    named
        .filter(|(_, address)| !has_address(**address))
        .map(|(flag, address)| format!("the machine does not have the address {address} of {flag}"))
        .collect()
}

/// Sends nothing. Binding is not enough, because `ip_nonlocal_bind` allows any address.
pub fn has_address(address: IpAddr) -> bool {
    UdpSocket::bind((address, 0)).and_then(|socket| socket.connect((address, 9))).is_ok()
}

#[cfg(test)]
mod tests {
    use wheelhouse_net::testing::{Namespace, can_run};

    use super::*;

    #[test]
    fn a_removed_address_is_missed_also_where_any_address_may_be_bound() {
        if !can_run() {
            return;
        }
        let [machine, router] = ["address", "router"].map(Namespace::new);
        machine.join("eth0", "192.0.2.1/24", &router, "eth0", "");
        machine.ip("address add 192.0.2.2/24 dev eth0");
        machine.sysctl("net.ipv4.ip_nonlocal_bind", "1");
        assert_eq!(machine.enter(|| [1, 2, 3].map(|last| has_address([192, 0, 2, last].into()))), [true, true, false]);
    }
}

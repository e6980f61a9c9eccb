//! Deletes conntrack entries of connections to cluster IPs that began while the table was missing, as after a firewall's reload.
//!
//! NAT rules see only a connection's first packet, so the client's retries would stay untranslated, and be refused.

use std::collections::BTreeSet;
use std::net::IpAddr;

use tokio::sync::watch;
use wheelhouse_net::program::ProgramError;

use crate::conntrack;
use crate::half_open::reply_sources;

/// Cleans up each time that it receives the cluster IPs, away from the path that updates rules.
pub async fn run(mut rewritten: watch::Receiver<BTreeSet<IpAddr>>) {
    while rewritten.changed().await.is_ok() {
        let cluster_ips = rewritten.borrow_and_update().clone();
        if let Err(error) = delete(&cluster_ips).await {
            tracing::warn!(%error, "failed to delete the conntrack entries of untranslated connections");
        }
    }
}

async fn delete(cluster_ips: &BTreeSet<IpAddr>) -> Result<(), ProgramError> {
    for (is_ipv4, family) in [(true, "ipv4"), (false, "ipv6")] {
        if !cluster_ips.iter().any(|address| address.is_ipv4() == is_ipv4) {
            continue;
        }
        for filter in [&["-f", family, "-p", "tcp", "--state", "SYN_SENT"][..], &["-f", family, "-p", "udp"]] {
            let listed = conntrack::output(&[&["-L"], filter].concat()).await?;
            // Only an untranslated connection expects its reply from a cluster IP.
            for address in reply_sources(&listed).intersection(cluster_ips) {
                conntrack::output(&[&["-D", "--reply-src", &address.to_string()], filter].concat()).await?;
            }
        }
    }
    Ok(())
}

//! Deletes conntrack entries of TCP connections that a removed endpoint never answered.
//!
//! Such an entry stays in SYN_SENT for two minutes. A new connection that reuses its source port is sent to the dead endpoint again, so a busy
//! client would keep failing long after a node has crashed. Established connections are not touched.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use tokio::sync::mpsc;
use wheelhouse_net::Family;
use wheelhouse_net::program::ProgramError;

use crate::conntrack;

/// Lets handshakes with an endpoint that is still alive complete, and gathers the endpoints of a rollout into one scan of the table.
const DELAY: Duration = Duration::from_secs(1);

/// Commits that wait: more than can arrive during a delay and a scan that times out.
pub const QUEUE: usize = 256;

/// Cleans up after each set of removed endpoints, away from the path that updates rules.
pub async fn run(mut removed: mpsc::Receiver<BTreeSet<IpAddr>>) {
    while let Some(mut endpoints) = removed.recv().await {
        while let Ok(more) = removed.try_recv() {
            endpoints.extend(more);
        }
        tokio::time::sleep(DELAY).await;
        if let Err(error) = delete(&endpoints).await {
            tracing::warn!(%error, "failed to delete the conntrack entries of unanswered connections");
        }
    }
}

async fn delete(endpoints: &BTreeSet<IpAddr>) -> Result<(), ProgramError> {
    for (family, name) in [(Family::V4, "ipv4"), (Family::V6, "ipv6")] {
        if !endpoints.iter().any(|endpoint| Family::of(endpoint) == family) {
            continue;
        }
        let unanswered = ["-f", name, "-p", "tcp", "--state", "SYN_SENT", "--dst-nat"];
        let listed = conntrack::output(&[&["-L"], unanswered.as_slice()].concat()).await?;
        for endpoint in reply_sources(&listed).intersection(endpoints) {
            conntrack::output(&[&["-D", "--reply-src", &endpoint.to_string()], unanswered.as_slice()].concat()).await?;
        }
    }
    Ok(())
}

/// The second `src=` of each line is where the reply is expected from.
pub fn reply_sources(listed: &str) -> BTreeSet<IpAddr> {
    listed.lines().filter_map(|line| line.split(' ').filter_map(|word| word.strip_prefix("src=")).nth(1)?.parse().ok()).collect()
}

//! Ends flows that conntrack would go on sending to endpoints that are gone.

use std::collections::BTreeSet;

use wheelhouse_net::program::{self, ProgramError};

use crate::planner::StaleFlow;

/// Flows per commit, so that a service with thousands of endpoints that all go at once does not start thousands of programs. Above it, flows of a
/// target are removed wherever they are answered from: clients of UDP send again.
const MAX_SINGLE: usize = 64;

/// Removes the flows that exist.
pub async fn remove(flows: &BTreeSet<StaleFlow>) -> Result<(), ProgramError> {
    if flows.len() <= MAX_SINGLE {
        for flow in flows {
            delete(flow, true).await?;
        }
        return Ok(());
    }
    let mut done = BTreeSet::new();
    for flow in flows {
        if done.insert((flow.address, flow.port, flow.from.is_ipv4())) {
            delete(flow, false).await?;
        }
    }
    Ok(())
}

/// What `conntrack` prints. It fails when no entry matches, so its status is ignored.
pub async fn output(arguments: &[&str]) -> Result<String, ProgramError> {
    let output = program::output("conntrack", arguments, "", program::TIMEOUT).await?;
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

async fn delete(flow: &StaleFlow, only_from: bool) -> Result<(), ProgramError> {
    let mut filter = format!("-D -f {} -p udp --orig-port-dst {}", if flow.from.is_ipv4() { "ipv4" } else { "ipv6" }, flow.port);
    if let Some(address) = flow.address {
        filter += &format!(" --orig-dst {address}");
    }
    if only_from {
        filter += &format!(" --reply-src {}", flow.from);
    }
    output(&filter.split(' ').collect::<Vec<_>>()).await.map(drop)
}

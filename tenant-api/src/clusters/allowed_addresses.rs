//! Checks a cluster's new address list: who may set it, and whether it would cut off connected nodes. The hosts enforce it.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use futures::future::join_all;
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::cluster::addresses::{AddressList, MAX_ALLOWED_ADDRESSES, address_range};
use wheelhouse_kinds::fleet::{Cluster, NodeGroup, Role};

use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::ClusterReader;
use crate::problem::Problem;
use crate::state::App;

/// Served by each replica: the address from which each node's agent is connected to it.
const SOURCES_PATH: &str = "/wheelhouse/node-addresses";

/// How many nodes an error names.
const NAMED: usize = 5;

/// Checks a change of the list that the cluster `name` has or inherits.
pub(crate) fn check(caller: &Caller, name: &str, list: &[String]) -> Result<(), Problem> {
    caller.require(Role::Owner, name)?;
    check_first(list)
}

/// Checks the list of a new cluster that would otherwise be open. Every creator may set that.
pub(crate) fn check_first(list: &[String]) -> Result<(), Problem> {
    if list.len() > MAX_ALLOWED_ADDRESSES {
        return Err(Problem::invalid("allowedAddresses", format!("must have at most {MAX_ALLOWED_ADDRESSES} entries")));
    }
    for entry in list {
        address_range(entry).map_err(|rule| Problem::invalid("allowedAddresses", format!("{entry:?} {rule}")))?;
    }
    Ok(())
}

/// Fails with 409 if `list` would refuse a node that is connected now.
pub(crate) async fn require_nodes_pass(app: &App, caller: &Caller, cluster: &Cluster, list: &[String]) -> Result<(), Problem> {
    let is_starting = cluster.status.as_ref().is_none_or(|status| status.proven.is_empty());
    if list.is_empty() || cluster.spec.suspended || is_starting {
        return Ok(());
    }
    let groups: Vec<NodeGroup> =
        caller.node_groups().items(&ListOptions::default()).await.map_err(|error| Problem::from_client("node group", "", &error))?;
    let own = groups.iter().filter(|group| group.spec.cluster_ref == cluster.name());
    let allowed = AddressList::new(list.iter().chain(own.flat_map(|group| &group.status).flat_map(|status| &status.addresses)));
    let mut nodes = connected_nodes(app, cluster).await?;
    nodes.retain(|_, address| {
        let is_service = *address == Ipv4Addr::LOCALHOST || *address == Ipv6Addr::LOCALHOST || app.oidc.egress.filter().is_service_address(*address);
        !is_service && !allowed.allows(*address)
    });
    if nodes.is_empty() { Ok(()) } else { Err(Problem::conflict(lock_out(&nodes))) }
}

/// Asks every replica, because one that has just started has no nodes yet. The caller may be outside the present list.
async fn connected_nodes(app: &App, cluster: &Cluster) -> Result<BTreeMap<String, IpAddr>, Problem> {
    let readers = ClusterReader::of_replicas(app, None, cluster, &bundle(app, cluster).await?)?;
    let reads: Vec<_> = readers.iter().map(|reader| reader.json::<BTreeMap<String, IpAddr>>(SOURCES_PATH, "application/json")).collect();
    let answers: Vec<_> = join_all(reads).await.into_iter().flatten().collect();
    if answers.is_empty() {
        return Err(Problem::conflict("cannot check the list against the nodes, because the cluster does not respond; try again, or pass --force"));
    }
    Ok(answers.into_iter().flatten().collect())
}

fn lock_out(nodes: &BTreeMap<String, IpAddr>) -> String {
    let mut named: Vec<String> = nodes.iter().take(NAMED).map(|(node, address)| format!("{node} from {address}")).collect();
    named.extend((nodes.len() > NAMED).then(|| format!("and {} more", nodes.len() - NAMED)));
    format!("the list would shut out connected nodes: {}; add their addresses, or pass --force", named.join(", "))
}

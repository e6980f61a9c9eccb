//! The lines of the routes stream: one whole [`RoutesLine`], and then a [`RoutesChange`] for each change.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wheelhouse_base::routes::{HostRoutes, KnownHost, ReplicaRoute, RoutesLine};
use wheelhouse_base::{ClusterId, ReplicaId};

/// The number of nodes in each large cluster.
pub(crate) type Nodes = BTreeMap<ClusterId, u64>;

/// What differs between two reports of one host. What it leaves out is unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct RoutesChange {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) host: Option<KnownHost>,
    #[serde(skip_serializing_if = "Option::is_none")]
    incarnation: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    draining: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) hosts: Option<Vec<KnownHost>>,
    /// New and changed replicas.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replicas: Vec<ReplicaRoute>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    removed: Vec<(ClusterId, ReplicaId)>,
    /// `None` for a cluster that is no longer large.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    nodes: BTreeMap<ClusterId, Option<u64>>,
}

/// The order of a report's replicas in the table.
pub(crate) fn key(replica: &ReplicaRoute) -> (&ClusterId, ReplicaId) {
    (&replica.cluster, replica.replica)
}

impl RoutesChange {
    pub(crate) fn between((old, old_nodes): (&HostRoutes, &Nodes), (new, new_nodes): (&HostRoutes, &Nodes)) -> Self {
        fn changed<T: Clone + PartialEq>(old: &T, new: &T) -> Option<T> {
            (old != new).then(|| new.clone())
        }
        let mut unmatched: BTreeMap<_, _> = old.replicas.iter().map(|replica| (key(replica), replica)).collect();
        let replicas = new.replicas.iter().filter(|replica| unmatched.remove(&key(replica)) != Some(*replica)).cloned().collect();
        let resized = old_nodes.keys().chain(new_nodes.keys()).filter(|cluster| old_nodes.get(*cluster) != new_nodes.get(*cluster));
        Self {
            host: changed(&old.host, &new.host),
            incarnation: changed(&old.incarnation, &new.incarnation),
            draining: changed(&old.draining, &new.draining),
            hosts: changed(&old.hosts, &new.hosts),
            replicas,
            removed: unmatched.into_keys().map(|(cluster, replica)| (cluster.clone(), replica)).collect(),
            nodes: resized.map(|cluster| (cluster.clone(), new_nodes.get(cluster).copied())).collect(),
        }
    }

    /// The replicas of `routes` must be sorted by [`key`], and stay so.
    pub(crate) fn apply(&self, routes: &mut HostRoutes, nodes: &mut Nodes) {
        fn replace<T: Clone>(value: &mut T, new: Option<&T>) {
            new.into_iter().for_each(|new| value.clone_from(new));
        }
        replace(&mut routes.host, self.host.as_ref());
        replace(&mut routes.incarnation, self.incarnation.as_ref());
        replace(&mut routes.draining, self.draining.as_ref());
        replace(&mut routes.hosts, self.hosts.as_ref());
        for (cluster, replica) in &self.removed {
            if let Ok(at) = routes.replicas.binary_search_by_key(&(cluster, *replica), key) {
                routes.replicas.remove(at);
            }
        }
        for replica in &self.replicas {
            match routes.replicas.binary_search_by_key(&key(replica), key) {
                Ok(at) => routes.replicas[at].clone_from(replica),
                Err(at) => routes.replicas.insert(at, replica.clone()),
            }
        }
        for (cluster, count) in &self.nodes {
            match count {
                Some(count) => nodes.insert(cluster.clone(), *count),
                None => nodes.remove(cluster),
            };
        }
    }

    /// The clusters that gain, change or lose a replica.
    pub(crate) fn clusters(&self) -> impl Iterator<Item = &ClusterId> {
        self.replicas.iter().map(|replica| &replica.cluster).chain(self.removed.iter().map(|(cluster, _)| cluster))
    }
}

/// Writes the lines of one stream.
#[derive(Debug, Default)]
pub struct Encoder {
    sent: Option<RoutesLine>,
}

impl Encoder {
    /// The line that brings the reader to `now`, without its line break.
    pub fn encode(&mut self, now: RoutesLine) -> serde_json::Result<Vec<u8>> {
        let line = match &self.sent {
            Some(sent) => serde_json::to_vec(&RoutesChange::between((&sent.routes, &sent.nodes), (&now.routes, &now.nodes))),
            None => serde_json::to_vec(&now),
        };
        self.sent = Some(now);
        line
    }
}

//! Finds a cluster's hosts without reading every report.

use std::collections::HashMap;
use std::net::Ipv4Addr;

use wheelhouse_base::{ClusterId, HostName};
use wheelhouse_pki::loopback_address;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Index {
    /// Sorted, and never empty.
    hosts: HashMap<ClusterId, Vec<HostName>>,
    /// For clients that send no server name. Two clusters rarely share an address.
    by_address: HashMap<Ipv4Addr, Vec<ClusterId>>,
}

impl Index {
    pub fn hosts(&self, cluster: &ClusterId) -> &[HostName] {
        self.hosts.get(cluster).map_or(&[], Vec::as_slice)
    }

    pub fn clusters_at(&self, address: Ipv4Addr) -> &[ClusterId] {
        self.by_address.get(&address).map_or(&[], Vec::as_slice)
    }

    pub fn add(&mut self, cluster: &ClusterId, host: &HostName) {
        let hosts = self.hosts.entry(cluster.clone()).or_default();
        if hosts.is_empty() {
            self.by_address.entry(loopback_address(cluster)).or_default().push(cluster.clone());
        }
        if let Err(at) = hosts.binary_search(host) {
            hosts.insert(at, host.clone());
        }
    }

    /// Returns whether that was the cluster's last host.
    pub fn remove(&mut self, cluster: &ClusterId, host: &HostName) -> bool {
        let is_gone = remove_from(&mut self.hosts, cluster, host);
        if is_gone {
            remove_from(&mut self.by_address, &loopback_address(cluster), cluster);
        }
        is_gone
    }
}

/// Returns whether the key went with its last value.
fn remove_from<K: Eq + std::hash::Hash, V: PartialEq>(map: &mut HashMap<K, Vec<V>>, key: &K, value: &V) -> bool {
    let Some(values) = map.get_mut(key) else { return false };
    values.retain(|other| other != value);
    values.is_empty() && map.remove(key).is_some()
}

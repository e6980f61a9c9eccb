//! Exports the conditions of Clusters and Hosts as metrics, at the system cluster's leader.
//!
//! ```text
//! changed object ─▶ observe (pure) ─▶ counts by state, and the faults ─▶ each scrape: new series from the faults
//! ```
//!
//! A change costs one object, and a scrape costs the hosts and the faults. No series outlives a scrape, so none outlives its fault, its object
//! or the leadership.
//!
//! One cause must not raise thousands of alerts. A cluster that is degraded or unplaced because of a host is only counted, under that host's
//! name. Of the other clusters, each condition and reason names the [`MAX_NAMED`] oldest.

mod observe;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::Mutex;
use wheelhouse_base::{Clock, ClusterId, HostName, Timestamp};
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_kinds::fleet::conditions::PLACED;
use wheelhouse_kinds::fleet::{Cluster, Host, SYSTEM_NAMESPACE, tenant_of_namespace};
use wheelhouse_kinds::view::{Key, ObjectChange, View};
use wheelhouse_runtime::Metrics;
use wheelhouse_tenant_types::agent_offer::{self, Offer};

use self::observe::{ClusterState, Fault, HostState};
use crate::names::{CLUSTERS, CONFIG_MAPS, HOSTS};

/// Clusters that are named for one condition and reason. The alert `WheelhouseManyClustersAffected` has the same number.
pub const MAX_NAMED: usize = 10;

/// Register it with the feed, and call [`Census::export`] at each scrape.
pub struct Census {
    clock: Arc<dyn Clock>,
    /// `None` until the feed's first list.
    tally: Mutex<Option<Tally>>,
}

#[derive(Default)]
struct Tally {
    states: HashMap<Key, ClusterState>,
    counts: BTreeMap<ClusterState, usize>,
    faulty: BTreeMap<Key, (ClusterId, Vec<Fault>)>,
    hosts: BTreeMap<Arc<str>, HostEntry>,
    operations: u64,
    /// The clusters whose failure holds the offered agent back.
    agent_holds: usize,
}

struct HostEntry {
    state: HostState,
    evacuates: bool,
    faults: Vec<Fault>,
}

impl Census {
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Self { clock, tally: Mutex::default() })
    }

    /// Fills `metrics`, which must be new for each scrape.
    pub fn export(&self, metrics: &Metrics) {
        if let Some(tally) = &*self.tally.lock() {
            tally.export_counts(metrics);
            tally.export_hosts(metrics, self.clock.now());
            tally.export_clusters(metrics, self.clock.now());
        }
    }
}

impl Consumer for Census {
    fn changed(&self, _: &View, changes: &[ObjectChange]) {
        let mut tally = self.tally.lock();
        let seen_at = tally.is_some().then(|| self.clock.now());
        let tally = tally.get_or_insert_default();
        for ObjectChange { reference, new, .. } in changes {
            if reference.resource == CLUSTERS {
                tally.set_cluster(&reference.key, new.as_ref().and_then(|record| record.typed::<Cluster>()).as_deref(), seen_at);
            } else if reference.resource == HOSTS {
                tally.set_host(&reference.key.name, new.as_ref().and_then(|record| record.typed::<Host>()).as_deref(), seen_at);
            } else if reference.resource == CONFIG_MAPS && reference.key == Key::new(SYSTEM_NAMESPACE, agent_offer::NAME) {
                tally.agent_holds = Offer::read(new.as_ref().and_then(|record| record.typed()).as_deref()).holds().count();
            }
        }
    }
}

impl Tally {
    /// `seen_at` is `None` in the first list.
    fn set_cluster(&mut self, key: &Key, cluster: Option<&Cluster>, seen_at: Option<Timestamp>) {
        let (before, earlier) = (self.states.remove(key), self.faulty.remove(key));
        if let Some(before) = before {
            *self.counts.entry(before).or_default() -= 1;
        }
        let Some(cluster) = cluster else { return };
        let (state, mut faults) = observe::cluster(cluster);
        self.states.insert(key.clone(), state);
        *self.counts.entry(state).or_default() += 1;
        self.operations += u64::from(seen_at.is_some() && before.is_none_or(|before| before.is_stopped() != state.is_stopped()));
        if !faults.is_empty() {
            date(&mut faults, &earlier.map(|(_, faults)| faults).unwrap_or_default(), seen_at);
            self.faulty.insert(key.clone(), (cluster.cluster_id(), faults));
        }
    }

    fn set_host(&mut self, name: &Arc<str>, host: Option<&Host>, seen_at: Option<Timestamp>) {
        let earlier = self.hosts.remove(name).map(|entry| entry.faults).unwrap_or_default();
        let Some(host) = host else { return };
        let (state, mut faults) = observe::host(host);
        date(&mut faults, &earlier, seen_at);
        self.hosts.insert(Arc::clone(name), HostEntry { state, evacuates: host.evacuates(), faults });
    }

    fn export_counts(&self, metrics: &Metrics) {
        for state in ClusterState::ALL {
            let help = "Clusters by state. Only the system cluster's leader exports this and the other metrics of the fleet.";
            let count = self.counts.get(&state).copied().unwrap_or(0);
            metrics.gauge("wheelhouse_fleet_clusters", help, &[("state", &format!("{state:?}"))]).set(count as f64);
        }
        for state in HostState::ALL {
            let count = self.hosts.values().filter(|host| host.state == state).count();
            metrics.gauge("wheelhouse_fleet_hosts", "Hosts by state.", &[("state", &format!("{state:?}"))]).set(count as f64);
        }
        let help = "Clusters that were created, suspended, resumed or deleted.";
        metrics.counter("wheelhouse_fleet_cluster_operations_total", help, &[]).add(self.operations);
        let help = "Clusters in which the offered agent has failed. Maintenance windows do not install it until the operator approves it.";
        metrics.gauge("wheelhouse_fleet_agent_failures", help, &[]).set(self.agent_holds as f64);
    }

    fn export_hosts(&self, metrics: &Metrics, now: Timestamp) {
        for (name, host) in &self.hosts {
            for fault in host.faults.iter().filter(|fault| fault.has_lasted(now)) {
                let labels = [("host", &**name), ("condition", fault.condition), ("reason", &fault.reason)];
                metrics.gauge("wheelhouse_fleet_host_fault_seconds", "Age of a Host's fault.", &labels).set(now.since(fault.since).as_secs_f64());
            }
        }
    }

    fn export_clusters(&self, metrics: &Metrics, now: Timestamp) {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (key, (id, faults)) in &self.faulty {
            for fault in faults.iter().filter(|fault| fault.has_lasted(now)) {
                let host = self.culprit(fault).map_or("", HostName::as_str);
                groups.entry((fault.condition, fault.reason.as_str(), host)).or_default().push((fault.since, key, id));
            }
        }
        for ((condition, reason, host), mut clusters) in groups {
            let cause = [("condition", condition), ("reason", reason)];
            let help = "Clusters with a fault, and the host that causes it, if one does.";
            metrics.gauge("wheelhouse_fleet_faulty_clusters", help, &[cause[0], cause[1], ("host", host)]).set(clusters.len() as f64);
            if !host.is_empty() {
                continue;
            }
            clusters.sort_by_key(|(since, ..)| *since);
            for (since, key, id) in clusters.into_iter().take(MAX_NAMED) {
                let tenant = tenant_of_namespace(&key.namespace).unwrap_or_default();
                let labels = [("cluster", id.as_str()), ("tenant", tenant), ("name", &key.name), cause[0], cause[1]];
                let help = "Age of a cluster's fault that no host explains, for the ten oldest of each condition and reason.";
                metrics.gauge("wheelhouse_fleet_cluster_fault_seconds", help, &labels).set(now.since(since).as_secs_f64());
            }
        }
    }

    /// The host that explains a fault. It is looked up at each scrape, so that a host's change touches no cluster.
    fn culprit<'a>(&self, fault: &'a Fault) -> Option<&'a HostName> {
        let explains = |host: &HostEntry| host.state != HostState::Ready || (host.evacuates && fault.condition == PLACED);
        fault.suspects.iter().find(|name| self.hosts.get(name.as_str()).is_none_or(explains))
    }
}

/// Dates each fault from when this leader first saw it, and one of the first list from its condition.
///
/// A condition's own time can be too early: `Ready` stays false from a suspension until the resumed cluster is proven.
fn date(faults: &mut [Fault], earlier: &[Fault], seen_at: Option<Timestamp>) {
    for fault in faults {
        let began = earlier.iter().find(|earlier| earlier.condition == fault.condition).map(|earlier| earlier.since);
        fault.since = began.or(seen_at).unwrap_or(fault.since);
    }
}

#[cfg(test)]
mod tests;

//! Runs all of the fleet's reconcilers, with their real triggers, against simulated hosts. Time is simulated, and every verdict is a count.

mod api;
mod deletions;
mod leaders;
mod moves;
mod scale;
mod service;

use std::collections::BTreeMap;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde_json::json;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_kinds::fleet::annotations::EVACUATE;
use wheelhouse_kinds::fleet::conditions::{self, PROGRESSING};
use wheelhouse_kinds::view::Key;

use self::service::{Service, cluster_of, host_name};
use crate::cluster::{MOVES_PER_HOST, WAITING_FOR_TURN};
use crate::names::{CLUSTERS, HOSTS};
use crate::rebalance::is_whole;

/// Seconds from a host's last heartbeat until it is not Ready, and until it is given up.
const NOTICED: u64 = 50;
const GIVEN_UP: u64 = NOTICED + 600;

impl Service {
    fn cluster(&self, key: &Key) -> Option<Arc<Cluster>> {
        self.api.view.get(&key.namespace, &key.name)
    }

    fn condition(&self, key: &Key, kind: &str) -> Condition {
        conditions::find(&self.cluster(key).unwrap().status.as_ref().unwrap().conditions, kind).unwrap().clone()
    }

    fn waiting(&self) -> usize {
        self.api.view.records(&CLUSTERS, None).filter(|record| self.condition(&record.key, PROGRESSING).reason == WAITING_FOR_TURN).count()
    }

    fn all_are_whole(&self) -> bool {
        self.api.view.list::<Cluster>(None).all(|cluster| is_whole(&cluster))
    }

    /// The ordered members of each host that has any.
    fn members(&self) -> BTreeMap<String, usize> {
        tally(self.api.view.list::<Cluster>(None).flat_map(|cluster| cluster.spec.members.clone()).map(|member| member.host.to_string()))
    }

    fn evacuate(&mut self, host: &str) {
        self.patch_host(host, EVACUATE.set_in(json!({"spec": {"unschedulable": true}}), &true));
    }
}

fn tally<T: Ord>(items: impl IntoIterator<Item = T>) -> BTreeMap<T, usize> {
    let mut counts = BTreeMap::new();
    items.into_iter().for_each(|item| *counts.entry(item).or_default() += 1);
    counts
}

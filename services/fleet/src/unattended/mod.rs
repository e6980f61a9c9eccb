//! What the service does by itself because a tenant chose it earlier: expiries and maintenance windows.
//!
//! ```text
//! Cluster, NodeGroups, offer ─▶ expiry, window (pure) ─▶ Step ─▶ offer ─▶ account's log ─▶ groups ─▶ Cluster
//! ```
//!
//! It runs at the system cluster's leader. It is not a reconciler, because each act is in the audit log, under
//! the name of the setting's author, before it happens. The Cluster is written last and only at the version that was
//! read. So a changed setting wins every race, and the next leader repeats whatever was interrupted.
//!
//! Memory: when each expiry was first seen as due.

mod driver;
mod expiry;
mod progress;
#[cfg(test)]
mod tests;
mod window;

use std::sync::Arc;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_kinds::fleet::{Cluster, Host, NodeGroup, SYSTEM_NAMESPACE};
use wheelhouse_kinds::view::{Key, View};
use wheelhouse_tenant_types::agent_offer::{self, Offer};

pub use self::driver::{Driver, Service};

/// What to do next for one cluster, in the order of the fields.
#[derive(Debug, Default)]
struct Step {
    offer: Option<Offer>,
    act: Option<Act>,
    /// Merge patches of NodeGroups, by name.
    groups: Vec<(String, Value)>,
    write: Option<Write>,
    /// When to decide again, if nothing changes before.
    again_at: Option<Timestamp>,
}

#[derive(Debug)]
enum Write {
    Patch(Value),
    Delete,
}

/// What the account's audit log gets.
#[derive(Debug)]
struct Act {
    /// Whose author the event names.
    setting: Setting,
    message: String,
}

impl Step {
    fn wait(until: Timestamp) -> Self {
        Self { again_at: Some(until), ..Self::default() }
    }
}

/// `None` for a cluster that is gone or going.
fn subject(view: &View, key: &Key) -> Option<Arc<Cluster>> {
    view.get::<Cluster>(&key.namespace, &key.name).filter(|cluster| !cluster.is_deleting() && !cluster.is_system())
}

fn groups_of(view: &View, cluster: &Cluster) -> Vec<Arc<NodeGroup>> {
    view.list::<NodeGroup>(Some(cluster.namespace())).filter(|group| group.spec.cluster_ref == cluster.name()).collect()
}

fn stored_offer(view: &View) -> Option<Arc<ConfigMap>> {
    view.get::<ConfigMap>(SYSTEM_NAMESPACE, agent_offer::NAME)
}

/// What the hosts offer now. `None` while that is unknown.
fn current_offer(view: &View, now: Timestamp) -> Option<Offer> {
    let hosts: Vec<Arc<Host>> = view.list::<Host>(None).collect();
    let builds = agent_offer::common(hosts.iter().map(|host| &**host))?;
    Some(Offer::read(stored_offer(view).as_deref()).following(builds, now))
}

/// The offer to store, if the hosts' builds have changed it.
fn changed_offer(view: &View, now: Timestamp) -> Option<Offer> {
    current_offer(view, now).filter(|offer| *offer != Offer::read(stored_offer(view).as_deref()))
}

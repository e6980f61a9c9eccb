//! Runs a controller: one task for each group, and the sweep for machines without a group.
//!
//! ```text
//! Lease `node-groups-<provider>` ─▶ held: groups, each in rounds of its own ─▶ lost: everything is dropped, and the process stands again
//!                                                                          └▶ asked to stop: rounds end, then the lease is released
//! ```
//!
//! Two controllers of one provider at once would make no machine that nobody finds, since every request means the same whoever makes it. But one may
//! end what the other has just made, so one is at work and the others wait for its lease.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::task::JoinSet;
use wheelhouse_client::informer::{Change, Resource, forward};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::{self, Cluster, NodeGroup, SYSTEM_NAMESPACE};
use wheelhouse_kinds::view::Key;
use wheelhouse_runtime::{Stop, Tasks};
use wheelhouse_tenant_types::offer;

use crate::autoscaler::Autoscalers;
use crate::cluster::is_suspended;
use crate::controller::{Controller, Next, Strays};
use crate::election::Election;
use crate::world::Memory;

/// Between looks at a group that is changing: a provider tells nobody when a machine runs.
const BUSY: Duration = Duration::from_secs(3);
/// Between looks at one that is as it should be: how long a machine that was taken away may go unnoticed.
const SETTLED: Duration = Duration::from_secs(30);
/// Between sweeps.
const SWEEP: Duration = Duration::from_secs(300);
/// Rounds at once: the provider's limits on requests are for all groups together.
const AT_ONCE: usize = 16;
/// Changes that wait to be taken notice of.
const WAITING: usize = 256;
/// What a round gets to end when the process is stopped.
const GRACE: Duration = Duration::from_secs(10);
/// What machines that are being created get after that. systemd waits 90 s in all.
const WIND_DOWN: Duration = Duration::from_secs(50);

enum Event {
    Groups(Box<Change<NodeGroup>>),
    Clusters(Box<Change<Cluster>>),
}

struct Group {
    changed: Arc<Notify>,
    tasks: Tasks,
}

/// Everything that runs while the lease is held. Dropping it ends all at once.
struct Work {
    groups: BTreeMap<Key, Group>,
    tasks: Tasks,
}

/// Runs until `stop`, at work whenever no other controller of the same provider is.
pub async fn run(controller: Controller, system: Client, stop: impl Future<Output = ()>) {
    let controller = Arc::new(controller);
    let registration = controller.provider.registration();
    let mut election = Election::new(system.clone(), SYSTEM_NAMESPACE, &format!("{}{}", offer::LEASE_PREFIX, registration.offer.name));
    election.annotations.extend([offer::REGISTRATION.entry(&registration)]);
    let mut stopping = false;
    tokio::pin!(stop);
    while !stopping {
        tokio::select! {
            () = election.acquire() => {}
            () = &mut stop => return election.release().await,
        }
        let mut work = Work { groups: BTreeMap::new(), tasks: Tasks::new("node groups") };
        let working = async {
            tokio::select! {
                () = work.follow(&controller, &system) => {}
                () = &mut stop => stopping = true,
            }
            // The lease is renewed meanwhile: what is under way must be over before another begins.
            work.end().await;
            controller.provider.wind_down(WIND_DOWN).await;
        };
        let held = tokio::select! {
            () = election.hold() => false,
            () = working => true,
        };
        drop(work);
        controller.provider.wind_down(Duration::ZERO).await;
        if held {
            election.release().await;
        }
    }
}

impl Work {
    /// Starts and wakes a task for each group, as long as it is polled.
    async fn follow(&mut self, controller: &Arc<Controller>, system: &Client) {
        let turns = Arc::new(Semaphore::new(AT_ONCE));
        let (sender, mut changes) = mpsc::channel::<Event>(WAITING);
        let narrow =
            ListOptions { field_selector: format!("spec.provider={}", controller.provider.registration().offer.name), ..ListOptions::default() };
        let resource = Resource { group: fleet::GROUP, version: fleet::VERSION, plural: "nodegroups" };
        self.tasks.spawn("groups", forward(system.clone(), resource, narrow, sender.clone(), |change| Event::Groups(Box::new(change))));
        let clusters = Resource { plural: "clusters", ..resource };
        self.tasks.spawn("clusters", forward(system.clone(), clusters, ListOptions::default(), sender, |change| Event::Clusters(Box::new(change))));
        self.tasks.spawn("sweep", sweep(Arc::clone(controller), self.tasks.stop_signal()));
        let mut autoscalers = Autoscalers::new(system.clone(), Arc::clone(&controller.provider), Arc::clone(&controller.clock));
        let mut suspended = BTreeSet::new();
        while let Some(event) = changes.recv().await {
            let change = match event {
                Event::Groups(change) => *change,
                Event::Clusters(change) => {
                    self.wake_on_suspension(*change, &mut suspended);
                    continue;
                }
            };
            autoscalers.apply(&change);
            let changed = match change {
                Change::Listed(all) => all,
                // One that is gone is looked at once more, which ends its task.
                Change::Stored(group) | Change::Deleted(group) => vec![group],
            };
            self.groups.retain(|_, group| group.tasks.running() > 0);
            for group in changed {
                let key = Key::new(group.namespace(), group.name());
                let entry = self.groups.entry(key.clone()).or_insert_with(|| {
                    let (changed, tasks) = (Arc::new(Notify::new()), Tasks::new(format!("node group {}/{}", key.namespace, key.name)));
                    tasks.spawn("rounds", rounds(Arc::clone(controller), key, Arc::clone(&changed), Arc::clone(&turns), tasks.stop_signal()));
                    Group { changed, tasks }
                });
                entry.changed.notify_one();
            }
        }
    }

    /// Wakes the groups of clusters that were suspended, resumed or deleted. `suspended` holds the uids of the suspended and deleted ones.
    fn wake_on_suspension(&self, change: Change<Cluster>, suspended: &mut BTreeSet<String>) {
        let clusters = match change {
            Change::Listed(all) => all,
            Change::Stored(cluster) => vec![cluster],
            Change::Deleted(cluster) => {
                suspended.remove(cluster.uid());
                return;
            }
        };
        for cluster in clusters {
            let flipped = if is_suspended(&cluster) || cluster.is_deleting() {
                suspended.insert(cluster.uid().to_owned())
            } else {
                suspended.remove(cluster.uid())
            };
            if flipped {
                let prefix = NodeGroup::object_name(cluster.name(), "");
                let own = self.groups.iter().filter(|(key, _)| *key.namespace == *cluster.namespace() && key.name.starts_with(&prefix));
                own.for_each(|(_, group)| group.changed.notify_one());
            }
        }
    }

    /// Lets every round that is under way end.
    async fn end(&mut self) {
        let mut ends = JoinSet::new();
        for group in std::mem::take(&mut self.groups).into_values() {
            ends.spawn(async move { group.tasks.stop(GRACE).await });
        }
        while ends.join_next().await.is_some() {}
        self.tasks.stop(GRACE).await;
    }
}

async fn rounds(controller: Arc<Controller>, key: Key, changed: Arc<Notify>, turns: Arc<Semaphore>, mut stop: Stop) {
    let mut memory = Memory::default();
    loop {
        let Ok(turn) = turns.acquire().await else { return };
        let next = controller.round(&key, &mut memory).await;
        drop(turn);
        let now = controller.clock.now();
        let wait = match next {
            Next::Gone => return,
            Next::Busy(at) => at.map_or(BUSY, |at| at.since(now).min(BUSY)),
            Next::Settled(at) => at.map_or(SETTLED, |at| at.since(now).min(SETTLED)),
        };
        tokio::select! {
            () = changed.notified() => {}
            () = tokio::time::sleep(wait) => {}
            () = stop.stopped() => return,
        }
    }
}

async fn sweep(controller: Arc<Controller>, mut stop: Stop) {
    let mut strays = Strays::new();
    loop {
        tokio::select! {
            () = tokio::time::sleep(SWEEP) => {}
            () = stop.stopped() => return,
        }
        if let Err(error) = controller.sweep(&mut strays).await {
            tracing::warn!(error = &error as &dyn std::error::Error, "failed to sweep orphaned machines");
        }
    }
}

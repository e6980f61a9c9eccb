//! Joins the group's controller, the driver, the control planes and the machines, and lets time pass.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Node, PersistentVolume};
use parking_lot::Mutex;
use serde_json::json;
use wheelhouse_base::{Clock, Revision};
use wheelhouse_kinds::fleet::node_group::NodeGroupStatus;
use wheelhouse_kinds::view::{Key, ResourceName};

use super::super::dice::Dice;
use super::super::hypervisor::{Hypervisor, Machine, Rack};
use super::control_plane::{ControlPlane, START, Time, settle};
use super::disk::{Disk, MARKER_FILE, read_marker};
use super::oracle::{Invariant, Oracle};
use super::pods::{self, DATABASES, Pods};
use super::user::User;
use crate::controller::Controller;
use crate::data;
use crate::testing::{ClusterState, MemoryCluster, MemoryRecords, group};
use crate::world::{Memory, NodeSeen, PodSeen};

/// Covers the one stateless pod that each open node runs.
pub const BUDGET: &str = "web";

pub struct Site {
    pub dice: Dice,
    pub user: User,
    pub oracle: Oracle,
    pub rack: Arc<Mutex<Rack>>,
    pub disks: BTreeMap<String, Disk>,
    pub records: MemoryRecords,
    pub key: Key,
    pub memory: Memory,
    pub plane: ControlPlane,
    pub pods: Pods,
    pub clone: Option<(ControlPlane, Pods)>,
    /// What the group's controller sees of `plane`, and its cordons. Decoding lists from the API
    /// server in each reconcile would take most of a seed's time.
    pub seen: MemoryCluster,
    seen_revision: Revision,
    controller: Controller,
    /// The machines that counted toward the size after the last reconcile.
    active: Vec<String>,
    last_status: String,
}

impl Site {
    /// A group of two that has no machine yet. With an even seed, the driver can stop machines.
    pub async fn new(seed: u64) -> Self {
        let rack = Arc::new(Mutex::new(Rack { seed, now: START, can_stop: seed.is_multiple_of(2), ..Rack::default() }));
        let (records, seen, time, mut dice) = (MemoryRecords::default(), MemoryCluster::default(), Time::start(), Dice::new(seed));
        let key = records.put(group("demo.pool", "u", json!({"clusterRef": "demo", "min": 0, "desired": 2, "max": 8, "joinDeadlineSeconds": 90})));
        // The oracle replaces the hypervisor's own checks, which see neither folders nor pods here.
        let hypervisor = Arc::new(Hypervisor { rack: Arc::clone(&rack), cluster: MemoryCluster::default() });
        let controller =
            Controller { records: Arc::new(records.clone()), clusters: Arc::new(seen.clone()), provider: hypervisor, clock: time.clone() };
        Self {
            user: User::new(&mut dice),
            oracle: Oracle::new(Arc::clone(&time)),
            plane: ControlPlane::new(time).await,
            dice,
            rack,
            disks: BTreeMap::new(),
            records,
            key,
            memory: Memory::default(),
            pods: Pods::default(),
            clone: None,
            seen,
            seen_revision: 0,
            controller,
            active: Vec::new(),
            last_status: String::new(),
        }
    }

    pub fn status(&self) -> NodeGroupStatus {
        self.records.get(&self.key).and_then(|group| group.status).unwrap_or_default()
    }

    /// The names of the machines that pass `keep`.
    pub fn machines(&self, keep: impl Fn(&Machine) -> bool) -> Vec<String> {
        self.rack.lock().machines.values().filter(|machine| keep(machine)).map(|machine| machine.instance.id.clone()).collect()
    }

    /// The original's nodes that take new pods.
    pub fn open(&self) -> Vec<String> {
        self.seen.change(|state| state.nodes.values().filter(|node| node.ready && !node.unschedulable).map(|node| node.name.clone()).collect())
    }

    pub async fn run(&mut self, ticks: usize) {
        for _ in 0..ticks {
            tokio::time::sleep(Duration::from_secs(30)).await;
            self.reconcile_group().await;
            self.run_agents().await;
            self.run_pods().await;
        }
    }

    /// Lets time pass without a reconcile. The machines that are not stopped count it.
    pub async fn wait(&mut self, seconds: i64) {
        self.plane.time.skip(seconds);
        for name in self.machines(|machine| !machine.instance.stopped) {
            let disk = self.disks.get_mut(&name).unwrap();
            disk.run_for(seconds, if disk.is_in(&self.plane) { &self.plane } else { &self.clone.as_ref().unwrap().0 });
            self.oracle.inspect(&name, &disk.folders());
        }
        self.run_agents().await;
    }

    async fn reconcile_group(&mut self) {
        self.publish();
        let names = |state: &mut ClusterState| -> (BTreeSet<String>, BTreeSet<String>) {
            (state.nodes.keys().cloned().collect(), state.pods.keys().cloned().collect())
        };
        let (nodes, pods) = self.seen.change(names);
        self.controller.round(&self.key, &mut self.memory).await;
        self.tell_status();
        self.follow_driver();
        let (remaining_nodes, remaining_pods) = self.seen.change(names);
        for database in DATABASES.into_iter().filter(|name| pods.contains(*name) && !remaining_pods.contains(*name)) {
            if self.pods.is_running(&self.plane.view(), database) {
                self.oracle.evicted(database);
            }
            self.plane.delete(&pods::pod_path(database), None).await;
        }
        for node in nodes.difference(&remaining_nodes) {
            self.oracle.tell(&format!("the group deletes the Node {node}"));
            self.plane.delete(&format!("/api/v1/nodes/{node}"), None).await;
        }
        settle().await;
    }

    /// Shows the group's controller the present volumes and pods.
    fn publish(&mut self) {
        let (view, now) = (self.plane.view(), self.plane.time.now());
        self.rack.lock().now = now.as_secs();
        self.seen.change(|state| {
            state.now = now;
            if std::mem::replace(&mut self.seen_revision, view.revision()) != view.revision() {
                let nodes = view.records(&ResourceName::of::<Node>(), None).map(|node| Node { metadata: node.meta.clone(), ..Node::default() });
                let volumes: Vec<PersistentVolume> = view.list(None).map(Arc::unwrap_or_clone).collect();
                state.volumes = data::holdings(&nodes.collect::<Vec<_>>(), &volumes);
                // This story is about data that no copy covers. `rows` has the cluster's leader.
                state.volumes.values_mut().flatten().for_each(|volume| volume.may_get_copy = false);
            }
            state.pods.retain(|name, _| state.nodes.contains_key(name));
            for name in state.nodes.values().filter(|node| node.ready && !node.unschedulable).map(|node| &node.name) {
                let budgets = [BUDGET.to_owned()].into();
                state.pods.insert(
                    name.clone(),
                    PodSeen { namespace: BUDGET.into(), name: name.clone(), node: name.clone(), budgets, ..PodSeen::default() },
                );
            }
            for database in DATABASES {
                let Some(pod) = pods::pod(&view, database) else { continue };
                let Some(node) = pods::node_of(&pod).map(str::to_owned) else { continue };
                let ending = pod.metadata.deletion_timestamp.is_some();
                state.pods.insert(database.into(), PodSeen { namespace: database.into(), name: database.into(), node, ending, ..PodSeen::default() });
            }
        });
    }

    fn tell_status(&mut self) {
        let status = self.status();
        let machines = status.instances.iter().map(|known| format!("{} {} {}", known.id, known.state, known.reason).trim_end().to_owned());
        let line = machines.chain(status.blocked_by.iter().map(|blocker| blocker.reason.clone())).collect::<Vec<_>>().join(", ");
        if line != self.last_status {
            self.oracle.tell(&format!("    status: {line}"));
            self.last_status = line;
        }
    }

    /// Tells the oracle what the driver has done, and creates and erases the disks.
    fn follow_driver(&mut self) {
        let (all, active) = (self.machines(|_| true), self.machines(|machine| machine.instance.is_active()));
        for name in self.active.iter().filter(|name| !active.contains(name)) {
            self.oracle.machine_left(name, all.contains(name));
            let is_serving =
                self.seen.change(|state| state.nodes.get(name).is_some_and(|node| node.ready) && state.pods.values().any(|pod| pod.node == *name));
            self.oracle.check(Invariant::MachineIsDrainedFirst, !is_serving, || format!("{name} still runs a pod"));
        }
        for (name, _) in self.disks.extract_if(.., |name, _| !all.contains(name)) {
            self.oracle.machine_erased(&name, self.rack.lock().can_stop);
        }
        for name in active.iter().filter(|name| !self.active.contains(name)) {
            if self.disks.contains_key(name) {
                self.oracle.machine_returned(name);
            } else {
                self.disks.insert(name.clone(), Disk::new(name, &self.plane));
            }
        }
        self.active = active;
    }

    /// The machines that can reach `plane`.
    fn up(&self, plane: &ControlPlane) -> Vec<String> {
        self.machines(|machine| !machine.instance.stopped && !machine.is_cut_off && self.disks[&machine.instance.id].is_in(plane))
    }

    /// The agents report and serve their Nodes, and the others' Nodes become unreachable.
    pub async fn run_agents(&mut self) {
        let (up, now) = (self.up(&self.plane), self.plane.time.now().as_secs());
        let changed: Vec<(String, bool)> = self.seen.change(|state| {
            for name in &up {
                state.nodes.entry(name.clone()).or_insert_with(|| NodeSeen { name: name.clone(), created: now, ready: true, ..NodeSeen::default() });
            }
            let changed = state.nodes.values_mut().filter(|node| node.ready != up.contains(&node.name));
            changed.map(|node| (node.name.clone(), !std::mem::replace(&mut node.ready, up.contains(&node.name)))).collect()
        });
        for (name, is_ready) in changed {
            let condition = json!({"type": "Ready", "status": if is_ready { "True" } else { "Unknown" }});
            self.plane.patch(&format!("/api/v1/nodes/{name}/status"), &json!({"status": {"conditions": [condition]}})).await;
        }
        settle().await;
        for plane in [&self.plane].into_iter().chain(self.clone.as_ref().map(|(clone, _)| clone)) {
            for name in self.up(plane) {
                let disk = self.disks.get_mut(&name).unwrap();
                if disk.serve(plane).await {
                    self.oracle.inspect(&name, &disk.folders());
                }
            }
        }
    }

    async fn run_pods(&mut self) {
        let (up, mut open) = (self.up(&self.plane), self.open());
        let first = self.dice.draw(open.len().max(1));
        open.rotate_left(first);
        for start in self.pods.advance(&self.plane, &up, &open).await {
            let marker = match super::copies::take_restored(&start.path) {
                Some(original) => self.oracle.started_on_copy(start.database, &start.node, &start.volume, original),
                None => self.oracle.started(start.database, &start.node, &start.volume, read_marker(&start.path)),
            };
            fs::write(start.path.join(MARKER_FILE), marker.to_string()).unwrap();
        }
        let Some(up) = self.clone.as_ref().map(|(clone, _)| self.up(clone)) else { return };
        let (clone, pods) = self.clone.as_mut().unwrap();
        for start in pods.advance(clone, &up, &up).await {
            let marker = self.oracle.started_in_clone(start.database, read_marker(&start.path));
            fs::write(start.path.join(MARKER_FILE), marker.to_string()).unwrap();
        }
    }
}

//! A seeded simulation of a driver's group with files on its machines.
//!
//! A seed draws what the user does (volumes, deletions, undos, sizes, rolls and their cancelling),
//! machines that are cut off or cannot be deleted, and lists that are stale, partial or wrong.
//! `hypervisor.rs` checks that no file and no running pod is taken unasked. Once the driver tells
//! the truth again, every kept file must be on an open node, and no spare machine may be left.

use std::collections::BTreeSet;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{Node, PersistentVolume};
use parking_lot::Mutex;
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::core::persistentvolume::trash;
use wheelhouse_kinds::fleet::node_group::{NodeGroupStatus, roll};
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::group_volumes::{self, HOLDS_VOLUMES};

use super::cloud::DAY;
use super::dice::Dice;
use super::hypervisor::{Folder, Hypervisor, Lie, Machine, Rack};
use crate::controller::Controller;
use crate::data;
use crate::testing::{MemoryCluster, MemoryRecords, group};
use crate::world::{BudgetSeen, Instance, Memory, NodeSeen, PodSeen};

const STEPS: usize = 40;
const MAX_SIZE: usize = 3;

pub(super) struct Lab {
    pub rack: Arc<Mutex<Rack>>,
    pub records: MemoryRecords,
    pub key: Key,
    pub cluster: MemoryCluster,
    controller: Controller,
    memory: Memory,
    size: usize,
    /// What a stale list shows.
    earlier: Vec<Instance>,
    volumes: usize,
    dice: Dice,
}

impl Lab {
    /// Two ready nodes. With an even seed, the driver can stop machines.
    pub async fn new(seed: u64) -> Self {
        let rack = Arc::new(Mutex::new(Rack { seed, now: 1_000_000, can_stop: seed.is_multiple_of(2), ..Rack::default() }));
        let (records, cluster) = (MemoryRecords::default(), MemoryCluster::default());
        let key = records.put(group("demo.pool", "u", json!({"clusterRef": "demo", "min": 0, "desired": 2, "max": 8, "joinDeadlineSeconds": 90})));
        let hypervisor = Arc::new(Hypervisor { rack: Arc::clone(&rack), cluster: cluster.clone() });
        let controller =
            Controller { records: Arc::new(records.clone()), clusters: Arc::new(cluster.clone()), provider: hypervisor.clone(), clock: hypervisor };
        let dice = Dice::new(seed);
        let mut lab = Self { rack, records, key, cluster, controller, memory: Memory::default(), size: 2, earlier: Vec::new(), volumes: 0, dice };
        lab.set_budget(true);
        lab.run(6).await;
        lab
    }

    pub fn status(&self) -> NodeGroupStatus {
        self.records.get(&self.key).unwrap().status.unwrap_or_default()
    }

    /// The ordinals of the machines that pass `keep`.
    pub fn ordinals(&self, keep: impl Fn(&Machine) -> bool) -> Vec<i64> {
        self.rack.lock().machines.values().filter(|machine| keep(machine)).map(|machine| machine.instance.ordinal).collect()
    }

    pub fn is_open(&self, machine: &Machine) -> bool {
        self.cluster.change(|state| state.nodes.get(&machine.instance.id).is_some_and(|node| node.ready && !node.unschedulable))
    }

    /// Changes one of the machines, if there is any.
    pub fn machine<T>(&self, index: usize, change: impl FnOnce(&mut Machine) -> T) -> Option<T> {
        let mut rack = self.rack.lock();
        let at = index.checked_rem(rack.machines.len())?;
        rack.machines.values_mut().nth(at).map(change)
    }

    pub fn add_volume(&mut self, index: usize, is_labelled: bool) {
        self.volumes += 1;
        self.rack.lock().now += 1;
        let folder = Folder { is_labelled, ..Folder::default() };
        self.machine(index, |machine| {
            if self.is_open(machine) && !machine.instance.stopped && !machine.is_cut_off {
                machine.folders.insert(format!("pvc-{}", self.volumes), folder);
            }
        });
    }

    /// Deletes a node's claims, or undoes that. Only a node that is up moves its folders.
    pub fn set_deleted(&self, index: usize, is_deleted: bool) {
        let erased_at = is_deleted.then_some(self.rack.lock().now + 7 * DAY);
        self.machine(index, |machine| {
            if !machine.instance.stopped && !machine.is_cut_off {
                machine.folders.values_mut().filter(|folder| !folder.is_labelled).for_each(|folder| folder.erased_at = erased_at);
            }
        });
    }

    /// The user gives up data only with a lower size that is below the machines that have some.
    pub fn scale(&mut self, size: usize) {
        let conditions = self.status().conditions;
        let mut rack = self.rack.lock();
        let shown = group_volumes::entries(&conditions, HOLDS_VOLUMES).map(|entry| entry.split(' ').next().unwrap());
        let real = rack.machines.values().filter(|machine| machine.instance.is_active() && !machine.folders.is_empty());
        let holders: BTreeSet<&str> = real.map(|machine| machine.instance.id.as_str()).chain(shown).collect();
        let excess = holders.len().saturating_sub(size);
        if size < self.size && excess > 0 {
            rack.allowance = excess;
            rack.machines.values_mut().flat_map(|machine| machine.folders.values_mut()).for_each(|folder| folder.is_given_up = true);
        } else if size > self.size {
            rack.allowance = rack.allowance.min(excess);
        }
        if size != self.size {
            self.records.resize(&self.key, size as i64);
        }
        self.size = size;
    }

    /// As an older tenant API, an operator or an autoscaler lowers the size. That gives up nothing.
    pub fn shrink_without_record(&mut self, size: usize) {
        self.size = size.min(self.size);
        self.records.edit(&self.key, |group| group.spec.desired = Some(self.size as i64));
    }

    pub fn roll(&self, starts: bool) {
        self.records.edit(&self.key, |group| {
            let value = if starts { roll::request(group) } else { String::new() };
            group.metadata.annotations.get_or_insert_default().insert(wheelhouse_kinds::fleet::annotations::ROLL.key.to_owned(), value);
        });
    }

    pub fn set_budget(&self, allows: bool) {
        let budget = BudgetSeen { namespace: "shop".into(), name: "web".into(), allowed: if allows { 1000 } else { 0 }, ..BudgetSeen::default() };
        self.cluster.change(|state| state.budgets = vec![budget]);
    }

    pub async fn run(&mut self, rounds: usize) {
        for _ in 0..rounds {
            self.tick();
            self.controller.round(&self.key, &mut self.memory).await;
        }
    }

    /// What the agents and the scheduler do in 30 s. Each open node runs one pod.
    fn tick(&self) {
        let mut rack = self.rack.lock();
        rack.now += 30;
        let now = rack.now;
        self.cluster.change(|state| {
            state.now = Timestamp::from_secs(now);
            state.nodes.values_mut().for_each(|node| node.ready = false);
            for (name, machine) in rack.machines.iter_mut().filter(|(_, machine)| !machine.instance.stopped && !machine.is_cut_off) {
                machine.folders.retain(|_, folder| folder.erased_at.is_none_or(|at| now < at));
                let node = state.nodes.entry(name.clone()).or_insert_with(|| NodeSeen { name: name.clone(), created: now, ..NodeSeen::default() });
                node.ready = true;
                if !node.unschedulable {
                    let budgets = ["web".to_owned()].into();
                    let pod = PodSeen { namespace: "shop".into(), name: name.clone(), node: name.clone(), budgets, ..PodSeen::default() };
                    state.pods.insert(name.clone(), pod);
                }
            }
            let nodes: Vec<Node> = rack.machines.values().filter(|machine| state.nodes.contains_key(&machine.instance.id)).map(node).collect();
            state.volumes = data::holdings(&nodes, &rack.machines.values().flat_map(volumes).collect::<Vec<_>>());
        });
    }

    async fn step(&mut self) {
        let number = self.dice.draw(60);
        let id = self.machine(number, |machine| machine.instance.id.clone());
        let has_other_writers = self.rack.lock().seed % 4 >= 2;
        match self.dice.draw(25) {
            0 if has_other_writers => self.shrink_without_record(number % (MAX_SIZE + 1)),
            0..=2 => self.scale(number % (MAX_SIZE + 1)),
            3..=6 => self.add_volume(number, number < 15),
            7 | 8 => self.set_deleted(number, true),
            9 => self.set_deleted(number, false),
            10 | 11 => self.roll(number < 40),
            12 => self.set_budget(number < 30),
            13 | 14 => _ = self.machine(number, |machine| machine.is_cut_off = !machine.is_cut_off),
            15 => self.rack.lock().stuck = id.filter(|_| number < 40),
            16 => self.memory = Memory::default(),
            17 => self.rack.lock().now += [700, DAY, 8 * DAY][number % 3],
            18 => self.earlier = self.rack.lock().truth(),
            19 => {
                self.machine(number, |machine| machine.is_cut_off = true);
                self.rack.lock().lie = id.map_or(Lie::None, Lie::Omits);
            }
            20 => {
                let lies = [Lie::Stale(self.earlier.clone()), Lie::Empty, Lie::Stopped, Lie::Incomplete];
                self.rack.lock().lie = lies.into_iter().nth(number % 4).unwrap();
            }
            21 => self.cluster.change(|state| (state.away, state.volumes_unlisted) = (number < 10, number >= 50)),
            _ => self.rack.lock().lie = Lie::None,
        }
        let rounds = self.dice.draw(6);
        self.run(rounds).await;
    }

    /// The driver tells the truth, all machines are back, and the user cancels any roll.
    pub async fn heal(&mut self) {
        self.roll(false);
        self.set_budget(true);
        self.cluster.change(|state| (state.away, state.volumes_unlisted) = (false, false));
        self.rack.lock().lie = Lie::None;
        self.rack.lock().machines.values_mut().for_each(|machine| machine.is_cut_off = false);
        // Longer than the wait after failed launches.
        for _ in 0..2 {
            self.rack.lock().now += 1800;
            self.run(8).await;
        }
    }
}

fn node(machine: &Machine) -> Node {
    let name = &machine.instance.node;
    let deleted: Vec<&str> = machine.folders.iter().filter(|(_, folder)| folder.erased_at.is_some()).map(|(name, _)| name.as_str()).collect();
    let metadata = json!({"name": name, "labels": {"disk": format!("of-{name}")}, "annotations": {trash::LIST_ANNOTATION: deleted.join(",")}});
    serde_json::from_value(json!({"metadata": metadata})).unwrap()
}

fn volumes(machine: &Machine) -> impl Iterator<Item = PersistentVolume> {
    machine.folders.iter().filter(|(_, folder)| folder.erased_at.is_none()).map(|(name, folder)| {
        let node = &machine.instance.node;
        let (key, value) = if folder.is_labelled { ("disk", format!("of-{node}")) } else { ("kubernetes.io/hostname", node.clone()) };
        let affinity = json!({"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]}});
        let spec = json!({"local": {"path": "/data"}, "claimRef": {"namespace": "shop", "name": name}, "nodeAffinity": affinity});
        let metadata = json!({"name": name});
        serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
    })
}

#[tokio::test]
async fn no_file_is_gone_unless_the_user_named_it_whatever_the_driver_says() {
    // In 4476 the size rises while the volumes are unknown. In 5141 a machine is deleted just before the cluster stops answering.
    for seed in wheelhouse_test_support::seeds(0..100).chain([4476, 5141]) {
        let mut lab = Lab::new(seed).await;
        for _ in 0..STEPS {
            lab.step().await;
        }
        lab.heal().await;
        let (status, rack) = (lab.status(), lab.rack.lock());
        let is_leaving = |id: &String| status.instances.iter().any(|known| known.id == *id && known.state == "Terminating");
        let stuck = rack.stuck.as_ref().filter(|id| is_leaving(id));
        let active: Vec<_> = rack.machines.values().filter(|machine| machine.instance.is_active() && Some(&machine.instance.id) != stuck).collect();
        let holders = active.iter().filter(|machine| !machine.folders.is_empty()).count();
        assert!(active.iter().all(|machine| lab.is_open(machine)), "seed {seed}: a node is not open: {rack:#?}\n{status:#?}");
        assert_eq!(active.len(), lab.size.max(holders), "seed {seed}: {rack:#?}\n{status:#?}");
    }
}

//! Groups under random trouble: machines that fail to start or to join, answers that get lost, pods that come and go, controllers that die between any
//! two actions, a provider that shows new machines late. Whatever happens, no ordinal ever has two machines, a group never has more than `max`,
//! budgets are never overrun, and once the trouble ends the group comes to what its spec says.

use std::collections::{BTreeMap, BTreeSet};

use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{FINALIZER, Launch, NodeGroupKind, Template};
use wheelhouse_kinds::kind::TypedKind;
use wheelhouse_kinds::time::api_time;

use super::plan;
use crate::action::Action;
use crate::world::{BudgetSeen, ClusterSeen, Instance, Memory, NodeSeen, Notice, Outcome, Phase, PodSeen, World};

/// xorshift: a seed is a whole history.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: u64) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0 % sides
    }

    fn one_in(&mut self, sides: u64) -> bool {
        self.roll(sides) == 0
    }
}

/// The provider, the tenant's cluster and the system's, as far as a controller can touch them.
struct Sim {
    dice: Dice,
    now: i64,
    /// Whether things go wrong.
    trouble: bool,
    group: Option<NodeGroup>,
    memory: Memory,
    /// Each with the second from which the provider shows it.
    instances: BTreeMap<String, (Instance, i64)>,
    /// What a client token made.
    tokens: BTreeMap<(i64, i64), String>,
    nodes: BTreeMap<String, NodeSeen>,
    pods: BTreeMap<String, PodSeen>,
    templates: i64,
    launched: BTreeSet<i64>,
}

/// The controller died, or the round failed.
struct Cut;

const BUDGET_MIN: i32 = 2;
const PODS: usize = 4;

impl Sim {
    fn new(seed: u64) -> Self {
        let object = serde_json::json!({
            "metadata": {"name": "demo.workers", "namespace": "tenant-t", "generation": 1},
            "spec": {"clusterRef": "demo", "instanceTypes": ["a.b", "c.d"], "desired": 3, "max": 4, "joinDeadlineSeconds": 120}
        });
        let mut group: NodeGroup = serde_json::from_value(object).unwrap();
        NodeGroupKind::default(&mut group);
        Self {
            dice: Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1),
            now: 1_000,
            trouble: true,
            group: Some(group),
            memory: Memory::default(),
            instances: BTreeMap::new(),
            tokens: BTreeMap::new(),
            nodes: BTreeMap::new(),
            pods: BTreeMap::new(),
            templates: 0,
            launched: BTreeSet::new(),
        }
    }

    fn bad(&mut self, sides: u64) -> bool {
        self.trouble && self.dice.one_in(sides)
    }

    fn budget(&self) -> BudgetSeen {
        let healthy = self.pods.values().filter(|pod| !pod.ending && self.nodes.get(&pod.node).is_some_and(|node| node.ready)).count();
        let healthy = i32::try_from(healthy).unwrap();
        BudgetSeen { namespace: "default".into(), name: "web".into(), allowed: (healthy - BUDGET_MIN).max(0), healthy, desired: BUDGET_MIN }
    }

    /// One look and what follows from it.
    fn round(&mut self) {
        let Some(group) = self.group.clone() else { return };
        let visible: Vec<Instance> = self.instances.values().filter(|(_, from)| *from <= self.now).map(|(instance, _)| instance.clone()).collect();
        let provider_answers = !self.bad(12);
        let cluster = if self.bad(12) {
            ClusterSeen::Unreachable("timed out".into())
        } else {
            let pods = self.pods.values().cloned().collect();
            ClusterSeen::of(self.nodes.values().cloned().collect(), pods, vec![self.budget()], Some(BTreeMap::new()))
        };
        let world = World {
            group: &group,
            cluster: &cluster,
            is_closing: false,
            instances: provider_answers.then_some(visible.as_slice()),
            places: 2,
            has_console: true,
            now: Timestamp::from_secs(self.now),
        };
        let plan = plan(&world, &mut self.memory);
        for action in plan.actions {
            if self.bad(10) || self.carry_out(action).is_err() {
                // A controller that dies remembers nothing.
                if self.bad(2) {
                    self.memory = Memory::default();
                }
                return;
            }
            self.check();
        }
    }

    fn carry_out(&mut self, action: Action) -> Result<(), Cut> {
        let now = self.now;
        match action {
            Action::Hold => self.change(|group| group.metadata.finalizers = Some(vec![FINALIZER.into()])),
            Action::Release => {
                assert!(self.instances.values().all(|(i, from)| i.phase == Phase::Gone || *from > now), "released with machines");
                self.group = None;
            }
            Action::WriteStatus(status) => self.change(|group| group.status = Some(*status)),
            Action::Prepare { fingerprint } => {
                self.templates += 1;
                let (id, expires) = (self.templates.to_string(), Some(api_time(Timestamp::from_secs(now + 600))));
                self.memory.template = Some(Template { id, fingerprint, token: "abcdef".into(), expires });
            }
            Action::Launch(launch) => return self.launch(&launch),
            Action::Cordon { node, reason, since } => {
                if let Some(node) = self.nodes.get_mut(&node) {
                    node.unschedulable = true;
                    node.drain.get_or_insert((since.as_secs(), reason));
                }
            }
            Action::Uncordon { node } => {
                self.nodes.entry(node).and_modify(|node| (node.unschedulable, node.drain) = (false, None));
            }
            Action::Evict { name, .. } => {
                if self.budget().allowed <= 0 {
                    return Err(Cut);
                }
                self.pods.get_mut(&name).ok_or(Cut)?.ending = true;
            }
            Action::ReadConsole { instance } => {
                self.memory.consoles.insert(instance, "boot failed".into());
            }
            Action::Terminate { instance, .. } => {
                let instance = instance.id();
                let (machine, _) = self.instances.get_mut(instance).ok_or(Cut)?;
                let limited = machine.notice.is_some() || self.group.as_ref().is_some_and(NodeGroup::is_deleting);
                assert!(limited || !self.pods.values().any(|pod| pod.node == machine.node), "{instance} ended under its pods");
                machine.phase = Phase::Ending;
            }
            Action::DeleteNode { node } => {
                self.nodes.remove(&node);
            }
            Action::CleanUp => {}
            other => panic!("nothing in this simulation calls for {other}"),
        }
        Ok(())
    }

    fn launch(&mut self, launch: &Launch) -> Result<(), Cut> {
        let token = (launch.ordinal, launch.attempt);
        let id = match self.tokens.get(&token).cloned() {
            Some(id) => id,
            None if self.bad(6) => {
                self.memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Crowded("full".into())));
                return Ok(());
            }
            None if self.bad(15) => {
                self.memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Refused("no".into())));
                return Ok(());
            }
            None => {
                assert!(self.launched.insert(launch.ordinal), "two machines for ordinal {}", launch.ordinal);
                let id = format!("i-{}", launch.ordinal);
                let instance = Instance {
                    id: id.clone(),
                    ordinal: launch.ordinal,
                    fingerprint: launch.fingerprint.clone(),
                    node: id.clone(),
                    launched: self.now,
                    ..Instance::default()
                };
                let late = if self.trouble { self.dice.roll(40) as i64 } else { 0 };
                self.instances.insert(id.clone(), (instance, self.now + late));
                self.tokens.insert(token, id.clone());
                id
            }
        };
        // The machine is there and the answer is lost.
        if self.bad(5) {
            return Err(Cut);
        }
        self.memory.launches.insert(launch.ordinal, (launch.attempt, Outcome::Started(id)));
        Ok(())
    }

    fn change(&mut self, change: impl FnOnce(&mut NodeGroup)) {
        if let Some(group) = &mut self.group {
            change(group);
        }
    }

    /// What happens by itself.
    fn time_passes(&mut self) {
        self.now += 5 + self.dice.roll(10) as i64;
        let ids: Vec<String> = self.instances.keys().cloned().collect();
        for id in ids {
            let (join_fails, taken, noticed) = (self.bad(4), self.bad(300), self.bad(300));
            let now = self.now;
            let (instance, _) = self.instances.get_mut(&id).unwrap();
            match instance.phase {
                Phase::Pending => instance.phase = Phase::Running,
                Phase::Running if taken => instance.phase = Phase::Ending,
                Phase::Running if noticed => instance.notice = Some(Notice { what: "spot interruption".into(), at: now + 120, survives: false }),
                Phase::Running if !self.nodes.contains_key(&id) && !join_fails && instance.launched + 20 < now && instance.launched + 100 > now => {
                    self.nodes.insert(id.clone(), NodeSeen { name: id.clone(), ready: true, created: now, ..NodeSeen::default() });
                }
                Phase::Ending => {
                    instance.phase = Phase::Gone;
                    self.nodes.entry(id.clone()).and_modify(|node| node.ready = false);
                    self.pods.retain(|_, pod| pod.node != id);
                }
                _ => {}
            }
        }
        self.pods.retain(|_, pod| !pod.ending);
        let free: Vec<String> = self.nodes.values().filter(|node| node.ready && !node.unschedulable).map(|node| node.name.clone()).collect();
        for n in 0..PODS {
            let name = format!("p{n}");
            if !free.is_empty() && !self.pods.contains_key(&name) {
                let node = free[self.dice.roll(free.len() as u64) as usize].clone();
                let pod = PodSeen {
                    namespace: "default".into(),
                    name: name.clone(),
                    node,
                    ending: false,
                    unhealthy: false,
                    budgets: ["web".to_owned()].into(),
                };
                self.pods.insert(name, pod);
            }
        }
    }

    fn check(&self) {
        let there = self.instances.values().filter(|(i, _)| matches!(i.phase, Phase::Pending | Phase::Running)).count();
        let most = self.group.as_ref().map_or(0, |group| group.spec.ceiling());
        // A lowered ceiling is come to by and by.
        assert!(i64::try_from(there).unwrap() <= most.max(4), "{there} machines and at most {most}");
    }

    fn run(&mut self, rounds: usize) {
        for _ in 0..rounds {
            self.round();
            self.time_passes();
        }
    }

    fn edit(&mut self, edit: impl FnOnce(&mut NodeGroup)) {
        self.change(|group| {
            edit(group);
            group.metadata.generation = group.metadata.generation.map(|g| g + 1);
        });
    }

    fn settles(&mut self, what: &str) {
        self.trouble = false;
        self.run(700);
        let group = self.group.as_ref().expect("the group is there");
        let status = group.status.clone().unwrap_or_default();
        let there: Vec<_> = self.instances.values().filter(|(i, _)| i.phase != Phase::Gone).map(|(i, _)| i).collect();
        assert_eq!(i64::try_from(there.len()).unwrap(), group.spec.wanted(), "{what}: {status:?}");
        assert!(there.iter().all(|i| i.fingerprint == group.spec.fingerprint()), "{what}: {there:?}");
        assert_eq!(wheelhouse_kinds::fleet::node_group::state(group), "Ready", "{what}: {status:?}");
        self.trouble = true;
    }
}

#[test]
fn a_group_comes_to_its_spec_whatever_happens_on_the_way() {
    for seed in 1..=100 {
        let mut sim = Sim::new(seed);
        sim.run(120);
        sim.settles("created");
        sim.edit(|group| group.spec.desired = Some(1));
        sim.run(60);
        sim.settles("scaled down");
        sim.edit(|group| {
            group.spec.desired = Some(4);
            group.spec.image = "ami-2".into();
        });
        sim.run(120);
        sim.settles("scaled up and changed");
        sim.edit(|group| group.metadata.deletion_timestamp = Some(api_time(Timestamp::from_secs(1))));
        sim.run(60);
        sim.trouble = false;
        sim.run(400);
        assert!(sim.group.is_none(), "seed {seed}: deleted");
        assert!(sim.instances.values().all(|(i, _)| i.phase == Phase::Gone), "seed {seed}: a machine is left");
    }
}

//! A seeded simulation of the controller, with its planner, sweep and gate. The invariant: no
//! claimed data is gone unless the user asked. `cloud.rs` checks it at each request.
//!
//! A seed draws what the user, the machines and the cluster do, while a second service sweeps the
//! same account. In the end, every volume that the user kept must be on a ready node again.

mod cloud;
mod consent;
mod dice;
mod hypervisor;
mod joined;
mod lies;
mod scenarios;

use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::json;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::annotations::DISCARD_INSTANCES;
use wheelhouse_kinds::fleet::node_group::roll;
use wheelhouse_kinds::view::Key;
use wheelhouse_tenant_types::group_volumes;

use crate::controller::{Controller, Strays};
use crate::testing::{MemoryCluster, MemoryRecords, group};
use crate::world::{BudgetSeen, Memory, NodeSeen, Notice, PodSeen};
use cloud::{Account, Cloud, DAY, Machine, OWNER};
use dice::Dice;

const STEPS: usize = 40;
const MAX_SIZE: usize = 4;

struct Site {
    account: Arc<Mutex<Account>>,
    records: MemoryRecords,
    cluster: MemoryCluster,
    key: Key,
    /// The group's service, and another.
    services: [(Controller, Strays); 2],
    memory: Memory,
    dice: Dice,
}

impl Site {
    /// Two ready nodes. `i-1` holds a volume.
    async fn new(seed: u64) -> Self {
        let account = Arc::new(Mutex::new(Account { seed, now: 1_000_000, size: 2, ..Account::default() }));
        let records = MemoryRecords::default();
        let cluster = MemoryCluster::default();
        let timeout = seed % 2 * 120;
        let spec = json!({"clusterRef": "demo", "min": 0, "desired": 2, "max": MAX_SIZE, "joinDeadlineSeconds": 90, "drainTimeoutSeconds": timeout});
        let key = records.put(group("demo.pool", "u", spec));
        let services = [(OWNER, records.clone()), (OWNER + 1, MemoryRecords::default())].map(|(identity, records)| {
            let cloud = Arc::new(Cloud { account: Arc::clone(&account), identity });
            (Controller { records: Arc::new(records), clusters: Arc::new(cluster.clone()), provider: cloud.clone(), clock: cloud }, Strays::new())
        });
        let mut site = Self { account, records, cluster, key, services, memory: Memory::default(), dice: Dice::new(seed) };
        site.run(6).await;
        site.machine(0, |machine| machine.has_data = true);
        site.run(1).await;
        site
    }

    /// Changes one of the machines that exist, if any does.
    fn machine(&self, index: usize, change: impl FnOnce(&mut Machine)) {
        let mut account = self.account.lock();
        let mut all: Vec<_> = account.machines.iter_mut().filter(|machine| machine.instance.exists()).collect();
        if let Some(at) = index.checked_rem(all.len()) {
            change(all.swap_remove(at));
        }
    }

    fn scale(&self, size: usize) {
        let launches = self.records.get(&self.key).and_then(|group| group.status).map_or(0, |status| status.launches.len());
        let mut account = self.account.lock();
        account.has_shrunk = size < launches + account.machines.iter().filter(|machine| machine.instance.is_active()).count();
        account.size = size;
        self.records.resize(&self.key, size as i64);
    }

    fn set_budget(&self, allowed: i32) {
        let budget = BudgetSeen { namespace: "default".into(), name: "db".into(), allowed, ..BudgetSeen::default() };
        self.cluster.change(|state| state.budgets = vec![budget]);
    }

    async fn run(&mut self, rounds: usize) {
        for _ in 0..rounds {
            self.tick();
            let before = self.repaired();
            self.services[0].0.round(&self.key, &mut self.memory).await;
            let now = self.account.lock().now;
            let after = self.repaired();
            let is_repaired = |machine: &Machine| !before.contains(&machine.instance.id) && after.contains(&machine.instance.id);
            self.check("no repair during an agent's trial", |machine| machine.upgrading_until <= Some(now) || !is_repaired(machine));
        }
    }

    /// The machines that are being terminated because their nodes are not ready.
    fn repaired(&self) -> Vec<String> {
        let instances = self.records.get(&self.key).and_then(|group| group.status).unwrap_or_default().instances;
        instances.into_iter().filter(|instance| instance.reason == "NotReady").map(|instance| instance.id).collect()
    }

    async fn wait(&mut self, seconds: i64) {
        self.account.lock().now += seconds;
        for (controller, strays) in &mut self.services {
            let swept = controller.sweep(strays).await;
            assert!(swept.is_ok() || self.account.lock().is_failing);
        }
    }

    /// What the cloud, the agents and the scheduler do in 30 s.
    fn tick(&self) {
        let mut account = self.account.lock();
        account.now += 30;
        let now = account.now;
        self.cluster.change(|state| {
            state.now = Timestamp::from_secs(now);
            state.claims.clear();
            for machine in &mut account.machines {
                let instance = &mut machine.instance;
                let name = instance.node.clone();
                instance.stopped |= instance.notice.take_if(|notice| notice.at <= now).is_some();
                let has_credential = now < machine.certificate_expires.max(machine.token_expires);
                let is_up = instance.exists() && !instance.stopped && !machine.is_broken && has_credential && !state.suspended;
                if is_up {
                    machine.certificate_expires = now + 36 * DAY;
                    let new = || NodeSeen { name: name.clone(), created: now, uninitialized: true, ..NodeSeen::default() };
                    state.nodes.entry(name.clone()).or_insert_with(new).heartbeat = Some(now);
                }
                if let Some(node) = state.nodes.get_mut(&name) {
                    node.upgrading_until = machine.upgrading_until;
                    node.ready = is_up && !node.uninitialized && machine.upgrading_until.is_none_or(|until| until <= now);
                } else {
                    // An upgrade is requested on the Node.
                    machine.upgrading_until = None;
                }
                if !machine.has_data {
                    state.pods.remove(&name);
                    continue;
                }
                state.claims.insert(name.clone(), vec![format!("default/data-{name}")]);
                if state.nodes.get(&name).is_some_and(|node| node.ready && !node.unschedulable) {
                    let budgets = ["db".to_owned()].into();
                    let pod = PodSeen { namespace: "default".into(), name: name.clone(), node: name.clone(), budgets, ..PodSeen::default() };
                    state.pods.insert(name, pod);
                }
            }
        });
    }

    async fn step(&mut self) {
        let number = self.dice.draw(60);
        let now = self.account.lock().now;
        let is_rare = number < 15;
        match self.dice.draw(24) {
            0..=3 => self.scale(number % (MAX_SIZE + 1)),
            4..=6 => self.machine(number, |machine| {
                let takes_pods = |node: &NodeSeen| node.ready && !node.unschedulable;
                let is_open = self.cluster.change(|state| !state.suspended && state.nodes.get(&machine.instance.node).is_some_and(takes_pods));
                machine.has_data |= is_open && machine.instance.is_active();
            }),
            7 => self.machine(number, |machine| machine.has_data = false),
            8 => self.records.edit(&self.key, |group| group.spec.image = format!("ami-{}", number % 2)),
            9 => self.machine(number, |machine| machine.is_broken = !machine.is_broken),
            10 => self.machine(number, |machine| machine.instance.stopped = true),
            11 => self
                .machine(number, |machine| machine.instance.notice = Some(Notice { what: "instance-stop".into(), at: now + 200, survives: false })),
            12 => self.set_budget(if number < 30 { 0 } else { 100 }),
            13 => self.cluster.change(|state| state.suspended = is_rare),
            14 => self.cluster.change(|state| state.away = is_rare),
            15 => self.cluster.change(|state| state.volumes_unlisted = is_rare),
            16 => self.account.lock().is_failing = is_rare,
            17 => self.memory = Memory::default(),
            18 => self.wait([700, 700, DAY, 4 * DAY][number % 4]).await,
            19 | 20 => self.roll(!is_rare),
            21 => self.account.lock().fails_next_creation = true,
            22 => self.machine(number, |machine| machine.upgrading_until = Some(now + 150)),
            _ if is_rare => self.lose_group().await,
            _ => self.discard(number),
        }
        let rounds = self.dice.draw(5);
        self.run(rounds).await;
    }

    /// Starts or cancels a roll.
    fn roll(&self, starts: bool) {
        self.records.edit(&self.key, |group| {
            let value = if starts { roll::request(group) } else { String::new() };
            group.metadata.annotations.get_or_insert_default().insert(wheelhouse_kinds::fleet::annotations::ROLL.key.to_owned(), value);
        });
    }

    fn discard(&self, index: usize) {
        self.machine(index, |machine| {
            let Some(until) = machine.instance.retained_until else { return };
            machine.erasable_at = Some(0);
            let annotation = (DISCARD_INSTANCES.key.to_owned(), group_volumes::retention(&machine.instance.id, until));
            self.records.edit(&self.key, |group| group.metadata.annotations.get_or_insert_default().extend([annotation]));
        });
    }

    /// The group is missing for a day, as after a recovery, and is then restored.
    async fn lose_group(&mut self) {
        let group = self.records.get(&self.key).unwrap();
        self.records.remove(&self.key);
        self.wait(0).await;
        self.wait(DAY).await;
        self.records.put(group);
    }

    async fn heal(&mut self) {
        self.set_budget(100);
        self.cluster.change(|state| (state.suspended, state.away, state.volumes_unlisted) = (false, false, false));
        self.account.lock().is_failing = false;
        self.account.lock().machines.iter_mut().for_each(|machine| machine.is_broken = false);
        self.run(12).await;
    }

    fn is_ready(&self, node: &str) -> bool {
        self.cluster.change(|state| state.nodes.get(node).is_some_and(|node| node.ready))
    }

    fn check(&self, expectation: &str, holds: impl Fn(&Machine) -> bool) {
        let account = self.account.lock();
        assert!(account.machines.iter().all(holds), "seed {}: expected {expectation}: {account:#?}\n{:?}", account.seed, self.records.get(&self.key));
    }
}

#[tokio::test]
async fn no_claimed_data_is_gone_unless_the_user_asked() {
    for seed in wheelhouse_test_support::seeds(0..100) {
        let mut site = Site::new(seed).await;
        for _ in 0..STEPS {
            site.step().await;
        }
        site.heal().await;
        // Every certificate expires, in a suspension or while the service is off.
        site.cluster.change(|state| state.suspended = seed % 4 < 2);
        site.run(1).await;
        site.wait(400 * DAY).await;
        site.heal().await;
        site.check("volumes on ready nodes", |machine| !machine.has_data || !machine.instance.is_active() || site.is_ready(&machine.instance.node));

        site.scale(0);
        site.cluster.change(|state| (state.gone, state.suspended) = (seed % 8 < 4, seed % 8 >= 6));
        site.records.delete(&site.key);
        site.run(8).await;
        assert_eq!(site.records.get(&site.key), None, "seed {seed}: retained machines must not hold up a deletion");
        site.check("no running machine", |machine| !machine.instance.exists() || machine.instance.stopped);
        for seconds in [0, 6 * DAY, DAY, 3600] {
            site.wait(seconds).await;
        }
        site.check("no machine after 7 days", |machine| !machine.instance.exists());
    }
}

//! Joins a cluster, its group and its machines, and lets time pass.

use std::collections::BTreeSet;
use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use wheelhouse_meta::object::Object;

use super::super::super::dice::Dice;
use super::super::control_plane::settle;
use super::group::Group;
use super::machine::{Defect, Machine};
use super::oracle::{Invariant, Oracle, Row};
use super::plane::{Host, Plane};
use super::restic;
use super::user::User;

const TICK: Duration = Duration::from_secs(10);

pub struct Site {
    pub dice: Dice,
    pub oracle: Oracle,
    pub user: User,
    pub host: Host,
    pub plane: Plane,
    pub group: Group,
    /// Whether new machines may lack restic or room.
    pub has_defects: bool,
    /// The volumes with the policy Retain whose machines the user has not removed.
    pub retained: BTreeSet<String>,
    can_stop: bool,
    groups: usize,
    last_status: String,
}

impl Site {
    /// With an even seed, the provider can stop machines.
    pub async fn new(seed: u64) -> Self {
        let (mut dice, mut host, can_stop) = (Dice::new(seed), Host::new(), seed.is_multiple_of(2));
        let (user, plane) = (User::new(&mut dice), host.create(None).await);
        plane.send(Method::POST, "/api/v1/namespaces", &json!({"metadata": {"name": "kube-system"}})).await;
        let (oracle, group) = (Oracle::new(host.clock.clone()), Group::new(0, 1 + dice.draw(2), can_stop, &plane.client, &host.clock));
        let (retained, last_status) = Default::default();
        Self { dice, oracle, user, host, plane, group, has_defects: false, retained, can_stop, groups: 1, last_status }
    }

    /// The user continues in another cluster, with a new group.
    pub fn move_to(&mut self, plane: Plane, size: usize) {
        self.group = Group::new(self.groups, size, self.can_stop, &plane.client, &self.host.clock);
        self.retained.clear();
        self.groups += 1;
        self.plane = plane;
    }

    pub async fn run(&mut self, ticks: usize) {
        for _ in 0..ticks {
            tokio::time::sleep(TICK).await;
            self.group.reconcile().await;
            self.follow_provider();
            for instance in self.group.instances() {
                self.group.machines.get_mut(&instance.id).unwrap().run(&self.plane, !instance.stopped, &mut self.oracle).await;
                settle().await;
            }
            self.collect_pods().await;
            self.check_rows();
        }
    }

    /// Runs until `is_done`, for at most `ticks`, and returns it.
    pub async fn run_until(&mut self, ticks: usize, is_done: impl Fn(&Self) -> bool) -> bool {
        for _ in 0..ticks {
            if is_done(self) {
                return true;
            }
            self.run(1).await;
        }
        is_done(self)
    }

    pub async fn wait(&mut self, seconds: i64) {
        self.oracle.tell(&format!("{} minutes pass", seconds / 60));
        tokio::time::advance(Duration::from_secs(seconds.unsigned_abs())).await;
        for instance in self.group.instances().iter().filter(|instance| !instance.stopped) {
            self.group.machines.get_mut(&instance.id).into_iter().for_each(|machine| machine.run_for(seconds));
        }
        settle().await;
    }

    /// What the database's pod reads, if it runs and is not being deleted.
    pub fn read(&self, database: &str) -> Option<Row> {
        let pod = self.pod(database).filter(|pod| !pod.is_being_deleted())?;
        self.group.machines.values().find_map(|machine| machine.read_by(pod.uid()))
    }

    pub fn pod(&self, database: &str) -> Option<Value> {
        self.plane.get(&format!("core/pods/{database}/db-0"))
    }

    pub fn claim(&self, database: &str) -> Option<Value> {
        self.plane.get(&format!("core/persistentvolumeclaims/{database}/data-db-0"))
    }

    /// The machine of the group that has `row` in a live or a deleted volume.
    pub fn machine_with(&self, row: Row) -> Option<&Machine> {
        self.group.machines.values().find(|machine| machine.volumes().iter().any(|(_, newest)| *newest == row))
    }

    /// Creates and erases the disks.
    pub fn follow_provider(&mut self) {
        let instances = self.group.instances();
        let erased: Vec<_> = self.group.machines.extract_if(.., |name, _| instances.iter().all(|instance| instance.id != *name)).collect();
        for (name, machine) in erased {
            self.oracle.tell(&format!("the group erases {name}"));
            let kept = machine.volumes().into_iter().find(|(volume, _)| self.retained.contains(volume));
            self.oracle.check(Invariant::RetainedFilesStay, kept.is_none(), || format!("{name} had the row {}", kept.unwrap().1));
        }
        for instance in instances {
            if !self.group.machines.contains_key(&instance.id) {
                let defect = [Defect::NoRestic, Defect::SmallDisk].get(self.dice.draw(8)).copied().filter(|_| self.has_defects);
                self.oracle.tell(&format!("{} starts, with the defect {defect:?}", instance.id));
                self.group.machines.insert(instance.id.clone(), Machine::new(&instance.id, &self.plane, defect));
            }
        }
        let status = self.group.object().status.unwrap_or_default();
        let machines = status.instances.iter().map(|known| format!("{} {}", known.id, known.state));
        let line = machines.chain(status.blocked_by.iter().map(|blocker| blocker.message.clone())).collect::<Vec<_>>().join(", ");
        if std::mem::replace(&mut self.last_status, line.clone()) != line {
            self.oracle.tell(&format!("    status: {line}"));
        }
    }

    /// As the garbage collector of pods does.
    async fn collect_pods(&self) {
        for pod in self.plane.list("core/pods") {
            if pod["spec"]["nodeName"].as_str().is_some_and(|node| self.plane.get(&format!("core/nodes/{node}")).is_none()) {
                let path = format!("/api/v1/namespaces/{}/pods/{}", pod.namespace(), pod.name());
                self.plane.send(Method::DELETE, &path, &json!({"gracePeriodSeconds": 0})).await;
            }
        }
    }

    fn check_rows(&mut self) {
        for database in self.user.databases {
            let is_claimed = self.claim(database).is_some_and(|claim| !claim.is_being_deleted());
            let Some(row) = self.oracle.settled(database).filter(|_| is_claimed && !self.oracle.promise(database).needs_person) else { continue };
            let exists = self.machine_with(row).is_some() || restic::is_in(&self.host.bucket, row);
            self.oracle.check(Invariant::NoRowIsLost, exists, || format!("row {row} of {database} is nowhere"));
        }
    }
}

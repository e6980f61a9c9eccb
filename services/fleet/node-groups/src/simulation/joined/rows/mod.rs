//! A second story, about volumes that have copies. Its invariant: after any exit code 0, a pod reads the rows that its user was promised.
//!
//! ```text
//! user ─▶ scale-down, deletion, expiry ─▶ group's controller ─▶ leader: copies, last copies, expiry ─▶ bucket, which loses files
//!   └───▶ undo, restore, undelete, clone ─▶ API server, scheduler, provisioner ◀─▶ agent on a directory ◀─ rows
//! ```
//!
//! All settings have their defaults, unless a step lowers the quota. The user, the provider, the kubelet, restic and the fleet's part in a deletion
//! are stand-ins. The API server draws its own uids, and the scheduler its own ties, so a seed's story can differ in its details.

#[path = "../../../../../../store/archive/tests/simulation/bucket.rs"]
mod bucket;
mod group;
mod machine;
mod oracle;
mod plane;
mod restic;
mod restores;
mod site;
mod user;

use std::collections::BTreeMap;

use wheelhouse_maintenance::volume_copies::standing::standings;

use super::super::cloud::DAY;
use crate::world::Memory;
use machine::Defect;
use oracle::{Invariant, Oracle};
use restores::Kind;
use site::Site;

const STEPS: usize = 10;
/// Ticks in which a healthy cluster must reach a state.
const PATIENCE: usize = 20;
/// The failing seeds of each invariant that print their story.
const MAX_STORIES: usize = 3;

impl Site {
    async fn begin(&mut self) {
        self.set_class(true).await;
        for database in self.user.databases {
            self.deploy(database).await;
        }
        let is_copied = |site: &Self| site.user.databases.iter().all(|database| site.read(database).is_some()) && !site.oracle.copied.is_empty();
        let has_copy = self.run_until(PATIENCE, is_copied).await;
        self.oracle.check(Invariant::VolumeIsCopied, has_copy, || "no database runs and has a copy".into());
        if self.dice.draw(3) > 0 {
            self.wait(3600).await;
            self.run(2).await;
        }
        self.has_defects = true;
        let moment = self.moment();
        self.user.moments.push(moment);
    }

    /// One drawn event, and up to five ticks.
    async fn step(&mut self) {
        let (database, number) = (self.user.databases[self.dice.draw(self.user.databases.len())], self.dice.draw(60));
        match self.dice.draw(40) {
            0..=3 => self.delete(database, number < 30).await,
            4..=10 => self.regret(database, [Kind::Undo, Kind::Undo, Kind::Namespace, Kind::Cluster, Kind::Cluster, Kind::Files][number % 6]).await,
            11..=13 => {
                let now = self.moment();
                self.restore(Kind::Files, database, &now).await;
            }
            14..=16 => self.resize(number % 3).await,
            17..=19 => self.night(number % 3).await,
            20..=22 => self.delete_and_undelete(number < 25).await,
            23..=25 => {
                if number < 30 {
                    self.clone_cluster(0).await;
                }
                self.clone_cluster(1 + number % 2).await;
            }
            // No sum of these is seven days, where the trash's real milliseconds would decide.
            26..=28 => self.wait([3600, 3600, 8 * DAY][number % 3]).await,
            29 | 30 => self.lose_file(number < 30),
            31 => {
                self.oracle.tell("the quota has room for one volume, or for none");
                self.plane.set_quota(Some(["4000", "1000"][number % 2]));
            }
            32 => self.kill(database),
            33 | 34 => {
                self.retain(database).await;
                if number < 30 {
                    self.delete(database, true).await;
                    self.run(3).await;
                    self.retain(database).await;
                }
                self.roll(true);
            }
            35 => self.set_class(false).await,
            36 => {
                self.oracle.tell("the cluster elects a leader, and the group's controller restarts");
                self.plane.elect().await;
                self.group.memory = Memory::default();
            }
            37 => {
                let defect = [Defect::NoRestic, Defect::SmallDisk][number % 2];
                if let Some(machine) = self.group.machines.values_mut().nth(number / 30) {
                    self.oracle.tell(&format!("{} gets the defect {defect:?}", machine.name));
                    machine.set_defect(Some(defect));
                }
            }
            38 => self.deploy(database).await,
            _ => self.mend().await,
        }
        let ticks = self.dice.draw(6);
        self.run(ticks).await;
        if number.is_multiple_of(4) {
            let moment = self.moment();
            self.user.moments.push(moment);
        }
    }

    /// The group shrinks to nothing, and then grows to `size`.
    async fn night(&mut self, size: usize) {
        self.resize(0).await;
        self.run_until(10, |site| site.group.instances().iter().all(|instance| !instance.is_active())).await;
        let moment = self.moment();
        self.user.moments.push(moment);
        self.resize(size).await;
        self.run(4).await;
    }

    /// Returns to a moment, mostly the last one.
    async fn regret(&mut self, database: &'static str, kind: Kind) {
        let Some(last) = self.user.moments.len().checked_sub(1) else { return };
        let index = if self.dice.draw(3) == 0 { self.dice.draw(last + 1) } else { last };
        self.restore(kind, database, &self.user.moments[index].clone()).await;
    }

    /// Once all faults are over and the group has machines, each database runs again by itself.
    async fn finish(&mut self) {
        self.has_defects = false;
        self.mend().await;
        self.roll(false);
        self.resize(3).await;
        self.wait(600).await;
        let is_back = |site: &Self, database: &&str| site.read(database).is_some() || site.oracle.promises[*database].needs_person;
        for _ in 0..PATIENCE {
            for database in self.user.databases {
                self.deploy(database).await;
            }
            self.run(1).await;
            if self.user.databases.iter().all(|database| is_back(self, database)) {
                return;
            }
        }
        let mut found: Vec<String> = standings(&self.plane.state(), "", self.host.clock.now()).iter().map(|claim| format!("{claim:?}")).collect();
        found.extend(self.plane.list("core/pods").iter().map(|pod| pod["status"]["conditions"][0]["message"].to_string()));
        self.oracle.check(Invariant::DatabaseReturns, false, || found.join("\n"));
    }
}

/// Each seed has its own runtime, whose paused clock advances whenever all tasks wait.
fn simulate(seed: u64) -> Oracle {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap().block_on(Box::pin(async {
        let mut site = Site::new(seed).await;
        site.begin().await;
        for _ in 0..STEPS {
            Box::pin(site.step()).await;
        }
        site.finish().await;
        site.oracle
    }))
}

#[test]
fn after_exit_code_0_a_pod_reads_the_rows_that_its_user_was_promised() {
    let mut failures: BTreeMap<Invariant, Vec<u64>> = BTreeMap::new();
    for seed in wheelhouse_test_support::seeds(0..40) {
        let oracle = std::panic::catch_unwind(|| simulate(seed)).unwrap_or_else(|_| panic!("seed {seed} has panicked"));
        if oracle.violated.iter().any(|invariant| failures.get(invariant).is_none_or(|seeds| seeds.len() < MAX_STORIES)) {
            eprintln!("seed {seed}:\n{}\n", oracle.story());
        }
        oracle.violated.iter().for_each(|invariant| failures.entry(*invariant).or_default().push(seed));
    }
    assert!(failures.is_empty(), "the seeds that violate each invariant; the first ones' stories are above: {failures:?}");
}

//! One seeded simulation of node groups, undos and the nodes' volumes, with a marker in each volume.
//!
//! ```text
//! user ─▶ group's controller: planner, gate, checks of a list ─▶ hypervisor, which may lie
//!   │                ▲ volumes, pods                                   │ creates, stops, deletes
//!   └───▶ API server: restore, undo, controllers of volumes ◀─▶ agent on a directory ◀─ marker
//! ```
//!
//! All of these are the product's code, except for the user, the hypervisor, `pods.rs` and `copies.rs`.
//! `oracle.rs` has the invariants. Time is virtual. The API server draws its own uids, so nothing
//! here may depend on their order; a test checks that a seed tells the same story twice.
//!
//! This story is about data that no copy covers. [`rows`] has one with copies.

mod control_plane;
mod copies;
mod disk;
mod oracle;
mod pods;
mod rows;
mod scenarios;
mod site;
mod user;

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use wheelhouse_kinds::fleet::node_group::reason::SCALING_DOWN;

use super::cloud::DAY;
use super::hypervisor::Lie;
use crate::world::{Instance, Memory};
use disk::Marker;
use oracle::{Invariant, Oracle};
use site::Site;
use user::Target;

const STEPS: usize = 12;
const MAX_SIZE: usize = 3;
/// Ticks in which a healthy group must reach a state.
const PATIENCE: usize = 30;
/// The failing seeds of each invariant that print their story.
const MAX_STORIES: usize = 20;

impl Site {
    /// Two nodes join, and the databases write their markers.
    async fn begin(&mut self) {
        self.set_budget(true);
        self.expect(Invariant::GroupReachesItsSize, |site| (site.open().len() < 2).then(|| "the first nodes do not join".into())).await;
        for database in self.user.databases {
            self.deploy(database).await;
        }
        self.run(4).await;
        if self.dice.draw(2) == 0 {
            self.copy(self.user.databases[0]).await;
        }
    }

    /// One drawn event, and up to four ticks. `earlier` is what a stale list shows.
    async fn step(&mut self, earlier: &mut Vec<Instance>) {
        let database = self.user.databases[self.dice.draw(self.user.databases.len())];
        let number = self.dice.draw(60);
        let running = self.machines(|machine| !machine.instance.stopped);
        let machine = self.dice.draw(60).checked_rem(running.len()).map(|index| running[index].as_str());
        match (self.dice.draw(36), machine) {
            (0..=4, _) => {
                self.delete(database, [Target::Namespace, Target::StatefulSet, Target::Claim][number % 5 / 2]).await;
                if number < 20 {
                    self.regret().await;
                }
            }
            (5..=9, _) => self.regret().await,
            (10, _) => self.deploy(database).await,
            (11..=13, _) => self.resize(Some(number % (MAX_SIZE + 1))),
            (14..=16, _) => self.roll(number < 45),
            (17, _) => self.set_budget(number < 20),
            (18 | 19, _) => {
                // No sum of these is seven days, where the trash's real milliseconds would decide.
                let days = [2, 8][number % 2];
                self.oracle.tell(&format!("{days} days pass"));
                self.wait(days * DAY).await;
            }
            (20 | 21, Some(name)) => {
                let is_cut_off = !self.rack.lock().machines[name].is_cut_off;
                self.cut_off(name, is_cut_off);
            }
            (22, Some(name)) => {
                self.cut_off(name, true);
                self.delete_node(name).await;
            }
            (23, Some(name)) => {
                self.cut_off(name, true);
                self.lie(Lie::Omits(name.to_owned()), &format!("omits {name}"));
            }
            (24, _) => {
                let lies = [
                    (Lie::Stale(earlier.clone()), "is stale"),
                    (Lie::Empty, "is empty"),
                    (Lie::Stopped, "says stopped"),
                    (Lie::Incomplete, "says incomplete"),
                ];
                let (lie, what) = lies.into_iter().nth(number % 4).unwrap();
                self.lie(lie, what);
            }
            (25, Some(name)) => {
                self.oracle.tell(&format!("the driver's `delete` fails for {name}"));
                self.rack.lock().stuck = Some(name.to_owned());
            }
            (26, Some(name)) => self.move_machine(name).await,
            (27, _) => self.delete_in_clone(database).await,
            (28, _) => {
                self.oracle.tell("the group's controller restarts");
                self.memory = Memory::default();
            }
            (29, _) if number < 20 => {
                self.oracle.tell("the group's controller cannot read the cluster, or its volumes");
                self.seen.change(|state| (state.away, state.volumes_unlisted) = (number < 10, true));
            }
            (32, _) => self.copy(database).await,
            (33..=35, _) => self.restore_copy(database).await,
            _ => self.recover().await,
        }
        if number.is_multiple_of(7) {
            *earlier = self.rack.lock().truth();
        }
        self.run_agents().await;
        let ticks = self.dice.draw(5);
        self.run(ticks).await;
    }

    /// Reverses a mistake: mostly the last, mostly with its printed undo, and often after a preview.
    async fn regret(&mut self) {
        let Some(last) = self.user.mistakes.len().checked_sub(1) else { return };
        let index = if self.dice.draw(3) == 0 { self.dice.draw(last + 1) } else { last };
        let is_whole = self.dice.draw(5) == 0;
        if self.dice.draw(2) == 0 {
            self.undo(index, is_whole, true).await;
        }
        self.undo(index, is_whole, false).await;
    }

    fn cut_off(&mut self, name: &str, is_cut_off: bool) {
        self.oracle.tell(&format!("{name} {} its network", if is_cut_off { "loses" } else { "regains" }));
        self.rack.lock().machines.get_mut(name).unwrap().is_cut_off = is_cut_off;
    }

    fn lie(&mut self, lie: Lie, what: &str) {
        self.oracle.tell(&format!("the driver's `list` {what}"));
        self.rack.lock().lie = lie;
    }

    /// Ends every fault but a failing `delete`.
    async fn recover(&mut self) {
        self.lie(Lie::None, "is true, and all machines and requests reach the original cluster");
        self.seen.change(|state| (state.away, state.volumes_unlisted) = (false, false));
        self.rack.lock().machines.values_mut().for_each(|machine| machine.is_cut_off = false);
        self.disks.values_mut().filter(|disk| !disk.is_in(&self.plane)).for_each(|disk| disk.join(&self.plane));
        self.run_agents().await;
    }

    /// Runs until `problem` finds none, which violates `invariant` if it takes too long.
    async fn expect(&mut self, invariant: Invariant, problem: impl Fn(&Self) -> Option<String>) {
        for _ in 0..PATIENCE {
            if problem(self).is_none() {
                return;
            }
            // Longer than the wait after a failed request.
            self.plane.time.skip(60);
            self.run(1).await;
        }
        let problem = problem(self);
        self.oracle.check(invariant, problem.is_none(), || problem.unwrap());
    }

    /// The machines of the group, without one that the driver fails to delete.
    fn members(&self) -> Vec<String> {
        let is_leaving = |name: &String| self.status().instances.iter().any(|known| known.id == *name && known.state == "Terminating");
        let stuck = self.rack.lock().stuck.clone().filter(is_leaving);
        self.machines(|machine| machine.instance.is_active() && Some(&machine.instance.id) != stuck.as_ref())
    }

    fn is_on_member(&self, marker: Marker) -> bool {
        self.oracle.files.get(&marker).is_some_and(|files| self.members().contains(&files.machine))
    }

    /// Once all faults are over, the group must settle, and the user must get the files back.
    async fn finish(&mut self) {
        self.recover().await;
        self.roll(false);
        self.run(2).await;
        self.expect(Invariant::CancelledRollEnds, |site| {
            let drains =
                site.seen.change(|state| Vec::from_iter(state.nodes.values().filter_map(|node| Some((node.name.clone(), node.drain.clone()?.1)))));
            drains.into_iter().find(|(node, why)| why != SCALING_DOWN && site.members().contains(node)).map(|drain| format!("{drain:?} continues"))
        })
        .await;
        self.set_budget(true);
        self.expect(Invariant::GroupReachesItsSize, |site| {
            let (members, open, size) = (site.members(), site.open(), site.user.size);
            let holders = members.iter().filter(|name| !site.disks[*name].folders().is_empty()).count();
            let is_right = members.iter().all(|name| open.contains(name)) && (size..=size.max(holders)).contains(&members.len());
            (!is_right).then(|| format!("the size is {size}, {holders} of {members:?} have volumes, and {open:?} are open"))
        })
        .await;
        self.expect(Invariant::FilesAreShown, |site| {
            let is_hidden = |name: &String| site.oracle.kept_on(name).next().is_some() && !site.shown_holders().contains(name);
            site.members().into_iter().find(is_hidden).map(|name| format!("{name} is not listed"))
        })
        .await;
        for database in self.user.databases {
            self.bring_back(database).await;
        }
    }

    /// Undoes the last deletion of a database's claim, unless it has another by now.
    async fn bring_back(&mut self, database: &'static str) {
        // A deleted claim stays until its pod has shut down.
        self.expect(Invariant::FilesComeBack, |site| {
            let is_ending = pods::pod(&site.plane.view(), database).is_some_and(|pod| pod.metadata.deletion_timestamp.is_some());
            is_ending.then(|| format!("the pod of {database} does not end"))
        })
        .await;
        let last = self.user.mistakes.iter().rposition(|mistake| mistake.database == database && mistake.took_claim);
        let last = last.filter(|index| self.user.mistakes[*index].marker.is_some_and(|marker| self.is_on_member(marker)));
        if let Some(index) = last.filter(|_| pods::claim(&self.plane.view(), database).is_none()) {
            let has_succeeded = self.undo(index, true, false).await;
            self.oracle.check(Invariant::FilesComeBack, has_succeeded, || "the restore has failed".into());
        }
        self.expect(Invariant::FilesComeBack, |site| {
            let (view, marker) = (site.plane.view(), *site.oracle.expected.get(database)?);
            let is_due = site.is_on_member(marker) && view.get::<StatefulSet>(database, database).is_some();
            (is_due && !site.pods.is_running(&view, database)).then(|| format!("{database} does not start on the marker {marker}"))
        })
        .await;
    }
}

/// Each seed has its own runtime, whose paused clock advances whenever all tasks wait.
fn simulate(seed: u64) -> Oracle {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap().block_on(Box::pin(async {
        let mut site = Site::new(seed).await;
        site.begin().await;
        let mut earlier = Vec::new();
        for _ in 0..STEPS {
            site.step(&mut earlier).await;
        }
        site.finish().await;
        if seed % 8 < 2 {
            site.resize(None);
            site.run(6).await;
        }
        site.oracle
    }))
}

#[test]
fn no_marker_is_gone_unless_the_user_named_it_and_undos_tell_the_truth() {
    let mut failures: BTreeMap<Invariant, Vec<u64>> = BTreeMap::new();
    for seed in wheelhouse_test_support::seeds(0..100) {
        let oracle = std::panic::catch_unwind(|| simulate(seed)).unwrap_or_else(|_| panic!("seed {seed} has panicked"));
        if oracle.violated.iter().any(|invariant| failures.get(invariant).is_none_or(|seeds| seeds.len() < MAX_STORIES)) {
            eprintln!("seed {seed}:\n{}\n", oracle.story());
        }
        oracle.violated.iter().for_each(|invariant| failures.entry(*invariant).or_default().push(seed));
    }
    assert!(failures.is_empty(), "the seeds that violate each invariant; the first ones' stories are above: {failures:?}");
}

#[test]
fn a_seed_tells_the_same_story_twice() {
    for seed in wheelhouse_test_support::seeds(0..10) {
        assert_eq!(simulate(seed).story(), simulate(seed).story(), "seed {seed}");
    }
}

//! Clusters that stay suspended or deleted across other steps, and must then return whole.

use wheelhouse_tests::until;

use super::plan::Step;
use super::world::{LIMIT, World};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Stopped {
    Suspended,
    Deleted,
}

impl Stopped {
    pub fn way_back(self, name: &str) -> [&str; 3] {
        ["cluster", if self == Self::Suspended { "resume" } else { "undelete" }, name]
    }
}

impl World {
    pub fn leave(&mut self, step: Step, index: usize, how: Stopped) {
        if self.clusters.len() == 1 {
            self.wake_all();
            self.check(step.pick);
        }
        if self.clusters.len() == 1 {
            // An emptied bucket has taken the others.
            return self.during(step, None, |_| {});
        }
        let (name, tenant) = (self.clusters[index].name.clone(), self.clusters[index].tenant);
        let name = name.as_str();
        if how == Stopped::Suspended {
            self.during(step, None, |world| drop(world.tenants[tenant].run(&["cluster", "suspend", name])));
            self.until_done(tenant, &["cluster", "suspend", name]);
        } else {
            self.during(step, None, |world| drop(world.tenants[tenant].run(&["cluster", "delete", name, "--yes"])));
            self.delete(tenant, name);
        }
        self.until_settled();
        self.stop_writer(index);
        self.stopped.push((how, self.clusters.remove(index)));
    }

    pub fn wake(&mut self, step: Step) {
        self.during(step, None, |world| {
            world.stopped.iter().for_each(|(how, cluster)| drop(world.tenants[cluster.tenant].run(&how.way_back(&cluster.name))));
        });
        self.wake_all();
    }

    /// The next check compares their contents with the model.
    pub fn wake_all(&mut self) {
        for (how, cluster) in std::mem::take(&mut self.stopped) {
            let succeeds = |args: &[&str]| self.tenants[cluster.tenant].run(args).code == 0;
            let is_undeleted = || how == Stopped::Deleted && succeeds(&["cluster", "get", &cluster.name]);
            until(&format!("{} returns", cluster.name), LIMIT, || (succeeds(&how.way_back(&cluster.name)) || is_undeleted()).then_some(()));
            self.clusters.push(cluster);
        }
    }

    /// A deleted cluster is only in the bucket. A suspended one must survive the bucket's loss.
    pub fn forget_deleted(&mut self) {
        self.stopped.retain(|(how, _)| *how == Stopped::Suspended);
    }
}

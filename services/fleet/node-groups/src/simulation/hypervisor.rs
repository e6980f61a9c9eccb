//! A driver's machines with the files on their disks, and a list that may lie. Each request is
//! checked against what the user did, and not against anything that the controller has stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use wheelhouse_base::{Clock, Timestamp};
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::fleet::node_group::{Blocker, Launch, NodeGroupSpec, Provider as Name};
use wheelhouse_tenant_types::offer::Registration;

use super::cloud::DAY;
use crate::cluster::Join;
use crate::external::name_prefix;
use crate::external::verify::verify;
use crate::provider::{Found, Owner, Provider, ProviderError, Shape};
use crate::testing::MemoryCluster;
use crate::world::{ClusterSeen, Instance, Phase};

/// A volume's directory.
#[derive(Clone, Debug, Default)]
pub(super) struct Folder {
    /// It is a `local` volume that selects its node by a label.
    pub is_labelled: bool,
    /// Its claim is deleted, and the node erases it at this time.
    pub erased_at: Option<i64>,
    /// It existed when the user asked for a size that had no place for some data.
    pub is_given_up: bool,
}

#[derive(Debug, Default)]
pub(super) struct Machine {
    pub instance: Instance,
    pub folders: BTreeMap<String, Folder>,
    /// It runs, but cannot reach the cluster.
    pub is_cut_off: bool,
    /// When the user's seven days are over.
    pub erasable_at: Option<i64>,
}

#[derive(Debug, Default)]
pub(super) enum Lie {
    #[default]
    None,
    Stale(Vec<Instance>),
    Omits(String),
    Empty,
    Stopped,
    Incomplete,
}

#[derive(Debug, Default)]
pub(super) struct Rack {
    pub seed: u64,
    pub now: i64,
    pub can_stop: bool,
    pub machines: BTreeMap<String, Machine>,
    pub lie: Lie,
    /// The machine that `delete` fails for.
    pub stuck: Option<String>,
    /// How many more machines with files the user's requests leave no place for.
    pub allowance: usize,
    /// How many machines with files were removed.
    pub removed: usize,
}

impl Rack {
    pub fn truth(&self) -> Vec<Instance> {
        self.machines.values().map(|machine| machine.instance.clone()).collect()
    }

    /// The group takes a machine's files away from their pods.
    fn remove(&mut self, id: &str) {
        let folders = &self.machines[id].folders;
        if folders.is_empty() {
            return;
        }
        let is_asked = self.allowance > 0 && folders.values().all(|folder| folder.is_given_up);
        assert!(is_asked, "seed {}: {id} was removed with files that the user did not give up: {self:#?}", self.seed);
        self.allowance -= 1;
        self.removed += 1;
    }
}

pub(super) struct Hypervisor {
    pub rack: Arc<Mutex<Rack>>,
    pub cluster: MemoryCluster,
}

impl Hypervisor {
    fn edit(&self, id: &str, edit: impl FnOnce(&mut Machine)) -> Result<(), ProviderError> {
        self.rack.lock().machines.get_mut(id).map(edit).ok_or_else(|| ProviderError::Unavailable("no such machine".into()))
    }
}

impl Clock for Hypervisor {
    fn now(&self) -> Timestamp {
        Timestamp::from_secs(self.rack.lock().now)
    }
}

#[async_trait]
impl Provider for Hypervisor {
    fn registration(&self) -> Registration {
        Registration::new(Name::default().as_str(), Vec::new())
    }

    fn places(&self, _: &NodeGroupSpec) -> i64 {
        1
    }

    fn has_console(&self) -> bool {
        false
    }

    async fn list(&self, _: &Owner) -> Result<(Vec<Instance>, Vec<String>), ProviderError> {
        let rack = self.rack.lock();
        let truth = rack.truth().into_iter();
        let incomplete = |it| Instance { phase: Phase::Pending, stopped: false, can_retain: false, failure: Some(Blocker::default()), ..it };
        let listed = match &rack.lie {
            Lie::None => truth.collect(),
            Lie::Stale(list) => list.clone(),
            Lie::Omits(id) => truth.filter(|instance| instance.id != *id).collect(),
            Lie::Empty => Vec::new(),
            Lie::Stopped => truth.map(|instance| Instance { stopped: true, ..instance }).collect(),
            Lie::Incomplete => truth.map(incomplete).collect(),
        };
        Ok((listed, Vec::new()))
    }

    fn verify_list(&self, group: &NodeGroup, cluster: &ClusterSeen, listed: Vec<Instance>) -> Result<Vec<Instance>, ProviderError> {
        verify(group, cluster, listed, self.rack.lock().can_stop)
    }

    async fn prepare(&self, _: &Owner, _: &NodeGroupSpec, _: &Join) -> Result<String, ProviderError> {
        Ok("1".into())
    }

    async fn launch(&self, owner: &Owner, _: &NodeGroupSpec, launch: &Launch, _: Option<&Join>) -> Result<String, ProviderError> {
        let mut rack = self.rack.lock();
        let id = format!("{}{}", name_prefix(&owner.uid), launch.ordinal);
        let instance = Instance {
            id: id.clone(),
            node: id.clone(),
            ordinal: launch.ordinal,
            fingerprint: launch.fingerprint.clone(),
            phase: Phase::Running,
            launched: rack.now,
            can_retain: rack.can_stop,
            always_on: !rack.can_stop,
            ..Instance::default()
        };
        rack.machines.entry(id.clone()).or_insert(Machine { instance, ..Machine::default() });
        Ok(id)
    }

    async fn terminate(&self, id: &str) -> Result<(), ProviderError> {
        let mut rack = self.rack.lock();
        if rack.stuck.as_deref() == Some(id) {
            return Err(ProviderError::Unavailable("the disk is busy".into()));
        }
        let Some(machine) = rack.machines.get(id) else { return Ok(()) };
        let is_serving = self.cluster.change(|state| state.pods.contains_key(id) && state.nodes.get(id).is_some_and(|node| node.ready));
        assert!(!is_serving, "seed {}: {id} was deleted under a running pod: {rack:#?}", rack.seed);
        if rack.can_stop {
            let is_over = machine.folders.is_empty() || machine.erasable_at.is_some_and(|at| at <= rack.now);
            assert!(is_over, "seed {}: {id} was erased before it had been retained for seven days: {rack:#?}", rack.seed);
        } else {
            rack.remove(id);
        }
        rack.machines.remove(id);
        Ok(())
    }

    async fn retain(&self, id: &str, until: Option<i64>) -> Result<(), ProviderError> {
        let now = self.now().as_secs();
        if until.is_some() && self.rack.lock().machines.get(id).is_some_and(|machine| machine.instance.is_active()) {
            self.rack.lock().remove(id);
        }
        self.edit(id, |machine| {
            machine.instance.stopped = true;
            machine.instance.retained_until = until;
            machine.erasable_at = until.map(|_| now + 7 * DAY);
        })
    }

    async fn stop(&self, id: &str) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.instance.stopped = true)
    }

    async fn start(&self, id: &str) -> Result<(), ProviderError> {
        self.edit(id, |machine| machine.instance.stopped = false)
    }

    async fn shape(&self, _: &Owner, _: &NodeGroupSpec) -> Result<Shape, ProviderError> {
        unreachable!("only the autoscaler asks")
    }

    async fn console(&self, _: &str) -> Result<String, ProviderError> {
        unreachable!("there is no console")
    }

    async fn clean_up(&self, _: &Owner) -> Result<(), ProviderError> {
        Ok(())
    }

    async fn all(&self) -> Result<Vec<Found>, ProviderError> {
        unreachable!("nothing sweeps")
    }
}

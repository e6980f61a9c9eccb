//! The static policies of Kubernetes' CPU and memory managers: exclusive CPUs and NUMA-local memory for Guaranteed pods.
//!
//! A pod is placed as a whole (`placement`). Admission reserves a place, and preparation makes it final once the pod's devices are known. All
//! other containers run on the shared pool, the CPUs that no pod holds. They are moved off a CPU before its new owner starts.

mod id_set;
mod placement;
mod topology;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::{NodeStatus, Pod};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use wheelhouse_kinds::core::pod::is_terminal;

pub use self::id_set::{IdSet, InvalidIdSet};
use self::placement::{Capacity, Demand, Placement};
use self::topology::Topology;
use crate::cri::api::{ContainerConfig, LinuxContainerResources};
use crate::devices::checkpoint::Checkpoint;
use crate::managers::Context;
use crate::node::admit::Refused;
use crate::spec::{NodeFacts, meta};

/// The minimum time between passes over all containers, so that starting many pods costs few of them.
const DEBOUNCE: Duration = Duration::from_millis(200);
const RETRY: Duration = Duration::from_secs(5);
/// A CFS quota could only throttle a container that has its CPUs to itself.
const NO_QUOTA: i64 = -1;

/// Stored in `node.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PinningSettings {
    pub cpu_policy: Policy,
    /// CPUs that are never exclusive, so that the shared pool cannot become empty.
    pub reserved_cpus: IdSet,
    pub memory_policy: Policy,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Policy {
    #[default]
    None,
    Static,
}

/// The CPUs that this machine has online.
pub fn online_cpus() -> IdSet {
    Topology::of_machine().cpus()
}

pub(crate) struct Pinning {
    context: Context,
    capacity: Capacity,
    /// By pod uid.
    placements: Checkpoint<BTreeMap<String, Placement>>,
    /// What each running container was last set to, by container id.
    applied: tokio::sync::Mutex<BTreeMap<String, Cpuset>>,
    pool_changed: Notify,
}

/// An empty set leaves the container unrestricted.
#[derive(Clone, Default, PartialEq, Eq)]
struct Cpuset {
    cpus: IdSet,
    memory_nodes: IdSet,
}

impl Pinning {
    /// `None` if both policies are off.
    pub fn start(context: &Context) -> Option<Arc<Self>> {
        let settings = &context.config.pinning;
        if settings.cpu_policy == Policy::None && settings.memory_policy == Policy::None {
            return None;
        }
        let capacity = Capacity::new(Topology::of_machine(), settings, u64::try_from(context.facts.load().allocatable_memory).unwrap_or(0));
        if settings.cpu_policy == Policy::Static {
            let milli = i64::try_from(capacity.cpus.len() * 1000).unwrap_or(i64::MAX);
            context.facts.rcu(|facts| NodeFacts { allocatable_cpu_milli: facts.allocatable_cpu_milli.min(milli), ..NodeFacts::clone(facts) });
        }
        let placements = Checkpoint::<BTreeMap<String, Placement>>::open(&context.config.root, "pinning");
        placements.lock().retain(|_, placement| capacity.allows(placement));
        let pinning = Arc::new(Self { context: context.clone(), capacity, placements, applied: Default::default(), pool_changed: Notify::new() });
        context.tasks.spawn_until_stopped("cpusets", Arc::clone(&pinning).run());
        Some(pinning)
    }

    pub fn admit(&self, pod: &Pod) -> Result<(), Refused> {
        let Some(demand) = self.capacity.demand(pod) else { return Ok(()) };
        // The pod waits for what finished, deleted and orphaned pods have yet to release.
        let placed = self.place(pod, &demand, &IdSet::default(), true).or_else(|_| {
            let pods = self.context.shared.pods();
            let stays = |pod: &Pod| placement::is_eligible(pod) && !is_terminal(pod) && pod.metadata.deletion_timestamp.is_none();
            let placements = self.placements.lock();
            let staying = pods.iter().filter(|(_, view)| stays(&view.pod)).filter_map(|(uid, _)| placements.get(uid));
            self.capacity.place(pod, &demand, &IdSet::default(), &staying.collect::<Vec<_>>()).map(drop)
        });
        placed.map_err(|cause| Refused { reason: "UnexpectedAdmissionError".into(), message: format!("Pod was rejected: {cause}") })
    }

    pub fn admit_resize(&self, pod: &Pod) -> Result<(), String> {
        if placement::is_eligible(pod) {
            return Err("Guaranteed pods cannot be resized on a node with a static CPU or memory manager policy".into());
        }
        Ok(())
    }

    /// Empty for a pod that is not pinned.
    pub fn numa_nodes_with_room(&self, pod: &Pod) -> IdSet {
        let Some(demand) = self.capacity.demand(pod) else { return IdSet::default() };
        self.capacity.nodes_with_room(&demand, &others(&self.placements.lock(), meta(&pod.metadata.uid)))
    }

    pub async fn prepare(&self, pod: &Pod, near: &IdSet) -> Result<(), String> {
        let Some(demand) = self.capacity.demand(pod) else { return Ok(()) };
        self.place(pod, &demand, near, false)?;
        self.placements.save()?;
        if self.placement(meta(&pod.metadata.uid)).is_some_and(|placement| !placement.containers.is_empty()) {
            let lifted = crate::pods::cgroup::lift_cpu_quota(pod, &self.context.facts.load_full()).await;
            lifted.map_err(|error| format!("failed to remove the CPU quota of the pod's cgroup: {error}"))?;
        }
        // A container that cannot be moved now must not keep this pod from starting.
        if !self.apply().await {
            self.pool_changed.notify_one();
        }
        Ok(())
    }

    /// Keeps a final placement that still satisfies the pod.
    fn place(&self, pod: &Pod, demand: &Demand, near: &IdSet, tentative: bool) -> Result<(), String> {
        let uid = meta(&pod.metadata.uid);
        let mut placements = self.placements.lock();
        if !placements.get(uid).is_some_and(|placement| !placement.tentative && placement.satisfies(demand)) {
            let placement = self.capacity.place(pod, demand, near, &others(&placements, uid))?;
            placements.insert(uid.to_owned(), Placement { tentative, ..placement });
        }
        Ok(())
    }

    pub fn configure(&self, uid: &str, container: &str, config: &mut ContainerConfig) {
        let placements = self.placements.lock();
        let cpuset = Cpuset::of(placements.get(uid), container, &self.capacity.shared_pool(placements.values()));
        let resources = config.linux.get_or_insert_default().resources.get_or_insert_default();
        cpuset.write_to(resources);
        if placements.get(uid).is_some_and(|placement| placement.containers.contains_key(container)) {
            resources.cpu_quota = NO_QUOTA;
        }
    }

    pub fn release(&self, uid: &str) {
        if self.placements.lock().remove(uid).is_some() {
            self.placements.save_or_log();
            self.pool_changed.notify_one();
        }
    }

    /// Takes the reserved CPUs out of the Node's allocatable resources.
    pub fn report(&self, status: &mut NodeStatus) {
        let milli = self.context.facts.load().allocatable_cpu_milli;
        let cpu = if milli % 1000 == 0 { (milli / 1000).to_string() } else { format!("{milli}m") };
        status.allocatable.get_or_insert_default().insert("cpu".into(), Quantity(cpu));
    }

    pub fn capacity(&self) -> &Capacity {
        &self.capacity
    }

    pub fn placement(&self, uid: &str) -> Option<Placement> {
        self.placements.lock().get(uid).cloned()
    }

    pub fn holders(&self) -> Vec<String> {
        self.placements.lock().keys().cloned().collect()
    }

    /// Follows the pool, and catches containers that were created just before it changed.
    async fn run(self: Arc<Self>) {
        let mut pods = self.context.shared.changes();
        loop {
            let complete = self.apply().await;
            tokio::time::sleep(DEBOUNCE).await;
            tokio::select! {
                _ = pods.changed() => {}
                () = self.pool_changed.notified() => {}
                () = tokio::time::sleep(RETRY), if !complete => {}
            }
        }
    }

    /// Gives each running container its cpuset. Returns false if the runtime refused one.
    async fn apply(&self) -> bool {
        let mut applied = self.applied.lock().await;
        let wanted = self.wanted();
        applied.retain(|id, cpuset| wanted.get(id) == Some(cpuset));
        let mut complete = true;
        for (id, cpuset) in wanted {
            if applied.contains_key(&id) || cpuset == Cpuset::default() {
                continue;
            }
            // The runtime leaves alone what is zero here.
            let mut resources = LinuxContainerResources::default();
            cpuset.write_to(&mut resources);
            match self.context.runtime.update_resources(&id, resources).await {
                Ok(()) => drop(applied.insert(id, cpuset)),
                Err(error) => {
                    tracing::info!(container = id, error = &error as &dyn std::error::Error, "failed to update a container's cpuset; retrying");
                    complete = false;
                }
            }
        }
        complete
    }

    fn wanted(&self) -> BTreeMap<String, Cpuset> {
        let pods = self.context.shared.pods();
        let placements = self.placements.lock();
        let pool = self.capacity.shared_pool(placements.values());
        let containers = pods.iter().flat_map(|(uid, view)| view.runtime.containers.iter().map(move |container| (uid, container)));
        let running = containers.filter(|(_, container)| container.is_running());
        running.map(|(uid, container)| (container.id.clone(), Cpuset::of(placements.get(uid), &container.name, &pool))).collect()
    }
}

impl Cpuset {
    fn of(placement: Option<&Placement>, container: &str, pool: &IdSet) -> Self {
        let cpus = placement.and_then(|placement| placement.containers.get(container)).unwrap_or(pool).clone();
        Self { cpus, memory_nodes: placement.map(|placement| placement.memory_nodes.clone()).unwrap_or_default() }
    }

    fn write_to(&self, resources: &mut LinuxContainerResources) {
        resources.cpuset_cpus = self.cpus.to_string();
        resources.cpuset_mems = self.memory_nodes.to_string();
    }
}

fn others<'a>(placements: &'a BTreeMap<String, Placement>, uid: &str) -> Vec<&'a Placement> {
    placements.iter().filter(|(other, _)| *other != uid).map(|(_, placement)| placement).collect()
}

//! Eviction: what the node runs short of, and which pod goes. Pure.
//!
//! Thresholds are upstream's hard ones. A pod goes at once, one at a time; then the node looks again.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use wheelhouse_base::Timestamp;

use super::machine::{Memory, Space};
use super::object::{MEMORY_RESERVE, Pressure};
use crate::spec::memory::is_critical;
use crate::spec::resources::request;

/// `nodefs.available<10%`, and of inodes half as much: upstream's `nodefs.inodesFree<5%`.
pub const DISK_RESERVE: u64 = 10;
/// How long a condition is held after the shortage is over, so that pods do not come back into it; upstream's `--eviction-pressure-transition-period`.
const HOLD: Duration = Duration::from_secs(300);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    Memory,
    Disk,
    /// The disk of images, if it is a separate one. Writable layers are usually on it too.
    ImageDisk,
    Inodes,
    ImageInodes,
}

impl Resource {
    pub const ALL: [Self; 5] = [Self::Memory, Self::Disk, Self::ImageDisk, Self::Inodes, Self::ImageInodes];

    /// The name of the eviction signal.
    pub fn signal(self) -> &'static str {
        match self {
            Resource::Memory => "memory.available",
            Resource::Disk => "nodefs.available",
            Resource::ImageDisk => "imagefs.available",
            Resource::Inodes => "nodefs.inodesFree",
            Resource::ImageInodes => "imagefs.inodesFree",
        }
    }

    pub fn is_of_image_disk(self) -> bool {
        matches!(self, Resource::ImageDisk | Resource::ImageInodes)
    }

    pub fn is_inodes(self) -> bool {
        matches!(self, Resource::Inodes | Resource::ImageInodes)
    }

    /// The name in messages.
    pub(super) fn name(self) -> &'static str {
        match self {
            Resource::Memory => "memory",
            Resource::Disk | Resource::ImageDisk => "ephemeral-storage",
            Resource::Inodes | Resource::ImageInodes => "inodes",
        }
    }
}

/// What was measured.
#[derive(Clone, Copy, Debug, Default)]
pub struct Measured {
    pub memory: Memory,
    pub disk: Space,
    /// Set if the runtime keeps its images on another disk.
    pub images: Option<Space>,
    /// Writable layers are on the node's disk even if images are not (KEP-4191).
    pub is_split: bool,
}

impl Measured {
    /// Whether containers' writable layers use this resource.
    pub fn holds_layers(&self, resource: Resource) -> bool {
        let are_on_image_disk = self.images.is_some() && !self.is_split;
        resource != Resource::Memory && resource.is_of_image_disk() == are_on_image_disk
    }
}

/// Per cent of a separate image disk to keep free: Kubernetes' 15 for its 10 of the node's disk.
pub fn image_reserve(reserve: u64) -> u64 {
    reserve + reserve.min(DISK_RESERVE) / 2
}

/// What is short now; `reserve` is per cent of the disk.
pub fn short(measured: &Measured, reserve: u64) -> Vec<Resource> {
    let Measured { memory, disk, images, .. } = measured;
    let mut short = Vec::new();
    // Nothing measured is nothing known.
    if memory.total > 0 && memory.available < MEMORY_RESERVE {
        short.push(Resource::Memory);
    }
    let below = |left: u64, of: u64, percent: u64| of > 0 && left < of / 100 * percent;
    let images = images.unwrap_or_default();
    let disks = [
        (Resource::Disk, below(disk.available, disk.size, reserve)),
        (Resource::ImageDisk, below(images.available, images.size, image_reserve(reserve))),
        (Resource::Inodes, below(disk.inodes_free, disk.inodes, reserve / 2)),
        (Resource::ImageInodes, below(images.inodes_free, images.inodes, reserve / 2)),
    ];
    short.extend(disks.into_iter().filter_map(|(resource, is_short)| is_short.then_some(resource)));
    short
}

/// When each resource was last short.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    memory: Option<Timestamp>,
    disk: Option<Timestamp>,
}

impl Seen {
    pub fn note(&mut self, short: &[Resource], now: Timestamp) -> Pressure {
        for resource in short {
            match resource {
                Resource::Memory => self.memory = Some(now),
                _ => self.disk = Some(now),
            }
        }
        let held = |at: Option<Timestamp>| at.is_some_and(|at| now.since(at) < HOLD);
        Pressure { memory: held(self.memory), disk: held(self.disk), pids: false }
    }
}

/// A pod with what it uses of the resource, in bytes or inodes.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub pod: Arc<Pod>,
    pub memory: u64,
    pub disk: u64,
}

/// Which pod goes: one over its request before one below, then the lowest priority, then the one most over. Critical pods and static ones stay.
pub fn choose(resource: Resource, candidates: &[Candidate]) -> Option<&Candidate> {
    let rank = |candidate: &&Candidate| {
        let used = match resource {
            Resource::Memory => candidate.memory,
            _ => candidate.disk,
        };
        let over = i128::from(used) - i128::from(requested(&candidate.pod, resource));
        let priority = candidate.pod.spec.as_ref().and_then(|spec| spec.priority).unwrap_or(0);
        (over > 0, -i64::from(priority), over)
    };
    candidates.iter().filter(|candidate| !is_critical(&candidate.pod)).max_by_key(rank)
}

fn requested(pod: &Pod, resource: Resource) -> i64 {
    let containers = pod.spec.iter().flat_map(|spec| &spec.containers);
    containers.filter_map(|container| request(container.resources.as_ref(), resource.name())).map(|quantity| quantity.value()).sum()
}

/// What the pod's status says.
pub fn message(resource: Resource, pod: &Pod, used: u64) -> String {
    let class = crate::spec::qos(pod);
    let asked = requested(pod, resource);
    let unit = if resource.is_inodes() { "inodes" } else { "bytes" };
    format!("The node was low on resource: {name}. The pod ({class}) was using {used} {unit}, request is {asked}.", name = resource.name())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn candidate(name: &str, priority: i32, asked: &str, memory: u64) -> Candidate {
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name},
            "spec": {"priority": priority, "containers": [{"name": "c", "resources": {"requests": {"memory": asked}}}]}});
        Candidate { pod: Arc::new(serde_json::from_value(pod).unwrap()), memory, disk: 0 }
    }

    #[test]
    fn who_exceeds_its_request_goes_first_then_the_least_important() {
        let chosen = |candidates: &[Candidate]| choose(Resource::Memory, candidates).map(|c| c.pod.metadata.name.clone().unwrap());
        let modest = candidate("modest", 0, "100Mi", 50 << 20);
        let greedy = candidate("greedy", 10, "10Mi", 60 << 20);
        let greedier = candidate("greedier", 10, "10Mi", 90 << 20);
        let important = candidate("important", 1000, "0", 900 << 20);
        let critical = candidate("critical", 2_000_001_000, "0", 900 << 20);
        assert_eq!(chosen(&[modest.clone(), greedy.clone(), important.clone(), critical.clone()]).as_deref(), Some("greedy"));
        assert_eq!(chosen(&[greedy, greedier, important]).as_deref(), Some("greedier"));
        assert_eq!(chosen(&[modest, critical.clone()]).as_deref(), Some("modest"));
        assert_eq!(chosen(&[critical]), None);
    }

    #[test]
    fn a_shortage_is_remembered_for_a_while() {
        let measured = Measured {
            memory: Memory { total: 1 << 30, available: 50 << 20 },
            disk: Space { size: 1000, available: 500, inodes: 100, inodes_free: 3 },
            images: None,
            is_split: false,
        };
        assert_eq!(short(&Measured { images: Some(measured.disk), ..Measured::default() }, DISK_RESERVE), [Resource::ImageInodes]);
        let tight = Space { size: 1000, available: 140, ..Space::default() };
        assert_eq!(short(&Measured { disk: tight, images: Some(tight), ..Measured::default() }, DISK_RESERVE), [Resource::ImageDisk]);
        assert_eq!(short(&measured, DISK_RESERVE), [Resource::Memory, Resource::Inodes]);
        assert!(short(&Measured::default(), DISK_RESERVE).is_empty());
        let (mut seen, now) = (Seen::default(), Timestamp::from_secs(1000));
        assert!(seen.note(&short(&measured, DISK_RESERVE), now).memory);
        assert!(seen.note(&[], now.plus(Duration::from_secs(299))).disk);
        assert_eq!(seen.note(&[], now.plus(HOLD)), Pressure::default());
    }

    #[test]
    fn writable_layers_count_against_the_disk_that_holds_them() {
        let holders = |images: Option<Space>, is_split: bool| {
            let measured = Measured { images, is_split, ..Measured::default() };
            Resource::ALL.into_iter().filter(|resource| measured.holds_layers(*resource)).collect::<Vec<_>>()
        };
        assert_eq!(holders(None, false), [Resource::Disk, Resource::Inodes]);
        assert_eq!(holders(Some(Space::default()), false), [Resource::ImageDisk, Resource::ImageInodes]);
        assert_eq!(holders(Some(Space::default()), true), [Resource::Disk, Resource::Inodes]);
    }
}

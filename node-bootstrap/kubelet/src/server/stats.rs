//! `/stats/summary` and the pages of metrics about pods: what each container, pod and the node use, read when somebody asks.
//!
//! Cumulative numbers come straight from cgroups and the runtime. A rate needs two readings: it is that since the reading before. Where nobody asked
//! for a while, two are made, so that the first answer has rates already and none is the average of hours.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};
use wheelhouse_base::Timestamp;
use wheelhouse_meta::time::rfc3339;

use super::State;
use super::volume_stats::Volume;
use crate::cri::{Folders, Usage};
use crate::node::machine::{self, Space};
use crate::pods::PodView;
use crate::pods::cgroup_limits::CgroupLimits;
use crate::pods::pressure::Stalls;
use crate::pods::usage::{self, CgroupUsage, DiskIo, Interface};
use crate::spec::resources::pod_cgroup;
use crate::spec::{cgroups, meta};

/// Two readings closer than this make no rate: the one before is answered again.
const LEAST_MICROS: i64 = 1_000_000;
/// Between two readings that are made for one answer; reading takes a while of its own.
const BETWEEN: Duration = Duration::from_millis(1500);
/// A reading older than this tells of another time.
const RECENT: Duration = Duration::from_secs(30);

/// One moment's readings.
pub(super) struct Reading {
    pub(super) at: Timestamp,
    pub(super) node: NodeReading,
    pub(super) pods: Vec<PodReading>,
}

pub(super) struct NodeReading {
    pub(super) cpu_nanos: u64,
    pub(super) memory: machine::Memory,
    pub(super) swap: machine::Memory,
    pub(super) paging: machine::Paging,
    pub(super) pods: Option<CgroupUsage>,
    pub(super) network: Vec<Interface>,
    pub(super) disk: Space,
    pub(super) images: Option<Space>,
    /// Where writable layers are, if the runtime reports that.
    pub(super) layers: Option<Space>,
    pub(super) stalls: Stalls,
    pub(super) pods_stalls: Stalls,
}

pub(super) struct PodReading {
    pub(super) view: PodView,
    pub(super) usage: Option<CgroupUsage>,
    /// Bytes, or 0 without a limit.
    pub(super) memory_limit: u64,
    pub(super) network: Option<Vec<Interface>>,
    /// The cgroup of the sandbox that owns the network.
    pub(super) sandbox_cgroup: String,
    pub(super) containers: Vec<ContainerReading>,
    pub(super) volumes: Vec<Volume>,
    pub(super) stalls: Stalls,
}

pub(super) struct ContainerReading {
    pub(super) usage: Usage,
    pub(super) cgroup_path: String,
    pub(super) cgroup: CgroupUsage,
    pub(super) limits: CgroupLimits,
    pub(super) disks: BTreeMap<String, DiskIo>,
    pub(super) started: Option<Timestamp>,
    pub(super) image: String,
    pub(super) log_bytes: u64,
    pub(super) stalls: Stalls,
}

/// Reads everything. A runtime that does not answer leaves the containers out.
pub(super) async fn read(state: &State) -> Reading {
    let facts = state.facts.load_full();
    let mut by_container: BTreeMap<String, Usage> =
        state.runtime.usage().await.unwrap_or_default().into_iter().map(|usage| (usage.container_id.clone(), usage)).collect();
    let Folders { images, layers } = state.runtime.folders().await.unwrap_or_default();
    let [images, layers] = [images, layers].map(|folder| folder.map(|folder| machine::space(&folder)));
    let mut pods = Vec::new();
    for view in state.shared.pods().into_values() {
        let cgroup = pod_cgroup(&view.pod, &facts);
        let running = view.runtime.containers.iter().filter(|container| container.is_running());
        let containers: Vec<ContainerReading> = running
            .filter_map(|container| {
                let usage = by_container.remove(&container.id)?;
                let started = match container.state {
                    crate::observed::State::Running { started_at } => Some(started_at),
                    _ => None,
                };
                let log_bytes = log_bytes(state, &view.pod, &container.name);
                let cgroup_path = cgroups::container(&view.pod, &facts, &container.id);
                let cgroup = usage::read(&cgroup_path, facts.cgroup_v2).unwrap_or_default();
                let disks = usage::disks(&cgroup_path, facts.cgroup_v2);
                let stalls = Stalls::of_cgroup(&cgroup_path, facts.cgroup_v2);
                let limits = CgroupLimits::read(&cgroup_path, facts.cgroup_v2);
                Some(ContainerReading { usage, cgroup_path, cgroup, limits, disks, started, image: container.image.clone(), log_bytes, stalls })
            })
            .collect();
        if containers.is_empty() && view.runtime.ready_sandbox().is_none() {
            continue;
        }
        let own_network = view.pod.spec.as_ref().and_then(|spec| spec.host_network) != Some(true);
        let sandbox = view.runtime.ready_sandbox().filter(|_| own_network).map(|sandbox| cgroups::container(&view.pod, &facts, &sandbox.id));
        let network = sandbox.as_ref().and_then(|sandbox| {
            let others = containers.iter().map(|container| &container.cgroup_path);
            usage::network(std::iter::once(sandbox).chain(others), facts.cgroup_v2)
        });
        let (usage, stalls) = (usage::read(&cgroup, facts.cgroup_v2), Stalls::of_cgroup(&cgroup, facts.cgroup_v2));
        let sandbox_cgroup = sandbox.unwrap_or_default();
        let memory_limit = CgroupLimits::read(&cgroup, facts.cgroup_v2).memory;
        pods.push(PodReading { usage, memory_limit, network, sandbox_cgroup, containers, volumes: state.volumes.of(&view.pod), stalls, view });
    }
    let node = NodeReading {
        cpu_nanos: machine::cpu_nanos(),
        memory: machine::memory(),
        swap: machine::swap(),
        paging: machine::paging(),
        pods: usage::read(&cgroups::root(&facts), facts.cgroup_v2),
        network: usage::node_network(),
        disk: machine::space(&state.config.root),
        images,
        layers,
        stalls: Stalls::of_node(),
        pods_stalls: Stalls::of_cgroup(&cgroups::root(&facts), facts.cgroup_v2),
    };
    Reading { at: state.clock.now(), node, pods }
}

pub(super) fn log_bytes(state: &State, pod: &Pod, container: &str) -> u64 {
    let m = &pod.metadata;
    let folder = state.config.pod_logs(meta(&m.namespace), meta(&m.name), meta(&m.uid)).join(container);
    let files = std::fs::read_dir(folder).into_iter().flatten().flatten();
    files.filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
}

/// The node's own rate.
const NODE: &str = "node";

/// Nanoseconds of CPU per second, from reading to reading.
#[derive(Default)]
pub(super) struct Rates(Mutex<BTreeMap<String, Rate>>);

#[derive(Clone, Copy)]
struct Rate {
    nanos: u64,
    at: Timestamp,
    rate: Option<u64>,
}

impl Rates {
    fn note(&self, key: &str, nanos: u64, at: Timestamp) -> Option<u64> {
        let mut rates = self.0.lock();
        let Some(known) = rates.get_mut(key) else {
            rates.insert(key.to_owned(), Rate { nanos, at, rate: None });
            return None;
        };
        let micros = at.as_micros() - known.at.as_micros();
        if micros >= LEAST_MICROS {
            // A counter that went back began anew.
            let used = u128::from(nanos.saturating_sub(known.nanos)) * 1_000_000;
            let rate = u64::try_from(used / u128::from(micros.unsigned_abs())).ok();
            *known = Rate { nanos, at, rate };
        }
        known.rate
    }

    fn are_recent(&self, now: Timestamp) -> bool {
        self.0.lock().get(NODE).is_some_and(|known| known.rate.is_some() && now.since(known.at) < RECENT)
    }

    /// Forgets what was not read at this moment.
    fn forget(&self, keep: impl Fn(&str) -> bool) {
        self.0.lock().retain(|key, _| keep(key));
    }
}

/// The `stats/v1alpha1` Summary of now.
pub(super) async fn current(state: &State) -> Value {
    if !state.rates.are_recent(state.clock.now()) {
        summary(state, &read(state).await);
        tokio::time::sleep(BETWEEN).await;
    }
    summary(state, &read(state).await)
}

fn summary(state: &State, reading: &Reading) -> Value {
    let time = rfc3339(reading.at);
    let known: std::collections::BTreeSet<&str> = reading
        .pods
        .iter()
        .flat_map(|pod| std::iter::once(meta(&pod.view.pod.metadata.uid)).chain(pod.containers.iter().map(|c| c.usage.container_id.as_str())))
        .collect();
    state.rates.forget(|key| matches!(key, NODE | "pods") || known.contains(key));
    let cpu = |key: &str, nanos: u64| {
        let mut cpu = json!({"time": time, "usageCoreNanoSeconds": nanos});
        if let Some(rate) = state.rates.note(key, nanos, reading.at) {
            cpu["usageNanoCores"] = rate.into();
        }
        cpu
    };
    let pods: Vec<Value> = reading.pods.iter().map(|pod| pod_stats(pod, &time, &cpu, &reading.node)).collect();
    let NodeReading { memory, swap, paging, network, disk, images, layers, .. } = &reading.node;
    let used = memory.total.saturating_sub(memory.available);
    let mut node = json!({
        "nodeName": state.config.node_name,
        "startTime": rfc3339(state.started),
        "cpu": cpu(NODE, reading.node.cpu_nanos),
        "memory": {"time": time, "availableBytes": memory.available, "usageBytes": used, "workingSetBytes": used,
            "rssBytes": paging.rss, "pageFaults": paging.faults, "majorPageFaults": paging.major_faults},
        "swap": {"time": time, "swapAvailableBytes": swap.available, "swapUsageBytes": swap.total.saturating_sub(swap.available)},
        "network": network_stats(network, &time),
        "fs": space(*disk, &time),
        "rlimit": {"time": time, "maxpid": machine::max_pid(), "curproc": machine::processes()},
    });
    add_stalls(&mut node, &reading.node.stalls, &time);
    if let Some(pods) = &reading.node.pods {
        node["systemContainers"] = json!([{"name": "pods", "startTime": rfc3339(state.started),
            "cpu": cpu("pods", pods.cpu_nanos), "memory": memory_stats(pods, &time), "swap": {"time": time, "swapUsageBytes": pods.swap}}]);
        add_stalls(&mut node["systemContainers"][0], &reading.node.pods_stalls, &time);
    }
    if let Some(images) = images {
        node["runtime"] = json!({"imageFs": space(*images, &time), "containerFs": space(layers.unwrap_or(*images), &time)});
    }
    json!({"node": node, "pods": pods})
}

fn pod_stats(pod: &PodReading, time: &str, cpu: &impl Fn(&str, u64) -> Value, node: &NodeReading) -> Value {
    let (disk, layers) = (node.disk, node.layers.or(node.images).unwrap_or(node.disk));
    let m = &pod.view.pod.metadata;
    let mut out = json!({"podRef": {"name": m.name, "namespace": m.namespace, "uid": m.uid}});
    let sandbox = pod.view.runtime.sandboxes.first();
    out["startTime"] = sandbox.map(|sandbox| rfc3339(sandbox.created_at)).into();
    let containers = pod.containers.iter().map(|container| {
        let usage = &container.usage;
        let mut stats = json!({
            "name": usage.name,
            "cpu": cpu(&usage.container_id, usage.cpu_nanos),
            "memory": {"time": time, "usageBytes": usage.memory_usage, "workingSetBytes": usage.memory_working_set, "rssBytes": usage.memory_rss,
                "pageFaults": container.cgroup.page_faults, "majorPageFaults": container.cgroup.major_page_faults},
            "swap": {"time": time, "swapUsageBytes": container.cgroup.swap},
            "rootfs": share_of(layers, usage.disk_used, Some(usage.inodes_used), time),
            "logs": share_of(disk, container.log_bytes, None, time),
        });
        if container.limits.memory > 0 {
            stats["memory"]["availableBytes"] = container.limits.memory.saturating_sub(usage.memory_working_set).into();
        }
        stats["startTime"] = container.started.map(rfc3339).into();
        add_stalls(&mut stats, &container.stalls, time);
        stats
    });
    out["containers"] = containers.collect();
    if let Some(usage) = &pod.usage {
        out["cpu"] = cpu(meta(&m.uid), usage.cpu_nanos);
        out["memory"] = memory_stats(usage, time);
        if pod.memory_limit > 0 {
            out["memory"]["availableBytes"] = pod.memory_limit.saturating_sub(usage.working_set).into();
        }
        out["swap"] = json!({"time": time, "swapUsageBytes": usage.swap});
        out["process_stats"] = json!({"process_count": usage.processes});
        add_stalls(&mut out, &pod.stalls, time);
    }
    if let Some(network) = &pod.network {
        out["network"] = network_stats(network, time);
    }
    if !pod.volumes.is_empty() {
        out["volume"] = pod.volumes.iter().map(|volume| volume_stats(volume, meta(&m.namespace), time)).collect();
    }
    let is_empty_dir = |volume: &&Volume| crate::node::local_storage::empty_dirs(&pod.view.pod).any(|empty| empty.name == volume.name);
    let empty_dirs = pod.volumes.iter().filter(is_empty_dir).map(|volume| volume.used.bytes);
    let written: u64 = pod.containers.iter().map(|container| container.usage.disk_used + container.log_bytes).chain(empty_dirs).sum();
    out["ephemeral-storage"] = share_of(disk, written, None, time);
    out
}

/// Adds `psi` to the `cpu`, `memory` and `io` of a node, pod or container.
fn add_stalls(stats: &mut Value, stalls: &Stalls, time: &str) {
    for (resource, psi) in [("cpu", stalls.cpu), ("memory", stalls.memory), ("io", stalls.io)] {
        if let Some(psi) = psi {
            stats[resource]["time"] = time.into();
            stats[resource]["psi"] = json!(psi);
        }
    }
}

fn volume_stats(volume: &Volume, namespace: &str, time: &str) -> Value {
    let mut stats = share_of(volume.space, volume.used.bytes, Some(volume.used.inodes), time);
    stats["name"] = volume.name.as_str().into();
    if let Some(claim) = &volume.claim {
        stats["pvcRef"] = json!({"name": claim, "namespace": namespace});
    }
    stats
}

fn memory_stats(usage: &CgroupUsage, time: &str) -> Value {
    json!({"time": time, "usageBytes": usage.memory, "workingSetBytes": usage.working_set, "rssBytes": usage.rss,
        "pageFaults": usage.page_faults, "majorPageFaults": usage.major_page_faults})
}

/// The first interface, as the whole's own, and all of them.
fn network_stats(interfaces: &[Interface], time: &str) -> Value {
    let one = |interface: &Interface| {
        let pairs = [
            ("rxBytes", interface.received),
            ("rxErrors", interface.receive_errors),
            ("txBytes", interface.sent),
            ("txErrors", interface.send_errors),
        ];
        let mut fields: Map<String, Value> = pairs.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect();
        fields.insert("name".to_owned(), interface.name.as_str().into());
        fields
    };
    let mut all: Map<String, Value> = interfaces.first().map(one).unwrap_or_default();
    all.insert("time".to_owned(), time.into());
    all.insert("interfaces".to_owned(), interfaces.iter().map(|interface| Value::Object(one(interface))).collect());
    Value::Object(all)
}

fn space(space: Space, time: &str) -> Value {
    share_of(space, space.size.saturating_sub(space.available), Some(space.inodes.saturating_sub(space.inodes_free)), time)
}

/// A filesystem's size, with what one part uses of it.
fn share_of(space: Space, bytes: u64, inodes: Option<u64>, time: &str) -> Value {
    let mut stats = json!({"time": time, "availableBytes": space.available, "capacityBytes": space.size, "usedBytes": bytes,
        "inodes": space.inodes, "inodesFree": space.inodes_free});
    if let Some(inodes) = inodes {
        stats["inodesUsed"] = inodes.into();
    }
    stats
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_is_that_since_the_reading_before() {
        let rates = Rates::default();
        let at = |millis: i64| Timestamp::from_micros(millis * 1000);
        assert_eq!(rates.note("a", 1_000_000_000, at(0)), None);
        assert_eq!(rates.note("a", 1_500_000_000, at(500)), None, "too soon");
        assert_eq!(rates.note("a", 2_000_000_000, at(2000)), Some(500_000_000), "half a CPU");
        assert_eq!(rates.note("a", 2_500_000_000, at(2500)), Some(500_000_000), "the one before");
        assert_eq!(rates.note("a", 0, at(4000)), Some(0), "a new counter");
        assert!(!rates.are_recent(at(0)), "the node was never read");
        rates.note(NODE, 0, at(0));
        assert!(!rates.are_recent(at(100)), "once is no rate");
        rates.note(NODE, 0, at(2000));
        assert!(rates.are_recent(at(10_000)) && !rates.are_recent(at(3_600_000)));
        rates.forget(|key| key != "a");
        assert_eq!(rates.note("a", 1, at(9000)), None);
    }
}

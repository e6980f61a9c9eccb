//! `/metrics/cadvisor`: cAdvisor's families for each container, for each pod's network, and for the node.

use wheelhouse_runtime::metrics::Exposition as Page;

use super::pages::seconds;
use super::stats::{ContainerReading, NodeReading, PodReading, Reading};
use crate::node::machine::Machine;
use crate::pods::cgroup_details::CgroupDetails;
use crate::pods::pressure::{Psi, Stalls};
use crate::pods::usage::{DiskIo, Interface};
use crate::spec::meta;

type Labels<'a> = Vec<(&'a str, &'a str)>;

/// The node's series have the labels of cAdvisor's root cgroup.
const ROOT: [(&str, &str); 6] = [("container", ""), ("id", "/"), ("image", ""), ("name", ""), ("namespace", ""), ("pod", "")];

struct Container<'a> {
    labels: Labels<'a>,
    now: &'a ContainerReading,
    details: CgroupDetails,
}

/// A name, a help text and a container's value. A name that ends in `_total` is a counter's.
type Family = (&'static str, &'static str, fn(&Container<'_>) -> Option<f64>);

const FAMILIES: &[Family] = &[
    ("container_cpu_cfs_periods_total", "Enforcement periods of the CPU limit.", |c| count(c.now.cgroup.periods)),
    ("container_cpu_cfs_throttled_periods_total", "Periods with throttling.", |c| count(c.now.cgroup.throttled_periods)),
    ("container_cpu_cfs_throttled_seconds_total", "Time spent throttled.", |c| Some(seconds(c.now.cgroup.throttled_nanos))),
    ("container_cpu_system_seconds_total", "CPU time in the kernel.", |c| Some(seconds(c.details.system_micros * 1000))),
    (CPU_USAGE, "Cumulative cpu time consumed in seconds.", |c| Some(seconds(c.now.usage.cpu_nanos))),
    ("container_cpu_user_seconds_total", "CPU time outside the kernel.", |c| Some(seconds(c.details.user_micros * 1000))),
    ("container_fs_usage_bytes", "Number of bytes that are consumed by the container on this filesystem.", |c| count(c.now.usage.disk_used)),
    ("container_last_seen", "Time of the last reading, in seconds since 1970.", |c| Some((c.now.usage.at / 1_000_000_000) as f64)),
    ("container_memory_cache", "Page cache in bytes.", |c| count(c.now.cgroup.cache)),
    ("container_memory_failcnt", "Times that the memory reached its limit.", |c| count(c.details.limit_hits)),
    ("container_memory_mapped_file", "Bytes of files that are mapped into memory.", |c| count(c.details.mapped_file)),
    ("container_memory_max_usage_bytes", "The most memory that was in use.", |c| count(c.details.peak?)),
    ("container_memory_rss", "Size of RSS in bytes.", |c| count(c.now.usage.memory_rss)),
    ("container_memory_swap", "Swap in bytes.", |c| count(c.now.cgroup.swap)),
    ("container_memory_total_active_file_bytes", "Page cache that was used recently.", |c| count(c.details.active_file)),
    ("container_memory_total_inactive_file_bytes", "Page cache that the kernel would drop first.", |c| count(c.details.inactive_file)),
    ("container_memory_usage_bytes", "Memory in use, with all page cache.", |c| count(c.now.usage.memory_usage)),
    ("container_memory_working_set_bytes", "Current working set in bytes.", |c| count(c.now.usage.memory_working_set)),
    ("container_oom_events_total", "Processes of a running container that were killed for lack of memory.", |c| count(c.now.limits.oom_kills)),
    ("container_processes", "Processes in the container.", |c| count(c.details.processes)),
    ("container_spec_cpu_period", "Length of the CPU limit's period in microseconds.", |c| count(c.now.limits.cpu_period?)),
    ("container_spec_cpu_quota", "Microseconds of CPU time in each period, if there is a limit.", |c| count(c.now.limits.cpu_quota?)),
    ("container_spec_cpu_shares", "The CPU request in 1,024ths of a core.", |c| count(c.details.cpu_shares)),
    ("container_spec_memory_limit_bytes", "Memory limit in bytes, or 0 without one.", |c| count(c.now.limits.memory)),
    ("container_start_time_seconds", "Start time of the container since unix epoch in seconds.", |c| {
        Some(c.now.started.map_or(0, |at| at.as_secs()) as f64)
    }),
    ("container_threads", "Threads in the container.", |c| count(c.now.cgroup.processes)),
    ("container_threads_max", "Limit of threads, or 0 without one.", |c| count(c.details.max_threads)),
];
const CPU_USAGE: &str = "container_cpu_usage_seconds_total";

fn count(number: u64) -> Option<f64> {
    Some(number as f64)
}

pub(super) fn page(reading: &Reading, machine: &Machine, cgroup_v2: bool, pause_image: &str) -> String {
    let mut containers = Vec::new();
    for pod in &reading.pods {
        for now in &pod.containers {
            let labels = labels(pod, &now.usage.name, &now.cgroup_path, &now.image, &now.usage.container_id);
            containers.push(Container { labels, now, details: CgroupDetails::read(&now.cgroup_path, cgroup_v2) });
        }
    }
    let mut writer = Writer { page: Page::default(), millis: Some(reading.at.as_micros() / 1000) };
    for (name, help, of) in FAMILIES {
        let values = containers.iter().filter_map(|container| Some((container.labels.clone(), of(container)?)));
        let all = values.chain(of_root(name, &reading.node).map(|value| (ROOT.to_vec(), value)));
        writer.family(name, help, all.map(|(labels, value)| (if *name == CPU_USAGE { with(labels, "cpu", "total") } else { labels }, value)));
    }
    writer.page_faults(&containers);
    writer.disks(&containers);
    writer.network(reading, pause_image);
    writer.pressure(&containers, &reading.node);
    let identity = vec![("boot_id", machine.boot_id.as_str()), ("machine_id", &machine.machine_id), ("system_uuid", &machine.system_uuid)];
    writer.millis = None;
    writer.family("machine_cpu_cores", "Number of logical CPU cores.", [(identity.clone(), machine.cpus.into())]);
    writer.family("machine_memory_bytes", "Amount of memory installed on the machine.", [(identity.clone(), machine.memory as f64)]);
    writer.family("machine_swap_bytes", "Amount of swap on the machine.", [(identity, machine.swap as f64)]);
    writer.page.0
}

fn of_root(family: &str, node: &NodeReading) -> Option<f64> {
    match family {
        CPU_USAGE => Some(seconds(node.cpu_nanos)),
        "container_memory_working_set_bytes" => count(node.memory.total.saturating_sub(node.memory.available)),
        _ => None,
    }
}

fn labels<'a>(pod: &'a PodReading, container: &'a str, cgroup: &'a str, image: &'a str, id: &'a str) -> Labels<'a> {
    let m = &pod.view.pod.metadata;
    vec![("container", container), ("id", cgroup), ("image", image), ("name", id), ("namespace", meta(&m.namespace)), ("pod", meta(&m.name))]
}

/// Adds a label in its alphabetical place.
fn with<'a>(mut labels: Labels<'a>, name: &'a str, value: &'a str) -> Labels<'a> {
    labels.insert(labels.partition_point(|(other, _)| *other < name), (name, value));
    labels
}

struct Writer {
    page: Page,
    millis: Option<i64>,
}

impl Writer {
    fn family<'a>(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (Labels<'a>, f64)>) {
        self.page.family(name, if name.ends_with("_total") { "counter" } else { "gauge" }, help);
        for (labels, value) in samples {
            self.page.sample(name, &labels, value, self.millis);
        }
    }

    /// A container's cgroup has no children, so both scopes are equal.
    fn page_faults(&mut self, containers: &[Container<'_>]) {
        let mut samples = Vec::new();
        for Container { labels, now, .. } in containers {
            for (kind, faults) in [("pgfault", now.cgroup.page_faults), ("pgmajfault", now.cgroup.major_page_faults)] {
                samples.extend(
                    ["container", "hierarchy"].map(|scope| (with(with(labels.clone(), "failure_type", kind), "scope", scope), faults as f64)),
                );
            }
        }
        self.family("container_memory_failures_total", "Page faults.", samples);
    }

    fn disks(&mut self, containers: &[Container<'_>]) {
        type Of = fn(&DiskIo) -> u64;
        let families: [(&str, &str, Of); 4] = [
            ("container_fs_reads_total", "Completed reads.", |disk| disk.reads),
            ("container_fs_writes_total", "Completed writes.", |disk| disk.writes),
            ("container_fs_reads_bytes_total", "Bytes read.", |disk| disk.read_bytes),
            ("container_fs_writes_bytes_total", "Bytes written.", |disk| disk.written_bytes),
        ];
        let disks = containers.iter().flat_map(|c| c.now.disks.iter().map(|(device, disk)| (with(c.labels.clone(), "device", device), disk)));
        let disks: Vec<_> = disks.collect();
        for (name, help, of) in families {
            self.family(name, help, disks.iter().map(|(labels, disk)| (labels.clone(), of(disk) as f64)));
        }
    }

    fn network(&mut self, reading: &Reading, pause_image: &str) {
        type Of = fn(&Interface) -> u64;
        let families: [(&str, &str, Of); 8] = [
            ("container_network_receive_packets_total", "Packets received", |i| i.packets_received),
            ("container_network_receive_packets_dropped_total", "Incoming packets dropped", |i| i.receive_drops),
            ("container_network_transmit_packets_total", "Packets transmitted", |i| i.packets_sent),
            ("container_network_transmit_packets_dropped_total", "Outgoing packets dropped", |i| i.send_drops),
            ("container_network_receive_bytes_total", "Cumulative count of bytes received", |i| i.received),
            ("container_network_receive_errors_total", "Cumulative count of errors encountered while receiving", |i| i.receive_errors),
            ("container_network_transmit_bytes_total", "Cumulative count of bytes transmitted", |i| i.sent),
            ("container_network_transmit_errors_total", "Cumulative count of errors encountered while transmitting", |i| i.send_errors),
        ];
        let mut interfaces = Vec::new();
        for pod in &reading.pods {
            let sandbox = labels(pod, "", &pod.sandbox_cgroup, pause_image, pod.view.runtime.ready_sandbox().map_or("", |sandbox| &sandbox.id));
            interfaces.extend(pod.network.iter().flatten().map(|interface| (with(sandbox.clone(), "interface", &interface.name), interface)));
        }
        for (name, help, of) in families {
            self.family(name, help, interfaces.iter().map(|(labels, interface)| (labels.clone(), of(interface) as f64)));
        }
    }

    fn pressure(&mut self, containers: &[Container<'_>], node: &NodeReading) {
        let all: Vec<_> = containers.iter().map(|c| (c.labels.clone(), &c.now.stalls)).chain([(ROOT.to_vec(), &node.stalls)]).collect();
        type Of = fn(&Stalls) -> Option<Psi>;
        let resources: [(&str, Of); 3] = [("cpu", |stalls| stalls.cpu), ("memory", |stalls| stalls.memory), ("io", |stalls| stalls.io)];
        for (resource, of) in resources {
            for (kind, tasks, is_full) in [("stalled", "all tasks", true), ("waiting", "some tasks", false)] {
                let micros = |psi: Psi| if is_full { psi.full.total } else { psi.some.total };
                let samples = all.iter().filter_map(|(labels, stalls)| Some((labels.clone(), micros(of(stalls)?) as f64 / 1e6)));
                self.family(
                    &format!("container_pressure_{resource}_{kind}_seconds_total"),
                    &format!("Time in which {tasks} waited for {resource}."),
                    samples,
                );
            }
        }
    }
}

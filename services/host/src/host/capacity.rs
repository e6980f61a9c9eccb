//! What operators see of this machine: the report in its heartbeat, and the metrics of its disk, certificates and clusters' owners.

use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};
use wheelhouse_base::Timestamp;
use wheelhouse_client::kubeconfig::Connection;
use wheelhouse_fleet::capacity::{Largest, Machine, REPLICA_BYTES};
use wheelhouse_pki::{CertificateInfo, certificates_from_pem};
use wheelhouse_rocks::HostDisk;
use wheelhouse_runtime::metrics::Counter;
use wheelhouse_runtime::{Metrics, certificate_expiry, telemetry};

use crate::host::Host;
use crate::host::memory::measure;

/// From an NVMe drive to a disk that stalls.
const SYNC_BOUNDS: &[f64] = &[0.0005, 0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0, 5.0];

/// Measures the machine for each heartbeat.
pub(crate) struct Gauge {
    at: Instant,
    cpu_time: Duration,
}

impl Gauge {
    pub fn start() -> Self {
        Self { at: Instant::now(), cpu_time: Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default() }
    }

    pub fn read(&mut self, host: &Host, incarnation: &str) -> Machine {
        let before = std::mem::replace(self, Self::start());
        let millicores = self.cpu_time.saturating_sub(before.cpu_time).as_micros() / (self.at - before.at).as_millis().max(1);
        let (disk_bytes, disk_free_bytes) = host.groups.disk().space().map_or((0, 0), |space| (space.total, space.free));
        let (reserved, unused) = reservations(host);
        host.memory.set_unused_reservations(unused);
        Machine {
            incarnation: incarnation.to_owned(),
            version: telemetry::version().to_owned(),
            memory_bytes: measure::resident(),
            memory_limit_bytes: host.memory.limit(),
            memory_expected_bytes: expected_bytes(host).saturating_add(unused),
            memory_reserved_bytes: reserved,
            largest: largest(host),
            disk_bytes,
            disk_free_bytes,
            cpu_millicores: u64::try_from(millicores).unwrap_or(0),
            cpus: std::thread::available_parallelism().map_or(1, |cpus| cpus.get() as u64),
            agents: None,
        }
    }
}

/// See [`Machine::memory_expected_bytes`].
fn expected_bytes(host: &Host) -> u64 {
    let tenants = host.running().into_values().filter(|replica| !replica.id.cluster.is_system());
    tenants.map(|replica| REPLICA_BYTES.saturating_sub(replica.memory.measure().total())).sum()
}

fn largest(host: &Host) -> Option<Largest> {
    let tenants = host.running().into_values().filter(|replica| !replica.id.cluster.is_system());
    tenants
        .map(|replica| Largest { cluster: replica.id.cluster.clone(), memory_bytes: replica.memory.measure().total() })
        .max_by_key(|it| it.memory_bytes)
}

/// The sum of the replicas' reservations, and the part of it that they do not use.
fn reservations(host: &Host) -> (u64, u64) {
    let reserved = host.running().into_values().filter(|replica| replica.store.reserved_memory() > 0);
    reserved.fold((0, 0), |(all, unused): (u64, u64), replica| {
        let bytes = replica.store.reserved_memory();
        let used = replica.memory.measure().total();
        (all.saturating_add(bytes), unused.saturating_add(bytes.saturating_sub(used)))
    })
}

pub(crate) fn measure_syncs(disk: &HostDisk, metrics: &Metrics) {
    let help = "Time of a write to the database with its sync.";
    let syncs = metrics.histogram("wheelhouse_host_disk_sync_duration_seconds", help, SYNC_BOUNDS, &[]);
    disk.observe_syncs(move |took| syncs.observe(took.as_secs_f64()));
}

pub(crate) fn replica_faults(metrics: &Metrics) -> Counter {
    metrics.counter("wheelhouse_host_replica_faults_total", "Faults and failed starts of replicas.", &[])
}

/// Fills `metrics`, which must be new for each scrape so that clusters that have left disappear.
pub(crate) fn report(host: &Host, metrics: &Metrics) {
    let disk = host.groups.disk();
    let help = "Age of the write to the database that is in progress, or 0.";
    metrics.gauge("wheelhouse_host_disk_sync_outstanding_seconds", help, &[]).set(disk.latency().outstanding.as_secs_f64());
    if let Some(space) = disk.space() {
        metrics.gauge("wheelhouse_host_disk_size_bytes", "Size of the database's file system.", &[]).set(space.total as f64);
        metrics.gauge("wheelhouse_host_disk_free_bytes", "Free space on the database's file system.", &[]).set(space.free as f64);
        metrics.gauge("wheelhouse_host_disk_reserve_bytes", "Free space below which writes are refused.", &[]).set(disk.reserve() as f64);
    }
    report_certificates(host, metrics);
    // Prometheus sees the first faults as an increase only if the counter began at zero.
    replica_faults(&host.metrics);
    let census = host.census.lock().upgrade();
    if let Some(census) = census {
        census.export(metrics);
    }
    for replica in host.running().values() {
        let (orders, cluster) = (replica.orders(), ("cluster", replica.id.cluster.as_str()));
        let spec = orders.borrow();
        let labels = [cluster, ("tenant", spec.account().unwrap_or_default()), ("name", spec.cluster_ref.name.as_str())];
        metrics.gauge("wheelhouse_cluster_info", "Always 1. Maps a cluster's ID to its tenant and name.", &labels).set(1.0);
        // During a rotation the newer CA counts.
        if let Some(at) = certificates_from_pem(&replica.bundle().trusted_cas()).iter().filter_map(|der| expiry(der)).max() {
            metrics
                .gauge("wheelhouse_cluster_ca_expiration_timestamp_seconds", "Time at which the cluster's CA expires.", &[cluster])
                .set(at.as_secs() as f64);
        }
    }
}

fn report_certificates(host: &Host, metrics: &Metrics) {
    let text = |file: &str| host.directory.text(file).unwrap_or_default();
    for (name, der) in ["host", "operator-ca"].into_iter().zip(certificates_from_pem(&text("tls.crt"))) {
        if let Some(at) = expiry(&der) {
            certificate_expiry::report(metrics, name, at);
        }
    }
    for name in ["tenant-api", "node-groups", "operator"] {
        let connection = Connection::parse(&text(&format!("credentials/{name}.kubeconfig"))).ok();
        if let Some(at) = connection.as_ref().and_then(Connection::certificate).and_then(expiry) {
            certificate_expiry::report(metrics, &format!("{name}.kubeconfig"), at);
        }
    }
}

fn expiry(der: &[u8]) -> Option<Timestamp> {
    CertificateInfo::parse(der).ok().map(|info| info.validity.not_after)
}

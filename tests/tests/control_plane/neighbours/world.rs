//! A service under a memory cap, with a neighbour that writes all the time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::timeout;
use wheelhouse_client::{Client, kubeconfig};
use wheelhouse_tests::process::HOSTS;
use wheelhouse_tests::webhook::Webhook;
use wheelhouse_tests::{Kubectl, Options, Process, Service, string, until};

use super::SOON;

/// A runaway host gains a few MiB in this time.
const CAP_INTERVAL: Duration = Duration::from_millis(25);

const WRITE_INTERVAL: Duration = Duration::from_millis(250);
const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// The neighbour deletes older ConfigMaps, so it stays small.
const KEPT_ORDERS: u64 = 50;

/// The fields are dropped in their order, so the cap outlives the hosts.
pub struct World {
    _neighbour: Repeating,
    pub service: Service,
    _cap: Repeating,
    /// The hosts may call it.
    pub webhook: Webhook,
    pub tally: Arc<Tally>,
    neighbour_id: String,
}

#[derive(Default)]
pub struct Tally {
    /// The neighbour's acknowledged writes, and the longest time that one took.
    pub writes: AtomicU64,
    pub slowest_millis: AtomicU64,
    /// Of any host.
    pub peak_bytes: AtomicU64,
    harms: Mutex<Vec<String>>,
}

impl World {
    pub fn start(limit_mib: u64) -> Self {
        let (webhook, tally) = (Webhook::start(), Arc::<Tally>::default());
        let environment = vec![("WHEELHOUSE_MEMORY_LIMIT_MIB", limit_mib.to_string()), ("WHEELHOUSE_EGRESS_ALLOW", webhook.address().to_owned())];
        let service = Service::start_with(Options { environment, ..Options::default() });
        let cap = cap(&service, (limit_mib << 20) / 4 * 5, tally.clone());
        let tenant = service.tenant("neighbour");
        let shop = tenant.create_cluster("shop");
        store_secrets(&shop, 3);
        let neighbour_id = string(&tenant.json("cluster get shop")["id"]);
        Self { _neighbour: write_orders(&shop, tally.clone()), service, _cap: cap, webhook, tally, neighbour_id }
    }

    #[track_caller]
    pub fn assert_unharmed(&self) {
        let harms = self.tally.harms.lock().join("\n");
        assert!(harms.is_empty(), "{harms}");
        assert!(!is_stopped(&self.service, &self.neighbour_id), "a host has stopped the neighbour");
    }

    /// Like [`until`], and fails at the first harm.
    pub fn until(&self, what: &str, mut condition: impl FnMut() -> bool) {
        until(what, SOON, || {
            self.assert_unharmed();
            condition().then_some(())
        });
    }

    /// Keeps the present load for as long as the neighbour needs for these writes.
    pub fn until_neighbour_writes(&self, count: u64) {
        let wanted = self.tally.writes.load(Ordering::Relaxed) + count;
        self.until("the neighbour writes", || self.tally.writes.load(Ordering::Relaxed) >= wanted);
    }
}

/// Whether any host has stopped its replica of the cluster for lack of memory.
pub fn is_stopped(service: &Service, cluster_id: &str) -> bool {
    let stopped = |host: &str| std::fs::read_to_string(service.data().join(host).join("stopped-for-memory.json")).unwrap_or_default();
    HOSTS.iter().any(|host| stopped(host).contains(cluster_id))
}

/// Their data is random, so it stays in memory at its full size.
pub fn store_secrets(cluster: &Kubectl, mib: usize) {
    for _ in 0..2 * mib {
        let mut data = vec![0_u8; 384 << 10];
        rand::fill(&mut data[..]);
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"generateName": "release-"}, "data": {"a": STANDARD.encode(data)}});
        create(cluster, &secret);
    }
}

/// Unlike `apply`, it keeps no copy in an annotation.
pub fn create(cluster: &Kubectl, manifest: &Value) {
    cluster.feed(&["create", "--validate=false", "-f", "-"], &manifest.to_string()).ok();
}

/// Kills a host of this service that takes more than `bytes`, as the kernel would, and records each host that ends.
fn cap(service: &Service, bytes: u64, tally: Arc<Tally>) -> Repeating {
    let (data, mut hosts) = (service.data(), HOSTS.map(|name| (name, Some(service.host(name)))));
    Repeating::start(CAP_INTERVAL, move || {
        for (name, host) in &mut hosts {
            let Some(process) = *host else {
                *host = Process::of_host(&data, name);
                continue;
            };
            let used = process.anonymous();
            tally.peak_bytes.fetch_max(*used.as_ref().unwrap_or(&0), Ordering::Relaxed);
            let harm = match used {
                Ok(used) if used <= bytes => continue,
                Ok(used) => format!("{name} took {} MiB; killing it: {:?}", used >> 20, process.signal("KILL")),
                Err(_) => format!("{name} has ended"),
            };
            tally.harms.lock().push(harm);
            *host = None;
        }
    })
}

/// No request is repeated.
fn write_orders(cluster: &Kubectl, tally: Arc<Tally>) -> Repeating {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("the runtime starts");
    let client = runtime.block_on(async { kubeconfig::client(&cluster.kubeconfig()) }).expect("the kubeconfig is valid");
    let mut numbers = 0..;
    Repeating::start(WRITE_INTERVAL, move || {
        let (number, began) = (numbers.next().expect("the range has no end"), Instant::now());
        match runtime.block_on(async { timeout(WRITE_TIMEOUT, write_order(&client, number)).await.context("no response")? }) {
            Ok(()) => drop(tally.writes.fetch_add(1, Ordering::Relaxed)),
            Err(error) => tally.harms.lock().push(format!("the neighbour's write {number} failed: {error:#}")),
        }
        tally.slowest_millis.fetch_max(began.elapsed().as_millis() as u64, Ordering::Relaxed);
    })
}

async fn write_order(client: &Client, number: u64) -> Result<()> {
    let maps = client.api("", "v1", "configmaps", "default");
    maps.create::<Value>(&json!({"metadata": {"name": format!("order-{number}")}, "data": {"a": "x".repeat(1000)}})).await?;
    if let Some(old) = number.checked_sub(KEPT_ORDERS) {
        maps.delete(&format!("order-{old}"), &Default::default()).await?;
    }
    Ok(())
}

/// A thread that repeats a step until this is dropped.
struct Repeating {
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Repeating {
    fn start(interval: Duration, mut step: impl FnMut() + Send + 'static) -> Self {
        let is_stopped = Arc::<AtomicBool>::default();
        let stop = is_stopped.clone();
        let thread = std::thread::spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                step();
                std::thread::park_timeout(interval);
            }
        });
        Self { is_stopped, thread: Some(thread) }
    }
}

impl Drop for Repeating {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::Relaxed);
        let has_panicked = self.thread.take().is_some_and(|thread| thread.join().is_err());
        assert!(!has_panicked || std::thread::panicking(), "a thread of the test has panicked");
    }
}

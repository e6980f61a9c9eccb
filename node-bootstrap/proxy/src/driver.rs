//! Watches, plans, applies.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use k8s_openapi::api::core::v1::{Node, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use tokio::sync::{mpsc, watch};
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_client::informer::{Change, Resource, forward};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_net::nft::{self, NftError};
use wheelhouse_net::{Cidr, Family, Feature, Holder, KernelSupport, Patch, Recheck, Ruleset};
use wheelhouse_runtime::{Metrics, Stop, Tasks};

use crate::announce::{Announceable, Declared};
use crate::facts::{NodeFacts, ServiceFacts, ServiceName, SliceFacts};
use crate::health::{self, HealthServers, ProxyHealth, Rules};
use crate::metrics::ProxyMetrics;
use crate::planner::Planner;
use crate::{TABLE, announce, conntrack, half_open, untranslated};

/// Changes that wait for the planner. A slower planner slows the watches down.
const CHANGES: usize = 256;

/// Time between two transactions under constant change; the first change after a quiet while waits for nothing.
const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// How often it is made sure that the tables still exist, and how soon a failed transaction is tried again.
const VERIFY: Duration = Duration::from_secs(15);
const RETRY: Duration = Duration::from_secs(1);

/// Time for health checks under way at the end.
const STOP_GRACE: Duration = Duration::from_secs(1);

/// The taint of a node that an autoscaler drains.
const TO_BE_DELETED: &str = "ToBeDeletedByClusterAutoscaler";
const EXCLUDE_FROM_LOAD_BALANCERS: &str = "node.kubernetes.io/exclude-from-external-load-balancers";

const SERVICES: Resource = Resource { group: "", version: "v1", plural: "services" };
const SLICES: Resource = Resource { group: "discovery.k8s.io", version: "v1", plural: "endpointslices" };
const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };

#[derive(Clone, Debug)]
pub struct Config {
    pub node_name: String,
    /// Tells the cluster from others whose nodes share a link.
    pub cluster: String,
    /// Networks of all pods of the cluster, in CIDR notation: who calls a cluster IP from elsewhere is masqueraded.
    pub cluster_cidrs: Vec<String>,
    /// Service addresses that this node answers at itself, such as DNS.
    pub own_addresses: BTreeSet<IpAddr>,
    /// Where `/healthz` and `/livez` are answered; upstream's port is 10256. None: nowhere.
    pub health_listen: Option<SocketAddr>,
    /// Keeps the announced addresses closed through a firewall's reload.
    pub holder: Holder,
}

#[derive(Debug, thiserror::Error)]
pub enum ProxyError {
    #[error("cannot listen on {0} for health checks")]
    Listen(SocketAddr, #[source] std::io::Error),
    #[error(transparent)]
    Nft(#[from] NftError),
}

/// What arrived.
#[expect(clippy::large_enum_variant, reason = "one is alive per wake-up, and the few that wait are bounded by CHANGES")]
enum Event {
    Service(Change<Service>),
    Slice(Change<EndpointSlice>),
    Node(Change<Node>),
    PodRanges(Vec<String>),
}

/// Runs until it is told to stop. The rules stay in the kernel: connections go on while the node's program is replaced.
///
/// Fails at once where nothing can work: no `nft`, or a port in use. Everything else is tried again for ever.
/// It leaves out the rules that the kernel does not support. Each change of `pod_ranges` replaces [`Config::cluster_cidrs`].
pub async fn run(
    kernel: KernelSupport,
    client: Client,
    config: Config,
    pod_ranges: watch::Receiver<Vec<Cidr>>,
    metrics: &Metrics,
    mut stop: Stop,
) -> Result<(), ProxyError> {
    let tasks = Tasks::new("kube-proxy");
    let (status, observed) = watch::channel(ProxyHealth { rules: Rules::NeverSynced, last_updated: Timestamp::default(), is_node_eligible: true });
    if let Some(address) = config.health_listen {
        let listener = health::listen(address).await.map_err(|source| ProxyError::Listen(address, source))?;
        let (observed, metrics) = (observed.clone(), metrics.clone());
        health::serve(&tasks, listener, move |path| {
            let answer = observed.borrow().answer(path, Instant::now());
            let name = if path == "/livez" { "kubeproxy_proxy_livez_total" } else { "kubeproxy_proxy_healthz_total" };
            metrics.counter(name, "Health checks by status code.", &[("code", answer.0.as_str())]).increment();
            answer
        });
    }
    // Is nft there at all? A node without it is told so at once.
    if let Err(error @ NftError::Spawn(_)) = nft::exists(&format!("ip {TABLE}")).await {
        return Err(error.into());
    }
    let mut events = watch_all(&tasks, &client, &config.node_name, pod_ranges);
    let node = NodeFacts { name: config.node_name, zone: None };
    let (announced, addresses) = watch::channel(Announceable::new());
    let (declared, ports) = watch::channel(None);
    tasks.spawn("announce", announce::run(config.cluster, client.clone(), addresses, ports, config.holder, tasks.stop_signal()));
    let (rewritten, cluster_ips) = watch::channel(BTreeSet::new());
    tasks.spawn_until_stopped("untranslated connections", untranslated::run(cluster_ips));
    let (removed_endpoints, to_clean) = mpsc::channel(half_open::QUEUE);
    tasks.spawn_until_stopped("half-open connections", half_open::run(to_clean));
    let mut proxy = Proxy {
        status,
        removed_endpoints,
        measured: ProxyMetrics::new(metrics),
        announced,
        declared,
        rewritten,
        is_excluded: false,
        families: families(&kernel, &config.cluster_cidrs),
        planner: Planner::new(&kernel, node, &config.cluster_cidrs, config.own_addresses),
        listed: Listed::default(),
        slice_owners: BTreeMap::new(),
        is_loaded: false,
        health: HealthServers::new(observed),
        metrics: metrics.clone(),
    };
    let ended = stop.or(proxy.drive(&mut events)).await;
    tasks.stop(STOP_GRACE).await;
    proxy.health.update(&Default::default()).await;
    ended.unwrap_or(Ok(()))
}

/// The families whose tables are written. If the kernel supports none that the cluster uses, the proxy keeps trying and stays unhealthy.
fn families(kernel: &KernelSupport, cluster_cidrs: &[String]) -> Vec<Family> {
    let supported: Vec<Family> = Family::BOTH.into_iter().filter(|family| kernel.features(*family).has(Feature::Services)).collect();
    let is_useful = cluster_cidrs.iter().filter_map(|cidr| cidr.parse::<Cidr>().ok()).any(|cidr| supported.contains(&cidr.family()));
    if is_useful { supported } else { Family::BOTH.to_vec() }
}

fn watch_all(tasks: &Tasks, client: &Client, node_name: &str, mut pod_ranges: watch::Receiver<Vec<Cidr>>) -> mpsc::Receiver<Event> {
    let (sender, receiver) = mpsc::channel(CHANGES);
    let this_node = ListOptions { field_selector: format!("metadata.name={node_name}"), ..ListOptions::default() };
    tasks.spawn_until_stopped(SERVICES.plural, forward(client.clone(), SERVICES, ListOptions::default(), sender.clone(), Event::Service));
    tasks.spawn_until_stopped(SLICES.plural, forward(client.clone(), SLICES, ListOptions::default(), sender.clone(), Event::Slice));
    tasks.spawn_until_stopped(NODES.plural, forward(client.clone(), NODES, this_node, sender.clone(), Event::Node));
    let mut stop = tasks.stop_signal();
    tasks.spawn("pod ranges", async move {
        while let Some(Ok(())) = stop.or(pod_ranges.changed()).await {
            let ranges = pod_ranges.borrow_and_update().iter().map(Cidr::to_string).collect();
            stop.or(sender.send(Event::PodRanges(ranges))).await;
        }
    });
    receiver
}

/// Which lists have arrived: rules made from half of the world would drop services that exist.
#[derive(Default)]
struct Listed {
    services: bool,
    slices: bool,
    node: bool,
}

struct Proxy {
    families: Vec<Family>,
    planner: Planner,
    listed: Listed,
    /// The Service of each slice, by namespace and name. One event can take a slice from one Service to another.
    slice_owners: BTreeMap<(String, String), ServiceName>,
    /// Whether the kernel holds what the planner committed last.
    is_loaded: bool,
    health: HealthServers,
    announced: watch::Sender<Announceable>,
    /// `None` until the Services are listed.
    declared: watch::Sender<Option<Declared>>,
    /// Receives the cluster IPs whenever the whole tables were written.
    rewritten: watch::Sender<BTreeSet<IpAddr>>,
    /// The Node has the label that excludes it from load balancers.
    is_excluded: bool,
    status: watch::Sender<ProxyHealth>,
    removed_endpoints: mpsc::Sender<BTreeSet<IpAddr>>,
    metrics: Metrics,
    measured: ProxyMetrics,
}

impl Proxy {
    async fn drive(&mut self, events: &mut mpsc::Receiver<Event>) -> Result<(), ProxyError> {
        let mut last = None;
        let mut recheck = Recheck::every(VERIFY);
        loop {
            let woken = tokio::select! {
                event = events.recv() => Ok(event),
                () = recheck.due() => Err(()),
                () = tokio::time::sleep(RETRY), if self.is_ready() && !self.is_loaded => Err(()),
            };
            match woken {
                Ok(Some(event)) => {
                    let arrived = Instant::now();
                    self.learn(event);
                    if let Some(last) = last {
                        tokio::time::sleep_until(last + MIN_INTERVAL).await;
                    }
                    while let Ok(event) = events.try_recv() {
                        self.learn(event);
                    }
                    if self.is_ready() && (self.planner.is_dirty() || !self.is_loaded) {
                        self.sync().await;
                        self.measured.change_synced(arrived);
                        last = Some(tokio::time::Instant::now());
                    }
                }
                Ok(None) => return Ok(()),
                Err(_) if self.is_ready() => {
                    self.verify().await;
                    if !self.is_loaded {
                        self.sync().await;
                    }
                }
                Err(_) => {}
            }
            if self.is_loaded {
                announce::publish(&self.declared, Some(self.planner.declared()));
                announce::publish(&self.announced, if self.is_excluded { Announceable::new() } else { self.planner.announceable() });
                self.measured.caught_up();
            }
        }
    }

    fn is_ready(&self) -> bool {
        self.listed.services && self.listed.slices && self.listed.node
    }

    fn learn(&mut self, event: Event) {
        match &event {
            Event::Service(Change::Stored(_) | Change::Deleted(_)) => self.measured.service_changes.increment(),
            Event::Slice(Change::Stored(slice)) => self.measured.slice_changed(slice, true),
            Event::Slice(Change::Deleted(slice)) => self.measured.slice_changed(slice, false),
            _ => {}
        }
        match event {
            Event::Service(Change::Listed(services)) => {
                self.planner.retain_services(&services.iter().map(ServiceFacts::name_of).collect());
                for service in &services {
                    self.planner.set_service(ServiceFacts::name_of(service), ServiceFacts::of(service));
                }
                self.listed.services = true;
            }
            Event::Service(Change::Stored(service)) => self.planner.set_service(ServiceFacts::name_of(&service), ServiceFacts::of(&service)),
            Event::Service(Change::Deleted(service)) => self.planner.set_service(ServiceFacts::name_of(&service), None),
            Event::Slice(Change::Listed(slices)) => {
                let named = |slice: &EndpointSlice| Some((SliceFacts::service_of(slice)?, slice.metadata.name.clone()?));
                self.planner.retain_slices(&slices.iter().filter_map(named).collect());
                self.slice_owners.clear();
                for slice in &slices {
                    self.learn_slice(slice, true);
                }
                self.listed.slices = true;
            }
            Event::Slice(Change::Stored(slice)) => self.learn_slice(&slice, true),
            Event::Slice(Change::Deleted(slice)) => self.learn_slice(&slice, false),
            Event::Node(Change::Listed(nodes)) => {
                for node in &nodes {
                    self.learn_node(node);
                }
                self.listed.node = true;
            }
            Event::PodRanges(ranges) => {
                self.planner.set_pod_ranges(&ranges);
                self.is_loaded = false;
            }
            Event::Node(Change::Stored(node)) => self.learn_node(&node),
            // The node's own object went: its name and zone have not changed, and its pods are still here.
            Event::Node(Change::Deleted(_)) => self.status.send_modify(|status| status.is_node_eligible = false),
        }
    }

    fn learn_node(&mut self, node: &Node) {
        self.is_excluded = node.metadata.labels.as_ref().is_some_and(|labels| labels.contains_key(EXCLUDE_FROM_LOAD_BALANCERS));
        let is_drained = node.spec.iter().flat_map(|spec| spec.taints.iter().flatten()).any(|taint| taint.key == TO_BE_DELETED);
        self.status.send_modify(|status| status.is_node_eligible = !is_drained && node.metadata.deletion_timestamp.is_none());
        self.planner.set_node(NodeFacts::of(node));
    }

    fn learn_slice(&mut self, slice: &EndpointSlice, exists: bool) {
        let key = (slice.metadata.namespace.clone().unwrap_or_default(), slice.metadata.name.clone().unwrap_or_default());
        let owner = SliceFacts::service_of(slice).filter(|_| exists);
        if let Some(previous) = self.slice_owners.remove(&key).filter(|previous| Some(previous) != owner.as_ref()) {
            self.planner.set_slice(previous, key.1.clone(), None);
        }
        if let Some(service) = owner {
            self.planner.set_slice(service.clone(), key.1.clone(), Some(SliceFacts::of(slice)));
            self.slice_owners.insert(key, service);
        }
    }

    async fn sync(&mut self) {
        self.measured.sync_began();
        self.status.send_modify(|status| {
            if let Rules::Current = status.rules {
                status.rules = Rules::StaleSince(Instant::now());
            }
        });
        let commit = self.planner.commit();
        let whole = || transaction(&self.families, self.planner.rulesets().each_ref().map(Ruleset::render));
        let mut is_whole = !self.is_loaded;
        let mut result = if self.is_loaded {
            nft::apply(&transaction(&self.families, commit.patches.each_ref().map(Patch::render))).await
        } else {
            nft::apply(&whole()).await
        };
        if let (true, Err(NftError::Refused(message))) = (self.is_loaded, &result) {
            tracing::warn!(message, "nftables tables were modified externally; rewriting them");
            self.metrics.counter("wheelhouse_proxy_refused_patches_total", "Incremental updates that nftables rejected.", &[]).increment();
            result = nft::apply(&whole()).await;
            is_whole = true;
        }
        self.is_loaded = result.is_ok();
        if let Err(error) = result {
            tracing::error!(%error, "failed to apply the Service rules; retrying");
            self.measured.sync_failures.increment();
            return;
        }
        self.measured.sync_succeeded();
        self.status.send_modify(|status| {
            status.rules = Rules::Current;
            status.last_updated = SystemClock.now();
        });
        if is_whole {
            self.rewritten.send_replace(self.planner.cluster_ips());
        }
        if !commit.removed_tcp_endpoints.is_empty() {
            // If the queue is full, the entries expire by themselves.
            let _ = self.removed_endpoints.try_send(commit.removed_tcp_endpoints);
        }
        if let Err(error) = conntrack::remove(&commit.stale_flows).await {
            tracing::warn!(%error, "failed to delete stale conntrack entries");
        }
        self.health.update(&self.planner.health_checks()).await;
    }

    /// Notices that somebody removed a table.
    async fn verify(&mut self) {
        for family in &self.families {
            match nft::still_exists(&format!("{} {TABLE}", family.keyword())).await {
                Ok(true) => {}
                Ok(false) => {
                    if self.is_loaded {
                        tracing::warn!(family = family.keyword(), "the Service table was deleted; recreating it");
                    }
                    self.is_loaded = false;
                }
                Err(error) => tracing::warn!(%error, "failed to check the Service tables"),
            }
        }
    }
}

/// Joins the IPv4 and IPv6 commands of the given families.
fn transaction(families: &[Family], commands: [String; 2]) -> String {
    Family::BOTH.iter().zip(commands).filter(|(family, _)| families.contains(family)).map(|(_, commands)| commands).collect()
}

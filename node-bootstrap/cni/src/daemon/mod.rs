//! The part that runs on: joins this node's pods with those of the others, and holds policies.
//!
//! ```text
//! Nodes    -> own pod networks: bridge, masquerade, the runtime's configuration; other nodes: routes, VXLAN or WireGuard
//! Pods, Namespaces, NetworkPolicies -> one table of rules for each family
//! ```
//!
//! The pods of other nodes are followed only while a policy needs them. Until they are listed, a new policy allows none of them.
//!
//! The runtime's configuration is written last: with it containerd calls the network ready, and the kubelet starts pods.

mod conflist;
mod fabric;
pub mod firewall;
mod kernel;
mod mesh;
mod mtu;
mod nodes;
mod own_routes;
mod owners;
mod peers;
mod report;
mod tunnel_guard;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace, Node, Pod};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use tokio::sync::{mpsc, watch};
use wheelhouse_client::informer::{Change, Resource, forward};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::cluster::settings::PodEncryption;
use wheelhouse_net::nft::{LoadedTable, NftError};
use wheelhouse_net::program::ProgramError;
use wheelhouse_net::{Cidr, Family, Holder, KernelSupport, Recheck};
use wheelhouse_runtime::{Stop, Tasks};

pub use fabric::{Fabric, NodeNetwork, Routing, plan as plan_fabric};
pub(crate) use kernel::masquerade;
pub use kernel::{FILE as CONFIG_FILE, remove};
pub use mesh::Settings;
use nodes::{Joiner, NodeFacts};
use owners::Owners;
use peers::{Peer, Peers};
pub use report::{PeerCheck, Report};

use crate::gate::{self, Request};
use crate::plugin::{address_owners, reopen_host_ports};
use crate::policy::{self, PodFacts, World};

/// Changes that wait; more hold the watches up.
const CHANGES: usize = 256;

/// After a change, this long more of them are waited for: a rollout changes many pods at once, and planning looks at all.
const GATHER: Duration = Duration::from_millis(50);

/// How often everything is compared with the kernel though nothing changed, and how soon a failure is tried again.
const RESYNC: Duration = Duration::from_secs(25);
const RETRY: Duration = Duration::from_secs(2);

const STOP_GRACE: Duration = Duration::from_secs(1);

const NODES: Resource = Resource { group: "", version: "v1", plural: "nodes" };
const PODS: Resource = Resource { group: "", version: "v1", plural: "pods" };
const NAMESPACES: Resource = Resource { group: "", version: "v1", plural: "namespaces" };
const POLICIES: Resource = Resource { group: "networking.k8s.io", version: "v1", plural: "networkpolicies" };

#[derive(Clone, Debug)]
pub struct Config {
    pub node_name: String,
    /// Networks of all pods of the cluster: what goes elsewhere is masqueraded.
    pub cluster_cidrs: Vec<Cidr>,
    pub routing: Routing,
    /// Of pods' interfaces. Unset, it follows the MTU of the node's link.
    pub mtu: Option<u32>,
    /// Where the runtime looks for network configurations, usually `/etc/cni/net.d`.
    pub cni_directory: PathBuf,
    /// Where the plugin keeps its records; see [`crate::plugin::DATA_DIR`].
    pub data_directory: PathBuf,
    /// The DNS service's addresses on this node: isolated pods may ask there.
    pub dns: Vec<IpAddr>,
    /// Keeps the rules through a firewall's reload.
    pub holder: Holder,
}

#[derive(Debug, thiserror::Error)]
pub enum NetworkError {
    #[error("failed to configure links or routes")]
    Program(#[from] ProgramError),
    #[error("failed to apply the nftables rules")]
    Nft(#[from] NftError),
    #[error("failed to read the records of pod addresses")]
    Records(#[source] std::io::Error),
    #[error("{0}")]
    Overlap(String),
    #[error("cannot write {}", path.display())]
    Write {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
}

#[expect(clippy::large_enum_variant, reason = "one is alive per wake-up, and the few that wait are bounded by CHANGES")]
enum Event {
    Node(Change<Node>),
    /// A pod of this node.
    Pod(Change<Pod>),
    Peer(Change<Peer>),
    PodRanges(Vec<Cidr>),
    Settings(Settings),
    Namespace(Change<Namespace>),
    Policy(Change<NetworkPolicy>),
    Starting(Request),
}

/// Runs until it is told to stop. Interfaces, routes and rules stay, so that pods go on while the program is replaced.
///
/// It leaves out the rules that the kernel does not support. Each value of `pod_ranges` replaces [`Config::cluster_cidrs`], and `report` receives
/// the result of each sync of the routes.
pub async fn run(
    support: KernelSupport,
    client: Client,
    config: Config,
    mut pod_ranges: watch::Receiver<Vec<Cidr>>,
    mut settings: watch::Receiver<Settings>,
    report: watch::Sender<Report>,
    mut stop: Stop,
) {
    let joiner = Joiner::new(client.clone(), settings.borrow_and_update().clone(), &config.holder);
    let tasks = Tasks::new("network");
    tasks.spawn("firewall", firewall::keep_open(pod_ranges.clone(), tasks.stop_signal()));
    let (sender, mut events) = mpsc::channel(CHANGES);
    let (peers, following_peers) = Peers::new(client.clone(), sender.clone());
    let (changes, mut stopped) = (sender.clone(), tasks.stop_signal());
    tasks.spawn("peers and pod ranges", async move {
        let following_ranges = async {
            while pod_ranges.changed().await.is_ok() {
                let ranges = pod_ranges.borrow_and_update().clone();
                let _ = changes.send(Event::PodRanges(ranges)).await;
            }
        };
        let following_settings = async {
            while settings.changed().await.is_ok() {
                let settings = settings.borrow_and_update().clone();
                let _ = changes.send(Event::Settings(settings)).await;
            }
        };
        stopped.or(async { tokio::join!(following_peers, following_ranges, following_settings) }).await;
    });
    tasks.spawn_until_stopped("starting pods", gate::serve(config.data_directory.clone(), sender.clone(), Event::Starting));
    let on_this_node = ListOptions { field_selector: format!("spec.nodeName={}", config.node_name), ..ListOptions::default() };
    tasks.spawn_until_stopped(NODES.plural, forward(client.clone(), NODES, ListOptions::default(), sender.clone(), Event::Node));
    tasks.spawn_until_stopped(PODS.plural, forward(client.clone(), PODS, on_this_node, sender.clone(), Event::Pod));
    tasks.spawn_until_stopped(NAMESPACES.plural, forward(client.clone(), NAMESPACES, ListOptions::default(), sender.clone(), Event::Namespace));
    tasks.spawn_until_stopped(POLICIES.plural, forward(client.clone(), POLICIES, ListOptions::default(), sender, Event::Policy));
    stop.or(Network::new(config, support, joiner, peers, report).drive(&mut events)).await;
    tasks.stop(STOP_GRACE).await;
}

/// Objects by namespace and name.
type Known<T> = BTreeMap<(String, String), T>;

struct Network {
    config: Config,
    support: KernelSupport,
    report: watch::Sender<Report>,
    nodes: Option<Known<NodeFacts>>,
    joiner: Joiner,
    /// The pods of this node.
    pods: Option<Known<PodFacts>>,
    peers: Peers,
    /// This process has not planned rules yet, so the kernel has those of the one before it.
    has_inherited_rules: bool,
    namespaces: Option<BTreeMap<String, Option<BTreeMap<String, String>>>>,
    policies: Option<Known<NetworkPolicy>>,
    owners: Owners,
    /// Pods that wait for their rules.
    starting: Vec<Request>,
    rules: [LoadedTable; 2],
    fabric_is_stale: bool,
    rules_are_stale: bool,
}

impl Network {
    fn new(config: Config, support: KernelSupport, joiner: Joiner, peers: Peers, report: watch::Sender<Report>) -> Self {
        let rules = Family::BOTH.map(|_| LoadedTable::held_by(config.holder.clone()));
        Self {
            config,
            support,
            report,
            nodes: None,
            joiner,
            pods: None,
            peers,
            has_inherited_rules: true,
            namespaces: None,
            policies: None,
            owners: Owners::default(),
            starting: Vec::new(),
            rules,
            fabric_is_stale: true,
            rules_are_stale: false,
        }
    }

    async fn drive(&mut self, events: &mut mpsc::Receiver<Event>) {
        let mut recheck = Recheck::every(RESYNC);
        let mut tick = tokio::time::interval(mesh::TICK);
        tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        self.sync().await;
        loop {
            let woken = tokio::select! {
                event = events.recv() => Ok(event),
                _ = tick.tick(), if self.joiner.settings.encryption != PodEncryption::Off => {
                    if !self.joiner.tick(&self.config.node_name).await {
                        continue;
                    }
                    Err(())
                }
                () = recheck.due() => Err(()),
                () = tokio::time::sleep(RETRY), if self.fabric_is_stale || self.rules_are_stale => Err(()),
            };
            match woken {
                Ok(Some(event)) => {
                    self.learn(event);
                    let deadline = tokio::time::Instant::now() + GATHER;
                    while !self.starting.iter().any(|request| self.can_plan(request))
                        && let Ok(Some(event)) = tokio::time::timeout_at(deadline, events.recv()).await
                    {
                        self.learn(event);
                    }
                    for event in std::iter::from_fn(|| events.try_recv().ok()).take(CHANGES) {
                        self.learn(event);
                    }
                }
                Ok(None) => return,
                Err(_) => self.resync().await,
            }
            self.sync().await;
        }
    }

    /// Marks what the kernel may have lost.
    async fn resync(&mut self) {
        self.fabric_is_stale = true;
        for table in self.joiner.masquerade.iter_mut().chain(&mut self.rules) {
            match table.verify().await {
                Ok(false) => {}
                Ok(true) => self.rules_are_stale = true,
                Err(error) => tracing::warn!(%error, "failed to check an nftables table"),
            }
        }
        let (records, support) = (self.config.data_directory.join(crate::NETWORK), self.support.clone());
        if let Err(error) = blocking(move || reopen_host_ports(&records, &support)).await {
            tracing::warn!(?error, "failed to restore the host ports");
        }
    }

    async fn sync(&mut self) {
        self.peers.stop_if_unused();
        if self.fabric_is_stale {
            match self.joiner.sync(&self.config, &self.support, self.nodes.as_ref()).await {
                Ok(report) => {
                    self.fabric_is_stale = false;
                    report.map(|report| self.report.send_replace(report));
                }
                Err(error) => {
                    let source = std::error::Error::source(&error).map(|source| format!(": {source}")).unwrap_or_default();
                    let failure = format!("{error}{}", source.trim_end());
                    tracing::error!(error = failure, "failed to sync the routes to other nodes; retrying");
                    // Plain routes from before the setting may still be there.
                    let refusal =
                        self.joiner.may_send_plain_text().then(|| format!("pod traffic must be encrypted, and that is not set up: {failure}"));
                    self.report.send_modify(|report| (report.failure, report.refusal) = (Some(failure), refusal.or(report.refusal.take())));
                }
            }
        }
        if self.rules_are_stale {
            match self.enforce().await {
                Ok(()) => self.rules_are_stale = false,
                Err(error) => tracing::error!(error = &error as &dyn std::error::Error, "failed to apply NetworkPolicies; retrying"),
            }
        }
        for request in std::mem::take(&mut self.starting) {
            // Rules that fail to load hold back only the pods that they might select.
            let lacks_rules = self.rules_are_stale && self.has_policies(&request.key().0);
            if self.can_plan(&request) && !lacks_rules && self.report.borrow().refusal.is_none() {
                let addresses = self.owners.addresses_of(&request.pod);
                request.reply(addresses.iter().all(|address| self.pod_cidrs().iter().any(|cidr| cidr.contains(address))));
            } else if !request.is_expired() {
                self.starting.push(request);
            }
        }
    }

    /// Whether the informers have delivered all that the rules of a starting pod depend on.
    fn can_plan(&self, request: &Request) -> bool {
        let Some(pods) = self.pods.as_ref().filter(|_| !self.has_inherited_rules) else { return false };
        let key = request.key();
        let is_known = !self.peers.is_awaited() && pods.get(&key).is_some_and(|pod| pod.id() == request.pod);
        !self.pod_cidrs().is_empty() && (is_known || !self.has_policies(&key.0))
    }

    fn pod_cidrs(&self) -> &[Cidr] {
        let me = self.nodes.as_ref().and_then(|nodes| nodes.get(&(String::new(), self.config.node_name.clone())));
        me.map(|me| me.network.pod_cidrs.as_slice()).unwrap_or_default()
    }

    fn has_policies(&self, namespace: &str) -> bool {
        self.policies.iter().flatten().any(|(key, _)| key.0 == namespace)
    }

    async fn enforce(&mut self) -> Result<(), NetworkError> {
        let (Some(pods), Some(namespaces), Some(policies)) = (&self.pods, &self.namespaces, &self.policies) else { return Ok(()) };
        self.peers.set_needed(pods.values().any(|pod| policies.values().any(|policy| policy::needs_peers(policy, pod))));
        // Rules without their peers would cut off traffic that the inherited ones rightly allow.
        if self.has_inherited_rules && self.peers.is_awaited() {
            return Ok(());
        }
        self.has_inherited_rules = false;
        self.owners = Owners(address_owners(&self.config.data_directory.join(crate::NETWORK)).map_err(NetworkError::Records)?);
        let pods: Vec<_> = pods.values().map(|pod| self.owners.correct(pod, &self.config.node_name)).collect();
        let world = World {
            policies: policies.values().collect(),
            pods: pods.iter().map(|pod| &**pod).chain(self.peers.pods()).collect(),
            namespaces,
            node: &self.config.node_name,
            dns: &self.config.dns,
        };
        // A failure in one family must not leave the other unenforced.
        let mut result = Ok(());
        for ((family, planned), table) in Family::BOTH.into_iter().zip(policy::plan(&world)).zip(&mut self.rules) {
            if let Some(ruleset) = policy::for_kernel(planned, family, self.support.features(family)) {
                result = result.and(table.load(ruleset).await);
            }
        }
        result.map_err(NetworkError::Nft)
    }

    fn learn(&mut self, event: Event) {
        match event {
            Event::Node(change) => self.fabric_is_stale |= learn(&mut self.nodes, change, |node| (key(&node.metadata), Some(NodeFacts::of(&node)))),
            Event::Pod(change) => self.rules_are_stale |= learn(&mut self.pods, change, |pod| (key(&pod.metadata), PodFacts::of(&pod))),
            Event::Peer(change) => self.rules_are_stale |= self.peers.learn(change, &self.config.node_name),
            Event::PodRanges(ranges) => {
                self.config.cluster_cidrs = ranges;
                self.fabric_is_stale = true;
            }
            Event::Settings(settings) => {
                self.joiner.settings = settings;
                self.fabric_is_stale = true;
            }
            Event::Starting(request) => {
                self.starting.push(request);
                self.rules_are_stale = true;
            }
            Event::Namespace(change) => {
                self.rules_are_stale |= learn(&mut self.namespaces, change, |namespace| {
                    (namespace.metadata.name.clone().unwrap_or_default(), Some(namespace.metadata.labels))
                })
            }
            Event::Policy(change) => self.rules_are_stale |= learn(&mut self.policies, change, |policy| (key(&policy.metadata), Some(policy))),
        }
    }
}

/// Runs work that waits for programs on a thread of its own.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    tokio::task::spawn_blocking(work).await.unwrap_or_else(|panic| std::panic::resume_unwind(panic.into_panic()))
}

fn key(meta: &k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta) -> (String, String) {
    (meta.namespace.clone().unwrap_or_default(), meta.name.clone().unwrap_or_default())
}

/// Takes a change in; true when it matters.
fn learn<T, K: Ord, V: PartialEq>(known: &mut Option<BTreeMap<K, V>>, change: Change<T>, facts: impl Fn(T) -> (K, Option<V>)) -> bool {
    match change {
        Change::Listed(objects) => {
            let listed = objects.into_iter().map(&facts).filter_map(|(key, value)| Some((key, value?))).collect();
            let is_new = known.as_ref() != Some(&listed);
            *known = Some(listed);
            is_new
        }
        Change::Stored(object) => {
            let (key, value) = facts(object);
            let known = known.get_or_insert_default();
            if known.get(&key) == value.as_ref() {
                return false;
            }
            match value {
                Some(value) => known.insert(key, value),
                None => known.remove(&key),
            };
            true
        }
        Change::Deleted(object) => known.as_mut().is_some_and(|known| known.remove(&facts(object).0).is_some()),
    }
}

//! The state of one cluster replica's API server, which every handler gets.
//!
//! Nothing is global: one process holds hundreds of these, which share a [`Catalogue`] for each minor and nothing else.

pub(crate) mod held;
mod parameters;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use hyper::upgrade::OnUpgrade;
use parking_lot::Mutex;
use tokio::sync::watch;
use wheelhouse_access::authn::cluster_token::TokenKey;
use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_heap::uncharged;
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_maintenance::backup::Past;
use wheelhouse_maintenance::scrape::Source;
use wheelhouse_maintenance::usage_history::UsageHistory;
use wheelhouse_maintenance::{Catalogues, Cluster};
use wheelhouse_objects::definition_limit::DefinitionLimit;
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_objects::version::{Record, Refusals, Served, Unreadable};
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::budget::Account;
use wheelhouse_runtime::cpu::{CpuPool, CpuShare};
use wheelhouse_runtime::egress::Egress;
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use crate::aggregation::{Answers, Backends};
use crate::audit::StreamPermit;
use crate::body::ProxyBody;
use crate::config::Config;
use crate::conversion;
use crate::custom::{self, CustomResources};
use crate::discovery::Documents;
use crate::flow::FlowControl;
use crate::flow::node_load::NodeLoad;
use crate::host::downloads::Downloads;
use crate::host::{Hooks, HostRoutes};
use crate::leases::TtlLeases;
use crate::legacy_tokens::LabelWrites;
use crate::metrics::ServerMetrics;
use crate::nodes::Nodes;
use crate::registry::turns::Turns;
use crate::respond::bookmarks::Schedule;
use crate::security::derived::View;
use crate::security::ledger::Ledger;
use crate::security::{self, Members, Security};
use crate::storage::Storage;
use crate::watch::cache::EventCache;
use crate::watch::feed::Feeds;
use crate::watch::pace::Pace;
use crate::webhooks::Webhooks;
use crate::webhooks::pool::Pool;

/// What every cluster of a process shares: resources, discovery, OpenAPI and CPU slots.
pub struct Shared {
    /// The one that it was made with.
    pub catalogue: Arc<Catalogue>,
    catalogues: [OnceLock<Arc<Catalogue>>; Minor::COUNT],
    documents: [OnceLock<Documents>; Minor::COUNT],
    /// The schemas and OpenAPI parts of custom resources.
    custom: Arc<custom::Cache>,
    cpu: CpuPool,
    egress: Egress,
}

impl Shared {
    /// Builds the documents of the catalogue's minor. Any other minor gets a tenant's kinds, at its first use.
    pub fn new(catalogue: Catalogue) -> Arc<Self> {
        Self::with_egress(catalogue, Egress::default())
    }

    /// Like [`Shared::new`], with the operator's rules for the URLs of webhooks and identity providers.
    pub fn with_egress(catalogue: Catalogue, egress: Egress) -> Arc<Self> {
        let (catalogues, documents, custom, cpu) = Default::default();
        let shared = Self { catalogue: Arc::new(catalogue), catalogues, documents, custom, cpu, egress };
        shared.documents_of(shared.catalogue.minor());
        Arc::new(shared)
    }

    pub fn egress(&self) -> &Egress {
        &self.egress
    }

    pub fn catalogue_of(&self, minor: Minor) -> &Arc<Catalogue> {
        if minor == self.catalogue.minor() {
            return &self.catalogue;
        }
        self.catalogues[minor.index()].get_or_init(|| uncharged(|| Arc::new(Catalogue::new(Registry::of(Profile::Tenant, minor)))))
    }

    pub(crate) fn documents_of(&self, minor: Minor) -> &Documents {
        self.documents[minor.index()].get_or_init(|| uncharged(|| Documents::new(self.catalogue_of(minor))))
    }
}

impl Catalogues for Shared {
    fn of(&self, minor: Minor) -> &Catalogue {
        self.catalogue_of(minor)
    }
}

pub struct ApiServer {
    pub config: Config,
    /// Only for the keys of kinds that every minor has. Objects are read and written with [`ApiServer::catalogue()`].
    pub catalogue: Arc<Catalogue>,
    pub usage_history: UsageHistory,
    pub(crate) shared: Arc<Shared>,
    pub(crate) served: Served,
    pub(crate) refusals: Arc<Refusals>,
    pub(crate) storage: Storage,
    pub(crate) security: Security,
    pub(crate) extensions: Extensions,
    pub(crate) watches: Watches,
    pub(crate) writes: Writes,
    pub(crate) load: Load,
    pub(crate) host: Hooks,
    pub(crate) metrics: ServerMetrics,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) started: Timestamp,
    nodes: Nodes,
    draining: watch::Sender<bool>,
    held: AtomicBool,
}

/// What the cluster adds to the API: custom resources, webhooks and aggregated servers.
#[derive(Default)]
pub(crate) struct Extensions {
    custom: View<CustomResources>,
    /// What conversion webhooks made of custom resources.
    pub converted: conversion::Cache,
    pub webhooks: View<Webhooks>,
    pub webhook_pool: Pool,
    pub backends: View<Backends>,
    pub answers: Answers,
}

/// What a replica's watches share.
#[derive(Default)]
pub(crate) struct Watches {
    pub events: Arc<EventCache>,
    pub pace: Arc<Pace>,
    pub feeds: Feeds,
}

/// What a replica's writes share.
#[derive(Default)]
pub(crate) struct Writes {
    pub ttl_leases: TtlLeases,
    pub turns: Turns,
    pub token_labels: LabelWrites,
}

/// What keeps the cluster within its share of the host.
pub(crate) struct Load {
    pub flow: FlowControl,
    pub nodes: NodeLoad,
    pub cpu: CpuShare,
    pub streams: Account,
    connections: Account,
    definitions: DefinitionLimit,
    pub transit: Account,
    /// For calls from inside the process: the cluster's controllers delete what fills a cluster, so they are never refused.
    pub unlimited: Account,
}

impl ApiServer {
    pub fn new(config: Config, store: Arc<dyn Store>, shared: Arc<Shared>, security: Security) -> Arc<Self> {
        Self::with_clock(config, store, shared, security, Arc::new(SystemClock))
    }

    /// The same on another clock, for tests.
    pub fn with_clock(config: Config, store: Arc<dyn Store>, shared: Arc<Shared>, security: Security, clock: Arc<dyn Clock>) -> Arc<Self> {
        let metrics = ServerMetrics::default();
        Arc::new(Self {
            load: Load {
                flow: FlowControl::new(config.limits.in_flight),
                nodes: NodeLoad::default(),
                cpu: shared.cpu.share(metrics.all()),
                streams: Account::exact(config.limits.long_running),
                connections: Account::exact(config.limits.connections),
                definitions: DefinitionLimit::new(config.limits.definition_bytes),
                transit: Account::new(config.limits.transit_bytes),
                unlimited: Account::new(usize::MAX),
            },
            config,
            catalogue: Arc::clone(&shared.catalogue),
            usage_history: UsageHistory::default(),
            extensions: Extensions { custom: View::starting_from(CustomResources::new(Arc::clone(&shared.custom))), ..Extensions::default() },
            shared,
            served: Served::default(),
            refusals: Refusals::new(Arc::clone(&store), Arc::clone(&clock)),
            storage: Storage::new(store),
            security,
            watches: Watches::default(),
            writes: Writes::default(),
            host: Hooks::default(),
            metrics,
            started: clock.now(),
            clock,
            nodes: Nodes::default(),
            draining: watch::Sender::new(false),
            held: AtomicBool::new(false),
        })
    }

    /// The minor of the record that this replica has applied. Does not load an unloaded store.
    pub fn minor(&self) -> Result<Minor, Unreadable> {
        self.served.minor(&**self.store())
    }

    /// The kinds of [`minor`](Self::minor).
    pub fn catalogue(&self) -> Result<&Arc<Catalogue>, Unreadable> {
        Ok(self.shared.catalogue_of(self.minor()?))
    }

    /// What maintenance gets of this server.
    pub(crate) fn cluster(&self) -> Cluster<'_> {
        Cluster { store: &**self.store(), catalogues: &*self.shared, clock: &*self.clock, cpu: &self.load.cpu }
    }

    pub fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Announces the target of an upgrade or a rollback, or its end. Until this replica has applied that minor, each request first catches up
    /// with the leader, so that none is served under the old minor after the switch.
    pub fn expect_minor(&self, minor: Option<Minor>) {
        self.served.expect(minor);
    }

    /// Names the cluster in the spans of requests and in the optional prefix of their paths, once.
    pub fn set_cluster_id(&self, id: &str) {
        self.host.cluster_id.get_or_init(|| id.to_owned());
    }

    /// The keys that sign and verify service-account tokens.
    pub fn token_issuer(&self) -> wheelhouse_access::token::Issuer {
        self.security.token_issuer()
    }

    /// Applies to the tokens that are issued from now on.
    pub fn set_public_issuer(&self, public: wheelhouse_access::token::PublicIssuer) {
        self.security.set_public_issuer(public);
    }

    /// Admits the members and keys of the cluster's account, once. `name` is the cluster's name in that account.
    pub fn set_account(&self, account: Arc<security::Account>, name: &str, key: TokenKey) {
        let (clock, cpu, memory) = (Arc::clone(&self.clock), self.load.cpu.clone(), self.load.transit.clone());
        self.security.members.get_or_init(|| Arc::new(Members { account, cluster: name.to_owned(), key, clock, cpu, memory }));
    }

    /// The account's limit on the life of new credentials.
    pub fn max_credential_lifetime(&self) -> Option<std::time::Duration> {
        self.security.members.get()?.account.settings().spec.max_credential_lifetime()
    }

    /// Ends watches now and connections once their requests are answered. New requests are still answered.
    pub fn drain(&self) {
        self.draining.send_if_modified(|draining| !std::mem::replace(draining, true));
    }

    /// Takes a [`drain`](Self::drain) back: from now on watches and connections last.
    pub fn resume(&self) {
        self.draining.send_if_modified(|draining| std::mem::replace(draining, false));
    }

    /// Frees what this server has derived from the store. Requests derive it again, so this is safe at any time.
    pub fn clear_caches(&self) {
        // The store may be unloaded next, and the minor is remembered for that time.
        let _ = self.minor();
        self.security.clear_caches();
        self.load.flow.clear_cache();
        self.extensions.custom.clear();
        self.extensions.webhooks.clear();
        self.extensions.webhook_pool.clear();
        self.extensions.backends.clear();
        self.extensions.converted.clear();
        self.storage.forget_snapshots();
        self.storage.list_cache.clear();
    }

    pub fn draining(&self) -> watch::Receiver<bool> {
        self.draining.subscribe()
    }

    /// Sets who serves [`HOST_PREFIX`](crate::audit::HOST_PREFIX), once.
    pub fn set_host_routes(&self, routes: Arc<dyn HostRoutes>) {
        self.host.routes.get_or_init(|| routes);
    }

    /// Sets who serves the node agent, once.
    pub fn set_downloads(&self, downloads: Arc<dyn Downloads>) {
        self.host.downloads.get_or_init(|| downloads);
    }

    /// Sets the host's part of the metrics, once.
    pub fn set_scrape_source(&self, source: Box<dyn Source>) {
        self.host.scrape_source.get_or_init(|| source);
    }

    /// Sets who records the creators of credentials, once.
    pub fn set_ledger(&self, ledger: Arc<dyn Ledger>) {
        self.security.ledger.get_or_init(|| ledger);
    }

    /// Whether the credential with this entry in the ledger is revoked.
    pub fn has_ended(&self, entry: &[u8]) -> bool {
        self.security.has_ended(&self.store().snapshot(), entry)
    }

    /// Sets the source of the cluster's past states, once.
    pub fn set_past(&self, past: Arc<dyn Past>) {
        self.host.past.get_or_init(|| past);
    }

    /// Sets what answers nodes' transfers of volume copies, once.
    pub fn set_volume_routes(&self, routes: Arc<dyn crate::host::volumes::VolumeRoutes>) {
        self.host.volumes.get_or_init(|| crate::host::volumes::Volumes::new(routes));
    }

    pub fn past(&self) -> Option<&Arc<dyn Past>> {
        self.host.past.get()
    }

    /// A held cluster, such as a new clone, calls nothing outside itself.
    pub fn set_held(&self, held: bool) {
        self.held.store(held, Ordering::Relaxed);
    }

    pub fn is_held(&self) -> bool {
        self.held.load(Ordering::Relaxed)
    }

    /// The cluster's share of the process's CPU slots.
    pub fn cpu(&self) -> &CpuShare {
        &self.load.cpu
    }

    /// The cluster's memory budget for request bodies and unread responses.
    pub fn transit(&self) -> &Account {
        &self.load.transit
    }

    /// Open watches and other long-running requests.
    pub fn streams(&self) -> &Account {
        &self.load.streams
    }

    /// Open client connections.
    pub fn connections(&self) -> &Account {
        &self.load.connections
    }

    pub fn definition_limit(&self) -> &DefinitionLimit {
        &self.load.definitions
    }

    /// What this server reaches of the cluster's nodes.
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    pub(crate) fn serves_node_metrics(&self) -> bool {
        self.nodes.access().is_some() && !self.security.hides_node_metrics()
    }

    /// A snapshot of the kinds that the cluster defined.
    pub(crate) fn custom(&self, minor: Minor) -> CustomResources {
        self.extensions.custom.current(&**self.store()).in_minor(minor)
    }

    pub fn store(&self) -> &Arc<dyn Store> {
        self.storage.store()
    }

    /// What this cluster counts, with its gauges brought up to date. Others that belong to the cluster, as the scheduler does, count here too.
    pub fn metrics(&self) -> Metrics {
        self.observe();
        self.metrics.all()
    }

    /// The metrics without reading the store, whose gauges keep their last values.
    pub fn metrics_without_store(&self) -> Metrics {
        self.observe_requests();
        self.metrics.all()
    }

    pub(crate) fn observe_requests(&self) {
        self.metrics.long_running(self.load.streams.used());
        self.load.flow.observe(&self.metrics);
        self.metrics.budget("transit", &self.load.transit);
        self.metrics.connections_refused(self.load.connections.refused());
    }

    /// Brings the gauges up to date, for a reader of the metrics.
    pub(crate) fn observe(&self) {
        self.observe_requests();
        let snapshot = self.storage.local();
        self.metrics.store_revision(snapshot.revision());
        let memory = snapshot.memory();
        self.metrics.storage_size(memory.live + memory.history);
        let Ok(record) = Record::of(&snapshot) else { return };
        // After a rollback, the gauges of the vanished kinds follow the sweep.
        for resource in self.shared.catalogue_of(record.previous.unwrap_or(record.minor).max(record.minor)).stored_kinds() {
            let prefix = resource.key_prefix("");
            let end = wheelhouse_mvcc::command::prefix_end(prefix.as_bytes());
            self.metrics.storage_objects(&resource.group_resource.to_string(), snapshot.count(prefix.as_bytes(), Some(&end)));
        }
    }
}

/// What a stream has beside its head.
pub struct Streaming {
    /// The connection, once the answer to an HTTP/1.1 upgrade is sent.
    pub upgrade: Option<OnUpgrade>,
    /// The request's body, which whoever answers may pass on.
    pub body: Mutex<Option<ProxyBody>>,
    /// Counts the stream while it is held.
    pub permit: Arc<StreamPermit>,
    pub(crate) is_in_process: bool,
    pub(crate) bookmarks: Schedule,
}

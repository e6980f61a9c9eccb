//! What runs where a cluster's leader is, for the length of one leadership.

use std::hash::{BuildHasher, RandomState};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::FutureExt;
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::{Value, json};
use wheelhouse_apiserver::{InProcess, bootstrap as kubernetes};
use wheelhouse_backup::{Restorer, has_first_objects, purge};
use wheelhouse_base::{Backoff, Clock, Revision, SystemClock, Term};
use wheelhouse_client::{Client, ClientError, Identity, ListOptions, PatchKind};
use wheelhouse_controllers::account_token::TokenController;
use wheelhouse_controllers::effects::{CertificateEffects, EffectHandler, NoEffects};
use wheelhouse_controllers::feed::Consumer;
use wheelhouse_controllers::{Controllers, catalog};
use wheelhouse_fleet::bootstrap::{self as fleet, Wanted};
use wheelhouse_fleet::census::Census;
use wheelhouse_fleet::effects::FleetEffects;
use wheelhouse_fleet::names::{BUNDLE_KEY, BUNDLE_TYPE, CLUSTER_LABEL, bundle_name};
use wheelhouse_fleet::{notifications, unattended};
use wheelhouse_heap::Charged;
use wheelhouse_kinds::autoscaling::horizontalpodautoscaler::reconcile::AutoscalerWithPeriod;
use wheelhouse_kinds::core::node::reconcile::NodeIpamController;
use wheelhouse_kinds::fleet::cluster::Member;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::cluster::settings::table::{HPA_SYNC_PERIOD, IPV6_CIDRS, POD_ENCRYPTION, SCHEDULER_SCORING};
use wheelhouse_kinds::fleet::level::ServiceLevel;
use wheelhouse_kinds::fleet::{Cluster, GROUP, NodeGroup, SYSTEM_NAMESPACE, VERSION};
use wheelhouse_kinds::reconciler::AnyReconciler;
use wheelhouse_kinds::time::micro_time;
use wheelhouse_kinds::view::View;
use wheelhouse_mvcc::Fence;
use wheelhouse_runtime::Metrics;
use wheelhouse_runtime::watchdog::{Failure, Reported, Subject, panic_message};
use wheelhouse_scheduler::{Scheduler, SchedulerMetrics};
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;
use wheelhouse_tenant_types::provider_grants::{self, Grants};

use crate::host::Host;
use crate::limited_signing::LimitedSigning;
use crate::replica::Replica;
use crate::replica::metrics::metered_transport;
use crate::replica::upgrade::Upgrader;
use crate::runaways::hold;
use crate::runaways::strike::Strike;

/// Between attempts at the first objects, doubling up to the second: a failure here is a lost leadership, or a full disk, which may last.
const RETRY: Duration = Duration::from_millis(200);
const RETRY_AT_MOST: Duration = Duration::from_secs(10);

/// Before controllers that have panicked start again.
const AFTER_PANIC: Backoff = Backoff { first: Duration::from_secs(1), max: Duration::from_secs(30) };

/// Delay before a new leader of an existing cluster checks the bootstrap objects and writes its Leases: a minimum and a spread. That takes about
/// 70 requests per cluster, which must not compete with the elections after a host failed.
const REFRESH_DELAY_MILLIS: (u64, u64) = (1000, 2000);

/// On those Leases: the term under which the holder leads, so that two leaderships of one host are told apart.
const TERM_ANNOTATION: &str = "control-plane.wheelhouse.dev/term";

/// Upstream's names for the locks of the two components that run at a leader.
const PUBLISHED_LEASES: &[&str] = &["kube-controller-manager", "kube-scheduler"];

/// Controllers that would act outside a held cluster, once it has nodes.
const HELD_CONTROLLERS: &[&str] = &["cronjob-controller", "job-controller", "service-lb-controller"];

pub struct LeaderContext {
    pub host: Arc<Host>,
    pub replica: Arc<Replica>,
    pub term: Term,
}

/// Runs the cluster's controllers, its archiver and its upgrades, and stops them for a restore. Dropped when the leadership ends.
pub async fn run(cx: LeaderContext) {
    tracing::info!(cluster = %cx.replica.id.cluster, term = cx.term, "leading");
    cx.host.metrics.counter("wheelhouse_host_leadership_starts_total", "Starts of a cluster's controllers and scheduler.", &[]).increment();
    let restorer = Restorer::new(&cx.replica.backup, &cx, cx.term);
    let upgrader = Upgrader::new(&cx.host, &cx.replica, cx.term);
    loop {
        let is_new = restorer.settle().await;
        let restore = tokio::select! {
            () = cx.serve(is_new) => return,
            () = restorer.archive() => return,
            () = restorer.copy_volumes() => return,
            () = upgrader.run() => return,
            () = restorer.frozen() => continue,
            restore = restorer.next() => restore,
        };
        restorer.restore(restore).await;
    }
}

#[derive(Debug, thiserror::Error)]
enum FirstObjectsError {
    #[error("{0}: {source}", source = std::error::Error::source(.0).map(ToString::to_string).unwrap_or_default())]
    Kubernetes(#[from] wheelhouse_maintenance::version::BootstrapError),
    #[error("failed to create {name}: {source}")]
    Object { name: String, source: ClientError },
    #[error("failed to wrap the system cluster's keys: {0}")]
    Keys(String),
}

impl LeaderContext {
    /// Makes what a cluster has from the start, then runs its controllers.
    ///
    /// Controllers of a cluster that has its first objects wait for nothing: what a newer version adds, and the word on who leads, is written beside
    /// them, so that a full disk does not keep them from their deletions.
    async fn serve(&self, is_new: bool) {
        let mut orders = self.replica.orders();
        let mut settings = self.replica.settings.subscribe();
        let mut published = self.all_pod_cidrs();
        let refresh = !is_new && has_first_objects(&self.replica.store.snapshot(), &self.replica.id.cluster);
        if !refresh {
            self.first_objects().await;
        }
        let refreshing = async {
            if refresh {
                // The system cluster is only one, and after an upgrade the tenant API needs its new objects.
                if !self.is_system() {
                    let jitter = RandomState::new().hash_one(&self.replica.id.cluster) % REFRESH_DELAY_MILLIS.1;
                    tokio::time::sleep(Duration::from_millis(REFRESH_DELAY_MILLIS.0 + jitter)).await;
                }
                self.first_objects().await;
            }
            loop {
                let ranges = self.all_pod_cidrs();
                if ranges != std::mem::replace(&mut published, ranges.clone()) {
                    Box::pin(self.first_objects()).await;
                }
                tokio::select! {
                    Ok(()) = orders.changed() => {}
                    Ok(()) = settings.changed() => {}
                    else => return,
                }
            }
        };
        let controlling = async {
            let mut orders = self.replica.orders();
            let mut settings = self.replica.settings.subscribe();
            let parameters = |settings: &ClusterSettings| {
                (settings.read(&HPA_SYNC_PERIOD), settings.read(&SCHEDULER_SCORING), settings.read(&IPV6_CIDRS), settings.read(&POD_ENCRYPTION))
            };
            // Releasing a held cluster restarts the controllers, and so do a new pod range, other parameters and another minor.
            loop {
                let started_with = parameters(&settings.borrow_and_update());
                let held = orders.borrow_and_update().held;
                let ranges = orders.borrow().additional_pod_cidrs.clone();
                // Controllers of another minor would drop the fields that they do not know.
                let Ok(minor) = self.replica.server.minor() else { return std::future::pending().await };
                tokio::select! {
                    () = self.control_when_allowed(held, minor) => return,
                    () = self.replica.until_minor_differs(minor) => {}
                    _ = settings.wait_for(|settings| parameters(settings) != started_with) => {}
                    _ = orders.wait_for(|orders| orders.held != held || orders.additional_pod_cidrs != ranges) => {}
                }
            }
        };
        tokio::select! {
            () = refreshing => {}
            () = controlling => {}
            Some(()) = futures::future::OptionFuture::from(self.replica.ledger.as_ref().map(|ledger| Box::pin(ledger.follow()))) => {}
            () = crate::pod_encryption::lower_when_confirmed(|| self.client(), &self.host.system, &self.replica) => {}
            () = wheelhouse_fleet::agent_upgrade::run(|| self.client(), self.replica.settings.subscribe()) => {}
        }
    }

    /// Until they are all there and the leadership is published.
    async fn first_objects(&self) {
        let (mut pause, mut told) = (RETRY, String::new());
        while let Err(error) = self.bootstrap().await {
            let text = error.to_string();
            if text != told {
                tracing::info!(cluster = %self.replica.id.cluster, error = %text, "failed to create bootstrap objects; retrying");
                told = text;
            }
            tokio::time::sleep(pause).await;
            pause = Backoff { first: RETRY, max: RETRY_AT_MOST }.after(pause);
        }
    }

    /// Runs [`control`](Self::control), except while the cluster waits for memory or has run away. Starts it again after a panic.
    async fn control_when_allowed(&self, held: bool, minor: Minor) {
        let (cluster, store) = (&self.replica.id.cluster, &self.replica.store);
        let mut pause = AFTER_PANIC.first;
        let mut waiting = self.replica.memory.waiting.subscribe();
        let changed = |strike: Option<&Strike>| {
            match strike {
                Some(strike) => tracing::error!(%cluster, cause = strike.cause, "the cluster ran away twice; holding its controllers"),
                None => tracing::info!(%cluster, "the cause has changed; starting the held controllers"),
            }
            self.host.report_now();
        };
        while waiting.wait_for(Option::is_none).await.is_ok() {
            self.host.runaways.until_stored(cluster).await;
            let revision = hold::until_released(store, changed).await;
            let controlling = Charged::new(Some(self.replica.memory.controllers.clone()), Box::pin(self.control(held, minor)));
            let panic = tokio::select! {
                biased;
                _ = waiting.wait_for(Option::is_some) => continue,
                () = hold::until_held(store, revision) => continue,
                ended = AssertUnwindSafe(controlling).catch_unwind() => match ended {
                    Ok(()) => return,
                    Err(panic) => panic,
                },
            };
            if !self.is_system() && !panic.is::<Reported>() {
                let subject = Subject { controller: "a controller or the scheduler", ..Subject::default() };
                let failure = Failure::Panicked(panic_message(&*panic).to_owned());
                self.host.runaways.add(cluster, Some(&self.replica), &subject, &failure);
            }
            tokio::time::sleep(pause).await;
            pause = AFTER_PANIC.after(pause);
        }
    }

    /// Controllers and scheduler, for as long as they are polled. In an idle cluster they stop until the next write.
    async fn control(&self, held: bool, minor: Minor) {
        let mut stopped_at = None;
        // Boxed, so that stopped controllers leave no state behind.
        while let Some(revision) = Box::pin(self.control_until_unused(held, minor, stopped_at)).await
            && self.replica.until_write_after(revision).await
        {
            stopped_at = Some(revision);
        }
    }

    /// Returns the revision at which the controllers stopped for lack of work, or `None` if the store has stopped.
    async fn control_until_unused(&self, held: bool, minor: Minor, stopped_at: Option<Revision>) -> Option<Revision> {
        let measured = self.replica.scrapes.leader.hold();
        let mut controllers = self.controllers(minor, self.metered_client(&measured.controllers));
        controllers.reconcilers.retain(|reconciler| !(held && HELD_CONTROLLERS.contains(&reconciler.name())));
        let host = self.host.file.name.as_str();
        let prepared = self.replica.standby.lock().await.take();
        let (standby, engine) = prepared.map(|prepared| (prepared.view, prepared.engine)).unwrap_or_default();
        let scheduler = (self.host.scheduler && !held).then(|| {
            let metrics = SchedulerMetrics::new(self.replica.server.metrics()).with_tenant_only(measured.scheduler.clone());
            let scheduler = Scheduler::new(self.metered_client(&measured.scheduler), Arc::new(SystemClock), metrics, host, engine);
            scheduler.set_scoring(self.replica.settings.borrow().read(&SCHEDULER_SCORING));
            scheduler
        });
        controllers.consumers.extend(scheduler.iter().map(|s| Arc::clone(s) as Arc<dyn Consumer>));
        let notifications = self.is_system().then(|| notifications::Driver::new(Arc::new(SystemClock)));
        controllers.consumers.extend(notifications.iter().map(|driver| Arc::clone(driver) as Arc<dyn Consumer>));
        let unattended = self.is_system().then(|| self.unattended());
        controllers.consumers.extend(unattended.iter().map(|driver| Arc::clone(driver) as Arc<dyn Consumer>));
        if self.is_system() {
            let census = Census::new(Arc::new(SystemClock));
            *self.host.census.lock() = Arc::downgrade(&census);
            controllers.consumers.push(census);
        }
        let (views, backlog, running) = controllers.prepare_with_backlog(Some(self.replica.server.cpu().clone()), stopped_at, standby);
        backlog.count_into(&measured.controllers);
        let notifying = notifications.map(|driver| Box::pin(self.notify(driver, views.clone())));
        let acting = unattended.as_ref().map(|driver| driver.run(&*self.host, views.clone()));
        let scheduling = async {
            match scheduler {
                Some(scheduler) => scheduler.run(views, Some(self.replica.server.cpu().clone())).await,
                None => std::future::pending().await,
            }
        };
        // Both live off the feed, which ends with the store. Leases end by the store itself.
        tokio::select! {
            () = running => None,
            () = scheduling => None,
            Some(()) = futures::future::OptionFuture::from(notifying) => None,
            Some(()) = futures::future::OptionFuture::from(acting) => None,
            () = self.rotate_keys(), if self.is_system() => None,
            () = self.purge_deleted_clusters(), if self.is_system() => None,
            revision = self.replica.until_controllers_may_stop(&backlog) => Some(revision),
        }
    }

    async fn notify(&self, driver: Arc<notifications::Driver>, views: tokio::sync::watch::Receiver<Arc<View>>) {
        let system = self.client().identity(Identity::loopback()).user_agent("wheelhouse-notifications");
        driver.run(&system, &*self.host, views).await;
    }

    fn unattended(&self) -> Arc<unattended::Driver> {
        let system = self.client().identity(Identity::loopback()).user_agent("wheelhouse-maintenance");
        unattended::Driver::new(system, self.host.keys.operator.clone(), self.host.fleet_settings(), Arc::new(SystemClock))
    }

    async fn purge_deleted_clusters(&self) {
        let system = self.client().identity(Identity::loopback()).user_agent("wheelhouse-purge");
        purge::run(&self.host.service, system).await;
    }

    async fn rotate_keys(&self) {
        let system = self.client().identity(Identity::loopback()).user_agent("wheelhouse-key-rotation");
        let (operator_key, settings) = (self.host.keys.operator.clone(), self.host.fleet_settings());
        // Boxed, so that the leaders of other clusters do not hold its state.
        Box::pin(wheelhouse_fleet::rotation::Driver { system, operator_key, settings, clock: Arc::new(SystemClock) }.run()).await;
    }

    fn is_system(&self) -> bool {
        self.replica.id.cluster.is_system()
    }

    /// In this process, refused as soon as the leadership is over.
    fn client(&self) -> Client {
        let transport = Arc::new(InProcess(Arc::clone(&self.replica.server)));
        Client::new(transport).extension(Fence { term: self.term })
    }

    /// As [`client`](Self::client), and counts its requests in `metrics`.
    fn metered_client(&self, metrics: &Metrics) -> Client {
        Client::new(metered_transport(&self.replica.server, metrics)).extension(Fence { term: self.term })
    }

    async fn bootstrap(&self) -> Result<(), FirstObjectsError> {
        kubernetes::run(&self.replica.server).await?;
        let client = self.client().identity(Identity::loopback()).user_agent("wheelhouse-host");
        kubernetes::publish_pod_ranges(&client, &self.all_pod_cidrs()).await?;
        self.publish(&client).await?;
        if !self.is_system() {
            return ensure_all(&client, fleet::hosted_cluster()).await;
        }
        // The Cluster is the last of a new service's first objects.
        let is_new = !has_first_objects(&self.replica.store.snapshot(), &self.replica.id.cluster);
        ensure_all(&client, fleet::system_cluster()).await?;
        ensure_all(&client, vec![fleet::level(if is_new { ServiceLevel::NEWEST } else { ServiceLevel::OLDEST })]).await?;
        ensure_provider_grants(&client).await?;
        // The keys before the Cluster: the fleet would make new ones for a cluster without.
        let bundle = self.wrapped_bundle()?;
        ensure(&client, ("", "v1", "secrets"), SYSTEM_NAMESPACE, &bundle).await?;
        let members = self.replica.store.members();
        let founder = members.iter().find(|m| m.replica == self.replica.id.replica);
        if let Some(founder) = founder {
            let cluster: Cluster = fleet::system_cluster_object(Member { replica_id: founder.replica, host: founder.host.clone() });
            let object = serde_json::to_value(&cluster).map_err(|e| FirstObjectsError::Keys(e.to_string()))?;
            ensure(&client, (GROUP, VERSION, "clusters"), SYSTEM_NAMESPACE, &object).await?;
        }
        Ok(())
    }

    fn wrapped_bundle(&self) -> Result<Value, FirstObjectsError> {
        let keys = &self.host.keys;
        let wrapped = self.replica.bundle().wrap(&keys.operator.get()).map_err(|e| FirstObjectsError::Keys(e.to_string()))?;
        let cluster = &self.replica.id.cluster;
        Ok(json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": bundle_name(cluster), "namespace": SYSTEM_NAMESPACE, "labels": {CLUSTER_LABEL: cluster}},
            "type": BUNDLE_TYPE,
            "data": {BUNDLE_KEY: STANDARD.encode(wrapped)},
        }))
    }

    /// The cluster's pod range was validated when the cluster was made; one that is not usable all the same falls back to the default.
    fn pod_ranges(&self) -> NodeIpamController {
        let mut controller = NodeIpamController::new(&self.replica.pod_cidr()).unwrap_or_else(|error| {
            tracing::error!(cluster = %self.replica.id.cluster, %error, "invalid pod CIDR; using the default");
            NodeIpamController::default()
        });
        for error in self.replica.pod_cidrs().iter().skip(1).filter_map(|range| controller.add(range).err()) {
            tracing::error!(cluster = %self.replica.id.cluster, %error, "skipped an invalid pod CIDR");
        }
        controller.with_ipv6(self.replica.settings.borrow().read(&IPV6_CIDRS).0.map(|ranges| ranges.pods))
    }

    /// The IPv4 ranges in their order, and then the IPv6 range.
    fn all_pod_cidrs(&self) -> Vec<String> {
        let ipv6 = self.replica.settings.borrow().read(&IPV6_CIDRS).0;
        self.replica.pod_cidrs().into_iter().chain(ipv6.map(|ranges| ranges.pods.to_string())).collect()
    }

    /// Tells who leads by the Leases that people and tools look at. Written once for each leadership and never renewed: nothing elects by them.
    async fn publish(&self, client: &Client) -> Result<(), FirstObjectsError> {
        let holder = format!("{}_{}", self.host.file.name, self.replica.id.replica);
        let now = micro_time(SystemClock.now());
        let leases = client.api("coordination.k8s.io", "v1", "leases", "kube-system");
        for name in PUBLISHED_LEASES {
            let failed = |source| FirstObjectsError::Object { name: format!("leases {name}"), source };
            let mut lease: Lease = leases.find(name).await.map_err(failed)?.unwrap_or_default();
            let stored = lease.metadata.resource_version.is_some();
            let spec = lease.spec.get_or_insert_default();
            if spec.holder_identity.as_deref() != Some(holder.as_str()) {
                spec.lease_transitions = Some(if stored { spec.lease_transitions.unwrap_or(0) + 1 } else { 0 });
            }
            spec.holder_identity = Some(holder.clone());
            spec.lease_duration_seconds = Some(i32::MAX);
            spec.acquire_time = Some(now.clone());
            spec.renew_time = Some(now.clone());
            lease.metadata.annotations.get_or_insert_default().insert(TERM_ANNOTATION.to_owned(), self.term.to_string());
            lease.metadata.name = Some((*name).to_owned());
            lease.metadata.namespace = Some("kube-system".to_owned());
            let written = if stored { leases.update::<Lease>(name, "", &lease).await } else { leases.create::<Lease>(&lease).await };
            written.map_err(failed)?;
        }
        Ok(())
    }

    fn controllers(&self, minor: Minor, client: Client) -> Controllers {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock);
        let server_names = self.replica.server_names();
        let mut reconcilers = catalog::of(minor, &self.replica.bundle().trusted_cas(), self.pod_ranges(), self.host.node_grace, server_names);
        let autoscaler = AutoscalerWithPeriod(self.replica.settings.borrow().read(&HPA_SYNC_PERIOD));
        reconcilers.retain(|reconciler| reconciler.name() != autoscaler.name());
        reconcilers.push(Arc::new(autoscaler));
        let mut effects: Arc<dyn EffectHandler> = Arc::new(NoEffects);
        if self.is_system() {
            reconcilers.extend(wheelhouse_fleet::reconcilers(self.host.fleet_settings()));
            effects = Arc::new(FleetEffects {
                system: self.client().identity(Identity::loopback()).user_agent("wheelhouse-fleet"),
                operator_key: self.host.keys.operator.clone(),
                keys: self.host.key_pool(),
                clock: Arc::clone(&clock),
            });
        } else {
            // Not in the system cluster, where access to Secrets must not yield the token of a fleet controller.
            reconcilers.push(Arc::new(TokenController { ca: self.replica.bundle().trusted_cas(), issuer: self.replica.server.token_issuer() }));
            reconcilers.push(Arc::new(wheelhouse_fleet::agent_upgrade::outdated::OutdatedAgents));
        }
        match self.replica.bundle().authority() {
            Ok(authority) => {
                let client =
                    self.client().identity(Identity::service_account(CertificateEffects::SERVICE_ACCOUNT)).user_agent("certificate-controller");
                effects = Arc::new(CertificateEffects { client, authority, clock: Arc::clone(&clock), others: effects });
                effects = Arc::new(LimitedSigning { replica: Arc::clone(&self.replica), signer: effects });
            }
            Err(error) => {
                tracing::error!(cluster = %self.replica.id.cluster, %error, "failed to load the cluster's CA; certificate signing is disabled")
            }
        }
        reconcilers.push(Arc::new(kubernetes::FlowDefaultsController));
        reconcilers.push(Arc::new(kubernetes::EssentialsController { server: Arc::clone(&self.replica.server), pod_ranges: self.all_pod_cidrs() }));
        reconcilers.retain(|r| self.host.controllers.takes(&**r));
        let store: Arc<dyn Store> = Arc::new(self.replica.store.clone());
        Controllers {
            store,
            registry: self.host.registry_of(&self.replica.id.cluster, minor),
            client,
            clock,
            effects,
            reconcilers,
            consumers: Vec::new(),
        }
    }
}

/// Creates the record once, so that groups from before it keep their provider, and later ones gain nothing by existing.
async fn ensure_provider_grants(client: &Client) -> Result<(), FirstObjectsError> {
    let failed = |source| FirstObjectsError::Object { name: format!("configmaps {}", provider_grants::NAME), source };
    if client.api("", "v1", "configmaps", SYSTEM_NAMESPACE).find::<Value>(provider_grants::NAME).await.map_err(failed)?.is_some() {
        return Ok(());
    }
    let groups: Vec<NodeGroup> = client.api(GROUP, VERSION, "nodegroups", "").items(&ListOptions::default()).await.map_err(failed)?;
    ensure(client, ("", "v1", "configmaps"), SYSTEM_NAMESPACE, &Grants::of_groups(&groups).record()).await
}

async fn ensure_all(client: &Client, objects: Vec<Wanted>) -> Result<(), FirstObjectsError> {
    for wanted in objects {
        ensure(client, wanted.resource, wanted.namespace, &wanted.object).await?;
    }
    Ok(())
}

/// Creates an object if it is not there. A role that an earlier version has made gets the rules that it lacks.
async fn ensure(client: &Client, (group, version, plural): (&str, &str, &str), namespace: &str, object: &Value) -> Result<(), FirstObjectsError> {
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let failed = |source| FirstObjectsError::Object { name: format!("{plural} {name}"), source };
    let api = client.api(group, version, plural, namespace);
    if let Some(stored) = api.find::<Value>(name).await.map_err(failed)? {
        let Some(rules) = fleet::completed_rules(&stored, object) else { return Ok(()) };
        return api.patch::<Value>(name, "", PatchKind::Merge, "", &json!({"rules": rules})).await.map(drop).map_err(failed);
    }
    match api.create::<Value>(object).await {
        Err(error) if !error.is_already_exists() => Err(failed(error)),
        _ => Ok(()),
    }
}

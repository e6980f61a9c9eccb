//! The host: what its parts share, and the loop that brings what runs in line with what is assigned.

mod audit;
pub(crate) mod capacity;
pub(crate) mod clock;
pub(crate) mod disk_health;
pub mod memory;
mod missing;
pub(crate) mod old_requests;
pub(crate) mod operator_key;
mod rekey;
pub(crate) mod renewal;
mod restarts;
pub(crate) mod transfers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant, SystemTime};

use futures::StreamExt;
use futures::stream;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{Notify, watch};
use wheelhouse_apiserver::{ApiServer, Shared};
use wheelhouse_audit_leader::{Departure, HostAudit};
use wheelhouse_backup::{Backups, Service};
use wheelhouse_base::{Clock, ClusterId, SystemClock};
use wheelhouse_client::{Client, ClientError, PatchKind};
use wheelhouse_controllers::Selection;
use wheelhouse_fleet::census::Census;
use wheelhouse_fleet::cluster::Settings;
use wheelhouse_fleet::effects::unwrap_bundle;
use wheelhouse_fleet::host::Patience;
use wheelhouse_fleet::key_pool::KeyPool;
use wheelhouse_fleet::names::bundle_name;
use wheelhouse_kinds::fleet::cluster::settings::table::RESERVED_MEMORY;
use wheelhouse_kinds::fleet::control_plane_replica::{FINALIZER, ReplicaSpec};
use wheelhouse_kinds::fleet::{GROUP, SYSTEM_NAMESPACE, VERSION, system_registry};
use wheelhouse_kinds::registry::{Profile, Registry};
use wheelhouse_objects::resource::Catalogue;
use wheelhouse_pki::ClusterBundle;
use wheelhouse_replication::{GroupManager, StartError};
use wheelhouse_rocks::GroupId;
use wheelhouse_rocks::OpenGroupError;
use wheelhouse_runtime::egress::Egress;
use wheelhouse_runtime::lanes::Lanes;
use wheelhouse_runtime::{Metrics, Stop, Tasks};
use wheelhouse_schema::Minor;

use self::disk_health::DiskState;
use self::memory::Memory;
use self::restarts::Restarts;
use crate::accounts::Accounts;
use crate::clients::Serving;
use crate::config::Run;
use crate::directory::inventory::{Inventory, QUARANTINE};
use crate::directory::{Directory, DirectoryError, HostFile, HostKeys, ReplicaFile};
use crate::membership_checks::claim::{History, claim};
use crate::node_peers::PeerDialer;
use crate::peer_calls::PeerCalls;
use crate::plan::{Action, Assigned, Place, Stored, plan};
use crate::registration::Vitals;
use crate::replica::{Replica, ReplicaError};
use crate::routes::Routes;
use crate::runaways::Runaways;
use crate::system::SystemTransport;

/// Replicas that are started or stopped at the same time; each is disk reads and a few keys' worth of CPU.
const AT_ONCE: usize = 16;

/// After a round in which something failed.
const RETRY: Duration = Duration::from_millis(500);

/// Between rounds when nothing changes: a quarantine expires, or an operator repairs a file.
const RESYNC: Duration = Duration::from_secs(60);

/// How often free space is looked at for the host's own condition; writes look for themselves.
const DISK_LOOK: Duration = Duration::from_secs(2);

/// What a host's parts share.
pub struct Host {
    pub directory: Directory,
    pub file: HostFile,
    pub keys: HostKeys,
    pub groups: Arc<GroupManager>,
    pub serving: Serving,
    pub routes: Routes,
    /// The way to other hosts' tunnels.
    pub node_peers: PeerDialer,
    pub system: Client,
    pub controllers: Selection,
    pub scheduler: bool,
    pub patience: Patience,
    /// How long clusters' nodes may be silent.
    pub node_grace: Duration,
    pub header_timeout: Duration,
    pub agents: Arc<crate::agents::Agents>,
    /// How long the certificates live that are made here.
    pub certificate_life: Duration,
    pub metrics: Metrics,
    pub vitals: watch::Sender<Vitals>,
    /// Tasks of the process.
    pub background: Tasks,
    pub memory: Memory,
    pub(crate) runaways: Runaways,
    pub backups: Option<Backups>,
    pub egress: Egress,
    /// Where clusters run that are over their CPU budget.
    pub lanes: Arc<Lanes>,
    /// Requests to and from other hosts.
    pub calls: Arc<PeerCalls>,
    pub(crate) accounts: Arc<Accounts>,
    /// What backups and audit logs are given of this host.
    pub(crate) service: Arc<Service>,
    pub(crate) audit: Arc<HostAudit>,
    /// Alive while this host leads the system cluster.
    pub(crate) census: Mutex<Weak<Census>>,
    tenant: Profiled,
    own: Profiled,
    /// Started with the first leadership of the system cluster; nobody else needs keys.
    key_pool: OnceLock<Arc<KeyPool>>,
    replicas: Mutex<BTreeMap<String, Entry>>,
    /// Replicas whose assignment, file or data this build cannot read, with the cause.
    unreadable: Mutex<BTreeMap<String, String>>,
    /// Replicas of suspended clusters that have lost their data.
    missing: Mutex<BTreeSet<String>>,
    /// Replicas whose status the fleet has expired.
    expired: Mutex<Vec<String>>,
    /// Whether the Host of this name is known to be this machine's.
    enrolled: AtomicBool,
    restarts: Mutex<Restarts>,
    /// Makes the next round restart every replica.
    clock_went_back: AtomicBool,
    /// Held from reading the replicas' states until the routes have them. Otherwise a slow reader would replace newer routes with its own.
    publishing: Mutex<()>,
    changed: Notify,
    reported: Notify,
}

/// What clusters of one profile share.
struct Profiled {
    /// By minor, from its first use.
    registries: [OnceLock<Arc<Registry>>; Minor::COUNT],
    shared: Arc<Shared>,
}

impl Profiled {
    fn new(registry: Registry, egress: &Egress) -> Self {
        Self { shared: Shared::with_egress(Catalogue::new(registry), egress.clone()), registries: Default::default() }
    }
}

/// A replica of this host that runs, or why it does not.
#[derive(Clone)]
enum Entry {
    Running(Arc<Replica>),
    /// Its data is gone; it is only there to say so.
    Lost(String),
    /// A newer build wrote its data, which stays untouched.
    NewerFormat(String),
    /// It faulted or failed to start.
    Faulted {
        cause: String,
        restart_at: Instant,
    },
}

impl Entry {
    fn restart_in(&self) -> Option<Duration> {
        let Self::Faulted { restart_at, .. } = self else { return None };
        Some(restart_at.saturating_duration_since(Instant::now()))
    }
}

/// What a host is made of, besides its flags.
pub struct HostParts {
    pub directory: Directory,
    pub file: HostFile,
    pub keys: HostKeys,
    pub groups: Arc<GroupManager>,
    /// The way to other hosts' tunnels.
    pub node_peers: PeerDialer,
    pub controllers: Selection,
    pub metrics: Metrics,
    pub backups: Option<Backups>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ActionError {
    #[error("failed to load the keys of cluster {cluster}: {reason}")]
    Keys { cluster: ClusterId, reason: String },
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error("{0:#}")]
    Store(anyhow::Error),
    #[error("failed to destroy the replica's data: {0}")]
    Destroy(String),
    #[error("failed to claim the replica: {0}")]
    Claim(ClientError),
    #[error("failed to remove the finalizer: {0}")]
    Release(ClientError),
}

impl Host {
    /// `egress` has the operator's rules for tenants' URLs.
    pub fn new(flags: &Run, parts: HostParts, egress: Egress) -> Arc<Self> {
        let HostParts { directory, file, keys, groups, node_peers, controllers, metrics, backups } = parts;
        let (routes, background) = (node_peers.routes.clone(), Tasks::new("background"));
        let system = Client::new(SystemTransport::new(directory.clone(), routes.clone(), file.base_domain.clone())).user_agent("wheelhouse-host");
        let calls = PeerCalls::new(file.name.clone(), &node_peers);
        let accounts = Arc::new(Accounts::load(directory.clone(), egress.clone()));
        let service = Arc::new(Service {
            backups: backups.clone(),
            clock: Arc::new(SystemClock),
            system: system.clone(),
            operator_key: keys.operator.clone(),
            data_dir: directory.root().to_owned(),
            base_domain: file.base_domain.clone(),
            endpoint: file.endpoint.clone(),
        });
        let spare_bytes = audit::spare_bytes(Arc::clone(groups.disk()));
        Arc::new(Self {
            audit: HostAudit::new(Arc::clone(&service), calls.clone(), accounts.clone(), egress.clone(), background.clone(), spare_bytes),
            calls,
            accounts,
            service,
            memory: Memory::new(flags.memory_limit_mib.map_or_else(memory::measure::limit, |mib| mib << 20), directory.clone()),
            runaways: Runaways::load(directory.clone()),
            directory,
            file,
            keys,
            groups,
            serving: Serving::default(),
            routes,
            node_peers,
            system,
            controllers,
            scheduler: !flags.no_scheduler,
            patience: flags.patience(),
            node_grace: Duration::from_secs(flags.node_grace_seconds),
            header_timeout: Duration::from_secs(flags.header_timeout_seconds),
            agents: crate::agents::Agents::new(flags.agents.clone()),
            certificate_life: flags.certificate_life(),
            metrics,
            vitals: watch::Sender::new(Vitals::default()),
            background,
            backups,
            lanes: Arc::new(Lanes::beside_current_runtime()),
            tenant: Profiled::new(Registry::of(Profile::Tenant, Minor::UNRECORDED), &egress),
            own: Profiled::new(system_registry(), &egress),
            egress,
            census: Mutex::default(),
            key_pool: OnceLock::new(),
            replicas: Mutex::default(),
            unreadable: Mutex::default(),
            missing: Mutex::default(),
            expired: Mutex::default(),
            enrolled: AtomicBool::new(false),
            restarts: Mutex::default(),
            clock_went_back: AtomicBool::new(false),
            publishing: Mutex::default(),
            changed: Notify::new(),
            reported: Notify::new(),
        })
    }

    fn profiled(&self, cluster: &ClusterId) -> &Profiled {
        if cluster.is_system() { &self.own } else { &self.tenant }
    }

    pub fn shared(&self, cluster: &ClusterId) -> Arc<Shared> {
        Arc::clone(&self.profiled(cluster).shared)
    }

    pub fn registry_of(&self, cluster: &ClusterId, minor: Minor) -> Arc<Registry> {
        let Profiled { registries, shared } = self.profiled(cluster);
        Arc::clone(registries[minor.index()].get_or_init(|| wheelhouse_heap::uncharged(|| Arc::new(shared.catalogue_of(minor).registry.clone()))))
    }

    /// Keys for new clusters, made ahead.
    pub fn key_pool(&self) -> Arc<KeyPool> {
        Arc::clone(self.key_pool.get_or_init(KeyPool::start))
    }

    pub fn fleet_settings(&self) -> Settings {
        let (base_domain, endpoint) = (self.file.base_domain.clone(), self.file.endpoint.clone());
        Settings { base_domain, endpoint, patience: self.patience, has_archive: self.backups.is_some() }
    }

    /// Servers that run here, for draining.
    pub fn servers(&self) -> Vec<Arc<ApiServer>> {
        self.running().into_values().map(|r| Arc::clone(&r.server)).collect()
    }

    pub fn running(&self) -> BTreeMap<String, Arc<Replica>> {
        let replicas = self.replicas.lock();
        replicas.iter().filter_map(|(name, entry)| if let Entry::Running(r) = entry { Some((name.clone(), Arc::clone(r))) } else { None }).collect()
    }

    pub(crate) fn running_replica(&self, id: &GroupId) -> Option<Arc<Replica>> {
        self.replicas.lock().values().find_map(|entry| match entry {
            Entry::Running(replica) if replica.id == *id => Some(Arc::clone(replica)),
            _ => None,
        })
    }

    /// The running replicas of one cluster, without scanning the others.
    pub(crate) fn replicas_of(&self, cluster: &ClusterId) -> Vec<Arc<Replica>> {
        let (replicas, prefix) = (self.replicas.lock(), format!("{cluster}-"));
        let named = replicas.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
        named.filter_map(|(_, entry)| if let Entry::Running(replica) = entry { Some(Arc::clone(replica)) } else { None }).collect()
    }

    /// Replicas that lost their data, with the reason.
    pub fn lost(&self) -> BTreeMap<String, String> {
        let replicas = self.replicas.lock();
        let failed = replicas.iter().filter_map(|(name, entry)| if let Entry::Lost(why) = entry { Some((name.clone(), why.clone())) } else { None });
        self.missing.lock().iter().map(|name| (name.clone(), missing::CAUSE.to_owned())).chain(failed).collect()
    }

    /// Replicas whose assignment, file or data this build cannot read, with the cause.
    pub fn unreadable(&self) -> BTreeMap<String, String> {
        self.unreadable.lock().clone()
    }

    /// Replicas that wait for a restart, with the cause.
    pub fn faulted(&self) -> BTreeMap<String, String> {
        let replicas = self.replicas.lock();
        replicas
            .iter()
            .filter_map(|(name, entry)| if let Entry::Faulted { cause, .. } = entry { Some((name.clone(), cause.clone())) } else { None })
            .collect()
    }

    fn schedule_restart(&self, name: &str, cause: String) -> Entry {
        let now = Instant::now();
        let retry_in = self.restarts.lock().schedule(name, now);
        tracing::error!(replica = name, cause, ?retry_in, "replica failed; restarting it");
        capacity::replica_faults(&self.metrics).increment();
        Entry::Faulted { cause, restart_at: now + retry_in }
    }

    /// Stops replicas that faulted, and forgets those whose restart is due, so that the next plan starts them.
    async fn recycle_faulted(&self) {
        for (name, replica) in self.running() {
            let Some(cause) = replica.state.borrow().fault.clone().or_else(|| self.memory.stop_cause(&name)) else { continue };
            let entry = self.schedule_restart(&name, cause);
            self.replicas.lock().insert(name, entry);
            self.replica_changed();
            replica.stop(self).await;
        }
        self.replicas.lock().retain(|_, entry| entry.restart_in() != Some(Duration::ZERO));
    }

    /// Publishes the unreadable and quarantined replicas in metrics, the log and the replicas' status.
    fn publish_kept(&self, orders: Option<&BTreeMap<String, Assigned>>, files: &Inventory) {
        let mut unreadable = BTreeMap::new();
        for (name, order) in orders.into_iter().flatten() {
            if let Err(error) = &order.spec {
                unreadable.insert(name.clone(), format!("failed to decode the assignment: {error}; upgrade this host"));
            }
        }
        let (active, quarantined): (Vec<_>, Vec<_>) = files.iter().partition(|(_, item)| item.place == Place::Active);
        unreadable.extend(active.into_iter().filter_map(|(name, item)| Some((name.clone(), item.file.as_ref().err()?.clone()))));
        for (name, entry) in self.replicas.lock().iter() {
            if let Entry::NewerFormat(cause) = entry {
                unreadable.insert(name.clone(), cause.clone());
            }
        }
        self.metrics.gauge("wheelhouse_host_replicas_unreadable", "Replicas that this build cannot read.", &[]).set(unreadable.len() as f64);
        self.metrics.gauge("wheelhouse_host_replicas_quarantined", "Replicas kept without an assignment.", &[]).set(quarantined.len() as f64);
        let before = std::mem::replace(&mut *self.unreadable.lock(), unreadable.clone());
        for (replica, cause) in unreadable.iter().filter(|(name, cause)| before.get(*name) != Some(cause)) {
            tracing::error!(replica, cause, "cannot read a replica; keeping its data");
            self.reported.notify_one();
        }
    }

    /// Some replica's state is another: routes at once, reports soon.
    pub fn replica_changed(&self) {
        let disk_full = self.groups.disk().is_low_on_space();
        let _publishing = self.publishing.lock();
        let running = self.running();
        let has_right_clock = self.vitals.borrow().clock_ahead_minutes.is_none();
        let has_usable_disk = self.vitals.borrow().disk == DiskState::Serving;
        let routes = running.values().filter(|r| r.serves).map(|r| {
            let state = r.state.borrow();
            let ready = state.ready && !state.far_behind && !state.leaving && has_right_clock && has_usable_disk;
            ((r.id.cluster.clone(), r.id.replica), (ready, state.role == wheelhouse_kinds::fleet::control_plane_replica::Role::Leader))
        });
        let routes: BTreeMap<_, _> = routes.collect();
        let leaders = routes.values().filter(|(_, leader)| *leader).count() as i64;
        let replicas = running.len() as i64;
        self.vitals.send_modify(|v| *v = Vitals { replicas, leaders, disk_full, ..*v });
        self.routes.set_replicas(&routes);
        let sizes = running.values().map(|r| (&r.id.cluster, r.meters.nodes())).filter(|(_, nodes)| *nodes > 0);
        self.routes.set_nodes(&sizes.map(|(cluster, nodes)| (cluster.clone(), nodes)).collect());
        if running.values().any(|replica| replica.state.borrow().fault.is_some()) {
            self.changed.notify_one();
        }
        self.reported.notify_one();
    }

    /// Replicas whose status must be written again although nothing has changed. None on a deleted host: the fleet would only expire it again.
    pub(crate) fn expired(&self) -> Vec<String> {
        if self.is_enrolled() { self.expired.lock().clone() } else { Vec::new() }
    }

    fn note_expired(&self, orders: Option<&BTreeMap<String, Assigned>>) {
        let expired: Vec<String> = orders.into_iter().flatten().filter(|(_, order)| order.expired).map(|(name, _)| name.clone()).collect();
        let is_due = !expired.is_empty();
        *self.expired.lock() = expired;
        if is_due {
            self.reported.notify_one();
        }
    }

    fn is_enrolled(&self) -> bool {
        self.enrolled.load(Ordering::Relaxed)
    }

    pub(crate) fn set_enrolled(&self, enrolled: bool) {
        if self.enrolled.swap(enrolled, Ordering::Relaxed) != enrolled {
            self.changed.notify_one();
            self.reported.notify_one();
        }
    }

    /// Wakes the loop that starts and stops replicas.
    pub(crate) fn reconcile_now(&self) {
        self.changed.notify_one();
    }

    /// Wakes the loop that writes the replicas' status.
    pub(crate) fn report_now(&self) {
        self.reported.notify_one();
    }

    /// Notices a disk that fills up or empties while no replica changes, until stopped.
    pub async fn watch_disk(self: Arc<Self>, mut stop: Stop) {
        while stop.or(wheelhouse_runtime::ticks::tick(DISK_LOOK)).await.is_some() {
            let full = self.groups.disk().is_low_on_space();
            self.vitals.send_if_modified(|v| std::mem::replace(&mut v.disk_full, full) != full);
        }
    }

    /// Resolves when a replica's state changed since it last did.
    pub async fn replica_change(&self) {
        self.reported.notified().await;
    }

    /// Runs rounds until stopped: one at once from disk alone, then one after each change of the assignments.
    pub async fn reconcile(self: Arc<Self>, mut assigned: watch::Receiver<Option<BTreeMap<String, Assigned>>>, mut stop: Stop) {
        loop {
            if self.clock_went_back.swap(false, Ordering::Relaxed) {
                self.stop_all().await;
                self.replica_changed();
            }
            self.recycle_faulted().await;
            let settled = self.round(&mut assigned).await;
            tracing::debug!(settled, "reconciled replicas");
            let pause = if settled { RESYNC } else { RETRY };
            let pause = self.replicas.lock().values().filter_map(Entry::restart_in).fold(pause, Duration::min);
            tokio::select! {
                () = stop.stopped() => return,
                changed = assigned.changed() => if changed.is_err() { return },
                () = self.changed.notified() => {}
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    /// Plans and acts until there is nothing left to do but wait for the API's next word; `false` if something failed.
    async fn round(self: &Arc<Self>, assigned: &mut watch::Receiver<Option<BTreeMap<String, Assigned>>>) -> bool {
        loop {
            let orders = assigned.borrow_and_update().clone();
            let files = match self.directory.inventory(SystemTime::now()) {
                Ok(files) => files,
                Err(error) => {
                    tracing::error!(%error, "failed to list replica files; retrying");
                    return false;
                }
            };
            self.publish_kept(orders.as_ref(), &files);
            self.note_expired(orders.as_ref());
            let stored: BTreeMap<String, Stored> = files.iter().map(|(name, item)| (name.clone(), item.stored())).collect();
            let mut files: BTreeMap<String, ReplicaFile> = files.into_iter().filter_map(|(name, item)| Some((name, item.file.ok()?))).collect();
            self.accounts.set_local(files.values().map(|file| file.spec.cluster_ref.namespace.clone()).collect());
            let known: BTreeSet<String> = self.replicas.lock().keys().cloned().collect();
            let mut actions = plan(orders.as_ref(), &stored, &known);
            // Another machine may have this host's name by now, and these replicas with it.
            actions.retain(|action| self.is_enrolled() || !matches!(action, Action::Adopt { .. } | Action::Release { .. }));
            if actions.is_empty() {
                self.find_missing_data(&files).await;
                self.hand_over_quarantined(&files);
                let has_formats = self.sync_formats(&mut files);
                return self.sync_keys(orders.as_ref(), &files).await && has_formats;
            }
            // What was let go is still in these orders until the API says otherwise; planning on them again would let it go again.
            let only_waits = actions.iter().all(|a| matches!(a, Action::Release { .. } | Action::Destroy { release: true, .. }));
            let results: Vec<bool> = stream::iter(actions.into_iter().map(|action| {
                let (host, files) = (Arc::clone(self), &files);
                async move {
                    tracing::debug!(?action, "running replica action");
                    let done = host.act(&action, files).await;
                    if let Err(error) = &done {
                        tracing::warn!(?action, %error, "replica action failed; retrying");
                    }
                    done.is_ok()
                }
            }))
            .buffer_unordered(AT_ONCE)
            .collect()
            .await;
            self.replica_changed();
            if results.contains(&false) {
                return false;
            }
            if only_waits {
                return true;
            }
        }
    }

    async fn act(self: &Arc<Self>, action: &Action, files: &BTreeMap<String, ReplicaFile>) -> Result<(), ActionError> {
        match action {
            Action::Adopt { name, spec, uid } => {
                let database = self.groups.disk().progress().map(|progress| progress.database).unwrap_or_default();
                let (bundle, history) = tokio::join!(self.fetch_bundle(&spec.cluster_id), claim(&self.system, name, &database));
                let (bundle, history) = (bundle?, history.map_err(ActionError::Claim)?);
                let wrapped = ReplicaFile::new(spec.clone(), uid.clone(), &bundle, &self.keys);
                let file = wrapped.map_err(|e| ActionError::Keys { cluster: spec.cluster_id.clone(), reason: e.to_string() })?;
                let file = if history == History::Started { file.as_opened() } else { file };
                // The data may be here already, if only the file was lost.
                self.store_replica(name, &file, &bundle).await.map_err(ActionError::Store)
            }
            Action::Update { name, spec, uid } => self.update(name, spec, uid, files),
            Action::Configure { name, settings } => {
                let Some(mut file) = files.get(name).cloned() else { return Ok(()) };
                file.settings.clone_from(settings);
                self.directory.write_replica(name, &file)?;
                if let Some(replica) = self.running().get(name) {
                    replica.store.set_reserved_memory(file.settings.read(&RESERVED_MEMORY).0);
                    replica.settings.send_replace(file.settings);
                }
                Ok(())
            }
            Action::Start { name } => match files.get(name) {
                Some(file) => self.start(name, file).await,
                None => Ok(()),
            },
            Action::Stop { name } => {
                self.stop(name).await;
                Ok(())
            }
            Action::Quarantine { name } => {
                self.stop(name).await;
                self.directory.quarantine(name, SystemTime::now())?;
                tracing::warn!(replica = name, kept_days = QUARANTINE.as_secs() / 86_400, "quarantined a replica that is no longer assigned");
                Ok(())
            }
            Action::Restore { name } => {
                self.audit.stop_hand_over(name).await;
                self.directory.restore(name, SystemTime::now())?;
                tracing::info!(replica = name, "restored a quarantined replica");
                Ok(())
            }
            Action::Destroy { name, release } => {
                if let Some(file) = files.get(name) {
                    self.destroy(name, file, *release).await?;
                }
                if *release { self.release(name).await } else { Ok(()) }
            }
            Action::Release { name } => self.release(name).await,
        }
    }

    fn update(&self, name: &str, spec: &ReplicaSpec, uid: &str, files: &BTreeMap<String, ReplicaFile>) -> Result<(), ActionError> {
        let Some(file) = files.get(name) else { return Ok(()) };
        self.directory.write_replica(name, &file.with_orders(spec.clone(), uid.to_owned()))?;
        if let Some(replica) = self.running().get(name) {
            replica.order(spec.clone());
        }
        Ok(())
    }

    /// Gives each running replica's file the format that its store needs. Returns `false` if a write failed.
    fn sync_formats(&self, files: &mut BTreeMap<String, ReplicaFile>) -> bool {
        let mut has_all = true;
        for (name, replica) in self.running() {
            let (Some(file), Some(applied)) = (files.get_mut(&name), replica.versions.applied()) else { continue };
            let Some(wanted) = file.for_store(applied.other_minor(SystemClock.now())) else { continue };
            match self.directory.write_replica(&name, &wanted) {
                Ok(()) => *file = wanted,
                Err(error) => {
                    tracing::warn!(replica = name, %error, "failed to change the format of a replica's file; retrying");
                    has_all = false;
                }
            }
        }
        has_all
    }

    async fn start(self: &Arc<Self>, name: &str, file: &ReplicaFile) -> Result<(), ActionError> {
        let reserved = file.settings.read(&RESERVED_MEMORY).0;
        self.memory.readmit(name, reserved);
        let full_cause = || self.memory.full_cause().filter(|_| !file.spec.cluster_id.is_system() && reserved == 0);
        if let Some(cause) = self.memory.stop_cause(name).or_else(full_cause) {
            let entry = self.schedule_restart(name, cause);
            self.replicas.lock().insert(name.to_owned(), entry);
            return Ok(());
        }
        let entry = match Replica::start(self, file).await {
            Ok(replica) => Entry::Running(replica),
            Err(ReplicaError::Store(StartError::Lost(why))) => {
                tracing::error!(replica = name, %why, "replica lost its data and must be replaced");
                Entry::Lost(why)
            }
            Err(ReplicaError::Store(StartError::Open(error @ OpenGroupError::NewerFormat(_)))) => Entry::NewerFormat(error.to_string()),
            Err(error) => self.schedule_restart(name, format!("{:#}", anyhow::Error::from(error))),
        };
        // Only from now on is missing data a loss.
        if !file.opened
            && let Entry::Running(replica) = &entry
            && let Err(error) = self.directory.write_replica(name, &file.as_opened())
        {
            // The next round starts it again, which would fail if its group were still open.
            replica.stop(self).await;
            return Err(error.into());
        }
        self.replicas.lock().insert(name.to_owned(), entry);
        Ok(())
    }

    /// Stops every replica; what they hold stays on disk.
    pub async fn stop_all(&self) {
        let all = std::mem::take(&mut *self.replicas.lock());
        let running = all.into_values().filter_map(|entry| if let Entry::Running(replica) = entry { Some(replica) } else { None });
        futures::future::join_all(running.map(|replica| async move { replica.stop(self).await })).await;
        self.audit.stop_hand_overs().await;
    }

    async fn stop(&self, name: &str) {
        let entry = self.replicas.lock().remove(name);
        if let Some(Entry::Running(replica)) = entry {
            replica.stop(self).await;
        }
    }

    /// Data, keys and metrics go; only then the file that would bring the replica back.
    async fn destroy(self: &Arc<Self>, name: &str, file: &ReplicaFile, has_object: bool) -> Result<(), ActionError> {
        let spec = &file.spec;
        let departure = match (has_object, self.lost().contains_key(name)) {
            (false, _) => Departure::Expired,
            (true, true) => Departure::Lost,
            (true, false) => Departure::Removed,
        };
        self.stop(name).await;
        let id = GroupId::new(spec.cluster_id.clone(), spec.replica_id);
        self.groups.destroy(&id).await.map_err(|e| ActionError::Destroy(e.to_string()))?;
        // A successor may have come to the same host, as when data was lost.
        let has_successor = self.directory.replicas()?.iter().any(|(other, file)| other != name && file.spec.cluster_id == spec.cluster_id);
        if !has_successor {
            self.directory.remove_audit(&spec.cluster_id)?;
            self.metrics.drop_cluster(spec.cluster_id.as_str());
        }
        self.memory.forget(name);
        Box::pin(self.remove_with_spool(name, file, departure)).await?;
        tracing::info!(replica = name, "destroyed replica");
        Ok(())
    }

    pub(crate) async fn fetch_bundle(&self, cluster: &ClusterId) -> Result<ClusterBundle, ActionError> {
        let failed = |reason| ActionError::Keys { cluster: cluster.clone(), reason };
        let secrets = self.system.api("", "v1", "secrets", SYSTEM_NAMESPACE);
        let secret: Value = secrets.get(&bundle_name(cluster)).await.map_err(|e| failed(e.to_string()))?;
        unwrap_bundle(&secret, cluster, &self.keys.operator.get()).map_err(failed)
    }

    async fn release(&self, name: &str) -> Result<(), ActionError> {
        let api = self.system.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
        let Some(object) = api.find::<Value>(name).await.map_err(ActionError::Release)? else { return Ok(()) };
        let rest: Vec<&Value> = object["metadata"]["finalizers"].as_array().into_iter().flatten().filter(|f| *f != FINALIZER).collect();
        let patch = json!({"metadata": {"resourceVersion": object["metadata"]["resourceVersion"], "finalizers": rest}});
        match api.patch::<Value>(name, "", PatchKind::Merge, "wheelhouse-host", &patch).await {
            Err(error) if !error.is_not_found() => Err(ActionError::Release(error)),
            _ => Ok(()),
        }
    }
}

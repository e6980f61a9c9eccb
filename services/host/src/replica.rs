//! One running replica: its store, its API server, and the task that watches over both.
//!
//! ```text
//! store ── leadership, fault ─▶ watch-over ─▶ state (ready, role, voters) ─▶ routes, status in the system API
//!                                  ├─ leading: leader::run (bootstrap, controllers, scheduler), dropped with the leadership
//!                                  └─ leading: membership, step by step towards the orders
//! ```

mod backup;
pub(crate) mod limits;
pub(crate) mod memory;
pub(crate) mod metrics;
mod standby;
mod storage;
pub(crate) mod unload;
pub(crate) mod upgrade;
mod usage;

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::watch;
use wheelhouse_access::authn::cluster_token::TokenKey;
use wheelhouse_access::authn::x509::is_client_ca;
use wheelhouse_access::token::{Issuer, PublicIssuer, SigningKey};
use wheelhouse_apiserver::security::audit_log;
use wheelhouse_apiserver::{ApiServer, Config, Credentials, NodeAccess, NodeNetwork, PublicAddress, Security};
use wheelhouse_audit_leader::ReplicaAudit;
use wheelhouse_backup::{ReplicaBackup, has_first_objects, upload_last_changes};
use wheelhouse_base::{Clock, ReplicaId, SystemClock, Term};
use wheelhouse_heap::Charged;
use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::cluster::settings::ClusterSettings;
use wheelhouse_kinds::fleet::cluster::settings::table::RESERVED_MEMORY;
use wheelhouse_kinds::fleet::control_plane_replica::{ReplicaSpec, Role};
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_pki::{AltName, ClusterBundle, Subject, certificates_from_pem};
use wheelhouse_replication::{ReplicaState, ReplicatedStore, Role as MemberRole, Start, StartError};
use wheelhouse_rocks::{DataKey, GroupId};
use wheelhouse_runtime::tls::{self, CertificateSlot};
use wheelhouse_runtime::{Stop, Tasks};
use wheelhouse_schema::Minor;
use wheelhouse_store::Store;

use self::limits::Meters;
use self::memory::ReplicaMemory;
use self::unload::Residency;
use self::upgrade::Versions;
use crate::clients::Served;
use crate::connections::allowed_addresses::AddressGate;
use crate::directory::{DirectoryError, ReplicaFile};
use crate::etcd::EtcdAccess;
use crate::host::Host;
use crate::host::memory::Memory;
use crate::identity;
use crate::leader::{self, LeaderContext};
use crate::ledger::StoredLedger;
use crate::membership;
use crate::node_peers::ReplicaPeers;

/// How long a cluster's tasks get to end when it is stopped here.
const STOP_GRACE: Duration = Duration::from_secs(2);

/// Between membership steps: a learner's progress is not announced, so it is looked at while a change is under way.
const MEMBERSHIP_PAUSE: Duration = Duration::from_millis(200);

/// Between looks at a role that may have changed unannounced.
const ROLE_PAUSE: Duration = Duration::from_millis(500);

/// A replica that has had no leader for so long ends its watches: an election is over by then, and who goes on watching may hear nothing for ever.
const WITHOUT_LEADER: Duration = Duration::from_secs(3);

/// A new leader's controllers read every object, in polls of tens of milliseconds. A lane that is held back would pause ten times as long
/// for each, and the cluster's clients would see that as part of the failover. So it does not pause for this long.
const TAKEOVER: Duration = Duration::from_secs(2);

/// Between attempts to prove that a started replica has caught up.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(50);

/// Upstream's name for it.
const KUBELET_CLIENT: &str = "kube-apiserver-kubelet-client";

/// Protocols on the API port.
const ALPN: &[&[u8]] = &[b"h2", b"http/1.1"];

#[derive(Debug, thiserror::Error)]
pub enum ReplicaError {
    #[error("failed to load the cluster's keys: {0}")]
    Keys(String),
    #[error("invalid service CIDR {0}")]
    Network(String),
    #[error("failed to start the store")]
    Store(#[from] StartError),
    #[error("failed to open the audit log")]
    Audit(#[from] DirectoryError),
    #[error("failed to configure TLS")]
    Tls(#[from] tls::TlsError),
}

/// What others are told of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub ready: bool,
    /// Reads would wait for it to catch up, so endpoints prefer the others. Its status stays ready: it votes, and replacing it would not help.
    pub far_behind: bool,
    /// It is being moved to another host, so endpoints prefer the others. Once it is removed from the group, it would fail its clients' requests.
    pub leaving: bool,
    pub role: Role,
    pub term: Term,
    /// As the leader knows them; empty elsewhere.
    pub voters: Vec<ReplicaId>,
    /// The generation of the orders that the membership has been compared with.
    pub generation: i64,
    /// The minor that those orders name. The replica's file has them before the replica does.
    pub prepared: Option<Minor>,
    pub fault: Option<String>,
}

pub struct Replica {
    pub id: GroupId,
    pub store: ReplicatedStore,
    pub server: Arc<ApiServer>,
    pub tasks: Tasks,
    pub state: watch::Receiver<State>,
    /// False for a suspended cluster, whose store runs only to move a replica.
    pub serves: bool,
    pub(crate) meters: Meters,
    pub(crate) memory: Arc<ReplicaMemory>,
    pub(crate) backup: Arc<ReplicaBackup>,
    pub(crate) audit: Arc<ReplicaAudit>,
    /// `None` for the system cluster.
    pub(crate) ledger: Option<Arc<StoredLedger>>,
    pub(crate) residency: Residency,
    pub(crate) versions: Versions,
    pub(crate) scrapes: metrics::Scrapes,
    pub(crate) standby: tokio::sync::Mutex<Option<Box<standby::Prepared>>>,
    /// The cluster's settings that the orders have no field for.
    pub(crate) settings: watch::Sender<ClusterSettings>,
    addresses: AddressGate,
    orders: watch::Sender<ReplicaSpec>,
    bundle: Arc<ClusterBundle>,
    certificate: CertificateSlot,
    /// What this replica shows to kubelets.
    kubelet_client: CertificateSlot,
    /// What this replica shows to API servers behind it.
    front_proxy: CertificateSlot,
}

impl Replica {
    /// Starts the store and everything around it.
    pub(crate) async fn start(host: &Arc<Host>, file: &ReplicaFile) -> Result<Arc<Self>, ReplicaError> {
        let (spec, bundle) = (&file.spec, file.bundle(&host.keys).map_err(ReplicaError::Keys)?);
        let id = GroupId::new(spec.cluster_id.clone(), spec.replica_id);
        let voters = || spec.members.iter().map(|m| (m.replica_id, m.host.clone())).collect();
        // A founder that is being moved away is no longer listed, and its group began long ago.
        let is_listed = spec.members.iter().any(|member| member.replica_id == spec.replica_id);
        let start = match (file.opened, spec.founder) {
            (true, true) if is_listed => Start::ResumeFounder { voters: voters() },
            (true, _) => Start::Resume,
            (false, true) => Start::Found { voters: voters() },
            (false, false) => Start::Join,
        };
        let services = service_network(spec)?;
        let key = data_key(&bundle);
        let store = host.groups.start(wheelhouse_replication::ReplicaSpec { cluster: id.cluster.clone(), replica: id.replica, key, start }).await?;
        let memory = Arc::new(ReplicaMemory::new(store.memory().clone()));
        match Charged::new(Some(memory.requests.clone()), Box::pin(Self::around(host, file, bundle, store.clone(), services, memory))).await {
            Ok(replica) => Ok(replica),
            Err(error) => {
                host.groups.stop(&id).await;
                Err(error)
            }
        }
    }

    async fn around(
        host: &Arc<Host>,
        file: &ReplicaFile,
        bundle: ClusterBundle,
        store: ReplicatedStore,
        services: ServiceNetwork,
        memory: Arc<ReplicaMemory>,
    ) -> Result<Arc<Self>, ReplicaError> {
        let (id, spec) = (store.id().clone(), file.spec.clone());
        let clock: Arc<dyn Clock> = Arc::new(SystemClock);
        let shared_store: Arc<dyn Store> = Arc::new(store.clone());
        let (sink, audit_file) = audit_log(host.directory.audit(&id.cluster)?.join("audit.log"));
        let security =
            Security::new(Arc::clone(&shared_store), Arc::clone(&clock), credentials(&spec, &bundle)?).with_audit(sink).with_node_restriction();
        let config = Config {
            services: services.clone(),
            client_ca_pem: bundle.trusted_cas(),
            front_proxy_ca_pem: bundle.trusted_front_proxy_cas(),
            node_network: Some(NodeNetwork { pod_cidr: spec.network.pod_cidr.clone(), dns: spec.network.dns.clone() }),
            public_address: Some(PublicAddress {
                server: host.file.endpoint.clone(),
                tls_server_name: format!("{}.{}", id.cluster, host.file.base_domain),
            }),
            limits: wheelhouse_apiserver::Limits { header_timeout: host.header_timeout, ..Default::default() },
            ..Config::default()
        };
        let shared = host.shared(&id.cluster);
        let server = ApiServer::new(config, shared_store, shared, security);
        server.set_cluster_id(spec.cluster_id.as_str());
        server.set_downloads(host.agents.for_replica());
        let ledger = spec.account().map(|_| {
            let (account, name) = (host.accounts.of(&spec.cluster_ref.namespace), &spec.cluster_ref.name);
            server.set_account(Arc::clone(&account), name, TokenKey::of(&bundle));
            let (store, cluster) = (Arc::clone(server.store()), (id.cluster.clone(), name.clone()));
            let ledger = Arc::new(StoredLedger { store, clock: Arc::clone(&clock), account, cluster, server: Arc::downgrade(&server) });
            server.set_ledger(Arc::<StoredLedger>::clone(&ledger));
            ledger
        });

        let issued = serving(host, &bundle, &services)?;
        let certificate = CertificateSlot::from_pem(&issued.0, &issued.1)?;
        let tls = tls::api_server_config(certificate.clone(), ALPN)?;
        let issued = kubelet_client(host, &bundle)?;
        let kubelet_client = CertificateSlot::from_pem(&issued.0, &issued.1)?;
        let issued = front_proxy_client(host, &bundle)?;
        let front_proxy = CertificateSlot::from_pem(&issued.0, &issued.1)?;
        let etcd = EtcdAccess::new(store.clone(), certificate.clone(), bundle.trusted_cas().into());
        let meters = Meters::new(&id.cluster, &host.lanes);
        if let Some(cpu) = &meters.cpu {
            store.set_cpu_budget(cpu.clone());
        }
        let (handshakes, connection_cpu) = (Arc::clone(&meters.handshakes), Arc::clone(&meters.connection_cpu));
        let tasks = Tasks::with_budget(id.to_string(), meters.cpu.clone());
        let serves = !spec.suspended;
        server.set_held(spec.held);
        server.set_public_issuer(PublicIssuer::new(id.cluster.clone(), spec.public_issuer_url()));
        let addresses = AddressGate::new(&spec, host.routes.clone(), host.egress.clone());
        let orders = watch::Sender::new(spec);
        store.set_reserved_memory(file.settings.read(&RESERVED_MEMORY).0);
        let settings = watch::Sender::new(file.settings.clone());
        server.follow_settings(settings.subscribe());
        let bundle = Arc::new(bundle);
        let group = Arc::new(backup::RaftGroup(store.clone()));
        let parts = wheelhouse_backup::Replica::new(
            Arc::new(store.clone()),
            group,
            Arc::clone(&server),
            Arc::clone(&bundle),
            orders.clone(),
            settings.subscribe(),
        );
        let backup = Arc::new(ReplicaBackup::new(Arc::clone(&host.service), Arc::clone(&parts)));
        store.set_history_holder(Arc::<ReplicaBackup>::downgrade(&backup));
        let peers = ReplicaPeers { dialer: host.node_peers.clone(), cluster: id.cluster.clone(), own: id.replica, orders: orders.subscribe() };
        server.nodes().set_up(NodeAccess {
            kubelet: tls::client_config(&bundle.trusted_cas(), Some(kubelet_client.clone()), &[b"http/1.1"])?,
            front_proxy: front_proxy.clone(),
            api: Arc::clone(&tls),
            tasks: tasks.clone(),
            peers: Some(Arc::new(peers)),
        });
        // After everything that can fail, because an open spool must be closed.
        let path = host.audit.spool_folder(&ControlPlaneReplica::object_name(&id.cluster, id.replica));
        let audit =
            ReplicaAudit::open(Arc::clone(&host.audit), parts, tasks.clone()).await.map_err(|source| DirectoryError::Read { path, source })?;
        let (state, told) = watch::channel(State::default());
        let replica = Arc::new(Self {
            id: id.clone(),
            store,
            server: Arc::clone(&server),
            ledger,
            tasks: tasks.clone(),
            state: told,
            serves,
            meters,
            memory,
            backup,
            audit,
            residency: Residency::default(),
            versions: Versions::default(),
            scrapes: Default::default(),
            standby: Default::default(),
            settings,
            addresses: addresses.clone(),
            orders,
            bundle,
            certificate,
            kubelet_client,
            front_proxy,
        });
        replica.audit.start();
        let served = Served { replica: id.replica, server, tls, etcd, tasks: tasks.clone(), addresses, handshakes, connection_cpu, ready: false };
        metrics::attach(host, &replica);
        if serves {
            replica.server.refuse_clients_while_empty();
            host.serving.insert(id.cluster.clone(), served);
            tasks.spawn_until_stopped("standby", standby::keep_ready(Arc::clone(host), Arc::clone(&replica)));
            tasks.spawn("usage", usage::run(Arc::clone(&replica), tasks.stop_signal()));
            let store = replica.store.clone();
            tasks.spawn_until_stopped("watch-relay", async move { store.relay_wakeups().await });
        }
        // It ends by itself when the server is gone, with everything written.
        host.background.spawn("audit-log", audit_file.run());

        // Readiness and membership changes keep their priority however busy the cluster is.
        let unmetered = tasks.on(&tokio::runtime::Handle::current());
        unmetered.spawn("watch-over", watch_over(Arc::clone(host), Arc::clone(&replica), state, tasks.stop_signal()));
        unmetered.spawn("limits", limits::follow_nodes(Arc::clone(host), Arc::clone(&replica), tasks.stop_signal()));
        let (timeline, store) = (replica.backup.timeline().clone(), replica.store.clone());
        tasks.on(host.groups.runtime()).spawn_until_stopped("timeline", async move { timeline.follow(&store).await });
        Ok(replica)
    }

    pub fn bundle(&self) -> &ClusterBundle {
        &self.bundle
    }

    /// The names in the API server's certificate, which are the same on every replica.
    pub(crate) fn server_names(&self) -> Vec<AltName> {
        wheelhouse_pki::CertificateInfo::parse(&self.certificate.leaf()).expect("this replica issued the certificate").alt_names
    }

    /// What pods' addresses are taken from.
    pub fn pod_cidr(&self) -> String {
        self.orders.borrow().network.pod_cidr.clone()
    }

    /// All pod ranges, in the order of their use.
    pub(crate) fn pod_cidrs(&self) -> Vec<String> {
        let orders = self.orders.borrow();
        std::iter::once(&orders.network.pod_cidr).chain(&orders.additional_pod_cidrs).cloned().collect()
    }

    /// Applies the cluster's limits, as far as the host's memory allows them.
    pub(crate) fn reapply_limits(&self, memory: &Memory) {
        let _applying = self.meters.applying.lock();
        self.apply_limits(&self.orders.borrow().limits, memory);
    }

    pub(crate) fn orders(&self) -> watch::Receiver<ReplicaSpec> {
        self.orders.subscribe()
    }

    /// New orders of the fleet; older ones are ignored.
    pub fn order(&self, spec: ReplicaSpec) {
        self.orders.send_if_modified(|now| {
            let newer = spec.generation >= now.generation && spec != *now;
            if newer {
                *now = spec;
            }
            newer
        });
    }

    /// Ends connections, tasks and the store; the data stays.
    pub async fn stop(&self, host: &Host) {
        host.serving.remove(&self.id);
        self.server.drain();
        self.tasks.stop(STOP_GRACE).await;
        self.backup.archive_last_changes().await;
        host.groups.stop(&self.id).await;
        self.audit.stop().await;
    }

    /// New certificates, if the old ones are due or not valid now.
    pub fn renew_if_due(&self, host: &Host) -> Result<bool, ReplicaError> {
        let now = SystemClock.now();
        if !identity::is_due_der(&self.certificate.leaf(), now) || self.bundle.authority().is_ok_and(|ca| !identity::can_issue(&ca, now)) {
            return Ok(false);
        }
        let services = service_network(&self.orders.borrow())?;
        let (certificate, key) = serving(host, &self.bundle, &services)?;
        self.certificate.replace(&certificate, &key)?;
        // Made together with the others, and as old.
        let (client, client_key) = kubelet_client(host, &self.bundle)?;
        self.kubelet_client.replace(&client, &client_key)?;
        let (client, client_key) = front_proxy_client(host, &self.bundle)?;
        self.front_proxy.replace(&client, &client_key)?;
        Ok(true)
    }
}

fn serving(host: &Host, bundle: &ClusterBundle, services: &ServiceNetwork) -> Result<(String, String), ReplicaError> {
    let first = IpAddr::V4(services.address(1));
    bundle.issue_serving(&host.file.base_domain, first, &[], host.certificate_life, SystemClock.now()).map_err(|e| ReplicaError::Keys(e.to_string()))
}

/// What kubelets know the API server by; a binding of the bootstrap policy gives it its rights.
fn kubelet_client(host: &Host, bundle: &ClusterBundle) -> Result<(String, String), ReplicaError> {
    let subject = Subject::new(KUBELET_CLIENT, &[]);
    let (certificate, key) = bundle.issue_client(subject, host.certificate_life, SystemClock.now()).map_err(|e| ReplicaError::Keys(e.to_string()))?;
    Ok((certificate + bundle.cross_certificate(), key))
}

/// What API servers behind this one know it by; `extension-apiserver-authentication` names it.
fn front_proxy_client(host: &Host, bundle: &ClusterBundle) -> Result<(String, String), ReplicaError> {
    bundle.issue_front_proxy_client(host.certificate_life, SystemClock.now()).map_err(|e| ReplicaError::Keys(e.to_string()))
}

fn credentials(spec: &ReplicaSpec, bundle: &ClusterBundle) -> Result<Credentials, ReplicaError> {
    let signing = SigningKey::from_pem(bundle.service_account_key.as_bytes()).map_err(|e| ReplicaError::Keys(e.to_string()))?;
    let other = bundle.other_service_account_key().map(|pem| SigningKey::from_pem(pem.as_bytes())).transpose();
    let retired = other.map_err(|e| ReplicaError::Keys(e.to_string()))?.iter().map(|key| key.public().clone()).collect();
    let issuer = Issuer { url: spec.issuer.clone(), audiences: vec![spec.issuer.clone()], signing, retired };
    let own = certificates_from_pem(&bundle.trusted_cas());
    let mut client_cas = certificates_from_pem(&bundle.trusted_client_cas());
    client_cas.retain(|der| own.contains(der) || is_client_ca(der));
    Ok(Credentials::new(client_cas, issuer))
}

pub(crate) fn data_key(bundle: &ClusterBundle) -> DataKey {
    let key = DataKey::from_bytes(*bundle.data_key());
    match bundle.other_data_key() {
        Some(other) => key.with_fallback(&DataKey::from_bytes(*other)),
        None => key,
    }
}

fn service_network(spec: &ReplicaSpec) -> Result<ServiceNetwork, ReplicaError> {
    let text = &spec.plain_network().service_cidr;
    let (base, prefix) = wheelhouse_base::cidr::split::<Ipv4Addr>(text).ok_or_else(|| ReplicaError::Network(text.clone()))?;
    Ok(ServiceNetwork { base, prefix, ..ServiceNetwork::default() })
}

/// Follows the store until the replica is stopped.
async fn watch_over(host: Arc<Host>, replica: Arc<Replica>, state: watch::Sender<State>, mut stop: Stop) {
    // A replica that has just started may be far behind, and a new cluster lacks the objects that its users rely on. It is ready once a read has
    // proven that neither is so.
    let caught_up = async {
        while !replica.store.barrier().await.is_ok_and(|snapshot| !replica.serves || has_first_objects(&snapshot, &replica.id.cluster)) {
            tokio::time::sleep(CATCH_UP_PAUSE).await;
        }
    };
    let mut leadership = replica.store.leadership();
    let mut orders = replica.orders.subscribe();
    let mut fault = replica.store.fault();
    let mut far_behind = replica.store.far_behind();
    let mut leading: Option<(Term, Tasks)> = None;
    let mut caught_up = Some(Box::pin(caught_up));
    let mut leaderless: Option<Instant> = None;
    let mut drains_to_leave = false;
    let mut grace = membership::RemovalGrace::default();
    loop {
        let now = *leadership.borrow_and_update();
        let ordered = orders.borrow_and_update().clone();
        replica.apply_quota(&ordered);
        replica.server.set_held(ordered.held);
        replica.server.set_public_issuer(PublicIssuer::new(replica.id.cluster.clone(), ordered.public_issuer_url()));
        replica.addresses.follow(&ordered);
        replica.server.expect_minor(ordered.upgrade.as_ref().and_then(|order| order.to.parse().ok()));
        replica.reapply_limits(&host.memory);
        let known = ordered.members.iter().map(|member| member.replica_id).chain([replica.id.replica]);
        replica.server.nodes().set_replicas(known.collect::<BTreeSet<_>>().into_iter().collect());
        let running = match replica.store.state() {
            ReplicaState::Running => None,
            ReplicaState::Faulted { reason } => Some(reason),
            ReplicaState::Stopped => Some("stopped".to_owned()),
        };
        if leading.as_ref().is_some_and(|(term, _)| !now.here || *term != now.term) {
            // Dropping the tasks aborts them, and the fence refuses what is still under way.
            leading = None;
        }
        if now.here && leading.is_none() {
            replica.meters.cpu.iter().for_each(|budget| budget.excuse_from_pauses(TAKEOVER));
            let tasks = replica.memory.backups.charge(|| Tasks::with_budget(format!("{} leader", replica.id), replica.tasks.budget()));
            replica.audit.lead(now.term, &tasks);
            let context = LeaderContext { host: Arc::clone(&host), replica: Arc::clone(&replica), term: now.term };
            if replica.serves {
                tasks.spawn("leader", leader::run(context));
            } else {
                tasks.spawn("last-upload", async move { upload_last_changes(&context.replica.backup, &context).await });
            }
            leading = Some((now.term, tasks));
        }
        let is_far_behind = *far_behind.borrow_and_update() && !now.here;
        // The clients of a replica that stays far behind are better off elsewhere too.
        match (now.leader.filter(|_| !is_far_behind), leaderless) {
            (None, None) => leaderless = Some(Instant::now()),
            // Cut off, or no member any more: then nobody tells it, and this host may learn of it by a watch that ends here.
            (None, Some(since)) if since.elapsed() >= WITHOUT_LEADER => replica.server.drain(),
            (Some(_), Some(_)) => {
                leaderless = None;
                if !host.vitals.borrow().draining {
                    replica.server.resume();
                }
            }
            _ => {}
        }
        // The store of a suspended cluster may not have its first state yet.
        let knows_minor = replica.serves && caught_up.is_none() && running.is_none();
        let awaits_record_after = if knows_minor { replica.follow_version(&host, &ordered) } else { None };
        let members = replica.store.members();
        let own = members.iter().find(|m| m.replica == replica.id.replica);
        let fresh = State {
            ready: caught_up.is_none() && running.is_none() && now.leader.is_some(),
            far_behind: is_far_behind,
            leaving: membership::is_leaving(replica.id.replica, &members, &ordered.members),
            role: match (now.here, now.leader.is_some(), own.map(|m| m.role)) {
                (true, _, _) => Role::Leader,
                (false, true, Some(MemberRole::Voter)) => Role::Follower,
                (false, true, Some(MemberRole::Learner)) => Role::Learner,
                _ => Role::Unknown,
            },
            term: now.term,
            voters: if now.here { members.iter().filter(|m| m.role == MemberRole::Voter).map(|m| m.replica).collect() } else { Vec::new() },
            generation: ordered.generation,
            prepared: ordered.target().parse().ok(),
            fault: running,
        };
        host.serving.set_ready(&replica.id, fresh.ready && !is_far_behind && !fresh.leaving);
        // A leader does not drain, because its scheduler watches through this server.
        let has_drained = std::mem::replace(&mut drains_to_leave, fresh.leaving && !now.here);
        if drains_to_leave {
            replica.server.drain();
        } else if has_drained && !host.vitals.borrow().draining {
            replica.server.resume();
        }
        if state.send_if_modified(|old| std::mem::replace(old, fresh.clone()) != fresh) {
            replica.audit.check_members();
            host.replica_changed();
        }

        let step = if now.here { membership::next(&members, &ordered.members) } else { None };
        grace.observe(now.here.then_some((now.term, ordered.generation)), Instant::now());
        let changing = async {
            match &step {
                None => std::future::pending().await,
                Some(step) => {
                    if let Some(end) = grace.end_for(step, replica.id.replica) {
                        tokio::time::sleep_until(end.into()).await;
                    }
                    if let Err(error) = membership::carry_out(&replica.store, step).await {
                        tracing::info!(replica = %replica.id, ?step, %error, "membership change failed; retrying");
                    }
                    tokio::time::sleep(MEMBERSHIP_PAUSE).await;
                }
            }
        };
        // Whether a learner votes by now is not announced on its own host.
        let unsettled = matches!(state.borrow().role, Role::Learner | Role::Unknown);
        let first_catch_up = async {
            match caught_up.as_mut() {
                Some(waiting) => waiting.await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = stop.stopped() => break,
            changed = leadership.changed() => if changed.is_err() { break },
            changed = orders.changed() => if changed.is_err() { break },
            _ = fault.changed() => {}
            _ = far_behind.changed() => {}
            () = first_catch_up => caught_up = None,
            () = replica.version_written_after(awaits_record_after) => {}
            () = tokio::time::sleep(ROLE_PAUSE), if unsettled || is_far_behind => {}
            // A step that was cut off by a change is begun again; each is idempotent.
            () = changing => {}
        }
    }
}

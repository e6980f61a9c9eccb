//! `run`: everything wired together, and taken apart in order.

mod consensus_runtime;
mod supervisor;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde::de::DeserializeOwned;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use wheelhouse_base::routes::KnownHost;
use wheelhouse_base::{Clock, HostName, SystemClock};
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_controllers::Selection;
use wheelhouse_fleet::cluster::Settings;
use wheelhouse_fleet::host::Patience;
use wheelhouse_kinds::fleet::{
    AccountSettings, AuditPolicy, Destinations, GROUP, Host as HostObject, VERSION, account_settings, audit_policy, destinations,
};
use wheelhouse_replication::{GroupManager, HostParts as ReplicationParts, Limits};
use wheelhouse_runtime::egress::{Egress, Filter};
use wheelhouse_runtime::forward_proxy::ForwardProxy;
use wheelhouse_runtime::status_server::{self, Page};
use wheelhouse_runtime::{Metrics, Stop, Tasks, delay, shutdown, tls};

use self::consensus_runtime::ConsensusRuntime;
use crate::config::Run;
use crate::directory::{Directory, KeptHosts};
use crate::host::disk_health::{self, DiskState};
use crate::host::renewal::Renewal;
use crate::host::{Host, HostParts, clock, memory, old_requests, transfers};
use crate::identity;
use crate::join::Registrar;
use crate::membership_checks::witness::{self, Links, Witness};
use crate::node_peers::{self, PeerDialer};
use crate::peers::PeersPort;
use crate::plan::Assigned;
use crate::registration::Registration;
use crate::replica::unload;
use crate::routes::{self, Routes};
use crate::service_settings::Follower;
use crate::transport::{self, Frames, MtlsTransport};
use crate::{clients, report};

/// A killed predecessor's disk work ends within this.
const LOCK_PATIENCE: Duration = Duration::from_secs(5);

/// Between attempts while the system API does not answer: short, since a new leader is there within a second.
const RETRY: Duration = Duration::from_millis(500);

/// What is left after the drain gets this long.
const GRACE: Duration = Duration::from_secs(2);

/// Runs a host until it is told to stop.
pub async fn run(flags: &Run) -> anyhow::Result<()> {
    let proxy = ForwardProxy::parse(flags.egress_proxy.as_deref().unwrap_or_default(), flags.egress_no_proxy.as_deref().unwrap_or_default());
    let egress = Egress::new(Filter::from_flags(&flags.service_addresses, &flags.egress_allow)?.with_proxy(proxy.context("--egress-proxy")?));
    let directory = Directory::new(&flags.data_dir);
    let mut file = directory.host()?;
    if let Some(listen) = flags.metrics_listen {
        file.metrics_listen = listen;
        file.addresses.metrics = file.addresses.metrics.rsplit_once(':').map(|(host, _)| format!("{host}:{}", listen.port())).unwrap_or_default();
    }
    if let Some(name) = &flags.name {
        anyhow::ensure!(*name == file.name, "{} belongs to host {}, not {name}; check --data-dir and --name", flags.data_dir.display(), file.name);
    }
    let _lock = directory.lock(LOCK_PATIENCE)?;
    let reserve = flags.disk_reserve_mib.map(|mib| mib << 20);
    crate::membership_checks::disk::adjust_ballast(&directory, reserve);
    let keys = directory.keys()?;
    let authority = directory.authority(&keys)?;
    let certificate = identity::load_or_reissue(&directory, &authority, &file, flags.certificate_life(), SystemClock.now())?;
    identity::renew_if_due(&directory, &keys, &file, &certificate, flags.certificate_life(), SystemClock.now())?;
    let (settings, backups) = Follower::start(&directory, flags, authority.hash())?;
    let incarnation = incarnation();
    let metrics = Metrics::default();
    let tasks = Tasks::new(format!("host {}", file.name));
    tasks.spawn("runtime-delay", delay::measure(metrics.clone(), "api", tasks.stop_signal()));
    let consensus = ConsensusRuntime::start().context("failed to start the consensus runtime")?;
    let consensus_tasks = tasks.on(consensus.handle());
    consensus_tasks.spawn("runtime-delay", delay::measure(metrics.clone(), "consensus", tasks.stop_signal()));

    let listen = |address| async move { TcpListener::bind(address).await.with_context(|| format!("failed to listen on {address}")) };
    let (clients_listener, peers_listener, status_listener) =
        (listen(file.clients_listen).await?, listen(file.peers_listen).await?, listen(file.metrics_listen).await?);

    let mut hosts = directory.hosts()?;
    hosts.retain(|h| h.name != file.name);
    hosts.push(file.known());
    let routes = Routes::new(file.known(), incarnation.clone(), hosts);
    let peer_tls = tls::client_config(&authority.certificate_pem(), Some(certificate.clone()), &[transport::ALPN])?;
    let node_tls = tls::client_config(&authority.certificate_pem(), Some(certificate.clone()), &[node_peers::ALPN])?;
    let witness_tls = tls::client_config(&authority.certificate_pem(), Some(certificate.clone()), &[witness::ALPN])?;
    let disk = crate::membership_checks::disk::open(&directory, reserve).context("failed to open the database")?;
    crate::host::capacity::measure_syncs(&disk, &metrics);
    let run = uuid::Uuid::new_v4().to_string();
    let witness = Witness::new(directory.clone(), file.clone(), run, Arc::clone(&disk), routes.clone(), witness_tls);
    let transport = MtlsTransport::new(routes.clone(), file.base_domain.clone(), peer_tls, Arc::clone(&witness), consensus_tasks.clone());
    if disk.is_low_on_space() {
        tracing::warn!(
            folder = %directory.path("db").display(),
            "free disk space is below the reserve; refusing writes except deletes; free space or lower --disk-reserve-mib"
        );
    }
    let parts = ReplicationParts {
        host: file.name.clone(),
        disk: Arc::clone(&disk),
        transport: Arc::new(Frames(Arc::clone(&transport))),
        clock: Arc::new(SystemClock),
    };
    let limits = Limits { park_after: flags.park_after(), awaits_history_holder: true, ..Limits::default() };
    let groups = consensus.enter(|| GroupManager::with_limits(parts, limits));
    let node_peers = PeerDialer { routes, base_domain: file.base_domain.clone(), tls: node_tls };
    let controllers = selection(&flags.controllers)?;
    let host = Host::new(flags, HostParts { directory, file, keys, groups, node_peers, controllers, metrics, backups }, egress);
    let Host { directory, file, keys, groups, system, metrics, .. } = &*host;
    // However this function returns, the lanes close before the consensus runtime and the caller's runtime end.
    let _open_lanes = host.lanes.close_on_drop();
    crate::replica::metrics::serve(&host);

    host.serve_audit_calls();
    let registrar = Registrar { authority, operator_key: keys.operator.clone(), host: file.clone(), directory: directory.clone() };
    let kept = Arc::new(KeptHosts::new(directory.clone()));
    let port = PeersPort::new(&host, transport, registrar, certificate.clone(), Arc::clone(&kept))?;
    let peers_listener = consensus.enter(|| TcpListener::from_std(peers_listener.into_std()?)).context("failed to register the peers port")?;
    Arc::new(port).serve(&consensus_tasks, peers_listener);
    clients::serve(&tasks, clients_listener, host.serving.clone(), file.base_domain.clone());
    serve_status(&tasks, status_listener, &host, consensus.handle().clone());

    let mut links = Links::default();
    witness.round(&mut links, &host.vitals).await;
    let check_disk = || witness.objector().map_or(Ok(()), |objector| Err(crate::membership_checks::disk::condemn(directory, &objector)));
    check_disk()?;
    tasks.spawn("witness", Arc::clone(&witness).run(links, host.vitals.clone(), tasks.stop_signal()));

    let renewal = Renewal { certificate, api_folder: flags.api_certificate_dir.clone() };
    tasks.spawn("clock", clock::watch(Arc::clone(&host), Arc::clone(&witness), renewal, tasks.stop_signal()));

    let (assigned_to, assigned) = watch::channel(None);
    tasks.spawn("transfers", transfers::follow(Arc::clone(&host), assigned.clone(), tasks.stop_signal()));
    tasks.spawn("replicas", Arc::clone(&host).reconcile(assigned, tasks.stop_signal()));
    tasks.spawn("assignments", follow_assignments(system.clone(), file.name.clone(), assigned_to, tasks.stop_signal()));
    tasks.spawn("known-hosts", follow_hosts(system.clone(), Arc::clone(&host), kept, tasks.stop_signal()));
    let accounts = Arc::clone(&host.accounts);
    tasks.spawn("account-copies", Arc::clone(&accounts).keep_copies(tasks.stop_signal()));
    let received = move |objects: &Objects<AccountSettings>| accounts.receive(objects);
    tasks.spawn("accounts", follow(system.clone(), account_settings::PLURAL, ListOptions::default(), received, tasks.stop_signal()));
    let accounts = Arc::clone(&host.accounts);
    let received = move |objects: &Objects<AuditPolicy>| accounts.receive_audit_policies(objects);
    tasks.spawn("audit-policies", follow(system.clone(), audit_policy::PLURAL, ListOptions::default(), received, tasks.stop_signal()));
    let accounts = Arc::clone(&host.accounts);
    let received = move |objects: &Objects<Destinations>| accounts.receive_destinations(objects);
    tasks.spawn("destinations", follow(system.clone(), destinations::PLURAL, ListOptions::default(), received, tasks.stop_signal()));
    tasks.spawn("operator-key", crate::host::operator_key::follow(Arc::clone(&host), tasks.stop_signal()));
    host.vitals.send_modify(|vitals| vitals.archive_gap = settings.first_gap());
    tasks.spawn("service-settings", settings.run(Arc::clone(&host), tasks.stop_signal()));
    tasks.spawn("reports", report::run(Arc::clone(&host), tasks.stop_signal()));
    tasks.spawn("audit-bucket", host.audit.check_bucket(metrics.clone(), tasks.stop_signal()));
    if let Some(backups) = &host.backups {
        tasks.spawn("bucket-probe", backups.probe_bucket(metrics.clone(), tasks.stop_signal()));
    }
    tasks.spawn("notices", host.audit.send_notices(tasks.stop_signal()));
    tasks.spawn_until_stopped("old-requests", old_requests::expire(host.directory.path("audit")));
    tasks.spawn("disk-space", Arc::clone(&host).watch_disk(tasks.stop_signal()));
    tasks.spawn("disk-health", disk_health::watch(Arc::clone(&host), Arc::clone(&witness), flags.disk_thresholds(), tasks.stop_signal()));
    let _supervisor = supervisor::start(Arc::clone(&host), flags.drain()).context("failed to start the memory guard")?;
    tasks.spawn("histories", memory::histories::pack(Arc::clone(&host), tasks.stop_signal()));
    tasks.spawn("huge-pages", memory::huge_pages::follow(Arc::clone(&host), tasks.stop_signal()));
    tasks.spawn("write-buffers", memory::write_buffers::release(Arc::clone(&host), tasks.stop_signal()));
    if let Some(period) = flags.unload_after() {
        tasks.spawn("unload", unload::run(Arc::clone(&host), period, tasks.stop_signal()));
    }
    // The heartbeat goes on while the host drains, and says so.
    let heartbeat = Tasks::new("heartbeat");
    let registration = Registration { host: Arc::clone(&host), incarnation };
    heartbeat.spawn("registration", registration.run(heartbeat.stop_signal()));
    tracing::info!(host = %file.name, clients = %file.clients_listen, peers = %file.peers_listen, "host started");

    // Faulted replicas change the vitals, so a failed disk is noticed with the first of them. Nothing is written after a failed write: the service
    // manager starts the process again, and what the disk really holds is found out then.
    let mut vitals = host.vitals.subscribe();
    tokio::select! {
        requested = shutdown::requested() => requested?,
        () = witness.objection() => check_disk()?,
        _ = vitals.wait_for(|_| disk.has_failed()) => anyhow::bail!("disk write failed; exiting so that a restart can recover the database"),
    }
    drain(&host, flags.drain()).await;
    let stopping = async {
        heartbeat.stop(GRACE).await;
        tasks.stop(GRACE).await;
        host.stop_all().await;
        groups.shutdown().await;
        host.background.stop(GRACE).await;
        disk.drain().await;
    };
    tokio::select! {
        () = stopping => {}
        () = disk_health::kill_if_hung(&disk, flags.disk_thresholds()) => {}
    }
    disk.close();
    Ok(())
}

/// New clients go elsewhere, leaderships are handed over, watches end; then whatever is still open is cut.
async fn drain(host: &Arc<Host>, limit: Duration) {
    host.routes.drain();
    host.vitals.send_modify(|v| v.draining = true);
    let handing = async {
        let remaining = host.groups.hand_over().await;
        tracing::info!(remaining, "transferred leaderships");
        for server in host.servers() {
            server.drain();
        }
        // Connections end within a round trip; who holds on is cut off when the tasks stop.
        tokio::join!(tokio::time::sleep(Duration::from_millis(200)), host.send_last_events());
    };
    if tokio::time::timeout(limit, handing).await.is_err() {
        tracing::warn!("timed out transferring leaderships");
    }
}

fn serve_status(tasks: &Tasks, listener: TcpListener, host: &Arc<Host>, consensus: Handle) {
    let host = Arc::clone(host);
    status_server::serve(tasks, listener, move |path| match path {
        "/metrics" => {
            let vitals = *host.vitals.borrow();
            host.metrics.gauge("wheelhouse_host_disk_full", "1 if free disk space is below the reserve.", &[]).set(f64::from(vitals.disk_full));
            host.metrics.gauge("wheelhouse_host_replicas", "Replicas running on this host.", &[]).set(vitals.replicas as f64);
            host.metrics.gauge("wheelhouse_host_leaders", "Replicas on this host that are leaders.", &[]).set(vitals.leaders as f64);
            let tasks = Handle::current().metrics().num_alive_tasks() + consensus.metrics().num_alive_tasks() + host.lanes.tasks();
            host.metrics.gauge("wheelhouse_host_tasks", "Async tasks alive in this process.", &[]).set(tasks as f64);
            host.memory.update_metrics(&host.metrics);
            unload::update_metrics(&host, &host.metrics);
            if let Some(backups) = &host.backups {
                backups.bucket().update_metrics(&host.metrics);
            }
            // Not kept between scrapes: the last lag of a replica that has stopped would stay for ever.
            let archiving = Metrics::default();
            crate::host::capacity::report(&host, &archiving);
            host.groups.report_links(&archiving);
            for replica in host.running().values() {
                replica.update_storage_metrics(&host.metrics);
                replica.update_limit_metrics(&archiving);
                replica.backup.update_metrics(&archiving);
                replica.audit.update_metrics(&archiving);
            }
            let clusters: Vec<_> = host.running().into_values().map(|replica| (replica.id.cluster.to_string(), replica.server_metrics())).collect();
            Some(Page::ok(host.metrics.render_with(&clusters) + host.groups.metrics().render().as_str() + archiving.render().as_str()))
        }
        "/healthz" | "/livez" | "/readyz" if host.vitals.borrow().draining => Some(Page::unavailable("draining\n")),
        "/readyz" if host.vitals.borrow().clock_ahead_minutes.is_some() => Some(Page::unavailable("the clock differs from the other hosts'\n")),
        "/readyz" if host.vitals.borrow().disk == DiskState::Stalled => Some(Page::unavailable("the disk is stalled\n")),
        "/readyz" if host.groups.is_cut_off() => Some(Page::unavailable("no replica reaches a quorum\n")),
        "/healthz" | "/livez" | "/readyz" => Some(Page::ok("ok\n")),
        _ => None,
    });
}

async fn follow_assignments(client: Client, host: HostName, assigned: watch::Sender<Option<BTreeMap<String, Assigned>>>, stop: Stop) {
    let narrow = ListOptions { field_selector: format!("spec.host={host}"), ..ListOptions::default() };
    let changed = move |objects: &Objects<Assigned>| {
        let are_known = assigned.borrow().as_ref().is_some_and(|known| crate::plan::assignments::are_known(objects, known));
        if !are_known {
            assigned.send_replace(Some(crate::plan::assignments::read(objects)));
        }
    };
    follow(client, "controlplanereplicas", narrow, changed, stop).await;
}

async fn follow_hosts(client: Client, host: Arc<Host>, kept: Arc<KeptHosts>, stop: Stop) {
    let mut seen = BTreeSet::new();
    let changed = move |objects: &Objects<HostObject>| {
        let known = |h: &Arc<HostObject>| {
            Some(KnownHost { name: h.name().parse().ok()?, clients: h.spec.addresses.clients.clone(), peers: h.spec.addresses.peers.clone() })
        };
        let listed: Vec<KnownHost> = objects.values().filter_map(known).collect();
        let mut hosts = routes::still_known(&host.routes.hosts(), listed, &mut seen);
        // A deleted host may serve the system API itself.
        if !hosts.iter().any(|known| known.name == host.file.name) {
            hosts.push(host.file.known());
        }
        let members = || host.groups.running().iter().flat_map(|store| store.members()).map(|member| member.host).collect();
        let former = host.routes.keep_former(&hosts, members);
        host.routes.set_hosts(hosts.clone());
        kept.keep(&[hosts, former].concat());
    };
    follow(client, "hosts", ListOptions::default(), changed, stop).await;
}

/// Passes on all objects of a fleet kind after each change.
async fn follow<T: DeserializeOwned>(client: Client, plural: &'static str, narrow: ListOptions, changed: impl FnMut(&Objects<T>), mut stop: Stop) {
    let resource = Resource { group: GROUP, version: VERSION, plural };
    stop.or(keep(client, resource, narrow, RETRY, changed)).await;
}

fn selection(names: &[String]) -> anyhow::Result<Selection> {
    let mut known: Vec<&str> = wheelhouse_controllers::catalog::names();
    // Only their names are wanted.
    let settings = Settings { base_domain: String::new(), endpoint: String::new(), patience: Patience::default(), has_archive: false };
    let fleet = wheelhouse_fleet::reconcilers(settings);
    known.extend(fleet.iter().map(|r| r.name()));
    known.push(wheelhouse_controllers::account_token::TokenController::NAME);
    Selection::parse(&names.join(","), &known).context("--controllers")
}

/// Nanoseconds of the start: two starts of one host never share them.
fn incarnation() -> String {
    format!("{:x}", SystemClock.now().as_micros())
}

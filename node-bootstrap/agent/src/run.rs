//! Runs a node that has joined: its runtime, its kubelet, its network parts, and the renewal of its certificates.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::Client;
use wheelhouse_cni::daemon::Report;
use wheelhouse_kubelet::cri::Runtime;
use wheelhouse_kubelet::node::pod_check::Outcome;
use wheelhouse_kubelet::server::Server;
use wheelhouse_kubelet::volumes::trash::Trash;
use wheelhouse_net::Holder;
use wheelhouse_runtime::metrics::Counter;
use wheelhouse_runtime::{Metrics, Stop, Tasks, shutdown};

use crate::args::Place;
use crate::authority::{self, Follower};
use crate::changes;
use crate::containerd::{self, ContainerdError};
use crate::credentials::{self, Purpose};
use crate::generation;
use crate::health::{self, Health};
use crate::identity::{Identity, NotThisMachine};
use crate::ipv6_address;
use crate::kubelet_dir;
use crate::layout::{Layout, LayoutError};
use crate::metrics::{self, MeasuredTransport};
use crate::network::{ClusterNetwork, PartError, Parts};
use crate::node_disk::NodeDisk;
use crate::pod_probe::PodProbe;
use crate::processes;
use crate::program_log;
use crate::serving;
use crate::stand_in;
use crate::stock::{self, StockError};
use crate::sysctls;
use crate::transport::{IdentityError, NodeTransport};
use crate::trash_sweeper::Sweeper;
use crate::upgrade::{self, Upgrader, launch};
use crate::volume_copies::VolumeCopies;
use crate::volume_owners::Owners;
use crate::watchdog::{Watchdog, WatchdogError};

/// Between attempts at a renewal that failed; there are months left.
pub(crate) const RENEWAL_RETRY: Duration = Duration::from_secs(600);
/// The longest wait for the next look at a certificate, since clocks may be set.
pub(crate) const RENEWAL_LOOK: Duration = Duration::from_secs(3600);

#[derive(Debug, thiserror::Error)]
pub enum RunError {
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error("the node agent is already running, or the node is leaving: {0:?}")]
    Running(PathBuf),
    #[error(transparent)]
    Containerd(#[from] ContainerdError),
    #[error("failed to load the node's client certificate")]
    Identity(#[from] IdentityError),
    #[error(transparent)]
    Kubelet(#[from] wheelhouse_kubelet::StartError),
    #[error(transparent)]
    Part(#[from] PartError),
    #[error(transparent)]
    Stock(#[from] StockError),
    #[error(transparent)]
    Watchdog(#[from] WatchdogError),
    #[error("failed to install signal handlers")]
    Signals(#[source] std::io::Error),
    #[error("failed to prepare the process that holds the network rules")]
    Holder(#[source] std::io::Error),
    #[error("failed to start the new build of the agent")]
    Upgrade(#[source] std::io::Error),
    #[error("{0}")]
    Trial(String),
    #[error("{0}")]
    OtherMachine(String),
}

/// Runs until the process is asked to stop. Containers run on.
pub async fn run(place: &Place) -> Result<(), RunError> {
    let layout = Layout::new(place);
    if let Some(other) = processes::agent(&layout) {
        return Err(RunError::Running(other));
    }
    let builds = launch::choose_build(&layout);
    let file = layout.read()?;
    report_expiry(&layout);
    let tasks = Tasks::new("node");
    let watched = Arc::new(OnceLock::new());
    if let Some(watchdog) = Watchdog::from_environment()? {
        // Until the kubelet runs, the agent may wait for the runtime or the API, and a restart would not help.
        let kubelet = Arc::clone(&watched);
        tasks.spawn("watchdog", watchdog.run(move || kubelet.get().is_none_or(Server::is_healthy), tasks.stop_signal()));
    }
    stand_in::keep(&layout)?;
    let holder = Holder::attach(&layout.held_tables()).map_err(RunError::Holder)?;
    layout.save(&layout.pid(), &std::process::id().to_string())?;
    holder.outlive(&layout.pid()).await.map_err(RunError::Holder)?;
    if let Err(error) = kubelet_dir::share(&layout).await {
        let directory = layout.kubelet_root();
        tracing::warn!(directory = %directory.display(), %error, "failed to make the kubelet's directory a shared mount; CSI drivers may not start");
    }
    let runtime = Runtime::new(&layout.socket(&file));
    crate::cni_dirs::prepare(&layout, &file)?;
    let mut skipped_archives = Vec::new();
    if file.runtime_socket.is_none() {
        containerd::ensure(&layout, &file, &runtime).await?;
        skipped_archives = containerd::seed(&layout).await;
    }
    let authority = layout.text(&layout.ca())?;
    let transport = NodeTransport::new(file.target(), authority.clone(), &layout.text(&layout.client())?)?;
    let metrics = Metrics::default();
    let measured = MeasuredTransport::new(Arc::clone(&transport), &file.endpoint, metrics.clone());
    let client = Client::new(Arc::new(measured)).user_agent("wheelhouse-node").with_node_informers();
    // containerd starts no container by itself, and a copy's `leave` needs it to remove the original's.
    let identity = Identity::of_this_machine(&file);
    identity.check(&layout, &file.node_name, &client).await.map_err(|error| RunError::OtherMachine(error.to_string()))?;
    // A build on trial writes nothing that the previous one does not know, and has a probe of its own.
    let is_on_trial = builds.state.trial.is_some();
    if !is_on_trial {
        identity.record(&layout);
        sysctls::remember(&layout);
    }
    let logs = stock::logs(&layout, &file).into_iter().chain([layout.containerd_log()]).collect();
    tasks.spawn("program logs", program_log::limit(logs, tasks.stop_signal()));
    let owners = Owners::of(&layout.volumes(), &file.server_name);
    if let Err(error) = owners.adopt() {
        tracing::warn!(%error, "failed to record the cluster of the node-disk volumes");
    }
    let sweep = |volumes: PathBuf| {
        let trash = Arc::new(Trash::open(&volumes, &owners.cluster));
        let sweeper = Sweeper { trash: Arc::clone(&trash), file: file.clone(), volumes, kubelet_root: layout.kubelet_root() };
        tasks.spawn("deleted volumes", sweeper.clone().run(client.clone(), tasks.stop_signal()));
        (trash, sweeper)
    };
    let (trash, sweeper) = sweep(owners.directory.clone());
    let (report, disk_report) = watch::channel(None);
    let copies = VolumeCopies { layout: layout.clone(), file: file.clone(), client: client.clone(), owners: owners.clone(), sweeper, report };
    tasks.spawn("copies of volumes", copies.run(tasks.stop_signal()));
    for directory in owners.other_directories(&layout.volumes()) {
        sweep(directory);
    }
    let (failures, mut failed) = mpsc::channel(1);
    let graceful = OnceLock::new();
    let running = async {
        let network = ClusterNetwork::of_cluster(&client, &layout).await;
        let clock: Arc<dyn Clock> = Arc::new(SystemClock);
        let (renew_now, woken) = watch::channel(());
        let kubelet = if file.stock {
            stock::start(&layout, &file, &network, &tasks).await?;
            None
        } else {
            let mut config = layout.kubelet(&file, &network, authority);
            if config.node_ips.is_empty() {
                config.node_ips.extend(identity.address);
            }
            if matches!(config.node_ips[..], [IpAddr::V4(_)]) && ipv6_address::is_wanted(&layout, &file, &network) {
                let address = ipv6_address::detect();
                config.node_ips.extend(address);
                tasks.spawn_until_stopped("IPv6 address", ipv6_address::follow(layout.clone(), address));
            }
            let kubelet = wheelhouse_kubelet::start(config, client.clone(), &file.endpoint, clock, Some(Arc::clone(&trash)), &tasks)?;
            if !is_on_trial {
                kubelet.pod_check.set(Outcome::Pending);
            }
            for message in skipped_archives {
                kubelet.warn("InvalidImageArchive", message);
            }
            watched.get_or_init(|| kubelet.server.clone());
            graceful.get_or_init(|| Arc::clone(&kubelet.shutdown));
            kubelet.server.include(metrics::page(layout.clone(), metrics.clone()));
            let (name, server, errors) = (file.node_name.clone(), kubelet.server.clone(), metrics::renewal_errors(&metrics, &Purpose::Serving(&[])));
            let serving = serving::keep(layout.clone(), name, client.clone(), server, errors, woken.clone(), tasks.clone());
            tasks.spawn("serving certificate", serving);
            Some(kubelet)
        };
        let follower = Follower {
            layout: layout.clone(),
            file: file.clone(),
            client: client.clone(),
            transport: Arc::clone(&transport),
            kubelet: kubelet.as_ref().map(|kubelet| kubelet.server.clone()),
            renew: renew_now,
        };
        tasks.spawn("cluster CA", follower.run(tasks.stop_signal()));
        let (dns_listening, dns) = oneshot::channel();
        let (api_listening, api) = oneshot::channel();
        let (reporter, report) = watch::channel(Report::default());
        let parts = Parts { layout: &layout, file: &file, network: &network, client: &client, metrics: &metrics, tasks: &tasks, failures: &failures };
        let missing = parts.start(holder, dns_listening, reporter).await?;
        let Owners { directory: root, cluster } = owners.clone();
        let disk =
            NodeDisk { client: client.clone(), node_name: file.node_name.clone(), root, trash: Arc::clone(&trash), cluster, report: disk_report };
        tasks.spawn("node-disk volumes", disk.run(tasks.stop_signal()));
        let (tunnel_up, has_tunnel) = watch::channel(false);
        tasks.spawn("tunnel", wheelhouse_tunnel::run(layout.tunnel(&file, client.clone()), api_listening, tunnel_up, tasks.stop_signal()));
        let errors = metrics::renewal_errors(&metrics, &Purpose::Client);
        tasks.spawn(
            "renew certificate",
            renew(layout.clone(), file.node_name.clone(), client.clone(), Arc::clone(&transport), errors, woken, tasks.stop_signal()),
        );
        if file.runtime_socket.is_none() {
            tasks.spawn("containerd", containerd::keep(layout.clone(), file.clone(), runtime, tasks.stop_signal()));
        }
        let probe = PodProbe::new(Runtime::new(&layout.socket(&file)), &file, &network);
        let (api_is_up, serves_api) = watch::channel(false);
        let health =
            Health { layout: &layout, file: &file, client: &client, probe: probe.clone(), kubelet: kubelet.as_ref(), report, missing, serves_api };
        let checking = async {
            upgrade::trial_ended(&layout).await;
            identity.record(&layout);
            health.run().await;
        };
        let upgrading = async {
            api_is_up.send_replace(api.await.is_ok());
            if dns.await.is_err() {
                // The part has failed, and says why below.
                std::future::pending::<()>().await;
            }
            stand_in::release(&layout);
            let works = || *has_tunnel.borrow() && watched.get().is_none_or(Server::is_healthy);
            Upgrader { layout: &layout, file: &file, client: &client, builds, probe }.run(works).await
        };
        let part = tokio::select! {
            program = upgrading => return program.map(Some).map_err(RunError::Trial),
            Some(part) = failed.recv() => part,
            () = checking => unreachable!("the checks never end"),
        };
        if !is_on_trial {
            let message = anyhow::Chain::new(&part).map(ToString::to_string).collect::<Vec<_>>().join(": ");
            health::report_failure(&client, &file.node_name, kubelet.as_ref().map(|kubelet| &kubelet.pod_check), message).await;
        }
        Err(RunError::Part(part))
    };
    let restarting = async {
        let change = changes::wait(&layout, &file, identity.address).await;
        tracing::info!(change, "restarting the agent");
        if let Err(error) = stand_in::start(&layout).await {
            tracing::warn!(%error, "pods may lack DNS and the API address until the agent runs again");
        }
        processes::own_program().map(Some).map_err(RunError::Upgrade)
    };
    let counting = async {
        upgrade::trial_ended(&layout).await;
        generation::count(&layout, &file.node_name, &client).await;
    };
    let mut requested = std::pin::pin!(shutdown::requested());
    let ended = tokio::select! {
        ended = running => ended,
        restarted = restarting => restarted,
        () = counting => Err(RunError::OtherMachine(NotThisMachine::Behind(file.node_name.clone()).to_string())),
        requested = &mut requested => requested.map(|()| None).map_err(RunError::Signals),
    };
    if let Ok(Some(program)) = &ended {
        tasks.stop(wheelhouse_kubelet::STOP_GRACE).await;
        // The new build would not learn of a signal that arrived meanwhile.
        let is_stopping = tokio::time::timeout(Duration::ZERO, requested).await.is_ok();
        return if is_stopping { Ok(()) } else { Err(RunError::Upgrade(launch::run(&layout, program))) };
    }
    if let Some(graceful) = graceful.get().filter(|_| ended.is_ok()) {
        graceful.run_if_machine_stops().await;
    }
    let is_leaving = processes::agent(&layout).is_some();
    if ended.is_ok()
        && !is_leaving
        && let Err(error) = stand_in::start(&layout).await
    {
        tracing::warn!(%error, "pods may lack DNS and the API address until the agent runs again");
    }
    tasks.stop(wheelhouse_kubelet::STOP_GRACE).await;
    if matches!(ended, Err(RunError::OtherMachine(_))) {
        // The kubelet may have started pods on the old volumes.
        crate::leave::stop_pods(&layout, &file).await;
    }
    // `leave` may have taken the file over.
    if processes::agent(&layout).is_none() {
        let _ = std::fs::remove_file(layout.pid());
    }
    ended.map(drop)
}

/// Logs how to join again if the client certificate has expired.
pub(crate) fn report_expiry(layout: &Layout) {
    if let Some(advice) = layout.text(&layout.client()).ok().and_then(|pem| credentials::expiry_advice(&pem, SystemClock.now())) {
        tracing::error!("{advice}");
    }
}

/// Keeps the client certificate fresh.
async fn renew(
    layout: Layout,
    node_name: String,
    client: Client,
    transport: Arc<NodeTransport>,
    errors: Counter,
    mut woken: watch::Receiver<()>,
    mut stop: Stop,
) {
    loop {
        let now = SystemClock.now();
        let current = layout.text(&layout.client()).ok().filter(|pem| authority::is_current_on(&layout, pem));
        let due = current.and_then(|pem| credentials::renewal(&pem)).unwrap_or(now);
        let mut wait = due.since(now).min(RENEWAL_LOOK);
        if wait.is_zero() {
            let renewed = credentials::obtain(&client, &node_name, &Purpose::Client).await;
            let taken = renewed.map_err(anyhow::Error::from).and_then(|pem| {
                layout.save(&layout.client(), &pem)?;
                Ok(transport.replace(&pem)?)
            });
            match taken {
                Ok(()) => tracing::info!("renewed the client certificate"),
                Err(error) => {
                    tracing::warn!(error = format!("{error:#}"), "failed to renew the client certificate; retrying");
                    report_expiry(&layout);
                    errors.increment();
                    wait = RENEWAL_RETRY;
                }
            }
        }
        if stop.or(tokio::time::timeout(wait.max(Duration::from_secs(1)), woken.changed())).await.is_none() {
            return;
        }
    }
}

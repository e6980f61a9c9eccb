//! The kubelet as a whole: makes the parts and runs them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use k8s_openapi::api::core::v1::{Node, Pod};
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};
use wheelhouse_base::Clock;
use wheelhouse_client::events::{EventQueue, EventRecorder};
use wheelhouse_client::informer::{Objects, Resource, keep};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::plan::EventType;
use wheelhouse_runtime::{Stop, Tasks};

use crate::config::KubeletConfig;
use crate::cri::Runtime;
use crate::managers::{Context, Managers};
use crate::node::heartbeat::Heartbeat;
use crate::node::housekeeping::Housekeeping;
use crate::node::minor::ClusterMinor;
use crate::node::pod_check::PodCheck;
use crate::node::{derived, events as node_events, machine, resolver, system_oom};
use crate::plugins::Plugins;
use crate::pods::{ApiPods, Executor, Manager, Services, Shared, files};
use crate::server::Server;
use crate::shutdown::Shutdown;
use crate::volumes::trash::Trash;

/// Evictions that wait for the manager.
const COMMANDS: usize = 64;

/// Between attempts while the API does not answer: pods wait for what it has to say.
const RETRY: Duration = Duration::from_secs(1);

/// What runs a node's pods. Everything it starts is a task of `tasks` and ends with it; containers run on.
pub struct Kubelet {
    pub shared: Arc<Shared>,
    pub runtime: Runtime,
    /// Runs once there is a certificate to serve with.
    pub server: Server,
    pub shutdown: Arc<Shutdown>,
    pub pod_check: PodCheck,
    node_name: String,
    events: EventQueue,
}

impl Kubelet {
    /// Records a warning about this Node.
    pub fn warn(&self, reason: &str, message: String) {
        self.events.push(node_events::about(&self.node_name, EventType::Warning, reason, message));
    }
}

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot detect this machine's IP address; pass --node-ip")]
    NoAddress,
    #[error("failed to create {path}")]
    Folder {
        path: std::path::PathBuf,
        #[source]
        source: std::io::Error,
    },
}

/// Starts the kubelet. `api_address` (`host:port`) decides which of the machine's addresses is the node's.
///
/// The caller sweeps `trash`, and no pod is evicted for disk space while that helps.
pub fn start(
    config: KubeletConfig,
    client: Client,
    api_address: &str,
    clock: Arc<dyn Clock>,
    trash: Option<Arc<Trash>>,
    tasks: &Tasks,
) -> Result<Kubelet, StartError> {
    for path in [&config.root, &config.logs] {
        std::fs::create_dir_all(path).map_err(|source| StartError::Folder { path: path.clone(), source })?;
    }
    let config = Arc::new(config);
    let ips =
        if config.node_ips.is_empty() { vec![machine::address_towards(api_address).ok_or(StartError::NoAddress)?] } else { config.node_ips.clone() };
    let runtime = Runtime::new(&config.socket);
    let instruments = runtime.instruments.clone();
    let pressure = Arc::new(Mutex::default());
    let (held_sender, held) = watch::channel(None);
    let minor = Arc::new(ClusterMinor::default());
    let (events, recording) = EventRecorder::new(client.clone(), "kubelet", Arc::clone(&clock)).on_host(&config.node_name).queue();
    events.push(node_events::about(&config.node_name, EventType::Normal, "Starting", "Starting kubelet.".to_owned()));
    let status_changed = Arc::default();
    let pod_check = PodCheck::new(Arc::clone(&status_changed));
    let mut heartbeat = Heartbeat {
        config: Arc::clone(&config),
        client: client.clone(),
        runtime: runtime.clone(),
        clock: Arc::clone(&clock),
        machine: machine::read(),
        ips,
        pressure: Arc::clone(&pressure),
        held,
        managers: Managers::default(),
        status_changed,
        minor: Arc::clone(&minor),
        events: events.clone(),
        pod_check: pod_check.clone(),
    };
    let facts = Arc::clone(&minor.facts);
    facts.store(Arc::new(heartbeat.node_facts()));
    let services = Arc::new(Services::default());
    let shared = Arc::new(Shared::default());
    let (commands, received) = mpsc::channel(COMMANDS);
    let context = Context {
        config: Arc::clone(&config),
        client: client.clone(),
        runtime: runtime.clone(),
        clock: Arc::clone(&clock),
        events: events.clone(),
        facts: Arc::clone(&facts),
        shared: Arc::clone(&shared),
        commands: commands.clone(),
        plugins: Plugins::default(),
        instruments: instruments.clone(),
        status_changed: Arc::clone(&heartbeat.status_changed),
        tasks: tasks.clone(),
    };
    let shutdown = Shutdown::new(context.clone());
    let managers = Managers::start(&context, Arc::clone(&shutdown));
    heartbeat.managers = managers.clone();
    tasks.spawn("plugins", context.plugins.clone().watch(config.root.join("plugins_registry"), tasks.stop_signal()));
    let executor = Arc::new(Executor::new(context.clone(), Arc::clone(&services), managers.clone()));
    let images = Arc::clone(&executor.images);
    let server = Server::new(context, Arc::clone(&images), managers);
    tasks.spawn("health port", server.clone().run_health());
    let (api_sender, api) = watch::channel(None);
    let (files_sender, files) = watch::channel(BTreeMap::new());
    let mirrored = (api.clone(), files.clone());
    let registered = Arc::new(ArcSwap::from_pointee(None));
    let manager = Manager { executor, shared: Arc::clone(&shared), api, files, commands: received, pressure: Arc::clone(&pressure), minor };

    let stop = || tasks.stop_signal();
    // Events that still wait are lost with the agent, as they inform and nothing depends on them.
    tasks.spawn_until_stopped("events", recording);
    tasks.spawn("heartbeat", heartbeat.run(stop(), Arc::clone(&registered)));
    tasks.spawn("pods", manager.run(stop()));
    let labelled = Arc::clone(&shared);
    let (node_name, cordons, mut was_cordoned) = (config.node_name.clone(), events.clone(), false);
    let tell = move |nodes: &Objects<Node>| {
        let node = nodes.values().next();
        *labelled.node_labels.write() = node.and_then(|node| node.metadata.labels.clone()).unwrap_or_default();
        held_sender.send_replace(node.and_then(|node| node.status.clone()));
        let is_cordoned = node.map_or(was_cordoned, |node| node.spec.as_ref().and_then(|spec| spec.unschedulable) == Some(true));
        if std::mem::replace(&mut was_cordoned, is_cordoned) != is_cordoned {
            cordons.push(node_events::cordon_changed(&node_name, is_cordoned));
        }
    };
    watch_all(tasks, &client, "nodes", format!("metadata.name={}", config.node_name), tell);
    let tell = move |pods: &Objects<Pod>| drop(api_sender.send_replace(Some(pods.clone())));
    watch_all(tasks, &client, "pods", format!("spec.nodeName={}", config.node_name), tell);
    watch_all(tasks, &client, "services", String::new(), move |all| services.replace(all));
    let (folder, name) = (config.manifests.clone(), config.node_name.clone());
    let mut stopped = stop();
    tasks.spawn("static pods", async move {
        match folder {
            Some(folder) => files::watch_folder(&folder, &name, files_sender, stopped).await,
            // The sender lives as long as the kubelet.
            None => stopped.stopped().await,
        }
    });
    tasks.spawn("mirror pods", mirror(client.clone(), mirrored, registered, stop()));
    tasks.spawn_until_stopped("resolv.conf", resolver::follow(config.resolv_conf.clone(), Arc::clone(&facts)));
    tasks.spawn("derived state", derived::maintain(Arc::clone(&config), Arc::clone(&facts), Arc::clone(&shared), stop()));
    let node_name = config.node_name.clone();
    tasks.spawn_until_stopped("system OOM", system_oom::report(node_name.clone(), events.clone()));
    let keeping = Housekeeping {
        events: events.clone(),
        trash,
        facts,
        images,
        instruments,
        config,
        runtime: runtime.clone(),
        clock,
        pressure,
        shared: Arc::clone(&shared),
        commands,
    };
    tasks.spawn("housekeeping", keeping.run(stop()));
    Ok(Kubelet { shared, runtime, server, shutdown, pod_check, node_name, events })
}

/// Passes on all objects of a core resource after each change.
fn watch_all<T: serde::de::DeserializeOwned + Send + Sync + 'static>(
    tasks: &Tasks,
    client: &Client,
    plural: &'static str,
    field_selector: String,
    changed: impl FnMut(&Objects<T>) + Send + 'static,
) {
    let (resource, narrow) = (Resource { group: "", version: "v1", plural }, ListOptions { field_selector, ..ListOptions::default() });
    tasks.spawn_until_stopped(&format!("watch {plural}"), keep(client.clone(), resource, narrow, RETRY, changed));
}

/// Keeps the API's copies of static pods as the files are.
async fn mirror(
    client: Client,
    (mut api, mut files): (watch::Receiver<ApiPods>, watch::Receiver<BTreeMap<String, Arc<Pod>>>),
    registered: Arc<ArcSwap<Option<Node>>>,
    mut stop: Stop,
) {
    loop {
        let node = Option::clone(&registered.load());
        let (pods, manifests) = (api.borrow_and_update().clone(), files.borrow_and_update().clone());
        let mut failed = node.is_none();
        if let (Some(node), Some(pods)) = (node, pods) {
            for step in files::plan(&manifests, &pods, &node) {
                if let Err(error) = files::carry_out(&client, &step).await {
                    tracing::info!(error = &error as &dyn std::error::Error, "failed to sync a mirror pod; retrying");
                    failed = true;
                }
            }
        }
        tokio::select! {
            () = stop.stopped() => return,
            changed = api.changed() => if changed.is_err() { return },
            changed = files.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(MIRROR_RETRY), if failed => {}
        }
    }
}

/// Between attempts at a copy of a static pod.
const MIRROR_RETRY: Duration = Duration::from_secs(5);

/// How long a stopping kubelet waits for its tasks: they only write what they were writing.
pub const STOP_GRACE: Duration = Duration::from_secs(5);

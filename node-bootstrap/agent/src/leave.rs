//! Takes a node out of its cluster and off the machine.
//!
//! ```text
//! cordon -> evict its pods -> wait -> stop what is left -> ask to be deleted -> stop containerd -> remove interfaces, cgroups, mounts, files
//! ```
//!
//! A node may not delete Nodes, its own included; it marks itself as leaving, and the control plane deletes it once it is silent. Without an API server
//! the machine is cleaned up all the same. A copy of a node's machine only cleans itself up.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind, Transport};
use wheelhouse_kinds::core::node::LEAVING;
use wheelhouse_kubelet::cri::Runtime;
use wheelhouse_kubelet::csi::layout::ensure_no_content;
use wheelhouse_kubelet::volumes::{mounts, remove_mount_points};
use wheelhouse_kubelet::{KubeletConfig, logs};
use wheelhouse_runtime::removal::{self, Loss, Removal};

use crate::args::Leave;
use crate::containerd;
use crate::identity::Identity;
use crate::kubelet_dir;
use crate::layout::{Layout, LayoutError, NodeFile};
use crate::network::{self, ClusterNetwork};
use crate::own_files;
use crate::processes;
use crate::stock;
use crate::sysctls;
use crate::transport::{IdentityError, NodeTransport};

const CNI_RESULTS: &str = "/var/lib/cni/results";
const ENABLED_UNIT: &str = "/etc/systemd/system/multi-user.target.wants/wheelhouse-node.service";
/// They stay, so that the machine can join again. The last may hold a proxy's password.
const INSTALLED_BY_SCRIPT: [&str; 3] =
    ["/usr/local/bin/wheelhouse-node", "/etc/systemd/system/wheelhouse-node.service", "/etc/systemd/system/wheelhouse-node.service.d"];
const LOOK: Duration = Duration::from_secs(1);
/// What a pod gets that nobody could move.
const STOP: Duration = Duration::from_secs(10);
/// What all of them get to be gone.
const PODS: Duration = Duration::from_secs(60);
/// Enough to watch the node's Lease for another machine.
const IDENTITY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, thiserror::Error)]
pub enum LeaveError {
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("drain timed out after {0:?}; remaining pods: {1}; pass --force to skip the drain")]
    Pods(Duration, String),
}

pub async fn leave(flags: &Leave) -> Result<(), LeaveError> {
    let layout = Layout::new(&flags.place);
    let file = layout.read()?;
    let transport = NodeTransport::new(file.target(), layout.text(&layout.ca())?, &layout.text(&layout.client())?)?;
    let client = Client::new(transport as Arc<dyn Transport>).user_agent("wheelhouse-node");
    let machine = Identity::of_this_machine(&file);
    let is_own = matches!(tokio::time::timeout(IDENTITY_TIMEOUT, machine.check(&layout, &file.node_name, &client)).await, Ok(Ok(())));
    if !is_own {
        println!("node {} may run on another machine, and stays in the cluster; cleaning up only this machine", file.node_name);
    } else if let Err(error) = drain(&client, &file, flags).await? {
        eprintln!("failed to drain the node: {error}; cleaning up this machine anyway");
    }
    stop_agent(&layout).await;
    stop_pods(&layout, &file).await;
    if is_own {
        mark_as_leaving(&client, &file).await;
    }
    clean_up(&layout, &file).await;
    if Path::new(ENABLED_UNIT).is_symlink() && layout.state() == Path::new(crate::args::DEFAULT_STATE_DIR) {
        println!("the agent's unit is still enabled; run `systemctl disable --now wheelhouse-node`");
        let left: Vec<&str> = INSTALLED_BY_SCRIPT.into_iter().filter(|path| Path::new(path).exists()).collect();
        if !left.is_empty() {
            println!("to uninstall the agent and its settings, then remove {}", left.join(" "));
        }
    }
    Ok(())
}

async fn mark_as_leaving(client: &Client, file: &NodeFile) {
    let mark = json!({"metadata": {"annotations": {LEAVING: "true"}}});
    match client.api("", "v1", "nodes", "").patch::<Value>(&file.node_name, "", PatchKind::Merge, "", &mark).await {
        Ok(_) => println!("node {} has left {}", file.node_name, file.server_name),
        Err(error) if error.is_not_found() => {}
        Err(error) => eprintln!("failed to remove the Node: {error}; run `kubectl delete node {}`", file.node_name),
    }
}

/// The outer error ends the command; the inner one is an API server that is away.
async fn drain(client: &Client, file: &NodeFile, flags: &Leave) -> Result<Result<(), ClientError>, LeaveError> {
    let nodes = client.api("", "v1", "nodes", "");
    if let Err(error) = nodes.patch::<Value>(&file.node_name, "", PatchKind::Merge, "", &json!({"spec": {"unschedulable": true}})).await {
        return Ok(if error.is_not_found() { Ok(()) } else { Err(error) });
    }
    let started = tokio::time::Instant::now();
    let limit = Duration::from_secs(if flags.force { 0 } else { flags.timeout });
    loop {
        let pods = match movable(client, &file.node_name).await {
            Ok(pods) => pods,
            Err(error) => return Ok(Err(error)),
        };
        if pods.is_empty() || flags.force {
            return Ok(Ok(()));
        }
        if started.elapsed() > limit {
            let names: Vec<String> = pods.iter().map(|pod| name(pod).join("/")).collect();
            return Err(LeaveError::Pods(limit, names.join(", ")));
        }
        for pod in pods.iter().filter(|pod| pod.metadata.deletion_timestamp.is_none()) {
            let [namespace, name] = name(pod);
            let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": namespace}});
            // A disruption budget may refuse now and allow later.
            let _ = client.api("", "v1", "pods", &namespace).post::<Value>(&name, "eviction", &eviction).await;
        }
        tokio::time::sleep(LOOK).await;
    }
}

fn name(pod: &Pod) -> [String; 2] {
    [pod.metadata.namespace.clone().unwrap_or_default(), pod.metadata.name.clone().unwrap_or_default()]
}

/// Pods that are to run elsewhere: not ended, not a DaemonSet's, not from a file.
async fn movable(client: &Client, node: &str) -> Result<Vec<Pod>, ClientError> {
    let options = ListOptions { field_selector: format!("spec.nodeName={node}"), ..ListOptions::default() };
    let pods: Vec<Pod> = client.api("", "v1", "pods", "").items(&options).await?;
    let stays = |pod: &Pod| {
        let daemon = pod.metadata.owner_references.iter().flatten().any(|owner| owner.kind == "DaemonSet");
        let mirror = pod.metadata.annotations.as_ref().is_some_and(|all| all.contains_key("kubernetes.io/config.mirror"));
        daemon || mirror || matches!(wheelhouse_kinds::core::pod::state::phase(pod), "Succeeded" | "Failed")
    };
    Ok(pods.into_iter().filter(|pod| !stays(pod)).collect())
}

/// The agent would start what is stopped here. This process takes over its pid file, so that an agent that systemd restarts exits at once.
async fn stop_agent(layout: &Layout) {
    let agent = processes::agent(layout);
    if let Err(error) = layout.save(&layout.pid(), &std::process::id().to_string()) {
        eprintln!("warning: {error}; the agent may restart during the clean-up");
    }
    if let Some(agent) = agent {
        processes::terminate(&agent, STOP).await;
    }
}

/// Stops and removes every pod. What the agent asked the runtime for last may only come into being now, so nothing must be found twice in a row.
pub(crate) async fn stop_pods(layout: &Layout, file: &NodeFile) {
    let runtime = Runtime::new(&layout.socket(file));
    let config = layout.kubelet(file, &ClusterNetwork::default(), String::new());
    let (started, mut was_empty) = (tokio::time::Instant::now(), false);
    loop {
        let sandboxes = runtime.sandboxes(None).await.unwrap_or_default();
        if sandboxes.is_empty() && was_empty {
            return;
        }
        was_empty = sandboxes.is_empty();
        if started.elapsed() > PODS {
            let names: Vec<String> = sandboxes.into_iter().filter_map(|sandbox| sandbox.metadata).map(|pod| pod.name).collect();
            return eprintln!("failed to remove the containers of these pods: {}", names.join(", "));
        }
        stop_containers(&runtime).await;
        for sandbox in sandboxes {
            if let Some(pod) = sandbox.metadata {
                let logs = config.pod_logs(&pod.namespace, &pod.name, &pod.uid);
                let _ = removal::permit(&config.logs, &logs, Loss::Requested).and_then(Removal::run);
            }
            // The next look tells whether it is gone.
            let _ = runtime.stop_sandbox(&sandbox.id).await;
            let _ = runtime.remove_sandbox(&sandbox.id).await;
        }
        tokio::time::sleep(LOOK).await;
    }
}

async fn stop_containers(runtime: &Runtime) {
    let mut stops = JoinSet::new();
    for container in runtime.containers(None).await.unwrap_or_default() {
        let runtime = runtime.clone();
        stops.spawn(async move { runtime.stop_container(&container.id, STOP).await });
    }
    while stops.join_next().await.is_some() {}
}

/// Everything that the node made on this machine. What is not there any more is no failure.
async fn clean_up(layout: &Layout, file: &NodeFile) {
    // Also with another runtime, because the node may have had its own before.
    for process in containerd::running(layout) {
        processes::terminate(&process, STOP).await;
    }
    // The CRI does not list every shim: containerd can leak one when the agent exits while a sandbox starts.
    for shim in containerd::shims(layout) {
        processes::kill_with_children(&shim, STOP).await;
    }
    if file.runtime_socket.is_none() {
        remove_cni_results(layout);
    }
    if let Err(error) = crate::cni_dirs::uninstall(layout) {
        eprintln!("failed to remove the CNI plugin: {error}");
    }
    for left in network::remove(layout).await {
        eprintln!("failed to remove {left}: {}", std::error::Error::source(&left).map(ToString::to_string).unwrap_or_default());
    }
    sysctls::restore(layout);
    if file.stock
        && let Err(error) = stock::remove_rules().await
    {
        eprintln!("failed to remove kube-proxy's rules: {error}");
    }
    let _ = wheelhouse_kubelet::pods::cgroup::remove_path(&file.cgroup_root, wheelhouse_kubelet::pods::cgroup::is_v2());
    let _ = wheelhouse_kubelet::pods::cgroup::remove_slice(&file.cgroup_root).await;
    remove_logs(&layout.kubelet(file, &ClusterNetwork::default(), String::new()));
    if let Err(error) = clean_kubelet_dir(layout).await {
        eprintln!("failed to clean {}: {error:#}", layout.kubelet_root().display());
    }
    let volumes = layout.volumes();
    let own = crate::volume_owners::Owners::of(&volumes, &file.server_name).directory;
    if let Err(error) = crate::volume_copies::remove_caches(&own) {
        eprintln!("failed to remove the mirrors in {}: {error}", own.display());
    }
    // Succeeds only if there are no volumes.
    let _ = std::fs::remove_dir(own);
    let _ = std::fs::remove_dir(&volumes);
    for folder in [layout.state(), layout.run()] {
        if let Err(error) = remove_folder(folder).await {
            eprintln!("failed to remove {}: {error}", folder.display());
        }
    }
    if volumes.exists() {
        println!("kept the persistent volumes in {}; join again as {} to use them", volumes.display(), file.node_name);
    }
}

/// containerd does not list a sandbox that is still starting, so nothing has removed what it cached of its network. Other runtimes share the directory.
fn remove_cni_results(layout: &Layout) {
    for entry in std::fs::read_dir(layout.cni_data().join(wheelhouse_cni::NETWORK)).into_iter().flatten().flatten() {
        // The record of an address begins with its sandbox and interface.
        let record = std::fs::read_to_string(entry.path()).unwrap_or_default();
        let [sandbox, interface, ..] = record.lines().collect::<Vec<_>>()[..] else { continue };
        if entry.file_name().to_string_lossy().starts_with("address-") {
            for name in [format!("{}-{sandbox}-{interface}", wheelhouse_cni::NETWORK), format!("cni-loopback-{sandbox}-lo")] {
                let _ = std::fs::remove_file(Path::new(CNI_RESULTS).join(name));
            }
        }
    }
}

/// Removes the logs of pods that had no sandbox, and the links to all removed logs. The log directory may also hold another kubelet's.
fn remove_logs(config: &KubeletConfig) {
    for pod in std::fs::read_dir(config.root.join("pods")).into_iter().flatten().flatten() {
        let _ = logs::remove_of_pod(&config.logs, &pod.file_name().to_string_lossy());
    }
    let _ = logs::links::sync(config, std::iter::empty());
}

/// Removes the node's files from a kubelet directory outside the state directory. The directory itself stays.
async fn clean_kubelet_dir(layout: &Layout) -> anyhow::Result<()> {
    let entries = kubelet_dir::own_entries(layout)?;
    let root = layout.kubelet_root().canonicalize().unwrap_or_default();
    let is_own = |mount: &Path| entries.iter().any(|entry| mount.starts_with(entry));
    unmount_below(&root, is_own).await?;
    if !entries.is_empty() {
        protect_volumes(&root)?;
    }
    remove(&root, &entries)?;
    Ok(kubelet_dir::unshare(layout).await?)
}

/// Fails unless a kubelet directory can be removed without reaching the files of a volume.
fn protect_volumes(root: &Path) -> std::io::Result<()> {
    ensure_no_content(root)?;
    let pods = std::fs::read_dir(root.join("pods")).into_iter().flatten().flatten();
    pods.filter(|pod| pod.file_type().is_ok_and(|kind| kind.is_dir())).try_for_each(|pod| remove_mount_points(&pod.path()))
}

/// Unmounts the chosen mounts below a directory, and fails if one remains.
async fn unmount_below(folder: &Path, is_chosen: impl Fn(&Path) -> bool) -> std::io::Result<()> {
    let mounted = || mounts::below(folder).map(|all| all.into_iter().filter(|mount| is_chosen(mount)).collect::<Vec<PathBuf>>());
    for mount in mounted()?.iter().rev() {
        // One unmount can propagate to others, so the check below decides.
        let _ = mounts::unmount(mount).await;
    }
    match mounted()?.first() {
        Some(mount) => Err(std::io::Error::other(format!("{} is still mounted; unmount it first", mount.display()))),
        None => Ok(()),
    }
}

/// Removes the node's entries of a directory, and the directory if that empties it.
async fn remove_folder(folder: &Path) -> std::io::Result<()> {
    let Ok(folder) = folder.canonicalize() else { return Ok(()) };
    let own = own_files::list(&folder)?;
    unmount_below(&folder, |mount| own.iter().any(|entry| mount.starts_with(entry))).await?;
    protect_volumes(&folder.join("kubelet"))?;
    // Processes that are exiting may still write files for a moment.
    let started = tokio::time::Instant::now();
    while let Err(error) = remove(&folder, &own) {
        if started.elapsed() >= STOP {
            return Err(error);
        }
        tokio::time::sleep(LOOK).await;
    }
    if std::fs::remove_dir(&folder).is_err() && std::fs::read_dir(&folder)?.flatten().any(|entry| entry.file_name() != "volumes") {
        println!("kept the files in {} that the node did not create", folder.display());
    }
    Ok(())
}

fn remove(folder: &Path, entries: &[PathBuf]) -> std::io::Result<()> {
    entries.iter().try_for_each(|entry| removal::permit(folder, entry, Loss::OwnFiles)?.run())
}

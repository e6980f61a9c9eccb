//! From a token to a running node. Every step is skipped if its result is there already, so that joining again resumes or repairs.

use std::path::{Path, PathBuf};
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kubelet::cri::{Runtime, api};
use wheelhouse_kubelet::node::machine;
use wheelhouse_pki::{certificates_from_pem, is_signed_by, spki_hash};

use crate::args::{Join, Node as NodeFlags, endpoint_address};
use crate::credentials::{self, CredentialError, Purpose};
use crate::identity::{self, Identity};
use crate::kernel::Components;
use crate::kubelet_dir::{self, KubeletDirError};
use crate::layout::{Layout, LayoutError, NodeFile};
use crate::network::{ClusterNetwork, NetworkFactsError};
use crate::rejoin::{self, Merged};
use crate::run::{self, RunError};
use crate::stock::skew::{self, SkewError};
use crate::transport::{IdentityError, NodeTransport, anonymous};
use crate::trust::{self, TrustError};
use crate::{changes, check, clock, containerd, doubts, generation, overlap, ports, processes, registration, warnings};

/// Between attempts at an endpoint that does not answer.
const RETRY: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error("invalid endpoint {0:?}; expected https://HOST:PORT")]
    Endpoint(String),
    #[error("invalid token {0:?}; expected 6 and 16 lower-case letters or digits, separated by a dot")]
    TokenForm(String),
    #[error("invalid node name {0:?}; use lower-case letters, digits, dashes and dots")]
    Name(String),
    #[error("this machine cannot be a node:\n{0}")]
    Machine(String),
    #[error(transparent)]
    Trust(#[from] TrustError),
    #[error(transparent)]
    Credential(#[from] CredentialError),
    #[error(transparent)]
    Layout(#[from] LayoutError),
    #[error(transparent)]
    KubeletDir(#[from] KubeletDirError),
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("this machine is already node {name} of cluster {server_name}; run `wheelhouse-node leave` first")]
    Elsewhere { name: String, server_name: String },
    #[error("node {0} already exists on another machine; choose another name with --node-name or delete that Node")]
    Duplicate(String),
    #[error(
        "this machine is a copy of node {0}, which still runs; run `wheelhouse-node leave` here, which leaves that node alone, and join under another name"
    )]
    Copy(String),
    #[error("failed to get the Node")]
    Ask(#[source] ClientError),
    #[error(transparent)]
    Skew(#[from] SkewError),
    #[error(transparent)]
    Run(#[from] RunError),
    #[error(transparent)]
    Providers(#[from] wheelhouse_kubelet::images::ProviderConfigError),
    #[error("{0}")]
    Flags(String),
    #[error("the cluster would refuse this Node: {0}")]
    Refused(String),
    #[error("the Node exists with other taints, and a node cannot change its own; run `{0}`, and then join again")]
    Taints(String),
    #[error("{0}; use a cluster with other ranges, or give the machine another network")]
    Overlap(String),
    #[error("{0} cannot change while the node runs; run `wheelhouse-node leave`, and join again")]
    Fixed(String),
    #[error("the new settings are saved, but the running agent has not taken them; restart it, such as with `systemctl restart wheelhouse-node`")]
    NotRestarted,
}

impl JoinError {
    /// Whether the same may work in a moment: the service restarts, or this machine's network is only coming up.
    fn may_pass(&self) -> bool {
        match self {
            JoinError::Trust(TrustError::Connect { .. }) => true,
            JoinError::Ask(error) | JoinError::Credential(CredentialError::Ask(error)) | JoinError::Skew(SkewError::Version(error)) => {
                error.is_unavailable()
            }
            _ => false,
        }
    }
}

pub async fn join(flags: &Join) -> Result<(), JoinError> {
    let file = node_file(flags)?;
    if !is_token(&flags.token) {
        return Err(JoinError::TokenForm(flags.token.split('.').next().unwrap_or_default().to_owned()));
    }
    let layout = Layout::new(&flags.place);
    let known = layout.read().ok();
    if let Some(known) = known.clone().filter(|known| known.server_name != file.server_name || known.node_name != file.node_name) {
        return Err(JoinError::Elsewhere { name: known.node_name, server_name: known.server_name });
    }
    let mistakes = registration::mistakes(&file, known.is_none());
    if !mistakes.is_empty() {
        return Err(JoinError::Flags(mistakes.join("\n")));
    }
    for doubt in changes::missing_addresses(&file).into_iter().chain(doubts::of(&file)) {
        eprintln!("warning: {doubt}");
    }
    // The agent of a copy runs only until it has found that out.
    if let (Some(known), Some(agent)) = (&known, processes::agent(&layout))
        && !is_copy(&layout, &file, flags).await
    {
        return join_running(&layout, known, &file, flags, &agent).await;
    }
    if let Some(known) = known.as_ref().filter(|known| known.runtime_socket != file.runtime_socket)
        && has_pods(&layout, known).await
    {
        return Err(JoinError::Fixed("--runtime-endpoint".to_owned()));
    }
    let own_proxy = !file.network.no_kube_proxy;
    let mut missing =
        check::problems(&check::Wanted { port: file.port, own_runtime: file.runtime_socket.is_none(), own_proxy, state: layout.state() });
    missing.extend(check::rule_problems(Components::of(&layout, &file)).await);
    if !missing.is_empty() {
        return Err(JoinError::Machine(missing.join("\n")));
    }
    for warning in warnings::all(&file.resolv_conf, file.foreign_cni).into_iter().filter_map(|(_, warning)| warning) {
        eprintln!("warning: {warning}");
    }
    if file.network.builtin_cni {
        crate::cni_dirs::check_builtin(&layout).map_err(JoinError::Flags)?;
    } else if file.runtime_socket.is_some() && !file.foreign_cni {
        eprintln!(
            "warning: --runtime-endpoint turns the built-in pod network off; pass --builtin-cni, or install a CNI plugin and pass --foreign-cni"
        );
    }
    let kubelet_dir = kubelet_dir::choose(&layout, flags.node.kubelet_dir.as_deref())?;
    if !layout.node_file().exists() {
        for directory in [layout.state(), layout.run()] {
            crate::own_files::record_foreign(directory).map_err(|source| LayoutError::File { path: directory.to_owned(), source })?;
        }
    }
    in_time(flags, || enrol(&layout, known.as_ref(), &file, flags)).await?;
    if let Some(directory) = kubelet_dir {
        kubelet_dir::claim(&layout, &directory)?;
    }
    if !layout.node_file().exists() {
        let volumes = layout.volumes();
        crate::volume_owners::Owners::join(&volumes, &file.server_name).map_err(|source| LayoutError::File { path: volumes, source })?;
    }
    layout.write(&file)?;
    println!("node {} has joined {}", file.node_name, file.server_name);
    if flags.no_start {
        return Ok(());
    }
    Ok(run::run(&flags.place).await?)
}

/// Containers outlive a stopped agent. With another runtime, the agent would lose them, and start each pod a second time.
async fn has_pods(layout: &Layout, file: &NodeFile) -> bool {
    let is_ready = |sandbox: &api::PodSandbox| sandbox.state == api::PodSandboxState::SandboxReady as i32;
    match Runtime::new(&layout.socket(file)).sandboxes(None).await {
        Ok(sandboxes) => sandboxes.iter().any(is_ready),
        Err(_) => file.runtime_socket.is_none() && !containerd::shims(layout).is_empty(),
    }
}

/// Applies the typed flags to a node whose agent runs.
async fn join_running(layout: &Layout, known: &NodeFile, asked: &NodeFile, flags: &Join, agent: &Path) -> Result<(), JoinError> {
    kubelet_dir::choose(layout, flags.node.kubelet_dir.as_deref())?;
    let Merged { file, changed } = rejoin::merge(known, asked, &rejoin::arguments()).map_err(JoinError::Fixed)?;
    if changed.is_empty() {
        println!("node {} of {} is already running: {}", file.node_name, file.server_name, agent.display());
        run::report_expiry(layout);
        return Ok(());
    }
    if let Some(holder) = ports::holder(file.port).filter(|_| file.port != known.port) {
        return Err(JoinError::Flags(format!("port {} is in use by {holder}; choose another with --port", file.port)));
    }
    let client = node_client(layout, &file)?;
    in_time(flags, || update_node(&client, layout, known, &file)).await?;
    layout.write(&file)?;
    if known.network.mtu.is_some() && file.network.mtu > known.network.mtu {
        eprintln!("warning: an MTU above that of the running pods takes effect once the node has no pods; drain it");
    }
    let changed = changed.join(", ");
    if flags.no_start {
        println!("node {} of {} applies {changed} when you restart its agent", file.node_name, file.server_name);
    } else if changes::request_restart(layout).await? {
        println!("node {} of {} restarts its agent to apply {changed}", file.node_name, file.server_name);
    } else {
        return Err(JoinError::NotRestarted);
    }
    Ok(())
}

/// Prepares the Node for other labels, taints or another endpoint. Any other change needs no control plane.
async fn update_node(client: &Client, layout: &Layout, known: &NodeFile, file: &NodeFile) -> Result<(), JoinError> {
    if (&known.labels, &known.taints, &known.endpoint) == (&file.labels, &file.taints, &file.endpoint) {
        return Ok(());
    }
    let Some(node) = registration::rehearse(client, layout, file).await? else { return Ok(()) };
    if let Some(command) = registration::taint_command(&node, file, &known.taints) {
        return Err(JoinError::Taints(command));
    }
    registration::remove_labels(client, file, &known.labels).await.map_err(JoinError::Ask)
}

fn node_client(layout: &Layout, file: &NodeFile) -> Result<Client, JoinError> {
    Ok(Client::new(NodeTransport::new(file.target(), layout.text(&layout.ca())?, &layout.text(&layout.client())?)?).user_agent("wheelhouse-node"))
}

/// Repeats a step while its error may pass, until `--timeout`.
async fn in_time<Step: Future<Output = Result<(), JoinError>>>(flags: &Join, step: impl Fn() -> Step) -> Result<(), JoinError> {
    let (started, limit) = (tokio::time::Instant::now(), Duration::from_secs(flags.timeout));
    let mut told = false;
    loop {
        match step().await {
            Err(error) if error.may_pass() && started.elapsed() + RETRY <= limit => {
                if !std::mem::replace(&mut told, true) {
                    let reason = std::error::Error::source(&error).map(|source| format!(": {source}")).unwrap_or_default();
                    eprintln!("{error}{reason}; retrying for {} s", limit.as_secs());
                }
                tokio::time::sleep(RETRY).await;
            }
            done => return done,
        }
    }
}

/// Trust and the first certificate. `known` is the file of an earlier join.
async fn enrol(layout: &Layout, known: Option<&NodeFile>, file: &NodeFile, flags: &Join) -> Result<(), JoinError> {
    let now = SystemClock.now();
    let target = file.target();
    let machine = Identity::of_this_machine(file);
    let usable = layout.text(&layout.client()).is_ok_and(|pem| credentials::is_usable(&pem, &file.node_name, now));
    if let Some(known) = known.filter(|_| usable && layout.text(&layout.ca()).is_ok())
        && !missed_rotation(layout, file, flags).await
    {
        let client = node_client(layout, file)?;
        // A node that has joined starts without the API.
        if file.stock
            && let Err(error @ (SkewError::Newer { .. } | SkewError::Older { .. })) = skew::check(&client).await
        {
            return Err(error.into());
        }
        if is_copy(layout, file, flags).await {
            take_over(&client, layout, &file.node_name).await?;
            machine.record(layout);
        }
        return update_node(&client, layout, known, file).await;
    }
    let ca = trust::find(&file.endpoint, &file.server_name, &flags.ca_cert_hash, now).await?;
    let client = anonymous(target.clone(), &ca)?.bearer(&flags.token).ok_or_else(|| JoinError::TokenForm(String::new()))?;
    if let Some(skew) = clock::skew(&client).await {
        eprintln!("warning: {skew}");
    }
    if file.stock {
        skew::check(&client).await?;
    }
    let identity = credentials::obtain(&client, &file.node_name, &Purpose::Client).await?;
    let client = Client::new(NodeTransport::new(target, ca.clone(), &identity)?);
    let node = refuse_duplicate(&client, &file.node_name, &machine).await?;
    // A node that only needs a new certificate must get it, whatever else is wrong with it.
    if known.is_none() {
        admit(&client, layout, file).await?;
    }
    layout.save(&layout.ca(), &ca)?;
    layout.save(&layout.client(), &identity)?;
    machine.record(layout);
    Ok(generation::catch_up(layout, &node.unwrap_or_default())?)
}

/// Fails if this machine would not become the node that the flags describe, or would lose a network by it.
async fn admit(client: &Client, layout: &Layout, file: &NodeFile) -> Result<(), JoinError> {
    let existing = registration::rehearse(client, layout, file).await?;
    if let Some(command) = existing.and_then(|node| registration::taint_command(&node, file, &[])) {
        return Err(JoinError::Taints(command));
    }
    let network = match ClusterNetwork::ask(client).await {
        Err(NetworkFactsError::Ask(error)) if error.is_unavailable() => return Err(JoinError::Ask(error)),
        // The service restores a deleted ConfigMap, and the agent waits for it.
        asked => asked.unwrap_or_default(),
    };
    for overlap in overlap::of_node(layout, file, &network) {
        if overlap.is_fatal {
            return Err(JoinError::Overlap(overlap.message));
        }
        eprintln!("warning: {}", overlap.message);
    }
    Ok(())
}

/// Without an answer in time, the agent decides at its start.
async fn is_copy(layout: &Layout, file: &NodeFile, flags: &Join) -> bool {
    let (machine, Ok(client)) = (Identity::of_this_machine(file), node_client(layout, file)) else { return false };
    matches!(tokio::time::timeout(Duration::from_secs(flags.timeout), machine.check(layout, &file.node_name, &client)).await, Ok(Err(_)))
}

/// A copy may become the node once the original is silent.
async fn take_over(client: &Client, layout: &Layout, name: &str) -> Result<(), JoinError> {
    let node: Node = client.api("", "v1", "nodes", "").find(name).await.map_err(JoinError::Ask)?.unwrap_or_default();
    if identity::is_alive(&node) { Err(JoinError::Copy(name.to_owned())) } else { Ok(generation::catch_up(layout, &node)?) }
}

/// Whether the cluster has retired the CA of this node's certificate, and now has the CA that the command names.
async fn missed_rotation(layout: &Layout, file: &NodeFile, flags: &Join) -> bool {
    let Some(certificate) = certificates_from_pem(&layout.text(&layout.client()).unwrap_or_default()).into_iter().next() else { return false };
    let trusted = certificates_from_pem(&layout.text(&layout.ca()).unwrap_or_default());
    let issuer = trusted.iter().find(|ca| is_signed_by(&certificate, ca)).and_then(|ca| spki_hash(ca).ok());
    if issuer.as_ref().is_some_and(|issuer| issuer.eq_ignore_ascii_case(&flags.ca_cert_hash)) {
        return false;
    }
    let find = async |hash: &str| trust::find(&file.endpoint, &file.server_name, hash, SystemClock.now()).await;
    let retired = match issuer {
        Some(issuer) => matches!(find(&issuer).await, Err(TrustError::Hash { .. })),
        None => true,
    };
    retired && find(&flags.ca_cert_hash).await.is_ok()
}

/// A node of this name on another machine that is alive would be taken over silently. Returns the Node that this machine may have.
async fn refuse_duplicate(client: &Client, name: &str, machine: &Identity) -> Result<Option<Node>, JoinError> {
    let Some(node) = client.api("", "v1", "nodes", "").find::<Node>(name).await.map_err(JoinError::Ask)? else { return Ok(None) };
    let status = node.status.clone().unwrap_or_default();
    let info = status.node_info.unwrap_or_default();
    let ready = status.conditions.iter().flatten().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    let own = machine::read();
    let same = info.machine_id.is_empty() || info.machine_id == own.machine_id && info.system_uuid == own.system_uuid;
    if (ready && !same) || machine.has_rival(client, &node).await { Err(JoinError::Duplicate(name.to_owned())) } else { Ok(Some(node)) }
}

fn node_file(flags: &Join) -> Result<NodeFile, JoinError> {
    let NodeFlags { node_name, labels, taints, node_ip, runtime_endpoint, log_dir, manifests, cgroup_root, .. } = flags.node.clone();
    let endpoint = endpoint_address(&flags.endpoint);
    if endpoint.rsplit_once(':').is_none_or(|(host, port)| host.is_empty() || port.parse::<u16>().is_err()) {
        return Err(JoinError::Endpoint(flags.endpoint.clone()));
    }
    let node_name = node_name.unwrap_or_else(machine::hostname);
    if !is_node_name(&node_name) {
        return Err(JoinError::Name(node_name));
    }
    Ok(NodeFile {
        images: flags.node.images.settings()?,
        containers: flags.node.containers.settings().map_err(JoinError::Flags)?,
        pinning: flags.node.pinning.settings().map_err(JoinError::Flags)?,
        shutdown: flags.node.shutdown.settings().map_err(JoinError::Flags)?,
        network: flags.node.network.clone(),
        endpoint,
        server_name: flags.server_name.clone(),
        node_name,
        labels,
        taints,
        node_ips: node_ip,
        runtime_socket: runtime_endpoint.map(|endpoint| PathBuf::from(endpoint.trim_start_matches("unix://"))),
        log_dir,
        manifests,
        cgroup_root,
        foreign_cni: flags.node.foreign_cni,
        stock: flags.node.stock,
        no_self_upgrade: flags.node.no_self_upgrade,
        always_tunnel: flags.node.always_tunnel,
        bind_address: flags.node.bind_address,
        port: flags.node.port,
        resolv_conf: std::path::absolute(&flags.node.resolv_conf).unwrap_or_default(),
        max_pods: flags.node.max_pods,
        disk_reserve: flags.node.disk_reserve,
    })
}

fn is_token(text: &str) -> bool {
    let part = |text: &str, length| text.len() == length && text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    text.split_once('.').is_some_and(|(id, secret)| part(id, 6) && part(secret, 16))
}

/// A DNS subdomain.
fn is_node_name(name: &str) -> bool {
    let label = |label: &str| {
        let edge = |byte: Option<u8>| byte.is_some_and(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
        edge(label.bytes().next()) && edge(label.bytes().last()) && label.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
    };
    name.len() <= 253 && name.split('.').all(label)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub fn command_line(flags: &str) -> Vec<String> {
        format!("wheelhouse-node join host:443 --server-name s --token t --ca-cert-hash h {flags}").split_whitespace().map(str::to_owned).collect()
    }

    pub fn file_of(flags: &str) -> NodeFile {
        let crate::args::Command::Join(join) = <crate::args::Cli as clap::Parser>::parse_from(command_line(flags)).command else {
            panic!("not join")
        };
        node_file(&join).unwrap()
    }

    #[test]
    fn an_existing_runtime_gets_the_built_in_network_only_on_request() {
        let attaches = |flags: &str| {
            let line = format!("wheelhouse-node join host:443 --server-name s --token t --ca-cert-hash h --node-name n {flags}");
            let cli = <crate::args::Cli as clap::Parser>::try_parse_from(line.split_whitespace()).ok()?;
            let crate::args::Command::Join(join) = cli.command else { return None };
            let stored = serde_json::to_string(&node_file(&join).unwrap()).unwrap();
            Some(Layout::new(&join.place).attaches_pods(&serde_json::from_str(&stored).unwrap()))
        };
        assert_eq!(attaches(""), Some(true));
        assert_eq!(attaches("--runtime-endpoint unix:///r"), Some(false));
        assert_eq!(attaches("--runtime-endpoint unix:///r --builtin-cni"), Some(true));
        assert_eq!(attaches("--runtime-endpoint unix:///r --builtin-cni --foreign-cni"), None);
    }

    #[test]
    fn what_cannot_be_right_is_refused_before_anything_is_sent() {
        assert!(is_token("abcdef.0123456789abcdef"));
        for bad in ["", "abcdef", "abcdef.short", "ABCDEF.0123456789abcdef", "abcdef.0123456789abcdef.x"] {
            assert!(!is_token(bad), "{bad}");
        }
        assert!(is_node_name("vm-1.zone"));
        for bad in ["", "VM", "a_b", "-a", "a.", "a..b"] {
            assert!(!is_node_name(bad), "{bad}");
        }
    }
}

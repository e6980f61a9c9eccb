//! From a token to a running node. Every step is skipped if its result is there already, so that joining again resumes or repairs.

use std::path::PathBuf;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ClientError};
use wheelhouse_kubelet::node::machine;
use wheelhouse_pki::{certificates_from_pem, is_signed_by, spki_hash};

use crate::args::{Join, Node as NodeFlags, endpoint_address};
use crate::check;
use crate::clock;
use crate::credentials::{self, CredentialError, Purpose};
use crate::kubelet_dir::{self, KubeletDirError};
use crate::layout::{Layout, LayoutError, NodeFile};
use crate::processes;
use crate::run::{self, RunError};
use crate::stock::skew::{self, SkewError};
use crate::transport::{IdentityError, NodeTransport, anonymous};
use crate::trust::{self, TrustError};
use crate::warnings;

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
    if let Ok(known) = layout.read()
        && (known.server_name != file.server_name || known.node_name != file.node_name)
    {
        return Err(JoinError::Elsewhere { name: known.node_name, server_name: known.server_name });
    }
    if layout.read().is_ok()
        && let Some(agent) = processes::agent(&layout)
    {
        println!("node {} of {} is already running: {}", file.node_name, file.server_name, agent.display());
        run::report_expiry(&layout);
        return Ok(());
    }
    let own_proxy = !file.network.no_kube_proxy;
    let missing = check::problems(&check::Wanted { port: file.port, own_runtime: file.runtime_socket.is_none(), own_proxy, state: layout.state() });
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
    enrol_in_time(&layout, &file, flags).await?;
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

/// [`enrol`], over what passes.
async fn enrol_in_time(layout: &Layout, file: &NodeFile, flags: &Join) -> Result<(), JoinError> {
    let (started, limit) = (tokio::time::Instant::now(), Duration::from_secs(flags.timeout));
    let mut told = false;
    loop {
        match enrol(layout, file, flags).await {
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

/// Trust and the first certificate.
async fn enrol(layout: &Layout, file: &NodeFile, flags: &Join) -> Result<(), JoinError> {
    let now = SystemClock.now();
    let target = file.target();
    let usable = layout.text(&layout.client()).is_ok_and(|pem| credentials::is_usable(&pem, &file.node_name, now));
    if usable && layout.read().is_ok() && layout.text(&layout.ca()).is_ok() && !missed_rotation(layout, file, flags).await {
        if file.stock {
            let client = Client::new(NodeTransport::new(target, layout.text(&layout.ca())?, &layout.text(&layout.client())?)?);
            // A node that has joined starts without the API.
            if let Err(error @ (SkewError::Newer { .. } | SkewError::Older { .. })) = skew::check(&client).await {
                return Err(error.into());
            }
        }
        return Ok(());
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
    refuse_duplicate(&client, &file.node_name).await?;
    layout.save(&layout.ca(), &ca)?;
    layout.save(&layout.client(), &identity)?;
    Ok(())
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

/// A node of this name on another machine that is alive would be taken over silently.
async fn refuse_duplicate(client: &Client, name: &str) -> Result<(), JoinError> {
    let Some(node) = client.api("", "v1", "nodes", "").find::<Node>(name).await.map_err(JoinError::Ask)? else { return Ok(()) };
    let status = node.status.unwrap_or_default();
    let info = status.node_info.unwrap_or_default();
    let ready = status.conditions.iter().flatten().any(|condition| condition.type_ == "Ready" && condition.status == "True");
    let own = machine::read();
    let same = info.machine_id.is_empty() || info.machine_id == own.machine_id && info.system_uuid == own.system_uuid;
    if ready && !same { Err(JoinError::Duplicate(name.to_owned())) } else { Ok(()) }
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
        resolv_conf: flags.node.resolv_conf.clone(),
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
mod tests {
    use super::*;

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

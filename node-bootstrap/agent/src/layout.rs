//! Where things lie in a node's directories, and the file that says what the node is.

use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::Taint;
use serde::{Deserialize, Serialize};
use wheelhouse_client::{Client, Target};
use wheelhouse_kubelet::KubeletConfig;
use wheelhouse_kubelet::images::ImageSettings;
use wheelhouse_kubelet::pinning::PinningSettings;
use wheelhouse_kubelet::shutdown::ShutdownSettings;
use wheelhouse_kubelet::spec::settings::ContainerSettings;
use wheelhouse_runtime::files;
use wheelhouse_tunnel::TunnelConfig;

use crate::args::Place;
use crate::network::ClusterNetwork;
use crate::network_flags::NetworkFlags;
use crate::resolver;

/// Where plugins that are installed by DaemonSets put themselves.
pub const FOREIGN_CONFIG: &str = "/etc/cni/net.d";
pub const FOREIGN_PLUGINS: &str = "/opt/cni/bin";

/// What a joined node knows of itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeFile {
    /// `host:port`
    pub endpoint: String,
    pub server_name: String,
    pub node_name: String,
    pub labels: Vec<(String, String)>,
    pub taints: Vec<Taint>,
    pub node_ips: Vec<IpAddr>,
    /// A socket that somebody else serves; unset for a containerd of the node's own.
    pub runtime_socket: Option<PathBuf>,
    pub log_dir: PathBuf,
    pub manifests: Option<PathBuf>,
    pub cgroup_root: String,
    /// Somebody else's plugin attaches pods.
    pub foreign_cni: bool,
    /// Upstream's kubelet and kube-proxy run instead of this program's.
    pub stock: bool,
    pub always_tunnel: bool,
    pub bind_address: IpAddr,
    pub port: u16,
    pub resolv_conf: PathBuf,
    pub max_pods: u32,
    pub disk_reserve: u64,
    /// Omitted by default, because the first release refuses unknown fields.
    #[serde(default, skip_serializing_if = "ImageSettings::is_default")]
    pub images: ImageSettings,
    #[serde(default, skip_serializing_if = "is_default")]
    pub containers: ContainerSettings,
    #[serde(default, skip_serializing_if = "is_default")]
    pub pinning: PinningSettings,
    #[serde(default, skip_serializing_if = "is_default")]
    pub shutdown: ShutdownSettings,
    #[serde(default, skip_serializing_if = "is_default")]
    pub network: NetworkFlags,
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_self_upgrade: bool,
}

impl NodeFile {
    /// The cluster's API server.
    pub(crate) fn target(&self) -> Target {
        Target { address: self.endpoint.clone(), server_name: self.server_name.clone() }
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// In a cluster with IPv6, 0.0.0.0 means both families, as it does for Kubernetes' kubelet.
fn listen_address(configured: IpAddr, network: &ClusterNetwork) -> IpAddr {
    let has_ipv6 = network.pods.iter().chain(&network.services).any(|cidr| cidr.contains(':'));
    let is_dual_stack = || fs::read_to_string("/proc/sys/net/ipv6/bindv6only").is_ok_and(|only| only.trim() == "0");
    if configured.is_unspecified() && has_ipv6 && is_dual_stack() { Ipv6Addr::UNSPECIFIED.into() } else { configured }
}

/// The address at which this machine reaches a server that is bound to `bound`.
fn local_address(bound: IpAddr) -> IpAddr {
    match bound {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
        address => address,
    }
}

#[derive(Debug, thiserror::Error)]
pub enum LayoutError {
    #[error("cannot access {path}")]
    File {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("this machine has not joined a cluster: {0} not found; run `wheelhouse-node join`")]
    NotJoined(PathBuf),
    #[error("failed to parse {path}")]
    Malformed {
        path: PathBuf,
        #[source]
        source: serde_json::Error,
    },
}

/// A node's directories.
#[derive(Clone, Debug)]
pub struct Layout {
    state: PathBuf,
    run: PathBuf,
}

impl Layout {
    pub fn new(place: &Place) -> Self {
        Self { state: place.state_dir.clone(), run: place.run_dir.clone() }
    }

    pub fn state(&self) -> &Path {
        &self.state
    }

    pub fn run(&self) -> &Path {
        &self.run
    }

    pub fn node_file(&self) -> PathBuf {
        self.state.join("node.json")
    }

    /// PEM of the cluster's CA.
    pub fn ca(&self) -> PathBuf {
        self.state.join("ca.crt")
    }

    /// Certificate and key in one file, so that they change together.
    pub fn client(&self) -> PathBuf {
        self.state.join("client.pem")
    }

    pub fn serving(&self) -> PathBuf {
        self.state.join("serving.pem")
    }

    /// The own containerd's.
    pub fn containerd_config(&self) -> PathBuf {
        self.state.join("containerd.toml")
    }

    pub fn containerd_root(&self) -> PathBuf {
        self.state.join("containerd")
    }

    pub fn containerd_state(&self) -> PathBuf {
        self.run.join("containerd")
    }

    pub fn containerd_socket(&self) -> PathBuf {
        self.run.join("containerd.sock")
    }

    pub fn containerd_log(&self) -> PathBuf {
        self.state.join("containerd.log")
    }

    /// Image archives for a node that has no registry.
    pub fn images(&self) -> PathBuf {
        self.state.join("images")
    }

    /// The content of node-disk volumes, which outlives the node.
    pub fn volumes(&self) -> PathBuf {
        self.state.canonicalize().unwrap_or_else(|_| self.state.clone()).join("volumes")
    }

    /// Of the running agent.
    pub fn pid(&self) -> PathBuf {
        self.run.join("agent.pid")
    }

    /// The pipes of the process that holds the copies of nftables tables.
    pub fn held_tables(&self) -> PathBuf {
        self.run.join("held-tables")
    }

    /// What the cluster's networks were when they were last asked for.
    pub fn network_file(&self) -> PathBuf {
        self.state.join("network.json")
    }

    /// The node's private WireGuard key.
    pub fn mesh_key(&self) -> PathBuf {
        self.state().join("mesh.key")
    }

    /// Network configurations for the runtime.
    pub fn cni_config(&self) -> PathBuf {
        self.state.join("cni/net.d")
    }

    /// Links to the plugin.
    pub fn cni_plugins(&self) -> PathBuf {
        self.state.join("cni/bin")
    }

    /// The plugin's records, which a reboot empties as it empties network namespaces.
    pub fn cni_data(&self) -> PathBuf {
        self.run.join("cni")
    }

    /// Where the runtime looks for network configurations and plugins.
    pub fn cni_folders(&self, file: &NodeFile) -> (PathBuf, PathBuf) {
        if self.attaches_pods(file) { (self.cni_config(), self.cni_plugins()) } else { (FOREIGN_CONFIG.into(), FOREIGN_PLUGINS.into()) }
    }

    /// Whether the node's own plugin does. An existing runtime keeps its own network, unless `--builtin-cni` is set.
    pub fn attaches_pods(&self, file: &NodeFile) -> bool {
        (file.runtime_socket.is_none() || file.network.builtin_cni) && !file.foreign_cni
    }

    /// The kubelet's directory, or a symbolic link to it.
    pub fn kubelet_link(&self) -> PathBuf {
        self.state.join("kubelet")
    }

    /// The kubelet's directory by the path that CSI drivers mount; see [`crate::kubelet_dir`].
    pub fn kubelet_root(&self) -> PathBuf {
        fs::read_link(self.kubelet_link()).ok().filter(|target| target.is_absolute()).unwrap_or_else(|| self.kubelet_link())
    }

    /// Exists while the agent has bind-mounted the kubelet's directory on itself.
    pub fn kubelet_bind_marker(&self) -> PathBuf {
        self.run.join("kubelet-dir.bound")
    }

    pub fn read(&self) -> Result<NodeFile, LayoutError> {
        let path = self.node_file();
        let text = match fs::read(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(LayoutError::NotJoined(path)),
            Err(source) => return Err(LayoutError::File { path, source }),
        };
        serde_json::from_slice(&text).map_err(|source| LayoutError::Malformed { path, source })
    }

    pub fn write(&self, file: &NodeFile) -> Result<(), LayoutError> {
        let text = serde_json::to_string_pretty(file).map_err(|source| LayoutError::Malformed { path: self.node_file(), source })?;
        self.save(&self.node_file(), &text)
    }

    /// Readable by root alone, and never half written.
    pub fn save(&self, path: &Path, text: &str) -> Result<(), LayoutError> {
        let failed = |source| LayoutError::File { path: path.to_owned(), source };
        fs::create_dir_all(path.parent().unwrap_or(&self.state)).map_err(failed)?;
        files::replace(path, text, files::PRIVATE).map_err(failed)
    }

    pub fn text(&self, path: &Path) -> Result<String, LayoutError> {
        fs::read_to_string(path).map_err(|source| LayoutError::File { path: path.to_owned(), source })
    }

    /// The socket of the node's runtime.
    pub fn socket(&self, file: &NodeFile) -> PathBuf {
        file.runtime_socket.clone().unwrap_or_else(|| self.containerd_socket())
    }

    /// `client` acts as the node.
    pub fn tunnel(&self, file: &NodeFile, client: Client) -> TunnelConfig {
        TunnelConfig {
            endpoint: file.endpoint.clone(),
            server_name: file.server_name.clone(),
            node_name: file.node_name.clone(),
            ca: self.ca(),
            identity: self.client(),
            kubelet: SocketAddr::new(local_address(file.bind_address), file.port),
            client,
            api_listen: SocketAddr::from((wheelhouse_tunnel::API_ADDRESS, wheelhouse_tunnel::API_PORT)),
        }
    }

    /// `authority` is the PEM of the cluster's CA.
    pub fn kubelet(&self, file: &NodeFile, network: &ClusterNetwork, authority: String) -> KubeletConfig {
        KubeletConfig {
            node_name: file.node_name.clone(),
            node_ips: file.node_ips.clone(),
            labels: file.labels.clone(),
            taints: file.taints.clone(),
            root: self.kubelet_root(),
            logs: file.log_dir.clone(),
            socket: self.socket(file),
            manifests: file.manifests.clone(),
            cgroup_root: file.cgroup_root.clone(),
            cluster_dns: network.dns.clone(),
            cluster_domain: network.domain.clone(),
            resolv_conf: resolver::for_pods(&file.resolv_conf),
            max_pods: file.max_pods,
            disk_reserve: file.disk_reserve,
            bind_address: listen_address(file.bind_address, network),
            port: file.port,
            authority,
            images: file.images.clone(),
            containers: file.containers.clone(),
            pinning: file.pinning.clone(),
            shutdown: file.shutdown.clone(),
        }
    }
}

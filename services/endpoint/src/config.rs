//! Flags.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;

use clap::Parser;
use wheelhouse_runtime::proxies::ProxyNetwork;

use crate::forward::Forward;

/// Forward TLS connections to a ready replica of the cluster that they name.
#[derive(Clone, Debug, Parser)]
#[command(name = "wheelhouse-endpoint", version)]
pub struct Config {
    /// Listen address for the clusters' Kubernetes APIs.
    #[arg(long, default_value = "0.0.0.0:6443")]
    pub listen: SocketAddr,
    /// Listen address for /metrics, /healthz and /readyz, in plain HTTP.
    #[arg(long, default_value = "127.0.0.1:9443")]
    pub metrics_listen: SocketAddr,
    /// Address and peers port (6445 by default) of one or more hosts. Needed at the first start; the endpoint discovers the other hosts.
    #[arg(long = "host", value_name = "HOST:PORT", value_delimiter = ',')]
    pub hosts: Vec<String>,
    /// Directory with ca.crt, tls.crt and tls.key, from `wheelhouse-host credentials endpoint`. The certificate is reloaded when it changes.
    #[arg(long, value_name = "DIR")]
    pub credentials: PathBuf,
    /// Directory in which to save the routing table.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Domain of the clusters' DNS names. Must match the hosts' value.
    #[arg(long, default_value = "wheelhouse.internal")]
    pub base_domain: String,
    /// Also listen on each cluster's own loopback address (127.x.y.z), for clients on this machine that send no TLS server name.
    #[arg(long)]
    pub cluster_addresses: bool,
    /// Addresses or CIDRs of load balancers. Their connections must start with a PROXY protocol v2 header, which names the client.
    #[arg(long, value_name = "CIDR", value_delimiter = ',')]
    pub proxy_protocol_from: Vec<ProxyNetwork>,
    /// Pass connections for this TLS server name to another server, such as wheelhouse-api's --issuer-listen. It gets no PROXY header.
    #[arg(long, value_name = "NAME=HOST:PORT", value_delimiter = ',', env = "WHEELHOUSE_FORWARD")]
    pub forward: Vec<Forward>,
    /// Maximum number of open connections per cluster. Grows with a cluster of more than 1,250 nodes, to at most half of --connections.
    #[arg(long, default_value_t = 10_000)]
    pub cluster_connections: usize,
    /// New connections per second and cluster, of which one client address gets a quarter. Further connections wait. Grows with a cluster of more than 1,250 nodes.
    #[arg(long, default_value = "2000")]
    pub cluster_connection_rate: NonZeroU32,
    /// Maximum number of open connections. Each uses two file descriptors.
    #[arg(long, default_value_t = 100_000)]
    pub connections: usize,
    /// Seconds to wait for busy connections after SIGTERM. Idle ones close sooner, and new ones are still accepted.
    #[arg(long, default_value_t = 30)]
    pub drain_seconds: u64,
    /// Log format: `human` or `json`.
    #[arg(long, default_value = "human")]
    pub log_format: String,
}

impl Config {
    pub fn drain(&self) -> Duration {
        Duration::from_secs(self.drain_seconds)
    }
}

//! The flags of `join` for the pod network and kube-proxy.

use std::net::SocketAddr;

use clap::Args;
use serde::{Deserialize, Serialize};

/// The flags, as `node.json` stores them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct NetworkFlags {
    /// Install the built-in pod network in /etc/cni/net.d and /opt/cni/bin for the runtime at --runtime-endpoint.
    #[arg(long, requires = "runtime_endpoint", conflicts_with = "foreign_cni")]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub builtin_cni: bool,
    /// MTU of pods' interfaces. Defaults to the MTU of the node's link less 50 bytes for VXLAN, or 70 over IPv6.
    #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u32).range(576..=65_465))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mtu: Option<u32>,
    /// Listen address of kube-proxy's metrics, which need no authentication. Defaults to 127.0.0.1:10249.
    #[arg(long, value_name = "IP:PORT")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy_metrics_address: Option<SocketAddr>,
}

impl NetworkFlags {
    pub fn metrics_address(&self) -> SocketAddr {
        self.proxy_metrics_address.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 10249)))
    }
}

//! The flags of `join` for the pod network and kube-proxy.

use std::net::SocketAddr;

use clap::Args;
use serde::{Deserialize, Serialize};
use wheelhouse_net::Cidr;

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
    /// Turn the built-in kube-proxy off and remove its rules, for a replacement such as Cilium's.
    #[arg(long, conflicts_with_all = ["stock", "proxy_metrics_address"])]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_kube_proxy: bool,
    /// CIDR of all pods, if the plugin of --foreign-cni assigns addresses outside the cluster's pod CIDR. At most one for each IP family.
    #[arg(long, value_name = "CIDR[,CIDR]", requires = "foreign_cni", value_parser = pod_cidrs)]
    #[serde(rename = "podCIDR", skip_serializing_if = "Option::is_none")]
    pub pod_cidr: Option<String>,
}

impl NetworkFlags {
    pub fn metrics_address(&self) -> SocketAddr {
        self.proxy_metrics_address.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 10249)))
    }
}

/// Checks kube-proxy's rule for `clusterCIDR`, and clears the host bits.
fn pod_cidrs(text: &str) -> Result<String, String> {
    let cidrs: Vec<Cidr> = text.split(',').map(str::parse::<Cidr>).collect::<Result<_, _>>().map_err(|error| error.to_string())?;
    match cidrs[..] {
        [only] => Ok(only.to_string()),
        [first, second] if first.family() != second.family() => Ok(format!("{first},{second}")),
        _ => Err("more than one CIDR of an IP family; pass one that contains them all".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_cidr_takes_one_network_of_each_family() {
        assert_eq!(pod_cidrs("192.168.7.1/16,fd00::/48").unwrap(), "192.168.0.0/16,fd00::/48");
        for invalid in ["", "192.168.0.0", "10.1.0.0/16,10.2.0.0/16"] {
            assert!(pod_cidrs(invalid).is_err(), "{invalid}");
        }
    }

    #[test]
    fn no_kube_proxy_is_stored_only_when_set() {
        for (no_kube_proxy, stored) in [(false, "{}"), (true, r#"{"noKubeProxy":true}"#)] {
            let flags = NetworkFlags { no_kube_proxy, ..NetworkFlags::default() };
            assert_eq!(serde_json::to_string(&flags).unwrap(), stored);
            assert_eq!(serde_json::from_str::<NetworkFlags>(stored).unwrap(), flags);
        }
    }
}

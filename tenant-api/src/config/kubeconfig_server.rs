//! Chooses the `server` of a kubeconfig.
//!
//! Some clients ignore `tls-server-name`, so wherever possible the URL alone identifies the cluster. kubectl and Argo CD take
//! clusters with one URL for the same, so without DNS a path tells them apart.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use wheelhouse_base::ClusterId;
use wheelhouse_pki::loopback_address;
use wheelhouse_tenant_types::url;

/// A slow resolver delays a kubeconfig by at most this long; the kubeconfig then contains the endpoint's address.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Which server address kubeconfigs contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ServerStyle {
    /// `name` if the cluster's DNS name resolves to the endpoint, otherwise `path`.
    Auto,
    /// The cluster's DNS name under the base domain.
    Name,
    /// The endpoint's address, with the cluster's ID in the path. Clients must support `tls-server-name`.
    Path,
    /// The endpoint's address alone, which all clusters share.
    Endpoint,
    /// The cluster's own 127.x.y.z address, for clients on the machine that runs `wheelhouse-endpoint --cluster-addresses`.
    Loopback,
}

/// How a kubeconfig addresses its cluster.
pub struct Server {
    /// `https://host:port`, with or without a path.
    pub url: String,
    /// Empty if the URL contains the cluster's name.
    pub tls_server_name: String,
}

impl ServerStyle {
    /// The address of `cluster` behind `endpoint`, which is `host:port`.
    pub async fn server(self, cluster: &ClusterId, base_domain: &str, endpoint: &str) -> Server {
        let name = format!("{cluster}.{base_domain}");
        let port: u16 = endpoint.rsplit_once(':').and_then(|(_, port)| port.parse().ok()).unwrap_or(443);
        let by_name = format!("{name}:{port}");
        if self == Self::Name || (self == Self::Auto && share_an_address(&by_name, endpoint).await) {
            return Server { url: format!("https://{by_name}"), tls_server_name: String::new() };
        }
        // A loopback kubeconfig keeps the server name, so that it still works when its URL is changed to that of a tunnel.
        let url = match self {
            Self::Loopback => format!("https://{}:{port}", loopback_address(cluster)),
            Self::Endpoint => format!("https://{endpoint}"),
            Self::Auto | Self::Name | Self::Path => url::of_cluster(&format!("https://{endpoint}"), cluster.as_str()),
        };
        Server { url, tls_server_name: name }
    }
}

/// Resolving is not enough: a search domain or a catch-all resolver answers for any name.
async fn share_an_address(first: &str, second: &str) -> bool {
    let (first, second) = tokio::join!(resolve(first), resolve(second));
    !first.is_disjoint(&second)
}

async fn resolve(address: &str) -> BTreeSet<IpAddr> {
    match tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host(address)).await {
        Ok(Ok(found)) => found.map(|address| address.ip()).collect(),
        _ => BTreeSet::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_url_with_the_cluster_name_omits_the_server_name() {
        let cluster = ClusterId::from_random(0);
        let by_name = ServerStyle::Name.server(&cluster, "k8s.test", "[::1]:6443").await;
        assert_eq!((by_name.url.as_str(), by_name.tls_server_name.as_str()), ("https://c-aaaaaaaaaa.k8s.test:6443", ""));
        let shared = ServerStyle::Endpoint.server(&cluster, "k8s.test", "[::1]:6443").await;
        assert_eq!((shared.url.as_str(), shared.tls_server_name.as_str()), ("https://[::1]:6443", "c-aaaaaaaaaa.k8s.test"));
    }

    #[tokio::test]
    async fn without_dns_the_default_url_has_the_clusters_id() {
        // An empty label is refused without a query.
        let server = ServerStyle::Auto.server(&ClusterId::from_random(0), ".test", "127.0.0.1:6443").await;
        assert_eq!(server.url, "https://127.0.0.1:6443/clusters/c-aaaaaaaaaa");
        assert_eq!(server.tls_server_name, "c-aaaaaaaaaa..test");
    }

    #[tokio::test]
    async fn a_name_counts_only_if_it_resolves_to_the_endpoint() {
        assert!(share_an_address("localhost:1", "127.0.0.1:1").await);
        assert!(!share_an_address("localhost:1", "127.0.0.2:1").await);
    }
}

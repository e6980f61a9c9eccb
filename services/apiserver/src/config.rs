//! What one cluster's API server is told when it is made.

use std::net::Ipv4Addr;
use std::time::Duration;

use wheelhouse_kinds::fleet::limits::Limit;
use wheelhouse_kinds::framework::service_network::ServiceNetwork;

/// Where the API is inside every cluster, unless it is configured otherwise.
pub const API_ADDRESS: Ipv4Addr = Ipv4Addr::new(100, 127, 255, 1);
pub const API_PORT: u16 = 6443;

#[derive(Clone, Debug)]
pub struct Config {
    pub services: ServiceNetwork,
    /// Where clients inside the cluster reach the API: the endpoints of `default/kubernetes`.
    pub api_address: Ipv4Addr,
    pub api_port: u16,
    /// The cluster's CA in PEM, for `extension-apiserver-authentication`.
    pub client_ca_pem: String,
    /// The authority of the client certificate that this server shows to extension API servers, in PEM; empty if it calls none.
    pub front_proxy_ca_pem: String,
    /// The common names that extension API servers are to accept in that certificate. Empty allows any.
    pub front_proxy_names: Vec<String>,
    /// What nodes are told of the cluster's network; none where no nodes join, as in tests of the API alone.
    pub node_network: Option<NodeNetwork>,
    /// Where clients outside the cluster reach the API, for `cluster-info`; none where nobody is told.
    pub public_address: Option<PublicAddress>,
    pub limits: Limits,
}

/// What the parts of a node need to know of the network and cannot see in the API's objects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeNetwork {
    /// The range that nodes' pod ranges are taken from, in CIDR notation.
    pub pod_cidr: String,
    /// The address in the Service range at which every node answers DNS.
    pub dns: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublicAddress {
    /// `https://host:port`
    pub server: String,
    /// What the endpoint routes by.
    pub tls_server_name: String,
}

/// Per-cluster limits, so that one cluster at full load leaves its neighbours usable.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Ordinary requests that run at once, shared out by priority levels; upstream's `--max-requests-inflight` and
    /// `--max-mutating-requests-inflight` together.
    pub in_flight: usize,
    /// Open watches and other streams. Each costs a cursor and a task; upstream has no limit, so this is generous.
    pub long_running: usize,
    /// How long an ordinary request may take; upstream's `--request-timeout`.
    pub request_timeout: Duration,
    /// How long a new connection may be silent, and an HTTP/1 client may take to send its next request's headers.
    pub header_timeout: Duration,
    /// Memory for request bodies and unread responses.
    pub transit_bytes: usize,
    /// See [`wheelhouse_objects::definition_limit`].
    pub definition_bytes: usize,
    /// Open client connections.
    pub connections: usize,
}

impl Default for Limits {
    fn default() -> Self {
        let default = |limit: Limit| usize::try_from(limit.default_value()).unwrap_or(usize::MAX);
        Self {
            in_flight: 600,
            long_running: default(Limit::Streams),
            request_timeout: Duration::from_secs(60),
            header_timeout: Duration::from_secs(30),
            transit_bytes: default(Limit::Transit),
            definition_bytes: default(Limit::Definitions),
            connections: default(Limit::Connections),
        }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            services: ServiceNetwork::default(),
            api_address: API_ADDRESS,
            api_port: API_PORT,
            client_ca_pem: String::new(),
            front_proxy_ca_pem: String::new(),
            front_proxy_names: vec!["front-proxy-client".to_owned()],
            node_network: None,
            public_address: None,
            limits: Limits::default(),
        }
    }
}

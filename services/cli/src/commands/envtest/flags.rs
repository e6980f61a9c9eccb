//! The flags of kube-apiserver. One that would change a test's meaning is applied or refused.

use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use clap::{Arg, CommandFactory, FromArgMatches};
use wheelhouse_apiserver::Config;
use wheelhouse_base::cidr::{self, IpNet};
use wheelhouse_kinds::framework::service_network::ServiceNetwork;
use wheelhouse_meta::duration::GoDuration;

use super::access::AccessFlags;
use super::audit::AuditFlags;
use super::features::FeatureFlags;
use super::keys::KeyFlags;
use crate::error::CliError;

/// These tune parts that the test server does not have.
const IGNORED: [&str; 13] = [
    "advertise-address",
    "audit-log-maxage",
    "audit-log-maxbackup",
    "audit-log-maxsize",
    "audit-log-mode",
    "delete-collection-workers",
    "endpoint-reconciler-type",
    "etcd-prefix",
    "etcd-servers",
    "profiling",
    "v",
    "vmodule",
    "watch-cache",
];

/// These are accepted only with the value that the test server always has.
const ONLY_DEFAULTS: [(&str, &str); 9] = [
    ("allow-privileged", "true"),
    ("audit-log-format", "json"),
    ("audit-log-version", "audit.k8s.io/v1"),
    ("enable-bootstrap-token-auth", "true"),
    ("enable-garbage-collector", "true"),
    ("requestheader-extra-headers-prefix", "X-Remote-Extra-"),
    ("requestheader-group-headers", "X-Remote-Group"),
    ("requestheader-uid-headers", "X-Remote-Uid"),
    ("requestheader-username-headers", "X-Remote-User"),
];

/// A test that depends on one of these fails by itself, and the warning then says why.
const WARNED: [(&str, &str); 4] = [
    ("event-ttl", "the test server's events do not expire"),
    ("kubelet-preferred-address-types", "the test server reaches no kubelet"),
    ("proxy-client-cert-file", "the test server reaches no aggregated API"),
    ("proxy-client-key-file", "the test server reaches no aggregated API"),
];

/// The API server of `wheelhouse envtest`.
#[derive(Debug, clap::Parser)]
#[command(name = "kube-apiserver", no_binary_name = true, args_override_self = true)]
pub struct Flags {
    /// Loopback address to listen on.
    #[arg(long, default_value = "127.0.0.1")]
    pub bind_address: IpAddr,
    /// Port to listen on.
    #[arg(long, default_value_t = 6443)]
    pub secure_port: u16,
    /// Loopback address at which to serve the store over etcd's API. Kubernetes lacks this flag.
    #[arg(long)]
    pub store_listen: Option<SocketAddr>,
    /// IPv4 range of Services, and for dual-stack an IPv6 range after a comma.
    #[arg(long, default_value = "10.0.0.0/24", value_parser = parse_ranges)]
    service_cluster_ip_range: (Ipv4Addr, u8, Option<IpNet>),
    /// Range of node ports.
    #[arg(long, default_value = "30000-32767", value_parser = parse_ports)]
    service_node_port_range: (u16, u16),
    /// Time limit of a request.
    #[arg(long, default_value = "1m", value_parser = parse_timeout)]
    request_timeout: Duration,
    /// Requests that may run at once, together with --max-mutating-requests-inflight.
    #[arg(long, default_value_t = 400)]
    max_requests_inflight: usize,
    /// See --max-requests-inflight.
    #[arg(long, default_value_t = 200)]
    max_mutating_requests_inflight: usize,
    /// Common names of the front proxy, which are published for extension API servers.
    #[arg(long, value_delimiter = ',')]
    requestheader_allowed_names: Vec<String>,
    /// Print the version of Kubernetes.
    #[arg(long)]
    pub version: bool,
    #[command(flatten)]
    pub features: FeatureFlags,
    #[command(flatten)]
    pub keys: KeyFlags,
    #[command(flatten)]
    pub access: AccessFlags,
    #[command(flatten)]
    pub audit: AuditFlags,
}

impl Flags {
    /// Exits after `--help`, which envtest searches for flags.
    pub fn read(arguments: &[OsString]) -> Result<Self, CliError> {
        let flag = |name: &'static str| Arg::new(name).long(name).num_args(0..=1).help("Has no effect");
        let command = Self::command().args(IGNORED.map(flag)).args(WARNED.map(|(name, _)| flag(name)));
        let command = command.args(ONLY_DEFAULTS.map(|(name, value)| flag(name).value_parser([value])));
        let parsed = command.try_get_matches_from(arguments).inspect(|matches| {
            for (name, reason) in WARNED.into_iter().filter(|(name, _)| matches.contains_id(name)) {
                eprintln!("warning: ignoring --{name}: {reason}");
            }
        });
        parsed.and_then(|matches| Self::from_arg_matches(&matches)).map_err(|error| {
            if !error.use_stderr() {
                error.exit();
            }
            let message = error.to_string();
            let problem = message.split("\n\n").next().unwrap_or_default().split_whitespace().skip(1).collect::<Vec<_>>().join(" ");
            CliError::Usage(format!("kube-apiserver of wheelhouse envtest: {problem}"))
        })
    }

    pub fn ipv6_services(&self) -> Option<IpNet> {
        self.service_cluster_ip_range.2
    }

    pub fn config(&self) -> Result<Config, CliError> {
        let (base, prefix, _) = self.service_cluster_ip_range;
        let (first_node_port, last_node_port) = self.service_node_port_range;
        let mut config = Config { services: ServiceNetwork { base, prefix, first_node_port, last_node_port }, ..Config::default() };
        config.limits.request_timeout = self.request_timeout;
        config.limits.in_flight = self.max_requests_inflight.saturating_add(self.max_mutating_requests_inflight);
        if config.limits.in_flight == 0 {
            return Err(CliError::Usage("--max-requests-inflight and --max-mutating-requests-inflight cannot both be 0".to_owned()));
        }
        config.front_proxy_names = self.requestheader_allowed_names.iter().filter(|name| !name.is_empty()).cloned().collect();
        Ok(config)
    }
}

fn parse_ranges(text: &str) -> Result<(Ipv4Addr, u8, Option<IpNet>), &'static str> {
    let (first, second) = text.split_once(',').map_or((text, None), |(first, second)| (first, Some(second)));
    let range = cidr::split::<Ipv4Addr>(first).filter(|(_, prefix)| (8..=30).contains(prefix));
    let (address, prefix) = range.ok_or("expected an IPv4 range from /8 to /30 first; IPv6 alone or first is not supported")?;
    let ipv6 = |text| cidr::parse(text).filter(|range| range.addr().is_ipv6() && (64..=126).contains(&range.prefix_len()));
    let second = second.map(|text| ipv6(text).ok_or("expected one IPv6 range from /64 to /126 after the comma")).transpose()?;
    Ok((address & Ipv4Addr::from(u32::MAX << (32 - prefix)), prefix, second.map(|range| range.trunc())))
}

fn parse_ports(text: &str) -> Result<(u16, u16), &'static str> {
    let ports = text.split_once('-').and_then(|(first, last)| first.parse::<u16>().ok().zip(last.parse::<u16>().ok()));
    ports.filter(|(first, last)| (1..=*last).contains(first)).ok_or("expected a range such as 30000-32767")
}

fn parse_timeout(text: &str) -> Result<Duration, &'static str> {
    let nanos = GoDuration::parse(text).ok().and_then(|duration| u64::try_from(duration.0).ok());
    nanos.filter(|nanos| *nanos > 0).map(Duration::from_nanos).ok_or("expected a duration such as 30s")
}

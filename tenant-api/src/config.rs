//! Flags.

pub(crate) mod issuer;
pub mod kubeconfig_server;

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Parser;
use wheelhouse_runtime::egress::{Filter, FlagError, https_url};
use wheelhouse_runtime::forward_proxy::{ForwardProxy, InvalidProxy};
use wheelhouse_runtime::proxies::ProxyNetwork;

/// Serve the tenant API and the web console.
#[derive(Clone, Debug, Parser)]
#[command(name = "wheelhouse-api", version, about)]
pub struct Config {
    /// Address to serve HTTPS on.
    #[arg(long, default_value = "127.0.0.1:7443")]
    pub listen: SocketAddr,
    /// Listen address for /metrics and /healthz, in plain HTTP. Without it there is no such listener.
    #[arg(long, env = "WHEELHOUSE_API_METRICS_LISTEN", value_name = "ADDRESS")]
    pub metrics_listen: Option<SocketAddr>,
    /// Kubeconfig of the system cluster, from `wheelhouse-host credentials tenant-api`. Reloaded when it changes.
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: PathBuf,
    /// The file operator.key from a host's data directory. It decrypts a cluster's CA to issue kubeconfigs.
    #[arg(long, value_name = "FILE")]
    pub operator_key: PathBuf,
    /// PEM serving certificate chain: your own, or from `wheelhouse-host credentials api-certificate`. Reloaded when it changes.
    #[arg(long, value_name = "FILE")]
    pub tls_cert: PathBuf,
    /// PEM private key of the serving certificate.
    #[arg(long, value_name = "FILE")]
    pub tls_key: PathBuf,
    /// `https://HOST[:PORT]` at which browsers and CI jobs reach this API, the same for every process. Logins need it, and tenants register it
    /// at their identity providers.
    #[arg(long, env = "WHEELHOUSE_PUBLIC_URL", value_name = "URL", value_parser = public_url)]
    pub public_url: Option<String>,
    /// Public addresses or CIDRs of the service's machines. Tenants' URLs cannot lead to them.
    #[arg(long, env = "WHEELHOUSE_SERVICE_ADDRESSES", value_name = "CIDR", value_delimiter = ',', value_parser = service_address)]
    pub service_addresses: Vec<String>,
    /// Private addresses that every tenant's identity providers and audit destinations may name, with the host as in their URL.
    #[arg(long, env = "WHEELHOUSE_EGRESS_ALLOW", value_name = "HOST:PORT", value_delimiter = ',', value_parser = egress_exception)]
    pub egress_allow: Vec<String>,
    /// HTTP proxy for calls to tenants' URLs. It receives CONNECT requests for IP addresses that have passed the filter.
    #[arg(long, env = "WHEELHOUSE_EGRESS_PROXY", hide_env_values = true, value_name = "URL")]
    pub egress_proxy: Option<String>,
    /// Hosts that are called without --egress-proxy, in the syntax of NO_PROXY.
    #[arg(long, env = "WHEELHOUSE_EGRESS_NO_PROXY", value_name = "HOSTS")]
    pub egress_no_proxy: Option<String>,
    /// `host:port` at which tenants reach wheelhouse-endpoint; used in kubeconfigs and join commands.
    #[arg(long, default_value = "127.0.0.1:6443")]
    pub endpoint: String,
    /// `host:port` at which this process reaches the endpoint. Defaults to --endpoint.
    #[arg(long, value_name = "HOST:PORT")]
    pub internal_endpoint: Option<String>,
    /// Which server address kubeconfigs contain.
    #[arg(long, value_enum, default_value = "auto")]
    pub kubeconfig_server: kubeconfig_server::ServerStyle,
    /// Domain of the clusters' DNS names. Must match the hosts' value.
    #[arg(long, default_value = "wheelhouse.internal")]
    pub base_domain: String,
    /// Require this invitation code at sign-up. Defaults to the one that `wheelhouse-host invitation` prints, which a service on loopback
    /// does not require of its own machine.
    #[arg(long, env = "WHEELHOUSE_INVITATION", hide_env_values = true)]
    pub invitation: Option<String>,
    /// Let every client sign up without a code, unless --invitation is set.
    #[arg(long, env = "WHEELHOUSE_OPEN_SIGN_UP")]
    pub open_sign_up: bool,
    /// Let the service's first account use every node provider, as `wheelhouse up` does.
    #[arg(long)]
    pub trust_first_account: bool,
    /// Maximum sign-ups per hour from one IP address.
    #[arg(long, env = "WHEELHOUSE_SIGNUPS_PER_HOUR", default_value_t = 20)]
    pub signups_per_hour: u32,
    /// Maximum requests per second from one IP address. Requests with a valid API key count separately for each account.
    /// Bursts may be ten times as large.
    #[arg(long, env = "WHEELHOUSE_REQUESTS_PER_SECOND", default_value_t = 50)]
    pub requests_per_second: u32,
    /// Addresses or CIDRs of load balancers. Their connections must start with a PROXY protocol v2 header, which names the client.
    #[arg(long, value_name = "CIDR", value_delimiter = ',')]
    pub proxy_protocol_from: Vec<ProxyNetwork>,
    /// Decide which Kubernetes versions are deprecated or expired as of this date instead of today, for example to keep an expired one open.
    #[arg(long, value_name = "YYYY-MM-DD", env = "WHEELHOUSE_VERSIONS_AS_OF")]
    pub versions_as_of: Option<jiff::civil::Date>,
    #[command(flatten)]
    pub issuer: issuer::IssuerFlags,
    /// Write logs as JSON lines.
    #[arg(long)]
    pub json_logs: bool,
}

impl Config {
    /// Not a parser of the flag, because clap's error would quote the password.
    pub(crate) fn proxy(&self) -> Result<Option<ForwardProxy>, InvalidProxy> {
        ForwardProxy::parse(self.egress_proxy.as_deref().unwrap_or_default(), self.egress_no_proxy.as_deref().unwrap_or_default())
    }
}

/// The origin as a browser spells it. An empty value counts as unset, as in an environment file.
fn public_url(text: &str) -> Result<String, &'static str> {
    let url = text.trim().trim_end_matches('/').to_ascii_lowercase();
    let is_origin = https_url(&url).is_ok() && !url["https://".len()..].contains(['/', '?']);
    if !is_origin && !url.is_empty() {
        return Err("expected https://HOST or https://HOST:PORT, without a path");
    }
    Ok(url.strip_suffix(":443").unwrap_or(&url).to_owned())
}

fn service_address(text: &str) -> Result<String, FlagError> {
    Filter::from_flags(&[text.to_owned()], &[]).map(|_| text.to_owned())
}

fn egress_exception(text: &str) -> Result<String, FlagError> {
    Filter::from_flags(&[], &[text.to_owned()]).map(|_| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_public_url_is_an_https_origin() {
        for (text, url) in [("https://API.example:443/", "https://api.example"), ("https://[::1]:7443", "https://[::1]:7443"), ("", "")] {
            assert_eq!(public_url(text), Ok(url.to_owned()));
        }
        for text in ["api.example", "http://api.example", "https://api.example/v1", "https://api.example?a", "https://u@api.example"] {
            assert!(public_url(text).is_err(), "{text}");
        }
    }
}

//! The flags of `wheelhouse up`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use rustls::pki_types::DnsName;
use wheelhouse_tenant_api::config::kubeconfig_server::ServerStyle;

pub const DEFAULT_BASE_DOMAIN: &str = "wheelhouse.internal";
const DEFAULT_ENDPOINT_PORT: u16 = 6443;

/// Leaves room below 65536 for the metrics port of the ninth host.
const MAX_HOST_PORT: i64 = 62_455;

#[derive(Debug, clap::Args)]
pub struct Up {
    /// Data directory. Starting again with the same directory resumes the service.
    #[arg(long, value_name = "DIR", default_value = ".wheelhouse")]
    pub data_dir: PathBuf,
    /// Also create an account and the cluster `demo`, and write ./demo.kubeconfig. As root, add a node and the Deployment `web`.
    #[arg(long)]
    pub demo: bool,
    /// Number of hosts to run.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    pub hosts: u8,
    /// IP address or DNS name at which other machines reach this one; used in join commands and kubeconfigs.
    #[arg(long, value_name = "ADDRESS", value_parser = host)]
    pub advertise: Option<String>,
    /// Listen address for the clusters' Kubernetes APIs. Defaults to 127.0.0.1:6443, or to all interfaces with --advertise.
    #[arg(long, value_name = "ADDR")]
    endpoint_listen: Option<SocketAddr>,
    /// Listen address for the tenant API and the console. Off loopback, sign-up needs the invitation code that this command prints.
    #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7443")]
    pub api_listen: SocketAddr,
    /// Let every client sign up without an invitation code.
    #[arg(long)]
    pub open_sign_up: bool,
    /// Serve the public issuer of service account tokens here, such as 127.0.0.1:7444, with the tenant API's certificate. It becomes part of
    /// the tokens of new clusters, so pass it at every start.
    #[arg(long, value_name = "ADDR")]
    pub issuer_listen: Option<SocketAddr>,
    /// Private addresses that identity providers, webhooks and audit destinations may name, such as a provider on this machine.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    pub egress_allow: Vec<String>,
    /// Public addresses or CIDRs of this machine. Tenants' URLs cannot lead to them, and they pass every cluster's address list.
    #[arg(long, value_name = "CIDR", value_delimiter = ',')]
    pub service_addresses: Vec<String>,
    /// First internal port, fixed at the first start. The first host uses PORT, PORT+1 and PORT+3000 (metrics), and each further host
    /// adds 10. The endpoint's metrics use PORT+2999, and the tenant API's PORT+2998 if it is free.
    #[arg(long, value_name = "PORT", default_value_t = 6444, value_parser = clap::value_parser!(u16).range(1..=MAX_HOST_PORT))]
    pub host_port: u16,
    /// Domain of the clusters' DNS names, fixed at the first start. Point a wildcard record for it at this machine.
    #[arg(long, value_name = "DOMAIN", value_parser = domain)]
    pub base_domain: Option<String>,
    /// Server address in kubeconfigs. Defaults to `auto` with a base domain, `loopback` on a loopback address, and otherwise `path`.
    #[arg(long, value_enum, value_name = "STYLE")]
    pub kubeconfig_server: Option<ServerStyle>,
    /// Where to keep backups: `s3://BUCKET/PREFIX`, `gs://…`, `az://…` or a folder. Defaults to the last start's, or to `archive` in the
    /// data directory.
    #[arg(long, env = "WHEELHOUSE_ARCHIVE", value_name = "URL")]
    pub archive: Option<String>,
    /// Keep no backups.
    #[arg(long, conflicts_with = "recover")]
    pub no_archive: bool,
    /// Key that opens the backups, created if it is missing. Defaults to the last start's, or to `recovery.key` in the data directory.
    #[arg(long, value_name = "FILE")]
    pub recovery_key: Option<PathBuf>,
    /// Rebuild the service from its backups, after the hosts' folders were lost.
    #[arg(long)]
    pub recover: bool,
    /// With --recover: rehearse on a copy of the archive. Every cluster is held, no node is started, and no other archive is written.
    /// Implied if both the archive's location and the endpoint differ from the service's.
    #[arg(long, requires = "recover")]
    pub rehearse: bool,
    /// With --recover: replace the service, although both the archive's location and the endpoint differ from the service's.
    #[arg(long, requires = "recover", conflicts_with = "rehearse")]
    pub take_over: bool,
    /// With --recover: give the service a new CA and operator key, which locks all old hosts out.
    #[arg(long, requires = "recover")]
    pub new_ca: bool,
}

impl Up {
    pub fn endpoint_listen(&self) -> SocketAddr {
        let default: IpAddr = match self.advertise.as_deref() {
            None | Some("localhost") => Ipv4Addr::LOCALHOST.into(),
            Some(host) => match host.parse::<IpAddr>() {
                Ok(ip) if ip.is_loopback() => ip,
                Ok(IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
                _ => Ipv4Addr::UNSPECIFIED.into(),
            },
        };
        self.endpoint_listen.unwrap_or(SocketAddr::new(default, DEFAULT_ENDPOINT_PORT))
    }

    /// `host:port` of the endpoint for other machines, if `--advertise` is set.
    pub fn advertised_endpoint(&self) -> Option<String> {
        let port = self.endpoint_listen().port();
        self.advertise.as_ref().map(|host| if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
    }

    pub fn base_domain(&self) -> &str {
        self.base_domain.as_deref().unwrap_or(DEFAULT_BASE_DOMAIN)
    }
}

fn host(text: &str) -> Result<String, String> {
    match text.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) if ip.is_unspecified() => Err("other machines cannot connect to this address; use one from `hostname -I`".into()),
        Ok(ip) => Ok(ip.to_string()),
        Err(_) => domain(text).map_err(|_| "expected an IP address or DNS name without a port; --endpoint-listen sets the port".into()),
    }
}

fn domain(text: &str) -> Result<String, String> {
    DnsName::try_from(text).map_err(|_| "expected a DNS name, such as k8s.example.com")?;
    Ok(text.trim_end_matches('.').to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::args::{Args, Command};

    fn advertise(host: &str) -> Option<String> {
        let Command::Up(up) = Args::try_parse_from(["wheelhouse", "up", "--advertise", host]).ok()?.command else { return None };
        Some(format!("{} {}", up.endpoint_listen(), up.advertised_endpoint()?))
    }

    #[test]
    fn advertising_an_address_opens_the_endpoint_for_its_family() {
        assert_eq!(advertise("192.0.2.7").unwrap(), "0.0.0.0:6443 192.0.2.7:6443");
        assert_eq!(advertise("[2001:db8::7]").unwrap(), "[::]:6443 [2001:db8::7]:6443");
        assert_eq!(advertise("Box.Example.").unwrap(), "0.0.0.0:6443 box.example:6443");
        assert_eq!(advertise("127.0.0.1").unwrap(), "127.0.0.1:6443 127.0.0.1:6443");
    }

    #[test]
    fn unusable_addresses_are_rejected() {
        for host in ["", "0.0.0.0", "192.0.2.7:6443", "https://box", "192.0.2"] {
            assert_eq!(advertise(host), None, "{host}");
        }
    }
}

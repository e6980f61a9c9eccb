//! Where the parts of a local service lie and how each is invoked.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::ValueEnum;
use tokio::process::Command;
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, kubeconfig};
use wheelhouse_pki::{AltName, Authority, Leaf, Subject, Usage, Validity};
use wheelhouse_runtime::egress::Filter;
use wheelhouse_tenant_api::config::kubeconfig_server::ServerStyle;

use super::archive::{self, Archive};
use super::child::Invocation;
use super::flags::{DEFAULT_BASE_DOMAIN, Up};
use super::preflight::Port;
use super::resume;
use crate::error::CliError;
use crate::files::write_private;

const CA_LIFE: Duration = Duration::from_secs(10 * 365 * 24 * 3600);
const CERTIFICATE_LIFE: Duration = Duration::from_secs(365 * 24 * 3600);
/// Ports of host i are those of the first plus this much times i.
const PORT_STEP: u16 = 10;
/// The first host's metrics port lies this far above its clients port, so that 6444 gives 9444.
const METRICS_OFFSET: u16 = 3000;

pub struct Layout {
    up: Up,
    root: PathBuf,
    binaries: PathBuf,
    /// For `wheelhouse-host run`, once the archive is prepared.
    archive_arguments: Vec<String>,
}

impl Layout {
    pub fn new(mut up: Up) -> Result<Self, CliError> {
        Filter::from_flags(&up.service_addresses, &up.egress_allow).map_err(|error| CliError::Usage(error.to_string()))?;
        resume::adopt_fixed_settings(&mut up)?;
        archive::recall(&mut up)?;
        let failed = |error| CliError::file(&up.data_dir, error);
        std::fs::create_dir_all(&up.data_dir).map_err(failed)?;
        let root = up.data_dir.canonicalize().map_err(failed)?;
        let own = std::env::current_exe().map_err(|error| CliError::Failed(format!("cannot find this program's path: {error}")))?;
        let binaries = own.parent().map(Path::to_path_buf).unwrap_or_default();
        for name in ["wheelhouse-host", "wheelhouse-endpoint", "wheelhouse-api"] {
            if !binaries.join(name).exists() {
                let detail = format!("{name} not found next to {}; install all Wheelhouse programs in one directory", own.display());
                return Err(CliError::Failed(detail));
            }
        }
        Ok(Self { up, root, binaries, archive_arguments: Vec::new() })
    }

    pub fn logs(&self) -> PathBuf {
        self.root.join("logs")
    }

    /// The directory of the lock and the pid files.
    pub fn run(&self) -> PathBuf {
        self.root.join("run")
    }

    /// The directory of the programs.
    pub fn binaries(&self) -> &Path {
        &self.binaries
    }

    /// The directory of the image archives that every local node imports.
    pub fn images(&self) -> PathBuf {
        self.root.join("nodes/images")
    }

    /// `host-a`, `host-b` …
    pub fn host_names(&self) -> impl Iterator<Item = String> {
        (0..self.up.hosts).map(|index| format!("host-{}", char::from(b'a' + index)))
    }

    fn host_dir(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    pub fn is_joined(&self, name: &str) -> bool {
        self.host_dir(name).join("host.json").exists()
    }

    /// A path in the data directory.
    pub fn path(&self, relative: &str) -> PathBuf {
        self.root.join(relative)
    }

    /// The original of [`Self::system_kubeconfig`], which the first host renews.
    pub fn operator_kubeconfig(&self) -> PathBuf {
        self.path("host-a/credentials/operator.kubeconfig")
    }

    /// Connects to the system cluster as its operator.
    pub fn system(&self) -> Result<Client, CliError> {
        kubeconfig::client_of_file(&self.operator_kubeconfig()).map_err(|error| CliError::Failed(error.to_string()))
    }

    pub fn system_kubeconfig(&self) -> PathBuf {
        self.root.join("system.kubeconfig")
    }

    pub fn endpoint_url(&self) -> String {
        format!("https://{}", self.public_endpoint())
    }

    fn public_endpoint(&self) -> String {
        self.up.advertised_endpoint().unwrap_or_else(|| self.internal_endpoint().to_string())
    }

    /// The service's own processes do not use the advertised address, which may change or belong to a NAT gateway.
    fn internal_endpoint(&self) -> SocketAddr {
        reachable(self.up.endpoint_listen())
    }

    fn is_local_only(&self) -> bool {
        self.public_endpoint().parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback())
    }

    /// Advice if other machines cannot join.
    pub fn join_advice(&self) -> Option<&'static str> {
        if self.is_local_only() {
            return Some("to join other machines, restart with --advertise ADDRESS (or `make up ADDRESS=…`)");
        }
        self.up.endpoint_listen().ip().is_loopback().then_some("other machines cannot connect while --endpoint-listen is a loopback address")
    }

    fn kubeconfig_server(&self) -> ServerStyle {
        match self.up.kubeconfig_server {
            Some(style) => style,
            None if self.up.base_domain() != DEFAULT_BASE_DOMAIN => ServerStyle::Auto,
            None if self.is_local_only() => ServerStyle::Loopback,
            None => ServerStyle::Path,
        }
    }

    /// Every address that the service needs.
    pub fn listeners(&self) -> Vec<Port> {
        let flag = (!self.is_joined("host-a")).then_some("--host-port");
        let internal = |port: u16, purpose: String| Port { address: (Ipv4Addr::LOCALHOST, port).into(), purpose, flag };
        let mut ports = vec![internal(self.up.host_port + METRICS_OFFSET - 1, "the endpoint's metrics".into())];
        for name in self.host_names() {
            let (clients, peers, metrics) = self.ports(&name);
            ports.extend([internal(clients, name.clone()), internal(peers, name.clone()), internal(metrics, format!("the metrics of {name}"))]);
        }
        ports.push(Port { address: self.up.endpoint_listen(), purpose: "the endpoint".into(), flag: Some("--endpoint-listen") });
        ports.push(Port { address: self.up.api_listen, purpose: "the tenant API".into(), flag: Some("--api-listen") });
        ports.extend(self.up.issuer_listen.map(|address| Port { address, purpose: "the issuer".into(), flag: Some("--issuer-listen") }));
        ports
    }

    /// Warns if the port is taken, because the service runs without it.
    fn api_metrics_listen(&self) -> Option<SocketAddr> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, self.up.host_port + METRICS_OFFSET - 2));
        let rival = self.listeners().into_iter().find(|port| port.address.port() == address.port());
        let needed = rival.map(|port| format!("the port is needed for {}", port.purpose));
        let Some(cause) = needed.or_else(|| TcpListener::bind(address).err().map(|error| error.to_string())) else { return Some(address) };
        eprintln!("warning: the tenant API serves no metrics, because it cannot listen on {address}: {cause}");
        None
    }

    pub fn api_url(&self) -> String {
        format!("https://{}", reachable(self.up.api_listen))
    }

    /// The settings for logins and the issuer.
    pub fn environment(&self) -> Vec<(&'static str, String)> {
        let url = |listen| public_url(listen, self.up.advertise.as_deref());
        let urls = [("WHEELHOUSE_PUBLIC_URL", Some(url(self.up.api_listen))), ("WHEELHOUSE_ISSUER_URL", self.up.issuer_listen.map(url))];
        // The operator's own URLs win, as for a proxy in front of the listeners.
        let urls = urls.into_iter().filter(|(name, _)| std::env::var_os(name).is_none_or(|value| value.is_empty()));
        let list = |values: &[String]| (!values.is_empty()).then(|| values.join(","));
        let flags = [
            ("WHEELHOUSE_API_METRICS_LISTEN", self.api_metrics_listen().map(|address| address.to_string())),
            ("WHEELHOUSE_ISSUER_LISTEN", self.up.issuer_listen.map(|address| address.to_string())),
            ("WHEELHOUSE_EGRESS_ALLOW", list(&self.up.egress_allow)),
            ("WHEELHOUSE_SERVICE_ADDRESSES", list(&self.up.service_addresses)),
        ];
        urls.chain(flags).filter_map(|(name, value)| Some((name, value?))).collect()
    }

    fn ports(&self, name: &str) -> (u16, u16, u16) {
        let index = u16::from(name.bytes().last().unwrap_or(b'a') - b'a');
        let clients = self.up.host_port + PORT_STEP * index;
        (clients, clients + 1, clients + METRICS_OFFSET)
    }

    fn peers_address(&self, name: &str) -> String {
        format!("127.0.0.1:{}", self.ports(name).1)
    }

    fn identity_arguments(&self, name: &str) -> Vec<String> {
        let (clients, peers, metrics) = self.ports(name);
        let zone = name.replace("host", "zone");
        let flags = [
            ("--data-dir", self.host_dir(name).display().to_string()),
            ("--name", name.to_owned()),
            ("--zone", zone),
            ("--clients-listen", format!("127.0.0.1:{clients}")),
            ("--peers-listen", format!("127.0.0.1:{peers}")),
            ("--metrics-listen", format!("127.0.0.1:{metrics}")),
            ("--advertise", "127.0.0.1".to_owned()),
            ("--base-domain", self.up.base_domain().to_owned()),
        ];
        flags.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]).collect()
    }

    pub async fn host_tool(&self, arguments: Vec<String>) -> Result<String, CliError> {
        let program = self.binaries.join("wheelhouse-host");
        // In its own process group, so that Ctrl-C does not leave a half-written data directory.
        let ran = Command::new(&program).args(&arguments).process_group(0).output().await.map_err(|error| CliError::file(&program, error))?;
        if ran.status.success() {
            return Ok(String::from_utf8_lossy(&ran.stdout).into_owned());
        }
        let reason = String::from_utf8_lossy(&ran.stderr).trim().to_owned();
        Err(CliError::Failed(format!("wheelhouse-host {}: {reason}", arguments.first().map_or("", String::as_str))))
    }

    /// Makes the service when the directory is empty, and otherwise updates its endpoint address.
    pub async fn init_first_host(&self) -> Result<(), CliError> {
        let endpoint = format!("https://{}", self.internal_endpoint());
        if let Some(name) = self.host_names().find(|name| self.up.recover && self.is_joined(name)) {
            return Err(CliError::Usage(format!(
                "cannot recover while {} has data; move the hosts' folders away first, or if they are recovered already, leave out --recover",
                self.host_dir(&name).display()
            )));
        }
        self.probe_archive().await?;
        if self.is_joined("host-a") {
            return resume::set_endpoint(&self.root, self.host_names(), &endpoint);
        }
        let mut arguments = vec!["init".to_owned()];
        arguments.extend(self.identity_arguments("host-a"));
        arguments.extend(["--endpoint".to_owned(), endpoint]);
        match self.archive() {
            Some(archive) if self.up.recover => {
                arguments.extend(["--recover".to_owned(), archive.location, "--key".to_owned(), archive.key_file.display().to_string()]);
                arguments.extend(self.up.rehearse.then(|| "--rehearse".to_owned()));
                arguments.extend(self.up.take_over.then(|| "--take-over".to_owned()));
                arguments.extend(self.up.new_ca.then(|| "--new-ca".to_owned()));
            }
            Some(archive) if archive.is_in_use() => {
                let advice = "pass --recover to rebuild that service, or move the folder away to start a new one";
                return Err(CliError::Usage(format!("{} holds the backups of a service whose hosts are gone; {advice}", archive.location)));
            }
            _ => {}
        }
        print!("{}", self.host_tool(arguments).await?);
        let (from, to) = (self.operator_kubeconfig(), self.system_kubeconfig());
        let text = std::fs::read_to_string(&from).map_err(|error| CliError::file(&from, error))?;
        write_private(&to, &text)?;
        if self.up.new_ca {
            println!("The service has a new CA and operator key. Old hosts and old copies of {} no longer work.", to.display());
        }
        Ok(())
    }

    /// Tries a location that the operator chose. A bucket that is away is only a warning, because it must not keep the service down.
    async fn probe_archive(&self) -> Result<(), CliError> {
        let Some(location) = self.up.archive.as_ref().filter(|_| !self.up.no_archive && !self.up.recover) else { return Ok(()) };
        let own = self.is_joined("host-a").then(|| format!("--data-dir={}", self.host_dir("host-a").display()));
        let is_new = own.is_none();
        match self.host_tool(["probe-archive".to_owned(), location.clone()].into_iter().chain(own).collect()).await?.trim() {
            "ok" => {}
            "foreign" if is_new => {
                let advice = "pass --recover to rebuild that service, or choose another --archive";
                return Err(CliError::Usage(format!("{location} holds the backups of another service; {advice}")));
            }
            "foreign" => eprintln!("warning: nothing is backed up, because {location} belongs to another service"),
            cause => eprintln!("warning: nothing is backed up until {location} works: {cause}"),
        }
        Ok(())
    }

    fn is_rehearsal(&self) -> bool {
        self.host_dir("host-a").join("rehearsal").exists()
    }

    /// Whether this start has rebuilt a service in place of the old one.
    pub fn has_taken_over(&self) -> bool {
        self.up.recover && !self.is_rehearsal()
    }

    pub fn archive(&self) -> Option<Archive> {
        Archive::new(&self.up, &self.root)
    }

    /// Creates the recovery key, unless there is one.
    pub async fn prepare_archive(&mut self) -> Result<(), CliError> {
        // Empty values override the environment, which the hosts inherit.
        let (mut location, mut key) = (String::new(), String::new());
        if let Some(archive) = self.archive() {
            if archive.public_key()?.is_none() {
                self.host_tool(vec!["recovery-key".into(), "--out".into(), archive.key_file.display().to_string()]).await?;
            }
            key = archive.public_key()?.unwrap_or_default();
            location = archive.location;
        }
        self.archive_arguments = vec![format!("--archive={location}"), format!("--recovery-public-key={key}")];
        self.archive_arguments.extend(location.is_empty().then(|| "--no-archive".to_owned()));
        archive::remember(&self.up)?;
        Ok(())
    }

    pub async fn join(&self, name: &str) -> Result<(), CliError> {
        let printed = self.host_tool(vec!["token".into(), "--data-dir".into(), self.host_dir("host-a").display().to_string()]).await?;
        // It prints the flags as `join` takes them.
        let words: Vec<&str> = printed.split_whitespace().collect();
        let value = |flag: &str| {
            let at = words.iter().position(|word| *word == flag);
            at.and_then(|at| words.get(at + 1)).map(|word| (*word).to_owned())
        };
        let (Some(token), Some(hash)) = (value("--token"), value("--ca-cert-hash")) else {
            return Err(CliError::Failed(format!("unexpected output of `wheelhouse-host token`: {printed}")));
        };
        let mut arguments = vec!["join".to_owned()];
        arguments.extend(self.identity_arguments(name));
        arguments.extend(["--host".into(), self.peers_address("host-a"), "--token".into(), token, "--ca-cert-hash".into(), hash]);
        self.host_tool(arguments).await.map(drop)
    }

    pub fn host_command(&self, name: &str) -> Invocation {
        let mut arguments = ["run", "--data-dir", &self.host_dir(name).display().to_string(), "--name", name].map(str::to_owned).to_vec();
        arguments.extend_from_slice(&self.archive_arguments);
        Invocation { program: self.binaries.join("wheelhouse-host"), arguments }
    }

    pub fn endpoint_command(&self) -> Invocation {
        let hosts: Vec<String> = self.host_names().map(|name| self.peers_address(&name)).collect();
        let arguments = [
            ("--listen", self.up.endpoint_listen().to_string()),
            ("--base-domain", self.up.base_domain().to_owned()),
            ("--metrics-listen", format!("127.0.0.1:{}", self.up.host_port + METRICS_OFFSET - 1)),
            ("--host", hosts.join(",")),
            ("--credentials", self.host_dir("host-a").join("credentials/endpoint").display().to_string()),
            ("--data-dir", self.root.join("endpoint").display().to_string()),
        ];
        let arguments = arguments.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]).chain(["--cluster-addresses".to_owned()]).collect();
        Invocation { program: self.binaries.join("wheelhouse-endpoint"), arguments }
    }

    /// Makes nodes on this machine for groups of the provider local; or why nobody does.
    pub fn nodes_command(&self) -> Result<Invocation, String> {
        let program = self.binaries.join("wheelhouse-local");
        if self.is_rehearsal() {
            return Err("a rehearsal starts no nodes".to_owned());
        }
        // The folder of a process belongs to whom it runs as.
        if !std::fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0) {
            return Err("nodes on this machine need root".to_owned());
        }
        if !program.exists() {
            return Err(format!("{} not found", program.display()));
        }
        let arguments =
            [("--kubeconfig", self.host_dir("host-a").join("credentials/node-groups.kubeconfig")), ("--data-dir", self.root.join("nodes"))];
        let arguments = arguments.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value.display().to_string()]).collect();
        Ok(Invocation { program, arguments })
    }

    pub fn api_command(&self) -> Invocation {
        let file = |path: &str| self.root.join(path).display().to_string();
        let arguments = [
            ("--listen", self.up.api_listen.to_string()),
            ("--kubeconfig", file("host-a/credentials/tenant-api.kubeconfig")),
            ("--operator-key", file("host-a/operator.key")),
            ("--tls-cert", file("api/tls.crt")),
            ("--tls-key", file("api/tls.key")),
            ("--endpoint", self.public_endpoint()),
            ("--internal-endpoint", self.internal_endpoint().to_string()),
            ("--base-domain", self.up.base_domain().to_owned()),
            ("--kubeconfig-server", self.kubeconfig_server().to_possible_value().expect("no style is hidden").get_name().to_owned()),
        ];
        let mut arguments: Vec<String> = arguments.into_iter().flat_map(|(flag, value)| [flag.to_owned(), value]).collect();
        arguments.push("--trust-first-account".to_owned());
        arguments.extend(self.up.open_sign_up.then(|| "--open-sign-up".to_owned()));
        Invocation { program: self.binaries.join("wheelhouse-api"), arguments }
    }

    /// The PEM of the tenant API's own authority, which the CLI trusts.
    pub fn api_ca(&self) -> Result<String, CliError> {
        let path = self.root.join("api/ca.crt");
        std::fs::read_to_string(&path).map_err(|error| CliError::file(&path, error))
    }

    /// A certificate for the tenant API from an authority that is made once. It is issued at every start, because its names may change.
    pub fn issue_api_certificate(&self) -> Result<(), CliError> {
        let failed = |error: wheelhouse_pki::AuthorityError| CliError::Failed(format!("cannot issue the tenant API's certificate: {error}"));
        let folder = self.root.join("api");
        std::fs::create_dir_all(&folder).map_err(|error| CliError::file(&folder, error))?;
        let (certificate, key, now) = (folder.join("ca.crt"), folder.join("ca.key"), SystemClock.now());
        let authority = match (std::fs::read_to_string(&certificate), std::fs::read_to_string(&key)) {
            (Ok(certificate), Ok(key)) => Authority::from_pem(&certificate, &key).map_err(failed)?,
            _ => {
                let authority = Authority::create("wheelhouse-api-ca", Validity::lasting(now, CA_LIFE)).map_err(failed)?;
                write_private(&key, &authority.key_pem())?;
                write_private(&certificate, &authority.certificate_pem())?;
                authority
            }
        };
        let mut alt_names = vec![AltName::Dns("localhost".into()), AltName::Ip(Ipv4Addr::LOCALHOST.into()), AltName::Ip(Ipv6Addr::LOCALHOST.into())];
        for address in std::iter::once(self.up.api_listen).chain(self.up.issuer_listen).map(|listen| reachable(listen).ip()) {
            if !alt_names.contains(&AltName::Ip(address)) {
                alt_names.push(AltName::Ip(address));
            }
        }
        alt_names.extend(self.up.advertise.as_ref().map(|host| host.parse().map_or_else(|_| AltName::Dns(host.clone()), AltName::Ip)));
        let validity = Validity::lasting(now, CERTIFICATE_LIFE);
        let leaf = Leaf { subject: Subject::new("wheelhouse-api", &[]), alt_names, usage: Usage::Server, validity };
        let (certificate, key) = authority.issue_with_key(&leaf).map_err(failed)?;
        write_private(&folder.join("tls.key"), &key)?;
        write_private(&folder.join("tls.crt"), &certificate)
    }
}

/// Where a listener is reached from this machine.
fn reachable(listen: SocketAddr) -> SocketAddr {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, listen.port())
}

/// Where browsers and verifiers reach a listener.
fn public_url(listen: SocketAddr, advertised: Option<&str>) -> String {
    match advertised.filter(|_| !listen.ip().is_loopback()) {
        Some(host) if host.contains(':') => format!("https://[{host}]:{}", listen.port()),
        Some(host) => format!("https://{host}:{}", listen.port()),
        None => format!("https://{}", reachable(listen)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_open_listener_has_the_advertised_address() {
        let url = |listen: &str, advertised| public_url(listen.parse().unwrap(), advertised);
        assert_eq!([url("127.0.0.1:1", Some("box")), url("0.0.0.0:1", None)], ["https://127.0.0.1:1"; 2]);
        assert_eq!([url("0.0.0.0:1", Some("box")), url("[::]:1", Some("2001:db8::7"))], ["https://box:1", "https://[2001:db8::7]:1"]);
    }

    #[test]
    fn wildcard_listeners_are_reached_on_loopback() {
        let at = |text: &str| reachable(text.parse().unwrap()).to_string();
        assert_eq!((at("0.0.0.0:1"), at("[::]:2"), at("192.0.2.7:3")), ("127.0.0.1:1".into(), "[::1]:2".into(), "192.0.2.7:3".into()));
    }
}

//! Commands and flags.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use rustls::pki_types::DnsName;
pub(crate) use wheelhouse_backup::flags::{ArchiveFlags, ArchiveSource, ExportArchive, VolumeCopies};
use wheelhouse_base::{ClusterId, HostName, Moment};
use wheelhouse_fleet::host::Patience;
use wheelhouse_pki::AltName;
use wheelhouse_replication::PARK_AFTER;

use crate::host::disk_health::Thresholds;

/// Run replicas of hosted Kubernetes control planes.
#[derive(Clone, Debug, Parser)]
#[command(name = "wheelhouse-host", version, args_conflicts_with_subcommands = true)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Option<Command>,
    #[command(flatten)]
    pub store_only: StoreOnly,
    /// Log format: `human` or `json`.
    #[arg(long, global = true, default_value = "human")]
    pub log_format: String,
}

#[derive(Clone, Debug, Subcommand)]
pub enum Command {
    /// Create a new service with this machine as its first host.
    Init(Init),
    /// Add this machine to a running service as a host.
    Join(Join),
    /// Run the host, after `init` or `join`.
    Run(Run),
    /// Print the --token and --ca-cert-hash flags for `join`.
    Token(Token),
    /// Print the invitation code with which tenants sign up, unless the tenant API has --invitation.
    Invitation {
        /// Data directory of a host on this machine.
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
    },
    /// Issue a certificate or kubeconfig for another process or an operator.
    Credentials(Credentials),
    /// Replace host.key, which encrypts the clusters' keys on this host. The host must be stopped.
    RotateKey {
        /// Data directory of a host on this machine.
        #[arg(long, value_name = "DIR")]
        data_dir: PathBuf,
    },
    /// Create the key that opens the archive after all hosts are lost, and print its public half.
    RecoveryKey {
        /// File to write. It must not exist.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
    /// Read the latest state of every cluster from an archive, as a recovery would, check its volumes' newest copies, and probe the bucket. Changes no backup.
    CheckArchive(ArchiveSource),
    /// Write one moment of a cluster from an archive as an etcd snapshot. Needs no running service.
    ExportArchive(ExportArchive),
    /// List the copies of a cluster's volumes, with the passwords that restic needs to read them. Needs no running service.
    VolumeCopies(VolumeCopies),
    /// Try an archive's location once, for `wheelhouse up`.
    #[command(hide = true)]
    ProbeArchive {
        archive: String,
        /// Data directory of a host of the service that may own the location.
        #[arg(long)]
        data_dir: Option<PathBuf>,
    },
}

/// Who this host is and where it listens. Kept in the data directory.
#[derive(Clone, Debug, Args)]
pub struct Identity {
    /// Data directory for the host's keys and replicas.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Name of the host and of its Host object; a DNS label.
    #[arg(long)]
    pub name: HostName,
    /// Failure domain, such as an availability zone. A cluster's replicas are spread over zones.
    #[arg(long, default_value = "")]
    pub zone: String,
    /// Domain of the clusters' DNS names. Use the same value for every process of the service.
    #[arg(long, default_value = "wheelhouse.internal")]
    pub base_domain: String,
    /// Listen address of the clients port, to which endpoints forward Kubernetes API connections.
    #[arg(long, default_value = "0.0.0.0:6444")]
    pub clients_listen: SocketAddr,
    /// Listen address of the peers port, for Raft, joining hosts and the endpoints' route updates.
    #[arg(long, default_value = "0.0.0.0:6445")]
    pub peers_listen: SocketAddr,
    /// Listen address for /metrics and /healthz, in plain HTTP.
    #[arg(long, default_value = "127.0.0.1:9444")]
    pub metrics_listen: SocketAddr,
    /// IP address or DNS name at which other hosts and endpoints reach this host. Defaults to 127.0.0.1 for `init`, and for `join` to the address from which it reaches --host.
    #[arg(long)]
    pub advertise: Option<String>,
}

#[derive(Clone, Debug, Args)]
pub struct Init {
    #[command(flatten)]
    pub identity: Identity,
    /// URL at which tenants, nodes and hosts reach wheelhouse-endpoint.
    #[arg(long, default_value = "https://127.0.0.1:6443")]
    pub endpoint: String,
    /// Rebuild the service whose archive is at this location. Stop its old hosts first.
    #[arg(long, value_name = "URL", requires = "key")]
    pub recover: Option<String>,
    /// With --recover: the recovery key.
    #[arg(long, value_name = "FILE", requires = "recover")]
    pub key: Option<PathBuf>,
    /// With --recover: take accounts and the list of clusters from this time (RFC 3339) or revision, if the latest state is damaged.
    #[arg(long, value_name = "MOMENT", requires = "recover")]
    pub system_at: Option<Moment>,
    #[command(flatten)]
    pub purpose: wheelhouse_backup::recover::Purpose,
}

#[derive(Clone, Debug, Args)]
pub struct Join {
    #[command(flatten)]
    pub identity: Identity,
    /// Address and peers port (6445 by default) of a running host.
    #[arg(long, value_name = "HOST:PORT")]
    pub host: String,
    /// Join token, from `wheelhouse-host token`.
    #[arg(long)]
    pub token: String,
    /// Hash of the service's CA (`sha256:…`), from `wheelhouse-host token`.
    #[arg(long)]
    pub ca_cert_hash: String,
}

#[derive(Clone, Debug, Args)]
pub struct Run {
    /// Data directory that `init` or `join` created.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Refuse to start unless the host has this name.
    #[arg(long)]
    pub name: Option<HostName>,
    /// Listen address for /metrics and /healthz, in plain HTTP. Defaults to the one of `init` or `join`.
    #[arg(long)]
    pub metrics_listen: Option<SocketAddr>,
    /// Controllers to run: `*` for all, `name` to enable one, `-name` to disable one.
    #[arg(long, default_value = "*", value_delimiter = ',')]
    pub controllers: Vec<String>,
    /// Do not run the scheduler.
    #[arg(long)]
    pub no_scheduler: bool,
    /// Seconds without writes after which a cluster's Raft group hibernates; 0 disables hibernation.
    #[arg(long, env = "WHEELHOUSE_PARK_AFTER_SECONDS", default_value_t = PARK_AFTER.as_secs())]
    pub park_after_seconds: u64,
    /// Seconds without connections and writes after which a replica leaves memory until its next use; 0 disables unloading.
    #[arg(long, env = "WHEELHOUSE_UNLOAD_AFTER_SECONDS", default_value_t = 3600)]
    pub unload_after_seconds: u64,
    /// Seconds to transfer leadership and drain connections after SIGTERM.
    #[arg(long, default_value_t = 10)]
    pub drain_seconds: u64,
    /// Seconds between heartbeats; a host that misses four is not Ready. Use the same value on every host.
    #[arg(long, env = "WHEELHOUSE_HEARTBEAT_SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..))]
    pub heartbeat_seconds: u64,
    /// Replace a host's replicas after it has not been Ready for this many seconds. Use the same value on every host.
    #[arg(long, env = "WHEELHOUSE_GONE_SECONDS", default_value_t = 600)]
    pub gone_seconds: u64,
    /// Seconds without a heartbeat after which a node becomes NotReady. Use the same value on every host.
    #[arg(long, env = "WHEELHOUSE_NODE_GRACE_SECONDS", default_value_t = 40, value_parser = clap::value_parser!(u64).range(11..))]
    pub node_grace_seconds: u64,
    /// Lifetime of the host's and its replicas' certificates in seconds. They are renewed after two thirds of it.
    #[arg(long, env = "WHEELHOUSE_CERTIFICATE_SECONDS", default_value_t = 90 * 86_400, value_parser = clap::value_parser!(u64).range(10..))]
    pub certificate_seconds: u64,
    /// Seconds after which a silent new connection to a cluster is closed, and an HTTP/1 connection that has not sent its next request's headers.
    #[arg(long, env = "WHEELHOUSE_HEADER_TIMEOUT_SECONDS", value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    #[arg(default_value_t = wheelhouse_apiserver::Limits::default().header_timeout.as_secs())]
    pub header_timeout_seconds: u64,
    /// Refuse writes other than deletes when less disk space than this is free. Defaults to 5 % of the disk, at least 1 GiB.
    #[arg(long, env = "WHEELHOUSE_DISK_RESERVE_MIB", value_name = "MIB")]
    pub disk_reserve_mib: Option<u64>,
    /// Milliseconds from which a write to the disk counts as slow. New clients avoid a host whose disk is slow while most others are not.
    #[arg(long, env = "WHEELHOUSE_DISK_SLOW_MILLIS", value_name = "MILLIS", value_parser = clap::value_parser!(u64).range(1..))]
    #[arg(default_value_t = 500)]
    pub disk_slow_millis: u64,
    /// A host is not Ready once a write to its disk has hung for this many seconds, or writes have been slow for three times as long.
    #[arg(long, env = "WHEELHOUSE_DISK_STALL_SECONDS", value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400))]
    #[arg(default_value_t = 10)]
    pub disk_stall_seconds: u64,
    /// Directory of the tenant API's certificate. The host renews it there if `credentials api-certificate` issued it.
    #[arg(long, env = "WHEELHOUSE_API_CERTIFICATE_DIR", value_name = "DIR")]
    pub api_certificate_dir: Option<PathBuf>,
    /// Memory that the host may use; its largest clusters give way as it fills. Defaults to the limit of its cgroup, or the machine's memory.
    #[arg(long, env = "WHEELHOUSE_MEMORY_LIMIT_MIB", value_name = "MIB", value_parser = clap::value_parser!(u64).range(64..=1 << 30))]
    pub memory_limit_mib: Option<u64>,
    /// Public addresses or CIDRs of the service's machines. Tenants' URLs cannot lead to them, and they pass every cluster's address list.
    #[arg(long, env = "WHEELHOUSE_SERVICE_ADDRESSES", value_name = "CIDR", value_delimiter = ',')]
    pub service_addresses: Vec<String>,
    /// Private addresses that every tenant's webhooks, identity providers and audit destinations may name, with the host as in their URL.
    #[arg(long, env = "WHEELHOUSE_EGRESS_ALLOW", value_name = "HOST:PORT", value_delimiter = ',')]
    pub egress_allow: Vec<String>,
    /// HTTP proxy for calls to tenants' URLs. It receives CONNECT requests for IP addresses that have passed the filter.
    #[arg(long, env = "WHEELHOUSE_EGRESS_PROXY", hide_env_values = true, value_name = "URL")]
    pub egress_proxy: Option<String>,
    /// Hosts that are called without --egress-proxy, in the syntax of NO_PROXY.
    #[arg(long, env = "WHEELHOUSE_EGRESS_NO_PROXY", value_name = "HOSTS")]
    pub egress_no_proxy: Option<String>,
    /// Further node agents to hand out, as DIR/ARCHITECTURE/wheelhouse-node. Use the same files on every host.
    #[arg(long, env = "WHEELHOUSE_AGENTS", value_name = "DIR")]
    pub agents: Option<PathBuf>,
    /// Run without backups and audit logs. A new service needs this flag or --archive. Other hosts default to the service's archive.
    #[arg(long)]
    pub no_archive: bool,
    #[command(flatten)]
    pub archive: ArchiveFlags,
}

impl Run {
    pub fn park_after(&self) -> Option<Duration> {
        (self.park_after_seconds > 0).then(|| Duration::from_secs(self.park_after_seconds))
    }

    pub fn unload_after(&self) -> Option<Duration> {
        (self.unload_after_seconds > 0).then(|| Duration::from_secs(self.unload_after_seconds))
    }

    pub fn drain(&self) -> Duration {
        Duration::from_secs(self.drain_seconds)
    }

    pub fn patience(&self) -> Patience {
        Patience { heartbeat: Duration::from_secs(self.heartbeat_seconds), gone_after: Duration::from_secs(self.gone_seconds) }
    }

    pub(crate) fn disk_thresholds(&self) -> Thresholds {
        Thresholds { slow: Duration::from_millis(self.disk_slow_millis), stall: Duration::from_secs(self.disk_stall_seconds) }
    }

    pub fn certificate_life(&self) -> Duration {
        Duration::from_secs(self.certificate_seconds)
    }
}

#[derive(Clone, Debug, Args)]
pub struct Token {
    /// Data directory of a host on this machine.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Hours until the token expires.
    #[arg(long, default_value_t = 24)]
    pub hours: u32,
}

#[derive(Clone, Debug, Args)]
pub struct Credentials {
    /// Data directory of a host on this machine.
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// Credential to issue.
    #[arg(value_enum)]
    pub kind: CredentialKind,
    /// ID of the cluster, for `cluster-admin`.
    #[arg(long, required_if_eq("kind", "cluster-admin"))]
    pub cluster: Option<ClusterId>,
    /// DNS names and IP addresses at which clients reach the tenant API, for `api-certificate`.
    #[arg(long, value_name = "NAME,…", value_delimiter = ',', value_parser = alt_name, required_if_eq("kind", "api-certificate"))]
    pub names: Vec<AltName>,
    /// Lifetime of the certificate in seconds. For `cluster-admin`, the default is an hour.
    #[arg(long, default_value_t = crate::init::CREDENTIAL_LIFE.as_secs(), default_value_if("kind", "cluster-admin", "3600"))]
    pub life_seconds: u64,
    /// Output directory for `endpoint` and `api-certificate`; otherwise the kubeconfig file to write.
    #[arg(long, value_name = "PATH")]
    pub out: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum CredentialKind {
    /// Client certificate of wheelhouse-endpoint.
    Endpoint,
    /// Kubeconfig of wheelhouse-api.
    TenantApi,
    /// Kubeconfig of wheelhouse-local and wheelhouse-ec2.
    NodeGroups,
    /// Administrator's kubeconfig for the system cluster.
    Operator,
    /// Administrator's kubeconfig for a cluster that has a replica on this host.
    ClusterAdmin,
    /// Serving certificate of wheelhouse-api, signed by the service's CA.
    ApiCertificate,
}

fn alt_name(name: &str) -> Result<AltName, &'static str> {
    if let Ok(address) = name.parse() {
        return Ok(AltName::Ip(address));
    }
    DnsName::try_from(name).map_err(|_| "expected a DNS name or IP address, without a scheme or port")?;
    Ok(AltName::Dns(name.trim_end_matches('.').to_owned()))
}

/// The store alone, behind etcd's API.
#[derive(Clone, Debug, Args)]
pub struct StoreOnly {
    /// Run only a store, with the complete etcd v3 API.
    #[arg(long)]
    pub store_only: bool,
    /// With --store-only: data directory.
    #[arg(long, value_name = "DIR", requires = "store_only")]
    pub store_dir: Option<PathBuf>,
    /// With --store-only: listen address for gRPC, without TLS.
    #[arg(long, default_value = "127.0.0.1:2379", requires = "store_only")]
    pub store_listen: SocketAddr,
    /// With --store-only: this member's name among --store-members.
    #[arg(long, value_name = "NAME", default_value = "local", requires = "store_only")]
    pub store_name: HostName,
    /// With --store-only: every member and its peer address, without TLS. The first one bootstraps the store. Defaults to a single member.
    #[arg(long, value_name = "NAME=ADDRESS,...", value_delimiter = ',', requires = "store_only")]
    pub store_members: Vec<StoreMember>,
}

/// One of `--store-members`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreMember {
    pub name: HostName,
    pub peers: SocketAddr,
}

impl FromStr for StoreMember {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (name, peers) = text.split_once('=').ok_or("expected NAME=ADDRESS, such as a=127.0.0.1:2380")?;
        let name = name.parse().map_err(|error| format!("invalid name {name}: {error}"))?;
        let peers = peers.parse().map_err(|error| format!("invalid address {peers}: {error}"))?;
        Ok(Self { name, peers })
    }
}

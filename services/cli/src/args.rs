//! The command line.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, Subcommand, ValueEnum};
use wheelhouse_kinds::fleet::Role;

use crate::commands::expiry::Ttl;
use crate::commands::{account, backup, cluster_access, key, login, member, profile, provider, tenant, token, up, upgrade};

const GLOBAL: &str = "Global options";

/// Hosted Kubernetes control planes.
#[derive(Debug, Parser)]
#[command(name = "wheelhouse", version, about, propagate_version = true, arg_required_else_help = true)]
pub struct Args {
    #[command(flatten)]
    pub connection: Connection,
    /// Output format. Only `usage` prints CSV.
    #[arg(short, long, global = true, help_heading = GLOBAL, value_enum, default_value_t, value_name = "FORMAT")]
    pub output: Format,
    /// Do not print progress and hints.
    #[arg(short, long, global = true, help_heading = GLOBAL)]
    pub quiet: bool,
    #[command(subcommand)]
    pub command: Command,
}

/// Which tenant API to talk to; what is not given comes from the profile in ~/.config/wheelhouse/config.json.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Connection {
    /// URL of the tenant API, such as https://127.0.0.1:7443 [env: WHEELHOUSE_ENDPOINT]
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "URL")]
    pub endpoint: Option<String>,
    /// API key [env: WHEELHOUSE_API_KEY]
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "KEY")]
    pub api_key: Option<String>,
    /// PEM file with the CA certificate of the tenant API [env: WHEELHOUSE_CA]
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "FILE")]
    pub ca: Option<PathBuf>,
    /// Profile to use instead of the current one [env: WHEELHOUSE_PROFILE]
    #[arg(long, global = true, help_heading = GLOBAL, value_name = "PROFILE")]
    pub profile: Option<String>,
}

/// The values of `--output`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    Table,
    Wide,
    Json,
    Yaml,
    Name,
    Csv,
}

impl Format {
    /// `None` for CSV.
    pub fn general(self) -> Option<Output> {
        match self {
            Self::Table => Some(Output::Table),
            Self::Wide => Some(Output::Wide),
            Self::Json => Some(Output::Json),
            Self::Yaml => Some(Output::Yaml),
            Self::Name => Some(Output::Name),
            Self::Csv => None,
        }
    }
}

/// The formats that every command has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Output {
    #[default]
    Table,
    Wide,
    Json,
    Yaml,
    Name,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a whole service on this machine: hosts, endpoint and tenant API.
    Up(up::Up),
    /// Run a control plane for tests, in memory and without an account or root.
    Envtest(crate::commands::envtest::Envtest),
    /// Create an account and save its API key in a new profile.
    Signup(Signup),
    /// Log in to an account with --account. Without it, save an API key from --api-key or standard input in a profile.
    Login(login::account::Options),
    /// Remove the key from the profile. A login is revoked; an API key is not.
    Logout {
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// Show the account that you are logged in to. A login or a `whr_` key also shows its roles; a `whk_` key is an owner's.
    Whoami,
    /// Show, configure or delete your account.
    Account {
        #[command(subcommand)]
        command: account::Command,
    },
    /// List and select saved profiles.
    Profile {
        #[command(subcommand)]
        command: profile::Command,
    },
    /// List the offered Kubernetes versions, with their states and dates.
    Versions,
    /// Manage clusters.
    Cluster {
        #[command(subcommand)]
        command: Cluster,
    },
    /// Manage node groups: machines that the service creates and joins to a cluster.
    NodeGroup {
        #[command(subcommand)]
        command: Box<NodeGroup>,
    },
    /// Manage the tokens with which your own machines join a cluster.
    NodeToken {
        #[command(subcommand)]
        command: NodeToken,
    },
    /// Put container images on a cluster's nodes, without a registry.
    Image {
        #[command(subcommand)]
        command: crate::commands::image::Command,
    },
    /// Manage your account's API keys.
    ApiKey {
        #[command(subcommand)]
        command: ApiKey,
    },
    /// Manage the identity providers with which people and CI jobs log in.
    Provider {
        #[command(subcommand)]
        command: provider::Command,
    },
    /// Deliver audit events and notifications to webhooks, Slack, S3 or OTLP.
    Destination {
        #[command(subcommand)]
        command: crate::commands::destination::Command,
    },
    /// Give users and groups of your identity providers a role.
    Member {
        #[command(subcommand)]
        command: member::Command,
    },
    /// See which clusters are down, near a limit or behind with their backup.
    Notification {
        #[command(subcommand)]
        command: crate::commands::notification::Command,
    },
    /// Manage the hosts that run control planes (operators only).
    Host {
        #[command(flatten)]
        system: crate::system::System,
        #[command(subcommand)]
        command: Host,
    },
    /// Show, raise or hold the level that decides when a new release's features are allowed (operators only).
    Level {
        #[command(flatten)]
        system: crate::system::System,
        #[command(subcommand)]
        command: crate::commands::level::Command,
    },
    /// Test and run drivers, which create node groups' machines anywhere (operators only).
    Driver {
        #[command(subcommand)]
        command: crate::commands::driver::Command,
    },
    /// List tenants and recover their accounts (operators only).
    Tenant {
        #[command(flatten)]
        system: crate::system::System,
        #[command(subcommand)]
        command: tenant::Command,
    },
    /// Rotate a cluster's CAs, service-account key and data key (operators only).
    Key {
        #[command(flatten)]
        system: crate::system::System,
        #[command(subcommand)]
        command: key::Command,
    },
    /// Rotate the operator key, which encrypts all clusters' keys (operators only).
    OperatorKey {
        #[command(flatten)]
        system: crate::system::System,
        #[command(subcommand)]
        command: key::OperatorCommand,
    },
    /// Print a completion script: `source <(wheelhouse completion bash)`.
    Completion {
        /// Shell to complete for. Bash, zsh and fish also complete cluster, node group and profile names.
        shell: clap_complete::Shell,
    },
}

#[derive(Debug, clap::Args)]
pub struct Signup {
    /// Name of the account.
    #[arg(long)]
    pub name: String,
    /// Contact email address.
    #[arg(long)]
    pub email: String,
    /// Invitation code, if the service requires one.
    #[arg(long)]
    pub invitation: Option<String>,
}

#[derive(Debug, Subcommand)]
pub enum Cluster {
    /// Create a cluster.
    // Its own `--version` is Kubernetes'.
    #[command(disable_version_flag = true, after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Create {
        /// Name of the new cluster: lower-case letters, digits, hyphens and dots.
        name: String,
        /// Control-plane replicas: 3 or 5. With fewer than 5 hosts, the cluster starts with 3.
        #[arg(long, default_value_t = 3)]
        replicas: u8,
        /// Kubernetes version, such as 1.36. `wheelhouse versions` shows the default. A clone defaults to its source's at TIME, and may be newer.
        #[arg(long)]
        version: Option<String>,
        /// Clone this cluster as it is now, or as it was at TIME. The clone is held until `cluster release`.
        #[arg(long, value_name = "CLUSTER[@TIME]", value_parser = backup::args::Source::parse)]
        from: Option<backup::args::Source>,
        /// IPv4 ranges for pods, in the order of use. Each node gets a /24. The defaults hold 5,376 nodes.
        #[arg(long, value_name = "CIDR[,CIDR]", value_delimiter = ',', conflicts_with = "from")]
        pod_cidr: Vec<String>,
        /// IPv4 range for Services. Defaults to 10.96.0.0/16.
        #[arg(long, value_name = "CIDR", conflicts_with = "from")]
        service_cidr: Option<String>,
        /// Address of the cluster's DNS Service. Defaults to the tenth of the Service range.
        #[arg(long, value_name = "IP", conflicts_with = "from")]
        dns: Option<String>,
        /// Give pods and Services IPv6 addresses too, from a random unique local range. To choose the ranges, set ipv6CIDRs instead.
        #[arg(long, conflicts_with = "from")]
        dual_stack: bool,
        /// Accept connections only from these addresses and CIDRs. Defaults to all, and for a clone to its source's.
        #[arg(long, value_name = "CIDR[,CIDR]", value_delimiter = ',')]
        allow: Vec<String>,
        /// Refuse to delete the cluster until `cluster unprotect`.
        #[arg(long)]
        deletion_protection: bool,
        /// Delete the cluster with all its volumes after this time, from 1m to 30d. Defaults to the account's default; `none` turns that off.
        #[arg(long, value_name = "DURATION", value_parser = Ttl::parse)]
        ttl: Option<Ttl>,
        /// Give the cluster a setting, as `cluster settings` does later. Repeat the flag for several.
        #[arg(long, value_name = "NAME=VALUE", value_parser = crate::commands::cluster_settings::change)]
        set: Vec<(String, serde_json::Value)>,
        #[command(flatten)]
        wait: Wait,
    },
    /// Create a cluster from the etcd snapshot and the keys of a kubeadm, k3s or Wheelhouse cluster.
    Import(crate::commands::import::Import),
    /// List clusters.
    #[command(visible_alias = "ls")]
    List {
        /// List the deleted clusters that can be undeleted instead.
        #[arg(long)]
        deleted: bool,
    },
    /// Show one cluster.
    Get {
        /// Name or ID of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Delete a cluster and everything in it. If the service keeps backups, it can be undeleted for 7 days.
    #[command(visible_alias = "rm")]
    Delete {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// Give a cluster a new time to live, counted from now, or remove it.
    Extend(crate::commands::expiry::Options),
    /// Show what a cluster's next maintenance window will do, and what the last one did.
    Maintenance(ClusterName),
    /// Show how a cluster's nodes reach each other's pods, and which paths fail.
    Paths(crate::commands::paths::Options),
    /// Change the number of control-plane replicas.
    Scale {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// Control-plane replicas: 3 or 5. Each needs its own host.
        #[arg(long)]
        replicas: u8,
        #[command(flatten)]
        wait: Wait,
    },
    /// Upgrade a cluster to the next Kubernetes version, without downtime. It can be rolled back for 7 days.
    Upgrade(upgrade::Upgrade),
    /// Return a cluster to the Kubernetes version that it had before an upgrade in the last 7 days.
    Rollback(upgrade::Rollback),
    /// Add a range for pods, which nodes use once the others are full. It cannot be removed.
    AddPodCidr {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// An IPv4 range from /8 to /23 that the nodes' networks do not use. Each node gets a /24.
        cidr: String,
    },
    /// Stop a cluster's control plane and keep its data. The machines of its node groups stop too, with their pods.
    Suspend(ClusterName),
    /// Start the control plane of a suspended cluster, and the machines of its node groups.
    Resume {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// List a cluster's Kubernetes events, oldest first.
    Events {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// List only this namespace.
        #[arg(short, long)]
        namespace: Option<String>,
        /// List only warnings.
        #[arg(long)]
        warnings: bool,
    },
    /// Print Helm values with which kube-prometheus-stack monitors the control plane.
    Monitoring(ClusterName),
    /// Search or follow a cluster's audit log: who did what.
    #[command(after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Audit(Box<crate::commands::audit::OfCluster>),
    /// Show or change what a cluster's audit log records.
    AuditPolicy(crate::commands::audit_policy::Options),
    /// Create a kubeconfig and print or save it; or list or revoke kubeconfigs.
    Kubeconfig {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// Let kubectl get tokens from this program, with your name and role. The default for logins and keys with a role.
        #[arg(long, conflicts_with_all = ["certificate", "ttl", "list", "revoke"])]
        exec: bool,
        /// Issue an administrator's certificate, which works without the tenant API. Needs the role owner.
        #[arg(long, conflicts_with_all = ["list", "revoke"])]
        certificate: bool,
        /// How long the certificate is valid, e.g. 8h or 30d.
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        ttl: Option<Duration>,
        /// Merge it into FILE and select its context. Defaults to the first file in $KUBECONFIG, or ~/.kube/config.
        #[arg(long, value_name = "FILE", require_equals = true, conflicts_with_all = ["list", "revoke"])]
        save: Option<Option<PathBuf>>,
        /// Put the cluster's DNS name in the server URL, for clients that ignore tls-server-name, such as kopf and lightkube.
        #[arg(long, conflicts_with_all = ["list", "revoke"])]
        by_name: bool,
        /// Put the cluster's id in the server URL's path, for tools that identify a cluster by its URL, such as Argo CD. It is the default where clusters share an address.
        #[arg(long, conflicts_with_all = ["by_name", "list", "revoke"])]
        by_path: bool,
        /// List the cluster's kubeconfigs instead.
        #[arg(long, conflicts_with_all = ["ttl", "revoke"])]
        list: bool,
        /// Revoke the kubeconfig with this id instead.
        #[arg(long, value_name = "ID", conflicts_with = "ttl")]
        revoke: Option<String>,
    },
    /// Print a token for the cluster as kubectl's ExecCredential. `-o name` prints only the token.
    Token(token::Options),
    /// Show or change the issuer of service account tokens, which clouds and Vault can trust.
    Issuer(cluster_access::Issuer),
    /// Show or set the addresses that may connect to a cluster.
    Allow(cluster_access::Allow),
    /// Show the build of each node's agent.
    Agents(ClusterName),
    /// Show a cluster's settings, or change them by name.
    Settings(crate::commands::cluster_settings::Options),
    /// Serve the cluster's etcd API (read-only) on a local port, for etcdctl.
    Etcd {
        /// Name of the cluster.
        #[arg(value_name = "CLUSTER")]
        name: String,
        /// Address to listen on.
        #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:2379")]
        listen: SocketAddr,
        /// Let every client of the port read, without the values of Secrets. By default only your own processes on this machine can.
        #[arg(long)]
        reads_for_all: bool,
        /// Let every client of the port read, and save snapshots, which contain Secrets.
        #[arg(long)]
        snapshots_for_all: bool,
    },
    #[command(flatten)]
    Backup(backup::args::Command),
}

#[derive(Debug, clap::Args)]
pub struct ClusterName {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    pub name: String,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Wait {
    /// Wait for the result. The timeout defaults to 5m.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, default_missing_value = "5m", value_parser = duration)]
    pub wait: Option<Duration>,
}

#[derive(Debug, Subcommand)]
pub enum NodeGroup {
    /// Create a node group.
    Create {
        /// Name of the cluster.
        cluster: String,
        /// Name of the new node group: lower-case letters, digits and hyphens.
        name: String,
        /// Provider of the machines: ec2, local, or another that `node-group providers` lists.
        #[arg(long, default_value = "ec2")]
        provider: String,
        /// Desired number of nodes. Omit it and set --min and --max for a group that scales itself.
        #[arg(long)]
        desired: Option<u32>,
        /// Minimum number of nodes.
        #[arg(long)]
        min: Option<u32>,
        /// Maximum number of nodes; counts against your quota. A new group defaults to --desired.
        #[arg(long)]
        max: Option<u32>,
        #[command(flatten)]
        machine: Machine,
        #[command(flatten)]
        wait: Wait,
    },
    /// List a cluster's node groups.
    #[command(visible_alias = "ls")]
    List {
        /// Name of the cluster.
        cluster: String,
    },
    /// Show a node group, its machines and what blocks it.
    Get {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Set the number of nodes; turns autoscaling off.
    Scale {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        /// Desired number of nodes.
        #[arg(long)]
        desired: u32,
        /// Minimum number of nodes.
        #[arg(long)]
        min: Option<u32>,
        /// Maximum number of nodes; counts against your quota. A new group defaults to --desired.
        #[arg(long)]
        max: Option<u32>,
        #[command(flatten)]
        wait: Wait,
    },
    /// Change a node group's limits or machine settings; outdated machines are replaced in a rolling update.
    Update {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        /// Minimum number of nodes.
        #[arg(long)]
        min: Option<u32>,
        /// Maximum number of nodes; counts against your quota. A new group defaults to --desired.
        #[arg(long)]
        max: Option<u32>,
        #[command(flatten)]
        machine: Machine,
        #[command(flatten)]
        wait: Wait,
    },
    /// Replace a group's machines in a rolling update, for example to pick up a new image.
    Roll {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        /// Keep the machines that have not been replaced yet.
        #[arg(long)]
        cancel: bool,
        #[command(flatten)]
        wait: Wait,
    },
    /// List the providers that you can use, with their machine types and images.
    Providers,
    /// Erase a machine that is kept for its volumes: a retained one, or one that is out of service.
    Discard {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        /// ID of the machine, from `node-group get`.
        instance: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// Serve a cluster's node groups to cluster-autoscaler, as its externalgrpc cloud provider.
    Externalgrpc {
        /// Name of the cluster.
        cluster: String,
        /// Loopback address to listen on.
        #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:8086")]
        listen: std::net::SocketAddr,
    },
    /// Drain and terminate a group's machines, then delete it.
    #[command(visible_alias = "rm")]
    Delete {
        /// Name of the cluster.
        cluster: String,
        /// Name of the node group.
        #[arg(value_name = "GROUP")]
        name: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
        #[command(flatten)]
        wait: Wait,
    },
}

/// What a node group's machines are, and how patient the group is. What is not given stays as it is.
#[derive(Debug, Default, clap::Args)]
pub struct Machine {
    /// Instance types in order of preference, such as m7i.large,m6i.large
    #[arg(long, value_delimiter = ',', value_name = "TYPE,…")]
    pub instance_types: Option<Vec<String>>,
    /// Subnets for the instances. Defaults to the operator's subnets.
    #[arg(long, value_delimiter = ',', value_name = "ID,…")]
    pub subnets: Option<Vec<String>>,
    /// Machine image. Defaults to the operator's image.
    #[arg(long, value_name = "ID")]
    pub image: Option<String>,
    /// Size of the root disk in GiB.
    #[arg(long, value_name = "GIB")]
    pub disk: Option<u32>,
    /// Node labels, such as rack=a,pool=b
    #[arg(long, value_delimiter = ',', value_name = "KEY=VALUE,…", value_parser = label)]
    pub labels: Option<Vec<(String, String)>>,
    /// Node taints, such as key=value:NoSchedule
    #[arg(long, value_delimiter = ',', value_name = "KEY=VALUE:EFFECT,…")]
    pub taints: Option<Vec<String>>,
    /// Spot instances: `--spot` or `--spot=false`.
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    pub spot: Option<bool>,
    /// Maximum number of unavailable nodes during a rolling update.
    #[arg(long, value_name = "N")]
    pub max_unavailable: Option<u32>,
    /// Replace a machine that is not a Ready node after this time, e.g. 10m.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    pub join_deadline: Option<Duration>,
    /// Stop waiting for pod evictions after this time, e.g. 1h; 0 waits forever.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    pub drain_timeout: Option<Duration>,
    /// Add nodes for pending pods and remove unneeded ones: `--autoscaling` or `--autoscaling=false`.
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", value_name = "BOOL")]
    pub autoscaling: Option<bool>,
    /// With autoscaling, remove a node that has been unneeded for this time, e.g. 10m.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    pub scale_down_delay: Option<Duration>,
}

#[derive(Debug, Subcommand)]
pub enum NodeToken {
    /// Create a token and print the join command.
    Create {
        /// Name of the cluster.
        cluster: String,
        /// How long it is valid, e.g. 1h or 24h.
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        ttl: Option<Duration>,
        /// Description to show in lists.
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Print cloud-init user data instead. The machine downloads wheelhouse-node from the service, or from this URL.
        #[arg(long, value_name = "BINARY_URL", value_parser = crate::cloud_init::binary_url)]
        cloud_init: Option<Option<String>>,
        /// Print a script instead that installs the agent and joins. Pipe it to `ssh root@MACHINE sh`.
        #[arg(long, conflicts_with = "cloud_init")]
        script: bool,
    },
    /// List a cluster's tokens.
    #[command(visible_alias = "ls")]
    List {
        /// Name of the cluster.
        cluster: String,
    },
    /// Revoke a token.
    Revoke {
        /// Name of the cluster.
        cluster: String,
        /// ID of the token, from `node-token list`.
        id: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum ApiKey {
    /// Create an API key; it is printed once.
    Create {
        /// Description to show in lists.
        #[arg(long, default_value = "", hide_default_value = true)]
        description: String,
        /// Each role includes those before it. Defaults to owner.
        #[arg(long, value_parser = member::role_parser())]
        role: Option<Role>,
        /// Clusters that the role is for, such as 'pr-*'. Defaults to '*', which also covers the account itself.
        #[arg(long = "cluster", value_name = "PATTERN", value_delimiter = ',', requires = "role")]
        clusters: Vec<String>,
        /// How long it is valid, e.g. 8h or 30d. Defaults to the account's maximum, if it has one.
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        ttl: Option<Duration>,
        /// Give every cluster that the key creates or extends a time to live of at most this long.
        #[arg(long, value_name = "DURATION", value_parser = crate::commands::expiry::duration)]
        max_cluster_ttl: Option<Duration>,
    },
    /// List API keys and logins.
    #[command(visible_alias = "ls")]
    List,
    /// Revoke an API key, or a user's logins, with the kubeconfigs and tokens that they created. The account must keep an owner.
    Revoke {
        /// ID of the key, from `api-key list`.
        #[arg(required_unless_present = "user")]
        id: Option<String>,
        /// Revoke all logins of this user instead, such as acme:ada@example.com
        #[arg(long, value_name = "NAME", conflicts_with = "id")]
        user: Option<String>,
        /// What becomes of the API keys that it created. Required if there are any.
        #[arg(long, value_name = "CHOICE", value_parser = ["keep", "revoke"])]
        keys: Option<String>,
        /// Keep its kubeconfigs, tokens and keys valid. `member credentials` marks them.
        #[arg(long)]
        keep_credentials: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum Host {
    /// List hosts.
    #[command(visible_alias = "ls")]
    List,
    /// Stop placing new replicas on a host.
    Cordon {
        /// Name of the host.
        name: String,
    },
    /// Allow new replicas on a host, and cancel its evacuation.
    Uncordon {
        /// Name of the host.
        name: String,
    },
    /// Cordon a host and move its replicas to other hosts that have room.
    Evacuate {
        /// Name of the host.
        name: String,
        #[command(flatten)]
        wait: Wait,
    },
    /// Move replicas from full hosts to emptier ones, one at a time, and then spread the leaders.
    Rebalance {
        /// List the moves without making them.
        #[arg(long)]
        dry_run: bool,
    },
    /// Show the node agent that maintenance windows install, and whether a failure holds it back.
    Agents {
        /// Let windows install it from now on, although it is new or has failed in a cluster.
        #[arg(long)]
        approve: bool,
    },
    /// Print the token flags for `wheelhouse-host join`, which adds a host.
    Token {
        /// Data directory of a host on this machine.
        #[arg(long, value_name = "DIR", default_value = ".wheelhouse/host-a")]
        data_dir: PathBuf,
        /// Hours until the token expires.
        #[arg(long, default_value_t = 24)]
        hours: u32,
    },
}

fn label(text: &str) -> Result<(String, String), String> {
    text.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned())).ok_or_else(|| "expected key=value".to_owned())
}

/// `90s`, `5m`, `8h`, `30d`, or several in a row: `1h30m`. A bare number is seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    match text.parse() {
        Ok(seconds) => Ok(Duration::from_secs(seconds)),
        Err(_) => wheelhouse_kinds::fleet::cluster::settings::duration(text)
            .ok_or_else(|| format!("{text:?} is not a duration; write it like 90s, 5m, 8h or 30d")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_consistent() {
        Args::command().debug_assert();
    }

    #[test]
    fn durations_read_as_people_write_them() {
        for (text, seconds) in [("90", 90), ("90s", 90), ("5m", 300), ("1h30m", 5_400), ("30d", 2_592_000)] {
            assert_eq!(duration(text), Ok(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["", "5", "m", "5x", "1h30", "99999999999999999999d", "-5m"].into_iter().filter(|t| *t != "5") {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn wait_takes_its_default_or_a_value_with_an_equals_sign() {
        let wait = |list: &[&str]| match Args::try_parse_from(list).map(|args| args.command) {
            Ok(Command::Cluster { command: Cluster::Create { wait, name, .. } }) => Some((name, wait.wait)),
            _ => None,
        };
        let five = Some(Duration::from_secs(300));
        assert_eq!(wait(&["wheelhouse", "cluster", "create", "--wait", "demo"]), Some(("demo".into(), five)));
        assert_eq!(wait(&["wheelhouse", "cluster", "create", "demo", "--wait=10s"]), Some(("demo".into(), Some(Duration::from_secs(10)))));
        assert_eq!(wait(&["wheelhouse", "cluster", "create", "demo"]), Some(("demo".into(), None)));
    }
}

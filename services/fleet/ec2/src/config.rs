//! Flags. Region and credentials come as everywhere in AWS: environment, profile, web identity or the instance's role.

use std::path::PathBuf;

use clap::Parser;
use wheelhouse_kinds::fleet::node_group::ProviderKind;

/// Runs the node group controller for Amazon EC2.
#[derive(Clone, Debug, Parser)]
#[command(name = "wheelhouse-ec2", version, about)]
pub struct Config {
    /// Kubeconfig of the system control plane, from `wheelhouse-host credentials node-groups`. Reloaded when it changes.
    #[arg(long, value_name = "FILE")]
    pub kubeconfig: PathBuf,
    #[command(flatten)]
    pub settings: Settings,
    #[command(flatten)]
    pub scope: Scope,
    /// Custom EC2 API endpoint, for emulators.
    #[arg(long, value_name = "URL")]
    pub endpoint_url: Option<String>,
    /// PEM bundle of the CAs that verify AWS's certificates.
    #[arg(long, value_name = "FILE", env = "SSL_CERT_FILE", default_value = "/etc/ssl/certs/ca-certificates.crt")]
    pub ca_file: PathBuf,
    /// Write logs as JSON lines.
    #[arg(long)]
    pub json_logs: bool,
}

/// Which provider this controller is, and for whom.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Scope {
    /// Serve the provider ec2.NAME instead of ec2: another account, region or architecture.
    #[arg(long, value_parser = name)]
    pub name: Option<String>,
    /// IDs of the only tenants that may use this provider. Without it, `wheelhouse tenant allow` names them.
    #[arg(long, value_delimiter = ',', value_name = "ID,…", requires = "name")]
    pub tenants: Vec<String>,
    /// IAM instance profile of new instances. Every tenant of this provider gets its permissions.
    #[arg(long, value_name = "NAME")]
    pub instance_profile: Option<String>,
}

fn name(name: &str) -> Result<String, &'static str> {
    ProviderKind::of(&format!("ec2.{name}")).map(|_| name.to_owned()).ok_or("must be at most 30 lower-case letters, digits and hyphens")
}

/// What all groups share.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Settings {
    /// Name of this service in its instances' tags. Do not change it while instances exist.
    #[arg(long, default_value = "wheelhouse")]
    pub service: String,
    /// Default subnets. Every tenant may use them.
    #[arg(long, value_delimiter = ',', value_name = "ID,…")]
    pub subnets: Vec<String>,
    /// Default AMI: Debian 12 or compatible, with cloud-init.
    #[arg(long, value_name = "ID", default_value = "")]
    pub image: String,
    /// Security groups for all instances. They must allow UDP port 8472 (VXLAN) between the instances.
    #[arg(long, value_delimiter = ',', value_name = "ID,…")]
    pub security_groups: Vec<String>,
    /// URL from which instances download `wheelhouse-node`, instead of from their cluster. Append `#sha256=DIGEST` to verify it.
    #[arg(long, value_name = "URL", default_value = "", hide_default_value = true)]
    pub node_binary_url: String,
}

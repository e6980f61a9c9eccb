//! `wheelhouse cluster issuer` and `wheelhouse cluster allow`: whom a cluster's pods can prove themselves to, and who may connect to it.

use wheelhouse_base::text::trim;
use wheelhouse_kinds::fleet::cluster::addresses::address_range;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{Cluster, ClusterPatch};

use crate::args::Output;
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Args)]
pub struct Issuer {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Publish the keys, stop publishing them, or replace the signing key.
    #[arg(value_enum)]
    action: Option<Action>,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Action {
    Enable,
    Disable,
    Rotate,
}

#[derive(Debug, clap::Args)]
pub struct Allow {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// IP addresses and CIDRs. They replace the whole list.
    #[arg(value_name = "CIDR", value_delimiter = ',', value_parser = address)]
    addresses: Vec<String>,
    /// Remove the list, so that every address may connect.
    #[arg(long, conflicts_with = "addresses")]
    all: bool,
    /// Set the list even if it shuts out a connected node.
    #[arg(long, requires = "addresses")]
    force: bool,
}

/// Standard output has only the URL, for scripts.
pub async fn issuer(api: &Api, output: Output, Issuer { name, action }: Issuer) -> Result<(), CliError> {
    let switch = |on| ClusterPatch { public_issuer: Some(on), ..ClusterPatch::default() };
    let cluster = match action {
        None => api.cluster(&name).await?,
        Some(Action::Enable) => api.patch_cluster(&name, &switch(true)).await?,
        Some(Action::Disable) => api.patch_cluster(&name, &switch(false)).await?,
        Some(Action::Rotate) => api.rotate_issuer(&name).await?,
    };
    output::result(output, &cluster, &cluster.issuer);
    match action {
        Some(Action::Enable | Action::Disable) => output::hint("New tokens have this issuer, and those of running pods within 50 minutes."),
        Some(Action::Rotate) => output::hint(&format!("The rotation continues by itself; `wheelhouse cluster issuer {name}` shows its state.")),
        None if !cluster.public_issuer => {
            output::hint(&format!("Its keys are not public; `wheelhouse cluster issuer {name} enable` publishes them."))
        }
        None => {}
    }
    if !cluster.issuer_rotation.is_empty() {
        output::hint(&format!("Rotation: {}", cluster.issuer_rotation));
    }
    Ok(())
}

pub async fn allow(api: &Api, output: Output, Allow { name, addresses, all, force }: Allow) -> Result<(), CliError> {
    let cluster = if addresses.is_empty() && !all {
        api.cluster(&name).await?
    } else {
        let patch = ClusterPatch { allowed_addresses: Some(addresses), force: force.then_some(true), ..ClusterPatch::default() };
        api.patch_cluster(&name, &patch).await?
    };
    let allowed = if cluster.allowed_addresses.is_empty() { "every address".to_owned() } else { cluster.allowed_addresses.join(", ") };
    output::result(output, &cluster, &format!("Cluster {name} accepts connections from {allowed}."));
    Ok(())
}

/// The lines of `cluster get`.
pub fn summary(cluster: &Cluster) -> String {
    let issuer = cluster.public_issuer.then(|| format!("Public issuer: {}\n", cluster.issuer));
    let addresses = (!cluster.allowed_addresses.is_empty()).then(|| format!("Allowed addresses: {}\n", cluster.allowed_addresses.join(", ")));
    output::printable_lines(&issuer.into_iter().chain(addresses).collect::<String>())
}

fn address(text: &str) -> Result<String, String> {
    address_range(trim(text)).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::args::Args;

    #[test]
    fn only_all_removes_the_list() {
        let is_valid = |words: &[&str]| Args::try_parse_from(["wheelhouse", "cluster", "allow", "shop"].iter().chain(words)).is_ok();
        assert!(is_valid(&[]) && is_valid(&["--all"]) && is_valid(&["192.0.2.0/24,2001:db8::/32", "192.0.2.7", "--force"]));
        assert!(!is_valid(&[""]), "an empty shell variable");
        assert!(!is_valid(&["--all", "192.0.2.7"]) && !is_valid(&["--force"]) && !is_valid(&["office"]));
    }
}

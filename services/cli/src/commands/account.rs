//! `wheelhouse account …` and `wheelhouse whoami`

use std::time::Duration;

use serde_json::json;
use wheelhouse_tenant_client::{Api, Config, Reply, resolve};
use wheelhouse_tenant_types::{SettingsPatch, Tenant};

use super::cluster::confirm;
use super::expiry::{self, Ttl};
use super::login::account::account_of;
use super::{account_kubeconfig, member};
use crate::api;
use crate::args::{Connection, Output};
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show the account and its quota.
    #[command(visible_alias = "get")]
    Show,
    /// Create a kubeconfig for managing the account's Cluster and NodeGroup objects with kubectl.
    Kubeconfig(account_kubeconfig::Options),
    /// Show or change the account's settings.
    Settings {
        /// Longest life of new keys, logins and certificates. 0 removes the limit.
        #[arg(long, value_name = "DAYS")]
        max_credential_days: Option<u32>,
        /// Time to live of new clusters that ask for none. They are then deleted with all their volumes. `none` removes the default.
        #[arg(long, value_name = "DURATION", value_parser = Ttl::parse)]
        default_cluster_ttl: Option<Ttl>,
    },
    /// Show what the account used in a month, in hours by cluster.
    Usage(super::monthly_usage::Options),
    /// Search or follow the account's audit log: the calls to the API and the console.
    #[command(after_help = wheelhouse_tenant_types::parse::MOMENT_HELP)]
    Audit(Box<super::audit::OfAccount>),
    /// Delete the account with all its clusters and node groups.
    Delete {
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

const COLUMNS: [output::Column<Reply<Tenant>>; 6] = [
    ("NAME", |account| account.name.clone()),
    ("ID", |account| account.id.clone()),
    ("EMAIL", |account| account.email.clone()),
    ("CLUSTER QUOTA", |account| account.quota.clusters.to_string()),
    ("NODE QUOTA", |account| account.quota.nodes.to_string()),
    ("SUSPENDED", |account| account.suspended.to_string()),
];

pub async fn run(connection: &Connection, output: Output, command: Command) -> Result<(), CliError> {
    // Resolved once, so that a profile switch during the confirmation cannot select another account's key.
    let profile = resolve(&connection.into())?;
    let api = api::with_key(&profile)?;
    let account = api.account().await?;
    match command {
        Command::Show if account_of(&profile.api_key).is_some() => show_with_identity(&api, output, account).await?,
        Command::Show => output::one(output, &account, &COLUMNS),
        Command::Settings { max_credential_days, default_cluster_ttl } => {
            let default_cluster_ttl_seconds = default_cluster_ttl.map(|ttl| ttl.0.unwrap_or_default().as_secs());
            let patch = SettingsPatch { max_credential_days, default_cluster_ttl_seconds };
            let is_empty = patch == SettingsPatch::default();
            let settings = if is_empty { api.settings().await? } else { api.patch_settings(&patch).await? };
            let limit = settings.max_credential_days.map_or_else(|| "no limit".to_owned(), |days| days.to_string());
            let ttl = settings.default_cluster_ttl_seconds.map(|seconds| expiry::text(Duration::from_secs(seconds)));
            let ttl = ttl.map(|ttl| format!("\nDefault time to live of new clusters: {ttl}. They are then deleted with all their volumes."));
            let ttl = ttl.or(default_cluster_ttl.map(|_| "\nDefault time to live of new clusters: none".to_owned())).unwrap_or_default();
            output::result(output, &settings, &format!("Longest life of new credentials, in days: {limit}{ttl}"));
        }
        Command::Audit(args) => super::audit::of_account(&api, output, *args).await?,
        Command::Kubeconfig(options) => account_kubeconfig::run(&api, &profile, &account.id, output, options).await?,
        Command::Usage(options) => super::monthly_usage::of_account(&api, output, options).await?,
        Command::Delete { yes } => {
            let name = &account.name;
            if !yes {
                confirm(name, &format!("This deletes account {name} ({}) with all its clusters and node groups.", account.id))?;
            }
            api.delete_account().await?;
            output::result(output, &json!({"name": name, "state": "Deleting"}), &format!("Account {name} is being deleted."));
            forget(&profile.api_key)?;
        }
    }
    Ok(())
}

/// For a login or a key with a role.
async fn show_with_identity(api: &Api, output: Output, mut account: Reply<Tenant>) -> Result<(), CliError> {
    let identity = api.whoami().await?;
    if let Some((fields, more)) = account.json.as_object_mut().zip(identity.json.as_object()) {
        fields.extend(more.clone());
    }
    output::one(output, &account, &COLUMNS);
    if output.is_table() {
        let expires = identity.expires_at.as_deref().unwrap_or("never");
        let lines = format!("\nUser:    {}\nRoles:   {}\nExpires: {expires}", identity.user, member::describe(&identity.grants));
        output::result(output, &identity, &lines);
    }
    Ok(())
}

/// Removes a key that is of no use any more from the profiles that contain it.
pub fn forget(key: &str) -> Result<(), CliError> {
    if Config::load()?.profiles.values().any(|profile| profile.api_key == key) {
        let (mut config, _lock) = Config::load_locked()?;
        config.profiles.values_mut().filter(|profile| profile.api_key == key).for_each(|profile| profile.api_key.clear());
        config.save()?;
    }
    Ok(())
}

//! `wheelhouse account …` and `wheelhouse whoami`

use serde_json::json;
use wheelhouse_tenant_client::types::Tenant;
use wheelhouse_tenant_client::{Config, resolve};

use super::account_kubeconfig;
use super::cluster::confirm;
use crate::api::{self, Reply};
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
        Command::Show => output::one(output, &account, &COLUMNS),
        Command::Kubeconfig(options) => account_kubeconfig::run(&api, &profile, &account.id, output, options).await?,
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

/// Removes the key of a deleted account from the profiles that contain it.
fn forget(key: &str) -> Result<(), CliError> {
    if Config::load()?.profiles.values().any(|profile| profile.api_key == key) {
        let (mut config, _lock) = Config::load_locked()?;
        config.profiles.values_mut().filter(|profile| profile.api_key == key).for_each(|profile| profile.api_key.clear());
        config.save()?;
    }
    Ok(())
}

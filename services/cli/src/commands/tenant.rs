//! `wheelhouse tenant …`: account recovery for operators, directly on the system control plane.

use serde_json::{Value, json};
use wheelhouse_client::ListOptions;
use wheelhouse_kinds::fleet::{GROUP, VERSION, tenant_namespace};
use wheelhouse_tenant_api::api_keys;
use wheelhouse_tenant_api::auth::NewKey;
use wheelhouse_tenant_api::draw::Draw;

use super::host::refused;
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, age, text};
use crate::system::System;

#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// List tenants.
    #[command(visible_alias = "ls")]
    List,
    /// Show what all tenants used in a month, deleted ones too; or one tenant's clusters.
    Usage {
        /// ID of a tenant.
        id: Option<String>,
        #[command(flatten)]
        options: super::monthly_usage::Options,
    },
    /// Create an API key for a tenant that has lost its keys; the key is printed once.
    IssueKey {
        /// ID of the tenant, from `tenant list`. Names are not unique.
        id: String,
        /// Description to show in the tenant's list of keys.
        #[arg(long, default_value = "issued by an operator")]
        description: String,
    },
}

const COLUMNS: [output::Column; 4] = [
    ("ID", |tenant| text(&tenant["metadata"], "name")),
    ("NAME", |tenant| text(&tenant["spec"], "displayName")),
    ("EMAIL", |tenant| text(&tenant["spec"], "email")),
    ("AGE", |tenant| age(&tenant["metadata"], "creationTimestamp")),
];

pub async fn run(system: &System, output: Output, command: Command) -> Result<(), CliError> {
    let client = system.connect()?;
    let tenants = client.api(GROUP, VERSION, "tenants", "");
    match command {
        Command::List => {
            let list: Value = tenants.list(&ListOptions::default()).await.map_err(refused)?;
            output::list_shortened(
                output,
                list["items"].as_array().map(Vec::as_slice).unwrap_or_default(),
                &COLUMNS,
                "NAME",
                "There are no tenants.",
            );
        }
        Command::Usage { id, options } => super::monthly_usage::of_tenants(&client, output, id, options).await?,
        Command::IssueKey { id, description } => {
            if tenants.find::<Value>(&id).await.map_err(refused)?.is_none() {
                return Err(CliError::Refused { code: 404, detail: format!("no tenant has the ID {id:?}; see `wheelhouse tenant list`") });
            }
            let key = NewKey::for_tenant(&id, &mut Draw::fresh());
            let keys = client.api(GROUP, VERSION, "apikeys", &tenant_namespace(&id));
            keys.create::<Value>(&api_keys::object(&id, &key, &description)).await.map_err(refused)?;
            output::credential(output, &json!({"id": key.id, "tenant": id, "key": key.text}), &key.text);
        }
    }
    Ok(())
}

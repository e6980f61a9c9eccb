//! `wheelhouse tenant …`: quotas, node providers, suspension and account recovery for operators, directly on the system control plane.

use clap::builder::NonEmptyStringValueParser;
use serde_json::{Value, json};
use wheelhouse_client::{Api, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::tenant::Quota;
use wheelhouse_kinds::fleet::{GROUP, VERSION, tenant_namespace};
use wheelhouse_tenant_api::auth::NewKey;
use wheelhouse_tenant_api::draw::Draw;
use wheelhouse_tenant_api::{api_keys, grants};
use wheelhouse_tenant_types::provider_grants::ALL;

use super::host::refused;
use super::provider_grants::{self, Grant};
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, since, text};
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
    /// Show or change how many clusters and nodes a tenant may have. A lower quota deletes nothing.
    Quota {
        #[command(flatten)]
        tenant: Id,
        /// Most clusters.
        #[arg(long, value_name = "N")]
        clusters: Option<u32>,
        /// Most nodes: the sum of the maximum sizes of its node groups. The limits of its clusters also grow up to this many nodes.
        #[arg(long, value_name = "N")]
        nodes: Option<u32>,
    },
    /// List which tenants may use which node providers.
    Providers,
    /// Let a tenant use a node provider. With `local`, the tenant can read and change all of the service's files.
    Allow(Grant),
    /// Undo `allow`. The tenant keeps its machines, and gets no new ones.
    Disallow(Grant),
    /// Stop all clusters and node groups of a tenant, and refuse its API calls. Its data is kept.
    Suspend(Id),
    /// Undo `suspend`. Clusters that the tenant suspended itself stay suspended.
    Resume(Id),
    /// Create an API key for a tenant that has lost its keys; the key is printed once.
    IssueKey {
        /// ID of the tenant, from `tenant list`. Names are not unique.
        id: String,
        /// Description to show in the tenant's list of keys.
        #[arg(long, default_value = "issued by an operator")]
        description: String,
    },
}

#[derive(Debug, clap::Args)]
pub struct Id {
    /// ID of the tenant, from `tenant list`. Names are not unique.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    id: String,
}

const COLUMNS: [output::Column; 7] = [
    ("ID", |tenant| text(&tenant["metadata"], "name")),
    ("NAME", |tenant| text(&tenant["spec"], "displayName")),
    ("EMAIL", |tenant| text(&tenant["spec"], "email")),
    ("AGE", |tenant| since(tenant["metadata"]["creationTimestamp"].as_str())),
    ("CLUSTERS", |tenant| format!("{}/{}", tenant["status"]["clusters"].as_i64().unwrap_or(0), quota(tenant).clusters)),
    ("NODE QUOTA", |tenant| quota(tenant).nodes.to_string()),
    ("STATE", |tenant| state(tenant).to_owned()),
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
        Command::Quota { tenant: Id { id }, clusters, nodes } => {
            let changes: serde_json::Map<String, Value> =
                [("clusters", clusters), ("nodes", nodes)].into_iter().filter_map(|(name, most)| Some((name.to_owned(), json!(most?)))).collect();
            let tenant = if changes.is_empty() { get(&tenants, &id).await? } else { change(&tenants, &id, json!({"quota": changes})).await? };
            let Quota { clusters, nodes } = quota(&tenant);
            let [clusters, nodes] =
                [(clusters, "cluster"), (nodes, "node")].map(|(count, noun)| format!("{count} {noun}{}", if count == 1 { "" } else { "s" }));
            output::result(output, &tenant, &format!("Tenant {id} may have {clusters} and {nodes}."));
        }
        Command::Providers => provider_grants::list(&client, output).await?,
        Command::Allow(grant) => {
            if grant.id != ALL {
                get(&tenants, &grant.id).await?;
            }
            provider_grants::allow(&client, output, grant).await?;
        }
        Command::Disallow(grant) => {
            // The entries of a deleted tenant can still be removed.
            if grant.id != ALL && !grants::read(&client).await.map_err(refused)?.accounts.contains_key(&grant.id) {
                get(&tenants, &grant.id).await?;
            }
            provider_grants::disallow(&client, output, grant).await?;
        }
        Command::Suspend(Id { id }) => {
            let tenant = change(&tenants, &id, json!({"suspended": true})).await?;
            output::result(output, &tenant, &format!("Tenant {id} is suspended; its clusters are stopping."));
        }
        Command::Resume(Id { id }) => {
            let tenant = change(&tenants, &id, json!({"suspended": null})).await?;
            output::result(output, &tenant, &format!("Tenant {id} is active."));
        }
        Command::IssueKey { id, description } => {
            get(&tenants, &id).await?;
            let key = NewKey::for_tenant(&id, &mut Draw::fresh());
            let keys = client.api(GROUP, VERSION, "apikeys", &tenant_namespace(&id));
            keys.create::<Value>(&api_keys::object(&id, &key, &description)).await.map_err(refused)?;
            output::credential(output, &json!({"id": key.id, "tenant": id, "key": key.text}), &key.text);
        }
    }
    Ok(())
}

async fn get(tenants: &Api<'_>, id: &str) -> Result<Value, CliError> {
    tenants.get(id).await.map_err(|error| failed(id, error))
}

async fn change(tenants: &Api<'_>, id: &str, spec: Value) -> Result<Value, CliError> {
    tenants.patch(id, "", PatchKind::Merge, "", &json!({"spec": spec})).await.map_err(|error| failed(id, error))
}

fn failed(id: &str, error: ClientError) -> CliError {
    if error.is_not_found() {
        return CliError::Refused { code: 404, detail: format!("no tenant has the ID {id:?}; see `wheelhouse tenant list`") };
    }
    refused(error)
}

fn quota(tenant: &Value) -> Quota {
    serde_json::from_value(tenant["spec"]["quota"].clone()).unwrap_or_default()
}

fn state(tenant: &Value) -> &'static str {
    if tenant["metadata"]["deletionTimestamp"].is_string() {
        "Deleting"
    } else if tenant["spec"]["suspended"] == true {
        "Suspended"
    } else {
        "Active"
    }
}

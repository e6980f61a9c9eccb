//! `wheelhouse tenant providers`, `allow` and `disallow`: which tenants may use which node providers.

use clap::builder::NonEmptyStringValueParser;
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::{Value, json};
use wheelhouse_client::Client;
use wheelhouse_kinds::fleet::SYSTEM_NAMESPACE;
use wheelhouse_kinds::fleet::node_group::ProviderKind;
use wheelhouse_tenant_api::grants;
use wheelhouse_tenant_types::offer::{LEASE_PREFIX, REGISTRATION};
use wheelhouse_tenant_types::provider_grants::ALL;

use super::host::refused;
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, text};

#[derive(Debug, clap::Args)]
pub struct Grant {
    /// ID of the tenant, from `tenant list`, or `all`.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub id: String,
    /// `local`, `ec2`, `ec2.NAME`, `driver.NAME` or `all`.
    #[arg(value_parser = provider)]
    provider: String,
}

const COLUMNS: [output::Column; 2] = [("ID", |grant| text(grant, "id")), ("PROVIDER", |grant| text(grant, "provider"))];

fn provider(name: &str) -> Result<String, &'static str> {
    (name == ALL || ProviderKind::of(name).is_some()).then(|| name.to_owned()).ok_or("must be local, ec2, ec2.NAME, driver.NAME or all")
}

pub async fn list(system: &Client, output: Output) -> Result<(), CliError> {
    let accounts = grants::read(system).await.map_err(refused)?.accounts;
    let rows: Vec<Value> = accounts.iter().flat_map(|(id, all)| all.iter().map(move |provider| json!({"id": id, "provider": provider}))).collect();
    output::list(output, &rows, &COLUMNS, "No tenant may use a node provider. `wheelhouse tenant allow ID PROVIDER` changes that.");
    Ok(())
}

pub async fn allow(system: &Client, output: Output, Grant { id, provider }: Grant) -> Result<(), CliError> {
    refuse_own_list(system, &provider).await?;
    grants::change(system, |grants| grants.allow(&id, &provider)).await.map_err(refused)?;
    output::result(output, &json!({"id": id, "provider": provider}), &format!("Allowed {}.", describe(&id, &provider)));
    Ok(())
}

pub async fn disallow(system: &Client, output: Output, Grant { id, provider }: Grant) -> Result<(), CliError> {
    refuse_own_list(system, &provider).await?;
    let left = grants::change(system, |grants| grants.disallow(&id, &provider)).await.map_err(refused)?;
    // After `disallow ID all`, each provider that all tenants have is still allowed.
    let shared = left.accounts.get(ALL).and_then(|providers| providers.first()).filter(|_| provider == ALL);
    if let Some((wider_id, wider_provider)) = left.entry_for(&id, shared.unwrap_or(&provider)) {
        let wider = describe(wider_id, wider_provider);
        return Err(CliError::Failed(format!("you still allow {wider}; end that with `wheelhouse tenant disallow {wider_id} {wider_provider}`")));
    }
    let message = format!("Disallowed {}. Existing machines keep running.", describe(&id, &provider));
    output::result(output, &json!({"id": id, "provider": provider}), &message);
    Ok(())
}

/// A grant has no effect on a controller with `--tenants`.
async fn refuse_own_list(system: &Client, provider: &str) -> Result<(), CliError> {
    let leases = system.api("coordination.k8s.io", "v1", "leases", SYSTEM_NAMESPACE);
    let lease: Option<Lease> = leases.find(&format!("{LEASE_PREFIX}{provider}")).await.map_err(refused)?;
    if lease.and_then(|lease| REGISTRATION.get(&lease.metadata)).is_some_and(|registration| !registration.tenants.is_empty()) {
        return Err(CliError::Failed(format!("the controller of {provider} serves only its --tenants; change or remove that flag")));
    }
    Ok(())
}

/// Such as `tenant soiovcm5pw to use all providers`.
fn describe(id: &str, provider: &str) -> String {
    let name = |noun: &str, name: &str| if name == ALL { format!("all {noun}s") } else { format!("{noun} {name}") };
    format!("{} to use {}", name("tenant", id), name("provider", provider))
}

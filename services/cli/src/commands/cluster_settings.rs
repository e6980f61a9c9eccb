//! `wheelhouse cluster settings`

use serde_json::Value;
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tenant_client::{Api, Reply};
use wheelhouse_tenant_types::SettingValues;

use crate::args::Output;
use crate::error::CliError;
use crate::output;

const COLUMNS: [output::Column<(String, Value)>; 3] = [
    ("NAME", |(name, _)| name.clone()),
    ("VALUE", |(_, value)| Setting::text(value)),
    ("DESCRIPTION", |(name, _)| Setting::public(name).map_or("", |setting| setting.description).to_owned()),
];

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Settings to change. A switch is `true` or `false`, and commas separate the entries of a list.
    #[arg(value_name = "NAME=VALUE", value_parser = change)]
    changes: Vec<(String, Value)>,
    /// Return a setting to its default. Repeat the flag for several.
    #[arg(long, value_name = "NAME", value_parser = reset)]
    reset: Vec<(String, Value)>,
}

pub async fn run(api: &Api, output: Output, options: Options) -> Result<(), CliError> {
    let expiry = options.changes.iter().find(|(name, value)| name == "expiresAt" && value != "none").map(|(_, at)| Setting::text(at));
    let consent = expiry.map(|at| super::expiry::consent(&options.name, &at));
    let converts = options.changes.iter().any(|(name, value)| name == "ipv6CIDRs" && !Setting::text(value).is_empty());
    let settings = exchange(api, options).await?;
    consent.inspect(|consent| output::hint(consent));
    if converts {
        output::hint("Nodes that join from now on get IPv6. Replace the others with `wheelhouse node-group roll`, or let them leave and join again.");
    }
    if output.is_table() {
        output::list_shortened(output, &Vec::from_iter(settings.value.values), &COLUMNS, "DESCRIPTION", "");
    } else {
        output::result(output, &settings, "");
    }
    Ok(())
}

/// Makes the changes, if there are any, and returns all settings.
async fn exchange(api: &Api, Options { name, changes, reset }: Options) -> Result<Reply<SettingValues>, CliError> {
    let changes = combined(changes, reset)?;
    Ok(if changes.values.is_empty() { api.cluster_settings(&name).await? } else { api.patch_cluster_settings(&name, &changes).await? })
}

/// Refuses two values for one setting, since the last would win unnoticed.
pub fn combined(changes: Vec<(String, Value)>, reset: Vec<(String, Value)>) -> Result<SettingValues, CliError> {
    for (name, value) in &changes {
        if reset.iter().any(|(other, _)| other == name) {
            return Err(CliError::Usage(format!("cannot both set and reset {name}")));
        }
        if changes.iter().any(|(other, other_value)| other == name && other_value != value) {
            return Err(CliError::Usage(format!("{name} is given twice, with different values")));
        }
    }
    Ok(reset.into_iter().chain(changes).collect())
}

pub fn change(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text.split_once('=').ok_or("must have the form NAME=VALUE")?;
    let setting = named(name)?;
    Ok((setting.name.to_owned(), setting.parse(value).map_err(|rule| format!("{} {rule}", setting.name))?))
}

fn reset(name: &str) -> Result<(String, Value), String> {
    named(name).map(|setting| (setting.name.to_owned(), Value::Null))
}

fn named(name: &str) -> Result<&'static Setting, String> {
    let found = Setting::all_public().find(|setting| setting.name.eq_ignore_ascii_case(name.trim()));
    found.map_or_else(|| Setting::public(name).map_err(|rule| format!("{name} {rule}")), Ok)
}

#[cfg(test)]
mod tests;

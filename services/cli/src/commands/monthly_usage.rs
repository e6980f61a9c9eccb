//! `wheelhouse account usage` and `wheelhouse tenant usage`: hours by month, as a table, JSON or CSV.

use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_client::{Client, ListOptions};
use wheelhouse_kinds::fleet::meter::{MONTH_LABEL, MeterSpec, PLURAL};
use wheelhouse_kinds::fleet::{GROUP, Meter, SYSTEM_NAMESPACE, Tenant, VERSION};
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{MeteredCluster, MonthQuery, MonthlyUsage};

use super::host::refused;
use super::{account, tenant};
use crate::args::{Command, Output};
use crate::error::CliError;
use crate::output;

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Calendar month in UTC: the present one, or one of the 13 before it.
    #[arg(long, value_name = "YYYY-MM")]
    month: Option<String>,
    #[arg(skip)]
    csv: bool,
}

const COLUMNS: [output::Column<MeteredCluster>; 8] = [
    ("NAME", |row| row.name.clone()),
    ("ID", |row| row.id.clone()),
    ("RUNNING", |row| format!("{:.2}", row.hours.running_replicas)),
    ("SUSPENDED", |row| format!("{:.2}", row.hours.suspended_replicas)),
    ("NODES", |row| format!("{:.2}", row.hours.all_nodes())),
    ("STORED", |row| format!("{:.2}", row.hours.stored_gib)),
    ("ARCHIVED", |row| format!("{:.2}", row.hours.archived_gib)),
    ("AUDIT", |row| format!("{:.2}", row.hours.audit_gib)),
];

const WIDE: [output::Column<MeteredCluster>; 1] =
    [("INSTANCE TYPES", |row| row.hours.nodes.iter().map(|(name, hours)| format!("{name}={hours:.2}")).collect::<Vec<_>>().join(","))];

/// Passes `-o csv` to a command that has that format, and refuses it for the others.
pub fn choose_csv(command: &mut Command) -> Result<(), CliError> {
    match command {
        Command::Account { command: account::Command::Usage(options) } | Command::Tenant { command: tenant::Command::Usage { options, .. }, .. } => {
            options.csv = true;
            Ok(())
        }
        _ => Err(CliError::Usage("only `account usage` and `tenant usage` print CSV; use -o json".to_owned())),
    }
}

pub async fn of_account(api: &Api, output: Output, options: Options) -> Result<(), CliError> {
    let usage = api.monthly_usage(&MonthQuery { month: options.month }).await?;
    match output {
        Output::Json | Output::Yaml => output::result(output, &usage, ""),
        _ => print_one(output, options.csv, &usage),
    }
    Ok(())
}

/// Reads the system cluster's meters, which include those of deleted tenants.
pub async fn of_tenants(client: &Client, output: Output, id: Option<String>, options: Options) -> Result<(), CliError> {
    let now = SystemClock.now();
    let month = MonthQuery { month: options.month }.month(now).map_err(|message| CliError::Usage(format!("--month {message}")))?;
    let meters = client.api(GROUP, VERSION, PLURAL, SYSTEM_NAMESPACE);
    if let Some(id) = id {
        let spec = match meters.find::<Meter>(&Meter::object_name(&id, month)).await.map_err(refused)? {
            Some(meter) => meter.spec,
            None => {
                let missing = format!("no tenant has the ID {id:?}, and none had usage in {month}; see `wheelhouse tenant usage`");
                let tenant = client.api(GROUP, VERSION, "tenants", "").find::<Tenant>(&id).await.map_err(refused)?;
                let spec = tenant.ok_or(CliError::Refused { code: 404, detail: missing })?.spec;
                MeterSpec { tenant: id, display_name: spec.display_name, email: spec.email, month, ..MeterSpec::default() }
            }
        };
        print_one(output, options.csv, &MonthlyUsage::of(spec, now));
        return Ok(());
    }
    let of_month = ListOptions { label_selector: format!("{MONTH_LABEL}={month}"), ..ListOptions::default() };
    let meters: Vec<Meter> = meters.items(&of_month).await.map_err(refused)?;
    let accounts: Vec<MonthlyUsage> = meters.into_iter().map(|meter| MonthlyUsage::of(meter.spec, now)).collect();
    if options.csv {
        output::print_text(&MonthlyUsage::csv(&accounts));
    } else if matches!(output, Output::Json | Output::Yaml) {
        output::list(output, &accounts, &[], "");
    } else {
        let rows: Vec<_> = accounts.into_iter().map(|usage| MeteredCluster { id: usage.id, name: usage.name, hours: usage.total }).collect();
        print_rows(output, &rows, &month.to_string());
    }
    Ok(())
}

fn print_one(output: Output, csv: bool, usage: &MonthlyUsage) {
    if csv {
        output::print_text(&MonthlyUsage::csv(std::slice::from_ref(usage)));
    } else if matches!(output, Output::Json | Output::Yaml) {
        output::result(output, usage, "");
    } else {
        let mut rows = usage.clusters.clone();
        if rows.len() > 1 && output.is_table() {
            rows.push(MeteredCluster { id: String::new(), name: "(total)".to_owned(), hours: usage.total.clone() });
        }
        print_rows(output, &rows, &usage.month);
    }
}

fn print_rows(output: Output, rows: &[MeteredCluster], month: &str) {
    if !rows.is_empty() && output.is_table() {
        output::hint(&format!("Usage in {month}, in replica-hours, node-hours and GiB-hours:"));
    }
    output::list_shortened(output, rows, &output.columns(&COLUMNS, &WIDE), "NAME", &format!("There is no usage in {month}."));
}

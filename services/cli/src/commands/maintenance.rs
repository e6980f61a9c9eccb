//! `wheelhouse cluster maintenance`

use jiff::Timestamp;
use wheelhouse_kinds::fleet::cluster::settings::Setting;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{Maintenance, MaintenanceRun, MaintenanceTask};

use crate::args::Output;
use crate::error::CliError;
use crate::output;

const COLUMNS: [output::Column<MaintenanceTask>; 3] =
    [("TASK", |task| task.name.as_str().to_owned()), ("STATE", |task| task.state.as_str().to_owned()), ("MESSAGE", |task| task.message.clone())];

pub async fn show(api: &Api, output: Output, name: &str) -> Result<(), CliError> {
    let shown = api.maintenance(name).await?;
    output::result(output, &shown, &heading(name, &shown));
    let is_open = shown.last.as_ref().is_some_and(|run| run.closes_at.parse().is_ok_and(|closes: Timestamp| Timestamp::now() < closes));
    let next = ("Next window", &shown.next);
    let runs = if is_open { [("Open now", &shown.last), next] } else { [next, ("Last window", &shown.last)] };
    for (title, run) in runs.into_iter().filter(|_| output.is_table()).filter_map(|(title, run)| Some((title, run.as_ref()?))) {
        let MaintenanceRun { opens_at, starts_at, closes_at, .. } = run;
        output::print_text(&format!("\n{}\n", output::printable(&format!("{title}: {opens_at} to {closes_at}, with tasks from {starts_at} on"))));
        output::list(output, &run.tasks, &COLUMNS, "Nothing is turned on. Set autoUpgrade or machineMaxAge.");
    }
    Ok(())
}

fn heading(name: &str, shown: &Maintenance) -> String {
    let Some(window) = &shown.window else {
        let example = Setting::public("maintenanceWindow").map_or("", |setting| setting.example);
        return format!("Cluster {name} has no maintenance window. Set one with `wheelhouse cluster settings {name} maintenanceWindow={example:?}`.");
    };
    format!("Window: {window}{}", shown.paused_until.as_ref().map(|until| format!(", paused until {until}")).unwrap_or_default())
}

//! `wheelhouse level …`: shows and moves the [service's level](wheelhouse_kinds::fleet::level).

use std::time::Duration;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::json;
use wheelhouse_base::release::Release;
use wheelhouse_base::{Timestamp, rfc3339};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::level::{NAME, OlderProgram, ServiceLevel, older_programs};
use wheelhouse_kinds::fleet::{GROUP, Host, SYSTEM_NAMESPACE, VERSION};

use super::host::refused;
use crate::args::Output;
use crate::error::CliError;
use crate::system::System;
use crate::{output, retry};

/// Covers an election, and a new leader's creation of the level.
const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::Subcommand)]
pub enum Command {
    /// Show the level, and what it waits for.
    Show,
    /// Allow the new release's features now, and end a hold. A rollback may then lose what only the new release can store.
    Raise,
    /// Keep the level from rising by itself, a day after the upgrade.
    Hold,
    /// Let the level rise by itself again.
    Resume,
}

pub async fn run(system: &System, output: Output, command: Command) -> Result<(), CliError> {
    let client = system.connect()?;
    let is_temporary = |error: &CliError| error.may_pass() || matches!(error, CliError::Refused { code: 409, .. });
    let (level, older) = retry::within(TIMEOUT, PAUSE, || carry_out(&client, command), is_temporary).await?;
    let shown = json!({"level": level.level, "held": level.held, "risesAt": level.rises_at().map(rfc3339), "olderPrograms": older});
    output::result(output, &shown, &describe(level, &older));
    Ok(())
}

/// For `wheelhouse up`, whose programs all have one release. Its hosts may be yet to report that.
pub async fn raise_unless_held(client: &Client) -> Result<(), CliError> {
    let attempt = || async {
        let (level, _) = carry_out(client, Command::Show).await?;
        if level.held || level.level == Release::CURRENT { Ok(()) } else { carry_out(client, Command::Raise).await.map(drop) }
    };
    retry::within(TIMEOUT, PAUSE, attempt, |_| true).await
}

async fn carry_out(client: &Client, command: Command) -> Result<(ServiceLevel, Vec<OlderProgram>), CliError> {
    let maps = client.api("", "v1", "configmaps", SYSTEM_NAMESPACE);
    let stored: Option<ConfigMap> = maps.find(NAME).await.map_err(refused)?;
    let hosts: Vec<Host> = client.api(GROUP, VERSION, "hosts", "").items(&ListOptions::default()).await.map_err(refused)?;
    let (recorded, older) = (ServiceLevel::of(stored.as_ref()), older_programs(&hosts));
    // After a rollback of all hosts, no leader is left that would lower the record.
    let present = if older.is_empty() { recorded } else { recorded.settled(&older) };
    let next = match command {
        Command::Show => present,
        Command::Raise if older.is_empty() => ServiceLevel::NEWEST,
        Command::Raise => return Err(CliError::Failed(format!("cannot raise the level; upgrade or remove these programs:{}", lines(&older)))),
        Command::Hold | Command::Resume => ServiceLevel { held: command == Command::Hold, ..present },
    };
    if next != present {
        // An operator may hold the level before a leader of this release has created it.
        let created = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": NAME}, "data": next.data()});
        let written = match &stored {
            Some(stored) => maps.patch::<ConfigMap>(NAME, "", PatchKind::Merge, "", &next.patch(stored)).await,
            None => maps.create::<ConfigMap>(&created).await,
        };
        written.map_err(refused)?;
    }
    Ok((next, older))
}

fn describe(level: ServiceLevel, older: &[OlderProgram]) -> String {
    let newest = Release::CURRENT;
    let state = match level.rises_at() {
        _ if !older.is_empty() => format!("These programs keep it from rising to {newest}:{}", lines(older)),
        Some(time) => format!("It rises to {newest} at {}.", rfc3339(Timestamp::from_secs(time.as_secs()))),
        None if level.level < newest && !level.held => format!("It rises to {newest} in a day."),
        None => String::new(),
    };
    format!("The service is at level {}{}.\n{state}", level.level, if level.held { ", and is held there" } else { "" })
}

fn lines(older: &[OlderProgram]) -> String {
    older.iter().map(|program| format!("\n  {program}")).collect()
}

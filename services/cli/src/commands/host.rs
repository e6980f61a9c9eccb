//! `wheelhouse host …`: the operator's view, straight from the system control plane.

mod agents;
mod capacity;
mod leaders;
mod rebalance;

use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind};
use wheelhouse_kinds::fleet::annotations::EVACUATE;

use crate::args::{Host, Output};
use crate::error::CliError;
use crate::output::{self, Progress, since};
use crate::retry;
use crate::system::System;

/// Between two looks at a host that is evacuating.
const LOOK: Duration = Duration::from_millis(500);
/// How long a change of a Host is repeated while the system cluster is unavailable.
const MARK_PATIENCE: Duration = Duration::from_secs(5);

pub async fn run(system: &System, output: Output, command: Host) -> Result<(), CliError> {
    if let Host::Token { data_dir, hours } = command {
        return token(&data_dir, hours).await;
    }
    let client = system.connect()?;
    match command {
        Host::List => list(&client, output).await,
        Host::Cordon { name } => {
            mark(&client, &name, json!({"spec": {"unschedulable": true}})).await?;
            output::result(output, &json!({"name": name, "state": "Cordoned"}), &format!("Host {name} cordoned."));
            Ok(())
        }
        Host::Uncordon { name } => {
            mark(&client, &name, EVACUATE.set_in(json!({"spec": {"unschedulable": false}}), None)).await?;
            output::result(output, &json!({"name": name, "state": "Uncordoned"}), &format!("Host {name} uncordoned."));
            Ok(())
        }
        Host::Evacuate { name, wait } => {
            mark(&client, &name, EVACUATE.set_in(json!({"spec": {"unschedulable": true}}), &true)).await?;
            output::result(output, &json!({"name": name, "state": "Evacuating"}), &format!("Host {name} is being evacuated."));
            match wait.wait {
                Some(limit) => evacuated(&client, output, &name, limit).await,
                None => Ok(()),
            }
        }
        Host::Agents { approve } => agents::run(&client, output, approve).await,
        Host::Rebalance { dry_run } => rebalance::run(&client, output, dry_run).await,
        Host::Token { .. } => unreachable!("handled before a kubeconfig is read"),
    }
}

async fn list(client: &Client, output: Output) -> Result<(), CliError> {
    let list: Value = hosts(client).list(&ListOptions::default()).await.map_err(refused)?;
    let mut items: Vec<Value> = list["items"].as_array().cloned().unwrap_or_default();
    let clusters = capacity::add(&mut items);
    let columns: [output::Column; 7] = [
        ("NAME", |h| output::text(&h["metadata"], "name")),
        ("READY", |h| ready(h)),
        ("ZONE", |h| output::text(&h["spec"], "zone")),
        ("TAKES REPLICAS", |h| {
            let facts = serde_json::from_value(h.clone()).ok().and_then(|host| wheelhouse_fleet::facts::facts(&host));
            match facts.filter(|facts| !facts.takes_replicas) {
                _ if is_evacuating(h) => "evacuating".to_owned(),
                _ if h["spec"]["unschedulable"] == true => "cordoned".to_owned(),
                Some(facts) => format!("no: {}", facts.reason),
                None => "yes".to_owned(),
            }
        }),
        ("REPLICAS", |h| h["status"]["replicas"].as_i64().unwrap_or(0).to_string()),
        ("LEADERS", |h| h["status"]["leaders"].as_i64().unwrap_or(0).to_string()),
        ("AGE", |h| since(h["metadata"]["creationTimestamp"].as_str())),
    ];
    output::list(output, &items, &[&columns[..], &capacity::COLUMNS[..]].concat(), "There are no hosts.");
    if output.is_table() && !items.is_empty() {
        output::hint(&format!("There is room for about {clusters} more small clusters of three replicas."));
    }
    Ok(())
}

fn is_evacuating(host: &Value) -> bool {
    EVACUATE.get(host) == Some(true)
}

/// Waits until no replica is assigned to the host any more.
async fn evacuated(client: &Client, output: Output, name: &str, limit: Duration) -> Result<(), CliError> {
    let (started, mut progress) = (Instant::now(), Progress::default());
    let assigned = ListOptions { field_selector: format!("spec.host={name}"), ..ListOptions::default() };
    loop {
        let list = client.api("fleet.wheelhouse.dev", "v1", "controlplanereplicas", "wheelhouse-system").list::<Value>(&assigned).await;
        // The system's own replica may be among those that move, and the connection with it.
        let left = match list.map_err(refused) {
            Ok(list) => Some(list["items"].as_array().map_or(0, Vec::len)),
            Err(error) if error.may_pass() && started.elapsed() < limit => None,
            Err(error) => return Err(error),
        };
        if left == Some(0) {
            progress.finish(true);
            if output.is_table() {
                println!("Host {name} has no replicas left.");
            }
            return Ok(());
        }
        if started.elapsed() > limit {
            progress.end();
            let left = left.map_or_else(|| "some".to_owned(), |left| left.to_string());
            let what = format!("host {name} still has {left} replicas (each needs a spare host; see `wheelhouse host list`)");
            return Err(CliError::TimedOut { what, seconds: limit.as_secs() });
        }
        match left {
            Some(left) => progress.say(&format!("host {name}: {left} replicas left")),
            None => progress.say(&format!("host {name}: the system cluster is unavailable; retrying")),
        }
        tokio::time::sleep(LOOK).await;
    }
}

/// From the program beside this one, which reads the host's keys.
async fn token(data_dir: &Path, hours: u32) -> Result<(), CliError> {
    let own = std::env::current_exe().map_err(|error| CliError::Failed(format!("cannot find this program's path: {error}")))?;
    let program = own.with_file_name("wheelhouse-host");
    let ran =
        tokio::process::Command::new(&program).arg("token").arg("--data-dir").arg(data_dir).args(["--hours", &hours.to_string()]).output().await;
    let ran = ran.map_err(|error| CliError::file(&program, error))?;
    if !ran.status.success() {
        return Err(CliError::Failed(String::from_utf8_lossy(&ran.stderr).trim().to_owned()));
    }
    output::hint(String::from_utf8_lossy(&ran.stderr).trim_end());
    print!("{}", String::from_utf8_lossy(&ran.stdout));
    Ok(())
}

fn hosts(client: &Client) -> wheelhouse_client::Api<'_> {
    client.api("fleet.wheelhouse.dev", "v1", "hosts", "")
}

fn ready(host: &Value) -> String {
    let conditions = host["status"]["conditions"].as_array().map(Vec::as_slice).unwrap_or_default();
    let ready = conditions.iter().find(|c| c["type"] == "Ready");
    ready.map_or_else(|| "Unknown".to_owned(), |c| output::text(c, "status"))
}

/// The previous command may have resized the system cluster, and a replica that leaves cuts its connections.
async fn mark(client: &Client, name: &str, patch: Value) -> Result<(), CliError> {
    let send = || async { hosts(client).patch::<Value>(name, "", PatchKind::Merge, "", &patch).await.map_err(refused) };
    retry::within(MARK_PATIENCE, LOOK, send, CliError::may_pass).await.map(drop)
}

pub fn refused(error: ClientError) -> CliError {
    match error.code() {
        0 => CliError::Unreachable { address: "the system cluster".to_owned(), reason: error.to_string() },
        code => CliError::Refused { code, detail: error.to_string() },
    }
}

//! `wheelhouse cluster upgrade` and `wheelhouse cluster rollback`
//!
//! One request runs the check and places the order. The command then waits for the cluster's next changes, without polling.

mod rehearsal;
mod rewrite;

use std::time::{Duration, Instant};

use wheelhouse_tenant_api::draw::Draw;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{Cluster, Finding, Severity, UpgradePhase, UpgradeRequest, UpgradeResult, VersionState, parse};

use super::cluster::confirm;
use crate::args::{Output, duration};
use crate::error::CliError;
use crate::output::{self, Progress, printable_lines};

/// For how long a request is repeated if its response was lost, or the service was busy.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_DELAY: Duration = Duration::from_millis(500);
const KEY_LENGTH: usize = 24;

#[derive(Debug, clap::Args)]
#[command(disable_version_flag = true)]
pub struct Upgrade {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// The version to reach, such as 1.37. Defaults to the next one. With it, repeating the command upgrades no further.
    #[arg(long, alias = "version", value_name = "VERSION")]
    to: Option<String>,
    /// Run the check and change nothing. Fails if a finding blocks the upgrade.
    #[arg(long)]
    dry_run: bool,
    /// Upgrade despite requests that the new version would refuse, and despite old kubelets.
    #[arg(long)]
    force: bool,
    /// Upgrade a temporary clone instead, and report what the new version refuses and changes. Needs backups, and quota for one more cluster.
    #[arg(long, conflicts_with = "dry_run")]
    rehearse: bool,
    /// Keep the upgraded clone for your own tests.
    #[arg(long, requires = "rehearse")]
    keep: bool,
    /// Upgrade the nodes' agents to the service's build instead, in place and in waves. The timeout of --wait applies to each wave.
    #[arg(long, conflicts_with_all = ["to", "dry_run", "force", "rehearse", "keep"])]
    agents: bool,
    /// How long a new agent must work before its node keeps it: 1s to 10m. Defaults to 1m.
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "agents", conflicts_with_all = ["to", "dry_run", "force", "rehearse"])]
    trial: Option<Duration>,
    #[command(flatten)]
    timeout: Timeout,
}

#[derive(Debug, clap::Args)]
#[command(disable_version_flag = true)]
pub struct Rollback {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// The version to return to, such as 1.35. With it, repeating the command succeeds and changes nothing.
    #[arg(long, alias = "version", value_name = "VERSION")]
    to: Option<String>,
    /// Run the check and change nothing. Fails if a finding blocks the rollback.
    #[arg(long)]
    dry_run: bool,
    /// Roll back despite objects and kubelets that need the newer version. Deletes the objects of kinds that the older version lacks.
    #[arg(long)]
    force: bool,
    /// Do not ask for confirmation before objects are deleted.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    timeout: Timeout,
}

#[derive(Debug, clap::Args)]
struct Timeout {
    /// How long to wait for the result.
    #[arg(long, value_name = "DURATION", num_args = 0..=1, require_equals = true, value_parser = duration)]
    #[arg(default_value = "5m", default_missing_value = "5m")]
    wait: Duration,
}

#[derive(Clone, Copy)]
enum Direction {
    Up,
    Back,
}

pub async fn upgrade(api: &Api, output: Output, args: Upgrade) -> Result<(), CliError> {
    let Upgrade { name, to, dry_run, force, rehearse, keep, agents, trial, timeout } = args;
    if agents {
        return super::agents::upgrade(api, output, &name, trial, timeout.wait).await;
    }
    let request = UpgradeRequest { to: to.as_deref().map(parse::version), force, dry_run: dry_run || rehearse };
    let result = send(api, &name, Direction::Up, &request).await?;
    if request.dry_run {
        let offered = api.versions().await?;
        offered
            .items
            .iter()
            .filter(|item| item.version == result.to && item.state == VersionState::Preview)
            .for_each(|item| warn_of_preview(&item.version));
    }
    if rehearse && result.from != result.to {
        return rehearsal::run(api, output, result.value, keep, timeout.wait).await;
    }
    finish(api, output, Direction::Up, result, timeout.wait).await
}

pub async fn rollback(api: &Api, output: Output, args: Rollback) -> Result<(), CliError> {
    let Rollback { name, to, dry_run, force, yes, timeout } = args;
    let mut request = UpgradeRequest { to: to.as_deref().map(parse::version), force, dry_run };
    if force && !yes && !dry_run {
        let check = send(api, &name, Direction::Back, &UpgradeRequest { dry_run: true, ..request.clone() }).await?;
        if check.deletes_objects && !check.blocked {
            check.findings.iter().for_each(|finding| eprintln!("{}", output::printable(&format!("{}: {}", finding.object, finding.message))));
            confirm(&name, &format!("This deletes the objects of cluster {name} whose kinds {} does not have.", check.to))?;
        }
        // The confirmation holds for this step only.
        request.to = Some(check.value.to);
    }
    let result = send(api, &name, Direction::Back, &request).await?;
    finish(api, output, Direction::Back, result, timeout.wait).await
}

/// Sends the request, and repeats it under one idempotency key so that it is carried out once.
async fn send(api: &Api, name: &str, direction: Direction, request: &UpgradeRequest) -> Result<Reply<UpgradeResult>, ApiError> {
    let api = api.once(&Draw::fresh().id(KEY_LENGTH))?;
    let mut first_failure = None;
    loop {
        let result = match direction {
            Direction::Up => api.upgrade(name, request).await,
            Direction::Back => api.rollback(name, request).await,
        };
        match result {
            // A wrong address fails at once.
            Err(error @ ApiError::Unreachable { sent: false, .. }) if first_failure.is_none() => return Err(error),
            Err(error) if error.may_pass() && first_failure.get_or_insert_with(Instant::now).elapsed() < RETRY_TIMEOUT => {
                tokio::time::sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
}

/// Waits for the order, if there is one, and prints the outcome.
async fn finish(api: &Api, output: Output, direction: Direction, mut result: Reply<UpgradeResult>, limit: Duration) -> Result<(), CliError> {
    if output.is_table() {
        print_findings(&result.findings);
    }
    if result.is_ordered() {
        let Reply { value, json } = follow(api, &result.cluster, limit).await?;
        result.value.cluster = value;
        result.json["cluster"] = json;
    }
    let message = describe(direction, &result);
    if result.blocked && output.is_table() {
        return Err(CliError::Failed(message));
    }
    result.json["name"] = result.cluster.name.clone().into();
    output::result(output, &result, &message);
    if result.blocked {
        return Err(CliError::Failed(message));
    }
    warn_of_state(&result.cluster);
    Ok(())
}

async fn follow(api: &Api, accepted: &Cluster, limit: Duration) -> Result<Reply<Cluster>, ApiError> {
    let mut progress = Progress::default();
    let tell = |cluster: &Reply<Cluster>| last_order(cluster).into_iter().for_each(|line| progress.say(&format!("cluster {}: {line}", cluster.name)));
    let followed = api.follow_upgrade(accepted, limit, tell).await;
    progress.finish(followed.is_ok());
    followed
}

fn describe(direction: Direction, result: &UpgradeResult) -> String {
    let UpgradeResult { from, to, cluster: Cluster { name, rollback_until, .. }, .. } = result;
    let done = match direction {
        Direction::Up => "upgraded",
        Direction::Back => "rolled back",
    };
    if from == to {
        format!("Cluster {name} already runs {to}.")
    } else if result.blocked {
        let is_final = result.findings.iter().any(|finding| finding.severity == Severity::AlwaysBlocks);
        let advice = if is_final { "resolve the findings that block it" } else { "resolve the findings that block it, or pass --force" };
        format!("cluster {name} cannot be {done} to {to}; {advice}")
    } else if result.dry_run {
        let how = if result.findings.iter().any(|finding| finding.severity == Severity::Blocks) { ", with --force" } else { "" };
        format!("Cluster {name} can be {done} from {from} to {to}{how}. Nothing was changed.")
    } else {
        let undo = rollback_until.as_ref().map(|until| format!("\nTo undo, until {until}: wheelhouse cluster rollback {name}"));
        format!("Cluster {name} was {done} from {from} to {to}.{}", undo.unwrap_or_default())
    }
}

fn print_findings(findings: &[Finding]) {
    let columns: [output::Column<Finding>; 4] = [
        ("SEVERITY", |finding| finding.severity.to_string()),
        ("REASON", |finding| finding.reason.clone()),
        ("OBJECT", |finding| finding.object.clone()),
        ("MESSAGE", |finding| finding.message.clone()),
    ];
    if !findings.is_empty() {
        output::list(Output::Table, findings, &columns, "");
        output::print_text("\n");
    }
}

/// The last order, unless it has succeeded.
fn last_order(cluster: &Cluster) -> Option<String> {
    let order = cluster.upgrade.as_ref().filter(|order| order.phase != UpgradePhase::Succeeded)?;
    let state = if order.phase == UpgradePhase::Failed { "failed" } else { "is running" };
    let separator = if order.message.is_empty() { "" } else { ": " };
    Some(format!("the {} to {} {state}{separator}{}", order.noun(), order.to, order.message))
}

/// The lines that `cluster get` prints about the last order and the way back.
pub fn summary(cluster: &Cluster) -> String {
    let order = last_order(cluster).map(|line| format!("Version: {line}\n"));
    let rollback = cluster.rollback_until.as_ref().map(|until| format!("Rollback: possible until {until}\n"));
    printable_lines(&(order.unwrap_or_default() + &rollback.unwrap_or_default()))
}

/// Says so if the cluster's version is not simply supported.
pub fn warn_of_state(cluster: &Cluster) {
    let Cluster { name, version, version_state, .. } = cluster;
    match version_state {
        VersionState::Supported => {}
        VersionState::Preview => warn_of_preview(version),
        state => output::hint(&format!("warning: {version} is {state}; see `wheelhouse cluster upgrade {name} --dry-run`")),
    }
}

fn warn_of_preview(version: &str) {
    output::hint(&format!("warning: {version} is a preview, and has not passed its conformance suite"));
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use serde_json::json;

    use super::*;
    use crate::args::Args;

    #[test]
    fn keep_needs_a_rehearsal_and_a_rehearsal_is_not_a_dry_run() {
        let parses = |words: &str| Args::try_parse_from(format!("w cluster {words}").split(' ')).is_ok();
        let valid =
            ["upgrade a --to 1.37 --force", "upgrade a --rehearse --keep", "rollback a --force -y --wait=1m", "create b --from a --version 1.37"];
        assert_eq!(valid.map(parses), [true; 4]);
        // Elsewhere this flag prints the program's version, and succeeds.
        assert_eq!(["upgrade a --version 1.36", "rollback a --version 1.35"].map(parses), [true; 2]);
        assert_eq!(["upgrade a --keep", "upgrade a --rehearse --dry-run", "rollback a --rehearse"].map(parses), [false; 3]);
    }

    #[test]
    fn force_is_advised_only_where_it_helps() {
        let advises = |severity| {
            let findings = vec![Finding { severity, ..Finding::default() }];
            let result =
                UpgradeResult { from: "v1.36".into(), to: "v1.37".into(), dry_run: true, blocked: true, findings, ..UpgradeResult::default() };
            describe(Direction::Up, &result).contains("--force")
        };
        assert_eq!([Severity::Blocks, Severity::AlwaysBlocks].map(advises), [true, false]);
    }

    #[test]
    fn get_shows_a_failed_order_and_the_way_back() {
        let shown = |phase: &str| {
            let upgrade = json!({"id": "a", "from": "v1.37", "to": "v1.36", "phase": phase, "message": "a\u{1b}b"});
            summary(&serde_json::from_value(json!({"upgrade": upgrade, "rollbackUntil": "2026-12-08T00:00:00Z"})).unwrap())
        };
        assert_eq!(shown("Failed"), "Version: the rollback to v1.36 failed: a b\nRollback: possible until 2026-12-08T00:00:00Z\n");
        assert_eq!(shown("Succeeded").lines().count(), 1);
        assert_eq!(summary(&Cluster::default()), "");
    }
}

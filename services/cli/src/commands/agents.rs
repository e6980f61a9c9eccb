//! `wheelhouse cluster agents` and `wheelhouse cluster upgrade --agents`

use std::time::{Duration, Instant};

use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{AgentState, AgentUpgradeRequest, Agents, NodeAgent, UpgradePhase};

use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, Progress};
use crate::retry;

const COLUMNS: [output::Column<NodeAgent>; 5] = [
    ("NAME", |node| node.name.clone()),
    ("STATE", |node| node.state.to_string()),
    ("AGENT", |node| node.version.clone()),
    ("SHA256", |node| node.sha256.chars().take(12).collect()),
    ("MESSAGE", |node| node.message.clone()),
];

const ORDER_TIMEOUT: Duration = Duration::from_secs(30);
/// Each poll lists all nodes, so the pause grows by a second for this many.
const NODES_PER_SECOND: u64 = 100;

pub async fn show(api: &Api, output: Output, cluster: &str) -> Result<(), CliError> {
    let agents = api.agents(cluster).await?;
    if output.is_table() || output == Output::Name {
        output::list(output, &agents.nodes, &COLUMNS, "There are no nodes.");
    } else {
        output::result(output, &agents, "");
    }
    if let Some(failure) = failure(&agents) {
        output::warn(&output::printable(&failure));
    } else if agents.is_upgrading() {
        output::hint("An upgrade is running.");
    }
    Ok(())
}

pub async fn upgrade(api: &Api, output: Output, cluster: &str, trial: Option<Duration>, limit: Duration) -> Result<(), CliError> {
    let seconds = trial.map(|trial| u32::try_from(trial.as_secs()).unwrap_or(u32::MAX));
    let request = AgentUpgradeRequest { trial_seconds: seconds };
    // Busy hosts may still be hashing a new build. Repeating the order is safe.
    retry::within(ORDER_TIMEOUT, Duration::from_secs(1), || api.upgrade_agents(cluster, &request), |error: &ApiError| error.code() == 503).await?;
    let mut progress = Progress::default();
    let followed = follow(api, cluster, limit.saturating_add(trial.unwrap_or_default()), &mut progress).await;
    progress.finish(followed.is_ok());
    let mut agents = followed?;
    for node in agents.nodes.iter().filter(|node| node.state != AgentState::Current && !node.message.is_empty()) {
        output::warn(&output::printable(&format!("node {}: {}", node.name, node.message)));
    }
    agents.json["name"] = cluster.into();
    output::result(output, &agents, &format!("{}.", agents.summary()));
    Ok(())
}

/// Waits for success. `limit` is the longest time without another upgraded node.
async fn follow(api: &Api, cluster: &str, limit: Duration, progress: &mut Progress) -> Result<Reply<Agents>, CliError> {
    let mut summary = String::new();
    let mut changed = Instant::now();
    let mut pause = 1;
    loop {
        match api.agents(cluster).await {
            Ok(agents) if !agents.is_upgrading() => return failure(&agents).map_or(Ok(agents), |failure| Err(CliError::Failed(failure))),
            Ok(agents) if agents.summary() != summary => {
                summary = agents.summary();
                changed = Instant::now();
                pause = 1 + agents.nodes.len() as u64 / NODES_PER_SECOND;
                progress.say(&format!("cluster {cluster}: {summary}"));
            }
            // 409: the cluster is not ready, as during an election.
            Err(error) if changed.elapsed() >= limit || !(error.may_pass() || error.code() == 409) => return Err(error.into()),
            _ => {}
        }
        if changed.elapsed() >= limit {
            return Err(CliError::TimedOut { what: "no further agent was upgraded".to_owned(), seconds: limit.as_secs() });
        }
        tokio::time::sleep(Duration::from_secs(pause)).await;
    }
}

fn failure(agents: &Agents) -> Option<String> {
    let failed = agents.upgrade.as_ref().filter(|upgrade| upgrade.phase == UpgradePhase::Failed)?;
    Some(format!("the upgrade of the agents has stopped: {}", failed.message))
}

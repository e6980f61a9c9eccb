//! The second half of `wheelhouse host rebalance`: spreads the leaders of tenants' clusters.

use std::time::{Duration, Instant};

use serde_json::Value;
use wheelhouse_base::HostName;
use wheelhouse_client::{Client, ClientError, ListOptions, PatchKind};
use wheelhouse_fleet::facts::facts;
use wheelhouse_fleet::rebalance::{Move, plan_leaders};
use wheelhouse_kinds::fleet::{Cluster, ControlPlaneReplica, GROUP, Host, SYSTEM_NAMESPACE, VERSION, annotations};

use super::rebalance::group;
use super::refused;
use crate::error::CliError;
use crate::output;

/// A transfer takes milliseconds, unless a host is down or overloaded.
const TIMEOUT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(100);

/// Returns how many transfers were planned. One that fails only causes a warning.
pub async fn spread(client: &Client, hosts: &[Host], dry_run: bool) -> Result<usize, CliError> {
    let mut clusters: Vec<Cluster> = client.api(GROUP, VERSION, "clusters", "").items(&ListOptions::default()).await.map_err(refused)?;
    clusters.retain(|cluster| cluster.is_ready() && !cluster.is_system());
    let groups: Vec<_> = clusters.iter().map(group).collect();
    let moves = plan_leaders(&hosts.iter().filter_map(facts).collect::<Vec<_>>(), &groups);
    let mut failed: Vec<&HostName> = Vec::new();
    for step in &moves {
        if failed.contains(&&step.from) {
            continue;
        }
        let (cluster, verb) = (&clusters[step.group], if dry_run { "Would transfer" } else { "Transferring" });
        output::hint(&format!("{verb} the leadership of {} from {} to {}", cluster.cluster_id(), step.from, step.to));
        if dry_run {
            continue;
        }
        let cause = match transfer(client, cluster, step).await {
            Ok(true) => continue,
            Ok(false) => "it did not follow the order in time".to_owned(),
            Err(error) => error.to_string(),
        };
        output::hint(&format!("warning: {} keeps its leaders: {cause}", step.from));
        failed.push(&step.from);
    }
    Ok(moves.len())
}

/// Returns whether the leadership has left its host.
async fn transfer(client: &Client, cluster: &Cluster, step: &Move) -> Result<bool, ClientError> {
    let id_on = |host: &HostName| cluster.spec.members.iter().find(|member| member.host == *host).map(|member| member.replica_id);
    let Some((from, to)) = id_on(&step.from).zip(id_on(&step.to)) else { return Ok(true) };
    let replicas = client.api(GROUP, VERSION, "controlplanereplicas", SYSTEM_NAMESPACE);
    let clusters = client.api(GROUP, VERSION, "clusters", cluster.namespace());
    let name = ControlPlaneReplica::object_name(&cluster.cluster_id(), from);
    let leader: Value = replicas.get(&name).await?;
    let order = leader["status"]["term"].as_u64().map(|term| (term, to));
    replicas.patch::<Value>(&name, "", PatchKind::Merge, "", &annotations::TRANSFER_LEADERSHIP.patch(order.as_ref())).await?;
    let (started, mut has_left) = (Instant::now(), false);
    while !has_left && started.elapsed() < TIMEOUT {
        tokio::time::sleep(POLL).await;
        let now: Cluster = clusters.get(cluster.name()).await?;
        has_left = now.is_ready() && now.status.is_some_and(|status| !status.leader.is_empty() && status.leader != step.from.as_str());
    }
    replicas.patch::<Value>(&name, "", PatchKind::Merge, "", &annotations::TRANSFER_LEADERSHIP.patch(None)).await?;
    Ok(has_left)
}

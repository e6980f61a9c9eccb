//! `wheelhouse host rebalance`: moves replicas from full hosts to empty ones, one at a time.
//!
//! A move is one write of a Cluster's members, which the service then carries out by itself. So the command can be interrupted at any time.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use wheelhouse_base::{HostName, ReplicaId};
use wheelhouse_client::{Client, ListOptions, PatchKind};
use wheelhouse_fleet::facts::facts;
use wheelhouse_fleet::rebalance::{Group, Move, is_whole, plan};
use wheelhouse_kinds::fleet::cluster::Member;
use wheelhouse_kinds::fleet::{Cluster, GROUP, Host, VERSION};

use super::{LOOK, hosts, refused};
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, text};

/// Enough to copy a cluster at its default quota over a slow link.
const MOVE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

const COLUMNS: [output::Column; 4] =
    [("NAME", |row| text(row, "name")), ("ID", |row| text(row, "id")), ("FROM", |row| text(row, "from")), ("TO", |row| text(row, "to"))];

pub async fn run(client: &Client, output: Output, dry_run: bool) -> Result<(), CliError> {
    let known: Vec<Host> = hosts(client).items(&ListOptions::default()).await.map_err(refused)?;
    let mut clusters: Vec<Cluster> = client.api(GROUP, VERSION, "clusters", "").items(&ListOptions::default()).await.map_err(refused)?;
    clusters.retain(|cluster| !cluster.spec.suspended && !cluster.is_deleting());
    let moves = plan(&known.iter().filter_map(facts).collect::<Vec<_>>(), clusters.iter().map(group).collect());

    let mut rows = Vec::new();
    for step in &moves {
        let cluster = &clusters[step.group];
        if !dry_run {
            output::hint(&format!(
                "Moving a replica of {} from {} to {} ({} of {})",
                cluster.cluster_id(),
                step.from,
                step.to,
                rows.len() + 1,
                moves.len()
            ));
            carry_out(client, cluster, step).await?;
        }
        rows.push(json!({"name": cluster.name(), "id": cluster.cluster_id(), "from": step.from, "to": step.to}));
    }
    let transfers = super::leaders::spread(client, &known, dry_run).await?;
    let if_empty = if transfers == 0 { "The hosts are as balanced as zones and healthy clusters allow." } else { "No replica needs to move." };
    output::list(output, &rows, &COLUMNS, if_empty);
    Ok(())
}

pub(super) fn group(cluster: &Cluster) -> Group {
    Group {
        hosts: cluster.spec.members.iter().map(|member| member.host.clone()).collect(),
        leader: cluster.status.as_ref().and_then(|status| status.leader.parse().ok()),
        is_movable: !cluster.is_system() && is_whole(cluster) && !wheelhouse_fleet::cluster::hold::is_held(cluster),
    }
}

async fn carry_out(client: &Client, planned: &Cluster, step: &Move) -> Result<(), CliError> {
    let (api, id) = (client.api(GROUP, VERSION, "clusters", planned.namespace()), planned.cluster_id());
    let started = Instant::now();
    while started.elapsed() < MOVE_TIMEOUT {
        let attempt = async {
            let Some(cluster) = api.find::<Cluster>(planned.name()).await.map_err(refused)? else { return Ok(true) };
            let is_on = |host: &HostName| cluster.spec.members.iter().any(|member| member.host == *host);
            if cluster.uid() != planned.uid() || cluster.spec.suspended || cluster.is_deleting() {
                return Ok(true);
            }
            if !is_whole(&cluster) || !is_on(&step.from) || is_on(&step.to) {
                return Ok(is_whole(&cluster));
            }
            api.patch::<Value>(planned.name(), "", PatchKind::Merge, "", &order(&cluster, step)).await.map_err(refused)?;
            Ok::<_, CliError>(false)
        };
        match attempt.await {
            Ok(true) => return Ok(()),
            Err(error) if !error.may_pass() && !matches!(error, CliError::Refused { code: 409, .. }) => return Err(error),
            _ => tokio::time::sleep(LOOK).await,
        }
    }
    Err(CliError::TimedOut { what: format!("cluster {id} has not moved to {}; see its conditions", step.to), seconds: MOVE_TIMEOUT.as_secs() })
}

fn order(cluster: &Cluster, step: &Move) -> Value {
    let id = cluster.spec.last_replica_id + 1;
    let staying = cluster.spec.members.iter().filter(|member| member.host != step.from).cloned();
    let members: Vec<Member> = staying.chain([Member { replica_id: ReplicaId(id), host: step.to.clone() }]).collect();
    json!({"metadata": {"resourceVersion": cluster.metadata.resource_version}, "spec": {"members": members, "lastReplicaID": id}})
}

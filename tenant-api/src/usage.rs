//! A cluster's usage over the last day.
//!
//! Replicas of a hibernated cluster keep their newest request counts in memory, so all replicas are queried and their counts added up.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, State};
use futures::future::join_all;
use jiff::Timestamp;
use serde::Deserialize;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::{Usage, UsageSample};

use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_reader::{ClusterReader, require_ready, unreachable};
use crate::clusters;
use crate::problem::Problem;
use crate::state::App;

pub const DAY_MINUTES: i64 = 24 * 60;
/// A replica that takes longer is left out.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(3);

/// One minute. The API server sends it as an array, so the order of the fields matters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Deserialize)]
pub struct Sample {
    pub requests: u32,
    pub nodes: Option<NodeTotals>,
}

/// Totals over the nodes that answered, in millicores and MiB. Also sent as an array.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
pub struct NodeTotals {
    pub cpu: u32,
    pub cpu_allocatable: u32,
    pub memory: u32,
    pub memory_allocatable: u32,
}

/// Keyed by minutes since the Unix epoch. A minute without requests and nodes is absent.
pub type History = BTreeMap<i64, Sample>;

#[derive(Deserialize)]
struct Report {
    stored: History,
    pending: History,
}

/// Reads the history without waking the cluster.
pub async fn history(app: &App, caller: &Caller, cluster: &Cluster) -> Result<History, Problem> {
    require_ready(cluster)?;
    let bundle = bundle(app, cluster).await?;
    let mut reads = Vec::new();
    for member in cluster.status.iter().flat_map(|status| &status.members).filter(|member| member.ready) {
        let reader = ClusterReader::as_service(app, caller, cluster, &bundle, Some(member.replica_id.0))?;
        reads.push(tokio::time::timeout(REPLICA_TIMEOUT, async move { reader.json::<Report>("/wheelhouse/usage", "application/json").await }));
    }
    let reports: Vec<Report> = join_all(reads).await.into_iter().flatten().flatten().collect();
    merge(&reports, app.now().as_second() / 60).ok_or_else(unreachable)
}

fn merge(reports: &[Report], now: i64) -> Option<History> {
    let newest = reports.iter().max_by_key(|report| report.stored.last_key_value().map(|(minute, sample)| (*minute, sample.requests)))?;
    let mut history = newest.stored.clone();
    for (minute, sample) in reports.iter().flat_map(|report| &report.pending) {
        let sum = history.entry(*minute).or_default();
        *sum = Sample { requests: sum.requests.saturating_add(sample.requests), nodes: sample.nodes.or(sum.nodes) };
    }
    history.retain(|minute, _| (now - DAY_MINUTES..=now).contains(minute));
    Some(history)
}

/// `GET /v1/clusters/{name}/usage`
pub async fn get(State(app): State<App>, caller: Caller, Path(name): Path<String>) -> Result<Json<Usage>, Problem> {
    let history = history(&app, &caller, &clusters::find(&caller, &name).await?).await?;
    let items = history.iter().map(|(minute, sample)| UsageSample {
        time: Timestamp::from_second(minute * 60).unwrap_or_default().to_string(),
        requests: sample.requests,
        cpu_millicores: sample.nodes.map(|nodes| nodes.cpu),
        cpu_allocatable_millicores: sample.nodes.map(|nodes| nodes.cpu_allocatable),
        memory_mib: sample.nodes.map(|nodes| nodes.memory),
        memory_allocatable_mib: sample.nodes.map(|nodes| nodes.memory_allocatable),
    });
    Ok(Json(Usage { items: items.collect() }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_samples_count_once_and_pending_ones_for_each_replica() {
        let body = r#"{"stored": {"1": [9, null], "2000": [10, [1, 2, 3, 4]]}, "pending": {"2000": [2, null]}}"#;
        let reports: [Report; 2] = [body, body].map(|body| serde_json::from_str(body).unwrap());
        let nodes = Some(NodeTotals { cpu: 1, cpu_allocatable: 2, memory: 3, memory_allocatable: 4 });
        assert_eq!(merge(&reports, 2000), Some(History::from([(2000, Sample { requests: 14, nodes })])));
        assert_eq!(merge(&[], 2000), None);
    }
}

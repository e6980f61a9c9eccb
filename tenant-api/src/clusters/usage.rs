//! A cluster's usage over the last day.
//!
//! Replicas of a hibernated cluster keep their newest request counts in memory, so all replicas are queried and their counts added up.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use futures::future::join_all;
use jiff::Timestamp;
use serde::Deserialize;
use tokio::time::timeout;
use wheelhouse_kinds::fleet::Cluster;
use wheelhouse_tenant_types::{Usage, UsageSample};

use crate::auth::Caller;
use crate::cluster_access::bundle;
use crate::cluster_access::reader::{ClusterReader, require_ready, unreachable};
use crate::clusters::OnCluster;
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
    /// From the second ring.
    #[serde(skip)]
    pub api: ApiFigures,
}

/// How the control plane did in one minute.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct ApiFigures {
    /// The 99th percentile. `None` without requests.
    pub latency_micros: Option<u32>,
    pub errors: u32,
    pub throttled: u32,
    pub levels: Option<Levels>,
}

/// Sent as an array.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
pub struct Levels {
    pub pending_pods: u32,
    pub stored_kib: u32,
}

/// One minute of the second ring, as an array. It has levels only if the cluster has changed.
#[derive(Clone, Copy, Default, Deserialize)]
struct ApiSample {
    by_latency: [u32; 11],
    errors: u32,
    throttled: u32,
    levels: Option<Levels>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ApiReport {
    /// The upper bound of each bucket.
    latency_micros: [u32; 11],
    stored: BTreeMap<i64, ApiSample>,
    pending: BTreeMap<i64, ApiSample>,
}

/// Totals over the nodes that answered, in millicores and MiB. Also sent as an array.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
pub struct NodeTotals {
    pub cpu: u32,
    pub cpu_allocatable: u32,
    pub memory: u32,
    pub memory_allocatable: u32,
}

/// Keyed by minutes since the Unix epoch. A minute about which nothing is known is absent.
pub type History = BTreeMap<i64, Sample>;

#[derive(Deserialize)]
struct Report {
    stored: History,
    pending: History,
    /// Absent while the ring is empty.
    #[serde(default)]
    api: ApiReport,
}

/// Reads the history without waking the cluster.
pub async fn history(app: &App, caller: &Caller, cluster: &Cluster) -> Result<History, Problem> {
    require_ready(cluster)?;
    let readers = ClusterReader::of_replicas(app, Some(caller), cluster, &bundle(app, cluster).await?)?;
    let reads: Vec<_> =
        readers.iter().map(|reader| timeout(REPLICA_TIMEOUT, reader.json::<Report>("/wheelhouse/usage", "application/json"))).collect();
    let reports: Vec<Report> = join_all(reads).await.into_iter().flatten().flatten().collect();
    merge(&reports, app.now().as_second() / 60).ok_or_else(unreachable)
}

fn merge(reports: &[Report], now: i64) -> Option<History> {
    let newest = reports.iter().max_by_key(|report| report.stored.last_key_value().map(|(minute, sample)| (*minute, sample.requests)))?;
    let mut history = newest.stored.clone();
    for (minute, sample) in reports.iter().flat_map(|report| &report.pending) {
        let sum = history.entry(*minute).or_default();
        *sum = Sample { requests: sum.requests.saturating_add(sample.requests), nodes: sample.nodes.or(sum.nodes), ..*sum };
    }
    add_api_figures(&mut history, reports, now);
    history.retain(|minute, _| (now - DAY_MINUTES..=now).contains(minute));
    Some(history)
}

fn add_api_figures(history: &mut History, reports: &[Report], now: i64) {
    let count = |sample: &ApiSample| sample.by_latency.iter().copied().map(u64::from).sum::<u64>();
    let apis = || reports.iter().map(|report| &report.api);
    let Some(newest) = apis().max_by_key(|api| api.stored.last_key_value().map(|(minute, sample)| (*minute, count(sample)))) else { return };
    let bounds = apis().map(|api| api.latency_micros).max().unwrap_or_default();
    let mut samples = newest.stored.clone();
    for (minute, sample) in apis().flat_map(|api| &api.pending) {
        let sum = samples.entry(*minute).or_default();
        *sum = ApiSample {
            by_latency: std::array::from_fn(|at| sum.by_latency[at].saturating_add(sample.by_latency[at])),
            errors: sum.errors.saturating_add(sample.errors),
            throttled: sum.throttled.saturating_add(sample.throttled),
            levels: sample.levels.or(sum.levels),
        };
    }
    let mut levels = samples.range(..now - DAY_MINUTES).rev().find_map(|(_, sample)| sample.levels);
    for minute in now - DAY_MINUTES..=now {
        let sample = samples.get(&minute).copied().unwrap_or_default();
        levels = sample.levels.or(levels);
        let figures = ApiFigures { latency_micros: p99(&sample.by_latency, &bounds), errors: sample.errors, throttled: sample.throttled, levels };
        if figures != ApiFigures::default() {
            history.entry(minute).or_default().api = figures;
        }
    }
}

/// Interpolates within the bucket, as Prometheus does.
fn p99(counts: &[u32], bounds: &[u32]) -> Option<u32> {
    let mut rank = counts.iter().copied().map(f64::from).sum::<f64>() * 0.99;
    let mut lower = 0.0;
    for (count, upper) in counts.iter().zip(bounds).map(|(count, upper)| (f64::from(*count), f64::from(*upper))) {
        if count > 0.0 && rank <= count {
            return Some((lower + (upper - lower) * rank / count).round() as u32);
        }
        rank -= count;
        lower = upper;
    }
    None
}

/// `GET /v1/clusters/{name}/usage`
pub async fn get(OnCluster(app, caller, cluster): OnCluster) -> Result<Json<Usage>, Problem> {
    let history = history(&app, &caller, &cluster).await?;
    let items = history.iter().filter(|(_, sample)| sample.requests > 0 || sample.nodes.is_some()).map(|(minute, sample)| UsageSample {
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
        assert_eq!(merge(&reports, 2000), Some(History::from([(2000, Sample { requests: 14, nodes, ..Sample::default() })])));
        assert_eq!(merge(&[], 2000), None);
    }

    #[test]
    fn latency_is_of_all_replicas_and_levels_hold_until_they_change() {
        let newer = r#"{"stored": {}, "pending": {}, "api": {"latencyMicros": [1000, 2000, 3, 4, 5, 6, 7, 8, 9, 10, 11],
            "stored": {"1": [[0,0,0,0,0,0,0,0,0,0,0], 0, 0, [4, 500]], "1999": [[50,0,0,0,0,0,0,0,0,0,0], 1, 0, [0, 600]]},
            "pending": {"1999": [[0,25,0,0,0,0,0,0,0,0,0], 0, 2, null]}}}"#;
        let reports: [Report; 3] = [newer, newer, r#"{"stored": {}, "pending": {}}"#].map(|body| serde_json::from_str(body).unwrap());
        let history = merge(&reports, 2000).unwrap();
        let levels = Some(Levels { pending_pods: 0, stored_kib: 600 });
        assert_eq!(history[&1999].api, ApiFigures { latency_micros: Some(1980), errors: 1, throttled: 4, levels });
        assert_eq!(history[&2000].api, ApiFigures { levels, ..ApiFigures::default() });
        assert_eq!(history[&1998].api.levels, Some(Levels { pending_pods: 4, stored_kib: 500 }));
    }
}

//! Feeds a cluster's usage history, without ever waking the cluster.
//!
//! A replica stores its samples only while the group is awake and something else has just written to it. Samples therefore cannot keep a group
//! awake, not even those of several replicas in turn. Nodes renew their leases, so a cluster with nodes is always sampled.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use serde_json::Value;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_apiserver::nodes::Kubelet;
use wheelhouse_base::{Clock, Revision, SystemClock};
use wheelhouse_maintenance::usage_history::{KEY_PREFIX, Levels, NodeTotals};
use wheelhouse_meta::Quantity;
use wheelhouse_mvcc::{KeyRange, KeyValue, Snapshot};
use wheelhouse_objects::stored;
use wheelhouse_runtime::Stop;
use wheelhouse_scheduler::SchedulerMetrics;
use wheelhouse_store::Store;

use crate::replica::Replica;

/// Shorter than the 30 s after which a group hibernates, so the requests around a write are stored with it. Divides a minute.
const TICK_MILLIS: u64 = 20_000;
/// Nodes that have not answered by then are asked first in the next minute.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(15);
/// Kubelets that are queried concurrently.
const CONCURRENCY: usize = 16;
/// In a larger cluster nodes take turns, and count with their last measurement in between.
const NODES_PER_MINUTE: usize = 500;
pub(crate) const NODES_PREFIX: &str = "/registry/core/nodes/";

/// Samples one replica of a tenant's cluster until it stops.
pub async fn run(replica: Arc<Replica>, mut stop: Stop) {
    if replica.id.cluster.is_system() {
        return;
    }
    stop.or(sample_forever(&replica)).await;
}

async fn sample_forever(replica: &Replica) {
    // Spreads the replicas of a host that has just started.
    let offset = Duration::from_millis(RandomState::new().hash_one(&replica.id.cluster) % TICK_MILLIS);
    let mut ticks = tokio::time::interval_at(tokio::time::Instant::now() + offset, Duration::from_millis(TICK_MILLIS));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let history = &replica.server.usage_history;
    let mut seen = replica.store.outline().revision();
    let mut measured_minute = 0;
    let mut readings = Readings::default();
    loop {
        ticks.tick().await;
        let minute = SystemClock.now().as_secs() / 60;
        let is_leader = replica.store.leadership().borrow().here;
        let mut nodes = None;
        if !is_leader || replica.server.nodes().tunnels().connected() == 0 {
            readings = Readings::default();
        } else if minute != measured_minute {
            nodes = measure_nodes(&replica.server, &mut readings, minute).await;
            measured_minute = minute;
        }
        history.record(minute, nodes);
        let Some(snapshot) = replica.store.snapshot_if_loaded() else { continue };
        if has_other_writes(&snapshot, seen) {
            if is_leader {
                history.record_levels(minute, levels(replica));
            }
            if !replica.store.is_parked() {
                history.flush(&replica.store).await;
            }
        }
        seen = snapshot.revision();
    }
}

fn levels(leader: &Replica) -> Levels {
    let pending_pods = SchedulerMetrics::new(leader.server.metrics_without_store()).pending_pods();
    [pending_pods, u32::try_from(leader.store.outline().memory().live >> 10).unwrap_or(u32::MAX)]
}

/// Whether anything but usage samples was written after revision `after`.
fn has_other_writes(snapshot: &Snapshot, after: Revision) -> bool {
    let Ok(batches) = snapshot.history_since(after) else { return snapshot.revision() > after };
    batches.flat_map(|batch| &batch.events).any(|event| !event.kv.key.starts_with(KEY_PREFIX.as_bytes()))
}

/// Each connected node's last measurement, by its key: the minute, and the totals unless it failed.
#[derive(Default)]
struct Readings(HashMap<Bytes, (i64, Option<NodeTotals>)>);

impl Readings {
    /// Forgets other nodes than `connected`, and returns those that have waited longest.
    fn due(&mut self, mut connected: Vec<Arc<KeyValue>>) -> Vec<Arc<KeyValue>> {
        self.0 = connected.iter().filter_map(|node| self.0.remove_entry(&node.key)).collect();
        // In a random order, because names follow node groups, and the first ones stand for all.
        let order = RandomState::new();
        connected.sort_by_cached_key(|node| (self.0.get(&node.key).map(|(minute, _)| *minute), order.hash_one(&node.key)));
        connected.truncate(NODES_PER_MINUTE);
        connected
    }

    /// Nodes that were not asked yet count as the average of the others. `None` if no node answered.
    fn totals(&self, connected: usize) -> Option<NodeTotals> {
        let answers = self.0.values().filter_map(|(_, totals)| Some((*totals)?.map(u64::from)));
        let sums = answers.reduce(|sum, node| std::array::from_fn(|i| sum[i] + node[i]))?;
        Some(sums.map(|sum| u32::try_from(sum.saturating_mul(connected as u64) / self.0.len() as u64).unwrap_or(u32::MAX)))
    }
}

async fn measure_nodes(server: &ApiServer, readings: &mut Readings, minute: i64) -> Option<NodeTotals> {
    let has_tunnel =
        |node: &&Arc<KeyValue>| std::str::from_utf8(&node.key[NODES_PREFIX.len()..]).is_ok_and(|name| server.nodes().tunnels().has(name));
    let connected: Vec<_> = server.store().snapshot().records(&KeyRange::prefix(NODES_PREFIX)).filter(has_tunnel).cloned().collect();
    let count = connected.len();
    let measure = |node: Arc<KeyValue>| async move { (node.key.clone(), (minute, measure_node(server, &node).await)) };
    let measured = futures::stream::iter(readings.due(connected)).map(measure).buffer_unordered(CONCURRENCY);
    readings.0.extend(measured.take_until(tokio::time::sleep(MEASURE_TIMEOUT)).collect::<Vec<_>>().await);
    readings.totals(count)
}

async fn measure_node(server: &ApiServer, record: &KeyValue) -> Option<NodeTotals> {
    let node: Value = stored::decode(&record.value, "v1", "Node", record.mod_revision).ok()?;
    let summary = server.nodes().summary(&Kubelet::of(&node)).await.ok()?;
    let allocatable = |name: &str| Quantity::from_json(&node["status"]["allocatable"][name]).ok();
    Some([
        u32::try_from(summary.node.cpu.usage_nano_cores? / 1_000_000).ok()?,
        u32::try_from(allocatable("cpu")?.milli_value()).ok()?,
        u32::try_from(summary.node.memory.working_set_bytes? >> 20).ok()?,
        u32::try_from(allocatable("memory")?.value() >> 20).ok()?,
    ])
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_maintenance::usage_history::UsageHistory;
    use wheelhouse_mvcc::{Command, Txn};
    use wheelhouse_store::MemoryStore;

    use super::*;

    #[tokio::test]
    async fn replicas_add_up_their_requests_and_keep_the_node_totals() {
        let store = MemoryStore::default();
        for nodes in [None, Some([250, 2000, 512, 4096]), None] {
            let replica = UsageHistory::default();
            replica.count_request("alice");
            replica.count_request("wheelhouse:tenant-api");
            replica.record(100, nodes);
            replica.flush(&store).await;
            replica.flush(&store).await;
        }
        let restarted = UsageHistory::default().report(&store.snapshot());
        assert_eq!(restarted, json!({"stored": {"100": [3, [250, 2000, 512, 4096]]}, "pending": {}}));
    }

    #[tokio::test]
    async fn the_second_ring_adds_up_and_is_written_only_with_the_first() {
        let store = MemoryStore::default();
        let (leader, follower) = (UsageHistory::default(), UsageHistory::default());
        leader.record_levels(100, [2, 300]);
        leader.flush(&store).await;
        assert_eq!(store.snapshot().len(), 0);
        for (replica, code) in [(&leader, 503), (&follower, 429)] {
            replica.count_request("alice");
            replica.count_response(code, Some(Duration::from_millis(2)));
            replica.record(100, None);
            replica.flush(&store).await;
        }
        let report = leader.report(&store.snapshot());
        assert_eq!(report["stored"], json!({"100": [2, null]}), "the first ring has the format that older builds read");
        assert_eq!(report["api"]["stored"], json!({"100": [[0, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0], 1, 1, [2, 300]]}));
        assert_eq!(report["api"]["pending"], json!({}));
    }

    #[tokio::test]
    async fn nodes_of_a_large_cluster_take_turns_and_the_totals_cover_all() {
        let store = MemoryStore::default();
        for node in 0..1200 {
            store.commit(Command::Txn { txn: Txn::default().put(format!("{NODES_PREFIX}{node}"), "{}"), fence: None }).await.unwrap();
        }
        let nodes: Vec<_> = store.snapshot().records(&KeyRange::prefix(NODES_PREFIX)).cloned().collect();
        let mut readings = Readings::default();
        for (minute, known) in [(1, 500), (2, 1000), (3, 1200)] {
            let due = readings.due(nodes.clone());
            readings.0.extend(due.iter().map(|node| (node.key.clone(), (minute, Some([1, 2, 3, 4])))));
            assert_eq!((due.len(), readings.0.len(), readings.totals(1200)), (500, known, Some([1200, 2400, 3600, 4800])));
        }
        readings.due(nodes[..2].to_vec());
        readings.0.insert(nodes[0].key.clone(), (4, None));
        assert_eq!(readings.totals(2), Some([1, 2, 3, 4]), "nodes that left or failed do not count");
    }

    #[tokio::test]
    async fn the_ring_holds_a_day_and_does_not_grow() {
        let store = MemoryStore::default();
        let history = UsageHistory::default();
        for minute in 30_000_000..=30_004_000 {
            history.record(minute, Some([u32::MAX; 4]));
            if minute % 100 == 0 {
                history.flush(&store).await;
            }
        }
        let snapshot = store.snapshot();
        let report = history.report(&snapshot);
        assert!((30_002_560..=30_004_000).all(|minute| report["stored"][minute.to_string()].is_array()));
        assert_eq!(snapshot.len(), 97);
        assert!(snapshot.records(&KeyRange::prefix(KEY_PREFIX)).all(|record| record.value.len() < 1024));
    }

    #[tokio::test]
    async fn samples_do_not_count_as_activity() {
        let store = MemoryStore::default();
        let before = store.snapshot().revision();
        let history = UsageHistory::default();
        history.record(1, None);
        history.flush(&store).await;
        assert_eq!(store.snapshot().revision(), before, "an empty sample is not written");
        history.record(2, Some([1; 4]));
        history.flush(&store).await;
        assert!(!has_other_writes(&store.snapshot(), before));
        store.commit(Command::Txn { txn: Txn::default().put("/registry/core/pods/a/b", "{}"), fence: None }).await.unwrap();
        assert!(has_other_writes(&store.snapshot(), before));
    }
}

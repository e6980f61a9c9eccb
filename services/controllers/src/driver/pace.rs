//! Decides how long a key rests after a reconcile. All changes during the rest are then handled at once.
//!
//! In a quiet cluster keys do not rest. In a busy one, a workload's status and its endpoints are written about once a second instead of once
//! for each pod. A key whose reconcile is slow rests in any cluster, which limits its share of the processor.

use std::time::Duration;

use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;
use wheelhouse_kinds::plan::Operation;

/// The controllers' writes per second that a quiet cluster stays below.
const QUIET_RATE: f64 = 50.0;
/// Writes beyond that rate before keys rest at all. After twice as many they rest in full.
const BURST: f64 = 500.0;
/// The rest after a small update in a busy cluster.
const BUSY_REST: Duration = Duration::from_secs(1);
/// The additional rest for each JSON value written. An endpoint has about ten.
const REST_PER_VALUE: Duration = Duration::from_micros(500);
const MAX_BUSY_REST: Duration = Duration::from_secs(5);
/// A reconcile that takes this long counts as slow. That needs thousands of objects.
const SLOW: Duration = Duration::from_millis(5);
/// A slow key rests this many times as long as it took.
const SLOW_FACTOR: u32 = 10;
const MAX_SLOW_REST: Duration = Duration::from_secs(1);

/// A leaky bucket of the writes of one cluster's controllers.
#[derive(Default)]
pub(crate) struct Pace(Mutex<Option<(f64, Instant)>>);

impl Pace {
    /// Counts a plan's operations, and returns the rest for a controller that coalesces.
    pub fn after_writing(&self, operations: &[Operation], now: Instant) -> Duration {
        if operations.is_empty() {
            return Duration::ZERO;
        }
        let mut bucket = self.0.lock();
        let level = bucket.map_or(0.0, |(level, at)| (level - now.duration_since(at).as_secs_f64() * QUIET_RATE).max(0.0));
        *bucket = Some(((level + operations.len() as f64).min(2.0 * BURST), now));
        drop(bucket);
        if level <= BURST {
            return Duration::ZERO;
        }
        let updated = operations.iter().map(|operation| if let Operation::Update { object, .. } = operation { values(object) } else { 0 });
        (BUSY_REST + REST_PER_VALUE * updated.sum::<u32>()).min(MAX_BUSY_REST).mul_f64(level / BURST - 1.0)
    }
}

/// The rest after a reconcile that took this long.
pub fn after_computing(took: Duration) -> Duration {
    if took < SLOW { Duration::ZERO } else { (took * SLOW_FACTOR).min(MAX_SLOW_REST) }
}

fn values(value: &Value) -> u32 {
    match value {
        Value::Array(items) => items.iter().map(values).sum(),
        Value::Object(fields) => fields.values().map(values).sum(),
        _ => 1,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wheelhouse_kinds::view::ResourceName;

    use super::*;

    fn update(values: usize) -> [Operation; 1] {
        [Operation::Update { resource: ResourceName::new("", "endpoints"), subresource: "", object: json!({"subsets": vec![0; values]}) }]
    }

    #[test]
    fn keys_rest_only_while_the_cluster_is_busy_and_longer_after_large_writes() {
        let (pace, mut now) = (Pace::default(), Instant::now());
        for _ in 0..2_000 {
            now += Duration::from_millis(25);
            assert_eq!(pace.after_writing(&update(0), now), Duration::ZERO);
        }
        let rests: Vec<Duration> = (0..2_000).map(|_| pace.after_writing(&update(0), now)).collect();
        assert!(rests.is_sorted());
        assert_eq!((rests[400], rests[1_999]), (Duration::ZERO, BUSY_REST));
        assert_eq!(pace.after_writing(&update(2_000), now), BUSY_REST * 2);
        assert_eq!(pace.after_writing(&update(20_000), now), MAX_BUSY_REST);
        assert_eq!(pace.after_writing(&[], now), Duration::ZERO);
        assert_eq!(pace.after_writing(&update(0), now + Duration::from_secs(10)), Duration::ZERO);
    }
}

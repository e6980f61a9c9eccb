//! Prefers the nodes on which a pod's waiting claims use the smallest share of the storage (KEP-4049).
//!
//! Existing volumes decide where a node has any for the pod; otherwise the capacity that drivers publish does. Every class has the same weight.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::PersistentVolume;
use wheelhouse_kinds::core::persistentvolume::matching::class_of;
use wheelhouse_meta::Quantity;
use wheelhouse_schema::Gate;

use super::{State, Storage, VolumeStep, requested, steps};
use crate::node::NodeFacts;
use crate::plugins::MAX_SCORE;
use crate::snapshot::{NodeId, Snapshot};

pub const WEIGHT: i64 = 1;

/// Bytes of one class. Wide enough that no sum of quantities overflows.
#[derive(Default)]
struct Share {
    requested: i128,
    capacity: i128,
}

pub fn score(state: &State, snapshot: &Snapshot, nodes: &[NodeId]) -> Option<Vec<i64>> {
    let applies = !state.waiting.is_empty() && snapshot.has(Gate::StorageCapacityScoring);
    applies.then(|| nodes.iter().map(|id| of_node(state, &snapshot.storage, snapshot.facts(*id))).collect())
}

fn of_node(state: &State, storage: &Storage, node: &NodeFacts) -> i64 {
    let steps = steps(state, storage, node).unwrap_or_default();
    let has_volumes = steps.iter().any(|step| matches!(step, VolumeStep::Reserve { .. }));
    let mut classes: BTreeMap<&str, Share> = BTreeMap::new();
    for step in &steps {
        let class = class_of(step.claim());
        let Some(size) = requested(step.claim()) else { continue };
        let capacity = match step {
            VolumeStep::Reserve { volume, .. } => capacity_of(volume),
            VolumeStep::SelectNode { .. } if has_volumes => None,
            VolumeStep::SelectNode { .. } => storage.class(class).and_then(|class| storage.free_bytes(class, &size, &node.labels)),
        };
        let Some(capacity) = capacity.map(i128::from) else { continue };
        let share = classes.entry(class).or_default();
        share.requested += i128::from(size.value());
        // Each volume adds its own capacity, while claims that are provisioned share one pool.
        share.capacity = if has_volumes { share.capacity + capacity } else { capacity };
    }
    let total: i64 = classes.values().map(Share::percent_left).sum();
    (total as f64 / classes.len().max(1) as f64).round() as i64
}

fn capacity_of(volume: &PersistentVolume) -> Option<i64> {
    Some(Quantity::parse(&volume.spec.as_ref()?.capacity.as_ref()?.get("storage")?.0).ok()?.value())
}

impl Share {
    fn percent_left(&self) -> i64 {
        let used = (self.requested * i128::from(MAX_SCORE)).checked_div(self.capacity).and_then(|used| i64::try_from(used).ok());
        MAX_SCORE - used.unwrap_or(MAX_SCORE).clamp(0, MAX_SCORE)
    }
}

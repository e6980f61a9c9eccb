//! Drops decoded objects that are not in use, with the clock algorithm.
//!
//! A decoded workload is many times the size of its JSON, and most are read only while they change. The hand advances with the changes of the
//! cluster, so an idle cluster needs no timer.

use super::{Key, PODS, ResourceName, View};

/// The resources whose objects are both large and numerous.
static SWEPT: [ResourceName; RESOURCES] = [
    PODS,
    ResourceName::new("apps", "replicasets"),
    ResourceName::new("apps", "deployments"),
    ResourceName::new("", "endpoints"),
    ResourceName::new("discovery.k8s.io", "endpointslices"),
];
const RESOURCES: usize = 5;
/// Changes between two steps of the hand.
const CHANGES_PER_STEP: usize = 1024;
/// Steps in one round. An object stays decoded for one to two rounds after its last use.
const STEPS_PER_ROUND: usize = 32;

#[derive(Default)]
pub struct Sweeper {
    changes: usize,
    /// The next key of each resource; `None` for its first.
    hands: [Option<Key>; RESOURCES],
}

impl Sweeper {
    /// Counts `changes` more changes of the view, and takes a step when one is due.
    pub fn advance(&mut self, view: &View, changes: usize) {
        self.changes += changes;
        if self.changes < CHANGES_PER_STEP {
            return;
        }
        self.changes = 0;
        for (resource, hand) in SWEPT.iter().zip(&mut self.hands) {
            let Some(table) = view.tables.get(resource) else { continue };
            let mut records = table.records.range(hand.take().unwrap_or_else(|| Key::cluster(""))..);
            records.by_ref().take(table.records.len().div_ceil(STEPS_PER_ROUND)).for_each(|(_, record)| record.release_if_unused());
            *hand = records.next().map(|(key, _)| key.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use k8s_openapi::api::core::v1::Pod;
    use serde_json::json;

    use super::*;
    use crate::reconciler::testing::World;

    #[test]
    fn only_unused_objects_are_released_and_they_decode_again() {
        let mut world = World::new();
        for name in 0..100 {
            world.put(json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "a", "name": name.to_string()}}));
        }
        let get = |name: &str| world.view().get::<Pod>("a", name).unwrap();
        let (used, unused) = (get("1"), get("99"));
        let mut sweeper = Sweeper::default();
        for _ in 0..2 * STEPS_PER_ROUND {
            sweeper.advance(world.view(), CHANGES_PER_STEP);
            assert!(Arc::ptr_eq(&used, &get("1")));
        }
        assert_eq!(Arc::strong_count(&unused), 1);
        assert_eq!(get("99"), unused);
    }
}

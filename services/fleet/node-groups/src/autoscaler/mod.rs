//! The built-in autoscaler: sets `spec.desired` of a cluster's node groups from the scheduler's own filters.
//!
//! ```text
//! an unschedulable pod, a changed group, a timer ─▶ snapshot ─▶ decide (pure) ─▶ spec.desired, machines to remove, events
//!                                                                 ├─ grow: pack the pending pods onto template nodes
//!                                                                 └─ shrink: move the pods of underused nodes to the others
//! ```
//!
//! The autoscaler only writes NodeGroups. The group's planner launches, drains and terminates the machines, as it does for any other change of size.
//!
//! It lists the cluster for each decision instead of caching it, because one process serves all tenants: its memory is bounded by the number of
//! concurrent decisions and not by the number of clusters. A restart only resets the scale-down delays.

mod driver;
mod grow;
mod pool;
mod shrink;
mod snapshot;
mod template;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use wheelhouse_base::Timestamp;
use wheelhouse_kinds::fleet::NodeGroup;
use wheelhouse_kinds::plan::{EventNote, EventType};
use wheelhouse_kinds::validation::text;
use wheelhouse_kinds::view::Key;

use crate::provider::Shape;
pub use driver::Autoscalers;
use pool::Pool;
use snapshot::Snapshot;

/// Everything that one decision is based on.
struct Inputs<'a> {
    /// All of the cluster's groups of this provider. Fixed groups count too, with their coming machines.
    groups: &'a [NodeGroup],
    /// By the name of the NodeGroup object, or the provider's error.
    shapes: &'a BTreeMap<String, Result<Shape, String>>,
    cluster: &'a Snapshot,
    now: Timestamp,
    /// Once this returns true, the decision covers only the pods and nodes that were examined so far.
    is_out_of_time: &'a dyn Fn() -> bool,
}

/// What the autoscaler remembers of one cluster.
#[derive(Debug, Default)]
struct Memory {
    /// Since when each node has been removable without interruption.
    unneeded_since: BTreeMap<String, Timestamp>,
    /// The uids of pending pods that already have a `NotTriggerScaleUp` event.
    explained: BTreeSet<String>,
}

#[derive(Debug, Default)]
struct Decision {
    resizes: Vec<Resize>,
    /// Events that depend on no resize.
    events: Vec<EventNote>,
    /// When the next scale-down delay ends.
    again_at: Option<Timestamp>,
}

/// One write to one NodeGroup.
#[derive(Debug)]
struct Resize {
    /// The name of the object.
    group: String,
    desired: i64,
    /// Ids of machines.
    remove: Vec<String>,
    /// Recorded after the write has succeeded.
    events: Vec<EventNote>,
}

fn decide(inputs: &Inputs<'_>, memory: &mut Memory) -> Decision {
    let pools: Vec<Pool<'_>> = inputs.groups.iter().filter(|group| !group.is_deleting()).map(|group| Pool::new(group, inputs)).collect();
    let mut simulation = inputs.cluster.simulation();
    let mut decision = Decision::default();
    if grow::plan(inputs, &pools, &mut simulation, memory, &mut decision) == grow::Demand::NewNodes {
        memory.unneeded_since.clear();
    } else {
        shrink::plan(inputs, &pools, &mut simulation, memory, &mut decision);
    }
    decision
}

/// An event about an object of the core group.
fn event(kind: &str, object: &ObjectMeta, reason: &str, message: String) -> EventNote {
    EventNote {
        api_version: "v1".into(),
        kind: kind.to_owned(),
        key: Key::new(text(&object.namespace), text(&object.name)),
        uid: text(&object.uid).to_owned(),
        kind_of_event: EventType::Normal,
        reason: reason.to_owned(),
        message,
    }
}

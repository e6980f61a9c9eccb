//! The order in which objects can be created: what others need comes first, and owners come before their dependents.

use std::collections::HashMap;

use serde_json::Value;
use wheelhouse_kinds::backup::Rank;
use wheelhouse_objects::stored::{Meta, metadata_json};

use super::state::Stored;

/// Bounds the work for cycles and very long chains of owners. A restore adds a reference to a later object in a second pass.
const MAX_OWNER_DEPTH: usize = 16;

/// Objects of one stage do not depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stage {
    rank: Rank,
    /// The number of owners above the object.
    depth: usize,
}

/// Sorts by stage. Within a stage, objects keep their order.
pub fn sort(objects: Vec<Stored>) -> Vec<(Stage, Stored)> {
    let mut by_uid = HashMap::new();
    let mut references = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        let meta = Meta::read(&object.record.value).unwrap_or_default();
        by_uid.insert(meta.uid, index);
        // These precede even their owners.
        if !matches!(object.of.backup.rank, Rank::Namespace | Rank::Definition | Rank::Claim) {
            references.extend(meta.owner_references.into_iter().map(|owner| (index, owner.uid)));
        }
    }
    let mut edges: Vec<(usize, usize)> = references.into_iter().filter_map(|(dependent, uid)| Some((dependent, *by_uid.get(&uid)?))).collect();
    edges.extend(annotated_edges(&objects));

    let mut stages: Vec<Stage> = objects.iter().map(|object| Stage { rank: object.of.backup.rank, depth: 0 }).collect();
    for _ in 0..MAX_OWNER_DEPTH {
        for &(dependent, owner) in &edges {
            stages[dependent] = stages[dependent].max(Stage { depth: stages[owner].depth + 1, ..stages[owner] });
        }
    }
    let mut sorted: Vec<_> = stages.into_iter().zip(objects).collect();
    sorted.sort_by_key(|(stage, _)| *stage);
    sorted
}

/// The indexes of each object that follows another by an annotation, and of that other.
pub fn annotated_edges(objects: &[Stored]) -> Vec<(usize, usize)> {
    let mut by_name = HashMap::new();
    for (index, object) in objects.iter().enumerate() {
        by_name.insert((object.of.group.as_str(), object.of.plural.as_str(), object.namespace(), object.name()), index);
    }
    let mut edges = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        let Some((kind, annotation)) = object.of.backup.restore().follows else { continue };
        let metadata: Value = serde_json::from_slice(&metadata_json(&object.record.value, 0)).unwrap_or_default();
        let Some(name) = metadata["annotations"][annotation].as_str() else { continue };
        edges.extend(by_name.get(&(kind.group, kind.plural, object.namespace(), name)).map(|first| (index, *first)));
    }
    edges
}

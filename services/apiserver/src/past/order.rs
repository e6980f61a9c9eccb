//! The order in which objects can be created: what others need comes first, and owners come before their dependents.

use std::collections::HashMap;

use super::state::Stored;
use super::types::ObjectType;
use crate::stored::Meta;

/// Bounds the work for cycles and very long chains of owners. A restore adds a reference to a later object in a second pass.
const MAX_OWNER_DEPTH: usize = 16;

/// Objects of one stage do not depend on each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stage {
    rank: Rank,
    /// The number of owners above the object.
    depth: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Namespace,
    Definition,
    /// Built-in objects outside namespaces: classes, volumes, cluster roles.
    Cluster,
    Account,
    Configuration,
    Custom,
    Workload,
    /// What could refuse the other objects: webhooks whose pods are not running yet, and quotas that were lowered after their use.
    Guard,
}

/// Sorts by stage. Within a stage, objects keep their order.
pub fn sort(objects: Vec<Stored>) -> Vec<(Stage, Stored)> {
    let mut by_uid = HashMap::new();
    let mut references = Vec::new();
    for (index, object) in objects.iter().enumerate() {
        let meta = Meta::read(&object.record.value).unwrap_or_default();
        by_uid.insert(meta.uid, index);
        if !precedes_owners(&object.of) {
            references.extend(meta.owner_references.into_iter().map(|owner| (index, owner.uid)));
        }
    }
    let edges: Vec<(usize, usize)> = references.into_iter().filter_map(|(dependent, uid)| Some((dependent, *by_uid.get(&uid)?))).collect();

    let mut stages: Vec<Stage> = objects.iter().map(|object| Stage { rank: rank(&object.of), depth: 0 }).collect();
    for _ in 0..MAX_OWNER_DEPTH {
        for &(dependent, owner) in &edges {
            stages[dependent] = stages[dependent].max(Stage { depth: stages[owner].depth + 1, ..stages[owner] });
        }
    }
    let mut sorted: Vec<_> = stages.into_iter().zip(objects).collect();
    sorted.sort_by_key(|(stage, _)| *stage);
    sorted
}

/// Namespaces and definitions must precede their contents. A claim must precede its StatefulSet, which would otherwise create an empty one.
fn precedes_owners(of: &ObjectType) -> bool {
    rank(of) <= Rank::Definition || of.is("", "persistentvolumeclaims")
}

fn rank(of: &ObjectType) -> Rank {
    match (of.group.as_str(), of.plural.as_str()) {
        _ if of.builtin.is_none() => Rank::Custom,
        ("", "namespaces") => Rank::Namespace,
        ("apiextensions.k8s.io", _) => Rank::Definition,
        ("", "serviceaccounts") => Rank::Account,
        ("", "resourcequotas") | ("admissionregistration.k8s.io" | "apiregistration.k8s.io", _) => Rank::Guard,
        ("", "pods" | "replicationcontrollers") | ("apps" | "batch" | "autoscaling", _) => Rank::Workload,
        _ if of.namespaced => Rank::Configuration,
        _ => Rank::Cluster,
    }
}

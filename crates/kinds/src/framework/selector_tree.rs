//! Finds the selectors that may match a set of labels, without testing all selectors.
//!
//! ```text
//! namespace --app=web--> . --tier=front--> .      a selector is filed at the end of its path
//!           --app=db---> .
//! ```
//!
//! The edges are a selector's equality requirements, in the order of their keys. A position is the hash of its path, so any map can hold the
//! tree. Callers still test the selectors that they find: other requirements are not in the path.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};

use wheelhouse_meta::selector::{LabelSelector, Operator, Requirement};

/// Requirements in a path. It bounds the recursion of [`walk`].
const MAX_DEPTH: usize = 8;

/// The positions from the namespace's root to the selector's own, which is the last.
pub fn path(namespace: &str, selector: &LabelSelector) -> Vec<u64> {
    let mut position = hash(namespace);
    let mut path = vec![position];
    let mut previous = None;
    for requirement in selector.requirements() {
        if let [value] = allowed_values(requirement)
            && path.len() <= MAX_DEPTH
            && previous.replace(requirement.key()) != Some(requirement.key())
        {
            position = hash((position, requirement.key(), value.as_str()));
            path.push(position);
        }
    }
    path
}

/// Visits the positions that the labels lead to. `visit` returns whether any path continues from a position.
pub fn walk(namespace: &str, labels: Option<&BTreeMap<String, String>>, mut visit: impl FnMut(u64) -> bool) {
    fn descend<'a>(position: u64, mut labels: impl Iterator<Item = (&'a String, &'a String)> + Clone, visit: &mut impl FnMut(u64) -> bool) {
        if visit(position) {
            while let Some((key, value)) = labels.next() {
                descend(hash((position, key.as_str(), value.as_str())), labels.clone(), visit);
            }
        }
    }
    descend(hash(namespace), labels.into_iter().flatten(), &mut visit);
}

/// The values of which a matching object has one. Empty if the requirement lists none, or excludes them.
pub fn allowed_values(requirement: &Requirement) -> &[String] {
    if matches!(requirement.operator(), Operator::Equals | Operator::DoubleEquals | Operator::In) { requirement.values() } else { &[] }
}

pub(super) fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

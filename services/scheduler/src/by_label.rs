//! Finds pods by a selector and selectors by a pod, without visiting the others. Both return candidates, which the caller tests.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use wheelhouse_kinds::framework::selector_tree::{self, allowed_values};
use wheelhouse_kinds::view::Key;
use wheelhouse_meta::selector::{LabelSelector, Requirement};

use crate::pod::PodInfo;
use crate::terms::PodTerm;

/// Where terms with a namespace selector are filed. It is not a valid name of a namespace.
const ANY_NAMESPACE: &str = "*";

/// Members that each have a selector.
#[derive(Debug)]
pub struct BySelector<T> {
    positions: HashMap<u64, Position<T>>,
}

#[derive(Debug)]
struct Position<T> {
    members: BTreeSet<T>,
    /// The members here and at all positions that continue from here.
    total: usize,
}

impl<T> Default for BySelector<T> {
    fn default() -> Self {
        Self { positions: HashMap::new() }
    }
}

impl<T: Ord + Clone> BySelector<T> {
    /// The member must not be filed yet.
    pub fn insert(&mut self, namespace: &str, selector: &LabelSelector, member: &T) {
        let mut path = selector_tree::path(namespace, selector).into_iter().peekable();
        while let Some(at) = path.next() {
            let position = self.positions.entry(at).or_insert_with(|| Position { members: BTreeSet::new(), total: 0 });
            position.total += 1;
            if path.peek().is_none() {
                position.members.insert(member.clone());
            }
        }
    }

    /// Undoes an [`insert`](Self::insert) with the same arguments.
    pub fn remove(&mut self, namespace: &str, selector: &LabelSelector, member: &T) {
        for at in selector_tree::path(namespace, selector) {
            let Some(position) = self.positions.get_mut(&at) else { continue };
            position.members.remove(member);
            position.total -= 1;
            if position.total == 0 {
                self.positions.remove(&at);
            }
        }
    }

    pub fn insert_term(&mut self, term: &PodTerm, member: &T) {
        homes(term).into_iter().for_each(|namespace| self.insert(namespace, &term.selector, member));
    }

    pub fn remove_term(&mut self, term: &PodTerm, member: &T) {
        homes(term).into_iter().for_each(|namespace| self.remove(namespace, &term.selector, member));
    }

    /// The members whose selectors may match the pod, each once.
    pub fn candidates(&self, pod: &PodInfo) -> Vec<&T> {
        let mut found = Vec::new();
        for namespace in [pod.namespace(), ANY_NAMESPACE].into_iter().filter(|_| !self.positions.is_empty()) {
            selector_tree::walk(namespace, pod.labels(), |at| {
                let Some(position) = self.positions.get(&at) else { return false };
                found.extend(&position.members);
                position.total > position.members.len()
            });
        }
        found
    }
}

fn homes(term: &PodTerm) -> Vec<&str> {
    if term.namespace_selector.is_nothing() { term.namespaces.iter().map(String::as_str).collect() } else { vec![ANY_NAMESPACE] }
}

/// The keys of pods, by a label's key and value.
#[derive(Debug, Default)]
pub struct PodsByLabel(HashMap<String, BTreeMap<String, BTreeSet<Key>>>);

impl PodsByLabel {
    pub fn insert(&mut self, pod: &PodInfo) {
        for (key, value) in pod.labels().into_iter().flatten() {
            self.0.entry(key.clone()).or_default().entry(value.clone()).or_default().insert(pod.key.clone());
        }
    }

    pub fn remove(&mut self, pod: &PodInfo) {
        for (key, value) in pod.labels().into_iter().flatten() {
            let Some(values) = self.0.get_mut(key) else { continue };
            if values.get_mut(value).is_some_and(|pods| pods.remove(&pod.key) && pods.is_empty()) {
                values.remove(value);
            }
            if values.is_empty() {
                self.0.remove(key);
            }
        }
    }

    /// The pods that may match the term, each once. `None` if its selector lists no values, so that any pod may.
    pub fn candidates(&self, term: &PodTerm) -> Option<Vec<&Key>> {
        if term.selector.is_nothing() {
            return Some(Vec::new());
        }
        let sets_of = |requirement: &Requirement| -> Vec<&BTreeSet<Key>> {
            let values: BTreeSet<&String> = requirement.values().iter().collect();
            values.into_iter().filter_map(|value| self.0.get(requirement.key())?.get(value)).collect()
        };
        let listing = term.selector.requirements().iter().filter(|requirement| !allowed_values(requirement).is_empty());
        let sets = listing.map(sets_of).min_by_key(|sets| sets.iter().map(|set| set.len()).sum::<usize>())?;
        if !term.namespace_selector.is_nothing() {
            return Some(sets.into_iter().flatten().collect());
        }
        let mut found = Vec::new();
        for namespace in &term.namespaces {
            let first = Key::new(namespace.as_str(), "");
            found.extend(sets.iter().flat_map(|set| set.range(&first..).take_while(|key| key.namespace == first.namespace)));
        }
        Some(found)
    }
}

//! Merges built-in, custom and aggregated groups into one list, ordered by priority.
//!
//! Clients resolve an ambiguous resource name to the first group that has it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use wheelhouse_kinds::Group;
use wheelhouse_kinds::apiextensions::customresource::version_order;

use super::aggregated::Resources;
use super::extra::ExtraGroups;

/// The group's and the version's priority in the APIService of a CustomResourceDefinition.
const CUSTOM: (i64, i64) = (1000, 100);

/// A group as every form of discovery lists it.
pub struct Listed<'a> {
    pub name: &'a str,
    /// The preferred version is first.
    pub versions: Vec<(&'a str, Resources<'a>)>,
}

pub struct Order<'a> {
    pub builtin: &'a [Group],
    pub extra: &'a ExtraGroups,
}

impl Order<'_> {
    /// Of two entries for a version, the first counts.
    pub fn merge<'g>(&self, groups: impl Iterator<Item = Listed<'g>>) -> Vec<Listed<'g>> {
        let mut by_name: BTreeMap<&str, Listed<'g>> = BTreeMap::new();
        for group in groups {
            let Some(known) = by_name.get_mut(group.name) else {
                by_name.insert(group.name, group);
                continue;
            };
            for (version, resources) in group.versions {
                if known.versions.iter().all(|(other, _)| *other != version) {
                    known.versions.push((version, resources));
                }
            }
        }
        for extra in &self.extra.0 {
            if let Some(group) = by_name.get_mut(extra.name.as_str()) {
                group.versions.sort_by_cached_key(|(version, _)| Reverse((self.priority(&extra.name, version).1, version_order(version))));
            }
        }
        let mut merged: Vec<Listed<'g>> = by_name.into_values().collect();
        merged.sort_by_cached_key(|group| Reverse(group.versions.iter().map(|(version, _)| self.priority(group.name, version).0).max()));
        // Kubernetes lists the aggregator's own group first, whatever the priorities.
        merged.sort_by_key(|group| group.name != "apiregistration.k8s.io");
        merged
    }

    fn priority(&self, name: &str, version: &str) -> (i64, i64) {
        let builtin = self.builtin.iter().find(|group| group.name == name).and_then(|group| {
            let (_, priority) = group.versions.iter().find(|(known, _)| *known == version)?;
            Some((i64::from(group.priority), i64::from(*priority)))
        });
        builtin.or_else(|| self.extra.0.iter().find(|group| group.name == name)?.priorities.get(version).copied()).unwrap_or(CUSTOM)
    }
}

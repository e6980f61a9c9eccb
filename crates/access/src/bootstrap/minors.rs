//! The bootstrap policy of each minor.
//!
//! `policy.json` is the policy of [`Minor::UNRECORDED`]. Another minor's file lists only what differs from it: whole objects that replace or add to
//! its own, and objects marked `"absent": true`. So the process holds each common object once.

use std::sync::LazyLock;

use serde_json::{Map, Value};
use wheelhouse_schema::Minor;

use super::{PolicyObject, TEXTS, add_missing_rules, objects, read, rules_of};
use crate::rbac::{PolicyKind, Rule};

/// By [`Minor::index`].
const DIFFERENCES: [&str; Minor::COUNT] = [include_str!("v1.35.json"), "", include_str!("v1.37.json")];

/// Everything that a new cluster of this minor gets.
pub fn objects_of(minor: Minor) -> impl Iterator<Item = &'static PolicyObject> {
    let differences = differences(minor);
    let common = objects().iter().filter(move |object| !differences.iter().any(|other| is_same(other, object)));
    common.chain(differences.iter().filter(|object| object.body["absent"] != true))
}

/// The policy as it is written. A cluster needs a new plan when this changes. `nodes`: whether nodes join the cluster.
pub fn policy_text(minor: Minor, nodes: bool) -> String {
    [TEXTS[0], if nodes { TEXTS[1] } else { "" }, DIFFERENCES[minor.index()]].concat()
}

/// The roles that differ between minors, each with the rules that it has in a new cluster of any minor and after each upgrade of that cluster.
pub(crate) fn role_histories() -> Vec<(&'static PolicyObject, Vec<Rule>)> {
    let mut forms = Vec::new();
    for role in Minor::all().flat_map(differences).filter(|object| matches!(object.kind, PolicyKind::ClusterRole | PolicyKind::Role)) {
        for first in Minor::all() {
            let mut stored: Option<Value> = None;
            for wanted in Minor::all().filter(|minor| *minor >= first).filter_map(|minor| objects_of(minor).find(|other| is_same(other, role))) {
                let stored = stored.get_or_insert_with(|| wanted.body.clone());
                add_missing_rules(stored, &wanted.body);
                forms.push((role, rules_of(stored)));
            }
        }
    }
    forms
}

fn differences(minor: Minor) -> &'static [PolicyObject] {
    static PARSED: LazyLock<[Vec<PolicyObject>; Minor::COUNT]> = LazyLock::new(|| DIFFERENCES.map(parse));
    &PARSED[minor.index()]
}

fn parse(text: &str) -> Vec<PolicyObject> {
    if text.is_empty() {
        return Vec::new();
    }
    let entries: Vec<Map<String, Value>> = serde_json::from_str(text).expect("the policy is part of the program and is read in a test");
    entries.into_iter().map(|entry| read(entry, true)).collect()
}

fn is_same(a: &PolicyObject, b: &PolicyObject) -> bool {
    a.kind == b.kind && a.name == b.name && a.namespace == b.namespace
}

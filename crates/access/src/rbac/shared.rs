//! Roles and bindings that every cluster has are kept once per process.
//!
//! A cluster's bootstrap roles are several hundred rules, which would be the larger part of an idle cluster's policy. Clusters leave
//! them as they are, so whatever equals its bootstrap form takes the process's copy. That holds for every minor, and for the
//! forms that upgrades leave behind.

use std::collections::HashMap;
use std::sync::{Arc, LazyLock};

use serde::Deserialize;
use serde_json::json;
use wheelhouse_schema::Minor;

use super::policy::{Binding, PolicyKind};
use super::rule::Rule;
use crate::bootstrap::{PolicyObject, aggregation, objects, objects_of, role_histories, rules_of};

/// `(kind, namespace, name)` of a role.
type Key = (PolicyKind, String, String);

/// The rules that a role has in different minors.
type Forms = Vec<Arc<[Rule]>>;

/// How often aggregation is repeated: `view` into `edit` into `admin`, and one round to see that nothing changes.
const AGGREGATION_ROUNDS: usize = 3;

/// The process's copy of the rules, if it is equal.
pub(super) fn rules(kind: PolicyKind, namespace: &str, name: &str, rules: Vec<Rule>) -> Arc<[Rule]> {
    static SHARED: LazyLock<HashMap<Key, Forms>> = LazyLock::new(|| {
        let mut shared: HashMap<Key, Forms> = bootstrap_rules().into_iter().map(|(key, rules)| (key, vec![rules])).collect();
        for (role, rules) in role_histories() {
            let forms = shared.entry((role.kind, role.namespace.clone(), role.name.clone())).or_default();
            if !forms.iter().any(|form| **form == *rules) {
                forms.push(rules.into());
            }
        }
        shared
    });
    let forms = SHARED.get(&(kind, namespace.to_owned(), name.to_owned()));
    match forms.into_iter().flatten().find(|form| ***form == *rules) {
        Some(shared) => Arc::clone(shared),
        None => rules.into(),
    }
}

/// The process's copy of the binding, if it is equal.
pub(super) fn binding(binding: Binding) -> Arc<Binding> {
    static SHARED: LazyLock<HashMap<(String, String), Arc<Binding>>> = LazyLock::new(|| {
        let bindings = Minor::all().flat_map(objects_of).filter(|o| matches!(o.kind, PolicyKind::ClusterRoleBinding | PolicyKind::RoleBinding));
        let read = |o: &PolicyObject| {
            let body = Binding::deserialize(&o.body).unwrap_or_default();
            let binding = Binding { namespace: o.namespace.clone(), name: o.name.clone(), ..body };
            ((o.namespace.clone(), o.name.clone()), Arc::new(binding))
        };
        bindings.map(read).collect()
    });
    match SHARED.get(&(binding.namespace.clone(), binding.name.clone())) {
        Some(shared) if **shared == binding => Arc::clone(shared),
        _ => Arc::new(binding),
    }
}

/// The bootstrap roles as they are once the aggregation has run.
fn bootstrap_rules() -> HashMap<Key, Arc<[Rule]>> {
    let mut bodies: Vec<_> = objects().iter().filter(|o| o.kind == PolicyKind::ClusterRole).map(|o| o.body.clone()).collect();
    for _ in 0..AGGREGATION_ROUNDS {
        for i in 0..bodies.len() {
            if let Some(rules) = aggregation::plan(&bodies[i], &bodies) {
                bodies[i]["rules"] = json!(rules);
            }
        }
    }
    let cluster = bodies.iter().map(|role| {
        let name = role["metadata"]["name"].as_str().unwrap_or_default().to_owned();
        ((PolicyKind::ClusterRole, String::new(), name), rules_of(role).into())
    });
    let namespaced = objects().iter().filter(|o| o.kind == PolicyKind::Role);
    cluster.chain(namespaced.map(|o| ((o.kind, o.namespace.clone(), o.name.clone()), rules_of(&o.body).into()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_rules_are_one_and_others_are_their_own() {
        let recorded: HashMap<String, serde_json::Value> = serde_json::from_str(include_str!("../../testdata/aggregated.json")).unwrap();
        let mut aggregated = recorded["admin"].as_array().unwrap().clone();
        // The recording has no metrics-server. Its rule comes through `view`, before the two of `system:aggregate-to-admin`.
        let metrics = json!({"verbs": ["get", "list", "watch"], "apiGroups": ["metrics.k8s.io"], "resources": ["nodes", "pods"]});
        aggregated.insert(aggregated.len() - 2, metrics);
        let admin = || rules_of(&json!({"rules": aggregated}));
        let take = |list: Vec<Rule>| rules(PolicyKind::ClusterRole, "", "admin", list);
        assert!(Arc::ptr_eq(&take(admin()), &take(admin())));
        let fewer = take(admin()[1..].to_vec());
        assert_eq!(*fewer, admin()[1..]);
    }

    #[test]
    fn the_roles_of_every_minor_are_shared_also_after_upgrades() {
        for first in Minor::all() {
            let mut stored = crate::MemoryLookups::default();
            for minor in Minor::all().filter(|minor| *minor >= first) {
                for crate::bootstrap::Operation { object, .. } in crate::bootstrap::plan(minor, &stored, true) {
                    let take = || rules(object.kind, &object.namespace, &object.name, rules_of(&object.body));
                    let has_rules = object.body["rules"].is_array();
                    assert!(!has_rules || Arc::ptr_eq(&take(), &take()), "{} from {first} to {minor}", object.name);
                    stored = stored.with(crate::rbac::policy::GROUP, object.kind.resource(), object.body);
                }
            }
        }
    }
}

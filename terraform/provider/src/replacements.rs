//! Replaces a cluster's node groups and tokens when a plan replaces the cluster. Pure.
//!
//! They name their cluster with `cluster = wheelhouse_cluster.a.name`. A replacement keeps that name, so Terraform shows them no change, although
//! they are deleted with the old cluster. But one provider process serves a whole plan, and plans a cluster before what refers to it. So the
//! provider notes which clusters the plan creates although they exist, and marks the `cluster_id` of their children as unknown.
//!
//! This covers `-replace` and tainted clusters too, which Terraform plans as a plain creation. The apply runs in a new process, and needs no note.

use std::collections::BTreeSet;

use crate::framework::{Attribute, Change, Path, Value};

const CLUSTER: &str = "wheelhouse_cluster";
const CLUSTER_ID: &str = "cluster_id";

/// The attribute of a resource that is deleted with its cluster.
pub fn attribute() -> Attribute {
    Attribute::text(CLUSTER_ID, "ID of the cluster. A plan that replaces the cluster replaces this resource too.").computed()
}

/// Names of clusters, as far as the current plan has come.
#[derive(Default)]
pub struct Replacements {
    deletable: BTreeSet<String>,
    replaced: BTreeSet<String>,
}

impl Replacements {
    /// Notes a state that Terraform manages.
    pub fn observe(&mut self, type_name: &str, state: &Value) {
        // Terraform destroys children first. They must stay if the cluster's deletion is going to fail.
        if type_name == CLUSTER && *state.get("deletion_protection") != Value::Bool(true) {
            self.deletable.extend(state.get("name").text().map(str::to_owned));
        }
    }

    /// Notes the change of a cluster, or extends that of a child.
    pub fn plan(&mut self, type_name: &str, change: &mut Change) {
        self.observe(type_name, &change.prior);
        if type_name == CLUSTER && change.is_creation() {
            self.replaced.extend(change.planned.get("name").text().and_then(|name| self.deletable.get(name)).cloned());
        }
        let is_child = matches!(&change.planned, Value::Map(attributes) if attributes.contains_key(CLUSTER_ID));
        if is_child && change.prior.get("cluster").text().is_some_and(|name| self.replaced.contains(name)) {
            change.forget(&[CLUSTER_ID]);
            change.replace.push(Path::attribute(CLUSTER_ID));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(name: &str, protected: bool) -> Value {
        Value::map([("name", name.into()), ("deletion_protection", protected.into())])
    }

    fn plan(replacements: &mut Replacements, type_name: &str, prior: Value, planned: Value) -> Change {
        let mut change = Change { prior, config: Value::Null, planned, replace: Vec::new() };
        replacements.plan(type_name, &mut change);
        change
    }

    /// Whether a token of cluster `a` is replaced after these plans of clusters.
    fn is_replaced(clusters: &[(Value, Value)]) -> bool {
        let mut replacements = Replacements::default();
        for (prior, planned) in clusters {
            plan(&mut replacements, CLUSTER, prior.clone(), planned.clone());
        }
        // An older provider wrote no `cluster_id`.
        let token = Value::map([("cluster", "a".into()), (CLUSTER_ID, Value::Null)]);
        let change = plan(&mut replacements, "wheelhouse_node_token", token.clone(), token);
        assert_eq!(change.planned.get(CLUSTER_ID).is_unknown(), !change.replace.is_empty());
        !change.replace.is_empty()
    }

    #[test]
    fn children_are_replaced_only_with_their_own_cluster() {
        let kept = |name, protected| (cluster(name, protected), cluster(name, protected));
        let created = |name| (Value::Null, cluster(name, false));
        assert!(is_replaced(&[kept("a", false), created("a")]));
        assert!(!is_replaced(&[kept("a", false), kept("b", false), created("b")]));
        assert!(!is_replaced(&[created("a")]), "Terraform does not manage the existing cluster, so the creation will fail");
        assert!(!is_replaced(&[kept("a", true), created("a")]), "the deletion will fail");
    }
}

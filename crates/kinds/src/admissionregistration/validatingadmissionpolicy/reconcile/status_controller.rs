//! `validatingadmissionpolicy-status-controller`: says what a policy's expressions get wrong about the kinds that it is about.
//!
//! A policy is written before anybody knows its objects' types, so this only warns. Kinds that the constraints name outright are looked at, built-in
//! and custom ones; wildcards are not.

use std::collections::BTreeSet;

use k8s_openapi::api::admissionregistration::v1::{ExpressionWarning, TypeChecking, ValidatingAdmissionPolicy};
use wheelhouse_cel::check::{Environment, Type, check};

use super::types;
use crate::admissionregistration::{GROUP, expressions};
use crate::plan::{Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::validation::{items, text};
use crate::view::{Key, ResourceName, View};

const POLICIES: ResourceName = ResourceName::new(GROUP, "validatingadmissionpolicies");

/// Kinds that one policy is checked against; upstream's limit.
const MAX_KINDS: usize = 10;
/// Combinations of group, version and resource that are looked up. A rule names the product of three lists.
const MAX_LOOKUPS: usize = 10_000;

/// Keyed by the policy.
pub struct PolicyStatusController;

/// A kind as messages name it, and its type.
struct Target {
    name: String,
    of: Type,
}

impl Reconciler for PolicyStatusController {
    type Memory = ();

    fn name(&self) -> &'static str {
        "validatingadmissionpolicy-status-controller"
    }

    fn field_manager(&self) -> Option<&'static str> {
        Some("validatingadmissionpolicy-status")
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(POLICIES)]
    }

    fn reconcile(&self, key: &Key, view: &View, _: &Context<'_>, _: &mut ()) -> Plan {
        let mut plan = Plan::default();
        let Some(policy) = view.get::<ValidatingAdmissionPolicy>("", &key.name) else { return plan };
        let status = policy.status.clone().unwrap_or_default();
        if policy.metadata.deletion_timestamp.is_some() || status.observed_generation == policy.metadata.generation {
            return plan;
        }
        let warnings = warnings(&policy, view);
        let mut new = (*policy).clone();
        let status = new.status.get_or_insert_default();
        status.observed_generation = policy.metadata.generation;
        status.type_checking = Some(TypeChecking { expression_warnings: (!warnings.is_empty()).then_some(warnings) });
        let object = serde_json::to_value(&new).expect("a policy is plain data");
        plan.operations.push(Operation::Update { resource: POLICIES, subresource: "status", object });
        plan
    }
}

fn warnings(policy: &ValidatingAdmissionPolicy, view: &View) -> Vec<ExpressionWarning> {
    let spec = policy.spec.clone().unwrap_or_default();
    let targets = targets(policy, view);
    let environments: Vec<Environment> = targets.iter().map(|target| environment(policy, &target.of)).collect();
    let mut found = Vec::new();
    let mut about = |expression: &str, field: String| {
        let faults = targets.iter().zip(&environments).filter_map(|(target, names)| {
            let why = check(expression, names).err()?;
            Some(format!("{}: {why}\n", target.name))
        });
        let faults: Vec<String> = faults.collect();
        if !expression.trim().is_empty() && !faults.is_empty() {
            found.push(ExpressionWarning { field_ref: field, warning: faults.join("\n") });
        }
    };
    for (at, validation) in items(&spec.validations).iter().enumerate() {
        about(&validation.expression, format!("spec.validations[{at}].expression"));
        about(text(&validation.message_expression), format!("spec.validations[{at}].messageExpression"));
    }
    found
}

/// The names of a policy's expressions, with the objects' type.
fn environment(policy: &ValidatingAdmissionPolicy, of: &Type) -> Environment {
    let spec = policy.spec.clone().unwrap_or_default();
    let names = expressions::environment(spec.param_kind.is_some()).composing().with("object", of.clone()).with("oldObject", of.clone());
    items(&spec.variables).iter().fold(names, |names, variable| {
        // What is wrong with a variable shows where it is used.
        let of = check(&variable.expression, &names).map_or(Type::Dyn, |checked| checked.result);
        names.with_variable(&variable.name, of)
    })
}

/// The first kinds that the constraints name.
fn targets(policy: &ValidatingAdmissionPolicy, view: &View) -> Vec<Target> {
    let constraints = policy.spec.as_ref().and_then(|spec| spec.match_constraints.as_ref());
    let mut targets: Vec<Target> = Vec::new();
    let rules = constraints.map(|c| items(&c.resource_rules)).unwrap_or_default();
    let groups = rules.iter().flat_map(|rule| items(&rule.api_groups).iter().map(move |group| (rule, group)));
    let versions = groups.flat_map(|(rule, group)| items(&rule.api_versions).iter().map(move |version| (rule, group, version)));
    let named = versions.flat_map(|(rule, group, version)| items(&rule.resources).iter().map(move |resource| (group, version, resource)));
    let mut tried = BTreeSet::new();
    for (group, version, resource) in named.take(MAX_LOOKUPS).filter(|names| tried.insert(*names)) {
        let builtin = types::of_resource(view.minor(), group, version, resource).map(|(kind, of)| (kind.to_owned(), of));
        let Some((kind, of)) = builtin.or_else(|| types::of_custom_resource(view, group, version, resource)) else { continue };
        let version = if group.is_empty() { version.clone() } else { format!("{group}/{version}") };
        targets.push(Target { name: format!("{version}, Kind={kind}"), of });
        if targets.len() == MAX_KINDS {
            break;
        }
    }
    targets.sort_by(|a, b| a.name.cmp(&b.name));
    targets.dedup_by(|a, b| a.name == b.name);
    targets
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reconciler::testing::{World, context};

    fn status(expression: &str) -> serde_json::Value {
        let policy = serde_json::json!({
            "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "p", "uid": "u", "generation": 1},
            "spec": {
                "matchConstraints": {"resourceRules": [{"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["*"], "resources": ["deployments"]}]},
                "variables": [{"name": "count", "expression": "object.spec.replicas"}],
                "validations": [{"expression": expression}],
            },
        });
        let world = World::new().with(&policy.to_string());
        let plan = PolicyStatusController.reconcile(&Key::cluster("p"), world.view(), &context(), &mut ());
        let [Operation::Update { object, subresource: "status", .. }] = &plan.operations[..] else { panic!("{plan:?}") };
        object["status"].clone()
    }

    #[test]
    fn expressions_are_checked_against_the_schema_of_a_crd() {
        let world = World::new().with(
            r#"{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "tabs.x.io", "uid": "d"},
                "spec": {"group": "x.io", "names": {"plural": "tabs", "kind": "Tab"}, "versions": [{"name": "v1", "served": true,
                "schema": {"openAPIV3Schema": {"type": "object", "properties": {"count": {"type": "integer"}}}}}]}}"#,
        );
        let policy = serde_json::json!({"metadata": {}, "spec": {
            "matchConstraints": {"resourceRules": [{"apiGroups": ["x.io"], "apiVersions": ["v1"], "resources": ["tabs"]}]},
            "validations": [{"expression": "object.count > 1 && object.metadata.labels['a'] == 'b'"}, {"expression": "object.count > '1'"}],
        }});
        let found = warnings(&serde_json::from_value(policy).unwrap(), world.view());
        let [only] = &found[..] else { panic!("{found:?}") };
        assert!(only.warning.starts_with("x.io/v1, Kind=Tab: ") && only.warning.contains("'(int, string)'"), "{only:?}");
    }

    #[test]
    fn expressions_are_held_against_the_kinds_they_are_about() {
        let good = status("variables.count > 1 && object.spec.template.spec.containers.all(c, c.image != '') && object.metadata.labels['a'] == 'b'");
        assert_eq!(good, serde_json::json!({"observedGeneration": 1, "typeChecking": {}}));
        let bad = status("object.spec.replicas > '1' || object.spec.nope");
        let warning = &bad["typeChecking"]["expressionWarnings"][0];
        assert_eq!(warning["fieldRef"], "spec.validations[0].expression");
        let text = warning["warning"].as_str().unwrap();
        assert!(
            text.starts_with("apps/v1, Kind=Deployment: ERROR: <input>:1:22: found no matching overload for '_>_' applied to '(int, string)'"),
            "{text}"
        );
        assert!(text.contains("undefined field 'nope'"));
    }

    #[test]
    fn rule_of_three_long_lists_is_not_looked_up_in_full() {
        let list = |first: &str| -> Vec<String> { std::iter::once(first.to_owned()).chain((0..5000).map(|n| format!("n{n}"))).collect() };
        let rule = serde_json::json!({"apiGroups": list("apps"), "apiVersions": list("v1"), "resources": list("deployments")});
        let policy = serde_json::json!({"metadata": {}, "spec": {"matchConstraints": {"resourceRules": [rule]}}});
        let found = targets(&serde_json::from_value(policy).unwrap(), World::new().view());
        assert_eq!(Vec::from_iter(found.iter().map(|target| target.name.as_str())), ["apps/v1, Kind=Deployment"]);
    }
}

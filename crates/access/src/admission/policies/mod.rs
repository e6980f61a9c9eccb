//! ValidatingAdmissionPolicy and MutatingAdmissionPolicy: a cluster's own rules as CEL expressions in objects.
//!
//! ```text
//! policies, bindings -> matches the request? -> parameters -> match conditions -> validations -> refusal | warning | audit annotation
//!                                                                            `-> mutations   -> changed object
//! ```
//!
//! Policies and bindings are read from the same state as everything else that a decision looks up, so one that was just written counts at once.
//! Expressions that cost too much, or fail, are treated as the policy's `failurePolicy` says. A policy sees the object in the version that its rules
//! name ([`matching`]).
//! Rules: <https://kubernetes.io/docs/reference/access-authn-authz/validating-admission-policy/>.

mod environment;
pub(super) mod matching;
mod mutating;
mod parameters;
mod validating;

use std::sync::Arc;

use serde_json::Value;
use wheelhouse_cel::{Bindings, Budget, EvalError, Program, Value as Cel};

use super::Request;
use super::pod::text;
use super::server::Matched;
use crate::lookups::Lookups;
pub(super) use environment::{Environment, describe};

pub(super) use mutating::mutate;
pub(super) use validating::validate;

const GROUP: &str = "admissionregistration.k8s.io";

/// What the validations of a policy, or one mutation, may cost for one parameter; upstream's limit.
const POLICY_BUDGET: u64 = 10 * Budget::EXPRESSION;

/// What all match conditions of a policy may cost; Kubernetes' limit.
const CONDITIONS_BUDGET: u64 = 2_500_000;

/// A policy's expressions that hold for every parameter.
struct Rules {
    /// By name.
    variables: Vec<(String, Program)>,
    /// By their text.
    conditions: Vec<(String, Program)>,
}

/// Why an expression gave no answer, in the words that refuse the request.
pub(super) struct Failure(pub(super) String);

impl Failure {
    fn of(expression: &str, error: &EvalError, budget: &Budget) -> Self {
        if budget.is_exhausted() {
            return Self("validation failed due to running out of cost budget, no further validation rules will be run".to_owned());
        }
        Self(format!("expression '{expression}' resulted in error: {error}"))
    }
}

/// Whether a policy's own failures refuse the request.
fn fails_closed(policy: &Value) -> bool {
    policy["spec"]["failurePolicy"] != "Ignore"
}

fn each<'a>(value: &'a Value, list: &str) -> impl Iterator<Item = &'a Value> + Clone {
    value[list].as_array().into_iter().flatten()
}

pub(super) fn compile(expression: &str) -> Result<Program, Failure> {
    Program::compile(expression).map_err(|error| Failure(format!("compilation error: {error}")))
}

impl Rules {
    fn read(policy: &Value) -> Result<Self, Failure> {
        let variables = each(&policy["spec"], "variables").map(|entry| Ok((text(entry, "name").to_owned(), compile(text(entry, "expression"))?)));
        Ok(Self { variables: variables.collect::<Result<_, Failure>>()?, conditions: conditions(&policy["spec"])? })
    }

    fn bindings<'a>(&'a self, environment: &'a Environment<'_>, object: &'a Value, params: &'a Value) -> Bindings<'a> {
        let bindings = environment.bindings(object).with("params", Cel::json(params));
        self.variables.iter().fold(bindings, |bindings, (name, program)| bindings.with_variable(name, program))
    }

    /// Whether every match condition holds.
    fn hold(&self, bindings: &Bindings<'_>, budget: &mut Budget) -> Result<bool, Failure> {
        budget.renew(CONDITIONS_BUDGET);
        conditions_hold(&self.conditions, bindings, budget)
    }
}

/// One that does not hold wins over those that fail, which are told together.
pub(super) fn conditions_hold(conditions: &[(String, Program)], bindings: &Bindings<'_>, budget: &mut Budget) -> Result<bool, Failure> {
    let mut failures = Vec::new();
    for (expression, program) in conditions {
        match program.run(bindings, budget).map(|value| value.as_bool()) {
            Ok(Some(true)) => {}
            Ok(_) => return Ok(false),
            Err(error) if budget.is_exhausted() => return Err(Failure::of(expression, &error, budget)),
            Err(error) => failures.push(Failure::of(expression, &error, budget).0),
        }
    }
    match failures.len() {
        0 => Ok(true),
        1 => Err(Failure(failures.remove(0))),
        _ => Err(Failure(format!("[{}]", failures.join(", ")))),
    }
}

/// The conditions of a policy or a webhook.
pub(super) fn conditions(of: &Value) -> Result<Vec<(String, Program)>, Failure> {
    each(of, "matchConditions").map(|condition| Ok((text(condition, "expression").to_owned(), compile(text(condition, "expression"))?))).collect()
}

pub(super) fn has_mutating(lookups: &dyn Lookups) -> bool {
    !lookups.list_shared(GROUP, "mutatingadmissionpolicies").is_empty()
}

/// A policy that concerns the request, where its rules match, and its bindings that do.
struct Concerned {
    policy: Arc<Value>,
    matched: Matched,
    bindings: Vec<Arc<Value>>,
}

/// A policy about policies, or about authentication and authorization, could lock everybody out.
fn is_exempt(request: &Request<'_>) -> bool {
    matches!(
        (request.group(), request.resource()),
        (
            GROUP,
            "validatingadmissionpolicies" | "validatingadmissionpolicybindings" | "mutatingadmissionpolicies" | "mutatingadmissionpolicybindings"
        )
    ) || is_review(request)
}

/// Whether the request asks who somebody is or what they may do. Nothing is stored.
pub(super) fn is_review(request: &Request<'_>) -> bool {
    matches!(
        (request.group(), request.resource()),
        ("authentication.k8s.io", "tokenreviews" | "selfsubjectreviews")
            | ("authorization.k8s.io", "subjectaccessreviews" | "localsubjectaccessreviews" | "selfsubjectaccessreviews" | "selfsubjectrulesreviews")
    )
}

/// The policies of a kind that concern the request.
fn concerned(request: &Request<'_>, object: Option<&Value>, lookups: &dyn Lookups, plural: &str) -> Vec<Concerned> {
    if is_exempt(request) {
        return Vec::new();
    }
    let policies = lookups.list_shared(GROUP, plural);
    if policies.is_empty() {
        return Vec::new();
    }
    let singular = plural.trim_end_matches("policies");
    let bindings = lookups.list_shared(GROUP, &format!("{singular}policybindings"));
    let matching = policies.into_iter().filter_map(|policy| {
        let matched = matching::find(&policy["spec"]["matchConstraints"], request, object, lookups)?;
        Some((policy, matched))
    });
    matching
        .map(|(policy, matched)| {
            let name = text(&policy["metadata"], "name").to_owned();
            let of_it = |binding: &&Arc<Value>| {
                let resources = &binding["spec"]["matchResources"];
                text(&binding["spec"], "policyName") == name && (resources.is_null() || matching::find(resources, request, object, lookups).is_some())
            };
            let bindings = bindings.iter().filter(of_it).cloned().collect();
            Concerned { policy, matched, bindings }
        })
        .filter(|concerned| !concerned.bindings.is_empty())
        .collect()
}

#[cfg(test)]
mod tests;

//! MutatingAdmissionPolicy.

use serde_json::Value;
use wheelhouse_cel::{Bindings, Budget};
use wheelhouse_meta::Status;
use wheelhouse_meta::apply::merge_configuration;
use wheelhouse_meta::patch::json_patch;
use wheelhouse_meta::status::StatusCause;
use wheelhouse_schema::Schema;

use super::{Concerned, Environment, Failure, POLICY_BUDGET, Rules, compile, concerned, each, fails_closed, parameters};
use crate::admission::Request;
use crate::admission::pod::text;
use crate::admission::server::Matched;
use crate::attributes::Target;
use crate::lookups::{Answer, Lookups};

/// Applies the mutations of every policy, in the order of their names. Each sees what those before it have done.
pub fn mutate(request: &Request<'_>, object: &mut Value, lookups: &dyn Lookups) -> Answer<()> {
    let mut policies = concerned(request, Some(object), lookups, "mutatingadmissionpolicies");
    policies.retain(|concerned| !request.server.is_again() || concerned.policy["spec"]["reinvocationPolicy"] == "IfNeeded");
    if policies.is_empty() {
        return Ok(());
    }
    for Concerned { policy, matched, bindings } in &policies {
        let old = request.old.map(|old| request.server.object_at(old, *matched));
        let source = match parameters::source(policy, request, lookups) {
            Ok(source) => source,
            Err(_) if !fails_closed(policy) => continue,
            Err(Failure(message)) => {
                return Err(refusal(request, object, format!("policy \"{}\" denied request: {message}", text(&policy["metadata"], "name"))));
            }
        };
        for binding in bindings {
            let binding_name = text(&binding["metadata"], "name");
            if request.server.is_again() && !request.server.has_mutated(binding_name) {
                continue;
            }
            let seen = request.server.object_at(object, *matched);
            let environment = Environment::new(request, *matched, Some(&seen), old.as_ref(), lookups);
            let invocation = Invocation { policy, binding: binding_name, request, matched: *matched };
            match parameters::of(source.as_ref(), binding, request, lookups).and_then(|params| invocation.apply(params, &seen, &environment)) {
                Ok(changed) if changed != seen => *object = request.server.object_from(changed, *matched),
                Ok(_) => {}
                Err(Failure(message)) if fails_closed(policy) => {
                    let name = |object: &Value| text(&object["metadata"], "name").to_owned();
                    let why = format!("policy '{}' with binding '{}' denied request: {message}", name(policy), name(binding));
                    return Err(refusal(request, object, why));
                }
                Err(_) => {}
            }
        }
    }
    Ok(())
}

/// Kubernetes answers 403 with the reason of a 422.
fn refusal(request: &Request<'_>, object: &Value, why: String) -> Box<Status> {
    let mut status = request.forbidden(Some(object), &why);
    status.details.get_or_insert_default().causes.push(StatusCause { message: why.clone(), ..StatusCause::default() });
    status.reason = "Invalid".to_owned();
    status.message = why;
    status
}

/// One policy with one of its bindings.
struct Invocation<'a> {
    policy: &'a Value,
    binding: &'a str,
    request: &'a Request<'a>,
    matched: Matched,
}

impl Invocation<'_> {
    fn apply(&self, parameters: Vec<Value>, object: &Value, environment: &Environment<'_>) -> Result<Value, Failure> {
        let rules = Rules::read(self.policy)?;
        let mut budget = Budget::shared(POLICY_BUDGET);
        let mut object = object.clone();
        for params in parameters {
            if !rules.hold(&rules.bindings(environment, &object, &params), &mut budget)? {
                continue;
            }
            for mutation in each(&self.policy["spec"], "mutations") {
                budget.renew(POLICY_BUDGET);
                let mutated = self.apply_one(mutation, &object, &rules.bindings(environment, &object, &params), &mut budget);
                match mutated {
                    Ok(mutated) => {
                        self.request.server.note_mutation(self.binding);
                        object = mutated;
                    }
                    Err(failure) if fails_closed(self.policy) || budget.is_exhausted() => return Err(failure),
                    Err(_) => {}
                }
            }
        }
        Ok(object)
    }

    /// The result has its defaults, which the next mutation may read.
    fn apply_one(&self, mutation: &Value, object: &Value, bindings: &Bindings<'_>, budget: &mut Budget) -> Result<Value, Failure> {
        let is_patch = mutation["patchType"] == "JSONPatch";
        let expression = text(&mutation[if is_patch { "jsonPatch" } else { "applyConfiguration" }], "expression");
        let program = compile(expression)?;
        let value = program.run(bindings, budget).map_err(|error| Failure::of(expression, &error, budget))?;
        let patch = value.to_json().filter(|patch| is_patch || patch.is_object());
        let patch = patch.ok_or_else(|| Failure(format!("expression '{expression}' did not return an object")))?;
        let changed = if is_patch {
            match json_patch(object, patch.to_string().as_bytes()) {
                // A failed `test` operation skips the patch.
                Err(error) if error.is_failed_test() => object.clone(),
                patched => patched.map_err(|error| Failure(error.to_string()))?,
            }
        } else {
            let schema = self.request.server.schema(self.matched).cloned().unwrap_or_else(|| schema(self.request, object));
            merge_configuration(object, &patch, &schema).map_err(|error| Failure(format!("error applying patch: {error}")))?
        };
        if changed == *object { Ok(changed) } else { self.request.server.decode_mutated(changed, self.matched).map_err(Failure) }
    }
}

/// How lists of the object merge.
fn schema(request: &Request<'_>, object: &Value) -> Schema {
    let Target::Resource { group, version, .. } = request.attributes.target else { return Schema::Any };
    let (group, version) = text(object, "apiVersion").split_once('/').unwrap_or((group, version));
    let kind = wheelhouse_schema::catalog_of(request.server.minor()).kind(group, version, text(object, "kind"));
    kind.map_or(Schema::Any, |kind| kind.schema.clone())
}

//! What a MutatingAdmissionPolicy must be.

use k8s_openapi::api::admissionregistration::v1::{MutatingAdmissionPolicy, Mutation};
use wheelhouse_cel::check::Environment;

use crate::admissionregistration::expressions::{self, Wanted};
use crate::admissionregistration::policy::{self, Common};
use crate::admissionregistration::rules;
use crate::prelude::*;

pub fn policy(object: &MutatingAdmissionPolicy) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    let spec = object.spec.clone().unwrap_or_default();
    let common = Common {
        failure_policy: &spec.failure_policy,
        param_kind: &spec.param_kind,
        match_constraints: &spec.match_constraints,
        match_conditions: &spec.match_conditions,
        variables: &spec.variables,
    };
    let environment = policy::validate(&common, &path, &mut errors);
    rules::mutating_operations(&spec.match_constraints, &path.child("matchConstraints"), &mut errors);
    let (mutations, here) = (items(&spec.mutations), path.child("mutations"));
    if mutations.is_empty() {
        errors.push(FieldError::required(&here, "mutations must contain at least one item"));
    }
    for (at, one) in mutations.iter().enumerate() {
        mutation(one, &environment, &here.index(at), &mut errors);
    }
    rules::required_policy(&spec.reinvocation_policy, rules::REINVOCATION_POLICIES, &path.child("reinvocationPolicy"), &mut errors);
    errors
}

/// The type says which of the two expressions there is.
fn mutation(mutation: &Mutation, environment: &Environment, path: &Path<'_>, errors: &mut ErrorList) {
    let apply = ("applyConfiguration", mutation.apply_configuration.as_ref().map(|a| text(&a.expression)));
    let patch = ("jsonPatch", mutation.json_patch.as_ref().map(|p| text(&p.expression)));
    let (wanted, other) = match mutation.patch_type.as_str() {
        "ApplyConfiguration" => (apply, patch),
        "JSONPatch" => (patch, apply),
        "" => {
            errors.push(FieldError::required(&path.child("patchType"), ""));
            return;
        }
        unknown => {
            errors.push(FieldError::not_supported(&path.child("patchType"), unknown, &["ApplyConfiguration", "JSONPatch"]));
            return;
        }
    };
    let type_ = &mutation.patch_type;
    let here = path.child(wanted.0);
    match wanted.1.map(str::trim) {
        Some("") => errors.push(FieldError::required(&here.child("expression"), "")),
        Some(text) => {
            let gives = if wanted.0 == "jsonPatch" { Wanted::Patches } else { Wanted::Object };
            expressions::compile(text, environment, &gives, &here.child("expression"), errors);
        }
        None => errors.push(FieldError::required(&here, format!("must be specified when patchType is {type_}"))),
    }
    if other.1.is_some() {
        let why = format!("must not be specified when patchType is {type_}");
        errors.push(FieldError::invalid(&path.child(other.0), format!("{{{}}}", other.0), why));
    }
}

//! ValidatingAdmissionPolicyBinding: puts a policy into force, with parameters, and says what a violation leads to.

use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicyBinding;

use super::{binding, rules};
use crate::prelude::*;

pub struct ValidatingAdmissionPolicyBindingKind;

const ACTIONS: &[&str] = &["Audit", "Deny", "Warn"];

impl TypedKind for ValidatingAdmissionPolicyBindingKind {
    type Object = ValidatingAdmissionPolicyBinding;

    const INFO: KindInfo = super::info("ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings", "validatingadmissionpolicybinding");
    const STRATEGY: Strategy = super::STRATEGY;

    fn default(object: &mut ValidatingAdmissionPolicyBinding) {
        if let Some(resources) = object.spec.match_resources.as_mut() {
            rules::default_match(resources);
        }
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut ValidatingAdmissionPolicyBinding, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }

    const COLUMNS: &'static [Column] = binding::COLUMNS;

    fn cells(object: &ValidatingAdmissionPolicyBinding, _: Timestamp) -> Vec<Value> {
        binding::cells(&object.spec.policy_name, &object.spec.param_ref)
    }
}

fn validate(object: &ValidatingAdmissionPolicyBinding) -> ErrorList {
    let spec = &object.spec;
    let mut errors = binding::validate(&spec.policy_name, &spec.param_ref, &spec.match_resources);
    let path = Path::new("spec");
    actions(&spec.validation_actions, &path.child("validationActions"), &mut errors);
    errors
}

fn actions(actions: &[String], path: &Path<'_>, errors: &mut ErrorList) {
    for (at, action) in actions.iter().enumerate() {
        validation::supported(action, ACTIONS, &path.index(at), errors);
        if actions[..at].contains(action) {
            errors.push(FieldError::duplicate(&path.index(at), action));
        }
    }
    let has = |name: &str| actions.iter().any(|a| a == name);
    if has("Deny") && has("Warn") {
        let why = "must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)";
        errors.push(FieldError::invalid(path, BadValue::typed(&actions), why));
    }
    if actions.is_empty() {
        errors.push(FieldError::required(path, "at least one validation action is required"));
    }
}

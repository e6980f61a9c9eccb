//! MutatingAdmissionPolicyBinding: puts a policy into force, with parameters.

use k8s_openapi::api::admissionregistration::v1::MutatingAdmissionPolicyBinding;

use super::{binding, rules};
use crate::prelude::*;

pub struct MutatingAdmissionPolicyBindingKind;

impl TypedKind for MutatingAdmissionPolicyBindingKind {
    type Object = MutatingAdmissionPolicyBinding;

    const INFO: KindInfo = super::info("MutatingAdmissionPolicyBinding", "mutatingadmissionpolicybindings", "mutatingadmissionpolicybinding");
    const GATE: Option<Gate> = Some(Gate::MutatingAdmissionPolicy);
    const STRATEGY: Strategy = super::STRATEGY;

    fn default(object: &mut MutatingAdmissionPolicyBinding) {
        if let Some(resources) = object.spec.as_mut().and_then(|s| s.match_resources.as_mut()) {
            rules::default_match(resources);
        }
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut MutatingAdmissionPolicyBinding, _: &RequestContext<'_>) -> Verdict {
        validate(object).into()
    }

    const COLUMNS: &'static [Column] = binding::COLUMNS;

    fn cells(object: &MutatingAdmissionPolicyBinding, _: Timestamp) -> Vec<Value> {
        let spec = object.spec.clone().unwrap_or_default();
        binding::cells(text(&spec.policy_name), &spec.param_ref)
    }
}

fn validate(object: &MutatingAdmissionPolicyBinding) -> ErrorList {
    let spec = object.spec.clone().unwrap_or_default();
    let mut errors = binding::validate(text(&spec.policy_name), &spec.param_ref, &spec.match_resources);
    rules::mutating_operations(&spec.match_resources, &Path::new("spec.matchResources"), &mut errors);
    errors
}

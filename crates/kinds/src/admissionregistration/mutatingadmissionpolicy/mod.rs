//! MutatingAdmissionPolicy: expressions that change objects before they are stored. A binding puts it into force.

mod validate;

use k8s_openapi::api::admissionregistration::v1::MutatingAdmissionPolicy;

use super::{expressions, policy, rules};
use crate::prelude::*;

pub struct MutatingAdmissionPolicyKind;

impl TypedKind for MutatingAdmissionPolicyKind {
    type Object = MutatingAdmissionPolicy;

    const INFO: KindInfo = super::info("MutatingAdmissionPolicy", "mutatingadmissionpolicies", "mutatingadmissionpolicy");
    const GATE: Option<Gate> = Some(Gate::MutatingAdmissionPolicy);
    const STRATEGY: Strategy = super::STRATEGY;

    fn default(object: &mut MutatingAdmissionPolicy) {
        let spec = object.spec.get_or_insert_default();
        spec.failure_policy.get_or_insert_with(|| "Fail".to_owned());
        spec.match_constraints.iter_mut().for_each(rules::default_match);
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut MutatingAdmissionPolicy, _: &RequestContext<'_>) -> Verdict {
        validate::policy(object).into()
    }

    fn prepare_update(new: &mut MutatingAdmissionPolicy, old: &MutatingAdmissionPolicy, _: &RequestContext<'_>) -> Verdict {
        expressions::validate_update(new, old, validate::policy).into()
    }

    const COLUMNS: &'static [Column] =
        &[table::NAME, table::integer("Mutations", "Number of mutations."), table::text("ParamKind", "Kind of the parameters."), table::AGE];

    fn cells(object: &MutatingAdmissionPolicy, _: Timestamp) -> Vec<Value> {
        let spec = object.spec.clone().unwrap_or_default();
        vec![items(&spec.mutations).len().into(), policy::param_kind_cell(&spec.param_kind)]
    }
}

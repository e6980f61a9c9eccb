//! ValidatingAdmissionPolicy: expressions that requests must satisfy. A binding puts it into force.

pub mod reconcile;
mod validate;

use k8s_openapi::api::admissionregistration::v1::{ValidatingAdmissionPolicy, ValidatingAdmissionPolicyStatus};

use super::{expressions, policy, rules};
use crate::prelude::*;
use crate::status_metadata;

pub struct ValidatingAdmissionPolicyKind;

impl TypedKind for ValidatingAdmissionPolicyKind {
    type Object = ValidatingAdmissionPolicy;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        ..super::info("ValidatingAdmissionPolicy", "validatingadmissionpolicies", "validatingadmissionpolicy")
    };
    const STRATEGY: Strategy = Strategy { reset_fields: &[("status", METADATA_AND_SPEC)], ..super::STRATEGY };

    fn default(object: &mut ValidatingAdmissionPolicy) {
        let spec = object.spec.get_or_insert_default();
        spec.failure_policy.get_or_insert_with(|| "Fail".to_owned());
        spec.match_constraints.iter_mut().for_each(rules::default_match);
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut ValidatingAdmissionPolicy, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(ValidatingAdmissionPolicyStatus::default());
        validate::policy(object).into()
    }

    fn prepare_update(new: &mut ValidatingAdmissionPolicy, old: &ValidatingAdmissionPolicy, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => expressions::validate_update(new, old, validate::policy).into(),
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                validate::status(new).into()
            }
        }
    }

    const COLUMNS: &'static [Column] =
        &[table::NAME, table::integer("Validations", "Number of validations."), table::text("ParamKind", "Kind of the parameters."), table::AGE];

    fn cells(object: &ValidatingAdmissionPolicy, _: Timestamp) -> Vec<Value> {
        let spec = object.spec.clone().unwrap_or_default();
        vec![items(&spec.validations).len().into(), policy::param_kind_cell(&spec.param_kind)]
    }
}

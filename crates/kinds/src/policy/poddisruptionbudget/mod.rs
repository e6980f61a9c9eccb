//! PodDisruptionBudget: how many of some pods may be taken down on purpose at once. Evictions are counted against it in their own
//! transaction.

pub mod reconcile;

use k8s_openapi::api::policy::v1::{PodDisruptionBudget, PodDisruptionBudgetStatus};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use crate::conditions;
use crate::prelude::*;

pub struct PodDisruptionBudgetKind;

impl TypedKind for PodDisruptionBudgetKind {
    type Object = PodDisruptionBudget;

    const INFO: KindInfo = KindInfo {
        short_names: &["pdb"],
        subresources: &[subresource::STATUS],
        generation: true,
        unconditional_update: false,
        ..KindInfo::namespaced("policy", "v1", "PodDisruptionBudget", "poddisruptionbudgets", "poddisruptionbudget")
    };
    const STRATEGY: Strategy =
        Strategy { metadata_on_update: MetadataCheck::Neither, backup: Some(Backup::intent(Rank::Configuration)), ..Strategy::DEFAULT };

    const NAME_RULE: NameRule = NameRule::Own;

    fn prepare_create(object: &mut PodDisruptionBudget, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(PodDisruptionBudgetStatus::default());
        validate(object).into()
    }

    fn prepare_update(new: &mut PodDisruptionBudget, old: &PodDisruptionBudget, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate(new).into(),
            Part::Status => validate_status(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = &[
        table::NAME,
        table::text("Min Available", "Minimum number of available pods."),
        table::text("Max Unavailable", "Maximum number of unavailable pods."),
        table::integer("Allowed Disruptions", "Number of disruptions currently allowed."),
        table::AGE,
    ];

    fn cells(object: &PodDisruptionBudget, _: Timestamp) -> Vec<Value> {
        let spec = object.spec.clone().unwrap_or_default();
        let shown = |value: &Option<IntOrString>| -> Value {
            match value {
                Some(IntOrString::Int(number)) => number.to_string().into(),
                Some(IntOrString::String(text)) => text.as_str().into(),
                None => "N/A".into(),
            }
        };
        let allowed = object.status.as_ref().and_then(|s| s.disruptions_allowed).unwrap_or_default();
        vec![shown(&spec.min_available), shown(&spec.max_unavailable), allowed.into()]
    }
}

fn validate(object: &PodDisruptionBudget) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    let spec = object.spec.clone().unwrap_or_default();
    if spec.min_available.is_some() && spec.max_unavailable.is_some() {
        let shown = validation::untagged(&spec, "io.k8s.api.policy.v1.PodDisruptionBudgetSpec");
        errors.push(FieldError::invalid(&path, shown, "minAvailable and maxUnavailable cannot be both set"));
    }
    for (field, value) in [("minAvailable", &spec.min_available), ("maxUnavailable", &spec.max_unavailable)] {
        if let Some(value) = value {
            validation::count_or_percent(value, &path.child(field), &mut errors);
            validation::at_most_all(value, &path.child(field), &mut errors);
        }
    }
    if let Some(selector) = &spec.selector {
        validation::label_selector(selector, &path.child("selector"), &mut errors);
    }
    if let Some(policy) = &spec.unhealthy_pod_eviction_policy
        && !matches!(policy.as_str(), "AlwaysAllow" | "IfHealthyBudget")
    {
        let allowed = ["AlwaysAllow", "IfHealthyBudget"];
        errors.push(FieldError::not_supported(&path.child("unhealthyPodEvictionPolicy"), policy, &allowed));
    }
    errors
}

fn validate_status(object: &PodDisruptionBudget) -> ErrorList {
    let mut errors = ErrorList::new();
    let status = object.status.clone().unwrap_or_default();
    conditions::validate(items(&status.conditions), &Path::new("status.conditions"), &mut errors);
    let counts = [
        ("disruptionsAllowed", status.disruptions_allowed),
        ("currentHealthy", status.current_healthy),
        ("desiredHealthy", status.desired_healthy),
        ("expectedPods", status.expected_pods),
    ];
    validation::nonnegative(&counts, &Path::new("status"), &mut errors);
    errors
}

//! MutatingWebhookConfiguration: servers elsewhere that may change objects before they are stored.

use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;

use super::{expressions, webhook};
use crate::prelude::*;

pub struct MutatingWebhookConfigurationKind;

impl TypedKind for MutatingWebhookConfigurationKind {
    type Object = MutatingWebhookConfiguration;

    const INFO: KindInfo = super::info("MutatingWebhookConfiguration", "mutatingwebhookconfigurations", "mutatingwebhookconfiguration");
    const STRATEGY: Strategy = super::STRATEGY;

    fn default(object: &mut MutatingWebhookConfiguration) {
        object.webhooks.iter_mut().flatten().for_each(webhook::default_mutating);
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut MutatingWebhookConfiguration, cx: &RequestContext<'_>) -> Verdict {
        webhook::verdict(validate(object), cx)
    }

    fn prepare_update(new: &mut MutatingWebhookConfiguration, old: &MutatingWebhookConfiguration, cx: &RequestContext<'_>) -> Verdict {
        webhook::verdict(expressions::validate_update(new, old, validate), cx)
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::integer("Webhooks", "Number of webhooks."), table::AGE];

    fn cells(object: &MutatingWebhookConfiguration, _: Timestamp) -> Vec<Value> {
        vec![items(&object.webhooks).len().into()]
    }
}

fn validate(object: &MutatingWebhookConfiguration) -> ErrorList {
    webhook::validate(items(&object.webhooks).iter().map(Into::into))
}

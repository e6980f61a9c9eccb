//! ValidatingWebhookConfiguration: servers elsewhere that may refuse requests.

use k8s_openapi::api::admissionregistration::v1::ValidatingWebhookConfiguration;

use super::{expressions, webhook};
use crate::prelude::*;

pub struct ValidatingWebhookConfigurationKind;

impl TypedKind for ValidatingWebhookConfigurationKind {
    type Object = ValidatingWebhookConfiguration;

    const INFO: KindInfo = super::info("ValidatingWebhookConfiguration", "validatingwebhookconfigurations", "validatingwebhookconfiguration");
    const STRATEGY: Strategy = super::STRATEGY;

    fn default(object: &mut ValidatingWebhookConfiguration) {
        object.webhooks.iter_mut().flatten().for_each(webhook::default_validating);
    }

    fn gated_rules(object: &Value, _: Minor) -> Vec<GatedError> {
        super::gated_rules(object)
    }

    fn prepare_create(object: &mut ValidatingWebhookConfiguration, cx: &RequestContext<'_>) -> Verdict {
        webhook::verdict(validate(object), cx)
    }

    fn prepare_update(new: &mut ValidatingWebhookConfiguration, old: &ValidatingWebhookConfiguration, cx: &RequestContext<'_>) -> Verdict {
        webhook::verdict(expressions::validate_update(new, old, validate), cx)
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::integer("Webhooks", "Number of webhooks."), table::AGE];

    fn cells(object: &ValidatingWebhookConfiguration, _: Timestamp) -> Vec<Value> {
        vec![items(&object.webhooks).len().into()]
    }
}

fn validate(object: &ValidatingWebhookConfiguration) -> ErrorList {
    webhook::validate(items(&object.webhooks).iter().map(Into::into))
}

//! ResourceClaimTemplate: the claims that pods get one each of. It never changes.

use k8s_openapi::api::resource::v1::ResourceClaimTemplate;

use super::{GROUP, admin_access, claim};
use crate::core::pod::validate::volumes::claim_metadata;
use crate::prelude::*;

pub struct ResourceClaimTemplateKind;

const SPEC: &str = "io.k8s.api.resource.v1.ResourceClaimTemplateSpec";

impl TypedKind for ResourceClaimTemplateKind {
    type Object = ResourceClaimTemplate;

    const INFO: KindInfo = KindInfo::namespaced(GROUP, "v1", "ResourceClaimTemplate", "resourceclaimtemplates", "resourceclaimtemplate");
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        validate_in_cluster: Some(admin_access::validate_template),
        backup: Some(Backup::intent(Rank::Configuration)),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut ResourceClaimTemplate) {
        claim::apply_defaults(object.spec.spec.devices.get_or_insert_default());
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        claim::gated_rules(object, "spec.spec.devices", minor)
    }

    fn prepare_create(object: &mut ResourceClaimTemplate, cx: &RequestContext<'_>) -> Verdict {
        validate(object, cx.minor).into()
    }

    fn prepare_update(new: &mut ResourceClaimTemplate, old: &ResourceClaimTemplate, cx: &RequestContext<'_>) -> Verdict {
        let mut errors = validate(new, cx.minor);
        if new.spec != old.spec {
            errors.push(FieldError::immutable(&Path::new("spec"), validation::untagged(&new.spec, SPEC)));
        }
        errors.into()
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::AGE];
}

fn validate(object: &ResourceClaimTemplate, minor: Minor) -> ErrorList {
    let mut errors = ErrorList::new();
    let path = Path::new("spec");
    if let Some(metadata) = &object.spec.metadata {
        claim_metadata(metadata, &path.child("metadata"), &mut errors);
    }
    let (devices, spec) = (object.spec.spec.devices.clone().unwrap_or_default(), path.child("spec"));
    claim::validate(&devices, minor, &spec.child("devices"), &mut errors);
    errors
}

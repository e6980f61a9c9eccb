//! ResourceClaim: devices that a pod asks for. What is asked never changes; the scheduler writes into the status what is given, and the
//! kubelet and drivers what became of it.

mod backup;
mod validate;

use k8s_openapi::api::resource::v1::{ResourceClaim, ResourceClaimStatus};

use super::{GROUP, admin_access, claim};
use crate::prelude::*;
use crate::status_metadata;

pub struct ResourceClaimKind;

pub const SPEC: &str = "io.k8s.api.resource.v1.ResourceClaimSpec";

impl TypedKind for ResourceClaimKind {
    type Object = ResourceClaim;

    const INFO: KindInfo =
        KindInfo { subresources: &[subresource::STATUS], ..KindInfo::namespaced(GROUP, "v1", "ResourceClaim", "resourceclaims", "resourceclaim") };
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", METADATA_AND_SPEC)],
        metadata_on_update: MetadataCheck::Both,
        validate_in_cluster: Some(admin_access::validate_claim),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut ResourceClaim) {
        claim::apply_defaults(object.spec.devices.get_or_insert_default());
        validate::default_tolerations(object);
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        claim::gated_rules(object, "spec.devices", minor)
    }

    fn prepare_create(object: &mut ResourceClaim, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(ResourceClaimStatus::default());
        let mut errors = ErrorList::new();
        let (devices, spec) = (object.spec.devices.clone().unwrap_or_default(), Path::new("spec"));
        claim::validate(&devices, cx.minor, &spec.child("devices"), &mut errors);
        errors.into()
    }

    fn prepare_update(new: &mut ResourceClaim, old: &ResourceClaim, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => {
                let mut errors = ErrorList::new();
                if new.spec != old.spec {
                    errors.push(FieldError::immutable(&Path::new("spec"), validation::untagged(&new.spec, SPEC)));
                }
                errors.into()
            }
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                validate::drop_deallocated(new, old);
                validate::status(new, old).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[table::NAME, table::text("State", "Allocation and reservation state."), table::AGE];

    fn cells(object: &ResourceClaim, _: Timestamp) -> Vec<Value> {
        vec![state(object).into()]
    }
}

fn state(object: &ResourceClaim) -> String {
    let is_deleted = object.metadata.deletion_timestamp.is_some();
    let status = object.status.clone().unwrap_or_default();
    let is_reserved = !items(&status.reserved_for).is_empty();
    let mut states = Vec::new();
    if is_deleted {
        states.push("deleted");
    }
    if status.allocation.is_some() {
        states.push("allocated");
        if is_reserved {
            states.push("reserved");
        }
    } else if !is_deleted {
        states.push("pending");
    }
    states.join(",")
}

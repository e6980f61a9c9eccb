//! PersistentVolumeClaim: a request for storage.
//!
//! Once it is bound its spec is fixed, but for the size, which may grow, and the attributes class.

pub mod backup;
mod changes;
mod columns;
mod data;
mod data_source;
pub mod mark;
pub mod reconcile;
mod refill;
mod restore;
mod status;
pub mod validate;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, PersistentVolumeClaimStatus};

use crate::core::pod::defaults::or_text;
use crate::prelude::*;
use crate::warnings;

pub use columns::short_modes;

pub struct PersistentVolumeClaimKind;

impl TypedKind for PersistentVolumeClaimKind {
    type Object = PersistentVolumeClaim;

    const INFO: KindInfo = KindInfo {
        short_names: &["pvc"],
        subresources: &[subresource::STATUS],
        ..KindInfo::namespaced("", "v1", "PersistentVolumeClaim", "persistentvolumeclaims", "persistentvolumeclaim")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::storage::claim),
        // Kubernetes stores a new claim without a phase and defaults it on read, so the first update always differs from what is stored.
        first_update_writes: true,
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut PersistentVolumeClaim) {
        or_text(&mut object.status.get_or_insert_default().phase, "Pending");
        let spec = object.spec.get_or_insert_default();
        spec.volume_mode.get_or_insert_with(|| "Filesystem".to_owned());
    }

    fn prepare_create(object: &mut PersistentVolumeClaim, _: &RequestContext<'_>) -> Verdict {
        if let Some(spec) = object.spec.as_mut() {
            data_source::prepare(spec, None);
        }
        object.status = Some(PersistentVolumeClaimStatus { phase: Some("Pending".to_owned()), ..PersistentVolumeClaimStatus::default() });
        validate::create(object).into()
    }

    fn prepare_update(new: &mut PersistentVolumeClaim, old: &PersistentVolumeClaim, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => {
                // The stored claim may predate a default, which must not count as a change.
                let old = &mut old.clone();
                Self::default(old);
                data_source::mirror(old.spec.get_or_insert_default());
                data_source::prepare(new.spec.get_or_insert_default(), old.spec.as_ref());
                validate::update(new, old).into()
            }
            Part::Status => status::validate(new).into(),
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &PersistentVolumeClaim, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}

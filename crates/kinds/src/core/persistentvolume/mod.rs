//! PersistentVolume: a piece of storage that a claim can be bound to. Where it lies never changes.

mod backup;
mod columns;
pub mod copies;
pub(crate) mod defaults;
pub mod disk;
pub mod matching;
pub mod node_disk;
pub mod reconcile;
mod sources;
pub mod trash;
mod validate;

use k8s_openapi::api::core::v1::{PersistentVolume, PersistentVolumeStatus};

use crate::core::pod::defaults::or_text;
use crate::prelude::*;
use crate::warnings;

pub use sources::source;
pub use validate::access_modes;

pub struct PersistentVolumeKind;

impl TypedKind for PersistentVolumeKind {
    type Object = PersistentVolume;

    const INFO: KindInfo = KindInfo {
        short_names: &["pv"],
        subresources: &[subresource::STATUS],
        ..KindInfo::cluster("", "v1", "PersistentVolume", "persistentvolumes", "persistentvolume")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::storage::volume),
        backup: Some(backup::RULES),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut PersistentVolume) {
        or_text(&mut object.status.get_or_insert_default().phase, "Pending");
        defaults::apply(object.spec.get_or_insert_default());
    }

    fn prepare_create(object: &mut PersistentVolume, cx: &RequestContext<'_>) -> Verdict {
        object.status = Some(PersistentVolumeStatus {
            phase: Some("Pending".to_owned()),
            last_phase_transition_time: validation::time(cx.now),
            ..PersistentVolumeStatus::default()
        });
        validate::create(object).into()
    }

    fn prepare_update(new: &mut PersistentVolume, old: &PersistentVolume, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => {
                // The stored volume may predate a default, which must not count as a change.
                let old = &mut old.clone();
                Self::default(old);
                validate::update(new, old).into()
            }
            Part::Status => {
                let phase = |object: &PersistentVolume| object.status.as_ref().and_then(|s| s.phase.clone());
                let moved = phase(new) != phase(old);
                let before = old.status.as_ref().and_then(|s| s.last_phase_transition_time.clone());
                if let Some(status) = new.status.as_mut() {
                    let given = status.last_phase_transition_time.clone().filter(|given| Some(given) != before.as_ref());
                    status.last_phase_transition_time = if moved { given.or_else(|| validation::time(cx.now)) } else { given.or(before) };
                }
                Verdict::default()
            }
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &PersistentVolume, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}

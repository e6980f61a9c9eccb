//! CSIDriver: what a storage driver can do and needs. Its name is the driver's.
//!
//! The generation counts changes from nothing: a new object has none.

mod columns;
mod validate;

use k8s_openapi::api::storage::v1::CSIDriver;

use crate::prelude::*;
use crate::warnings;

pub struct CSIDriverKind;

impl TypedKind for CSIDriverKind {
    type Object = CSIDriver;

    const INFO: KindInfo =
        KindInfo { unconditional_update: false, ..KindInfo::cluster("storage.k8s.io", "v1", "CSIDriver", "csidrivers", "csidriver") };
    const STRATEGY: Strategy =
        Strategy { warnings: Some(warnings::storage::csi_driver), backup: Some(Backup::intent(Rank::Cluster)), ..Strategy::DEFAULT };
    const DEFAULTING_GATES: &'static [Gate] = &[Gate::VolumeLimitScaling];

    fn default(object: &mut CSIDriver) {
        let spec = &mut object.spec;
        spec.attach_required.get_or_insert(true);
        spec.pod_info_on_mount.get_or_insert(false);
        spec.storage_capacity.get_or_insert(false);
        spec.requires_republish.get_or_insert(false);
        spec.se_linux_mount.get_or_insert(false);
        spec.fs_group_policy.get_or_insert_with(|| "ReadWriteOnceWithFSType".to_owned());
        if items(&spec.volume_lifecycle_modes).is_empty() {
            spec.volume_lifecycle_modes = Some(vec!["Persistent".to_owned()]);
        }
    }

    fn gated_defaults(object: &mut CSIDriver, minor: Minor) {
        if minor.has(Gate::VolumeLimitScaling) {
            object.spec.prevent_pod_scheduling_if_missing.get_or_insert(false);
        }
    }

    fn prepare_create(object: &mut CSIDriver, _: &RequestContext<'_>) -> Verdict {
        validate::create(object).into()
    }

    fn prepare_update(new: &mut CSIDriver, old: &CSIDriver, _: &RequestContext<'_>) -> Verdict {
        if new.spec != old.spec {
            new.metadata.generation = Some(old.metadata.generation.unwrap_or(0) + 1);
        }
        validate::update(new, old).into()
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &CSIDriver, _: Timestamp) -> Vec<Value> {
        columns::cells(object)
    }
}

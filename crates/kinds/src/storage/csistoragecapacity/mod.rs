//! CSIStorageCapacity: how much a storage class can still give in one part of the topology. The driver writes it for the scheduler.

mod validate;

use k8s_openapi::api::storage::v1::CSIStorageCapacity;

use crate::prelude::*;
use crate::warnings;

pub struct CSIStorageCapacityKind;

impl TypedKind for CSIStorageCapacityKind {
    type Object = CSIStorageCapacity;

    const INFO: KindInfo = KindInfo {
        unconditional_update: false,
        ..KindInfo::namespaced("storage.k8s.io", "v1", "CSIStorageCapacity", "csistoragecapacities", "csistoragecapacity")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_update: MetadataCheck::Both,
        warnings: Some(warnings::node_labels::storage_capacity),
        backup: Some(Backup::OBSERVATION),
        ..Strategy::DEFAULT
    };

    fn prepare_create(object: &mut CSIStorageCapacity, _: &RequestContext<'_>) -> Verdict {
        validate::create(object).into()
    }

    fn prepare_update(new: &mut CSIStorageCapacity, old: &CSIStorageCapacity, _: &RequestContext<'_>) -> Verdict {
        validate::update(new, old).into()
    }

    // Upstream has a printer for it and does not use it.
    const COLUMNS: &'static [Column] = &[table::NAME, table::CREATED_AT];
}

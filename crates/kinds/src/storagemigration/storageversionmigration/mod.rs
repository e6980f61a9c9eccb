//! StorageVersionMigration (KEP-4192): asks that every object of a resource be stored again, in the resource's present storage version.

pub mod reconcile;
mod types;
mod validate;

pub use types::{GroupResource, StorageVersionMigration, StorageVersionMigrationSpec, StorageVersionMigrationStatus};

use crate::prelude::*;
use crate::status_metadata;
use types::{FAILED, RUNNING, SUCCEEDED};

pub struct StorageVersionMigrationKind;

impl TypedKind for StorageVersionMigrationKind {
    type Object = StorageVersionMigration;

    const INFO: KindInfo = KindInfo {
        subresources: &[subresource::STATUS],
        unconditional_update: false,
        ..KindInfo::cluster("storagemigration.k8s.io", "v1", "StorageVersionMigration", "storageversionmigrations", "storageversionmigration")
    };
    const GATE: Option<Gate> = Some(Gate::StorageVersionMigrator);
    const STRATEGY: Strategy = Strategy {
        reset_fields: &[("status", METADATA_AND_SPEC)],
        metadata_on_update: MetadataCheck::Both,
        // It stands for one run, which a restore or a clone must not repeat.
        backup: Some(Backup::new(Meaning::External, Rank::Workload)),
        ..Strategy::DEFAULT
    };

    fn prepare_create(migration: &mut StorageVersionMigration, _: &RequestContext<'_>) -> Verdict {
        migration.status = Some(StorageVersionMigrationStatus::default());
        validate::spec(migration, None).into()
    }

    fn prepare_update(new: &mut StorageVersionMigration, old: &StorageVersionMigration, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::spec(new, Some(old)).into(),
            Part::Status => {
                status_metadata::restore(&mut new.metadata, &old.metadata);
                validate::status(new, old).into()
            }
        }
    }

    const COLUMNS: &'static [Column] = &[
        Column { format: "", ..table::NAME },
        table::text("Resource", "The resource whose objects are migrated."),
        table::text("Status", "Running, Succeeded, Failed or Unknown."),
    ];

    fn cells(migration: &StorageVersionMigration, _: Timestamp) -> Vec<Value> {
        let mut holding = migration.conditions().iter().filter(|condition| condition.status == "True").map(|condition| condition.type_.as_str());
        let status = holding.rfind(|kind| [RUNNING, SUCCEEDED, FAILED].contains(kind)).unwrap_or("Unknown");
        vec![table::name(&migration.metadata), migration.spec.resource.to_string().into(), status.into()]
    }
}

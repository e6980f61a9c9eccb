//! What a migration of a custom resource writes to its definition: the condition `StorageMigrating`, and at the end `status.storedVersions`.
//!
//! The condition records the definition's generation. If that has changed by the end, so may have the storage version, and the list stays.

use serde_json::{Value, json};
use wheelhouse_base::Timestamp;

use super::StorageVersionMigration;
use crate::apiextensions::builtin;
use crate::apiextensions::customresourcedefinition::Summary;
use crate::apiextensions::customresourcedefinition::reconcile::DEFINITIONS;
use crate::framework::status::set_condition;
use crate::plan::{Operation, PatchStrategy};
use crate::time::api_time;
use crate::validation::{items, text};
use crate::view::{Key, Record, View};

const MIGRATING: &str = "StorageMigrating";

#[derive(Clone, Copy)]
pub enum Ending {
    /// This controller has rewritten every object.
    Migrated,
    /// Another client has set `Succeeded`.
    Declared,
    Failed,
}

pub fn begin(migration: &StorageVersionMigration, view: &View, now: Timestamp) -> Option<Operation> {
    let message = format!("Migration {} is running", text(&migration.metadata.name));
    patch(find(migration, view)?, ["True", "MigrationRunning", &message], None, now)
}

pub fn end(migration: &StorageVersionMigration, ending: Ending, view: &View, now: Timestamp) -> Option<Operation> {
    let record = find(migration, view)?;
    let definition = Summary::of(record)?;
    let began = items(&definition.status.conditions).iter().find(|condition| condition.type_ == MIGRATING && condition.status == "True")?;
    let (reason, message, stored) = match ending {
        Ending::Migrated if began.observed_generation == record.meta.generation => {
            let storage = definition.spec.versions.iter().find(|version| version.storage).map(|version| version.name.as_str());
            ("MigrationSucceeded", "The migration has succeeded and the stored versions have been updated", storage)
        }
        Ending::Migrated => {
            ("MigrationSucceeded", "The migration has succeeded but the stored versions have not been updated due to a generation mismatch", None)
        }
        Ending::Declared => ("MigrationSucceeded", "The migration has succeeded", None),
        Ending::Failed => ("MigrationFailed", "The migration has failed", None),
    };
    patch(record, ["False", reason, message], stored, now)
}

fn find<'a>(migration: &StorageVersionMigration, view: &'a View) -> Option<&'a Record> {
    let resource = &migration.spec.resource;
    let record = view.record(&DEFINITIONS, &Key::cluster(resource.to_string()))?;
    (!builtin::owns_storage(view.minor(), &resource.group, &resource.resource)).then_some(&**record)
}

fn patch(record: &Record, [status, reason, message]: [&str; 3], stored: Option<&str>, now: Timestamp) -> Option<Operation> {
    let conditions: Value = json!(Summary::of(record)?.status.conditions);
    let mut patch = json!({"metadata": {"resourceVersion": record.revision.to_string()}, "status": {"conditions": conditions}});
    let condition = json!({
        "type": MIGRATING, "status": status, "reason": reason, "message": message,
        "lastTransitionTime": api_time(now), "observedGeneration": record.meta.generation,
    });
    set_condition(&mut patch, condition);
    if let Some(stored) = stored {
        patch["status"]["storedVersions"] = json!([stored]);
    }
    Some(Operation::Patch { resource: DEFINITIONS, key: record.key.clone(), subresource: "status", strategy: PatchStrategy::Merge, patch })
}

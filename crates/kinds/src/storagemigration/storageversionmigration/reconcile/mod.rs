//! `storage-version-migrator-controller`: sends an empty patch to every object of a resource, which stores it in the present storage version.
//!
//! ```text
//! oldest for its resource -> Running (and StorageMigrating on the CRD) -> page, pause, page ... -> the CRD's storedVersions -> Succeeded
//! ```
//!
//! The place in the list is kept in memory, so a new leader begins again; a patch of a migrated object writes nothing. Kubernetes skips objects
//! that are newer than the migration. Here none is skipped, because a restore gives new revisions to objects in an old version.

mod definition;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Serialize};
use serde_json::json;
use wheelhouse_base::Timestamp;

use super::types::{FAILED, GroupResource, RUNNING, SUCCEEDED, StorageVersionMigration, StorageVersionMigrationStatus};
use crate::plan::{Effect, EffectKind, Operation, Plan};
use crate::reconciler::{Context, Reconciler, Trigger};
use crate::time::{api_time, timestamp};
use crate::validation::text;
use crate::view::{Key, ObjectChange, Record, ResourceName, View};

const MIGRATIONS: ResourceName = ResourceName::new("storagemigration.k8s.io", "storageversionmigrations");

/// Objects that one effect rewrites.
pub const PAGE: u32 = 50;
/// Between two pages of a cluster, whichever migrations they belong to: at most 500 objects a second.
const PAUSE: Duration = Duration::from_millis(100);
/// Before the first page, so that writes which began under the previous storage version have ended.
const SETTLE: Duration = Duration::from_secs(2);
/// After a page that may work later.
const RETRY: Duration = Duration::from_secs(5);
/// A migration may be created this long before its resource.
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// An object's refusal is cut to this many bytes, well within the limit of a condition's message.
const MAX_MESSAGE: usize = 4096;

/// The outcome of [`EffectKind::RewriteObjects`]. A failure that may pass is the effect's error.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Page {
    /// With the continue token of the next page.
    More(String),
    Last,
    /// Discovery does not list the resource.
    Unknown,
    /// With the reason why the migration cannot succeed.
    Refused(String),
}

/// Keyed by the migration.
pub struct MigrationController;

#[derive(Default)]
pub struct Memory {
    runs: BTreeMap<Key, Run>,
    /// No page begins before this time.
    paused_until: Timestamp,
}

/// How far a running migration has come under this leader.
struct Run {
    uid: String,
    continue_token: String,
    due: Timestamp,
    /// Kept until the status has it.
    outcome: Option<Result<(), String>>,
}

impl Reconciler for MigrationController {
    type Memory = Memory;

    fn name(&self) -> &'static str {
        "storage-version-migrator-controller"
    }

    fn triggers(&self) -> Vec<Trigger> {
        vec![Trigger::itself(MIGRATIONS), Trigger { resource: MIGRATIONS, keys: successors }]
    }

    fn reconcile(&self, key: &Key, view: &View, cx: &Context<'_>, memory: &mut Memory) -> Plan {
        let migration = view.get::<StorageVersionMigration>("", &key.name);
        if let Some(running) = migration.as_ref().filter(|migration| migration.is(RUNNING) && !migration.has_ended()) {
            return advance(key, running, view, cx, memory);
        }
        memory.runs.remove(key);
        let operations = match migration {
            // Another client has written the outcome, so nothing is known of the objects.
            Some(migration) if migration.is(RUNNING) => end(&migration, None, view, cx.now),
            Some(migration) if !migration.has_ended() && is_next(&migration, view) => begin(&migration, view, cx.now),
            _ => Vec::new(),
        };
        Plan { operations, ..Plan::default() }
    }
}

/// A migration that ends or goes lets the next one of its resource begin.
fn successors(view: &View, change: &ObjectChange) -> Vec<Key> {
    let [old, new] = [&change.old, &change.new].map(|record| record.as_deref().and_then(Record::typed::<StorageVersionMigration>));
    let Some(old) = old.filter(|_| new.as_deref().is_none_or(StorageVersionMigration::has_ended)) else { return Vec::new() };
    unfinished(&old.spec.resource, view).map(|migration| Key::cluster(text(&migration.metadata.name))).collect()
}

fn unfinished(resource: &GroupResource, view: &View) -> impl Iterator<Item = Arc<StorageVersionMigration>> {
    let of_resource = view.list::<StorageVersionMigration>(None).filter(move |migration| migration.spec.resource == *resource);
    of_resource.filter(|migration| migration.is(RUNNING) || !migration.has_ended())
}

/// One migration of a resource runs at a time, the oldest first.
fn is_next(migration: &StorageVersionMigration, view: &View) -> bool {
    let order = |of: &StorageVersionMigration| (created(of), of.metadata.name.clone());
    let own = order(migration);
    unfinished(&migration.spec.resource, view).all(|other| !other.is(RUNNING) && order(&other) >= own)
}

fn created(migration: &StorageVersionMigration) -> Timestamp {
    migration.metadata.creation_timestamp.as_ref().map(timestamp).unwrap_or_default()
}

fn begin(migration: &StorageVersionMigration, view: &View, now: Timestamp) -> Vec<Operation> {
    let mut status = migration.status.clone().unwrap_or_default();
    if migration.resource_version().is_empty() {
        status.resource_version = Some(view.revision().to_string());
    }
    set_condition(&mut status, [RUNNING, "True", "MigrationRunning", "The migration is running"], now);
    definition::begin(migration, view, now).into_iter().chain([Operation::status(migration, &status)]).collect()
}

fn advance(key: &Key, migration: &StorageVersionMigration, view: &View, cx: &Context<'_>, memory: &mut Memory) -> Plan {
    let uid = text(&migration.metadata.uid);
    let fresh = || Run { uid: uid.to_owned(), continue_token: String::new(), due: cx.now.plus(SETTLE), outcome: None };
    let run = memory.runs.entry(key.clone()).or_insert_with(fresh);
    if run.uid != uid {
        *run = fresh();
    }
    if let Some(outcome) = cx.effects.get(&(EffectKind::RewriteObjects, uid.to_owned())) {
        run.due = cx.now.plus(RETRY);
        match outcome.as_ref().ok().and_then(|page| Page::deserialize(page).ok()) {
            Some(Page::More(token)) => {
                run.continue_token = token;
                run.due = cx.now.plus(PAUSE);
            }
            Some(Page::Last) => run.outcome = Some(Ok(())),
            Some(Page::Refused(why)) => run.outcome = Some(Err(why)),
            Some(Page::Unknown) if cx.now.since(created(migration)) >= DISCOVERY_TIMEOUT => {
                run.outcome = Some(Err("resource does not exist in discovery".to_owned()));
            }
            Some(Page::Unknown) | None => {}
        }
    }
    let mut plan = Plan::default();
    let due = run.due.max(memory.paused_until);
    if let Some(outcome) = &run.outcome {
        plan.operations = end(migration, Some(outcome), view, cx.now);
    } else if due > cx.now {
        plan.requeue_at = Some(due);
    } else {
        memory.paused_until = cx.now.plus(PAUSE);
        let GroupResource { group, resource } = &migration.spec.resource;
        let input = json!({"group": group, "resource": resource, "continue": run.continue_token});
        plan.effects.push(Effect { kind: EffectKind::RewriteObjects, id: uid.to_owned(), input });
    }
    plan
}

/// The definition comes first, so a client that sees `Succeeded` can remove the old version from it at once.
fn end(migration: &StorageVersionMigration, outcome: Option<&Result<(), String>>, view: &View, now: Timestamp) -> Vec<Operation> {
    let mut status = migration.status.clone().unwrap_or_default();
    set_condition(&mut status, [RUNNING, "False", "MigrationCompleted", "Migration completed"], now);
    let ending = match outcome {
        Some(Ok(())) => {
            set_condition(&mut status, [SUCCEEDED, "True", "StorageVersionMigrationSucceeded", ""], now);
            definition::Ending::Migrated
        }
        Some(Err(why)) => {
            set_condition(&mut status, [FAILED, "True", "StorageVersionMigrationFailed", &why[..why.floor_char_boundary(MAX_MESSAGE)]], now);
            definition::Ending::Failed
        }
        None if migration.is(FAILED) => definition::Ending::Failed,
        None => definition::Ending::Declared,
    };
    definition::end(migration, ending, view, now).into_iter().chain([Operation::status(migration, &status)]).collect()
}

fn set_condition(status: &mut StorageVersionMigrationStatus, fields: [&str; 4], now: Timestamp) {
    let [type_, value, reason, message] = fields.map(str::to_owned);
    let conditions = status.conditions.get_or_insert_default();
    conditions.retain(|condition| condition.type_ != type_);
    conditions.push(Condition { type_, status: value, reason, message, last_transition_time: api_time(now), observed_generation: None });
}

#[cfg(test)]
mod tests;

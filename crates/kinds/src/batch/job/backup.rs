//! Jobs in a backup: intent, unless a CronJob or an operator has created them.

use serde_json::Value;

use crate::framework::backup::{Backup, Rank, generated_if_controlled, remove};
use crate::framework::import::Import;
use crate::framework::restore::{Restore, has_condition, keep, template_mounts};

pub const RULES: Backup = Backup::intent(Rank::Workload)
    .except(generated_if_controlled)
    .detached_by(crate::batch::suspend_in_clone)
    .portable_by(remove_generated_selector)
    .keeping_progress(keep_progress)
    .restored_as(&RESTORE)
    .imported_as(&IMPORT);

/// The status says that the Job has run.
const RESTORE: Restore = Restore { keeps_status: true, inherit: keep_finished, mounts, ..Restore::WORKLOAD };

const IMPORT: Import = Import { as_created: accept_selector, ..Import::DEFAULT };

/// The labels that tie a Job's pods to its uid.
const UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];

fn remove_generated_selector(job: &mut Value) {
    if job["spec"]["manualSelector"] != true {
        remove(job, "/spec", &["selector"]);
        remove(job, "/metadata/labels", &UID_LABELS);
        remove(job, "/spec/template/metadata/labels", &UID_LABELS);
    }
}

fn mounts(job: &Value, claim: &str) -> bool {
    template_mounts(job, claim) && !is_finished(job)
}

fn is_finished(job: &Value) -> bool {
    has_condition(job, "Complete") || has_condition(job, "Failed")
}

/// Gives a Job the status of the one that it replaces, if only that one has finished.
fn keep_finished(job: &mut Value, replaced: &Value) {
    if is_finished(replaced) && !is_finished(job) {
        keep(job, replaced, "status");
    }
}

/// The status counts the pods that have ended, and the restore leaves pods as they are.
fn keep_progress(job: &mut Value, live: &Value) {
    if job["metadata"]["uid"] == live["metadata"]["uid"] {
        keep(job, live, "status");
    } else {
        keep_finished(job, live);
    }
}

/// The selector is generated already, and older versions used other labels for it.
fn accept_selector(job: &mut Value) {
    if let Some(spec) = job.get_mut("spec").and_then(Value::as_object_mut) {
        spec.insert("manualSelector".into(), true.into());
    }
}

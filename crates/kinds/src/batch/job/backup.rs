//! Jobs in a backup: intent, unless a CronJob or an operator has created them.

use serde_json::Value;

use crate::framework::backup::{Backup, Rank, generated_if_controlled, remove};

pub const RULES: Backup = Backup::intent(Rank::Workload).except(generated_if_controlled).portable_by(remove_generated_selector);

/// The labels that tie a Job's pods to its uid.
const UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];

fn remove_generated_selector(job: &mut Value) {
    if job["spec"]["manualSelector"] != true {
        remove(job, "/spec", &["selector"]);
        remove(job, "/metadata/labels", &UID_LABELS);
        remove(job, "/spec/template/metadata/labels", &UID_LABELS);
    }
}

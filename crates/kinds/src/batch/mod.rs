//! `batch/v1`.

pub mod cronjob;
pub mod job;

use serde_json::Value;

/// Label of the CronJobs and Jobs that were running in the source of a clone, and that the clone has suspended.
pub const SUSPENDED_BY_CLONE: &str = "wheelhouse.dev/suspended-by-clone";

/// The source does this work already, and a clone has its passwords. `object` is a CronJob or a Job.
fn suspend_in_clone(object: &mut Value) {
    let is_finished = ["Complete", "Failed"].iter().any(|condition| crate::framework::restore::has_condition(object, condition));
    if object["spec"]["suspend"] != true && !is_finished {
        object["spec"]["suspend"] = true.into();
        object["metadata"]["labels"][SUSPENDED_BY_CLONE] = "true".into();
    }
}

//! `kubectl get cronjobs`.

use k8s_openapi::api::batch::v1::CronJob;

use crate::apps::workload;
use crate::prelude::*;

pub const COLUMNS: &[Column] = &[
    table::NAME,
    table::text("Schedule", "Schedule in cron format."),
    table::text("Timezone", "Time zone of the schedule."),
    table::boolean("Suspend", "Whether scheduling is suspended."),
    table::integer("Active", "Number of running Jobs."),
    table::text("Last Schedule", "Time since the last Job was scheduled."),
    table::AGE,
    workload::CONTAINERS,
    workload::IMAGES,
    workload::SELECTOR_COLUMN,
];

pub fn cells(object: &CronJob, now: Timestamp) -> Vec<Value> {
    let spec = object.spec.clone();
    let status = object.status.clone().unwrap_or_default();
    let job = spec.job_template.spec.clone().unwrap_or_default();
    let last = status.last_schedule_time.as_ref().map_or_else(|| "<none>".to_owned(), |t| table::since(Some(t), now));
    let (containers, images) = workload::containers_and_images(Some(&job.template));
    vec![
        spec.schedule.as_str().into(),
        spec.time_zone.as_deref().unwrap_or("<none>").into(),
        // The cell is text under a column of booleans, as upstream has it.
        if spec.suspend == Some(true) { "True".into() } else { "False".into() },
        items(&status.active).len().into(),
        last.into(),
        containers,
        images,
        workload::selector_cell(job.selector.as_ref()),
    ]
}

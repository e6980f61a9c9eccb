//! CronJob: a Job at every tick of a schedule.

mod columns;
mod schedule;
mod validate;
pub(crate) mod zone;

pub mod reconcile;

use k8s_openapi::api::batch::v1::{CronJob, CronJobStatus};

use crate::core::pod::defaults::or_text;
use crate::framework::backup::remove;
use crate::framework::cluster_state::ApiResult;
use crate::framework::restore::{Present, Restore, template_mounts};
use crate::prelude::*;
use crate::warnings;

pub struct CronJobKind;

impl TypedKind for CronJobKind {
    type Object = CronJob;

    const INFO: KindInfo = KindInfo {
        short_names: &["cj"],
        categories: &["all"],
        subresources: &[subresource::STATUS],
        generation: true,
        ..KindInfo::namespaced("batch", "v1", "CronJob", "cronjobs", "cronjob")
    };
    const STRATEGY: Strategy = Strategy {
        metadata_on_status: StatusMetadataCheck::Nothing,
        warnings: Some(warnings::workload::cron_job),
        backup: Some(Backup::intent(Rank::Workload).detached_by(super::suspend_in_clone).keeping_progress(keep_schedule).restored_as(&RESTORE)),
        ..Strategy::DEFAULT
    };

    fn default(object: &mut CronJob) {
        let spec = &mut object.spec;
        or_text(&mut spec.concurrency_policy, "Allow");
        spec.suspend.get_or_insert(false);
        spec.successful_jobs_history_limit.get_or_insert(3);
        spec.failed_jobs_history_limit.get_or_insert(1);
        super::job::defaults::nested(spec.job_template.spec.get_or_insert_default());
    }

    fn gated_rules(object: &Value, minor: Minor) -> Vec<GatedError> {
        crate::core::pod::gated::template(object, "spec.jobTemplate.spec.template", minor)
    }

    fn prepare_create(object: &mut CronJob, _: &RequestContext<'_>) -> Verdict {
        object.status = Some(CronJobStatus::default());
        validate::create(object).into()
    }

    fn prepare_update(new: &mut CronJob, old: &CronJob, cx: &RequestContext<'_>) -> Verdict {
        match restore_other_part!(new, old, cx) {
            Part::Spec => validate::update(new, old).into(),
            Part::Status => Verdict::default(),
        }
    }

    const COLUMNS: &'static [Column] = columns::COLUMNS;

    fn cells(object: &CronJob, now: Timestamp) -> Vec<Value> {
        columns::cells(object, now)
    }
}

const RESTORE: Restore = Restore { needs_controller: true, keeps_status: true, adapt: restart_schedule, mounts, ..Restore::DEFAULT };

fn mounts(cron_job: &serde_json::Value, claim: &str) -> bool {
    template_mounts(&cron_job["spec"]["jobTemplate"], claim)
}

/// The last run since the restored moment must not count as missed.
fn keep_schedule(cron_job: &mut Value, live: &Value) {
    for field in ["lastScheduleTime", "lastSuccessfulTime"] {
        if live["status"][field].as_str() > cron_job["status"][field].as_str() {
            cron_job["status"][field] = live["status"][field].clone();
        }
    }
}

/// Counts from the new creation time, so that no run since the restored moment counts as missed.
fn restart_schedule(cron_job: &mut Value, live: Option<&Value>, _: &dyn Present) -> ApiResult<Option<String>> {
    if live.is_none() {
        remove(cron_job, "/status", &["lastScheduleTime"]);
    }
    Ok(None)
}

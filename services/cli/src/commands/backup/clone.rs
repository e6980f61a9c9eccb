//! `wheelhouse cluster release`, and what other commands print about a clone.

use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{Cluster, ReleasePlan, ReleaseRequest};

use super::args::Release;
use crate::args::Output;
use crate::error::CliError;
use crate::moment::local_time;
use crate::output::{self, printable};

pub async fn release(api: &Api, output: Output, Release { name, resume_jobs, dry_run }: Release) -> Result<(), CliError> {
    let plan = api.release_plan(&name).await;
    if dry_run {
        let plan = plan?;
        output::result(output, &plan, &format!("{}Nothing was changed.", list(&plan, resume_jobs)));
        return Ok(());
    }
    // A clone may be released while it is loading.
    let cluster = api.release(&name, &ReleaseRequest { resume_jobs }).await?;
    let plan = plan.inspect_err(|error| output::warn(&format!("cannot list what starts: {error}"))).map(|plan| plan.value).unwrap_or_default();
    output::result(output, &cluster, &format!("{}Cluster {name} is released.", list(&plan, resume_jobs)));
    if !resume_jobs && plan.items.iter().any(|item| item.suspended) {
        output::hint(&format!("To run its CronJobs and Jobs with the source's Secrets: wheelhouse cluster release {name} --resume-jobs"));
    }
    Ok(())
}

/// The source of a clone and the age of its data, one fact a line.
pub fn source(cluster: &Cluster) -> Vec<String> {
    let Some(from) = &cluster.cloned_from else { return Vec::new() };
    let dated = |time: &String| format!("{} ({} ago)", local_time(time), output::since(Some(time)));
    let objects = from.objects_as_of.as_ref().map(|time| format!(", as it was at {}", dated(time))).unwrap_or_default();
    let volumes = from.volumes_as_of.as_ref().map(|time| format!("Files of its volumes: from copies, the oldest of {}", dated(time)));
    [printable(&format!("Cloned from: {}{objects}", from.source()))].into_iter().chain(volumes).collect()
}

fn list(plan: &ReleasePlan, resume_jobs: bool) -> String {
    let lines = plan.items.iter().map(|item| format!("{} {}\n", printable(&item.path()), item.fate(resume_jobs)));
    lines.chain(plan.truncated.then(|| "The cluster has more objects than are listed.\n".to_owned())).collect()
}

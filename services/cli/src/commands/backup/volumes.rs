//! `wheelhouse cluster backups --volumes` and `wheelhouse cluster backup-volumes`.

use std::time::Duration;

use wheelhouse_tenant_client::{Api, ApiError};
use wheelhouse_tenant_types::{ClaimBackup, CopyVolumesRequest, VolumeBackups, VolumeCopy};

use super::args::{BackupVolumes, Backups};
use crate::args::Output;
use crate::error::CliError;
use crate::output::{self, Progress, printable};

const POLL: Duration = Duration::from_millis(500);

const COLUMNS: [output::Column<ClaimBackup>; 6] = [
    ("CLAIM", ClaimBackup::name),
    ("NODE", |claim| claim.node.clone()),
    ("STATE", |claim| claim.state().to_owned()),
    ("AGE", |claim| output::since(claim.last_copy.as_ref().map(|copy| copy.time.as_str()))),
    ("SIZE", |claim| claim.last_copy.as_ref().map(|copy| copy.size()).unwrap_or_default()),
    ("PAUSE", |claim| claim.last_copy.as_ref().map(|copy| format!("{:.2}s", copy.pause_seconds)).unwrap_or_default()),
];
const WIDE: [output::Column<ClaimBackup>; 2] = [
    ("TIME", |claim| claim.last_copy.as_ref().map(|copy| copy.time.clone()).unwrap_or_default()),
    ("COPY", |claim| claim.last_copy.as_ref().map(|copy| copy.id.clone()).unwrap_or_default()),
];
const COPY_COLUMNS: [output::Column<VolumeCopy>; 5] = [
    ("TIME", |copy| copy.time.clone()),
    ("AGE", |copy| output::since(Some(&copy.time))),
    ("SIZE", VolumeCopy::size),
    ("PAUSE", |copy| format!("{:.2}s", copy.pause_seconds)),
    ("COPY", |copy| copy.id.clone()),
];

pub async fn list(api: &Api, output: Output, Backups { name: cluster, claim, .. }: &Backups) -> Result<(), CliError> {
    if let Some(claim) = claim {
        let copies = api.volume_copies(cluster, claim).await?;
        match output {
            Output::Json | Output::Yaml => output::result(output, &copies, ""),
            Output::Name => copies.items.iter().for_each(|copy| output::print_text(&format!("{}\n", printable(&copy.id)))),
            Output::Table | Output::Wide => output::list(output, &copies.items, &COPY_COLUMNS, "The archive has no copy of a claim of that name."),
        }
        return Ok(());
    }
    let status = api.volume_backups(cluster).await?;
    show(output, &status);
    if output.is_table() {
        let problems = status.items.iter().filter_map(|claim| Some(format!("{}: {}", claim.name(), claim.problem.as_ref()?)));
        problems.for_each(|problem| output::warn(&printable(&problem)));
    }
    if status.interval_seconds.is_none() {
        output::hint(&format!("Volumes are copied only on request. To copy them every hour: wheelhouse cluster settings {cluster} volumeBackups=1h"));
    }
    Ok(())
}

pub async fn copy(api: &Api, output: Output, BackupVolumes { name, claim, wait }: BackupVolumes) -> Result<(), CliError> {
    let ordered = api.copy_volumes(&name, &CopyVolumesRequest { claim }).await?.value;
    let Some(limit) = wait else {
        show(output, &ordered);
        output::hint(&format!("To see the result: wheelhouse cluster backups {name} --volumes"));
        return Ok(());
    };
    let mut status = follow(api, &name, &ordered.items, limit).await?;
    let failures: Vec<String> =
        ordered.items.iter().filter_map(|order| Some(format!("{}: {}", order.name(), outcome(order, &status)?.err()?))).collect();
    status.items.retain(|claim| ordered.items.iter().any(|order| order.volume == claim.volume));
    show(output, &status);
    if failures.is_empty() { Ok(()) } else { Err(CliError::Failed(format!("failed to copy {}", failures.join("\n  and ")))) }
}

/// Polls until every order has an outcome.
async fn follow(api: &Api, cluster: &str, orders: &[ClaimBackup], limit: Duration) -> Result<VolumeBackups, CliError> {
    let mut progress = Progress::default();
    let polling = async {
        loop {
            tokio::time::sleep(POLL).await;
            let status = match api.volume_backups(cluster).await {
                // A cluster that elects a leader is not ready for a moment, and its nodes carry on.
                Err(error) if error.may_pass() || error.code() == 409 => continue,
                status => status?.value,
            };
            let ended = orders.iter().filter(|order| outcome(order, &status).is_some()).count();
            if ended == orders.len() {
                return Ok(status);
            }
            progress.say(&format!("copying volumes: {ended} of {} are done", orders.len()));
        }
    };
    let timed_out = || ApiError::TimedOut { what: "the copies are not complete, and continue".to_owned(), seconds: limit.as_secs() };
    let followed = tokio::time::timeout(limit, polling).await.unwrap_or_else(|_| Err(timed_out()));
    progress.finish(followed.is_ok());
    Ok(followed?)
}

/// `None` while `order` may still succeed.
fn outcome(order: &ClaimBackup, status: &VolumeBackups) -> Option<Result<(), String>> {
    match status.items.iter().find(|claim| claim.volume == order.volume) {
        None => Some(Err("the claim no longer has this volume".to_owned())),
        Some(claim) if claim.ended >= order.ordered => Some(claim.failure.clone().map_or(Ok(()), Err)),
        Some(claim) if claim.excluded => Some(Err("the claim has opted out of copies".to_owned())),
        Some(claim) if claim.node_lost => Some(Err(format!("its node {} is gone or has stopped reporting", claim.node))),
        Some(_) => None,
    }
}

fn show(output: Output, status: &VolumeBackups) {
    match output {
        Output::Json | Output::Yaml => output::result(output, status, ""),
        Output::Name => status.items.iter().for_each(|claim| output::print_text(&format!("{}\n", printable(&claim.name())))),
        Output::Table | Output::Wide => {
            output::list(output, &status.items, &output.columns(&COLUMNS, &WIDE), "No claim is bound to a node-disk volume.");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_copy_that_began_after_the_order_answers_it() {
        let outcome_if = |edit: fn(&mut ClaimBackup)| {
            let order = ClaimBackup { ordered: 3, ended: 1, failure: Some("earlier".into()), ..ClaimBackup::default() };
            let mut status = VolumeBackups { items: vec![order.clone()], ..VolumeBackups::default() };
            edit(&mut status.items[0]);
            outcome(&order, &status).map(|result| result.is_ok())
        };
        assert_eq!([outcome_if(|_| {}), outcome_if(|claim| (claim.ended, claim.failure) = (2, None))], [None, None]);
        assert_eq!([outcome_if(|claim| claim.ended = 3), outcome_if(|claim| (claim.ended, claim.failure) = (4, None))], [Some(false), Some(true)]);
        assert_eq!([outcome_if(|claim| claim.node_lost = true), outcome_if(|claim| claim.volume = "other".into())], [Some(false); 2]);
    }
}

//! `wheelhouse cluster restore` of a whole cluster, in place.

use std::time::Duration;

use serde_json::json;
use tokio::time::Instant;
use wheelhouse_base::{Clock, Moment, Point, SystemClock, rfc3339};
use wheelhouse_kinds::fleet::cluster::backup::RestorePhase;
use wheelhouse_tenant_client::{Api, ApiError, Reply};
use wheelhouse_tenant_types::{Cluster, Diff, DiffQuery, RestoreRequest};

use super::args::Restore;
use super::claims;
use crate::args::Output;
use crate::commands::cluster::confirm;
use crate::error::CliError;
use crate::moment::{describe, describe_point};
use crate::output::{self, Progress};

/// A cluster that cannot name its revision in this time must not delay its own restore.
const REVISION_TIMEOUT: Duration = Duration::from_secs(5);
/// For reading an old revision from the archive, before the confirmation.
const TARGET_TIMEOUT: Duration = Duration::from_secs(60);

pub async fn run(api: &Api, output: Output, args: Restore) -> Result<(), CliError> {
    let Restore { name, at, lost, yes, wait, .. } = args;
    if !yes {
        api.cluster(&name).await?;
        let effect = if lost { "Its replicas are given up, with any writes that were not archived." } else { "Its API is unavailable meanwhile." };
        let target = if lost { describe(at) } else { describe_target(api, &name, at).await? };
        confirm(&name, &format!("This returns cluster {name} to {target} and undoes all later changes. {effect}"))?;
    }
    let undo = if lost { None } else { Some(present(api, &name).await) };
    let began = Instant::now();
    let accepted = api.restore(&name, &RestoreRequest { at: Some(at.to_string()), lost }).await?;

    let mut progress = Progress::default();
    let restored = api.follow_restore(&accepted, wait, |cluster| progress.say(&format!("cluster {name}: {}", activity(cluster)))).await;
    progress.finish(restored.is_ok());
    let mut cluster = restored?;

    let mut message = summary(&cluster);
    if let Some(before_request) = undo {
        let undo = end_of_period(api, &name, before_request).await.unwrap_or(before_request);
        message.push_str(&format!("\nTo undo: wheelhouse cluster restore {name} --at {undo}"));
        cluster.json["undoAt"] = json!(undo);
    }
    output::result(output, &cluster, &message);
    claims::wait(api, &name, &mut None, began, wait).await
}

fn summary(cluster: &Cluster) -> String {
    let restore = cluster.restore.as_ref();
    let point = restore.and_then(|restore| restore.restored).map_or_else(|| "-".to_owned(), describe_point);
    let mut message = format!("Cluster {} restored to {point}.", cluster.name);
    for warning in restore.iter().flat_map(|restore| restore.message.split("; ")).filter(|warning| !warning.is_empty()) {
        message.push_str(&format!("\nwarning: {}", output::printable(warning)));
    }
    message
}

fn with_age(point: Point) -> String {
    format!("{}, {} ago,", describe_point(point), output::since(Some(&rfc3339(point.time))))
}

/// A diff of one object. Its ends say which points `from` and the present are.
async fn smallest_diff(api: &Api, name: &str, from: Moment) -> Result<Reply<Diff>, ApiError> {
    let query = DiffQuery { from: from.to_string(), to: None, namespace: Some("default".into()), kinds: vec!["namespaces".into()] };
    Reply::decode(api.diff(name, &query).await?.json().await?)
}

/// A revision is shown with its time and age, because it may be an age without its unit.
async fn describe_target(api: &Api, name: &str, at: Moment) -> Result<String, CliError> {
    let Moment::Revision(_) = at else { return Ok(describe(at)) };
    match tokio::time::timeout(TARGET_TIMEOUT, smallest_diff(api, name, at)).await {
        Ok(Ok(diff)) => Ok(with_age(diff.from)),
        Ok(Err(error)) if error.code() == 422 => Err(error.into()),
        _ => Ok(describe(at)),
    }
}

/// The cluster's current revision. This machine's clock is the fallback, because it may be ahead of the service's.
async fn present(api: &Api, name: &str) -> Moment {
    let diff = tokio::time::timeout(REVISION_TIMEOUT, smallest_diff(api, name, Moment::Latest)).await.ok().and_then(Result::ok);
    diff.map_or_else(|| Moment::Time(SystemClock.now()), |diff| Moment::Revision(diff.to.revision))
}

/// A restore ends a period of the archive. Its last revision includes the writes between the request and the freeze.
async fn end_of_period(api: &Api, name: &str, within: Moment) -> Option<Moment> {
    let Moment::Revision(revision) = within else { return None };
    let spans = tokio::time::timeout(REVISION_TIMEOUT, api.backup(name)).await.ok()?.ok()?.value.spans;
    spans.iter().rfind(|span| (span.from.revision..=span.to.revision).contains(&revision)).map(|span| Moment::Revision(span.to.revision))
}

/// What a restore that has not failed is doing.
pub fn activity(cluster: &Cluster) -> String {
    match &cluster.restore {
        Some(restore) if restore.phase == RestorePhase::Succeeded => "waiting for replicas".to_owned(),
        Some(restore) if !restore.message.is_empty() => format!("restoring: {}", restore.message),
        _ => "restoring".to_owned(),
    }
}

/// What to do about a cluster that could not load its state. Only a clone has nothing of its own to lose.
pub fn load_advice(cluster: &Cluster) -> String {
    let name = &cluster.name;
    // The first group of a cluster reports its origin under this id.
    if cluster.held && cluster.restore.as_ref().is_some_and(|restore| restore.id == "origin-0") {
        format!("remove it with `wheelhouse cluster delete {name}`, and clone another moment")
    } else {
        format!("load an earlier moment with `wheelhouse cluster restore {name} --lost --at TIME`")
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ClusterId;
    use wheelhouse_kinds::fleet::cluster::backup::Origin;

    use super::*;

    fn shop(id: &str, message: &str) -> Cluster {
        serde_json::from_value(json!({"name": "shop", "held": true, "restore": {"id": id, "phase": "Succeeded", "message": message}})).unwrap()
    }

    #[test]
    fn only_a_failed_clone_is_to_be_deleted() {
        let advice = |origin: Origin| load_advice(&shop(&origin.id(), ""));
        assert!(advice(Origin::clone_of(ClusterId::system(), Moment::Latest)).contains("cluster delete shop"));
        assert!(advice(Origin::recovery_of(ClusterId::system(), Moment::Latest, 3)).contains("cluster restore shop --lost --at"));
    }

    #[test]
    fn each_affected_claim_gets_a_warning() {
        let printed = summary(&shop("a", "claim a is unbound; claim b is unbound"));
        assert_eq!(printed.lines().skip(1).collect::<Vec<_>>(), ["warning: claim a is unbound", "warning: claim b is unbound"]);
        assert_eq!(summary(&shop("a", "")).lines().count(), 1);
    }

    #[test]
    fn revision_is_shown_with_its_age() {
        let time = jiff::Timestamp::now() - Duration::from_secs(3 * 86_400 + 60);
        let shown = with_age(Point { revision: 10, time: wheelhouse_base::Timestamp::from_micros(time.as_microsecond()) });
        assert!(shown.ends_with(" (revision 10), 3d ago,"), "{shown}");
    }
}

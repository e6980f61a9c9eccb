//! `wheelhouse cluster restore` of a whole cluster, in place.

use std::time::Duration;

use serde_json::{Value, json};
use wheelhouse_base::{Clock, Moment, Span, SystemClock};

use super::args::Restore;
use crate::api::Api;
use crate::args::Output;
use crate::commands::cluster::confirm;
use crate::error::CliError;
use crate::moment::{describe, describe_point};
use crate::output::{self, Progress, text};

/// A cluster that cannot name its revision in this time must not delay its own restore.
const REVISION_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(api: &Api, output: Output, args: Restore) -> Result<(), CliError> {
    let Restore { name, at, lost, yes, wait, .. } = args;
    let path = format!("/v1/clusters/{name}");
    if !yes {
        api.get(&path).await?;
        let effect = if lost { "Its replicas are given up, with any writes that were not archived." } else { "Its API is unavailable meanwhile." };
        let target = if lost { describe(at) } else { describe_target(api, &path, at).await? };
        confirm(&name, &format!("This returns cluster {name} to {target} and undoes all later changes. {effect}"))?;
    }
    let undo = if lost { None } else { Some(present(api, &path).await) };
    let accepted = api.post(&format!("{path}/restore"), &json!({"at": at, "lost": lost})).await?;

    let mut progress = Progress::default();
    let restored = api.restored(&accepted, wait, |cluster| progress.say(&format!("cluster {name}: {}", activity(&cluster["restore"])))).await;
    progress.finish(restored.is_ok());
    let mut cluster = restored?;

    let mut message = summary(&name, &cluster["restore"]);
    if let Some(before_request) = undo {
        let undo = end_of_period(api, &path, before_request).await.unwrap_or(before_request);
        message.push_str(&format!("\nTo undo: wheelhouse cluster restore {name} --at {undo}"));
        cluster["undoAt"] = json!(undo);
    }
    output::result(output, &cluster, &message);
    Ok(())
}

fn summary(name: &str, restore: &Value) -> String {
    let mut message = format!("Cluster {name} restored to {}.", describe_point(&restore["restored"]));
    for warning in restore["message"].as_str().unwrap_or_default().split("; ").filter(|warning| !warning.is_empty()) {
        message.push_str(&format!("\nwarning: {}", output::printable(warning)));
    }
    message
}

fn with_age(point: &Value) -> String {
    format!("{}, {} ago,", describe_point(point), output::age(point, "time"))
}

/// A revision is shown with its time and age, because it may be an age without its unit.
async fn describe_target(api: &Api, cluster_path: &str, at: Moment) -> Result<String, CliError> {
    let Moment::Revision(revision) = at else { return Ok(describe(at)) };
    let path = format!("{cluster_path}/backup/diff?from={revision}&kind=namespaces&namespace=default");
    match api.get(&path).await {
        Ok(diff) => Ok(with_age(&diff["from"])),
        Err(error) if error.code() == 422 => Err(error.into()),
        Err(_) => Ok(describe(at)),
    }
}

/// The cluster's current revision, which the smallest diff reports. This machine's clock is the fallback, because it may be ahead of the service's.
async fn present(api: &Api, cluster_path: &str) -> Moment {
    let path = format!("{cluster_path}/backup/diff?from=latest&kind=namespaces&namespace=default");
    let diff = tokio::time::timeout(REVISION_TIMEOUT, api.get(&path)).await.ok().and_then(Result::ok);
    diff.and_then(|diff| diff["to"]["revision"].as_u64()).map_or_else(|| Moment::Time(SystemClock.now()), Moment::Revision)
}

/// A restore ends a period of the archive. Its last revision includes the writes between the request and the freeze.
async fn end_of_period(api: &Api, cluster_path: &str, within: Moment) -> Option<Moment> {
    let Moment::Revision(revision) = within else { return None };
    let mut backup = tokio::time::timeout(REVISION_TIMEOUT, api.get(&format!("{cluster_path}/backup"))).await.ok()?.ok()?;
    let spans: Vec<Span> = serde_json::from_value(backup["spans"].take()).ok()?;
    spans.iter().rfind(|span| (span.from.revision..=span.to.revision).contains(&revision)).map(|span| Moment::Revision(span.to.revision))
}

/// What a restore that has not failed is doing.
pub fn activity(restore: &Value) -> String {
    match (restore["phase"].as_str(), restore["message"].as_str().unwrap_or_default()) {
        (Some("Succeeded"), _) => "waiting for replicas".to_owned(),
        (_, "") => "restoring".to_owned(),
        _ => format!("restoring: {}", text(restore, "message")),
    }
}

/// What to do about a cluster that could not load its state. Only a clone has nothing of its own to lose.
pub fn load_advice(cluster: &Value) -> String {
    let name = text(cluster, "name");
    // The first group of a cluster reports its origin under this id.
    if cluster["held"] == true && cluster["restore"]["id"] == "origin-0" {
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

    #[test]
    fn only_a_failed_clone_is_to_be_deleted() {
        let advice = |origin: Origin| load_advice(&json!({"name": "shop", "held": true, "restore": {"id": origin.id()}}));
        assert!(advice(Origin::clone_of(ClusterId::system(), Moment::Latest)).contains("cluster delete shop"));
        assert!(advice(Origin::recovery_of(ClusterId::system(), Moment::Latest, 3)).contains("cluster restore shop --lost --at"));
    }

    #[test]
    fn each_affected_claim_gets_a_warning() {
        let printed = summary("shop", &json!({"message": "claim a is unbound; claim b is unbound"}));
        assert_eq!(printed.lines().skip(1).collect::<Vec<_>>(), ["warning: claim a is unbound", "warning: claim b is unbound"]);
        assert_eq!(summary("shop", &json!({})).lines().count(), 1);
    }

    #[test]
    fn revision_is_shown_with_its_age() {
        let time = jiff::Timestamp::now() - Duration::from_secs(3 * 86_400 + 60);
        let shown = with_age(&json!({"revision": 10, "time": time.to_string()}));
        assert!(shown.ends_with(" (revision 10), 3d ago,"), "{shown}");
    }
}

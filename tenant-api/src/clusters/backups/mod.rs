//! Backups: restores, clones, undeletes, and reads of a cluster's past.
//!
//! ```text
//! restore, clone, undelete ─▶ spec.restore or spec.origin of a Cluster ─▶ the hosts load the archive ─▶ status.restore
//! status, export, diff, restore of objects ─▶ the cluster's own API server, which reads the archive
//! ```
//!
//! This process never reads the archive. The id in `spec.origin` selects whose keys open it, so that id is never taken from a request:
//! it comes from an object that was read as the tenant.

mod claim;
pub mod clone;
pub mod deleted;
pub mod past;
pub mod relay;
pub mod release;
pub mod restore;
pub mod volumes;

use std::time::Duration;

use wheelhouse_base::{Moment, Timestamp};
use wheelhouse_kinds::fleet::{Cluster, Role, conditions};

use crate::auth::Caller;
use crate::problem::Problem;
use crate::state::App;

/// How far a client's clock may be ahead when it asks for the present.
const CLOCK_SKEW: Duration = Duration::from_secs(2);
/// A cluster that takes longer to say whether it has an archive is assumed to have one. The restore then reports the truth.
const ARCHIVE_CHECK_TIMEOUT: Duration = Duration::from_secs(3);

/// Parses the moment in the request's `field`, and refuses a time in the future.
pub fn past_moment(field: &str, value: &str, now: Timestamp) -> Result<Moment, Problem> {
    match value.trim().parse() {
        Ok(Moment::Time(time)) if time > now.plus(CLOCK_SKEW) => {
            let now = Moment::Time(Timestamp::from_secs(now.as_secs()));
            Err(Problem::invalid(field, format!("is in the future; the service's time is {now}")))
        }
        Ok(moment) => Ok(moment),
        Err(error) => Err(Problem::invalid(field, error.to_string())),
    }
}

/// Fails with 409 if the cluster says that the service has no archive.
async fn require_archive(app: &App, caller: &Caller, cluster: &Cluster) -> Result<(), Problem> {
    if has_archived_condition(cluster) {
        return Ok(());
    }
    match tokio::time::timeout(ARCHIVE_CHECK_TIMEOUT, past::status(app, caller, cluster)).await {
        Ok(Ok(status)) if !status.enabled => Err(no_archive(cluster)),
        _ => Ok(()),
    }
}

/// For giving the contents of the cluster `source` the name `target`. Roles go by name, so a new name must not give the caller a higher one.
fn require_on_both(caller: &Caller, source: &str, target: &str) -> Result<(), Problem> {
    caller.require(Role::Admin, target)?;
    caller.require(caller.role_on(target).unwrap_or(Role::Admin), source)
}

fn has_archived_condition(cluster: &Cluster) -> bool {
    cluster.status.as_ref().is_some_and(|status| conditions::archived(&status.conditions).is_some())
}

fn no_archive(cluster: &Cluster) -> Problem {
    Problem::conflict(format!("cluster {:?} has no backups, because the service has no archive; ask the operator to set one up", cluster.name()))
}

pub(crate) fn require_not_deleting(cluster: &Cluster) -> Result<(), Problem> {
    if cluster.is_deleting() { Err(Problem::conflict(format!("cluster {:?} is being deleted", cluster.name()))) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn future_and_malformed_moments_name_their_field() {
        let parse = |value| past_moment("from.at", value, Timestamp::from_secs(60)).map_err(|problem| problem.detail);
        assert_eq!(parse(" 1970-01-01T00:01:01Z "), Ok(Moment::Time(Timestamp::from_secs(61))));
        assert_eq!(parse("1970-01-01T00:02:00Z"), Err("from.at: is in the future; the service's time is 1970-01-01T00:01:00Z".into()));
        assert!(parse("14:05").is_err_and(|detail| detail.starts_with("from.at: \"14:05\" is not a moment")));
    }
}

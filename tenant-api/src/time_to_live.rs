//! The limits of a time to live, whether it is a cluster's, an account's default or a key's maximum.

use std::time::Duration;

use wheelhouse_kinds::fleet::annotations::MAX_CLUSTER_TTL;
use wheelhouse_kinds::fleet::cluster::settings::{Setting, SettingType};
use wheelhouse_kinds::fleet::cluster::unattended::TIME_TO_LIVE;

use crate::auth::Caller;
use crate::problem::Problem;

/// The longest time to live that the caller's key may give, if it must give one.
pub fn maximum(caller: &Caller) -> Option<Duration> {
    MAX_CLUSTER_TTL.get(&caller.stored_key().metadata).map(Duration::from_secs)
}

/// Checks a time to live against the service's limits and the caller's maximum.
pub fn allowed(caller: &Caller, field: &str, seconds: u64) -> Result<Duration, Problem> {
    let ttl = Duration::from_secs(seconds);
    match maximum(caller) {
        _ if !TIME_TO_LIVE.contains(&ttl) => Err(Problem::invalid(field, "must be from 1 minute to 30 days")),
        Some(most) if ttl > most => Err(Problem::invalid(field, format!("must be at most {}, the maximum of this key", text(most)))),
        _ => Ok(ttl),
    }
}

/// Such as `1h30m`.
pub fn text(ttl: Duration) -> String {
    Setting::text(&ttl.to_json())
}

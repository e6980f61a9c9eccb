//! Lets a soak test see in minutes what expires after days.

use std::sync::LazyLock;
use std::time::Duration;

/// Only for tests: it destroys backups and audit logs early. It is not a flag, because those apply to the whole service and are stored.
const VARIABLE: &str = "WHEELHOUSE_TEST_RETENTION_SECONDS";

static LIMIT: LazyLock<Option<Duration>> = LazyLock::new(|| {
    let seconds = std::env::var(VARIABLE).ok()?.parse().ok().filter(|seconds| *seconds > 0)?;
    tracing::warn!(seconds, "{VARIABLE} is set; backups, audit logs and deleted clusters are destroyed early");
    Some(Duration::from_secs(seconds))
});

/// A retention, or the interval of a cleanup, cut to `WHEELHOUSE_TEST_RETENTION_SECONDS` if that is set.
pub fn shortened(duration: Duration) -> Duration {
    LIMIT.map_or(duration, |limit| duration.min(limit))
}

//! The back-off of an informer. It is random, since all nodes of a cluster lose their watches at the same moment.

use std::time::Duration;

use wheelhouse_base::Backoff;

use super::{MAX_WAIT, MIN_WAIT, Resource};
use crate::ClientError;

/// Failures in a row that a change of leader or a restart of a host can explain.
const BRIEF_FAILURES: u32 = 20;

pub(super) struct Retry {
    resource: Resource,
    max_wait: Duration,
    /// The limit after [`BRIEF_FAILURES`].
    late_max_wait: Duration,
    failures: u32,
    /// The last reason that was logged.
    reason: String,
}

impl Retry {
    pub fn new(resource: Resource, max_wait: Duration) -> Self {
        Self { resource, max_wait, late_max_wait: max_wait, failures: 0, reason: String::new() }
    }

    /// Lets the wait grow to [`MAX_WAIT`] during a long outage.
    pub fn slowing(self) -> Self {
        Self { late_max_wait: self.max_wait.max(MAX_WAIT), ..self }
    }

    pub fn succeeded(&mut self) {
        self.failures = 0;
    }

    /// Logs the failure, once for each reason, and waits.
    pub async fn failed(&mut self, error: &ClientError) {
        let reason = error.to_string();
        if reason != self.reason || self.failures == 0 {
            tracing::info!(resource = self.resource.plural, error = reason, "failed to list and watch; retrying");
            self.reason = reason;
        }
        let wait = self.next_limit().mul_f64(rand::random_range(0.5..1.0));
        tokio::time::sleep(wait).await;
    }

    fn next_limit(&mut self) -> Duration {
        let max = Backoff { first: self.max_wait, max: self.late_max_wait }.delay(self.failures.saturating_sub(BRIEF_FAILURES));
        let limit = Backoff { first: MIN_WAIT, max }.delay(self.failures);
        self.failures = self.failures.saturating_add(1);
        limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_slowing_retry_exceeds_its_limit_after_many_failures() {
        let retry = || Retry::new(Resource { group: "", version: "v1", plural: "pods" }, Duration::from_secs(1));
        let limits = |mut retry: Retry| {
            let all: Vec<_> = (0..40).map(|_| retry.next_limit().as_millis()).collect();
            [0, 1, 20, 21, 39].map(|failure| all[failure])
        };
        assert_eq!(limits(retry()), [200, 400, 1000, 1000, 1000]);
        assert_eq!(limits(retry().slowing()), [200, 400, 1000, 2000, 10_000]);
    }
}

//! Tracks for how long each cluster's connections have found no ready replica.
//!
//! A count of such connections cannot tell an outage from churn: clients of new and deleted clusters cause some all the time.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::time::{Duration, Instant};

use wheelhouse_base::ClusterId;

/// A cluster is forgotten when no client has tried for this long. Kubernetes' clients back off for less.
const FORGET_AFTER: Duration = Duration::from_secs(120);

/// A blocked port affects every cluster, and must not raise an alert for each.
const MAX_NAMED: usize = 10;

/// Shorter failures leave no series in Prometheus.
const GRACE: Duration = Duration::from_secs(30);

/// The first and the last of each cluster's failures in a row.
#[derive(Default)]
pub(crate) struct Unreachable(HashMap<ClusterId, (Instant, Instant)>);

impl Unreachable {
    pub fn failed(&mut self, cluster: &ClusterId, now: Instant) {
        let first = self.0.get(cluster).filter(|(_, last)| now - *last < FORGET_AFTER).map_or(now, |(first, _)| *first);
        self.0.insert(cluster.clone(), (first, now));
    }

    pub fn forget(&mut self, cluster: &ClusterId) {
        self.0.remove(cluster);
    }

    /// The clusters that began to fail first, each with the time from its first failure to its last.
    pub fn longest(&mut self, now: Instant) -> Vec<(&ClusterId, Duration)> {
        self.0.retain(|_, (_, last)| now - *last < FORGET_AFTER);
        let mut failing: Vec<_> = self.0.iter().filter(|(_, (first, last))| *last - *first >= GRACE).collect();
        failing.sort_by_key(|(cluster, (first, _))| (Reverse(now - *first), *cluster));
        failing.into_iter().take(MAX_NAMED).map(|(cluster, (first, last))| (cluster, *last - *first)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_clusters_that_keep_failing_are_named() {
        let (mut unreachable, began) = (Unreachable::default(), Instant::now());
        let at = |seconds| began + Duration::from_secs(seconds);
        let [down, brief, recovered, rare] = [1, 2, 3, 4].map(ClusterId::from_random);
        for (cluster, seconds) in [(&down, [0, 100, 200]), (&brief, [190, 195, 200]), (&recovered, [0, 100, 200]), (&rare, [0, 50, 200])] {
            seconds.into_iter().for_each(|second| unreachable.failed(cluster, at(second)));
        }
        unreachable.forget(&recovered);
        assert_eq!(unreachable.longest(at(210)), [(&down, Duration::from_secs(200))]);

        for number in 10..100 {
            [210, 250].into_iter().for_each(|second| unreachable.failed(&ClusterId::from_random(number), at(second)));
        }
        let named = unreachable.longest(at(250));
        assert_eq!((named.len(), named[0].0), (MAX_NAMED, &down));
        assert_eq!(unreachable.longest(at(400)), []);
        assert!(unreachable.0.is_empty());
    }
}

//! Decides which stopped clusters an hourly pass checks. Pure.
//!
//! A check costs three requests, and nothing writes to these archives. So they take turns: a single cluster is checked in every pass, and with
//! 24 or more, each is checked daily.

use std::collections::BTreeMap;

use wheelhouse_base::{ClusterId, Revision};

const MAX_PASSES: usize = 24;

#[derive(Default)]
pub(crate) struct Rota {
    pass: usize,
    checks: BTreeMap<ClusterId, Check>,
}

struct Check {
    /// The revision at which the cluster is suspended, or `None` if it is deleted.
    stopped_at: Option<Revision>,
    checked_in: usize,
    seen_in: usize,
}

impl Rota {
    /// Forgets the clusters that the last pass did not ask about: they run again, or are gone.
    pub(crate) fn begin_pass(&mut self) {
        self.checks.retain(|_, check| check.seen_in == self.pass);
        self.pass += 1;
    }

    /// A cluster that has stopped since its last check is due at once.
    pub(crate) fn is_due(&mut self, cluster: &ClusterId, stopped_at: Option<Revision>) -> bool {
        let period = self.checks.len().min(MAX_PASSES);
        let Some(check) = self.checks.get_mut(cluster).filter(|check| check.stopped_at == stopped_at) else { return true };
        check.seen_in = self.pass;
        self.pass - check.checked_in >= period
    }

    pub(crate) fn checked(&mut self, cluster: &ClusterId, stopped_at: Option<Revision>) {
        self.checks.insert(cluster.clone(), Check { stopped_at, checked_in: self.pass, seen_in: self.pass });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of checks.
    fn pass(rota: &mut Rota, clusters: u8, stopped_at: Option<Revision>) -> usize {
        rota.begin_pass();
        let due: Vec<_> = (0..clusters).map(|number| ClusterId::from_random(number.into())).filter(|id| rota.is_due(id, stopped_at)).collect();
        due.iter().for_each(|id| rota.checked(id, stopped_at));
        due.len()
    }

    #[test]
    fn day_has_24_checks_or_one_for_each_cluster() {
        for (clusters, expected) in [(1, 24), (6, 24), (24, 24), (200, 200)] {
            let mut rota = Rota::default();
            assert_eq!(pass(&mut rota, clusters, None), usize::from(clusters));
            assert_eq!((0..24).map(|_| pass(&mut rota, clusters, None)).sum::<usize>(), expected);
        }
    }

    #[test]
    fn cluster_that_has_run_or_was_deleted_since_is_checked_at_once() {
        let mut rota = Rota::default();
        assert_eq!([Some(5), Some(5), Some(6), None, None].map(|stopped_at| pass(&mut rota, 30, stopped_at)), [30, 0, 30, 30, 0]);
        assert_eq!([0, 30].map(|clusters| pass(&mut rota, clusters, None)), [0, 30]);
    }
}

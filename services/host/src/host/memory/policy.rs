//! Who gives way as a host's memory fills. Pure.

use wheelhouse_fleet::capacity::SMALL_CLUSTER_BYTES;

/// The lowest ceiling. A new cluster stores about a third of this, and must be able to start.
const MIN_CEILING: u64 = 1 << 20;

/// Stopping a replica with less data would free almost nothing.
const MIN_STOPPED: u64 = 2 << 20;

/// At this percentage the ceiling has come down to [`MIN_CEILING`]. A stopped replica starts again only if the host then stays below it.
const FULL_PERCENT: u64 = 90;

/// A level ends this many percentage points below its start, so that it does not flap.
const HYSTERESIS: u64 = 2;

/// Each level includes those before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    #[default]
    Normal,
    /// The fleet places no replica here.
    NoNewReplicas,
    /// Clusters at the [`ceiling`] may not grow. All keep less history and less data in transit, and idle ones unload.
    NoGrowth,
    /// The largest replicas stop, and keep their data. No replica starts.
    Stopping,
}

impl Level {
    fn start_percent(self) -> u64 {
        match self {
            Self::Normal => 0,
            Self::NoNewReplicas => wheelhouse_fleet::capacity::MEMORY_PRESSURE_PERCENT,
            Self::NoGrowth => 80,
            Self::Stopping => 95,
        }
    }

    /// The level that follows this one when `used` of `limit` bytes are resident.
    pub fn next(self, used: u64, limit: u64) -> Self {
        let holds = |level: &Self| used >= percent_of(limit, level.start_percent() - if *level <= self { HYSTERESIS } else { 0 });
        [Self::Stopping, Self::NoGrowth, Self::NoNewReplicas].into_iter().find(holds).unwrap_or_default()
    }

    /// Like [`Level::next`]. The `unused` part of the reservations keeps new replicas away, and costs the present ones nothing.
    pub fn next_with_reservations(self, used: u64, unused: u64, limit: u64) -> Self {
        // A host cannot keep more, and a mistyped reservation must not close an empty one.
        let promised = used + unused.min(limit / 2);
        self.next(used, limit).max(self.next(promised, limit).min(Self::NoNewReplicas))
    }
}

/// The stored bytes from which a cluster may not grow. It starts at the size of the `largest` cluster and falls as memory fills.
pub fn ceiling(used: u64, limit: u64, largest: u64) -> u64 {
    let (start, full) = (percent_of(limit, Level::NoGrowth.start_percent()), percent_of(limit, FULL_PERCENT));
    let room = full - used.clamp(start, full);
    let scaled = u128::from(largest.max(SMALL_CLUSTER_BYTES)) * u128::from(room) / u128::from((full - start).max(1));
    MIN_CEILING.max(scaled as u64)
}

/// The replicas to stop, of those given with their bytes beyond the reservation: the largest, until they make up for the
/// growth that [`has_grown`] waits for.
pub fn to_stop<T>(mut replicas: Vec<(u64, T)>, limit: u64) -> Vec<T> {
    replicas.sort_by_key(|(bytes, _)| std::cmp::Reverse(*bytes));
    let (mut chosen, mut freed) = (Vec::new(), 0);
    for (bytes, replica) in replicas {
        if bytes < MIN_STOPPED || freed >= percent_of(limit, HYSTERESIS) {
            break;
        }
        freed += bytes;
        chosen.push(replica);
    }
    chosen
}

/// Whether a replica of `needed` bytes may start.
pub fn fits(used: u64, needed: u64, limit: u64) -> bool {
    used.saturating_add(needed) < percent_of(limit, FULL_PERCENT)
}

/// Whether memory went on growing after a replica was stopped, so that the next one cannot wait.
pub fn has_grown(then: u64, now: u64, limit: u64) -> bool {
    now >= then.saturating_add(percent_of(limit, HYSTERESIS))
}

fn percent_of(limit: u64, percent: u64) -> u64 {
    limit / 100 * percent
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;
    const LIMIT: u64 = 100 * GIB;

    #[test]
    fn levels_start_at_their_percentage_and_end_a_little_below() {
        let mut level = Level::Normal;
        let seen = [69, 70, 68, 67, 96, 93, 92, 78, 77].map(|percent| {
            level = level.next(percent * GIB, LIMIT);
            level
        });
        let (normal, no_new, no_growth, stopping) = (Level::Normal, Level::NoNewReplicas, Level::NoGrowth, Level::Stopping);
        assert_eq!(seen, [normal, no_new, no_new, normal, stopping, stopping, no_growth, no_growth, no_new]);
    }

    #[test]
    fn unused_reservations_keep_new_replicas_away_and_stop_no_growth() {
        let level = |(used, unused): (u64, u64)| Level::Normal.next_with_reservations(used * GIB, unused * GIB, LIMIT);
        let (normal, no_new) = (Level::Normal, Level::NoNewReplicas);
        assert_eq!([(30, 39), (30, 40), (79, 50), (19, 900), (80, 1)].map(level), [normal, no_new, no_new, normal, Level::NoGrowth]);
    }

    #[test]
    fn the_ceiling_catches_the_largest_cluster_first_and_small_ones_last() {
        let ceilings = [78, 80, 85, 90, 120].map(|percent| ceiling(percent * GIB, LIMIT, 8 * GIB));
        assert_eq!(ceilings, [8 * GIB, 8 * GIB, 4 * GIB, MIN_CEILING, MIN_CEILING]);
        assert_eq!([80, 85, 90].map(|percent| ceiling(percent * GIB, LIMIT, 12 << 20) >> 20), [16, 8, 1]);
    }

    #[test]
    fn a_stopped_replica_returns_only_with_room_to_spare() {
        assert!(fits(50 * GIB, 39 * GIB, LIMIT) && !fits(50 * GIB, 40 * GIB, LIMIT));
    }

    #[test]
    fn one_large_replica_stops_or_several_small_ones_but_no_empty_one() {
        let stopped = |mib: &[u64]| to_stop(mib.iter().map(|mib| (mib << 20, *mib)).collect(), GIB);
        assert_eq!([stopped(&[12, 300, 40]), stopped(&[5, 12, 7, 6]), stopped(&[1, 3, 1])], [vec![300], vec![12, 7, 6], vec![3]]);
    }
}

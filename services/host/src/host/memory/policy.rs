//! Who gives way as a host's memory fills. Pure.

use wheelhouse_fleet::capacity::SMALL_CLUSTER_BYTES;

/// The lowest ceiling. A new cluster stores about a third of this, and must be able to start.
pub const MIN_CEILING: u64 = 1 << 20;

/// Stopping a replica with less would free almost nothing.
const MIN_STOPPED: u64 = 2 << 20;

/// A surge counts this many times in a replica's rank. So a cluster that has just caused the shortage goes before one that was always large.
const SURGE_WEIGHT: u64 = 4;

/// One reconcile may always take this much, which is far more than any needs on a small host.
const MIN_ROOM: u64 = 64 << 20;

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
    /// The controllers and requests of the clusters that [`to_wait`] chooses wait.
    Waiting,
    /// The largest replicas stop, and keep their data. No replica starts.
    Stopping,
}

impl Level {
    fn start_percent(self) -> u64 {
        match self {
            Self::Normal => 0,
            Self::NoNewReplicas => wheelhouse_fleet::capacity::MEMORY_PRESSURE_PERCENT,
            Self::NoGrowth => 80,
            // Above what the ceiling lets stored objects take, so that a full host still runs the controllers that delete them.
            Self::Waiting => 92,
            Self::Stopping => 95,
        }
    }

    /// The level that follows this one when `used` of `limit` bytes are resident.
    pub fn next(self, used: u64, limit: u64) -> Self {
        let holds = |level: &Self| used >= percent_of(limit, level.start_percent() - if *level <= self { HYSTERESIS } else { 0 });
        [Self::Stopping, Self::Waiting, Self::NoGrowth, Self::NoNewReplicas].into_iter().find(holds).unwrap_or_default()
    }

    /// Like [`Level::next`]. The `unused` part of the reservations keeps new replicas away, and costs the present ones nothing.
    pub fn next_with_reservations(self, used: u64, unused: u64, limit: u64) -> Self {
        // A host cannot keep more, and a mistyped reservation must not close an empty one.
        let promised = used + unused.min(limit / 2);
        self.next(used, limit).max(self.next(promised, limit).min(Self::NoNewReplicas))
    }
}

/// What one replica holds, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Standing {
    /// Beyond its reservation.
    pub over: u64,
    /// For requests and controllers, and not for what it stores.
    pub working: u64,
    /// The part of both that is new.
    pub surge: u64,
}

impl Standing {
    /// The replica with the highest gives way first.
    pub fn rank(self) -> u64 {
        self.over + (SURGE_WEIGHT - 1) * self.surge
    }

    /// Whether the first replica must stop growing. Not for another's surge, which leaves only `lasting` of the host in use once it has ended.
    pub fn is_to_blame(self, lasting: u64, limit: u64) -> bool {
        self.over >= SMALL_CLUSTER_BYTES && (self.surge >= significant(limit) || Level::NoGrowth.next(lasting, limit) >= Level::NoGrowth)
    }

    /// Whether the replica would be the cause if the kernel killed the process now.
    pub fn runs_away(self, limit: u64) -> bool {
        self.surge >= limit / 4
    }
}

/// Less working memory than this is not worth waiting for, and less growth is no surge.
fn significant(limit: u64) -> u64 {
    percent_of(limit, HYSTERESIS).clamp(4 << 20, 64 << 20)
}

/// The memory that is taken only for now. Surges end when their clusters wait, so other clusters need not give way for them.
pub fn surges(limit: u64, replicas: impl Iterator<Item = Standing>) -> u64 {
    replicas.map(|replica| replica.surge).filter(|surge| *surge >= significant(limit)).sum()
}

/// The stored bytes from which a cluster may not grow. It starts at the size of the `largest` cluster and falls as memory fills.
pub fn ceiling(used: u64, limit: u64, largest: u64) -> Option<u64> {
    let (start, full) = (percent_of(limit, Level::NoGrowth.start_percent()), percent_of(limit, FULL_PERCENT));
    let room = full - used.clamp(start, full);
    let scaled = u128::from(largest.max(SMALL_CLUSTER_BYTES)) * u128::from(room) / u128::from((full - start).max(1));
    (Level::NoGrowth.next(used, limit) >= Level::NoGrowth).then_some(MIN_CEILING.max(scaled as u64))
}

/// The indexes of the replicas that wait, of those given by rank: all that surge, or else the first, if that frees anything.
/// `lasting` is what the host uses without the [`surges`].
///
/// One that [runs away](Standing::runs_away) waits a level earlier, because its next plan may be as large as the rest of the host.
pub fn to_wait(replicas: &[Standing], level: Level, lasting: u64, limit: u64) -> Vec<usize> {
    if level < Level::Waiting {
        return (0..replicas.len()).filter(|index| level == Level::NoGrowth && replicas[*index].runs_away(limit)).collect();
    }
    let surging: Vec<usize> = (0..replicas.len()).filter(|index| replicas[*index].surge >= significant(limit)).collect();
    let is_worth_it = |first: &Standing| first.working.min(first.over) >= significant(limit);
    let is_full = Level::Normal.next(lasting, limit) >= Level::Waiting;
    if surging.is_empty() && is_full && replicas.first().is_some_and(is_worth_it) { vec![0] } else { surging }
}

/// The replicas to stop: by rank, until they make up for the growth that [`has_grown`] waits for.
/// While the host has room without the [`surges`], only a replica that surges stops.
pub fn to_stop<T>(mut replicas: Vec<(Standing, T)>, lasting: u64, limit: u64) -> Vec<T> {
    let is_full = Level::Normal.next(lasting, limit) >= Level::NoGrowth;
    replicas.retain(|(standing, _)| standing.over >= MIN_STOPPED && (is_full || standing.surge >= significant(limit)));
    replicas.sort_by_key(|(standing, _)| std::cmp::Reverse(standing.rank()));
    let (mut chosen, mut freed) = (Vec::new(), 0);
    for (standing, replica) in replicas {
        if freed >= percent_of(limit, HYSTERESIS) {
            break;
        }
        freed += standing.over;
        chosen.push(replica);
    }
    chosen
}

/// The bytes that one reconcile may take before it is halted: what leaves the host halfway between [`Level::NoGrowth`] and full.
pub fn room(used: u64, limit: u64) -> u64 {
    percent_of(limit, Level::NoGrowth.start_percent().midpoint(FULL_PERCENT)).saturating_sub(used).max(limit / 16).max(MIN_ROOM)
}

/// The bytes that all reconciles may keep until the guard's next pass: half of the way to [`Level::Waiting`], so that the guard sees it coming.
pub fn allowance(used: u64, limit: u64) -> u64 {
    (percent_of(limit, Level::Waiting.start_percent()).saturating_sub(used) / 2).max(percent_of(limit, 1))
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

    fn standing(over_mib: u64, working_mib: u64, surge_mib: u64) -> Standing {
        Standing { over: over_mib << 20, working: working_mib << 20, surge: surge_mib << 20 }
    }

    #[test]
    fn a_cluster_that_stores_nothing_and_surges_gives_way_instead_of_its_neighbour() {
        let (limit, cause, neighbour) = (400 << 20, standing(310, 309, 305), standing(6, 2, 1));
        let lasting = (390 << 20) - surges(limit, [cause, neighbour].into_iter());
        assert_eq!((lasting >> 20, ceiling(lasting, limit, 3 << 20)), (85, None));
        let levels = [Level::NoNewReplicas, Level::NoGrowth, Level::Waiting];
        assert_eq!(levels.map(|level| to_wait(&[cause, neighbour], level, lasting, limit)), [vec![], vec![0], vec![0]]);
        assert!(to_wait(&[standing(50, 50, 50)], Level::NoGrowth, lasting, limit).is_empty());
        assert!(to_wait(&[standing(50, 40, 0)], Level::Waiting, lasting, limit).is_empty(), "the cause has stopped, and its memory is not free yet");
        assert_eq!(to_stop(vec![(neighbour, "neighbour"), (cause, "cause")], lasting, limit), ["cause"]);
        assert!(to_stop(vec![(neighbour, "neighbour")], lasting, limit).is_empty(), "the same");
        assert!(cause.runs_away(limit) && !neighbour.runs_away(limit));
    }

    #[test]
    fn a_surge_goes_before_a_cluster_that_was_always_larger() {
        let (limit, large, surging) = (16 * GIB, standing(7000, 2000, 10), standing(5000, 4990, 4980));
        assert_eq!(to_wait(&[large, surging], Level::Waiting, 10 * GIB, limit), [1]);
        assert_eq!(to_stop(vec![(large, "large"), (surging, "surging")], 10 * GIB, limit), ["surging"]);
        assert_eq!(to_stop(vec![(large, "large"), (standing(90, 80, 70), "busy")], 15 * GIB, limit), ["large"]);
        assert!(!large.runs_away(limit));
    }

    #[test]
    fn without_a_surge_only_the_first_waits_and_only_if_that_frees_memory_beyond_its_reservation() {
        let waits = |first| to_wait(&[first, standing(100, 90, 0)], Level::Waiting, GIB, GIB);
        assert_eq!([standing(500, 200, 0), standing(500, 5, 0), standing(0, 200, 0)].map(waits), [vec![0], vec![], vec![]]);
    }

    #[test]
    fn a_reconcile_may_take_what_is_free_and_a_little_more_on_a_full_host() {
        assert_eq!([room(20 * GIB, LIMIT), room(99 * GIB, LIMIT), room(290 << 20, 300 << 20)], [65 * GIB, LIMIT / 16, MIN_ROOM]);
        assert_eq!([20, 91, 99].map(|percent| allowance(percent * GIB, LIMIT) / GIB), [36, 1, 1]);
    }

    #[test]
    fn levels_start_at_their_percentage_and_end_a_little_below() {
        let mut level = Level::Normal;
        let seen = [69, 70, 68, 67, 96, 93, 92, 87, 77].map(|percent| {
            level = level.next(percent * GIB, LIMIT);
            level
        });
        let (normal, no_new, no_growth, stopping) = (Level::Normal, Level::NoNewReplicas, Level::NoGrowth, Level::Stopping);
        assert_eq!(seen, [normal, no_new, no_new, normal, stopping, stopping, Level::Waiting, no_growth, no_new]);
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
        assert_eq!(ceilings, [8 * GIB, 8 * GIB, 4 * GIB, MIN_CEILING, MIN_CEILING].map(Some));
        assert_eq!([80, 85, 90].map(|percent| ceiling(percent * GIB, LIMIT, 12 << 20).unwrap() >> 20), [16, 8, 1]);
    }

    #[test]
    fn a_stopped_replica_returns_only_with_room_to_spare() {
        assert!(fits(50 * GIB, 39 * GIB, LIMIT) && !fits(50 * GIB, 40 * GIB, LIMIT));
    }

    #[test]
    fn one_large_replica_stops_or_several_small_ones_but_no_empty_one() {
        let stopped = |mib: &[u64]| to_stop(mib.iter().map(|mib| (standing(*mib, 0, 0), *mib)).collect(), GIB, GIB);
        assert_eq!([stopped(&[12, 300, 40]), stopped(&[5, 12, 7, 6]), stopped(&[1, 3, 1])], [vec![300], vec![12, 7, 6], vec![3]]);
    }
}

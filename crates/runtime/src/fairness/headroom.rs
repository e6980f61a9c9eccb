//! Headroom: holds busy clusters back while a quiet neighbour works on a saturated machine.
//!
//! A lower priority is not enough. A busy cluster also causes work outside its [lane](crate::lanes): in the endpoint, in Raft, in the kernel's network
//! stack and on other hosts. That work runs at normal priority, and a neighbour's request queues behind it at each of its hops. Queues are short only
//! while cores are idle, so the lanes get an allowance that follows the machine's idle time, as a congestion window follows packet loss:
//!
//! ```text
//! no neighbour works            -> no limit
//! enough cores are idle         -> the allowance grows by a quarter
//! too few cores are idle        -> the allowance halves
//! ```
//!
//! The lanes' own polls drive this, so it costs an idle host nothing.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::lanes::nanos;

/// Between two adjustments. The kernel reports idle time in steps of 10 ms.
const PERIOD: u64 = nanos(Duration::from_millis(100));

/// Neighbours work if they use this many millicores together. The timers of a few idle clusters use less.
const WORKING_MILLICORES: u64 = 3;

/// For how many periods neighbours count as working, so that pauses between their requests do not lift the limit.
const WORKING_PERIODS: usize = 10;

/// An older sample says nothing about the present. Longer than a lane's longest pause.
const STALE_AFTER: u64 = nanos(Duration::from_secs(3));

/// The smallest allowance, per core of the machine, so that busy clusters progress however long it stays saturated.
const FLOOR_MILLICORES_PER_CORE: u64 = 50;

/// An allowance that holds nothing back.
pub(crate) const UNLIMITED: u64 = u64::MAX;

/// Times are nanoseconds on the clock of the lanes.
pub(crate) struct Headroom {
    /// What clusters within their budget have used, together.
    neighbours: RecentWork,
    allowance: AtomicU64,
    next_adjustment: AtomicU64,
    controller: Mutex<Controller>,
}

impl Headroom {
    pub fn new(cores: usize) -> Self {
        let controller = Mutex::new(Controller::new(cores as u64));
        Self { neighbours: RecentWork::default(), allowance: AtomicU64::new(UNLIMITED), next_adjustment: AtomicU64::new(0), controller }
    }

    /// Records the work of a cluster that is within its budget. `own` keeps that cluster's part of it.
    pub fn record_neighbour(&self, own: &RecentWork, now: u64, time: u64) {
        self.neighbours.add(now / PERIOD, time);
        own.add(now / PERIOD, time);
    }

    /// Called when a cluster moves to a lane, so that it is not held back for its own sake. Only its own work is forgotten: otherwise a tenant could
    /// lift the limit by moving a second cluster in and out of a lane.
    pub fn forget_neighbour(&self, own: &RecentWork) {
        self.neighbours.subtract(own);
    }

    /// The millicores that each lane may use at `now`.
    pub fn allowance(&self, now: u64) -> u64 {
        if now >= self.next_adjustment.load(Ordering::Relaxed)
            && let Some(mut controller) = self.controller.try_lock()
            && now >= self.next_adjustment.load(Ordering::Relaxed)
        {
            self.next_adjustment.store(now + PERIOD, Ordering::Relaxed);
            let sample = Sample { at: now, neighbours_work: self.neighbours.is_working(now), ticks: Ticks::read().unwrap_or_default() };
            self.allowance.store(controller.adjust(sample), Ordering::Relaxed);
        }
        self.allowance.load(Ordering::Relaxed)
    }
}

/// The CPU time used in each of the last periods, as a ring. Every poll on the shared runtime adds to it, so it takes no lock.
#[derive(Default)]
pub(crate) struct RecentWork([AtomicU64; WORKING_PERIODS]);

impl RecentWork {
    fn add(&self, period: u64, time: u64) {
        let time = u32::try_from(time).unwrap_or(u32::MAX);
        let slot = &self.0[(period % WORKING_PERIODS as u64) as usize];
        Slot::update(slot, |old| match Slot::number(period) {
            period if period == old.period => Slot { period, time: old.time.saturating_add(time) },
            period => Slot { period, time },
        });
    }

    /// Empties `part` and takes its time out of this sum.
    fn subtract(&self, part: &Self) {
        for (slot, part) in self.0.iter().zip(&part.0) {
            let part = Slot::unpack(part.swap(0, Ordering::Relaxed));
            Slot::update(slot, |old| if old.period == part.period { Slot { time: old.time.saturating_sub(part.time), ..old } } else { old });
        }
    }

    fn is_working(&self, now: u64) -> bool {
        let is_recent = |slot: &Slot| Slot::number(now / PERIOD).wrapping_sub(slot.period) < WORKING_PERIODS as u32;
        let slots = self.0.iter().map(|slot| Slot::unpack(slot.load(Ordering::Relaxed)));
        slots.filter(is_recent).any(|slot| u64::from(slot.time) * 1000 >= PERIOD * WORKING_MILLICORES)
    }
}

/// The nanoseconds used in one period. Both halves share one atomic.
#[derive(Clone, Copy)]
struct Slot {
    period: u32,
    time: u32,
}

impl Slot {
    /// Wraps after 13 years.
    fn number(period: u64) -> u32 {
        period as u32
    }

    fn unpack(bits: u64) -> Self {
        Self { period: (bits >> 32) as u32, time: bits as u32 }
    }

    fn update(slot: &AtomicU64, change: impl Fn(Self) -> Self) {
        let _ = slot.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |bits| {
            let Self { period, time } = change(Self::unpack(bits));
            Some(u64::from(period) << 32 | u64::from(time))
        });
    }
}

#[derive(Clone, Copy, Default)]
struct Sample {
    at: u64,
    neighbours_work: bool,
    ticks: Ticks,
}

/// The CPU time of the whole machine since it booted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ticks {
    idle: u64,
    total: u64,
}

impl Ticks {
    fn read() -> Option<Self> {
        Self::parse(&std::fs::read_to_string("/proc/stat").ok()?)
    }

    /// The first line has user, nice, system, idle, iowait, irq, softirq and steal, and then guest times, which `user` and `nice` include.
    fn parse(statistics: &str) -> Option<Self> {
        let fields = statistics.lines().next()?.strip_prefix("cpu ")?.split_whitespace().take(8);
        let ticks: Vec<u64> = fields.map(str::parse).collect::<Result<_, _>>().ok()?;
        Some(Self { idle: ticks.get(3)? + ticks.get(4)?, total: ticks.iter().sum() })
    }
}

struct Controller {
    floor: u64,
    ceiling: u64,
    /// The share of the machine's CPU time that should stay idle.
    idle_percent: u64,
    allowance: u64,
    previous: Option<Sample>,
}

impl Controller {
    fn new(cores: u64) -> Self {
        // The spare capacity that keeps a queue short grows with the square root of its servers: one idle core of 2, two of 8, four of 32.
        let idle_percent = (5000 / cores.max(2)).isqrt();
        let (floor, ceiling) = (cores * FLOOR_MILLICORES_PER_CORE, cores * 1000);
        Self { floor, ceiling, idle_percent, allowance: UNLIMITED, previous: None }
    }

    fn adjust(&mut self, sample: Sample) -> u64 {
        let recent = self.previous.replace(sample).filter(|previous| (1..STALE_AFTER).contains(&sample.at.saturating_sub(previous.at)));
        self.allowance = match recent {
            Some(previous) if sample.neighbours_work => self.follow(previous.ticks, sample.ticks),
            _ => UNLIMITED,
        };
        self.allowance
    }

    fn follow(&self, before: Ticks, after: Ticks) -> u64 {
        let is_saturated = after.idle.saturating_sub(before.idle) * 100 < after.total.saturating_sub(before.total) * self.idle_percent;
        match self.allowance {
            // From the bottom: the neighbour suffers in every period that halving would take.
            UNLIMITED if is_saturated => self.floor,
            UNLIMITED => UNLIMITED,
            allowance if is_saturated => (allowance / 2).max(self.floor),
            allowance => (allowance + allowance / 4).min(self.ceiling),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Headroom {
        pub fn fix_allowance(&self, millicores: u64) {
            self.next_adjustment.store(u64::MAX, Ordering::Relaxed);
            self.allowance.store(millicores, Ordering::Relaxed);
        }

        pub fn neighbours_work(&self, now: u64) -> bool {
            self.neighbours.is_working(now)
        }
    }

    /// The allowances of a machine with two cores. Each period gives the neighbours' millicores and the idle percentage.
    fn allowances(periods: &[(u64, u64)]) -> Vec<u64> {
        let (mut controller, mut sample, work) = (Controller::new(2), Sample::default(), RecentWork::default());
        assert_eq!(controller.adjust(sample), UNLIMITED);
        let adjust = |&(millicores, idle): &(u64, u64)| {
            sample.at += PERIOD;
            work.add(sample.at / PERIOD, PERIOD * millicores / 1000);
            sample.neighbours_work = work.is_working(sample.at);
            sample.ticks = Ticks { idle: sample.ticks.idle + idle, total: sample.ticks.total + 100 };
            controller.adjust(sample)
        };
        periods.iter().map(adjust).collect()
    }

    #[test]
    fn nothing_is_held_back_without_a_working_neighbour_or_with_idle_cores() {
        assert_eq!(allowances(&[(0, 0), (1, 0), (50, 90), (50, 90)]), [UNLIMITED; 4]);
    }

    #[test]
    fn the_allowance_follows_the_idle_time_between_floor_and_ceiling() {
        assert_eq!(allowances(&[(50, 0), (50, 0), (50, 90), (50, 90), (50, 90), (50, 90), (50, 0)]), [100, 100, 125, 156, 195, 243, 121]);
        assert_eq!(allowances(&[&[(50, 0)], &[(50, 90); 20][..]].concat()).last(), Some(&2000));
    }

    #[test]
    fn larger_machines_keep_a_smaller_share_idle() {
        assert_eq!([1, 2, 8, 32].map(|cores| Controller::new(cores).idle_percent), [50, 50, 25, 12]);
    }

    #[test]
    fn the_limit_ends_a_second_after_the_neighbours_work() {
        let found = allowances(&[&[(50, 0)], &[(0, 0); 10][..]].concat());
        assert_eq!(found[9..], [100, UNLIMITED]);
    }

    #[test]
    fn stale_samples_and_missing_statistics_hold_nothing_back() {
        let mut controller = Controller::new(2);
        controller.adjust(Sample::default());
        let saturated = Ticks { idle: 0, total: 100 };
        assert_eq!(controller.adjust(Sample { at: 2 * STALE_AFTER, neighbours_work: true, ticks: saturated }), UNLIMITED);
        assert_eq!(controller.adjust(Sample { at: 2 * STALE_AFTER + PERIOD, neighbours_work: true, ticks: Ticks::default() }), UNLIMITED);
    }

    #[test]
    fn a_cluster_that_moves_to_a_lane_takes_only_its_own_work_along() {
        let (headroom, first, second) = (Headroom::new(2), RecentWork::default(), RecentWork::default());
        for period in 0..25 {
            headroom.record_neighbour(&first, period * PERIOD, PERIOD / 2);
        }
        headroom.record_neighbour(&second, 20 * PERIOD, PERIOD / 100);
        for _ in 0..2 {
            headroom.forget_neighbour(&first);
            assert!(headroom.neighbours_work(25 * PERIOD), "the second cluster still works");
        }
        headroom.forget_neighbour(&second);
        assert!(!headroom.neighbours_work(25 * PERIOD));
    }

    #[test]
    fn idle_time_includes_waiting_for_disks_and_the_total_excludes_guests() {
        assert_eq!(Ticks::parse("cpu  1 2 4 8 16 32 64 128 256 512\ncpu0 1 1 1 1"), Some(Ticks { idle: 24, total: 255 }));
        assert_eq!(Ticks::parse("cpu  1 2"), None);
        assert!(Ticks::read().is_some_and(|ticks| ticks.idle < ticks.total));
    }
}

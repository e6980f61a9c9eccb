//! Decides from a disk's latency whether its host gives way to others. Pure.

use std::time::Duration;

use wheelhouse_rocks::Latency;

/// Between samples. Time is counted in samples, so a process that was frozen during a write does not blame its disk.
pub(super) const TICK: Duration = Duration::from_millis(250);

/// A single slow sync fills fewer samples.
const AVOID_AFTER: Duration = TICK.saturating_mul(3);

/// A disk that crawls is stalled after this many stall times. It also bounds the time to recover.
const CRAWL_FACTOR: u32 = 3;

/// What a host does about its disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DiskState {
    /// The disk is healthy, or too few others are.
    #[default]
    Serving,
    /// New clients go to other hosts.
    Avoided,
    /// The host is not ready either.
    Stalled,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Thresholds {
    /// A write that takes this long is slow.
    pub slow: Duration,
    /// A write that takes this long hangs.
    pub stall: Duration,
}

/// The disks of the other hosts that answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peers {
    pub healthy: usize,
    pub slow: usize,
}

/// A leaky bucket: slow samples fill it, and fast ones drain it. A disk that is slow most of the time therefore stays stalled.
pub(super) struct Slowness {
    thresholds: Thresholds,
    level: Duration,
    /// The worst state since the bucket was last empty.
    reached: DiskState,
    is_hung: bool,
}

impl Slowness {
    pub fn new(thresholds: Thresholds) -> Self {
        Self { thresholds, level: Duration::ZERO, reached: DiskState::Serving, is_hung: false }
    }

    /// Takes the sample of one [`TICK`].
    pub fn observe(&mut self, latency: Latency) {
        let Thresholds { slow, stall } = self.thresholds;
        let full = stall * CRAWL_FACTOR;
        let is_slow = latency.outstanding.max(latency.last_sync) >= slow.min(stall);
        self.level = if is_slow { full.min(self.level + TICK) } else { self.level.saturating_sub(TICK) };
        self.is_hung = latency.outstanding.min(self.level) >= stall;
        if self.is_hung || self.level == full {
            self.reached = DiskState::Stalled;
        } else if self.level.is_zero() {
            self.reached = DiskState::Serving;
        } else if self.level >= AVOID_AFTER && self.reached == DiskState::Serving {
            self.reached = DiskState::Avoided;
        }
    }

    /// Whether to report this disk as slow to other hosts. It is true from the first slow sample, before this host turns clients away.
    /// If all disks slow down together, each host learns that in time to keep serving.
    pub fn is_slow(&self) -> bool {
        !self.level.is_zero()
    }

    pub fn is_stalled(&self) -> bool {
        self.reached == DiskState::Stalled
    }

    pub fn is_hung(&self) -> bool {
        self.is_hung
    }

    pub fn state(&self, peers: Peers) -> DiskState {
        let are_most_healthy = peers.healthy > peers.slow + 1;
        // A hung disk is of no use even as a last resort.
        if are_most_healthy || (self.is_hung && peers.healthy > 0) { self.reached } else { DiskState::Serving }
    }
}

#[cfg(test)]
mod tests {
    use super::DiskState::{Avoided, Serving, Stalled};
    use super::*;

    const HEALTHY: Peers = Peers { healthy: 2, slow: 0 };

    fn start() -> Slowness {
        Slowness::new(Thresholds { slow: Duration::from_millis(500), stall: Duration::from_secs(10) })
    }

    fn hang(disk: &mut Slowness, seconds: u32) -> DiskState {
        for tick in 1..=4 * seconds {
            disk.observe(Latency { outstanding: TICK * tick, ..Latency::default() });
        }
        disk.state(HEALTHY)
    }

    fn sync(disk: &mut Slowness, millis: u64, seconds: u32) -> DiskState {
        for _ in 0..4 * seconds {
            disk.observe(Latency { last_sync: Duration::from_millis(millis), ..Latency::default() });
        }
        disk.state(HEALTHY)
    }

    #[test]
    fn a_hang_is_avoided_at_once_and_stalls_after_the_threshold() {
        assert_eq!([1, 10, 11].map(|seconds| hang(&mut start(), seconds)), [Avoided, Avoided, Stalled]);
    }

    #[test]
    fn a_crawl_stalls_after_three_thresholds() {
        assert_eq!([(499, 3600), (500, 29), (500, 30)].map(|(millis, seconds)| sync(&mut start(), millis, seconds)), [Serving, Avoided, Stalled]);
    }

    #[test]
    fn recovery_from_a_long_hang_takes_three_thresholds() {
        let mut disk = start();
        hang(&mut disk, 3600);
        assert_eq!([sync(&mut disk, 1, 29), sync(&mut disk, 1, 1)], [Stalled, Serving]);
    }

    #[test]
    fn short_recoveries_do_not_make_the_host_ready() {
        let mut disk = start();
        for _ in 0..10 {
            assert_eq!([hang(&mut disk, 12), sync(&mut disk, 1, 8)], [Stalled; 2]);
        }
    }

    #[test]
    fn a_process_that_was_frozen_during_a_write_keeps_serving() {
        let mut disk = start();
        disk.observe(Latency { outstanding: Duration::from_secs(600), ..Latency::default() });
        disk.observe(Latency { last_sync: Duration::from_secs(600), ..Latency::default() });
        assert_eq!((disk.state(HEALTHY), disk.is_hung()), (Serving, false));
    }

    #[test]
    fn a_host_gives_way_only_to_healthier_ones() {
        let (mut crawling, mut hung) = (start(), start());
        sync(&mut crawling, 2000, 60);
        hang(&mut hung, 60);
        for (healthy, slow, expected) in [
            (0, 0, [Serving, Serving]),
            (0, 2, [Serving, Serving]),
            (1, 0, [Serving, Stalled]),
            (1, 1, [Serving, Stalled]),
            (2, 0, [Stalled, Stalled]),
            (6, 2, [Stalled, Stalled]),
        ] {
            assert_eq!([&crawling, &hung].map(|disk| disk.state(Peers { healthy, slow })), expected, "{healthy} healthy, {slow} slow");
        }
    }
}

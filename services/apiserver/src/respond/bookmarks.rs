//! When idle watches send bookmarks.
//!
//! All watches and feeds of a connection send them at the same moment, so that they share one write to the socket. A node has eight, and their
//! bookmarks would otherwise take more writes than its lease renewals.

use std::time::Duration;

use tokio::time::Instant;

/// The longest time between two bookmarks of a watch, as in kube-apiserver.
pub const PERIOD: Duration = Duration::from_secs(60);

/// A last bookmark comes this long before the watch ends, so that the client resumes from there.
const BEFORE_END: Duration = Duration::from_secs(2);

/// Ticks once in each [`PERIOD`].
#[derive(Clone, Copy)]
pub struct Schedule {
    start: Instant,
}

impl Schedule {
    pub fn starting_now() -> Self {
        Self { start: Instant::now() }
    }

    pub fn next_tick(self, now: Instant) -> Instant {
        let elapsed = now.saturating_duration_since(self.start).as_secs();
        self.start + Duration::from_secs(elapsed - elapsed % PERIOD.as_secs()) + PERIOD
    }

    /// The first bookmark of a watch that lasts until `end`. A tick that comes soon is skipped, so a short watch gets only its last bookmark.
    pub fn first(self, now: Instant, end: Instant) -> Instant {
        let tick = self.next_tick(now);
        let due = if tick - now < PERIOD / 2 { now + PERIOD } else { tick };
        due.min(last(now, end))
    }

    /// The bookmark after one that is sent `now`. After the last one, the time is later than `end`.
    pub fn next(self, now: Instant, end: Instant) -> Instant {
        let last = last(now, end);
        if now >= last { end + PERIOD } else { self.next_tick(now).min(last) }
    }
}

fn last(now: Instant, end: Instant) -> Instant {
    end - BEFORE_END.min(end.duration_since(now))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of a watch's bookmarks. All times count from the start of its connection's schedule.
    fn bookmarks(opened: u64, end: u64) -> Vec<u64> {
        let schedule = Schedule::starting_now();
        let [opened, end] = [opened, end].map(|seconds| schedule.start + Duration::from_secs(seconds));
        let times = std::iter::successors(Some(schedule.first(opened, end)), |now| Some(schedule.next(*now, end)));
        times.take_while(|time| *time < end).map(|time| (time - schedule.start).as_secs()).collect()
    }

    #[test]
    fn watches_join_the_schedule_of_their_connection_without_waiting_longer_than_the_period() {
        assert_eq!(bookmarks(0, 200), [60, 120, 180, 198]);
        assert_eq!(bookmarks(20, 200), [60, 120, 180, 198]);
        assert_eq!(bookmarks(50, 200), [110, 120, 180, 198]);
    }

    #[test]
    fn a_short_watch_gets_one_bookmark_before_its_end() {
        assert_eq!(bookmarks(55, 75), [73]);
        assert_eq!(bookmarks(59, 60), [59]);
    }
}

//! Spaces out the wake-ups of a crowd of watches while their resource changes all the time.
//!
//! Waking a watch costs several times as much as one more event for a watch that is awake. So under a steady stream of changes, a crowd is woken
//! in rounds, and each watch sends a round's events as one frame. A change after a quiet moment, and a short burst, wake it at once.

use std::time::Duration;

use tokio::time::Instant;

/// The time between two rounds, for each watch of the crowd. A wake-up takes about 10 µs, so waking then takes a twentieth of a core.
const PAUSE_PER_WATCH: Duration = Duration::from_micros(200);

/// No event waits longer than this for its round.
const MAX_PAUSE: Duration = Duration::from_millis(25);

/// Rounds that follow a quiet period without a pause: enough for a pod to be created, bound and reported.
const BURST: u32 = 4;

/// A rate limit on the rounds of one crowd.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    /// When the pauses of all rounds so far will have passed.
    rested_at: Option<Instant>,
}

impl Pace {
    /// Books a round for `watches`, and returns when it is due. Call it again only after that time.
    pub(crate) fn next_round(&mut self, now: Instant, watches: usize) -> Instant {
        let pause = PAUSE_PER_WATCH.saturating_mul(u32::try_from(watches).unwrap_or(u32::MAX)).min(MAX_PAUSE);
        let owed = self.rested_at.map_or(Duration::ZERO, |at| at.saturating_duration_since(now)).min(pause * BURST);
        self.rested_at = Some(now + owed + pause);
        now + owed.saturating_sub(pause * (BURST - 1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The waits of rounds that are each asked for as soon as the last one is due.
    fn waits(pace: &mut Pace, now: &mut Instant, watches: usize) -> [u128; 6] {
        [(); 6].map(|()| {
            let due = pace.next_round(*now, watches);
            (due - std::mem::replace(now, due)).as_millis()
        })
    }

    #[test]
    fn only_rounds_after_a_burst_wait_and_a_quiet_period_restores_the_burst() {
        let (mut pace, mut now) = (Pace::default(), Instant::now());
        assert_eq!(waits(&mut pace, &mut now, 100), [0, 0, 0, 0, 20, 20]);
        now += Duration::from_millis(80);
        assert_eq!(waits(&mut pace, &mut now, 100), [0, 0, 0, 0, 20, 20]);
    }

    #[test]
    fn the_wait_is_bounded_and_shrinks_with_the_crowd() {
        let (mut pace, mut now) = (Pace::default(), Instant::now());
        assert_eq!(waits(&mut pace, &mut now, 10_000), [0, 0, 0, 0, 25, 25]);
        assert_eq!(waits(&mut pace, &mut now, 20), [4; 6]);
    }
}

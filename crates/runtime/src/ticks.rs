//! Lets the periodic work of a process share its wake-ups.
//!
//! ```text
//! every 200 ms   |       |       |       |       |       |
//! every 500 ms   |                   |                   |
//! every second   |                                       |
//! ```
//!
//! Waking a thread costs more than most periodic checks do. After [`align`], each period ends at a multiple of itself since one origin, so
//! loops whose periods divide each other wake together. Without it they are plain sleeps: tests with a paused clock and simulations must not
//! depend on when their process started.

use std::sync::OnceLock;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

static ORIGIN: OnceLock<Instant> = OnceLock::new();

/// Aligns this process's ticks from now on. Later calls change nothing.
pub fn align() {
    ORIGIN.get_or_init(Instant::now);
}

/// The end of the present period, which is at most `period` from now.
pub fn next(period: Duration) -> Instant {
    let now = Instant::now();
    ORIGIN.get().map_or(now + period, |origin| multiple_after(*origin, now, period))
}

/// Sleeps until the [`next`] tick. Use it to poll, and never to wait for at least `period`.
pub fn tick(period: Duration) -> Sleep {
    sleep_until(next(period))
}

/// Delays `deadline` to a tick of `period`.
pub fn round_up(deadline: Instant, period: Duration) -> Instant {
    ORIGIN.get().map_or(deadline, |origin| multiple_after(*origin, deadline, period))
}

fn multiple_after(origin: Instant, time: Instant, period: Duration) -> Instant {
    let elapsed = (time - origin).as_nanos().checked_rem(period.as_nanos()).unwrap_or(0);
    time + (period - Duration::from_nanos(elapsed as u64))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loops_that_start_apart_meet_at_the_multiples_of_their_periods() {
        let origin = Instant::now();
        let at = |millis| origin + Duration::from_millis(millis);
        let ends =
            [(801, 200), (999, 200), (520, 500), (3, 1000)].map(|(now, period)| multiple_after(origin, at(now), Duration::from_millis(period)));
        assert_eq!(ends, [at(1000); 4]);
    }

    #[test]
    fn a_loop_that_wakes_on_time_waits_a_whole_period() {
        let (origin, period) = (Instant::now(), Duration::from_millis(200));
        assert_eq!(multiple_after(origin, origin + period, period), origin + 2 * period);
    }

    #[tokio::test(start_paused = true)]
    async fn without_alignment_a_tick_is_a_plain_sleep() {
        let (began, period) = (Instant::now(), Duration::from_millis(200));
        tick(period).await;
        assert_eq!((began.elapsed(), round_up(began, period)), (period, began));
    }
}

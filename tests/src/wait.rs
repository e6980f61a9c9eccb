//! Waits for a condition instead of for a time.
//!
//! Conditions read the service through the harness, which reports each response here. So every wait can print what it last saw, and no wait can
//! mistake a failed read for an absent object.

use std::cell::RefCell;
use std::time::{Duration, Instant};

/// A poll usually starts a process. The pause grows with the wait, so a long wait costs little and ends at most a tenth late.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_millis(500);

/// Enough for a pod with its status.
const MAX_OBSERVATION_BYTES: usize = 8 << 10;

/// What one call of a condition has read.
#[derive(Default)]
struct Poll {
    observations: Vec<String>,
    has_failed_read: bool,
}

thread_local! {
    static POLL: RefCell<Option<Poll>> = const { RefCell::new(None) };
}

/// Polls until `condition` returns a value. After `limit` it panics with `what` and with the responses of the last poll.
pub fn until<T>(what: &str, limit: Duration, mut condition: impl FnMut() -> Option<T>) -> T {
    let started = Instant::now();
    loop {
        let outer = POLL.replace(Some(Poll::default()));
        let value = condition();
        let poll = POLL.replace(outer).unwrap_or_default();
        if let Some(value) = value.filter(|_| !poll.has_failed_read) {
            return value;
        }
        assert!(started.elapsed() < limit, "{what}: not within {limit:?}{}", poll.observations.concat());
        std::thread::park_timeout((started.elapsed() / 10).clamp(MIN_PAUSE, MAX_PAUSE));
    }
}

/// Adds a state to the message of the wait in progress, if there is one.
pub fn observe(state: impl FnOnce() -> String) {
    if POLL.with_borrow(Option::is_none) {
        return;
    }
    let state = state();
    let line = format!("\nlast poll: {}", state[..state.floor_char_boundary(MAX_OBSERVATION_BYTES)].trim_end());
    POLL.with_borrow_mut(|poll| poll.as_mut().map(|poll| poll.observations.push(line)));
}

/// Makes the wait in progress discard this poll's result. Outside a wait, a failed read fails the test.
pub(crate) fn read_failed(error: &str) {
    POLL.with_borrow_mut(|poll| poll.as_mut().unwrap_or_else(|| panic!("{error}")).has_failed_read = true);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poll_with_a_failed_read_does_not_end_the_wait() {
        let mut polls = 0;
        let last = until("the third poll", Duration::from_secs(60), || {
            polls += 1;
            if polls < 3 {
                read_failed("connection refused");
            }
            Some(polls)
        });
        assert_eq!(last, 3);
    }

    #[test]
    #[should_panic(expected = "the pod runs: not within 0ns\nlast poll: Pending")]
    fn a_timeout_prints_the_last_state() {
        until("the pod runs", Duration::ZERO, || {
            observe(|| "Pending".to_owned());
            None::<()>
        });
    }

    #[test]
    #[should_panic(expected = "connection refused")]
    fn a_failed_read_outside_a_wait_panics() {
        read_failed("connection refused");
    }
}

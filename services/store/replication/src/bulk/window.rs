//! How much bulk may be on its way to one host. Pure.
//!
//! Whatever a round trip takes above the shortest one was spent in a buffer. Each acknowledgement shows the link's rate, and the window moves
//! towards the size that would cause the target delay at that rate. Adding and halving instead overshoots, because the delay shows a round trip late.

use std::time::Duration;

/// The time that bulk should spend in buffers.
const TARGET_DELAY: Duration = Duration::from_millis(50);

/// The smallest window keeps bulk moving when the delay has other causes. It takes 52 ms at 10 Mbit/s.
const MIN_BYTES: usize = 64 << 10;

/// Enough for 250 Mbit/s at a round trip of 60 ms. A link that slows down in the middle of a transfer has this much to work off.
const MAX_BYTES: usize = 2 << 20;

/// The link may have changed in a longer pause, so the window starts small again, as TCP's does.
const RESTART_AFTER: Duration = Duration::from_millis(200);

/// Larger fragments would save no noticeable work.
const MAX_FRAGMENT_BYTES: usize = 256 << 10;

pub struct Window {
    bytes: usize,
    in_flight: usize,
    shortest_round_trip: Duration,
}

/// A piece that is on its way.
#[derive(Clone, Copy)]
pub struct Sent {
    bytes: usize,
    /// With all that was ahead of it.
    in_flight: usize,
}

impl Window {
    /// `round_trip` was measured without bulk.
    pub fn new(round_trip: Duration) -> Self {
        Self { bytes: MIN_BYTES, in_flight: 0, shortest_round_trip: round_trip }
    }

    pub fn has_room(&self) -> bool {
        self.in_flight < self.bytes
    }

    /// Several fragments fit the window, so that the link stays busy while one is acknowledged.
    pub fn fragment_bytes(&self) -> usize {
        (self.bytes / 4).min(MAX_FRAGMENT_BYTES)
    }

    /// Nothing was in flight for `pause`.
    pub fn resume(&mut self, pause: Duration) {
        if pause > RESTART_AFTER {
            self.bytes = MIN_BYTES;
        }
    }

    pub fn sent(&mut self, bytes: usize) -> Sent {
        self.in_flight += bytes;
        Sent { bytes, in_flight: self.in_flight }
    }

    pub fn acknowledged(&mut self, sent: Sent, round_trip: Duration) {
        self.in_flight -= sent.bytes;
        self.shortest_round_trip = self.shortest_round_trip.min(round_trip);
        let target = self.shortest_round_trip + TARGET_DELAY;
        let fitting = (sent.in_flight as f64 * target.div_duration_f64(round_trip)) as usize;
        // One sample moves the window by at most its own size, and only in the direction that its delay suggests.
        let (least, most) =
            if round_trip > target { (self.bytes.saturating_sub(sent.bytes), self.bytes) } else { (self.bytes, self.bytes + sent.bytes) };
        self.bytes = fitting.clamp(least, most).clamp(MIN_BYTES, MAX_BYTES);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use super::*;

    /// Sends for 20 s over a link with an endless buffer. Returns the share of its rate that was used, and the longest wait in the buffer.
    fn saturate(megabits: f64, round_trip: f64) -> (f64, f64) {
        let rate = megabits * 125_000.0;
        let mut window = Window::new(Duration::from_secs_f64(round_trip));
        let (mut now, mut busy_until, mut longest_wait, mut total) = (0.0_f64, 0.0_f64, 0.0_f64, 0);
        let mut in_flight = VecDeque::new();
        while now < 20.0 {
            while window.has_room() {
                let bytes = window.fragment_bytes();
                busy_until = busy_until.max(now) + bytes as f64 / rate;
                longest_wait = longest_wait.max(busy_until - now);
                in_flight.push_back((window.sent(bytes), now, busy_until + round_trip));
            }
            let (piece, sent, acknowledged) = in_flight.pop_front().unwrap();
            now = acknowledged;
            total += piece.bytes;
            window.acknowledged(piece, Duration::from_secs_f64(now - sent));
        }
        (total as f64 / now / rate, longest_wait)
    }

    #[test]
    fn the_window_fills_a_link_but_not_its_buffer() {
        for (megabits, round_trip) in [(10.0, 0.001), (10.0, 0.06), (20.0, 0.06), (200.0, 0.06), (10_000.0, 0.001)] {
            let (used, longest_wait) = saturate(megabits, round_trip);
            assert!(used > 0.95 && longest_wait < 0.1, "{megabits} Mbit/s, {round_trip} s: used {used}, waited {longest_wait} s");
        }
    }
}

//! Lets busy watches pause after a delivery, so that their next one carries several events.
//!
//! A delivery is a frame of HTTP/2, a TLS record, a write and a turn of the endpoint. It costs about as much as twenty more events in it.
//!
//! Time is cut into windows, and a watch is busy while it delivers often in this window or the last. Only busy watches pause, and only when a
//! replica has many. The store's rounds limit the wake-ups of one topic; this limits the deliveries of all topics together.

use std::num::NonZero;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Long enough that a watch stays busy while it pauses for [`MAX_PAUSE`].
const WINDOW: Duration = Duration::from_millis(500);

/// Deliveries in one window that make a watch busy: more than a pod needs to be created, bound and reported.
const BUSY_DELIVERIES: u32 = 5;

/// Up to this many busy watches never pause.
const FEW_WATCHES: u32 = 16;

/// The pause for each busy watch, divided by the host's cores. At 60 µs a delivery, a replica's busy watches then take 2.4 % of the machine.
const PAUSE_ON_ONE_CORE: Duration = Duration::from_micros(2500);

/// An event waits half of this on average, which is less than kube-apiserver takes under such a load.
const MAX_PAUSE: Duration = Duration::from_millis(40);

pub(super) static CORES: LazyLock<u32> =
    LazyLock::new(|| u32::try_from(std::thread::available_parallelism().map_or(1, NonZero::get)).unwrap_or(u32::MAX));

/// Counts the busy watches of one replica.
pub struct Pace {
    start: Instant,
    pause_per_watch: Duration,
    busy: Mutex<Windowed>,
}

impl Default for Pace {
    fn default() -> Self {
        Self::for_cores(*CORES)
    }
}

impl Pace {
    fn for_cores(cores: u32) -> Self {
        Self { start: Instant::now(), pause_per_watch: PAUSE_ON_ONE_CORE / cores, busy: Mutex::default() }
    }
}

/// The pace of one watch.
pub struct Pacer {
    pace: Arc<Pace>,
    deliveries: Windowed,
}

impl Pacer {
    pub fn new(pace: &Arc<Pace>) -> Self {
        Self { pace: Arc::clone(pace), deliveries: Windowed::default() }
    }

    /// Counts a delivery. Returns the end of the pause that follows it, if there is one.
    pub fn delivered(&mut self, now: Instant) -> Option<Instant> {
        let elapsed = micros(now.saturating_duration_since(self.pace.start));
        let window = elapsed / micros(WINDOW);
        if self.deliveries.add(window, 1) < BUSY_DELIVERIES {
            return None;
        }
        let busy = self.pace.busy.lock().add(window, u32::from(self.deliveries.current == BUSY_DELIVERIES));
        if busy <= FEW_WATCHES {
            return None;
        }
        // All pauses end on the same ticks, so that the watches of one connection share a write.
        let tick = micros(self.pace.pause_per_watch.saturating_mul(busy).min(MAX_PAUSE)).max(1);
        Some(self.pace.start + Duration::from_micros((elapsed / tick + 1) * tick))
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

/// A count in the newest window and in the one before it.
#[derive(Default)]
struct Windowed {
    window: u64,
    current: u32,
    previous: u32,
}

impl Windowed {
    /// Returns the larger of the two counts.
    fn add(&mut self, window: u64, count: u32) -> u32 {
        if window > self.window {
            let previous = if window == self.window + 1 { self.current } else { 0 };
            *self = Self { window, current: 0, previous };
        }
        self.current = self.current.saturating_add(count);
        self.current.max(self.previous)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn watches(count: u32, cores: u32) -> (Vec<Pacer>, Instant) {
        let pace = Arc::new(Pace::for_cores(cores));
        ((0..count).map(|_| Pacer::new(&pace)).collect(), pace.start)
    }

    /// Has all watches deliver `times` times, each as soon as it may. Returns the last watch's pauses in milliseconds.
    fn pauses(watches: &mut [Pacer], now: &mut Instant, times: usize) -> Vec<u128> {
        let mut pauses = Vec::new();
        for _ in 0..times {
            let ends: Vec<_> = watches.iter_mut().map(|watch| watch.delivered(*now)).collect();
            let end = ends[ends.len() - 1].unwrap_or(*now);
            pauses.push((end - std::mem::replace(now, end)).as_millis());
        }
        pauses
    }

    #[test]
    fn few_watches_never_pause() {
        let (mut watches, mut now) = watches(FEW_WATCHES, 1);
        assert_eq!(pauses(&mut watches, &mut now, 100), [0; 100]);
    }

    #[test]
    fn the_pause_follows_watches_and_cores_up_to_its_limit() {
        for (count, cores, pause) in [(20, 2, 25), (40, 2, 40), (40, 10, 10), (5000, 10, 40)] {
            let (mut watches, mut now) = watches(count, cores);
            assert_eq!(pauses(&mut watches, &mut now, 6), [0, 0, 0, 0, pause, pause], "{count} watches on {cores} cores");
        }
    }

    #[test]
    fn pauses_last_as_long_as_the_load_and_spare_a_quiet_watch() {
        let (mut watches, mut now) = watches(100, 2);
        assert_eq!(pauses(&mut watches[1..], &mut now, 104)[4..], [40; 100]);
        assert_eq!(pauses(&mut watches[..1], &mut now, 4), [0; 4]);
        now += 2 * WINDOW;
        assert_eq!(pauses(&mut watches, &mut now, 4), [0; 4]);
    }
}

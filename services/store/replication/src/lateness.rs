//! Notices that a follower's entries were held up although its host heard the leader's, for example because the leader backed off. Pure.

use std::time::Duration;

use tokio::time::Instant;

/// Entries that follow others within this time are a busy stream, in which a faster follower often commits them first.
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Default)]
pub struct Lateness {
    last_arrival: Option<Instant>,
    last_late: Option<Instant>,
}

impl Lateness {
    /// Entries have arrived, from index `first` on. A leader sends an entry before it commits it, unless something is in the way.
    pub fn arrived(&mut self, first: u64, committed: Option<u64>, now: Instant) {
        let follows_pause = self.last_arrival.replace(now).is_none_or(|last| now >= last + PAUSE);
        if follows_pause && committed >= Some(first) {
            self.last_late = Some(now);
        }
    }

    pub fn last_late(&self) -> Option<Instant> {
        self.last_late
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_committed_entries_after_a_pause_are_late() {
        let (mut lateness, start) = (Lateness::default(), Instant::now());
        lateness.arrived(5, Some(4), start);
        lateness.arrived(6, Some(6), start + PAUSE / 2);
        lateness.arrived(7, Some(6), start + 2 * PAUSE);
        assert_eq!(lateness.last_late(), None);
        lateness.arrived(8, Some(8), start + 3 * PAUSE);
        assert_eq!(lateness.last_late(), Some(start + 3 * PAUSE));
    }
}

//! Decides whether a follower is too far behind to serve clients. Pure.
//!
//! The measure is the time that it needs to apply what its leader has committed, because that is how long a read waits. A number of entries
//! says nothing about their size or the link.

use std::time::Duration;

use tokio::time::Instant;

/// Well below the five seconds after which a read fails.
const FAR: Duration = Duration::from_secs(2);

/// A follower is back once it needs less than this, so that it does not flap.
const NEAR: Duration = Duration::from_millis(1250);

#[derive(Default)]
pub struct Lag {
    committed: Option<u64>,
    /// A committed index that is not applied yet, and since when that is known.
    awaited: Option<(u64, Instant)>,
    is_far: bool,
}

impl Lag {
    /// A leader has sent its commit index.
    pub fn heard(&mut self, committed: Option<u64>) {
        self.committed = self.committed.max(committed);
    }

    /// Whether the follower is far behind. Called at regular intervals.
    pub fn is_far(&mut self, applied: Option<u64>, now: Instant) -> bool {
        match self.awaited {
            Some((index, since)) if applied < Some(index) => self.is_far |= now >= since + FAR,
            reached => {
                self.awaited = self.committed.filter(|_| applied < self.committed).map(|index| (index, now));
                self.is_far &= self.awaited.is_some() && reached.is_some_and(|(_, since)| now >= since + NEAR);
            }
        }
        self.is_far
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdicts at intervals of a second, for pairs of a committed and an applied index.
    fn verdicts<const N: usize>(indexes: [(u64, u64); N]) -> [bool; N] {
        let (mut lag, mut now) = (Lag::default(), Instant::now());
        indexes.map(|(committed, applied)| {
            now += Duration::from_secs(1);
            lag.heard(Some(committed));
            lag.is_far(Some(applied), now)
        })
    }

    #[test]
    fn a_busy_follower_that_keeps_up_is_not_behind() {
        assert_eq!(verdicts([(1000, 0), (2000, 1000), (3000, 2000), (4000, 3000)]), [false; 4]);
    }

    #[test]
    fn a_follower_is_behind_until_it_keeps_up_again() {
        assert_eq!(verdicts([(10, 0), (11, 3), (12, 6), (13, 10), (14, 13)]), [false, false, true, true, false]);
        assert_eq!(verdicts([(10, 0), (10, 3), (10, 6), (10, 10)]), [false, false, true, false]);
    }
}

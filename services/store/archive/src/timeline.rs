//! When this replica applied each revision.
//!
//! Log entries carry no time, so every replica notes when it sees the revision move, and whichever leads next knows the times of what is not
//! archived yet. A noted time is never earlier than the change. So the state "at 14:05" may lack a change of the last few milliseconds, but never
//! includes a later one.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use wheelhouse_base::{Clock, Point, Revision, Timestamp};
use wheelhouse_store::{ReadError, Store};

/// The shortest time between two marks.
const RESOLUTION: Duration = Duration::from_millis(5);

/// At least the newest 20 s have the full resolution. Older marks are thinned out, which matters only while the bucket is away.
const MAX_MARKS: usize = 8192;

/// `wait_for` needs a timeout.
pub(crate) const FOR_EVER: Duration = Duration::from_secs(365 * 86_400);

/// Cheap to clone.
#[derive(Clone)]
pub struct Timeline {
    marks: Arc<Mutex<Marks>>,
    clock: Arc<dyn Clock>,
}

#[derive(Default)]
struct Marks {
    /// By this time, the store had reached this revision. Both only rise.
    points: VecDeque<Point>,
    /// Marks before this time were thinned out.
    exact_since: Timestamp,
}

impl Timeline {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { marks: Arc::default(), clock }
    }

    /// Notes the store's revisions until it stops. An idle store costs nothing.
    pub async fn follow(&self, store: &dyn Store) {
        loop {
            let revision = store.snapshot().revision();
            self.time_of(revision);
            tokio::time::sleep(RESOLUTION).await;
            if let Err(ReadError::Stopped) = store.wait_for(revision + 1, FOR_EVER).await {
                return;
            }
        }
    }

    /// The time by which `revision` was applied. One that has no mark yet gets one now.
    pub fn time_of(&self, revision: Revision) -> Timestamp {
        let mut marks = self.marks.lock();
        let first_reached = marks.points.partition_point(|mark| mark.revision < revision);
        marks.points.get(first_reached).map(|mark| mark.time).unwrap_or_else(|| marks.push(revision, self.clock.now()))
    }

    /// The last change before `time`, if the marks of that time are exact.
    pub fn point_at(&self, time: Timestamp) -> Option<Point> {
        let marks = self.marks.lock();
        let after = marks.points.partition_point(|mark| mark.time <= time);
        marks.points.get(after.checked_sub(1)?).copied().filter(|_| time >= marks.exact_since)
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.clock.now()
    }
}

impl Marks {
    fn push(&mut self, revision: Revision, now: Timestamp) -> Timestamp {
        // After the clock was set back, older marks are moved back with it. Keeping them would stamp every new change with a time in the future.
        self.points.iter_mut().rev().take_while(|mark| mark.time > now).for_each(|mark| mark.time = now);
        if self.points.len() == MAX_MARKS {
            self.thin_out();
        }
        self.points.push_back(Point { revision, time: now });
        now
    }

    /// Reduces the older half to at most a quarter, evenly spaced in time.
    fn thin_out(&mut self) {
        self.exact_since = self.points[MAX_MARKS / 2].time;
        let spacing = self.exact_since.since(self.points[0].time) / (MAX_MARKS as u32 / 4 - 1) + Duration::from_micros(1);
        let (mut index, mut next) = (0, self.points[0].time);
        self.points.retain(|mark| {
            index += 1;
            let is_kept = index > MAX_MARKS / 2 || mark.time >= next;
            if is_kept {
                next = mark.time.plus(spacing);
            }
            is_kept
        });
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ManualClock;

    use super::*;

    #[test]
    fn thinned_marks_are_bounded_and_never_early() {
        let clock = Arc::new(ManualClock::default());
        let timeline = Timeline::new(clock.clone());
        for revision in 1..=100_000 {
            clock.advance(Duration::from_secs(1));
            timeline.time_of(revision);
        }
        assert!(timeline.marks.lock().points.len() <= MAX_MARKS);
        for revision in [2, 777, 50_001, 90_000] {
            let late_by = timeline.time_of(revision).as_secs() - revision as i64;
            assert!((0..200).contains(&late_by), "revision {revision} is late by {late_by} s");
        }
        assert_eq!(timeline.point_at(Timestamp::from_secs(99_000)).map(|point| point.revision), Some(99_000));
        assert_eq!(timeline.point_at(Timestamp::from_secs(777)), None);
    }

    #[test]
    fn clock_that_was_ahead_does_not_spoil_later_marks() {
        let mut marks = Marks::default();
        marks.push(1, Timestamp::from_secs(10));
        marks.push(2, Timestamp::from_secs(9_999));
        marks.push(3, Timestamp::from_secs(12));
        assert_eq!(marks.points.iter().map(|mark| mark.time.as_secs()).collect::<Vec<_>>(), [10, 12, 12]);
    }
}

//! When each revision was committed, as far as this replica knows.
//!
//! Log entries carry no time, so every replica notes when it sees the revision move, and whichever leads next knows the times of what is not
//! archived yet. A noted time is never earlier than the change. So the state "at 14:05" may lack a change of the last few milliseconds, but never
//! includes a later one.
//!
//! A replica that has just started, was paused or cut off, or has lost its leader, applies changes late. For those it knows only an interval, and
//! cannot restore the times within it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use wheelhouse_base::{Clock, Point, Revision, Timestamp};
use wheelhouse_runtime::boxed::BoxFuture;
use wheelhouse_store::{Leadership, ReadError, Store};

/// The shortest time between two marks.
const RESOLUTION: Duration = Duration::from_millis(5);

/// An interval up to this length counts as exact, so that a planned change of leader does not end a period.
const TOLERANCE: Duration = Duration::from_millis(100);

/// At least the newest 20 s have the full resolution. Older marks are merged, which matters only while the bucket is away.
const MAX_MARKS: usize = 8192;

/// Between attempts to confirm that a follower has caught up.
const CATCH_UP_PAUSE: Duration = Duration::from_millis(200);

/// `wait_for` needs a timeout.
pub(crate) const FOR_EVER: Duration = Duration::from_secs(365 * 86_400);

/// Cheap to clone.
#[derive(Clone)]
pub struct Timeline {
    marks: Arc<Mutex<Marks>>,
    clock: Arc<dyn Clock>,
    last_interruption: Arc<dyn Fn() -> Option<Instant> + Send + Sync>,
    fell_behind: Arc<Notify>,
}

/// The interval in which a revision was committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Committed {
    pub earliest: Timestamp,
    pub latest: Timestamp,
}

/// Covers the revisions after the previous mark's, up to its own.
#[derive(Clone, Copy)]
struct Mark {
    revision: Revision,
    committed: Committed,
}

#[derive(Default)]
struct Marks {
    /// Revisions and times only rise.
    list: VecDeque<Mark>,
    /// Since when the replica applies changes as they are committed.
    current_since: Option<Instant>,
    /// The last time at which the replica is known to have had every change.
    known_until: Timestamp,
}

impl Committed {
    pub fn is_exact(self) -> bool {
        self.latest.since(self.earliest) <= TOLERANCE
    }

    /// Whether the state at `time` certainly lacks the revision.
    pub fn is_after(self, time: Timestamp) -> bool {
        time < if self.is_exact() { self.latest } else { self.earliest }
    }
}

impl Timeline {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { marks: Arc::default(), clock, last_interruption: Arc::new(|| None), fell_behind: Arc::default() }
    }

    /// `last` returns the last time at which changes may have been held up on their way to this replica.
    #[must_use]
    pub fn with_interruptions(self, last: impl Fn() -> Option<Instant> + Send + Sync + 'static) -> Self {
        Self { last_interruption: Arc::new(last), ..self }
    }

    /// Notes the store's revisions until it stops. An idle store costs nothing.
    ///
    /// It computes almost nothing, so run it on the runtime that applies the store's changes. On another, each write would wake more threads.
    pub fn follow<'a>(&'a self, store: &'a dyn Store) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            let mut changes = store.leadership();
            loop {
                let leadership = *changes.borrow_and_update();
                self.marks.lock().current_since = None;
                tokio::select! {
                    biased;
                    changed = changes.changed() => if changed.is_err() { return },
                    () = self.catch_up(store, leadership) => {}
                    () = self.note_revisions(store) => return,
                }
            }
        })
    }

    /// A revision that has no mark yet gets one now.
    pub fn committed(&self, revision: Revision) -> Committed {
        let mut marks = self.marks.lock();
        let first_reached = marks.list.partition_point(|mark| mark.revision < revision);
        if let Some(mark) = marks.list.get(first_reached) {
            return mark.committed;
        }
        // Read first, so that a pause between the two shows.
        let now = self.clock.now();
        if marks.current_since.take_if(|since| (self.last_interruption)() >= Some(*since)).is_some() {
            self.fell_behind.notify_one();
        }
        marks.push(revision, now)
    }

    /// The time by which `revision` was applied.
    pub fn time_of(&self, revision: Revision) -> Timestamp {
        self.committed(revision).latest
    }

    /// The last change before `time`, if it is known.
    pub fn point_at(&self, time: Timestamp) -> Option<Point> {
        let marks = self.marks.lock();
        let after = marks.list.partition_point(|mark| mark.committed.latest <= time);
        let mark = marks.list.get(after.checked_sub(1)?)?;
        let is_last = marks.list.get(after).is_none_or(|next| next.committed.is_after(time));
        is_last.then_some(Point { revision: mark.revision, time: mark.committed.latest })
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.clock.now()
    }

    async fn note_revisions(&self, store: &dyn Store) {
        loop {
            let revision = store.applied_revision();
            self.committed(revision);
            let next_mark = Instant::now() + RESOLUTION;
            if let Err(ReadError::Stopped) = store.wait_for(revision + 1, FOR_EVER).await {
                return;
            }
            // A lone write sets no timer.
            if Instant::now() < next_mark {
                tokio::time::sleep_until(next_mark).await;
            }
        }
    }

    /// Trusts the marks that follow once the replica has every committed change. Never returns.
    async fn catch_up(&self, store: &dyn Store, leadership: Leadership) {
        if leadership.leader.is_none() {
            return std::future::pending().await;
        }
        loop {
            let (began, known_until) = (Instant::now(), self.clock.now());
            if !leadership.here && store.barrier().await.is_err() {
                tokio::time::sleep(CATCH_UP_PAUSE).await;
                continue;
            }
            self.committed(store.applied_revision());
            self.marks.lock().trust(began, known_until);
            self.fell_behind.notified().await;
        }
    }
}

impl Marks {
    fn trust(&mut self, since: Instant, known_until: Timestamp) {
        self.current_since = Some(since);
        self.known_until = known_until;
    }

    fn push(&mut self, revision: Revision, now: Timestamp) -> Committed {
        // After the clock was set back, older marks are moved back with it. Keeping them would stamp every new change with a time in the future.
        for mark in self.list.iter_mut().rev().take_while(|mark| mark.committed.latest > now) {
            mark.committed = Committed { earliest: mark.committed.earliest.min(now), latest: now };
        }
        if self.list.len() == MAX_MARKS {
            self.thin_out();
        }
        self.known_until = if self.current_since.is_some() { now } else { self.known_until.min(now) };
        let committed = Committed { earliest: self.known_until, latest: now };
        self.list.push_back(Mark { revision, committed });
        committed
    }

    /// Reduces the older half to at most a quarter, by merging the marks of equal periods.
    fn thin_out(&mut self) {
        let older: Vec<Mark> = self.list.drain(..MAX_MARKS / 2).collect();
        let age = |mark: &Mark| mark.committed.latest.since(older[0].committed.latest).as_micros();
        let period = age(&older[older.len() - 1]) / (MAX_MARKS as u128 / 4) + 1;
        for merged in older.chunk_by(|a, b| age(a) / period == age(b) / period).rev() {
            let last = merged[merged.len() - 1];
            self.list.push_front(Mark { committed: Committed { earliest: merged[0].committed.earliest, ..last.committed }, ..last });
        }
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::ManualClock;
    use wheelhouse_mvcc::State;
    use wheelhouse_store::MemoryStore;

    use super::*;

    #[test]
    fn thinned_marks_are_bounded_and_never_early() {
        let clock = Arc::new(ManualClock::default());
        let timeline = Timeline::new(clock.clone());
        timeline.marks.lock().current_since = Some(Instant::now());
        for revision in 1..=100_000 {
            clock.advance(Duration::from_secs(1));
            timeline.time_of(revision);
        }
        assert!(timeline.marks.lock().list.len() <= MAX_MARKS);
        for revision in [2, 777, 50_001, 90_000] {
            let late_by = timeline.time_of(revision).as_secs() - revision as i64;
            assert!((0..200).contains(&late_by), "revision {revision} is late by {late_by} s");
            assert!(timeline.committed(revision).earliest.as_secs() <= revision as i64);
        }
        assert_eq!(timeline.point_at(Timestamp::from_secs(99_000)).map(|point| point.revision), Some(99_000));
        assert_eq!(timeline.point_at(Timestamp::from_secs(777)), None);
    }

    #[test]
    fn time_before_a_change_that_was_applied_late_is_unknown() {
        let timeline = Timeline::new(Arc::new(ManualClock::default()));
        for (revision, second, is_current) in [(1, 10, true), (2, 20, true), (3, 40, false), (4, 50, true)] {
            let mut marks = timeline.marks.lock();
            marks.current_since = is_current.then(Instant::now);
            marks.push(revision, Timestamp::from_secs(second));
        }
        let revision_at = |second| timeline.point_at(Timestamp::from_secs(second)).map(|point| point.revision);
        assert_eq!([5, 15, 30, 45, 55].map(revision_at), [None, Some(1), None, Some(3), Some(4)]);
    }

    #[tokio::test(start_paused = true)]
    async fn changes_that_were_held_up_are_inexact_until_the_replica_has_caught_up() {
        let (clock, interruption) = (Arc::new(ManualClock::default()), Arc::new(Mutex::new(None)));
        let last = Arc::clone(&interruption);
        let (timeline, store) = (Timeline::new(clock.clone()).with_interruptions(move || *last.lock()), MemoryStore::new(State::new()));
        let leadership = *store.leadership().borrow();
        let mut catching_up = std::pin::pin!(timeline.catch_up(&store, leadership));
        let is_exact = |revision| {
            clock.advance(Duration::from_secs(1));
            timeline.committed(revision).is_exact()
        };
        assert!(futures::poll!(&mut catching_up).is_pending());
        assert!(is_exact(10));
        *interruption.lock() = Some(Instant::now());
        assert_eq!([11, 12].map(is_exact), [false; 2]);
        tokio::time::advance(RESOLUTION).await;
        assert!(futures::poll!(&mut catching_up).is_pending());
        assert!(is_exact(13));
    }

    #[test]
    fn clock_that_was_ahead_does_not_spoil_later_marks() {
        let mut marks = Marks::default();
        marks.push(1, Timestamp::from_secs(10));
        marks.push(2, Timestamp::from_secs(9_999));
        marks.push(3, Timestamp::from_secs(12));
        assert_eq!(marks.list.iter().map(|mark| mark.committed.latest.as_secs()).collect::<Vec<_>>(), [10, 12, 12]);
    }
}

//! Paces the first list of a large cluster on its way to the controllers.
//!
//! A new leader reconciles every object once, and nearly all of them need nothing. That work must not delay new changes, the scheduler or the
//! nodes that are reconnecting. So the list leaves in parts:
//!
//! ```text
//! give a part -> wait until no consumer is busy -> pause twice as long as that took -> give the next part
//! ```
//!
//! The wait and the pause are both limited, so the list ends whatever else the cluster does.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use wheelhouse_base::Revision;
use wheelhouse_kinds::view::{ObjectChange, Record, ResourceName, View};

/// Objects in a part. It bounds how long their triggers hold the thread, and how many keys are queued ahead of a new change.
pub(super) const PART: usize = 1024;

/// Objects that changed in this many revisions come first, because the last leader may not have finished with them. In a cluster of 5,000 nodes
/// that is up to 20 s.
const RECENT_REVISIONS: Revision = 10_000;

/// How often busy consumers are polled, and the shortest pause.
const POLL: Duration = Duration::from_millis(5);
/// A controller that is stuck, as behind a slow webhook, delays each part of the others by this much.
const MAX_WAIT: Duration = Duration::from_millis(500);
/// Leaves two thirds of the time to other work.
const PAUSE_FACTOR: u32 = 2;
/// The pauses of 150,000 pods add up to less than a minute.
const MAX_PAUSE: Duration = Duration::from_millis(250);

/// The first part waits this long for each object, so 3 s in a cluster of 150,000 pods. The nodes are reconnecting then, which leaves the
/// controllers little CPU time, and the scheduler needs that for the pods that wait.
const DELAY_PER_OBJECT: Duration = Duration::from_micros(16);
const MAX_DELAY: Duration = Duration::from_secs(5);

const PODS: ResourceName = ResourceName::new("", "pods");

pub(super) struct CatchUp {
    owed: std::vec::IntoIter<Arc<Record>>,
    due: Instant,
    /// When consumers received what they are working on. `None` during a pause.
    working_since: Option<Instant>,
}

impl CatchUp {
    /// Owes every object of `view`. It first waits for a time that grows with the view, and for the consumers that have just received the whole list.
    pub fn new(view: &View, now: Instant) -> Self {
        let (mut owed, mut pods, mut others) = (Vec::new(), Vec::new(), Vec::new());
        for resource in view.resources() {
            // Pods come last: they are many, and mostly trigger keys that their owners and Services have triggered.
            let older = if *resource == PODS { &mut pods } else { &mut others };
            for record in view.records(resource, None) {
                if record.revision + RECENT_REVISIONS > view.revision() {
                    owed.push(record.clone());
                } else {
                    older.push(record.clone());
                }
            }
        }
        owed.extend(others.into_iter().chain(pods));
        let due = now + DELAY_PER_OBJECT.saturating_mul(u32::try_from(owed.len()).unwrap_or(u32::MAX)).min(MAX_DELAY);
        Self { owed: owed.into_iter(), due, working_since: Some(due) }
    }

    /// When to call [`step`](Self::step) again.
    pub fn due(&self) -> Instant {
        self.due
    }

    pub fn is_done(&self) -> bool {
        self.owed.as_slice().is_empty()
    }

    /// The next part, if its time has come.
    pub fn step(&mut self, now: Instant, is_busy: impl FnOnce() -> bool) -> Option<Vec<ObjectChange>> {
        if now < self.due {
            return None;
        }
        let Some(since) = self.working_since else {
            self.working_since = Some(now);
            return Some(self.owed.by_ref().take(PART).map(super::creation).collect());
        };
        let took = now - since;
        if took < MAX_WAIT && is_busy() {
            self.due = now + POLL;
        } else {
            self.working_since = None;
            self.due = now + (took * PAUSE_FACTOR).clamp(POLL, MAX_PAUSE);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use wheelhouse_kinds::view::Key;

    use super::*;

    fn view(objects: impl IntoIterator<Item = (&'static str, String, Revision)>) -> View {
        let mut view = View::default();
        for (plural, name, revision) in objects {
            let record = Record::parse(ResourceName::new("", plural), Key::new("a", name), "v1", "X", revision, "}}".into()).unwrap();
            view.apply(record.reference(), Some(Arc::new(record)));
            view.advance(revision);
        }
        view
    }

    /// When each part leaves, in milliseconds after the first delay, if consumers are busy for `work` after each.
    fn departures(work: Duration) -> Vec<u128> {
        let created = Instant::now();
        let mut catch_up = CatchUp::new(&view((0..=PART).map(|name| ("secrets", name.to_string(), 1))), created);
        let began = catch_up.due();
        assert_eq!((began - created).as_millis(), 16);
        let (mut given, mut departures) = (began, Vec::new());
        while !catch_up.is_done() {
            let now = catch_up.due();
            if catch_up.step(now, || now < given + work).is_some() {
                given = now;
                departures.push((now - began).as_millis());
            }
        }
        departures
    }

    #[test]
    fn parts_wait_for_busy_consumers_but_not_for_ever() {
        assert_eq!(departures(Duration::ZERO), [5, 10]);
        assert_eq!(departures(Duration::from_millis(50)), [150, 300]);
        assert_eq!(departures(Duration::from_secs(3600)), [750, 1500]);
    }

    #[test]
    fn recent_changes_come_first_and_other_pods_last() {
        let objects = [("pods", "old-pod", 1), ("pods", "new-pod", 2 * RECENT_REVISIONS), ("services", "old-service", 2)];
        let catch_up = CatchUp::new(&view(objects.map(|(plural, name, revision)| (plural, name.to_owned(), revision))), Instant::now());
        assert_eq!(catch_up.owed.map(|record| record.key.name.to_string()).collect::<Vec<_>>(), ["new-pod", "old-service", "old-pod"]);
    }
}

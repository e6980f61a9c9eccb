//! Every acknowledged request reaches the webhook with its author, or its loss is a Gap.
//!
//! | Missing | Allowed |
//! |---|---|
//! | A write | Never. Only controllers, heartbeats and deletes on a full disk have no receipt, and the model's clients are none of these |
//! | A read | If a host was killed or lost its disk afterwards, and a replica's Gap spans the read's time |
//! | A sequence | Never |
//!
//! An emptied bucket is the one exception: it takes the events that were not delivered yet, and a later Gap must say so.
//!
//! An event takes seconds to arrive, and longer if it is rebuilt from a receipt. So the check runs when a cluster leaves the model or the steps end,
//! and the next step meets events that are still on their way.

use std::time::Duration;

use wheelhouse_base::{Clock, SystemClock, Timestamp};
use wheelhouse_tests::trail::{Acknowledged, Log};
use wheelhouse_tests::{observe, until};

use super::failures::CLOCK_STEP;
use super::plan::{Failure, Operation, Step};
use super::world::{Cluster, LIMIT, World};

/// The longest that a stored event waits for its delivery, with the back-off after a failure of the step before.
const UNDELIVERED_FOR: Duration = Duration::from_secs(30);

/// When events could be lost.
#[derive(Default)]
pub struct Losses {
    /// The end of the last step that killed a host.
    last_kill: Timestamp,
    /// The starts of the steps that emptied the bucket.
    emptied: Vec<Timestamp>,
    /// Whether the service was recovered from a copy that lagged.
    has_lagged: bool,
}

impl Losses {
    /// Call it when the step has ended.
    pub fn note(&mut self, step: Step, started: Timestamp) {
        use Failure::*;
        let kills = match step.failure {
            None | Pause | OneWayPartition | Partition | BucketRefuses | BucketHangs | BucketEmptied => {
                matches!(step.operation, Operation::Recover | Operation::RecoverFromLaggingCopy | Operation::RestoreLost | Operation::Retire)
            }
            BootWithWrongClock
            | MemoryCap
            | Kill
            | KillFirstHost
            | ClockStep
            | FullDisk
            | Reinstall
            | ReinstallBesideStaleHost
            | EarlierCopy
            | HungDisk
            | SlowLink
            | BucketRefusesAcrossRestart => true,
        };
        if kills {
            self.last_kill = SystemClock.now();
        }
        self.has_lagged |= step.operation == Operation::RecoverFromLaggingCopy;
        if step.failure == BucketEmptied {
            self.emptied.push(started);
        }
    }

    /// `skew` is how wrong a host's clock may have been at a time.
    fn violation(&self, log: &Log, requests: &[Acknowledged], skew: impl Fn(Timestamp) -> Duration) -> Option<String> {
        let of_bucket: Vec<_> = log.gaps.iter().filter(|gap| gap.is_of_bucket()).collect();
        if self.emptied.is_empty() && !self.has_lagged && !of_bucket.is_empty() {
            return Some(format!("the bucket has lost nothing, but the log has {of_bucket:?}"));
        }
        let is_unexplained = |sequence: u64| !of_bucket.iter().any(|gap| gap.follows(sequence));
        if let Some(hole) = log.holes().into_iter().find(|hole| is_unexplained(*hole.end())) {
            return Some(format!("the sequences {hole:?} are missing"));
        }
        if let Some(sequence) = log.reused.iter().find(|sequence| self.emptied.is_empty() || is_unexplained(**sequence)) {
            return Some(format!("two events have the sequence {sequence}"));
        }
        let went_with_bucket = |request: &Acknowledged| {
            let was_waiting = self.emptied.iter().any(|emptied| *emptied <= request.answered.plus(UNDELIVERED_FOR));
            was_waiting && of_bucket.iter().any(|gap| request.sent <= gap.time)
        };
        let went_with_host =
            |request: &Acknowledged| request.verb == "get" && request.sent <= self.last_kill && log.has_gap_over(request, skew(request.sent));
        let missing: Vec<_> =
            requests.iter().filter(|request| log.event_of(request).is_none() && !went_with_bucket(request) && !went_with_host(request)).collect();
        let (first, last) = missing.first().zip(missing.last())?;
        Some(format!("{} of {} requests have no event, from {first:?} to {last:?}; the Gaps are {:?}", missing.len(), requests.len(), log.gaps))
    }
}

impl World {
    pub fn check_delivered(&self, cluster: &Cluster) {
        until(&format!("the webhook has the requests to {}", cluster.name), LIMIT, || {
            let skew = |time| if self.is_doubtful(time) { CLOCK_STEP } else { Duration::ZERO };
            let violation = self.losses.violation(self.trail.borrow_mut().log(&cluster.name), &cluster.acknowledged, skew);
            violation.inspect(|violation| observe(|| violation.clone())).is_none().then_some(())
        });
    }
}

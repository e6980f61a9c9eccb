//! A restore in place as a state machine. Pure: the leader performs each [`Step`], and [`Step::next`] decides what follows from the result.
//!
//! ```text
//! Read ─▶ Freeze ─▶ Archive ─▶ Mark ─▶ Replace ─▶ Compact ─▶ Thaw ─▶ Ended
//!   '───────┴─────────┴─▶ Refuse ─▶ Ended  ▲
//!                 the next leader:  Reread ┴─ Revert
//! ```
//!
//! A failure before `Mark` changes nothing and ends the restore. From `Mark` on there is no way back, so each step is retried until it succeeds.

use std::time::Duration;

use wheelhouse_base::{Moment, Point, Revision};
use wheelhouse_kinds::fleet::cluster::backup::{RestorePhase, RestoreStatus};
use wheelhouse_maintenance::backup::RecallError;
use wheelhouse_store::CommitError;

use crate::NO_ARCHIVE;

/// How long a restore that has changed nothing waits for a bucket that is unreachable.
const BUCKET_TIMEOUT: Duration = Duration::from_secs(20);

/// Warnings that a status spells out. It is stored in the system cluster, so a tenant must not decide its size.
const MAX_WARNINGS: usize = 10;

#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    /// Reads the moment and checks it against the quota. The cluster serves.
    Read {
        at: Moment,
    },
    /// Commits the marker `Archiving`. The controllers have stopped.
    Freeze {
        target: Point,
    },
    /// Uploads the present state up to `before`, so that the restore can be undone. The API refuses requests.
    Archive {
        target: Point,
        before: Revision,
    },
    /// Commits the marker `Restoring`, from which any leader continues.
    Mark {
        target: Point,
        before: Revision,
    },
    /// Reads the moment of a restore that an earlier leader has begun.
    Reread {
        target: Point,
        before: Revision,
    },
    /// That moment was only in the earlier leader's history. Reads the state from before the restore instead.
    Revert {
        target: Point,
        before: Revision,
        reason: String,
    },
    /// Commits the difference to the state that was read.
    Replace(Ending),
    /// Drops the history, which has half-restored states.
    Compact(Ending),
    /// Records the ending and removes the marker, in one transaction.
    Thaw(Ending),
    /// Records that the restore has failed, so that the next leader does not carry it out. No object has changed.
    Refuse {
        reason: String,
    },
    Ended(Ending),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Ending {
    /// `message` warns about claims, or is empty.
    Restored { target: Point, message: String },
    /// The objects are as they were before the restore.
    Failed { reason: String },
}

/// What a successful step has found.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    Done,
    /// Of `Read`.
    Read(Point),
    /// Of `Freeze`: the last revision before the restore.
    Frozen(Revision),
    /// Of `Replace`: warnings for the tenant.
    Replaced(Vec<String>),
}

/// The messages are for the tenant.
#[derive(Clone, Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("{}", NO_ARCHIVE)]
    NoArchive,
    #[error(transparent)]
    Recall(RecallError),
    #[error("that state has {} MiB, and the storage quota is {} MiB; ask the operator to raise it", .bytes >> 20, .quota >> 20)]
    OverQuota { bytes: u64, quota: u64 },
    #[error("a host of this cluster is short of disk space or memory; try again when the operator has made room")]
    NoRoom,
    #[error("failed to archive the present state first: {0}")]
    Upload(RecallError),
    #[error("timed out archiving the present state first")]
    UploadTimeout,
    #[error(transparent)]
    Commit(CommitError),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    Continue(Step),
    /// Report the error, pause, and then take this step.
    Retry(Step),
}

impl Step {
    /// `failing_for` is the time since the last step succeeded.
    pub fn next(self, result: &Result<Output, RestoreError>, failing_for: Duration) -> Next {
        match result {
            Ok(output) => Next::Continue(self.succeeded(output)),
            Err(error) => self.failed(error, failing_for),
        }
    }

    fn succeeded(self, output: &Output) -> Self {
        match (self, output) {
            (Self::Read { .. }, &Output::Read(target)) => Self::Freeze { target },
            (Self::Freeze { target }, &Output::Frozen(before)) => Self::Archive { target, before },
            (Self::Archive { target, before }, _) => Self::Mark { target, before },
            (Self::Mark { target, .. } | Self::Reread { target, .. }, _) => Self::Replace(Ending::Restored { target, message: String::new() }),
            (Self::Revert { reason, .. }, _) => Self::Replace(Ending::Failed { reason }),
            (Self::Replace(Ending::Restored { target, .. }), Output::Replaced(warnings)) => {
                Self::Compact(Ending::Restored { target, message: summarize(warnings) })
            }
            (Self::Replace(ending), _) => Self::Compact(ending),
            (Self::Compact(ending), _) => Self::Thaw(ending),
            (Self::Thaw(ending) | Self::Ended(ending), _) => Self::Ended(ending),
            (Self::Refuse { reason }, _) => Self::Ended(Ending::Failed { reason }),
            (step @ (Self::Read { .. } | Self::Freeze { .. }), _) => unreachable!("{step:?} does not return {output:?}"),
        }
    }

    fn failed(self, error: &RestoreError, failing_for: Duration) -> Next {
        match (self, error) {
            (step @ Self::Read { .. }, RestoreError::Recall(RecallError::Unavailable(_))) if failing_for < BUCKET_TIMEOUT => Next::Retry(step),
            (Self::Read { .. } | Self::Freeze { .. } | Self::Archive { .. }, _) => Next::Continue(Self::Refuse { reason: error.to_string() }),
            // A full disk must not hide the refusal. The fleet withdraws the order once it has the status.
            (Self::Refuse { reason }, _) => Next::Continue(Self::Ended(Ending::Failed { reason })),
            (Self::Reread { target, before }, RestoreError::Recall(RecallError::Unreachable(reason))) => {
                Next::Continue(Self::Revert { target, before, reason: reason.clone() })
            }
            // An operator may put the missing piece of either state back.
            (Self::Revert { target, before, .. }, _) => Next::Retry(Self::Reread { target, before }),
            (step @ (Self::Mark { .. } | Self::Reread { .. } | Self::Replace(_) | Self::Compact(_) | Self::Thaw(_) | Self::Ended(_)), _) => {
                Next::Retry(step)
            }
        }
    }

    /// What the tenant sees during this step. `delay` is the last error, or empty.
    pub fn status(&self, id: &str, delay: &str) -> RestoreStatus {
        let target = match self {
            Self::Ended(ending) => return ending.status(id),
            Self::Read { .. } | Self::Refuse { .. } | Self::Revert { .. } => None,
            Self::Freeze { target } | Self::Archive { target, .. } | Self::Mark { target, .. } | Self::Reread { target, .. } => Some(*target),
            Self::Replace(ending) | Self::Compact(ending) | Self::Thaw(ending) => ending.status(id).restored,
        };
        running(id, target, delay.to_owned())
    }
}

impl Ending {
    pub fn status(&self, id: &str) -> RestoreStatus {
        match self {
            Self::Restored { target, message } => RestoreStatus { phase: RestorePhase::Succeeded, ..running(id, Some(*target), message.clone()) },
            Self::Failed { reason } => RestoreStatus { phase: RestorePhase::Failed, ..running(id, None, reason.clone()) },
        }
    }
}

pub fn running(id: &str, restored: Option<Point>, message: String) -> RestoreStatus {
    RestoreStatus { id: id.to_owned(), phase: RestorePhase::Running, restored, message, oldest_copy: None }
}

fn summarize(warnings: &[String]) -> String {
    let (listed, rest) = warnings.split_at(warnings.len().min(MAX_WARNINGS));
    let more = (!rest.is_empty()).then(|| format!("and {} more claims", rest.len()));
    listed.iter().cloned().chain(more).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use wheelhouse_base::Timestamp;

    use super::*;

    const TARGET: Point = Point { revision: 7, time: Timestamp::from_secs(70) };
    const READ: Step = Step::Read { at: Moment::Latest };
    const FREEZE: Step = Step::Freeze { target: TARGET };
    const ARCHIVE: Step = Step::Archive { target: TARGET, before: 9 };
    const MARK: Step = Step::Mark { target: TARGET, before: 9 };
    const REREAD: Step = Step::Reread { target: TARGET, before: 9 };

    fn revert() -> Step {
        Step::Revert { target: TARGET, before: 9, reason: "lost".to_owned() }
    }

    fn restored(message: &str) -> Ending {
        Ending::Restored { target: TARGET, message: message.to_owned() }
    }

    fn failed(reason: &str) -> Ending {
        Ending::Failed { reason: reason.to_owned() }
    }

    fn unavailable() -> RestoreError {
        RestoreError::Recall(RecallError::Unavailable("unreachable".to_owned()))
    }

    fn lost() -> RestoreError {
        RestoreError::Recall(RecallError::Unreachable("lost".to_owned()))
    }

    #[test]
    fn each_success_leads_to_the_next_step() {
        let warnings = || Output::Replaced(vec!["a".to_owned(), "b".to_owned()]);
        for (step, output, expected) in [
            (READ, Output::Read(TARGET), FREEZE),
            (FREEZE, Output::Frozen(9), ARCHIVE),
            (ARCHIVE, Output::Done, MARK),
            (MARK, Output::Done, Step::Replace(restored(""))),
            (REREAD, Output::Done, Step::Replace(restored(""))),
            (revert(), Output::Done, Step::Replace(failed("lost"))),
            (Step::Replace(restored("")), warnings(), Step::Compact(restored("a; b"))),
            (Step::Replace(failed("lost")), warnings(), Step::Compact(failed("lost"))),
            (Step::Compact(restored("a")), Output::Done, Step::Thaw(restored("a"))),
            (Step::Thaw(restored("a")), Output::Done, Step::Ended(restored("a"))),
            (Step::Refuse { reason: "no".to_owned() }, Output::Done, Step::Ended(failed("no"))),
            (Step::Ended(failed("no")), Output::Done, Step::Ended(failed("no"))),
        ] {
            assert_eq!(step.next(&Ok(output), Duration::ZERO), Next::Continue(expected));
        }
    }

    #[test]
    fn failure_before_the_first_change_refuses_the_restore() {
        let over_quota = RestoreError::OverQuota { bytes: 3 << 20, quota: 2 << 20 };
        for (step, error, reason) in [
            (READ, RestoreError::NoArchive, NO_ARCHIVE),
            (READ, lost(), "lost"),
            (READ, over_quota, "that state has 3 MiB, and the storage quota is 2 MiB; ask the operator to raise it"),
            (FREEZE, RestoreError::Commit(CommitError::Overloaded), "too many pending writes"),
            (ARCHIVE, RestoreError::UploadTimeout, "timed out archiving the present state first"),
        ] {
            assert_eq!(step.next(&Err(error), Duration::ZERO), Next::Continue(Step::Refuse { reason: reason.to_owned() }));
        }
    }

    #[test]
    fn unreachable_bucket_is_awaited_only_until_the_timeout() {
        assert_eq!(READ.next(&Err(unavailable()), BUCKET_TIMEOUT / 2), Next::Retry(READ));
        assert_eq!(READ.next(&Err(unavailable()), BUCKET_TIMEOUT), Next::Continue(Step::Refuse { reason: "unreachable".to_owned() }));
    }

    #[test]
    fn refusal_that_cannot_be_recorded_still_ends_the_restore() {
        let refuse = Step::Refuse { reason: "no".to_owned() };
        assert_eq!(refuse.next(&Err(RestoreError::Commit(CommitError::Unavailable)), Duration::ZERO), Next::Continue(Step::Ended(failed("no"))));
    }

    #[test]
    fn restore_that_has_begun_is_never_given_up() {
        for step in [MARK, REREAD, Step::Replace(restored("")), Step::Compact(restored("")), Step::Thaw(failed("lost"))] {
            for error in [unavailable(), RestoreError::Commit(CommitError::Unknown("timed out"))] {
                assert_eq!(step.clone().next(&Err(error), Duration::MAX), Next::Retry(step.clone()));
            }
        }
    }

    #[test]
    fn lost_moment_takes_the_restore_back() {
        assert_eq!(REREAD.next(&Err(lost()), Duration::ZERO), Next::Continue(revert()));
        assert_eq!(revert().next(&Err(lost()), Duration::ZERO), Next::Retry(REREAD));
    }

    #[test]
    fn status_is_running_until_the_marker_is_gone() {
        assert_eq!(READ.status("r", ""), running("r", None, String::new()));
        assert_eq!(Step::Thaw(restored("a")).status("r", "disk full"), running("r", Some(TARGET), "disk full".to_owned()));
        let ended = [restored("a"), failed("no")].map(|ending| Step::Ended(ending).status("r", "ignored"));
        let expected = [(RestorePhase::Succeeded, Some(TARGET), "a".to_owned()), (RestorePhase::Failed, None, "no".to_owned())];
        assert_eq!(ended.map(|status| (status.phase, status.restored, status.message)), expected);
    }

    #[test]
    fn many_warnings_are_counted() {
        assert!(summarize(&vec!["a".to_owned(); MAX_WARNINGS + 3]).ends_with("a; and 3 more claims"));
    }
}

//! The one place where the errors of the store become Statuses.

use wheelhouse_access::Answer;
use wheelhouse_meta::Status;
use wheelhouse_meta::gvk::GroupResource;
use wheelhouse_mvcc::{Outcome, TxnOutcome};
use wheelhouse_store::{CommitError, ReadError};

/// Seconds after which a refused client should try again, as in kube-apiserver.
pub const RETRY_AFTER_REFUSAL: u32 = 1;

/// A 503 that clients retry.
pub fn unavailable(message: impl Into<String>) -> Status {
    let mut status = Status::service_unavailable(message);
    status.details.get_or_insert_default().retry_after_seconds = RETRY_AFTER_REFUSAL;
    status
}

pub fn txn_outcome(committed: Result<Outcome, CommitError>, resource: &GroupResource) -> Answer<TxnOutcome> {
    match committed {
        Ok(Outcome::Txn(outcome)) => Ok(outcome),
        Ok(Outcome::Fenced { term }) => {
            let why = format!("write from a deposed leader was rejected; the term is now {term}");
            Err(Status::conflict(resource, "", why).into())
        }
        Ok(Outcome::Failed(refusal)) => Err(Status::internal_error(refusal).into()),
        Ok(_) => Err(Status::internal_error("unexpected response from the store to a transaction").into()),
        Err(error) => Err(commit_status(&error, resource).into()),
    }
}

pub fn read_status(error: &ReadError) -> Status {
    match error {
        ReadError::Unavailable | ReadError::Stopped => unavailable(error.to_string()),
        ReadError::Behind { requested, current } => Status::resource_version_too_large(*requested, *current),
    }
}

/// Whether the store refused a commit for what it writes, as it does when it is out of space. A delete may still succeed.
pub fn is_refusal(status: &Status) -> bool {
    matches!(status.code, 413 | 500 | 503) && status.retry_after_seconds().is_none()
}

/// The one table from a failed commit to the wire. Only an unknown outcome is a timeout: every other one certainly did not happen.
fn commit_status(error: &CommitError, resource: &GroupResource) -> Status {
    match error {
        CommitError::Unavailable | CommitError::Stopped => unavailable(error.to_string()),
        CommitError::NotLeader => Status::conflict(resource, "", error),
        CommitError::Unknown(_) => Status::timeout("request did not complete within the allotted timeout", 0),
        CommitError::Overloaded => Status::too_many_requests(error.to_string(), RETRY_AFTER_REFUSAL),
        CommitError::DiskFull => Status::service_unavailable(error.to_string()),
        CommitError::QuotaExceeded => Status::internal_error(error),
        CommitError::TooLarge { limit, .. } => Status::request_entity_too_large(format!("limit is {limit}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unknown_outcome_is_a_timeout() {
        let pods = GroupResource::new("", "pods");
        let cases = [
            (CommitError::Unavailable, 503, Some(1)),
            (CommitError::Stopped, 503, Some(1)),
            (CommitError::NotLeader, 409, None),
            (CommitError::Unknown("lost"), 504, None),
            (CommitError::Overloaded, 429, Some(1)),
            (CommitError::DiskFull, 503, None),
            (CommitError::TooLarge { size: 9, limit: 8 }, 413, None),
        ];
        for (error, code, retry) in cases {
            let status = commit_status(&error, &pods);
            assert_eq!((status.code, status.retry_after_seconds()), (code, retry), "{error}");
        }
    }
}

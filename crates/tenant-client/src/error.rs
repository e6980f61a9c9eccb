//! What a call can end in.

use wheelhouse_tenant_types::Problem;

#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// The tenant API said no.
    #[error("{}", problem.detail)]
    Refused { code: u16, problem: Box<Problem>, retry_after: Option<u64> },
    /// Nobody answered. Unless `sent` is false, what was asked for may have been done.
    #[error("cannot reach {address}: {reason}")]
    Unreachable { address: String, reason: String, sent: bool },
    #[error("{address} did not answer within {seconds} s")]
    Slow { address: String, seconds: u64 },
    #[error("{0}")]
    Settings(String),
    #[error("{0}")]
    Answer(String),
    #[error("{what} after {seconds} s; the operation continues in the background")]
    TimedOut { what: String, seconds: u64 },
    #[error(transparent)]
    Profile(#[from] crate::ProfileError),
}

impl ApiError {
    /// HTTP status of the refusal; 0 when there was none.
    pub fn code(&self) -> u16 {
        match self {
            ApiError::Refused { code, .. } => *code,
            _ => 0,
        }
    }

    /// Whether asking again may help: nobody answered, or the one who did could not just then. Waiting goes on over it.
    pub fn may_pass(&self) -> bool {
        matches!(self, ApiError::Unreachable { .. } | ApiError::Slow { .. } | ApiError::Refused { code: 429 | 500.., .. })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_another_try_may_mend_passes() {
        let refused = |code| ApiError::Refused { code, problem: Box::default(), retry_after: None };
        assert!([429, 500, 503, 504].into_iter().all(|code| refused(code).may_pass()));
        assert!(![400, 401, 403, 404, 409, 422].into_iter().any(|code| refused(code).may_pass()));
        assert!(ApiError::Unreachable { address: String::new(), reason: String::new(), sent: false }.may_pass());
    }
}

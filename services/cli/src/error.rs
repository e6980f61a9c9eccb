//! Errors as people meet them: what went wrong, what to do next, and an exit code for scripts.

use std::process::ExitCode;

use wheelhouse_tenant_client::{ApiError, ProfileError};

#[derive(Debug, thiserror::Error)]
pub enum CliError {
    /// The tenant API said no.
    #[error("{detail}")]
    Refused { code: u16, detail: String },
    #[error("cannot reach {address}: {reason}\n  {}", crate::messages::connection_hint(.reason))]
    Unreachable { address: String, reason: String },
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Failed(String),
    #[error("{what} after {seconds} s; the operation continues in the background")]
    TimedOut { what: String, seconds: u64 },
    #[error("{path}: {source}")]
    File {
        path: String,
        #[source]
        source: std::io::Error,
    },
}

impl CliError {
    pub fn report(&self) {
        // The message can quote a cluster's objects.
        let lines: Vec<String> = crate::moment::localize_refusal(&self.to_string()).lines().map(crate::output::printable).collect();
        eprintln!("error: {}", lines.join("\n"));
    }

    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            CliError::Usage(_) => 2,
            CliError::Refused { code: 404, .. } => 3,
            CliError::Refused { code: 401 | 403, .. } => 4,
            CliError::TimedOut { .. } => 5,
            _ => 1,
        })
    }

    /// Whether asking again may help: nobody answered, or the one who did could not just then. Waiting goes on over it.
    pub fn may_pass(&self) -> bool {
        matches!(self, CliError::Unreachable { .. } | CliError::Refused { code: 429 | 500.., .. })
    }

    pub fn file(path: &std::path::Path, source: std::io::Error) -> Self {
        CliError::File { path: path.display().to_string(), source }
    }
}

impl From<ApiError> for CliError {
    fn from(error: ApiError) -> Self {
        match error {
            ApiError::Refused { code, problem, .. } => CliError::Refused { code, detail: crate::messages::refusal(*problem) },
            ApiError::Unreachable { address, reason, .. } => CliError::Unreachable { address, reason },
            ApiError::TimedOut { what, seconds } => CliError::TimedOut { what, seconds },
            ApiError::Settings(detail) => CliError::Usage(detail),
            ApiError::Profile(error) => error.into(),
            ApiError::Slow { .. } | ApiError::Answer(_) => CliError::Failed(error.to_string()),
        }
    }
}

impl From<ProfileError> for CliError {
    fn from(error: ProfileError) -> Self {
        match error {
            ProfileError::Unknown { .. } => CliError::Usage(error.to_string()),
            ProfileError::File { ref source, .. } if source.kind() == std::io::ErrorKind::InvalidData => CliError::Usage(error.to_string()),
            _ => CliError::Failed(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_another_try_may_mend_passes() {
        let refused = |code| CliError::Refused { code, detail: String::new() };
        assert!([429, 500, 503, 504].into_iter().all(|code| refused(code).may_pass()));
        assert!(![400, 401, 403, 404, 409, 422].into_iter().any(|code| refused(code).may_pass()));
        assert!(CliError::Unreachable { address: String::new(), reason: String::new() }.may_pass());
    }
}

//! kube-apiserver's audit log in a file.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;
use std::sync::Arc;

use wheelhouse_access::audit::Policy;
use wheelhouse_apiserver::ApiServer;
use wheelhouse_apiserver::audit::{Recorder, Room};
use wheelhouse_base::Timestamp;

use super::{failed, read};
use crate::error::CliError;

#[derive(Debug, clap::Args)]
pub struct AuditFlags {
    /// File to append audit events to, or `-` for standard output.
    #[arg(long)]
    audit_log_path: Option<PathBuf>,
    /// Audit policy. Without one, nothing is recorded.
    #[arg(long)]
    audit_policy_file: Option<PathBuf>,
}

impl AuditFlags {
    pub fn apply(&self, server: &ApiServer) -> Result<(), CliError> {
        let (Some(log), Some(policy)) = (&self.audit_log_path, &self.audit_policy_file) else { return Ok(()) };
        let document = wheelhouse_base::document::parse(read(policy)?).map_err(failed("read --audit-policy-file"))?;
        let policy = Policy::parse(&document).map_err(failed("read --audit-policy-file"))?;
        let file = (log.as_os_str() != "-").then(|| File::options().create(true).append(true).mode(0o600).open(log));
        server.set_audit_policy(Some(Arc::new(policy)), false);
        server.set_recorder(Arc::new(Log(file.transpose().map_err(|error| CliError::file(log, error))?)), 1);
        Ok(())
    }
}

/// Writes at once, because a test reads the event right after the response.
struct Log(Option<File>);

#[async_trait::async_trait]
impl Recorder for Log {
    fn record(&self, _: Timestamp, line: &[u8]) {
        let line = [line, b"\n"].concat();
        if let Err(error) = self.0.as_ref().map_or_else(|| std::io::stdout().write_all(&line), |mut file| file.write_all(&line)) {
            eprintln!("failed to write an audit event: {error}");
        }
    }

    fn room(&self) -> Room {
        Room::Free
    }

    async fn wait_for_room(&self) {}
}
